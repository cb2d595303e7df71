title: {en: "Who is served", ja: "提供先"}
recent: {en: "Last 30 days", ja: "直近30日"}
failed: {en: "The report could not be made.", ja: "レポートを作成できませんでした。"}
act: {en: "A compliance officer needs to act.", ja: "コンプライアンス担当者の対応が必要です。"}
calm: {en: "No action is needed.", ja: "対応が必要な事項はありません。"}
tpp: {en: "TPP with linked sites", ja: "TPP(連結拠点を含む)"}
threshold: {en: "The rule applies above", ja: "規則の閾値(超過で適用)"}
main: {en: "Largest user", ja: "最大の利用者"}
parent: {en: "Its parent is in", ja: "その親会社の所在国"}
notices: {en: "Findings", ja: "確認事項"}
finding: {en: "Finding", ja: "事項"}
detail: {en: "Detail", ja: "詳細"}
refused: {en: "Requests are refused for: {tenants}", ja: "リクエストを拒否中：{tenants}"}
resolve: {en: "Correct the table of owners, or resolve a flag with a signed reason:", ja: "所有者の表を修正するか、理由に署名して警告を解消してください。"}
by-country: {en: "By country of the ultimate parent", ja: "最終親会社の所在国別"}
unused: {en: "There was no usage in this period.", ja: "この期間の利用はありません。"}
country: {en: "Country", ja: "国"}
listed: {en: "D:5 or Macau", ja: "D:5・マカオ"}
share: {en: "Share of compute", ja: "計算量の割合"}
tokens: {en: "Tokens", ja: "トークン"}
tenants: {en: "Tenants", ja: "テナント"}
"yes": {en: "yes", ja: "該当"}
"no": {en: "no", ja: "非該当"}
unknown: {en: "unknown", ja: "不明"}
unsettled: {en: "Not verified or not settled in {cite}", ja: "{cite}の未確認・未確定事項"}
no_owner: {en: "Owner unknown", ja: "所有者不明"}
owner_gap: {en: "Owner unknown on some days", ja: "一部期間の所有者不明"}
two_parents: {en: "Conflicting owners", ja: "親会社の記載が矛盾"}
no_evidence: {en: "No evidence", ja: "根拠資料なし"}
old_evidence: {en: "Evidence out of date", ja: "根拠資料の期限切れ"}
main_user: {en: "Over half of the compute", ja: "計算量の過半"}
near_main_user: {en: "Close to half of the compute", ja: "計算量の半分に接近"}
over_line: {en: "Site over the threshold", ja: "拠点が閾値を超過"}
listed_over: {en: "Listed companies together over the threshold", ja: "対象国企業の合計が閾値を超過"}
listed_near: {en: "Listed companies together close to the threshold", ja: "対象国企業の合計が閾値に接近"}
near_line: {en: "Site close to the threshold", ja: "拠点が閾値に接近"}
api_left_out: {en: "API usage not counted", ja: "API利用は算入せず"}
uncontrolled: {en: "who controls {count} of the tenants (controlled_from)", ja: "テナント{count}件を支配する者の所在(controlled_from)"}
missing_hours: {en: "Gaps in the usage record", ja: "利用記録の欠落"}
strangers: {en: "Unknown tenants in the table", ja: "キーのないテナント"}
clock: {en: "A clock was ahead", ja: "時刻のずれ"}
no_owner-detail: {en: "{tenants}: its ultimate parent is unknown", ja: "{tenants}：最終親会社が不明です"}
owner_gap-detail: {en: "{tenants}: its ultimate parent is unknown for some of these days", ja: "{tenants}：期間の一部で最終親会社が不明です"}
two_parents-detail: {en: "{tenants}: two ultimate parents are stated for the same days", ja: "{tenants}：同じ期間に最終親会社が2社記載されています"}
no_evidence-detail: {en: "{tenants}: there is no dated evidence of its owner", ja: "{tenants}：所有者を示す日付入りの根拠資料がありません"}
old_evidence-detail: {en: "{tenants}: the evidence of its owner is out of date", ja: "{tenants}：所有者の根拠資料が古くなっています"}
main_user-detail: {en: "{tenants}: {percent} % of the compute; it is or may be owned or controlled from a listed country", ja: "{tenants}：計算量の{percent}%を使用。対象国から所有・支配されているか、その可能性があります"}
near_main_user-detail: {en: "{tenants}: {percent} % of the compute; it is or may be owned or controlled from a listed country", ja: "{tenants}：計算量の{percent}%を使用。対象国から所有・支配されているか、その可能性があります"}
over_line-detail: {en: "{tpp} TPP with linked sites, over the threshold of {threshold} ({cite})", ja: "連結拠点を含め{tpp} TPPで、閾値{threshold}を超えています({cite})"}
listed_over-detail: {en: "Companies whose parent is or may be in a listed country get {tpp} TPP, over the threshold of {threshold} ({cite})", ja: "親会社が対象国にある(またはその可能性がある)企業の利用は合計{tpp} TPPで、閾値{threshold}を超えています({cite})"}
listed_near-detail: {en: "Companies whose parent is or may be in a listed country get {tpp} TPP, close to the threshold of {threshold} ({cite})", ja: "親会社が対象国にある(またはその可能性がある)企業の利用は合計{tpp} TPPで、閾値{threshold}に近づいています({cite})"}
near_line-detail: {en: "{tpp} TPP with linked sites, close to the threshold of {threshold} ({cite})", ja: "連結拠点を含め{tpp} TPPで、閾値{threshold}に近づいています({cite})"}
api_left_out-detail: {en: "According to {source}", ja: "根拠：{source}"}
missing_hours-detail: {en: "Hours with receipts but no usage record ({count}): {hours}", ja: "回答したのに利用記録がない時間帯({count}件)：{hours}"}
strangers-detail: {en: "{file} names tenants that have no API key: {names}", ja: "{file}にAPIキーのないテナントが記載されています：{names}"}
clock-detail: {en: "Usage is recorded until {time}, which is in the future", ja: "未来の時刻({time})まで利用が記録されています"}
note-text: {en: "the text of 91 FR 74970: its sections were read in a third party's copy of the public-inspection version, its preamble only in reports", ja: "91 FR 74970の条文は第三者による公衆縦覧版の写しで確認したもので、前文は解説でのみ確認しています"}
note-api: {en: "the rule does not define whether API access to a model is remote access to computing", ja: "モデルのAPI利用が計算資源への遠隔アクセスに当たるかどうか、規則には定義がありません"}
note-window: {en: "the rule names no period for the main user's share: statements use a month, warnings the last 30 days", ja: "主たる利用者の割合を測る期間は規則に定めがありません。報告には1か月、警告には直近30日を用います"}
note-capacity: {en: "the rule does not say whether half means half of usage or of capacity: usage is assumed", ja: "「半分」が利用量と設備容量のどちらを指すかは規則に定めがありません。ここでは利用量とみなします"}
