# Each ISIN is an asset.
decimals: 0
issue: {organisation: Depository, role: admin}
keeper: Depository
