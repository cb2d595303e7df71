id: AU-NO-NUMBER
title: {en: "Australia: no compute number found", ja: "オーストラリア：計算量基準は見つからず"}
jurisdiction: AU
kind: record
effect: information
cite: "search of November 2026; defence trade control law"
source: https://www.defence.gov.au/business-industry/exporting
checked_on: 2026-11-23
verified_to: 2026-11-23
status:
- {from: null, state: in_force, cite: "record of a search", confidence: L, note: "no AI statute with a compute number was found; that is not proof of none"}
clauses:
- {kind: scope, fact: origin, comparator: eq, value: AU, reading: "technology leaving the country", cite: "defence trade control law", confidence: L}
- {kind: scope, fact: dest, comparator: ne, value: AU, unstated: holds, reading: "to another country", cite: "defence trade control law", confidence: L}
- {kind: scope, fact: transfer, comparator: ne, value: none, unstated: holds, reading: "a transfer of goods, software or technology", cite: "defence trade control law", confidence: L}
- {kind: review, fact: origin, comparator: eq, value: AU, reading: "intangible transfers are reached by list and end use; the text was not read", cite: "defence trade control law", confidence: L}
unverified:
- "everything beyond \"no number found\""
