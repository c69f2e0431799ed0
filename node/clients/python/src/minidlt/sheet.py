"""The rows that are to be loaded, and the report of a load."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal, cast

from . import api
from .values import Json

Per = Literal["parties", "row"]
"""What one proposal holds: the rows that need the same people, or one row."""


@dataclass
class LoadReport:
    """What became of the rows."""

    new: int = 0
    changed: int = 0
    unchanged: int = 0
    outdated: int = 0
    """Skipped: the row is as it was exported, and its record has changed since."""
    cancelled: int = 0
    """Skipped: the record had this content when it was cancelled."""
    proposed: int = 0
    """New or changed, but not on the ledger until people have signed."""
    transactions: list[str] = field(default_factory=list, repr=False)
    """The ids of what was committed."""
    proposals: list[str] = field(default_factory=list, repr=False)
    """The ids of the proposals that hold these rows, also earlier ones."""
    declined: int = 0
    """Skipped: an earlier proposal with this row was declined. `repeat_declined` proposes it again."""
    matched: int = 0
    """Equal to the other party's record."""
    breaks: int = 0
    """Among `proposed` and `declined`: different from the other party's record."""
    unmatched: int = 0
    """Among `new` and `unchanged`: the other party's row is still missing."""
    signed: int = 0
    """Equal to a proposal that waited for the user, and is now signed."""
    outsiders: list[str] = field(default_factory=list, repr=False)
    """The parties that private rows name, and that do not get them."""
    accepted_terms: list[str] = field(default_factory=list, repr=False)
    """The other party's terms that rows did not state, and `consent` accepted: a line for each of the first rows."""


def keyed_rows(rows: list[Json]) -> list[Json]:
    """Return the rows of a keyed type, if all are maps."""
    for at, one in enumerate(rows):
        if not isinstance(one, dict):
            raise TypeError(f"rows[{at}]: a map of fields is expected, not a value of type {type(one).__name__}")
    return rows


def stored_content(record: Mapping[str, Json]) -> Json:
    """Return a record's content as the ledger has it, also if it was read with `typed`."""
    return record.get("json_content", record["content"])


def version_of(record: Mapping[str, Json]) -> int:
    """Return the version of its type under which a record lives."""
    return int(record.get("consent", {}).get("terms", 0))


def edit_of(record: api.KeyedRecord, content: Mapping[str, Json] | None) -> api.Edit:
    """Return the edit that gives a record this content, or without one cancels it."""
    edit: api.Edit = {"type": record["type"], "owner": record["owner"], "replaces": record["revision"]}
    edit["before"] = stored_content(record)
    if content is not None:
        edit["content"] = content
    return cast(api.Edit, {**edit, "holders": record["holders"]}) if "holders" in record else edit
