# Orders are delivered and invoiced. One invoice is paid, and another is financed.
steps:
  - {as: buyer, load: order, file: orders.csv}
  - {as: seller, load: delivery, file: deliveries.csv}
  - {book: ordered, account: Supplier, asset: PO-1, balance: 250}

  - {as: seller, load: invoice, file: invoices.csv}
  - {as: buyer, load: invoice, file: approvals.csv, amend: true}
  - {as: buyer, step: invoice INV-1, to: paid, fields: {paid: 1250.00, paid_on: 2025-03-31}}
  - {record: invoice INV-1, state: paid, fields: {total: 1250.00}}

  - {as: seller, load: financing, file: offers.csv}
  - {as: north, step: financing, to: accepted}
  - {book: claims, account: NorthBank, asset: INV-2, balance: 1}
  - {book: claims, account: Supplier, asset: INV-2, balance: 0}

  # No bank sees the invoice, and the buyer does not learn of its financing.
  - {record: invoice INV-2, visible_to: [Supplier, Buyer, Registry]}
  - {record: financing F-1, state: accepted, visible_to: [Supplier, NorthBank, Registry]}
