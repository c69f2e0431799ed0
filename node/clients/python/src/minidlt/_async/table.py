"""The requests for one record type."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from ..errors import LedgerError
from ..refusals import AmbiguousKey, NotFound, NotReady
from .node import AsyncNode
from .tasks import AsyncSender


class Scope(NamedTuple):
    """The parameters that select public or private records, and whose nodes may get the query."""

    query: Mapping[str, Any]
    only: list[str] | None = None
    retries: bool = True


class _NoAnswer(Exception):
    """The nodes of the user's organisation show no such record, or cannot be asked."""


class AsyncTable:
    """One record type. `holders` select private records, and are in order."""

    def __init__(
        self, ledger: AsyncSender, record_type: str, holders: list[str] | None, *, public_only: bool = False
    ) -> None:
        if public_only and holders is not None:
            raise ValueError("give either private_to or public_only")
        self.ledger = ledger
        self.record_type = record_type
        self.holders = holders
        self.sheet: dict[str, Any] = {"type": record_type, "holders": holders}
        self.public_only = public_only
        if public_only:
            self.sheet["private_matches"] = "ignore"

    def narrowed(self, private_to: Sequence[str] | None, public_only: bool) -> AsyncTable:
        """Return the table for one call, which may name holders or exclude private records."""
        holders = self.holders if private_to is None else self.ledger._holders(private_to)
        if self.holders is not None and holders != self.holders:
            raise ValueError("these records already have other holders: give private_to only once")
        return AsyncTable(self.ledger, self.record_type, holders, public_only=self.public_only or public_only)

    def wanted(self, private: bool | None) -> bool | None:
        """Return whether a query includes private records, or `None` if the type decides."""
        if self.public_only and private:
            raise ValueError("private records were asked for, but public_only excludes them")
        return False if self.public_only else private

    async def is_private(self, wanted: bool | None) -> bool:
        """Whether a query may involve private records. Only the organisation's nodes may then see it."""
        if self.holders or wanted is not None:
            return bool(self.holders or wanted)
        return await self.ledger._privacy.has_any([self.record_type])

    async def scope(self, wanted: bool | None) -> Scope:
        """Return the scope of a query. `wanted` says whether to include private records."""
        wanted = self.wanted(wanted)
        query: dict[str, Any] = {"holders": ",".join(self.holders)} if self.holders else {"private": wanted}
        return Scope(query, [self.ledger.user.identity.organisation] if await self.is_private(wanted) else None)

    async def find[T](self, ask: Callable[[Scope], Awaitable[T]], wanted: bool | None = None) -> T:
        """Ask about one record. Any node shows a public one, and only the organisation's nodes a private one."""
        if self.public_only:
            return await ask(await self.scope(wanted))
        own = await self.scope(True)
        if await self.is_private(wanted):
            return await ask(own)

        # A bare key means the organisation's own private record before the public one of another.
        if self.is_mixed():
            with suppress(_NoAnswer):
                return await _ask_own(ask, own)
            return await ask(Scope({}))

        try:
            return await ask(Scope({}))
        except NotFound as missing:
            try:
                return await _ask_own(ask, own)
            except _NoAnswer:
                raise missing from None

    def is_mixed(self) -> bool:
        """After a read, whether a key may mean a public or a private record."""
        return self.holders is None and not self.public_only and self.ledger._privacy.is_mixed(self.record_type)

    async def ask[T](self, scope: Scope, query: Mapping[str, Any], ask: Callable[[AsyncNode, Any], Awaitable[T]]) -> T:
        """Ask the nodes of a scope. `ask` gets the parameters, without those that are `None`."""
        params = {name: value for name, value in {**query, **scope.query}.items() if value is not None}
        first = self.ledger.connection.first
        return await first(lambda node: ask(node, params), only=scope.only, is_enough=lambda: not scope.retries)

    async def read(self, path: str, query: Mapping[str, Any], scope: Scope | None = None) -> Any:
        """Return an answer. Without a scope, it is about one record."""

        async def get(node: AsyncNode, params: Any) -> Any:
            return await node.json("GET", path, params=params)

        if scope is None:
            return await self.find(lambda one: self.ask(one, query, get))
        return await self.ask(scope, query, get)


async def _ask_own[T](ask: Callable[[Scope], Awaitable[T]], own: Scope) -> T:
    """Ask without waiting for a node that is down. Users of a public type need none of their own organisation."""
    try:
        return await ask(own._replace(retries=False))
    except NotReady:
        return await ask(own)
    except AmbiguousKey:
        raise
    except LedgerError as error:
        raise _NoAnswer from error
