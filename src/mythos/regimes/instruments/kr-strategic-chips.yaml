id: KR-STRATEGIC-CHIPS
title: {en: "AI chips leaving Korea", ja: "韓国からのAI半導体の輸出"}
jurisdiction: KR
kind: law
effect: bars
cite: "Foreign Trade Act art. 19-2; MOTIR Notice No. 2026-101"
source: https://www.motir.go.kr/kor/article/ATCL0c554f816/65082/view
checked_on: 2026-12-26
verified_to: 2026-11-18
status:
- {from: 2026-09-01, state: needs_review, cite: "MOTIR Notice No. 2026-101, in force 1 Sep 2026", confidence: L, note: "AI chips are reported to be strategic items, which need a licence; the entries could not be opened"}
clauses:
- {kind: scope, fact: origin, comparator: eq, value: KR, unstated: fails, reading: "leaving the country", cite: "MOTIR Notice No. 2026-101", confidence: M}
- {kind: scope, fact: dest, comparator: ne, value: KR, unstated: holds, reading: "to another country", cite: "MOTIR Notice No. 2026-101", confidence: M}
- {kind: scope, fact: transfer, comparator: eq, value: hardware, unstated: fails, reading: "goods", cite: "MOTIR Notice No. 2026-101", confidence: M}
- {kind: scope, fact: item, comparator: not_in, value: [cpu, hbm, dram, ssd], unstated: holds, reading: "AI chips, and computers that contain them", cite: "MOTIR Notice No. 2026-101", confidence: M}
opened:
- "art. 19-2 in a third party's copy of 31 July 2026"
- "a third party's register of export controls as of 18 November 2026"
unverified:
- "the notice, with its thresholds"
