# A booking of a bank statement as the mapping camt.053 reads it. Only the account's holder gets it. The bank has not
# signed it.
schema:
  title: Bank entry
  type: object
  properties:
    account: {title: Account, type: string}
    currency: {title: Currency, type: string, pattern: "^[A-Z]{3}$"}
    booked: {title: Booked, type: string, format: date}
    booking: {title: Booking, description: It is the same in each export of this entry., type: string}
    amount: {title: Amount, description: A debit is negative., type: string, format: decimal, x-unit: /currency}
    value_date: {title: Value date, type: string, format: date}
    text: {title: Text, type: string}
    reference: {title: Bank's reference, type: string}
    day_opening:
      title: Day's opening balance
      description: Only an entry without a reference has it, to show which part of the day it is from.
      type: string
      format: decimal
      x-unit: /currency
      x-number: rate
    reversal: {title: Reversal, type: boolean}
    holder: {title: Holder, type: string, minLength: 1}
    part: {title: Part, description: "A large batch continues in parts, whose amount is 0.", type: integer, x-number: identifier}
    payments:
      title: Payments
      type: array
      items:
        type: object
        properties:
          amount: {title: Amount, type: string, format: decimal, x-unit: /currency}
          currency: {title: Currency, type: string}
          debtor: {title: Debtor, type: string}
          debtor_account: {title: Debtor's account, type: string}
          creditor: {title: Creditor, type: string}
          creditor_account: {title: Creditor's account, type: string}
          remittance: {title: Remittance, type: string}
          text: {title: Text, type: string}
          end_to_end: {title: End-to-end id, type: string}
        additionalProperties: false
  required: [account, currency, booked, booking, amount, holder]
  additionalProperties: false
key: [account, currency, booked, booking]
policy: {organisation_in: /holder, role: submitter}
fixed: [holder, amount]
private:
  holders: [/holder]
indexes: [booked]
checks:
  # A report often says less than the statement, and must not replace its texts.
  - rule: >-
      !has(oldSelf.text) || (has(self.text) && size(self.text) >= size(oldSelf.text))
    message: &fuller The ledger has fuller texts for this booking. Leave the file out, or load it with the fuller one.
  - rule: >-
      !has(oldSelf.payments) || (has(self.payments) && self.payments.map(p,
      (has(p.remittance) ? size(p.remittance) : 0) + (has(p.text) ? size(p.text) : 0)
      + (has(p.debtor) ? size(p.debtor) : 0) + (has(p.debtor_account) ? size(p.debtor_account) : 0)
      + (has(p.creditor) ? size(p.creditor) : 0) + (has(p.creditor_account) ? size(p.creditor_account) : 0)
      + (has(p.end_to_end) ? size(p.end_to_end) : 0)).sum()
      >= oldSelf.payments.map(p,
      (has(p.remittance) ? size(p.remittance) : 0) + (has(p.text) ? size(p.text) : 0)
      + (has(p.debtor) ? size(p.debtor) : 0) + (has(p.debtor_account) ? size(p.debtor_account) : 0)
      + (has(p.creditor) ? size(p.creditor) : 0) + (has(p.creditor_account) ? size(p.creditor_account) : 0)
      + (has(p.end_to_end) ? size(p.end_to_end) : 0)).sum())
    message: *fuller
