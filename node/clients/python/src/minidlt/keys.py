"""Signing keys, as ``openssl`` and ``minidlt keygen`` write them."""

from __future__ import annotations

import os
import shlex
from codecs import BOM_UTF8
from collections.abc import Callable
from contextlib import suppress
from errno import ENOENT
from hashlib import sha256
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from stat import S_IMODE
from typing import Any, Protocol

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, utils
from cryptography.hazmat.primitives.asymmetric.types import PrivateKeyTypes

coincurve: Any = import_module("coincurve") if find_spec("coincurve") else None

# The orders of the curves. Of the two possible S, nodes take the lower one.
_ORDERS = {
    "secp256k1": 0xFFFFFFFF_FFFFFFFF_FFFFFFFF_FFFFFFFE_BAAEDCE6_AF48A03B_BFD25E8C_D0364141,
    "secp256r1": 0xFFFFFFFF_00000000_FFFFFFFF_FFFFFFFF_BCE6FAAD_A7179E84_F3B9CAC2_FC632551,
}


class Key(Protocol):
    """Signs messages with a private key."""

    def sign(self, message: bytes) -> bytes:
        """Return the signature of a message, 64 bytes."""


class _Ed25519:
    def __init__(self, key: ed25519.Ed25519PrivateKey) -> None:
        self._key = key

    def sign(self, message: bytes) -> bytes:
        return self._key.sign(message)


class _Ecdsa:
    def __init__(self, key: ec.EllipticCurvePrivateKey) -> None:
        self._key = key
        self._order = _ORDERS[key.curve.name]

    def sign(self, message: bytes) -> bytes:
        return _low(self._key.sign(message, ec.ECDSA(hashes.SHA256())), self._order)


class _Secp256k1:
    """The same by libsecp256k1, which is ten times faster."""

    def __init__(self, secret: bytes) -> None:
        self._key = coincurve.PrivateKey(secret)

    def sign(self, message: bytes) -> bytes:
        # R, S, which is the lower one always, and a byte from which one could recover the public key.
        return bytes(self._key.sign_recoverable(sha256(message).digest(), hasher=None)[:64])


class TokenKey:
    """A key that signs elsewhere: in a token, or at a service."""

    def __init__(self, public_key: str | Path, sign: Callable[[bytes], bytes]) -> None:
        """Sign with a function. `public_key` is the PEM file with which the user was enrolled.

        `sign` gets a message, and returns 64 bytes or DER. For ECDSA, it signs the SHA-256 of the message.
        """
        key = serialization.load_pem_public_key(Path(public_key).read_bytes())
        if not isinstance(key, ed25519.Ed25519PublicKey | ec.EllipticCurvePublicKey) or (
            isinstance(key, ec.EllipticCurvePublicKey) and key.curve.name not in _ORDERS
        ):
            raise ValueError(f"{public_key}: a key of secp256k1, Ed25519 or P-256 is expected")
        self._path, self._key, self._sign = public_key, key, sign

    def sign(self, message: bytes) -> bytes:
        """Return the signature as nodes take it. Raise `ValueError` if it does not hold."""
        signature = self._sign(message)
        if not isinstance(signature, bytes | bytearray):
            raise TypeError(f"the function that signs must return bytes, not {type(signature).__name__}")
        with suppress(InvalidSignature):
            return self._verified(bytes(signature), message)
        raise ValueError(
            f"the signature is not one by the key in {self._path}: "
            "sign with this key, by ECDSA the SHA-256 of the message, by Ed25519 the message itself"
        )

    def _verified(self, signature: bytes, message: bytes) -> bytes:
        if isinstance(self._key, ed25519.Ed25519PublicKey):
            self._key.verify(signature, message)
            return signature
        if len(signature) == 64:
            signature = _der(signature)
        self._key.verify(signature, message, ec.ECDSA(hashes.SHA256()))
        return _low(signature, _ORDERS[self._key.curve.name])


class MissingKey:
    """The key of a user whose directory has none. Reading needs none."""

    def __init__(self, path: Path) -> None:
        self._path = path

    def sign(self, message: bytes) -> bytes:
        """Raise `FileNotFoundError`."""
        why = "there is no key to sign with; if it is in a token, open the ledger with key=TokenKey(…)"
        raise FileNotFoundError(ENOENT, why, str(self._path))


