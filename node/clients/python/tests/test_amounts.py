"""`Decimal`, `date` and `datetime` are written and read as a type's schema says."""

import unittest
from datetime import UTC, date, datetime
from decimal import Decimal, localcontext

import cbor2
from fake_node import FakeNode, committed, problem, status, transactions, user

from minidlt import Ledger, edits

LONG = "12345678901234567890.10"
LINE = {"properties": {"price": {"type": "string", "format": "decimal"}, "count": {"type": "integer"}}}
FIELDS = {
    "total": {"type": "number"},
    "tax": {"anyOf": [{"type": "number"}, {"type": "string", "pattern": r"^(?!^[-+.]*$)[+-]?0*\d*\.?\d*$"}]},
    "rates": {"additionalProperties": {"format": "decimal"}},
    "code": {"type": ["string", "null"]},
    "due": {"format": "date"},
    "sent": {"format": "date-time"},
    "lines": {"items": {"$ref": "#/$defs/line"}},
}
SCHEMA = {"properties": FIELDS, "$defs": {"line": LINE}, "allOf": [{"$ref": "#"}]}
CASES = [
    ("total", Decimal("101.125"), 101.125),
    ("tax", Decimal("2.50"), "2.50"),
    ("rates", {"JPY": Decimal("1E-7")}, {"JPY": "0.0000001"}),
    ("code", "4.10", "4.10"),
    ("due", date(2026, 3, 1), "2026-03-01"),
    ("sent", datetime(2026, 3, 1, 8, 0, 0, 120000, UTC), "2026-03-01T08:00:00.120000Z"),
    ("lines", [{"price": Decimal(LONG), "count": 2}], [{"price": LONG, "count": 2}]),
]
TYPED, JSON = ({case[0]: case[at] for case in CASES} for at in (1, 2))
# As another client spells it.
STORED = JSON | {"sent": "2026-03-01T08:00:00.12Z", "tax": 2.5}


def answer(_method, path, body):
    if path == "/v1/record-types":
        return 200, {"record_types": [{"name": "bill", "revision": 1}], "requires_public_only": False}
    if path == "/v1/record-types/bill":
        return 200, {"value": {"revision": 1, "schema": SCHEMA}}
    if path.startswith("/v1/records/"):
        return 200, {"type": "bill", "owner": "Org01", "revision": 1, "content": STORED}
    return committed(body) if body else status()


class Amounts(unittest.TestCase):
    def setUp(self):
        self.node = FakeNode(self, answer)
        self.ledger = Ledger(user(self.node))
        self.addCleanup(self.ledger.close)

    def sent(self, name):
        [operation] = transactions(self.node.bodies()[-1]).values()
        return operation[name]

    def test_decimals_are_numbers_or_text_by_the_schema(self):
        given, expected = TYPED | {"code": Decimal("4.10"), "other": Decimal("0.5")}, JSON | {"other": 0.5}
        given["rates"], expected["rates"] = {"KRW": Decimal("1E+3")}, {"KRW": "1000"}
        with localcontext() as context:
            context.prec = 2
            self.ledger.submit(given, record_type="bill")
        self.assertEqual(cbor2.loads(self.sent("record")["contents"][0]), expected)
        self.ledger.send({"record": {"type": "bill", "contents": [given]}})
        self.assertEqual(cbor2.loads(self.sent("record")["contents"][0]), expected)
        self.ledger.revise([edits.create("bill", given)])
        self.assertEqual(cbor2.loads(self.sent("revise")[0]["content"]), expected)
        self.ledger.submit(given, record_type="bill", private_to=[])
        self.assertEqual(cbor2.loads(cbor2.loads(self.node.bodies()[-1])["content"]["record"]), expected)

    def test_schema_that_was_just_set_is_awaited(self):
        early = [(200, {"value": {"revision": 0, "schema": {}}}), problem("not-found", 404)]
        self.node.answer = lambda *asked: early.pop() if early and asked[1].endswith("/bill") else answer(*asked)
        self.assertEqual(self.ledger.typed("bill", JSON), TYPED)

    def test_inexact_number_is_refused_without_its_value(self):
        with self.assertRaisesRegex(ValueError, r"rows\[1\]\.total: .* rounded; quantize") as raised:
            self.ledger.records("bill").load([TYPED, {"total": Decimal(LONG)}])
        self.assertNotIn("12345", str(raised.exception))
        self.assertEqual([path for _, path, _ in self.node.requests].count("/v1/record-types"), 1)
        self.assertEqual(self.node.bodies(), [])

    def test_types_are_returned_only_on_request_and_only_if_exact(self):
        self.assertEqual(self.ledger.records("bill").get("A")["content"], STORED)
        self.assertEqual(repr(self.ledger.typed("bill", JSON)), repr(TYPED))
        odd = {"sent": "2026-03-01T08:00:00.123456789Z", "due": "2026-02-30", "tax": "NaN", "total": True, "x": 0.1}
        self.assertEqual(repr(self.ledger.typed("bill", odd)), repr(odd))
        self.assertRaisesRegex(ValueError, "no record type bil:", self.ledger.typed, "bil", JSON)

    def test_amending_a_typed_record_changes_no_other_field(self):
        record, change = self.ledger.records("bill", typed=True).get("A"), {"total": Decimal("0.3")}
        self.assertEqual(record["content"], TYPED)
        for edit in edits.set(record, change), edits.amend(record, record["content"] | change):
            self.ledger.revise([edit])
            before, after = (cbor2.loads(self.sent("revise")[0][part]) for part in ("before", "content"))
            self.assertEqual((before, after), (STORED, STORED | {"total": 0.3}))
