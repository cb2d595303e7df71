language: {en: "日本語", ja: "English"}
pages: {en: "Pages", ja: "ページ"}
sign-in: {en: "Sign in", ja: "ログイン"}
operator: {en: "{name}, operator", ja: "{name}(運用者)"}
sign-out: {en: "Sign out", ja: "ログアウト"}
skip: {en: "Skip to content", ja: "本文へ"}
copy: {en: "Copy", ja: "コピー"}
copied: {en: "Copied", ja: "コピー済み"}
lost: {en: "The hub is not responding. This page may be out of date.", ja: "ハブが応答しません。以下は以前の内容です。"}
