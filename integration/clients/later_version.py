"""Uses a private type without moves, whichever version it has. It calls only what release 0.4.0 offers.

usage: later_version.py USERS    the users of a running network with the private type `delivery` and the public `lot`
"""

import sys
import unittest
from pathlib import Path
from uuid import uuid4

from minidlt import Ledger, edits

USERS = Path(sys.argv.pop())


class Deliveries(unittest.TestCase):
    def setUp(self):
        self.ledger = Ledger.open(USERS / "trader")
        self.addCleanup(self.ledger.close)
        self.deliveries = self.ledger.records("delivery")
        self.row = {"number": str(uuid4()), "kg": 1}

    def stored(self):
        return self.deliveries.get(self.row["number"])

    def test_row_is_loaded_and_amended(self):
        self.deliveries.load([self.row])
        self.deliveries.load([{**self.row, "kg": 2}], amend=True)
        self.assertEqual(self.stored()["content"]["kg"], 2)

    def test_record_is_created_and_cancelled(self):
        self.ledger.revise([edits.create("delivery", self.row)])
        self.ledger.revise([edits.cancel(self.stored())])
        self.assertEqual(self.stored()["revision"], 2)

    def test_draft_pays_nothing(self):
        draft = self.ledger.draft_edits([edits.create("delivery", self.row)])
        self.assertEqual(self.ledger.payments(draft), [])

    def test_batch_also_has_a_public_record(self):
        self.ledger.revise([edits.create("delivery", self.row), edits.create("lot", self.row)])
        self.assertEqual(self.stored()["content"], self.row)
        self.assertEqual(self.ledger.records("lot").get(self.row["number"])["content"], self.row)


unittest.main()
