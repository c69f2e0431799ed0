# Seller and buyer each report a trade. Once their rows match, the depository settles it: delivery against payment.
schema:
  title: Trade
  type: object
  properties:
    reference: {title: Reference, type: string}
    date: {title: Date, type: string, format: date}
    isin: {title: ISIN, type: string}
    seller: {title: Seller, type: string}
    buyer: {title: Buyer, type: string}
    quantity: {title: Quantity, type: integer, minimum: 1}
    price: {title: Price, type: number, x-unit: USD}
    total: {title: Total, type: number, x-unit: USD}
    status: {title: Status, type: string, enum: [reported, matched, settled]}
  required: [reference, date, isin, seller, buyer, quantity, price, total]
  additionalProperties: false
# With the parties in the key, nobody can take a reference that others are going to use.
key: [reference, seller, buyer]
common: true
# A cancellation reverses a settled trade, so its parties cannot agree on one without the depository.
cancel: {organisation: Depository, role: submitter}
private:
  holders: [Depository, /seller, /buyer]
  readers: [Regulator]
indexes: [date, status]
checks:
  - rule: self.total == round(self.quantity * self.price, 2)
    message: The total must be quantity times price.
    field: total
  - rule: self.seller != self.buyer
    message: An account cannot trade with itself.
    field: buyer
  # Otherwise its parties could move further amounts without the depository.
  - rule: oldSelf.status != 'settled'
    message: A settled trade cannot be amended.
moves:
  - {book: shares, asset: /isin, from: /seller, to: /buyer, amount: /quantity}
  - {book: cash, asset: USD, from: /buyer, to: /seller, amount: /total}
states:
  field: status
  first: [reported]
  posted: [settled]
  steps:
    - {from: reported, to: matched, match: true}
    - {from: matched, to: settled, policy: {organisation: Depository, role: submitter}}
