id: US-EAR-744.24-SERVICE
title: {en: "Serving D:5 or Macau from a large data centre", ja: "大規模データセンターからD:5・マカオの企業への提供"}
jurisdiction: US
kind: law
effect: bars
binds: exporter
cite: "15 CFR 744.24"
source: https://www.federalregister.gov/d/2026-23529
checked_on: 2026-12-26
verified_to: 2026-11-19
status:
- {from: 2026-11-19, state: compliance_pending, cite: "91 FR 74970 (19 Nov 2026, FR Doc 2026-23529)", confidence: M, note: "by 744.24(b)(3), only a data centre that gave such access before 19 November 2026 has until 17 February 2027; by (e), any other needs authorisation first"}
- {from: 2027-02-17, state: in_force, cite: "91 FR 74970 (19 Nov 2026, FR Doc 2026-23529)", confidence: M}
clauses:
- kind: scope
  any_of:
  - {fact: subject_to_ear, comparator: eq, value: true}
  - {fact: site_tpp, comparator: gt, value: 0, unstated: fails}
  reading: "the rule hangs on the data centre's chips, whether or not the model is subject to the EAR"
  cite: "15 CFR 744.24(a)(1), (e)"
  confidence: M
- {kind: scope, fact: us_chips, comparator: eq, value: true, unstated: holds, reading: "the chips are subject to the EAR, or contain such US chips", cite: "15 CFR 744.24(a)(1), Note 2", confidence: M}
- {kind: scope, fact: transfer, comparator: eq, value: api, reading: "remote access to the data centre's computing", cite: "15 CFR 744.24", confidence: M}
- {kind: scope, fact: origin, comparator: ne, value: US, unstated: holds, reading: "a data centre outside the United States", cite: "15 CFR 744.24", confidence: M}
- kind: scope
  any_of:
  - {fact: headquartered_in, comparator: eq, value: true, unstated: fails, with: {countries: {list: us-ear-d5-macau}}}
  # At a site that is known to be large, the headquarters has to be stated.
  - all_of:
    - {fact: site_tpp, comparator: gt, value: 12000000, unstated: fails}
    - {fact: headquartered_in, comparator: eq, value: true, with: {countries: {list: us-ear-d5-macau}}}
  - {fact: operator_hq, comparator: in, value: {list: us-ear-d5-macau}, unstated: fails}
  - {fact: recipient_controlled_d5, comparator: eq, value: true, unstated: fails}
  - {fact: serves_d5, comparator: eq, value: true, unstated: fails}
  - {fact: owner_refused, comparator: eq, value: true, unstated: fails}
  reading: "for a company headquartered in D:5 or Macau, or owned or controlled from there; a refused answer presumes it"
  cite: "15 CFR 744.24(a)(1) and Note 3"
  confidence: M
- {kind: exclusion, fact: api_counts, comparator: eq, value: false, unstated: fails, reading: "the operator's counsel has decided the open point: answers by API are no use of the site's computing", cite: "15 CFR 744.24", confidence: M}
- {kind: threshold, fact: site_tpp, comparator: gt, value: 12000000, words: "provide access to more than 12,000,000 'aggregate TPP' either at one data center or through 'linked data centers'", cite: "15 CFR 744.24(a)(1)", confidence: M}
# The threshold counts what such companies get, and not the whole site. An owner gets all of it, and nobody knows the
# share of companies that hide their owners.
- kind: threshold
  any_of:
  - {fact: serves_d5, comparator: eq, value: true, unstated: holds}
  - {fact: operator_hq, comparator: in, value: {list: us-ear-d5-macau}, unstated: fails}
  - {fact: owner_refused, comparator: eq, value: true, unstated: fails}
  reading: "such companies together are given access to more than the threshold"
  cite: "15 CFR 744.24(a)(1) and Note 3"
  confidence: M
- {kind: review, fact: transfer, comparator: eq, value: api, reading: "whether answers of a model, by API or by token, are remote access of this kind is not defined", cite: "15 CFR 744.24", confidence: M}
obligations:
- {en: "licence where such companies together get more than 12,000,000 TPP, where one uses over half of the compute, or where one has models trained there", ja: "当該企業に合計1,200万TPP超を提供する場合、当該企業が計算能力の過半を使う場合、またはそのためのモデルを学習する場合は許可が必要", due: {en: "before such access is given; a data centre that gave it before 19 November 2026 has until 17 February 2027", ja: "提供の開始前。2026年11月19日より前から提供しているデータセンターは2027年2月17日まで"}}
opened:
- "15 CFR 742.6(a)(6)(iii)(A), 743.10 and 744.24 as filed for public inspection on 16 November 2026, in a third party's copy"
unverified:
- "the text of 91 FR 74970: its sections were read in a third party's copy of the public-inspection version, its preamble only in reports"
