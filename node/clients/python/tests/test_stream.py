"""Each block comes once and in order, or an error says why not."""

import asyncio
import time
import unittest
import warnings
from itertools import count
from queue import Queue
from ssl import SSLSocket
from threading import Event, Thread, get_ident
from unittest.mock import patch

from fake_node import NETWORK, FakeNode, problem, status, user

from minidlt import AsyncLedger, ChainReplaced, Ledger, LedgerError, refusals

QUIET = 0.3


def blocks(*heights, chain="a"):
    """Yield blocks of a chain."""
    for height in heights:
        hashes = {"hash": f"{chain}{height}", "previous": f"{chain}{height - 1}"}
        yield {"height": height, **hashes, "created": 0, "content": []}


def late(*heights):
    """Yield blocks, each long after the one before."""
    for block in blocks(*heights):
        yield block
        time.sleep(4 * QUIET)


class Node:
    """What a node answers that has these frames, and then no more."""

    def __init__(self, frames, *state, **more):
        self.frames, self.status = frames, status(*state, **more)

    def __call__(self, _method, path, _body):
        return self.status if path == "/v1/status" else self._all()

    def _all(self):
        yield from self.frames
        time.sleep(20 * QUIET)


class Stale(Node):
    """A node that says that it is not current."""

    def __init__(self, frames, *state):
        super().__init__(frames, *state)
        self.status[1]["stale"] = "this node may lack the latest blocks"


class Short(Node):
    """A node that ends the stream after these frames. With `after`, its network was recovered after that block."""

    def __init__(self, frames, after=None):
        super().__init__(frames, network=NETWORK if after is None else b"\xab" * 32)
        self.status[1]["recoveries"] = [] if after is None else [{"height": after, "before": NETWORK.hex()}]

    def _all(self):
        yield from self.frames


