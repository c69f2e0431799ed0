# The buyer places an order, whose total limits the deliveries. Changing it needs both parties.
schema:
  title: Order
  type: object
  properties:
    number: {title: Number, type: string}
    # No sub-accounts: Supplier/shop would pass for another party than Supplier.
    supplier: {title: Supplier, type: string, minLength: 1, pattern: "^[^/]*$"}
    buyer: {title: Buyer, type: string, minLength: 1, pattern: "^[^/]*$"}
    ordered: {title: Ordered, type: string, format: date}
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
  required: [number, supplier, buyer, ordered, currency, lines, total]
  additionalProperties: false
key: [number]
policy: {organisation_in: /buyer, role: submitter}
amend:
  all: [{organisation_in: /supplier, role: submitter}, {organisation_in: /buyer, role: submitter}]
fixed: [supplier, buyer]
private:
  holders: [Registry, /supplier, /buyer]
checks:
  # The quotes keep YAML from reading the colon.
  - rule: "self.total == self.lines.map(l, round(l.quantity * l.price, self.currency == 'JPY' ? 0 : 2)).sum()"
    message: The total must be the sum of the lines.
    field: total
  # Otherwise a supplier could order from itself, approve its own invoice, and have that financed.
  - rule: self.buyer != self.supplier
    message: The buyer cannot be the supplier.
    field: buyer
moves:
  - {book: ordered, to: /supplier, amount: /total}
