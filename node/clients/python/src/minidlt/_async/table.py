"""The requests and transactions for one type with a key: its public records, or the private ones of some holders."""

from __future__ import annotations

import json
from collections.abc import AsyncIterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Protocol, cast

from .. import api
from ..draft import Draft
from ..errors import Failed, LedgerError, Refused
from ..operations import signed_form
from ..sheet import Change, Comparison, Row, parts_of
from ..user import User
from ..values import Json
from .connection import route
from .io import aside
from .node import Answer
from .submission import AsyncCommitted, AsyncSession, AsyncSubmission, SendingHook

_CONFLICT = 409


class AsyncSender(AsyncSession, Protocol):
    """What records need of a `Ledger`."""

    async def proposal_lifetime(self) -> float: ...

    async def send(self, what: Mapping[str, Any], *, endorsers: Sequence[User] = ()) -> AsyncSubmission: ...

    async def submit(self, record: Json, *, before_sending: SendingHook | None = None) -> AsyncSubmission: ...

    async def draft(self, record: Json, *, lifetime: float | None = None) -> Draft: ...

    async def propose(self, draft: Draft, *, replaces: str | None = None, reason: str = "") -> api.WholeProposal: ...

    async def _sign_public(
        self,
        operation: Mapping[str, Any],
        record: Json,
        lifetime: float | None = None,
        *,
        files: Sequence[Path] = (),
        endorsers: Sequence[User] = (),
    ) -> AsyncSubmission: ...

    async def _sign_held(
        self,
        terms: Mapping[str, Any],
        record: Json,
        lifetime: float | None = None,
        *,
        files: Sequence[Path] = (),
        endorsers: Sequence[User] = (),
    ) -> AsyncSubmission: ...

    def _frames(self, parameters: dict[str, str], start: int | None) -> AsyncIterator[Any]: ...


class AsyncTable:
    """One type with a key. `holders` are all those of private records, in order."""

    def __init__(self, ledger: AsyncSender, record_type: str, holders: list[str] | None) -> None:
        self.ledger = ledger
        self.record_type = record_type
        self.holders = holders
        # No other node may learn the keys and contents.
        self._only = holders and [ledger.user.identity.organisation]

    async def read(self, path: str, query: Mapping[str, Any]) -> Answer:  # type: ignore[type-var, unused-ignore]
        """Return an answer. Parameters that are `None` are left out."""
        query = {**query, "holders": self.holders and ",".join(self.holders)}
        params = {name: value for name, value in query.items() if value is not None}
        return await self.ledger.connection.json(path, only=self._only, params=params)

    def mark(self, record: api.KeyedRecord) -> None:
        """Give a private record its `holders`, so that it is never taken for a public one."""
        if self.holders:
            cast(dict[str, Any], record)["holders"] = self.holders

    async def compare(self, rows: Sequence[Row], **how: Json) -> list[Comparison]:
        """Ask what would become of rows."""
        path = route("record-types", self.record_type, "compare")
        how = {name: value for name, value in (how | {"holders": self.holders}).items() if value is not None}
        request: dict[str, Any] = {"method": "POST", "headers": {"content-type": "application/json"}}
        compared: list[Comparison] = []
        for part in parts_of(rows, lambda row: row.asked):
            # Large records end an answer early.
            while part:
                body = json.dumps({"rows": [row.asked for row in part], **how}).encode()
                answer: api.ComparedRows
                answer = await self.ledger.connection.json(path, only=self._only, content=body, **request)
                verdicts: list[api.ComparedRow] = answer["rows"]
                if not 0 < len(verdicts) <= len(part):
                    raise LedgerError("the node answered about other rows")
                for verdict in verdicts:
                    if current := verdict.get("current"):
                        self.mark(current)
                compared += zip(part, verdicts, strict=False)
                del part[: len(verdicts)]
        return compared

    async def start(
        self, changes: Sequence[Change], endorsers: Sequence[User], files: Sequence[Path] = ()
    ) -> AsyncSubmission:
        """Submit changes in one transaction. That of a private record holds only one."""
        submission = await self._sign(changes, endorsers, files)
        await submission.submit()
        return submission

    async def draft(
        self, changes: Sequence[Change], endorsers: Sequence[User], files: Sequence[Path], lifetime: float
    ) -> Draft:
        """Sign the same transaction, for a proposal."""
        submission = await self._sign(changes, endorsers, files, lifetime)
        return await aside(Draft._of_signed, submission.signed.item, self.ledger.user.genesis, files)

    async def _sign(
        self, changes: Sequence[Change], endorsers: Sequence[User], files: Sequence[Path], lifetime: float | None = None
    ) -> AsyncSubmission:
        if not self.holders:
            revise = {"revise": [change.edit for change in changes]}
            return await self.ledger._sign_public(
                signed_form(revise), revise, lifetime, files=files, endorsers=endorsers
            )
        [(_, verdict, edit)] = changes
        # Only nodes know the secret, and so the tag that stands for the key. They do not say what is to be done.
        told: Any = verdict.get("private") or {}
        what = "create" if "replaces" not in edit else "amend" if "content" in edit else "cancel"
        if what not in told.get("keyed", {}):
            raise LedgerError(f"the node has not told how to {what} the private record")
        keyed = {what: {"tag": told["keyed"][what]["tag"], "replaces": edit.get("replaces")}}
        terms = {"holders": self.holders, "type": self.record_type, "keyed": keyed, "needs": told.get("needs")}
        record = edit.get("content", edit.get("before"))
        return await self.ledger._sign_held(terms, record, lifetime, files=files, endorsers=endorsers)

    async def commit(self, edit: api.Edit, endorsers: Sequence[User]) -> AsyncCommitted:
        """Commit the edit of a record that was read."""
        if not self.holders:
            return await (await self.ledger.send({"revise": [edit]}, endorsers=endorsers)).committed()
        content = edit.get("content", edit["before"])
        row = Row(0, {"content": content, "revision": edit["replaces"], "owner": edit["owner"]})
        [(_, verdict)] = await self.compare([row], insist=True, cancel="content" not in edit)
        if (current := verdict.get("current")) and current["revision"] == edit["replaces"]:
            return await (await self.start([Change(row, verdict, edit)], endorsers)).committed()
        kind = {"unchanged": "no-change", "cancelled": "record-cancelled"}.get(verdict["status"], "stale-revision")
        refusal = verdict.get("refusal") or {"kind": kind, "detail": kind}
        problem = {"type": f"urn:minidlt:problem:{refusal['kind']}", "detail": refusal["detail"]}
        raise Refused.of(cast(api.Problem, {**problem, "title": "The edit is refused", "status": _CONFLICT}))

    async def make_secret(self) -> None:
        """Have the holders make the secret with which they hide the keys. It is the seed of this record."""
        terms = {"holders": self.holders, "type": self.record_type, "keyed": "secret"}
        try:
            submission = await self.ledger._sign_held(terms, {"secret": True})
            await submission.submit()
            await submission.committed()
        except LedgerError as error:
            # Somebody else was first.
            if not is_conflict(error):
                raise


def is_conflict(error: LedgerError) -> bool:
    """Whether the ledger was otherwise than a transaction expected."""
    return isinstance(error, Failed) or (isinstance(error, Refused) and error.status == _CONFLICT)
