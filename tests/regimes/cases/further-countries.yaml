# Korea, Malaysia, Singapore, Australia, India: model-labelled from the sources that the records name.
cases:
- id: korea-notice
  date: 2026-01-22
  facts: {kr_market: true}
  expect: [{instrument: KR-AIBA-31, outcome: applies}]
  variants:
  - {date: 2026-01-21, expect: [{instrument: KR-AIBA-31, outcome: not_in_force}]}
  - {set: {kr_market: null}, expect: [{instrument: KR-AIBA-31, outcome: out_of_scope}]}

- id: korea-chips
  date: 2026-09-01
  facts: {origin: KR, dest: AU, transfer: hardware, item: gpu}
  expect: [{instrument: KR-STRATEGIC-CHIPS, outcome: needs_review}]
  variants:
  - {date: 2026-08-31, expect: [{instrument: KR-STRATEGIC-CHIPS, outcome: not_in_force}]}
  - {set: {dest: KR}, expect: [{instrument: KR-STRATEGIC-CHIPS, outcome: out_of_scope}]}
  - {set: {dest: null, item: null}, expect: [{instrument: KR-STRATEGIC-CHIPS, outcome: needs_review}]}
  - {set: {origin: JP}, expect: [{instrument: KR-STRATEGIC-CHIPS, outcome: out_of_scope}]}
  - {set: {origin: null}, expect: [{instrument: KR-STRATEGIC-CHIPS, outcome: out_of_scope}]}
  - {set: {transfer: weights}, expect: [{instrument: KR-STRATEGIC-CHIPS, outcome: out_of_scope}]}
  - {set: {transfer: null}, expect: [{instrument: KR-STRATEGIC-CHIPS, outcome: out_of_scope}]}
  - {set: {item: cpu}, expect: [{instrument: KR-STRATEGIC-CHIPS, outcome: out_of_scope}]}

- id: malaysia-chips
  date: 2025-07-14
  facts: {origin: MY, dest: AU, transfer: hardware, item: gpu, tops: 4800, bits: 1}
  expect: [{instrument: MY-STA-AI-CHIPS, outcome: applies}]
  variants:
  - {date: 2025-07-13, expect: [{instrument: MY-STA-AI-CHIPS, outcome: not_in_force}]}
  - {set: {tops: 4799}, expect: [{instrument: MY-STA-AI-CHIPS, outcome: needs_review}]}
  - {set: {dest: MY}, expect: [{instrument: MY-STA-AI-CHIPS, outcome: out_of_scope}]}
  - {set: {dest: null, item: null}, expect: [{instrument: MY-STA-AI-CHIPS, outcome: applies}]}
  - {set: {origin: JP}, expect: [{instrument: MY-STA-AI-CHIPS, outcome: out_of_scope}]}
  - {set: {origin: null}, expect: [{instrument: MY-STA-AI-CHIPS, outcome: out_of_scope}]}
  - {set: {transfer: weights}, expect: [{instrument: MY-STA-AI-CHIPS, outcome: out_of_scope}]}
  - {set: {transfer: null}, expect: [{instrument: MY-STA-AI-CHIPS, outcome: out_of_scope}]}
  - {set: {item: cpu}, expect: [{instrument: MY-STA-AI-CHIPS, outcome: out_of_scope}]}

- id: data-from-sg
  date: 2026-12-26
  facts: {origin: JP, dest: SG, transfer: api}
  expect: [{instrument: SG-PDPA-26, outcome: applies}]
  variants:
  - {set: {origin: SG}, expect: [{instrument: SG-PDPA-26, outcome: out_of_scope}]}
  - {set: {origin: null}, expect: [{instrument: SG-PDPA-26, outcome: applies}]}
  - {set: {dest: JP}, expect: [{instrument: SG-PDPA-26, outcome: out_of_scope}]}
  - {set: {dest: null}, expect: [{instrument: SG-PDPA-26, outcome: out_of_scope}]}
  - {set: {transfer: weights}, expect: [{instrument: SG-PDPA-26, outcome: out_of_scope}]}
  - {set: {transfer: null}, expect: [{instrument: SG-PDPA-26, outcome: out_of_scope}]}

- id: data-from-au
  date: 2026-12-26
  facts: {origin: JP, dest: AU, transfer: api}
  expect: [{instrument: AU-APP-8, outcome: applies}]
  variants:
  - {set: {origin: AU}, expect: [{instrument: AU-APP-8, outcome: out_of_scope}]}
  - {set: {origin: null}, expect: [{instrument: AU-APP-8, outcome: applies}]}
  - {set: {dest: JP}, expect: [{instrument: AU-APP-8, outcome: out_of_scope}]}
  - {set: {dest: null}, expect: [{instrument: AU-APP-8, outcome: out_of_scope}]}
  - {set: {transfer: weights}, expect: [{instrument: AU-APP-8, outcome: out_of_scope}]}
  - {set: {transfer: null}, expect: [{instrument: AU-APP-8, outcome: out_of_scope}]}

- id: india
  date: 2027-05-13
  facts: {origin: JP, dest: IN, transfer: api}
  expect: [{instrument: IN-DPDP-8, outcome: applies}]
  variants:
  - {date: 2025-11-12, expect: [{instrument: IN-DPDP-8, outcome: not_in_force}]}
  - {set: {origin: IN, dest: JP}, expect: [{instrument: IN-DPDP-8, outcome: applies}]}
  - {set: {dest: null, origin: null}, expect: [{instrument: IN-DPDP-8, outcome: out_of_scope}]}
  - {set: {transfer: weights}, expect: [{instrument: IN-DPDP-8, outcome: out_of_scope}]}
  - {set: {transfer: null}, expect: [{instrument: IN-DPDP-8, outcome: out_of_scope}]}
  - {date: 2025-11-13, expect: [{instrument: IN-DPDP-8, outcome: compliance_pending}]}
  - {date: 2027-05-12, expect: [{instrument: IN-DPDP-8, outcome: compliance_pending}]}
