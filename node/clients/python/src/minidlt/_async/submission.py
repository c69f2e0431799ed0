"""Submits a signed transaction, and waits until it is committed."""

from __future__ import annotations

import json
import time
from base64 import b64decode, b64encode
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Protocol

from .. import api
from ..encoding import Signed, body_of, network_in
from ..errors import Expired, Failed, LedgerError, Refused, Rejected, Unanswered, Unreachable, Untrusted
from ..proofs import Proof
from ..refusals import ExpiredTransaction, NotFound, ReceiptNotReady, WrongNetwork
from ..user import Identity, User
from ..values import Json
from .connection import AsyncConnection, route
from .io import finish, sleep
from .node import AsyncNode
from .reader import Outcome
from .upload import GRACE, AsyncUpload

SendingHook = Callable[[Sequence["AsyncSubmission"]], object]

_ONE = {"content-type": "application/cbor"}
# A node waits so long for a commit before it answers.
_WAIT = 20.0
# A node gives the holders up to 25 s to check a batch.
_BATCH_TIMEOUT = 30
# How long to give a node that has not seen the last blocks yet.
_BEHIND = 1.0
# The clocks of the network's members differ by less.
_CLOCK_WINDOW_MILLIS = 30_000
# A receipt needs the next block, which comes within half a second.
_RECEIPT_PAUSE = 0.2


class AsyncSession(Protocol):
    """What a transaction on its way needs of a `Ledger`."""

    user: User
    connection: AsyncConnection


@dataclass(frozen=True)
class AsyncCommitted:
    """A transaction that is on the ledger for good."""

    id: str
    height: int
    """The block."""
    result: api.Result = field(repr=False)
    """The result; for a contract's call also what it returned."""
    record: Json
    """What was submitted: the record, or the operation."""
    _ledger: AsyncSession = field(repr=False, compare=False)

    async def receipt(self) -> Proof:
        """Return the proof that it was committed, which anybody can check who has the genesis file."""
        # Another node than the one that told of the commit may not have the block yet.
        return await fetch_receipt(self._ledger, self.id, ReceiptNotReady, NotFound)


