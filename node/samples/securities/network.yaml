# A depository and seven firms. Two firms run a node, and the others use the depository's.
network: securities
organisations: [Depository, Baltic, Fjord, Harbour, Larkspur, Meridian, Northwind, Quayside]
nodes:
  - organisation: Depository
  - organisation: Harbour
  - organisation: Northwind
users:
  - {name: registrar, organisation: Depository, roles: &all [admin, userinvoker, nodeinvoker, policyinvoker, contractinvoker, submitter]}
  - {name: baltic, organisation: Baltic, roles: *all, gateways: [node0]}
  - {name: fjord, organisation: Fjord, roles: *all, gateways: [node0]}
  - {name: harbour, organisation: Harbour, roles: *all}
  - {name: larkspur, organisation: Larkspur, roles: *all, gateways: [node0]}
  - {name: meridian, organisation: Meridian, roles: *all, gateways: [node0]}
  - {name: northwind, organisation: Northwind, roles: *all}
  - {name: quayside, organisation: Quayside, roles: *all, gateways: [node0]}
books: {shares: shares.yaml, cash: cash.yaml}
record_types: {issue: issue.yaml, deposit: deposit.yaml, trade: trade.yaml}
