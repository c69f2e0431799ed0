"""The statements that all implementations share: read from files, and fetched from nodes that give the wrong one."""

import asyncio
import json
import unittest
from base64 import b64decode
from dataclasses import replace
from datetime import timedelta
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest import mock

import second_verifier
from fake_node import FakeNode, status, user

from minidlt import AsyncLedger, BadProof, Ledger, verify_statement
from minidlt.model import moment
from minidlt.operations import signed_form
from minidlt.proofs import network_of

VECTORS = json.loads((Path(__file__).parents[4] / "protocol/tests/statements.json").read_bytes())
GENESIS, PARTS = VECTORS["genesis"], [b64decode(part) for part in VECTORS["parts"]]


def file_of(line):
    return b"".join(PARTS[int(number)] for number in line.split(":")[-1].split())


SOUND = [file_of(one["parts"]) for one in VECTORS["sound"]]
# Trades of Org03 in blocks 2 to 5, in block 4, and from block 6 on; all lots of Org01; a public and a private lot.
TRADES, LOTS, _, FEWER_TRADES, LATER_TRADES, _, PUBLIC_LOT, PRIVATE_LOT = SOUND


class InFolder(unittest.TestCase):
    def setUp(self):
        folder = TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.path = Path(folder.name, "q1.statement")

    def verified(self, file):
        self.path.write_bytes(file)
        return verify_statement(self.path, GENESIS)


class Files(InFolder):
    @mock.patch("minidlt.statements._PIECE", 1000)
    def test_sound_ones_say_what_they_say_everywhere(self):
        for file, expected in zip(SOUND, VECTORS["sound"], strict=True):
            statement = self.verified(file)
            self.assertEqual((statement.says, statement.details["counts"]), (expected["says"], expected["counts"]))
            self.assertEqual(list(statement.entries()), expected["entries"])

    def test_false_ones_are_refused(self):
        self.assertEqual(len(VECTORS["false"]), 1000)
        for line in VECTORS["false"]:
            with self.assertRaises(BadProof, msg=line):
                self.verified(file_of(line))

    def test_verifier_that_is_written_from_the_page_agrees(self):
        genesis, network = json.loads(GENESIS), bytes.fromhex(network_of(GENESIS))
        for file in SOUND:
            second_verifier.verify(file, genesis, network)
        for line in VECTORS["false"]:
            with self.assertRaises(AssertionError, msg=line):
                second_verifier.verify(file_of(line), genesis, network)

    @unittest.skipUnless(find_spec("pandas"), "the client does not need pandas")
    def test_records_make_a_table(self):
        table = import_module("pandas").DataFrame(self.verified(TRADES).records())
        self.assertEqual(list(table["price"].fillna(0)), [21, 23, 24, 30, 0, 50])
        self.assertEqual(list(table["_destroyed"]), [False] * 4 + [True, False])

    def test_file_that_has_changed_is_not_read_to_its_end(self):
        statement = self.verified(TRADES)
        for other, why in (FEWER_TRADES, "has changed"), (TRADES[:-1], "cut off"):
            self.path.write_bytes(other)
            self.assertRaisesRegex(BadProof, why, list, statement.records())

    def test_periods_fit_without_gap_or_overlap(self):
        first, within, later, lots, lot = map(self.verified, (TRADES, FEWER_TRADES, LATER_TRADES, LOTS, PUBLIC_LOT))
        pairs = (later, first), (later, within), (first, later), (within, first)
        self.assertEqual([one.follows(earlier) for one, earlier in pairs], [True, False, False, False])
        for one, earlier in (later, lots), (lots, lot), (lot, lot):
            self.assertRaises(ValueError, one.follows, earlier)

    def test_tally_is_signed_only_as_true(self):
        for given in {"tally": True}, {"tally_since": 0}:
            self.assertEqual(signed_form({"set_record_type": given}), {"set_record_type": {"tally": True}})
        for given in {}, {"tally": False}, {"tally": None}, {"tally_since": None}:
            self.assertEqual(signed_form({"set_record_type": given}), {"set_record_type": {}})


