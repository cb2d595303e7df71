// Fetches the receipt of an answer, has verify.mjs check it in this browser, and says what it proves.
"use strict";

const POLICY_KEY = "mythos-policy";

/** The sentence for each `reason` of an answer that is not proven. */
const UNPROVEN = { cut: "beginning", rewritten: "rewritten", uncompared: "uncompared", contradicted: "contradicted", replayed: "replayed" };

/** The failures that show a change. Any other can come from an outdated policy or a wrong clock. */
const DISPROVEN = ["other_request", "other_answer", "other_model", "bad_signature", "not_included"];

/** A receipt is witnessed a second or two after its answer, so this waits for up to five. */
async function fetchReceipt(name) {
  for (let tries = 0; ; tries += 1) {
    const response = await fetch(`${ROOT}/v1/receipts/${encodeURIComponent(name)}?answer=true`);
    if (response.status !== 202 || tries === 10) return response;
    await new Promise((resolve) => setTimeout(resolve, 500));
  }
}

function describeProof(proof, say) {
  const sentences = [say[proof.exact ? "proven" : "weaker"].replace("{index}", proof.index).replace("{witnesses}", proof.witnesses.join(", "))];
  if (proof.ending !== "stop") sentences.push(say.unfinished.replace("{ending}", proof.ending));
  if (proof.notCompared.includes("request")) sentences.push(say.unasked);
  if (!proof.sealed) sentences.push(say.unsealed);
  return sentences.join(" ");
}

function describeFailure(error, say) {
  if (error.code === "unproven") return say[UNPROVEN[error.reason]];
  return say[DISPROVEN.includes(error.code) ? "disproven" : "unverified"].replace("{reason}", error.message);
}

function saveLink(name, receipt, say) {
  const link = document.createElement("a");
  link.textContent = say.save;
  link.download = `${name}.json`;
  link.href = URL.createObjectURL(new Blob([receipt], { type: "application/json" }));
  return link;
}

/**
 * Fetches a receipt, checks it here, and writes into `output` what it proves; `say` has the sentences.
 * `observed` is as for `verifyAnswer`. `shown` are the words on the page, if they are not the whole response.
 */
async function showReceipt(name, observed, output, say, shown) {
  if (!crypto.subtle) return void (output.textContent = say.insecure);
  output.textContent = say.checking;

  let receipt, policy, verifyAnswer;
  try {
    const [response, trust] = await Promise.all([fetchReceipt(name), fetch(`${ROOT}/console/trust.policy`)]);
    if (response.status === 202) return void (output.textContent = say.soon);
    if (!response.ok) return void (output.textContent = (await response.json()).error.message);
    if (!trust.ok) return void (output.textContent = say.unfetched);
    receipt = await response.text();
    policy = await trust.text();
    ({ verifyAnswer } = await import(`${ROOT}/console/verify.mjs`));
  } catch {
    return void (output.textContent = say.unfetched);   // a network failure says nothing about the answer
  }

  const known = localStorage.getItem(POLICY_KEY) ?? policy;
  localStorage.setItem(POLICY_KEY, known);

  try {
    const proof = await verifyAnswer(receipt, known, observed);
    if (shown !== undefined && shown !== proof.answer) {
      return void (output.textContent = say.disproven.replace("{reason}", "this page shows other words"));
    }
    output.textContent = describeProof(proof, say);
    if (say.save) output.append(" ", saveLink(name, receipt, say));
  } catch (error) {
    output.textContent = describeFailure(error, say);
  }

  // Another hub at the same address, such as a new home, has other witnesses.
  if (known === policy) return;
  const accept = document.createElement("button");
  accept.type = "button";
  accept.textContent = say.accept;
  accept.addEventListener("click", () => {
    localStorage.setItem(POLICY_KEY, policy);
    showReceipt(name, observed, output, say, shown);
  });
  output.append(` ${say.changed} `, accept);
}
