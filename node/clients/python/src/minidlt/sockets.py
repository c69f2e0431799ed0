"""A TLS socket that one thread can close while another uses it."""

from __future__ import annotations

import os
import socket
import ssl
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from errno import EBADF
from threading import RLock
from typing import Any


class TlsSocket(ssl.SSLSocket):
    """Keeps its descriptor until the last call has returned.

    OpenSSL knows only the descriptor's number. If that were free during a call, OpenSSL would read and overwrite
    whichever file the program opens next.
    """

    _lock: RLock
    _calls = 0
    _is_closing = False

    def __new__(cls, *arguments: Any, **keywords: Any) -> TlsSocket:
        """Make the lock here, because `wrap_socket` skips `__init__`."""
        created = super().__new__(cls, *arguments, **keywords)
        # A signal handler may close the socket in the thread that uses it.
        created._lock = RLock()
        return created

    def read(self, *arguments: Any, **keywords: Any) -> bytes:
        """Read, also for `recv`."""
        with self._call():
            return super().read(*arguments, **keywords)

    def send(self, *arguments: Any, **keywords: Any) -> int:
        """Send, also for `sendall`."""
        with self._call():
            return super().send(*arguments, **keywords)

    def close(self) -> None:
        """Close the connection. Calls that wait for it fail at once."""
        with self._lock:
            self._is_closing = True
            if self._calls == 0:
                super().close()
                return
            # That of `SSLSocket` would turn TLS off first.
            with suppress(OSError):
                socket.socket.shutdown(self, socket.SHUT_RDWR)

    @contextmanager
    def _call(self) -> Iterator[None]:
        try:
            with self._lock:
                self._calls += 1
                if self._is_closing:
                    raise OSError(EBADF, os.strerror(EBADF))
            yield
        finally:
            with self._lock:
                self._calls -= 1
                if self._is_closing:
                    self.close()
