"""How records are encoded and transactions signed.

The formats are those of ``protocol/docs/formats.md`` and ``ledger.md``.
"""

from __future__ import annotations

import json
import secrets
import struct
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from decimal import Decimal
from hashlib import sha256
from typing import Any

import cbor2

from .user import Identity, User
from .values import Json, decimal_text, plain

_LEAST_LEAVES = 16


@dataclass(frozen=True)
class Signed:
    """A signed transaction, which can be sent as often as needed: it is committed at most once."""

    id: str
    expires: int
    """In milliseconds since 1970."""
    item: bytes
    """What is sent: the transaction, with its content if it holds a private record."""


@dataclass(frozen=True)
class Attachment:
    """A file that belongs to a private record."""

    name: str
    bytes: int
    sha256: str


def content(value: Json, path: str = "") -> bytes:
    """Encode a value as the ledger does: the shortest numbers, and the keys of maps in order.

    Raise the errors of `plain` for what JSON cannot express.
    """
    return _encoded(plain(value, path))


def _encoded(value: Json) -> bytes:
    if isinstance(value, dict):
        pairs = [cbor2.dumps(name) + _encoded(value[name]) for name in sorted(value)]
        return _head(0xA0, len(pairs)) + b"".join(pairs)
    if isinstance(value, list):
        return _head(0x80, len(value)) + b"".join([_encoded(one) for one in value])
    return _fraction(value) if isinstance(value, float) else cbor2.dumps(value)


def _fraction(value: float) -> bytes:
    """Return the shortest form that keeps the value. Versions of cbor2 differ in this, as for 40000.0."""
    for head, form in (b"\xf9", ">e"), (b"\xfa", ">f"):
        with suppress(OverflowError):
            if struct.unpack(form, short := struct.pack(form, value))[0] == value:
                return head + short
    return b"\xfb" + struct.pack(">d", value)


def to_json(value: Json, name: str) -> str:
    """Write a value as JSON. Raise the errors of `content` for what JSON cannot express."""
    return json.dumps(plain(value, name), ensure_ascii=False)


def sought(value: Json, name: str) -> str:
    """Write the value of a condition in a search. Raise the errors of `content` for what JSON cannot express."""
    if isinstance(value, Decimal):
        # Without quotes, it finds both numbers and decimal texts.
        return decimal_text(value, name)
    if isinstance(value, Mapping | list | tuple):
        # Nodes would take it for a text.
        raise TypeError(f"{name}: a condition compares with a single value, not with a list or a map")
    return to_json(value, name)


def _head(kind: int, count: int) -> bytes:
    if count < 24:
        return bytes([kind | count])
    # An unsigned integer has the same head, but for its kind.
    head = cbor2.dumps(count)
    return bytes([kind | head[0]]) + head[1:]


def sign(
    user: User, network: bytes, operation: Mapping[str, Any], lifetime: float, endorsers: Sequence[User] = ()
) -> Signed:
    """Sign an operation, and have others endorse it. It is committed within its lifetime, in seconds, or never."""
    now = time.time_ns() // 1_000_000
    expires = now + int(lifetime * 1000)
    body = cbor2.dumps(
        {
            "network": network,
            "author": user.identity._asdict(),
            "created": now,
            "expires": expires,
            # Equal records differ by it. Programs seed `random`, so that it repeats itself.
            "nonce": secrets.randbits(64),
            "operation": operation,
        }
    )
    message = message_of(network, body)
    signed: dict[str, Any] = {"body": body, "signature": user.key.sign(message)}
    if endorsers:
        signed["endorsements"] = [
            {"endorser": one.identity._asdict(), "signature": one.key.sign(message)} for one in endorsers
        ]
    return Signed(sha256(message).hexdigest(), expires, cbor2.dumps(signed))


def network_in(item: bytes) -> str:
    """Return the id of the network for which a transaction was signed. It may come with a private content."""
    return bytes(body_of(item)["network"]).hex()


def body_of(item: bytes) -> Any:
    """Decode what the author signed."""
    return cbor2.loads(cbor2.loads(parts_of(item)[0])["body"])


def parts_of(item: bytes) -> tuple[bytes, Any]:
    """Take apart what is sent: a signed transaction, and the content, or list of contents, with which it may come."""
    sent = cbor2.loads(item)
    return (sent["transaction"], sent["content"]) if "transaction" in sent else (item, {})


def message_of(network: bytes, body: bytes) -> bytes:
    """Return what is signed of a transaction. Its SHA-256 is the transaction's id."""
    return b"minidlt/transaction/v1\0" + network + len(body).to_bytes(8, "big") + body


@dataclass(frozen=True)
class PrivateContent:
    """The content of a private record, which only its holders have."""

    author: Identity
    seed: bytes
    record: Mapping[str, Json]
    attachments: tuple[Attachment, ...] = ()

    def root(self) -> bytes:
        """Return what the ledger has of it: its author and the root of a tree of its salted fields, hashed together."""
        return sha256(b"minidlt/private/v1\0" + self._tree() + str(self.author).encode()).digest()

    def _tree(self) -> bytes:
        fields: list[tuple[str, bytes, bool]] = [
            (name, content(value), False)
            for name, value in sorted(self.record.items(), key=lambda one: one[0].encode())
        ]
        fields += [(one.name, content({"bytes": one.bytes, "sha256": one.sha256}), True) for one in self.attachments]
        leaves = []
        for at, (name, value, is_attachment) in enumerate(fields):
            leaf: dict[str, Any] = {"name": name, "value": value, "salt": self._salt(at)}
            if is_attachment:
                leaf["attachment"] = True
            leaves.append(sha256(b"\0" + cbor2.dumps(leaf)).digest())
        count = max(_LEAST_LEAVES, 1 << (len(leaves) - 1).bit_length())
        leaves += [sha256(b"\0" + self._salt(at)).digest() for at in range(len(leaves), count)]
        leaves.sort()
        while len(leaves) > 1:
            leaves = [sha256(b"\1" + leaves[at] + leaves[at + 1]).digest() for at in range(0, len(leaves), 2)]
        return leaves[0]

    def _salt(self, at: int) -> bytes:
        return sha256(self.seed + at.to_bytes(8, "big")).digest()

    def to_map(self) -> dict[str, Any]:
        """Return it as it is sent to a node of a holder."""
        encoded: dict[str, Any] = {
            "author": self.author._asdict(),
            "seed": self.seed,
            "record": content(self.record),
        }
        if self.attachments:
            encoded["attachments"] = [
                {"name": one.name, "bytes": one.bytes, "sha256": bytes.fromhex(one.sha256)} for one in self.attachments
            ]
        return encoded
