# Naming a party does not sign for it.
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

  # The buyer writes itself a credit note.
  - {as: buyer, load: invoice, rows: [{<<: *invoice, kind: credit-note}], waits_for: submitter of Supplier}

  # The seller asks for more than its lines, approves for the buyer, and changes the account.
  - {as: seller, load: invoice, rows: [{<<: *invoice, number: R-2, payable: 101}], refused: BR-CO-16}
  - {as: seller, set: invoice Supplier/invoice/R-1, fields: {status: approved}, waits_for: submitter of Buyer}
  - {as: seller, set: invoice Supplier/invoice/R-1, fields: {pay_to: XX00}, waits_for: submitter of Buyer}
