"""Every option of every operation is signed as nodes encode it."""

import json
import unittest
from pathlib import Path

import cbor2
from fake_node import user

from minidlt import Draft
from minidlt.operations import signed_form

ROOT = Path(__file__).parents[4]
SAMPLES = json.loads((ROOT / "actors/wire/operation-samples.json").read_bytes())
VECTORS = json.loads((ROOT / "protocol/tests/vectors/definitions.json").read_bytes())
DEFINITIONS = VECTORS["operation, set_definitions, as JSON"]


class Operations(unittest.TestCase):
    def test_every_option_has_the_bytes_that_nodes_give_it(self):
        self.assertGreater(len(SAMPLES), 30)
        for sample in SAMPLES:
            self.assertEqual(cbor2.dumps(signed_form(sample["operation"])).hex(), sample["signed"], sample["operation"])

    def test_definitions_are_signed_without_unused_options_and_read_again(self):
        operation = json.loads(DEFINITIONS)
        lists = operation["change"]["set_definitions"]
        lists["books"][0] |= {"authority": None, "dated": False}
        lists["record_types"][0] |= {"indexes": [], "tally_since": None}
        lists["record_types"][0]["keyed"]["moves"][0] |= {"amount": 5, "when": None}
        self.assertEqual(cbor2.dumps(signed_form(operation)).hex(), VECTORS["operation, set_definitions"])
        self.assertEqual(Draft.sign(user(), operation).operation, json.loads(DEFINITIONS))

    def test_empty_options_are_signed_as_nodes_encode_them(self):
        keyed = {"common": False, "fixed": [], "moves": [{"asset": None, "from": None, "amount": "1"}]}
        given = {"keyed": keyed | {"private": {"readers": []}}}
        self.assertEqual(signed_form(given), {"keyed": keyed | {"private": {}}})
