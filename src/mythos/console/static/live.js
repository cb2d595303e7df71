// Sends requests as each of the six example people, and shows what an order does to their answers.
"use strict";

const statusLine = document.getElementById("told");
const words = document.getElementById("give").dataset;
const cells = Object.fromEntries([...document.querySelectorAll("[data-person]")].map((cell) => [cell.dataset.person, cell]));
let orderedAt = 0;   // when the last order was sent
let asking = false;
let free = 4;        // a browser opens six connections to a hub; the order needs one of them
const queue = [];

async function turn(work) {
  if (free === 0) await new Promise((go) => queue.push(go));
  else free -= 1;
  try {
    return await work();
  } finally {
    if (queue.length) queue.shift()();
    else free += 1;
  }
}

function show(cell, text, state) {
  cell.textContent = text;
  cell.className = `now ${state}`;
}

async function ask(person, key) {
  const cell = cells[person];
  while (asking) {
    if (!cell.classList.contains("barred")) show(cell, words.asks, "");
    const answered = await turn(() => answer(cell, key));
    if (!answered) await new Promise((again) => setTimeout(again, 1000));
  }
}

async function answer(cell, key) {
  const messages = [{ role: "user", content: "Tell a long story about a ship." }];
  const reply = await fetch(`${ROOT}/v1/chat/completions`, {
    method: "POST", headers: { authorization: `Bearer ${key}`, "content-type": "application/json" },
    body: JSON.stringify({ messages, stream: true, max_tokens: 120 }),
  });
  if (reply.status === 451 && !cell.classList.contains("barred")) refuse(cell);
  if (reply.ok) await follow(reply.body, cell);
  return reply.ok;
}

function refuse(cell) {
  const seconds = ((performance.now() - orderedAt) / 1000).toFixed(1);
  show(cell, orderedAt ? words.refusedAfter.replace("{seconds}", seconds) : words.servedAgain, "barred");
}

async function follow(body, cell) {
  let text = "";
  for await (const data of serverEvents(body)) {
    if (data === "[DONE]") return;
    const chunk = JSON.parse(data);
    if (chunk.error) return refuse(cell);
    text += chunk.choices[0]?.delta.content ?? "";
    show(cell, `… ${text.slice(-42)}`, "clear");
  }
}

document.getElementById("let-ask").addEventListener("click", async (event) => {
  event.target.disabled = asking = true;
  const keys = await (await fetch(`${ROOT}/console/case/people`)).json();
  for (const person of Object.keys(cells)) ask(person, keys[person]);
});

async function order(name, done) {
  orderedAt = name ? performance.now() : 0;
  const reply = await fetch(`${ROOT}/console/case/order?order=${name}`, { method: "POST" });
  const answer = await reply.json();
  statusLine.textContent = reply.ok ? done.replace("{index}", answer.index) : answer.error.message;
}

document.getElementById("give").addEventListener("click", () => order(words.order, words.given));
document.getElementById("lift").addEventListener("click", () => order("", words.lifted));
