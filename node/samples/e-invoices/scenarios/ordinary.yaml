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
