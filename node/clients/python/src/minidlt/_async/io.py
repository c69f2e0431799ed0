"""Waiting, HTTP and websockets without threads. `_sync/io.py` has the same for programs without asyncio."""

from __future__ import annotations

import asyncio
import os
import ssl
from collections.abc import AsyncIterable, AsyncIterator, Awaitable, Callable, Coroutine, Generator, Iterable
from inspect import isawaitable
from typing import Any

import httpx
import websockets.asyncio.client

from ..lists import in_lists
from ..model import MAX_FRAME_BYTES
from ..proxy import Proxy

HttpClient = httpx.AsyncClient
WebSocket = websockets.asyncio.client.ClientConnection
Records = Iterable[Any] | AsyncIterable[Any]
Queue = asyncio.Queue
Lock = asyncio.Lock
Empty = asyncio.QueueEmpty
Scope = tuple[int, asyncio.AbstractEventLoop]

# So many records are signed before others have a turn.
_TURN = 50

begin = asyncio.ensure_future
"""Begin now what is awaited later."""


def scope() -> Scope:
    """Return what a connection that is opened now belongs to: the process and the event loop."""
    return os.getpid(), asyncio.get_running_loop()


def is_over(scope: Scope) -> bool:
    """Whether its connections can never be used again."""
    process, loop = scope
    return process != os.getpid() or loop.is_closed()


async def at_end(close: Callable[[], Awaitable[None]]) -> object:
    """Have this called in the event loop, when the loop ends or the result is dropped."""

    # A loop ends the generators that are left. A task would hold up programs that wait for all tasks.
    async def guard() -> AsyncIterator[None]:
        try:
            yield
        finally:
            await close()

    await anext(waiting := guard())
    return waiting


async def sleep(seconds: float) -> None:
    """Wait."""
    await asyncio.sleep(seconds)


async def aside[T](work: Callable[..., T], *given: Any) -> T:
    """Do something that takes long, while others have their turn."""
    return await asyncio.to_thread(work, *given)


async def together(work: Callable[[], Coroutine[Any, Any, None]], count: int) -> None:
    """Have so many do the same work side by side. If one raises an error, the others end."""
    tasks = [asyncio.create_task(work()) for _ in range(count)]
    try:
        await asyncio.gather(*tasks)
    finally:
        for task in tasks:
            task.cancel()


async def finish(done: object) -> None:
    """Wait for what a caller's function returned, if it must be waited for."""
    if isawaitable(done):
        await done


async def connect(url: str, tls: ssl.SSLContext, proxy: Proxy | None, timeout: float) -> WebSocket:
    """Open a websocket. What is not read yet waits at the node, but for one frame."""
    way: dict[str, Any] = {"proxy": None} if proxy is None else {"sock": await aside(proxy.tunnel, url, timeout)}
    return await websockets.asyncio.client.connect(
        url, ssl=tls, open_timeout=timeout, max_size=MAX_FRAME_BYTES, max_queue=1, compression=None, **way
    )


async def receive(socket: WebSocket, timeout: float) -> str | bytes | None:
    """Return the next message, or `None` if none comes within this time."""
    try:
        return await asyncio.wait_for(socket.recv(), timeout)
    except TimeoutError:
        return None


async def hang_up(socket: WebSocket) -> None:
    """End a websocket at once, whatever still comes."""
    socket.transport.abort()


async def take(queue: Queue[Any], timeout: float) -> Any:
    """Return what a queue has next, or `None` if nothing comes within this time."""
    try:
        return queue.get_nowait() if queue.qsize() else await asyncio.wait_for(queue.get(), timeout)
    except TimeoutError:
        return None


class ResultIterator[T](AsyncIterator[T]):
    """Work that yields its results. Awaiting it does all the work, and returns them as a list."""

    def __await__(self) -> Generator[Any, None, list[T]]:
        return self._all().__await__()

    async def _all(self) -> list[T]:
        return [one async for one in self]


class Worker:
    """Something that goes on beside the rest."""

    def __init__(self, work: Callable[[], Coroutine[Any, Any, None]]) -> None:
        self._task = asyncio.create_task(work())

    def stop(self) -> None:
        """End it."""
        self._task.cancel()


async def arriving(records: Records, pause: float) -> AsyncIterator[list[Any]]:
    """Yield records in lists as `in_lists` does, and an empty list after each pause without one."""
    if not isinstance(records, AsyncIterable):
        for at, arrived in enumerate(in_lists(records, _TURN)):
            if at % _TURN == 0 or len(arrived) > 1:
                await asyncio.sleep(0)
            yield arrived
        return
    source = aiter(records)
    coming = asyncio.ensure_future(anext(source))
    try:
        while True:
            done, _ = await asyncio.wait([coming], timeout=pause)
            if not done:
                yield []
                continue
            try:
                record = coming.result()
            except StopAsyncIteration:
                return
            yield [record]
            coming = asyncio.ensure_future(anext(source))
    finally:
        coming.cancel()
