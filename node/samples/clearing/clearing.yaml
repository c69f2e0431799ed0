# Nothing is issued, so the balances add up to zero.
decimals: 2
keeper: Centre
authority: {organisation: Centre, role: admin}
dated: true
