"""What `Ledger.revise` takes.

An edit of a record names its revision, so it has no effect if the record has changed since it was read. It also repeats
the record's content: leave that as it was read. The edit of a private record has its `holders`, and is never published.
"""

from __future__ import annotations

from collections.abc import Mapping

from . import api
from .sheet import edit_of, stored_content
from .values import Json


def create(record_type: str, content: Mapping[str, Json]) -> api.Edit:
    """Create a record."""
    return {"type": record_type, "content": {**content}}


def amend(record: api.KeyedRecord, content: Mapping[str, Json]) -> api.Edit:
    """Give a record a whole new content."""
    return edit_of(record, {**content})


def set(record: api.KeyedRecord, fields: Mapping[str, Json]) -> api.Edit:  # noqa: A001
    """Change some fields of a record, and keep the others."""
    return amend(record, {**stored_content(record), **fields})


def cancel(record: api.KeyedRecord) -> api.Edit:
    """Cancel a record, for ever. Its key stays taken."""
    return edit_of(record, None)
