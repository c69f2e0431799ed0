# How many items of each order remain to be delivered.
decimals: 0
assets: order
