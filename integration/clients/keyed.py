"""Uses records with a key by minidlt's own Python client.

usage: keyed.py USERS    the directory with the users of a running network
"""

import asyncio
import json
import pickle
import sys
import time
import unittest
from dataclasses import replace
from base64 import b64decode
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from itertools import islice
from pathlib import Path

import cbor2
from minidlt import AsyncLedger, BadProof, BadRows, Failed, Ledger, LoadReport, Refused, edits, refusals, verify_record
from minidlt import Draft, IncompleteRun, is_document_of, verify_statement
from minidlt.operations import signed_form

USERS = Path(sys.argv.pop())
LOT, SHIPMENT, MEMO, DEAL, FEE = (f"{name}-{time.time_ns()}" for name in ("lot", "shipment", "memo", "deal", "fee"))
INVOICE = f"invoice-{time.time_ns()}"
VECTOR = f"vector-{time.time_ns()}"
VECTORS = json.loads(
    (Path(__file__).parents[2] / "node/clients/core/vectors.json").read_text("utf-8").replace("$TYPE", VECTOR)
)
SCHEMA = {"type": "object", "properties": {"kg": {"type": "number", "minimum": 0}}}


def counts(report: LoadReport) -> dict[str, int]:
    return {name: count for name, count in vars(report).items() if isinstance(count, int) and count}


