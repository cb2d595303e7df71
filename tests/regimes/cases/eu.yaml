cases:
- id: gpai
  date: 2026-03-01
  facts: {eu_market: true, modifier: false, generates_language_or_t2i_t2v: true, flop: 100000000000000000000001, placed_on_market: 2025-08-02}
  expect: [{instrument: EU-GPAI, outcome: applies}, {instrument: EU-GPAI-SR, outcome: below_threshold}, {instrument: EU-GPAI-TRANSITION, outcome: out_of_scope}]
  variants:
  - {set: {flop: 1.0e23}, expect: [{instrument: EU-GPAI, outcome: below_threshold}]}
  - {set: {flop: null, ops: 1.0e23}, expect: [{instrument: EU-GPAI, outcome: below_threshold}]}
  - {set: {flop: null, ops: 2.0e23}, expect: [{instrument: EU-GPAI, outcome: needs_fact}, {instrument: EU-GPAI-SR, outcome: below_threshold}]}
  - {set: {flop: 2.0e25, ops: 2.0e25, int_ops_only: true}, expect: [{instrument: EU-GPAI, outcome: needs_review}, {instrument: EU-GPAI-SR, outcome: needs_review}]}
  - {set: {flop: null, ops: 2.0e24, int_ops_only: true}, expect: [{instrument: EU-GPAI, outcome: needs_review}, {instrument: EU-GPAI-SR, outcome: below_threshold}]}
  - {set: {flop: null, int_ops_only: true}, expect: [{instrument: EU-GPAI, outcome: needs_fact}]}
  - {set: {flop: 10000000000000000000000001}, expect: [{instrument: EU-GPAI-SR, outcome: applies}]}
  - {set: {flop: 1.0e25}, expect: [{instrument: EU-GPAI-SR, outcome: below_threshold}]}
  - {set: {flop: 2.0e25, foss: true}, expect: [{instrument: EU-GPAI, outcome: applies}, {instrument: EU-GPAI-SR, outcome: applies}]}
  - {set: {flop: 2.0e25, eu_market: false}, expect: [{instrument: EU-GPAI, outcome: out_of_scope}, {instrument: EU-GPAI-SR, outcome: out_of_scope}]}
  - {set: {flop: 2.0e25, modifier: true}, expect: [{instrument: EU-GPAI, outcome: out_of_scope}, {instrument: EU-GPAI-SR, outcome: out_of_scope}]}
  - {set: {flop: 2.0e25, modifier: null}, expect: [{instrument: EU-GPAI, outcome: needs_fact}]}
  - {set: {flop: 2.0e25, generates_language_or_t2i_t2v: false}, expect: [{instrument: EU-GPAI, outcome: out_of_scope}, {instrument: EU-GPAI-SR, outcome: out_of_scope}]}
  - {set: {flop: 2.0e25, generates_language_or_t2i_t2v: null}, expect: [{instrument: EU-GPAI, outcome: needs_fact}]}
  - {set: {flop: 2.0e25, placed_on_market: null}, expect: [{instrument: EU-GPAI, outcome: applies}, {instrument: EU-GPAI-SR, outcome: applies}, {instrument: EU-GPAI-TRANSITION, outcome: needs_fact}]}
  - {date: 2025-08-01, set: {flop: 2.0e25}, expect: [{instrument: EU-GPAI, outcome: not_in_force}, {instrument: EU-GPAI-SR, outcome: not_in_force}]}
  - {date: 2025-08-02, set: {flop: 2.0e25}, expect: [{instrument: EU-GPAI, outcome: applies}, {instrument: EU-GPAI-SR, outcome: applies}]}
