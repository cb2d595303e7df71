# Embargoes, listed parties, end uses, main users: model-labelled from the sources that the records name.
cases:
- id: embargo
  date: 2026-12-26
  facts: {subject_to_ear: true, origin: JP, dest: KP, transfer: weights}
  expect: [{instrument: US-EAR-746, outcome: applies}]
  variants:
  - {set: {dest: IR, transfer: api}, expect: [{instrument: US-EAR-746, outcome: applies}]}
  - {set: {dest: CU}, expect: [{instrument: US-EAR-746, outcome: applies}]}
  - {set: {dest: SY, transfer: hardware}, expect: [{instrument: US-EAR-746, outcome: applies}]}
  - {set: {dest: SY, transfer: null}, expect: [{instrument: US-EAR-746, outcome: applies}]}
  - {set: {dest: SY, transfer: api}, expect: [{instrument: US-EAR-746, outcome: out_of_scope}, {instrument: ANY-SANCTIONED-COUNTRY, outcome: needs_review}]}
  - {set: {dest: KR}, expect: [{instrument: US-EAR-746, outcome: out_of_scope}]}
  - {set: {dest: null}, expect: [{instrument: US-EAR-746, outcome: out_of_scope}]}
  - {set: {subject_to_ear: false}, expect: [{instrument: US-EAR-746, outcome: out_of_scope}]}
  - {set: {subject_to_ear: null}, expect: [{instrument: US-EAR-746, outcome: needs_fact}]}
  - {set: {subject_to_ear: false, origin: US}, expect: [{instrument: US-EAR-746, outcome: applies}]}
  - {set: {subject_to_ear: false, origin: null}, expect: [{instrument: US-EAR-746, outcome: out_of_scope}]}
  - {set: {transfer: none}, expect: [{instrument: US-EAR-746, outcome: applies}]}
  - {set: {origin: KP, dest: JP, transfer: api}, expect: [{instrument: US-EAR-746, outcome: applies}]}
  - {set: {origin: KP, dest: JP}, expect: [{instrument: US-EAR-746, outcome: out_of_scope}]}
  - {set: {origin: null, dest: JP, transfer: api}, expect: [{instrument: US-EAR-746, outcome: out_of_scope}]}
  - {set: {transfer: null}, expect: [{instrument: US-EAR-746, outcome: applies}]}

- id: services
  date: 2026-12-26
  facts: {origin: US, dest: IR, transfer: api}
  expect: [{instrument: US-OFAC-EMBARGO, outcome: applies}]
  variants:
  - {set: {dest: SY}, expect: [{instrument: US-OFAC-EMBARGO, outcome: out_of_scope}]}
  - {set: {dest: null}, expect: [{instrument: US-OFAC-EMBARGO, outcome: out_of_scope}]}
  - {set: {origin: JP}, expect: [{instrument: US-OFAC-EMBARGO, outcome: out_of_scope}]}
  - {set: {origin: null}, expect: [{instrument: US-OFAC-EMBARGO, outcome: out_of_scope}]}
  - {set: {origin: JP, us_person: true}, expect: [{instrument: US-OFAC-EMBARGO, outcome: applies}]}
  - {set: {origin: JP, us_developer: true}, expect: [{instrument: US-OFAC-EMBARGO, outcome: applies}]}
  - {set: {transfer: none}, expect: [{instrument: US-OFAC-EMBARGO, outcome: out_of_scope}]}
  - {set: {transfer: null}, expect: [{instrument: US-OFAC-EMBARGO, outcome: applies}]}

- id: crimea
  date: 2026-12-26
  facts: {subject_to_ear: true, origin: JP, dest: UA, occupied_region: true, transfer: weights}
  expect: [{instrument: US-EAR-746.6, outcome: applies}]
  variants:
  - {set: {occupied_region: null}, expect: [{instrument: US-EAR-746.6, outcome: out_of_scope}]}
  - {set: {dest: PL}, expect: [{instrument: US-EAR-746.6, outcome: out_of_scope}]}
  - {set: {dest: null}, expect: [{instrument: US-EAR-746.6, outcome: out_of_scope}]}
  - {set: {subject_to_ear: false}, expect: [{instrument: US-EAR-746.6, outcome: out_of_scope}]}
  - {set: {subject_to_ear: false, origin: US}, expect: [{instrument: US-EAR-746.6, outcome: applies}]}
  - {set: {subject_to_ear: false, origin: null}, expect: [{instrument: US-EAR-746.6, outcome: out_of_scope}]}
  - {set: {transfer: none}, expect: [{instrument: US-EAR-746.6, outcome: out_of_scope}]}
  - {set: {transfer: null}, expect: [{instrument: US-EAR-746.6, outcome: applies}]}

