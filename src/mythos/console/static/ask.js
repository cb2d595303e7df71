// Asks the hub's own API and writes what it gets as text: nothing that came from anywhere becomes markup.
"use strict";

const at = (id) => document.getElementById(id);
const WORDS = JSON.parse(at("words").content.textContent);
const EXAMPLES = JSON.parse(at("questions")?.content.textContent ?? "null");   // by data; none without a session
const KEPT = storageKey("mythos-questions");
let running = null;   // the AbortController of the question that is being answered
let last = null;      // what is shown: {found | error, bytes, receipt}
let opener = null;    // the button whose source is open
const say = (word) => WORDS[word] ?? word;

function make(tag, text, attributes = {}) {
  const element = document.createElement(tag);
  if (text) element.textContent = text;
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  return element;
}

function status(word) {
  at("status").textContent = word ? say(word) : "";
}

/** Asks the hub: by the session of this browser, or with the key that was typed where there is none. */
async function call(path, options = {}) {
  const by = EXAMPLES ? {} : { authorization: `Bearer ${at("key").value.trim()}` };
  const credentials = EXAMPLES ? "same-origin" : "omit";
  return fetch(ROOT + path, { cache: "no-store", credentials, redirect: "error", ...options, headers: { ...by, ...options.headers } });
}

function offer() {
  at("examples").replaceChildren(make("span", say("examples"), { class: "note" }), ...EXAMPLES[at("data").value].map((question) => {
    const button = make("button", question, { type: "button" });
    button.addEventListener("click", () => again({ question, data: at("data").value }));
    return button;
  }));
  at("examples").hidden = EXAMPLES[at("data").value].length === 0;
}

function again({ question, data }) {
  at("data").value = data;
  at("question").value = question;
  at("form").requestSubmit();
}

/** Questions are kept in this browser; what was answered is not, because rows change and rights do, too. */
function remember(asked) {
  if (!EXAMPLES) return;
  const known = JSON.parse(localStorage.getItem(KEPT) ?? "[]").filter((one) => one.data in EXAMPLES);
  const all = asked ? [asked, ...known.filter((one) => one.question !== asked.question || one.data !== asked.data)].slice(0, 30) : known;
  if (asked) localStorage.setItem(KEPT, JSON.stringify(all));
  at("history").replaceChildren(...all.map((one) => {
    const button = make("button", one.question, { type: "button", title: one.question });
    button.addEventListener("click", () => again(one));
    const item = make("li");
    item.append(button);
    return item;
  }));
  at("forget").hidden = all.length === 0;
}

async function listData() {
  const chosen = at("data").value;
  at("data").replaceChildren();
  at("data").disabled = true;
  if (!at("key").value.trim()) return;
  try {
    const response = await call("/v1/models");
    const body = await response.json();
    if (!response.ok) return show({ error: body.error ?? {} });
    const names = body.data.map((model) => model.mythos?.data).filter((name) => typeof name === "string");
    for (const name of names) at("data").append(make("option", name, { value: name }));
    if (names.includes(chosen)) at("data").value = chosen;
    at("data").disabled = names.length === 0;
    if (last?.error) show(null);
    status(names.length ? "" : "noData");
  } catch {
    show({ error: { message: say("unreachable"), code: "unreachable" } });
  }
}

function put() {
  const piece = Object.fromEntries([...document.querySelectorAll("[data-piece]")].map((one) => [one.dataset.piece, one.value.trim()]));
  if (!piece.number) return document.querySelector("[data-piece=number]").focus();
  const parts = [piece.number, piece.by && `by ${piece.by}`, piece.where && piece.is && `where ${piece.where} is ${piece.is}`,
    piece.period && `in ${piece.period}`, piece.top && `top ${piece.top}`];
  at("question").value = parts.filter(Boolean).join(" ");
  at("question").focus();
}

