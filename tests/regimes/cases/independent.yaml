# Model-labelled from summaries of the law, without sight of the rule files.
# A comment marks each label that was changed after the first run.
version: 1
as_of: 2026-12-25
cases:

- id: B01
  title: Closed weights around the rescission
  date: 2026-11-18
  facts: {subject_to_ear: true, ops: 2.0e26, weights: closed, transfer: weights, origin: US, dest: IN, recipient_hq: IN}
  expect: [{instrument: US-EAR-4E091, outcome: applies_not_enforced}]
  variants:
  - {date: 2026-11-19, expect: [{instrument: US-EAR-4E091, outcome: not_in_force}]}
  - {date: 2027-03-01, set: {ops: null}, expect: [{instrument: US-EAR-4E091, outcome: not_in_force}]}
  - {set: {ops: null}, expect: [{instrument: US-EAR-4E091, outcome: needs_fact}]}
  - {set: {weights: null}, expect: [{instrument: US-EAR-4E091, outcome: needs_fact}]}
  - {set: {ops: 9.9999999e25}, expect: [{instrument: US-EAR-4E091, outcome: below_threshold}]}

- id: B02
  title: Synthetic data of a closed generator
  date: 2026-02-10
  facts: {subject_to_ear: true, ops: 6.0e25, weights: closed, transfer: weights, origin: US, dest: MX, recipient_hq: MX, synth_share: 0.11, synth_published: false, gen_ops: 1.0e25, gen_train_ops: 3.0e25, gen_published: false}
  expect: [{instrument: US-EAR-4E091, outcome: applies_not_enforced}]
  variants:
  - {set: {synth_share: 0.10}, expect: [{instrument: US-EAR-4E091, outcome: below_threshold}]}
  - {set: {gen_published: true}, expect: [{instrument: US-EAR-4E091, outcome: below_threshold}]}
  - {set: {synth_published: true}, expect: [{instrument: US-EAR-4E091, outcome: below_threshold}]}
  - {set: {gen_train_ops: null}, expect: [{instrument: US-EAR-4E091, outcome: needs_fact}]}

- id: B03
  title: Derivative of a published model
  date: 2026-02-10
  facts: {subject_to_ear: true, weights: closed, transfer: weights, origin: US, dest: MX, recipient_hq: MX, base_published: true, base_ops: 9.0e25, mod_ops: 2.5e25, ops: 1.15e26}
  expect: [{instrument: US-EAR-4E091, outcome: excluded}]
  variants:
  - {set: {mod_ops: 6.0e25, ops: 1.5e26}, expect: [{instrument: US-EAR-4E091, outcome: applies_not_enforced}]}

- id: B04
  title: Exception AIA ends with its rule
  date: 2026-11-18
  facts: {subject_to_ear: true, ops: 2.0e26, weights: closed, transfer: weights, origin: US, dest: JP, recipient_hq: JP}
  expect: [{instrument: US-EAR-740.27-AIA, outcome: applies}]
  variants:
  - {date: 2026-11-19, expect: [{instrument: US-EAR-740.27-AIA, outcome: not_in_force}]}
  # First labelled out_of_scope: 740.27(a) words the headquarters test as an exclusion.
  - {set: {recipient_hq: IN}, expect: [{instrument: US-EAR-740.27-AIA, outcome: excluded}]}

- id: B05
  title: Worldwide chip licence
  date: 2026-11-18
  facts: {subject_to_ear: true, transfer: hardware, origin: US, item: accelerator, tops: 1979, bits: 8, die_mm2: 814, datacenter: true, dest: MX, recipient_hq: MX}
  expect: [{instrument: US-EAR-3A090-WORLDWIDE, outcome: applies_not_enforced}]
  variants:
  - {date: 2026-11-19, expect: [{instrument: US-EAR-3A090-WORLDWIDE, outcome: not_in_force}]}
  - {date: 2025-02-01, expect: [{instrument: US-EAR-3A090-WORLDWIDE, outcome: compliance_pending}]}

