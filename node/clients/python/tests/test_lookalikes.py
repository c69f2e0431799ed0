"""A record without a type is compared with the private types, if a node lists them."""

import unittest
from unittest import mock

from fake_node import FakeNode, pending, problem, user

from minidlt import Ledger

INVOICE = {"number": "I-1", "buyer": "Org02"}
KEYED = {"key": ["number"], "private": {"holders": ["Org01", "/buyer"]}}


def listed(**more):
    return 200, {"record_types": [{"name": "invoice", "keyed": KEYED, **more}]}


class Lookalikes(unittest.TestCase):
    def open(self, types):
        self.types = types
        self.node = FakeNode(self, lambda method, _path, body: pending(body) if method == "POST" else self.types)
        ledger = Ledger(user(self.node), patience=2)
        self.addCleanup(ledger.close)
        return ledger

    def test_failed_lookup_refuses_nothing_and_is_not_repeated(self):
        ledger = self.open(problem("not-ready", 503))
        for _ in range(2):
            ledger.submit(INVOICE)
        self.assertEqual([method for method, _, _ in self.node.requests], ["GET", "POST", "POST"])

    @mock.patch("minidlt._sync.lookalikes._MAX_AGE", 0)
    def test_type_counts_once_it_is_listed(self):
        ledger = self.open((200, {"record_types": []}))
        ledger.submit(INVOICE)

        self.types = listed()
        self.assertRaisesRegex(ValueError, "private type invoice", ledger.submit, INVOICE)
        self.assertEqual(len(self.node.bodies()), 1)

    def test_suspended_type_counts(self):
        ledger = self.open(listed(standing="suspended"))
        self.assertRaisesRegex(ValueError, "private type invoice", ledger.submit, INVOICE)
        self.assertEqual(self.node.bodies(), [])


if __name__ == "__main__":
    unittest.main()
