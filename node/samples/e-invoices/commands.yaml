# Each item has a user, a label, and arguments for minidlt.
run:
  - [seller, loads an invoice and a credit note, submit invoice.xml credit-note.xml --type invoice --parties members.csv]
  - [buyer, loads a bank statement, submit statement.xml --type bank-entry --parties members.csv]
suggest:
  - [buyer, what waits, inbox]
  - [buyer, approving both, record step invoice approved]
  - [buyer, the bank entries, record list bank-entry]
