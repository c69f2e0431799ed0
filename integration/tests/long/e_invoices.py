"""Loads public e-invoices and bank statements, and compares the records with what other code reads from the files.

Usage: e_invoices.py PROGRAM DIRECTORY, which has XML files at any depth. Without DIRECTORY, it only measures. These
repositories have files: itplr-kosit/xrechnung-testsuite, ZUGFeRD/corpus, phax/phive-rules,
ConnectingEurope/eInvoicing-EN16931, OpenPEPPOL/peppol-bis-invoice-3, genkgo/camt, svapnil/iso20022.js,
viafintech/camt_parser and Subite-eu/camt-to-coda.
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
from pathlib import Path
from xml.etree.ElementTree import ParseError

from document_reader import INVOICES, parse, read_invoice, read_statements
from minidlt import Ledger

SAMPLE = Path(__file__).resolve().parents[3] / "node/samples/e-invoices"


def assert_agrees(expected, found, place):
    if isinstance(expected, dict):
        for field, value in expected.items():
            assert_agrees(value, found.get(field), f"{place}/{field}")
    elif isinstance(expected, list):
        for position, pair in enumerate(zip(expected, found or [], strict=True)):
            assert_agrees(*pair, f"{place}/{position}")
    elif isinstance(expected, set):
        assert found in expected, (place, expected, found)
    else:
        assert expected == (Decimal(str(found)) if isinstance(expected, Decimal) else found), (place, expected, found)


def command(*words):
    return [program, "submit", *words, "--as", "network/users/seller"]


def bookings(records):
    """Joins the parts of large batches."""
    whole = []
    for record in records:
        if "part" in record:
            whole[-1]["payments"] += record["payments"]
        else:
            whole.append(record)
    return whole


def check(path, seller):
    """Compares what the command line and Python read from the file, and returns the outcome."""
    try:
        root = parse(path)
    except ParseError:
        return "not XML"
    name = "invoice" if "Invoice" in root.tag or root.tag in {*INVOICES, "CrossIndustryDocument"} else "bank-entry"
    try:
        expected, parties = read_invoice(root) if root.tag in INVOICES else read_statements(root)
    except (AttributeError, KeyError, TypeError, ArithmeticError):
        # Then the product must refuse it, too.
        expected, parties = None, {}
    with open("parties.csv", "w", encoding="utf-8") as table:
        csv.writer(table).writerows([("identifier", "organisation"), *parties.items()])

    words = command(path, "--type", name, "--parties", "parties.csv", "--check")
    checked = subprocess.run(words, capture_output=True, text=True, check=False)
    if checked.returncode == 2:
        cause = next((line for line in checked.stderr.splitlines() if path.name in line), checked.stderr)
        print(f"refused: {cause.strip()}")
        return f"{name} refused"
    assert checked.returncode == 0 and expected is not None, checked.stderr

    records = [json.loads(line[line.index(": {") + 2 :]) for line in checked.stdout.splitlines() if ": {" in line]
    rows = seller.records(name).read_documents([path], parties="parties.csv").rows
    assert len(rows) == len(records)
    assert_agrees(expected, bookings(records), path.name)
    assert_agrees(expected, bookings(rows), path.name)
    return f"{name} read"


def compare(directory):
    outcomes = Counter()
    paths = sorted(path for path in directory.rglob("*") if path.suffix.lower() == ".xml")
    assert paths, f"{directory} has no XML files"
    with Ledger.open("network/users/seller") as seller:
        for path in paths:
            try:
                outcomes[check(path, seller)] += 1
            except Exception as error:
                print(f"FAILED: {path}: {error!r}")
                outcomes["FAILED"] += 1
    print(directory.name, dict(outcomes))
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


def load_statement(entries, payments):
    """Each entry has so many payments. Returns the seconds that it took."""
    text = (SAMPLE / "statement.xml").read_text(encoding="utf-8")
    payment = (
        '<TxDtls><Amt Ccy="EUR">1.00</Amt><Refs><EndToEndId>E-{0}</EndToEndId></Refs>'
        "<RltdPties><Dbtr><Pty><Nm>Customer {0}</Nm></Pty></Dbtr></RltdPties>"
        "<RmtInf><Ustrd>Invoice {0}</Ustrd></RmtInf></TxDtls>"
    )
    with open("large.xml", "w", encoding="utf-8") as file:
        file.write(text[: text.index("<Bal>")])
        for entry in range(entries):
            details = "".join(payment.format(entry * payments + serial) for serial in range(payments))
            file.write(
                f'<Ntry><Amt Ccy="EUR">{payments}</Amt><CdtDbtInd>CRDT</CdtDbtInd><BookgDt><Dt>2026-03-02</Dt></BookgDt>'
                f"<AcctSvcrRef>{entries}-{entry}</AcctSvcrRef><NtryDtls>{details}</NtryDtls></Ntry>"
            )
        file.write(text[text.index("</Stmt>") :])

    began = time.monotonic()
    words = [program, "submit", "large.xml", "--type", "bank-entry", "--parties", SAMPLE / "members.csv"]
    with subprocess.Popen([*words, "--as", "network/users/buyer"], stdout=subprocess.DEVNULL) as process:
        _, status, usage = os.wait4(process.pid, 0)
    assert status == 0
    seconds = time.monotonic() - began
    print(f"{entries} entries of {payments} payments: {seconds:.1f} s")
    report(f"peak memory for {entries} entries of {payments} payments, MiB", usage.ru_maxrss >> 10, 500)
    return seconds


def measure_statements():
    load_statement(1, 50_000)
    few = load_statement(5_000, 1)
    many = load_statement(50_000, 1)
    report("time for ten times the entries, as a factor", many / few, 12)


program, *directories = (Path(word).resolve() for word in sys.argv[1:])
with tempfile.TemporaryDirectory() as place:
    os.chdir(place)
    demo = [program, "demo", "--dir", "network"]
    start = [*demo, "--example", "e-invoices", "--no-data", "--detach", "--base-port", "20901"]
    subprocess.run(start, check=True, stdout=subprocess.DEVNULL)
    try:
        assert all([compare(directory) for directory in directories]), "files were not read as expected"
        measure(10_000, "--check")
        measure(500)
        measure_statements()
    finally:
        subprocess.run([*demo, "stop"], check=True)
