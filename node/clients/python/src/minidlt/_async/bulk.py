"""Many transactions on their way. They are sent in batches, and the stream of blocks tells what is committed."""

from __future__ import annotations

import time
import warnings
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass
from functools import partial
from typing import cast

from .. import api
from ..encoding import Signed
from ..errors import Expired, LedgerError, Refused, Unanswered
from ..values import Json
from .io import Empty, Lock, Queue, Records, ResultIterator, Worker, arriving, finish, sleep, take
from .node import AsyncNode
from .stream import AsyncStream
from .submission import AsyncCommitted, AsyncSession, AsyncSubmission, SendingHook

RefusalHandler = Callable[[Json, Exception], None]

_Answer = api.Pending | api.Committed | api.RefusedTransaction

NOTHING_SUBMITTED = "submit_all submitted nothing: loop over its results"

_SEQUENCE = {"content-type": "application/cbor-seq"}
# Of a user's 25,000 transactions that may wait for a block.
_MAX_OPEN = 10_000
# Batches that are sent at the same time, while more records are signed.
_SENDERS = 3
_BATCH = 500
# A request may have 1 MiB, and a record 64 KiB.
_BATCH_BYTES = 900_000
# How long the first record of a batch waits for others.
_GATHER = 0.02
# How often to look whether something must be sent again.
_TICK = 0.1
# When to send again what a node could not take yet, and what it took, but may have lost.
_PAUSE = 1.0
_STALE = 10.0
_NEVER = float("inf")


@dataclass
class _Entry:
    submission: AsyncSubmission
    place: str
    due: float = _NEVER
    """When to send it again."""
    refused_since: float | None = None


