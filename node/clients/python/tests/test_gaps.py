"""An answer is whole, or an error. A caller who accepts less is told what it lacks."""

import unittest
from dataclasses import replace

from fake_node import FakeNode, problem, status, user
from test_seeing import HERE, HIDDEN, NOT_HERE, RECORD, Chain, Hiding, private

from minidlt import Ledger, LedgerError

GAPS = {"missing": 1, "written_off": 0, "hidden": False, "records": [{"private_id": "aa", "written_off": False}]}


class Gaps(unittest.TestCase):
    def open(self, member):
        ledger = Ledger(member, patience=1)
        self.addCleanup(ledger.close)
        return ledger

    def lists(self, refusal=None, **lacks):
        """Return ways to list at a node that gives the `refusal`, unless a request accepts gaps."""
        found = {"height": 7, "position": 0, "created": 0, "result": {}, "matches": []}
        page = {"next": None, "to": 7, "partial": False, "records": [{}], "proposals": [{}], **lacks}
        page["transactions"] = [{**found, "transaction": private("aa", "Org01", content=None)}]

        def answer(_method, path, _body):
            if path == "/v1/status":
                return status()
            return (200, page) if not refusal or "partial=true" in path or "complete=false" in path else refusal

        ledger = self.open(user(FakeNode(self, answer)))
        return [
            lambda **options: list(ledger.records("invoice").list(private=True, **options)),
            lambda **options: list(ledger.transactions(complete=True, **options)),
            lambda **options: ledger.proposals(complete=True, **options),
        ]

    def test_gaps_go_to_the_handler_or_into_the_error(self):
        for gaps, kind, code in (GAPS, "not-ready", 503), (HIDDEN, "forbidden", 403):
            for read in self.lists(problem(kind, code, gaps=gaps), gaps=gaps):
                with self.assertRaises(LedgerError) as raised:
                    read()
                self.assertEqual(raised.exception.gaps, gaps)
                handled = []
                self.assertEqual(len(read(on_gaps=handled.append)), 1)
                self.assertEqual(handled, [gaps])
                with self.assertLogs("minidlt") as logged:
                    self.assertEqual(len(read(partial=True)), 1)
                self.assertEqual(len(logged.output), 1)

    def test_written_off_and_undelivered_records_stop_nothing(self):
        for member, gaps in ("gaps", {**GAPS, "missing": 0, "written_off": 1}), ("undelivered", GAPS):
            for read in self.lists(**{member: gaps}):
                with self.assertLogs("minidlt") as logged:
                    self.assertEqual(len(read()), 1)
                self.assertIn("1 written off" if member == "gaps" else "1 not delivered", logged.output[0])
                handled = []
                with self.assertNoLogs("minidlt"):
                    read(on_gaps=handled.append)
                self.assertEqual(handled, [gaps])

    def test_only_a_sibling_is_asked_for_records_that_a_node_lacks(self):
        page = {"transactions": [], "next": None, "to": 7, "partial": False}
        lacking = FakeNode(self, lambda *_: problem("not-ready", 503, gaps=GAPS))
        foreign, sibling = (FakeNode(self, lambda *_: (200, page), owner) for owner in ("Org02", "Org01"))
        with self.assertRaises(LedgerError) as raised:
            list(self.open(user(lacking, foreign)).transactions())
        self.assertEqual(raised.exception.gaps, GAPS)
        self.assertEqual(sum("transactions" in path for _, path, _ in lacking.requests), 1)
        self.assertEqual(list(self.open(user(lacking, foreign, sibling)).transactions()), [])

    def test_blocks_go_on_without_written_off_records(self):
        chain = Chain(private("aa", "Org01"), aa=NOT_HERE)
        page = {"next": None, "gaps": {**GAPS, "missing": 0, "written_off": 1}}
        node = FakeNode(self, lambda *request: (200, page) if "/contents" in request[1] else chain(*request))
        self.assertTrue(next(self.open(user(node)).blocks(start=7)).transactions[0].lost)

    def test_hosted_member_searches_at_its_host(self):
        record = private("aa", "Farm")
        member = user(FakeNode(self, Hiding(record), "Org02"), FakeNode(self, Chain(record, aa=HERE)))
        member = replace(member, identity=member.identity._replace(organisation="Farm"), host="Org01")
        [found] = self.open(member).transactions(("price", "eq", 27.18))
        self.assertEqual(found.transaction.records, [RECORD])
