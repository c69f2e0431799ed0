"""One ledger in several event loops, threads and processes."""

import asyncio
import gc
import multiprocessing
import random
import unittest
import warnings
from concurrent.futures import ThreadPoolExecutor
from threading import Event, Thread, current_thread
from unittest import mock

from fake_node import GENESIS, FakeNode, committed, user

from minidlt import AsyncLedger, Ledger, verifier
from minidlt.proofs import network_of


class Processes(unittest.TestCase):
    def setUp(self):
        # The thread of each request. The node has one for each connection.
        self.served = []

        def answer(_method, _path, body):
            self.served.append(current_thread())
            return committed(body)

        self.node = FakeNode(self, answer)

    def in_child(self, work):
        child = multiprocessing.get_context("fork").Process(target=work)
        with warnings.catch_warnings():
            # Of a fork with threads, which is what is tested.
            warnings.simplefilter("ignore", DeprecationWarning)
            child.start()
        self.addCleanup(child.kill)
        child.join(30)
        self.assertEqual(child.exitcode, 0)

    def test_equal_records_differ_whatever_the_seed(self):
        ids = set()
        with Ledger(user(self.node)) as ledger, mock.patch("time.time_ns", return_value=1 << 60):
            for _ in range(2):
                random.seed(42)
                ids.add(ledger.submit({"gate": 4}, public_only=True).id)
        self.assertEqual(len(ids), 2)

    def test_each_event_loop_has_its_own_connections_and_closes_them(self):
        ledger = AsyncLedger(user(self.node))

        async def book(order):
            return (await (await ledger.submit({"order": order}, public_only=True)).committed()).record["order"]

        gc.collect()
        with warnings.catch_warnings(record=True) as warned, ThreadPoolExecutor(3) as threads:
            warnings.simplefilter("always", ResourceWarning)
            self.assertEqual([asyncio.run(book(order)) for order in range(3)], [0, 1, 2])
            self.assertEqual(list(threads.map(lambda order: asyncio.run(book(order)), range(9))), list(range(9)))
            for connection in self.served:
                connection.join(30)
                self.assertFalse(connection.is_alive())
            asyncio.run(ledger.close())
            gc.collect()
        self.assertEqual([str(one.message) for one in warned], [])
        self.assertEqual((len(self.served), len(set(self.served))), (24, 12))

    def test_child_leaves_the_connections_of_its_parent_alone(self):
        with Ledger(user(self.node)) as ledger:
            ledger.submit("parent", public_only=True)
            self.in_child(lambda: (ledger.submit("child", public_only=True), ledger.close()))
            ledger.submit("parent", public_only=True)
        before, child, after = self.served
        self.assertIs(before, after)
        self.assertIsNot(before, child)

    def test_child_can_verify_although_a_thread_of_its_parent_did(self):
        busy = Event()

        def verify():
            with verifier._LOCK:
                busy.set()
                # As long as a large proof takes.
                Event().wait(0.2)

        Thread(target=verify).start()
        busy.wait()
        self.in_child(lambda: network_of(GENESIS))


if __name__ == "__main__":
    unittest.main()
