"""Proposes, declines and signs by minidlt's own Python client.

usage: agreement.py USERS    the directory with the users of a running network
"""

import asyncio
import sys
import time
import unittest
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import Mock

from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat, load_pem_private_key

from minidlt import (
    AsyncLedger,
    BadRows,
    IncompleteBatch,
    IncompleteRun,
    Ledger,
    LedgerError,
    TokenKey,
    changes_of,
    edits,
    refusals,
    verify_note,
)

USERS = Path(sys.argv.pop())
ORDER, HANDOVER = (f"{name}-{time.time_ns()}" for name in ("order", "handover"))
DAY = 86_400


def found(ledger: Ledger, folder: str, *ids: str) -> list[dict]:
    """Wait until a user's node has these proposals in a folder, and return them."""
    page, end = {}, time.monotonic() + 60
    while time.monotonic() < end:
        page = ledger.proposal_page(folder=folder, changes=page.get("changes"))
        those = {one["id"]: one for one in page["proposals"]}
        if those.keys() >= set(ids):
            return [those[one] for one in ids]
    raise AssertionError(f"{ids} did not come to {folder}")


def outcomes(ledger: Ledger, *ids: str) -> list[str]:
    return [one["ended"]["outcome"] for one in found(ledger, "ended", *ids)]


