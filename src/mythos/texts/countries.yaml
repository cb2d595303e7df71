# The names of the countries of ISO 3166-1, as Unicode's Common Locale Data Repository (CLDR) gives them.
AD: {en: "Andorra", ja: "アンドラ"}
AE: {en: "United Arab Emirates", ja: "アラブ首長国連邦"}
AF: {en: "Afghanistan", ja: "アフガニスタン"}
AG: {en: "Antigua & Barbuda", ja: "アンティグア・バーブーダ"}
AI: {en: "Anguilla", ja: "アンギラ"}
AL: {en: "Albania", ja: "アルバニア"}
AM: {en: "Armenia", ja: "アルメニア"}
AO: {en: "Angola", ja: "アンゴラ"}
AQ: {en: "Antarctica", ja: "南極"}
AR: {en: "Argentina", ja: "アルゼンチン"}
AS: {en: "American Samoa", ja: "米領サモア"}
AT: {en: "Austria", ja: "オーストリア"}
AU: {en: "Australia", ja: "オーストラリア"}
AW: {en: "Aruba", ja: "アルバ"}
AX: {en: "Åland Islands", ja: "オーランド諸島"}
AZ: {en: "Azerbaijan", ja: "アゼルバイジャン"}
BA: {en: "Bosnia & Herzegovina", ja: "ボスニア・ヘルツェゴビナ"}
BB: {en: "Barbados", ja: "バルバドス"}
BD: {en: "Bangladesh", ja: "バングラデシュ"}
BE: {en: "Belgium", ja: "ベルギー"}
BF: {en: "Burkina Faso", ja: "ブルキナファソ"}
BG: {en: "Bulgaria", ja: "ブルガリア"}
BH: {en: "Bahrain", ja: "バーレーン"}
BI: {en: "Burundi", ja: "ブルンジ"}
BJ: {en: "Benin", ja: "ベナン"}
BL: {en: "St. Barthélemy", ja: "サン・バルテルミー"}
BM: {en: "Bermuda", ja: "バミューダ"}
BN: {en: "Brunei", ja: "ブルネイ"}
BO: {en: "Bolivia", ja: "ボリビア"}
BQ: {en: "Caribbean Netherlands", ja: "オランダ領カリブ"}
BR: {en: "Brazil", ja: "ブラジル"}
BS: {en: "Bahamas", ja: "バハマ"}
BT: {en: "Bhutan", ja: "ブータン"}
BV: {en: "Bouvet Island", ja: "ブーベ島"}
BW: {en: "Botswana", ja: "ボツワナ"}
BY: {en: "Belarus", ja: "ベラルーシ"}
BZ: {en: "Belize", ja: "ベリーズ"}
CA: {en: "Canada", ja: "カナダ"}
CC: {en: "Cocos (Keeling) Islands", ja: "ココス(キーリング)諸島"}
CD: {en: "Congo - Kinshasa", ja: "コンゴ民主共和国(キンシャサ)"}
CF: {en: "Central African Republic", ja: "中央アフリカ共和国"}
CG: {en: "Congo - Brazzaville", ja: "コンゴ共和国(ブラザビル)"}
CH: {en: "Switzerland", ja: "スイス"}
CI: {en: "Côte d’Ivoire", ja: "コートジボワール"}
CK: {en: "Cook Islands", ja: "クック諸島"}
CL: {en: "Chile", ja: "チリ"}
CM: {en: "Cameroon", ja: "カメルーン"}
CN: {en: "China", ja: "中国"}
CO: {en: "Colombia", ja: "コロンビア"}
CR: {en: "Costa Rica", ja: "コスタリカ"}
CU: {en: "Cuba", ja: "キューバ"}
CV: {en: "Cape Verde", ja: "カーボベルデ"}
CW: {en: "Curaçao", ja: "キュラソー"}
CX: {en: "Christmas Island", ja: "クリスマス島"}
CY: {en: "Cyprus", ja: "キプロス"}
CZ: {en: "Czechia", ja: "チェコ"}
DE: {en: "Germany", ja: "ドイツ"}
DJ: {en: "Djibouti", ja: "ジブチ"}
DK: {en: "Denmark", ja: "デンマーク"}
DM: {en: "Dominica", ja: "ドミニカ国"}
DO: {en: "Dominican Republic", ja: "ドミニカ共和国"}
DZ: {en: "Algeria", ja: "アルジェリア"}
EC: {en: "Ecuador", ja: "エクアドル"}
EE: {en: "Estonia", ja: "エストニア"}
EG: {en: "Egypt", ja: "エジプト"}
EH: {en: "Western Sahara", ja: "西サハラ"}
ER: {en: "Eritrea", ja: "エリトリア"}
ES: {en: "Spain", ja: "スペイン"}
ET: {en: "Ethiopia", ja: "エチオピア"}
FI: {en: "Finland", ja: "フィンランド"}
FJ: {en: "Fiji", ja: "フィジー"}
FK: {en: "Falkland Islands", ja: "フォークランド諸島"}
FM: {en: "Micronesia", ja: "ミクロネシア連邦"}
FO: {en: "Faroe Islands", ja: "フェロー諸島"}
FR: {en: "France", ja: "フランス"}
GA: {en: "Gabon", ja: "ガボン"}
GB: {en: "United Kingdom", ja: "イギリス"}
GD: {en: "Grenada", ja: "グレナダ"}
GE: {en: "Georgia", ja: "ジョージア"}
GF: {en: "French Guiana", ja: "仏領ギアナ"}
GG: {en: "Guernsey", ja: "ガーンジー"}
GH: {en: "Ghana", ja: "ガーナ"}
GI: {en: "Gibraltar", ja: "ジブラルタル"}
GL: {en: "Greenland", ja: "グリーンランド"}
GM: {en: "Gambia", ja: "ガンビア"}
GN: {en: "Guinea", ja: "ギニア"}
GP: {en: "Guadeloupe", ja: "グアドループ"}
GQ: {en: "Equatorial Guinea", ja: "赤道ギニア"}
GR: {en: "Greece", ja: "ギリシャ"}
GS: {en: "South Georgia & South Sandwich Islands", ja: "サウスジョージア・サウスサンドウィッチ諸島"}
GT: {en: "Guatemala", ja: "グアテマラ"}
GU: {en: "Guam", ja: "グアム"}
GW: {en: "Guinea-Bissau", ja: "ギニアビサウ"}
GY: {en: "Guyana", ja: "ガイアナ"}
HK: {en: "Hong Kong SAR China", ja: "中華人民共和国香港特別行政区"}
HM: {en: "Heard Island & McDonald Islands", ja: "ハード島・マクドナルド諸島"}
HN: {en: "Honduras", ja: "ホンジュラス"}
HR: {en: "Croatia", ja: "クロアチア"}
HT: {en: "Haiti", ja: "ハイチ"}
HU: {en: "Hungary", ja: "ハンガリー"}
ID: {en: "Indonesia", ja: "インドネシア"}
IE: {en: "Ireland", ja: "アイルランド"}
IL: {en: "Israel", ja: "イスラエル"}
IM: {en: "Isle of Man", ja: "マン島"}
IN: {en: "India", ja: "インド"}
IO: {en: "British Indian Ocean Territory", ja: "英領インド洋地域"}
IQ: {en: "Iraq", ja: "イラク"}
IR: {en: "Iran", ja: "イラン"}
IS: {en: "Iceland", ja: "アイスランド"}
IT: {en: "Italy", ja: "イタリア"}
JE: {en: "Jersey", ja: "ジャージー"}
JM: {en: "Jamaica", ja: "ジャマイカ"}
JO: {en: "Jordan", ja: "ヨルダン"}
JP: {en: "Japan", ja: "日本"}
KE: {en: "Kenya", ja: "ケニア"}
KG: {en: "Kyrgyzstan", ja: "キルギス"}
KH: {en: "Cambodia", ja: "カンボジア"}
KI: {en: "Kiribati", ja: "キリバス"}
KM: {en: "Comoros", ja: "コモロ"}
KN: {en: "St. Kitts & Nevis", ja: "セントクリストファー・ネーヴィス"}
KP: {en: "North Korea", ja: "北朝鮮"}
KR: {en: "South Korea", ja: "韓国"}
KW: {en: "Kuwait", ja: "クウェート"}
KY: {en: "Cayman Islands", ja: "ケイマン諸島"}
KZ: {en: "Kazakhstan", ja: "カザフスタン"}
LA: {en: "Laos", ja: "ラオス"}
LB: {en: "Lebanon", ja: "レバノン"}
LC: {en: "St. Lucia", ja: "セントルシア"}
LI: {en: "Liechtenstein", ja: "リヒテンシュタイン"}
LK: {en: "Sri Lanka", ja: "スリランカ"}
LR: {en: "Liberia", ja: "リベリア"}
LS: {en: "Lesotho", ja: "レソト"}
LT: {en: "Lithuania", ja: "リトアニア"}
LU: {en: "Luxembourg", ja: "ルクセンブルク"}
LV: {en: "Latvia", ja: "ラトビア"}
LY: {en: "Libya", ja: "リビア"}
MA: {en: "Morocco", ja: "モロッコ"}
MC: {en: "Monaco", ja: "モナコ"}
MD: {en: "Moldova", ja: "モルドバ"}
ME: {en: "Montenegro", ja: "モンテネグロ"}
MF: {en: "St. Martin", ja: "サン・マルタン"}
MG: {en: "Madagascar", ja: "マダガスカル"}
MH: {en: "Marshall Islands", ja: "マーシャル諸島"}
MK: {en: "North Macedonia", ja: "北マケドニア"}
ML: {en: "Mali", ja: "マリ"}
MM: {en: "Myanmar (Burma)", ja: "ミャンマー (ビルマ)"}
MN: {en: "Mongolia", ja: "モンゴル"}
MO: {en: "Macao SAR China", ja: "中華人民共和国マカオ特別行政区"}
MP: {en: "Northern Mariana Islands", ja: "北マリアナ諸島"}
MQ: {en: "Martinique", ja: "マルティニーク"}
MR: {en: "Mauritania", ja: "モーリタニア"}
MS: {en: "Montserrat", ja: "モントセラト"}
MT: {en: "Malta", ja: "マルタ"}
MU: {en: "Mauritius", ja: "モーリシャス"}
MV: {en: "Maldives", ja: "モルディブ"}
MW: {en: "Malawi", ja: "マラウイ"}
MX: {en: "Mexico", ja: "メキシコ"}
MY: {en: "Malaysia", ja: "マレーシア"}
MZ: {en: "Mozambique", ja: "モザンビーク"}
NA: {en: "Namibia", ja: "ナミビア"}
NC: {en: "New Caledonia", ja: "ニューカレドニア"}
NE: {en: "Niger", ja: "ニジェール"}
NF: {en: "Norfolk Island", ja: "ノーフォーク島"}
NG: {en: "Nigeria", ja: "ナイジェリア"}
NI: {en: "Nicaragua", ja: "ニカラグア"}
NL: {en: "Netherlands", ja: "オランダ"}
NO: {en: "Norway", ja: "ノルウェー"}
NP: {en: "Nepal", ja: "ネパール"}
NR: {en: "Nauru", ja: "ナウル"}
NU: {en: "Niue", ja: "ニウエ"}
NZ: {en: "New Zealand", ja: "ニュージーランド"}
OM: {en: "Oman", ja: "オマーン"}
PA: {en: "Panama", ja: "パナマ"}
PE: {en: "Peru", ja: "ペルー"}
PF: {en: "French Polynesia", ja: "仏領ポリネシア"}
PG: {en: "Papua New Guinea", ja: "パプアニューギニア"}
PH: {en: "Philippines", ja: "フィリピン"}
PK: {en: "Pakistan", ja: "パキスタン"}
PL: {en: "Poland", ja: "ポーランド"}
PM: {en: "St. Pierre & Miquelon", ja: "サンピエール島・ミクロン島"}
PN: {en: "Pitcairn Islands", ja: "ピトケアン諸島"}
PR: {en: "Puerto Rico", ja: "プエルトリコ"}
PS: {en: "Palestinian Territories", ja: "パレスチナ自治区"}
PT: {en: "Portugal", ja: "ポルトガル"}
PW: {en: "Palau", ja: "パラオ"}
PY: {en: "Paraguay", ja: "パラグアイ"}
QA: {en: "Qatar", ja: "カタール"}
RE: {en: "Réunion", ja: "レユニオン"}
RO: {en: "Romania", ja: "ルーマニア"}
RS: {en: "Serbia", ja: "セルビア"}
RU: {en: "Russia", ja: "ロシア"}
RW: {en: "Rwanda", ja: "ルワンダ"}
SA: {en: "Saudi Arabia", ja: "サウジアラビア"}
SB: {en: "Solomon Islands", ja: "ソロモン諸島"}
SC: {en: "Seychelles", ja: "セーシェル"}
SD: {en: "Sudan", ja: "スーダン"}
SE: {en: "Sweden", ja: "スウェーデン"}
SG: {en: "Singapore", ja: "シンガポール"}
SH: {en: "St. Helena, Ascension & Tristan da Cunha", ja: "セントヘレナ"}
SI: {en: "Slovenia", ja: "スロベニア"}
SJ: {en: "Svalbard & Jan Mayen", ja: "スバールバル諸島・ヤンマイエン島"}
SK: {en: "Slovakia", ja: "スロバキア"}
SL: {en: "Sierra Leone", ja: "シエラレオネ"}
SM: {en: "San Marino", ja: "サンマリノ"}
SN: {en: "Senegal", ja: "セネガル"}
SO: {en: "Somalia", ja: "ソマリア"}
SR: {en: "Suriname", ja: "スリナム"}
SS: {en: "South Sudan", ja: "南スーダン"}
ST: {en: "São Tomé & Príncipe", ja: "サントメ・プリンシペ"}
SV: {en: "El Salvador", ja: "エルサルバドル"}
SX: {en: "Sint Maarten", ja: "シント・マールテン"}
SY: {en: "Syria", ja: "シリア"}
SZ: {en: "Eswatini", ja: "エスワティニ"}
TC: {en: "Turks & Caicos Islands", ja: "タークス・カイコス諸島"}
TD: {en: "Chad", ja: "チャド"}
TF: {en: "French Southern and Antarctic Lands", ja: "仏領極南諸島"}
TG: {en: "Togo", ja: "トーゴ"}
TH: {en: "Thailand", ja: "タイ"}
TJ: {en: "Tajikistan", ja: "タジキスタン"}
TK: {en: "Tokelau", ja: "トケラウ"}
TL: {en: "Timor-Leste", ja: "東ティモール"}
TM: {en: "Turkmenistan", ja: "トルクメニスタン"}
TN: {en: "Tunisia", ja: "チュニジア"}
TO: {en: "Tonga", ja: "トンガ"}
TR: {en: "Türkiye", ja: "トルコ"}
TT: {en: "Trinidad & Tobago", ja: "トリニダード・トバゴ"}
TV: {en: "Tuvalu", ja: "ツバル"}
TW: {en: "Taiwan", ja: "台湾"}
TZ: {en: "Tanzania", ja: "タンザニア"}
UA: {en: "Ukraine", ja: "ウクライナ"}
UG: {en: "Uganda", ja: "ウガンダ"}
UM: {en: "U.S. Outlying Islands", ja: "合衆国領有小離島"}
US: {en: "United States", ja: "アメリカ合衆国"}
UY: {en: "Uruguay", ja: "ウルグアイ"}
UZ: {en: "Uzbekistan", ja: "ウズベキスタン"}
VA: {en: "Vatican City", ja: "バチカン市国"}
VC: {en: "St. Vincent & Grenadines", ja: "セントビンセント及びグレナディーン諸島"}
VE: {en: "Venezuela", ja: "ベネズエラ"}
VG: {en: "British Virgin Islands", ja: "英領ヴァージン諸島"}
VI: {en: "U.S. Virgin Islands", ja: "米領ヴァージン諸島"}
VN: {en: "Vietnam", ja: "ベトナム"}
VU: {en: "Vanuatu", ja: "バヌアツ"}
WF: {en: "Wallis & Futuna", ja: "ウォリス・フツナ"}
WS: {en: "Samoa", ja: "サモア"}
YE: {en: "Yemen", ja: "イエメン"}
YT: {en: "Mayotte", ja: "マヨット"}
ZA: {en: "South Africa", ja: "南アフリカ"}
ZM: {en: "Zambia", ja: "ザンビア"}
ZW: {en: "Zimbabwe", ja: "ジンバブエ"}
