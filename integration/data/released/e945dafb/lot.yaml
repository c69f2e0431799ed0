schema: {type: object}
key: [number]
fixed: [kg]
moves: [{book: stock, to: /producer, amount: /kg}]
strict: true
