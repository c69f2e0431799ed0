"""An answer is complete, or says what it lacks."""

import unittest
from dataclasses import replace

from fake_node import FakeNode, status, user
from test_seeing import HERE, NOT_HERE, RECORD, Chain, private

from minidlt import Ledger, LedgerError

GAPS = {"missing": 1, "written_off": 0, "hidden": False, "records": [{"private_id": "aa", "written_off": False}]}


class Gaps(unittest.TestCase):
    def open(self, member):
        ledger = Ledger(member, patience=1)
        self.addCleanup(ledger.close)
        return ledger

    def lists(self, gaps):
        found = {"height": 7, "position": 0, "created": 0, "result": {}, "matches": []}
        page = {"next": None, "to": 7, "partial": False, "gaps": gaps, "records": [{}], "proposals": [{}]}
        page["transactions"] = [{**found, "transaction": private("aa", "Org01", content=None)}]
        node = FakeNode(self, lambda _method, path, _body: status() if path == "/v1/status" else (200, page))
        ledger = self.open(user(node))
        return [
            lambda **options: list(ledger.records("invoice").list(private=True, **options)),
            lambda **options: list(ledger.transactions(complete=True, **options)),
            lambda **options: ledger.proposals(complete=True, **options),
        ]

    def test_gaps_go_to_the_handler_or_into_the_error(self):
        for gaps in GAPS, {**GAPS, "missing": 0, "records": [], "hidden": True}:
            for read in self.lists(gaps):
                with self.assertRaisesRegex(LedgerError, "incomplete") as raised:
                    read()
                self.assertEqual(raised.exception.gaps, gaps)
                handled = []
                self.assertEqual(len(read(on_gaps=handled.append)), 1)
                self.assertEqual(handled, [gaps])

    def test_written_off_records_stop_nothing(self):
        for read in self.lists({**GAPS, "missing": 0, "written_off": 1}):
            self.assertEqual(len(read()), 1)

    def test_blocks_go_on_without_written_off_records(self):
        chain = Chain(private("aa", "Org01"), aa=NOT_HERE)
        page = {"next": None, "gaps": {**GAPS, "missing": 0, "written_off": 1}}
        node = FakeNode(self, lambda *request: (200, page) if "/contents" in request[1] else chain(*request))
        self.assertTrue(next(self.open(user(node)).blocks(start=7)).transactions[0].lost)

    def test_hosted_member_searches_at_its_host(self):
        record = private("aa", "Farm")
        member = user(FakeNode(self, Chain(record), "Org02"), FakeNode(self, Chain(record, aa=HERE)))
        member = replace(member, identity=member.identity._replace(organisation="Farm"), host="Org01")
        [found] = self.open(member).transactions(("price", "eq", 27.18))
        self.assertEqual(found.transaction.records, [RECORD])
