"""Printable files are those of the command line."""

import unittest
from pathlib import Path

from minidlt import BadProof, printable, verify_printable

FOLDER = Path(__file__).resolve().parents[4] / "integration/data/printable"


def read(folder, name):
    """Return a printable file, and the genesis file of its network."""
    return (folder / name).read_text(encoding="utf-8"), (folder / "genesis.yaml").read_text(encoding="utf-8")


class PrintingTest(unittest.TestCase):
    def test_statement_is_printed_alike(self):
        html, genesis = read(FOLDER / "second", "by-booking.html")
        proof = verify_printable(html, genesis)

        self.assertEqual(printable(proof, genesis), html)
        self.assertEqual(printable(proof, genesis, format=2), html)
        self.assertRaisesRegex(ValueError, "format 1 cannot be written", printable, proof, genesis, format=1)

    def test_file_of_format_1_verifies_unless_it_was_altered(self):
        html, genesis = read(FOLDER, "account.html")
        verify_printable(html, genesis)

        with self.assertRaisesRegex(BadProof, "it was altered"):
            verify_printable(html.replace("-749.50", "749.50"), genesis)
