# A lot issues its own weight, and consumes its inputs. Only the farm harvests, and only wheat.
schema:
  title: Lot
  type: object
  properties:
    number: {title: Number, type: string}
    producer: {title: Producer, type: string}
    product: {title: Product, type: string}
    kg: {title: Weight, type: number, exclusiveMinimum: 0, x-unit: kg}
    inputs:
      title: Inputs
      type: array
      items:
        type: object
        properties:
          lot: {title: Lot, type: string}
          used: {title: Used, type: number, x-unit: kg}
        required: [lot, used]
        additionalProperties: false
  required: [number, producer, product, kg]
  additionalProperties: false
key: [number]
policy: {organisation_in: /producer, role: submitter}
fixed: [producer, product, kg, inputs]
references: {inputs.lot: lot}
checks:
  - rule: self.product != 'wheat' || self.producer == 'Farm'
    message: Only the farm harvests wheat.
    field: product
  - rule: self.product == 'wheat' || self.kg <= self.inputs.map(i, i.used).sum()
    message: A lot cannot weigh more than its inputs.
    field: kg
moves:
  - {book: stock, to: /producer, amount: /kg}
  - {book: stock, each: /inputs, asset: /lot, from: /producer, amount: /used}
