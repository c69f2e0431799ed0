"""Writes records by the schemas of their types. Plain JSON needs no schema, and costs no request."""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping
from contextlib import suppress

from ..errors import LedgerError
from ..lists import check_records
from ..refusals import NotFound
from ..shape import Shape
from ..values import Json, is_flat, needs_schema, plain
from .connection import AsyncConnection, route
from .io import sleep

# Limit: for how many seconds a schema is reused. Nodes refuse what no longer fits.
_MAX_AGE = 10


class AsyncSchemas:
    """The schemas that one user has read recently."""

    def __init__(self, connection: AsyncConnection) -> None:
        self._connection = connection
        self.cache: dict[tuple[str, int | None], tuple[Shape, float]] = {}

    async def shape(self, name: str, version: int | None = None) -> Shape:
        """Return the shape of a type's records, by default under its current version."""
        key = name, version
        if key not in self.cache or self.cache[key][1] < time.monotonic():
            schema = await self.fetch(name, version)
            self.cache[key] = Shape(schema, [schema]), time.monotonic() + _MAX_AGE
        return self.cache[key][0]

    async def fetch(self, name: str, version: int | None) -> Json:
        """Wait for the current revision: a node shows a schema only once the next block has certified it."""
        listed: Json = await self._connection.json(route("record-types"))
        found = next((one for one in listed["record_types"] if one["name"] == name), None)
        if found is None:
            raise ValueError(f"there is no record type {name}: see entries('record-types')")
        if version is not None and "versions" in found:
            definition: Json = await self._connection.json(route("record-types", name, "versions", str(version)))
            return definition["schema"]
        deadline = time.monotonic() + self._connection.patience
        while True:
            with suppress(NotFound):
                entry: Json = await self._connection.json(route("record-types", name))
                if entry["value"]["revision"] >= found["revision"]:
                    return entry["value"]["schema"]
            if time.monotonic() > deadline:
                raise LedgerError(f"type {name} was changed, and no block has been committed since; try again later")
            await sleep(0.1)

    async def record(
        self, name: str | None, record: Json, path: str = "", before: Json = None, version: int | None = None
    ) -> Json:
        """Convert the amounts and times of a record."""
        if not name or not needs_schema(record):
            return record
        return (await self.shape(name, version)).encode(record, path, before)

    async def rows(
        self, name: str | None, given: Iterable[Json], path: str = "rows", version: int | None = None
    ) -> list[Json]:
        """Copy records as JSON."""
        check_records(given, path)
        return [
            one.copy()
            if type(one) is dict and is_flat(one)
            else plain(await self.record(name, one, f"{path}[{at}]", version=version), f"{path}[{at}]")
            for at, one in enumerate(given)
        ]

    async def operation(self, what: Json) -> Json:
        """Convert the records and edits in an operation, or in a part of one."""
        if isinstance(what, list | tuple):
            return [await self.operation(one) for one in what]
        if not isinstance(what, Mapping):
            return what
        new = {part: await self.operation(what[part]) for part in what.keys() & {"record", "revise", "batch", "edits"}}
        if "contents" in what:
            new["contents"] = await self.rows(what.get("type"), what["contents"], "record.contents")
        if "content" in what:
            new["content"] = await self.record(what.get("type"), what["content"], "content", what.get("before"))
        return {**what, **new}
