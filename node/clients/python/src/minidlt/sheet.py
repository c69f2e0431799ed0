"""The rows that are to be loaded, and what a node says of them."""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal, NamedTuple, TypeVar

from . import api
from .errors import RowFault
from .lists import check_records
from .values import Json, plain

T = TypeVar("T")
Per = Literal["parties", "row"]
"""What one proposal holds: the rows that need the same people, or one row."""

# Limit: most rows in one request or transaction.
_PART_ROWS = 1000
# Limit: most bytes of JSON in one request or transaction.
_PART_BYTES = 256 << 10


@dataclass
class LoadReport:
    """What became of the rows. Each is counted once."""

    new: int = 0
    changed: int = 0
    unchanged: int = 0
    outdated: int = 0
    """Passed over: the row is as it was exported, and its record has changed since."""
    cancelled: int = 0
    """Passed over: the record had this content when it was cancelled."""
    proposed: int = 0
    """New or changed, but not on the ledger until people have signed."""
    transactions: list[str] = field(default_factory=list, repr=False)
    """The ids of what was committed."""
    proposals: list[str] = field(default_factory=list, repr=False)
    """The ids of what was proposed."""


class Row(NamedTuple):
    """A row, and its place among the rows, from 0."""

    at: int
    asked: api.SheetRow


class Change(NamedTuple):
    """A row that is new or changed."""

    row: Row
    verdict: api.ComparedRow
    edit: api.Edit


Comparison = tuple[Row, api.ComparedRow]


def read_rows(given: Iterable[Mapping[str, Json]]) -> list[Row]:
    """Copy rows, and take `_revision` and `_owner` out of their contents."""
    check_records(given, "rows")
    rows = []
    for at, one in enumerate(given):
        if not isinstance(one, Mapping):
            raise TypeError(f"rows[{at}]: a map of fields is expected, not a value of type {type(one).__name__}")
        content = plain(one, f"rows[{at}]")
        asked: api.SheetRow = {"content": content}
        # In an export, the cells of a new row are empty.
        if revision := content.pop("_revision", None):
            asked["revision"] = revision
        if owner := content.pop("_owner", None):
            asked["owner"] = owner
        rows.append(Row(at, asked))
    return rows


def faults_of(compared: list[Comparison], *, amend: bool, ask_people: bool) -> list[RowFault]:
    """Return why rows are not to be loaded."""
    faults = []
    first: dict[str | None, int] = {}
    names = {verdict["name"] for _, verdict in compared}
    for (at, _), verdict in compared:
        name = verdict["name"]
        if name is not None and first.setdefault(name, at) != at:
            kind, detail = "bad-record-key", f"rows[{first[name]}] has the same key"
        elif refusal := verdict.get("refusal"):
            kind, detail = refusal["kind"], refusal["detail"]
        elif name is None:
            kind, detail = "wrong-operation", "its type has no key; use submit"
        elif missing := [awaited for awaited in verdict.get("awaits", []) if awaited not in names]:
            kind, detail = "bad-reference", f"it names {missing[0]}, which is neither on the ledger nor in a row"
        elif verdict["status"] == "changed" and not amend:
            kind, detail = "record-exists", "the record differs; to amend it, give amend"
        elif (people := verdict.get("waits_for")) and not ask_people:
            kind, detail = "policy-not-met", f"it needs {people}; give propose or endorsers"
        else:
            continue
        faults.append(RowFault(at, name, kind, detail, verdict.get("changes", [])))
    return faults


def overtaken(compared: list[Comparison], seen: dict[int, int]) -> list[RowFault]:
    """Return the rows that would undo a revision made since they were first compared. `seen` remembers that."""
    faults = []
    for (at, _), verdict in compared:
        current = verdict.get("current")
        revision = current["revision"] if current else 0
        if seen.setdefault(at, revision) != revision and verdict["status"] == "changed":
            detail = "somebody has changed it meanwhile"
            faults.append(RowFault(at, verdict["name"], "stale-revision", detail, verdict.get("changes", [])))
    return faults


def signers_of(verdict: api.ComparedRow) -> str:
    """Return a text that is the same for rows that need the same signatures."""
    return str([verdict.get("needs"), verdict.get("waits_for")])


def by_parties(compared: Iterable[Comparison]) -> list[list[Comparison]]:
    """Group rows that need the same signatures."""
    groups: dict[str, list[Comparison]] = {}
    for row, verdict in compared:
        groups.setdefault(signers_of(verdict), []).append((row, verdict))
    return list(groups.values())


def cut_of(group: Sequence[T], per: Per, sent: Callable[[T], Json]) -> list[list[T]]:
    """Cut a group of rows into those of each transaction."""
    if per not in {"parties", "row"}:
        raise ValueError('per: "parties" or "row" is expected')
    return [[one] for one in group] if per == "row" else list(parts_of(group, sent))


def edit_of(record: api.KeyedRecord, content: Mapping[str, Json] | None) -> api.Edit:
    """Return the edit that gives a record this content, or without one cancels it."""
    edit: api.Edit = {"type": record["type"], "owner": record["owner"], "replaces": record["revision"]}
    edit["before"] = record["content"]
    if content is not None:
        edit["content"] = content
    return edit


def change_of(record_type: str, row: Row, verdict: api.ComparedRow, fields: Collection[str] | None) -> Change:
    """Return a row with its edit. What is new in that is the user's, whatever the node says."""
    content, current = row.asked["content"], verdict.get("current")
    if not current:
        return Change(row, verdict, {"type": record_type, "content": content})
    # An empty cell may stand for an empty text.
    before = current["content"].items()
    kept = {name: value for name, value in before if fields is not None and (name not in fields or value == "")}
    spellings = {name: value for name, value in before if name in verdict.get("kept", [])}
    return Change(row, verdict, {**edit_of(current, kept | content | spellings), "type": record_type})


def parts_of(items: Sequence[T], sent: Callable[[T], Json]) -> Iterator[list[T]]:
    """Cut a list into parts of which each fits into a request."""
    part: list[T] = []
    filled = 0
    for item in items:
        size = len(json.dumps(sent(item)))
        if len(part) == _PART_ROWS or (part and filled + size > _PART_BYTES):
            yield part
            part, filled = [], 0
        part.append(item)
        filled += size
    if part:
        yield part
