network: trading
consensus: full-consent
synchronise: all
rules: 6
organisations: [Alpha, Beta, Gamma]
hosted:
  - {organisation: Gamma, host: Alpha, votes: true}
nodes:
  - organisation: Alpha
    host: localhost
  - organisation: Beta
    name: node1
    host: 192.0.2.7
    roles: [peer]
    port: 9000
users:
  - {name: admin-alpha, organisation: Alpha, roles: [admin, submitter]}
  - {name: admin-beta, organisation: Beta, roles: [admin], gateways: [node0, node1]}
  - {name: admin-gamma, organisation: Gamma, roles: [admin]}
record_types: {lot: lot.yaml, order: type.yaml, trade: trade.yaml, charge: charge.yaml, notice: notice.yaml}
books: {cash: cash.yaml, stock: stock.yaml, clearing: clearing.yaml}
policies: {organisations: {organisation: Alpha, role: admin}}