- id: systemic-risk-is-cumulative
  date: 2026-03-01
  facts: {eu_market: true, modifier: false, generates_language_or_t2i_t2v: true, flop: 9.9e24, placed_on_market: 2025-09-01, synth_share: 0.02, synth_published: false, gen_ops: 100000000000000000000001, gen_train_ops: 5.0e25, gen_published: false}
  expect: [{instrument: EU-GPAI-SR, outcome: applies}]
  variants:
  - {set: {gen_ops: 1.0e23}, expect: [{instrument: EU-GPAI-SR, outcome: below_threshold}]}
  - {set: {synth_published: true}, expect: [{instrument: EU-GPAI-SR, outcome: below_threshold}]}
  - {set: {synth_published: null}, expect: [{instrument: EU-GPAI-SR, outcome: needs_fact}]}
  - {set: {gen_ops: null}, expect: [{instrument: EU-GPAI-SR, outcome: needs_fact}]}
  - {set: {gen_ops: null, flop: 2.0e25}, expect: [{instrument: EU-GPAI-SR, outcome: applies}]}
  - {set: {gen_ops: null, synth_share: 0}, expect: [{instrument: EU-GPAI-SR, outcome: below_threshold}]}
  - {set: {gen_ops: null, synth_share: null, synth_published: null}, expect: [{instrument: EU-GPAI-SR, outcome: below_threshold}]}
  - {set: {flop: 9.0e22, gen_ops: 1.0e24}, expect: [{instrument: EU-GPAI, outcome: below_threshold}]}
- id: transition
  date: 2026-03-01
  facts: {eu_market: true, modifier: false, generates_language_or_t2i_t2v: true, flop: 2.0e25, placed_on_market: 2025-08-01}
  expect: [{instrument: EU-GPAI, outcome: transition}, {instrument: EU-GPAI-SR, outcome: transition}, {instrument: EU-GPAI-TRANSITION, outcome: transition}]
  variants:
  - {set: {placed_on_market: 2025-07-31}, expect: [{instrument: EU-GPAI, outcome: transition}]}
  - {set: {placed_on_market: 2025-08-02}, expect: [{instrument: EU-GPAI, outcome: applies}, {instrument: EU-GPAI-SR, outcome: applies}, {instrument: EU-GPAI-TRANSITION, outcome: out_of_scope}]}
  - {set: {flop: 100000000000000000000001}, expect: [{instrument: EU-GPAI-TRANSITION, outcome: transition}]}
  - {set: {flop: 1.0e23}, expect: [{instrument: EU-GPAI-TRANSITION, outcome: below_threshold}]}
  - {set: {eu_market: false}, expect: [{instrument: EU-GPAI-TRANSITION, outcome: out_of_scope}]}
  - {set: {generates_language_or_t2i_t2v: false}, expect: [{instrument: EU-GPAI-TRANSITION, outcome: out_of_scope}]}
  - {set: {generates_language_or_t2i_t2v: null}, expect: [{instrument: EU-GPAI-TRANSITION, outcome: transition}]}
  - {date: 2025-08-01, expect: [{instrument: EU-GPAI-TRANSITION, outcome: not_in_force}]}
  - {date: 2025-08-02, expect: [{instrument: EU-GPAI-TRANSITION, outcome: transition}]}
  - {date: 2027-08-01, expect: [{instrument: EU-GPAI, outcome: transition}, {instrument: EU-GPAI-SR, outcome: transition}, {instrument: EU-GPAI-TRANSITION, outcome: transition}]}
  - {date: 2027-08-02, expect: [{instrument: EU-GPAI, outcome: applies}, {instrument: EU-GPAI-SR, outcome: applies}, {instrument: EU-GPAI-TRANSITION, outcome: not_in_force}]}
