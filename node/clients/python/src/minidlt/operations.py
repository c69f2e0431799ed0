"""Operations, from the form in which the API shows them to the form that is signed.

Which member needs what is in `signed_members`, which is generated from the node's own definitions.
"""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Callable, Mapping
from typing import Any

from .encoding import content
from .lists import check_records
from .signed_members import ENCODINGS, NULLABLE, OMITTED_IF_EMPTY, OMITTED_IF_FALSE, OMITTED_IF_NULL
from .user import Identity
from .values import elements, fields, plain, text


def signed_form(value: Any, path: str = "", depth: int = 0) -> Any:
    """Return what is signed of an operation: hashes and keys as bytes, members as maps, without what is `None`."""
    return _structure(value, "", path, depth)


def _structure(value: Any, parent: str, path: str, depth: int) -> Any:
    if isinstance(value, Mapping):
        members = _with_tally(value) if parent in {"set_record_type", "record_types"} else value
        return {
            name: _member(member, parent, name, place, depth + 1)
            for name, member, place in fields(members, path, depth)
            if not _is_omitted(member, parent, name)
        }
    if isinstance(value, list | tuple):
        return [_structure(one, parent, place, depth + 1) for one, place in elements(value, path, depth)]
    return bytes(value) if isinstance(value, bytes | bytearray) else plain(value, path or "the operation")


def _with_tally(definition: Mapping[str, Any]) -> dict[str, Any]:
    """Turn the time since which the API shows a tally into the flag that is signed."""
    tally = definition.get("tally", definition.get("tally_since") is not None)
    return {**definition, "tally_since": None, "tally": tally}


def _is_omitted(value: Any, parent: str, name: str) -> bool:
    names = {name, f"{parent}.{name}"}
    if value is None:
        # In a move, a `from` or `to` of None stays, and is refused: without it, the move would issue or consume.
        return bool(names & OMITTED_IF_NULL) if parent == "moves" else not names & NULLABLE
    if isinstance(value, list | tuple) and not value:
        return bool(names & OMITTED_IF_EMPTY)
    return value is False and bool(names & OMITTED_IF_FALSE)


def _member(value: Any, parent: str, name: str, path: str, depth: int) -> Any:
    # Everybody sees an edit.
    if name in {"revise", "edits"} and isinstance(value, list | tuple) and any("holders" in one for one in value):
        raise ValueError(f"{path}: the record is private: use revise or draft_edits of a Ledger")
    # A text stays, and is refused: each of its digits would be a serial number.
    if name == "serials" and not isinstance(value, str):
        value = sorted(value)
    encoding = ENCODINGS.get(f"{parent}.{name}") or ENCODINGS.get(name)
    return _ENCODERS[encoding](value, path) if encoding else _structure(value, name, path, depth)


def _contents(records: Any, path: str) -> list[bytes]:
    check_records(records, path)
    return [content(record, f"{path}[{at}]") for at, record in enumerate(records)]


def _identity(value: Any, path: str) -> dict[str, str]:
    if isinstance(value, Mapping):
        return Identity.of(plain(value, path))._asdict()
    return Identity.parse(text(value, path) if isinstance(value, str) else str(value))._asdict()


def _identities(value: Any, path: str) -> list[dict[str, str]]:
    return sorted((_identity(one, path) for one in value), key=lambda one: (one["name"], one["organisation"]))


def _hex(value: Any, path: str) -> Any:
    return bytes.fromhex(value) if isinstance(value, str) else signed_form(value, path)


_ENCODERS: dict[str, Callable[[Any, str], Any]] = {
    "base64": lambda value, path: b64decode(value) if isinstance(value, str) else signed_form(value, path),
    "content": content,
    "content[]": _contents,
    "decimal": lambda value, _path: str(value),
    "hex": _hex,
    "hex[]": lambda values, path: [_hex(value, path) for value in values],
    "identity": _identity,
    "identity[]": _identities,
    # Users choose its keys, so they mean nothing here.
    "map": plain,
}
