"""A ledger is closed while another thread waits for a node's answer."""

import unittest
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import ExitStack
from tempfile import TemporaryFile
from threading import Event

from fake_node import FakeNode, status, user

from minidlt import Ledger, LedgerError

TEXT = b"the program's own data\n" * 10


class Closing(unittest.TestCase):
    def setUp(self):
        asked, self.may_answer = Event(), Event()

        def answer(_method, _path, _body):
            asked.set()
            self.may_answer.wait()
            return status()

        self.ledger = Ledger(user(FakeNode(self, answer)), patience=600)
        threads = ThreadPoolExecutor(1)
        self.addCleanup(threads.shutdown)
        self.addCleanup(self.may_answer.set)
        self.request = threads.submit(self.ledger.status)
        self.assertTrue(asked.wait(60))
        # No event says that the thread has begun to read.
        self.assertTrue(wait([self.request], 0.5).not_done)

    def test_request_ends_without_its_answer(self):
        self.ledger.close()
        with self.assertRaisesRegex(LedgerError, "the ledger was closed"):
            self.request.result(30)

    def test_late_answer_does_not_damage_files_that_were_opened_since(self):
        self.ledger.close()
        with ExitStack() as stack:
            # One of them gets the descriptor of the connection, if that is free.
            files = [stack.enter_context(TemporaryFile(buffering=0)) for _ in range(50)]
            for file in files:
                file.write(TEXT)
                file.seek(0)
            self.may_answer.set()
            self.assertIsInstance(self.request.exception(60), LedgerError)
            for file in files:
                file.seek(0)
                self.assertEqual(file.read(), TEXT)


if __name__ == "__main__":
    unittest.main()
