# A supplier and its customer. A third company validates blocks, but sees no invoice.
network: e-invoices
organisations: [Supplier, Buyer, Carrier]
nodes:
  - organisation: Supplier
  - organisation: Buyer
  - organisation: Carrier
users:
  - {name: buyer, organisation: Buyer, roles: &all [admin, userinvoker, nodeinvoker, policyinvoker, contractinvoker, submitter]}
  - {name: seller, organisation: Supplier, roles: *all}
  - {name: carrier, organisation: Carrier, roles: *all}
record_types: {invoice: invoice.yaml, bank-entry: bank-entry.yaml}
