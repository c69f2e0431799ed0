schema:
  title: Charge
  type: object
  properties:
    number: {title: Number, type: string}
    creditor: {title: Creditor, type: string, minLength: 1}
    debtor: {title: Debtor, type: string, minLength: 1}
    amount: {title: Amount, type: string, format: decimal, x-unit: EUR}
    day: {title: Value date, type: string, format: date}
    due: {title: Due, type: string, format: date}
    fee: {title: Fee, type: string, format: decimal}
    text: {title: Text, type: string}
    status: {title: Status, type: string, enum: [billed, approved, settled]}
  required: [number, creditor, debtor, amount, day, status]
  additionalProperties: false
key: [number]
policy: {organisation_in: /creditor, role: submitter}
fixed: [creditor, debtor]
private:
  holders: [Alpha, /creditor, /debtor]
computed:
  fee: round(self.amount * 0.01, 2)
  due: addMonths(self.day, 1)
checks:
  - rule: self.creditor != self.debtor
    message: A company cannot charge itself.
  - rule: oldSelf.status != 'settled'
    always: true
    message: A settled charge stays as it is; correct it with a credit note.
moves:
  - {book: clearing, asset: EUR, from: /debtor, to: Alpha/fees, amount: /fee}
  - {book: clearing, asset: EUR, from: /debtor, to: /creditor, amount: /amount, date: /day, signed: true}
states:
  field: status
  first: [billed]
  posted: [settled]
  steps:
    - {from: billed, to: approved, policy: {organisation_in: /debtor, role: submitter}}
    - {from: approved, to: settled, policy: {organisation: Alpha, role: submitter}}
