"""The open connections with a node."""

from __future__ import annotations

import ssl
from weakref import WeakSet

import httpx

from ..proxy import Proxy
from .io import HttpClient, WebSocket, hang_up


class AsyncPool:
    """The connections that one process has with a node, in one event loop. Others cannot use them."""

    def __init__(self, url: str, proxy: Proxy | None) -> None:
        self.sockets: WeakSet[WebSocket] = WeakSet()
        self._url = url
        self._proxy = None if proxy is None else httpx.Proxy(f"http://{proxy.address}", headers=proxy.headers)
        # Requests that are under way go on with the certificate before.
        self._clients: dict[ssl.SSLContext, HttpClient] = {}

    def client(self, tls: ssl.SSLContext) -> HttpClient:
        """Return the client whose connections have this context."""
        return self._clients.get(tls) or self._clients.setdefault(
            tls, HttpClient(base_url=self._url, verify=tls, proxy=self._proxy, trust_env=False)
        )

    def after_failed_handshake(self, tls: ssl.SSLContext) -> None:
        """Begin with a new client: httpx keeps a tunnel in which TLS failed for ever, and has room for only 100."""
        if self._proxy is not None:
            self._clients.pop(tls, None)

    async def close(self) -> None:
        """Close all, also those in use."""
        for socket in list(self.sockets):
            await hang_up(socket)
        while self._clients:
            await self._clients.popitem()[1].aclose()
