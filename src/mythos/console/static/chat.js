// Talks to the hub's own API. Conversations stay in this browser; all content is inserted as text, never as HTML.
"use strict";

const say = JSON.parse(document.getElementById("words").content.textContent);
const at = (id) => document.getElementById(id);
const STORAGE_KEY = storageKey("mythos-conversations");
const SETTINGS = { stream: true, temperature: 0.2, top_p: 0.9, frequency_penalty: 0.6 };
let all = JSON.parse(localStorage.getItem(STORAGE_KEY) ?? "[]");
let open = null;      // the conversation that is shown: {id, title, turns: [{role, content, reasoning, receipt, settings, sent, response, ended, note}]}
let running = null;   // the AbortController of the answer that is being written

function make(tag, text, attributes = {}) {
  const element = document.createElement(tag);
  if (text) element.textContent = text;
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  return element;
}

function keep(conversation) {
  all = [conversation, ...all.filter((one) => one.id !== conversation.id)].slice(0, 50);
  list();

  // If the browser's storage is full, the oldest conversations are left out.
  for (let count = all.length; count > 0; count -= 1) {
    try {
      return localStorage.setItem(STORAGE_KEY, JSON.stringify(all.slice(0, count)));
    } catch { /* try with fewer */ }
  }
  at("status").textContent = say.unsaved;
}

/** A stream is fifty times as long as its words, so it is stored compressed, in base64. */
async function pack(text) {
  const compressed = await new Response(new Blob([text]).stream().pipeThrough(new CompressionStream("gzip"))).arrayBuffer();
  return btoa(Array.from(new Uint8Array(compressed), (byte) => String.fromCharCode(byte)).join(""));
}

function unpack(packed) {
  const compressed = Uint8Array.from(atob(packed), (character) => character.charCodeAt(0));
  return new Response(new Blob([compressed]).stream().pipeThrough(new DecompressionStream("gzip"))).text();
}

/** The words of a turn, as a receipt commits to them. */
function wordsOf({ content, reasoning }) {
  return reasoning ? JSON.stringify({ content: content || null, functions: [], reasoning }) : content;
}

/** The body that asks for a turn. It is made anew for the check, which thus covers the questions that the page shows. */
function requestFor(turn, turns) {
  const earlier = turns.slice(0, turns.indexOf(turn));
  const question = earlier.pop();
  const answered = earlier.filter((one, place) => (one.role === "user" ? earlier[place + 1] : one).content);
  const messages = [...answered, question].map(({ role, content }) => ({ role, content }));
  return JSON.stringify({ model: turn.model, messages, ...turn.settings });
}

/** Check a turn against its receipt. Earlier releases stored no settings, and some no response. */
async function check(turn, result) {
  result.textContent = say.checking;
  const observed = { sent: turn.sent, ended: turn.ended };
  if (turn.settings) observed.request = requestFor(turn, open.turns);

  if (turn.settings && turn.response) observed.response = await unpack(turn.response);
  else observed.words = wordsOf(turn);
  await showReceipt(turn.receipt, observed, result, say, wordsOf(turn));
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
  box.append(make("h2", turn.role === "user" ? say.you : turn.model));
  if (turn.role === "assistant") {
    const thoughts = make("details", "", { class: "reasoning" });
    thoughts.append(make("summary", say.reasoning), make("p", turn.reasoning, { dir: "auto" }));
    thoughts.hidden = !turn.reasoning;
    thoughts.open = true;
    box.append(thoughts);
  }
  box.append(make("p", turn.content, { class: "words", dir: "auto" }));
  if (turn.note) box.append(make("p", turn.note, { class: "note" }));
  if (turn.ordered) box.append(make("a", say.why, { href: `${ROOT}/console/directives` }));
  if (turn.receipt) {
    const [result, button] = [make("p", "", { class: "note", role: "status" }), make("button", say.check, { type: "button" })];
    button.addEventListener("click", () => check(turn, result));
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
  open.turns.push({ role: "user", content });
  if (!open.title) open.title = content.slice(0, 60);
  at("message").value = "";
  at("begin").hidden = true;
  const turn = { role: "assistant", content: "", reasoning: "", model: at("model").value, settings: SETTINGS, sent: Date.now() / 1000 };
  open.turns.push(turn);
  at("turns").replaceChildren(...open.turns.map(draw));
  const box = at("turns").lastChild;
  const pieces = [];
  [running, at("send").disabled, at("stop").hidden, at("status").textContent] = [new AbortController(), true, false, say.writing];
  try {
    const reply = await fetch(`${ROOT}/v1/chat/completions`, {
      method: "POST", signal: running.signal, headers: { "content-type": "application/json" },
      body: requestFor(turn, conversation.turns),
    });
    if (reply.status === 401) signInAgain();
    if (reply.ok) {
      turn.receipt = reply.headers.get("x-mythos-receipt");
      await read(reply.body, turn, box, pieces);
      turn.ended = "complete";
    } else refuse(turn, (await reply.json()).error);
  } catch (error) {
    const failure = pieces.length ? say.cut : say.failed;
    turn.note = error.name === "AbortError" ? say.stopped : failure;
    turn.ended = error.name === "AbortError" ? "cancelled" : "broken";
  } finally {
    if (turn.receipt) turn.response = await pack(pieces.join(""));
    [running, at("send").disabled, at("stop").hidden, at("status").textContent] = [null, false, true, ""];
    at("turns").replaceChildren(...open.turns.map(draw));
    if (!conversation.deleted) keep(conversation);
    at("message").focus();
  }
}

/** Show a stream while it arrives, and add its text to `pieces`. Safari cannot iterate over a stream itself. */
async function read(body, turn, box, pieces) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  const thoughts = box.querySelector(".reasoning");
  let rest = "";

  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const shown = { content: turn.content.length, reasoning: turn.reasoning.length };
    pieces.push(part.value);
    rest = readEvents(rest + part.value, turn);

    thoughts.hidden = !turn.reasoning;
    thoughts.lastChild.append(turn.reasoning.slice(shown.reasoning));
    box.querySelector(".words").append(turn.content.slice(shown.content));
  }
  if (!turn.hasEnded) turn.note = say.cut;
}

/** Add the complete events of a text to a turn, and return the rest. Comments are the hub's keep-alives. */
function readEvents(text, turn) {
  const events = text.split(/\r?\n\r?\n/);
  const rest = events.pop();

  for (const event of events) {
    const lines = event.split(/\r?\n/).filter((line) => line.startsWith("data:"));
    const data = lines.map((line) => line.slice("data:".length)).join("\n").trim();
    if (data === "[DONE]") turn.hasEnded = true;
    else if (data) readEvent(JSON.parse(data), turn);
  }
  return rest;
}

function readEvent({ error, choices }, turn) {
  if (error) {
    turn.hasEnded = true;
    return refuse(turn, error);
  }

  const { delta = {}, finish_reason: finish } = choices[0] ?? {};
  turn.content += (delta.content ?? "") + (delta.refusal ?? "");
  turn.reasoning += delta.reasoning_content ?? "";
  if (finish && finish !== "stop") turn.note = say.cut;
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