async function ask(event, yes) {
  event.preventDefault();
  if (running) return;
  const question = at("question").value.trim();
  if (!question) return at("question").focus();
  if (at("data").disabled) await listData();
  if (at("data").disabled) return;
  running = new AbortController();
  at("ask").disabled = true;
  at("stop").hidden = false;
  show(null);
  status("asking");
  remember({ question: yes?.question ?? question, data: at("data").value });
  const request = JSON.stringify({ question: yes?.question ?? question, data: at("data").value, sources: true, ...(yes && { yes: yes.reading }) });
  const sent = Date.now() / 1000;
  try {
    const response = await call("/v1/ask", {
      method: "POST", signal: running.signal, headers: { "content-type": "application/json" },
      body: request,
    });
    if (response.status === 401 && EXAMPLES) return signInAgain();
    const bytes = await response.arrayBuffer();
    const found = JSON.parse(new TextDecoder().decode(bytes));
    const asked = yes?.question ?? question;
    show(response.ok ? { found, bytes, request, sent, asked, kept: Boolean(yes), receipt: response.headers.get("x-mythos-receipt") } : { error: found.error ?? {} });
  } catch (error) {
    if (error.name === "AbortError") status("stopped");
    else show({ error: { message: say(error instanceof SyntaxError ? "unreadable" : "unreachable"), code: "unreachable" } });
  } finally {
    running = null;
    at("ask").disabled = false;
    at("stop").hidden = true;
    if (document.activeElement === document.body) at("ask").focus();   // the button that was pressed went away
  }
}

function show(what) {
  last = what;
  opener = null;
  at("source").hidden = true;
  at("parts").replaceChildren();
  at("answer").hidden = !what;
  if (!what) return status("");
  at("parts").append(...(what.error ? problem(what.error) : what.found.kind === "refusal" ? refusal(what) : answer(what)));
  status(what.error ? "failed" : what.found.kind === "refusal" ? "refused" : "answered");
}

function problem(error) {
  const box = make("div", "", { class: "problem" });
  box.append(make("strong", String(error.message ?? say("unreadable"))), make("code", String(error.code ?? "")));
  for (const name of ["directive", "cite"]) if (error[name]) box.append(make("div", String(error[name])));
  return [box];
}

function confirming(what, reading, word) {
  const button = make("button", say(word), { type: "button", "data-yes": String(reading) });
  button.addEventListener("click", (event) => ask(event, { question: what.asked, reading }));
  return button;
}

function checks(found) {
  return (found.doubts ?? []).map((doubt) => make("p", say("check") + doubt, { class: "problem refusal" }));
}

function choice(what) {
  const made = [make("p", say("two"))];
  what.found.readings.forEach((found, index) => {
    const box = make("div", "", { class: "reading" });
    const read = make("p", say("readAs"), { class: "read" });
    read.append(make("code", found.read_as));
    box.append(laidOut(found, (part) => part.shown), read, ...checks(found), confirming(what, index + 1, "this_one"));
    made.push(box);
  });
  return [...made, ...saving(what)];
}

function refusal(what) {
  if (what.found.readings) return choice(what);
  const box = make("div", "", { class: "problem refusal" });
  box.append(make("strong", say(what.found.reason)), make("code", what.found.reason));
  if (what.found.why) box.append(make("div", what.found.why, { lang: what.found.language }));
  if (what.found.advice) box.append(make("div", what.found.advice, { lang: what.found.language }));
  return [box, ...checks(what.found), ...saving(what)];
}

/** An answer's lines and tables; `cell` makes what stands for a cell or a quote. A single value is a line. */
function laidOut(found, cell) {
  const words = make("div", "", { class: "words", lang: found.language });
  const lines = (from, to) => words.append(...found.parts.slice(from, to).map((part) => part.text ?? cell(part)));
  const cells = new Map(found.parts.map((part) => [part.cell, part]));
  let done = 0;
  for (const { columns, rows, complete, parts: [start, end] } of found.tables ?? []) {
    if (rows.length === 1 && ["true", "false", "false,true"].includes(columns.map((column) => column.numbers).join())) continue;
    lines(done, start);
    const table = make("table");
    const line = (section, tag, contents) => section.insertRow().append(...contents.map((content, index) => {
      const element = make(tag, "", { ...(tag === "th" && { scope: "col" }), class: columns[index].numbers ? "number" : "" });
      element.append(content);
      return element;
    }));
    line(table.createTHead(), "th", columns.map((column) => column.name));
    const body = table.createTBody();
    for (const row of rows) line(body, "td", row.map((ref) => cell(cells.get(ref))));
    if (!complete) line(body, "td", columns.map(() => "…"));
    words.append(table);
    done = end;
  }
  lines(done);
  return words;
}

