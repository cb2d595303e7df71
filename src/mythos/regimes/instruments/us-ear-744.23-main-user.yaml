id: US-EAR-744.23-MAIN-USER
title: {en: "A data centre whose main user is of D:5 or Macau, at any size", ja: "主たる利用者がD:5・マカオの企業であるデータセンター(規模を問わない)"}
jurisdiction: US
kind: law
effect: bars
binds: exporter
cite: "15 CFR 744.23(a)(3)(i)(A); 91 FR 74970, preamble s. III.B"
source: https://www.federalregister.gov/d/2026-23529
checked_on: 2026-12-26
verified_to: 2026-11-19
status:
- {from: 2026-11-19, state: in_force, cite: "91 FR 74970 (19 Nov 2026, FR Doc 2026-23529)", confidence: M}
clauses:
- {kind: scope, fact: transfer, comparator: in, value: [hardware, api], reading: "chips that go to a data centre, or access to them there", cite: "15 CFR 744.23(a)(3)(i)(A)", confidence: M}
# Up to the threshold of 744.24, `serves_d5` can be true only for an owner, a main user, or training for one.
- kind: scope
  any_of:
  - {fact: d5_main_user, comparator: eq, value: true, unstated: fails}
  - all_of:
    - {fact: serves_d5, comparator: eq, value: true, unstated: fails}
    - {fact: site_tpp, comparator: le, value: 12000000, unstated: holds}
  reading: "for a company of D:5 or Macau: it buys the chips, or remotely uses over half of the compute"
  cite: "91 FR 74970, preamble s. III.B"
  confidence: M
- kind: scope
  any_of:
  - all_of:
    - {fact: transfer, comparator: eq, value: api}
    - {fact: origin, comparator: ne, value: US, unstated: holds}
    - {fact: us_chips, comparator: eq, value: true, unstated: holds}
  - all_of:
    - {fact: transfer, comparator: eq, value: hardware}
    - {fact: dest, comparator: ne, value: US, unstated: holds}
    - {fact: subject_to_ear, comparator: eq, value: true}
    - {fact: item, comparator: not_in, value: [cpu, hbm, dram, ssd]}
    - any_of:
      - {fact: total_processing_performance, comparator: ge, value: 4800}
      - all_of:
        - {fact: datacenter, comparator: eq, value: true}
        - {fact: total_processing_performance, comparator: ge, value: 1600}
        - {fact: performance_density, comparator: ge, value: 3.2}
      - all_of:
        - {fact: datacenter, comparator: eq, value: true}
        - {fact: total_processing_performance, comparator: ge, value: 2400}
        - {fact: performance_density, comparator: ge, value: 1.6}
  reading: "advanced chips subject to the EAR, in a data centre outside the United States"
  cite: "15 CFR 744.23(a)(3)(i)(A); 3A090.a, .b and Note 2"
  confidence: M
- kind: exclusion
  all_of:
  - {fact: transfer, comparator: eq, value: api}
  - {fact: api_counts, comparator: eq, value: false, unstated: fails}
  reading: "the operator's counsel has decided the open point: answers by API are no use of the site's computing"
  cite: "91 FR 74970, preamble s. III.B"
  confidence: M
- {kind: review, fact: transfer, comparator: eq, value: api, reading: "the licence attaches to the chips; whether answers by API make a customer their main user is not defined", cite: "91 FR 74970, preamble s. III.B", confidence: M}
obligations:
- {en: "licence before the chips go there; the threshold of 12,000,000 TPP does not apply", ja: "出荷前に許可が必要。1,200万TPPの閾値は適用されない"}
facts:
  d5_main_user: {type: boolean, en: "One company of D:5 or Macau uses over half of the data centre's compute", ja: "D:5・マカオの一企業がデータセンターの計算能力の過半を利用"}
opened:
- "a reader's account of the preamble, which cites its section III.B"
- "a third party's register of export controls as of 18 November 2026"
unverified:
- "the preamble itself"
- "BIS reads this into a rule of November 2023, so earlier days may be affected too"
