# What a reader must not miss: incidents, audits and other concerns, in dossiers, `verify` and `status`.
names:
  hub: {en: "{operator} (hub “{hub}”)", ja: "{operator}(ハブ「{hub}」)"}
  hub-unlisted: {en: "the hub “{hub}”", ja: "ハブ「{hub}」"}
  hub-unnamed: {en: "a hub that is not named", ja: "名前の記載がないハブ"}
  leg: {en: "{start} → {end} ({act})", ja: "{start} → {end}({act})"}

legs:
  transfer: {en: "transfer", ja: "移転"}
  weights: {en: "weights", ja: "重み"}
  api: {en: "answers", ja: "回答"}
  access: {en: "answers", ja: "回答"}
  none: {en: "nothing moves", ja: "移転なし"}
  hardware: {en: "hardware", ja: "機器"}

incidents:
  hidden-message: {en: "An audit found that answers from {hub} could carry a hidden message, such as stolen weights. {by} reported this on {day}.", ja: "監査の結果、{hub}の回答に、盗まれた重みなどの隠れたメッセージが含まれている可能性がある。{by}が{day}に報告した。"}
  changed-model: {en: "An audit found that {hub} did not answer with the licensed model: the model or its settings were changed. {by} reported this on {day}.", ja: "監査の結果、{hub}は許諾どおりのモデルで回答していなかった。モデルまたはその設定が変更されている。{by}が{day}に報告した。"}
  missing-transcript: {en: "An audit found that {hub} withheld, lost or changed records of its answers. {by} reported this on {day}.", ja: "監査の結果、{hub}の回答の記録に不開示、欠落または改変があった。{by}が{day}に報告した。"}
  end-use-drift: {en: "Requests to {hub} may have left the declared end use, which is not yet proof of misuse. {by} reported this on {day}.", ja: "{hub}へのリクエストが、申告された用途から逸脱している可能性がある(不正利用の証明ではない)。{by}が{day}に報告した。"}
  hub-unreachable: {en: "The auditor could not reach {hub}. {by} reported this on {day}.", ja: "監査人が{hub}に接続できなかった。{by}が{day}に報告した。"}
  engine-ended: {en: "The model's process at {hub} ended unexpectedly, as {by} reported on {day}.", ja: "{hub}でモデルのプロセスが予期せず終了した。{by}が{day}に報告した。"}
  other: {en: "{by} reported an incident at {hub} on {day}: “{text}” ({kind}).", ja: "{by}が{day}、{hub}でのインシデントを報告した:「{text}」({kind})。"}
  repeated: {en: "{sentence} It is the latest of {n} such reports.", ja: "{sentence}同種の報告{n}件のうち最新のもの。"}

audits:
  never: {en: "The model's answers have never been audited.", ja: "このモデルの回答は一度も監査されていない。"}
  never-at: {en: "The answers of {hubs} have never been audited.", ja: "{hubs}の回答は一度も監査されていない。"}
  of-answers: {en: "{by} last audited {hub} on {day}: {result}.", ja: "{by}が{day}に{hub}を監査した(直近):{result}。"}
  of-end-use: {en: "{by} last checked the end use at {hub} on {day}: {result}.", ja: "{by}が{day}に{hub}の用途を検査した(直近):{result}。"}
  alarm-stands: {en: "{sentence} This does not clear the alarm that stands against this hub.", ja: "{sentence}ただし、このハブへの警告は解消されていない。"}
  own-hub: {en: "{sentence} This auditor is the hub's own operator.", ja: "{sentence}ただし、監査人はハブの運営者自身である。"}
  unknown-verdict: {en: "the verdict was “{verdict}”", ja: "判定は「{verdict}」"}

verdicts:
  licensed-model: {en: "the licensed model answered", ja: "許諾されたモデルが回答していた"}
  unstated: {en: "it passed, but the audit does not say how much it re-checked", ja: "合格だが、再検証した量の記録がない"}
  incomplete: {en: "the audit was incomplete, so it is no pass", ja: "監査は不完全で、合格ではない"}
  withdrawn: {en: "it raised an alarm, which the auditor has taken back", ja: "警告が出たが、監査人が取り下げた"}
  missing-transcript: {en: "records of answers were missing or changed", ja: "回答の記録に欠落または改変があった"}
  changed-model: {en: "the model or its settings were changed", ja: "モデルまたはその設定が変更されていた"}
  hidden-message: {en: "answers could carry a hidden message", ja: "回答に隠れたメッセージが含まれている可能性がある"}
  no-drift: {en: "requests kept to the declared use", ja: "申告された用途からの逸脱はなかった"}
  too-few: {en: "there were too few requests to judge", ja: "リクエストが少なく、判定できなかった"}
  end-use-drift: {en: "requests may have left the declared use", ja: "申告された用途から逸脱している可能性がある"}

