# A delivery reserves part of an order, and stock. It counts once the buyer confirms it. Changing it needs both parties.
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
    status: {title: Status, type: string, enum: [dispatched, received]}
  required: [number, supplier, buyer, order, quantity, lot, kg, status]
  additionalProperties: false
key: [number]
policy: {organisation_in: /supplier, role: submitter}
cancel: {organisation_in: /supplier, role: submitter}
amend:
  all: [{organisation_in: /supplier, role: submitter}, {organisation_in: /buyer, role: submitter}]
references: {order: order, lot: lot}
checks:
  - rule: self.buyer == refs.order.buyer && refs.lot.product == refs.order.product
    message: The buyer and the product must be those of the order.
  - rule: self.kg == self.quantity * refs.order.item_kg
    message: The weight must be that of the ordered items.
    field: kg
moves:
  - {book: ordered, asset: /order, from: /supplier, amount: /quantity}
  - {book: stock, asset: /lot, from: /supplier, to: /buyer, amount: /kg}
states:
  field: status
  first: [dispatched]
  pending: [dispatched]
  posted: [received]
  steps: [{from: dispatched, to: received, policy: {organisation_in: /buyer, role: submitter}}]
