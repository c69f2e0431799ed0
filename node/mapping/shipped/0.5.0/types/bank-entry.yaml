# An entry of a bank statement as the mapping camt.053 reads it. Only the account's holder gets it. The bank has not
# signed it.
schema:
  title: Bank entry
  type: object
  properties:
    account: {title: Account, type: string}
    statement: {title: Statement, type: string}
    page: {title: Page, type: integer}
    position: {title: Position, type: integer}
    amount: {title: Amount, description: A debit is negative., type: string, format: decimal, x-unit: /currency}
    currency: {title: Currency, type: string, pattern: "^[A-Z]{3}$"}
    booked: {title: Booked, type: string, format: date}
    value_date: {title: Value date, type: string, format: date}
    status: {title: Status, description: "BOOK if it is booked, PDNG if it is pending.", type: string}
    reversal: {title: Reversal, type: boolean}
    holder: {title: Holder, type: string, minLength: 1}
    reference: {title: Reference, type: string}
    text: {title: Text, type: string}
    payments:
      title: Payments
      type: array
      items:
        type: object
        properties:
          debtor: {title: Debtor, type: string}
          debtor_account: {title: Debtor's account, type: string}
          creditor: {title: Creditor, type: string}
          creditor_account: {title: Creditor's account, type: string}
          remittance: {title: Remittance, type: string}
          end_to_end: {title: End-to-end id, type: string}
        additionalProperties: false
  required: [account, statement, page, position, amount, currency, holder]
  additionalProperties: false
key: [account, statement, page, position]
policy: {organisation_in: /holder, role: submitter}
fixed: [holder]
private:
  holders: [/holder]
indexes: [booked]
