# The settlement bank credits money that it has received.
schema:
  title: Deposit
  type: object
  properties:
    number: {title: Number, type: string}
    account: {title: Account, type: string}
    amount: {title: Amount, type: number, exclusiveMinimum: 0, x-unit: USD}
  required: [number, account, amount]
  additionalProperties: false
key: [number]
fixed: [account]
private:
  holders: [Depository, Northwind, /account]
  readers: [Regulator]
moves:
  - {book: cash, asset: USD, to: /account, amount: /amount}
