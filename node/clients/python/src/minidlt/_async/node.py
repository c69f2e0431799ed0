"""One node of the network, and the connections with it."""

from __future__ import annotations

import json
import logging
import ssl
from collections.abc import AsyncIterator, Callable, Collection, Mapping
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, cast
from urllib.parse import quote

import httpx
from websockets.exceptions import InvalidStatus, WebSocketException

from .. import api
from ..errors import LedgerError, Refused, Unanswered, Unreachable, Untrusted
from ..proxy import Proxy
from ..user import User
from .io import Scope, WebSocket, aside, at_end, connect, is_over, scope, sleep
from .pool import AsyncPool

BROKEN = (OSError, WebSocketException)

_CONNECT = 5.0
_PROXY_PAUSE = 0.02
# A node waits for a commit for 20 s at most before it answers.
_ANSWER = 35.0
# A sound node may need so long, however little patience the user has: it collects endorsements for up to 5 s. After its
# start it first finds out, for up to 2 s, whether it is behind.
_LEAST = 8.0
_TRANSFER = 3600.0
_CHUNK = 256 << 10
# OpenSSL's codes for a certificate whose issuer it does not find.
_NO_ISSUER = {2, 20, 21}
_NOT_SENT = (httpx.ConnectError, httpx.ConnectTimeout, httpx.PoolTimeout, httpx.ProxyError)


class _UnprovenError(ssl.SSLCertVerificationError):
    """A node shows a certificate from a CA for which it has not been asked for a proof yet."""


