decimals: 2
issue: {organisation: Alpha, role: admin}
keeper: Alpha
spend: submitter
