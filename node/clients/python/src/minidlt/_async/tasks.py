"""Runs a task of the client core, `node/clients/core`: performs its requests, and signs its transactions."""

from __future__ import annotations

import json
import secrets
import time
from base64 import b64decode
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from math import inf
from pathlib import Path
from typing import Any, Protocol, cast

import cbor2

from .. import api
from ..documents import attachment_of
from ..draft import Draft
from ..encoding import sign
from ..errors import BadRows, Failed, LedgerError, Refused, RowFault, Unreachable
from ..mapping import Original
from ..refusals import TooManyRequests
from ..user import User
from ..values import Json
from ..verifier import own_verifier
from .io import aside, sleep, together
from .privacy import TYPES_PATH, AsyncPrivacy
from .proposals import AsyncProposals, check_reason
from .schemas import AsyncSchemas
from .submission import AsyncSession, AsyncSubmission

_AT_ONCE = 4
# From so many rows on, a task gets optimised code.
_MANY_ROWS = 10_000
_BY_KEEPER = "refused-by-keeper"


class AsyncSender(AsyncSession, Protocol):
    """What records need of a `Ledger`."""

    _lifetime: float
    _privacy: AsyncPrivacy
    _proposals: AsyncProposals
    _schemas: AsyncSchemas

    async def proposal_lifetime(self) -> float: ...

    async def send(self, what: Mapping[str, Any], *, endorsers: Sequence[User] = ()) -> AsyncSubmission: ...

    async def _sign_operation(
        self, what: Mapping[str, Any], stated: dict[str, Json], *, endorsers: Sequence[User] = ()
    ) -> AsyncSubmission: ...

    def _holders(self, private_to: Sequence[str]) -> list[str]: ...

    async def _network_id(self) -> bytes: ...

    def _frames(
        self, parameters: dict[str, str], start: int | None, is_private: Callable[[], Awaitable[bool]] | None = None
    ) -> AsyncIterator[Any]: ...


