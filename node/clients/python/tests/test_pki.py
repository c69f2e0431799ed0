"""Intermediate CAs, encrypted keys, and keys in tokens. openssl makes the files."""

import asyncio
import json
import os
import subprocess
import unittest
from itertools import count
from pathlib import Path
from traceback import format_exception
from typing import NamedTuple
from unittest.mock import patch

from fake_node import DIRECTORY, FakeNode, home, status, user

from minidlt import AsyncLedger, Ledger, Untrusted

SERIALS = count()


class Issued(NamedTuple):
    certificate: Path
    key: Path
    chain: str
    """It and its issuers, without the root."""


def openssl(*words):
    subprocess.run(["openssl", *words], check=True, capture_output=True)


def issue(issuer=None, organisation="Org01", is_ca=True):
    name = f"link{next(SERIALS)}"
    certificate, key = DIRECTORY / f"{name}.crt", DIRECTORY / f"{name}.key"
    openssl(
        *("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"),
        *("-subj", f"/O={organisation}/CN={name}", "-keyout", key, "-out", certificate),
        *("-addext", f"basicConstraints=critical,CA:{str(is_ca).upper()}", "-addext", "subjectAltName=IP:127.0.0.1"),
        *(("-CA", issuer.certificate, "-CAkey", issuer.key) if issuer else ()),
    )
    return Issued(certificate, key, certificate.read_text() + issuer.chain if issuer else "")


ROOT, OTHER = issue(), issue(organisation="Org02")
FIRST = issue(ROOT)
THIRD = issue(issue(FIRST))
TRADER = issue(FIRST, is_ca=False)


