"""Many records: each is committed once, and the caller learns what became of it."""

import asyncio
import time
import unittest
from queue import Queue
from threading import Event
from unittest import mock

import cbor2
from fake_node import FakeNode, problem, transactions, user

from minidlt import AsyncLedger, Ledger, LedgerError, refusals


class Chain:
    """Puts all that it is sent into blocks, but for the first requests, which it loses."""

    def __init__(self, lost=0, refuse=lambda _record: None):
        self.lost, self.refuse, self.height = lost, refuse, 7
        self.blocks, self.asked, self.seen = Queue(), Event(), []

    def __call__(self, method, path, body):
        if path == "/v1/status":
            return 200, {"height": self.height}
        if method == "GET":
            return iter(self.blocks.get, None)
        answers, taken = [], []
        for ident, operation in transactions(body).items():
            refusal = self.refuse(cbor2.loads(operation["record"]["contents"][0]))
            self.seen.append(ident)
            answers.append({"problem": refusal[1]} if refusal else {"id": ident, "status": "pending"})
            if not refusal:
                taken.append(ident)
        if self.lost:
            self.lost -= 1
        else:
            self.height += 1
            self.blocks.put({"height": self.height, "created": int(time.time() * 1000), "ids": taken})
        self.asked.set()
        return 202, {"transactions": answers}


class Bulk(unittest.TestCase):
    def open(self, chain, kind=Ledger):
        self.addCleanup(chain.blocks.put, None)
        return kind(user(FakeNode(self, chain)), patience=2)

    def test_what_a_node_lost_is_sent_again(self):
        chain = Chain(lost=1)
        records = [{"number": number} for number in range(1000)]
        with mock.patch("minidlt._sync.bulk._STALE", 0.1), self.open(chain) as ledger:
            committed = list(ledger.submit_all(records, public_only=True))
        self.assertEqual(sorted(done.record["number"] for done in committed), list(range(1000)))
        self.assertEqual({done.id for done in committed}, set(chain.seen))
        self.assertGreater(len(chain.seen), 1000)

    def test_refused_records_are_told_apart(self):
        refused = []
        chain = Chain(refuse=lambda record: problem("unknown-author", 403) if record["number"] == 1 else None)
        records = [{"number": 0}, {"number": 1}, {"number": b"2"}, {"number": 3}]
        with self.open(chain) as ledger:
            committed = ledger.submit_all(
                records, on_refused=lambda *refusal: refused.append(refusal), public_only=True
            )
            self.assertEqual({done.record["number"] for done in committed}, {0, 3})
        reasons = {record["number"]: type(error) for record, error in refused}
        self.assertEqual(reasons, {1: refusals.UnknownAuthor, b"2": TypeError})

    def test_refusal_is_raised_when_all_else_is_committed(self):
        chain = Chain(refuse=lambda record: problem("unknown-author", 403) if record == "b" else None)
        committed = []
        with self.open(chain) as ledger, self.assertRaises(refusals.UnknownAuthor) as raised:
            committed.extend(done.record for done in ledger.submit_all(["a", "b", "c"], public_only=True))
        self.assertEqual(len(committed), len(chain.seen) - 1)
        self.assertEqual((raised.exception.record, str(raised.exception)), ("b", "records[1]: refused"))

    def test_error_says_which_record_cannot_be_signed(self):
        records = [{"price": 1}, {"price": b"1"}]
        with self.open(Chain()) as ledger, self.assertRaisesRegex(TypeError, r"^records\[1\]\.price: ") as raised:
            list(ledger.submit_all(records, public_only=True))
        self.assertIs(raised.exception.record, records[1])

    def test_slow_source_holds_nothing_back(self):
        chain = Chain()

        def source():
            yield 0
            self.assertTrue(chain.asked.wait(5))
            yield 1

        with self.open(chain) as ledger:
            self.assertEqual([done.record for done in ledger.submit_all(source(), public_only=True)], [0, 1])

    def test_results_come_while_an_asynchronous_source_is_quiet(self):
        async def run():
            first = asyncio.Event()

            async def source():
                yield 0
                await asyncio.wait_for(first.wait(), 5)
                yield 1

            async with self.open(Chain(), AsyncLedger) as ledger:
                committed = []
                async for done in ledger.submit_all(source(), public_only=True):
                    committed.append(done.record)
                    first.set()
                return committed

        self.assertEqual(asyncio.run(run()), [0, 1])

    def test_call_without_a_loop_fails(self):
        with (
            self.assertRaisesRegex(LedgerError, "submitted nothing"),
            self.open(Chain()) as ledger,
            self.assertWarns(RuntimeWarning),
        ):
            ledger.submit_all([1], public_only=True)

    def test_awaiting_submits_all(self):
        async def run():
            async with self.open(Chain(), AsyncLedger) as ledger:
                return await ledger.submit_all([0, 1], public_only=True)

        self.assertCountEqual([done.record for done in asyncio.run(run())], [0, 1])


if __name__ == "__main__":
    unittest.main()
