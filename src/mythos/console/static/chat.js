// Talks to the hub's own API. Conversations stay in this browser; all content is inserted as text, never as HTML.
"use strict";

const say = JSON.parse(document.getElementById("words").content.textContent);
const at = (id) => document.getElementById(id);
const STORAGE_KEY = storageKey("mythos-conversations");
let all = JSON.parse(localStorage.getItem(STORAGE_KEY) ?? "[]");
let open = null;      // the conversation that is shown: {id, title, turns: [{role, content, receipt, note}]}
let running = null;   // the AbortController of the answer that is being written

function make(tag, text, attributes = {}) {
  const element = document.createElement(tag);
  if (text) element.textContent = text;
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  return element;
}

function keep(conversation) {
  all = [conversation, ...all.filter((one) => one.id !== conversation.id)].slice(0, 50);
  localStorage.setItem(STORAGE_KEY, JSON.stringify(all));
  list();
}

function list() {
  at("history").replaceChildren(...all.map((one) => {
    const button = make("button", one.title, { type: "button", ...(one.id === open?.id ? { "aria-current": "true" } : {}) });
    button.addEventListener("click", () => show(one));
    const item = make("li");
    item.append(button);
    return item;
  }));
  at("forget").hidden = all.length === 0;
}

function show(conversation) {
  running?.abort();
  open = conversation;
  at("turns").replaceChildren(...open.turns.map(draw));
  at("begin").hidden = open.turns.length > 0;
  list();
  at("message").focus();
}

function draw(turn) {
  const box = make("div", "", { class: `turn ${turn.role}` });
  box.append(make("h2", turn.role === "user" ? say.you : turn.model), make("p", turn.content, { class: "words", dir: "auto" }));
  if (turn.note) box.append(make("p", turn.note, { class: "note" }));
  if (turn.ordered) box.append(make("a", say.why, { href: `${ROOT}/console/directives` }));
  if (turn.receipt) {
    const [result, button] = [make("p", "", { class: "note", role: "status" }), make("button", say.check, { type: "button" })];
    button.addEventListener("click", () => showReceipt(turn.receipt, turn.content, result, say));
    box.append(button, result);
  }
  return box;
}

/** Show the hub's error in place of an answer, with the directive if one caused it. */
function refuse(turn, error) {
  turn.note = [error.message, error.directive, error.cite].filter(Boolean).join(" · ");
  turn.ordered = Boolean(error.directive);
}

async function send(event) {
  event.preventDefault();
  const content = at("message").value.trim();
  if (!content || running) return;
  const conversation = open;   // another one may be open by the time the answer ends
  const answered = open.turns.filter((one, n) => (one.role === "user" ? open.turns[n + 1] : one).content);
  open.turns.push({ role: "user", content });
  if (!open.title) open.title = content.slice(0, 60);
  at("message").value = "";
  at("begin").hidden = true;
  const turn = { role: "assistant", content: "", model: at("model").value };
  const messages = [...answered, open.turns.at(-1)].map(({ role, content: words }) => ({ role, content: words }));
  open.turns.push(turn);
  at("turns").replaceChildren(...open.turns.map(draw));
  const words = at("turns").lastChild.querySelector(".words");
  [running, at("send").disabled, at("stop").hidden, at("status").textContent] = [new AbortController(), true, false, say.writing];
  try {
    const reply = await fetch(`${ROOT}/v1/chat/completions`, {
      method: "POST", signal: running.signal, headers: { "content-type": "application/json" },
      body: JSON.stringify({ model: turn.model, messages, stream: true, temperature: 0.2, top_p: 0.9, frequency_penalty: 0.6, max_tokens: 600 }),
    });
    if (reply.status === 401) signInAgain();
    turn.receipt = reply.headers.get("x-mythos-receipt");
    if (!reply.ok) refuse(turn, (await reply.json()).error);
    else await read(reply.body, turn, words);
  } catch (error) {
    turn.note = error.name === "AbortError" ? say.stopped : say.failed;
    turn.receipt = null;   // it commits to all that the hub sent, which may be more than arrived here
  } finally {
    [running, at("send").disabled, at("stop").hidden, at("status").textContent] = [null, false, true, ""];
    at("turns").replaceChildren(...open.turns.map(draw));
    if (!conversation.deleted) keep(conversation);
    at("message").focus();
  }
}

async function read(body, turn, words) {
  let finished = false;
  for await (const data of serverEvents(body)) {
    if (data === "[DONE]") return void (finished || (turn.note = say.cut));
    const payload = JSON.parse(data);
    if (payload.error) return refuse(turn, payload.error);
    const choice = payload.choices[0];
    turn.content += choice?.delta.content ?? "";
    finished ||= choice?.finish_reason === "stop";
    words.textContent = turn.content;
  }
  turn.note = say.cut;
}

async function models() {
  const reply = await fetch(`${ROOT}/v1/models`);
  const payload = await reply.json();
  if (!reply.ok) return void (at("status").textContent = payload.error.message);
  at("model").replaceChildren(...payload.data.filter((one) => !one.mythos.embeddings).map((one) => make("option", one.id, { value: one.id })));
}

const fresh = () => show({ id: crypto.randomUUID?.() ?? String(Date.now()), title: "", turns: [] });
at("form").addEventListener("submit", send);
for (const example of at("begin").querySelectorAll("button")) {
  example.addEventListener("click", () => {
    at("message").value = example.textContent;
    at("form").requestSubmit();
  });
}
at("message").addEventListener("keydown", (event) => {
  // Safari reports the Enter that confirms Japanese input only by the key code 229.
  if (event.key !== "Enter" || event.shiftKey || event.isComposing || event.keyCode === 229) return;
  event.preventDefault();
  at("form").requestSubmit();
});
at("stop").addEventListener("click", () => running?.abort());
at("new").addEventListener("click", fresh);
at("forget").addEventListener("click", () => {
  [all, open.deleted] = [[], true];
  localStorage.removeItem(STORAGE_KEY);
  fresh();
});
fresh();
models();
