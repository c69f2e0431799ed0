# A supplier, its customer and two banks, each with one node and one user. The banks validate blocks, but see no invoice.
network: invoices
organisations: [Supplier, Buyer, NorthBank, SouthBank]
nodes:
  - organisation: Supplier
  - organisation: Buyer
  - organisation: NorthBank
  - organisation: SouthBank
users:
  - {name: seller, organisation: Supplier, roles: &all [admin, userinvoker, nodeinvoker, policyinvoker, contractinvoker, submitter]}
  - {name: buyer, organisation: Buyer, roles: *all}
  - {name: north, organisation: NorthBank, roles: *all}
  - {name: south, organisation: SouthBank, roles: *all}
record_types: {order: order.yaml, invoice: invoice.yaml}
