"""One record type: its public records, or the private ones of some holders."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, cast

from .. import api
from ..user import User
from .node import Answer
from .submission import AsyncCommitted
from .tasks import AsyncSender, AsyncTask


class AsyncTable:
    """One record type. `holders` are all those of private records, in order."""

    def __init__(self, ledger: AsyncSender, record_type: str, holders: list[str] | None) -> None:
        self.ledger = ledger
        self.record_type = record_type
        self.holders = holders
        self.sheet: dict[str, Any] = {"type": record_type, "holders": holders}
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

    async def commit(self, edit: api.Edit, endorsers: Sequence[User]) -> AsyncCommitted:
        """Commit the edit of a record that was read."""
        task = AsyncTask(self.ledger, self.sheet, endorsers)
        submission = await task.sign(await task.run({"edit": {"edit": edit}}, []))
        await submission.submit()
        return await submission.committed()