class AsyncBulk:
    """Submits records, and tells which of them are committed."""

    def __init__(
        self,
        ledger: AsyncSession,
        all_pass: Callable[[list[Json]], Awaitable[bool]],
        sign: Callable[[Json, str, bool], Awaitable[Signed]],
        on_refused: RefusalHandler | None,
        before_sending: SendingHook | None,
    ) -> None:
        self._ledger = ledger
        self._all_pass = all_pass
        self._sign = sign
        self._on_refused = on_refused
        self._before_sending = before_sending
        self._open: dict[str, _Entry] = {}
        self._count = 0
        self._to_send: Queue[_Entry | None] = Queue()
        self._gathering = Lock()
        # What to do about each answer and block. All of it happens where the results are taken.
        self._news: Queue[Callable[[], list[AsyncCommitted]]] = Queue()
        self._looked = time.monotonic()
        self._error: Exception | None = None
        self._ended = False

    async def run(self, records: Records, start: Awaitable[int]) -> AsyncIterator[AsyncCommitted]:
        """Submit all, and yield each when it is committed. The blocks that may have them begin at `start`."""
        stream = AsyncStream[api.BlockIds](self._ledger.connection, await start, {"view": "ids"})
        workers = [Worker(partial(self._follow, stream)), *(Worker(self._send) for _ in range(_SENDERS))]
        try:
            async for arrived in self._arriving(records):
                await self._submit(arrived)
                while self._news.qsize() or len(self._open) >= _MAX_OPEN:
                    for done in await self._hear():
                        yield done
                self._send_again()
                if self._error is not None:
                    break
            while self._open:
                for done in await self._hear():
                    yield done
        finally:
            self._ended = True
            await stream.stop()
            for worker in workers:
                self._to_send.put_nowait(None)
                worker.stop()
        if self._error is not None:
            raise self._error

    async def _arriving(self, records: Records) -> AsyncIterator[list[Json]]:
        try:
            async for arrived in arriving(records, _TICK):
                yield arrived
        except Exception as error:  # raised when all before it is committed
            self._error = error

    async def _submit(self, records: list[Json]) -> None:
        signed = []
        passed = await self._all_pass(records)
        for record in records:
            place, self._count = f"records[{self._count}]", self._count + 1
            try:
                transaction = await self._sign(record, place, passed)
                signed.append(_Entry(AsyncSubmission(self._ledger, transaction, record), place))
            except Exception as error:  # also what a token raises
                self._refuse_for_itself(record, error)
            if self._error is not None:
                break
        if self._before_sending is not None and signed:
            try:
                await finish(self._before_sending([one.submission for one in signed]))
            except Exception as error:
                for one in signed:
                    self._refuse(one.submission.record, error)
                return
        for one in signed:
            self._open[one.submission.id] = one
            self._to_send.put_nowait(one)

    async def _hear(self) -> list[AsyncCommitted]:
        """Wait a moment for news. Return what is committed."""
        news = await take(self._news, _TICK)
        self._send_again()
        return news() if news else []

    def _send_again(self) -> None:
        now = time.monotonic()
        if now - self._looked < _TICK:
            return
        self._looked = now
        for one in self._open.values():
            if one.due <= now:
                one.due = _NEVER
                self._to_send.put_nowait(one)

    # Beside the rest

    async def _follow(self, stream: AsyncStream[api.BlockIds]) -> None:
        try:
            async for frame in stream.frames():
                ids = [one for one in frame["ids"] if one in self._open]
                self._news.put_nowait(partial(self._in_block, frame["height"], frame["created"], ids))
        except Exception as error:
            self._news.put_nowait(partial(self._fail, error))

    async def _send(self) -> None:
        while batch := await self._batch():
            try:
                answers = await self._ledger.connection.first(partial(self._offer, batch))
            except Refused as error:
                answers = [{"problem": error.problem}] * len(batch)
            except Exception as error:
                self._news.put_nowait(partial(self._fail, error))
                return
            self._news.put_nowait(partial(self._answered, batch, answers))

    async def _batch(self) -> list[_Entry]:
        """Return what is to be sent next, or nothing at the end."""
        batch, size = [], 0
        async with self._gathering:
            one = await self._to_send.get()
            if self._to_send.qsize() < _BATCH:
                await sleep(_GATHER)
            while one is not None and not self._ended:
                batch.append(one)
                size += len(one.submission.signed.item)
                if len(batch) == _BATCH or size > _BATCH_BYTES:
                    break
                try:
                    one = self._to_send.get_nowait()
                except Empty:
                    break
        return batch

    async def _offer(self, batch: list[_Entry], node: AsyncNode) -> list[_Answer]:
        body = b"".join(one.submission.signed.item for one in batch)
        try:
            answer: api.Submitted = await node.json("POST", "/v1/transactions", content=body, headers=_SEQUENCE)
            answers = answer.get("transactions", [])
            if len(answers) != len(batch) or not all(map(_is_about, answers, batch, strict=True)):
                raise Unanswered("it answers for other transactions")
        except Unanswered:
            for one in batch:
                one.submission._taken = True
            raise
        # They are all of one author: another node may be its gateway.
        if "problem" in answers[0] and (problem := _refusal(answers[0])).kind == "gateway-not-permitted":
            raise problem
        return answers

    # What to do about news

    def _in_block(self, height: int, created: int, ids: list[str]) -> list[AsyncCommitted]:
        committed = []
        for ident in ids:
            if one := self._open.pop(ident, None):
                record = one.submission.record
                committed.append(AsyncCommitted(ident, height, {"status": "ok"}, record, self._ledger))
        for one in [one for one in self._open.values() if one.submission.signed.expires < created]:
            self._give_up(one, Expired(f"transaction {one.submission.id} was not committed in time"))
        return committed

    def _answered(self, batch: list[_Entry], answers: list[_Answer]) -> list[AsyncCommitted]:
        committed = []
        now = time.monotonic()
        for one, answer in zip(batch, answers, strict=True):
            if one.submission.id not in self._open:
                continue
            one.due = now + _STALE
            if "problem" in answer:
                self._refused(one, _refusal(answer), now)
                continue
            one.submission._taken, one.refused_since = True, None
            try:
                done = one.submission._settled(answer)
            except LedgerError as error:
                self._give_up(one, error)
                continue
            if done is not None:
                del self._open[one.submission.id]
                committed.append(done)
        return committed

    def _refused(self, one: _Entry, problem: Refused, now: float) -> None:
        submission, problem.place = one.submission, one.place
        if not (problem.is_transient or submission._taken):
            self._give_up(one, problem)
            return
        one.refused_since = one.refused_since or now
        if problem.is_transient:
            one.due = now + _PAUSE
        if now - one.refused_since > self._ledger.connection.patience:
            unknown = submission._unknown(
                f"transaction {submission.id} may be committed, but a node refuses it: {problem}"
            )
            self._give_up(one, unknown if submission._taken else problem)

    def _give_up(self, one: _Entry, error: LedgerError) -> None:
        del self._open[one.submission.id]
        self._refuse_for_itself(one.submission.record, error)

    def _refuse_for_itself(self, record: Json, error: Exception) -> None:
        # Not all of these errors are of this package.
        vars(error)["record"] = record
        self._refuse(record, error)

    def _refuse(self, record: Json, error: Exception) -> None:
        if self._on_refused is not None:
            self._on_refused(record, error)
        elif self._error is None:
            self._error = error

    def _fail(self, error: Exception) -> list[AsyncCommitted]:
        if isinstance(error, LedgerError):
            # Also what was never sent: it was taken from the caller, who would lose it.
            error.submissions = tuple(one.submission for one in self._open.values())
        raise error


def _refusal(answer: _Answer) -> Refused:
    return Refused.of(cast(api.RefusedTransaction, answer)["problem"])


def _is_about(answer: _Answer, one: _Entry) -> bool:
    return "problem" in answer or answer.get("id") == one.submission.id


class AsyncResults(ResultIterator[AsyncCommitted]):
    """The records that are committed, as they are. Records are submitted only while you read this."""

    def __init__(self, results: AsyncIterator[AsyncCommitted], unsent: set[object]) -> None:
        self._results = results
        self._unsent = unsent
        self._token = object()
        unsent.add(self._token)

    async def __anext__(self) -> AsyncCommitted:
        self._unsent.discard(self._token)
        return await anext(self._results)

    def __del__(self) -> None:
        # Not every program closes its ledger.
        if self._token in self._unsent:
            warnings.warn(NOTHING_SUBMITTED, RuntimeWarning, stacklevel=2)
