"""What a corrected proposal has changed, read from the signed bytes of both."""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Mapping, Sequence
from typing import Any

from .draft import Draft
from .errors import BadDraft
from .values import plain
from .verifier import ask


def changes_of(before: Draft, after: Draft, keys: Mapping[str, Sequence[str]] | None = None) -> list[dict[str, Any]]:
    """Return all that differs in what two drafts do. Raise `BadDraft` if the content of a private one is destroyed.

    Each difference has a `field`, with `from` unless it is new, and `to` unless it is removed. Its `part` is one of:

    - ``record``: a field of a record; of one that is not a map, `field` is empty.
    - ``attachment``: a file by its name, with its `bytes` and `sha256`.
    - ``operation``: anything else, such as ``private.holders``, or the ``replaces`` of an edit.

    `row` tells which of the records or edits, from 0; of one that is removed, its place in the earlier draft.
    Each row is compared with the most similar one, or by its key if `keys` has the key fields of its type.
    """
    old, new = (b64encode(draft.signed.item).decode() for draft in (before, after))
    question = {"network": after.network, "before": old, "after": new, "keys": plain(keys or {}, "keys")}
    return list(ask({"changes": question}, BadDraft))