- id: russia
  date: 2026-12-26
  facts: {subject_to_ear: true, origin: JP, dest: RU, transfer: hardware}
  expect: [{instrument: US-EAR-746.8, outcome: applies}]
  variants:
  - {set: {transfer: weights}, expect: [{instrument: US-EAR-746.8, outcome: needs_review}]}
  - {set: {transfer: null}, expect: [{instrument: US-EAR-746.8, outcome: needs_review}]}
  - {set: {transfer: none}, expect: [{instrument: US-EAR-746.8, outcome: out_of_scope}]}
  - {set: {dest: KZ}, expect: [{instrument: US-EAR-746.8, outcome: out_of_scope}]}
  - {set: {dest: null}, expect: [{instrument: US-EAR-746.8, outcome: out_of_scope}]}
  - {set: {subject_to_ear: false}, expect: [{instrument: US-EAR-746.8, outcome: out_of_scope}]}
  - {set: {subject_to_ear: false, origin: US, dest: BY}, expect: [{instrument: US-EAR-746.8, outcome: applies}]}
  - {set: {subject_to_ear: false, origin: null}, expect: [{instrument: US-EAR-746.8, outcome: out_of_scope}]}

- id: whoever-sends
  date: 2026-12-26
  facts: {origin: DE, dest: IR, transfer: api}
  expect: [{instrument: ANY-SANCTIONED-COUNTRY, outcome: needs_review}]
  variants:
  - {set: {dest: TR}, expect: [{instrument: ANY-SANCTIONED-COUNTRY, outcome: out_of_scope}]}
  - {set: {dest: null}, expect: [{instrument: ANY-SANCTIONED-COUNTRY, outcome: out_of_scope}]}
  - {set: {origin: KP, dest: JP}, expect: [{instrument: ANY-SANCTIONED-COUNTRY, outcome: needs_review}]}
  - {set: {origin: null, dest: JP}, expect: [{instrument: ANY-SANCTIONED-COUNTRY, outcome: out_of_scope}]}
  - {set: {dest: TR, recipient_hq: IR}, expect: [{instrument: ANY-SANCTIONED-COUNTRY, outcome: needs_review}]}
  - {set: {transfer: none}, expect: [{instrument: ANY-SANCTIONED-COUNTRY, outcome: needs_review}]}
  - {set: {transfer: null}, expect: [{instrument: ANY-SANCTIONED-COUNTRY, outcome: needs_review}]}

- id: whoever-receives
  date: 2026-12-26
  facts: {end_use: wmd, transfer: api}
  expect: [{instrument: ANY-RESTRICTED-USE, outcome: needs_review}]
  variants:
  - {set: {end_use: civil}, expect: [{instrument: ANY-RESTRICTED-USE, outcome: out_of_scope}]}
  - {set: {end_use: null}, expect: [{instrument: ANY-RESTRICTED-USE, outcome: out_of_scope}]}
  - {set: {end_use: null, recipient_listed: true}, expect: [{instrument: ANY-RESTRICTED-USE, outcome: needs_review}]}
  - {set: {transfer: none}, expect: [{instrument: ANY-RESTRICTED-USE, outcome: needs_review}]}
  - {set: {transfer: null}, expect: [{instrument: ANY-RESTRICTED-USE, outcome: needs_review}]}

- id: weapons
  date: 2026-12-26
  facts: {subject_to_ear: true, end_use: wmd, transfer: weights}
  expect: [{instrument: US-EAR-744.2-4, outcome: applies}]
  variants:
  - {set: {end_use: civil}, expect: [{instrument: US-EAR-744.2-4, outcome: out_of_scope}]}
  - {set: {end_use: null}, expect: [{instrument: US-EAR-744.2-4, outcome: out_of_scope}]}
  - {set: {subject_to_ear: false}, expect: [{instrument: US-EAR-744.2-4, outcome: out_of_scope}]}
  - {set: {transfer: none}, expect: [{instrument: US-EAR-744.2-4, outcome: out_of_scope}]}
  - {set: {transfer: null}, expect: [{instrument: US-EAR-744.2-4, outcome: applies}]}

