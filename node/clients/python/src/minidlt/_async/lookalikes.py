"""Recognises the records of a private type whose user has forgotten to name the type."""

from __future__ import annotations

import time
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from ..errors import LedgerError
from ..values import Json, is_flat, plain
from ..verifier import ask
from .connection import AsyncConnection, route
from .io import aside
from .node import AsyncNode

# Limit: for how many seconds the types are reused, so that a record costs no request.
_MAX_AGE = 60
_LOOKUP_TIMEOUT = 5


class AsyncLookalikes:
    """The private types that one user has read recently."""

    def __init__(self, connection: AsyncConnection) -> None:
        self._connection = connection
        self._types: dict[str, Json] = {}
        self._expires = 0.0
        self._cleared_fields: set[str] | None = None

    def remember(self, listed: Any) -> None:
        """Take the private types from a list that a node has just given."""
        self._types = _private_rules(listed)
        self._cleared_fields = None
        self._expires = time.monotonic() + _MAX_AGE

    def expire(self) -> None:
        """Read the types again for the next record."""
        self._expires = 0.0

    async def check(self, record: Json, place: str = "") -> None:
        """Raise `ValueError` if a record without a type looks like one of a private type."""
        if not isinstance(record, Mapping):
            return
        if time.monotonic() >= self._expires and not _is_single_value(record):
            await self._fetch()
        if not self._types:
            return

        # Only the names of fields matter, and most records have those of the one before.
        fields = set(record) if type(record) is dict and is_flat(record) else None
        if fields is not None and fields == self._cleared_fields:
            return

        question = {"types": self._types, "record": plain(record, place)}
        if name := await self._lookalike(question):
            raise ValueError(
                f"{place or 'the record'} looks like one of the private type {name}: "
                f"use records({name!r}).load, or publish it permanently with force=True"
            )
        self._cleared_fields = fields

    async def _lookalike(self, question: Json) -> str | None:
        # A later release may have private types that this one cannot read.
        with suppress(LedgerError):
            name: str | None = (await aside(ask, {"lookalike": question}))["type"]
            return name
        return None

    async def _fetch(self) -> None:
        """Read the types. A failure refuses nothing, because records can be signed without a node."""

        async def get(node: AsyncNode) -> Any:
            return await node.json("GET", route("record-types"), timeout=_LOOKUP_TIMEOUT)

        with suppress(LedgerError, KeyError):
            self.remember(await self._connection.first(get, is_enough=lambda: True))
        self._expires = time.monotonic() + _MAX_AGE


def _private_rules(listed: Any) -> dict[str, Json]:
    """Return the key and the holders of each private type."""
    rules = {}
    for record_type in listed["record_types"]:
        keyed = record_type.get("keyed") or {}
        if keyed.get("private"):
            rules[record_type["name"]] = {"key": keyed.get("key"), "private": keyed["private"]}
    return rules


def _is_single_value(record: Mapping[str, Json]) -> bool:
    """Whether a record is at most a key, without any content. It is not worth a request."""
    return len(record) <= 1 and not any(isinstance(value, Mapping) for value in record.values())
