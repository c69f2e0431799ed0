"""The balances that records move."""

from __future__ import annotations

from collections.abc import AsyncIterator, Mapping, Sequence
from datetime import date, datetime
from decimal import Decimal
from typing import Any

from ..parameters import millis
from ..user import User
from ..values import Json, plain, with_decimals
from .connection import route
from .submission import AsyncCommitted
from .tasks import AsyncSender


class AsyncBook:
    """One book. Results are as in the API, but amounts are `Decimal`. A time is a `datetime`, or a `date` in UTC."""

    def __init__(self, ledger: AsyncSender, name: str) -> None:
        self._ledger = ledger
        self.name = name

    async def define(self, definition: Mapping[str, Json], *, endorsers: Sequence[User] = ()) -> AsyncCommitted:
        """Set the book, such as ``define({"decimals": 2, "issue": policy})``. Only `issue` can change later.

        With a `keeper`, it is private. Then a party's node has only its own accounts, and refuses to show others.
        """
        listed: Json = await self._ledger.connection.json(route("books"))
        revision = next((one["revision"] for one in listed["books"] if one["name"] == self.name), None)
        change = {"set_book": {"spend": "submitter", **definition, "name": self.name, "revision": revision}}
        return await (await self._ledger.send({"change": change}, endorsers=endorsers)).committed()

    def balances(
        self,
        account: str | None = None,
        asset: str | None = None,
        *,
        at: date | None = None,
        height: int | None = None,
        zero: bool = False,
        outstanding: bool = False,
    ) -> AsyncIterator[dict[str, Any]]:
        """Yield each `account` and `asset` with `balance`, `reserved` and `available`, all as of one moment.

        An organisation includes its sub-accounts, and a date means the end of that day. `zero` includes balances of
        zero. With `outstanding`, yield the amount outstanding of each asset.
        """
        query = {"account": account, "asset": asset, "at": at, "height": height}
        return self._items("balances", {**query, "zero": zero, "outstanding": outstanding})

    async def balance(
        self, account: str, asset: str, *, at: date | None = None, height: int | None = None
    ) -> dict[str, Any]:
        """Return the balance of one account, without its sub-accounts."""
        async for one in self.balances(account, asset, at=at, height=height):
            if one["account"] == account:
                return one
        return {"account": account, "asset": asset, **dict.fromkeys(("balance", "reserved", "available"), Decimal(0))}

    async def movements(
        self, account: str | None, asset: str, *, since: date | None = None, until: date | None = None
    ) -> dict[str, Any]:
        """Return the statement of an account, or with `None` of the amount outstanding. The period includes both ends.

        It has the `opening` and `closing` balances, and an iterator of the `movements`, the oldest first.
        """
        query = {"account": account, "asset": asset, "since": since, "until": until}
        page = await self._page("movements", query)
        summary = {name: value for name, value in page.items() if name != "next"}
        return summary | {"movements": self._items("movements", query, page)}

    async def _items(self, part: str, query: Mapping[str, Any], page: Any = None) -> AsyncIterator[Any]:
        page = page or await self._page(part, query)
        while page:
            for one in page[part]:
                yield one
            page = page["next"] and await self._page(part, {**query, "after": page["next"]})

    async def _page(self, part: str, query: Mapping[str, Any]) -> Any:
        params = {
            name: millis(value) if isinstance(value, datetime) else plain(value, name)
            for name, value in query.items()
            if value is not None
        }
        path, only = route("books", self.name, part), await self._ledger._privacy.nodes_for_book(self.name)
        return with_decimals(await self._ledger.connection.json(path, params=params, only=only))
