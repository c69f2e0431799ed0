# Each item has a user, a label, and arguments for minidlt. S-3 stays in transit.
run:
  - [farmer, harvests, submit harvest.csv --type lot]
  - [farmer, ships wheat, submit farm-shipments.csv --type shipment]
  - [miller, receives it, "record step shipment received --where to:eq:Mill"]
  - [miller, mills it, submit milling.csv --type lot]
  - [miller, ships flour, submit mill-shipments.csv --type shipment]
  - [baker, receives it, "record step shipment received --where from:eq:Mill"]
  - [baker, bakes, submit baking.csv --type lot]
  - [grocer, orders 100 packs, submit orders.csv --type order]
  - [baker, delivers 80, submit deliveries.csv --type delivery]
  - [grocer, receives them, record step delivery received]
suggest:
  - [grocer, the stock, balance list stock]
  - [grocer, the open orders, balance list ordered]
  - [farmer, shipping more than is left, record set shipment S-3 kg=500]
