"""minidlt's own Python client pays, agrees to pay and publishes only what a program states.

usage: intent.py USERS    the directory with the users of a running network
"""

import asyncio
import pickle
import sys
import time
import unittest
from dataclasses import replace
from decimal import Decimal
from pathlib import Path

from minidlt import AsyncLedger, BadRows, IncompleteRun, KeyedRecords, Ledger, LedgerError, edits, refusals

USERS = Path(sys.argv.pop())
ORG01 = {"organisation": "Org01", "role": "submitter"}


class Network(unittest.TestCase):
    """The users `ours` of Org01, and `theirs` of Org03."""

    def setUp(self) -> None:
        self.ledgers = [Ledger.open(USERS / name) for name in ("trader", "admin", "admin-Org02", "admin-Org03")]
        for ledger in self.ledgers:
            self.addCleanup(ledger.close)
        self.ours, self.admin, second, self.theirs = self.ledgers
        self.admins = [second.user, self.theirs.user]

    def catch_up(self) -> None:
        height = max(ledger.status()["height"] for ledger in self.ledgers)
        for ledger in self.ledgers:
            next(ledger.blocks(height))

    def define(self, keyed: dict, name: str = "", schema: dict | None = None) -> str:
        name = name or f"type-{time.time_ns()}"
        definition = {"schema": schema or {}, "keyed": {"key": ["id"], **keyed}}
        self.admin.records(name).define(definition, endorsers=self.admins)
        self.catch_up()
        return name

    def load(self, records: KeyedRecords, *rows: dict) -> None:
        records.load(rows)
        self.catch_up()

    def without_own_node(self) -> Ledger:
        ledger = Ledger(replace(self.ours.user, nodes=self.ours.user.nodes[1:]))
        self.addCleanup(ledger.close)
        return ledger


class Publishing(Network):
    """Org01 holds the deal D-1 privately, in a type that is not private."""

    def setUp(self) -> None:
        super().setUp()
        self.type = self.define({"amend": ORG01})
        self.deals = self.ours.records(self.type)
        self.public = self.ours.records(self.type, public_only=True)
        self.deal = {"id": "D-1", "price": 27}

        # The client has seen the type before it had private records.
        self.ours.revise([edits.create(self.type, {"id": "D-0"})])
        self.load(self.ours.records(self.type, private_to=["Org02"]), self.deal)

    def test_private_key_is_published_only_with_both_options(self) -> None:
        ours, create = self.ours, [edits.create(self.type, self.deal)]
        calls = {
            "revise": lambda **options: ours.revise(create, **options),
            "several": lambda **options: ours.revise([*create, edits.create(self.type, {"id": "D-2"})], **options),
            "draft_edits": lambda **options: ours.draft_edits(create, **options),
            "send": lambda **options: ours.send({"revise": create}, **options),
            "propose": lambda **options: ours.propose({"revise": create}, **options),
        }
        for name, call in calls.items():
            for options in {}, {"force": True}, {"public_only": True}:
                with self.subTest(name, **options):
                    self.assertRaises(refusals.HeldPrivately, call, **options)
        self.assertRaises(BadRows, self.deals.load, [self.deal], public_only=True)
        self.assertRaises(refusals.NotFound, self.public.get, "D-1")

        draft = calls["draft_edits"](public_only=True, force=True)
        self.assertRaisesRegex(ValueError, "already signed", ours.send, draft, force=True)
        calls["revise"](public_only=True, force=True)
        self.assertEqual(self.public.get("D-1")["content"], self.deal)

    def test_exported_private_row_is_not_published(self) -> None:
        row = {"id": "D-7", "price": 3, "_holders": "Org02, Org03"}
        other = self.define({"amend": ORG01})
        self.assertRaises(BadRows, self.theirs.records(other).load, [row])
        self.assertRaises(BadRows, self.public.load, [row])
        self.assertRaisesRegex(ValueError, "export of a private record", self.theirs.submit, row)

        self.load(self.ours.records(self.type, private_to=["Org02"]), row)
        self.assertEqual(self.deals.get("D-7")["content"], {"id": "D-7", "price": 3})

    def test_node_of_another_organisation_cannot_tell(self) -> None:
        ledger, create = self.without_own_node(), [edits.create(self.type, {"id": "D-2"})]
        self.assertRaises(refusals.MayBePrivate, ledger.revise, create)
        self.assertRaises(refusals.MayBePrivate, ledger.records(self.type).load, [{"id": "D-3"}])

        ledger.revise(create, public_only=True)
        self.assertEqual(ledger.records(self.type).load([{"id": "D-3"}], public_only=True).new, 1)

    def test_bare_key_means_the_own_private_record(self) -> None:
        self.load(self.theirs.records(self.type), {"id": "D-1", "price": 4000})
        self.assertEqual(self.deals.get("D-1")["content"], self.deal)
        self.assertEqual([revision["owner"] for revision in self.deals.history("D-1")], ["Org01"])
        self.assertEqual(self.deals.get("D-1@Org03")["content"]["price"], 4000)

        self.deals.set("D-1", {"price": 28})
        self.assertEqual(self.public.get("D-1")["content"]["price"], 4000)

        # Without an own node, a read shows what is public, and an edit does not guess.
        elsewhere = self.without_own_node().records(self.type)
        self.assertEqual(elsewhere.get("D-1")["owner"], "Org03")
        self.assertRaisesRegex(LedgerError, "only nodes of Org01", elsewhere.cancel, "D-1")

        self.deals.set("D-1", {"price": 4001}, public_only=True)
        self.assertEqual(self.public.get("D-1")["content"]["price"], 4001)


