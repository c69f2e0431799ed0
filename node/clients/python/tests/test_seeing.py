"""Whoever may see a private record gets it, or an error: a block never seems to have none."""

import json
import time
import unittest
from urllib.parse import parse_qs, urlsplit

from fake_node import FakeNode, committed, enrolled, problem, status, transactions, user

from minidlt import Ledger, LedgerError, Unreachable

RECORD = {"price": 27.18}
HERE, DESTROYED, NOT_HERE = {"content": RECORD}, {}, {"content": None}
HIDDEN = {"missing": 0, "written_off": 0, "records": [], "hidden": True}


def private(ident, *holders, **shown):
    """Return a private record, as a node shows it."""
    operation = {"private": {"root": "00", "holders": list(holders)}}
    return {"id": ident, "author": {"name": "trader", "organisation": "Org01"}, "operation": operation, **shown}


def share(record, to):
    operation = {"custody": {"share": {"record": record, "root": "00", "with": to}}}
    return {"id": "ff", "author": {"name": "trader", "organisation": "Org03"}, "operation": operation}


class Chain:
    """A node with a single block. `shown` says what it adds to each private record."""

    created = 0

    def __init__(self, *block, **shown):
        self.block, self.shown = block, shown

    def __call__(self, _method, path, _body):
        address = urlsplit(path)
        content = [{**one, **self.shown.get(one["id"], {})} for one in self.block]
        if address.path == "/v1/status":
            return status()
        if address.path == "/v1/nodes":
            return 200, {"nodes": [enrolled("Org01"), enrolled("Org02")]}
        if address.path == "/v1/events":
            return iter([{"height": 7, "hash": "", "previous": "", "created": self.created, "content": content}])
        place = {"height": 7, "position": 0, "created": 0, "result": {"status": "ok"}}
        if address.path == "/v1/transactions":
            question = {name: value for name, [value] in parse_qs(address.query).items()}
            asked = question.get("operation", "").split(".")[0]
            price = json.loads(question.get("where", "::null").split(":")[2])
            found = [
                {**place, "matches": [], "transaction": one}
                for one in content
                if int(question.get("from", 0)) <= 7
                and asked in {"", *one["operation"]}
                and price in {None, (one.get("content") or {}).get("price")}
            ]
            return 200, {"transactions": found, "next": None, "to": 7, "partial": False}
        if address.path.endswith("/contents"):
            return 200, {"records": [], "next": None}
        found = [one for one in content if one["id"] == address.path.split("/")[3]]
        return (200, {**place, "status": "committed", "transaction": found[0]}) if found else problem("not-found", 404)


class Hiding(Chain):
    """Another organisation's node, which knows that a search may need private records of the user's."""

    def __call__(self, method, path, body):
        if not path.startswith("/v1/transactions?"):
            return super().__call__(method, path, body)
        if "complete=false" in path:
            return 200, {**super().__call__(method, path, body)[1], "gaps": HIDDEN}
        return problem("forbidden", 403, gaps=HIDDEN)


