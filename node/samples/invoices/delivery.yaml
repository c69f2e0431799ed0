# The supplier reports a delivery, which consumes its value from the order. It is no receipt: the buyer owes nothing
# until it approves an invoice. Changing it needs both parties.
schema:
  title: Delivery
  type: object
  properties:
    number: {title: Number, type: string}
    supplier: {title: Supplier, type: string, minLength: 1}
    buyer: {title: Buyer, type: string, minLength: 1}
    order: {title: Order, type: string}
    value: {title: Value, type: number, exclusiveMinimum: 0}
  required: [number, supplier, buyer, order, value]
  additionalProperties: false
key: [number]
policy: {organisation_in: /supplier, role: submitter}
amend:
  all: [{organisation_in: /supplier, role: submitter}, {organisation_in: /buyer, role: submitter}]
fixed: [supplier, buyer]
private:
  holders: [Registry, /supplier, /buyer]
references: {order: order}
checks:
  - rule: self.buyer == refs.order.buyer
    message: The buyer must be that of the order.
moves:
  - {book: ordered, asset: /order, from: /supplier, amount: /value}
