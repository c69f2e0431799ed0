"""The values that programs give: each is kept exactly, or refused before anything is sent.

An error names the place and the type, and not the value, which may be private.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import is_dataclass
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from math import isfinite
from pathlib import PurePath
from typing import Any
from uuid import UUID

Json = Any
"""What JSON can express."""

_INTEGERS = range(-(1 << 63), 1 << 64)
# Of the 32 levels in `node/docs/reference/limits.md`, the innermost has no lists or maps.
_MAX_DEPTH = 31
# The longest text that nodes compare as a number.
_MAX_DECIMAL = 96
_SURROGATE = re.compile("[\ud800-\udfff]")
_INSTEAD: list[tuple[tuple[type, ...], str]] = [
    ((bytes, bytearray, memoryview), "a text, such as value.hex()"),
    ((time,), "a text, such as value.isoformat()"),
    ((UUID, PurePath), "a text, such as str(value)"),
    ((Enum,), "value.value or value.name"),
    ((set, frozenset), "a list"),
]


def plain(value: Json, path: str = "", depth: int = 0) -> Json:  # noqa: PLR0911
    """Return a copy that has only the built-in types of JSON. Of a subclass, such as `IntEnum`, it has the value.

    Raise `TypeError` or `ValueError` for what JSON cannot express, so that no record is changed on its way.
    """
    # Not `str(value)` and the like: subclasses answer with what they please.
    if isinstance(value, str):
        return text(value, path)
    if value is None or value is True or value is False:
        return value
    if isinstance(value, int):
        if (integer := int.__int__(value)) in _INTEGERS:
            return integer
        raise ValueError(f"{_at(path)}: the number has more than 64 bits; write a text, such as str(value)")
    if isinstance(value, float):
        if isfinite(fraction := float.__float__(value)):
            return fraction
        raise ValueError(f"{_at(path)}: the ledger cannot hold the number {fraction}; write None or a text")
    if isinstance(value, Mapping):
        return {name: plain(one, place, depth + 1) for name, one, place in fields(value, path, depth)}
    if isinstance(value, list | tuple):
        return [plain(one, place, depth + 1) for one, place in elements(value, path, depth)]
    if isinstance(value, Decimal | date):
        return _number(value, path) if isinstance(value, Decimal) else _time(value, path)
    raise TypeError(f"{_at(path)}: the ledger has no values of type {_kind(value)}; write {_instead(value)}")


def needs_schema(value: Json, depth: int = 0) -> bool:
    """Whether its JSON may depend on a schema. Also true if it is nested too deeply to tell."""
    if isinstance(value, Mapping | list | tuple):
        inner = value.values() if isinstance(value, Mapping) else value
        return depth >= _MAX_DEPTH or any(needs_schema(one, depth + 1) for one in inner if type(one) is not str)
    return isinstance(value, Decimal | datetime)


def decimal_text(value: Decimal, path: str) -> str:
    """Return all digits, without an exponent."""
    if not value.is_finite():
        raise ValueError(f"{_at(path)}: the ledger cannot hold NaN or infinity; write None or a text")
    if abs(value.adjusted()) > _MAX_DECIMAL or len(digits := f"{value:f}") > _MAX_DECIMAL:
        raise ValueError(f"{_at(path)}: the Decimal has more than {_MAX_DECIMAL} characters; shorten it with quantize")
    return digits


def _number(value: Decimal, path: str) -> int | float:
    nearest = float(decimal_text(value, path))
    if value == int(value) and int(value) in _INTEGERS:
        return int(value)
    # Checks refuse larger floats.
    if Decimal(repr(nearest)) == value and abs(nearest) < 1 << 53:
        return nearest
    remedy = "quantize it to 15 digits, or write a text, in a field with type: string and format: decimal"
    raise ValueError(f"{_at(path)}: as a number, the Decimal would be rounded; {remedy}")


def with_decimals(value: Json, name: str = "") -> Json:
    """Return an answer about books with each amount as a `Decimal`."""
    if isinstance(value, dict):
        return {key: with_decimals(one, key) for key, one in value.items()}
    if isinstance(value, list):
        return [with_decimals(one) for one in value]
    return Decimal(value) if name in {"amount", "available", "balance", "limit", "reserved"} else value


def _time(value: date, path: str) -> str:
    if isinstance(value, datetime):
        # The NaT of pandas has no zone either, and raises an error for its offset.
        if value.tzinfo is None or (offset := value.utcoffset()) is None:
            raise ValueError(f"{_at(path)}: the datetime has no time zone; give it a tzinfo, or write value.date()")
        # RFC 3339 has no seconds in an offset.
        value = value.astimezone(UTC) if offset % timedelta(minutes=1) else value
    return value.isoformat().replace("+00:00", "Z")


def is_flat(record: dict[Any, Any]) -> bool:
    """Whether it has only simple texts and numbers, as most rows do. This is several times faster than `plain`."""
    for name, value in record.items():
        is_number = (type(value) is int and value in _INTEGERS) or (type(value) is float and isfinite(value))
        if not (type(name) is str and name.isascii() and (value.isascii() if type(value) is str else is_number)):
            return False
    return True


def text(value: object, path: str) -> str:
    """Return a text as a built-in one: of a member of an enum its value, whatever `str` makes of it."""
    if not isinstance(value, str):
        raise TypeError(f"{_at(path)}: a text is expected, not a value of type {_kind(value)}")
    exact = str.__str__(value)
    if not exact.isascii() and _SURROGATE.search(exact):
        raise ValueError(f"{_at(path)}: a text has a lone surrogate; decode its source with the right encoding")
    return exact


def fields(value: Mapping[Any, Any], path: str, depth: int) -> list[tuple[str, Any, str]]:
    """Return the name, the value and the path of each field of a map that lies within `depth` others."""
    _check_depth(path, depth)
    found: dict[str, tuple[str, Any, str]] = {}
    for key, one in value.items():
        if not isinstance(key, str):
            raise TypeError(f"{_at(path)}: the name of a field must be a text, not a value of type {_kind(key)}")
        name = text(key, path)
        place = f"{path}.{name}" if path else name
        if name in found:
            raise ValueError(f"{place}: the field occurs twice; write its values as a list")
        found[name] = name, one, place
    return list(found.values())


def elements(value: list[Any] | tuple[Any, ...], path: str, depth: int) -> list[tuple[Any, str]]:
    """Return each element of a list that lies within `depth` others, and its path."""
    _check_depth(path, depth)
    return [(one, f"{path}[{at}]") for at, one in enumerate(value)]


def _check_depth(path: str, depth: int) -> None:
    if depth >= _MAX_DEPTH:
        raise ValueError(f"{path}: lists and maps are nested more than {_MAX_DEPTH} deep, or one contains itself")


def _at(path: str) -> str:
    return path or "the record"


def _kind(value: object) -> str:
    kind = type(value)
    # Its names are like those of the built-in types.
    return f"numpy.{kind.__name__}" if kind.__module__ == "numpy" else kind.__name__


def _instead(value: object) -> str:
    if is_dataclass(value):
        return "dataclasses.asdict(value)"
    if type(value).__module__ == "numpy":
        # Of these, `tolist` may give a number of nanoseconds.
        is_time = getattr(getattr(value, "dtype", None), "kind", "") in {"m", "M"}
        return "a text, such as value.astype(str).tolist()" if is_time else "value.tolist()"
    return next((instead for kinds, instead in _INSTEAD if isinstance(value, kinds)), "what JSON can express")
