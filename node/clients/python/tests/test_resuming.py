"""What a program kept can be sent again after it has ended, and is on the ledger once."""

import asyncio
import unittest
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

from fake_node import NETWORK, FakeNode, committed, expired, pending, problem, user
from test_bulk import Chain

from minidlt import AsyncLedger, Expired, Ledger, Rejected, Unreachable


def recovered(states):
    """Answer as a network that was recovered after block 5: to each try, with a height and what a look-up finds."""
    states = [None, *states]

    def answer(method, path, _body):
        if method == "POST":
            states.pop(0)
            return problem("wrong-network", 422)
        height, found = states[0]
        status = {"height": height, "created": 1 << 60, "recoveries": [{"height": 5, "before": NETWORK.hex()}]}
        return expired(method, path, status, found)

    return answer


class Resuming(unittest.TestCase):
    def open(self, answer, kind=Ledger):
        self.node = FakeNode(self, answer)
        ledger = kind(user(self.node), patience=2)
        if kind is Ledger:
            self.addCleanup(ledger.close)
        return ledger

    def open_chain(self, kind=Ledger):
        self.chain = Chain()
        self.addCleanup(self.chain.blocks.put, None)
        return self.open(self.chain, kind)

    def test_same_bytes_are_sent_again(self):
        kept = []

        def keep(submissions):
            self.assertEqual(self.node.bodies(), [])
            kept.extend((one.record, one.kept) for one in submissions)

        submission = self.open(lambda _method, _path, body: pending(body)).submit(
            {"number": 1}, before_sending=keep, public_only=True
        )
        [(record, text)] = kept
        self.assertEqual((record, text.isascii(), "\n" in text), ({"number": 1}, True, False))
        sent = self.node.bodies()
        resumed = self.open(lambda _method, _path, body: committed(body)).resume(text, record).committed()
        self.assertEqual((resumed.id, resumed.record, self.node.bodies()), (submission.id, record, sent))

    def test_private_record_goes_on_with_its_attachments(self):
        with TemporaryDirectory() as directory:
            file = Path(directory, "invoice.pdf")
            file.write_bytes(b"27.18")
            ledger, kept = self.open(lambda method, _path, body: pending(body) if method == "POST" else (200, {})), []
            ledger.submit({"price": 27.18}, private_to=[], attachments=[file], before_sending=kept.extend)
            files = []

            def answer(method, _path, body):
                if method == "PUT":
                    files.append(body)
                elif method == "POST":
                    return committed(body) if files else problem("attachment-missing", 409, missing=[file.name])
                return 200, {}

            self.open(answer).resume(kept[0].kept).committed()
            self.assertEqual(files, [b"27.18"])

    def test_refusal_does_not_say_what_became_of_it(self):
        kept = []
        self.open(lambda _method, _path, body: pending(body)).submit(
            {"number": 1}, before_sending=kept.extend, public_only=True
        )
        found = committed(self.node.bodies()[0])
        ledger = self.open(lambda method, path, _body: expired(method, path, {"created": 1 << 60}, found))
        submission = ledger.resume(kept[0].kept)
        self.assertEqual(submission.committed().height, 5)
        found = problem("not-found", 404)
        with self.assertRaises(Expired):
            submission.committed()

    def test_another_chain_does_not_say_what_became_of_it(self):
        kept = []
        self.open(lambda _method, _path, body: pending(body)).submit(
            {"number": 1}, before_sending=kept.extend, public_only=True
        )
        other, lost = problem("wrong-network", 422), problem("not-found", 404)
        ledger = self.open(
            lambda method, path, _: other if method == "POST" else expired(method, path, {"created": 1 << 60}, lost)
        )
        with self.assertRaises(Unreachable) as raised:
            ledger.resume(kept[0].kept).committed()
        self.assertEqual([one.id for one in raised.exception.submissions], [kept[0].id])

    def test_recovered_network_says_what_became_of_it(self):
        for options in {}, {"private_to": []}:
            kept = []
            first = self.open(lambda _method, _path, body: pending(body))
            first.submit({"number": 1}, before_sending=kept.extend, **options, public_only=not options)
            found, lost = committed(self.node.bodies()[0]), problem("not-found", 404)
            # A node that lacks the last block from before cannot know.
            with patch("minidlt._sync.submission._BEHIND", 0):
                resumed = self.open(recovered([(4, lost), (5, found)])).resume(kept[0].kept)
                self.assertEqual(resumed.committed().height, 5)
            with self.assertRaisesRegex(Rejected, "never will be: the network was recovered after block 5; sign it"):
                self.open(recovered([(5, lost)])).resume(kept[0].kept).committed()

    def test_many_records_are_kept_before_they_are_sent(self):
        kept, lists = set(), []

        def keep(submissions):
            new = {one.id for one in submissions}
            self.assertTrue(new.isdisjoint(self.chain.seen))
            kept.update(new)
            lists.append(len(submissions))

        for records in [0, 1, 2], iter([0, 1, 2]):
            done = self.open_chain().submit_all(records, before_sending=keep, public_only=True)
            self.assertLessEqual({one.id for one in done}, kept)
        self.assertEqual(lists, [3, 1, 1, 1])

    def test_nothing_is_sent_that_was_not_kept(self):
        def keep(submissions):
            if submissions[0].record == 1:
                raise OSError("the disk is full")

        committed, refused = [], []
        with self.assertRaisesRegex(OSError, "the disk is full"):
            committed.extend(
                one.record
                for one in self.open_chain().submit_all(iter([0, 1, 2]), before_sending=keep, public_only=True)
            )
        self.assertEqual((committed, len(set(self.chain.seen))), ([0], 1))
        done = self.open_chain().submit_all(
            iter([0, 1, 2]), before_sending=keep, on_refused=lambda record, _: refused.append(record), public_only=True
        )
        self.assertEqual(({one.record for one in done}, refused), ({0, 2}, [1]))

    def test_function_that_must_be_awaited_is_awaited_or_refused(self):
        kept = []

        async def keep(submissions):
            await asyncio.sleep(0)
            kept.extend(submissions)

        async def run():
            async with self.open_chain(AsyncLedger) as ledger:
                return [one.id async for one in ledger.submit_all([1], before_sending=keep, public_only=True)]

        self.assertEqual(asyncio.run(run()), [one.id for one in kept])
        with self.assertRaisesRegex(TypeError, "AsyncLedger"):
            self.open(None).submit(1, before_sending=keep, public_only=True)
        self.assertEqual(self.node.requests, [])

    def test_other_text_is_refused(self):
        for text in ("", "{}", '"27"', '{"id": "ab", "expires": 1, "item": "é"}'):
            with self.subTest(text), self.assertRaisesRegex(ValueError, "was not `kept`"):
                self.open(None).resume(text)


if __name__ == "__main__":
    unittest.main()
