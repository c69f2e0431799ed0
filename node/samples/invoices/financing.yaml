# The supplier offers an invoice to a bank. By accepting, the bank takes the invoice's one claim, so no other bank can.
schema:
  title: Financing
  type: object
  properties:
    number: {title: Number, type: string}
    supplier: {title: Supplier, type: string, minLength: 1}
    bank: {title: Bank, type: string, minLength: 1}
    invoice: {title: Invoice, type: string}
    buyer: {title: Buyer, type: string}
    currency: {title: Currency, type: string, enum: [EUR, JPY]}
    advance: {title: Advance, type: number, exclusiveMinimum: 0}
    status: {title: Status, type: string, enum: [offered, accepted]}
  required: [number, supplier, bank, invoice, buyer, advance, status]
  additionalProperties: false
key: [number]
policy: {organisation_in: /supplier, role: submitter}
fixed: [supplier, bank, invoice, buyer, currency, advance]
private:
  holders: [Registry, /supplier, /bank]
references: {invoice: invoice}
# The bank does not hold the invoice. The registry runs these checks, so the bank can rely on what the offer says of it.
checks:
  - rule: >-
      self.buyer == refs.invoice.buyer && (!has(self.currency) || self.currency == refs.invoice.currency)
    message: The buyer and the currency must be those of the invoice.
  - &unpaid
    rule: refs.invoice.status == 'approved' && self.advance <= refs.invoice.total
    message: The invoice must be approved and unpaid, and cover the advance.
moves:
  - {book: claims, asset: /invoice, from: /supplier, to: /bank, amount: "1"}
states:
  field: status
  first: [offered]
  posted: [accepted]
  steps:
    # The buyer may have paid since the offer.
    - {from: offered, to: accepted, policy: {organisation_in: /bank, role: submitter}, checks: [*unpaid]}
