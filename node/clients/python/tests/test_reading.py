"""What is read is complete and what was asked for, or an error or warning says that it is not."""

import unittest

import cbor2
from fake_node import GENESIS, VECTORS, FakeNode, problem, status, user

from minidlt import BadProof, Expired, Ledger, LedgerError, Transaction, Unreachable, refusals
from minidlt.proofs import Proof


class Reading(unittest.TestCase):
    def open(self, *answers):
        ledger = Ledger(user(*(FakeNode(self, answer) for answer in answers)), patience=2)
        self.addCleanup(ledger.close)
        return ledger

    def test_unknown_operation_is_not_taken_for_one_without_records(self):
        fields = {"id": "0" * 64, "author": {"name": "trader", "organisation": "Org01"}}
        self.assertEqual(Transaction.of(fields | {"operation": {"withdraw": {}}}, 1).records, [])
        later = Transaction.of(fields | {"operation": {"bundle": {}}}, 1)
        self.assertRaisesRegex(LedgerError, "unknown operation 'bundle'; upgrade", lambda: later.records)

    def test_receipt_of_another_transaction_is_refused(self):
        receipt = VECTORS["receipt"]
        proven = Proof(receipt, GENESIS).verify()
        self.assertEqual(Proof(receipt, GENESIS, proven.details["id"]).verify(), proven)
        with self.assertRaisesRegex(BadProof, "not about 0000"):
            self.open(lambda *_: (200, receipt.encode())).receipt("00" * 32).verify()

    def test_certified_blocks_are_neither_repeated_nor_skipped(self):
        def page(*heights):
            return lambda *_: (200, b"".join(cbor2.dumps({"block": {"header": {"height": one}}}) for one in heights))

        for wrong in page(1, 2), page(1, 3), lambda *_: (200, b"\xa1"):
            with self.assertRaisesRegex(Unreachable, r"does not have block \d in its place"):
                list(self.open(wrong).certified_blocks())

    def test_search_waits_for_the_index(self):
        found = {
            "height": 1,
            "position": 0,
            "created": 0,
            "result": {"status": "ok"},
            "matches": [0],
            "transaction": {"id": "ab", "author": {"name": "trader", "organisation": "Org01"}, "operation": {}},
        }
        page = {"next": None, "to": 0, "transactions": []}
        pages = iter([{**page, "partial": True}, {**page, "transactions": [found], "partial": False}])
        self.assertEqual([one.height for one in self.open(lambda *_: (200, next(pages))).transactions()], [1])

    def test_search_does_not_end_at_a_node_with_fewer_blocks(self):
        page = {"transactions": [], "next": None, "partial": False}
        pages = [{**page, "to": 100, "next": "more"}, {**page, "to": 90}, {**page, "to": 101}]
        node = FakeNode(self, lambda *_: (200, pages.pop(0)))
        with Ledger(user(node)) as ledger:
            self.assertEqual(list(ledger.transactions()), [])
        self.assertEqual(pages, [])

    def test_search_can_be_limited_to_some_blocks(self):
        node = FakeNode(self, lambda *_: (200, {"transactions": [], "next": None, "to": 9, "partial": False}))
        with Ledger(user(node)) as ledger:
            self.assertEqual(list(ledger.transactions(start=0, end=9)), [])
        self.assertIn("from=0&to=9&", node.requests[0][1])

    def test_search_goes_on_at_a_node_that_has_the_index(self):
        def lacks(*_):
            return problem("not-indexed", 409, fields=["price"])

        page = {"transactions": [], "next": None, "to": 9, "partial": False}
        condition = ("price", "ge", 27)
        self.assertEqual(list(self.open(lacks, lambda *_: (200, page)).transactions(condition)), [])
        with self.assertRaises(refusals.NotIndexed):
            next(self.open(lacks, lacks).transactions(condition))

    def test_block_tells_what_failed(self):
        author, failed = {"name": "trader", "organisation": "Org01"}, {"status": "failed", "reason": "no money"}
        content = [{"id": "aa", "author": author, "operation": {}, "result": failed}]
        content += [{"id": "bb", "author": author, "operation": {}}]
        block = {"height": 7, "hash": "", "previous": "", "created": 0, "content": content}
        ledger = self.open(lambda _method, path, _body: status() if path == "/v1/status" else iter([block]))
        self.assertEqual([one.result for one in next(ledger.blocks(start=7)).transactions], [failed, None])

    def test_expired_transaction_has_no_content(self):
        dumped = {"id": "ab", "status": "dumped", "detail": "nobody was missing"}
        with self.assertRaises(Expired):
            self.open(lambda *_: (200, dumped)).transaction("ab")


if __name__ == "__main__":
    unittest.main()
