# Money and shares move only with their issuer or the depository.
steps:
  # Fjord credits itself, and the bank takes a deposit back.
  - {as: fjord, load: deposit, rows: [{number: D-0, account: Fjord, amount: 0}], refused: must be > 0}
  - {as: fjord, load: deposit, rows: [{number: D-0, account: Fjord, amount: 90}], waits_for: admin of Northwind}
  - {as: northwind, load: deposit, rows: [{number: D-1, account: Fjord, amount: 90}]}
  - {as: northwind, set: deposit D-1, fields: {amount: 1}, waits_for: submitter of Fjord}

  # Baltic trades with itself, matches its own report, and raises the price.
  - {as: registrar, load: issue, rows: [{number: I-1, isin: X, account: Baltic, quantity: 90}]}
  - as: baltic
    load: trade
    rows: [&trade {reference: T-1, date: 2025-01-02, isin: X, seller: Baltic, buyer: Fjord, quantity: 1, price: 2, total: 2}]
  - {as: baltic, load: trade, rows: [{<<: *trade, buyer: Baltic}], refused: cannot trade with itself}
  - {as: baltic, step: trade T-1/Baltic/Fjord, to: matched, waits_for: submitter of Fjord}
  - {as: fjord, load: trade, rows: [*trade]}
  - {as: baltic, set: trade T-1/Baltic/Fjord, fields: {price: 9, total: 9}, waits_for: submitter of Fjord}

  # Both firms bypass the depository.
  - {as: [baltic, fjord], step: trade T-1/Baltic/Fjord, to: settled, waits_for: submitter of Depository}
  - {as: registrar, step: trade, to: settled}
  - {as: [baltic, fjord], set: trade T-1/Baltic/Fjord, fields: {quantity: 9, total: 18}, refused: cannot be amended}
  - {book: cash, account: Fjord, asset: USD, balance: 88}
  - {book: shares, account: Fjord, asset: X, balance: 1}
