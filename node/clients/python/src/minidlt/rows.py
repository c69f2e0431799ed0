"""The rows of the operations ``revise``, ``private`` and ``batch``: edits first, then private records."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from . import api


def edits_in(operation: Mapping[str, Any]) -> list[api.Edit]:
    """Return the public edits of an operation."""
    return list(operation.get("revise") or operation.get("batch", {}).get("edits", ()))


def private_records_in(operation: Mapping[str, Any]) -> list[api.PrivateRecord]:
    """Return the private records of an operation. All have the same `holders`."""
    return [operation["private"]] if "private" in operation else list(operation.get("batch", {}).get("private", ()))


def private_ids_of(transaction: str, operation: Mapping[str, Any]) -> list[str]:
    """Return the ids by which a transaction's private records are read, shared, disclosed and purged."""
    if "private" in operation:
        return [transaction]
    return [f"{int(transaction, 16) ^ (at + 1):064x}" for at in range(len(private_records_in(operation)))]


def private_views_of(transaction: api.Transaction) -> list[Any]:
    """Return the maps in which a node shows each private record's `content`, `attachments`, `key` and `owner`."""
    return [transaction] if "private" in transaction["operation"] else list(transaction.get("private", ()))


def lacks_content(transaction: api.Transaction) -> bool:
    """Whether a node says that it should have a private record, and does not show it now."""
    return any(view.get("content", view) is None for view in private_views_of(transaction))
