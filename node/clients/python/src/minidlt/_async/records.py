"""The records of one keyed type."""

from __future__ import annotations

import builtins
from collections.abc import AsyncIterator, Callable, Iterable, Mapping, Sequence
from datetime import datetime
from pathlib import Path
from typing import Any, Literal

from .. import api
from ..model import RevisionEvent
from ..parameters import condition, field_names, millis
from ..proofs import RecordProof
from ..sheet import LoadReport, Per, edit_of, read_rows
from ..statements import Statement
from ..user import User
from ..values import Json, plain, text
from .connection import route
from .statements import fetch_history
from .submission import AsyncCommitted
from .table import AsyncTable
from .tasks import AsyncSender, AsyncTask

_PAGE = 1000


class AsyncKeyedRecords:
    """The records of one keyed type.

    A record's name is its key, such as ``L-0042``: that of the user's organisation, or else of the only one that has
    this key. ``L-0042@Farm`` names the owner. The fields of a key have ``/`` between them. With a `height` or a `time`,
    records are as they were then.

    Private records cannot be listed, linked or followed, and only a `statement` proves one.
    """

    def __init__(self, table: AsyncTable) -> None:
        self.record_type = table.record_type
        self._table = table

    async def define(self, definition: Mapping[str, Json], *, endorsers: Sequence[User] = ()) -> AsyncCommitted:
        """Set the type, or replace all of it, such as ``define({"schema": schema, "keyed": {"key": ["number"]}})``.

        With ``"tally": True``, statements can be made of its periods. A tally never ends.
        """
        ledger = self._table.ledger
        listed: api.RecordTypes = await ledger.connection.json(route("record-types"))
        revision = next((one["revision"] for one in listed["record_types"] if one["name"] == self.record_type), None)
        change = {"set_record_type": {**definition, "name": self.record_type, "revision": revision}}
        return await (await ledger.send({"change": change}, endorsers=endorsers)).committed()

    async def load(
        self,
        rows: Iterable[Mapping[str, Json]],
        *,
        amend: bool = False,
        force: bool = False,
        insist: bool = False,
        accept_keys: bool = False,
        fields: Iterable[str] | None = None,
        propose: bool = False,
        per: Per = "parties",
        lifetime: float | None = None,
        replaces: str | None = None,
        reason: str = "",
        attachments: Sequence[str | Path] = (),
        endorsers: Sequence[User] = (),
        on_progress: Callable[[LoadReport], object] = lambda _: None,
    ) -> LoadReport:
        """Create the records that are not there, and wait until they are committed. It is always safe to repeat.

        All rows are compared before any is signed. Raise `BadRows` if one is refused, has the key of another, differs
        from its record without `amend`, or without `force` has a suspicious key, would bring an earlier revision back
        or would publish a private record. Rows may name each other in any order. Many rows take several transactions,
        and `on_progress` gets the report after each. `accept_keys` allows suspicious keys, and nothing else.

        With `fields`, the columns of a table, a record keeps the fields that are neither among these nor in its row. A
        row may have the `_revision` and `_owner` of an export. It then cannot undo a later revision.

        What other people must sign is signed by `endorsers`, or proposed with `propose`. Else it is an error. `per`,
        `lifetime`, `replaces` and `reason` are those of `Ledger.propose_all`. Rows that wait in the user's earlier
        proposals are not proposed again, and declined ones only with `force`. `insist` is its earlier name.

        `attachments` belong to the only row, if it is new or differs. Of a public one, all members get them.
        """
        sheet = self._sheet(fields, force or insist, accept_keys) | {"amend": "all" if amend else "none"}
        task = AsyncTask(self._table.ledger, sheet, endorsers, [*map(Path, attachments)], lifetime, replaces, reason)
        how = {"propose": bool(propose), "endorsers": bool(endorsers), "replaces": replaces is not None, "per": per}
        report = LoadReport()

        def update(progress: dict[str, Json]) -> None:
            report.transactions += progress.pop("transactions")
            report.proposals += progress.pop("proposals")
            vars(report).update(progress)
            on_progress(report)

        vars(report).update(await task.run({"load": how}, read_rows(rows), update))
        return report

    async def compare(
        self,
        rows: Iterable[Mapping[str, Json]],
        *,
        force: bool = False,
        insist: bool = False,
        accept_keys: bool = False,
        fields: Iterable[str] | None = None,
    ) -> builtins.list[api.ComparedRow]:
        """Return what `load` would make of each row, and submit nothing."""
        task = AsyncTask(self._table.ledger, self._sheet(fields, force or insist, accept_keys))
        verdicts: builtins.list[api.ComparedRow] = await task.run({"compare": {}}, read_rows(rows))
        for verdict in verdicts:
            if current := verdict.get("current"):
                self._table.mark(current)
        return verdicts

    async def set(
        self, record: str | api.KeyedRecord, fields: Mapping[str, Json], *, endorsers: Sequence[User] = ()
    ) -> AsyncCommitted:
        """Change some fields of a record, and wait for the commit. One that was read must not have changed since."""
        found = await self._record(record)
        return await self._table.commit(edit_of(found, plain({**found["content"], **fields})), endorsers)

    async def cancel(self, record: str | api.KeyedRecord, *, endorsers: Sequence[User] = ()) -> AsyncCommitted:
        """Cancel a record for ever, and wait for the commit. One that was read must not have changed since."""
        return await self._table.commit(edit_of(await self._record(record), None), endorsers)

    async def get(self, name: str, *, height: int | None = None, time: datetime | None = None) -> api.KeyedRecord:
        """Return a record, which may be `cancelled`. Raise `NotFound` if there is none."""
        record: api.KeyedRecord = await self._table.read(self._path(name), {"height": height, "time": millis(time)})
        self._table.mark(record)
        return record

    async def list(
        self,
        *where: tuple[str, str, Json],
        owner: str | None = None,
        cancelled: bool = False,
        height: int | None = None,
        time: datetime | None = None,
    ) -> AsyncIterator[api.KeyedRecord]:
        """Yield the records that meet all conditions, such as ``("kg", "ge", 500)``, all as of one moment.

        With `cancelled`, also those that are.
        """
        self._public("lists")
        query = {"where": [condition(*one) for one in where], "owner": plain(owner, "owner"), "cancelled": cancelled}
        query |= {"height": height, "time": millis(time), "limit": _PAGE}
        async for record in self._items(route("records", self.record_type), query, "records"):
            yield record

    async def history(self, name: str) -> AsyncIterator[api.HistoricRecord]:
        """Yield the revisions of a record, the oldest first, with who signed each and what it changed."""
        async for revision in self._items(self._path(name, "history"), {}, "revisions"):
            self._table.mark(revision)
            yield revision

    async def links(
        self,
        name: str,
        *,
        direction: Literal["out", "in", "both"] = "both",
        depth: int | None = None,
        height: int | None = None,
        time: datetime | None = None,
    ) -> AsyncIterator[api.RecordLink]:
        """Yield the records that a record names (``out``) and those that name it (``in``), the nearest first.

        Without a `depth`, any number of steps are taken. Some records may be cancelled.
        """
        self._public("links")
        query = {"direction": direction, "depth": depth, "height": height, "time": millis(time)}
        async for link in self._items(self._path(name, "links"), query, "links"):
            yield link

    async def prove(self, name: str) -> RecordProof:
        """Return the proof of a record's current revision, or that there is none, as of the block before the last."""
        ledger = self._public("proofs")
        answer = await ledger.connection.send("GET", self._path(name, "proof"))
        about = {"type": self.record_type, "name": name, "own": ledger.user.identity.organisation}
        return RecordProof(answer.text, ledger.user.genesis, about)

    async def statement(self, name: str, path: str | Path, *, disclose: Iterable[str] = ()) -> Statement:
        """Write all revisions of a record to a file, with the proof that none is missing: see `Ledger.statement`.

        It needs no tally. Of a private record it shows the key, and the fields and attachments in `disclose`.
        """
        return await fetch_history(self._table, self._path(name, "statement"), text(name, "name"), Path(path), disclose)

    def follow(self, start: int | None = None) -> AsyncIterator[RevisionEvent]:
        """Yield the revisions that took effect, each once, from this height on, and then new ones as they come.

        To keep a copy, `list` the records at a height, and follow from the next one.
        """
        return _revisions(self._public("streams")._frames({"revisions": self.record_type}, start))

    def _sheet(self, fields: Iterable[str] | None, force: bool, accept_keys: bool) -> dict[str, Json]:
        names = None if fields is None else field_names(fields, "fields")
        return self._table.sheet | {"fields": names, "force": bool(force), "accept_keys": bool(accept_keys)}

    def _path(self, name: str, *rest: str) -> str:
        # These would lead to another route.
        if text(name, "name") in {"", ".", ".."}:
            raise ValueError(f"{name!r} is not a key")
        return route("records", self.record_type, name, *rest)

    async def _record(self, record: str | api.KeyedRecord) -> api.KeyedRecord:
        if not isinstance(record, Mapping):
            return await self.get(record)
        # Else a private record could be shown to others.
        if record["type"] != self.record_type or record.get("holders") != self._table.holders:
            raise ValueError("the record is of another type, or has other holders")
        return record

    def _public(self, what: str) -> AsyncSender:
        """Return the ledger, if the records are public."""
        if self._table.holders:
            raise ValueError(f"there are no {what} of private records")
        return self._table.ledger

    async def _items(self, path: str, query: Mapping[str, Any], member: str) -> AsyncIterator[Any]:
        after = None
        # A page may be empty and still have a next one.
        while True:
            page: dict[str, Any] = await self._table.read(path, {**query, "after": after})
            for item in page[member]:
                yield item
            if (after := page["next"]) is None:
                return


async def _revisions(frames: AsyncIterator[api.RecordEvents]) -> AsyncIterator[RevisionEvent]:
    async for frame in frames:
        for one in frame["revisions"]:
            yield RevisionEvent(frame["height"], one["name"], one["revision"], one["cancelled"], one["content"], one)