function answer(what) {
  const words = laidOut(what.found, (part) => opening(part.shown, part.cell ?? part.quote, part.quote ? "part quote" : "part"));
  const read = make("p", say("readAs"), { class: "read" });
  read.append(make("code", what.found.read_as));
  const model = make("p", say("plannedBy"), { class: "read" });
  model.append(make("code", what.found.planned_by));
  const notes = checks(what.found);
  if (what.found.read_by === "rules") notes.push(make("p", say("by_rules"), { class: "read" }));
  if (what.kept) notes.push(make("p", say("kept"), { class: "read" }));
  else if (what.found.reviewed_by) notes.push(make("p", say("reviewed") + what.found.reviewed_by, { class: "read" }));
  const quotes = what.found.parts.some((part) => part.quote !== undefined);
  if (["model", "form"].includes(what.found.read_by) && !quotes) notes.push(confirming(what, 1, "yes"));
  const found = make("div", "", { class: "found" });
  found.append(words, ...chart(what));
  return [found, ...(what.found.read_as ? [read] : []), ...(what.found.planned_by ? [model] : []), ...notes, ...saving(what)];
}

/** The chart that a report would have of this answer, once the hub has drawn it. */
function chart(what) {
  if (!EXAMPLES || (what.found.table ?? []).length < 2) return [];
  const picture = make("img", "", { class: "chart", hidden: "" });
  picture.alt = say("chart").replace("{words}", what.found.parts[0]?.text?.trim() ?? "");
  const { parts, table } = what.found;
  call("/console/ask/chart", { method: "POST", body: JSON.stringify({ parts, table }) }).then(async (reply) => {
    if (reply.status !== 200) return;
    picture.src = `data:image/svg+xml,${encodeURIComponent(await reply.text())}`;
    picture.hidden = false;
  }, () => {});   // the answer's own numbers stand above it
  return [picture];
}

function opening(shown, ref, kind) {
  const button = make("button", shown, { type: "button", class: kind, "aria-expanded": "false", "aria-controls": "source", "data-ref": ref });
  button.addEventListener("click", () => open(ref, shown));
  return button;
}

function saving(what) {
  if (!what.receipt) return [];
  const line = make("p", say("receipt"), { class: "read" });
  line.append(make("code", what.receipt));
  const buttons = make("div", "", { class: "saving" });
  const [answered, receipt] = [make("button", say("saveAnswer"), { type: "button" }), make("button", say("saveReceipt"), { type: "button" })];
  answered.addEventListener("click", () => save(what.bytes, `${what.receipt}.answer.json`));
  receipt.addEventListener("click", () => saveReceipt(what.receipt));
  buttons.append(answered, receipt);
  if (EXAMPLES) {
    const [check, told] = [make("button", say("check_receipt"), { type: "button" }), make("p", "", { class: "note", role: "status" })];
    const observed = { request: what.request, response: what.bytes, ended: "complete", sent: what.sent };
    check.addEventListener("click", () => showReceipt(what.receipt, observed, told, { ...WORDS, save: "" }));
    buttons.prepend(check);
    return [line, buttons, told];
  }
  return [line, buttons];
}

async function saveReceipt(name) {
  try {
    for (let tries = 0; tries < 10; tries += 1) {   // it is witnessed a second or two after its answer
      const response = await call(`/v1/receipts/${encodeURIComponent(name)}`);
      if (response.ok && response.status !== 202) return save(await response.arrayBuffer(), `${name}.json`);
      if (response.status !== 202) return status("unreadable");
      await new Promise((resolve) => setTimeout(resolve, 500));
    }
    status("soon");
  } catch {
    status("unreachable");
  }
}

