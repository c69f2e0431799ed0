# Each item has a user, a label, and arguments for minidlt.
run:
  - [buyer, loads orders.csv, submit orders.csv --type order]
  - [seller, loads invoices.csv, submit invoices.csv --type invoice]
  - [buyer, loads approvals.csv, submit approvals.csv --type invoice --amend]
  - [buyer, loads payments.csv, submit payments.csv --type invoice --amend]
suggest:
  - [seller, the invoices, record list invoice]
  - [north, what a bank sees, record list invoice]
  - [buyer, a payment that fails a check, record set invoice INV-2 status=paid paid_on=2025-04-02 paid=1000]