class AsyncSubmission:
    """A transaction on its way."""

    def __init__(
        self,
        ledger: AsyncSession,
        signed: Signed,
        record: Json,
        holders: Collection[str] | None = None,
        files: Sequence[Path] = (),
    ) -> None:
        self.id = signed.id
        self.record = record
        """What was submitted: the record, or the operation."""
        self.signed = signed
        self._taken = False
        """Whether a node has taken it, or may have. Then a refusal by another one does not say what becomes of it."""
        self._ledger = ledger
        self._holders = holders
        self._files = files

    def __repr__(self) -> str:
        return f"{type(self).__name__}(id={self.id!r}, record={self.record!r})"

    @property
    def kept(self) -> str:
        """A line of text of which `Ledger.resume` makes this submission again.

        It holds what was signed, also the content of a private record, and no key. Attachments stay in their files, and
        are read again.
        """
        item = b64encode(self.signed.item).decode()
        kept: dict[str, Any] = {"id": self.id, "expires": self.signed.expires, "item": item}
        if self._holders is not None:
            kept["holders"] = list(self._holders)
        if self._files:
            kept["files"] = [str(path.absolute()) for path in self._files]
        return json.dumps(kept)

    @classmethod
    def resume(cls, ledger: AsyncSession, kept: str, record: Json) -> AsyncSubmission:
        """Return the submission of which this text was `kept`."""
        try:
            found = json.loads(kept)
            signed = Signed(found["id"], found["expires"], b64decode(found["item"], validate=True))
        except (ValueError, TypeError, KeyError) as error:
            raise ValueError("this text was not `kept` of a submission") from error
        submission = cls(ledger, signed, record, found.get("holders"), [Path(path) for path in found.get("files", [])])
        # The program that kept it may have sent it.
        submission._taken = True
        return submission

    async def committed(self, timeout: float = 120) -> AsyncCommitted:
        """Wait until it is on the ledger.

        Raise `Failed` if it changed nothing, `Expired` or `Rejected` if it will never be committed, and `Unreachable`
        if this is not known in time. Then you can wait again.
        """
        end = time.monotonic() + timeout
        why = "it waits for a block"
        while True:
            answer: Outcome | None
            try:
                answer = await self._post(end)
            except Refused as error:
                if not self._taken:
                    raise
                answer, why = await self._look_up(end, error), str(error)
            committed = self._settled(answer) if answer else None
            if committed is not None:
                return committed
            if time.monotonic() >= end:
                raise self._unknown(f"transaction {self.id} is not committed yet: {why}")

    async def submit(self, before_sending: SendingHook | None = None) -> None:
        """Send it until a node has taken it."""
        if before_sending is not None:
            await finish(before_sending([self]))
        try:
            await self._post(None)
        except ExpiredTransaction as error:
            # Of a draft, another program may have sent the same bytes in time.
            self._taken = True
            try:
                with suppress(Failed):
                    await self.committed(self._ledger.connection.patience)
            except Expired:
                raise error from None
        except Refused as error:
            if not self._taken:
                raise
            raise self._unknown(
                f"transaction {self.id} may have been taken; then a node refused it: {error}"
            ) from error

    def _settled(self, answer: Outcome) -> AsyncCommitted | None:
        """Read what became of it. Return `None` if it still waits, and raise if it will never have an effect."""
        check(answer)
        if answer["status"] != "committed":
            return None
        if answer["result"]["status"] == "failed":
            raise Failed(self.id, answer["height"], answer["result"]["reason"], answer.get("errors", ()))
        return AsyncCommitted(self.id, answer["height"], answer["result"], self.record, self._ledger)

    def _unknown(self, why: str) -> Unreachable:
        """Return the error for a transaction that may still be committed."""
        error = Unreachable(why)
        error.submissions = (self,)
        return error

    async def _post(self, end: float | None) -> Outcome:
        """Send it until a node answers; with an end, wait for the commit. The same bytes are harmless to send again."""
        timeout = None if end is None else max(0.0, end - time.monotonic())
        try:
            return await self._ledger.connection.first(
                lambda node: self._offer(node, end), only=self._holders, timeout=timeout
            )
        except Refused:
            raise
        except LedgerError as error:
            error.submissions = (self,)
            raise

    async def _offer(self, node: AsyncNode, end: float | None) -> Outcome:
        """Send it to a node, and the files that the node lacks."""
        upload = AsyncUpload(self.id, self._files, self._ledger.connection.patience, self._doubt)
        return await upload.offer(node, lambda: self._send(node, end), end)

    def _doubt(self) -> None:
        self._taken = True

    async def _send(self, node: AsyncNode, end: float | None) -> Outcome:
        request: dict[str, Any] = {"content": self.signed.item, "headers": _ONE}
        if end is not None:
            wait = min(_WAIT, max(0.0, end - time.monotonic()))
            request["params"] = {"wait": "committed", "timeout": f"{int(wait * 1000)}ms"}
            request["timeout"] = wait + GRACE
        elif self._holders and "batch" in body_of(self.signed.item)["operation"]:
            request["timeout"] = _BATCH_TIMEOUT
        answer: Outcome = await node.json("POST", "/v1/transactions", **request)
        if answer.get("id") != self.id:
            raise Unanswered("it answers for another transaction")
        self._taken = True
        if end is not None and answer["status"] == "pending":
            # This node may be cut off from the others, so another one gets it next.
            self._ledger.connection.leave(node)
        return answer

    async def _look_up(self, end: float, refusal: Refused) -> Outcome | None:
        """Find out whether a transaction that nodes refuse now was committed before."""
        connection = self._ledger.connection
        # All answers must be of one node: another one may be behind.
        node = connection.nodes[0]
        status: api.Status | None = None
        nodes: api.Nodes | None = None
        timeout = max(GRACE, end - time.monotonic())
        try:
            # Asked first: a later block could hold the transaction.
            status = await node.json("GET", "/v1/status", timeout=timeout)
            nodes = await node.json("GET", "/v1/nodes", timeout=timeout)
            found: Outcome = await node.json("GET", f"/v1/transactions/{self.id}", timeout=timeout)
            if found.get("id") == self.id and found["status"] != "pending":
                return found
        except NotFound as error:
            if status and nodes and isinstance(refusal, WrongNetwork):
                self._check_recovery(status, refusal)
            elif status and nodes and nodes["nodes"] and _is_past(status, nodes["nodes"], self.signed.expires):
                raise Expired(f"transaction {self.id} was not committed in time") from error
        except Unreachable, Untrusted, Refused:
            pass
        # Another one may know more.
        connection.leave(node)
        await sleep(_BEHIND)
        return None

    def _check_recovery(self, status: api.Status, refusal: WrongNetwork) -> None:
        """Judge what a node of another network does not have. Return if that node is behind, and may yet find it."""
        network = network_in(self.signed.item)
        height = next((one["height"] for one in status.get("recoveries", []) if one["before"] == network), None)
        if height is None:
            # Only a node of its own chain knows what became of it.
            raise self._unknown(f"transaction {self.id} may have been committed before: {refusal}") from refusal
        if status["height"] >= height:
            raise Rejected(
                f"transaction {self.id} is not committed, and never will be: the network was recovered after block "
                f"{height}; sign it again, using the recovery genesis file"
            ) from refusal


async def fetch_receipt(ledger: AsyncSession, transaction: str, *passing: type[Refused]) -> Proof:
    """Return a receipt. These refusals pass."""
    end = time.monotonic() + ledger.connection.patience
    while True:
        try:
            answer = await ledger.connection.send("GET", route("transactions", transaction, "receipt"))
            count = answer.headers.get("minidlt-superseded", "")
            return Proof(answer.text, ledger.user.genesis, transaction, int(count) if count.isdecimal() else 0)
        except passing:
            if time.monotonic() > end:
                raise
            await sleep(_RECEIPT_PAUSE)


def _is_past(status: api.Status, nodes: Sequence[api.Node], expires: int) -> bool:
    """Whether no later block can hold a transaction that expired at this time.

    No block is older than the one before. An idle network has no block after the expiry. Then it is enough that the
    time is past by every member's clock, that nothing waits for a block, and that a quorum of the orderers, who alone
    vote, has the same height.
    """
    if status["created"] > expires:
        return True
    heights = {Identity.of(peer): peer["height"] for peer in status["peers"]}
    heights[Identity.of(status["node"])] = status["height"]
    orderers = [node for node in nodes if "orderer" in node["roles"] and node.get("standing", "active") == "active"]
    level = sum(heights.get(Identity.of(node)) == status["height"] for node in orderers)
    is_idle = not status["consensus"]["active"] and status["mempool"]["transactions"] == 0
    return is_idle and 3 * level > 2 * len(orderers) and time.time() * 1000 > expires + _CLOCK_WINDOW_MILLIS


def check(answer: Outcome) -> api.Committed | api.Pending:
    """Raise `Expired` or `Rejected` if a node says that a transaction will never be committed."""
    if answer["status"] == "dumped":
        raise Expired(f"transaction {answer['id']} was not committed in time: {answer['detail']}")
    if answer["status"] == "rejected":
        error = Rejected(f"transaction {answer['id']} became invalid: {answer['reason']}")
        error.errors = answer.get("errors", ())
        raise error
    return answer
