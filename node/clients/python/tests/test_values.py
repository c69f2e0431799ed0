"""What may be in a record, and what errors keep when they go to another process."""

import json
import pickle
import unittest
from collections import deque
from datetime import UTC, datetime
from decimal import Decimal
from urllib.parse import parse_qsl, urlsplit

import cbor2
from fake_node import FakeNode, committed, status, transactions, user
from samples import KEPT, REFUSED, Word

from minidlt import Draft, Expired, Failed, Ledger, Refused, Unreachable, hide, verify_opening
from minidlt.lists import in_lists

PAGE = {"transactions": [], "partial": False, "to": 7, "next": None}
EVENT = {"height": 1, "events": [{"transaction": "ab", "name": "price", "data": None}]}


def answer(_method, path, body):
    if path.startswith("/v1/events"):
        return iter([EVENT])
    if path == "/v1/status":
        return status()
    return committed(body) if body and path.startswith("/v1/transactions") else (200, {**PAGE, "result": ""})


def exact(value):
    """Tell 1 from 1.0 and from True, and 0.0 from -0.0."""
    return json.dumps(value, sort_keys=True)


class Values(unittest.TestCase):
    def setUp(self):
        self.node = FakeNode(self, answer)
        self.ledger = Ledger(user(self.node))
        self.addCleanup(self.ledger.close)

    def ways(self):
        """Return each way to give a value, and how to find it in the body that is sent."""
        ledger = self.ledger

        def operation(body):
            [[what]] = (one.values() for one in transactions(body).values())
            return what

        def record(body):
            return cbor2.loads(operation(body)["contents"][0])

        return {
            "submit": (lambda given: ledger.submit(given, public_only=True), record),
            "send": (lambda given: ledger.send({"record": {"contents": [given]}}), record),
            "draft": (lambda given: ledger.send(Draft.sign(ledger.user, {"record": {"contents": [given]}})), record),
            "private": (
                lambda given: ledger.submit(given, private_to=[]),
                lambda body: cbor2.loads(cbor2.loads(body)["content"]["record"]),
            ),
            "call": (
                lambda given: ledger.call("a", "b", given),
                lambda body: cbor2.loads(operation(body)["arguments"]),
            ),
            "query": (lambda given: ledger.query("a", "b", given), json.loads),
        }

    def asked(self):
        return dict(parse_qsl(urlsplit(self.node.requests[-1][1]).query))

    def test_values_are_kept_exactly(self):
        given, kept = ({"values": list(values)} for values in zip(*KEPT, strict=True))
        for name, (give, find) in self.ways().items():
            with self.subTest(name):
                give(given)
                self.assertEqual(exact(find(self.node.bodies()[-1])), exact(kept))
        hidden = hide(given, ["values"], len)
        self.assertEqual(exact(verify_opening(hidden.openings[0], hidden.record).value), exact(kept["values"]))

    def test_what_json_cannot_express_is_refused_before_anything_is_sent(self):
        ways = [give for give, _ in self.ways().values()]
        ways += [lambda given: hide(given, ["trades"], self.fail), lambda given: verify_opening("", given)]
        # In an operation, bytes are at home.
        cases = [(give, b"abc", "value.hex()") for give in ways]
        cases += [(give, Decimal(long), "format: decimal") for give in ways for long in ("0.10000000000000001", "1E20")]
        ways += [lambda given: self.ledger.send({"change": given})]
        for give, value, what in cases + [(give, *one) for give in ways for one in REFUSED]:
            with self.subTest(what, kind=type(value)):
                with self.assertRaises((TypeError, ValueError)) as raised:
                    give({"trades": [{"price": value}]})
                self.assertIn(what, str(raised.exception))
                self.assertIn("trades[0].price", str(raised.exception))
        self.assertEqual(self.node.requests, [])

    def test_conditions_are_kept_exactly_or_refused(self):
        for given, kept in KEPT:
            found = self.ledger.transactions((Word.PRICE, Word.EQUAL, given))
            if isinstance(kept, list | dict):
                self.assertRaisesRegex(TypeError, "a single value", list, found)
            else:
                list(found)
                self.assertEqual(exact(json.loads(self.asked()["where"].removeprefix("price:eq:"))), exact(kept))
        self.node.requests.clear()
        for given, _ in REFUSED:
            self.assertRaises((TypeError, ValueError), list, self.ledger.transactions(("price", "eq", given)))
        self.assertEqual(self.node.requests, [])

    def test_names_may_be_enums_and_times_are_exact(self):
        # As a float, this time is a little earlier.
        until = datetime(2039, 1, 1, 0, 0, 0, 2000, UTC)
        list(self.ledger.transactions(record_type=Word.PRICE, author=self.ledger.user.identity, until=until))
        expected = {"type": "price", "author": "trader@Org01", "until": "2177452800002", "limit": "100"}
        self.assertEqual(self.asked(), expected)
        next(self.ledger.events(Word.PRICE, Word.EQUAL, start=1))
        self.assertIn("/v1/events?from=1&contract=price&event=eq", [path for _, path, _ in self.node.requests])

    def test_one_record_is_not_taken_for_many(self):
        for records in {"price": 27.18}, "text", type("DataFrame", (list,), {"iterrows": None})(["price"]):
            self.assertRaisesRegex(TypeError, "several records", self.ledger.submit_all, records)
            self.assertRaisesRegex(TypeError, "several records", self.ledger.send, {"record": {"contents": records}})
        self.assertEqual(list(in_lists(deque("abc"), 2)), [["a", "b"], ["c"]])

    def test_errors_can_be_pickled(self):
        unreachable = Unreachable("no node answered")
        unreachable.submissions = (lambda: "an open connection",)
        refused = Refused.of({"type": "urn:minidlt:problem:mempool-full", "status": 429, "detail": "full"}, 2.0)
        expired = Refused.of({"type": "urn:minidlt:problem:expired-transaction"})
        for error in (refused, expired, Failed("ab", 7, "no money"), Expired("too late"), unreachable):
            copy = pickle.loads(pickle.dumps(error))
            self.assertEqual((type(copy), str(copy)), (type(error), str(error)))
        self.assertEqual(pickle.loads(pickle.dumps(refused)).retry_after, 2.0)
        errors = [{"code": "record-missing", "index": 1, "values": {}, "message": "there is no such record"}]
        for error in (Refused.of({"errors": errors}), Failed("ab", 7, "no", errors)):
            self.assertEqual(pickle.loads(pickle.dumps(error)).errors, errors)


if __name__ == "__main__":
    unittest.main()
