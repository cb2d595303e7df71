// Reads {receipts, exchanges} as in tests/vectors/exchanges.json from the standard input, with the responses in base64,
// and prints the verdicts of the JavaScript checker.
import { json } from "node:stream/consumers";
import { verifyAnswer } from "../../src/mythos/console/static/verify.mjs";

const { receipts, exchanges } = await json(process.stdin);
const verdicts = [];

for (const { receipt, policy, response, ...observed } of exchanges) {
  if (response !== undefined) observed.response = Buffer.from(response, "base64");
  try {
    const { ending, notCompared, answer, country } = await verifyAnswer(receipts[receipt], policy, observed);
    verdicts.push({ verdict: "verified", ending, notCompared, answer, country });
  } catch (error) {
    if (!error.code) throw error;
    verdicts.push({ verdict: error.code, reason: error.reason });
  }
}
console.log(JSON.stringify(verdicts));
