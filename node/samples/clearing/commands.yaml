# Each item has a user, a label, and arguments for minidlt. Three charges of 20,000 form a ring, and exceed all limits.
run:
  - [centre, gives credit, submit limits.csv --type notice]
  - [alder, bills Cedar, submit alder.csv --type charge]
  - [birch, bills Alder, submit birch.csv --type charge]
  - [cedar, bills Birch, submit cedar.csv --type charge]
  - [alder, approves, record step charge approved --where debtor:eq:Alder --consent]
  - [birch, approves, record step charge approved --where debtor:eq:Birch --consent]
  - [cedar, approves, record step charge approved --where debtor:eq:Cedar --consent]
  - [centre, settles, record step charge settled]
suggest:
  - [centre, who owes what, balance list clearing]
  - [alder, a statement, balance history clearing --account Alder --asset EUR]
  - [centre, closing November, book close clearing --through 2025-11-30]
  - [centre, its balances, balance list clearing --value-date 2025-11-30]