class Seeing(unittest.TestCase):
    def open(self, *nodes, patience=2):
        ledger = Ledger(user(*nodes), patience=patience)
        self.addCleanup(ledger.close)
        return ledger

    def ways(self, ledger, ident="aa"):
        """Return ways to read the records of a transaction."""
        return {
            "follow": lambda: next(ledger.blocks(start=7)).transactions[0].records,
            "find": lambda: next(ledger.transactions()).transaction.records,
            "look up": lambda: ledger.transaction(ident).records,
        }

    def test_private_record_comes_from_an_own_node_if_another_one_answers(self):
        theirs = FakeNode(self, Chain(private("aa", "Org01")), "Org02")
        for shown, expected in ((HERE, [RECORD]), (DESTROYED, [])):
            ours = FakeNode(self, Chain(private("aa", "Org01"), aa=shown))
            for way, read in self.ways(self.open(theirs, ours)).items():
                with self.subTest(way, expected=expected):
                    self.assertEqual(read(), expected)

    def test_error_says_that_no_own_node_answers(self):
        theirs, gone = FakeNode(self, Chain(private("aa", "Org01")), "Org02"), FakeNode(self, None)
        gone.stop()
        for way, read in self.ways(self.open(theirs, gone, patience=0.1)).items():
            with self.subTest(way), self.assertRaisesRegex(Unreachable, "only nodes of Org01 can show .* aa: "):
                read()

    def test_record_that_a_node_is_still_getting_is_waited_for(self):
        chain = Chain(private("aa", "Org01"), aa=NOT_HERE)
        node = FakeNode(self, chain)
        ways = self.ways(self.open(node, patience=0.1))
        # For a search, the node itself waits.
        del ways["find"]
        for way, read in ways.items():
            with self.subTest(way), self.assertRaisesRegex(Unreachable, "still getting .*without_lost=True"):
                read()
        asked = len(node.requests)

        def answer(*request):
            if len(node.requests) > asked + 2:
                chain.shown = {"aa": HERE}
            return chain(*request)

        node.answer = answer
        self.assertEqual(self.open(node).transaction("aa").records, [RECORD])

    def test_blocks_can_be_read_without_lost_records(self):
        lost = {"aa": NOT_HERE, "bb": NOT_HERE, "cc": NOT_HERE, "dd": NOT_HERE}
        records = *(private(ident, "Org01") for ident in [*lost, "ee"]), private("ff", "Org02")
        ours = FakeNode(self, Chain(*records, **lost, ee=HERE))
        for nodes in [ours], [FakeNode(self, Chain(*records), "Org02"), ours]:
            ours.requests.clear()
            found = next(self.open(*nodes, patience=1).blocks(start=7, without_lost=True)).transactions
            self.assertEqual([one.lost for one in found], [True] * 4 + [False] * 2)
            self.assertEqual([one.records for one in found], [[], [], [], [], [RECORD], []])
            # It waited for the first one only.
            paths = [path for _, path, _ in ours.requests]
            self.assertEqual([paths.count(f"/v1/transactions/{ident}") for ident in ("bb", "cc", "dd")], [1, 1, 1])

    def test_records_that_may_still_come_are_not_taken_for_lost(self):
        chain = Chain(private("aa", "Org01"), aa=NOT_HERE)
        node = FakeNode(self, chain)
        ledger = self.open(node, patience=1)
        self.assertTrue(next(ledger.blocks(start=7, without_lost=True)).transactions[0].lost)
        chain.created = time.time() * 1000
        asked = len(node.requests)

        def answer(*request):
            if len(node.requests) > asked + 4:
                chain.shown = {"aa": HERE}
            return chain(*request)

        node.answer = answer
        self.assertEqual(next(ledger.blocks(start=7, without_lost=True)).transactions[0].records, [RECORD])
        theirs = FakeNode(self, Chain(private("aa", "Org01")), "Org02")
        node.answer = Chain()
        with self.assertRaisesRegex(Unreachable, "does not have this block yet"):
            next(self.open(theirs, node, patience=0.1).blocks(start=7, without_lost=True))

    def test_lost_record_can_be_purged(self):
        chain, sent = Chain(private("aa" * 32, "Org01"), **{"aa" * 32: NOT_HERE}), []

        def answer(method, path, body):
            sent.extend(transactions(body).values())
            return committed(body) if method == "POST" else chain(method, path, body)

        self.open(FakeNode(self, answer), patience=0.1).purge("aa" * 32)
        self.assertEqual(sent[0], {"custody": {"purge": {"record": b"\xaa" * 32, "holders": ["Org01"]}}})

    def test_own_node_that_lacks_the_block_is_waited_for(self):
        theirs, ours = FakeNode(self, Chain(private("aa", "Org01")), "Org02"), FakeNode(self, Chain())
        with self.assertRaisesRegex(Unreachable, "does not have this block yet"):
            next(self.open(theirs, ours, patience=0.1).blocks(start=7))

    def test_records_of_others_are_not_waited_for_unless_they_were_shared(self):
        gone = FakeNode(self, None)
        gone.stop()
        record = private("aa", "Org03")
        theirs = FakeNode(self, Chain(record, share("aa", "Org02")), "Org02")
        self.assertEqual(self.open(theirs, gone, patience=0.1).transaction("aa").records, [])
        theirs.answer = Chain(record, share("aa", "Org01"))
        ours = FakeNode(self, Chain(record, aa=HERE))
        self.assertEqual(self.open(theirs, ours).transaction("aa").records, [RECORD])

    def test_shares_are_read_once(self):
        record = private("aa", "Org03")
        theirs = FakeNode(self, Chain(record, share("aa", "Org01")), "Org02")
        ledger = self.open(theirs, FakeNode(self, Chain(record, aa=HERE)))
        for _ in range(2):
            self.assertEqual(next(ledger.blocks(start=7)).transactions[0].records, [RECORD])
        questions = [parse_qs(urlsplit(path).query) for _, path, _ in theirs.requests]
        self.assertEqual([asked["from"] for asked in questions if "operation" in asked], [["0"], ["8"]])

    def test_conditions_are_tested_by_an_own_node_if_there_are_private_records(self):
        condition = ("price", "eq", 27.18)
        theirs = FakeNode(self, Hiding(private("aa", "Org01")), "Org02")
        ours = FakeNode(self, Chain(private("aa", "Org01"), aa=HERE))
        for options in {}, {"on_gaps": self.fail}:
            [found] = self.open(theirs, ours).transactions(condition, **options)
            self.assertEqual(found.transaction.records, [RECORD])
        with self.assertRaises(LedgerError) as raised:
            list(self.open(theirs).transactions(condition))
        self.assertEqual(raised.exception.gaps, HIDDEN)

    def test_conditions_need_no_own_node_if_all_private_records_are_of_others(self):
        theirs = FakeNode(self, Chain(private("aa", "Org02")), "Org02")
        self.assertEqual(list(self.open(theirs).transactions(("price", "eq", 27.18))), [])


if __name__ == "__main__":
    unittest.main()
