decimals: 0
issue: {organisation: Alpha, role: admin}
assets: lot
unit: kg
