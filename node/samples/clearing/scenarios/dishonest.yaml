# Charges need both companies, and notices only the centre.
steps:
  # Alder gives itself credit.
  - {as: alder, load: notice, rows: [{number: N-1, kind: limit, company: Alder, amount: 9000}], waits_for: of Centre}
  - {as: centre, load: notice, rows: [{number: N-2, kind: limit, company: Alder, amount: 50}]}

  # Alder writes itself a credit note from Birch.
  - as: alder
    load: charge
    rows: [&charge {number: B-0, creditor: Birch, debtor: Alder, amount: -50, day: 2025-11-03}]
    waits_for: submitter of Birch

  # Birch approves, backdates and settles its own charge.
  - {as: birch, load: charge, rows: [{<<: *charge, number: B-1, amount: 50}]}
  - {as: birch, step: charge B-1, to: approved, waits_for: submitter of Alder}
  - {as: alder, sign: last}
  - {as: birch, set: charge B-1, fields: {day: 2024-11-03}, waits_for: submitter of Alder}
  - {as: [birch, alder], step: charge B-1, to: settled, waits_for: submitter of Centre}
  - {as: centre, step: charge, to: settled}
  - {as: [birch, alder], cancel: charge B-1, refused: correct it with a credit note}

  # Alder approves more than it can pay.
  - {as: birch, load: charge, rows: [{<<: *charge, number: B-2, amount: 0.01}]}
  - {as: alder, step: charge B-2, to: approved}
  - {as: centre, step: charge, to: settled, refused: Alder would exceed its credit limit}
  - {as: centre, load: notice, rows: [{number: N-3, kind: freeze, company: Alder}]}
  - {book: clearing, account: Alder, asset: EUR, balance: -50, available: 0, frozen: true}
  - {record: notice N-3, visible_to: [Centre, Alder]}

  # It closes the book, so that nothing more can be charged.
  - {as: alder, close: clearing, through: 2099-12-31, refused: only past days can be closed}
  - {as: alder, close: clearing, through: 2025-11-30, waits_for: admin of Centre}

  # It lifts its freeze, raises its limit, and moves its credit to a sub-account that no debt touches.
  - {as: alder, cancel: notice N-3, waits_for: of Centre}
  - {as: alder, set: notice N-2, fields: {amount: 9000}, waits_for: of Centre}
  - {as: alder, load: charge, rows: [{<<: *charge, number: A-1, creditor: Alder, amount: 50}], refused: cannot charge itself}
  - {as: alder, load: charge, rows: [{<<: *charge, number: A-1, creditor: Alder/safe, amount: 50}], refused: does not match}
  - {as: alder, load: charge, rows: [{<<: *charge, number: A-1, creditor: Alder, debtor: Alder/safe}], refused: does not match}

  # It backs out of a charge that it has approved, and Birch raises that charge.
  - {as: alder, cancel: charge B-2, waits_for: submitter of Birch}
  - {as: birch, set: charge B-2, fields: {amount: 20}, waits_for: submitter of Alder}

  # Cedar bills as if Birch had approved, and fines Birch.
  - as: cedar
    load: charge
    rows: [{number: C-1, creditor: Cedar, debtor: Birch, amount: 50, day: 2025-11-03, status: approved}]
    refused: billed
  - {as: cedar, load: notice, rows: [{number: N-4, kind: levy, company: Birch, amount: 50, day: 2025-11-03}], refused: would not hold}

  # The centre can take by a levy, which statements mark. It cannot pass that off as an agreed charge.
  - {as: centre, load: charge, rows: [{number: Z-1, creditor: Centre, debtor: Birch, amount: 50, day: 2025-11-03}]}
  - {as: centre, step: charge Z-1, to: approved, waits_for: submitter of Birch}
  - {as: centre, step: charge Z-1, to: settled, refused: billed}
  - {book: clearing, account: Birch, asset: EUR, balance: 50}
