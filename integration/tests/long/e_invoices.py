"""Loads public e-invoices and bank statements, and compares the records with what other code reads from the files.

Usage: e_invoices.py PROGRAM DIRECTORY, which has clones of ConnectingEurope/eInvoicing-EN16931,
OpenPEPPOL/peppol-bis-invoice-3 and genkgo/camt. Without DIRECTORY, it only measures 10,000 invoices.
"""

import csv
import json
import os
import subprocess
import sys
import tempfile
import time
from collections import Counter
from decimal import Decimal
from hashlib import sha256
from pathlib import Path
from xml.etree import ElementTree

from minidlt import Ledger

SAMPLE = Path(__file__).resolve().parents[3] / "node/samples/e-invoices"
EXAMPLES = [
    "eInvoicing-EN16931/*/examples/*",
    "eInvoicing-EN16931/test/testfiles/*",
    "peppol-bis-invoice-3/rules/*examples/**/*",
    "camt/test/data/*",
]
# The beginnings of the names of files that are refused, each with the cause.
EXCEPTIONS = {
    # Reports and notifications are no statements, and EDIFACT is neither UBL nor CII.
    "camt052": "the mapping reads only",
    "camt054": "the mapping reads only",
    "EDIFACT": "the mapping reads only",
    # It is invalid on purpose, and has no statement.
    "camt053.v2.wrong": "the mapping reads only",
    # Its seller and its buyer have the same VAT number, so no table can tell them apart.
    "sample-discount-price": "is unknown",
    # Both its parties have the placeholder XX as their identifier.
    "XRechnung-O": "would not hold",
}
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
    return root


def number(element, path):
    text = element.findtext(path)
    return Decimal(text) if text else None


def read_invoice(root):
    """Returns the expected record, and a table of parties with every text that only one party has."""
    is_cii = root.tag == "CrossIndustryInvoice"

    def either(ubl, cii):
        return cii if is_cii else ubl

    seller = root.find(either("AccountingSupplierParty", ".//SellerTradeParty"))
    buyer = root.find(either("AccountingCustomerParty", ".//BuyerTradeParty"))
    totals = root.find(either("LegalMonetaryTotal", ".//SpecifiedTradeSettlementHeaderMonetarySummation"))
    is_credit = root.tag == "CreditNote" or root.findtext("ExchangedDocument/TypeCode") == "381"
    quantity = either("CreditedQuantity" if is_credit else "InvoicedQuantity", ".//BilledQuantity")
    record = {field: number(totals, either(*names)) for field, names in TOTALS.items()}
    record |= {
        "seller": "Supplier",
        "kind": "credit-note" if is_credit else "invoice",
        "number": root.findtext(either("ID", "ExchangedDocument/ID")),
        "buyer": "Buyer",
        "seller_name": seller.findtext(either(".//PartyLegalEntity/RegistrationName", "Name")),
        "buyer_name": buyer.findtext(either(".//PartyLegalEntity/RegistrationName", "Name")),
        "currency": root.findtext(either("DocumentCurrencyCode", ".//InvoiceCurrencyCode")),
        "lines": [
            {
                "item": line.findtext(either("Item/Name", "SpecifiedTradeProduct/Name")),
                "quantity": number(line, quantity),
                "price": number(line, either(".//PriceAmount", ".//NetPriceProductTradePrice/ChargeAmount")),
                "amount": number(line, either("LineExtensionAmount", ".//LineTotalAmount")),
            }
            for line in root.iter(either(f"{root.tag}Line", "IncludedSupplyChainTradeLineItem"))
        ],
    }
    of_seller, of_buyer = ({"".join(part.text.upper().split()) for part in party.iter()} for party in (seller, buyer))
    # Some examples give both parties one placeholder as their name.
    of_seller.discard("".join(record["buyer_name"].upper().split()))
    return [record], dict.fromkeys(of_seller - of_buyer, "Supplier") | dict.fromkeys(of_buyer - of_seller, "Buyer")


def read_statements(root):
    records = [
        {
            "account": "".join(statement.find("Acct/Id").itertext()).strip(),
            "statement": statement.findtext("Id"),
            "position": position,
            "holder": "Supplier",
            "amount": number(entry, "Amt") * {"CRDT": 1, "DBIT": -1}[entry.findtext("CdtDbtInd")],
            "currency": entry.find("Amt").get("Ccy"),
            "booked": entry.findtext("BookgDt/*", "")[:10] or None,
            "payments": [
                {"debtor": payment.findtext(".//Dbtr//Nm"), "creditor": payment.findtext(".//Cdtr//Nm")}
                for payment in entry.iter("TxDtls")
            ],
        }
        for statement in root.iter("Stmt")
        for position, entry in enumerate(statement.iter("Ntry"), 1)
    ]
    return records, {record["account"]: "Supplier" for record in records}


