# The creditor bills, the debtor approves, and the centre settles. A negative amount is a credit note.
schema:
  title: Charge
  type: object
  properties:
    number: {title: Number, type: string}
    creditor: {title: Creditor, type: string, minLength: 1, pattern: "^[^/]*$"}  # no sub-accounts:
    debtor: {title: Debtor, type: string, minLength: 1, pattern: "^[^/]*$"}  # Alder/safe could charge Alder
    amount: {title: Amount, type: string, format: decimal, x-unit: EUR}
    day: {title: Value date, type: string, format: date}
    due: {title: Due, type: string, format: date}
    text: {title: Text, type: string}
    status: {title: Status, type: string, enum: [billed, approved, settled]}
  required: [number, creditor, debtor, amount, day, status]
  additionalProperties: false
key: [number]
policy: {organisation_in: /creditor, role: submitter}
fixed: [creditor, debtor]
private:
  holders: [Centre, /creditor, /debtor]
computed:
  due: addMonths(self.day, 1)
checks:
  - rule: self.creditor != self.debtor
    message: A company cannot charge itself.
  - rule: oldSelf.status != 'settled'
    always: true
    message: A settled charge stays as it is; correct it with a credit note.
moves:
  - {book: clearing, asset: EUR, from: /debtor, to: /creditor, amount: /amount, date: /day, signed: true}
states:
  field: status
  first: [billed]
  posted: [settled]
  steps:
    - {from: billed, to: approved, policy: {organisation_in: /debtor, role: submitter}}
    - {from: approved, to: settled, policy: {organisation: Centre, role: submitter}}
