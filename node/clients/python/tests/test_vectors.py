"""Compares the encodings with the examples that all implementations share."""

import json
import unittest
from base64 import b64encode
from hashlib import sha256
from pathlib import Path
from unittest import mock

import cbor2
import wasmtime

from minidlt import refusals
from minidlt.encoding import Attachment, PrivateContent, content, message_of
from minidlt.errors import BadProof, Refused
from minidlt.operations import signed_form
from minidlt.proofs import network_of
from minidlt.user import Identity
from minidlt.verifier import _verifier

ROOT = Path(__file__).parents[4]
TRADER = Identity("trader", "Org01")
VECTORS = json.loads((ROOT / "protocol/tests/vectors.json").read_text())


class Vectors(unittest.TestCase):
    def test_private_contents(self):
        record = {"price": 27.18, "ISIN": "CH0012005267"}
        held = PrivateContent(TRADER, b"\xc1" * 32, record)
        self.assertEqual(held.root().hex(), VECTORS["private content, root"])
        attached = PrivateContent(TRADER, held.seed, record, (Attachment("invoice.pdf", 81_234, "c2" * 32),))
        self.assertEqual(attached.root().hex(), VECTORS["private content, with an attachment, root"])

    def test_numbers_have_their_shortest_form(self):
        for value, encoded in [(1.5, "f93e00"), (100000.0, "fa47c35000"), (27.18, "fb403b2e147ae147ae"), (23, "17")]:
            self.assertEqual(content(value).hex(), encoded)
        for value, encoded in [(40000.0, "f978e2"), (65520.0, "fa477ff000"), (-0.0, "f98000"), (2.0**-24, "f90001")]:
            self.assertEqual(content(value).hex(), encoded)
        self.assertEqual(content({"b": [None], "a": {"é": True}}).hex(), "a26161a162c3a9f5616281f6")

    def test_id_of_a_transaction(self):
        network, body = (
            bytes.fromhex(VECTORS["genesis bft, id"]),
            cbor2.loads(bytes.fromhex(VECTORS["transaction"]))["body"],
        )
        self.assertEqual(sha256(message_of(network, body)).hexdigest(), VECTORS["transaction, id"])

    def test_failure_of_rules_4_can_be_written_from_its_description(self):
        values = {"code": "stale-record", "index": "3", "record": 'lot "é\\\n\x1f', "named": "1", "found": "2"}
        reason = json.dumps(values, sort_keys=True, separators=(",", ":"), ensure_ascii=False)
        leaf = {"transaction": bytes(32), "position": 1, "count": 3, "outcome": {"status": "failed", "reason": reason}}
        self.assertEqual(cbor2.dumps(leaf).hex(), VECTORS["result leaf, failed, rules 4"])

    def test_id_of_a_network(self):
        self.assertEqual(network_of(VECTORS["genesis bft, as JSON"]), VECTORS["genesis bft, id"])

    def test_verifier_that_broke_off_is_replaced(self):
        genesis = VECTORS["genesis bft, as JSON"]
        with mock.patch("minidlt.verifier._Verifier.ask", side_effect=wasmtime.Trap("unreachable")) as broken:
            with self.assertRaisesRegex(BadProof, "broke off"):
                network_of(genesis)
            with mock.patch("minidlt.verifier._Verifier") as new, self.assertRaises(BadProof):
                new().ask.return_value = {"error": "no genesis"}
                network_of(genesis)
            broken.assert_called_once()
        _verifier.cache_clear()
        self.assertEqual(network_of(genesis), VECTORS["genesis bft, id"])

    def test_operations_may_be_written_as_the_api_shows_them(self):
        names = [name for name in VECTORS if name.startswith("body")]
        self.assertGreater(len(names), 8)
        for name in names:
            with self.subTest(name):
                signed = cbor2.loads(bytes.fromhex(VECTORS[name]))["operation"]
                self.assertEqual(cbor2.dumps(signed_form(as_shown(signed))), cbor2.dumps(signed))

    def test_members_may_be_written_as_text(self):
        change = {"change_user": {"user": "trader@Org01", "gateways": ["node1@Org02", "node0@Org01"], "roles": None}}
        trader, nodes = {"name": "trader", "organisation": "Org01"}, [("node0", "Org01"), ("node1", "Org02")]
        gateways = [{"name": name, "organisation": organisation} for name, organisation in nodes]
        self.assertEqual(
            signed_form({"change": change}), {"change": {"change_user": {"user": trader, "gateways": gateways}}}
        )

    def test_each_refusal_has_an_error_of_its_own(self):
        kinds = [one["kind"] for one in json.loads((ROOT / "actors/wire/openapi.json").read_bytes())["x-problems"]]
        self.assertGreater(len(kinds), 80)
        for kind in kinds:
            error = Refused.of({"type": f"urn:minidlt:problem:{kind}", "detail": "why"})
            self.assertIs(type(error), getattr(refusals, kind.title().replace("-", "")))


def as_shown(value, within=""):
    """Return an operation as the API shows it."""
    if isinstance(value, dict):
        return {name: as_shown(member, name) for name, member in value.items()}
    if isinstance(value, list):
        return [as_shown(one, within) for one in value]
    if not isinstance(value, bytes):
        return value
    if within in {"arguments", "before", "content", "contents", "schema"}:
        return cbor2.loads(value)
    return b64encode(value).decode() if within == "module" else value.hex()


if __name__ == "__main__":
    unittest.main()
