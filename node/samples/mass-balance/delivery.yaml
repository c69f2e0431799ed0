# A delivery needs both an open order and stock. Changing it needs both parties.
schema:
  title: Delivery
  type: object
  properties:
    number: {title: Number, type: string}
    supplier: {title: Supplier, type: string}
    buyer: {title: Buyer, type: string}
    order: {title: Order, type: string}
    quantity: {title: Quantity, type: integer, minimum: 1}
    lot: {title: Lot, type: string}
    kg: {title: Weight, type: number, exclusiveMinimum: 0, x-unit: kg}
  required: [number, supplier, buyer, order, quantity, lot, kg]
  additionalProperties: false
key: [number]
amend:
  all: [{organisation_in: /supplier, role: submitter}, {organisation_in: /buyer, role: submitter}]
references: {order: order, lot: lot}
checks:
  - rule: self.buyer == refs.order.buyer && refs.lot.product == refs.order.product
    message: The buyer and the product must be those of the order.
moves:
  - {book: ordered, asset: /order, from: /supplier, amount: /quantity}
  - {book: stock, asset: /lot, from: /supplier, to: /buyer, amount: /kg}
