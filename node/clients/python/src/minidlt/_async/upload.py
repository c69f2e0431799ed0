"""Sends a transaction to a node, and then the attachments that the node asks for."""

from __future__ import annotations

import time
from collections.abc import Awaitable, Callable, Collection, Sequence
from dataclasses import dataclass
from pathlib import Path

from ..errors import Unanswered, Unreachable
from ..refusals import AttachmentMissing, AttachmentsOnTheirWay, NotFound
from .connection import route
from .io import sleep
from .node import AsyncNode

GRACE = 1.0
"""How long an answer may take on its way."""
_PAUSE = 1.0
_FILE = {"content-type": "application/octet-stream"}


@dataclass(frozen=True)
class AsyncUpload:
    """The attachments of a transaction."""

    transaction: str
    files: Sequence[Path]
    patience: float
    on_doubt: Callable[[], object] = lambda: None
    """Is called if the node may have taken the transaction, although it did not say so."""

    async def offer[T](self, node: AsyncNode, send: Callable[[], Awaitable[T]], end: float | None = None) -> T:
        """Repeat `send`, which sends the transaction to this node, until the node lacks none of its files."""
        until = time.monotonic() + self.patience if end is None else end
        has_files = False
        while True:
            try:
                return await send()
            except Unanswered:
                self.on_doubt()
                raise
            except AttachmentMissing as error:
                if has_files:
                    raise
                await self._put(node, error.problem.get("missing", []), end)
                has_files = True
                if end is None:
                    # The upload may have taken long, and the other holders get the files only now.
                    until = time.monotonic() + self.patience
            except AttachmentsOnTheirWay as error:
                # From this node to other holders: another node would need all of them again.
                if time.monotonic() > until:
                    # They go on. A record that is submitted anew would need all of them again.
                    self.on_doubt()
                    raise
                await sleep(error.retry_after or _PAUSE)

    async def _put(self, node: AsyncNode, names: Collection[str], end: float | None) -> None:
        for path in self.files:
            if path.name in names:
                to = route("transactions", self.transaction, "attachments", path.name)
                try:
                    # Whoever waits until a certain time is not held longer by a node that has fallen silent.
                    silence = float("inf") if end is None else max(GRACE, end - time.monotonic())
                    await node.ask("PUT", to, content=path, headers=_FILE, timeout=silence)
                except NotFound as error:
                    raise Unreachable("the node has restarted, and needs the record again") from error
