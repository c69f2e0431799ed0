"""Values, as the parameters of requests have them."""

from __future__ import annotations

from datetime import datetime, timedelta, timezone

from .encoding import sought
from .model import moment
from .values import Json, text


def condition(name: str, test: str, value: Json) -> str:
    """Write a condition of a search."""
    name = text(name, "the field of a condition")
    return f"{name}:{text(test, name)}:{sought(value, name)}"


def millis(time: datetime | None) -> str | None:
    """Write a time, without floats, which would miss a block by a millisecond."""
    return None if time is None else str((time.astimezone(timezone.utc) - moment(0)) // timedelta(milliseconds=1))