class Agreement(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        users = [Ledger.open(USERS / name) for name in ("trader", "admin", "admin-Org02", "admin-Org03")]
        for one in users:
            cls.addClassCleanup(one.close)
        cls.ledger, cls.admin, cls.second, cls.third = users
        definition = {"schema": {"required": ["to"]}, "policy": {"organisation_in": "/to", "role": "submitter"}}
        endorsers = [cls.second.user, cls.third.user]
        cls.admin.records(ORDER).define(definition, endorsers=endorsers)
        cls.admin.records(HANDOVER).define(definition | {"keyed": {"key": ["number"]}}, endorsers=endorsers)

    def pdf(self, text: str) -> list[Path]:
        folder = TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        (path := Path(folder.name) / "order.pdf").write_text(text)
        return [path]

    def test_private_record_with_a_file_is_declined_replaced_and_signed(self) -> None:
        ledger, third = self.ledger, self.third
        how, order = {"record_type": ORDER, "private_to": ["Org03"]}, {"to": "Org03", "price": 10, "kg": 5.0}
        made = ledger.propose(ledger.draft(order, attachments=self.pdf("ten"), **how))
        self.assertEqual((made["waits_for"], made["expires"] - made["created"]), ("a submitter of Org03", 14_000 * DAY))
        found(third, "asks_you", first := made["id"])
        before = third.proposal(first)
        self.assertEqual((before.record, third.proposal_attachment(before, "order.pdf")), (order, b"ten"))
        self.assertRaises(refusals.NotFound, self.second.proposal, first)

        # A user whose key is in a token has only the public key, and a function that signs.
        public = load_pem_private_key((USERS / "admin-Org03/user.key").read_bytes(), None).public_key()
        Path("token.pem").write_bytes(public.public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo))
        sign = Mock(wraps=third.user.key.sign)
        token = Ledger.open(USERS / "admin-Org03", key=TokenKey("token.pem", sign))
        self.addCleanup(token.close)
        token.remark(first, "Zu früh?")
        self.assertRaises(refusals.BadNote, third.remark, first, "x" * 1001)
        self.assertRaises(refusals.BadNote, self.admin.decline, first, "not asked")
        token.decline(first, "too dear")
        self.assertEqual((outcomes(ledger, first), sign.call_count), (["declined"], 2))
        notes = ledger.whole_proposal(first, ended=True)[0]["notes"]
        self.assertEqual([one["note"]["text"] for one in notes], ["Zu früh?", "too dear"])
        [public_key] = [one["public_key"] for one in ledger.entries("users") if one["name"] == "admin-Org03"]
        for note in notes:
            verify_note(note, first, public_key, ledger.user.genesis)

        draft = ledger.draft(order | {"price": 9}, attachments=self.pdf("nine"), **how)
        ledger.propose(draft, replaces=first, reason="cheaper")
        [listed] = found(third, "asks_you", draft.id)
        corrected = third.proposal(draft.id)
        price, file = changes_of(third.proposal(listed["replaces"], ended=True), corrected)
        self.assertEqual((price["from"], price["to"], file["from"]["bytes"], file["to"]["bytes"]), (10, 9, 3, 4))
        third.propose(corrected.endorse(third.user))
        self.assertEqual(outcomes(third, draft.id), ["committed"])
        self.assertEqual(third.attachment(draft.id, "order.pdf"), b"nine")
        self.assertRaisesRegex(LedgerError, "too late", ledger.withdraw, draft)

    def test_proposal_is_not_replaced_by_what_would_be_refused(self) -> None:
        def propose(content: dict, **how):
            return self.ledger.propose({"record": {"type": ORDER, "contents": [content]}}, **how)

        made = propose({"to": "Org02"}, lifetime=90 * DAY)
        self.assertEqual(made["expires"] - made["created"], 90_000 * DAY)
        self.assertRaises(refusals.RecordDoesNotFit, propose, {}, replaces=made["id"])
        self.assertRaisesRegex(LedgerError, "nobody else must sign", propose, {"to": "Org01"}, replaces=made["id"])
        found(self.ledger, "yours", made["id"])
        replaced = self.ledger.proposal(made["id"])
        withdrawn = self.ledger.proposal(propose({"to": "Org03"}, replaces=made["id"])["id"])
        self.ledger.withdraw(withdrawn.id)
        for copy in replaced, withdrawn:
            self.assertRaises(refusals.SignatureWithdrawn, self.ledger.send, copy)

    def test_each_set_of_parties_gets_a_proposal_and_answers_in_one_step(self) -> None:
        ledger = self.ledger
        rows = [{"to": f"Org0{to}", "at": at} for at, to in enumerate([2, 3, 1, 2, 1, 3])]
        expected = [([0, 3], "a submitter of Org02"), ([1, 5], "a submitter of Org03"), ([2, 4], "")]
        self.assertEqual(ledger.parties(ORDER, rows), expected)
        self.assertRaises(BadRows, ledger.propose_all, ORDER, [*rows, {}], public_only=True)
        made = ledger.propose_all(ORDER, rows, public_only=True)
        self.assertEqual([one.error or one.rows for one in made], [[0, 3], [1, 5], [2], [4]])
        self.assertEqual(ledger.transaction(made[3].id).records, [rows[4]])

        each = ledger.propose_all(ORDER, rows[::3], per="row", public_only=True)
        held = ledger.propose_all(ORDER, rows[::3], private_to=["Org02"])
        signed, declined, progress = [made[0].id, each[0].id, held[0].id], [each[1].id, held[1].id], []
        found(self.second, "asks_you", *signed, *declined)

        async def sign() -> list:
            async with AsyncLedger.open(USERS / "admin-Org02") as second:
                return await second.sign_all(["0" * 64, *signed], on_progress=lambda done, _: progress.append(done))

        with self.assertRaisesRegex(IncompleteBatch, "^1 of 4 failed") as raised:
            asyncio.run(sign())
        unknown, *others = raised.exception.results
        self.assertIsInstance(unknown.error, refusals.NotFound)
        self.assertEqual(
            ([one.error or one.proposal["complete"] for one in others], progress), ([True] * 3, [1, 2, 3, 4])
        )
        self.second.decline_all(declined, "not ordered")
        self.assertEqual(outcomes(ledger, *signed, *declined), ["committed"] * 3 + ["declined"] * 2)
        found(ledger, "yours", made[1].id)

    def test_records_with_a_key_are_proposed_for_each_row_replaced_and_private(self) -> None:
        handovers, third = self.ledger.records(HANDOVER, public_only=True), self.third
        rows = [{"number": number, "to": "Org03"} for number in ("H-1", "H-2")]
        self.assertRaisesRegex(BadRows, "it needs a submitter of Org03; give propose", handovers.load, rows)
        first, _ = handovers.load(rows, propose=True, per="row").proposals
        again = {"propose": True, "replaces": first}
        self.assertRaisesRegex(ValueError, "make 2 proposals", handovers.load, rows, per="row", **again)
        handovers.load([rows[0] | {"kg": 1}], **again)
        self.assertEqual(outcomes(third, first), ["replaced"])

        own = self.ledger.records(HANDOVER, private_to=["Org03"])
        [held] = own.load([{"number": "P-1", "to": "Org03"}], propose=True, attachments=self.pdf("signed")).proposals
        found(third, "asks_you", held)
        third.sign_all([held])
        self.assertEqual(outcomes(third, held), ["committed"])
        transaction = third.records(HANDOVER, private_to=["Org01"]).get("P-1")["transaction"]
        self.assertEqual(third.attachment(transaction, "order.pdf"), b"signed")

    def test_correction_replaces_its_proposal(self) -> None:
        row = {"number": "C-1", "to": "Org03"}
        [first] = self.ledger.records(HANDOVER, public_only=True).load([row | {"kg": 9000}], propose=True).proposals
        [second] = self.ledger.records(HANDOVER, public_only=True).load([row | {"kg": 900}], propose=True).proposals
        self.ledger.propose({"revise": [edits.create(HANDOVER, row | {"kg": 90})]}, public_only=True)
        self.assertEqual(outcomes(self.ledger, first, second), ["replaced"] * 2)

    def test_rows_that_were_declined_are_an_error_or_repeated(self) -> None:
        handovers = self.ledger.records(HANDOVER, public_only=True)
        rows = [{"number": "D-1", "to": "Org03"}]
        [first] = handovers.load(rows, propose=True).proposals
        found(self.third, "asks_you", first)
        self.third.decline_all([first], "not ordered")
        self.assertEqual(outcomes(self.ledger, first), ["declined"])
        with self.assertRaisesRegex(IncompleteRun, "declined: 1") as raised:
            handovers.load([*rows, {"number": "D-2", "to": "Org03"}], propose=True)
        self.assertEqual([raised.exception.report[count] for count in ("declined", "proposed")], [1, 1])
        self.assertEqual(handovers.load(rows, propose=True, repeat_declined=True).proposed, 1)


unittest.main()
