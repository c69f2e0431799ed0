# Four organisations of a food chain, each with one node and one user.
network: mass-balance
organisations: [Farm, Mill, Bakery, Shop]
nodes:
  - organisation: Farm
  - organisation: Mill
  - organisation: Bakery
  - organisation: Shop
users:
  - {name: farmer, organisation: Farm, roles: &all [admin, userinvoker, nodeinvoker, policyinvoker, contractinvoker, submitter]}
  - {name: miller, organisation: Mill, roles: *all}
  - {name: baker, organisation: Bakery, roles: *all}
  - {name: grocer, organisation: Shop, roles: *all}
books: {stock: stock.yaml, ordered: ordered.yaml}
record_types: {lot: lot.yaml, shipment: shipment.yaml, order: order.yaml, delivery: delivery.yaml}
