id: GB-NO-NUMBER
title: {en: "United Kingdom: no compute number found", ja: "英国：計算量基準は見つからず"}
jurisdiction: GB
kind: record
effect: information
cite: "search of November 2026; export control law"
source: https://www.gov.uk/government/collections/uk-strategic-export-controls
checked_on: 2026-11-23
verified_to: 2026-11-23
status:
- {from: null, state: in_force, cite: "record of a search", confidence: L, note: "no AI statute with a compute number was found; that is not proof of none"}
clauses:
- {kind: scope, fact: origin, comparator: eq, value: GB, reading: "technology leaving the country", cite: "export control law", confidence: L}
- {kind: scope, fact: dest, comparator: ne, value: GB, unstated: holds, reading: "to another country", cite: "export control law", confidence: L}
- {kind: scope, fact: transfer, comparator: ne, value: none, unstated: holds, reading: "a transfer of goods, software or technology", cite: "export control law", confidence: L}
- {kind: review, fact: origin, comparator: eq, value: GB, reading: "intangible transfers are reached by list and end use; the text was not read", cite: "export control law", confidence: L}
unverified:
- "everything beyond \"no number found\""
