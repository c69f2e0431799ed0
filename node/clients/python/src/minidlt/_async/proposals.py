"""The requests about proposals. The methods of `Ledger` say what they do."""

from __future__ import annotations

import json
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping
from contextlib import suppress
from functools import partial
from hashlib import sha256
from typing import Any, cast

from .. import api
from ..draft import DAY, Draft
from ..encoding import parts_of
from ..errors import BadDraft, Failed, LedgerError, Refused
from ..gaps import GapReport
from ..model import ProposalResult
from ..notes import sign_note
from ..refusals import NotFound, PolicyNotMet, PrivateNotHeld
from ..reports import finish_batch
from ..rows import private_records_in
from ..user import User
from .batch import Progress, each_of
from .connection import AsyncConnection, route
from .io import aside, sleep
from .node import AsyncNode
from .submission import AsyncSubmission, check
from .upload import AsyncUpload

_LIFETIME = 14 * DAY
# A node waits for a change for 20 s at most.
_CHANGE_TIMEOUT = 35.0
_CONFLICT = 409
_COMMIT_TIMEOUT = 60
_POLL = 0.2


class AsyncProposals:
    """The proposals, as one user sees them."""

    def __init__(
        self, connection: AsyncConnection, user: User, send: Callable[[Mapping[str, Any]], Awaitable[AsyncSubmission]]
    ) -> None:
        self._connection = connection
        self._user = user
        self._own = [user.identity.organisation]
        self._send = send
        self._has_long_lifetimes = False

    async def lifetime(self, given: float | None = None) -> float:
        """Return the given lifetime, or else the default."""
        if given is not None:
            return given

        if not self._has_long_lifetimes:
            status: api.Status = await self._connection.json("/v1/status")
            # Some retired rules limit a transaction to a day, and their ledgers still take changes of the registry.
            self._has_long_lifetimes = not status["rules"].get("retired")
        return _LIFETIME if self._has_long_lifetimes else DAY

    async def page(self, **query: str | int | None) -> api.WaitingProposals:
        """Return one page, from the user's organisation if it answers."""
        params = {name: value for name, value in query.items() if value is not None}
        timeout = _CHANGE_TIMEOUT if "changes" in params else None

        async def get(node: AsyncNode) -> api.WaitingProposals:
            return await node.json("GET", "/v1/proposals", params=params, timeout=timeout)

        if len(self._connection.nodes) > 1:
            try:
                return await self._connection.first(get, only=self._own, is_enough=lambda: True)
            except LedgerError as error:
                if error.gaps is not None:
                    raise
        return await self._connection.first(get)

    async def all(self, folder: str | None, gaps: GapReport) -> list[api.WaitingProposal]:
        """Return those of all pages."""
        found: list[api.WaitingProposal] = []
        after = None
        while True:
            page = await self.page(folder=folder, after=after, **gaps.query)
            found += page["proposals"]
            gaps.add(page)
            if (after := page.get("next")) is None:
                return found

    async def get(self, transaction: str, ended: bool = False) -> tuple[api.WholeProposal, Draft]:
        """Return a proposal as a node tells it, and as it was signed."""
        path, params = route("proposals", transaction), {"ended": "true"} if ended else None
        found: api.WholeProposal
        try:
            found = await self._connection.json(path, params=params)
        except NotFound as error:
            # Other organisations' nodes show no private ones. But the user may have no others.
            try:
                found = await self._connection.json(path, params=params, only=self._own)
            except LedgerError as own:
                raise (error if type(own) is LedgerError else own) from None
        draft = await aside(Draft._of_proposal, found, self._user.genesis)
        if draft.id != transaction:
            raise LedgerError("the node answered with another proposal")
        return found, draft

    async def attachment(self, draft: Draft, name: str, private_id: str | None) -> bytes:
        """Return a file, if it is the one that was signed."""
        parts: list[dict[str, Any]] = draft.contents or [{"id": draft.id, "attachments": draft.attachments}]
        parts = [part for part in parts if private_id in {None, part["id"]}]
        files = {part["id"]: one for part in parts for one in reversed(part["attachments"]) if one["name"] == name}
        if len(files) > 1:
            raise ValueError(f"several records of proposal {draft.id} have this attachment: give a private_id")
        if not files:
            raise ValueError(f"proposal {draft.id} has no attachment of this name: see its attachments")
        record, signed = files.popitem()
        path = route("proposals", record, "attachments", name)
        file = (await self._connection.send("GET", path, only=self._nodes_for(draft))).content
        if sha256(file).hexdigest() != signed["sha256"]:
            raise BadDraft(f"the node gave another file than the one in proposal {draft.id}; sign nothing")
        return file

    async def propose(
        self,
        draft: Draft | Mapping[str, Any],
        replaces: str | None = None,
        reason: str = "",
        lifetime: float | None = None,
        correct: Callable[[Draft], Awaitable[None]] | None = None,
    ) -> api.WholeProposal:
        """Propose a draft, or add its endorsements to those that are there. `correct` ends those that it outdates."""
        check_reason(replaces, reason)
        if not isinstance(draft, Draft):
            draft = await aside(partial(Draft.sign, lifetime=await self.lifetime(lifetime)), self._user, draft)
        elif lifetime is not None:
            raise ValueError("a draft has its lifetime: leave it out")
        if replaces is not None:
            await self._replace(replaces, draft, reason)
        elif correct is not None:
            await correct(draft)
        is_keyed = any("keyed" in one for one in private_records_in(draft.operation))
        # The node that told the tag has the revision before it.
        only = self._nodes_for(draft) if is_keyed or draft._is_proposed else draft.holders
        item = parts_of(draft.signed.item)[0] if draft._is_proposed else draft.signed.item
        upload = AsyncUpload(draft.id, draft._files, self._connection.patience)

        async def post(node: AsyncNode) -> api.WholeProposal:
            headers = {"content-type": "application/cbor"}
            return await node.json("POST", "/v1/proposals", content=item, headers=headers)

        return await self._connection.first(lambda node: upload.offer(node, partial(post, node)), only=only)

    async def decline(self, transaction: str, reason: str) -> api.WholeProposal:
        """Decline a proposal."""
        _, draft = await self.get(transaction)
        return await self._note(transaction, self._nodes_for(draft), kind="decline", text=reason)

    async def remark(self, transaction: str, text: str) -> api.WholeProposal:
        """Comment on a proposal."""
        return await self._note(transaction, self._own, kind="remark", text=text)

    async def sign(self, transaction: str) -> api.WholeProposal:
        """Endorse a proposal. It is safe to repeat."""
        found, draft = await self.get(transaction)
        if self._user.identity in draft.endorsers:
            return found
        return await self.propose(await aside(draft.endorse, self._user))

    async def sign_and_wait(self, transaction: str) -> None:
        """Also wait for the commit, if it is complete."""
        if (await self.sign(transaction))["complete"]:
            await self._committed(transaction, time.monotonic() + _COMMIT_TIMEOUT)

    async def sign_all(self, transactions: Iterable[str], on_progress: Progress) -> list[ProposalResult]:
        """Sign many proposals. Then wait for the commits of those that are complete."""
        results = await _for_all(transactions, self.sign, on_progress)
        end = time.monotonic() + _COMMIT_TIMEOUT

        # They share one deadline, which each commit extends. So an absent author costs the timeout only once.
        async def wait(result: ProposalResult) -> None:
            nonlocal end
            await self._committed(result.id, end)
            end = time.monotonic() + _COMMIT_TIMEOUT

        await each_of([one for one in results if one.proposal and one.proposal["complete"]], wait)
        return finish_batch(results)

    async def decline_all(
        self, transactions: Iterable[str], reason: str, on_progress: Progress
    ) -> list[ProposalResult]:
        """Decline many proposals."""
        return finish_batch(await _for_all(transactions, lambda one: self.decline(one, reason), on_progress))

    async def _committed(self, transaction: str, end: float) -> None:
        """Wait for the commit of a complete proposal. Only its author's nodes may be allowed to submit it."""
        while True:
            with suppress(NotFound):
                found: Any = await self._connection.json(route("transactions", transaction))
                if check(found)["status"] == "committed":
                    if found["result"]["status"] == "failed":
                        raise Failed(transaction, found["height"], found["result"]["reason"], found.get("errors", ()))
                    return
            if time.monotonic() >= end:
                break
            await sleep(_POLL)

        refusal = (await self.get(transaction, ended=True))[0].get("refusal")
        why = refusal["detail"] if refusal else "check it later"
        raise LedgerError(f"proposal {transaction} is signed, but not committed: {why}")

    async def withdraw(self, what: str | Draft, **more: bool) -> None:
        """Withdraw the user's own signature, or else a colleague's. Nodes refuse what the user may not withdraw."""
        if not isinstance(what, Draft):
            _, what = await self.get(what, ended=True)
        me = self._user.identity
        user = min((what.author, *what.endorsers), key=lambda one: (one != me, one.organisation != me.organisation))
        submission = await self._send({"withdraw": {"proposal": what.id, "user": str(user), **more}})
        await submission.committed()

    def _nodes_for(self, draft: Draft) -> list[str] | None:
        """Return whose nodes may learn more of a proposal than its id, unless all may."""
        return self._own if draft.holders else None

    async def _replace(self, transaction: str, draft: Draft, text: str) -> None:
        """End a proposal, unless its replacement would be refused."""
        _, before = await self.get(transaction, ended=True)
        file, only = json.loads(draft.text), self._nodes_for(draft)
        # No node gets the new signature until the old one is void, so both are never committed.
        signed = {"body": file["body"], "signature": "", "endorsements": file["endorsements"]}
        report: api.Explained = await self._post("/v1/transactions/explain", signed, only)
        if (refusal := report["refusal"]) and refusal["kind"] not in {PolicyNotMet.kind, PrivateNotHeld.kind}:
            problem = {"type": f"urn:minidlt:problem:{refusal['kind']}", "detail": refusal["detail"]}
            title = f"Proposal {transaction} is not replaced"
            raise Refused.of(cast(api.Problem, {**problem, "title": title, "status": _CONFLICT}))
        if report["met"] and not draft.endorsers:
            raise LedgerError(f"nobody else must sign the correction: submit it, and withdraw proposal {transaction}")
        await self._note(transaction, self._nodes_for(before) or only, kind="replace", text=text, replacement=draft.id)
        await self.withdraw(before, replaced=True)

    async def _note(self, transaction: str, only: list[str] | None, **content: str) -> api.WholeProposal:
        signed = await aside(sign_note, self._user, transaction, content)
        return await self._post(route("proposals", transaction, "notes"), signed, only)

    async def _post[Answer](self, path: str, body: object, only: list[str] | None) -> Answer:  # type: ignore[type-var, unused-ignore]
        request: dict[str, Any] = {
            "content": json.dumps(body).encode(),
            "headers": {"content-type": "application/json"},
        }
        return await self._connection.json(path, method="POST", only=only, **request)


def check_reason(replaces: str | None, reason: str) -> None:
    """Refuse a reason without a proposal to replace."""
    if replaces is None and reason:
        raise ValueError("a reason is for a replacement: give replaces")


async def _for_all(
    transactions: Iterable[str], work: Callable[[str], Awaitable[Any]], on_progress: Progress
) -> list[ProposalResult]:
    """Do the same with many proposals."""
    # Each character would be an id.
    if isinstance(transactions, str):
        raise TypeError("a list of ids is expected")
    results = [ProposalResult(one) for one in dict.fromkeys(transactions)]

    async def settle(result: ProposalResult) -> None:
        result.proposal = await work(result.id)

    await each_of(results, settle, on_progress)
    return results
