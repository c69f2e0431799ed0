# Each approved invoice has one claim. Whoever holds it is owed the money.
decimals: 0
assets: invoice
keeper: Registry