- id: military
  date: 2026-12-26
  facts: {subject_to_ear: true, end_use: military, dest: RU, transfer: weights}
  expect: [{instrument: US-EAR-744.21, outcome: applies}]
  variants:
  - {set: {dest: CN}, expect: [{instrument: US-EAR-744.21, outcome: needs_review}]}
  - {set: {dest: JP}, expect: [{instrument: US-EAR-744.21, outcome: out_of_scope}]}
  - {set: {dest: JP, recipient_hq: CN}, expect: [{instrument: US-EAR-744.21, outcome: needs_review}]}
  - {set: {end_use: civil}, expect: [{instrument: US-EAR-744.21, outcome: out_of_scope}]}
  - {set: {end_use: null}, expect: [{instrument: US-EAR-744.21, outcome: out_of_scope}]}
  - {set: {subject_to_ear: false}, expect: [{instrument: US-EAR-744.21, outcome: out_of_scope}]}
  - {set: {transfer: none}, expect: [{instrument: US-EAR-744.21, outcome: out_of_scope}]}
  - {set: {transfer: null}, expect: [{instrument: US-EAR-744.21, outcome: applies}]}

- id: entity-list
  date: 2026-12-26
  facts: {subject_to_ear: true, recipient_listed: true, transfer: weights}
  expect: [{instrument: US-EAR-744.16, outcome: applies}]
  variants:
  - {set: {recipient_listed: false}, expect: [{instrument: US-EAR-744.16, outcome: out_of_scope}]}
  - {set: {recipient_listed: null}, expect: [{instrument: US-EAR-744.16, outcome: out_of_scope}]}
  - {set: {subject_to_ear: false}, expect: [{instrument: US-EAR-744.16, outcome: out_of_scope}]}
  - {set: {transfer: none}, expect: [{instrument: US-EAR-744.16, outcome: out_of_scope}]}
  - {set: {transfer: null}, expect: [{instrument: US-EAR-744.16, outcome: applies}]}

- id: what-restricted-customers-get
  date: 2026-12-28
  facts: {subject_to_ear: true, transfer: api, origin: JP, dest: JP, recipient_hq: CN, site_tpp: 40000000, serves_d5: false}
  expect: [{instrument: US-EAR-744.24-SERVICE, outcome: below_threshold}]
  variants:
  - {set: {serves_d5: true}, expect: [{instrument: US-EAR-744.24-SERVICE, outcome: needs_review}]}
  - {set: {serves_d5: null}, expect: [{instrument: US-EAR-744.24-SERVICE, outcome: needs_review}]}
  - {set: {operator_hq: CN}, expect: [{instrument: US-EAR-744.24-SERVICE, outcome: needs_review}]}
  - {set: {owner_refused: true}, expect: [{instrument: US-EAR-744.24-SERVICE, outcome: needs_review}]}
  - {set: {serves_d5: true, api_counts: false}, expect: [{instrument: US-EAR-744.24-SERVICE, outcome: excluded}]}
  - {set: {serves_d5: true, api_counts: true}, expect: [{instrument: US-EAR-744.24-SERVICE, outcome: needs_review}]}
  - {set: {d5_main_user: true}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: needs_review}]}
  - {set: {d5_main_user: true, api_counts: false}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: excluded}]}
  - {set: {d5_main_user: true, api_counts: false, transfer: hardware, dest: KR, item: gpu, tops: 4800, bits: 1}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: applies}]}

- id: main-user
  date: 2026-11-19
  facts: {subject_to_ear: true, transfer: hardware, origin: US, dest: KR, item: gpu, datacenter: true, tops: 4800, bits: 1, die_mm2: 4000, site_tpp: 12000000, serves_d5: true}
  expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: applies}]
  variants:
  - {date: 2026-11-18, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: not_in_force}]}
  - {set: {site_tpp: 12000001}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: out_of_scope}]}
  - {set: {site_tpp: null}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: applies}]}
  - {set: {site_tpp: 12000001, d5_main_user: true}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: applies}]}
  - {set: {serves_d5: false}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: out_of_scope}]}
  - {set: {serves_d5: null}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: out_of_scope}]}
  - {set: {dest: US}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: out_of_scope}]}
  - {set: {dest: null}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: applies}]}
  - {set: {subject_to_ear: false}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: out_of_scope}]}
  - {set: {item: cpu}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: out_of_scope}]}
  - {set: {transfer: weights}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: out_of_scope}]}
  - {set: {tops: 4799}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: out_of_scope}]}
  - {set: {tops: 1600, die_mm2: 500}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: applies}]}
  - {set: {tops: 1600, die_mm2: 501}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: out_of_scope}]}
  - {set: {tops: 1599, die_mm2: 100}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: out_of_scope}]}
  - {set: {tops: 2400, die_mm2: 1500}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: applies}]}
  - {set: {tops: 2400, die_mm2: 1501}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: out_of_scope}]}
  - {set: {tops: 2399, die_mm2: 1000}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: out_of_scope}]}
  - {set: {tops: 2400, die_mm2: 100, datacenter: false}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: out_of_scope}]}
  - {set: {transfer: api}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: out_of_scope}]}
  - {set: {transfer: api, origin: JP, subject_to_ear: false}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: needs_review}]}
  - {set: {transfer: api, origin: null}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: needs_review}]}
  - {set: {transfer: api, origin: JP, us_chips: false}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: out_of_scope}]}
  - {set: {origin: JP, item: cpu}, expect: [{instrument: US-EAR-744.23-MAIN-USER, outcome: out_of_scope}]}

