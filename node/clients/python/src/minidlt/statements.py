"""Statements: proof that no record is left out. They may be large, so their files are read in pieces."""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from pathlib import Path
from typing import Any

from .errors import BadProof
from .model import moment
from .user import Identity
from .verifier import own_verifier

# Limit: most bytes of a file that are read at once.
_PIECE = 256 << 10


class StatementReader:
    """Verifies a statement piece by piece. Each step may raise `BadProof`."""

    def __init__(self, genesis: str, key_fields: Sequence[str] = ()) -> None:
        self._ask = own_verifier(is_large_job=True)
        self._ask({"begin_statement": {"genesis": genesis, "key_fields": key_fields}})

    def read(self, piece: bytes, entries: bool = False) -> list[dict[str, Any]]:
        """Take the next bytes. The `entries` in them are proven only by a good end."""
        given = {"bytes": b64encode(piece).decode(), "entries": entries}
        return list(self._ask({"read_statement": given}))

    def end(self, question: Mapping[str, Any] | None = None) -> dict[str, Any]:
        """Return what it proves. With a `question`, the member `is_answer` tells whether it answers that."""
        return dict(self._ask({"end_statement": {"question": question}}))


@dataclass(frozen=True)
class Statement:
    """A statement that holds, in its file."""

    path: Path
    genesis: str = field(repr=False)
    details: dict[str, Any]
    """What was proven, as JSON: the `type`, the period or the record, the `disclosed` fields and the `counts`.
    For a balance: `book`, `account`, `asset`, `since`, `at`, `opening`, `closing`, and a private book's `keeper`.
    If asked for, also the `control`, or the `value_date` and whether the balance is `final`."""

    @property
    def says(self) -> str:
        """What it proves, in a sentence."""
        return str(self.details["says"])

    @property
    def caveats(self) -> list[str]:
        """What it does not show or prove, in sentences."""
        return list(self.details["caveats"])

    def entries(self) -> Iterator[dict[str, Any]]:
        """Yield each transaction as JSON, with its `records` and `documents`, the oldest first.

        Each private record of a batch has its own entry.

        The file is read and verified again. If it has changed, `BadProof` is raised, at the latest after the last one.
        """
        return (line for line in self._lines() if "records" in line)

    def movements(self) -> Iterator[dict[str, Any]]:
        """Like `entries`, for the proof of a balance: yield each movement, with the balance `after` it."""
        for line in (line for line in self._lines() if "amount" in line):
            amounts = {name: Decimal(line[name]) for name in ("amount", "reserved")}
            yield {**line, **amounts, "after": {name: Decimal(value) for name, value in line["after"].items()}}

    def _lines(self) -> Iterator[dict[str, Any]]:
        reader = StatementReader(self.genesis)
        for piece in _pieces(self.path):
            yield from reader.read(piece, entries=True)
        if reader.end() != self.details:
            raise BadProof(f"{self.path} has changed since it was verified: verify it again")

    def records(self) -> Iterator[dict[str, Any]]:
        """Yield the records of the `entries` as rows, such as for ``pandas.DataFrame(statement.records())``.

        A row has the fields of a record, or as `_content` one that is not a map; of a private one those that are
        disclosed. The ledger's own columns begin with ``_``, and hide fields of their names.

        Mind the `_action` when you add things up: each revision has a row, also a cancellation.
        """
        for entry in self.entries():
            private = entry["private"] or {}
            for record in entry["records"]:
                content = record["content"]
                yield (content if isinstance(content, dict) else {"_content": content}) | {
                    "_action": record["action"],
                    "_name": record["name"],
                    "_revision": record["revision"],
                    "_author": str(Identity.of(entry["author"])),
                    "_created": moment(entry["created"]),
                    "_transaction": entry["transaction"],
                    "_holders": private.get("holders"),
                    "_destroyed": private.get("destroyed", False),
                }

    def follows(self, earlier: Statement) -> bool:
        """Whether no record lies between that period and this later one, and none is in both."""
        this, that = self.details, earlier.details
        if this["subject"] != "period" or any(this[one] != that[one] for one in ("subject", "type", "organisation")):
            raise ValueError("only periods of the same type and organisation can follow each other")
        return bool(that["until"] <= this["since"] and that["closing"] == this["opening"])


def verify_statement(path: str | Path, genesis: str) -> Statement:
    """Check the statement in a file, without any node. Raise `BadProof` if it does not hold.

    `genesis` is the text of the network's genesis file.
    """
    path, reader = Path(path).absolute(), StatementReader(genesis)
    for piece in _pieces(path):
        reader.read(piece)
    return Statement(path, genesis, reader.end())


def _pieces(path: Path) -> Iterator[bytes]:
    with path.open("rb") as file:
        while piece := file.read(_PIECE):
            yield piece