- id: B06
  title: The five named countries
  date: 2026-11-19
  facts: {subject_to_ear: true, transfer: hardware, origin: US, item: accelerator, tops: 1979, bits: 8, die_mm2: 814, datacenter: true, dest: TH, recipient_hq: TH}
  expect: [{instrument: US-EAR-3A090-NAMED, outcome: applies}]
  variants:
  - {date: 2026-11-18, expect: [{instrument: US-EAR-3A090-NAMED, outcome: not_in_force}]}
  - {date: 2027-02-01, set: {dest: BR, recipient_hq: DE}, expect: [{instrument: US-EAR-3A090-NAMED, outcome: applies}]}
  - {set: {origin: ID, dest: ID, recipient_hq: ID}, expect: [{instrument: US-EAR-3A090-NAMED, outcome: applies}]}
  - {set: {dest: PH}, expect: [{instrument: US-EAR-3A090-NAMED, outcome: out_of_scope}]}
  - {set: {dest: SG, recipient_hq: US, files_743_10_reports: true}, expect: [{instrument: US-EAR-3A090-NAMED, outcome: excluded}]}
  - {set: {dest: SG, recipient_hq: US, files_743_10_reports: false}, expect: [{instrument: US-EAR-3A090-NAMED, outcome: applies}]}
  - {set: {dest: SG, recipient_hq: US}, expect: [{instrument: US-EAR-3A090-NAMED, outcome: needs_fact}]}
  - {set: {dest: MY, recipient_hq: JP, files_743_10_reports: true}, expect: [{instrument: US-EAR-3A090-NAMED, outcome: applies}]}
  - {set: {tops: 600}, expect: [{instrument: US-EAR-3A090-NAMED, outcome: applies}]}
  - {set: {tops: 100}, expect: [{instrument: US-EAR-3A090-NAMED, outcome: below_threshold}]}
  - {set: {tops: null}, expect: [{instrument: US-EAR-3A090-NAMED, outcome: needs_fact}]}
  - {set: {transfer: weights}, expect: [{instrument: US-EAR-3A090-NAMED, outcome: out_of_scope}]}

- id: B07
  title: The Emirates
  date: 2026-12-10
  facts: {subject_to_ear: true, transfer: hardware, origin: US, item: accelerator, tops: 1979, bits: 8, die_mm2: 814, datacenter: true, dest: AE, recipient_hq: AE, ae_approved: false}
  expect: [{instrument: US-EAR-3A090-AE, outcome: applies}]
  variants:
  - {set: {ae_approved: true}, expect: [{instrument: US-EAR-3A090-AE, outcome: excluded}]}
  # First labelled needs_fact: an approval counts only when stated.
  - {set: {ae_approved: null}, expect: [{instrument: US-EAR-3A090-AE, outcome: applies}]}
  # First labelled not_in_force: the licence has been required since November 2023.
  - {date: 2026-07-09, expect: [{instrument: US-EAR-3A090-AE, outcome: applies}]}
  - {date: 2026-07-10, expect: [{instrument: US-EAR-3A090-AE, outcome: applies}]}
  # First labelled excluded: only entities named in Supp. No. 8 are approved.
  - {set: {recipient_hq: US}, expect: [{instrument: US-EAR-3A090-AE, outcome: applies}]}

- id: B08
  title: Country groups D:1, D:4 and D:5
  date: 2026-12-10
  facts: {subject_to_ear: true, transfer: hardware, origin: US, item: accelerator, tops: 1979, bits: 8, die_mm2: 814, datacenter: true, dest: CN, recipient_hq: CN}
  expect: [{instrument: US-EAR-3A090-DESTINATION, outcome: applies}]
  variants:
  - {set: {dest: VN, recipient_hq: VN}, expect: [{instrument: US-EAR-3A090-DESTINATION, outcome: applies}]}
  - {set: {dest: SA, recipient_hq: SA}, expect: [{instrument: US-EAR-3A090-DESTINATION, outcome: applies}]}
  - {set: {dest: JP, recipient_hq: JP}, expect: [{instrument: US-EAR-3A090-DESTINATION, outcome: out_of_scope}]}
  - {set: {dest: HK, recipient_hq: HK}, expect: [{instrument: US-EAR-3A090-DESTINATION, outcome: applies}]}
  # First labelled applies: US-EAR-3A090-AE holds this requirement.
  - {date: 2026-07-09, set: {dest: AE, recipient_hq: AE}, expect: [{instrument: US-EAR-3A090-DESTINATION, outcome: out_of_scope}]}

