"""The directory of a user, as ``minidlt init`` writes it."""

from __future__ import annotations

import re
import shlex
import ssl
from base64 import b64decode
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from errno import ENOENT
from pathlib import Path
from typing import Any, NamedTuple

import cbor2
import yaml
from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509.oid import NameOID

from . import api
from .errors import BadProof
from .keys import Key, MissingKey, is_token_uri, passphrase_for, private_key_in, read_key, refuse_if_exposed
from .proofs import Proof
from .sockets import TlsSocket

_MAX_INTERMEDIATES = 3


class Identity(NamedTuple):
    """Who somebody is on the ledger, written ``name@organisation``."""

    name: str
    organisation: str

    @classmethod
    def parse(cls, text: str) -> Identity:
        """Read ``name@organisation``."""
        name, at, organisation = text.partition("@")
        if not (at and name and organisation):
            raise ValueError(f"{text!r}: name@organisation is expected")
        return cls(name, organisation)

    @classmethod
    def of(cls, value: api.Identity) -> Identity:
        """Read an identity as the API gives it."""
        return cls(value["name"], value["organisation"])

    def __str__(self) -> str:
        return f"{self.name}@{self.organisation}"


@dataclass
class User:
    """A user with its keys, the nodes that it talks to, and the CAs that it trusts."""

    identity: Identity
    key: Key
    nodes: list[str]
    genesis: str
    """The text of the network's genesis file."""
    certificate: Path
    certificate_key: Path
    authorities: dict[str, list[str]]
    """The CA certificates of each organisation, PEM. Each is trusted for this organisation's nodes alone."""
    later_authorities: list[str] = field(default_factory=list)
    """Those of them that the genesis does not have. Their subjects may name any organisation."""
    host: str | None = None
    """For a hosted member: the organisation whose nodes count as those of the user's."""
    passphrase: str | bytes | None = field(default=None, repr=False)
    """For `certificate_key`, which is read again after a renewal."""
    unassigned_authorities: list[str] = field(default_factory=list)
    """Later CAs whose subjects name no known organisation. Only the ledger says whose they are."""

    @classmethod
    def read(cls, directory: str | Path, *, key: Key | None = None, passphrase: str | bytes | None = None) -> User:
        """Read a user's directory, such as ``network/users/trader``. A `key` signs in place of its ``user.key``.

        `passphrase` opens encrypted keys. Its default is that of `read_key`.
        """
        directory = Path(directory)
        # Errors quote the file, and must not show a PIN.
        settings = _texts(
            re.sub(r"""pin-value=[^\s"',}]*""", "", (directory / "user.yaml").read_text(encoding="utf-8"))
        )
        tls = settings.get("tls", {})
        genesis = (directory / settings.get("genesis", "../../genesis.yaml")).read_text(encoding="utf-8")
        organisations = _texts(_organisations_in(genesis))["organisations"]
        cas = {one["name"]: [one[which] for which in ("ca", "former_ca") if one.get(which)] for one in organisations}
        # The genesis of a recovered network also has the organisations that were removed before. They have a standing.
        authorities = {
            one["name"]: list(cas[one["name"]]) for one in organisations if "standing" not in one and one["ca"]
        }
        identity, host = Identity.of(settings["identity"]), settings.get("host")
        home = host or identity.organisation
        later = []
        if "ca" in settings:
            later = _trust_also(authorities, directory / settings["ca"], home, cas)
        if key is None:
            key = _key_if_any(directory, settings.get("key", "user.key"), passphrase)
        return cls(
            identity=identity,
            key=key,
            nodes=[url.rstrip("/") for url in settings["nodes"]],
            genesis=genesis,
            certificate=directory / tls.get("certificate", "tls.crt"),
            certificate_key=directory / tls.get("key", "tls.key"),
            authorities=authorities,
            later_authorities=later,
            host=host,
            passphrase=passphrase,
            unassigned_authorities=[ca for ca in later if _organisation_in(ca) not in {home, *cas}],
        )

    def tls(self, check: Callable[..., None]) -> ssl.SSLContext:
        """Return a context that shows the user's certificate, and trusts only the organisations' CAs.

        `check` gets a node's certificate and then its intermediate CAs, and may refuse them before anything is sent.
        """
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.minimum_version = ssl.TLSVersion.TLSv1_3
        # An organisation's CA need not be a root.
        context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
        assigned = [ca for all_of in self.authorities.values() for ca in all_of]
        context.load_verify_locations(cadata="\n".join(assigned + self.unassigned_authorities))
        for path in self.certificate, self.certificate_key:
            # The error of `load_cert_chain` does not say which file.
            if not path.exists():
                why = f"there is no certificate yet; to make one, run {self.renewal}"
                raise FileNotFoundError(ENOENT, why, str(path))
        key = self.certificate_key
        refuse_if_exposed(key)
        try:
            # Without the function, OpenSSL would prompt.
            context.load_cert_chain(self.certificate, key, lambda: passphrase_for(key, self.passphrase))
        except ssl.SSLError:
            # Unlike OpenSSL, this says so if the passphrase is wrong.
            private_key_in(key, self.passphrase)
            raise

        class Socket(TlsSocket):
            def do_handshake(self, block: bool = False) -> None:
                super().do_handshake(block)
                check(*_verified_chain(self))

        class Object(ssl.SSLObject):
            def do_handshake(self) -> None:
                super().do_handshake()
                check(*_verified_chain(self))

        context.sslsocket_class, context.sslobject_class = Socket, Object
        return context

    def read_chain(self) -> list[x509.Certificate]:
        """Return the certificate that the user's file has now, followed by its intermediate CAs."""
        return x509.load_pem_x509_certificates(self.certificate.read_bytes())

    @property
    def renewal(self) -> str:
        """The command that gives the user a new certificate."""
        return f"minidlt renew {shlex.quote(str(self.certificate.parent))} --ca DIRECTORY_OF_THE_CA"

    def owner(self, certificate: bytes, *intermediates: bytes) -> str:
        """Return the organisation whose node showed this certificate.

        An organisation's CA may vouch only for its own nodes.
        """
        shown = x509.load_der_x509_certificate(certificate)
        names = shown.subject.get_attributes_for_oid(NameOID.ORGANIZATION_NAME)
        owner = str(names[0].value) if names else ""
        if self.ca_of([shown, *map(x509.load_der_x509_certificate, intermediates)], owner) is None:
            raise ssl.SSLCertVerificationError(1, f"{shown.subject.rfc4514_string()} is not from the CA of {owner}")
        return owner

    def ca_of(self, chain: Sequence[x509.Certificate], organisation: str) -> str | None:
        """Return the organisation's CA in which a chain ends. It ends at the first CA of any organisation."""
        candidates = self.authorities.get(organisation, []) + self.unassigned_authorities
        for at, link in enumerate(chain[: _MAX_INTERMEDIATES + 1]):
            if at and not (_is_ca(link) and _issued(chain[at - 1], link.public_bytes(Encoding.PEM).decode())):
                break
            if issuers := _issuers(link, self.authorities | {organisation: candidates}):
                return issuers.get(organisation)
        return None

    def doubted_ca(self, chain: Sequence[bytes], owner: str, own: Sequence[x509.Certificate]) -> str | None:
        """Return the CA of a node's chain, if only a file says that it is that of the node's owner.

        The CA in which the user's `own` chain ends is that of the user's organisation.
        """
        ca = self.ca_of([*map(x509.load_der_x509_certificate, chain)], owner)
        is_users = owner == (self.host or self.identity.organisation) and self.ca_of(own, owner) == ca
        return ca if ca in self.later_authorities + self.unassigned_authorities and not is_users else None

    def is_proven(self, ca: str, organisation: str, proof: str) -> bool:
        """Whether a state proof shows that the ledger has this CA for the organisation."""
        try:
            value = Proof(proof, self.genesis, f"organisation/{organisation}").verify().details["value"]
        except BadProof:
            return False
        entry = cbor2.loads(b64decode(value)) if value else {}
        certificate = x509.load_pem_x509_certificate(ca.encode())
        return any(_has_key_of(certificate, entry[which]) for which in ("ca", "former_ca") if entry.get(which))


