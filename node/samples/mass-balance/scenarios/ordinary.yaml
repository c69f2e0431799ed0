# Wheat is harvested, shipped, milled, baked and delivered.
steps:
  - {as: farmer, load: lot, file: harvest.csv}
  - {as: farmer, load: shipment, file: farm-shipments.csv}
  - {book: stock, account: Farm, asset: L-0040, balance: 520, reserved: 420, available: 100}
  - {as: miller, step: shipment, to: received, where: {to: Mill}}

  # S-3 never arrives.
  - {as: farmer, cancel: shipment S-3}
  - {record: shipment S-3, cancelled: true}
  - {book: stock, account: Farm, asset: L-0040, balance: 120, reserved: 0}

  - {as: miller, load: lot, file: milling.csv}
  - {book: stock, account: Mill, asset: L-0042, balance: 180}
  - {as: miller, load: shipment, file: mill-shipments.csv}
  - {as: baker, step: shipment S-4, to: received}
  - {as: baker, load: lot, file: baking.csv}

  - {as: grocer, load: order, file: orders.csv}
  - {as: baker, load: delivery, file: deliveries.csv}
  - {as: grocer, step: delivery, to: received}
  - {book: stock, account: Shop, asset: B-1, balance: 40}
  - {book: ordered, account: Bakery, asset: PO-1, balance: 20}
