"""Users whose key is in a token."""

import unittest
from itertools import product

import cbor2
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, utils
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from fake_node import DIRECTORY, NETWORK, FakeNode, committed, home, user

from minidlt import Ledger, TokenKey
from minidlt.encoding import message_of
from minidlt.keys import _ORDERS

ECDSA = ec.ECDSA(hashes.SHA256())


def token(key, sign):
    path = DIRECTORY / "token.pem"
    path.write_bytes(key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo))
    return TokenKey(path, sign)


def raw(r, s):
    return r.to_bytes(32, "big") + s.to_bytes(32, "big")


class Token(unittest.TestCase):
    def setUp(self):
        self.node = FakeNode(self, lambda _method, _path, body: committed(body) if body else (200, {"height": 7}))
        self.home = home(self, user(self.node))

    def test_user_without_a_key_reads_and_is_told_how_to_sign(self):
        with Ledger.open(self.home) as ledger:
            self.assertEqual(ledger.status(), {"height": 7})
            with self.assertRaisesRegex(FileNotFoundError, r"key=TokenKey.*user\.key"):
                ledger.submit({"price": 27.18}, public_only=True)
        self.assertEqual(self.node.bodies(), [])

    def test_function_signs(self):
        key = ed25519.Ed25519PrivateKey.generate()
        with Ledger.open(self.home, key=token(key, key.sign)) as ledger:
            ledger.submit({"price": 27.18}, public_only=True)
        [sent] = map(cbor2.loads, self.node.bodies())
        key.public_key().verify(sent["signature"], message_of(NETWORK, sent["body"]))

    def test_signatures_get_the_form_that_nodes_take(self):
        for curve, form in product((ec.SECP256R1(), ec.SECP256K1()), (raw, utils.encode_dss_signature)):
            key = ec.generate_private_key(curve)
            r, s = utils.decode_dss_signature(key.sign(b"message", ECDSA))
            both = s, _ORDERS[curve.name] - s
            for given in [form(r, one) for one in both]:
                self.assertEqual(token(key, lambda _, given=given: given).sign(b"message"), raw(r, min(both)))

    def test_wrong_signature_is_not_sent(self):
        key, other = (ec.generate_private_key(ec.SECP256R1()) for _ in range(2))
        for sign in (lambda message: other.sign(message, ECDSA)), (lambda _: b""), (lambda _: bytes(64)):
            with (
                Ledger.open(self.home, key=token(key, sign)) as ledger,
                self.assertRaisesRegex(ValueError, "token.pem"),
            ):
                ledger.submit({"price": 27.18}, public_only=True)
        self.assertEqual(self.node.bodies(), [])

    def test_token_that_fails_is_told_of_with_its_record(self):
        def pulled_out(_message):
            raise RuntimeError("no token")

        refused = []
        with Ledger.open(self.home, key=token(ed25519.Ed25519PrivateKey.generate(), pulled_out)) as ledger:
            list(
                ledger.submit_all(
                    [1, 2], on_refused=lambda record, error: refused.append((record, str(error))), public_only=True
                )
            )
        self.assertEqual(refused, [(1, "no token"), (2, "no token")])


if __name__ == "__main__":
    unittest.main()