class AsyncNode:
    """A node, known by its address."""

    def __init__(self, url: str, user: User, patience: float, partial: bool = False) -> None:
        self.url = url
        self._partial = partial
        self._was_stale = False
        self._user = user
        self._patience = max(_LEAST, patience)
        self._owner: str | None = None
        self._known: tuple[bytes, ...] = ()
        # The CAs of its certificates of which only a file says that they are the owner's, and those that it has proven.
        self._doubted: set[str] = set()
        self._proven: set[str] = set()
        # Whether it was chosen for whose it is. From then on, no connection under a doubted CA is used.
        self._is_chosen = False
        self._proxy = Proxy.of(url)
        # Each with what closes it when its event loop ends.
        self._pools: dict[Scope, tuple[AsyncPool, object]] = {}
        self._closed = False
        self._read_certificate()

    async def ask(
        self,
        method: str,
        path: str,
        *,
        params: Any = None,
        content: bytes | Path | None = None,
        headers: Mapping[str, str] | None = None,
        timeout: float | None = None,
        take: Callable[[bytes], None] | None = None,
    ) -> httpx.Response:
        """Ask once. Raise `Unreachable` if no answer comes, and `Refused` if the answer is a refusal.

        Without a timeout, the node has as long as the user has patience, and for files an hour. With `take`, it has so
        long for each piece of the answer, which `take` gets in place of the caller.
        """
        await self._require_proof()
        if self._partial:
            params = httpx.QueryParams(params or httpx.URL(path).params).set("partial", "true")
        body = _chunks(content) if isinstance(content, Path) else content
        # A node may have to send or take other files first.
        usual, most = (_TRANSFER, _TRANSFER) if "/attachments/" in path else (self._patience, _ANSWER)
        timeout = min(usual if timeout is None else timeout, most)
        limits = httpx.Timeout(timeout, connect=min(timeout, _CONNECT))
        pool, tls = await self._pool(), self._tls
        client = pool.client(tls)
        try:
            request = client.stream(method, path, params=params, content=body, headers=headers, timeout=limits)
            async with request as answer:
                if take and answer.is_success:
                    async for piece in answer.aiter_bytes(_CHUNK):
                        await aside(take, piece)
                else:
                    await answer.aread()
        except (httpx.RequestError, ssl.SSLError) as error:
            if isinstance(error, httpx.ConnectError | httpx.ConnectTimeout | ssl.SSLError):
                pool.after_failed_handshake(tls)
            raise self._lost(error, Unreachable if isinstance(error, _NOT_SENT) else Unanswered) from error
        if (reason := answer.headers.get("minidlt-stale")) and not self._was_stale:
            self._was_stale = True
            logging.getLogger("minidlt").warning("%s: %s", self.url, reason)
        if answer.is_success:
            return answer
        raise _refusal(answer.status_code, answer.content, answer.headers.get("retry-after"))

    async def json[Answer](self, method: str, path: str, **request: Any) -> Answer:  # type: ignore[type-var, unused-ignore]
        """Ask once, and return the JSON. An answer that makes no sense counts as none.

        The caller declares its type of `api`, so that none can look into an answer without one.
        """
        answer = await self.ask(method, path, **request)
        try:
            return cast(Answer, dict(answer.json()))
        except (ValueError, TypeError) as error:
            raise Unanswered("its answer is not a JSON object") from error

    async def is_of(self, organisations: Collection[str]) -> bool:
        """Whether one of these runs it. Raise `Untrusted` if it says so, and does not prove it.

        Only its certificate says whose it is, so it is asked something if need be.
        """
        if self._owner is None:
            await self.ask("GET", "/v1/status")
        if self._serves() not in organisations:
            return False
        self._is_chosen = True
        await self._require_proof()
        return True

    async def owner(self) -> str:
        """Return whose node has answered. It is empty if it names the user's organisation, and does not prove it."""
        if self._serves() == self._user.identity.organisation and not await self._is_proven():
            return ""
        return self._serves()

    def _serves(self) -> str:
        """Return the node's owner or, if that is the user's host, the user's organisation."""
        owner = self._owner or ""
        return self._user.identity.organisation if owner == self._user.host else owner

    async def websocket(self, path: str) -> WebSocket:
        """Open a websocket."""
        await self._require_proof()
        pool = await self._pool()
        if self._partial:
            path += "&partial=true" if "?" in path else "?partial=true"
        try:
            socket = await connect(self.url.replace("http", "ws", 1) + path, self._tls, self._proxy, _CONNECT)
        except InvalidStatus as error:
            raise _refusal(error.response.status_code, error.response.body or b"", None) from error
        except BROKEN as error:
            raise self._lost(error, Unreachable) from error
        pool.sockets.add(socket)
        return socket

    async def close(self) -> None:
        """Close all connections, also those in use."""
        self._closed = True
        # Those of other event loops are closed there. Those of a parent process stay open for it.
        pools, self._pools = self._pools, {}
        if own := pools.get(scope()):
            await own[0].close()

    async def _pool(self) -> AsyncPool:
        while self._proxy and not self._proxy.may_connect(_CONNECT):
            await sleep(_PROXY_PAUSE)
        self._check_open()
        pools, here = self._pools, scope()
        if here not in pools:
            for over in filter(is_over, list(pools)):
                pools.pop(over, None)
            pool = AsyncPool(self.url, self._proxy)
            pools.setdefault(here, (pool, await at_end(pool.close)))
        return pools[here][0]

    async def _is_proven(self) -> bool:
        """Whether all CAs of its certificates are its owner's. If need be, it is asked for a proof."""
        for ca in self._doubted - self._proven:
            # Its connections carry nothing but this question.
            witness, owner = AsyncNode(self.url, self._user, self._patience), self._owner or ""
            try:
                answer = await witness.ask("GET", f"/v1/organisations/{quote(owner, safe='')}?proof=true")
            except Refused as error:
                if error.is_transient:
                    raise
                return False
            finally:
                await witness.close()
            if not await aside(self._user.is_proven, ca, owner, answer.text):
                return False
            self._proven.add(ca)
        return self._doubted <= self._proven

    async def _require_proof(self) -> None:
        if self._is_chosen and not await self._is_proven():
            raise Untrusted(
                f"{self.url}: it does not prove that its CA is that of {self._owner}; use a node of {self._owner} "
                "that is up to date, and check the file that `ca` in user.yaml names"
            )

    def _read_certificate(self) -> None:
        """Show the certificate that the user's files have now on all new connections."""
        self._tls = self._user.tls(self._check)
        self._chain = self._user.read_chain()

    def _check_open(self) -> None:
        if self._closed:
            raise LedgerError("the ledger was closed")

    def _check(self, *chain: bytes) -> None:
        """Refuse a connection before anything is sent, unless the node's own organisation vouches for it."""
        if self._proxy:
            self._proxy.end_trial()
        if chain == self._known:
            return
        owner = self._user.owner(*chain)
        # What is meant for one organisation must never go to another that took over the address.
        if self._owner not in {None, owner}:
            raise ssl.SSLCertVerificationError(1, f"it was a node of {self._owner}, and is one of {owner} now")
        self._owner = owner
        ca = self._user.doubted_ca(chain, owner, self._chain)
        if ca is not None and ca not in self._proven:
            self._doubted.add(ca)
            # What waits for this connection may be private. The next attempt asks for the proof first.
            if self._is_chosen:
                raise _UnprovenError
            return
        self._known = chain

    def _lost(self, error: BaseException, kind: type[Unreachable]) -> LedgerError:
        self._check_open()
        if self._proxy and (refusal := self._proxy.note_failure(error)):
            return refusal
        cause: BaseException | None = error
        while cause is not None:
            if isinstance(cause, _UnprovenError):
                return Unreachable("its certificate is from another CA than before")
            if isinstance(cause, ssl.SSLCertVerificationError):
                why = getattr(cause, "verify_message", "") or cause.strerror
                if getattr(cause, "verify_code", None) in _NO_ISSUER:
                    why = f"{why}; its CA is unknown, or its tls.crt lacks an intermediate CA"
                return Untrusted(f"{self.url}: the node's certificate is refused: {why}")
            cause = cause.__cause__ or cause.__context__
        way = f" (through the proxy {self._proxy.address} of HTTPS_PROXY)" if self._proxy else ""
        hint = self._incomplete() if kind is Unanswered else ""
        return kind(self._outdated() or f"{str(error) or type(error).__name__}{way}{hint}")

    def _incomplete(self) -> str:
        """Say so if the user's own chain may be why a node ended the connection."""
        own = self._user.host or self._user.identity.organisation
        if self._user.ca_of(self._chain, own):
            return ""
        return f"; the user's certificate leads to no known CA of {own}: its file may lack an intermediate CA"

    def _outdated(self) -> str:
        """Say so if nodes may refuse the user's certificate as outdated. If it was renewed, use the new one.

        They refuse it even before it expires if the organisation's CA was replaced.
        """
        # The files may be replaced just now.
        with suppress(OSError, ValueError):
            if self._user.read_chain() != self._chain:
                self._read_certificate()
                return "the user's certificate was renewed"
        path, end = self._user.certificate, self._chain[0].not_valid_after_utc
        if end > datetime.now(UTC):
            return ""
        return (
            f"the user's certificate {path} expired at {end:%Y-%m-%d %H:%M} UTC; to renew it, run {self._user.renewal}"
        )


def _refusal(status: int, body: bytes | bytearray, retry_after: str | None) -> Refused:
    """Return the error of an answer. What stands between may answer in another form."""
    problem = {"title": f"HTTP status {status}", "status": status}
    with suppress(ValueError, TypeError):
        problem |= json.loads(body)
    seconds = float(retry_after) if retry_after and retry_after.isdecimal() else None
    return Refused.of(cast(api.Problem, problem), seconds)


async def _chunks(path: Path) -> AsyncIterator[bytes]:
    with path.open("rb") as file:
        while chunk := file.read(_CHUNK):
            yield chunk
