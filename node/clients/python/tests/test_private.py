"""Private records go to nodes of their holders, and to nobody else."""

import json
import time
import unittest
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from tempfile import TemporaryDirectory

from fake_node import (
    AUTHORITIES,
    VECTORS,
    FakeNode,
    _certificate,
    committed,
    home,
    pending,
    problem,
    transactions,
    user,
)

from minidlt import Ledger, LedgerError, Unreachable, Untrusted, User, refusals


def well(method, _path, body):
    return (
        pending(body) if method == "POST" else (200, {"height": 1, "record_types": [], "requires_public_only": False})
    )


class Private(unittest.TestCase):
    def open(self, *nodes, patience=2):
        ledger = Ledger(user(*nodes), patience=patience)
        self.addCleanup(ledger.close)
        return ledger

    def test_only_a_holders_node_gets_the_record(self):
        theirs, ours = FakeNode(self, well, "Org02"), FakeNode(self, well)
        ledger = self.open(theirs, ours)
        ledger.submit({"price": 27.18}, private_to=[])
        self.assertEqual((len(theirs.bodies()), len(ours.bodies())), (0, 1))
        ours.answer = lambda *_: None
        ledger = self.open(theirs, ours, patience=0.1)
        with self.assertRaises(LedgerError):
            ledger.submit({"price": 27.18}, private_to=["Org01"])
        self.assertEqual(theirs.bodies(), [])

    def test_record_is_never_kept_for_ever_by_mistake(self):
        node = FakeNode(self, well)
        for term in timedelta(0), timedelta(-1):
            for private_to in [], None:
                with self.subTest(term, private_to=private_to), self.assertRaises(ValueError):
                    self.open(node).submit({"price": 27.18}, private_to=private_to, keep_for=term)
        self.assertEqual(node.bodies(), [])

    def test_type_without_a_name_is_not_left_out(self):
        node = FakeNode(self, well)
        for private_to in [], None:
            self.open(node).submit({"price": 27.18}, record_type="", private_to=private_to)
        for [operation] in map(list, map(dict.values, map(transactions, node.bodies()))):
            [what] = operation.values()
            self.assertEqual(what["type"], "")

    def test_node_that_took_over_an_address_gets_nothing(self):
        ours = FakeNode(self, well)
        ledger = self.open(ours, patience=0.1)
        ledger.status()
        # This ends the open connection.
        ours.answer = lambda *_: None
        with self.assertRaises(LedgerError):
            ledger.status()
        ours.stop()
        for organisation, authority in (("Org02", "Org02"), ("Org01", "Org02")):
            other = FakeNode(self, well, organisation, ours.port, authority)
            with self.assertRaises(Untrusted):
                ledger.submit({"price": 27.18}, private_to=["Org01"])
            self.assertEqual(other.requests, [])
            other.stop()

    def test_certificate_under_the_ca_of_another_member_makes_no_holder(self):
        node = FakeNode(self, well, "Org01", authority="Org02")
        trader = user(node)
        # The CAs of all members: in the genesis, and in the file `ca`.
        for ledger in Ledger(trader), Ledger.open(home(self, trader), key=trader.key):
            with ledger:
                for ask in (
                    lambda one: one.submit({"price": 27.18}, private_to=["Org02"]),
                    lambda one: one.private("ab"),
                ):
                    self.assertRaisesRegex(Untrusted, "is not from the CA of Org01$", ask, ledger)
        self.assertEqual(node.requests, [])

    def open_with_later_ca(self, node, ca):
        """Open the ledger with a genesis that has the CA of Org01, and this one as `ca`."""
        trader = user(node)
        path = home(self, trader)
        organisations = [{"name": "Org01", "ca": trader.authorities["Org01"][0]}]
        (path / "genesis.yaml").write_text(json.dumps({"organisations": organisations}))
        (path / "ca.crt").write_text(ca.read_text())
        ledger = Ledger(replace(User.read(path, key=trader.key), genesis=trader.genesis), patience=2)
        self.addCleanup(ledger.close)
        return ledger

    def test_later_ca_makes_no_holder_without_a_proof(self):
        made_up = {"id": "ab", "author": {"name": "a", "organisation": "b"}, "operation": {}, "content": {"a": 1}}

        def answer(method, path, body):
            if "proof=true" in path:
                return 200, VECTORS["state proof of presence, policy/orderers"].encode()
            return (200, {"status": "pending", "transaction": made_up}) if "/ab" in path else well(method, path, body)

        for named in "Org01", "Acme Ltd":
            ca, issuer = _certificate(named, "of Org05")
            node = FakeNode(self, answer, issuer=issuer)
            ledger = self.open_with_later_ca(node, ca)
            self.assertEqual(ledger.transaction("ab").records, [])
            with self.assertRaisesRegex(Untrusted, "does not prove that its CA is that of Org01"):
                ledger.submit({"price": 27.18}, private_to=[])
            self.assertEqual(node.bodies(), [])

    def test_later_ca_that_takes_over_an_address_gets_nothing(self):
        ours, (ca, issuer) = FakeNode(self, well), _certificate("Org01", "of Org05")
        ledger = self.open_with_later_ca(ours, ca)
        ledger.submit({"price": 1}, private_to=[])
        # This ends the open connection.
        ours.answer = lambda *_: None
        ours.stop()
        other = FakeNode(self, well, port=ours.port, issuer=issuer)
        with self.assertRaisesRegex(LedgerError, "does not prove that its CA is that of Org01"):
            ledger.submit({"price": 27.18}, private_to=[])
        self.assertEqual(other.bodies(), [])

    def test_ca_of_the_users_own_certificate_needs_no_proof(self):
        node = FakeNode(self, well)
        trader = user(node)
        with Ledger.open(home(self, trader), key=trader.key) as ledger:
            self.assertIn(ledger.user.authorities["Org01"][-1], ledger.user.later_authorities)
            ledger.submit({"price": 27.18}, private_to=[])
        self.assertEqual(len(node.bodies()), 1)

    def test_ca_of_one_member_does_not_become_that_of_another(self):
        path = home(self, user(1))
        # Org02 founded the network with a CA that names Org01. The genesis has it with other ends of lines.
        ca = _certificate("Org01", "of Org02")[0].read_text().partition("END PRIVATE KEY-----\n")[2]
        (path / "genesis.yaml").write_text(
            json.dumps({"organisations": [{"name": "Org02", "ca": ca.replace("\n", "\r\n")}]})
        )
        (path / "ca.crt").write_text(ca)
        self.assertEqual(list(User.read(path).authorities), ["Org02"])
        issued, _ = _certificate("Org01", "below Org02", AUTHORITIES["Org02"][1], is_ca=True)
        (path / "ca.crt").write_text(AUTHORITIES["Org02"][0].read_text() + issued.read_text())
        self.assertRaisesRegex(ValueError, "issued by that of Org02 cannot vouch for Org01", User.read, path)

    def test_node_of_another_organisation_is_not_believed_about_a_record(self):
        author = {"name": "trader", "organisation": "Org02"}
        made_up = {"id": "ab", "author": author, "operation": {"private": {"holders": ["Org02"]}}, "content": {"a": 1}}
        page = {"transactions": [], "partial": False, "to": 7, "next": None}
        for status in "committed", "pending":
            found = {"status": status, "transaction": made_up}
            node = FakeNode(self, lambda _, path, __, found=found: (200, page if "?" in path else found), "Org02")
            self.assertEqual(self.open(node).transaction("ab").records, [])

    def test_record_whose_attachments_take_long_can_be_waited_for(self):
        node = FakeNode(
            self,
            lambda method, *_: problem("attachments-on-their-way", 503) if method == "POST" else (200, {"height": 1}),
        )
        with self.assertRaises(Unreachable) as raised:
            self.open(node, patience=0.1).submit({"price": 27.18}, private_to=["Org02"])
        [submission] = raised.exception.submissions
        node.answer = lambda _method, _path, body: committed(body)
        self.assertEqual(submission.committed().id, submission.id)

    def test_attachments_follow_the_record_to_another_node(self):
        with TemporaryDirectory() as directory:
            file = Path(directory, "invoice #17.pdf")
            file.write_bytes(b"27.18")
            first, second = (FakeNode(self, None) for _ in range(2))
            files = []

            def answer(method, path, body):
                if method == "GET":
                    return 200, {"height": 1}
                if method == "POST":
                    return pending(body) if files else problem("attachment-missing", 409, missing=[file.name])
                files.append((path, body))
                return 200, {}

            second.answer = answer
            first.answer = lambda method, *rest: None if method == "PUT" else answer(method, *rest)
            submission = self.open(first, second).submit({"price": 27.18}, private_to=[], attachments=[file])
            path = f"/v1/transactions/{submission.id}/attachments/invoice%20%2317.pdf"
            self.assertEqual(files, [(path, b"27.18")])
            self.assertEqual(list(transactions(second.bodies()[0])), [submission.id])

    def test_other_holders_get_time_after_a_long_upload(self):
        with TemporaryDirectory() as directory:
            file = Path(directory, "invoice.pdf")
            file.write_bytes(b"27.18")
            answers = [
                problem("attachment-missing", 409, missing=[file.name]),
                problem("attachments-on-their-way", 503),
            ]

            def answer(method, _path, body):
                if method == "POST":
                    return answers.pop(0) if answers else pending(body)
                if method == "PUT":
                    time.sleep(2.5)
                return 200, {"height": 1}

            first, second = FakeNode(self, answer), FakeNode(self, None)
            ledger = self.open(first, second, patience=2)
            ledger.submit({"price": 27.18}, private_to=[], attachments=[file])
            self.assertEqual(second.bodies(), [])

    def test_node_that_never_has_the_attachment_is_given_up(self):
        with TemporaryDirectory() as directory:
            file = Path(directory, "invoice.pdf")
            file.write_bytes(b"27.18")

            def answer(method, *_):
                missing = problem("attachment-missing", 409, missing=[file.name])
                return missing if method == "POST" else (200, {"height": 1})

            with self.assertRaises(refusals.AttachmentMissing):
                self.open(FakeNode(self, answer), patience=0.1).submit({}, private_to=[], attachments=[file])


if __name__ == "__main__":
    unittest.main()
