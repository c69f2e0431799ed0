"""What a user's files lack, and how to get it."""

import asyncio
import json
import unittest
from datetime import timedelta
from inspect import isawaitable
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory

from fake_node import AUTHORITIES, FakeNode, user

from minidlt import AsyncLedger, Ledger, Unreachable, User, read_key


class Files(unittest.TestCase):
    def test_error_names_the_certificate_that_is_missing(self):
        clerk = user(1)
        clerk.certificate = Path("users/the clerk/tls.crt")
        with self.assertRaisesRegex(
            FileNotFoundError, r"minidlt renew 'users/the clerk' .*: 'users/the clerk/tls.crt'"
        ):
            Ledger(clerk)

    def test_open_ledgers_use_a_renewed_certificate(self):
        node = FakeNode(self, lambda *_: (200, {"height": 7}))

        async def ask(ledger):
            """Ask a ledger of either kind."""
            height = ledger.status()
            return await height if isawaitable(height) else height

        expired = {"lasts": timedelta(minutes=-1)}, "trader@Org01.pem expired at .* run minidlt renew"
        of_another_ca = {"issuer": None}, "no node answered"
        for kind, (old, why) in product((Ledger, AsyncLedger), (expired, of_another_ca)):

            async def run(kind=kind, old=old, why=why):
                ledger = kind(user(node, **old), patience=1)
                with self.assertRaisesRegex(Unreachable, why):
                    await ask(ledger)
                # This writes the same file.
                user(node)
                self.assertEqual(await ask(ledger), {"height": 7})
                if closing := ledger.close():
                    await closing

            with self.subTest(kind.__name__, old=old):
                asyncio.run(run())

    def test_each_of_several_cas_is_trusted_for_its_own_organisation(self):
        files = {name: path.read_text() for name, (path, _) in AUTHORITIES.items()}
        cas = {name: text[text.index("-----BEGIN CERTIFICATE") :] for name, text in files.items()}
        with TemporaryDirectory() as folder:
            path = Path(folder)
            (path / "genesis.yaml").write_text("organisations:\n- name: Org01\n  ca: that of the genesis\n")
            (path / "user.key").write_bytes(user(1).certificate_key.read_bytes())
            (path / "user.key").chmod(0o600)
            settings = {"identity": {"name": "trader", "organisation": "Org01"}, "nodes": [], "genesis": "genesis.yaml"}
            (path / "user.yaml").write_text(json.dumps(settings | {"ca": "ca.crt"}))
            (path / "ca.crt").write_text(cas["Org01"] + cas["Org02"])
            expected = {"Org01": ["that of the genesis", cas["Org01"]], "Org02": [cas["Org02"]]}
            self.assertEqual(User.read(path).authorities, expected)
            (path / "ca.crt").write_text(cas["Org02"])
            expected = {"Org01": ["that of the genesis"], "Org02": [cas["Org02"]]}
            self.assertEqual(User.read(path).authorities, expected)
            # The user's organisation joined later, and its CA has the name of the company.
            (path / "user.yaml").write_text(
                json.dumps(settings | {"ca": "ca.crt", "identity": {"name": "trader", "organisation": "Org05"}})
            )
            expected = {"Org01": ["that of the genesis"], "Org05": [cas["Org02"]]}
            self.assertEqual(User.read(path).authorities, expected)

    def test_genesis_of_a_recovered_network_gives_the_cas_that_are_still_trusted(self):
        with TemporaryDirectory() as folder:
            path = Path(folder)
            organisations = [
                {"name": "Org01", "ca": "current", "former_ca": "former", "revision": 2},
                {"name": "Org02", "ca": "removed", "standing": "revoked"},
            ]
            (path / "genesis.yaml").write_text(json.dumps({"organisations": organisations}))
            (path / "user.key").write_bytes(user(1).certificate_key.read_bytes())
            (path / "user.key").chmod(0o600)
            settings = {"identity": {"name": "trader", "organisation": "Org01"}, "nodes": [], "genesis": "genesis.yaml"}
            (path / "user.yaml").write_text(json.dumps(settings))
            self.assertEqual(User.read(path).authorities, {"Org01": ["current", "former"]})

    def test_key_that_others_can_read_is_refused(self):
        with TemporaryDirectory() as folder:
            path = Path(folder) / "user.key"
            path.write_bytes(user(1).certificate_key.read_bytes())
            path.chmod(0o644)
            with self.assertRaisesRegex(ValueError, "has mode 0644, .* chmod 600 .*user.key"):
                read_key(path)
            path.chmod(0o600)
            read_key(path)


if __name__ == "__main__":
    unittest.main()
