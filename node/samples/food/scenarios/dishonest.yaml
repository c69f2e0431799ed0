# Food keeps its origin and its receiver.
steps:
  - {as: farmer, load: lot, rows: [{number: L-1, product: wheat, kg: 90, made: 2025-08-01}]}
  - {as: miller, load: lot, rows: [{number: F-1, product: flour, kg: 70, made: 2025-08-02, made_from: [L-1]}]}

  # The mill hides a recalled input, and ships in the farm's name.
  - {as: miller, set: lot F-1, fields: {made_from: []}, refused: is fixed}
  - as: miller
    load: shipment
    rows: [&shipment {number: S-0, from: Farm, to: Mill, lots: [L-1], dispatched: 2025-08-01}]
    waits_for: submitter of Farm

  # The farm confirms its own shipment, and then denies it.
  - {as: farmer, load: shipment, rows: [{<<: *shipment, number: S-1}]}
  - {as: farmer, set: shipment S-1, fields: {to: Farm, status: received}, waits_for: submitter of Mill}
  - {as: farmer, cancel: shipment S-1, waits_for: submitter of Mill}
  - {record: shipment S-1, state: packed, fields: {to: Mill}}

  # The mill denies a shipment that it has confirmed, and rewrites the farm's lot.
  - {as: miller, step: shipment S-1, to: received}
  - {as: miller, cancel: shipment S-1, waits_for: submitter of Farm}
  - {as: miller, set: lot L-1, fields: {kg: 900}, waits_for: submitter of Farm}

  # The bakery invents an origin, renames a product, and ships as if the shop had confirmed.
  - {as: baker, load: lot, rows: [&bread {number: B-1, product: bread, kg: 9, made: 2025-08-03, made_from: [F-9]}], refused: F-9}
  - {as: baker, load: lot, rows: [{<<: *bread, made_from: [F-1]}]}
  - {as: baker, set: lot B-1, fields: {product: cake}, refused: is fixed}
  - {as: baker, load: shipment, rows: [{<<: *shipment, from: Bakery, to: Shop, lots: [B-1], status: received}], refused: packed}

  # The shop cancels the bakery's lot, and confirms a shipment to somebody else.
  - {as: grocer, cancel: lot B-1, waits_for: submitter of Bakery}
  - {as: miller, load: shipment, rows: [{<<: *shipment, number: S-2, from: Mill, to: Bakery, lots: [F-1]}]}
  - {as: grocer, step: shipment S-2, to: received, waits_for: submitter of Bakery}
