"""The balances that records move."""

from __future__ import annotations

from collections.abc import AsyncIterator, Mapping, Sequence
from datetime import date, datetime
from decimal import Decimal
from typing import Any, Literal

from ..parameters import millis
from ..user import User
from ..values import Json, plain, with_decimals
from .connection import route
from .submission import AsyncCommitted
from .tasks import AsyncSender

Control = Literal["limit", "freeze"]


class AsyncBook:
    """One book. Results are as in the API, but amounts are `Decimal`. A time is a `datetime`, or a `date` in UTC."""

    def __init__(self, ledger: AsyncSender, name: str) -> None:
        self._ledger = ledger
        self.name = name

    async def define(self, definition: Mapping[str, Json], *, endorsers: Sequence[User] = ()) -> AsyncCommitted:
        """Set the book, such as ``define({"decimals": 2, "issue": policy})``.

        Only a new book can get an `authority`, or be `dated`. Later, only `issue` and `authority` can be replaced.
        With a `keeper`, it is private. Then a party's node has only its own accounts, and refuses to show others.
        """
        listed: Json = await self._ledger.connection.json(route("books"))
        revision = next((one["revision"] for one in listed["books"] if one["name"] == self.name), None)
        book = {"spend": "submitter", **definition, "name": self.name, "revision": revision}
        # A listed book has it, but only a closing sets it.
        book.pop("closed_through", None)
        return await self._change({"set_book": book}, endorsers)

    async def close(self, through: date | str, *, endorsers: Sequence[User] = ()) -> AsyncCommitted:
        """As the authority of a dated book, make its balances final through a past day. This cannot be undone."""
        return await self._change({"close_book": {"name": self.name, "through": through}}, endorsers)

    def balances(
        self,
        account: str | None = None,
        asset: str | None = None,
        *,
        at: date | None = None,
        height: int | None = None,
        zero: bool = False,
        outstanding: bool = False,
        value_date: date | str | None = None,
    ) -> AsyncIterator[dict[str, Any]]:
        """Yield each `account` and `asset` with `balance`, `reserved` and `available`, all as of one moment.

        An organisation includes its sub-accounts, and a date means the end of that day. `zero` includes balances of
        zero. With `outstanding`, yield the amount outstanding of each asset.

        An account may also be `frozen`, and have a credit `limit`, which `available` includes. With `value_date`,
        only movements dated up to that day count, and no reservations, limits or freezes.
        """
        query = {"account": account, "asset": asset, "at": at, "height": height, "value_date": value_date}
        return self._items("balances", {**query, "zero": zero, "outstanding": outstanding})

    async def balance(
        self,
        account: str,
        asset: str,
        *,
        at: date | None = None,
        height: int | None = None,
        value_date: date | str | None = None,
    ) -> dict[str, Any]:
        """Return the balance of one account, without its sub-accounts."""
        async for one in self.balances(account, asset, at=at, height=height, value_date=value_date):
            if one["account"] == account:
                return one
        return {"account": account, "asset": asset, **dict.fromkeys(("balance", "reserved", "available"), Decimal(0))}

    async def movements(
        self,
        account: str | None,
        asset: str = "",
        *,
        since: date | None = None,
        until: date | None = None,
        value_date: date | str | None = None,
        control: Control | None = None,
    ) -> dict[str, Any]:
        """Return the statement of an account, or with `None` of the amount outstanding. The period includes both ends.

        It has the `opening` and `closing` balances, and an iterator of the `movements`, the oldest first.

        With `value_date`, `since` is a value date, too, and `final` tells whether the day is closed. With `control`,
        it is the history of the credit limit or of the number of freezes. Only a freeze needs no `asset`.
        """
        query = {"account": account, "asset": asset, "since": since, "until": until}
        query |= {"value_date": value_date, "control": control}
        page = await self._page("movements", query)
        # For a very busy account, a node needs several requests to sum the balances.
        while page.get("summing"):
            page = await self._page("movements", {**query, "after": page["next"]})
        summary = {name: value for name, value in page.items() if name != "next"}
        return summary | {"movements": self._items("movements", query, page)}

    async def _change(self, change: Json, endorsers: Sequence[User]) -> AsyncCommitted:
        return await (await self._ledger.send({"change": change}, endorsers=endorsers)).committed()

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
