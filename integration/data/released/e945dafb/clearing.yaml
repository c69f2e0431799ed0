decimals: 2
keeper: Alpha
authority: {organisation: Alpha, role: admin}
dated: true
