# A move without `from` issues, so the book's issuer must sign.
schema:
  title: Issue
  type: object
  properties:
    number: {title: Number, type: string}
    isin: {title: ISIN, type: string}
    account: {title: Account, type: string}
    quantity: {title: Quantity, type: integer, minimum: 1}
  required: [number, isin, account, quantity]
  additionalProperties: false
key: [number]
fixed: [account]
private:
  holders: [Depository, /account]
  readers: [Regulator]
moves:
  - {book: shares, asset: /isin, to: /account, amount: /quantity}