class Pki(unittest.TestCase):
    def prepare(self, issuer, cas=(ROOT, OTHER), later=OTHER, **settings):
        """Start a node with a certificate from this issuer, and write the directory of its user."""
        node, shown = FakeNode(self, lambda *_: status()), issue(issuer, is_ca=False)
        shown.certificate.write_text(shown.chain)
        node.tls.load_cert_chain(shown.certificate, shown.key)
        node.tls.load_verify_locations(ROOT.certificate)
        self.home = home(self, user(node), tls={}, **settings)
        organisations = [{"name": f"Org0{at}", "ca": ca.certificate.read_text()} for at, ca in enumerate(cas, 1)]
        self.write("genesis.yaml", json.dumps({"organisations": organisations}))
        self.write("ca.crt", later.certificate.read_text())
        self.write("tls.crt", TRADER.chain)
        for name in "tls.key", "user.key":
            self.write(name, TRADER.key.read_text())
        return node

    def write(self, name, text):
        (self.home / name).touch(0o600)
        (self.home / name).write_bytes(text.encode())

    def open(self, **settings):
        ledger = Ledger.open(self.home, patience=0, **settings)
        self.addCleanup(ledger.close)
        return ledger

    def assert_fails(self, why, work, *given, **settings):
        """Also check that the error shows no secret."""
        with self.assertRaisesRegex(Exception, why) as raised:
            work(*given, **settings)
        self.assertNotIn("sesame", "".join(format_exception(raised.exception)))

    def test_chain_that_ends_in_the_organisations_ca_makes_a_holder(self):
        async def ask():
            async with AsyncLedger.open(self.home, patience=0) as ledger:
                return await ledger.attachment("ab", "order.pdf")

        for ca in ROOT, FIRST:
            # A later CA needs no proof, because the user's own chain ends in it.
            for founding in ca, issue():
                self.prepare(THIRD, (founding, OTHER), ca)
                self.assertEqual(self.open().attachment("ab", "order.pdf"), asyncio.run(ask()))

    def test_ca_with_a_companys_name_is_trusted_but_makes_no_holder_without_a_proof(self):
        for name in "Acme Bank AG", "Acme":
            company = issue(organisation=name)
            node = self.prepare(company)
            self.write("ca.crt", OTHER.certificate.read_text().strip() + company.certificate.read_text())
            self.assertEqual(self.open().status()["height"], 7)
            self.assert_fails("does not prove that its CA is that of Org01", self.open().attachment, "ab", "order.pdf")
            self.assertNotIn("order.pdf", repr(node.requests))

    def test_node_with_any_other_chain_is_asked_nothing(self):
        foreign = "not from the CA of Org01"
        for name, why, *given in (
            ("below another member", foreign, issue(OTHER)),
            ("through another member", foreign, THIRD, (ROOT, THIRD)),
            ("beside the CA", "CA is unknown", issue(ROOT), (FIRST, OTHER)),
            ("below a leaf", "invalid CA", TRADER),
            ("too long", foreign, issue(THIRD)),
            ("incomplete", "lacks an intermediate CA", THIRD._replace(chain=THIRD.certificate.read_text())),
        ):
            with self.subTest(name):
                node = self.prepare(*given)
                self.assertRaisesRegex(Untrusted, why, self.open().status)
                self.assertEqual(node.requests, [])

    @patch.dict(os.environ, MINIDLT_PASSPHRASE_FILE="", CREDENTIALS_DIRECTORY="")
    def test_encrypted_keys_are_opened_also_after_the_certificate_is_replaced(self):
        self.prepare(ROOT)
        right, wrong = "sesame ö ", "sesame"
        for name in "tls.key", "user.key":
            openssl("pkcs8", "-topk8", "-in", TRADER.key, "-passout", f"pass:{right}", "-out", self.home / name)
            self.assert_fails(f"{name} is encrypted, and no passphrase", self.open)
            self.assert_fails(f"{name}: the passphrase is wrong", self.open, passphrase=wrong)
        self.write("passphrase", f"{right}\r\nmore\n")
        os.environ["CREDENTIALS_DIRECTORY"] = str(self.home)
        self.open()
        os.environ["MINIDLT_PASSPHRASE_FILE"] = str(self.home / "passphrase")
        self.open()
        os.environ["MINIDLT_PASSPHRASE_FILE"] = wrong
        self.assert_fails("passphrase file cannot be read", self.open)

        self.write("tls.crt", TRADER.certificate.read_text())
        ledger = self.open(passphrase=right)
        self.assertNotIn("sesame", repr(ledger.user))
        self.assert_fails("user's certificate .* may lack an intermediate CA", ledger.status)
        self.write("tls.crt", TRADER.chain)
        self.assert_fails("was renewed", ledger.status)
        self.assertEqual(ledger.status()["height"], 7)

    def test_passphrase_file_may_have_a_byte_order_mark(self):
        self.prepare(ROOT)
        openssl("pkcs8", "-topk8", "-in", TRADER.key, "-passout", "pass:sesame", "-out", self.home / "tls.key")
        self.write("passphrase", "\ufeffsesame\r\n")
        with patch.dict(os.environ, MINIDLT_PASSPHRASE_FILE=str(self.home / "passphrase")):
            self.assertEqual(self.open().status()["height"], 7)

    def test_group_may_write_a_key_only_on_its_own_volume(self):
        self.prepare(ROOT)
        for name in "user.key", "tls.key":
            self.home.chmod(0o770)
            (self.home / name).chmod(0o660)
            self.assert_fails(f"chmod 600 .*{name}", self.open)
            self.home.chmod(0o2770)
            self.assertEqual(self.open().status()["height"], 7)
            (self.home / name).chmod(0o600)

    def test_user_with_the_uri_of_a_token_can_read(self):
        uri = "pkcs11:token=bank;object=trader?pin-value=sesame"
        for key in uri, "token.key":
            self.prepare(ROOT, key=key)
            self.write("token.key", f"{uri}\n")
            ledger = self.open()
            self.assertEqual(ledger.status()["height"], 7)
            self.assert_fails("TokenKey", ledger.user.key.sign, b"")
        self.write("user.yaml", f'key: "{uri}')
        self.assert_fails("line 1", self.open)


if __name__ == "__main__":
    unittest.main()