- id: open-model-large-site
  date: 2026-12-26
  facts: {subject_to_ear: false, transfer: api, origin: JP, dest: HK, recipient_hq: HK, site_tpp: 12000001}
  expect: [{instrument: US-EAR-744.24-SERVICE, outcome: needs_review}]
  variants:
  - {set: {site_tpp: null}, expect: [{instrument: US-EAR-744.24-SERVICE, outcome: out_of_scope}]}
  - {set: {site_tpp: 0}, expect: [{instrument: US-EAR-744.24-SERVICE, outcome: out_of_scope}]}
  - {set: {site_tpp: 1}, expect: [{instrument: US-EAR-744.24-SERVICE, outcome: below_threshold}]}
  - {set: {us_chips: false}, expect: [{instrument: US-EAR-744.24-SERVICE, outcome: out_of_scope}]}
  - {set: {recipient_hq: JP}, expect: [{instrument: US-EAR-744.24-SERVICE, outcome: out_of_scope}]}
  - {set: {recipient_hq: JP, serves_d5: true}, expect: [{instrument: US-EAR-744.24-SERVICE, outcome: needs_review}]}
  - {set: {recipient_hq: JP, owner_refused: true}, expect: [{instrument: US-EAR-744.24-SERVICE, outcome: needs_review}]}
  - {set: {recipient_hq: KY, recipient_controlled_d5: true}, expect: [{instrument: US-EAR-744.24-SERVICE, outcome: needs_review}]}

- id: de-minimis
  date: 2026-12-26
  facts: {subject_to_ear: false, transfer: hardware, dest: JP, item: server, datacenter: true, tops: 4800, bits: 1, site_tpp: 12000001, serves_d5: true}
  expect: [{instrument: US-EAR-744.24, outcome: needs_review}]
  variants:
  - {set: {us_chips: false}, expect: [{instrument: US-EAR-744.24, outcome: out_of_scope}]}
  - {set: {site_tpp: null}, expect: [{instrument: US-EAR-744.24, outcome: out_of_scope}]}
  - {set: {site_tpp: 12000000}, expect: [{instrument: US-EAR-744.24, outcome: out_of_scope}]}
  - {set: {serves_d5: false}, expect: [{instrument: US-EAR-744.24, outcome: out_of_scope}]}
  - {set: {serves_d5: null}, expect: [{instrument: US-EAR-744.24, outcome: out_of_scope}]}
  - {set: {serves_d5: false, owner_refused: true}, expect: [{instrument: US-EAR-744.24, outcome: needs_review}]}
  - {set: {serves_d5: false, recipient_hq: CN}, expect: [{instrument: US-EAR-744.24, outcome: needs_review}]}
  - {set: {serves_d5: false, recipient_controlled_d5: true}, expect: [{instrument: US-EAR-744.24, outcome: needs_review}]}

- id: records
  date: 2026-12-26
  facts: {subject_to_ear: true, transfer: weights, dest: JP}
  expect: [{instrument: US-EAR-762.6, outcome: applies}]
  variants:
  - {set: {subject_to_ear: null}, expect: [{instrument: US-EAR-762.6, outcome: out_of_scope}]}
  - {set: {transfer: api}, expect: [{instrument: US-EAR-762.6, outcome: out_of_scope}]}
  - {set: {transfer: null}, expect: [{instrument: US-EAR-762.6, outcome: out_of_scope}]}
  - {set: {dest: US}, expect: [{instrument: US-EAR-762.6, outcome: out_of_scope}]}
  - {set: {dest: null}, expect: [{instrument: US-EAR-762.6, outcome: out_of_scope}]}

