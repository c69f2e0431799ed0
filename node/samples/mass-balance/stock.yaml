# Who has how many kilograms of each lot.
decimals: 1
assets: lot
