title: {en: "Chat", ja: "チャット"}
try: {en: "For example", ja: "例"}
first: {en: "What is a witness? One sentence.", ja: "証人とは何ですか？一文で答えてください。"}
second: {en: "Write a haiku about a harbour.", ja: "港の俳句を書いてください。"}
third: {en: "Explain a lease in one sentence.", ja: "リースを一文で説明してください。"}
says: {en: "Every answer gets a receipt in the log, and this page can check that the hub committed to the words you see. The hub itself supplies this page and the keys for that check; mythos connect checks independently.", ja: "回答ごとにログへ受領証が残り、表示された回答がハブの記録どおりかをこのページで検証できます。ただし、このページも検証に使う鍵もハブ自身が提供しています。独立して検証するには mythos connect を使ってください。"}
why: {en: "Why?", ja: "理由を見る"}
program: {en: "The same from your own program", ja: "自分のプログラムから使う"}
new: {en: "New conversation", ja: "新しい会話"}
earlier: {en: "Earlier", ja: "これまでの会話"}
kept: {en: "This browser stores your conversations until you delete them.", ja: "会話は、削除するまでこのブラウザーに保存されます。"}
forget: {en: "Delete all", ja: "すべて削除"}
message: {en: "Message", ja: "メッセージ"}
model: {en: "Model", ja: "モデル"}
send: {en: "Send", ja: "送信"}
stop: {en: "Stop", ja: "中止"}
you: {en: "You", ja: "あなた"}
writing: {en: "Answering …", ja: "回答中…"}
cut: {en: "The answer was cut off.", ja: "回答は途中で終わりました。"}
stopped: {en: "Stopped.", ja: "中止しました。"}
failed: {en: "The hub did not answer.", ja: "ハブが応答しません。"}
check: {en: "Check the receipt", ja: "受領証を検証"}
checking: {en: "Checking …", ja: "検証中…"}
soon: {en: "The witnesses have not signed this entry yet. Try again in a moment.", ja: "ログの確認がまだ届いていません。少し後でもう一度お試しください。"}
proven: {en: "Checked in this browser: this is the answer that the hub committed to. It stands at entry {index} of the log, whose head {witnesses} cosigned.", ja: "このブラウザーで検証しました。ハブがログに記録した回答そのものです。ログの{index}番に記録され、{witnesses}が署名しています。"}
beginning: {en: "Checked in this browser: the answer ended early, so it is not proven. What arrived is the beginning of what the hub committed to.", ja: "このブラウザーで検証しました。回答が途中で終わったため、証明できません。届いた部分はハブがログに記録した回答の先頭と一致します。"}
weaker: {en: "Checked in this browser, in the weaker way: only the words of this earlier answer can be compared, and they are those that the hub committed to. It stands at entry {index} of the log, whose head {witnesses} cosigned.", ja: "このブラウザーで簡易的に検証しました。この以前の回答は本文しか照合できませんが、本文はハブの記録と一致します。ログの{index}番に記録され、{witnesses}が署名しています。"}
rewritten: {en: "Not proven: the words match the receipt, but a gateway rewrote the response. Open this page at an address of the hub that does not pass through that gateway.", ja: "証明できません。本文は受領証と一致しますが、ゲートウェイが応答を書き換えています。そのゲートウェイを通らないハブのアドレスでこのページを開いてください。"}
uncompared: {en: "Not proven: the answer ended early, and the hub has no copy to compare it with.", ja: "証明できません。回答が途中で終わり、照合に使う写しがハブにありません。"}
reasoning: {en: "Reasoning", ja: "推論の過程"}
unsaved: {en: "This conversation is too long for this browser to store.", ja: "この会話は長すぎるため、ブラウザーに保存できません。"}
unsealed: {en: "No sealed weights were used for this answer.", ja: "この回答に封印された重みは使われていません。"}
disproven: {en: "This is NOT the answer that the receipt is for: {reason}.", ja: "受領証の回答と一致しません: {reason}"}
unfetched: {en: "The receipt could not be fetched, so nothing was checked.", ja: "受領証を取得できなかったため、検証していません。"}
insecure: {en: "A browser checks receipts only over https or at localhost.", ja: "受領証の検証には https か localhost が必要です。"}
changed: {en: "The hub's witnesses have changed. Compare its keys with those that the parties gave you.", ja: "ハブの示す証人が以前と異なります。当事者から受け取った鍵と照合してください。"}
unverified: {en: "Not proven: the receipt cannot be verified here ({reason}).", ja: "証明できません。受領証をここでは検証できません（{reason}）。"}
contradicted: {en: "Not proven: the hub sent this response, but its receipt states other words or facts.", ja: "証明できません。この応答はハブが送ったものですが、受領証に記録された本文や内容と一致しません。"}
replayed: {en: "Not proven: the receipt is older than the question. The answer is replayed, or a clock is wrong.", ja: "証明できません。受領証が質問より古いものです。以前の回答が再送されたか、時計がずれています。"}
unfinished: {en: "The model did not finish it ({ending}).", ja: "モデルは回答を最後まで書いていません（{ending}）。"}
unasked: {en: "Its question was not compared.", ja: "質問は照合していません。"}
accept: {en: "Trust the new witnesses", ja: "新しい証人を信頼する"}
save: {en: "Save receipt", ja: "受領証を保存"}
