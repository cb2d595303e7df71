id: ANY-UNPUBLISHED-WEIGHTS
title: {en: "A precaution, and not a law: unpublished weights from elsewhere for a hub in Macau or Country Group D:5", ja: "予防措置(法令ではない)：マカオ・国グループD:5のハブへ他国から移す非公開の重み"}
jurisdiction: any
kind: policy
effect: bars
cite: "a precaution of Mythos; the countries are those of 15 CFR 740 Supp. 1"
source: https://www.ecfr.gov/api/versioner/v1/full/2026-07-23/title-15.xml?part=740
checked_on: 2026-11-23
verified_to: 2026-11-23
status:
- {from: null, state: needs_review, cite: "a precaution of Mythos", confidence: L, note: "this is a precaution and not a law: weights cannot be called back from a country under a US arms embargo, and not every control on them was examined"}
clauses:
- {kind: scope, fact: transfer, comparator: eq, value: weights, unstated: fails, reading: "weights move", cite: "a precaution of Mythos", confidence: L}
- {kind: scope, fact: dest, comparator: in, value: {list: us-ear-d5-macau}, unstated: fails, reading: "the hub is in Macau or Country Group D:5", cite: "15 CFR 740 Supp. 1", confidence: M}
- kind: scope
  any_of:
  - {fact: crosses_border, comparator: eq, value: true, unstated: holds}
  - {fact: us_developer, comparator: eq, value: true, unstated: fails}
  - {fact: subject_to_ear, comparator: eq, value: true, unstated: fails}
  reading: "the weights come from another country, or are those of a US developer, or are subject to the EAR"
  cite: "a precaution of Mythos"
  confidence: L
- {kind: exclusion, fact: weights, comparator: eq, value: open, unstated: fails, reading: "the weights are published", cite: "a precaution of Mythos", confidence: L}
unverified:
- "no text is known to require this review"
