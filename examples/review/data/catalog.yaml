# A made-up tea merchant, small enough to check every figure by hand.
today: 2025-07-15
people: [{id: first}]
tables:
- name: sales
  files: sales_q*.csv
  foreign_keys: [{column: region, references: targets.region}]
  columns:
  - {name: day, type: date}
  - {name: region}
  - {name: product}
  - {name: amount, type: integer, unit: EUR}
- name: targets
  file: targets.csv
  header_row: 3
  primary_key: [region]
  columns:
  - {name: region}
  - {name: target, type: integer, unit: EUR}
documents:
- {file: minutes.md, title: Minutes of the sales meeting}