- id: B09
  title: Headquarters test after the new rule
  date: 2026-12-10
  facts: {subject_to_ear: true, transfer: hardware, origin: US, item: accelerator, tops: 1979, bits: 8, die_mm2: 814, datacenter: true, dest: JP, recipient_hq: CN}
  expect: [{instrument: US-EAR-3A090-HQ, outcome: applies}]
  variants:
  - {set: {recipient_hq: MO}, expect: [{instrument: US-EAR-3A090-HQ, outcome: applies}]}
  - {set: {recipient_hq: TW}, expect: [{instrument: US-EAR-3A090-HQ, outcome: out_of_scope}]}
  - {set: {recipient_hq: null}, expect: [{instrument: US-EAR-3A090-HQ, outcome: needs_fact}]}
  - {set: {tops: 222, die_mm2: 300}, expect: [{instrument: US-EAR-3A090-HQ, outcome: applies}]}
  - {set: {tops: 199.9, die_mm2: 100}, expect: [{instrument: US-EAR-3A090-HQ, outcome: below_threshold}]}
  - {set: {tops: 599, die_mm2: 600, datacenter: false}, expect: [{instrument: US-EAR-3A090-HQ, outcome: excluded}]}
  - {set: {tops: 600, datacenter: false}, expect: [{instrument: US-EAR-3A090-HQ, outcome: applies}]}
  - {date: 2023-11-16, expect: [{instrument: US-EAR-3A090-HQ, outcome: not_in_force}]}

- id: B10
  title: Memory bandwidth density
  date: 2026-12-10
  facts: {subject_to_ear: true, transfer: hardware, origin: KR, dest: CN, recipient_hq: CN, item: hbm, hbm_gb_s: 221, hbm_mm2: 110}
  expect: [{instrument: US-EAR-3A090-HBM, outcome: applies}]
  variants:
  - {set: {hbm_gb_s: 220}, expect: [{instrument: US-EAR-3A090-HBM, outcome: below_threshold}]}
  - {set: {hbm_mm2: null}, expect: [{instrument: US-EAR-3A090-HBM, outcome: needs_fact}]}

- id: B11
  title: Case-by-case review for China
  date: 2026-12-10
  facts: {subject_to_ear: true, transfer: hardware, origin: US, item: accelerator, tops: 1979, bits: 8, die_mm2: 814, datacenter: true, dest: CN, recipient_hq: CN, dram_gb_s: 4800}
  expect: [{instrument: US-EAR-H200-2026, outcome: applies}]
  variants:
  - {date: 2026-01-14, expect: [{instrument: US-EAR-H200-2026, outcome: not_in_force}]}
  - {date: 2026-03-01, set: {origin: SG}, expect: [{instrument: US-EAR-H200-2026, outcome: out_of_scope}]}
  # First labelled out_of_scope: same effect.
  - {set: {tops: 2625}, expect: [{instrument: US-EAR-H200-2026, outcome: excluded}]}
  - {set: {dram_gb_s: 6499}, expect: [{instrument: US-EAR-H200-2026, outcome: applies}]}
  - {set: {dram_gb_s: null}, expect: [{instrument: US-EAR-H200-2026, outcome: needs_fact}]}

- id: B12
  title: Chips for a large data centre
  date: 2026-12-22
  facts: {subject_to_ear: true, transfer: hardware, origin: US, item: accelerator, tops: 1979, bits: 8, die_mm2: 814, datacenter: true, dest: JP, recipient_hq: JP, site_tpp: 12000001, serves_d5: true, owner_refused: false}
  expect: [{instrument: US-EAR-744.24, outcome: applies}]
  variants:
  - {date: 2026-11-18, expect: [{instrument: US-EAR-744.24, outcome: not_in_force}]}
  - {date: 2026-11-19, expect: [{instrument: US-EAR-744.24, outcome: applies}]}
  - {set: {site_tpp: 12000000}, expect: [{instrument: US-EAR-744.24, outcome: below_threshold}]}
  - {set: {site_tpp: null}, expect: [{instrument: US-EAR-744.24, outcome: needs_fact}]}
  # First labelled out_of_scope: same effect.
  - {set: {serves_d5: false}, expect: [{instrument: US-EAR-744.24, outcome: below_threshold}]}
  - {set: {serves_d5: null}, expect: [{instrument: US-EAR-744.24, outcome: needs_fact}]}
  - {set: {serves_d5: null, owner_refused: true}, expect: [{instrument: US-EAR-744.24, outcome: applies}]}
  - {set: {origin: TW, dest: US}, expect: [{instrument: US-EAR-744.24, outcome: out_of_scope}]}
  - {set: {item: hbm, tops: null, hbm_gb_s: 1200, hbm_mm2: 110}, expect: [{instrument: US-EAR-744.24, outcome: out_of_scope}]}
  # First labelled out_of_scope: Note 2 forbids relying on de minimis.
  - {set: {subject_to_ear: false}, expect: [{instrument: US-EAR-744.24, outcome: needs_review}]}
  - {set: {recipient_hq: CN, serves_d5: null}, expect: [{instrument: US-EAR-744.24, outcome: applies}]}

