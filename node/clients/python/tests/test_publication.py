"""A record without a key is signed only if a node or its user says that it may be public."""

import unittest

from fake_node import FakeNode, pending, problem, user

from minidlt import Ledger, LedgerError

PRICE = {"price": 27}


def listed(**more):
    return 200, {"record_types": [], "requires_public_only": False, **more}


class Publication(unittest.TestCase):
    def open(self, types):
        self.types = types
        self.node = FakeNode(self, lambda method, _path, body: pending(body) if method == "POST" else self.types)
        ledger = Ledger(user(self.node), patience=0.5)
        self.addCleanup(ledger.close)
        return ledger

    def test_failed_lookup_signs_nothing(self):
        ledger = self.open(problem("not-ready", 503))
        self.assertRaises(LedgerError, ledger.submit, PRICE)
        self.assertEqual(self.node.bodies(), [])

    def test_older_node_cannot_tell(self):
        ledger = self.open((200, {"record_types": []}))
        self.assertRaisesRegex(ValueError, "public_only", ledger.submit, PRICE)

    def test_first_private_record_changes_the_default_at_once(self):
        ledger = self.open(listed())
        ledger.submit(PRICE)

        self.types = listed(requires_public_only=True)
        self.assertRaisesRegex(ValueError, "public_only", ledger.submit, PRICE)
        self.assertEqual(len(self.node.bodies()), 1)

    def test_public_only_needs_no_lookup(self):
        ledger = self.open(listed(requires_public_only=True))
        ledger.submit(PRICE, public_only=True)
        self.assertEqual([method for method, _, _ in self.node.requests], ["POST"])


if __name__ == "__main__":
    unittest.main()
