"""Values that programs really pass. `integration/clients/python_client.py` gives them to real nodes."""

from collections import Counter, OrderedDict, defaultdict, deque, namedtuple
from dataclasses import make_dataclass
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from enum import Enum, Flag, IntEnum, IntFlag
from fractions import Fraction
from pathlib import Path
from types import MappingProxyType
from uuid import UUID

import numpy


class Word(str, Enum):  # noqa: UP042
    """Unlike with a `StrEnum`, `str` and f-strings give the names of its members."""

    PRICE = "price"
    EQUAL = "eq"


class Misleading:
    def __str__(self):
        return "another"

    __repr__ = __str__

    def __int__(self):
        return 0

    def __float__(self):
        return 0.0


class Repeating(dict):
    """As the maps in which web frameworks keep headers and forms."""

    def items(self):
        return [("to", "a"), ("to", "b")]


def misleading(value):
    return type("Subclass", (Misleading, type(value)), {})(value)


def nested(depth):
    return [nested(depth - 1)] if depth else 1


_CYCLE = {}
_CYCLE["self"] = _CYCLE
_SAME = [None, True, False, 0, -(1 << 63), (1 << 64) - 1, (1 << 53) + 1, "", 'a:"b"\\ \0\n é😀', [], {}]
_SAME += [2.0, -0.0, 0.1, 40000.0, 65504.0, 65520.0, 2.0**-24, 2.0**-149, 5e-324, 1e22, 1.7976931348623157e308]

# Each with what the ledger has of it.
KEPT = [
    *((value, value) for value in _SAME),
    *((misleading(value), value) for value in ("text", 17, 27.18)),
    (IntEnum("Side", "BUY SELL").SELL, 2),
    (IntFlag("Right", "READ WRITE")(3), 3),
    (Enum("Rate", {"LOW": 0.07}, type=float).LOW, 0.07),
    (Word.PRICE, "price"),
    ({Word.PRICE: 1}, {"price": 1}),
    (numpy.float64(27.18), 27.18),
    (numpy.str_("text"), "text"),
    ((1, (2,)), [1, [2]]),
    (namedtuple("Point", "x y")(1, 2), [1, 2]),
    (OrderedDict(b=1, aa=2), {"aa": 2, "b": 1}),
    (defaultdict(list, a=[]), {"a": []}),
    (Counter("aa"), {"a": 2}),
    (MappingProxyType({"a": 1}), {"a": 1}),
    (Decimal("0.1") + Decimal("0.2"), 0.3),
    (Decimal("1.2E+3"), 1200),
    (Decimal((1 << 64) - 1), (1 << 64) - 1),
    (date(2026, 12, 21), "2026-12-21"),
    (datetime(2026, 12, 21, 8, tzinfo=timezone(timedelta(hours=1))), "2026-12-21T08:00:00+01:00"),
    (datetime(2026, 12, 21, 9, tzinfo=timezone(timedelta(seconds=1))), "2026-12-21T08:59:59Z"),
]

# Each with a part of its error.
REFUSED = [
    *((Decimal(value), "NaN or infinity") for value in ("NaN", "sNaN", "-Infinity")),
    *((Decimal(value), "96 characters") for value in ("1E+999999999", "0E-999999999")),
    (UUID(int=1), "str(value)"),
    (Path("a"), "str(value)"),
    (datetime(2026, 12, 21), "tzinfo"),
    (time(10), "value.isoformat()"),
    *((kind("Side", "BUY").BUY, "value.value") for kind in (Enum, Flag)),
    *((value, "value.tolist()") for value in (numpy.int64(1), numpy.float32(1), numpy.bool_(1), numpy.array([1]))),
    (numpy.datetime64("2026-12-21T00:00:00.000000000"), "astype(str)"),
    (make_dataclass("Trade", ["price"])(1), "asdict(value)"),
    *((value, "a list") for value in ({1}, frozenset())),
    *((value, "what JSON can") for value in (timedelta(1), Fraction(1, 3), 1j, range(1), deque(), iter([]))),
    *(({key: 1}, "the name of a field") for key in (1, True, None, (1,), b"a")),
    *((float(value), value) for value in ("nan", "inf", "-inf")),
    (numpy.float64("nan"), "nan"),
    *((value, "64 bits") for value in (1 << 64, -(1 << 63) - 1, 10**5000, IntEnum("Large", {"A": 1 << 64}).A)),
    *((value, "surrogate") for value in ("caf\udce9", {"\ud83d": 1})),
    (Repeating(), "twice"),
    (_CYCLE, "contains itself"),
    # The tests put it within three others.
    (nested(29), "nested"),
]
