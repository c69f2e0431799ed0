schema:
  type: object
  properties:
    number: {type: string}
    seller: {type: string}
    buyer: {type: string}
    status: {type: string}
    total: {type: string, format: decimal, x-unit: EUR}
    lines: {type: array, items: {type: object, properties: {order: {type: string}, quantity: {type: integer}}}}
key: [number]
common: true
private: {holders: [Alpha, /seller, /buyer], readers: [Beta]}
checks: [{rule: self.total > 0, message: The total must be positive., field: total}]
moves:
  - {book: cash, asset: EUR, from: /buyer, to: /seller, amount: /total}
  - {book: cash, each: /lines, asset: points, from: /seller, to: /buyer, amount: /quantity}
states:
  field: status
  first: [reported]
  pending: [matched]
  posted: [settled]
  steps:
    - {from: reported, to: matched, match: true}
    - from: matched
      to: settled
      policy: {organisation: Alpha, role: submitter}
      documents: true
      checks: [{rule: self.total < 1000000}]
