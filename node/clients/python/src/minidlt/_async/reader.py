"""Transactions as nodes tell them, with the private records that the user may see.

Only nodes of the user's own organisation show these. Others leave the contents out, and cannot search them.
"""

from __future__ import annotations

import time
from collections.abc import AsyncIterator, Collection, Mapping, Sequence
from contextlib import suppress
from typing import Any, cast

from .. import api
from ..errors import LedgerError, Unreachable
from ..gaps import GapReport
from ..refusals import NotFound
from ..rows import lacks_content, private_ids_of, private_records_in, private_views_of
from ..verifier import ask as ask_core
from .connection import AsyncConnection, route
from .io import aside, sleep
from .node import AsyncNode

Outcome = api.Committed | api.Pending | api.Dumped | api.Rejected
Query = Sequence[tuple[str, Any]]

_PATH = "/v1/transactions"
_PAUSE = 0.2
_PRIVATE_MEMBERS = "content", "attachments", "key", "owner", "private"


class AsyncReader:
    """Reads transactions for a member of an organisation."""

    def __init__(self, connection: AsyncConnection, own: str) -> None:
        self._connection = connection
        self._own = own
        # The records that others have shared with the organisation, and the first block in which there may be more.
        self._shared: set[str] = set()
        self._next_shares = 0
        self._lost_one = False

    async def transaction(self, ident: str) -> Outcome:
        """Return what became of a transaction."""
        found: Outcome
        found, source, _ = await self._ask(route("transactions", ident))
        if found["status"] == "committed":
            await self.complete([found["transaction"]], source)
        elif found["status"] == "pending" and "transaction" in found and source != self._own:
            _drop_contents([found["transaction"]])
        return found

    async def search(self, query: Query, gaps: GapReport) -> AsyncIterator[api.FoundTransaction]:
        """Yield the transactions that are asked for."""
        async for page, source in self._pages([*query, *gaps.query.items()]):
            gaps.add(page)
            transactions = [one["transaction"] for one in page["transactions"]]
            if source != self._own and gaps.query:
                _drop_contents(transactions)
            elif source != self._own:
                await self.complete(transactions, source)
            for one in page["transactions"]:
                yield one

    async def complete(
        self, transactions: Sequence[api.Transaction], source: str, *, committed: float | None = None
    ) -> None:
        """Add the private records that were left out of transactions, although the user may see them.

        `source` is the organisation whose node told of the transactions. Raise `Unreachable` if no own node shows the
        records in time. With the time at which they were `committed`, go on without lost ones: their content is null.
        Those that are written off are never waited for.
        """
        private = [one for one in transactions if private_records_in(one["operation"])]
        if source == self._own:
            # Null is what this node cannot show now. What is missing is not for this user, or was destroyed.
            missing = [one for one in private if lacks_content(one)]
        else:
            _drop_contents(transactions)
            missing = await self._held(private)
        for one in missing:
            shown = await self._from_own_node(one["id"], committed)
            cast(dict[str, Any], one).update({name: part for name, part in shown.items() if name in _PRIVATE_MEMBERS})

    async def _from_own_node(self, ident: str, committed: float | None) -> api.Transaction:
        """Return a transaction with its private records. The content of a lost one is null."""
        incomplete: api.Transaction | None = None

        async def ask(node: AsyncNode) -> api.Transaction:
            nonlocal incomplete
            try:
                found: Outcome | None = await node.json("GET", f"{_PATH}/{ident}")
            except NotFound:
                found = None
            if not found or found.get("status") != "committed":
                raise Unreachable("it does not have this block yet")
            transaction = cast(api.Committed, found)["transaction"]
            if lacks_content(transaction) and not await _is_written_off(node, transaction):
                incomplete = transaction
                raise Unreachable(
                    "it is still getting the record; if no holder has it, "
                    "read on with blocks(without_lost=True), or have it purged"
                )
            return transaction

        def is_lost() -> bool:
            # Old records are waited for in vain only once. One of a new block may still be on its way.
            is_old = committed is not None and time.time() > committed + self._connection.patience
            return incomplete is not None and is_old and self._lost_one

        try:
            return await self._connection.first(ask, only=[self._own], is_enough=is_lost)
        except Unreachable as error:
            if incomplete is not None and committed is not None:
                self._lost_one = True
                return incomplete
            why = f"only nodes of {self._own} can show the private record of transaction {ident}: {error}"
            raise Unreachable(why) from error

    async def _held(self, private: Sequence[api.Transaction]) -> list[api.Transaction]:
        """Return those of these private records that the organisation holds."""
        given = zip(private, await self._entitlements(private), strict=True)
        held = {transaction["id"] for transaction, entitlement in given if entitlement["receives"]}
        if len(held) < len(private):
            await self._read_shares()
        held |= {one["id"] for one in private if self._shared.intersection(private_ids_of(one["id"], one["operation"]))}
        return [one for one in private if one["id"] in held]

    async def _entitlements(self, transactions: Sequence[Mapping[str, Any]]) -> list[dict[str, Any]]:
        """Return what the ledger's inventory gives to the organisation by each transaction."""
        question = {"inventory": {"organisation": self._own, "transactions": transactions}}
        return await aside(ask_core, question, LedgerError) if transactions else []

    async def _read_shares(self) -> None:
        following = self._next_shares
        async for page, _ in self._pages([("operation", "custody.share"), ("from", following), ("limit", 100)]):
            shares = [{**found["transaction"], "result": found["result"]} for found in page["transactions"]]
            self._shared.update(given["shared"] for given in await self._entitlements(shares) if given["shared"])
            following = page["to"] + 1
        self._next_shares = following

    async def _pages(self, query: Query) -> AsyncIterator[tuple[api.FoundTransactions, str]]:
        """Yield what is found, page by page, each with the organisation whose node gave it."""
        after: str | None = None
        reached = 0
        while True:
            page, source = await self._page([*query, *([("after", after)] if after else [])], reached)
            yield page, source
            # A page may be empty and still have a next one.
            after, reached = page["next"], page["to"]
            if after is None:
                return

    async def _page(self, query: Query, reached: int) -> tuple[api.FoundTransactions, str]:
        """Ask until a node has searched all blocks, unless the query is partial.

        The page before covers the blocks up to `reached`: if its node fails, another one may have fewer.
        """
        end = time.monotonic() + self._connection.patience
        page: api.FoundTransactions
        while True:
            page, source, node = await self._ask(_PATH, params=query)
            if source != self._own and "gaps" in page and page["gaps"]["hidden"]:
                with suppress(LedgerError):
                    page, source, node = await self._ask(_PATH, only=[self._own], params=query)

            is_whole = not page["partial"] and (page["to"] >= reached or ("order", "desc") in query)
            if is_whole or ("partial", "true") in query:
                return page, source
            if time.monotonic() > end:
                why = f"the node knows only the blocks up to {page['to']}"
                raise LedgerError(f"the answer would be incomplete: {why}")

            # Another node may have the blocks that this one lacks.
            self._connection.leave(node)
            await sleep(_PAUSE)

    async def _ask[Answer](
        self, path: str, *, only: Collection[str] | None = None, params: Any = None
    ) -> tuple[Answer, str, AsyncNode]:
        """Return an answer, the organisation whose node gave it, and the node."""

        async def ask(node: AsyncNode) -> tuple[Answer, str, AsyncNode]:
            return await node.json("GET", path, params=params), await node.owner(), node

        return await self._connection.first(ask, only=only)


async def _is_written_off(node: AsyncNode, transaction: api.Transaction) -> bool:
    """Whether the node has written off all records that it left out of a transaction."""
    views = private_views_of(transaction)
    left = sum(view.get("content", view) is None for view in views)
    start = 0
    page: dict[str, Any]
    while left > 0 and start < len(views):
        page = await node.json("GET", f"{_PATH}/{transaction['id']}/contents", params={"from": start})
        left -= page.get("gaps", {}).get("written_off", 0)
        start = max(page.get("next") or len(views), start + 1)
    return left <= 0


def _drop_contents(transactions: Sequence[api.Transaction]) -> None:
    """Forget what a node of another organisation says about private records: it may have made it up."""
    for one in transactions:
        for name in _PRIVATE_MEMBERS:
            cast(dict[str, Any], one).pop(name, None)
        if "batch" in one["operation"]:
            one["private"] = [{"private_id": ident} for ident in private_ids_of(one["id"], one["operation"])]
