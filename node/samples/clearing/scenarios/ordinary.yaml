# A month of charges is billed, approved, settled and closed.
steps:
  - {as: centre, load: notice, file: limits.csv}
  - {as: alder, load: charge, file: alder.csv}
  - {as: birch, load: charge, file: birch.csv}
  - {as: cedar, load: charge, file: cedar.csv}
  - {record: charge B-2, state: billed, fields: {amount: -250.50}, visible_to: [Centre, Alder, Birch]}

  - {as: alder, step: charge, to: approved, where: {debtor: Alder}}
  - {as: birch, step: charge, to: approved, where: {debtor: Birch}}
  - {as: cedar, step: charge, to: approved, where: {debtor: Cedar}}
  - {book: clearing, account: Alder, asset: EUR, balance: 0, available: 5000}

  # Three charges of 20,000 exceed all limits, but they form a ring.
  - {as: centre, step: charge, to: settled}
  - {book: clearing, account: Alder, asset: EUR, balance: -749.50, available: 4250.50}
  - {book: clearing, account: Birch, asset: EUR, balance: 449.50}
  - {book: clearing, account: Cedar, asset: EUR, balance: 300}

  # C-2 belongs to December.
  - {as: centre, close: clearing, through: 2025-11-30}
  - {book: clearing, account: Birch, asset: EUR, value_date: 2025-11-30, balance: 749.50}