concerns:
  unverified: {en: "This dossier does not verify, so nothing in it can be relied on.", ja: "この調書は検証に失敗した。記載内容は信頼できない。"}
  unwitnessed: {en: "The witnesses that you trust have not cosigned this log, so its operator could be hiding entries.", ja: "読み手が信頼する証人はこのログに連署していない。運営者が記録を隠している可能性がある。"}
  after-the-end: {en: "{hub} still used the model on {day}, after its permission had ended.", ja: "{hub}は、許可の終了後である{day}にもモデルを使用していた。"}
  too-much-output: {en: "{hub} sent out {sent} within a day on {day}, although its grant allows only {allowed}.", ja: "{hub}は{day}、許諾の上限{allowed}を超える{sent}を一日のうちに送出した。"}
  revoked: {en: "{by} revoked the permission of {hub} on {day}: “{reason}”.", ja: "{by}は{day}、{hub}への許諾を取り消した:「{reason}」。"}
  barred: {en: "A rule bars the route {route}, as determined on {day}.", ja: "{day}の判定によれば、経路{route}は法令で禁じられている。"}
  needs-review: {en: "A lawyer has to decide whether the route {route} is allowed.", ja: "経路{route}が認められるかは、法律家の判断を要する。"}
  overridden: {en: "The approvers allowed {hub} to run the model against a legal finding: “{reason}”.", ja: "承認者は法令の判定を覆して、{hub}での稼働を認めた:「{reason}」。"}
  order-unconfirmed: {en: "{by} ordered on {day} who may use the model, and the log holds no confirmation from {hubs} that the order is obeyed.", ja: "{by}は{day}にモデルの利用者に関する命令を出したが、{hubs}はその適用を確認していない。"}
  order: {en: "{by} ordered on {day} who may use the model.", ja: "{by}は{day}にモデルの利用者に関する命令を出した。"}
  takedown: {en: "The model was trained on documents that {by} had to take down on {day}: “{reason}”.", ja: "このモデルの学習に使われた文書を、{by}が{day}に削除した:「{reason}」。"}
  not-wiped: {en: "The lease of {hubs} has ended, and the hub has not stated that it wiped the weights.", ja: "{hubs}のリースは終了したが、重みを消去したという記録がない。"}
  refused: {en: "{by} logged a refusal on {day}: “{reason}”.", ja: "{by}は{day}に拒否を記録した:「{reason}」。"}
  site-unclear: {en: "The report of {by} on whom it served has gaps: {doubtful} tenants await a decision, and {hours} hours have no record.", ja: "{by}の提供先の報告は不完全である。判断待ちのテナントが{doubtful}件、記録のない時間が{hours}時間ある。"}
  passed-over: {en: "The parties or their rights were changed on {day} without the consent of {who}.", ja: "{day}、{who}の同意なしに当事者またはその権限が変更された。"}
  unreadable-alarm: {en: "The log holds an audit, an incident or a revocation that cannot be read or trusted, so this summary may lack an alarm.", ja: "ログに、読めないか信頼できない監査、インシデントまたは取消しがある。この要約には警告が欠けている可能性がある。"}

lead:
  calm: {en: "The log holds no alarm, revocation or legal bar for this model.", ja: "このモデルについて、警告、取消し、法令上の禁止の記録はログにない。"}
  runs: {en: "It may run at {hubs}, until {day}.", ja: "{hubs}で{day}まで稼働が認められている。"}
  runs-still: {en: "A grant is still in force: the model may run at {hubs}, until {day}.", ja: "有効な許諾があり、{hubs}で{day}まで稼働が認められている。"}
  ended: {en: "No grant is in force, so the model may not run at any hub.", ja: "有効な許諾はなく、どのハブでも稼働は認められていない。"}
  ending: {en: "No grant is in force, but a hub may hold the weights until {time}.", ja: "有効な許諾はないが、{time}まではハブが重みを保持している可能性がある。"}
  ungranted: {en: "Nobody has been allowed to run it yet.", ja: "稼働を認められた者はまだいない。"}
  hub-in: {en: "{hub} in {country}", ja: "{country}の{hub}"}
  more: {en: "and {n} more", ja: "ほか{n}件"}
