"""Clears debts in a private book with an authority, by minidlt's own Python client.

usage: clearing.py USERS    the directory with the users of a running network
"""

import sys
import unittest
from datetime import date
from decimal import Decimal
from pathlib import Path

from minidlt import Ledger, Refused, edits

USERS = Path(sys.argv.pop())
BOOK = "clearing"
AUTHORITY = {"organisation": "Org01", "role": "submitter"}
EUROS = {"book": BOOK, "asset": "EUR", "amount": "/amount"}
NOVEMBER = date(2023, 11, 30)


class Clearing(unittest.TestCase):
    def setUp(self) -> None:
        self.ledgers = [Ledger.open(USERS / name) for name in ("trader", "admin", "admin-Org02", "admin-Org03")]
        for ledger in self.ledgers:
            self.addCleanup(ledger.close)
        self.centre, self.admin, self.firm, self.third = self.ledgers
        self.firms = [self.firm.user, self.third.user]
        book = {"decimals": 2, "keeper": "Org01", "authority": AUTHORITY, "dated": True}
        self.admin.book(BOOK).define(book, endorsers=self.firms)

        measures = [
            EUROS | {"to": "/firm", "control": "limit", "when": "self.kind == 'limit'", "date": None},
            {"book": BOOK, "amount": 1, "to": "/firm", "control": "freeze", "when": "self.kind == 'freeze'"},
        ]
        self.define("measure", ["/firm"], measures)
        charge = EUROS | {"from": "/from", "to": "/to", "date": "/day", "signed": True, "forced": False}
        steps = [{"from": "agreed", "to": "settled", "policy": AUTHORITY}]
        states = {"field": "status", "first": ["agreed"], "posted": ["settled"], "steps": steps}
        self.define("charge", ["/from", "/to"], [charge], states=states)

    def define(self, name: str, parties: list[str], moves: list[dict], **more: object) -> None:
        keyed = {"key": ["id"], "private": {"holders": ["Org01", *parties]}, "moves": moves, **more}
        self.admin.records(name).define({"schema": {}, "keyed": keyed}, endorsers=self.firms)

    def catch_up(self) -> None:
        height = max(ledger.status()["height"] for ledger in self.ledgers)
        for ledger in self.ledgers:
            next(ledger.blocks(height))

    def charge(self, author: Ledger, key: str, payer: str, receiver: str, amount: str, day: date = NOVEMBER) -> None:
        row = {"id": key, "from": payer, "to": receiver, "amount": amount, "day": day, "status": "agreed"}
        self.catch_up()
        author.records("charge").load([row])
        self.catch_up()

    def prove(self, **question: object) -> dict:
        self.catch_up()
        return self.firm.balance_proof(BOOK, "clearing.statement", account="Org02", **question).details

    def test_ring_is_settled_month_is_closed_and_debtor_is_frozen(self) -> None:
        book = self.centre.book(BOOK)
        charges = self.centre.records("charge")
        measures = self.centre.records("measure")
        [listed] = [entry for entry in self.centre.entries("record-types") if entry["name"] == "measure"]
        self.assertEqual([move["control"] for move in listed["keyed"]["moves"]], ["limit", "freeze"])

        # No charge is covered alone.
        measures.load([{"id": "M-1", "kind": "limit", "firm": "Org02", "amount": 50}])
        self.charge(self.firm, "C-1", "Org02", "Org03", "120.5")
        self.charge(self.third, "C-2", "Org03", "Org01", "100")
        self.charge(self.centre, "C-3", "Org02", "Org01", "-100")
        run = charges.step("settled")
        self.assertEqual((run["stepped"], run["errors"]), (3, []))
        debtor = book.balance("Org02", "EUR")
        self.assertEqual([debtor[name] for name in ("balance", "limit", "available")], [-20.5, 50, 29.5])
        self.assertIsInstance(debtor["limit"], Decimal)
        self.assertEqual(book.movements("Org02", "EUR", control="limit")["closing"]["balance"], 50)

        self.assertEqual(book.balance("Org02", "EUR", value_date="2023-11-29")["balance"], 0)
        self.assertIs(self.prove(asset="EUR", value_date=NOVEMBER)["final"], False)
        self.assertRaisesRegex(Refused, "authority", self.firm.book(BOOK).close, NOVEMBER)
        book.close(NOVEMBER).receipt()
        statement = book.movements("Org02", "EUR", since=date(2023, 11, 1), value_date=NOVEMBER)
        self.assertIs(statement["final"], True)
        self.assertEqual([movement["date"] for movement in statement["movements"]], ["2023-11-30"] * 2)
        proven = self.prove(asset="EUR", since="2023-11-01", value_date=NOVEMBER)
        self.assertEqual((proven["final"], proven["closing"]["balance"]), (True, "-20.5"))

        self.charge(self.firm, "C-4", "Org02", "Org03", "1", date(2023, 12, 1))
        self.centre.revise([edits.create("measure", {"id": "M-2", "kind": "freeze", "firm": "Org02"})]).receipt()
        self.assertIs(book.balance("Org02", "EUR")["frozen"], True)
        self.assertIn("Org02 was frozen", self.prove(control="freeze")["says"])
        self.assertIn("is frozen", charges.step("settled", strict=False)["errors"][0]["detail"])
        measures.cancel("M-2")
        self.assertEqual(charges.step("settled")["stepped"], 1)

        # A book can be set again as it is listed.
        [closed] = [entry for entry in self.admin.entries("books") if entry["name"] == BOOK]
        successor = {"organisation": "Org01", "role": "admin"}
        self.admin.book(BOOK).define(closed | {"authority": successor}, endorsers=[self.centre.user, *self.firms])
        self.assertRaisesRegex(Refused, "authority", book.close, "2023-12-31")


unittest.main()
