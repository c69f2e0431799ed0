"""Waiting, HTTP and websockets for programs without asyncio. `_async/io.py` has the same for the others."""

from __future__ import annotations

import os
import queue
import socket
import ssl
import threading
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from inspect import isawaitable, iscoroutine
from typing import Any

import httpx
from websockets.client import ClientProtocol
from websockets.frames import Close, Frame, Opcode
from websockets.protocol import Event
from websockets.uri import parse_uri

from ..lists import in_lists
from ..model import MAX_FRAME_BYTES
from ..proxy import Proxy


_CHUNK = 256 << 10
# A node sends a frame or a ping at least every 20 s.
_SILENT = 60.0
_LEAST_WAIT = 0.1
# So many records are signed before the results of others are taken.
_AT_ONCE = 50

HttpClient = httpx.Client
Records = Iterable[Any]
Queue = queue.Queue
Lock = threading.Lock
Empty = queue.Empty
Scope = int


def begin[T](done: T) -> T:
    """Return what was done already."""
    return done


def scope() -> Scope:
    """Return what a connection that is opened now belongs to: the process."""
    return os.getpid()


def is_over(scope: Scope) -> bool:
    """Whether its connections can never be used again."""
    return scope != os.getpid()


def at_end(_close: Callable[[], None]) -> object:
    """Do nothing: connections end with their process."""
    return None


def sleep(seconds: float) -> None:
    """Wait."""
    time.sleep(seconds)


def aside[T](work: Callable[..., T], *given: Any) -> T:
    """Do it."""
    return work(*given)


def together(work: Callable[[], None], _count: int) -> None:
    """Do the work alone. It signs in the caller's thread, as some tokens demand."""
    work()


def finish(done: object) -> None:
    """Refuse what a caller's function returned, if it must be waited for."""
    if isawaitable(done):
        if iscoroutine(done):
            done.close()
        raise TypeError("this function must be done when it returns, and would have to be awaited: use AsyncLedger")


class WebSocket:
    """A websocket that is read only when somebody wants a frame. So it needs no thread, and nothing piles up."""

    def __init__(self, url: str, tls: ssl.SSLContext, proxy: Proxy | None, timeout: float) -> None:
        address = parse_uri(url)
        self._protocol = ClientProtocol(address, max_size=MAX_FRAME_BYTES)
        self._events: deque[Event] = deque()
        self._message = b""
        self._heard = time.monotonic()
        plain = proxy.tunnel(url, timeout) if proxy else socket.create_connection((address.host, address.port), timeout)
        with plain:
            self._socket = tls.wrap_socket(plain, server_hostname=address.host)
        self._protocol.send_request(self._protocol.connect())
        self._flush()
        self._next(time.monotonic() + timeout)
        if self._protocol.handshake_exc is not None:
            raise self._protocol.handshake_exc

    def recv(self, timeout: float) -> bytes:
        """Return the next message. Raise `TimeoutError` if none comes within this time: it may still come."""
        end = time.monotonic() + timeout
        while True:
            frame = self._next(end)
            assert isinstance(frame, Frame)  # noqa: S101 (only the first event is none)
            if frame.opcode is Opcode.CLOSE:
                raise ConnectionError(str(Close.parse(bytes(frame.data))))
            if frame.opcode in {Opcode.TEXT, Opcode.BINARY, Opcode.CONT}:
                self._message += frame.data
                if frame.fin:
                    message, self._message = self._message, b""
                    return message

    def shutdown(self) -> None:
        """End the connection, also while another thread reads."""
        with suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)

    def __del__(self) -> None:
        if hasattr(self, "_socket"):
            self._socket.close()

    def _next(self, end: float) -> Event:
        while not self._events:
            self._socket.settimeout(max(end - time.monotonic(), _LEAST_WAIT))
            try:
                data = self._socket.recv(_CHUNK)
            except TimeoutError as error:
                if time.monotonic() - self._heard > _SILENT:
                    raise ConnectionError("the node is silent") from error
                raise
            self._heard = time.monotonic()
            if data:
                self._protocol.receive_data(data)
            else:
                self._protocol.receive_eof()
            self._events.extend(self._protocol.events_received())
            if not self._events and (not data or self._protocol.parser_exc is not None):
                raise ConnectionError(str(self._protocol.parser_exc or "the connection was closed"))
            # Such as the answer to a ping.
            self._flush()
        return self._events.popleft()

    def _flush(self) -> None:
        self._socket.sendall(b"".join(self._protocol.data_to_send()))


connect = WebSocket


def receive(socket: WebSocket, timeout: float) -> bytes | None:
    """Return the next message, or `None` if none comes within this time."""
    try:
        return socket.recv(timeout)
    except TimeoutError:
        return None


def hang_up(socket: WebSocket) -> None:
    """End a websocket at once, whatever still comes."""
    socket.shutdown()


def take(queue: Queue[Any], timeout: float) -> Any:
    """Return what a queue has next, or `None` if nothing comes within this time."""
    try:
        return queue.get(timeout=timeout)
    except Empty:
        return None


class ResultIterator[T](Iterator[T]):
    """Work that yields its results."""


class Worker:
    """Something that goes on beside the rest, in a thread."""

    def __init__(self, work: Callable[[], None]) -> None:
        threading.Thread(target=work, daemon=True).start()

    def stop(self) -> None:
        """Do nothing: it ends when it finds that its work is over."""


def arriving(records: Records, _pause: float) -> Iterator[list[Any]]:
    """Yield records in lists as `in_lists` does. They are taken in the caller's thread, as some sources demand."""
    return in_lists(records, _AT_ONCE)