def is_signed_by(public_key: str, message: bytes, signature: bytes) -> bool:
    """Whether this is a signature of the message by a key, which is written as the ledger shows it."""
    point = bytes.fromhex(public_key)
    try:
        if point[0] == 0xED:
            ed25519.Ed25519PublicKey.from_public_bytes(point[1:]).verify(signature, message)
        else:
            curve = ec.SECP256R1() if point[0] & 0x10 else ec.SECP256K1()
            key = ec.EllipticCurvePublicKey.from_encoded_point(curve, bytes([point[0] & 0x0F]) + point[1:])
            key.verify(_der(signature), message, ec.ECDSA(hashes.SHA256()))
    except InvalidSignature:
        return False
    return True


def _der(signature: bytes) -> bytes:
    return utils.encode_dss_signature(int.from_bytes(signature[:32], "big"), int.from_bytes(signature[32:], "big"))


def _low(der: bytes, order: int) -> bytes:
    r, s = utils.decode_dss_signature(der)
    return r.to_bytes(32, "big") + min(s, order - s).to_bytes(32, "big")


def refuse_if_exposed(path: Path) -> None:
    """Raise `ValueError` if others than its owner can read a key file, with the exceptions of the command line."""
    file = path.stat()
    others = file.st_mode & 0o077
    # Secrets are mounted so for programs that run as another user.
    is_shared_by_root = file.st_uid == 0 and others == 0o040
    # Kubernetes' fsGroup hands a volume over to a group in this way.
    directory = path.resolve().parent.stat() if others == 0o060 else None
    is_for_group = directory and directory.st_gid == file.st_gid and directory.st_mode & 0o2070 == 0o2070
    if os.name == "posix" and others and not is_shared_by_root and not is_for_group:
        raise ValueError(
            f"{path} has mode {S_IMODE(file.st_mode):04o}, so other users can read it; "
            f"run: chmod 600 {shlex.quote(str(path))}; "
            "or, for a secret mounted by root, give it mode 0440 and the group of this process"
        )


def passphrase_for(key: Path, given: str | bytes | None) -> bytes:
    """Return the given passphrase, or else the first line of the file that the environment names."""
    file = os.environ.get("MINIDLT_PASSPHRASE_FILE")
    if not file and (credentials := os.environ.get("CREDENTIALS_DIRECTORY")):
        file = f"{credentials}/passphrase"
    why = "no passphrase is given"
    if given is None and file:
        try:
            given = Path(file).read_bytes().removeprefix(BOM_UTF8).partition(b"\n")[0].removesuffix(b"\r")
        except OSError as error:
            # Without its name: the variable may hold the passphrase itself by mistake.
            why = f"the passphrase file cannot be read ({error.strerror})"
    if not given:
        raise ValueError(f"{key} is encrypted, and {why}: pass `passphrase`, or name a file in MINIDLT_PASSPHRASE_FILE")
    return given.encode() if isinstance(given, str) else given


def private_key_in(path: Path, passphrase: str | bytes | None) -> PrivateKeyTypes:
    """Read a PEM file that may be encrypted."""
    pem = path.read_bytes()
    if b"BEGIN ENCRYPTED PRIVATE KEY" not in pem:
        return serialization.load_pem_private_key(pem, None)
    passphrase = passphrase_for(path, passphrase)
    try:
        return serialization.load_pem_private_key(pem, passphrase)
    except ValueError as error:
        raise ValueError(f"{path}: the passphrase is wrong, or the file is damaged") from error


def is_token_uri(text: str) -> bool:
    """Whether this names a key in a token. Never show it: it may contain the PIN."""
    return text.lstrip().lower().startswith("pkcs11:")


def read_key(path: str | Path, *, passphrase: str | bytes | None = None) -> Key:
    """Read a private key from a PEM file. Raise `ValueError` if others than its owner can read it.

    If it is encrypted, the default `passphrase` is the first line of the file that ``MINIDLT_PASSPHRASE_FILE`` names,
    or else of ``$CREDENTIALS_DIRECTORY/passphrase``.
    """
    path = Path(path)
    refuse_if_exposed(path)
    key = private_key_in(path, passphrase)
    if isinstance(key, ed25519.Ed25519PrivateKey):
        return _Ed25519(key)
    if isinstance(key, ec.EllipticCurvePrivateKey) and key.curve.name in _ORDERS:
        if coincurve is not None and key.curve.name == "secp256k1":
            return _Secp256k1(key.private_numbers().private_value.to_bytes(32, "big"))
        return _Ecdsa(key)
    raise ValueError(f"{path}: a key of secp256k1, Ed25519 or P-256 is expected")