def _key_if_any(directory: Path, name: str, passphrase: str | bytes | None) -> Key:
    if is_token_uri(name):
        return MissingKey(directory)
    path = directory / name
    if not path.exists() or is_token_uri(path.read_text(encoding="latin-1")):
        return MissingKey(path)
    return read_key(path, passphrase=passphrase)


def _verified_chain(connection: Any) -> list[bytes]:
    """Return the peer's certificate and the intermediate CAs that OpenSSL has verified, DER."""
    leaf, *issuers = connection.get_verified_chain()
    return [leaf, *issuers[:-1]]


def _trust_also(authorities: dict[str, list[str]], file: Path, own: str, founders: dict[str, list[str]]) -> list[str]:
    """Add the CAs in a file, each for the organisation that has its key in the genesis, or else that in its subject.

    A single one is that of the user's organisation if its subject names none, or if the genesis does not have the
    user's organisation. Return those whose keys the genesis does not have.
    """
    later = []
    found = x509.load_pem_x509_certificates(file.read_bytes())
    own_if_single = own if len(found) == 1 else None
    joined = own_if_single if own not in authorities else None
    for ca in found:
        pem = ca.public_bytes(Encoding.PEM).decode()
        if any(pem.strip() in known for all_of in authorities.values() for known in all_of):
            continue
        founder = next((name for name, cas in founders.items() if any(_has_key_of(ca, one) for one in cas)), None)
        named = _organisation_in(pem)
        owner = founder or joined or named or own_if_single
        if founder is None and named in {own, *founders} and (others := _issuers(ca, authorities).keys() - {owner}):
            raise ValueError(f"{file}: a CA that is issued by that of {min(others)} cannot vouch for {owner}")
        if owner is not None:
            authorities.setdefault(owner, []).append(pem)
        if founder is None:
            later.append(pem)
    return later


