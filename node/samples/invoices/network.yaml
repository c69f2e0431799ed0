# A supplier, its customer, two banks, and a registry that keeps the books. The banks validate blocks, but see no invoice.
network: invoices
organisations: [Supplier, Buyer, NorthBank, SouthBank, Registry]
nodes:
  - organisation: Supplier
  - organisation: Buyer
  - organisation: NorthBank
  - organisation: SouthBank
  - organisation: Registry
users:
  - {name: seller, organisation: Supplier, roles: &all [admin, userinvoker, nodeinvoker, policyinvoker, contractinvoker, submitter]}
  - {name: buyer, organisation: Buyer, roles: *all}
  - {name: north, organisation: NorthBank, roles: *all}
  - {name: south, organisation: SouthBank, roles: *all}
  - {name: registrar, organisation: Registry, roles: *all}
books: {ordered: ordered.yaml, claims: claims.yaml}
record_types: {order: order.yaml, delivery: delivery.yaml, invoice: invoice.yaml, financing: financing.yaml}
