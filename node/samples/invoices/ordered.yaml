# The value of each order that remains to be delivered, in the order's currency.
decimals: 2
assets: order
keeper: Registry
