"""What is done with proposals if nodes lie or fail."""

import json
import unittest
from base64 import b64decode
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

import cbor2
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519
from fake_node import GENESIS, FakeNode, problem, user

from minidlt import (
    BadDraft,
    BadProof,
    Draft,
    Identity,
    IncompleteBatch,
    Ledger,
    Unreachable,
    changes_of,
    read_key,
    verify_note,
)
from minidlt.notes import sign_note

ADMIN = user()
ADMIN.identity = Identity("admin", "Org01")


class Proposals(unittest.TestCase):
    def setUp(self):
        folder = TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        (file := self.folder / "order.pdf").write_text("ten")
        draft = self.open(1).draft({"price": 10.0}, private_to=["Org02"], attachments=[file], lifetime=3600)
        sent = cbor2.loads(draft.signed.item)["content"]
        self.id = draft.id
        self.content = sent | {"seed": sent["seed"].hex(), "record": draft.record, "attachments": draft.attachments}
        self.transaction = json.loads(draft.text)

    def open(self, *nodes, **settings):
        ledger = Ledger(user(*nodes), **settings)
        self.addCleanup(ledger.close)
        return ledger

    def showing(self, content, file=b"ten"):
        """Start a node of the user's organisation that has the private proposal with this content, and this file."""
        proposal = {"transaction": self.transaction, "content": content}
        return FakeNode(self, lambda _method, path, _body: (200, file if "/attachments/" in path else proposal))

    def test_private_one_is_signed_only_with_the_content_and_the_files_that_its_author_signed(self):
        def read(*shown):
            ledger = self.open(self.showing(*shown))
            draft = ledger.proposal(self.id).endorse(ADMIN)
            return draft.record, ledger.proposal_attachment(draft, "order.pdf")

        self.assertEqual(read(self.content), ({"price": 10.0}, b"ten"))
        for edit in {"record": {"price": 1}}, {"attachments": []}:
            self.assertRaisesRegex(BadDraft, "is not the one that proposal", read, self.content | edit)
        self.assertRaisesRegex(BadDraft, "another file", read, self.content, b"one")
        self.assertRaisesRegex(BadDraft, "lacks its private content", read, None)

    def test_private_one_is_looked_for_and_answered_at_the_own_nodes(self):
        other = FakeNode(
            self, lambda _, path, _body: (200, {}) if "status" in path else problem("not-found", 404), "Org02"
        )
        own = self.showing(self.content)
        ledger = self.open(other, own)
        ledger.decline(self.id, "too dear")
        ledger.remark(self.id, "sorry")
        ledger.propose(ledger.proposal(self.id).endorse(ADMIN))
        self.assertEqual((len(other.bodies()), len(own.bodies())), (0, 3))
        self.assertEqual(list(cbor2.loads(own.bodies()[2])), ["body", "signature", "endorsements"])

    def test_private_ones_are_listed_again_after_a_failover(self):
        other = FakeNode(self, lambda *_: (200, {"proposals": ["public"]}), "Org02")
        own = FakeNode(self, lambda *_: None)
        ledger = self.open(own, other)
        self.assertEqual(ledger.proposals(), ["public"])
        own.answer = lambda *_: (200, {"proposals": ["public", "private"]})
        self.assertEqual(ledger.proposal_page()["proposals"], ["public", "private"])

    def test_all_pages_are_read(self):
        pages = {"": {"proposals": [1], "next": "a"}, "a": {"proposals": [], "next": "b"}, "b": {"proposals": [2]}}
        node = FakeNode(self, lambda _method, path, _body: (200, pages[path.partition("after=")[2]]))
        self.assertEqual(self.open(node).proposals(), [1, 2])

    def test_nothing_is_signed_if_the_node_answers_with_another_one(self):
        node = self.showing(self.content)
        with self.assertRaises(IncompleteBatch) as raised:
            self.open(node).sign_all(["0" * 64])
        [result] = raised.exception.results
        self.assertEqual((str(result.error), node.bodies()), ("the node answered with another proposal", []))

    def test_not_all_are_waited_for_if_no_node_answers(self):
        with self.assertRaises(IncompleteBatch) as raised:
            self.open(FakeNode(self, lambda *_: None), patience=0).sign_all(["0" * 64, "1" * 64])
        first, second = raised.exception.results
        self.assertIsInstance(first.error, Unreachable)
        self.assertRegex(str(second.error), "^it was not tried")

    def test_load_names_all_transactions_whose_outcome_is_unknown(self):
        def answer(_method, path, body):
            if path.endswith("/compare"):
                rows = [{"status": "new", "name": row["content"]["id"]} for row in json.loads(body)["rows"]]
                return 200, {"height": 1, "rows": rows}
            return (200, {"record_types": []}) if path == "/v1/record-types" else None

        def time_out(submission):
            raise submission._unknown("timed out")

        lots = self.open(FakeNode(self, answer)).records("lot")
        with (
            patch.multiple("minidlt.Submission", submit=lambda _: None, committed=time_out),
            self.assertRaisesRegex(Unreachable, "^timed out$") as raised,
        ):
            lots.load([{"id": f"k{at}"} for at in range(1001)])
        self.assertCountEqual([len(one.record["revise"]) for one in raised.exception.submissions], [1000, 1])

    def test_own_node_is_asked_once_whether_a_type_is_private(self):
        other = FakeNode(self, lambda *_: (200, {"record_types": []}), "Org02")
        lot = {"name": "lot", "keyed": {"private": {"holders": ["Org01"]}}}
        own = FakeNode(self, lambda *_: (200, {"record_types": [lot]}), "Org01")
        ledger = self.open(other, own)
        for _ in range(2):
            self.assertRaisesRegex(ValueError, "type lot is private", ledger.submit, {}, record_type="lot")
        self.assertEqual([path for _, path, _ in own.requests].count("/v1/record-types"), 1)

    def test_another_organisations_node_must_prove_that_a_type_is_public(self):
        other = FakeNode(self, lambda *_: (200, {"record_types": [{"name": "lot", "keyed": {"key": ["id"]}}]}), "Org02")
        ledger = self.open(other)
        self.assertRaisesRegex(BadProof, "no proof that type lot is public", ledger.records("lot").load, [{"id": "A"}])
        self.assertRaisesRegex(BadProof, "no proof that type lot is public", ledger.submit, {}, record_type="lot")
        self.assertEqual(other.bodies(), [])

    def test_lifetime_is_a_day_under_retired_rules(self):
        for retired, days in (True, 1), (False, 14):
            node = FakeNode(self, lambda *_, retired=retired: (200, {"rules": {"retired": retired}}))
            self.assertEqual(self.open(node).proposal_lifetime(), days * 86_400)

    def test_note_holds_only_for_its_key_its_proposal_and_its_text(self):
        def key_of(curve):
            key, path = (
                ec.generate_private_key(curve) if curve else ed25519.Ed25519PrivateKey.generate(),
                self.folder / "key",
            )
            path.touch(0o600)
            pem = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
            path.write_bytes(key.private_bytes(*pem))
            if not curve:
                return read_key(path), "ed" + key.public_key().public_bytes_raw().hex()
            point = key.public_key().public_bytes(
                serialization.Encoding.X962, serialization.PublicFormat.CompressedPoint
            )
            return read_key(path), ("1" if curve.name == "secp256r1" else "0") + point.hex()[1:]

        for curve in ec.SECP256K1(), ec.SECP256R1(), None:
            signer = user()
            signer.key, public_key = key_of(curve)
            signed = sign_note(signer, self.id, {"kind": "decline", "text": "no"})
            signed["signature"] = b64decode(signed["signature"]).hex()
            verify_note(signed, self.id, public_key, GENESIS)
            edited = signed | {"note": signed["note"] | {"text": "yes"}}
            for wrong in (
                (signed, self.id, key_of(curve)[1]),
                (signed, "2" * 64, public_key),
                (edited, self.id, public_key),
            ):
                self.assertRaises(BadProof, verify_note, *wrong, GENESIS)

    def test_changes_of_a_correction_are_those_of_the_vectors(self):
        for case in json.loads((Path(__file__).parents[2] / "core/vectors.json").read_text("utf-8"))["changes"]:
            before, after = (Draft.sign(ADMIN, case[side]) for side in ("before", "after"))
            self.assertEqual(changes_of(before, after, case.get("keys")), case["changes"], case["name"])
        destroyed = Draft.of_transaction(self.transaction, GENESIS)
        self.assertRaises(BadDraft, changes_of, destroyed, destroyed)


if __name__ == "__main__":
    unittest.main()
