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
    item_kg: {title: Weight of one item, type: number, exclusiveMinimum: 0, x-unit: kg}
  required: [number, buyer, supplier, product, quantity, item_kg]
  additionalProperties: false
key: [number]
policy: {organisation_in: /buyer, role: submitter}
fixed: [buyer, supplier, product, quantity, item_kg]
moves:
  - {book: ordered, to: /supplier, amount: /quantity}
