"""Ordinary work does not wait for the optimising compiler."""

import unittest
from unittest import mock

import wasmtime
from fake_node import GENESIS, NETWORK, FakeNode, committed, status, user

from minidlt import Ledger, compiler, verifier


class Compilers(unittest.TestCase):
    def setUp(self):
        for cached in compiler.baseline, verifier._verifier:
            cached.cache_clear()
            self.addCleanup(cached.cache_clear)

    def test_first_submission_needs_no_optimised_code(self):
        if not hasattr(wasmtime._ffi, "wasmtime_strategy_enum"):
            self.skipTest("this release of Wasmtime does not list its compilers")
        node = FakeNode(self, lambda _method, _path, body: committed(body) if body else status())
        with mock.patch.object(compiler, "optimised") as optimised, Ledger(user(node)) as ledger:
            ledger.submit({"price": 27}, public_only=True).committed()
        optimised.assert_not_called()
        # An engine takes only the code of its own compiler.
        with self.assertRaisesRegex(wasmtime.WasmtimeError, "(?i)winch"):
            wasmtime.Module.deserialize(wasmtime.Engine(), compiler.baseline()[1].serialize())

    def test_other_machines_get_optimised_code(self):
        with mock.patch("platform.machine", return_value="s390x"):
            self.assertIs(compiler.baseline(), compiler.optimised())
        self.assertEqual(verifier.ask({"network": {"genesis": GENESIS}})["id"], NETWORK.hex())


if __name__ == "__main__":
    unittest.main()
