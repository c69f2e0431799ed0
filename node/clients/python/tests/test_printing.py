"""Printable files are those of the command line."""

import unittest
from pathlib import Path

from minidlt import BadProof, printable, verify_printable

FOLDER = Path(__file__).resolve().parents[4] / "integration/data/printable"


class PrintingTest(unittest.TestCase):
    def test_statement_is_printed_alike_and_cannot_be_altered(self):
        genesis = (FOLDER / "genesis.yaml").read_text(encoding="utf-8")
        html = (FOLDER / "account.html").read_text(encoding="utf-8")
        self.assertEqual(printable(verify_printable(html, genesis), genesis), html)
        with self.assertRaisesRegex(BadProof, "it was altered"):
            verify_printable(html.replace("-749.50", "749.50"), genesis)
