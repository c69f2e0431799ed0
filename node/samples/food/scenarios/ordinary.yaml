# Grain goes from the farm to the mill, and becomes flour and bread.
steps:
  - {as: farmer, load: lot, file: farm-lots.csv}
  - {as: farmer, load: shipment, file: farm-shipments.csv}
  - {as: miller, step: shipment, to: received}
  - {record: shipment S-1, state: received, fields: {lots: [L-0040, L-0042]}}

  - {as: miller, load: lot, file: mill-lots.csv}
  - {as: baker, load: lot, file: bakery-lots.csv}
  - {record: lot B-1, fields: {made_from: [F-1, F-2]}, visible_to: [Farm, Mill, Bakery, Shop]}

  # The farm corrects its own lots alone, and a shipment together with the mill.
  - {as: farmer, load: lot, rows: [{number: L-0031, kg: 478.5}], amend: true}
  - {record: lot L-0031, fields: {product: wheat, kg: 478.5}}
  - {as: farmer, set: shipment S-2, fields: {dispatched: 2026-08-08}, waits_for: Mill}
  - {record: shipment S-2, fields: {dispatched: 2026-08-07}}
  - {as: miller, sign: last}
  - {record: shipment S-2, fields: {dispatched: 2026-08-08}}
