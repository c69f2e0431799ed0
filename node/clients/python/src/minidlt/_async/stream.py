"""The stream of blocks and events, continued after every break."""

from __future__ import annotations

import json
import time
import warnings
from collections.abc import AsyncIterator, Mapping
from itertools import cycle
from typing import cast
from urllib.parse import urlencode

from .. import api
from ..errors import ChainReplaced, LedgerError, ProxyRefused, Unreachable
from .connection import AsyncConnection
from .io import WebSocket, hang_up, receive, sleep
from .node import BROKEN, AsyncNode

BlockFrame = api.Block | api.GenesisBlock

_PAUSE = 0.5
# A node that keeps a connection for so long is well, even if it has no frame to send. But it may be cut off.
_QUIET = 15.0
_STATUS = 5.0
_ANEW = "what was read before may not be on the ledger any more: rebuild the copy, from block 1"


class AsyncStream[Frame: BlockFrame | api.BlockIds | api.ContractEvents]:
    """Frames of a node, each once and in order, also across broken connections and recoveries.

    The id of a `network` is checked first. Its blocks must each follow the one before. `previous` is the hash of the
    block before the first, if it is known.
    """

    def __init__(
        self,
        connection: AsyncConnection,
        start: int,
        parameters: Mapping[str, str | list[str]],
        *,
        network: str | None = None,
        previous: str | None = None,
    ) -> None:
        self.source = ""
        """The organisation whose node sends the frames."""
        self._next = start
        self._connection = connection
        self._parameters = parameters
        self._network = network
        self._former: set[str] = set()
        self._was_served = False
        """Whether a node has served `_network`. Only then is the stream's height known to be one of that network."""
        self._previous = previous
        self._socket: WebSocket | None = None
        self._ended = False

    async def frames(self, only: str | None = None) -> AsyncIterator[Frame]:
        """Yield all frames, for ever. With `only`, nodes of other organisations are skipped."""
        well = time.monotonic()
        refusals = 0
        for node in cycle(self._connection.nodes):
            opened = time.monotonic()
            try:
                if only and not await node.is_of([only]):
                    raise Unreachable(f"only nodes of {only} can show its private records, and none answers")
                async for frame in self._of(node):
                    yield frame
                    well = time.monotonic()
                return
            except LedgerError as error:
                refusals = refusals + 1 if isinstance(error, ProxyRefused) else 0
                if not error.may_be_this_nodes or refusals == len(self._connection.nodes):
                    raise
                now = time.monotonic()
                if now - opened >= _QUIET:
                    well = now
                if now - well > self._connection.patience:
                    raise
            await sleep(_PAUSE)

    async def _of(self, node: AsyncNode) -> AsyncIterator[Frame]:
        """Yield the frames of one node until the connection breaks."""
        socket = await node.websocket("/v1/events?" + urlencode({"from": self._next, **self._parameters}, doseq=True))
        self._socket = socket
        try:
            if self._network is not None:
                await self._check_network(node)
            self.source = await node.owner()
            while not self._ended:
                try:
                    text = await receive(socket, _QUIET)
                except BROKEN as error:
                    if self._ended:
                        return
                    raise Unreachable(f"{node.url} ended the stream of blocks: {error}") from error
                if text is None:
                    await self._check_quiet(node)
                    continue
                frame: Frame = json.loads(text)
                height = frame["height"]
                # Contracts and types have no events in most blocks.
                has_all_blocks = self._parameters.keys().isdisjoint({"contract", "revisions"})
                if height > self._next and has_all_blocks:
                    raise Unreachable(f"{node.url} left out block {self._next}")
                if height >= self._next:
                    if self._network is not None and has_all_blocks:
                        self._check_previous(cast(BlockFrame, frame))
                    self._next = height + 1
                    yield frame
        finally:
            await hang_up(socket)

    async def _check_network(self, node: AsyncNode) -> None:
        status = await _status(node)
        served = status["network"]["id"]
        if served in self._former:
            raise Unreachable(f"{node.url} still has the genesis file from before the network's recovery")
        if served != self._network:
            recoveries = status.get("recoveries", [])
            height = next((one["height"] for one in recoveries if one["before"] == self._network), None)
            if height is None:
                raise ChainReplaced(
                    f"the user's files are for network {self._network}, and {node.url} serves network {served}: "
                    "the administrator of the user's organisation has the new files"
                )
            recovered = f"the network was recovered after block {height}"
            if self._was_served and self._next > height + 1:
                raise ChainReplaced(f"{recovered}, without the later ones; {_ANEW}")
            self._network, self._former = served, {one["before"] for one in recoveries}
            advice = "this stream continues; to submit, install the new genesis file"
            warnings.warn(f"{recovered}: {advice}", RuntimeWarning, stacklevel=5)
        self._was_served = True

    def _check_previous(self, block: BlockFrame) -> None:
        if self._previous not in {None, block["previous"]}:
            raise ChainReplaced(
                f"the chain was replaced: block {block['height'] - 1} was expected to have the hash {self._previous}, "
                f"and has {block['previous']}; {_ANEW}"
            )
        self._previous = block["hash"]

    async def _check_quiet(self, node: AsyncNode) -> None:
        """Find out why no frame comes. Raise `Unreachable` if another node may have more."""
        status = await _status(node)
        heights = [status["height"], *(peer["height"] for peer in status["peers"])]
        # The height of a node that is not connected is unknown.
        known = [height for height in heights if height is not None]
        if self._previous is not None and known == heights and max(known) < self._next - 1:
            raise ChainReplaced(
                f"the chain was replaced: block {self._next - 1} was expected to have the hash {self._previous}, "
                f"and no node has a block above {max(known)}; {_ANEW}"
            )
        if "stale" not in status:
            return
        for other in self._connection.nodes:
            if other is not node and await _is_current(other):
                # What is submitted should go to the other one, too.
                self._connection.leave(node)
                raise Unreachable(f"{node.url}: {status['stale']}")

    async def stop(self) -> None:
        """End the stream, also from another thread."""
        self._ended = True
        if self._socket is not None:
            await hang_up(self._socket)


async def _status(node: AsyncNode) -> api.Status:
    return await node.json("GET", "/v1/status", timeout=_STATUS)


async def _is_current(node: AsyncNode) -> bool:
    try:
        return "stale" not in await _status(node)
    except LedgerError:
        return False