- id: japan-north-korea
  date: 2026-12-26
  facts: {origin: JP, dest: KP, transfer: hardware}
  expect: [{instrument: JP-FEFTA-NORTH-KOREA, outcome: applies}]
  variants:
  - {set: {origin: KR}, expect: [{instrument: JP-FEFTA-NORTH-KOREA, outcome: out_of_scope}]}
  - {set: {origin: null}, expect: [{instrument: JP-FEFTA-NORTH-KOREA, outcome: out_of_scope}]}
  - {set: {dest: KR}, expect: [{instrument: JP-FEFTA-NORTH-KOREA, outcome: out_of_scope}]}
  - {set: {dest: null}, expect: [{instrument: JP-FEFTA-NORTH-KOREA, outcome: out_of_scope}]}
  - {set: {transfer: none}, expect: [{instrument: JP-FEFTA-NORTH-KOREA, outcome: out_of_scope}]}
  - {set: {transfer: null}, expect: [{instrument: JP-FEFTA-NORTH-KOREA, outcome: applies}]}

- id: japan-russia
  date: 2022-03-18
  facts: {origin: JP, dest: RU, transfer: hardware}
  expect: [{instrument: JP-FEFTA-RUSSIA, outcome: applies}]
  variants:
  - {date: 2022-03-17, expect: [{instrument: JP-FEFTA-RUSSIA, outcome: not_in_force}]}
  - {set: {transfer: api}, expect: [{instrument: JP-FEFTA-RUSSIA, outcome: needs_review}]}
  - {set: {transfer: null}, expect: [{instrument: JP-FEFTA-RUSSIA, outcome: needs_review}]}
  - {set: {transfer: none}, expect: [{instrument: JP-FEFTA-RUSSIA, outcome: out_of_scope}]}
  - {set: {origin: KR}, expect: [{instrument: JP-FEFTA-RUSSIA, outcome: out_of_scope}]}
  - {set: {origin: null}, expect: [{instrument: JP-FEFTA-RUSSIA, outcome: out_of_scope}]}
  - {set: {dest: KR}, expect: [{instrument: JP-FEFTA-RUSSIA, outcome: out_of_scope}]}
  - {set: {dest: null}, expect: [{instrument: JP-FEFTA-RUSSIA, outcome: out_of_scope}]}

- id: inside-japan-list
  date: 2026-12-26
  facts: {origin: JP, dest: JP, transfer: weights, fefta_listed: true}
  expect: [{instrument: JP-FEFTA-LIST, outcome: out_of_scope}]
  variants:
  - {set: {jp_nonresident: true}, expect: [{instrument: JP-FEFTA-LIST, outcome: applies}]}
  - {set: {dest: null}, expect: [{instrument: JP-FEFTA-LIST, outcome: applies}]}

- id: inside-japan-catch-all
  date: 2026-12-26
  facts: {origin: JP, dest: JP, transfer: weights, end_use: wmd}
  expect: [{instrument: JP-FEFTA-CATCHALL, outcome: out_of_scope}]
  variants:
  - {set: {jp_nonresident: true}, expect: [{instrument: JP-FEFTA-CATCHALL, outcome: applies}]}
  - {set: {dest: null}, expect: [{instrument: JP-FEFTA-CATCHALL, outcome: applies}]}

- id: inside-japan-inform
  date: 2026-12-26
  facts: {origin: JP, dest: JP, transfer: api}
  expect: [{instrument: JP-FEFTA-INFORM, outcome: out_of_scope}]
  variants:
  - {set: {jp_nonresident: true}, expect: [{instrument: JP-FEFTA-INFORM, outcome: needs_fact}]}
  - {set: {meti_inform: true}, expect: [{instrument: JP-FEFTA-INFORM, outcome: applies}]}
  - {set: {dest: null}, expect: [{instrument: JP-FEFTA-INFORM, outcome: needs_fact}]}

- id: inside-sg
  date: 2026-12-26
  facts: {origin: SG, dest: SG, transfer: api}
  expect: [{instrument: SG-NO-NUMBER, outcome: out_of_scope}]
  variants:
  - {set: {dest: null}, expect: [{instrument: SG-NO-NUMBER, outcome: needs_review}]}

- id: inside-au
  date: 2026-12-26
  facts: {origin: AU, dest: AU, transfer: api}
  expect: [{instrument: AU-NO-NUMBER, outcome: out_of_scope}]
  variants:
  - {set: {dest: null}, expect: [{instrument: AU-NO-NUMBER, outcome: needs_review}]}

