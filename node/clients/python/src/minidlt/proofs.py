"""Receipts and other proofs, checked without any node.

The rules are those of the nodes themselves: the same code, as WebAssembly.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from . import api
from .errors import BadProof
from .files import write_private
from .rows import private_ids_of
from .verifier import ask


def network_of(genesis: str) -> str:
    """Return the id of the network that begins with this genesis file."""
    return str(ask({"network": {"genesis": genesis}})["id"])


@dataclass(frozen=True)
class Proven:
    """What a sound proof says."""

    kind: str
    """``receipt``, ``disclosure`` or ``state_proof``."""
    network: str
    height: int
    created: datetime
    """The time of the block."""
    details: dict[str, Any]
    """All that was proven, as JSON: the transaction and its result, disclosed fields, or an entry of the state."""


def verify(proof: str, genesis: str) -> Proven:
    """Check a receipt, disclosure or state proof. Raise `BadProof` if it does not hold.

    Both are texts of files, exactly as a node gave them.
    """
    details = ask({"verify": {"genesis": genesis, "proof": proof}})
    created = datetime.fromtimestamp(details["created"] / 1000, UTC)
    return Proven(details["kind"], details["network"], details["height"], created, details)


@dataclass(frozen=True)
class Proof:
    """A receipt or another proof, with the genesis file by which it is checked."""

    text: str
    genesis: str
    about: str | None = None
    """What it must prove: the id of a transaction, or the key of an entry, such as ``user/trader@Org01``."""
    superseded: int = 0
    """Of a receipt or disclosure: how many of its revisions were replaced when it was fetched, as the node said."""

    def verify(self) -> Proven:
        """Check it without any node. Raise `BadProof` if it does not hold, or proves something else."""
        proven = verify(self.text, self.genesis)
        said = proven.details
        found = said.get("private_id") or said.get("id") or said["key"]
        within = private_ids_of(found, said["transaction"]["operation"]) if proven.kind == "receipt" else []
        if self.about not in {None, found, *within}:
            raise BadProof(f"it is about {found}, not about {self.about}")
        return proven

    @property
    def height(self) -> int:
        """The block that it is about, as the proof says. Only `verify` shows that this is true."""
        said = json.loads(self.text)
        if "header" in said:
            # The state after a block is certified by the header of the next one.
            return int(said["header"]["header"]["height"]) - 1
        return int(said.get("receipt", said)["height"])

    def save(self, path: str | Path) -> None:
        """Write it, byte for byte, to a file that only its owner can read."""
        write_private(Path(path), self.text.encode())


@dataclass(frozen=True)
class ProvenRecord:
    """After the block, this was the current revision of a record, or there was none."""

    network: str
    height: int
    created: datetime
    """The time of the next block."""
    record_type: str
    key: str
    owners: list[str]
    """Whose record it is, or who has none with this key. Empty if the type's keys are common."""
    record: api.KeyedRecord | None
    """It may be `cancelled`. `None` if there is no such record."""
    caveats: tuple[str, ...] = ()
    """Of a private record, whose content has only the disclosed fields: what is not shown or not proven."""


def verify_record(proof: str, genesis: str) -> ProvenRecord:
    """Check the proof of a record, or that there is none. Raise `BadProof` if it does not hold.

    Both are texts of files, exactly as a node gave them.
    """
    return RecordProof(proof, genesis).verify()


@dataclass(frozen=True)
class RecordProof:
    """The proof of a record, or that there is none, with the genesis file by which it is checked."""

    text: str
    genesis: str
    _about: Mapping[str, str] | None = None

    def verify(self) -> ProvenRecord:
        """Check it without any node. Raise `BadProof` if it does not hold, or is about another record."""
        said = ask({"verify_record": {"genesis": self.genesis, "proof": self.text, "about": self._about}})
        created = datetime.fromtimestamp(said["created"] / 1000, UTC)
        facts = said["type"], said["key"], said["owners"], said["record"], tuple(said.get("caveats", ()))
        return ProvenRecord(said["network"], said["height"], created, *facts)

    def save(self, path: str | Path) -> None:
        """Write it, byte for byte, to a file that only its owner can read."""
        write_private(Path(path), self.text.encode())


def disclose(receipt: str, content: Mapping[str, object], fields: list[str]) -> str:
    """Return the proof of some fields of a private record."""
    return str(ask({"disclose": {"receipt": receipt, "content": content, "fields": fields}}))
