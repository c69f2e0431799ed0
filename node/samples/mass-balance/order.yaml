# An order issues its quantity to the supplier, whose deliveries consume it.
schema:
  title: Order
  type: object
  properties:
    number: {title: Number, type: string}
    buyer: {title: Buyer, type: string}
    supplier: {title: Supplier, type: string}
    product: {title: Product, type: string}
    quantity: {title: Quantity, type: integer, minimum: 1}
  required: [number, buyer, supplier, product, quantity]
  additionalProperties: false
key: [number]
policy: {organisation_in: /buyer, role: submitter}
fixed: [buyer, supplier, product, quantity]
moves:
  - {book: ordered, to: /supplier, amount: /quantity}