- id: B13
  title: An API served from a large data centre
  date: 2027-02-18
  facts: {subject_to_ear: true, transfer: api, origin: JP, dest: SG, recipient_hq: CN, site_tpp: 30000000, serves_d5: true, owner_refused: false}
  expect: [{instrument: US-EAR-744.24-SERVICE, outcome: needs_review}]
  variants:
  - {date: 2026-11-18, expect: [{instrument: US-EAR-744.24-SERVICE, outcome: not_in_force}]}
  - {set: {site_tpp: 12000000}, expect: [{instrument: US-EAR-744.24-SERVICE, outcome: below_threshold}]}
  - {set: {recipient_hq: SG, serves_d5: false}, expect: [{instrument: US-EAR-744.24-SERVICE, outcome: out_of_scope}]}
  - {set: {origin: US}, expect: [{instrument: US-EAR-744.24-SERVICE, outcome: out_of_scope}]}
  - {set: {site_tpp: null}, expect: [{instrument: US-EAR-744.24-SERVICE, outcome: needs_fact}]}

- id: B14
  title: The 50 % rule and its stay
  date: 2025-11-09
  facts: {subject_to_ear: true, transfer: hardware, origin: US, item: accelerator, tops: 1979, bits: 8, die_mm2: 814, datacenter: true, dest: DE, recipient_hq: DE, listed_owner_share: 0.5}
  expect: [{instrument: US-EAR-AFFILIATES, outcome: applies}]
  variants:
  - {set: {listed_owner_share: 0.499}, expect: [{instrument: US-EAR-AFFILIATES, outcome: below_threshold}]}
  - {date: 2025-09-28, expect: [{instrument: US-EAR-AFFILIATES, outcome: not_in_force}]}
  - {date: 2025-11-10, expect: [{instrument: US-EAR-AFFILIATES, outcome: not_in_force}]}
  - {date: 2026-11-10, expect: [{instrument: US-EAR-AFFILIATES, outcome: not_in_force}]}
  - {date: 2027-01-09, expect: [{instrument: US-EAR-AFFILIATES, outcome: not_in_force}]}
  - {date: 2027-01-11, expect: [{instrument: US-EAR-AFFILIATES, outcome: needs_review}]}

- id: B15
  title: Military intelligence
  date: 2026-12-10
  facts: {subject_to_ear: true, transfer: weights, weights: closed, origin: US, dest: CN, recipient_hq: CN, end_use: military_intelligence}
  expect: [{instrument: US-EAR-744.22, outcome: applies}]
  variants:
  - {set: {end_use: civil}, expect: [{instrument: US-EAR-744.22, outcome: out_of_scope}]}
  # First labelled needs_fact: the rule needs a known end use; listed as unstated.
  - {set: {end_use: null}, expect: [{instrument: US-EAR-744.22, outcome: out_of_scope}]}

- id: B16
  title: Supercomputers
  date: 2026-12-10
  facts: {subject_to_ear: true, transfer: hardware, origin: US, item: accelerator, tops: 1979, bits: 8, die_mm2: 814, datacenter: true, dest: CN, recipient_hq: CN, end_use: supercomputer}
  expect: [{instrument: US-EAR-744.23, outcome: applies}]
  variants:
  - {set: {end_use: civil, dest: FR, recipient_hq: FR}, expect: [{instrument: US-EAR-744.23, outcome: out_of_scope}]}

