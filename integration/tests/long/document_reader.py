"""Reads e-invoices and bank statements without any code of the product, to compare its mappings with."""

from decimal import Decimal
from xml.etree import ElementTree

INVOICES = {"Invoice", "CreditNote", "CrossIndustryInvoice"}
CREDIT_CODES = {"81", "83", "261", "262", "296", "308", "381", "396", "420", "458", "502", "503", "532"}
SIGNS = {"CRDT": 1, "DBIT": -1}
# Each field, with its element in UBL and in CII.
TOTALS = {
    "line_total": ("LineExtensionAmount", "LineTotalAmount"),
    "allowance_total": ("AllowanceTotalAmount", "AllowanceTotalAmount"),
    "charge_total": ("ChargeTotalAmount", "ChargeTotalAmount"),
    "net": ("TaxExclusiveAmount", "TaxBasisTotalAmount"),
    "gross": ("TaxInclusiveAmount", "GrandTotalAmount"),
    "prepaid": ("PrepaidAmount", "TotalPrepaidAmount"),
    "rounding": ("PayableRoundingAmount", "RoundingAmount"),
    "payable": ("PayableAmount", "DuePayableAmount"),
}


def parse(path):
    root = ElementTree.parse(path).getroot()
    for element in root.iter():
        element.tag = element.tag.rpartition("}")[2]
        element.text = (element.text or "").strip()
    return root[-1] if root.tag == "StandardBusinessDocument" else root


def number(element, path):
    text = element.findtext(path)
    return Decimal(text) if text else None


def day(text):
    digits = (text or "").replace("-", "")[:8]
    return f"{digits[:4]}-{digits[4:6]}-{digits[6:]}" if digits else None


def texts(element):
    return {"".join(part.text.upper().split()) for part in element.iter()} - {""}


def read_invoice(root):
    """Returns the expected record, and a table of parties with every text that only one party has."""
    is_cii = root.tag == "CrossIndustryInvoice"

    def either(ubl, cii):
        return cii if is_cii else ubl

    def read_line(line):
        return {
            "item": line.findtext(either("Item/Name", "SpecifiedTradeProduct/Name")),
            "quantity": number(line, either(ubl_quantity, "*/BilledQuantity")),
            "price": number(line, either("Price/PriceAmount", "*/NetPriceProductTradePrice/ChargeAmount")),
            "amount": number(line, either("LineExtensionAmount", "*/*/LineTotalAmount")),
        }

    seller = root.find(either("AccountingSupplierParty", ".//ApplicableHeaderTradeAgreement/SellerTradeParty"))
    buyer = root.find(either("AccountingCustomerParty", ".//ApplicableHeaderTradeAgreement/BuyerTradeParty"))
    totals = root.find(either("LegalMonetaryTotal", ".//SpecifiedTradeSettlementHeaderMonetarySummation"))
    code = root.findtext(either("InvoiceTypeCode", "ExchangedDocument/TypeCode"))
    ubl_quantity = "CreditedQuantity" if root.tag == "CreditNote" else "InvoicedQuantity"
    lines = root.findall(either(f"{root.tag}Line", "*/IncludedSupplyChainTradeLineItem"))
    billed = [line for line in lines if line.findtext("*/LineStatusReasonCode") in {None, "DETAIL"}]

    record = {field: number(totals, either(*names)) for field, names in TOTALS.items()}
    record |= {
        "seller": "Supplier",
        "kind": "credit-note" if root.tag == "CreditNote" or code in CREDIT_CODES else "invoice",
        "number": root.findtext(either("ID", "ExchangedDocument/ID")),
        "issued": day(root.findtext(either("IssueDate", "ExchangedDocument/IssueDateTime/*"))),
        "buyer": "Buyer",
        "seller_name": seller.findtext(either("*/PartyLegalEntity/RegistrationName", "Name")),
        "buyer_name": buyer.findtext(either("*/PartyLegalEntity/RegistrationName", "Name")),
        "currency": root.findtext(either("DocumentCurrencyCode", ".//InvoiceCurrencyCode")),
        "lines": [read_line(line) for line in billed],
    }
    dues = root.findall(either("DueDate", ".//DueDateDateTime/*")) or root.findall("PaymentMeans/PaymentDueDate")
    days = {day(due.text) for due in dues}
    record["due"] = days or None

    of_seller = texts(seller)
    of_buyer = texts(buyer)
    parties = dict.fromkeys(of_seller - of_buyer, "Supplier") | dict.fromkeys(of_buyer - of_seller, "Buyer")
    return [record], parties


def read_payment(payment, entry):
    amounts = [number(payment, path) for path in ["Amt", "AmtDtls/TxAmt/Amt", "AmtDtls/InstdAmt/Amt"]]
    amount = next((amount for amount in amounts if amount is not None), None)
    sign = SIGNS[payment.findtext("CdtDbtInd") or entry.findtext("CdtDbtInd")]
    return {
        "amount": None if amount is None else sign * amount,
        "debtor": payment.findtext("RltdPties/Dbtr//Nm") or None,
        "creditor": payment.findtext("RltdPties/Cdtr//Nm") or None,
    }


def read_entry(entry, statement):
    record = {
        "account": statement.findtext("Acct/Id/IBAN") or statement.findtext("Acct/Id/Othr/Id"),
        "holder": "Supplier",
        "amount": number(entry, "Amt") * SIGNS[entry.findtext("CdtDbtInd")],
        "currency": entry.find("Amt").get("Ccy"),
        "value_date": day(entry.findtext("ValDt/*")),
    }
    if booked := day(entry.findtext("BookgDt/*")):
        record["booked"] = booked

    # A payment without any of these facts may have no item.
    payments = [read_payment(payment, entry) for payment in entry.iter("TxDtls")]
    if all(any(value is not None for value in payment.values()) for payment in payments):
        record["payments"] = payments
    return record


def read_statements(root):
    records = []
    for statement in root.findall(".//BkToCstmrStmt/Stmt") + root.findall(".//BkToCstmrAcctRpt/Rpt"):
        for entry in statement.findall("Ntry"):
            is_pending = (entry.findtext("Sts/*") or entry.findtext("Sts")) in {"PDNG", "INFO", "FUTR"}
            awaits_booking_day = statement.tag == "Rpt" and entry.find("BookgDt/*") is None
            if not is_pending and not awaits_booking_day:
                records.append(read_entry(entry, statement))
    return records, {record["account"]: "Supplier" for record in records}
