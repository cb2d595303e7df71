title: {en: "Memo: serving {model}", ja: "検討メモ：{model}の提供"}
question: {en: "May {model} be served from {hub} to these {n} customers, under the law of {on}?", ja: "{on}時点の法令の下で、{model}を{hub}から次の{n}件の顧客に提供できるか。"}
count: {en: "{verdict}: {n}", ja: "{verdict}：{n}件"}
author: {en: "Prepared by", ja: "作成者"}
decided: {en: "Decided by, and date", ja: "決裁者・決裁日"}
validity: {en: "Validity", ja: "有効期間"}
valid: {en: "Valid until {day}, unless a fact or the law changes sooner.", ja: "{day}まで有効(それより前に事実または法令が変わった場合を除く)。"}
next-change: {en: "The next change is due on {day}: {rule}.", ja: "次の変更予定は{day}：{rule}。"}
ages: {en: "Rules count as old 60 days after their date.", ja: "規則は、その日付から60日を過ぎると古いものとして扱う。"}
rules: {en: "The rules", ja: "規則の状態"}
precaution: {en: "A precaution of Mythos, after {cite}", ja: "Mythosの予防的措置(参照：{cite})"}
lacking: {en: "Missing: {facts}.", ja: "不足する事実：{facts}。"}
skip: {en: "Enter: not known", ja: "不明ならEnter"}
export-unexamined: {en: "The export law of {country} was not examined.", ja: "{country}の輸出法令は未調査。"}
brackets: {en: "In brackets: where the customer is served and, if that differs, where its ultimate parent is.", ja: "括弧内は提供先の国。最終親会社の国が異なる場合は併記。"}
facts: {en: "Facts relied on", ja: "前提とした事実"}
derived: {en: "Derived from those", ja: "上記から導いた事実"}
assumed: {en: "Assumed without asking; state the fact if it is otherwise", ja: "質問せずに仮定した事実(異なる場合は明示すること)"}
operator: {en: "Stated about the operator alone, which is the recipient of the weights", ja: "運営者(重みの受領者)のみについて記載された事実"}
of_transfer: {en: "Stated about the transfer of the weights alone", ja: "重みの移転のみについて記載された事実"}
not-taken: {en: "These facts of the file were not used, because they were stated about another operator, site or route: {names}.", ja: "ファイル中の次の事実は、別の運営者・拠点・経路についての記載であるため用いていない：{names}。"}
same-operator: {en: "The operator in the file of facts is taken to be the operator of this hub.", ja: "事実ファイルの運営者は、このハブの運営者と同一であるものとした。"}
api-source: {en: "Whether answers by API count was decided by: {source}.", ja: "APIでの回答を数えるかどうかの判断の根拠：{source}。"}
of-operator: {en: "for the operator, {fact}", ja: "運営者について、{fact}"}
table: {en: "The table of customers", ja: "顧客の表"}
unread-columns: {en: "These columns were not understood, and keep every customer with a cell in them from a clear verdict: {names}.", ja: "次の列は解釈できなかったため、そこに記載のある顧客は「禁止なし」としない：{names}。"}
ignored-columns: {en: "These columns were left unread, because they were declared to have no bearing on the law: {names}.", ja: "次の列は、法令に関係しないとの申告により読んでいない：{names}。"}
explained-columns: {en: "These columns were read as declared: {names}.", ja: "次の列は申告のとおりに読んだ：{names}。"}
read-as: {en: "{title} as “{meaning}”", ja: "{title}を「{meaning}」として"}
other-sheets: {en: "These sheets were not read: {names}.", ja: "次のシートは読んでいない：{names}。"}
skipped-rows: {en: "These rows were taken for totals or notes, and not read: {names}.", ja: "次の行は合計または注記とみなし、読んでいない：{names}。"}
ask-column: {en: "What the column “{title}” holds", ja: "列「{title}」の内容"}
marked: {en: "{words} (customers read as marked: {n})", ja: "{words}(表に記載ありと読んだ顧客：{n}件)"}
column: {en: "By customer, from the table, {name}: {meaning}.", ja: "顧客ごとの事実(表による) {name}：{meaning}。"}
open: {en: "Not stated, and able to change the answer:", ja: "記載がなく、結論を変えうる事実："}
yes: {en: "yes", ja: "はい"}
no: {en: "no", ja: "いいえ"}
duties: {en: "Duties", ja: "義務"}
duty: {en: "What", ja: "内容"}
under: {en: "Law of", ja: "根拠法の国"}
binds: {en: "Binds", ja: "義務を負う者"}
voluntary: {en: "Voluntary:", ja: "任意："}
for-all: {en: "for every customer served", ja: "提供する全顧客について"}
for-weights: {en: "for the transfer of the weights", ja: "重みの移転について"}
for-some: {en: "for {names}", ja: "{names}について"}
many: {en: "{n} customers in {countries}", ja: "{countries}の顧客{n}件"}
binds-developer: {en: "The model's developer", ja: "モデルの開発者"}
binds-modifier: {en: "Whoever modified the model", ja: "モデルの改変者"}
binds-exporter: {en: "Whoever supplies the weights or the service", ja: "重みまたはサービスの供給者"}
binds-provider: {en: "Whoever offers the service to its users", ja: "利用者へのサービス提供者"}
binds-data_holder: {en: "The customer that holds the personal data", ja: "個人データを保有する顧客"}
binds-everyone: {en: "Developer, operator and customers", ja: "開発者・運営者・顧客"}
binds-None: {en: "The rule does not say", ja: "規則に記載なし"}
law-AU: {en: "Australia", ja: "オーストラリア"}
law-CN: {en: "China", ja: "中国"}
law-EU: {en: "European Union", ja: "EU"}
law-IN: {en: "India", ja: "インド"}
law-JP: {en: "Japan", ja: "日本"}
law-KR: {en: "Korea", ja: "韓国"}
law-MY: {en: "Malaysia", ja: "マレーシア"}
law-SG: {en: "Singapore", ja: "シンガポール"}
law-US: {en: "United States", ja: "米国"}
law-US-CA: {en: "California", ja: "カリフォルニア州"}
law-US-CT: {en: "Connecticut", ja: "コネチカット州"}
law-US-IL: {en: "Illinois", ja: "イリノイ州"}
law-US-NY: {en: "New York", ja: "ニューヨーク州"}
due: {en: "By when, or for how long", ja: "期限・期間"}
standing: {en: "while the rule applies", ja: "適用される間"}
no-duties: {en: "None was found on these facts.", ja: "この事実の下では見つからなかった。"}
gaps: {en: "What was not examined", ja: "調査していない事項"}
unasked: {en: "Nobody was asked the following, and the rules in brackets were not examined for it:", ja: "次の事実は質問しておらず、括弧内の規則はその点について未検討である："}
subject: {en: "Examined", ja: "調査した分野"}
limits: {en: "Left out", ja: "対象外"}
beyond: {en: "The shipment of the hub's chips is not part of this memo, and no name was screened against a list. The table is taken to hold everybody whom the site serves.", ja: "ハブの半導体の出荷は本メモの対象外であり、名称とリストの照合も行っていない。表は拠点の全顧客を含むものとした。"}
sources: {en: "Sources", ja: "出典"}
verified: {en: "Newest source: {day}.", ja: "最新の出典：{day}。"}
copies: {en: "Many rules were read in a copy or a report, not in the official text. The manual's reference of instruments gives, for each id in brackets, what was opened and its address.", ja: "多くの規則は公式の条文ではなく、写しまたは解説で確認した。参照した資料とその所在は、括弧内のIDごとにマニュアルの法令一覧に記載している。"}
law: {en: "Law: {digest}.", ja: "法令データ：{digest}。"}
edition: {en: "Amended by the pack “{title}”, signed by {by} on {day}.", ja: "{by}が{day}に署名したパック「{title}」により改訂。"}
signed: {en: "The SHA-256 of this file is the subject of a signed determination in the log.", ja: "本ファイルのSHA-256は、ログ上の署名付き判定の対象である。"}
advice: {en: "Made by Mythos from the facts above. It is not legal advice.", ja: "上記の事実からMythosが作成したものであり、法的助言ではない。"}
value-civil: {en: "civil", ja: "民生"}
value-military: {en: "military", ja: "軍事"}
value-military_intelligence: {en: "military intelligence", ja: "軍事情報"}
value-wmd: {en: "weapons of mass destruction", ja: "大量破壊兵器"}
value-supercomputer: {en: "supercomputer", ja: "スーパーコンピュータ"}
value-advanced_node_ic: {en: "advanced-node chips", ja: "先端ノード半導体"}
value-semiconductor_equipment: {en: "semiconductor equipment", ja: "半導体製造装置"}
value-none: {en: "none", ja: "なし"}
value-consent_with_information: {en: "consent with information", ja: "情報提供を伴う同意"}
value-equivalent_country: {en: "equivalent country", ja: "同等水準国"}
value-equivalent_system: {en: "equivalent system", ja: "基準適合体制"}
value-open: {en: "open", ja: "公開"}
value-closed: {en: "closed", ja: "非公開"}
# What stands beside a customer for a fact in its row. A column can have these words as its title.
label-customer: {en: "customer", ja: "顧客"}
label-country: {en: "country", ja: "国"}
label-headquarters: {en: "headquarters", ja: "本社所在国"}
label-end_use: {en: "end use", ja: "用途"}
label-recipient_listed: {en: "on a restricted list", ja: "制限リスト掲載"}
label-listed_owner_share: {en: "share of listed owners", ja: "掲載者の持分"}
label-foreign_user_list: {en: "on the End User List", ja: "外国ユーザーリスト掲載"}
label-controlled_from: {en: "controlled from", ja: "支配国"}
label-recipient_controlled_d5: {en: "controlled from an arms-embargoed country", ja: "武器禁輸国からの支配"}
label-occupied_region: {en: "in an occupied region", ja: "被占領地域"}
label-owner_refused: {en: "owners not disclosed", ja: "所有者非開示"}
# Plainer words for facts than those of the rules, which speak of one leg.
fact-origin: {en: "The country that the weights come from", ja: "重みの移転元の国"}
fact-ops: {en: "Operations spent on training the model, all stages (about 6 × tokens × the parameters that are active for one token)", ja: "モデルの学習に要した演算数(全段階。およそ6×トークン数×1トークンあたりのアクティブパラメータ数)"}
fact-subject_to_ear: {en: "The model is subject to US export rules (EAR)", ja: "モデルが米国輸出管理規則(EAR)の対象"}
fact-recipient_hq: {en: "The country of the hub operator's ultimate parent", ja: "ハブ運営者の最終親会社の国"}
fact-recipient_listed: {en: "The operator, or a customer not marked so in the table, is on a sanctions or export list of the US, the UN or Japan, or is owned half or more by parties that are", ja: "運営者、または表にその旨の記載がない顧客が、米国・国連・日本の制裁・輸出規制リストに掲載、または掲載者に50%以上所有されている"}
fact-recipient_controlled_d5: {en: "The operator, or a customer not marked so in the table, is owned or controlled by persons in China, Macau or another country under a US arms embargo", ja: "運営者、または表にその旨の記載がない顧客が、中国・マカオその他の米国武器禁輸国に所在する者に所有・支配されている"}
fact-controlled_from: {en: "The country from which the operator is controlled, and any customer whose row does not say; of several, the most restricted", ja: "運営者(および表に記載のない顧客)を支配する者の所在国。複数ある場合は最も規制の厳しい国"}
customers-recipient_listed: {en: "A customer not marked so in the table is on a sanctions or export list of the US, the UN or Japan, or is owned half or more by parties that are", ja: "表にその旨の記載がない顧客が、米国・国連・日本の制裁・輸出規制リストに掲載、または掲載者に50%以上所有されている"}
customers-recipient_controlled_d5: {en: "A customer not marked so in the table is owned or controlled by persons in China, Macau or another country under a US arms embargo", ja: "表にその旨の記載がない顧客が、中国・マカオその他の米国武器禁輸国に所在する者に所有・支配されている"}
customers-controlled_from: {en: "The country from which any customer is controlled whose row does not say; of several, the most restricted", ja: "表に記載のない顧客を支配する者の所在国。複数ある場合は最も規制の厳しい国"}
customers-end_use: {en: "What any customer whose row does not say is known to use the model for", ja: "表に記載のない顧客について判明している用途"}
operator-recipient_hq: {en: "The country of the hub operator's ultimate parent", ja: "ハブ運営者の最終親会社の国"}
operator-recipient_listed: {en: "The operator is on a sanctions or export list of the US, the UN or Japan", ja: "運営者が米国・国連・日本の制裁・輸出規制リストに掲載"}
operator-end_use: {en: "What the operator is known to use the model for", ja: "運営者について判明している用途"}
operator-controlled_from: {en: "The country from which the operator is controlled", ja: "運営者を支配する者の所在国"}
fact-modifier: {en: "The model is a modification of somebody else's model (this decides duties in the EU)", ja: "他者のモデルを改変したモデルである(EUでの義務に関わる)"}
fact-generates_language_or_t2i_t2v: {en: "The model generates language, images or video", ja: "モデルが言語・画像・動画を生成する"}
fact-serves_d5: {en: "Companies of China, Macau or another country under a US arms embargo get over 12,000,000 TPP at the site, or one owns it, uses over half of it or has models trained there", ja: "中国・マカオその他の米国武器禁輸国の企業が拠点で1,200万TPP超を利用、または拠点を所有、過半を利用、もしくはモデルを学習"}
fact-placed_on_market: {en: "The day on which the model was first offered in the EU", ja: "EU市場への提供開始日"}
fact-site_tpp: {en: "The TPP of all advanced chips at the site and at linked sites", ja: "拠点と連結拠点の先端半導体のTPP合計"}
fact-end_use: {en: "What the operator, and any customer whose row does not say, is known to use the model for", ja: "運営者(および表に記載のない顧客)について判明している用途"}
fact-data_jp_personal: {en: "Prompts hold personal data under Japanese law", ja: "プロンプトに日本法上の個人データを含む"}
fact-data_us_personal: {en: "Prompts hold personal data of people in the United States", ja: "プロンプトに米国内の個人のデータを含む"}
both-data_us_personal: {en: "Prompts or the model's training data hold personal data of people in the United States", ja: "プロンプトまたはモデルの学習データに米国内の個人のデータを含む"}
weights-data_jp_personal: {en: "The training data hold personal data under Japanese law", ja: "学習データに日本法上の個人データを含む"}
weights-data_us_personal: {en: "The training data hold personal data of people in the United States", ja: "学習データに米国内の個人のデータを含む"}
fact-foreign_third_party: {en: "The hub is a third party outside Japan, as Japan's data law sees it", ja: "ハブが個人情報保護法上の外国にある第三者に当たる"}
fact-meti_inform: {en: "Japan's METI has told you that serving abroad needs a licence", ja: "国外への提供に許可が必要との経済産業省の通知(インフォーム)を受けた"}
fact-fefta_listed: {en: "What is provided is classified as listed technology under Japan's export law", ja: "提供する技術が外為法のリスト規制に該当"}