- id: B17
  title: Support by a US person
  date: 2026-12-10
  facts: {subject_to_ear: false, transfer: api, origin: JP, dest: CN, us_person: true, end_use: wmd}
  expect: [{instrument: US-EAR-744.6, outcome: applies}]
  variants:
  - {set: {us_person: false}, expect: [{instrument: US-EAR-744.6, outcome: out_of_scope}]}

- id: B18
  title: Clusters
  date: 2024-09-01
  facts: {us_developer: true, ops: 1.0e22, primarily_bio: false, cluster_us: true, cluster_gbps: 101, cluster_ops_s: 1.1e20, transfer: none}
  expect: [{instrument: US-EO14110-4.2, outcome: applies}]
  variants:
  - {set: {cluster_gbps: 100}, expect: [{instrument: US-EO14110-4.2, outcome: below_threshold}]}
  - {set: {cluster_us: false, ops: 2.0e23, primarily_bio: null, bio_share: 0.5}, expect: [{instrument: US-EO14110-4.2, outcome: needs_review}]}

- id: B19
  title: Partial relief
  date: 2026-06-26
  facts: {model_name: Claude Mythos 5, transfer: api, origin: US, dest: GB, recipient_foreign: true, annex_a_entity: true, subject_to_ear: true}
  expect: [{instrument: US-ISINFORMED-ANTHROPIC-2026, outcome: excluded}]
  variants:
  - {date: 2026-06-25, expect: [{instrument: US-ISINFORMED-ANTHROPIC-2026, outcome: applies}]}
  - {set: {model_name: Claude Fable 5}, expect: [{instrument: US-ISINFORMED-ANTHROPIC-2026, outcome: applies}]}

- id: B20
  title: New York, any revenue
  date: 2027-01-01
  facts: {us_state_nexus_ny: true, ops: 1.01e26, revenue_prev_year: 1000000}
  expect: [{instrument: US-NY-RAISE, outcome: applies}]
  variants:
  - {date: 2026-12-31, expect: [{instrument: US-NY-RAISE, outcome: not_in_force}]}
  - {set: {revenue_prev_year: null}, expect: [{instrument: US-NY-RAISE, outcome: applies}]}
  - {set: {ops: 1.0e26}, expect: [{instrument: US-NY-RAISE, outcome: below_threshold}]}
  - {set: {ops: null, ops_pretrain: 8.0e25, ops_rl_and_finetune: 2.1e25}, expect: [{instrument: US-NY-RAISE, outcome: applies}]}

- id: B21
  title: New York, large developers
  date: 2027-01-01
  facts: {us_state_nexus_ny: true, ops: 2.0e26, revenue_prev_year: 500000001, compute_cost_usd: 40000000}
  expect: [{instrument: US-NY-RAISE-LARGE, outcome: applies}]
  variants:
  - {set: {revenue_prev_year: 500000000}, expect: [{instrument: US-NY-RAISE-LARGE, outcome: below_threshold}]}
  - {set: {revenue_prev_year: null}, expect: [{instrument: US-NY-RAISE-LARGE, outcome: needs_fact}]}

- id: B22
  title: Illinois
  date: 2027-01-01
  facts: {us_state_nexus_il: true, ops: 2.0e26, revenue_prev_year: 500000001}
  expect: [{instrument: US-IL-SB315, outcome: applies}]
  variants:
  - {date: 2026-12-31, expect: [{instrument: US-IL-SB315, outcome: not_in_force}]}
  - {set: {ops: 1.0e26}, expect: [{instrument: US-IL-SB315, outcome: below_threshold}]}
  # First labelled below_threshold: some duties are reported to bind every frontier developer.
  - {set: {revenue_prev_year: 500000000}, expect: [{instrument: US-IL-SB315, outcome: needs_review}]}

- id: B23
  title: California counts integer operations
  date: 2026-12-10
  facts: {us_state_nexus_ca: true, ops: 1.3e26, flop: 0, int_ops_only: true}
  expect: [{instrument: US-CA-SB53, outcome: applies}]
  variants:
  - {set: {ops: null, flop: 1.3e26, int_ops_only: false}, expect: [{instrument: US-CA-SB53, outcome: applies}]}