function save(bytes, name) {
  const address = URL.createObjectURL(new Blob([bytes], { type: "application/json" }));
  make("a", "", { href: address, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(address), 1000);
}

function open(ref, shown) {
  opener?.setAttribute("aria-expanded", "false");
  opener = at("parts").querySelector(`[data-ref="${CSS.escape(ref)}"]`);
  opener?.setAttribute("aria-expanded", "true");
  const source = last.found.refs[ref] ?? {};
  const opened = last.found.sources?.[ref];
  at("source-title").textContent = `${say("source")} ${shown.length > 60 ? `${shown.slice(0, 60)}…` : shown}`;
  at("behind").replaceChildren(...(source.file ? passage(source, opened) : query(source, opened)));
  at("source").hidden = false;
  at("source-title").focus();
}

function query(source, opened) {
  const made = [];
  if (source.metric) made.push(make("h3", say("metric")), make("p", String(source.metric)));
  if (source.expression) made.push(make("h3", say("computed")), make("pre", String(source.expression)));
  if (source.of) {
    const list = make("p", `${say("from")}: `);
    source.of.forEach((ref, index) => {
      const part = last.found.parts.find((one) => one.cell === ref);
      list.append(make("span", `${index ? ", " : ""}${String.fromCharCode(97 + index)} = `), opening(part?.shown ?? ref, ref, "part"));
    });
    made.push(list);
  }
  if (source.sql) {
    made.push(...(opened ? [make("h3", say("rows")), rows(opened)] : [make("p", say("unseen"), { class: "note" })]));
    made.push(make("h3", say("query")), make("pre", source.sql), make("p", source.capture, { class: "note" }));
  }
  return made;
}

function rows(opened) {
  const table = make("table");
  table.append(make("caption", `${opened.table} · ${say(opened.complete ? "complete" : "partial")} (${opened.rows.length})`));
  const head = make("tr");
  for (const name of [say("row"), ...opened.columns]) head.append(make("th", name, { scope: "col" }));
  const body = make("tbody");
  opened.rows.forEach((row, index) => {
    const line = make("tr");
    for (const cell of [opened.numbers[index] ?? "", ...row]) line.append(make("td", String(cell)));
    body.append(line);
  });
  const top = make("thead");
  top.append(head);
  table.append(top, body);
  const frame = make("div", "", { class: "table", tabindex: "0", role: "region", "aria-label": say("rows") });
  frame.append(table);
  return frame;
}

function passage(source, opened) {
  const place = `${source.title ? `${source.title} · ` : ""}${source.file} · ${say("bytes")} ${source.span.join("–")}`;
  const made = [make("h3", say("document")), make("p", place)];
  if (opened) {
    const text = make("blockquote", "", { class: "passage", tabindex: "0", "aria-label": say("passage") });
    text.append(document.createTextNode(opened.before), make("mark", opened.quote), document.createTextNode(opened.after));
    made.push(make("h3", say("passage")), text);
  }
  return [...made, make("p", source.capture, { class: "note" })];
}

function close() {
  at("source").hidden = true;
  opener?.setAttribute("aria-expanded", "false");
  opener?.focus();
  opener = null;
}

at("form").addEventListener("submit", (event) => ask(event));
at("put").addEventListener("click", put);
at("stop").addEventListener("click", () => running?.abort());
at("close").addEventListener("click", close);
at("question").addEventListener("keydown", (event) => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) at("form").requestSubmit();
});
document.addEventListener("keydown", (event) => {
  if (event.key === "Escape" && !at("source").hidden) close();
});
at("key")?.addEventListener("change", listData);
at("data").addEventListener("change", () => EXAMPLES && offer());
at("forget")?.addEventListener("click", () => { localStorage.removeItem(KEPT); remember(); });
addEventListener("pagehide", () => {
  running?.abort();
  if (at("key")) at("key").value = "";
  show(null);
});
if (EXAMPLES) {
  offer();
  remember();
}
