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

  # They undo the settlement.
  - {as: [baltic, fjord], cancel: trade T-1/Baltic/Fjord, waits_for: submitter of Depository}

  # The buyer invents a purchase, reports it as settled, and has the depository settle it unmatched.
  - {as: fjord, load: trade, rows: [{<<: *trade, reference: T-2, status: settled}], refused: reported}
  - {as: fjord, load: trade, rows: [{<<: *trade, reference: T-2, total: 1}], refused: quantity times price}
  - {as: fjord, load: trade, rows: [{<<: *trade, reference: T-2}]}
  - {as: [registrar, fjord], step: trade T-2/Baltic/Fjord, to: settled, refused: reported}

  # The depository matches for the seller, cancels a report, takes issued shares back, and credits itself.
  - {as: registrar, step: trade T-2/Baltic/Fjord, to: matched, waits_for: submitter of Baltic}
  - {as: registrar, cancel: trade T-2/Baltic/Fjord, waits_for: submitter of Fjord}
  - {as: registrar, set: issue I-1, fields: {quantity: 50}, waits_for: submitter of Baltic}
  - {as: registrar, load: deposit, rows: [{number: D-2, account: Depository, amount: 90}], waits_for: admin of Northwind}

  # The bank issues shares, and a firm raises its own issue.
  - {as: northwind, load: issue, rows: [{number: I-2, isin: X, account: Northwind, quantity: 9}], waits_for: admin of Depository}
  - {as: baltic, set: issue I-1, fields: {quantity: 900}, waits_for: admin of Depository}

  # Another firm takes a reference of these two, and the regulator changes what it may only read.
  - {as: harbour, load: trade, rows: [{<<: *trade, reference: T-3}], refused: only a party can create it}
  - {as: regulator, cancel: trade T-2/Baltic/Fjord, refused: would not hold}
  - {record: trade T-1/Baltic/Fjord, state: settled, visible_to: [Baltic, Fjord, Depository, Regulator]}
  - {book: shares, account: Baltic, asset: X, balance: 89}