class ForgottenType(Network):
    def test_record_without_a_type_needs_an_audience(self) -> None:
        ours, price = self.ours, {"price": 27}
        self.define({"private": {"holders": ["Org01", "/buyer"]}})

        self.assertRaisesRegex(ValueError, "public_only", ours.submit, price)
        self.assertRaisesRegex(ValueError, "public_only", ours.draft, price)
        with self.assertRaisesRegex(ValueError, "public_only"):
            list(ours.submit_all([price]))

        ours.submit(price, private_to=["Org03"]).committed()
        ours.submit(price, public_only=True).committed()
        self.assertEqual(len(list(ours.submit_all([price], public_only=True))), 1)

        async def submit() -> None:
            async with AsyncLedger.open(USERS / "trader") as ledger:
                await ledger.submit(price)

        self.assertRaisesRegex(ValueError, "public_only", asyncio.run, submit())

    def test_type_without_a_key_needs_one_after_a_private_record(self) -> None:
        ours, name, price = self.ours, f"type-{time.time_ns()}", {"price": 27}
        self.admin.records(name).define({"schema": {}}, endorsers=self.admins)
        self.catch_up()

        ours.submit(price, record_type=name).committed()
        ours.submit(price, record_type=name, private_to=["Org03"]).committed()
        self.assertRaisesRegex(ValueError, "public_only", ours.submit, price, record_type=name)
        self.assertRaises(refusals.MayBePrivate, ours.propose_all, name, [price])
        self.theirs.submit(price, record_type=name).committed()


class Paying(Network):
    """Org03 sends charges, which Org01 approves and then pays."""

    def setUp(self) -> None:
        super().setUp()
        self.book = f"cash-{time.time_ns()}"
        self.admin.book(self.book).define({"decimals": 0, "issue": ORG01}, endorsers=self.admins)

        self.type = self.define_charge("/amount")
        self.charges = self.ours.records(self.type)
        self.load(self.theirs.records(self.type), *({"id": f"C-{at}", "amount": 80} for at in (1, 2, 3)))

    def define_charge(self, amount: str | int, name: str = "") -> str:
        steps = [
            {"from": "new", "to": "approved", "policy": ORG01},
            {"from": "approved", "to": "paid", "policy": ORG01},
        ]
        states = {"field": "status", "first": ["new"], "posted": ["paid"], "steps": steps}
        move = {"book": self.book, "asset": "EUR", "from": "Org01", "to": "Org03", "amount": amount}
        schema = {"properties": {"amount": {"type": "number"}}}
        return self.define({"states": states, "moves": [move], "amend": ORG01}, name, schema)

    def has_agreed(self, key: str) -> bool:
        return "Org01" in self.charges.get(key)["consent"]["parties"]

    def approved(self) -> list[str]:
        return sorted(record["key"] for record in self.charges.list(("status", "eq", "approved")))

    def test_remark_agrees_only_if_told_to(self) -> None:
        charges, signers = self.charges, {"endorsers": [self.theirs.user]}
        self.assertRaises(refusals.ConsentRequired, charges.set, "C-1", {"note": "seen"}, **signers)
        self.assertRaisesRegex(ValueError, "either", charges.set, "C-1", {}, consent=True, no_consent=True)

        for option, agrees in ("no_consent", False), ("consent", True):
            remark, options = {"note": option}, {option: True, **signers}
            charges.set("C-1", remark, **options)
            self.ours.revise([edits.set(charges.get("C-2"), remark)], **options)
            charges.load([{"id": "C-3", "_owner": "Org03", **remark}], fields=["note"], amend=True, **options)
            self.assertEqual([self.has_agreed(key) for key in ("C-1", "C-2", "C-3")], [agrees] * 3)

    def test_step_takes_only_its_keys(self) -> None:
        self.assertEqual(self.charges.step("approved", keys=[], consent=True)["stepped"], 0)
        self.assertRaises(TypeError, self.charges.step, "approved", keys="C-1")

        self.charges.step("approved", keys=["C-1"], consent=True)
        self.charges.step("approved", keys=["C-2@Org03"], no_consent=True)
        self.assertEqual(self.approved(), ["C-1", "C-2"])
        self.assertEqual([self.has_agreed("C-1"), self.has_agreed("C-2")], [True, False])

    def test_step_takes_only_what_was_reviewed(self) -> None:
        plan = self.charges.step("approved", keys=["C-1", "C-2"], consent=True, check=True)
        self.charges.set("C-2", {"note": "changed"}, no_consent=True, endorsers=[self.theirs.user])

        with self.assertRaisesRegex(IncompleteRun, r"1 \(stale-revision\)") as caught:
            self.charges.step("approved", reviewed=plan["records"], consent=True)
        self.assertEqual([error["name"] for error in caught.exception.report["errors"]], ["C-2@Org03"])
        self.assertEqual(self.approved(), ["C-1"])

        seen = self.ours.records(self.type, typed=True).get("C-3")
        self.assertIsInstance(seen["content"]["amount"], Decimal)
        self.charges.step("approved", reviewed=[seen], consent=True, strict=True)
        self.assertEqual(self.approved(), ["C-1", "C-3"])

    def test_incomplete_run_raises_its_report(self) -> None:
        with self.assertNoLogs("minidlt"):
            self.assertEqual(len(self.charges.step("approved", check=True)["errors"]), 3)

        with self.assertRaises(IncompleteRun) as caught:
            self.charges.step("approved", keys=["C-1", "C-9"], consent=True)
        report = pickle.loads(pickle.dumps(caught.exception)).report
        self.assertEqual((report["stepped"], [error["name"] for error in report["errors"]]), (1, ["C-9"]))

    def test_upgrade_takes_keys_and_reviews(self) -> None:
        self.define_charge(90, self.type)
        self.assertRaises(IncompleteRun, self.charges.upgrade, keys=["C-9"])

        plan = self.charges.upgrade(keys=["C-1"], consent=True, check=True)
        self.assertEqual([record["name"] for record in plan["records"]], ["C-1@Org03"])
        report = self.charges.upgrade(reviewed=plan["records"], consent=True)
        self.assertEqual(report["upgraded"] + report["proposed"], 1)

        for key, option in ("C-2", "consent"), ("C-3", "no_consent"):
            [proposal] = self.charges.upgrade(keys=[key], **{option: True})["proposals"]
            [edit] = self.ours.proposal(proposal).operation["revise"]
            self.assertEqual("Org01" in edit["consent"]["after"]["parties"], option == "consent")