class Stream(unittest.TestCase):
    def open(self, *answers, patience=2):
        def told(answer):
            return lambda *request: status() if request[1] == "/v1/status" else answer(*request)

        nodes = [FakeNode(self, answer if isinstance(answer, Node) else told(answer)) for answer in answers]
        ledger = Ledger(user(*nodes), patience=patience)
        self.addCleanup(ledger.close)
        return ledger

    def test_missing_block_comes_from_another_node(self):
        ledger = self.open(lambda *_: blocks(5, 7, 8), lambda *_: blocks(5, 6, 7))
        following = ledger.blocks(start=5)
        self.assertEqual([next(following).height for _ in range(3)], [5, 6, 7])

    def test_refusal_is_told_at_once(self):
        ledger = self.open(lambda *_: problem("bad-request", 400, detail="'my contract' is no name"), patience=60)
        with self.assertRaisesRegex(refusals.BadRequest, "is no name"):
            next(ledger.events("my contract", start=1))

    def test_nodes_that_only_break_off_are_given_up(self):
        with self.assertRaisesRegex(LedgerError, "ended the stream"):
            next(self.open(lambda *_: blocks(), patience=0.1).blocks(start=1))

    def test_leaving_the_loop_takes_no_time(self):
        readers = []
        receive = SSLSocket.recv

        def note_reader(*arguments):
            readers.append(get_ident())
            return receive(*arguments)

        with patch.object(SSLSocket, "recv", note_reader):
            for _ in self.open(lambda *_: blocks(*range(1, 10_000))).blocks(start=1):
                self.assertIn(get_ident(), readers)
                readers.clear()
                break
        self.assertNotIn(get_ident(), readers, "it waited for more from the node")

    def test_closing_ends_the_stream(self):
        frames, errors = Queue(), []
        self.addCleanup(frames.put, None)
        ledger = self.open(lambda *_: iter(frames.get, None))

        def follow():
            try:
                for _ in ledger.blocks(start=1):
                    came.put(True)
            except LedgerError as error:
                errors.append(str(error))

        came = Queue()
        thread = Thread(target=follow)
        thread.start()
        frames.put(next(blocks(1)))
        came.get()
        ledger.close()
        thread.join(5)
        self.assertEqual(errors, ["the ledger was closed"])

    def test_new_blocks_begin_when_they_are_asked_for(self):
        heights = count(7)

        def answer(_method, path, _body):
            return status(next(heights)) if path == "/v1/status" else blocks(int(path.partition("from=")[2]))

        ledger = Ledger(user(FakeNode(self, answer)), patience=2)
        self.addCleanup(ledger.close)
        following = ledger.blocks()
        ledger.status()
        self.assertEqual(next(following).height, 8)

    def test_replaced_chain_is_told(self):
        why = "block 6 was expected to have the hash a6, and has b6; .* rebuild the copy, from block 1"
        following = self.open(lambda *_: blocks(5, 6), lambda *_: blocks(7, chain="b")).blocks(start=5)
        self.assertEqual([next(following).height for _ in range(2)], [5, 6])
        with self.assertRaisesRegex(ChainReplaced, why):
            next(following)
        ledger = self.open(lambda *_: blocks(7, chain="b"))
        self.assertEqual(next(ledger.blocks(start=7, previous="b6")).height, 7)
        with self.assertRaisesRegex(ChainReplaced, why):
            next(ledger.blocks(start=7, previous="a6"))
        with self.assertRaisesRegex(ValueError, "give start"):
            ledger.blocks(previous="a6")

    def test_other_network_is_told(self):
        ledger = self.open(Node(blocks(1), network=b"\xab" * 32))
        with self.assertRaisesRegex(ChainReplaced, "127.0.0.1.* serves network abab.* has the new files"):
            next(ledger.blocks(start=1))

    def test_recovery_is_crossed_and_told_once(self):
        # The third node was not recovered, and has a block of its own.
        nodes = Short(blocks(5, 6)), Short(blocks(7), 6), Short(blocks(8, chain="b")), Short(blocks(8), 6)
        with patch("minidlt._sync.stream._PAUSE", 0), self.assertWarnsRegex(RuntimeWarning, "after block 6") as warned:
            following = self.open(*nodes).blocks(start=5)
            self.assertEqual([next(following).hash for _ in range(4)], ["a5", "a6", "a7", "a8"])
        self.assertEqual((len(warned.warnings), warned.filename), (1, __file__))
        with self.assertWarns(RuntimeWarning):
            self.assertEqual(next(self.open(Short(blocks(9), 6)).blocks(start=9)).height, 9)

    def test_branch_that_a_recovery_left_out_is_told(self):
        frames = [{"height": height, "events": [{"transaction": "", "name": "", "data": ""}]} for height in (7, 9)]
        following = self.open(Short(frames[:1]), Short(frames[1:], 6)).events("escrow", start=5)
        self.assertEqual(next(following).height, 7)
        with self.assertRaisesRegex(ChainReplaced, "recovered after block 6, without the later ones"):
            next(following)

    def test_chain_that_became_shorter_is_told(self):
        with patch("minidlt._sync.stream._QUIET", QUIET):
            for peers in (), (2, 3):
                with self.assertRaisesRegex(ChainReplaced, "block 6 .* hash a6, and no node has a block above 3"):
                    next(self.open(Node((), 3, peers)).blocks(start=7, previous="a6"))

    def test_node_that_is_cut_off_is_left(self):
        ended = Event()
        self.addCleanup(ended.set)

        def frames():
            yield from blocks(5, 6)
            ended.wait(30)
            ended.set()

        cut_off, well = Stale(frames(), 6, [None, None]), Node(blocks(7, 8), 8, [None, 8])
        with patch("minidlt._sync.stream._QUIET", QUIET):
            following = self.open(cut_off, well, patience=0.1).blocks(start=5)
            self.assertEqual([next(following).height for _ in range(4)], [5, 6, 7, 8])
            self.assertFalse(ended.is_set(), "it stayed until the node ended the stream")

    def test_node_that_is_cut_off_is_kept_if_no_other_is_current(self):
        with patch("minidlt._sync.stream._QUIET", QUIET):
            for others in [], [Stale((), 6, [None])]:
                following = self.open(Stale(late(5, 6, 7), 7, [None]), *others).blocks(start=5)
                self.assertEqual([next(following).height for _ in range(3)], [5, 6, 7])

    def test_quiet_network_is_waited_for(self):
        async def follow(node):
            async with AsyncLedger(user(FakeNode(self, node))) as ledger:
                following = ledger.blocks(start=5)
                return [(await anext(following)).height for _ in range(3)]

        with warnings.catch_warnings(), patch("minidlt._async.stream._QUIET", QUIET):
            warnings.simplefilter("error")
            for peers in [], [None, 7]:
                self.assertEqual(asyncio.run(follow(Node(late(5, 6, 7), 7, peers))), [5, 6, 7])


if __name__ == "__main__":
    unittest.main()
