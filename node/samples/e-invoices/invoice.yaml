# An invoice or credit note as the mapping en16931 reads it. Only its two parties get it. The seller signs it, whatever
# a file says, and the buyer approves or rejects it.
schema:
  title: Invoice
  type: object
  $defs:
    # The console totals these only on request: a sum of invoices and credit notes would be wrong.
    amount: {type: number, multipleOf: 0.01, x-unit: /currency, x-number: rate}
  properties:
    seller: {title: Seller, type: string, minLength: 1}
    kind: {title: Kind, type: string, enum: [invoice, credit-note]}
    number: {title: Number, type: string}
    buyer: {title: Buyer, type: string, minLength: 1}
    payable: {title: Payable, $ref: "#/$defs/amount"}
    status: {title: Status, type: string, enum: [issued, approved, rejected]}
    issued: {title: Issued, type: string, format: date}
    due: {title: Due, type: string, format: date}
    currency: {title: Currency, type: string, pattern: "^[A-Z]{3}$"}
    type_code: {title: Type code, type: string}
    self_billed_number:
      title: Self-billed number
      description: The buyer has written the invoice, and given it this number.
      type: string
    extended: {title: Extended profile, description: Its totals may differ by a cent for each line., type: boolean}
    seller_name: {title: Seller's name, type: string}
    buyer_name: {title: Buyer's name, type: string}
    order: {title: Order, type: string}
    preceding: {title: Preceding invoice, type: string}
    payee: {title: Payee, type: string}
    pay_to: {title: Pay to, type: string}
    payment_reference: {title: Payment reference, type: string}
    direct_debit: {title: Collected by direct debit, description: Do not pay it yourself., type: boolean}
    paid_by_card: {title: Paid by card, description: Do not pay it again., type: boolean}
    mandate: {title: Mandate, type: string}
    debited_account: {title: Debited account, type: string}
    terms:
      title: Payment terms
      type: array
      items:
        type: object
        properties:
          text: {title: Text, type: string}
          due: {title: Due, type: string, format: date}
          amount: {title: Instalment, type: number, x-unit: /currency}
          discount_percent: {title: Discount rate, type: number, x-unit: "%"}
          discount: {title: Discount, type: number, x-unit: /currency}
          discount_days: {title: Days of discount, type: number}
        additionalProperties: false
    lines:
      title: Lines
      type: array
      minItems: 1
      items:
        type: object
        properties:
          item: {title: Item, type: string}
          quantity: {title: Quantity, type: number}
          unit: {title: Unit, type: string}
          price: {title: Price, type: number, x-unit: /currency}
          price_per: {title: Price per, type: number}
          vat_rate: {title: VAT rate, type: number, x-unit: "%"}
          # Some senders round only the total.
          amount: {title: Amount, type: number, x-unit: /currency, x-number: rate}
        required: [item, amount]
        additionalProperties: false
    line_total: {title: Line total, $ref: "#/$defs/amount"}
    allowance_total: {title: Allowances, $ref: "#/$defs/amount"}
    charge_total: {title: Charges, $ref: "#/$defs/amount"}
    net: {title: Net, $ref: "#/$defs/amount"}
    vat_total: {title: VAT, $ref: "#/$defs/amount"}
    gross: {title: Gross, $ref: "#/$defs/amount"}
    prepaid: {title: Prepaid, $ref: "#/$defs/amount"}
    third_party: {title: Claims of third parties, type: array, items: {$ref: "#/$defs/amount"}}
    rounding: {title: Rounding, $ref: "#/$defs/amount"}
    reason: {title: Reason for rejection, type: string}
  # Factur-X has profiles without lines, and one without their total.
  required: [seller, kind, number, buyer, payable, status, issued, currency, net, gross]
  additionalProperties: false
key: [seller, kind, number]
# Both parties may load one file, and mean one record.
common: true
policy: {organisation_in: /seller, role: submitter}
amend:
  all: [{organisation_in: /seller, role: submitter}, {organisation_in: /buyer, role: submitter}]
fixed: [buyer]
private:
  holders: [/seller, /buyer]
indexes: [due, status]
checks:
  # The profile EXTENDED of Factur-X and ZUGFeRD allows a cent for each line (BR-FXEXT-CO-10, 13 and 15).
  - rule: >-
      !has(self.lines) || abs(self.line_total - round(self.lines.map(l, l.amount).sum(), 2))
      <= (has(self.extended) && self.extended ? 0.01 * size(self.lines) : 0)
    message: The lines must add up to their total (BR-CO-10).
  - rule: >-
      !has(self.line_total) || abs(self.line_total
      - (has(self.allowance_total) ? self.allowance_total : 0)
      + (has(self.charge_total) ? self.charge_total : 0) - self.net)
      <= (has(self.extended) && self.extended && has(self.lines) ? 0.01 * size(self.lines) : 0)
    message: The net total must be the lines, less allowances, plus charges (BR-CO-13).
  - rule: >-
      abs(self.net + (has(self.vat_total) ? self.vat_total : 0) - self.gross)
      <= (has(self.extended) && self.extended && has(self.lines) ? 0.01 * size(self.lines) : 0)
    message: The gross total must be the net total plus VAT (BR-CO-15).
  - rule: >-
      !has(self.line_total) || self.payable == self.gross
      - (has(self.prepaid) ? self.prepaid : 0)
      + (has(self.third_party) ? self.third_party.sum() : 0)
      + (has(self.rounding) ? self.rounding : 0)
    message: The payable amount must be the gross total, less prepayments, plus rounding (BR-CO-16).
  # A correction may change the date, but next year's invoice must not replace this one.
  - rule: >-
      self.issued < oldSelf.issued + duration('4380h') && oldSelf.issued < self.issued + duration('4380h')
    message: >-
      An invoice of another year has this number. If its seller restarts its numbers each year, use a type with issued
      in its key.
states:
  field: status
  first: [issued]
  steps:
    - {from: issued, to: approved, policy: {organisation_in: /buyer, role: submitter}}
    - {from: issued, to: rejected, policy: {organisation_in: /buyer, role: submitter}, fields: [reason]}
