"""Runs the sum rules of EN 16931 on Peppol's example invoices: each passes, and fails with one cent changed.

Usage: peppol.py PROGRAM CHECKOUT, where CHECKOUT is a clone of OpenPEPPOL/peppol-bis-invoice-3.
"""

import copy
import json
import re
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from decimal import Decimal
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

Invoice = dict[str, Any]

TYPE = Path(__file__).resolve().parents[3] / "node/samples/invoices/en16931.yaml"
CENT = Decimal("0.01")
# Our fields for the elements of LegalMonetaryTotal.
TOTALS = {
    "LineExtensionAmount": "line_total",
    "AllowanceTotalAmount": "allowance_total",
    "ChargeTotalAmount": "charge_total",
    "TaxExclusiveAmount": "net",
    "TaxInclusiveAmount": "gross",
    "PrepaidAmount": "prepaid",
    "PayableRoundingAmount": "rounding",
    "PayableAmount": "payable",
}
# Each field is listed with the first rule that reads it.
RULES = {
    "BR-CO-10": ["line_total", "lines"],
    "BR-CO-11": ["allowance_total", "allowances"],
    "BR-CO-12": ["charge_total", "charges"],
    "BR-CO-13": ["net"],
    "BR-CO-14": ["vat_total", "vat"],
    "BR-CO-15": ["gross"],
    "BR-CO-16": ["payable", "prepaid", "rounding"],
}


def convert(path: Path) -> Invoice:
    """Copies the amounts of a UBL invoice or credit note, and computes none."""
    root = ElementTree.parse(path).getroot()
    for element in root.iter():
        element.tag, element.text = element.tag.rpartition("}")[2], (element.text or "").strip()

    def items(where: str) -> list[dict[str, Decimal]]:
        return [{"amount": Decimal(element.text or "")} for element in root.findall(where)]

    currency = root.findtext("DocumentCurrencyCode")
    # A second total may give the VAT in the currency of the tax office.
    [vat_total] = items(f"TaxTotal/TaxAmount[@currencyID='{currency}']")
    return {
        "number": root.findtext("ID"),
        "currency": currency,
        "lines": items(f"{root.tag}Line/LineExtensionAmount"),
        "allowances": items("AllowanceCharge[ChargeIndicator='false']/Amount"),
        "charges": items("AllowanceCharge[ChargeIndicator='true']/Amount"),
        "vat": items("TaxTotal/TaxSubtotal/TaxAmount"),
        "vat_total": vat_total["amount"],
        **{TOTALS[total.tag]: Decimal(total.text or "") for total in root.findall("LegalMonetaryTotal/*")},
    }


def changed(invoice: Invoice, field: str) -> Iterator[Invoice]:
    """Yields copies with a cent more or less in the field, or in one of its items."""
    value = invoice.get(field, 0)
    for cent in (CENT, -CENT):
        if not isinstance(value, list):
            yield {**invoice, field: value + cent}
            continue
        for at in range(len(value)):
            other = copy.deepcopy(invoice)
            other[field][at]["amount"] += cent
            yield other


def check(program: str, invoice: Invoice, file: Path) -> tuple[int, str]:
    # A float prints as the same decimal, up to 15 digits.
    file.write_text(json.dumps(invoice, default=float))
    command = [program, "record-type", "check", str(TYPE), str(file)]
    ended = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    return ended.returncode, ended.stdout + ended.stderr


def main(program: str, checkout: str) -> None:
    examples = sorted(Path(checkout).glob("rules/*examples/**/*.xml"))
    assert examples, f"{checkout} has no invoices in rules/examples; is it a clone of peppol-bis-invoice-3?"
    refused: Counter[str] = Counter()
    with tempfile.TemporaryDirectory() as directory:
        for example in examples:
            invoice, file = convert(example), Path(directory, f"{example.stem}.json")
            code, output = check(program, invoice, file)
            assert code == 0 and "1 record fit" in output, f"{example}: {output}"
            for rule, fields in RULES.items():
                for other in (other for field in fields for other in changed(invoice, field)):
                    code, output = check(program, other, file)
                    assert code == 2 and re.findall(r"BR-CO-\d+", output)[:1] == [rule], f"{rule}: {other}: {output}"
                    refused[rule] += 1
    print(f"{len(examples)} examples pass; {refused.total()} changes of one cent fail: {dict(refused)}")


if __name__ == "__main__":
    main(*sys.argv[1:])