- id: B24
  title: California without a revenue
  date: 2026-12-10
  facts: {us_state_nexus_ca: true, ops: 1.3e26}
  expect: [{instrument: US-CA-SB53-LARGE, outcome: needs_fact}]

- id: B25
  title: General-purpose models
  date: 2026-12-10
  facts: {eu_market: true, modifier: false, generates_language_or_t2i_t2v: true, flop: 1.0000001e23, foss: false, placed_on_market: 2026-12-01}
  expect: [{instrument: EU-GPAI, outcome: applies}]
  variants:
  - {set: {flop: null}, expect: [{instrument: EU-GPAI, outcome: needs_fact}]}
  - {set: {placed_on_market: 2025-08-01}, expect: [{instrument: EU-GPAI, outcome: transition}]}
  - {date: 2027-08-02, set: {placed_on_market: 2025-08-01}, expect: [{instrument: EU-GPAI, outcome: applies}]}

- id: B26
  title: Systemic risk has no open-source relief
  date: 2026-12-10
  facts: {eu_market: true, modifier: false, generates_language_or_t2i_t2v: true, flop: 2.0e25, ops: 2.0e25, foss: true, placed_on_market: 2026-12-01}
  expect: [{instrument: EU-GPAI-SR, outcome: applies}]
  variants:
  - {set: {flop: 0, int_ops_only: true}, expect: [{instrument: EU-GPAI-SR, outcome: needs_review}]}

- id: B27
  title: Models placed before 2 August 2025
  date: 2027-08-01
  facts: {eu_market: true, modifier: false, generates_language_or_t2i_t2v: true, flop: 2.0e24, foss: false, placed_on_market: 2025-08-01}
  expect: [{instrument: EU-GPAI-TRANSITION, outcome: transition}]
  variants:
  - {set: {placed_on_market: 2025-08-02}, expect: [{instrument: EU-GPAI-TRANSITION, outcome: out_of_scope}]}
  - {date: 2027-08-02, expect: [{instrument: EU-GPAI-TRANSITION, outcome: not_in_force}]}

- id: B28
  title: A base of unknown compute
  date: 2026-12-10
  facts: {eu_market: true, modifier: true, generates_language_or_t2i_t2v: true, base_is_sr: true, mod_flop: 3.34e24}
  expect: [{instrument: EU-MODIFIER, outcome: applies}]
  variants:
  - {set: {mod_flop: 3.33e24}, expect: [{instrument: EU-MODIFIER, outcome: below_threshold}]}
  - {set: {base_is_sr: false, mod_flop: 3.34e22}, expect: [{instrument: EU-MODIFIER, outcome: applies}]}
  - {set: {base_is_sr: null, mod_flop: 1.0e24}, expect: [{instrument: EU-MODIFIER, outcome: needs_fact}]}

- id: B29
  title: Korea's three limbs
  date: 2027-02-01
  facts: {kr_market: true, flop: 2.0e26, kr_state_of_art: true, kr_broad_risk: true}
  expect: [{instrument: KR-AIBA-32, outcome: applies}]
  variants:
  - {set: {kr_broad_risk: null}, expect: [{instrument: KR-AIBA-32, outcome: needs_fact}]}
  # First labelled out_of_scope: same effect.
  - {set: {kr_state_of_art: false}, expect: [{instrument: KR-AIBA-32, outcome: below_threshold}]}

- id: B30
  title: Japan's catch-all
  date: 2026-12-10
  facts: {origin: JP, dest: PK, transfer: weights, weights: closed, end_use: wmd, foreign_user_list: false, fefta_listed: false}
  expect: [{instrument: JP-FEFTA-CATCHALL, outcome: applies}]
  variants:
  - {set: {end_use: civil}, expect: [{instrument: JP-FEFTA-CATCHALL, outcome: out_of_scope}]}

- id: B31
  title: Japan's list
  date: 2026-12-10
  facts: {origin: JP, dest: US, transfer: hardware, fefta_listed: true}
  expect: [{instrument: JP-FEFTA-LIST, outcome: applies}]
  variants:
  - {set: {fefta_listed: false}, expect: [{instrument: JP-FEFTA-LIST, outcome: out_of_scope}]}

