"""Requests to the user's nodes: repeated if they are lost, and sent to another node if one fails."""

from __future__ import annotations

import time
from collections.abc import Awaitable, Callable, Collection
from typing import Any
from urllib.parse import quote

import httpx

from ..errors import LedgerError, ProxyRefused, Refused, Unreachable
from ..user import User
from .io import sleep
from .node import AsyncNode

_PAUSE = 0.25
_LONGEST_PAUSE = 5.0


class AsyncConnection:
    """The connections with the nodes of one user."""

    def __init__(self, user: User, patience: float, partial: bool = False) -> None:
        if not user.nodes:
            raise ValueError("the user has no nodes")
        self.patience = patience
        self.partial = partial
        self._nodes = [AsyncNode(url, user, patience, partial) for url in user.nodes]

    @property
    def nodes(self) -> list[AsyncNode]:
        """All nodes, in the order in which they are asked."""
        return list(self._nodes)

    def leave(self, node: AsyncNode) -> None:
        """Ask this node last from now on."""
        self._nodes = sorted(self._nodes, key=lambda one: one is node)

    async def close(self) -> None:
        """Close all connections. What still waits ends with an error."""
        for node in self._nodes:
            await node.close()

    async def json[Answer](  # type: ignore[type-var, unused-ignore]
        self, path: str, *, method: str = "GET", only: Collection[str] | None = None, **request: Any
    ) -> Answer:
        """Return the answer to a request as JSON."""
        return await self.first(lambda node: node.json(method, path, **request), only=only)

    async def send(
        self, method: str, path: str, *, only: Collection[str] | None = None, **request: Any
    ) -> httpx.Response:
        """Send a request until a node answers it. All requests of this package may be repeated."""
        return await self.first(lambda node: node.ask(method, path, **request), only=only)

    async def send_preferring(self, owner: str, method: str, path: str, **request: Any) -> httpx.Response:
        """Ask the nodes of this organisation, and others only if none of those can be reached."""
        try:
            return await self.first(
                lambda node: node.ask(method, path, **request), only=[owner], is_enough=lambda: True
            )
        except Refused as refusal:
            if not refusal.may_be_this_nodes:
                raise
            is_busy = refusal.is_transient
        except LedgerError:
            is_busy = False
        return await self.send(method, path, only=[owner] if is_busy else None, **request)

    async def first[T](
        self,
        ask: Callable[[AsyncNode], Awaitable[T]],
        *,
        only: Collection[str] | None = None,
        timeout: float | None = None,
        is_enough: Callable[[], bool] = lambda: False,
    ) -> T:
        """Ask one node after the other, and all again after a pause, until one answers.

        With `only`, nodes of other organisations are not asked. When all have failed, none is asked again if it
        `is_enough`.
        """
        began = time.monotonic()
        end = began + (self.patience if timeout is None else min(timeout, self.patience))
        pause = _PAUSE
        while True:
            failures: dict[str, LedgerError] = {}
            # The first node to refuse keeps its place if no other may be asked: it may have been busy for a moment.
            to_leave: AsyncNode | None = None
            for node in self.nodes:
                # Without a time limit each is asked at least once: the first may have failed during a long upload.
                if failures and timeout is not None and time.monotonic() > began + timeout:
                    break
                try:
                    if only is not None and not await node.is_of(only):
                        continue
                    if to_leave:
                        self.leave(to_leave)
                    to_leave = None
                    return await ask(node)
                except LedgerError as error:
                    if not error.may_be_this_nodes:
                        raise
                    # Only a sibling can have the private records that a node lacks.
                    if only is None and error.gaps is not None and not error.gaps["hidden"]:
                        only = [await node.owner()]
                        failures.clear()
                    if isinstance(error, Refused) and not failures:
                        to_leave = node
                    else:
                        self.leave(node)
                    failures[node.url] = error
            if not failures:
                owners = " or ".join(only or ())
                raise LedgerError(f"only nodes of {owners} may answer this, and the user has none of them: add one")
            wait = min(getattr(error, "retry_after", None) or pause for error in failures.values())
            # What every node refuses for good will be refused later, too.
            hope = any(error.is_transient for error in failures.values())
            if not hope or is_enough() or time.monotonic() + wait > end:
                raise _summary(failures)
            await sleep(wait)
            pause = min(2 * pause, _LONGEST_PAUSE)


def route(*parts: str) -> str:
    """Write a path in which each value is one part, whatever characters it has."""
    return "/v1/" + "/".join(quote(part, safe="") for part in parts)


def _summary(failures: dict[str, LedgerError]) -> LedgerError:
    if all(isinstance(error, ProxyRefused) for error in failures.values()):
        return next(iter(failures.values()))
    if not any(isinstance(error, Unreachable) for error in failures.values()):
        return min(failures.values(), key=lambda error: not error.is_transient)
    urls: dict[str, list[str]] = {}
    for url, error in failures.items():
        urls.setdefault(str(error), []).append(url)
    return Unreachable("no node answered: " + "; ".join(f"{', '.join(of)}: {why}" for why, of in urls.items()))
