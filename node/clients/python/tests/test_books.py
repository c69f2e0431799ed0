"""The options of books: what is signed of them, and which answers are accepted."""

import json
import unittest
from base64 import b64decode
from dataclasses import replace
from pathlib import Path

from fake_node import DIRECTORY, FakeNode, status, user

from minidlt import BadProof, Ledger
from minidlt.operations import signed_form

VECTORS = json.loads((Path(__file__).parents[4] / "protocol/tests/value-dates.json").read_bytes())


class Books(unittest.TestCase):
    def node(self, answer):
        return FakeNode(self, lambda _, path, __: status() if path == "/v1/status" else (200, answer(path)))

    def test_unused_options_are_not_signed(self):
        self.assertEqual(signed_form({"name": "cash", "authority": None, "dated": False}), {"name": "cash"})
        move = {"book": "cash", "to": "Org01", "amount": "1"}
        unused = {"when": None, "date": None, "control": None, "signed": False, "forced": False}
        self.assertEqual(signed_form({"moves": [move | unused]}), {"moves": [move]})

    def assert_answers_only(self, name, asked, *others):
        node = self.node(lambda _: b64decode(VECTORS["files"][name]))
        with Ledger(replace(user(node), genesis=VECTORS["genesis"])) as ledger:
            ledger.balance_proof("clearing", DIRECTORY / "proof", asset="EUR", **asked)
            for other in others:
                with self.assertRaisesRegex(BadProof, "not the one that was asked for", msg=other):
                    ledger.balance_proof("clearing", DIRECTORY / "proof", asset="EUR", **asked | other)

    def test_proof_is_of_the_value_date_that_was_asked_for(self):
        asked = {"account": "Org02", "value_date": "2023-12-01"}
        self.assert_answers_only("open", asked, {"value_date": "2023-11-30"}, {"value_date": None})

    def test_limit_does_not_pass_for_a_balance(self):
        self.assert_answers_only(
            "limit", {"account": "Org01", "since": "1970-01-01", "control": "limit"}, {"control": None}
        )

    def test_statement_waits_for_the_sums(self):
        summing = {"summing": True, "closing": {"balance": "0"}, "movements": [], "next": "more"}
        summed = {"closing": {"balance": "-7"}, "movements": [{"amount": "-7"}], "next": None}
        with Ledger(user(self.node(lambda path: summed if "after=more" in path else summing))) as ledger:
            statement = ledger.book("cash").movements("Org01", "EUR", value_date="2023-11-30")
            self.assertEqual((statement["closing"], list(statement["movements"])), ({"balance": -7}, [{"amount": -7}]))
