"""Files of transactions are read and written as the command line does it."""

import unittest
from datetime import UTC, datetime, timedelta
from pathlib import Path
from tempfile import TemporaryDirectory

from fake_node import GENESIS, VECTORS, FakeNode, committed, user

from minidlt import BadDraft, Draft, Identity, Ledger, read_draft, write_draft

FILE = VECTORS["transaction, endorsed, as a file"]
RECORD = {"record": {"contents": [{"price": 27.0}]}}


def admin():
    """Return another user."""
    other = user()
    other.identity = Identity("admin", "Org01")
    return other


class Drafts(unittest.TestCase):
    def test_draft_shows_what_the_command_line_wrote(self):
        draft = Draft.of(FILE, GENESIS)
        self.assertEqual(draft.id, VECTORS["transaction, id"])
        self.assertEqual(draft.operation, {"record": {"contents": [{"ISIN": "CH0012005267", "quantity": 1}]}})
        self.assertEqual((str(draft.author), list(map(str, draft.endorsers))), ("trader@Org01", ["admin@Org01"]))
        self.assertEqual(draft.expires.timestamp(), 1_700_000_060)
        self.assertEqual(draft.signed.item.hex(), VECTORS["transaction, endorsed"])

    def test_edited_draft_is_refused_and_one_of_another_network(self):
        for edited in FILE.replace('"quantity": 1', '"quantity": 2'), FILE.replace('"trader"', '"broker"'), "{}":
            self.assertNotEqual(edited, FILE)
            with self.assertRaises(BadDraft):
                Draft.of(edited, GENESIS)
        with self.assertRaises(BadDraft):
            Draft.of(FILE, GENESIS.replace('"network":"', '"network":"other-'))

    def test_draft_is_endorsed_by_each_user_once_and_goes_through_a_file(self):
        draft = Draft.sign(user(), RECORD)
        self.assertGreater(draft.expires - datetime.now(UTC), timedelta(hours=23))
        with TemporaryDirectory() as folder:
            path = Path(folder) / "change.json"
            write_draft(draft, path)
            write_draft(read_draft(path, GENESIS).endorse(admin()), path)
            endorsed = read_draft(path, GENESIS)
            self.assertEqual(path.read_text(encoding="utf-8"), endorsed.text)
            self.assertEqual(list(Path(folder).iterdir()), [path])
        self.assertEqual((endorsed.id, endorsed.endorsers), (draft.id, (Identity("admin", "Org01"),)))
        for signer in admin(), user():
            with self.assertRaisesRegex(BadDraft, "has signed it already"):
                endorsed.endorse(signer)

    def test_private_record_is_shown_to_its_endorsers_and_to_nobody_else(self):
        draft = Draft.of(VECTORS["private record, as a file"], GENESIS)
        self.assertEqual(draft.record, {"ISIN": "CH0012005267", "price": 27.18})
        with TemporaryDirectory() as folder:
            path = Path(folder) / "deal.json"
            for _again in range(2):
                write_draft(draft, path)
                self.assertEqual(path.stat().st_mode & 0o777, 0o600)
                path.chmod(0o644)
        others, ours = (
            FakeNode(self, lambda method, _path, body: committed(body) if method == "POST" else (200, {}), owner)
            for owner in ("Org02", "Org01")
        )
        with Ledger(user(others, ours)) as ledger:
            ledger.send(draft)
            self.assertEqual((len(others.bodies()), ours.bodies()), (0, [draft.signed.item]))

    def test_draft_with_a_ca_that_is_none_is_not_signed(self):
        change = {"change_organisation": {"organisation": "Org01", "revision": 1, "ca": "no certificate"}}
        with self.assertRaisesRegex(BadDraft, "the CA that it gives Org01 holds no certificate"):
            Draft.sign(user(), {"change": change})

    def test_draft_is_sent_with_its_endorsements(self):
        node = FakeNode(self, lambda _method, _path, body: committed(body))
        draft = Draft.sign(user(), RECORD).endorse(admin())
        with Ledger(user(node)) as ledger:
            self.assertEqual(ledger.send(draft).id, draft.id)
            self.assertEqual(node.bodies(), [draft.signed.item])
            unsigned = Draft.sign(user(), RECORD)
            ledger.send(unsigned, endorsers=[admin()])
        self.assertIn(b"endorsements", node.bodies()[1])


if __name__ == "__main__":
    unittest.main()
