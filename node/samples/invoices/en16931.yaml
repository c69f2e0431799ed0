# The sums of an invoice or credit note under EN 16931: rules BR-CO-10 to BR-CO-16, and no others. Titles give the
# standard's numbers for the fields. All amounts are in the invoice's currency and have at most two decimals, so no sum
# needs rounding. Try it with: minidlt record-type check en16931.yaml FILE
schema:
  title: Invoice (EN 16931)
  type: object
  $defs:
    amount: {type: number, multipleOf: 0.01, x-unit: /currency}
    items:
      type: array
      items: {type: object, properties: {amount: {$ref: "#/$defs/amount"}}, required: [amount]}
  properties:
    number: {title: Number (BT-1), type: string}
    currency: {title: Currency (BT-5), type: string}
    lines: {title: Lines (BT-131), $ref: "#/$defs/items"}
    allowances: {title: Allowances (BT-92), $ref: "#/$defs/items"}
    charges: {title: Charges (BT-99), $ref: "#/$defs/items"}
    vat: {title: VAT by category (BT-117), $ref: "#/$defs/items"}
    line_total: {title: Line total (BT-106), $ref: "#/$defs/amount"}
    allowance_total: {title: Allowance total (BT-107), $ref: "#/$defs/amount"}
    charge_total: {title: Charge total (BT-108), $ref: "#/$defs/amount"}
    net: {title: Net total (BT-109), $ref: "#/$defs/amount"}
    vat_total: {title: VAT total (BT-110), $ref: "#/$defs/amount"}
    gross: {title: Gross total (BT-112), $ref: "#/$defs/amount"}
    prepaid: {title: Prepaid (BT-113), $ref: "#/$defs/amount"}
    rounding: {title: Rounding (BT-114), $ref: "#/$defs/amount"}
    payable: {title: Payable (BT-115), $ref: "#/$defs/amount"}
  required: [number, currency, lines, vat, line_total, net, gross, payable]
checks:
  - rule: self.line_total == self.lines.map(l, l.amount).sum()
    message: The lines must add up to their total (BR-CO-10).
  - rule: >-
      !has(self.allowance_total) && (!has(self.allowances) || size(self.allowances) == 0)
      || self.allowance_total == (has(self.allowances) ? self.allowances : []).map(a, a.amount).sum()
    message: The allowances must add up to their total (BR-CO-11).
  - rule: >-
      !has(self.charge_total) && (!has(self.charges) || size(self.charges) == 0)
      || self.charge_total == (has(self.charges) ? self.charges : []).map(c, c.amount).sum()
    message: The charges must add up to their total (BR-CO-12).
  - rule: >-
      self.net == self.line_total
      - (has(self.allowance_total) ? self.allowance_total : 0)
      + (has(self.charge_total) ? self.charge_total : 0)
    message: The net total must be the lines, less allowances, plus charges (BR-CO-13).
  - rule: >-
      !has(self.vat_total) && self.vat.all(v, v.amount == 0)
      || self.vat_total == self.vat.map(v, v.amount).sum()
    message: The VAT categories must add up to their total (BR-CO-14).
  - rule: >-
      self.gross == self.net + (has(self.vat_total) ? self.vat_total : 0)
    message: The gross total must be the net total plus VAT (BR-CO-15).
  - rule: >-
      self.payable == self.gross
      - (has(self.prepaid) ? self.prepaid : 0)
      + (has(self.rounding) ? self.rounding : 0)
    message: The payable amount must be the gross total, less prepayments, plus rounding (BR-CO-16).
