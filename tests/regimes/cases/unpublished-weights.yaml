cases:
- id: closed-weights-to-china
  date: 2026-12-28
  facts: {transfer: weights, origin: JP, dest: CN, weights: closed, us_developer: false, subject_to_ear: false}
  expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: needs_review}]
  variants:
  - {set: {dest: MO}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: needs_review}]}
  - {set: {weights: null}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: needs_review}]}
  - {set: {origin: null}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: needs_review}]}
  - {set: {weights: open}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: excluded}]}
  - {set: {dest: SG}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: out_of_scope}]}
  - {set: {dest: null}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: out_of_scope}]}
  - {set: {transfer: api}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: out_of_scope}]}
  - {set: {transfer: null}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: out_of_scope}]}
  - {set: {origin: CN}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: out_of_scope}]}
  - {set: {origin: CN, us_developer: null, subject_to_ear: null}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: out_of_scope}]}
  - {set: {origin: CN, us_developer: true}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: needs_review}]}
  - {set: {origin: CN, subject_to_ear: true}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: needs_review}]}
  - {set: {dest: RU}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: needs_review}]}
  - {set: {dest: BY}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: needs_review}]}
  - {set: {dest: IR}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: needs_review}]}
  - {set: {dest: KP}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: needs_review}]}
  - {set: {dest: VE}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: needs_review}]}
  - {set: {dest: KR}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: out_of_scope}]}
  - {set: {dest: TW}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: out_of_scope}]}
  - {set: {dest: DE}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: out_of_scope}]}
  - {set: {dest: AE}, expect: [{instrument: ANY-UNPUBLISHED-WEIGHTS, outcome: out_of_scope}]}