class Keyed(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        users = [Ledger.open(USERS / name) for name in ("trader", "admin", "admin-Org02", "admin-Org03")]
        for one in users:
            cls.addClassCleanup(one.close)
        cls.ledger, admin, second, cls.third = users
        cls.admin, cls.admins = admin, [second.user, cls.third.user]
        cls.lots, cls.shipments = cls.ledger.records(LOT), cls.ledger.records(SHIPMENT)
        endorsers = [second.user, cls.third.user]
        admin.records(LOT).define({"schema": {}, "keyed": {"key": ["number"]}, "indexes": []}, endorsers=endorsers)
        admin.records(LOT).define({"schema": SCHEMA, "keyed": {"key": ["number"]}}, endorsers=endorsers)
        # `user` is also a member of other operations.
        keyed = {"key": ["number"], "references": {"lots": LOT, "user": LOT, "after": SHIPMENT}}
        keyed["amend"] = {"organisation": "Org03", "role": "admin"}
        admin.records(SHIPMENT).define({"schema": SCHEMA, "keyed": keyed}, endorsers=endorsers)
        policy = {"organisation_in": "/to", "role": "admin"}
        admin.records(MEMO).define({"schema": {}, "policy": policy}, endorsers=endorsers)
        admin.records(DEAL).define({"schema": {}, "keyed": {"key": ["number"]}, "tally": True}, endorsers=endorsers)
        fee = {"properties": {"fee": {"format": "decimal"}, "kg": {"type": "number"}, "due": {"format": "date"}}}
        admin.records(FEE).define({"schema": fee, "keyed": {"key": ["number"]}}, endorsers=endorsers)
        admin.records(VECTOR).define(VECTORS["type"], endorsers=endorsers)
        keyed = {"key": ["number"], "private": {"holders": ["Org01", "/to"]}}
        keyed["amend"] = {"organisation": "Org03", "role": "admin"}
        admin.records(INVOICE).define({"schema": SCHEMA, "keyed": keyed}, endorsers=endorsers)
        [shown] = [one for one in admin.entries("record-types") if one["name"] == DEAL]
        admin.records(DEAL).define(shown | {"schema": SCHEMA}, endorsers=endorsers)

    def refusal(self, records, rows, kinds: list[str], **options) -> str:
        with self.assertRaises(BadRows) as caught:
            records.load(rows, **options)
        error = pickle.loads(pickle.dumps(caught.exception))
        self.assertEqual([f"{fault.row} {fault.kind}" for fault in error.faults], kinds)
        return str(error)

    def test_loaded_once_and_amended_only_if_that_is_meant(self) -> None:
        lots, rows = self.lots, [{"number": f"A-{at}", "kg": at, "farm": "Hill"} for at in range(1100)]

        async def load_twice() -> list[LoadReport]:
            async with AsyncLedger.open(USERS / "trader") as ledger:
                return await asyncio.gather(*(ledger.records(LOT).load(rows) for _ in range(2)))

        one, other = asyncio.run(load_twice())
        self.assertEqual((one.new + other.new, one.unchanged + other.unchanged), (1100, 1100))
        sheet = [rows[1] | {"kg": 7}, rows[2], {"number": "A-new"}]
        kinds = ["0 record-exists", "3 bad-record-key", "4 record-does-not-fit", "5 bad-record-key"]
        said = self.refusal(lots, [*sheet, rows[2], {"number": "A-bad", "kg": -1}, {}], kinds)
        self.assertRegex(said, r'^4 rows cannot be loaded:\n  rows\[0\], A-1@Org01: .* \("kg": 1 → 7\)\n')
        self.assertRaises(refusals.NotFound, lots.get, "A-new")
        self.refusal(lots, [{"number": "4.01235E+12"}], ["0 suspicious-key"])
        self.assertEqual(counts(lots.load(sheet, amend=True)), {"new": 1, "changed": 1, "unchanged": 1})

        self.refusal(lots, [rows[1]], ["0 earlier-revision"], amend=True)
        exported = rows[1] | {"_revision": 1, "_owner": "Org01"}
        self.assertEqual(counts(lots.load([exported], amend=True)), {"outdated": 1})
        self.assertEqual(counts(lots.load([rows[1]], amend=True, force=True)), {"changed": 1})
        lots.load([{"number": "A-1", "note": "wet"}], amend=True, fields=["number", "kg", "note"])
        self.assertEqual(lots.get("A-1")["content"], {"number": "A-1", "farm": "Hill", "note": "wet"})
        self.assertEqual(len(list(lots.list(("farm", "eq", "Hill")))), 1100)

    def test_loads_are_those_of_the_vectors(self) -> None:
        ledger, records = self.ledger, self.ledger.records(VECTOR)

        def keys(operations) -> list[list[str]]:
            return sorted(sorted(edit["content"]["id"] for edit in one.operation["revise"]) for one in operations)

        for case in VECTORS["loads"]:
            padding = [{"id": f"pad-{at}", "to": "Org01"} for at in range(case.get("padding", 0))]
            rows = case["rows"][:1] + padding + case["rows"][1:]
            if "errors" in case:
                self.refusal(records, rows, [f"{row} {kind}" for row, kind in case["errors"]], **case["options"])
                continue
            report = records.load(rows, **case["options"])
            yours = [one.get("operation") or {} for one in ledger.proposals(folder="yours")]
            found = {
                "counts": counts(report),
                "transactions": keys(map(ledger.transaction, report.transactions)),
                "proposals": keys(map(ledger.proposal, report.proposals)),
                "waiting": sum(one["revise"][0]["type"] == VECTOR for one in yours if "revise" in one),
                "records": {key: records.get(key)["content"] for key in case.get("records", ())},
            }
            self.assertEqual(case | found, found | case)

    def test_loser_of_a_race_does_not_amend_the_winner(self) -> None:
        # Thirteen fit into a transaction.
        rows = [{"number": f"R-{at}", "note": "x" * 60_000} for at in range(14)]
        winner = {"number": "R-13", "note": "first"}
        # Between the two transactions of the sheet.
        self.refusal(self.lots, rows, ["13 stale-revision"], amend=True, on_progress=lambda _: self.lots.load([winner]))
        self.assertEqual(self.lots.get("R-13")["content"], winner)

    def test_numbers_are_kept_and_the_past_is_told(self) -> None:
        lots, name = self.lots, "B/1 ?"
        content = {"huge": -1.2345678901234567e19, "kg": 1, "large": 2**64 - 1, "number": name, "whole": 5.0}
        made = self.ledger.revise([edits.create(LOT, content)])
        first = lots.get(name)
        [edit] = self.ledger.transaction(lots.set(first, {"kg": 2}).id).operation["revise"]
        self.assertEqual(json.dumps([edit["before"], edit["content"]]), json.dumps([content, content | {"kg": 2}]))
        self.assertRaises(refusals.StaleRevision, lots.set, first, {"kg": 3})
        lots.cancel(f"{name}@Org01")

        expected = [(1, False, []), (2, False, [{"field": "kg", "from": 1, "to": 2}]), (3, True, [])]
        for told in lots.history(name), (one.json for one in islice(lots.follow(made.height), 3)):
            self.assertEqual([(one["revision"], one["cancelled"], one["changes"]) for one in told], expected)
        then = datetime.fromtimestamp(0, timezone.utc) + timedelta(milliseconds=first["created"])
        self.assertEqual([lots.get(name, height=made.height), lots.get(name, time=then)], [first, first])
        self.assertEqual(made.receipt().superseded, 1)
        self.assertEqual(self.ledger.transaction(made.id).revisions[0]["current"], 3)

    def test_records_change_together_and_wait_for_people(self) -> None:
        ledger, lots, shipments = self.ledger, self.lots, self.ledger.records(SHIPMENT, public_only=True)
        lots.load([{"number": "C-0"}])
        shipment = {"number": "S-1", "lots": ["C-1"]}
        gone = edits.cancel(lots.get("C-0"))
        ledger.revise([gone, edits.create(SHIPMENT, shipment), edits.create(LOT, {"number": "C-1"})], public_only=True)
        [found] = ledger.transactions(("lots", "eq", "C-1"), record_type=SHIPMENT)
        self.assertEqual([found.transaction.records[at] for at in found.matches], [shipment])
        self.assertEqual((found.matches, found.edits), ([0], [1]))
        self.assertEqual([link["record"]["content"] for link in lots.links("C-1", direction="in")], [shipment])

        rows = [shipment | {"kg": 1}, {"number": "S-2"}]
        self.refusal(shipments, rows, ["0 policy-not-met"], amend=True)
        report = shipments.load(rows, amend=True, propose=True)
        self.assertEqual(counts(report), {"new": 1, "proposed": 1})
        coming, draft = shipments.follow(), ledger.proposal(*report.proposals)
        self.assertEqual(draft.operation["revise"][0]["before"], shipment)
        ledger.propose(draft.endorse(self.third.user))
        self.assertEqual(next(coming).content, rows[0])
        amendment = {"revise": [edits.set(shipments.get("S-2"), {"kg": 2})]}
        self.assertFalse(ledger.propose(amendment, public_only=True)["complete"])
        shipments.cancel("S-1", endorsers=[self.third.user])

    def test_edits_that_failed_are_no_records(self) -> None:
        async def race() -> Failed:
            async with AsyncLedger.open(USERS / "trader") as ledger:
                # Of two that pass the gateway before either is in a block, one fails.
                for at in range(50):
                    both = (ledger.revise([edits.create(LOT, {"number": f"D-{at}", "kg": kg})]) for kg in (1, 2))
                    for outcome in await asyncio.gather(*both, return_exceptions=True):
                        if isinstance(outcome, Failed):
                            return outcome
            self.fail("none failed")

        failed = asyncio.run(race())
        block = next(self.ledger.blocks(failed.height))
        self.assertEqual([one.records for one in block.transactions if one.id == failed.transaction], [[]])

    def test_record_or_its_absence_is_proven(self) -> None:
        self.ledger.revise([edits.create(LOT, {"number": "E-1", "kg": 5})]).receipt()
        proof, none = self.lots.prove("E-1"), self.lots.prove("E-2@Org02")
        self.assertEqual(proof.verify().record, self.lots.get("E-1"))
        self.assertEqual((none.verify().record, verify_record(none.text, none.genesis).owners), (None, ["Org02"]))
        self.assertRaises(BadProof, verify_record, proof.text.replace("E-1", "E-2"), proof.genesis)
        # That another organisation has none does not answer the question for the user's own.
        other = self.lots.prove("E-1@Org02")
        self.assertRaisesRegex(BadProof, "E-1@Org02, not about", replace(proof, text=other.text).verify)

    def test_statements_show_that_nothing_is_left_out(self) -> None:
        ledger, deals, own = self.ledger, self.ledger.records(DEAL), self.ledger.records(DEAL, private_to=["Org03"])
        (report := Path("report.txt")).write_text("No residues")
        (note := Path("note, signed.txt")).write_text("Sold as is.")
        [public] = deals.load([{"number": "D-1", "kg": 5, "_author": "nobody"}], attachments=[report]).transactions
        first = ledger.statement(DEAL, "first.statement")
        [held] = own.load([{"number": "D-2", "kg": 7, "price": 9}], attachments=[note]).transactions
        deals.set("D-1", {"kg": 6}, public_only=True)
        since = datetime.fromtimestamp(0, timezone.utc) + timedelta(milliseconds=first.details["until"])
        ledger.statement(DEAL, "second.statement", since=since, disclose=["kg", note.name])
        second = verify_statement("second.statement", ledger.user.genesis)
        self.assertRegex(second.says, "^all 1 record and 1 amendment of type .* that concern Org01")
        self.assertTrue(second.follows(first))
        rows = [(one["kg"], one.get("price"), one["_action"], one["_author"]) for one in second.records()]
        self.assertEqual(rows, [(7, None, "create", "trader@Org01"), (6, None, "amend", "trader@Org01")])

        self.assertEqual([one["kg"] for one in deals.statement("D-1", "public.statement").records()], [5, 6])
        [row] = own.statement("D-2", "private.statement", disclose=["price"]).records()
        self.assertEqual((row["number"], row["price"], row["_holders"]), ("D-2", 9, ["Org01", "Org03"]))
        self.assertRaisesRegex(Refused, "has no tally", ledger.statement, LOT, "none.statement")
        proofs = ledger.receipt(public), deals.prove("D-1"), ledger.disclose(held, [note.name])
        proven = first, *(proof.verify() for proof in proofs), second
        named = [[file for file in (report, note) if is_document_of(file, one)] for one in proven]
        self.assertEqual(named, [[report]] * 3 + [[note]] * 2)
        own.set("D-2", {"price": 10})
        self.assertEqual([proofs[2].superseded, ledger.disclose(held, ["price"]).superseded], [0, 1])

    def test_reload_keeps_the_spelling_of_equal_amounts(self) -> None:
        for records in self.ledger.records(FEE, public_only=True), self.ledger.records(FEE, private_to=["Org03"]):
            number = str(time.time_ns())
            records.load([{"number": number, "fee": "9.50", "kg": 1}])
            self.assertEqual(counts(records.load([{"number": number, "fee": "9.5", "kg": 1}])), {"unchanged": 1})
            records.load([{"number": number, "fee": "9.5", "kg": 2}], amend=True)
            self.assertEqual(records.get(number)["content"], {"number": number, "fee": "9.50", "kg": 2})
            records.set(number, {"fee": "9.500"})
            self.assertEqual(records.get(number)["content"]["fee"], "9.500")

    def test_decimals_and_dates_come_back_exactly(self) -> None:
        for at, holders in enumerate([None, ["Org03"]]):
            fees, fee = self.ledger.records(FEE, private_to=holders, typed=True), Decimal(f"1.00000000000000000{at}1")
            row = {"number": f"exact-{at}", "fee": fee, "kg": Decimal("0.1"), "due": date(2026, 3, 1)}
            fees.load([row])
            [found] = fees.list(("fee", "gt", Decimal(1)), ("fee", "eq", fee), ("due", "le", row["due"]))
            coming = None if holders else fees.follow()
            fees.set(found, {"kg": found["content"]["kg"] + Decimal("0.2")})
            amended = row | {"kg": Decimal("0.3")}
            self.assertEqual([one["content"] for one in fees.history(row["number"])], [row, amended])
            if coming:
                self.assertEqual(next(coming).content, amended)

    def test_record_without_a_key_is_not_signed_if_a_check_fails(self) -> None:
        name, checks, signed = f"checked-{MEMO}", [{"rule": "self.kg < 10", "message": "Too heavy."}], []
        self.admin.records(name).define({"schema": {}, "checks": checks}, endorsers=self.admins)
        self.assertRaisesRegex(Refused, "Too heavy", self.ledger.draft, {"kg": 12}, record_type=name)
        with self.assertRaisesRegex(Refused, r"records\[1\].*Too heavy"):
            list(self.ledger.submit_all([{"kg": 1}, {"kg": 12}], record_type=name, before_sending=signed.extend))
        self.assertEqual([one.record for one in signed], [{"kg": 1}])

    def test_payments_are_matched_and_settled_as_far_as_covered(self) -> None:
        ledger, third, policy = self.ledger, self.third, {"organisation": "Org01", "role": "submitter"}
        book, issue, pay = (f"{name}-{time.time_ns()}" for name in ("cash", "issue", "pay"))
        cash, ours, theirs, euros = (
            ledger.book(book),
            ledger.records(pay),
            third.records(pay),
            {"book": book, "asset": "EUR"},
        )

        def define(name: str, move: dict, **more: object) -> None:
            keyed = {"key": ["id"], "moves": [euros | move], **more}
            self.admin.records(name).define({"schema": {}, "keyed": keyed}, endorsers=self.admins)

        self.admin.book(book).define({"decimals": 2, "issue": policy}, endorsers=self.admins)
        self.assertRaises(Refused, define, issue, {"from": None, "to": "Org01", "amount": 10})
        define(issue, {"to": "Org01", "amount": 10})
        steps = [
            {"from": "new", "to": "matched", "match": True},
            {"from": "matched", "to": "settled", "policy": policy},
        ]
        states = {"field": "status", "first": ["new"], "pending": [], "posted": ["settled"], "steps": steps}
        define(pay, {"from": "Org01", "to": "/to", "amount": "/sum"}, common=True, states=states)
        issued = ledger.revise([edits.create(issue, {"id": "1"})], attachments=[__file__])
        self.assertEqual(len(ledger.documents(issued.id)), 1)

        rows = [{"id": f"P-{at}", "to": "Org03", "sum": amount} for at, amount in enumerate([Decimal("0.1"), 50, 2])]
        self.assertEqual(ours.load(rows).unmatched, 3)
        next(third.blocks(ledger.status()["height"]))
        rows[2]["sum"] = 3
        report, [found] = theirs.load(rows), theirs.breaks()
        self.assertEqual((report.matched, report.breaks, found["name"]), (2, 1, "P-2"))
        [payment] = ledger.payments(third.proposal(found["proposal"]))
        self.assertEqual((payment["kind"], payment["amount"], payment["upon"]), ("pay", 3, "settled"))
        next(ledger.blocks(third.status()["height"]))
        page = ledger.proposal_page()
        while all(one["id"] != found["proposal"] for one in page["proposals"]):
            page = ledger.proposal_page(changes=page["changes"])
        self.assertEqual(ours.load(rows).signed, 1)

        with self.assertRaisesRegex(IncompleteRun, "shortfall") as raised:
            ours.step("settled")
        run = raised.exception.report
        self.assertEqual(
            (run["stepped"], [(one["name"], one["kind"]) for one in run["errors"]]), (2, [("P-1", "shortfall")])
        )
        ours.cancel("P-1", endorsers=[third.user])
        self.assertEqual(cash.balance("Org01", "EUR")["available"], Decimal("6.9"))
        self.assertEqual([one["balance"] for one in cash.balances(outstanding=True)], [10])
        statement = cash.movements("Org03", "EUR", since=date(2020, 1, 1))
        self.assertEqual(statement["closing"]["balance"], Decimal("3.1"))
        self.assertCountEqual([one["amount"] for one in statement["movements"]], [Decimal("0.1"), 3])

    def test_run_agrees_to_an_issue_only_if_told_to(self) -> None:
        policy = {"organisation": "Org01", "role": "submitter"}
        name = f"request-{time.time_ns()}"
        self.admin.book(name).define({"decimals": 0, "issue": policy}, endorsers=self.admins)
        steps = [{"from": "new", "to": "done", "policy": policy}]
        states = {"field": "status", "first": ["new"], "posted": ["done"], "steps": steps}
        keyed = {"key": ["id"], "states": states, "moves": [{"book": name, "asset": "EUR", "to": "Org03", "amount": 9}]}
        self.admin.records(name).define({"schema": {}, "keyed": keyed}, endorsers=self.admins)
        next(self.third.blocks(self.admin.status()["height"]))
        self.third.records(name).load([{"id": "1"}])
        next(self.ledger.blocks(self.third.status()["height"]))
        requests = self.ledger.records(name)
        self.assertEqual(
            [error["kind"] for error in requests.step("done", strict=False)["errors"]], ["consent-required"]
        )
        self.assertEqual(requests.step("done", consent=True)["stepped"], 1)

    def test_record_keeps_its_version_until_it_is_upgraded(self) -> None:
        name = f"grant-{time.time_ns()}"
        issuer = {"organisation": "Org01", "role": "submitter"}
        self.admin.book(name).define({"decimals": 0, "issue": issuer}, endorsers=self.admins)
        grants = self.ledger.records(name)
        for amount in (9, 12):
            keyed = {"key": ["id"], "moves": [{"book": name, "asset": "EUR", "to": "Org01", "amount": amount}]}
            self.admin.records(name).define({"schema": {}, "keyed": keyed}, endorsers=self.admins)
            grants.load([{"id": "1"}])
        self.assertEqual(grants.get("1")["consent"]["terms"], 0)
        report = grants.upgrade()
        self.assertEqual((report["upgraded"], report["payments"][0]["amount"]), (1, 3))
        self.assertEqual(grants.get("1")["consent"]["terms"], 1)

    def test_private_payments_are_matched_and_decided_by_the_keeper(self) -> None:
        ledger, third, policy = self.ledger, self.third, {"organisation": "Org01", "role": "submitter"}
        book, issue, pay = (f"{name}-{time.time_ns()}" for name in ("gold", "mint", "sale"))
        gold, ours, theirs = ledger.book(book), ledger.records(pay), third.records(pay)

        def define(name: str, move: dict, **more: object) -> None:
            keyed = {"key": ["id"], "moves": [{"book": book, "asset": "XAU", **move}], **more}
            keyed["private"] = {"holders": ["Org01", "Org02", "Org03"]}
            self.admin.records(name).define({"schema": {}, "keyed": keyed}, endorsers=self.admins)

        self.admin.book(book).define({"decimals": 2, "issue": policy, "keeper": "Org02"}, endorsers=self.admins)
        define(issue, {"to": "Org03", "amount": 10})
        steps = [
            {"from": "new", "to": "matched", "match": True},
            {"from": "matched", "to": "settled", "policy": policy},
        ]
        states = {"field": "status", "first": ["new"], "pending": [], "posted": ["settled"], "steps": steps}
        define(pay, {"from": "Org03", "to": "/to", "amount": "/sum"}, common=True, states=states)
        issued = ledger.revise([edits.create(issue, {"id": "1"})])

        rows = [{"id": f"P-{at}", "to": "Org01", "sum": amount} for at, amount in enumerate([50, 2])]
        self.assertEqual(ours.load(rows).unmatched, 2)
        next(third.blocks(ledger.status()["height"]))
        rows[1]["sum"] = 3
        report, [found] = theirs.load(rows), theirs.breaks()
        self.assertEqual((report.matched, report.breaks, found["name"]), (1, 1, "P-1"))
        draft = third.proposal(found["proposal"])
        self.assertEqual([(one["kind"], one["amount"]) for one in third.payments(draft)], [("pay", 3)])
        next(ledger.blocks(third.status()["height"]))
        page = self.admin.proposal_page()
        while all(one["id"] != draft.id for one in page["proposals"]):
            page = self.admin.proposal_page(changes=page["changes"])
        self.assertEqual(ours.load(rows).signed, 1)

        # Our node does not know what the payer has.
        with self.assertRaises(Failed) as caught:
            ours.set("P-0", {"status": "settled"})
        self.assertEqual([one["code"] for one in caught.exception.errors], ["refused-by-keeper"])
        self.assertEqual(ours.step("settled", ("id", "eq", "P-1"))["stepped"], 1)
        # As after a failure of its own node, it prefers those of others.
        roaming = Ledger(replace(ledger.user, nodes=ledger.user.nodes[::-1]))
        self.addCleanup(roaming.close)
        self.assertEqual(roaming.book(book).balance("Org01", "XAU")["balance"], 3)
        self.assertEqual([one["key"] for one in gold.movements("Org01", "XAU")["movements"]], ["P-1"])
        self.assertRaises(refusals.Forbidden, gold.balance, "Org03", "XAU")
        proven = roaming.balance_proof(book, "gold.statement", account="Org01", asset="XAU").details
        self.assertEqual((proven["keeper"], proven["closing"]["balance"]), ("Org02", "3"))

        for height in issued.height, caught.exception.height:
            decision = next(ledger.blocks(height)).transactions[0]
            signed = cbor2.loads(b64decode(json.loads(ledger.receipt(decision.id).text)["transaction"]))
            self.assertEqual(
                signed_form(decision.operation), {"decide": cbor2.loads(signed["body"])["operation"]["decide"]}
            )

    def test_private_record_without_a_key_is_signed_by_whom_it_names(self) -> None:
        how = {"record_type": MEMO, "private_to": ["Org03"]}
        self.assertRaisesRegex(Refused, "admin of Org03", self.ledger.submit, {"to": "Org03"}, **how)
        self.ledger.submit({"to": "Org03"}, endorsers=[self.third.user], **how).committed()

    def test_private_records_are_for_their_holders(self) -> None:
        ledger, endorsers = self.ledger, [self.third.user]
        own, start = ledger.records(SHIPMENT, private_to=["Org03"]), ledger.status()["height"] + 1
        rows = [{"number": "Q-1", "kg": 1}, {"number": "Q-2", "kg": 2}]
        report = own.load(rows)
        self.assertEqual(counts(report), {"new": 2})
        # A holder's node has told of the commits, and the status may come from another that is behind.
        awaited, records = set(report.transactions), []
        for block in ledger.blocks(start):
            records += [record for one in block.transactions for record in one.records]
            awaited -= {one.id for one in block.transactions}
            if not awaited:
                break
        self.assertCountEqual(records, rows)
        sheet = [rows[0], {"number": "Q-2", "kg": 77}]
        self.assertNotRegex(self.refusal(own, sheet, ["1 record-exists"]), "77|Q-2")
        self.assertEqual(counts(own.load(sheet, amend=True, endorsers=endorsers)), {"changed": 1, "unchanged": 1})

        first = own.get("Q-1")
        self.assertRaisesRegex(ValueError, "is private", Draft.sign, ledger.user, {"revise": [edits.cancel(first)]})
        own.set(first, {"kg": 3}, endorsers=endorsers)
        self.assertRaises(refusals.StaleRevision, own.set, first, {"kg": 4}, endorsers=endorsers)
        next(self.third.blocks(own.cancel("Q-1", endorsers=endorsers).height))
        history = self.third.records(SHIPMENT, private_to=["Org01"]).history("Q-1")
        told = [(one["content"]["kg"], one["cancelled"]) for one in history]
        self.assertEqual(told, [(1, False), (3, False), (3, True)])
        self.assertEqual(self.shipments.get("Q-1")["holders"], ["Org01", "Org03"])
        [listed] = self.shipments.list(("number", "eq", "Q-2"))
        self.assertEqual((listed["content"]["kg"], listed["holders"]), (77, ["Org01", "Org03"]))
        self.assertEqual(list(self.shipments.list(("number", "eq", "Q-2"), private=False)), [])

    def test_public_only_reaches_no_private_record(self) -> None:
        own = self.ledger.records(FEE, private_to=["Org03"])
        own.load([{"number": "S-1", "kg": 27}])
        public = self.ledger.records(FEE, public_only=True)
        self.assertRaises(refusals.NotFound, public.get, "S-1")
        self.assertRaises(refusals.NotFound, list, public.history("S-1"))
        self.assertRaises(refusals.NotFound, public.cancel, "S-1")
        self.assertRaisesRegex(ValueError, "public_only", public.cancel, own.get("S-1"))
        self.assertRaisesRegex(ValueError, "public_only", public.follow, private=True)
        self.assertIsNone(public.prove("S-1").verify().record)

    def test_summary_does_not_replace_its_private_record(self) -> None:
        own = self.ledger.records(FEE, private_to=["Org03"])
        own.load([{"number": "S-2", "kg": 27}])
        public = self.ledger.records(FEE, public_only=True)
        summary = [{"number": "S-2"}]
        self.refusal(public, summary, ["0 held-privately"], amend=True)
        self.assertEqual(counts(public.load(summary, amend=True, force=True)), {"new": 1})
        self.assertEqual(own.get("S-2")["content"]["kg"], 27)

    def test_private_record_is_not_published_after_a_failover(self) -> None:
        rows = [{"number": "S-3", "kg": 27}]
        self.ledger.records(FEE, private_to=["Org03"]).load(rows)
        with Ledger(self.ledger.user) as roaming:
            roaming.connection.leave(roaming.connection.nodes[0])
            self.assertEqual(counts(roaming.records(FEE).load(rows)), {"unchanged": 1})

    def test_private_type_needs_no_holders(self) -> None:
        ledger, invoices = self.ledger, self.ledger.records(INVOICE)
        rows = [{"number": f"I-{kg}", "to": "Org03", "kg": kg} for kg in range(2)]
        [batch] = invoices.load(rows).transactions
        self.assertEqual(ledger.transaction(batch).records, rows)
        self.assertNotRegex(self.refusal(invoices, [rows[0] | {"kg": 77}], ["0 record-exists"]), "77|I-0")
        one, other = invoices.list()
        self.assertEqual(ledger.disclose(other["private_id"], ["kg"]).verify().details["fields"], {"kg": 1})

        mixed = [edits.set(one, {"kg": 5}), edits.set(other, {"kg": 6}), edits.create(LOT, {"number": "F-1"})]
        coming, draft = invoices.follow(), ledger.proposal(ledger.propose({"revise": mixed})["id"])
        self.assertEqual(([row["kg"] for row in draft.record], draft.holders), ([5, 6], ["Org01", "Org03"]))
        ledger.propose(draft.endorse(self.third.user))
        ledger.receipt(next(coming).json["private_id"]).verify()
        self.assertEqual(invoices.prove("I-0", disclose=["kg"]).verify().record["content"], {"number": "I-0", "kg": 5})
        self.assertEqual(invoices.statement("I-0", "invoice.statement").details["holders"], draft.holders)


unittest.main()
