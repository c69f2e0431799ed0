"""Operations, from the form in which the API shows them to the form that is signed."""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Callable, Mapping
from typing import Any

from .encoding import content
from .lists import check_records
from .user import Identity
from .values import elements, fields, plain, text


def signed_form(value: Any, path: str = "", depth: int = 0) -> Any:
    """Return what is signed of an operation: hashes and keys as bytes, members as maps, without what is `None`."""
    if isinstance(value, Mapping):
        return {
            name: _member(name, member, place, depth + 1)
            for name, member, place in fields(value, path, depth)
            # The API shows a type without indexes with an empty list, which is never signed.
            if (member is not None or name in _NULLABLE) and not (name in _OPTIONAL_LISTS and member in ([], ()))
            if not (name in _FLAGS and member is False)
        }
    if isinstance(value, list | tuple):
        return [signed_form(one, place, depth + 1) for one, place in elements(value, path, depth)]
    return bytes(value) if isinstance(value, bytes | bytearray) else plain(value, path or "the operation")


def _member(name: str, value: Any, path: str, depth: int) -> Any:
    if name == "set_record_type" and isinstance(value, Mapping):
        # The API shows since when a type has a tally. Signed is only `true`.
        tally = value.get("tally", value.get("tally_since") is not None)
        value = {**value, "tally_since": None, "tally": None if tally is False else tally}
    # Everybody sees an edit.
    if name in {"revise", "edits"} and isinstance(value, list | tuple) and any("holders" in one for one in value):
        raise ValueError(f"{path}: the record is private: use revise or draft_edits of a Ledger")
    if name in _READERS:
        return _READERS[name](value, path)
    if name in _BYTES and isinstance(value, str):
        return _BYTES[name](value)
    return signed_form(value, path, depth)


def _contents(records: Any, path: str) -> list[bytes]:
    check_records(records, path)
    return [content(record, f"{path}[{at}]") for at, record in enumerate(records)]


def _identity(value: Any, path: str) -> dict[str, str]:
    if isinstance(value, Mapping):
        return Identity.of(plain(value, path))._asdict()
    return Identity.parse(text(value, path) if isinstance(value, str) else str(value))._asdict()


def _gateways(value: Any, path: str) -> list[dict[str, str]]:
    return sorted((_identity(one, path) for one in value), key=lambda one: (one["name"], one["organisation"]))


def _decision(value: Any, _path: str) -> dict[str, Any]:
    hashes = {name: [*map(bytes.fromhex, value[name])] for name in ("transactions", "refused")}
    # Unlike those of a record, an extract's `readers` are signed even if there are none.
    extracts = [one | {name: bytes.fromhex(one[name]) for name in ("root", "balances")} for one in value["extracts"]]
    return {**value, **hashes, "follows": bytes.fromhex(value["follows"]), "extracts": extracts}


def _move(move: Mapping[str, Any]) -> dict[str, Any]:
    # A `from` or `to` of None stays, and is refused: without it, the move would issue or consume.
    stated = {
        name: value
        for name, value in move.items()
        if not (name in _MOVE_OPTIONS and value is None) and not (name in _FLAGS and value is False)
    }
    return {**stated, "amount": str(move.get("amount", ""))}


# Signed only if true.
_FLAGS = {"always", "dated", "forced", "signed"}
_MOVE_OPTIONS = {"control", "date", "forced", "signed", "when"}
# In evidence, these tell something also when they are null.
_NULLABLE = {"block", "polka_round"}
_OPTIONAL_LISTS = {"checks", "indexes", "moves", "pending", "posted", "readers", "serials"}

# How members are encoded that JSON shows in another form.
_READERS: dict[str, Callable[[Any, str], Any]] = {
    "arguments": content,
    "before": content,
    # Its `before` is not a record's content.
    "consent": lambda sides, path: {
        side: signed_form(one, place) for side, one, place in fields(sides, path, 0) if one is not None
    },
    "content": content,
    "contents": _contents,
    "decide": _decision,
    "moves": lambda moves, path: plain([*map(_move, moves)], path),
    # Its members are fields of records, whatever they are called.
    "references": plain,
    "schema": content,
    # A text stays, and is refused: each of its digits would be a serial number.
    "serials": lambda given, path: plain(given if isinstance(given, str) else sorted(given), path),
    "gateways": _gateways,
    **dict.fromkeys(("member", "node", "proposer", "user", "voter"), _identity),
}
_BYTES: dict[str, Callable[[str], bytes]] = {
    "module": b64decode,
    **dict.fromkeys(("admin_key", "network", "next_recovery_key", "recovery_key"), bytes.fromhex),
    **dict.fromkeys(("block", "proposal", "public_key", "record", "root", "sha256", "signature", "tag"), bytes.fromhex),
}
