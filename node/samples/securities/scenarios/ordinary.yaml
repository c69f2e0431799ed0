# Two firms report two trades. One matches, and they agree on the price of the other. The depository settles both.
steps:
  - {as: registrar, load: issue, file: issues.csv}
  - {as: northwind, load: deposit, file: deposits.csv}
  - as: baltic
    load: trade
    rows:
      - &trade
        reference: T-1
        date: 2000-02-01
        isin: US0231351067
        seller: Baltic
        buyer: Fjord
        quantity: 100
        price: 68.87
        total: 6887.00
      - {<<: *trade, reference: T-2}
  - {as: fjord, load: trade, rows: [*trade]}
  - {record: trade T-1/Baltic/Fjord, state: matched, visible_to: [Baltic, Fjord, Depository, Regulator]}

  - {as: fjord, load: trade, rows: [{<<: *trade, reference: T-2, price: 68.78, total: 6878.00}], waits_for: Baltic}
  - {as: baltic, sign: last}
  - {record: trade T-2/Baltic/Fjord, state: matched, fields: {price: 68.78}}

  - {as: registrar, step: trade, to: settled}
  - {book: shares, account: Fjord, asset: US0231351067, balance: 250200}
  - {book: cash, account: Baltic, asset: USD, balance: 75013765.00}
