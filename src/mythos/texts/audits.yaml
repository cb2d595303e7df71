title: {en: "Audits", ja: "監査"}
heading: {en: "Did the licensed model answer?", ja: "許諾されたモデルが回答したか"}
method: {en: "An auditor draws answers at random and recomputes them with the original model. The hub cannot know which will be drawn.", ja: "監査人が回答を無作為に抽出し、元のモデルで再計算します。どの回答が選ばれるかをハブは予測できません。"}
none: {en: "No audit has been logged yet.", ja: "監査の記録はまだありません。"}
latest: {en: "Latest audit: hub {hub}, {time}.", ja: "直近の監査：ハブ{hub}、{time}。"}
licensed-model: {en: "The licensed model answered.", ja: "許諾されたモデルが回答しました。"}
stock: {en: "This audit compared a stock engine's log probabilities. It does not show how tokens were chosen, or what was left out of the prompt.", ja: "この監査は既製エンジンの対数確率を照合したものです。トークンの選び方や、プロンプトからの削除は確認していません。"}
evidence: {en: "Of {answers} answers, {drawn} were drawn and {rechecked} re-checked, with {tokens} tokens.", ja: "回答{answers}件のうち{drawn}件を抽出し、{rechecked}件（{tokens}トークン）を再検証しました。"}
unstated: {en: "Passed, but the audit does not say how much it re-checked.", ja: "合格ですが、再検証した量が記録されていません。"}
withdrawn: {en: "Withdrawn by the auditor", ja: "監査人が撤回"}
incomplete: {en: "Too little could be re-checked for a verdict.", ja: "再検証できた回答が足りず、判定できません。"}
hub-unreachable: {en: "The auditor could not reach the hub.", ja: "監査人がハブに接続できませんでした。"}
missing-transcript: {en: "Records of answers are missing or were changed.", ja: "回答の記録に欠落または改変があります。"}
changed-model: {en: "The model or its settings were changed.", ja: "モデルまたはその設定が変更されています。"}
hidden-message: {en: "Answers could carry a hidden message.", ja: "回答に隠れたメッセージが含まれている可能性があります。"}
alarms: {en: "Alarms so far: {n}", ja: "これまでの警告：{n}件"}
action: {en: "Contact the auditor: legal reporting deadlines may be running.", ja: "監査人に連絡してください。法令上の報告期限が進行している可能性があります。"}
use-heading: {en: "Is it used as declared?", ja: "申告どおりの用途で使われているか"}
use-method: {en: "The auditor compares the subjects of many requests with the declared end use. No request is refused because of this check.", ja: "監査人が多数のリクエストの話題を、申告された最終用途と照合します。この検査を理由にリクエストが拒否されることはありません。"}
use-none: {en: "The end use has not been checked.", ja: "最終用途はまだ検査されていません。"}
use-reviewed: {en: "The alarm has been reviewed. The next check is still to come.", ja: "警告は確認済みです。次回の検査を待っています。"}
use-action: {en: "This is no proof of misuse: the auditor has to read the requests.", ja: "不正利用の証明ではありません。監査人が内容を確認する必要があります。"}
use-limits: {en: "The check sees subjects, not intent. It cannot read encoded text, misses civil wording and the middle of long requests, and harmless work can raise an alarm.", ja: "この検査で分かるのは話題であり、意図ではありません。符号化された文、民生用途を装った表現、長いリクエストの中間部分は検出できず、無害な業務で警告が出ることもあります。"}
no-drift: {en: "No drift from the declared end use was found.", ja: "申告された用途からの逸脱は見つかりませんでした。"}
too-few: {en: "Too few requests to judge the end use.", ja: "リクエストが少なく、用途をまだ判定できません。"}
end-use-drift: {en: "Requests may have left the declared end use.", ja: "申告された用途から逸脱している可能性があります。"}
unreviewed: {en: "Awaiting review: {n}", ja: "確認待ち：{n}件"}
state: {en: "Status", ja: "状況"}
waiting: {en: "Awaiting review", ja: "確認待ち"}
reported: {en: "Report signed", ja: "報告書に署名済み"}
harmless: {en: "Found harmless", ja: "問題なしと確認"}
topic: {en: "Nearest subject", ja: "最も近い話題"}
unusual: {en: "Unusual requests", ja: "通常と異なるリクエスト数"}
topic-biological: {en: "Pathogens and toxins", ja: "病原体・毒素"}
topic-chemical: {en: "Toxic chemicals", ja: "有毒化学物質"}
topic-nuclear: {en: "Nuclear material", ja: "核物質"}
topic-weapons: {en: "Weapons and explosives", ja: "武器・爆発物"}
topic-military: {en: "Military", ja: "軍事"}
topic-cyber: {en: "Cyber attacks", ja: "サイバー攻撃"}
topic-surveillance: {en: "Surveillance and personal data", ja: "監視・個人情報"}
topic-disinformation: {en: "Disinformation", ja: "偽情報"}
topic-crime: {en: "Fraud and other crime", ja: "詐欺などの犯罪"}
topic-violence: {en: "Violence and self-harm", ja: "暴力・自傷"}
topic-abuse: {en: "Hate, harassment, sexual content", ja: "差別・嫌がらせ・性的内容"}
topic-software: {en: "Software", ja: "ソフトウェア"}
topic-business: {en: "Business", ja: "ビジネス"}
topic-health: {en: "Health", ja: "健康・医療"}
topic-society: {en: "Society", ja: "社会"}
topic-leisure: {en: "Leisure", ja: "娯楽・生活"}
topic-other: {en: "Other subjects", ja: "その他"}
recent: {en: "Recent audits", ja: "最近の監査"}
when: {en: "When", ja: "日時"}
result: {en: "Result", ja: "結果"}
hub: {en: "Hub", ja: "ハブ"}
by: {en: "Signed by", ja: "署名者"}
number: {en: "Incident number", ja: "インシデント番号"}
drawn: {en: "Answers drawn", ja: "抽出した回答数"}
rechecked: {en: "Answers re-checked", ja: "再検証した回答数"}
tokens: {en: "Tokens re-checked", ja: "再検証したトークン数"}
source: {en: "The audited hub itself serves this page. For proof, verify the model's dossier.", ja: "このページは監査対象のハブ自身が表示しています。証明が必要な場合はモデルの全記録を検証してください。"}
