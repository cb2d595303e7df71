id: US-EAR-746
title: {en: "Embargoed countries: Cuba, Iran, North Korea, Syria", ja: "禁輸国：キューバ・イラン・北朝鮮・シリア"}
jurisdiction: US
kind: law
effect: bars
binds: exporter
embargo: true
cite: "15 CFR 746.1(a), 746.4, 746.7, 746.9"
source: https://bis.gov/node/6325
checked_on: 2026-12-26
verified_to: 2026-07-23
status:
- {from: null, state: in_force, cite: "15 CFR 746.1(a), 746.4, 746.7, 746.9", confidence: M, note: "its first day was not verified"}
clauses:
# Whatever a leg says that it moves, a grant may open weights at its end, or at the start of one that answers.
- kind: scope
  any_of:
  - {fact: dest, comparator: in, value: [CU, IR, KP], unstated: fails}
  # OFAC's embargo on services to Syria ended in 2025, so ANY-SANCTIONED-COUNTRY sends answers there to a lawyer.
  - all_of:
    - {fact: dest, comparator: eq, value: SY, unstated: fails}
    - {fact: transfer, comparator: ne, value: api, unstated: holds}
  - all_of:
    - {fact: origin, comparator: in, value: [CU, IR, KP, SY], unstated: fails}
    - {fact: transfer, comparator: eq, value: api}
  reading: "to or in a country of group E:1 or E:2; access by API is treated as an export, except from abroad to Syria"
  cite: "15 CFR 746.1(a), 746.4, 746.9(a)"
  confidence: H
- kind: scope
  any_of:
  - {fact: subject_to_ear, comparator: eq, value: true}
  - {fact: origin, comparator: eq, value: US, unstated: fails}
  reading: "an item subject to the EAR, or anything that leaves the United States"
  cite: "15 CFR 734.3, 746.1(a)"
  confidence: M
obligations:
- {en: "licence from BIS, or from OFAC for Iran; to Syria, License Exception SPP covers EAR99 items only", ja: "BIS(イランはOFAC)の許可が必要。シリア向けの許可例外SPPはEAR99品目に限る"}
opened:
- "15 CFR 746.1 as amended to 2 September 2025, and 746.9 as of 18 December 2025, in third parties' copies"
- "BIS's pages on North Korea, Iran and Syria"
- "the Commerce Country Chart's notes, in a third party's copy of the eCFR of 23 July 2026"
unverified:
- "746.2 and 746.7 were read only as 746.1 and BIS describe them"
- "licence exceptions are not applied; published weights and access by API may be outside the EAR, and are barred all the same"