class Versions(Network):
    def test_private_type_without_moves_is_used_under_its_second_version(self) -> None:
        private = {"private": {"holders": ["Org01", "Org03"]}}
        schema = {"properties": {"id": {}, "kg": {"type": "integer"}, "delivery": {}}}
        delivery, lot, order = self.define(private, schema=schema), self.define({}), f"order-{time.time_ns()}"

        # A type without moves has versions if a check of a type with moves reads it.
        self.admin.book(order).define({"decimals": 0, "issue": ORG01, "keeper": "Org01"}, endorsers=self.admins)
        moves = [{"book": order, "asset": "EUR", "to": "Org01", "amount": "/kg"}]
        keyed = {"key": ["id"], "references": {"delivery": delivery}, "moves": moves, **private}
        definition = {"schema": schema, "keyed": keyed, "checks": [{"rule": "refs.delivery.kg > 0"}]}
        self.admin.records(order).define(definition, endorsers=self.admins)
        self.define(private, delivery, schema | {"required": ["kg"]})
        [listed] = [one for one in self.ours.entries("record-types") if one["name"] == delivery]
        self.assertEqual(listed["versions"]["current"], 1)

        deliveries = self.ours.records(delivery)
        deliveries.load([{"id": "D-1", "kg": 1}])
        deliveries.load([{"id": "D-1", "kg": 2}], amend=True)
        self.assertEqual(deliveries.get("D-1")["content"]["kg"], 2)

        row = {"id": "D-2", "kg": 1}
        self.assertEqual(self.ours.payments(self.ours.draft_edits([edits.create(delivery, row)])), [])
        self.ours.revise([edits.create(delivery, row), edits.create(lot, row)])
        self.assertEqual([self.ours.records(name).get("D-2")["content"] for name in (delivery, lot)], [row, row])

        self.ours.revise([edits.cancel(deliveries.get("D-2"))])
        self.assertEqual(deliveries.get("D-2")["revision"], 2)


class Holders(Network):
    def test_run_selects_by_holders_and_warns_of_outsiders(self) -> None:
        steps = [
            {"from": "new", "to": "sent", "policy": ORG01, "fields": ["inspector"]},
            {"from": "sent", "to": "passed", "policy": {"organisation_in": "/inspector", "role": "submitter"}},
        ]
        name = self.define({"states": {"field": "status", "first": ["new"], "steps": steps}})
        lots = self.ours.records(name)
        self.load(self.ours.records(name, private_to=["Org02"]), {"id": "L-1"})
        with self.assertLogs("minidlt", "WARNING"):
            report = self.ours.records(name, private_to=["Org02"]).load([{"id": "L-2", "inspector": "Org04"}])
        self.assertEqual(report.outsiders, ["Org04"])

        [error] = lots.step("sent", keys=["L-1"], public_only=True, check=True)["errors"]
        self.assertEqual(error["kind"], "not-found")

        with self.assertLogs("minidlt", "WARNING") as logged:
            report = lots.step("sent", ("id", "eq", "L-1"), fields={"inspector": "Org03"}, private_to=["Org02"])
        self.assertEqual((report["stepped"], report["outsiders"]), (1, ["Org03"]))
        self.assertIn("Org03 is named as a party", logged.output[0])


unittest.main()
