# Dispatch reserves the weight. It changes hands when the receiver confirms.
schema:
  title: Shipment
  type: object
  properties:
    number: {title: Number, type: string}
    from: {title: From, type: string}
    to: {title: To, type: string}
    lot: {title: Lot, type: string}
    kg: {title: Weight, type: number, exclusiveMinimum: 0, x-unit: kg}
    status: {title: Status, type: string, enum: [dispatched, received]}
  required: [number, from, to, lot, kg, status]
  additionalProperties: false
key: [number]
policy: {organisation_in: /from, role: submitter}
# If the receiver never confirms. Afterwards, taking the weight back needs the receiver, too.
cancel: {organisation_in: /from, role: submitter}
fixed: [from, to, lot]
references: {lot: lot}
moves:
  - {book: stock, asset: /lot, from: /from, to: /to, amount: /kg}
states:
  field: status
  first: [dispatched]
  pending: [dispatched]
  posted: [received]
  steps: [{from: dispatched, to: received, policy: {organisation_in: /to, role: submitter}}]
