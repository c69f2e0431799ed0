# The buyer approves an invoice, and a credit note with the same number.
steps:
  - as: seller
    load: invoice
    rows:
      - &invoice
        seller: Supplier
        kind: invoice
        number: R-1
        buyer: Buyer
        issued: 2026-03-02
        currency: EUR
        lines: [{item: Pallet, amount: 100}]
        line_total: 100
        net: 100
        gross: 100
        payable: 100
      - {<<: *invoice, kind: credit-note}
  - {as: buyer, step: invoice, to: approved}
  - {record: invoice Supplier/invoice/R-1, state: approved, visible_to: [Supplier, Buyer]}
  - {record: invoice Supplier/credit-note/R-1, state: approved}

  # A till works from gross prices, so its total differs from its line by a cent.
  - as: seller
    load: invoice
    rows: [{<<: *invoice, number: R-2, extended: true, line_total: 100.01, net: 100.01, gross: 100.01, payable: 100.01}]

  # A statement completes the booking of a report, but a report takes no text from it.
  - as: buyer
    load: bank-entry
    rows: [{account: NL02, currency: EUR, booked: 2026-03-02, booking: B1, amount: "-100", holder: Buyer}]
  - {as: buyer, set: bank-entry NL02/EUR/2026-03-02/B1, fields: {payments: [{creditor: Supplier, remittance: R-1}]}}
  - {as: buyer, set: bank-entry NL02/EUR/2026-03-02/B1, fields: {payments: [{creditor: Supplier}]}, refused: fuller texts}
