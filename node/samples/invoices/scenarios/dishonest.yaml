# An invoice is financed once, and only while its buyer owes it.
steps:
  - as: buyer
    load: order
    rows:
      - &order
        <<: &goods {supplier: Supplier, currency: JPY, total: 777, lines: [{item: Bolt, quantity: 1, price: 777}]}
        number: PO-1
        buyer: Buyer
        ordered: 2025-01-01
  - as: seller
    load: invoice
    rows:
      - &invoice {<<: *goods, number: INV-1, buyer: Buyer, order: PO-1@Buyer, issued: 2025-01-01, due: 2025-02-01}
      - {<<: *invoice, number: INV-2}
  - {as: buyer, step: invoice, to: approved}

  # The supplier invents orders, and approves an invoice to itself.
  - {as: seller, load: order, rows: [{<<: *order, number: PO-2, buyer: Supplier}], refused: cannot be the supplier}
  - {as: seller, load: order, rows: [{<<: *order, number: PO-2, buyer: Supplier/shop}], refused: does not match}
  - {as: seller, load: order, rows: [{<<: *order, number: PO-2}], waits_for: submitter of Buyer}
  - {as: seller, load: invoice, rows: [{<<: *invoice, number: INV-3, buyer: Supplier}]}
  - {as: seller, step: invoice INV-3, to: approved, refused: those of the order}

  # It lies to a bank about an invoice.
  - as: seller
    load: financing
    rows:
      - &offer {number: F-1, supplier: Supplier, bank: NorthBank, invoice: INV-1@Supplier, buyer: Buyer, advance: 500}
      - {<<: *offer, number: F-2, bank: SouthBank}
      - {<<: *offer, number: F-3, invoice: INV-2@Supplier}
  - {as: seller, load: financing, rows: [{<<: *offer, number: F-4, currency: EUR}], refused: those of the invoice}
  - {as: seller, load: financing, rows: [{<<: *offer, number: F-4, buyer: Registry}], refused: those of the invoice}
  - {as: seller, load: financing, rows: [{<<: *offer, number: F-4, advance: 778}], refused: cover the advance}

  # It has offered INV-2, which is now paid, and INV-1 to both banks.
  - {as: buyer, step: invoice INV-2, to: paid, fields: {paid: 777, paid_on: 2025-01-02}}
  - {as: north, step: financing F-3, to: accepted, refused: approved and unpaid}
  - {as: north, step: financing F-1, to: accepted}
  - {as: south, step: financing F-2, to: accepted, refused: the keeper of its books}

  # Not even with the buyer can it take the claim back, or make it worthless.
  - {as: seller, cancel: financing F-1, waits_for: submitter of NorthBank}
  - {as: [seller, buyer], cancel: invoice INV-1, refused: Supplier has 0 of INV-1}
  - {as: [seller, buyer], set: invoice INV-1, fields: {due: 2099-01-01}, refused: nor can its due date}
  - {as: [seller, buyer], set: invoice INV-1, fields: {currency: EUR}, refused: is fixed}
  - {book: claims, account: NorthBank, asset: INV-1, balance: 1}
  - {book: claims, account: SouthBank, asset: INV-1, balance: 0}

  # The supplier accepts for a bank, raises an order, and delivers more than was ordered.
  - {as: seller, load: invoice, rows: [{<<: *invoice, number: INV-4}]}
  - {as: buyer, step: invoice INV-4, to: approved}
  - {as: seller, load: financing, rows: [{<<: *offer, number: F-5, bank: SouthBank, invoice: INV-4@Supplier}]}
  - {as: seller, step: financing F-5, to: accepted, waits_for: submitter of SouthBank}
  - {as: seller, set: order PO-1, fields: {total: 999, lines: [{item: Bolt, quantity: 1, price: 999}]}, waits_for: submitter of Buyer}
  - {as: seller, load: delivery, rows: [{number: D-1, supplier: Supplier, buyer: Buyer, order: PO-1@Buyer, value: 778}], refused: has 777}

  # The buyer pays too little, and backs out of an invoice and an order.
  - {as: buyer, step: invoice INV-4, to: paid, fields: {paid: 1, paid_on: 2025-01-02}, refused: paid in full}
  - {as: buyer, cancel: invoice INV-4, waits_for: submitter of Supplier}
  - {as: buyer, cancel: order PO-1, waits_for: submitter of Supplier}

  # A bank lowers the advance, and offers itself an invoice.
  - {as: south, set: financing F-5, fields: {advance: 1}, refused: is fixed}
  - {as: south, load: financing, rows: [{<<: *offer, number: F-6, bank: SouthBank, invoice: INV-4@Supplier}], refused: does not exist}

  # The registry holds every record, but signs for nobody.
  - {as: registrar, step: invoice INV-4, to: paid, fields: {paid: 777, paid_on: 2025-01-02}, waits_for: submitter of Buyer}
  - {as: registrar, load: financing, rows: [{<<: *offer, number: F-7, bank: Registry, invoice: INV-4@Supplier}], waits_for: submitter of Supplier}
  - {book: claims, account: Supplier, asset: INV-4, balance: 1}
