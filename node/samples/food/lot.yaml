# Grain, flour or bread. Only the organisation that made a lot can amend or cancel it.
schema:
  title: Lot
  type: object
  properties:
    number: {title: Number, type: string}
    product: {title: Product, type: string}
    kg: {title: Weight (kg), type: number, exclusiveMinimum: 0}
    made: {title: Made on, type: string, format: date}
    made_from: {title: Made from, type: array, items: {type: string}}
  required: [number, product, kg, made]
  additionalProperties: false
key: [number]
# Otherwise a maker could drop an input that is recalled. Nothing here limits what it claims to have used: the example
# mass-balance does.
fixed: [product, made_from]
references: {made_from: lot}
indexes: [kg, made]