- id: modifier
  date: 2026-03-01
  facts: {eu_market: true, modifier: true, generates_language_or_t2i_t2v: true, base_flop: 9.0e23, mod_flop: 300000000000000000000001}
  expect: [{instrument: EU-MODIFIER, outcome: applies}]
  variants:
  - {set: {mod_flop: 3.0e23}, expect: [{instrument: EU-MODIFIER, outcome: below_threshold}]}
  - {set: {mod_flop: null}, expect: [{instrument: EU-MODIFIER, outcome: needs_fact}]}
  - {set: {base_flop: null, base_is_sr: true, mod_flop: 3333333333333333333333334}, expect: [{instrument: EU-MODIFIER, outcome: applies}]}
  - {set: {base_flop: null, base_is_sr: true, mod_flop: 3333333333333333333333333}, expect: [{instrument: EU-MODIFIER, outcome: below_threshold}]}
  - {set: {base_flop: 1.0e24, base_is_sr: true, mod_flop: 3.4e23}, expect: [{instrument: EU-MODIFIER, outcome: applies}]}
  - {set: {base_flop: null, base_is_sr: false, mod_flop: 33333333333333333333334}, expect: [{instrument: EU-MODIFIER, outcome: applies}]}
  - {set: {base_flop: null, base_is_sr: false, mod_flop: 33333333333333333333333}, expect: [{instrument: EU-MODIFIER, outcome: below_threshold}]}
  # thirds of a FLOP: not physical, but they show that the third is exact
  - {set: {base_flop: null, base_is_sr: true, mod_flop: 3333333333333333333333333.2}, expect: [{instrument: EU-MODIFIER, outcome: below_threshold}]}
  - {set: {base_flop: null, base_is_sr: true, mod_flop: 3333333333333333333333333.4}, expect: [{instrument: EU-MODIFIER, outcome: applies}]}
  - {set: {base_flop: null, base_is_sr: false, mod_flop: 33333333333333333333333.2}, expect: [{instrument: EU-MODIFIER, outcome: below_threshold}]}
  - {set: {base_flop: null, base_is_sr: false, mod_flop: 33333333333333333333333.4}, expect: [{instrument: EU-MODIFIER, outcome: applies}]}
  - {set: {base_flop: null, mod_flop: 1.0e24}, expect: [{instrument: EU-MODIFIER, outcome: needs_fact}]}
  - {set: {base_flop: null, mod_flop: 4.0e24}, expect: [{instrument: EU-MODIFIER, outcome: applies}]}
  - {set: {base_flop: null, mod_flop: 1.0e22}, expect: [{instrument: EU-MODIFIER, outcome: below_threshold}]}
  - {set: {int_ops_only: true}, expect: [{instrument: EU-MODIFIER, outcome: needs_review}]}
  - {set: {int_ops_only: false}, expect: [{instrument: EU-MODIFIER, outcome: applies}]}
  - {set: {generates_language_or_t2i_t2v: false}, expect: [{instrument: EU-MODIFIER, outcome: out_of_scope}]}
  - {set: {generates_language_or_t2i_t2v: null}, expect: [{instrument: EU-MODIFIER, outcome: applies}]}
  - {set: {eu_market: false}, expect: [{instrument: EU-MODIFIER, outcome: out_of_scope}]}
  - {set: {modifier: false}, expect: [{instrument: EU-MODIFIER, outcome: out_of_scope}]}
  - {set: {placed_on_market: 2025-08-01}, expect: [{instrument: EU-MODIFIER, outcome: transition}]}
  - {set: {placed_on_market: 2025-08-02}, expect: [{instrument: EU-MODIFIER, outcome: applies}]}
  - {date: 2027-08-01, set: {placed_on_market: 2025-08-01}, expect: [{instrument: EU-MODIFIER, outcome: transition}]}
  - {date: 2027-08-02, set: {placed_on_market: 2025-08-01}, expect: [{instrument: EU-MODIFIER, outcome: applies}]}
  - {date: 2025-08-01, expect: [{instrument: EU-MODIFIER, outcome: not_in_force}]}
  - {date: 2025-08-02, expect: [{instrument: EU-MODIFIER, outcome: applies}]}

- id: notice-and-marking
  date: 2026-08-02
  facts: {eu_market: true, transfer: api}
  expect: [{instrument: EU-AIA-50, outcome: applies}]
  variants:
  - {date: 2026-08-01, expect: [{instrument: EU-AIA-50, outcome: not_in_force}]}
  - {set: {eu_market: null}, expect: [{instrument: EU-AIA-50, outcome: out_of_scope}]}
  - {set: {transfer: weights}, expect: [{instrument: EU-AIA-50, outcome: out_of_scope}]}
  - {set: {transfer: null}, expect: [{instrument: EU-AIA-50, outcome: out_of_scope}]}
