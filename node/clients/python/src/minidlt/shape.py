"""Converts amounts and times between Python's types and JSON, as a schema describes them."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from datetime import date, datetime
from decimal import Decimal
from functools import cached_property
from urllib.parse import unquote

from .patterns import PYDANTIC_DECIMAL
from .values import Json, decimal_text, elements, fields, plain

_DECIMAL = re.compile(r"-?(0|[1-9][0-9]*)(\.[0-9]+)?")
# A `datetime` has only microseconds.
_TIME = re.compile(r"(.{19})(?:\.([0-9]{1,6})0*)?(Z|[+-].{5})")


class Shape:
    """What the schema `root` says about one value, through these parts of it. Nodes do the validation."""

    def __init__(self, root: Json, parts: Iterable[Json]) -> None:
        found, pending = dict[int, Json](), list(parts)
        for part in pending:
            if isinstance(part, dict) and id(part) not in found:
                found[id(part)] = part
                pending.extend(one for name in ("allOf", "anyOf", "oneOf") for one in part.get(name, ()))
                pending.append(_target(root, part["$ref"]) if "$ref" in part else None)
        self._root, self._parts = root, list(found.values())
        self._types = {name for one in self._all("type") for name in (one if isinstance(one, list) else [one])}
        self._formats = self._all("format")
        if any(one.startswith(PYDANTIC_DECIMAL) for one in self._all("pattern")):
            self._formats.append("decimal")

    def encode(self, value: Json, path: str, before: Json = None, depth: int = 0) -> Json:
        """Return JSON, as `plain` does. A value that equals `before` keeps that spelling, so that it is no change."""
        if isinstance(value, Mapping):
            old, members = before if isinstance(before, dict) else {}, fields(value, path, depth)
            return {key: self._field(key).encode(one, place, old.get(key), depth + 1) for key, one, place in members}
        if isinstance(value, list | tuple):
            earlier, items = iter(before if isinstance(before, list) else ()), elements(value, path, depth)
            return [self._item.encode(one, place, next(earlier, None), depth + 1) for one, place in items]
        if not isinstance(value, Decimal | datetime):
            return plain(value, path)
        is_decimal = "decimal" in self._formats and (not self._types or "string" in self._types)
        is_text = is_decimal or self._types - {"null"} == {"string"}
        new = decimal_text(value, path) if is_text and isinstance(value, Decimal) else plain(value, path)
        # The field may have changed between number and text since.
        fits = isinstance(before, str) == isinstance(new, str) or len(self._types - {"null"}) != 1
        return before if fits and isinstance(was := self.decode(before), Decimal | datetime) and was == value else new

    def decode(self, value: Json) -> Json:
        """Return a copy with `Decimal`, `date` and `datetime`. What these cannot hold exactly stays as it is."""
        if isinstance(value, dict):
            return {name: self._field(name).decode(one) for name, one in value.items()}
        if isinstance(value, list):
            return [self._item.decode(one) for one in value]
        if not isinstance(value, str):
            is_amount = type(value) in {int, float} and ("number" in self._types or "decimal" in self._formats)
            return Decimal(repr(value)) if is_amount else value
        with suppress(ValueError):
            if "date-time" in self._formats and (time := _TIME.fullmatch(value.upper())):
                return datetime.fromisoformat(f"{time[1]}.{time[2] or '':0<6}{time[3].replace('Z', '+00:00')}")
            if "date" in self._formats:
                return date.fromisoformat(value)
        return Decimal(value) if "decimal" in self._formats and _DECIMAL.fullmatch(value) else value

    def _all(self, keyword: str) -> list[Json]:
        return [part[keyword] for part in self._parts if keyword in part]

    def _field(self, name: str) -> Shape:
        return self._fields.get(name, self._fields[None])

    @cached_property
    def _fields(self) -> dict[str | None, Shape]:
        maps: list[Json] = [*self._all("properties"), {None: {}}]
        maps += [{None: one} for one in self._all("additionalProperties")]
        return {name: Shape(self._root, [one.get(name) for one in maps]) for name in set[Json]().union(*maps)}

    @cached_property
    def _item(self) -> Shape:
        return Shape(self._root, self._all("items"))


def _target(schema: Json, reference: str) -> Json:
    for step in unquote(reference).split("/")[1:]:
        schema = schema.get(step.replace("~1", "/").replace("~0", "~")) if isinstance(schema, dict) else None
    return schema
