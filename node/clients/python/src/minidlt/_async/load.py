"""Loads rows. The node judges them, so no journal is needed, and repeating is safe.

compare all ─ a fault? ─▶ BadRows
     ▲      └───────────▶ submit or propose in parts ─ conflicts? ─┐
     └──────────────────────────── the rows of those parts ◀───────┘
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from ..errors import BadRows, LedgerError
from ..order import batches_of
from ..refusals import OversizedTransaction, PayloadTooLarge
from ..sheet import Change, Comparison, LoadReport, Per, Row, change_of, cut_of, faults_of, overtaken
from ..user import User
from .proposals import check_replacement
from .submission import AsyncSubmission
from .table import AsyncTable, is_conflict

# Limit: rows are compared again after conflicts until so many rounds have settled none of them.
_IDLE_ROUNDS = 4
# Limit: most transactions with private records that are on their way. Public ones go in turn: they may name others.
_PRIVATE_AT_ONCE = 100

Part = list[Change]
"""The changes of one transaction."""


@dataclass
class AsyncLoad:
    """One load, with the options of `load`."""

    table: AsyncTable
    fields: list[str] | None
    insist: bool
    accept_keys: bool
    amend: bool
    propose: bool
    endorsers: Sequence[User]
    on_progress: Callable[[LoadReport], object]
    per: Per
    files: Sequence[Path]
    lifetime: float | None
    replaces: str | None
    """The proposal that is still to be replaced."""
    reason: str

    def __post_init__(self) -> None:
        self._report = LoadReport()
        self._sent: list[tuple[Part, AsyncSubmission]] = []
        # The rows of this round that have met a conflict, and the last of these.
        self._again: list[Row] = []
        self._conflict = LedgerError("the node does not have the holders' secret yet; load the rows again")

    async def run(self, rows: list[Row]) -> LoadReport:
        """Load the rows."""
        if self.files and len(rows) != 1:
            raise ValueError("attachments belong to a single record: give one row")
        idle = 0
        seen: dict[int, int] = {}
        while rows:
            compared = await self.table.compare(
                rows, fields=self.fields, insist=self.insist, accept_keys=self.accept_keys or None
            )
            faults = faults_of(compared, amend=self.amend, ask_people=self.propose or bool(self.endorsers))
            if faults := faults or overtaken(compared, seen):
                raise BadRows(faults, self.table.holders is not None)
            self._again = []
            await self._round(self._plan(compared))
            idle += len(self._again) == len(rows)
            if idle == _IDLE_ROUNDS:
                raise self._conflict
            rows = self._again
        return self._report

    def _plan(self, compared: list[Comparison]) -> list[Part]:
        """Count the rows that are passed over, and return the others. Rows that need different signatures are apart."""
        loaded = []
        for row, verdict in compared:
            if (status := verdict["status"]) in {"new", "changed"}:
                loaded.append(change_of(self.table.record_type, row, verdict, self.fields))
            else:
                setattr(self._report, status, getattr(self._report, status) + 1)
        parts: list[Part] = []
        for batch in batches_of(loaded):
            if self.table.holders:
                parts += [[change] for group in batch for change in group]
                continue
            per: Per = self.per if self._is_proposed(batch[0]) else "parties"
            cut = cut_of(batch, per, lambda group: [change.edit for change in group])
            parts += [[change for group in part for change in group] for part in cut]
        check_replacement(self.replaces, self.reason, sum(map(self._is_proposed, parts)))
        return parts

    def _is_proposed(self, part: Part) -> bool:
        return self.propose and bool(part[0].verdict.get("waits_for"))

    async def _round(self, parts: list[Part]) -> None:
        if self.table.holders and not all(change.verdict.get("private") for [change] in parts):
            self._again = [change.row for [change] in parts]
            await self.table.make_secret()
            return
        for part in parts:
            await self._send(part)
        await self._settle()

    async def _send(self, part: Part) -> None:
        # Without the rows that failed, a key could mean another organisation's record.
        if self._again and any(change.verdict.get("follows") for change in part):
            self._again += [change.row for change in part]
            return
        endorsers = self.endorsers if part[0].verdict.get("waits_for") else ()
        try:
            if self._is_proposed(part):
                await self._propose(part)
            else:
                self._sent.append((part, await self.table.start(part, endorsers, self.files)))
        except (OversizedTransaction, PayloadTooLarge):
            if len(part) == 1 or self.replaces is not None:
                raise
            await self._send(part[: len(part) // 2])
            await self._send(part[len(part) // 2 :])
        except LedgerError as error:
            self._put_off(part, error)
        if len(self._sent) >= (_PRIVATE_AT_ONCE if self.table.holders else 1):
            await self._settle()

    async def _propose(self, part: Part) -> None:
        lifetime = await self.table.ledger.proposal_lifetime() if self.lifetime is None else self.lifetime
        draft = await self.table.draft(part, self.endorsers, self.files, lifetime)
        await self.table.ledger.propose(draft, replaces=self.replaces, reason=self.reason)
        self.replaces, self.reason = None, ""
        self._report.proposals.append(draft.id)
        self._report.proposed += len(part)
        self.on_progress(self._report)

    async def _settle(self) -> None:
        """Wait for all that was sent."""
        sent, self._sent = self._sent, []
        for part, submission in sent:
            try:
                await submission.committed()
            except LedgerError as error:
                self._put_off(part, error)
                continue
            changed = sum("replaces" in change.edit for change in part)
            self._report.changed += changed
            self._report.new += len(part) - changed
            self._report.transactions.append(submission.id)
            self.on_progress(self._report)

    def _put_off(self, part: Part, error: LedgerError) -> None:
        """Leave rows for the next round if they have met a conflict. Raise any other error."""
        if not is_conflict(error):
            raise error
        self._conflict = error
        self._again += [change.row for change in part]
