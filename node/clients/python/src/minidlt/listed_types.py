"""The list of record types, as nodes give it."""

from __future__ import annotations

from typing import Any


def restore_moves(listed: Any) -> None:
    """Put moves back into `keyed`. Nodes list them beside it if they have options that older clients cannot read."""
    for record_type in listed["record_types"]:
        if moves := record_type.pop("moves", None):
            record_type["keyed"]["moves"] = moves