def assert_agrees(expected, found, place):
    if isinstance(expected, dict):
        for field, value in expected.items():
            assert_agrees(value, found.get(field), f"{place}/{field}")
    elif isinstance(expected, list):
        for position, pair in enumerate(zip(expected, found or [], strict=True)):
            assert_agrees(*pair, f"{place}/{position}")
    else:
        assert expected == (Decimal(str(found)) if isinstance(expected, Decimal) else found), (place, expected, found)


def command(*words):
    return [program, "submit", *words, "--as", "network/users/seller"]


def load(path, seller, buyer):
    """Python loads the file, and the command line must then find it unchanged. Returns what it was."""
    root = parse(path)
    is_invoice = root.tag in {"Invoice", "CreditNote", "CrossIndustryInvoice"}
    name = "invoice" if is_invoice else "bank-entry"
    expected, parties = read_invoice(root) if is_invoice else read_statements(root)
    with open("parties.csv", "w", encoding="utf-8") as table:
        csv.writer(table).writerows([("identifier", "organisation"), *parties.items()])
    check = command(path, "--type", name, "--parties", "parties.csv", "--check", "--amend", "--force")
    for beginning, cause in EXCEPTIONS.items():
        if path.name.startswith(beginning):
            refused = subprocess.run(check, capture_output=True, text=True, check=False)
            assert refused.returncode == 2 and cause in refused.stderr, refused
            return f"refused: {beginning}"

    # Many examples have the same number.
    records = seller.records(name)
    rows = records.read_documents([path], parties="parties.csv")
    report = records.load(rows, amend=True, force=True, endorsers=[buyer.user])
    *lines, summary = subprocess.check_output(check, text=True, stderr=subprocess.DEVNULL).splitlines()
    assert f"{len(expected)} unchanged" in summary, summary
    assert_agrees(expected, [json.loads(line[line.index(": {") + 2 :]) for line in lines], path.name)
    if is_invoice:
        key = "/".join(expected[0][field].replace("/", "%2F") for field in ("seller", "kind", "number"))
        stored = records.get(key)
        assert_agrees(expected[0], stored["content"], key)
        assert report.unchanged or stored["documents"][-1]["sha256"] == sha256(path.read_bytes()).hexdigest()
    return root.tag


def compare(directory):
    outcomes = Counter()
    with Ledger.open("network/users/seller") as seller, Ledger.open("network/users/buyer") as buyer:
        for pattern in EXAMPLES:
            paths = sorted(path for path in directory.glob(pattern) if path.suffix.lower() == ".xml")
            assert paths, f"there is no {directory / pattern}"
            for path in paths:
                try:
                    outcomes[load(path, seller, buyer)] += 1
                except Exception as error:
                    print(f"{path}: {error!r} {getattr(error, 'faults', '')}")
                    outcomes["FAILED"] += 1
    print(dict(outcomes))
    return "FAILED" not in outcomes


def report(name, figure, most):
    verdict = "met" if figure <= most else "missed"
    print(f"AIM {verdict}: {name}: {figure:.2f} (at most {most})")


def measure(count, *flags):
    """Each invoice has ten lines."""
    text = (SAMPLE / "invoice.xml").read_text(encoding="utf-8")
    lines = text[text.index("  <cac:InvoiceLine>") : text.index("</Invoice>")]
    for old, new in {lines: 5 * lines, "1050.00": "5250.00", "199.50": "997.50", "1249.50": "6247.50"}.items():
        text = text.replace(old, new)
    inbox = Path(tempfile.mkdtemp(dir="."))
    for serial in range(count):
        (inbox / f"{serial}.xml").write_text(text.replace("R-1001", f"M-{serial}"), encoding="utf-8")
    began = time.monotonic()
    words = command(inbox, "--type", "invoice", "--parties", SAMPLE / "members.csv", *flags)
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as process:
        for line in process.stdout:
            if ".xml: {" in line and "/9999.xml" in line:
                report(f"reading {count} invoices, s", time.monotonic() - began, 10)
        _, status, usage = os.wait4(process.pid, 0)
    assert status == 0 and f"{count} new" in line, line
    seconds = time.monotonic() - began
    print(f"{count} invoices of {len(text)} bytes {flags}: {seconds:.1f} s")
    report(f"peak memory for {count} invoices, MiB", usage.ru_maxrss >> 10, 300)


program, *directories = (Path(word).resolve() for word in sys.argv[1:])
with tempfile.TemporaryDirectory() as place:
    os.chdir(place)
    demo = [program, "demo", "--dir", "network"]
    start = [*demo, "--example", "e-invoices", "--no-data", "--detach", "--base-port", "20901"]
    subprocess.run(start, check=True, stdout=subprocess.DEVNULL)
    try:
        assert all(map(compare, directories)), "files were not read as expected"
        measure(10_000, "--check")
        measure(500)
    finally:
        subprocess.run([*demo, "stop"], check=True)
