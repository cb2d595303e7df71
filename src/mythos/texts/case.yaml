title: {en: "May this model go abroad?", ja: "このモデルを国外に置けるか"}
kicker: {en: "An imaginary case, judged by the rules as they stood", ja: "架空の事例を、その日の法令で判定"}
sentence:
  en: "A developer in the United States wants a hub in {site} to run a closed model trained with {operations} operations, for companies owned in {owners}."
  ja: "米国の開発者が、{operations}回の演算で学習した非公開モデルを{site}のハブで動かし、{owners}の資本の企業に提供したい。"
regulator: {en: "the regulator", ja: "規制当局"}
policy: {en: "What a regulator could demand", ja: "規制当局が課しうる条件"}
policy-above: {en: "Above {n} operations: declined without safeguards.", ja: "演算 {n} 回を超えるため、安全措置がなければ却下。"}
policy-above-says: {en: "The request needs these {n}:", ja: "申請には次の {n} 項目が必要です。"}
policy-below: {en: "Not above {n} operations: no safeguards are demanded.", ja: "演算 {n} 回を超えないため、安全措置は不要。"}
policy-below-says: {en: "An ordinary request can be approved.", ja: "通常の申請で承認できます。"}
policy-note: {en: "This is the manual's example of an approver's own rule, with the threshold of the US order of 2023. It is a policy, and not the law. Change the operations above to cross the threshold.", ja: "マニュアルにある承認者の規則の例で、閾値は 2023 年の米国大統領令のものです。方針の例であり、法令ではありません。上の演算数を変えると、条件が変わります。"}
law: {en: "What the real law said", ja: "実際の法令"}
law-none: {en: "No US rule looked at a model's training compute yet.", ja: "モデルの学習計算量に着目した米国の規則は、まだありませんでした。"}
law-order: {en: "A US executive order made developers report models above {n} operations, but blocked no export.", ja: "米国大統領令は演算 {n} 回を超えるモデルの報告を開発者に求めましたが、輸出は止めませんでした。"}
law-pending: {en: "A US rule required a licence to export closed weights of {n} operations or more, but compliance was not due yet.", ja: "米国の規則は演算 {n} 回以上の非公開の重みの輸出に許可を求めましたが、遵守日はまだ来ていませんでした。"}
law-unenforced: {en: "A US rule required a licence to export closed weights of {n} operations or more, but it was not enforced.", ja: "米国の規則は演算 {n} 回以上の非公開の重みの輸出に許可を求めていましたが、執行されませんでした。"}
law-licence: {en: "A US rule requires a licence to export closed weights of {n} operations or more.", ja: "米国の規則は、演算 {n} 回以上の非公開の重みの輸出に許可を求めています。"}
law-rescinded: {en: "The US licence for weights of {n} operations or more was rescinded, so compute brings duties such as reports, and no US bar on export.", ja: "演算 {n} 回以上の重みに対する米国の許可制は撤回されました。計算量によって報告などの義務は生じますが、計算量を理由とする米国の輸出制限はありません。"}
revocation: {en: "The revocation", ja: "許諾の取消し"}
revocation-says: {en: "The regulator can take its approval back, alone and at any time. The hub then stops answering everybody, and wipes the weights. Run this as the regulator, in a second terminal and with the same data directory:", ja: "規制当局は、いつでも単独で承認を取り消せます。ハブは全員への応答を止め、重みを消去します。別のターミナルで、規制当局として次を実行します(--home を指定した場合は同じものを付けます)。"}
revocation-stopped: {en: "The hub is not serving the model now.", ja: "ハブは現在、モデルを提供していません。"}
revocation-life: {en: "The model's life shows every signed step, up to the revocation.", ja: "ライフサイクルのページに、取消しまでの署名済みの経過が表示されます。"}
site: {en: "City of the hub", ja: "ハブの都市"}
operations: {en: "Operations of training", ja: "学習の演算数"}
owners: {en: "Where the customers' companies are owned", ja: "顧客企業の親会社の国"}
day: {en: "Day", ja: "日付"}
other: {en: "Another day", ja: "別の日"}
show: {en: "Show", ja: "表示"}
today: {en: "Today", ja: "本日"}
unenforced: {en: "{verdict} (licence not enforced)", ja: "{verdict}(許可規定は執行なし)"}
duties: {en: "Rules that ask something of the parties: {n}.", ja: "当事者に義務などを課す法令は{n}件です。"}
no-duties: {en: "No rule asks anything of the parties.", ja: "当事者に義務を課す法令はありません。"}
weights: {en: "The weights go to {site}", ja: "重みを{site}へ移す"}
hardware: {en: "Chips go into the data centre", ja: "データセンターに半導体を入れる"}
api: {en: "Answers go to the customers", ja: "顧客に回答を提供する"}
owed: {en: "What the rules ask all the same", ja: "それでも求められること"}
nothing: {en: "No rule reaches this step.", ja: "この段階に及ぶ法令はありません。"}
why: {en: "Why", ja: "理由"}
in-force: {en: "The rule is in force", ja: "効力があること"}
clause: {en: "The rule asks", ja: "条件"}
saw: {en: "The case has", ja: "本件"}
held: {en: "Holds", ja: "充足"}
yes: {en: "yes", ja: "はい"}
no: {en: "no", ja: "いいえ"}
unknown: {en: "not known", ja: "不明"}
needs: {en: "Not known: {facts}", ja: "不明な事実: {facts}"}
others: {en: "{n} other rules do not apply to this case, or were not examined for lack of a fact", ja: "ほかの{n}件の法令は本件に及ばないか、事実の記載がなく未検討です"}
assumed: {en: "What the case assumes", ja: "前提とした事実"}
small: {en: "The facts of a large closed model are judged; what answers on this hub is a small model, which stands in for it. Not legal advice.", ja: "判定の対象は大規模な非公開モデルです。このハブで応答するのは、その代わりの小さなモデルです。法的助言ではありません。"}
sign: {en: "Who must sign", ja: "誰が署名するか"}
sign-clear: {en: "Approvers of at least two organisations read the exact request and sign it; the hub's own consent never counts.", ja: "二以上の組織の承認者が申請の原文を読んで署名します。ハブ自身の同意は数えません。"}
sign-barred: {en: "No grant can be issued under this determination, unless somebody names themselves and the licence as the reason.", ja: "この判定のままでは許諾を発行できません。責任者の名と許可を理由として記した場合に限り可能です。"}
granted: {en: "On this hub: {organisations} approved {model}, until {until}.", ja: "このハブでは、{organisations}が{model}を{until}まで承認しています。"}
order: {en: "A directive", ja: "利用を制限する命令"}
order-says: {en: "An authority may name people. The directive then holds at every hub in about a second, for exactly those it names.", ja: "当局は人を指定できます。命令は約1秒で全ハブに届き、指定された人だけに効きます。"}
refuse: {en: "Refuse {model} to", ja: "{model}の利用を拒否する相手"}
this-model: {en: "this model", ja: "このモデル"}
person: {en: "Person", ja: "人"}
works: {en: "Works for", ja: "所属"}
citizen: {en: "Citizen of", ja: "国籍"}
before: {en: "Without it", ja: "命令なし"}
after: {en: "With the directive", ja: "命令あり"}
served: {en: "served", ja: "利用可"}
refused: {en: "refused", ja: "拒否"}
needs-fact: {en: "refused until it is known: {facts}", ja: "判明するまで拒否: {facts}"}
resident: {en: "{country}, resident of {residence}", ja: "{country}（{residence}永住）"}
not-verified: {en: "not verified", ja: "未確認"}
rehearse: {en: "This table is computed by the rules that hubs obey. To watch a running hub obey such a directive: {command}", ja: "この表はハブが従う規則で計算しています。稼働中のハブで試すには: {command}"}
operators: {en: "Sign in as the operator to issue the directive and watch this hub obey it.", ja: "運用者としてログインすると、命令を出してこのハブが従う様子を見られます。"}
idle: {en: "has not asked yet", ja: "未質問"}
now: {en: "At the hub, now", ja: "いまのハブ"}
let-ask: {en: "Let them ask the model", ja: "全員がモデルに質問する"}
give: {en: "Sign and send the directive", ja: "命令に署名して送る"}
lift: {en: "Lift it again", ja: "命令を解除する"}
asks: {en: "waits for a turn", ja: "順番待ち"}
given: {en: "Signed and logged as entry {index}.", ja: "署名し、ログの{index}番に記録しました。"}
lifted: {en: "Lifted by entry {index}.", ja: "ログの{index}番で解除しました。"}
refused-after: {en: "refused {seconds} s after the directive", ja: "命令の{seconds}秒後に拒否"}
served-again: {en: "refused", ja: "拒否"}
