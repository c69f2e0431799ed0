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