class Fetching(InFolder):
    def setUp(self):
        super().setUp()
        said = self.verified(TRADES).details
        self.question = {"organisation": "Org03", "disclose": ["price", "deal.pdf"]}
        self.question |= {"since": moment(said["since"]), "until": moment(said["until"])}
        self.path.write_bytes(b"before")

    def node(self, file, organisation="Org01"):
        answers = {"/v1/status": status(), "/v1/record-types": (200, {"record_types": []})}
        return FakeNode(self, lambda _, path, __: answers.get(path, (200, file)), organisation)

    def ledger(self, *nodes, kind=Ledger):
        return kind(replace(user(*nodes), genesis=GENESIS))

    @mock.patch("minidlt._async.node._CHUNK", 1000)
    def test_foreign_node_is_not_asked_and_a_false_statement_is_passed_over(self):
        foreign = self.node(TRADES, "Org02")

        async def fetch():
            async with self.ledger(foreign, self.node(TRADES[:-1]), self.node(TRADES), kind=AsyncLedger) as ledger:
                return await ledger.statement("trade", self.path, **self.question)

        self.assertEqual(asyncio.run(fetch()), verify_statement(self.path, GENESIS))
        self.assertEqual((self.path.read_bytes(), self.path.stat().st_mode & 0o777), (TRADES, 0o600))
        self.assertEqual([path for _, path, _ in foreign.requests], ["/v1/status"])

    def test_balance_is_proven_only_as_it_was_asked_for(self):
        vectors = json.loads((Path(__file__).parents[4] / "protocol/tests/balances.json").read_bytes())
        node = self.node(b64decode(vectors["files"]["statement"]))
        asked = {"book": "cash", "path": self.path, "account": "Org01", "asset": "EUR"}
        asked |= {"since": "2023-11-14T22:13:22Z", "at": moment(1_700_000_004_000)}
        with Ledger(replace(user(node), genesis=vectors["genesis"])) as ledger:
            proof = ledger.balance_proof(**asked)
            for other in {"book": "gold"}, {"account": ""}, {"asset": "USD"}, {"since": None}, {"at": "2023-11-14"}:
                with self.assertRaisesRegex(BadProof, "not the one that was asked for", msg=other):
                    ledger.balance_proof(**asked | other)
        self.assertEqual(proof.details["closing"], {"balance": "1800", "reserved": "50"})
        self.assertEqual((sum(one["amount"] for one in proof.movements()), list(proof.records())), (-200, []))
        self.assertNotIn("type", proof.details)

    def test_answer_to_another_question_is_not_kept(self):
        later = {name: self.question[name] + timedelta(milliseconds=1) for name in ("since", "until")}
        others = [{"since": later["since"]}, {"until": later["until"]}, {"since": None}, {"organisation": None}]
        others += [{"disclose": ["price"]}, {"record_type": "lot"}]
        with self.ledger(self.node(TRADES)) as ledger:
            for other in others:
                with self.assertRaisesRegex(BadProof, "not the one that was asked for", msg=other):
                    ledger.statement(**{"record_type": "trade", "path": self.path, **self.question, **other})
        for file, private_to, name in [
            (LOTS, None, "L-1"),
            (PUBLIC_LOT, None, "L-2"),
            (PUBLIC_LOT, None, "L-1@Org02"),
            (PUBLIC_LOT, ["Org03"], "L-1"),
            (PRIVATE_LOT, ["Org02"], "P-1"),
        ]:
            with self.ledger(self.node(file)) as ledger, self.assertRaisesRegex(BadProof, "not the one", msg=name):
                ledger.records("lot", private_to=private_to).statement(name, self.path)
        self.assertEqual([one.read_bytes() for one in self.path.parent.iterdir()], [b"before"])

    def test_statement_of_another_private_record_is_not_kept(self):
        lot = {"name": "lot", "keyed": {"key": ["number"], "private": {"holders": ["buyer"]}}}
        answers = {"/v1/status": status(), "/v1/record-types": (200, {"record_types": [lot]})}
        node = FakeNode(self, lambda _, path, __: answers.get(path, (200, PRIVATE_LOT)))

        with self.ledger(node) as ledger:
            for records in ledger.records("lot"), ledger.records("lot", private_to=["Org03"]):
                self.path.write_bytes(b"before")
                for name in "P-2", "P-2@Org01":
                    self.assertRaisesRegex(BadProof, "not the one", records.statement, name, self.path)
                self.assertRaisesRegex(BadProof, "not the one", records.statement, "P-1", self.path, disclose=["note"])
                self.assertEqual(self.path.read_bytes(), b"before")

                for name in "P-1", "P-1@Org01":
                    self.assertEqual(records.statement(name, self.path), verify_statement(self.path, GENESIS))


if __name__ == "__main__":
    unittest.main()