@dataclass
class AsyncTask:
    """One task, with the options that the core does not need."""

    ledger: AsyncSender
    sheet: dict[str, Json]
    endorsers: Sequence[User] = ()
    files: Sequence[Path] = ()
    lifetime: float | None = None
    replaces: str | None = None
    reason: str = ""
    max_lifetime: float = inf
    # By row.
    originals: Sequence[Original | None] = ()
    # For their copies.
    directory: Path = Path()
    # By request.
    ids: dict[int, str] = field(default_factory=dict)
    errors: dict[int, LedgerError] = field(default_factory=dict)

    def __post_init__(self) -> None:
        check_reason(self.replaces, self.reason)
        self._requests: deque[Json] = deque()
        self._sent: deque[Json] = deque()
        self._replies: deque[Json] = deque()
        self._obstacle: LedgerError | None = None
        self._is_private = bool(self.sheet["holders"])

    async def run(self, task: Json, rows: list[Json], on_progress: Callable[[Json], object] = lambda _: None) -> Any:
        """Return the task's result, or raise its error."""
        ask = await aside(own_verifier, ValueError, len(rows) >= _MANY_ROWS)
        files = [asdict(attachment_of(path)) for path in self.files]
        if files and "edit" in task:
            task["edit"]["edit"].setdefault("documents", files)
        sheet = self.sheet | {"author": self.ledger.user.identity._asdict(), "attachments": files}
        sheet["originals"] = [original and original.attachment for original in self.originals]
        name, message = "start", {"sheet": sheet, "task": task, "rows": rows, "seed": secrets.token_hex(32)}
        while True:
            step = await aside(ask, {name: message | {"now": time.time_ns() // 1_000_000}})
            if "progress" in step:
                on_progress(step["progress"])
            if "done" in step:
                return step["done"]
            if "failed" in step:
                error = self._error(step["failed"])
                if isinstance(error, LedgerError):
                    error.unsent = [self._unsent(group) for group in step["failed"].get("unsent", ())]
                raise error
            self._requests += step["requests"]
            await together(self._work, _AT_ONCE)
            # Commits are awaited last, so that transactions share blocks.
            if not self._replies:
                await self._answer(self._sent.popleft())
            name, message = "resume", {"replies": [self._replies.popleft()]}

    async def sign(self, transaction: Json, lifetime: float | None = None) -> AsyncSubmission:
        """Sign a transaction of the core."""
        ledger, operation = self.ledger, cbor2.loads(b64decode(transaction["operation"]))
        lifetime = min(lifetime or ledger._lifetime, self.max_lifetime)
        endorsers = self.endorsers if transaction["endorse"] else ()
        signed = sign(ledger.user, await ledger._network_id(), operation, lifetime, endorsers)
        if content := transaction["content"]:
            item = cbor2.dumps({"transaction": signed.item, "content": cbor2.loads(b64decode(content))})
            signed = replace(signed, item=item)
        files = self.files if transaction["attach"] else ()
        if "original" in transaction and (original := self.originals[transaction["original"]]):
            files = [*files, await aside(original.copy_into, self.directory)]
        return AsyncSubmission(ledger, signed, transaction["record"], transaction["only"], files)

    async def _work(self) -> None:
        while self._requests:
            await self._answer(self._requests.popleft())

    async def _answer(self, request: Json) -> None:
        try:
            if (answer := await self._perform(request)) is not None:
                self._replies.append({"id": request["id"], "ok": answer})
        except LedgerError as error:
            self.errors[request["id"]] = error
            kind = getattr(error, "kind", "")
            if isinstance(error, Failed):
                kind = _BY_KEEPER if any(one["code"] == _BY_KEEPER for one in error.errors) else "failed"
            self._replies.append({"id": request["id"], "error": kind})
            if isinstance(error, Unreachable | TooManyRequests) and not isinstance(self._obstacle, Unreachable):
                self._obstacle = error

    async def _perform(self, request: Json) -> str | None:
        """Return the answer, or `None` if a transaction was sent and must be awaited."""
        # Each further request would wait just as long.
        if "sent" in request and isinstance(self._obstacle, Unreachable):
            raise request["sent"]._unknown(f"its outcome is unknown, after this: {self._obstacle}")
        if "sent" in request:
            return str((await request["sent"].committed()).id)
        if self._obstacle:
            raise LedgerError(f"it was not tried, after this: {self._obstacle}")
        if "pause" in request:
            await sleep(request["pause"] / 1000)
            return ""
        if http := request.get("http"):
            return await self._http(http)
        if "sign" in request:
            self.ids[request["id"]] = proposal = str(request["sign"]["proposal"])
            await self.ledger._proposals.sign_and_wait(proposal)
            return proposal
        lifetime = None if "submit" in request else self.lifetime or await self.ledger.proposal_lifetime()
        signed = await self.sign(request.get("submit") or request["propose"], lifetime)
        self.ids[request["id"]] = signed.id
        if "submit" in request:
            await signed.submit()
            self._sent.append({"id": request["id"], "sent": signed})
            return None
        draft = await aside(Draft._of_signed, signed.signed.item, self.ledger.user.genesis, signed._files)
        await self.ledger._proposals.propose(draft, self.replaces, self.reason)
        return signed.id

    async def _http(self, http: Json) -> str:
        if http["path"] == TYPES_PATH and not http["only"]:
            return json.dumps(await self.ledger._privacy.types([self.sheet["type"]]))
        body = {"content": http["body"], "headers": {"content-type": "application/json"}} if http["body"] else {}
        connection = self.ledger.connection
        if body and not http["only"]:
            # Only one's own nodes know whether a compared row has the key of a private record.
            own = self.ledger.user.identity.organisation
            answer = (await connection.send_preferring(own, http["method"], http["path"], **body)).text
        else:
            answer = (await connection.send(http["method"], http["path"], only=http["only"], **body)).text
        # Rows of a public type may match private records, too.
        self._is_private |= bool(http["only"]) or '"private_id":' in answer
        return answer

    def _unsent(self, group: Json) -> dict[str, Json]:
        reason = group["refused"]["detail"] if "refused" in group else str(self.errors[group["request"]])
        return {"rows": group["rows"], "holders": group["holders"], "reason": reason}

    def _error(self, failure: Json) -> Exception:
        if "request" in failure:
            cause = self._obstacle or self.errors[failure["request"]]
            cause.submissions = tuple(one for each in self.errors.values() for one in each.submissions)
            return cause
        if rows := failure.get("rows"):
            error = BadRows([RowFault(*map(one.get, RowFault._fields)) for one in rows], self._is_private)
            error.errors = [each | {"index": one["row"]} for one in rows for each in one["values"].get("errors", ())]
            return error
        if refusal := failure.get("refused"):
            problem = {"type": f"urn:minidlt:problem:{refusal['kind']}", "title": "The edit is refused", "status": 409}
            return Refused.of(cast(api.Problem, refusal | problem))
        return ValueError(failure["usage"]) if "usage" in failure else LedgerError(failure["node"])
