# The supplier issues an invoice, and the buyer approves and pays it. Any other change needs both.
schema:
  title: Invoice
  type: object
  properties:
    number: {title: Number, type: string}
    supplier: {title: Supplier, type: string, minLength: 1}
    buyer: {title: Buyer, type: string, minLength: 1}
    order: {title: Order, type: string}
    issued: {title: Issued, type: string, format: date}
    due: {title: Due, type: string, format: date}
    currency: {title: Currency, type: string, enum: [EUR, JPY]}
    lines:
      title: Lines
      type: array
      minItems: 1
      items:
        type: object
        properties:
          item: {title: Item, type: string}
          quantity: {title: Quantity, type: number, exclusiveMinimum: 0}
          price: {title: Price, type: number, minimum: 0, x-unit: /currency}
        required: [item, quantity, price]
        additionalProperties: false
    total: {title: Total, type: number, x-unit: /currency}
    status: {title: Status, type: string, enum: [issued, approved, paid]}
    paid_on: {title: Paid on, type: string, format: date}
    paid: {title: Amount paid, type: number, x-unit: /currency}
  required: [number, supplier, buyer, order, issued, due, currency, lines, total, status]
  additionalProperties: false
key: [number]
policy: {organisation_in: /supplier, role: submitter}
amend:
  all: [{organisation_in: /supplier, role: submitter}, {organisation_in: /buyer, role: submitter}]
fixed: [supplier, buyer, order, currency]
private:
  holders: [Registry, /supplier, /buyer]
references: {order: order}
indexes: [due, status]
checks:
  # The quotes keep YAML from reading the colon.
  - rule: "self.total == self.lines.map(l, round(l.quantity * l.price, self.currency == 'JPY' ? 0 : 2)).sum()"
    message: The total must be the sum of the lines.
    field: total
  - rule: self.due >= self.issued
    message: An invoice cannot be due before it is issued.
  - rule: self.currency == refs.order.currency
    message: The currency must be that of the order.
  # A bank may have financed it, and is not asked.
  - rule: oldSelf.status == 'issued' || self.lines == oldSelf.lines && self.due == oldSelf.due
    message: The lines of an approved invoice cannot change, nor can its due date.
    field: lines
moves:
  - {book: claims, to: /supplier, amount: "1"}
states:
  field: status
  first: [issued]
  posted: [approved, paid]
  steps:
    - from: issued
      to: approved
      policy: {organisation_in: /buyer, role: submitter}
      checks:
        # Approval issues the claim, so it must come from the party that placed the order.
        - rule: >-
            self.buyer == refs.order.buyer && self.supplier == refs.order.supplier
            && self.currency == refs.order.currency
          message: The parties and the currency must be those of the order.
    - from: approved
      to: paid
      policy: {organisation_in: /buyer, role: submitter}
      fields: [paid_on, paid]
      checks:
        - rule: self.paid == self.total
          message: An invoice must be paid in full.
        - rule: self.paid_on <= now
          message: A payment needs a date that is not in the future.
