# Goods come from a harvest, and arrive when the receiver says so.
steps:
  # Lots out of nothing.
  - {as: farmer, load: lot, rows: [{number: F-1, producer: Farm, product: flour, kg: 90}], refused: more than its inputs}
  - {as: miller, load: lot, rows: [{number: L-0, producer: Mill, product: wheat, kg: 90}], refused: Only the farm}
  - {as: miller, load: lot, rows: [{number: L-0, producer: Farm, product: wheat, kg: 90}], waits_for: submitter of Farm}

  # The farm redirects a shipment, takes it back, and inflates it.
  - {as: farmer, load: lot, rows: [{number: L-1, producer: Farm, product: wheat, kg: 90}]}
  - {as: farmer, load: shipment, rows: [{number: S-1, from: Farm, to: Mill, lot: L-1@Farm, kg: 9}]}
  - {as: farmer, set: shipment S-1, fields: {to: Shop}, refused: is fixed}
  - {as: miller, step: shipment S-1, to: received}
  - {as: farmer, cancel: shipment S-1, waits_for: submitter of Mill}
  - {as: farmer, set: shipment S-1, fields: {kg: 20}, waits_for: submitter of Mill}
  - {book: stock, account: Mill, asset: L-1, balance: 9}

  # It delivers too little, and confirms a delivery itself. It can cancel one only until it is received.
  - as: grocer
    load: order
    rows: [{number: PO-1, buyer: Shop, supplier: Farm, product: wheat, quantity: 10, item_kg: 5}]
  - as: farmer
    load: delivery
    rows: [&delivery {number: D-1, supplier: Farm, buyer: Shop, order: PO-1@Shop, lot: L-1@Farm, quantity: 10, kg: 1}]
    refused: that of the ordered items
  - {as: farmer, load: delivery, rows: [{<<: *delivery, kg: 50}]}
  - {as: farmer, step: delivery D-1, to: received, waits_for: submitter of Shop}
  - {as: farmer, cancel: delivery D-1}
  - {as: farmer, load: delivery, rows: [{<<: *delivery, number: D-2, kg: 50}]}
  - {as: grocer, step: delivery D-2, to: received}
  - {as: farmer, cancel: delivery D-2, waits_for: submitter of Shop}
  - {book: stock, account: Farm, asset: L-1, balance: 31, reserved: 0}
