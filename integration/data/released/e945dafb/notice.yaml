schema:
  title: Notice
  type: object
  properties:
    number: {title: Number, type: string}
    kind: {title: Kind, type: string, enum: [limit, freeze, levy]}
    company: {title: Company, type: string, minLength: 1}
    amount: {title: Amount, type: string, format: decimal, x-unit: EUR}
    day: {title: Value date, type: string, format: date}
    reason: {title: Reason, type: string}
  required: [number, kind, company]
  additionalProperties: false
key: [number]
policy: {organisation: Alpha, role: submitter}
fixed: [kind, company]
private:
  holders: [Alpha, /company]
limits:
  - {when: self.kind == 'limit', book: clearing, account: /company, asset: EUR, amount: /amount}
freezes:
  - {when: self.kind == 'freeze', book: clearing, account: /company}
moves:
  - {when: self.kind == 'levy', book: clearing, asset: EUR, from: /company, to: Alpha, amount: /amount, date: /day, forced: true}
