# Money that Northwind, the settlement bank, holds for the firms.
decimals: 2
issue: {organisation: Northwind, role: admin}
keeper: Depository
