# Each item has a user, a label, and arguments for minidlt. The parties to T-100 report different prices.
run:
  - [registrar, issues shares, submit issues.csv --type issue]
  - [northwind, credits cash, submit deposits.csv --type deposit]
  - [baltic, reports its trades, submit baltic.csv --type trade]
  - [fjord, reports its trades, submit fjord.csv --type trade]
  - [harbour, reports its trades, submit harbour.csv --type trade]
  - [larkspur, reports its trades, submit larkspur.csv --type trade]
  - [meridian, reports its trades, submit meridian.csv --type trade]
  - [northwind, reports its trades, submit northwind.csv --type trade]
  - [quayside, reports its trades, submit quayside.csv --type trade]
  - [registrar, settles, record step trade settled]
shortfall: T-560
suggest:
  - [registrar, the holdings, balance list shares]
  - [harbour, what a firm sees, balance list shares]
  - [registrar, the break, proposals list --breaks]
  - [harbour, a statement, balance history cash --account Harbour --asset USD]
  - [regulator, checking the depository, book check]
