title: {en: "Memo: serving {model}", ja: "検討メモ：{model}の提供"}
question: {en: "May {model} be served from {hub} to these {n} customers, under the law of {on}?", ja: "{on}時点の法令の下で、{model}を{hub}から次の{n}件の顧客に提供できるか。"}
count-barred: {en: "{n} may not be served.", ja: "{n}件には提供できない。"}
count-needs_review: {en: "For {n}, a lawyer has to decide.", ja: "{n}件は法律家の判断を要する。"}
count-needs_fact: {en: "For {n}, facts are missing.", ja: "{n}件は事実が不足している。"}
count-partial: {en: "For {n}, no bar was found, but not everything was examined.", ja: "{n}件に禁止は見つからないが、未調査の事項がある。"}
count-clear: {en: "For {n}, nothing stands in the way.", ja: "{n}件に妨げはない。"}
barred: {en: "Barred", ja: "提供不可"}
needs_review: {en: "A lawyer decides", ja: "要検討"}
needs_fact: {en: "Facts are missing", ja: "事実不足"}
partial: {en: "No bar found, with gaps", ja: "禁止なし(未調査あり)"}
clear: {en: "Nothing in the way", ja: "妨げなし"}
export-unexamined: {en: "The export law of {country} was not examined.", ja: "{country}の輸出法令は未調査。"}
brackets: {en: "In brackets: where the customer is served and, if that differs, where its ultimate parent is.", ja: "括弧内は提供先の国。最終親会社の国が異なる場合は併記。"}
facts: {en: "Facts relied on", ja: "前提とした事実"}
derived: {en: "(derived)", ja: "(推定)"}
column: {en: "By customer, from the table, {name}: {meaning}.", ja: "顧客ごとの事実(表による) {name}：{meaning}。"}
open: {en: "Not stated, and able to change the answer:", ja: "記載がなく、結論を変えうる事実："}
yes: {en: "yes", ja: "はい"}
no: {en: "no", ja: "いいえ"}
duties: {en: "Duties", ja: "義務"}
duty: {en: "What", ja: "内容"}
due: {en: "By when, or for how long", ja: "期限・期間"}
standing: {en: "while the rule applies", ja: "適用される間"}
no-duties: {en: "None was found on these facts.", ja: "この事実の下では見つからなかった。"}
gaps: {en: "What was not examined", ja: "調査していない事項"}
not-examined: {en: "Not at all:", ja: "未調査："}
subject: {en: "Examined", ja: "調査した分野"}
until: {en: "Up to", ja: "調査時点"}
limits: {en: "Left out", ja: "対象外"}
stale: {en: "out of date", ja: "要更新"}
beyond: {en: "The shipment of the hub's chips is not part of this memo, and no name was screened against a list. The table is taken to hold everybody whom the site serves.", ja: "ハブの半導体の出荷は本メモの対象外であり、名称とリストの照合も行っていない。表は拠点の全顧客を含むものとした。"}
sources: {en: "Sources", ja: "出典"}
verified: {en: "Verified to {day}.", ja: "{day}まで確認。"}
verified-stale: {en: "Verified to {day}, out of date.", ja: "{day}まで確認(要更新)。"}
others: {en: "Also checked:", ja: "ほかに確認した法令："}
law: {en: "Law: {digest}.", ja: "法令データ：{digest}。"}
edition: {en: "Amended by {edition}.", ja: "改訂：{edition}。"}
signed: {en: "The SHA-256 of this file is the subject of a signed determination in the log.", ja: "本ファイルのSHA-256は、ログ上の署名付き判定の対象である。"}
advice: {en: "Made by Mythos from the facts above. It is not legal advice.", ja: "上記の事実からMythosが作成したものであり、法的助言ではない。"}
# Plainer words for facts than those of the rules, which speak of one leg.
fact-origin: {en: "The country that the weights come from", ja: "重みの移転元の国"}
fact-ops: {en: "Operations spent on training the model, all stages (about 6 × parameters × tokens)", ja: "モデルの学習に要した演算数(全段階。およそ6×パラメータ数×トークン数)"}
fact-subject_to_ear: {en: "The model is subject to US export rules (EAR)", ja: "モデルが米国輸出管理規則(EAR)の対象"}
fact-recipient_hq: {en: "The country of the hub operator's ultimate parent", ja: "ハブ運営者の最終親会社の国"}
fact-recipient_hq_d5: {en: "The ultimate parent is in China, Macau or another country under a US arms embargo (in the table: headquarters)", ja: "最終親会社が中国・マカオその他の米国武器禁輸国に所在(表のheadquarters)"}
fact-recipient_listed: {en: "The operator or a customer is on a sanctions or export list of the US, the UN or Japan", ja: "運営者または顧客が米国・国連・日本の制裁・輸出規制リストに掲載"}
fact-recipient_controlled_d5: {en: "The operator or a customer is owned or controlled by persons in China, Macau or another country under a US arms embargo", ja: "運営者または顧客が中国・マカオその他の米国武器禁輸国に所在する者に所有・支配されている"}
fact-serves_d5: {en: "Companies of China, Macau or another country under a US arms embargo get over 12,000,000 TPP at the site, or one owns it, uses over half of it or has models trained there", ja: "中国・マカオその他の米国武器禁輸国の企業が拠点で1,200万TPP超を利用、または拠点を所有、過半を利用、もしくはモデルを学習"}
fact-placed_on_market: {en: "The day on which the model was first offered in the EU", ja: "EU市場への提供開始日"}
fact-site_tpp: {en: "The TPP of all advanced chips at the site and at linked sites", ja: "拠点と連結拠点の先端半導体のTPP合計"}
fact-end_use: {en: "What the customers are known to use the model for", ja: "判明している顧客の用途"}
fact-data_jp_personal: {en: "Prompts hold personal data under Japanese law", ja: "プロンプトに日本法上の個人データを含む"}
fact-data_us_personal: {en: "Prompts hold personal data of people in the United States", ja: "プロンプトに米国内の個人のデータを含む"}
fact-foreign_third_party: {en: "The hub is a third party outside Japan, as Japan's data law sees it", ja: "ハブが個人情報保護法上の外国にある第三者に当たる"}
fact-meti_inform: {en: "Japan's METI has told you that serving abroad needs a licence", ja: "国外への提供に許可が必要との経済産業省の通知(インフォーム)を受けた"}
fact-fefta_listed: {en: "What is provided is classified as listed technology under Japan's export law", ja: "提供する技術が外為法のリスト規制に該当"}
