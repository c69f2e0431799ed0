# A depository, seven firms and a regulator. Here each runs a node, and four validate; a firm could be `hosted` instead.
network: securities
organisations: [Depository, Baltic, Fjord, Harbour, Larkspur, Meridian, Northwind, Quayside, Regulator]
nodes:
  - organisation: Depository
  - organisation: Harbour
  - organisation: Northwind
  - organisation: Regulator
  - {organisation: Baltic, roles: [peer]}
  - {organisation: Fjord, roles: [peer]}
  - {organisation: Larkspur, roles: [peer]}
  - {organisation: Meridian, roles: [peer]}
  - {organisation: Quayside, roles: [peer]}
users:
  - {name: registrar, organisation: Depository, roles: &all [admin, userinvoker, nodeinvoker, policyinvoker, contractinvoker, submitter]}
  - {name: baltic, organisation: Baltic, roles: *all}
  - {name: fjord, organisation: Fjord, roles: *all}
  - {name: harbour, organisation: Harbour, roles: *all}
  - {name: larkspur, organisation: Larkspur, roles: *all}
  - {name: meridian, organisation: Meridian, roles: *all}
  - {name: northwind, organisation: Northwind, roles: *all}
  - {name: quayside, organisation: Quayside, roles: *all}
  - {name: regulator, organisation: Regulator, roles: *all}
books: {shares: shares.yaml, cash: cash.yaml}
record_types: {issue: issue.yaml, deposit: deposit.yaml, trade: trade.yaml}
