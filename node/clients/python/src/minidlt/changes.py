"""What a corrected proposal has changed, read from the signed bytes of both."""

from __future__ import annotations

import json
from collections import Counter
from itertools import zip_longest
from typing import Any

from .draft import Draft
from .errors import BadDraft
from .values import Json

Fields = dict[str, Json]


def changes_of(before: Draft, after: Draft) -> list[dict[str, Any]]:
    """Return all that differs in what two drafts do. Raise `BadDraft` if the content of a private one is destroyed.

    Each difference has a `field`, with `from` unless it is new, and `to` unless it is removed. Its `part` is one of:

    - ``record``: a field of a record; of one that is no map, `field` is empty.
    - ``attachment``: a file by its name, with its `bytes` and `sha256`.
    - ``operation``: anything else, such as ``private.holders``, or the ``replaces`` of an edit.

    `row` tells which of the records or edits, from 0; of one that is removed, its place in the earlier draft.
    """
    (old_rows, old_files, old_rest), (rows, files, rest) = _parts_of(before), _parts_of(after)
    changes = []
    # Rows that both have are left out first, so that a removed one does not shift the others.
    for gone, come in zip_longest(_without(old_rows, rows), _without(rows, old_rows)):
        place, one = gone or (0, {})
        row, other = come or (place, {})
        found = _differences("record", _fields_of(one), _fields_of(other))
        found += _differences("operation", _leaves_of(_but(one, "content")), _leaves_of(_but(other, "content")))
        changes += [change | {"row": row} for change in found]
    changes += _differences("attachment", old_files, files)
    return changes + _differences("operation", _leaves_of(old_rest), _leaves_of(rest))


def _parts_of(draft: Draft) -> tuple[list[Fields], Fields, Fields]:
    """Return the records, each as the `content` of an edit; the files; and the rest."""
    operation, rest = draft.operation, _but(draft.operation, "record", "revise")
    contents = operation.get("record", {}).get("contents", [])
    if terms := _but(operation.get("record", {}), "contents"):
        rest["record"] = terms
    if "private" in operation:
        if draft.record is None:
            raise BadDraft(f"the content of proposal {draft.id} is destroyed, so nothing can be compared")
        # Each has another root, since it has another seed.
        contents, rest["private"] = [draft.record], _but(operation["private"], "root")
    files = {one["name"]: _but(dict(one), "name") for one in draft.attachments}
    return [{"content": content} for content in contents] + operation.get("revise", []), files, rest


def _without(rows: list[Fields], others: list[Fields]) -> list[tuple[int, Fields]]:
    """Return the rows that the others lack, with their places."""
    counts = Counter(map(_written, others))
    lacking = []
    for at, row in enumerate(rows):
        counts[key := _written(row)] -= 1
        if counts[key] < 0:
            lacking.append((at, row))
    return lacking


def _differences(part: str, before: Fields, after: Fields) -> list[dict[str, Any]]:
    changes = []
    for field in sorted(before | after):
        sides = {side: fields[field] for side, fields in (("from", before), ("to", after)) if field in fields}
        if len(sides) == 1 or _written(before[field]) != _written(after[field]):
            changes.append({"part": part, "field": field, **sides})
    return changes


def _fields_of(row: Fields) -> Fields:
    content = row.get("content", {})
    return content if isinstance(content, dict) else {"": content}


def _leaves_of(value: Json, path: str = "") -> Fields:
    """Return what nested maps hold, by paths such as ``private.holders``."""
    if not isinstance(value, dict) or (path and not value):
        return {path: value}
    inner = (_leaves_of(member, f"{path}.{name}" if path else name) for name, member in value.items())
    return {place: leaf for leaves in inner for place, leaf in leaves.items()}


def _but(fields: Fields, *names: str) -> Fields:
    return {name: value for name, value in fields.items() if name not in names}


def _written(value: Json) -> str:
    """Write equal values alike. To Python itself, `True` equals 1."""
    return json.dumps(value, sort_keys=True)
