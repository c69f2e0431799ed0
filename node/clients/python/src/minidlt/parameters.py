"""Values, as the parameters of requests have them."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import UTC, datetime, timedelta

from .encoding import sought
from .model import moment
from .values import Json, text


def condition(name: str, test: str, value: Json) -> str:
    """Write a condition of a search."""
    name = text(name, "the field of a condition")
    return f"{name}:{text(test, name)}:{sought(value, name)}"


def field_names(given: Iterable[str], path: str) -> list[str]:
    """Return the names of fields. A single text is refused: each of its letters would be a name."""
    if isinstance(given, str):
        raise TypeError(f"{path}: a list of names is expected")
    return [text(name, path) for name in given]


def listed(names: Iterable[str]) -> str:
    """Write a list of names."""
    return ",".join(name.replace(",", r"\,") for name in names)


def millis(time: datetime | None) -> str | None:
    """Write a time, without floats, which would miss a block by a millisecond."""
    if time is None:
        return None
    if not isinstance(time, datetime):
        raise TypeError(f"{time!r} is no datetime; for a whole day, write its last moment, with a time zone")
    return str((time.astimezone(UTC) - moment(0)) // timedelta(milliseconds=1))
