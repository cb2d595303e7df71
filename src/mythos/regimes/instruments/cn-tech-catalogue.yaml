id: CN-TECH-CATALOGUE
title: {en: "Catalogue of technologies restricted from export", ja: "輸出制限技術目録"}
jurisdiction: CN
kind: law
effect: bars
cite: "Catalogue of prohibited and restricted technologies, MOFCOM and MOST announcement 2025 No. 28"
source: https://www.mondaq.com/china/mining/1658182/chinas-battery-technology-export-restrictions-cathode-lithium-gallium
checked_on: 2026-12-26
verified_to: 2026-11-18
status:
- {from: 2023-12-21, state: in_force, cite: "Catalogue of 21 Dec 2023", confidence: L}
- {from: 2025-07-15, state: in_force, cite: "announcement 2025 No. 28 (15 Jul 2025)", confidence: M, note: "three entries deleted, one added, one changed; State Council Order 837 holds beside it since 1 July 2026"}
clauses:
- {kind: scope, fact: origin, comparator: eq, value: CN, reading: "technology leaving China", cite: "the catalogue", confidence: L}
- {kind: scope, fact: dest, comparator: ne, value: CN, unstated: holds, reading: "to another country", cite: "the catalogue", confidence: L}
- {kind: scope, fact: transfer, comparator: ne, value: none, unstated: holds, reading: "an export of technology", cite: "the catalogue", confidence: L}
- {kind: review, fact: origin, comparator: eq, value: CN, reading: "the catalogue has algorithm entries; its text was not read", cite: "Catalogue of 21 Dec 2023", confidence: L}
opened:
- "a third party's register of export controls as of 18 November 2026"
unverified:
- "the catalogue's text; its revision of 16 October 2026 is a draft (see CN-2026-48)"
