title: {en: "A model's life", ja: "ライフサイクル"}
kicker: {en: "What the log says about the model that this hub serves", ja: "このハブのモデルについてログが示すこと"}
open: {en: "The weights are decrypted in this hub's memory.", ja: "重みはこのハブのメモリ上で復号されています。"}
closed: {en: "This hub is not serving the weights.", ja: "このハブは重みを提供していません。"}
until: {en: "The lease ends at {time}, unless the approvers renew it.", ja: "リースは{time}に終わります(承認者が更新しない場合)。"}
left: {en: "{time}, in {left}", ja: "{time}(残り{left})"}
version: {en: "Version {version}.", ja: "バージョン{version}。"}
revoke: {en: "Revoke the grant", ja: "許諾を取り消す"}
revoke-effect: {en: "The approvers stop renewing the lease. An honest hub stops answering at once and wipes the weights. This cannot be undone: serving again needs a new grant.", ja: "承認者はリースの更新をやめます。誠実なハブは直ちに回答を停止し、重みを消去します。元には戻せません。再開には新しい許諾が必要です。"}
revoke-command: {en: "This console cannot revoke. The owner runs this on the machine that has the owner's key:", ja: "このコンソールからは取り消せません。所有者の鍵があるマシンで、所有者が次を実行します。"}
reason: {en: "Reason, for the log", ja: "理由(ログに記録されます)"}
revoke-now: {en: "Revoke as this rehearsal's owner", ja: "リハーサルの所有者として取り消す"}
wiped: {en: "The grant was revoked, and the hub has stated in the log that it wiped the weights. Nothing proves that no copy was made before.", ja: "許諾は取り消され、ハブは重みを消去したとログで表明しました。それ以前に複製されていないことの証明はありません。"}
not-wiped: {en: "The grant was revoked. The log does not yet show that the hub wiped the weights.", ja: "許諾は取り消されました。ハブが重みを消去したという記録は、まだログにありません。"}
again: {en: "To serve again, press Ctrl-C in the terminal and start with a new grant:", ja: "再開するには、ターミナルで Ctrl-C を押し、新しい許諾で起動してください。"}
revoked: {en: "The grant was revoked: no lease follows this one.", ja: "許諾は取り消されました。更新はありません。"}
steps: {en: "Step by step", ja: "経過"}
lease: {en: "Lease", ja: "リース"}
waits: {en: "Waits for {who}", ja: "{who}の対応待ち"}
later: {en: "Later", ja: "この後"}
times: {en: "{n} times", ja: "{n}回"}
because: {en: "Reason: {reason}", ja: "理由: {reason}"}
owner: {en: "the owner", ja: "所有者"}
approvers: {en: "the approvers", ja: "承認者"}
host: {en: "the host", ja: "ホスト"}
verdicts: {en: "Questions and answers", ja: "問いと答え"}
map: {en: "Where the weights are readable", ja: "重みを読める場所"}
dossier: {en: "The whole dossier, to read and print", ja: "全記録(閲覧・印刷用)"}
as-of: {en: "As of {size} entries of the log, cosigned at {time} by {witnesses}. A reader checks it offline with mythos verify.", ja: "ログ{size}件時点。{time}に{witnesses}が署名。mythos verify でオフライン検証できます。"}
unwitnessed: {en: "As of {size} entries of the log, which the witnesses have not cosigned.", ja: "ログ{size}件時点。証人の署名はまだありません。"}
no-record: {en: "The log cannot be read now: {reason}", ja: "ログを読めません: {reason}"}
