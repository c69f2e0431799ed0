# Grain, flour or bread. Only the organisation that made a lot can amend or cancel it.
schema:
  type: object
  properties:
    number: {type: string}
    product: {type: string}
    kg: {type: number, exclusiveMinimum: 0}
    made: {type: string, format: date}
    made_from: {type: array, items: {type: string}}
  required: [number, product, kg, made]
  additionalProperties: false
key: [number]
fixed: [product]
references: {made_from: lot}
indexes: [kg, made]