def _organisation_in(ca: str) -> str | None:
    """Return the O of a subject, if it can be a name on the ledger."""
    subject = x509.load_pem_x509_certificate(ca.encode()).subject
    name = ",".join(str(name.value) for name in subject.get_attributes_for_oid(NameOID.ORGANIZATION_NAME))
    return name if re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._-]*", name) else None


def _has_key_of(certificate: x509.Certificate, ca: str) -> bool:
    with suppress(ValueError):
        return certificate.public_key() == x509.load_pem_x509_certificate(ca.encode()).public_key()
    return False


def _is_ca(certificate: x509.Certificate) -> bool:
    return any(isinstance(one.value, x509.BasicConstraints) and one.value.ca for one in certificate.extensions)


def _issuers(certificate: x509.Certificate, authorities: dict[str, list[str]]) -> dict[str, str]:
    """Return each organisation's first CA that issued a certificate directly."""
    return {name: ca for name, cas in authorities.items() for ca in reversed(cas) if _issued(certificate, ca)}


def _issued(certificate: x509.Certificate, ca: str) -> bool:
    try:
        certificate.verify_directly_issued_by(x509.load_pem_x509_certificate(ca.encode()))
    except ValueError, TypeError, InvalidSignature:
        return False
    return True


def _organisations_in(genesis: str) -> str:
    """Return the part of a genesis file that lists the organisations.

    That of a recovered network has many megabytes of state besides, which would take minutes to read.
    """
    found = re.search(r"^organisations:\n(?:[ -].*\n)+", genesis, re.MULTILINE)
    return found[0] if found else genesis


def _texts(text: str) -> dict[str, Any]:
    """Read YAML in which everything is text, so that an organisation may be called `007`."""
    return dict(yaml.load(text, yaml.BaseLoader))  # noqa: S506 (it makes nothing but texts, lists and maps)
