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
  - {as: seller, load: invoice, rows: [{<<: *invoice, number: R-2, gross: 100.01, payable: 100.01}], refused: BR-CO-15}
  - as: seller
    load: invoice
    rows: [{<<: *invoice, number: R-2, extended: true, gross: 100.02, payable: 100.02}]
    refused: BR-CO-15
  - {as: seller, set: invoice Supplier/invoice/R-1, fields: {status: approved}, waits_for: submitter of Buyer}
  - {as: seller, set: invoice Supplier/invoice/R-1, fields: {pay_to: XX00}, waits_for: submitter of Buyer}

  # The buyer changes the due date, and backs out of an approval. The seller removes a rejection.
  - {as: buyer, set: invoice Supplier/invoice/R-1, fields: {due: 2099-01-01}, waits_for: submitter of Supplier}
  - {as: buyer, step: invoice Supplier/invoice/R-1, to: approved}
  - {as: buyer, step: invoice Supplier/invoice/R-1, to: rejected, refused: approved}
  - {as: buyer, cancel: invoice Supplier/invoice/R-1, waits_for: submitter of Supplier}
  - {as: seller, load: invoice, rows: [{<<: *invoice, number: R-3}]}
  - {as: buyer, step: invoice Supplier/invoice/R-3, to: rejected, fields: {reason: Never ordered}}
  - {as: seller, cancel: invoice Supplier/invoice/R-3, waits_for: submitter of Buyer}

  # A third company bills in the seller's name.
  - {as: carrier, load: invoice, rows: [{<<: *invoice, number: R-4, pay_to: XX00}], refused: would not hold}
  - {record: invoice Supplier/invoice/R-1, state: approved, visible_to: [Supplier, Buyer]}
