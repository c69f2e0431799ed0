"""Does the same for many things, a few at a time."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from typing import Protocol

from ..errors import LedgerError, Unreachable
from ..refusals import TooManyRequests
from .io import together

# Limit: so many are worked on at once.
_AT_ONCE = 4

Progress = Callable[[int, int], object]
"""Gets how many are done, also those that have failed, and how many there are."""


class _Fallible(Protocol):
    error: LedgerError | None


async def each_of[Item: _Fallible](
    items: Sequence[Item], work: Callable[[Item], Awaitable[object]], on_progress: Progress = lambda _done, _total: None
) -> None:
    """Work on each item, and give it the `error` that this raises. The work may add items.

    One failure stops no other, unless the nodes have run out the user's patience: each of the rest would wait as long.
    """
    begun = done = 0
    obstacle: LedgerError | None = None

    async def worker() -> None:
        nonlocal begun, done, obstacle
        while begun < len(items):
            item = items[begun]
            begun += 1
            try:
                if obstacle:
                    raise LedgerError(f"it was not tried, after this: {obstacle}")
                await work(item)
            except LedgerError as error:
                item.error = error
                if isinstance(error, Unreachable | TooManyRequests):
                    obstacle = error
            done += 1
            on_progress(done, len(items))

    await together(worker, _AT_ONCE)