- id: B32
  title: An inform notice for a Group A country
  date: 2026-12-10
  facts: {origin: JP, dest: DE, transfer: weights, weights: closed, meti_inform: true}
  expect: [{instrument: JP-FEFTA-INFORM, outcome: applies}]
  variants:
  - {set: {meti_inform: null}, expect: [{instrument: JP-FEFTA-INFORM, outcome: needs_fact}]}

- id: B33
  title: Data analysis
  date: 2026-12-10
  facts: {act_in_japan: true, copyright_works: true, enjoyment_purpose: false, unreasonable_prejudice: false}
  expect: [{instrument: JP-COPYRIGHT-30-4, outcome: applies}]
  variants:
  - {set: {unreasonable_prejudice: true}, expect: [{instrument: JP-COPYRIGHT-30-4, outcome: excluded}]}
  - {set: {enjoyment_purpose: null}, expect: [{instrument: JP-COPYRIGHT-30-4, outcome: needs_fact}]}
  - {date: 2018-12-31, expect: [{instrument: JP-COPYRIGHT-30-4, outcome: not_in_force}]}

- id: B34
  title: Personal data abroad
  date: 2026-12-10
  facts: {data_jp_personal: true, origin: JP, dest: SG, foreign_third_party: true, appi28_gateway: equivalent_system}
  expect: [{instrument: JP-APPI-28, outcome: excluded}]
  variants:
  - {set: {appi28_gateway: null}, expect: [{instrument: JP-APPI-28, outcome: needs_fact}]}
  # First labelled applies: the list of countries is not verified; both outcomes block.
  - {set: {appi28_gateway: equivalent_country}, expect: [{instrument: JP-APPI-28, outcome: needs_review}]}

- id: B35
  title: Enacted, not commenced
  date: 2026-12-25
  facts: {data_jp_personal: true, origin: JP}
  expect: [{instrument: JP-APPI-2026-STAT, outcome: not_in_force}]

- id: B36
  title: No penalties
  date: 2026-12-10
  facts: {origin: US, dest: JP, transfer: weights, act_in_japan: true}
  expect: [{instrument: JP-AI-PROMOTION, outcome: voluntary}]
  variants:
  - {date: 2025-06-03, expect: [{instrument: JP-AI-PROMOTION, outcome: not_in_force}]}

- id: B37
  title: Services to the public in China
  date: 2023-08-15
  facts: {cn_public_service: true, dest: CN, transfer: api}
  expect: [{instrument: CN-GENAI-2023, outcome: applies}]
  variants:
  - {date: 2023-08-14, expect: [{instrument: CN-GENAI-2023, outcome: not_in_force}]}
  - {set: {cn_public_service: false}, expect: [{instrument: CN-GENAI-2023, outcome: out_of_scope}]}

- id: B38
  title: Weights leaving China
  date: 2026-12-10
  facts: {origin: CN, dest: JP, transfer: weights, weights: closed}
  expect: [{instrument: CN-TECH-CATALOGUE, outcome: needs_review}]
  variants:
  - {set: {origin: JP, dest: CN}, expect: [{instrument: CN-TECH-CATALOGUE, outcome: out_of_scope}]}

- id: B39
  title: Principles only
  date: 2026-12-10
  facts: {origin: US, dest: TW, transfer: weights}
  expect: [{instrument: TW-AI-BASIC, outcome: voluntary}]
  variants:
  - {date: 2026-01-13, expect: [{instrument: TW-AI-BASIC, outcome: not_in_force}]}

- id: B40
  title: Weights leaving the United Kingdom
  date: 2026-12-10
  facts: {origin: GB, dest: IN, transfer: weights, weights: closed}
  expect: [{instrument: GB-NO-NUMBER, outcome: needs_review}]

- id: B41
  title: Weights leaving Singapore
  date: 2026-12-10
  facts: {origin: SG, dest: IN, transfer: weights, weights: closed}
  expect: [{instrument: SG-NO-NUMBER, outcome: needs_review}]

- id: B42
  title: A route that avoids Australia
  date: 2026-12-10
  facts: {origin: US, dest: JP, transfer: weights, weights: closed}
  expect: [{instrument: AU-NO-NUMBER, outcome: out_of_scope}]
