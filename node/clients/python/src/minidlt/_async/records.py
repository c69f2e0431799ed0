"""The records of one keyed type."""

from __future__ import annotations

import builtins
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import ExitStack, suppress
from datetime import datetime
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Literal, cast

from .. import api
from ..errors import LedgerError
from ..gaps import GapHandler, GapReport
from ..intent import intent, selection
from ..mapping import MappedRows, read_documents
from ..model import RevisionEvent
from ..parameters import condition, field_names, listed, millis
from ..proofs import RecordProof
from ..refusals import NotFound
from ..reports import finish_load, finish_run
from ..sheet import LoadReport, Per, edit_of, keyed_rows, stored_content, version_of
from ..statements import Statement
from ..user import User
from ..values import Json, plain, text
from .connection import route
from .io import aside
from .statements import fetch_history
from .submission import AsyncCommitted
from .table import AsyncTable, Scope
from .tasks import AsyncTask

_PAGE = 1000
_OmittedHandler = Callable[[list[str], int], object]


class AsyncKeyedRecords:
    """The records of one keyed type.

    A record's name is its key, such as ``L-0042``: that of the user's organisation, or else of the only one that has
    this key. ``L-0042@Farm`` names the owner. The fields of a key have ``/`` between them. With a `height` or a `time`,
    records are as they were then.

    A name also finds a private record, at the nodes of the user's organisation. `list`, `links` and `follow` include
    private records with `private`: by default only in a type that has always been private.
    """

    def __init__(self, table: AsyncTable, *, typed: bool = False) -> None:
        self.record_type = table.record_type
        self._table = table
        self._schemas = table.ledger._schemas
        self._is_typed = typed

    async def define(self, definition: Mapping[str, Json], *, endorsers: Sequence[User] = ()) -> AsyncCommitted:
        """Set the type, or replace all of it, such as ``define({"schema": schema, "keyed": {"key": ["number"]}})``.

        With ``"tally": True``, statements can be made of its periods. A tally never ends.
        """
        ledger = self._table.ledger
        types: api.RecordTypes = await ledger.connection.json(route("record-types"))
        revision = next((one["revision"] for one in types["record_types"] if one["name"] == self.record_type), None)
        change = {"set_record_type": {**definition, "name": self.record_type, "revision": revision}}
        self._schemas.cache.clear()
        return await (await ledger.send({"change": change}, endorsers=endorsers)).committed()

    async def accept(self, *, holders: Iterable[str] = (), readers: Iterable[str] = ()) -> AsyncCommitted:
        """As an admin, accept for the organisation these holders and readers, which were added to a private type."""
        ledger = self._table.ledger
        entries = {"holders": field_names(holders, "holders") or None, "readers": field_names(readers, "readers")}
        accepted = {"name": self.record_type, "organisation": ledger.user.identity.organisation, **entries}
        return await (await ledger.send({"change": {"accept_record_type": accepted}})).committed()

    async def read_documents(
        self,
        paths: Iterable[str | Path],
        *,
        mapping: str | Path | None = None,
        parties: Mapping[str, str] | str | Path | None = None,
        accept_statements: bool = False,
    ) -> MappedRows:
        """Read XML or JSON documents as rows for `load`. Raise `ValueError` with the file and place of a mistake.

        `mapping` is ``en16931``, ``camt.053``, or the path of your own; by default, the built-in one that fits.
        `parties` has members by their VAT numbers or other identifiers, or is the path of such a table.
        Bank statements that do not add up are refused without `accept_statements`.
        """
        schema = await self._table.ledger._schemas.fetch(self.record_type, None)
        return await aside(
            lambda: read_documents(paths, schema, mapping, parties or {}, accept_statements=accept_statements)
        )

    async def load(
        self,
        rows: Iterable[Mapping[str, Json]],
        *,
        amend: bool = False,
        force: bool = False,
        accept_keys: bool = False,
        type_version: int | None = None,
        fields: Iterable[str] | None = None,
        propose: bool = False,
        repeat_declined: bool = False,
        per: Per = "parties",
        batch: bool = False,
        lifetime: float | None = None,
        replaces: str | None = None,
        reason: str = "",
        attachments: Sequence[str | Path] = (),
        endorsers: Sequence[User] = (),
        on_progress: Callable[[LoadReport], object] = lambda _: None,
        consent: bool = False,
        no_consent: bool = False,
        public_only: bool = False,
    ) -> LoadReport:
        """Create the records that are not there, and wait until they are committed. It is always safe to repeat.

        All rows are compared before any is signed. Raise `BadRows` if one is refused, has the key of another, differs
        from its record without `amend`, has a suspicious key, or without `force` would bring an earlier revision
        back. Rows may name each other in any order. Many rows take several transactions, and `on_progress` gets the
        report after each. `accept_keys` allows suspicious keys.

        `consent`, `no_consent` and `public_only` are as for `Ledger.revise`. `consent` also accepts the other party's
        terms that a matching row does not state. Only `public_only` with `force` publishes a private record.

        With `fields`, the columns of a table, a record keeps the fields that are neither among these nor in its row. A
        row may have the `_revision` and `_owner` of an export. It then cannot undo a later revision.

        What other people must sign is signed by `endorsers`, or proposed with `propose`. Else it is an error. `per`,
        `lifetime`, `replaces` and `reason` are those of `Ledger.propose_all`. Rows that wait in the user's earlier
        proposals are not proposed again, and a row with other values replaces its earlier proposal. Declined rows are
        proposed again only with `repeat_declined` or `force`. Otherwise the rest is loaded, and `IncompleteRun` raised.

        New records get the current version of their type, and others keep theirs, unless `type_version` names one.

        Without any option, rows match the other party's records, breaks are proposed, and equal proposals are signed.

        `attachments` belong to the only row, if it is new or differs. Of a public one, all members get them.

        Rows of a private type share transactions; with `private_to` they do only with `batch`. If a holder is down, the
        other rows are sent, and the error has the rest in `unsent`.
        """
        sheet = self._sheet(fields, force=force, accept_keys=accept_keys, public_only=public_only)
        sheet |= intent(consent=consent, no_consent=no_consent)
        sheet["amend"] = "all" if amend else "none"
        sheet["version"] = type_version
        sheet["batch"] = bool(batch)
        sheet["repeat_declined"] = bool(repeat_declined)
        task = AsyncTask(self._table.ledger, sheet, endorsers, [*map(Path, attachments)], lifetime, replaces, reason)
        how = {"propose": bool(propose), "endorsers": bool(endorsers), "replaces": replaces is not None, "per": per}
        report = LoadReport()

        def update(progress: dict[str, Json]) -> None:
            report.transactions += progress.pop("transactions")
            report.proposals += progress.pop("proposals")
            vars(report).update(progress)
            on_progress(report)

        encoded = await self._rows(rows, type_version)
        with ExitStack() as cleanup:
            if isinstance(rows, MappedRows):
                sheet["fields"] = sorted(rows.fields)
                task.originals = rows.originals
                task.directory = Path(cleanup.enter_context(TemporaryDirectory()))
            vars(report).update(vars(LoadReport()) | await task.run({"load": how}, encoded, update))
        return finish_load(self.record_type, report)

    async def compare(
        self,
        rows: Iterable[Mapping[str, Json]],
        *,
        force: bool = False,
        accept_keys: bool = False,
        type_version: int | None = None,
        fields: Iterable[str] | None = None,
        consent: bool = False,
        no_consent: bool = False,
        public_only: bool = False,
    ) -> builtins.list[api.ComparedRow]:
        """Return what `load` would make of each row, and submit nothing."""
        sheet = self._sheet(fields, force=force, accept_keys=accept_keys, public_only=public_only)
        task = AsyncTask(self._table.ledger, sheet | intent(consent=consent, no_consent=no_consent))
        task.sheet["version"] = type_version
        return [*await task.run({"compare": {}}, await self._rows(rows, type_version))]

    async def step(
        self,
        state: str,
        *where: tuple[str, str, Json],
        fields: Mapping[str, Json] | None = None,
        check: bool = False,
        consent: bool = False,
        endorsers: Sequence[User] = (),
        no_consent: bool = False,
        keys: Iterable[str] | None = None,
        reviewed: Iterable[Mapping[str, Json]] | None = None,
        private_to: Sequence[str] | None = None,
        public_only: bool = False,
        strict: bool | None = None,
    ) -> dict[str, Any]:
        """Take records to a state, the oldest first, as far as balances cover it. It is safe to repeat.

        `fields` are those of the step. With `check`, only report. Return the number `stepped`, the `transactions`, the
        `payments`, and in `errors` each skipped record's `name`, `detail` and `kind`, such as ``shortfall``.

        If a record is skipped, raise `IncompleteRun` with this report. A check returns it, as does ``strict=False``.

        `keys` limits the run to these records, each ``KEY`` or ``KEY@OWNER``. `reviewed` limits it to revisions that
        you have seen: the `records` of a check's report, or records that you have read. One that has changed since is
        skipped. An empty list takes nothing. `private_to` and `public_only` are as for `Ledger.records`.

        Without `consent`, a record that you have not yet agreed to pay or issue is skipped as ``consent-required``.
        With `no_consent`, the step agrees to nothing new, as for a confirmation.
        """
        how: Json = {"state": text(state, "state"), "where": [condition(*one) for one in where], "check": bool(check)}
        how |= {"set": (await self._rows([fields or {}]))[0], "endorsers": bool(endorsers)}
        sheet = self._table.narrowed(private_to, public_only).sheet | selection(keys, reviewed)
        sheet |= intent(consent=consent, no_consent=no_consent)

        report = await AsyncTask(self._table.ledger, sheet, endorsers).run({"step": how}, [])
        return finish_run(self.record_type, report, check=check, strict=strict)

    async def upgrade(
        self,
        *where: tuple[str, str, Json],
        fields: Mapping[str, Json] | None = None,
        remove: Iterable[str] = (),
        check: bool = False,
        consent: bool = False,
        no_consent: bool = False,
        keys: Iterable[str] | None = None,
        reviewed: Iterable[Mapping[str, Json]] | None = None,
        private_to: Sequence[str] | None = None,
        public_only: bool = False,
        strict: bool | None = None,
    ) -> dict[str, Any]:
        """Take open records to the current version of their type. It is safe to repeat.

        What others must sign is proposed, and their equal proposals are signed. Top-level `fields` get new values, and
        those in `remove` go. The other options are as for `step`. Return the `version`, the numbers `upgraded`,
        `proposed` and `signed`, the `transactions`, `proposals` and `payments`, and the skipped records in `errors`.
        """
        how: Json = {"where": [condition(*one) for one in where], "check": bool(check)}
        how |= {"set": (await self._rows([fields or {}]))[0], "remove": field_names(remove, "remove")}
        sheet = self._table.narrowed(private_to, public_only).sheet | selection(keys, reviewed)
        sheet |= intent(consent=consent, no_consent=no_consent)

        report = await AsyncTask(self._table.ledger, sheet).run({"upgrade": how}, [])
        return finish_run(self.record_type, report, check=check, strict=strict)

    async def breaks(self) -> builtins.list[dict[str, Any]]:
        """Return the open breaks, each with its `proposal`, `author`, `changes` and the record's `name`.

        To find unmatched records, `list` those in the state before the match.
        """
        return [*(await AsyncTask(self._table.ledger, self._table.sheet).run({"breaks": {}}, []))["breaks"]]

    async def set(
        self,
        record: str | api.KeyedRecord,
        fields: Mapping[str, Json],
        *,
        endorsers: Sequence[User] = (),
        consent: bool = False,
        no_consent: bool = False,
        public_only: bool = False,
    ) -> AsyncCommitted:
        """Change some fields of a record, and wait for the commit. One that was read must not have changed since.

        `consent`, `no_consent` and `public_only` are as for `Ledger.revise`.
        """
        table = self._table.narrowed(None, public_only)
        stated = intent(consent=consent, no_consent=no_consent, public_only=table.public_only)

        found = await self._record(table, record)
        before = stored_content(found)
        content = await self._schemas.record(found["type"], {**before, **fields}, "content", before, version_of(found))
        return await self._commit(edit_of(found, content), stated, endorsers)

    async def cancel(
        self,
        record: str | api.KeyedRecord,
        *,
        endorsers: Sequence[User] = (),
        consent: bool = False,
        no_consent: bool = False,
        public_only: bool = False,
    ) -> AsyncCommitted:
        """Cancel a record for ever, and wait for the commit. The record and the options are as for `set`."""
        table = self._table.narrowed(None, public_only)
        stated = intent(consent=consent, no_consent=no_consent, public_only=table.public_only)
        return await self._commit(edit_of(await self._record(table, record), None), stated, endorsers)

    async def get(self, name: str, *, height: int | None = None, time: datetime | None = None) -> api.KeyedRecord:
        """Return a record, which may be `cancelled`. Raise `NotFound` if there is none."""
        record: api.KeyedRecord = await self._table.read(self._path(name), {"height": height, "time": millis(time)})
        return cast(api.KeyedRecord, await self._typed(record))

    async def list(
        self,
        *where: tuple[str, str, Json],
        owner: str | None = None,
        cancelled: bool = False,
        private: bool | None = None,
        partial: bool = False,
        on_gaps: GapHandler | None = None,
        height: int | None = None,
        time: datetime | None = None,
    ) -> AsyncIterator[api.KeyedRecord]:
        """Yield the records that meet all conditions, such as ``("kg", "ge", 500)``, all as of one moment.

        They are all that the user may read, public and private. With `cancelled`, also those that are. If the node
        lacks private records, fail with an error that has the `gaps`, unless `on_gaps` takes them. `partial` accepts
        them, and also a node that may be out of date.
        """
        scope = await self._table.scope(private)
        query = {"where": [condition(*one) for one in where], "owner": plain(owner, "owner"), "cancelled": cancelled}
        query |= {"height": height, "time": millis(time), "limit": _PAGE}
        async for record in self._items(
            route("records", self.record_type), query, "records", scope, partial=partial, on_gaps=on_gaps
        ):
            yield await self._typed(record)

    async def history(
        self, name: str, *, partial: bool = False, on_gaps: GapHandler | None = None
    ) -> AsyncIterator[api.HistoricRecord]:
        """Yield the revisions of a record, the oldest first, with who signed each and what it changed.

        Gaps are as for `list`.
        """
        path = self._path(name, "history")
        async for revision in self._items(path, {}, "revisions", partial=partial, on_gaps=on_gaps):
            yield await self._typed(revision)

    async def links(
        self,
        name: str,
        *,
        direction: Literal["out", "in", "both"] = "both",
        depth: int | None = None,
        private: bool | None = None,
        partial: bool = False,
        on_gaps: GapHandler | None = None,
        height: int | None = None,
        time: datetime | None = None,
    ) -> AsyncIterator[api.RecordLink]:
        """Yield the records that a record names (``out``) and those that name it (``in``), the nearest first.

        Without a `depth`, any number of steps are taken. Some records may be cancelled. Gaps are as for `list`.
        """
        scope = await self._table.scope(private)
        query = {"direction": direction, "depth": depth, "height": height, "time": millis(time)}
        async for link in self._items(
            self._path(name, "links"), query, "links", scope, partial=partial, on_gaps=on_gaps
        ):
            yield link

    async def prove(self, name: str, *, disclose: Iterable[str] = ()) -> RecordProof:
        """Return the proof of a record's current revision, as of the block before the last, or that none is public.

        Of a private record it shows the key, and the fields and attachments in `disclose`.
        """
        ledger, path, names = self._table.ledger, self._path(name, "proof"), field_names(disclose, "disclose")
        is_private = bool(names)
        # Otherwise the node would prove that there is no public record.
        with suppress(NotFound):
            is_private = is_private or "holders" in await self.get(name)
        scope, query = await self._table.scope(is_private or None), {"disclose": listed(names) or None}
        answer = await self._table.ask(scope, query, lambda node, params: node.ask("GET", path, params=params))
        about = {"type": self.record_type, "name": name, "own": ledger.user.identity.organisation}
        return RecordProof(answer.text, ledger.user.genesis, about)

    async def statement(self, name: str, path: str | Path, *, disclose: Iterable[str] = ()) -> Statement:
        """Write all revisions of a record to a file, with the proof that none is missing: see `Ledger.statement`.

        It needs no tally. Of a private record it shows the key, and the fields and attachments in `disclose`.
        """
        return await fetch_history(self._table, self._path(name, "statement"), text(name, "name"), Path(path), disclose)

    def follow(
        self, start: int | None = None, *, private: bool | None = None, on_omitted: _OmittedHandler | None = None
    ) -> AsyncIterator[RevisionEvent]:
        """Yield the revisions that took effect, each once, from this height on, and then new ones as they come.

        To keep a copy, `list` the records at a height, and follow from the next one.

        A node omits private revisions that it lacks, or that exceed a message. That is an error, unless `on_omitted`
        takes their private ids and the block's height. `Ledger.private` reads them.
        """
        if self._table.holders:
            raise ValueError("a stream cannot select by holders: omit private_to, and give private=True")
        private = self._table.wanted(private)
        query = {"revisions": self.record_type} | ({} if private is None else {"private": str(bool(private)).lower()})
        frames = self._table.ledger._frames(query, start, lambda: self._table.is_private(private))
        return _revisions(frames, on_omitted, self._decode)

    async def _rows(self, given: Iterable[Json], version: int | None = None) -> builtins.list[Json]:
        return keyed_rows(await self._schemas.rows(self.record_type, given, version=version))

    async def _decode(self, content: Json) -> Json:
        return (await self._schemas.shape(self.record_type)).decode(content) if self._is_typed else content

    async def _typed(self, record: Any) -> Any:
        if self._is_typed:
            shape = await self._schemas.shape(self.record_type, version_of(record))
            record.update(content=shape.decode(record["content"]), json_content=record["content"])
        return record

    def _sheet(
        self, fields: Iterable[str] | None, *, force: bool, accept_keys: bool, public_only: bool
    ) -> dict[str, Json]:
        names = None if fields is None else field_names(fields, "fields")
        sheet = self._table.narrowed(None, public_only).sheet
        return sheet | {"fields": names, "force": bool(force), "accept_keys": bool(accept_keys)}

    def _path(self, name: str, *rest: str) -> str:
        # These would lead to another route.
        if text(name, "name") in {"", ".", ".."}:
            raise ValueError(f"{name!r} is not a key")
        return route("records", self.record_type, name, *rest)

    async def _record(self, table: AsyncTable, record: str | api.KeyedRecord) -> api.KeyedRecord:
        if not isinstance(record, Mapping):
            return await self._find_for_edit(table, record)
        if table.public_only and "holders" in record:
            raise ValueError("the record is private, but public_only excludes it")
        # Whoever names holders does not mean to publish.
        if record["type"] != self.record_type or (table.holders and "holders" not in record):
            raise ValueError("the record is of another type, or has other holders")
        return record

    async def _find_for_edit(self, table: AsyncTable, name: str) -> api.KeyedRecord:
        """Return the record that a name means. Unlike a read, an edit does not guess that it is another's."""
        record: api.KeyedRecord = await table.read(self._path(name), {})

        is_named = record["name"] == name or record["owner"] == table.ledger.user.identity.organisation
        if table.is_mixed() and not is_named and "holders" not in record:
            record = await table.read(self._path(name), {}, await table.scope(True))

        return record

    async def _commit(self, edit: api.Edit, stated: dict[str, Json], endorsers: Sequence[User]) -> AsyncCommitted:
        submission = await self._table.ledger._sign_operation({"revise": [edit]}, stated, endorsers=endorsers)
        await submission.submit()
        return await submission.committed()

    async def _items(
        self,
        path: str,
        query: Mapping[str, Any],
        member: str,
        scope: Scope | None = None,
        *,
        partial: bool = False,
        on_gaps: GapHandler | None = None,
    ) -> AsyncIterator[Any]:
        after = None
        gaps = GapReport(partial, on_gaps)
        # A page may be empty and still have a next one.
        while True:
            page: dict[str, Any] = await self._table.read(path, {**query, **gaps.query, "after": after}, scope)
            gaps.add(page)
            for item in page[member]:
                yield item
            if (after := page["next"]) is None:
                break


async def _revisions(
    frames: AsyncIterator[api.RecordEvents],
    on_omitted: _OmittedHandler | None,
    decode: Callable[[Json], Awaitable[Json]],
) -> AsyncIterator[RevisionEvent]:
    async for frame in frames:
        if omitted := frame.get("omitted"):
            if on_omitted is None:
                raise LedgerError(f"the node omitted private revisions of block {frame['height']}: give on_omitted")
            on_omitted(omitted, frame["height"])
        for one in frame["revisions"]:
            content = await decode(one["content"])
            yield RevisionEvent(frame["height"], one["name"], one["revision"], one["cancelled"], content, one)
