id: SG-NO-NUMBER
title: {en: "Singapore: no compute number found", ja: "シンガポール：計算量基準は見つからず"}
jurisdiction: SG
kind: record
effect: information
cite: "search of November 2026; the Strategic Goods (Control) Act"
source: https://www.customs.gov.sg/businesses/strategic-goods-control
checked_on: 2026-11-23
verified_to: 2026-11-23
status:
- {from: null, state: in_force, cite: "record of a search", confidence: L, note: "no AI statute with a compute number was found; that is not proof of none"}
clauses:
- {kind: scope, fact: origin, comparator: eq, value: SG, reading: "technology leaving the country", cite: "the Strategic Goods (Control) Act", confidence: L}
- {kind: scope, fact: dest, comparator: ne, value: SG, unstated: holds, reading: "to another country", cite: "the Strategic Goods (Control) Act", confidence: L}
- {kind: scope, fact: transfer, comparator: ne, value: none, unstated: holds, reading: "a transfer of goods, software or technology", cite: "the Strategic Goods (Control) Act", confidence: L}
- {kind: review, fact: origin, comparator: eq, value: SG, reading: "intangible transfers are reached by list and end use; the text was not read", cite: "the Strategic Goods (Control) Act", confidence: L}
unverified:
- "everything beyond \"no number found\""