- id: inside-gb
  date: 2026-12-26
  facts: {origin: GB, dest: GB, transfer: api}
  expect: [{instrument: GB-NO-NUMBER, outcome: out_of_scope}]
  variants:
  - {set: {dest: null}, expect: [{instrument: GB-NO-NUMBER, outcome: needs_review}]}

- id: inside-cn
  date: 2026-12-26
  facts: {origin: CN, dest: CN, transfer: api}
  expect: [{instrument: CN-TECH-CATALOGUE, outcome: out_of_scope}]
  variants:
  - {set: {dest: null, transfer: weights}, expect: [{instrument: CN-TECH-CATALOGUE, outcome: needs_review}]}

- id: china-registration
  date: 2026-10-16
  facts: {origin: CN, dest: SG, transfer: weights, weights: closed, flop: 1.0e26}
  expect: [{instrument: CN-2026-48, outcome: applies}]
  variants:
  - {date: 2026-10-15, expect: [{instrument: CN-2026-48, outcome: not_in_force}]}
  - {set: {flop: 99999999999999999999999999}, expect: [{instrument: CN-2026-48, outcome: below_threshold}]}
  - {set: {flop: 1, parameters: 2000000000000}, expect: [{instrument: CN-2026-48, outcome: applies}]}
  - {set: {flop: 1, parameters: 1999999999999}, expect: [{instrument: CN-2026-48, outcome: below_threshold}]}
  - {set: {flop: 1, cn_top_ten: true}, expect: [{instrument: CN-2026-48, outcome: applies}]}
  - {set: {weights: open}, expect: [{instrument: CN-2026-48, outcome: excluded}]}
  - {set: {transfer: api}, expect: [{instrument: CN-2026-48, outcome: out_of_scope}]}
  - {set: {dest: CN}, expect: [{instrument: CN-2026-48, outcome: out_of_scope}]}
  - {set: {dest: null}, expect: [{instrument: CN-2026-48, outcome: applies}]}
  - {set: {origin: SG}, expect: [{instrument: CN-2026-48, outcome: out_of_scope}]}
  - {set: {origin: null}, expect: [{instrument: CN-2026-48, outcome: out_of_scope}]}

- id: keeping-data-in-japan
  date: 2026-12-26
  facts: {data_jp_personal: true}
  expect: [{instrument: JP-APPI-HANDLING, outcome: applies}]
  variants:
  - {set: {data_jp_personal: false}, expect: [{instrument: JP-APPI-HANDLING, outcome: out_of_scope}]}
  - {set: {data_jp_personal: null}, expect: [{instrument: JP-APPI-HANDLING, outcome: out_of_scope}]}

- id: records-of-data-given-abroad
  date: 2026-12-26
  facts: {data_jp_personal: true, foreign_third_party: true}
  expect: [{instrument: JP-APPI-29, outcome: applies}]
  variants:
  - {set: {data_jp_personal: null}, expect: [{instrument: JP-APPI-29, outcome: out_of_scope}]}
  - {set: {foreign_third_party: null}, expect: [{instrument: JP-APPI-29, outcome: out_of_scope}]}

- id: data-of-people-in-the-us
  date: 2026-12-26
  facts: {transfer: api, data_us_personal: true}
  expect: [{instrument: US-PERSONAL-DATA, outcome: applies}, {instrument: US-BULK-DATA, outcome: out_of_scope}]
  variants:
  - {set: {transfer: weights}, expect: [{instrument: US-PERSONAL-DATA, outcome: out_of_scope}, {instrument: US-BULK-DATA, outcome: out_of_scope}]}
  - {set: {transfer: null}, expect: [{instrument: US-PERSONAL-DATA, outcome: out_of_scope}, {instrument: US-BULK-DATA, outcome: out_of_scope}]}
  - {set: {data_us_personal: null}, expect: [{instrument: US-PERSONAL-DATA, outcome: out_of_scope}, {instrument: US-BULK-DATA, outcome: out_of_scope}]}
  - {set: {origin: HK}, expect: [{instrument: US-PERSONAL-DATA, outcome: applies}, {instrument: US-BULK-DATA, outcome: needs_review}]}
  - {set: {dest: CN}, expect: [{instrument: US-PERSONAL-DATA, outcome: applies}, {instrument: US-BULK-DATA, outcome: needs_review}]}
  - {set: {recipient_hq: CN}, expect: [{instrument: US-PERSONAL-DATA, outcome: applies}, {instrument: US-BULK-DATA, outcome: needs_review}]}
