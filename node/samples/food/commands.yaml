# Each item has a user, a label, and arguments for minidlt. Records come after those that they refer to.
run:
  - [farmer, loads farm-lots.csv, submit farm-lots.csv --type lot]
  - [farmer, loads farm-shipments.csv, submit farm-shipments.csv --type shipment]
  - [miller, loads mill-lots.csv, submit mill-lots.csv --type lot]
  - [miller, loads mill-shipments.csv, submit mill-shipments.csv --type shipment]
  - [baker, loads bakery-lots.csv, submit bakery-lots.csv --type lot]
  - [baker, loads bakery-shipments.csv, submit bakery-shipments.csv --type shipment]
suggest:
  - [grocer, the recall, record links lot L-0042]
