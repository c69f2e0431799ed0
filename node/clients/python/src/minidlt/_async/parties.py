"""Sorts records by whose signatures they need, and proposes them so that nobody waits for another's rows."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from typing import Any

from .. import api
from ..draft import Draft
from ..errors import BadRows, RowFault
from ..lists import check_records
from ..model import Parties, RowsResult
from ..refusals import NotFound, OversizedTransaction, PayloadTooLarge
from ..sheet import Comparison, Per, Row, by_parties, cut_of
from ..values import Json, plain
from .batch import Progress, each_of
from .connection import route
from .io import aside
from .proposals import check_replacement
from .submission import AsyncSubmission
from .table import AsyncTable


async def parties_of(table: AsyncTable, records: Iterable[Json]) -> list[Parties]:
    """Group records by the signatures that they need."""
    return _grouped(await _compare(table, records))


@dataclass
class AsyncProposer:
    """One call of `propose_all`, with its options."""

    table: AsyncTable
    per: Per
    keep_for: timedelta | None
    lifetime: float
    replaces: str | None
    reason: str

    def __post_init__(self) -> None:
        self._how: dict[str, Any] = {"record_type": self.table.record_type, "private_to": self.table.holders}
        self._how["keep_for"] = self.keep_for
        self._contents: list[Json] = []
        self._parts: list[RowsResult] = []
        self._submitted: dict[str | None, AsyncSubmission] = {}

    async def run(self, records: Iterable[Json], on_progress: Progress) -> list[RowsResult]:
        """Propose or submit the records."""
        if self.keep_for is not None and not self.table.holders:
            raise ValueError("only private records have a term: give private_to")
        compared = await _compare(self.table, records)
        if any(verdict["name"] is not None for _, verdict in compared):
            raise ValueError(f"type {self.table.record_type} has a key: use records(type).load(rows, propose=True)")
        self._contents = [row.asked["content"] for row, _ in compared]
        for rows, waits_for in _grouped(compared):
            per = "row" if self.table.holders or not waits_for else self.per
            self._parts += [RowsResult(part, waits_for) for part in cut_of(rows, per, self._contents.__getitem__)]
        check_replacement(self.replaces, self.reason, sum(bool(part.waits_for) for part in self._parts))
        await each_of(self._parts, self._send, on_progress)
        # Only now, so that they share blocks.
        submitted = [part for part in self._parts if part.id in self._submitted and not part.error]
        await each_of(submitted, lambda part: self._submitted[part.id].committed())
        return sorted(self._parts, key=lambda part: part.rows)

    async def _send(self, part: RowsResult) -> None:
        ledger, contents = self.table.ledger, [self._contents[at] for at in part.rows]
        if not part.waits_for:
            await ledger.submit(contents[0], before_sending=lambda signed: self._keep(part, *signed), **self._how)
            return
        if len(contents) == 1:
            draft = await ledger.draft(contents[0], lifetime=self.lifetime, **self._how)
        else:
            operation = {"record": {"type": self.table.record_type, "contents": contents}}
            draft = await aside(partial(Draft.sign, lifetime=self.lifetime), ledger.user, operation)
        part.id = draft.id
        try:
            await ledger.propose(draft, replaces=self.replaces, reason=self.reason)
        except (OversizedTransaction, PayloadTooLarge):
            if len(contents) == 1 or self.replaces is not None:
                raise
            self._parts.append(RowsResult(part.rows[len(contents) // 2 :], part.waits_for))
            del part.rows[len(contents) // 2 :]
            await self._send(part)

    def _keep(self, part: RowsResult, submission: AsyncSubmission) -> None:
        part.id = submission.id
        self._submitted[part.id] = submission


async def _compare(table: AsyncTable, records: Iterable[Json]) -> list[Comparison]:
    """Ask the node. Raise `BadRows` if it refuses a record."""
    check_records(records, "records")
    rows = [Row(at, {"content": plain(one, f"rows[{at}]")}) for at, one in enumerate(records)]
    try:
        compared = await table.compare(rows)
    except NotFound:
        listed: api.RecordTypes = await table.ledger.connection.json(route("record-types"))
        if not any(one["name"] == table.record_type for one in listed["record_types"]):
            raise
        # An earlier node lacks this route. It refuses what needs others, and says why.
        return [(row, {"status": "new", "name": None, "waits_for": ""}) for row in rows]
    faults = [
        RowFault(row.at, verdict["name"], refusal["kind"], refusal["detail"], verdict.get("changes", []))
        for row, verdict in compared
        if (refusal := verdict.get("refusal"))
    ]
    if faults:
        raise BadRows(faults, table.holders is not None)
    return compared


def _grouped(compared: list[Comparison]) -> list[Parties]:
    return [Parties([row.at for row, _ in group], group[0][1].get("waits_for", "")) for group in by_parties(compared)]
