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

  # The mill grinds more than it has, uses a negative amount, and raises a lot afterwards.
  - as: miller
    load: lot
    rows: [&flour {number: F-2, producer: Mill, product: flour, kg: 10, inputs: [{lot: L-1@Farm, used: 10}]}]
    refused: Mill has 9
  - as: miller
    load: lot
    rows: [{<<: *flour, kg: 1, inputs: [{lot: L-1@Farm, used: 9}, {lot: L-1@Farm, used: -8}]}]
    refused: zero or more
  - {as: miller, load: lot, rows: [{<<: *flour, kg: 9, inputs: [{lot: L-1@Farm, used: 9}]}]}
  - {as: miller, set: lot F-2, fields: {kg: 90}, refused: is fixed}

  # It ships the flour, and cancels the lot to get the wheat back, too.
  - {as: miller, load: shipment, rows: [&sent {number: S-2, from: Mill, to: Bakery, lot: F-2@Mill, kg: 9}]}
  - {as: miller, load: shipment, rows: [{<<: *sent, number: S-3, to: Shop}], refused: Mill has 0}
  - {as: miller, cancel: lot F-2, refused: Mill has 0}

  # The bakery sends itself the farm's wheat, denies what it has received, and delivers on the farm's order.
  - {as: baker, load: shipment, rows: [{number: S-4, from: Farm, to: Bakery, lot: L-1@Farm, kg: 9}], waits_for: submitter of Farm}
  - {as: baker, step: shipment S-2, to: received}
  - {as: baker, set: shipment S-2, fields: {kg: 1}, waits_for: submitter of Mill}
  - {as: grocer, load: order, rows: [{number: PO-2, buyer: Shop, supplier: Mill, product: flour, quantity: 1, item_kg: 9}]}
  - as: baker
    load: delivery
    rows: [{number: D-3, supplier: Bakery, buyer: Shop, order: PO-2@Shop, lot: F-2@Mill, quantity: 1, kg: 9}]
    refused: Bakery has 0

  # The shop withdraws an order, and denies most of a delivery.
  - {as: grocer, cancel: order PO-2, waits_for: submitter of Mill}
  - {as: grocer, set: delivery D-2, fields: {quantity: 1, kg: 5}, waits_for: submitter of Farm}
  - {book: stock, account: Shop, asset: L-1, balance: 50}
