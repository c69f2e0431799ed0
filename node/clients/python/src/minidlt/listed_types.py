"""The list of record types, as nodes give it."""

from __future__ import annotations

from typing import Any


def mixed_types(listed: Any) -> set[str]:
    """Return the types that are not private, but of which the user's organisation may have private records."""
    return {one["name"] for one in listed["record_types"] if one.get("may_have_private") and not _is_private(one)}


def private_rules(listed: Any) -> dict[str, Any]:
    """Return the key and the holders of each private type."""
    rules = {}
    for record_type in listed["record_types"]:
        if _is_private(record_type):
            keyed = record_type["keyed"]
            rules[record_type["name"]] = {"key": keyed.get("key"), "private": keyed["private"]}
    return rules


def _is_private(record_type: Any) -> bool:
    return bool((record_type.get("keyed") or {}).get("private"))


def restore_moves(listed: Any) -> None:
    """Put moves back into `keyed`. Nodes list them beside it if they have options that older clients cannot read."""
    for record_type in listed["record_types"]:
        if moves := record_type.pop("moves", None):
            record_type["keyed"]["moves"] = moves
