# Each item has a user, a label, and arguments for minidlt.
run:
  - [buyer, loads orders.csv, submit orders.csv --type order]
  - [seller, loads deliveries.csv, submit deliveries.csv --type delivery]
  - [seller, loads invoices.csv, submit invoices.csv --type invoice]
  - [buyer, loads approvals.csv, submit approvals.csv --type invoice --amend]
  - [buyer, loads payments.csv, submit payments.csv --type invoice --amend]
  - [seller, offers INV-2 to both banks, submit offers.csv --type financing]
  - [north, finances it, record step financing accepted]
suggest:
  - [seller, the invoices, record list invoice]
  - [north, what a bank sees, balance list claims]
  - [south, financing INV-2 again, record step financing accepted]
  - [buyer, a payment that fails a check, record set invoice INV-2 status=paid paid_on=2025-04-02 paid=1000]
