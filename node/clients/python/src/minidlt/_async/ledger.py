"""The ledger as an application sees it."""

from __future__ import annotations

import json
import secrets
import time
from base64 import b64encode
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import date, datetime, timedelta
from hashlib import sha256
from io import BytesIO
from operator import index
from pathlib import Path
from types import TracebackType
from typing import Any

import cbor2

from .. import api
from ..documents import attachment_of, documents_of, with_documents
from ..draft import Draft
from ..encoding import PrivateContent, Signed, content, sign, to_json
from ..errors import BadDraft, LedgerError, Unanswered
from ..gaps import GapHandler, GapReport
from ..intent import intent
from ..keys import Key
from ..lists import check_records
from ..model import Block, Event, Folder, Found, Parties, PrivateRecord, ProposalResult, RowsResult, Transaction
from ..operations import signed_form
from ..parameters import condition, millis
from ..proofs import Proof, disclose, network_of
from ..refusals import ReceiptNotReady
from ..reports import finish_batch
from ..rows import edits_in, private_ids_of, private_records_in
from ..sheet import Per
from ..statements import Statement
from ..user import User
from ..values import Json, plain, text, with_decimals
from ..verifier import ask
from .batch import Progress
from .book import AsyncBook, Control
from .bulk import NOTHING_SUBMITTED, AsyncBulk, AsyncResults, RefusalHandler
from .connection import AsyncConnection, route
from .io import Records, aside, begin
from .node import AsyncNode
from .privacy import AsyncPrivacy, check_export
from .proposals import AsyncProposals
from .reader import AsyncReader, Outcome
from .records import AsyncKeyedRecords
from .schemas import AsyncSchemas
from .statements import fetch_balance, fetch_period
from .stream import AsyncStream, BlockFrame
from .submission import AsyncCommitted, AsyncSubmission, SendingHook, check, fetch_receipt
from .table import AsyncTable
from .tasks import AsyncTask

# The keys of entries begin so on the ledger.
_KEYS = {
    "users": "user",
    "nodes": "node",
    "organisations": "organisation",
    "policies": "policy",
    "record-types": "record-type",
    "contracts": "contract",
    "books": "book",
}


class AsyncLedger:
    """A ledger, used as one of its users.

    All requests are repeated if they are lost, and sent to another of the user's nodes if one fails. Nothing is ever
    committed twice by that.
    """

    def __init__(self, user: User, *, patience: float = 60, lifetime: float = 3600, partial: bool = False) -> None:
        """Use the ledger as this user. `patience` is how long to try, in seconds, if no node answers.

        Each node has so long to answer, too, but at least 8 s and at most 35 s. Attachments may take longer.

        A transaction that is not committed within `lifetime` seconds never will be.

        An answer is whole and current, or an error. With `partial`, all reads accept less.
        """
        # Else a transaction could be committed, the answer lost, and the next try be told that it has expired.
        if lifetime <= patience:
            raise ValueError("lifetime must be longer than patience")
        self.user = user
        self.connection = AsyncConnection(user, patience, partial)
        self._reader = AsyncReader(self.connection, user.identity.organisation)
        self._proposals = AsyncProposals(self.connection, user, self.send)
        self._privacy = AsyncPrivacy(self.connection, user)
        self._schemas = AsyncSchemas(self.connection)
        self._lifetime = lifetime
        self._network: bytes | None = None
        # It has an item for each call of `submit_all` that has not begun to submit.
        self._unsent: set[object] = set()

    @classmethod
    def open(
        cls, directory: str | Path, *, key: Key | None = None, passphrase: str | bytes | None = None, **settings: Any
    ) -> AsyncLedger:
        """Use the ledger as the user of this directory, such as ``network/users/trader``.

        A `key`, such as a `TokenKey`, signs in place of its ``user.key``. Reading needs neither.
        `passphrase` opens encrypted keys. Its default is that of `read_key`.
        """
        return cls(User.read(directory, key=key, passphrase=passphrase), **settings)

    async def close(self) -> None:
        """Close all connections. What still waits ends with an error, and so does a `submit_all` that never began."""
        await self.connection.close()
        if self._unsent:
            self._unsent.clear()
            raise LedgerError(NOTHING_SUBMITTED)

    async def __aenter__(self) -> AsyncLedger:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        # The program has failed already, and must see the cause.
        if error is not None:
            self._unsent.clear()
        await self.close()

    # Submitting

    async def submit(
        self,
        record: Json,
        *,
        record_type: str | None = None,
        private_to: Sequence[str] | None = None,
        attachments: Sequence[str | Path] = (),
        keep_for: timedelta | None = None,
        endorsers: Sequence[User] = (),
        before_sending: SendingHook | None = None,
        public_only: bool = False,
    ) -> AsyncSubmission:
        """Sign a record and submit it.

        With `private_to`, only these organisations and the user's own get the record and its `attachments`, and destroy
        them after `keep_for`. Everybody sees that it exists. Without it, all members get the attachments permanently:
        see `documents`. `endorsers` sign, too, if its type asks for that.

        `public_only` says that the record is meant for all members. Without it or `private_to`, a node is asked first,
        and `ValueError` is raised where private records are in use.

        If the answer was lost, raise `Unreachable`. Its `submissions` can be sent again; a new one would be a second
        record.

        `before_sending` gets a list with the submission before it is sent for the first time. If it raises an error,
        nothing is sent. Store the `kept` of the submission, and `resume` continues it after your program has ended.
        """
        terms = record_type, private_to, attachments, keep_for
        submission = await self._sign_record(
            record, *terms, endorsers=endorsers, lifetime=self._lifetime, public_only=public_only
        )
        return await self._submitted(submission, before_sending)

    async def _sign_record(
        self,
        record: Json,
        record_type: str | None,
        private_to: Sequence[str] | None,
        attachments: Sequence[str | Path],
        keep_for: timedelta | None,
        *,
        endorsers: Sequence[User],
        lifetime: float,
        public_only: bool,
    ) -> AsyncSubmission:
        if private_to is not None and public_only:
            raise ValueError("give either private_to or public_only")
        if private_to is not None:
            return await self._sign_private(
                record, record_type, private_to, attachments, keep_for, endorsers=endorsers, lifetime=lifetime
            )
        if keep_for is not None:
            raise ValueError("only private records have a term: give private_to")
        check_export(record, public_only=public_only)
        files = [Path(path) for path in attachments]
        encoded = await self._schemas.record(record_type, record)
        operation = _record(encoded, record_type)
        await self._privacy.check_public(record_type, public_only=public_only)
        if (filled := await self._privacy.with_computed(record_type, encoded)) is not encoded:
            operation = _record(filled, record_type)
        await self._privacy.check_records(record_type, [filled])
        return await self._sign_public(operation, record, lifetime, files=files, endorsers=endorsers)

    async def _sign_public(
        self,
        operation: Mapping[str, Any],
        record: Json,
        lifetime: float | None = None,
        *,
        files: Sequence[Path] = (),
        endorsers: Sequence[User] = (),
    ) -> AsyncSubmission:
        """Sign an operation that has its signed form, with these files as documents."""
        operation = with_documents(operation, [attachment_of(path) for path in files])
        signed = sign(self.user, await self._network_id(), operation, lifetime or self._lifetime, endorsers)
        return AsyncSubmission(self, signed, record, files=files)

    def submit_all(
        self,
        records: Records,
        *,
        record_type: str | None = None,
        on_refused: RefusalHandler | None = None,
        before_sending: SendingHook | None = None,
        public_only: bool = False,
    ) -> AsyncResults:
        """Submit many records, each in a transaction of its own, and yield each when it is committed.

        They are submitted while you loop over the result. With asyncio, you can also await it, and get a list.

        `on_refused` gets each record that was not committed, and the reason. Only after `Unreachable` it may still be:
        wait for the error's `submissions`. Without it, no more records are taken after the first of these. The error is
        raised when everything sent before is committed: then the ledger has what was yielded, and nothing else of it.
        The error has the `record`. `public_only` is as for `submit`.

        `before_sending` gets the submissions before they are sent for the first time: many at once if `records` is a
        list, and else one by one. Store the `kept` of each, and `resume` continues it if you leave the loop or your
        program ends. What it did not get was never sent.
        """
        check_records(records, "submit_all")
        network: list[bytes] = []

        async def all_pass(some: list[Json]) -> bool:
            # After an error, each record is checked alone.
            if len(some) > 1 and record_type in self._privacy.with_checks:
                with suppress(Exception):
                    return await self._privacy.check_records(record_type, await self._schemas.rows(record_type, some))
            return False

        async def signed(record: Json, place: str, has_passed: bool) -> Signed:
            check_export(record, public_only=public_only)
            record = await self._schemas.record(record_type, record, place)
            record = await self._privacy.with_computed(record_type, record)
            operation = _record(record, record_type, place)
            if not has_passed:
                await self._privacy.check_records(record_type, [record], place)
            return sign(self.user, network[0], operation, self._lifetime)

        async def start() -> int:
            await self._privacy.check_public(record_type, public_only=public_only)
            network.append(await self._network_id())
            return await self._next_height()

        bulk = AsyncBulk(self, all_pass, signed, on_refused, before_sending)
        return AsyncResults(bulk.run(records, begin(start())), self._unsent)

    def resume(self, kept: str, record: Json = None) -> AsyncSubmission:
        """Return a submission of which another one was `kept`. `committed()` sends the same bytes again, and waits.

        The result has the given `record`.
        """
        return AsyncSubmission.resume(self, kept, record)

    async def send(
        self,
        what: Mapping[str, Any] | Draft,
        *,
        endorsers: Sequence[User] = (),
        before_sending: SendingHook | None = None,
        consent: bool = False,
        no_consent: bool = False,
        public_only: bool = False,
        force: bool = False,
    ) -> AsyncSubmission:
        """Sign any operation and submit it, such as ``{"change": {"change_user": {…}}}``.

        It has the form in which the API shows it, but members may be written ``name@organisation``. Nodes endorse by
        themselves what policies ask of them; users must be named.

        A `Draft` is sent with the endorsements that it has, and those of `endorsers`. `before_sending` is as for
        `submit`. The other options are for edits, as in `revise`.
        """
        stated = intent(consent=consent, no_consent=no_consent, public_only=public_only, force=force)
        if isinstance(what, Draft):
            _require_nothing_stated(stated)
            draft = await aside(what.endorse, *endorsers)
            # Only they may see a private record, which comes with the draft.
            submission = AsyncSubmission(self, draft.signed, draft.operation, draft.holders, draft._files)
            return await self._submitted(submission, before_sending)
        return await self._submitted(await self._sign_operation(what, stated, endorsers=endorsers), before_sending)

    async def _sign_operation(
        self,
        what: Mapping[str, Any],
        stated: dict[str, Json],
        *,
        attachments: Sequence[str | Path] = (),
        endorsers: Sequence[User] = (),
        lifetime: float | None = None,
    ) -> AsyncSubmission:
        """Sign any operation. Edits that may be private or have moves go through the client core."""
        operation = await self._schemas.operation(what)
        files, given = [Path(path) for path in attachments], operation.get("revise") or ()
        types = [text(one["type"], "type") for one in given]
        if any("holders" in one for one in given) or (types and await self._privacy.need_comparing(types)):
            task, transaction = await self._prepare(given, stated, endorsers, files)
            return await task.sign(transaction, lifetime)

        # The core adds nothing to these edits, but must allow them before another organisation's node sees them.
        if any(map(self._privacy.is_mixed, types)):
            await self._prepare(given, stated, endorsers, files)
        await self._privacy.check_edits(given)
        return await self._sign_public(signed_form(operation), what, lifetime, files=files, endorsers=endorsers)

    async def _prepare(
        self,
        given: Json,
        stated: dict[str, Json],
        endorsers: Sequence[User] = (),
        files: Sequence[Path] = (),
        **how: bool,
    ) -> tuple[AsyncTask, Json]:
        edits = [{"holders": one.pop("holders", []), "edit": one} for one in await self._schemas.rows(None, given)]
        first = edits[0]["edit"]
        sheet = {"type": first["type"], "holders": edits[0]["holders"] or None, **stated}
        task = AsyncTask(self, sheet, endorsers, files)
        what: Json = {"edit": {"edit": first, **how}} if len(edits) == 1 else {"apply": {"edits": edits, **how}}
        return task, await task.run(what, [])

    # Proposals

    async def draft(
        self,
        record: Json,
        *,
        record_type: str | None = None,
        private_to: Sequence[str] | None = None,
        attachments: Sequence[str | Path] = (),
        keep_for: timedelta | None = None,
        endorsers: Sequence[User] = (),
        lifetime: float | None = None,
        public_only: bool = False,
    ) -> Draft:
        """Sign a record as `submit` does, and submit nothing. `propose` takes the result.

        `lifetime` is as for `propose`, but at most half of `keep_for`.
        """
        terms, lifetime = (record_type, private_to, attachments, keep_for), await self._proposals.lifetime(lifetime)
        submission = await self._sign_record(
            record, *terms, endorsers=endorsers, lifetime=lifetime, public_only=public_only
        )
        return await aside(Draft._of_signed, submission.signed.item, self.user.genesis, submission._files)

    async def propose(
        self,
        draft: Draft | Mapping[str, Any],
        *,
        replaces: str | None = None,
        reason: str = "",
        lifetime: float | None = None,
        consent: bool = False,
        no_consent: bool = False,
        public_only: bool = False,
        force: bool = False,
    ) -> api.WholeProposal:
        """Have the nodes keep a draft, and pass it on to everybody whose signature it needs.

        When nobody is missing any more, they submit it. A private one stays with its holders.

        An operation, such as ``{"revise": [edits.cancel(lot)]}``, is signed first. It waits for `lifetime` seconds: at
        most 90 days, and by default `proposal_lifetime`. If the same edits already wait for the user's signature, that
        proposal is signed instead. An earlier proposal of the user with other values for these records is withdrawn.

        `replaces` is the id of a proposal of the user, which ends in favour of this one. `reason` says why. The other
        options are for edits, as in `revise`.
        """
        stated = intent(consent=consent, no_consent=no_consent, public_only=public_only, force=force)
        if isinstance(draft, Draft):
            _require_nothing_stated(stated)
        elif draft.keys() == {"revise"}:
            if replaces is None and draft["revise"]:
                _, prepared = await self._prepare(await self._schemas.operation(draft["revise"]), stated, propose=True)
                if waiting := prepared.get("waiting"):
                    return await self._proposals.sign(waiting)
            draft, lifetime = await self._draft_edits(draft["revise"], stated, (), lifetime), None
        operation = await self._schemas.operation(draft)
        return await self._proposals.propose(operation, replaces, reason, lifetime, self._correct)

    async def _correct(self, draft: Draft) -> None:
        """Withdraw the user's proposals that have other values for the keyed records of a new draft."""
        private = [one["type"] for one in private_records_in(draft.operation) if "keyed" in one]
        types = [one["type"] for one in edits_in(draft.operation)] + private
        if not types or draft._is_proposed or draft.author != self.user.identity:
            return

        question = {"network": draft.network, "transaction": b64encode(draft.signed.item).decode()}
        await AsyncTask(self, self._table(types[0], None).sheet).run({"correct": question}, [])

    async def payments(self, draft: Draft) -> list[dict[str, Any]]:
        """Return what the user's organisation pays and receives by a draft. Show each `text` to whoever signs.

        Each has a `kind`, `book`, `account`, `asset` and `amount`, and the state `upon` which it happens, if not now.
        Issues, credit limits, freezes and forced moves are listed for any account.
        """
        question: Json = {"network": draft.network, "transaction": b64encode(draft.signed.item).decode()}
        # A private revision does not repeat the one that it replaces, so a node must be asked.
        if moving := next((one for one in private_records_in(draft.operation) if "consent" in one), None):
            task = AsyncTask(self, self._table(moving["type"], None).sheet)
            return list(with_decimals(await task.run({"payments": question}, []))["payments"])
        listed = (await self._privacy.types())["record_types"]
        types = {one["name"]: one["keyed"] for one in listed if one.get("keyed")}
        versions = {one["name"]: one["versions"] for one in listed if "versions" in one}
        question |= {"organisation": self.user.identity.organisation, "types": types, "versions": versions}
        return list(with_decimals(await aside(ask, {"payments": question}, BadDraft))["payments"])

    async def proposal_lifetime(self) -> float:
        """Return for how many seconds a proposal waits by default: 14 days, or one before version 3 of the rules."""
        return await self._proposals.lifetime()

    async def parties(
        self, record_type: str, records: Iterable[Json], *, private_to: Sequence[str] | None = None
    ) -> list[Parties]:
        """Group records of a type by the people who must sign them. Raise `BadRows` if the node refuses one."""
        task = AsyncTask(self, self._table(record_type, private_to).sheet)
        return [
            Parties(**one) for one in await task.run({"parties": {}}, await self._schemas.rows(record_type, records))
        ]

    async def propose_all(
        self,
        record_type: str,
        records: Iterable[Json],
        *,
        per: Per = "parties",
        private_to: Sequence[str] | None = None,
        keep_for: timedelta | None = None,
        lifetime: float | None = None,
        replaces: str | None = None,
        reason: str = "",
        on_progress: Progress = lambda _done, _total: None,
        public_only: bool = False,
    ) -> list[RowsResult]:
        """Propose records of a type without a key, in one proposal for each of their `parties`, or for each ``row``.

        A private record always has its own. Each that needs nobody is submitted, and waited for. Raise `BadRows`, and
        send none, if the node refuses one. With `replaces`, they must make one proposal. `public_only` is as for
        `submit`.

        If some fail, raise `IncompleteBatch` with the `results`. To repeat all would send the others twice.
        """
        sheet = self._table(record_type, private_to, public_only=public_only).sheet
        task = AsyncTask(self, sheet, (), (), lifetime, replaces, reason)
        how: dict[str, Json] = {"per": per, "replaces": replaces is not None}
        if keep_for is not None:
            if private_to is None or keep_for <= timedelta(0):
                raise ValueError("only private records have a term: give private_to, and a positive keep_for")
            how["keep_for"], task.max_lifetime = int(keep_for.total_seconds() * 1000), keep_for.total_seconds() / 2
        rows = await self._schemas.rows(record_type, records)
        parts = await task.run({"propose_all": how}, rows, lambda counts: on_progress(*counts))
        results = [
            RowsResult(one["rows"], one["waits_for"], task.ids.get(one["request"]), task.errors.get(one["request"]))
            for one in parts
        ]
        return finish_batch(results)

    async def proposals(
        self,
        *,
        folder: Folder | None = None,
        partial: bool = False,
        on_gaps: GapHandler | None = None,
        complete: bool = True,
    ) -> list[api.WaitingProposal]:
        """Return all proposals that wait for signatures, or all of a folder.

        Only the nodes of the user's organisation show private ones, so they are asked first. A node cannot list the
        proposals that need a private record which it lacks. `partial` and `on_gaps` are as for `transactions`.
        """
        return await self._proposals.all(folder, GapReport(partial, on_gaps))

    async def proposal_page(
        self,
        *,
        folder: Folder | None = None,
        limit: int | None = None,
        after: str | None = None,
        changes: int | None = None,
    ) -> api.WaitingProposals:
        """Return one page of them, and how many each folder has. `after` is the `next` of the page before.

        With the `changes` of an earlier page, wait up to 20 s until there are others.
        """
        return await self._proposals.page(folder=folder, limit=limit, after=after, changes=changes)

    async def proposal(self, transaction: str, *, ended: bool = False) -> Draft:
        """Return a proposal; with `ended`, even if it has ended.

        To sign it, read what it does, endorse it, and propose it again. The `record` of a private one is checked
        against what was signed.
        """
        return (await self._proposals.get(transaction, ended))[1]

    async def whole_proposal(self, transaction: str, *, ended: bool = False) -> tuple[api.WholeProposal, Draft]:
        """Return the node's details of a proposal, such as its notes and how it ended, and the same as `proposal`."""
        return await self._proposals.get(transaction, ended)

    async def proposal_attachment(self, draft: Draft, name: str, private_id: str | None = None) -> bytes:
        """Return one of the `attachments` of a proposal. Raise `BadDraft` if it is not the file that was signed.

        `private_id` says which of its `contents`, if several have a file of this name.
        """
        return await self._proposals.attachment(draft, name, private_id)

    async def decline(self, transaction: str, reason: str) -> api.WholeProposal:
        """Say that the user will not sign a proposal, and why. It ends if its policy cannot be met without him."""
        return await self._proposals.decline(transaction, reason)

    async def remark(self, transaction: str, text: str) -> api.WholeProposal:
        """Say something to the parties of a proposal. No other organisation gets it."""
        return await self._proposals.remark(transaction, text)

    async def sign_all(
        self, transactions: Iterable[str], *, on_progress: Progress = lambda _done, _total: None
    ) -> list[ProposalResult]:
        """Sign proposals that the user has read, and wait for the commits of those that are then complete.

        One failure stops no other. At the end, it raises `IncompleteBatch` with the `results`.
        """
        return await self._proposals.sign_all(transactions, on_progress)

    async def decline_all(
        self, transactions: Iterable[str], reason: str, *, on_progress: Progress = lambda _done, _total: None
    ) -> list[ProposalResult]:
        """Decline proposals. Failures are as for `sign_all`."""
        return await self._proposals.decline_all(transactions, reason, on_progress)

    async def withdraw(self, transaction: str | Draft) -> None:
        """Withdraw the user's signature on a proposal or a draft, or as an admin those of the organisation.

        Wait until that is on the ledger, and raise `Failed` if the proposal was committed first.
        """
        await self._proposals.withdraw(transaction)

    # Contracts

    async def call(self, contract: str, function: str, arguments: Json = None, *, fuel: int = 10_000_000) -> Any:
        """Call a contract, wait for the commit, and return what the function returned."""
        what = {"contract": contract, "function": function, "arguments": arguments, "fuel": fuel}
        committed = await (await self.send({"invoke": what})).committed()
        return committed.result.get("result")

    async def query(self, contract: str, function: str, arguments: Json = None) -> Any:
        """Ask a contract, without submitting anything."""
        path = route("contracts", contract, "query", function)
        headers = {"content-type": "application/json"}
        question = b"" if arguments is None else to_json(arguments, "arguments").encode()
        answer: api.Answered = await self.connection.json(path, method="POST", content=question, headers=headers)
        return answer["result"]

    async def _submitted(self, submission: AsyncSubmission, before_sending: SendingHook | None) -> AsyncSubmission:
        await submission.submit(before_sending)
        return submission

    async def _sign_private(
        self,
        record: Json,
        record_type: str | None,
        private_to: Sequence[str],
        attachments: Sequence[str | Path],
        keep_for: timedelta | None,
        *,
        endorsers: Sequence[User],
        lifetime: float,
    ) -> AsyncSubmission:
        if not isinstance(record, Mapping) or isinstance(private_to, str):
            raise TypeError("a private record is a map, and private_to a list of organisations")
        if keep_for is not None and keep_for <= timedelta(0):
            raise ValueError("a private record must be kept for some time, or for ever without keep_for")
        terms: dict[str, Any] = {"holders": self._holders(private_to)}
        encoded = plain(await self._schemas.record(record_type, record))
        if record_type is not None:
            terms["type"] = text(record_type, "record_type")
            listed = await self._privacy.types()
            encoded = await self._privacy.with_computed(record_type, encoded)
            fields = await self._private_fields(listed, terms["type"], terms["holders"], encoded)
            terms["needs"] = fields.get("needs")
            # All members see a deadline, so it is signed only if the lifetime is too long.
            if (deadline := fields.get("proposal_deadline")) and deadline / 1000 < time.time() + lifetime + 60:
                terms["deadline"] = deadline
        if keep_for is not None:
            terms["until"] = time.time_ns() // 1_000_000 + int(keep_for.total_seconds() * 1000)
            lifetime = min(lifetime, keep_for.total_seconds() / 2)
        files = tuple(Path(path) for path in attachments)
        attached = tuple(map(attachment_of, files))
        held = PrivateContent(self.user.identity, secrets.token_bytes(32), encoded, attached)
        operation = signed_form({"private": {"root": held.root(), **terms}})
        signed = sign(self.user, await self._network_id(), operation, lifetime, endorsers)
        item = cbor2.dumps({"transaction": signed.item, "content": held.to_map()})
        return AsyncSubmission(self, Signed(signed.id, signed.expires, item), record, terms["holders"], files)

    async def _private_fields(
        self, listed: api.RecordTypes, record_type: str, holders: list[str], record: Json
    ) -> dict[str, Any]:
        """Ask a holder whose signatures a private record needs and by when, if that depends on the content."""
        found = [one for one in listed["record_types"] if one["name"] == record_type and not one.get("keyed")]
        if not any('"organisation_in"' in json.dumps(one.get("policy")) or one.get("checks") for one in found):
            return {}
        path, headers = route("record-types", record_type, "compare"), {"content-type": "application/json"}
        body = json.dumps({"holders": holders, "rows": [{"content": record}]}).encode()
        answer: Any = await self.connection.json(path, method="POST", only=holders, content=body, headers=headers)
        return dict(answer["rows"][0].get("private", {}))

    def _holders(self, private_to: Sequence[str]) -> list[str]:
        if isinstance(private_to, str):
            raise TypeError("private_to is a list of organisations")
        return sorted({self.user.identity.organisation, *(text(one, "private_to") for one in private_to)})

    async def _network_id(self) -> bytes:
        if self._network is None:
            self._network = bytes.fromhex(await aside(network_of, self.user.genesis))
        return self._network

    # Keyed records

    def records(
        self,
        record_type: str,
        *,
        private_to: Sequence[str] | None = None,
        public_only: bool = False,
        typed: bool = False,
    ) -> AsyncKeyedRecords:
        """Return the records of a keyed type, to load, read and amend them.

        With `private_to`, the private ones that exactly these organisations and the user's own hold. A private type
        needs it only to choose between records with the same key. With `public_only`, no private record is read or
        changed.

        With `typed`, `get`, `list`, `history` and `follow` convert each `content` as the method `typed` does. A record
        then keeps the original in `json_content`, for edits.
        """
        return AsyncKeyedRecords(self._table(record_type, private_to, public_only=public_only), typed=typed)

    def book(self, name: str) -> AsyncBook:
        """Return a book, to set it and to read its balances."""
        return AsyncBook(self, text(name, "name"))

    async def typed(self, record_type: str, content: Json) -> Any:
        """Return a record's content with `Decimal`, `date` and `datetime`, by the current schema of its type.

        Fields of type ``number`` or format ``decimal`` become `Decimal`. What Python cannot hold exactly, such as a
        time with nanoseconds, stays a text.
        """
        return (await self._schemas.shape(record_type)).decode(content)

    def _table(self, record_type: str, private_to: Sequence[str] | None, *, public_only: bool = False) -> AsyncTable:
        holders = None if private_to is None else self._holders(private_to)
        return AsyncTable(self, text(record_type, "record_type"), holders, public_only=public_only)

    async def revise(
        self,
        edits: Sequence[api.Edit],
        *,
        attachments: Sequence[str | Path] = (),
        endorsers: Sequence[User] = (),
        consent: bool = False,
        no_consent: bool = False,
        public_only: bool = False,
        force: bool = False,
    ) -> AsyncCommitted:
        """Commit what the functions of `minidlt.edits` return, also of several types: all of it, or none.

        A conflict, such as a record that has changed since it was read, raises a refusal such as `StaleRevision`, or
        `Failed`. A single edit can have `attachments`; those of a public record go to all members. Public and private
        records can be mixed, if the private ones have the same holders.

        With `consent`, your organisation agrees to pay what the records say; with `no_consent`, it does not. Without
        either, a step or a change of the payments agrees, a dispute does not, and a remark that would agree is refused.

        Where private records are in use, a public edit raises `MayBePrivate` unless `public_only` says that it is meant
        to be public. One with the key of a private record that you signed raises `HeldPrivately` without `force`.
        """
        stated = intent(consent=consent, no_consent=no_consent, public_only=public_only, force=force)
        submission = await self._sign_operation({"revise": edits}, stated, attachments=attachments, endorsers=endorsers)
        return await (await self._submitted(submission, None)).committed()

    async def draft_edits(
        self,
        edits: Sequence[api.Edit],
        *,
        attachments: Sequence[str | Path] = (),
        lifetime: float | None = None,
        consent: bool = False,
        no_consent: bool = False,
        public_only: bool = False,
        force: bool = False,
    ) -> Draft:
        """Sign edits as `revise` does, and submit nothing. `propose` takes the result."""
        stated = intent(consent=consent, no_consent=no_consent, public_only=public_only, force=force)
        return await self._draft_edits(edits, stated, attachments, lifetime)

    async def _draft_edits(
        self,
        edits: Sequence[api.Edit],
        stated: dict[str, Json],
        attachments: Sequence[str | Path],
        lifetime: float | None,
    ) -> Draft:
        lifetime = await self._proposals.lifetime(lifetime)
        signed = await self._sign_operation({"revise": edits}, stated, attachments=attachments, lifetime=lifetime)
        return await aside(Draft._of_signed, signed.signed.item, self.user.genesis, signed._files)

    # Documents

    async def documents(self, transaction: str) -> list[api.Attachment]:
        """Return the name, size and SHA-256 of each document of a committed transaction, as its receipt proves them."""
        return list(documents_of(await aside((await self.receipt(transaction)).verify)))

    async def document(self, transaction: str, name: str) -> bytes:
        """Return one of them. A node that returns bytes other than those signed is skipped."""
        digests = {one["name"]: one["sha256"] for one in await self.documents(transaction)}
        if name not in digests:
            raise ValueError(f"transaction {transaction} has no document of this name: see its documents")

        async def download(node: AsyncNode) -> bytes:
            file = (await node.ask("GET", route("transactions", transaction, "attachments", name))).content
            if sha256(file).hexdigest() != digests[name]:
                raise Unanswered("it gives another file than the one that was signed")
            return file

        return await self.connection.first(download)

    # Private records

    async def private(self, transaction: str) -> PrivateRecord:
        """Return a private record that the user's organisation holds. In a batch, its `private_id` names it."""
        found = await self._private(transaction)
        held = found["content"]
        return PrivateRecord(transaction, held["record"], found["holders"], held.get("attachments", []), found)

    async def attachment(self, transaction: str, name: str) -> bytes:
        """Return a file that is attached to a private record."""
        path = route("transactions", transaction, "attachments", name)
        answer = await self.connection.send("GET", path, only=[self.user.identity.organisation])
        return answer.content

    async def share(self, transaction: str, organisation: str) -> AsyncCommitted:
        """Give a private record to one more organisation."""
        private = await self._committed_private(transaction)
        what = {"share": {"record": transaction, "root": private["root"], "with": organisation}}
        return await (await self.send({"custody": what})).committed()

    async def purge(self, transaction: str, *, endorsers: Sequence[User] = ()) -> AsyncCommitted:
        """Have the current holders destroy a private record. An admin of each must agree.

        A former holder keeps its revisions until it calls this, too.
        """
        own = self.user.identity.organisation
        current = await self._current_holders(transaction)
        what = {"purge": {"record": transaction, "holders": current if own in current else [own]}}
        return await (await self.send({"custody": what}, endorsers=endorsers)).committed()

    async def disclose(self, transaction: str, fields: Sequence[str]) -> Proof:
        """Prove some fields of a private record to anybody, without revealing the others."""
        found, receipt = await self._private(transaction), await self.receipt(transaction)
        disclosure = disclose(receipt.text, found["content"], list(fields))
        return Proof(disclosure, self.user.genesis, transaction, receipt.superseded)

    async def _private(self, transaction: str) -> api.PrivateContent:
        own = [self.user.identity.organisation]
        return await self.connection.json(route("transactions", transaction, "private"), only=own)

    async def _committed_private(self, transaction: str) -> api.PrivateRecord:
        # Without its content, which may be lost: then it can still be purged.
        found: Outcome = await self.connection.json(route("transactions", transaction))
        shown = check(found)["transaction"]
        ids = private_ids_of(shown["id"], shown["operation"])
        if transaction.lower() not in ids:
            why = "is a batch: give the private_id of a record" if ids else "holds no private record"
            raise ValueError(f"transaction {transaction} {why}")
        return private_records_in(shown["operation"])[ids.index(transaction.lower())]

    async def _current_holders(self, private_id: str) -> list[str]:
        private = await self._committed_private(private_id)
        if (record_type := private.get("type")) and await self._privacy.has_any([record_type]):
            records = self.records(record_type, private_to=private.get("first_holders", private["holders"]))
            # A lost record can be purged, too. The ledger refuses holders that are not the current ones.
            with suppress(LedgerError):
                if "key" in (held := await self._private(private_id)):
                    is_common = (await self.entry("record-types", record_type))["value"]["keyed"].get("common")
                    name = f"{held['key']}" if is_common else f"{held['key']}@{held['owner']}"
                    return (await records.get(name))["holders"]
        return [one for one in private["holders"] if one not in private.get("leaving", ())]

    # Reading

    async def status(self) -> api.Status:
        """Return the status of the node that answers: its last block, its peers, and who is missing."""
        return await self.connection.json("/v1/status")

    async def transaction(self, transaction: str) -> Transaction:
        """Return a transaction on the ledger, or one that waits for a block.

        Raise `Expired` or `Rejected` if it will never be committed.
        """
        found = check(await self._reader.transaction(transaction))
        if found["status"] == "pending":
            return Transaction.of(found["transaction"], None)
        return Transaction.of(found["transaction"], found.get("height"), found.get("result"), found.get("revisions"))

    async def transactions(
        self,
        *where: tuple[str, str, Json],
        author: str | None = None,
        organisation: str | None = None,
        operation: str | None = None,
        record_type: str | None = None,
        contract: str | None = None,
        start: int | None = None,
        end: int | None = None,
        since: datetime | None = None,
        until: datetime | None = None,
        newest: bool = False,
        partial: bool = False,
        on_gaps: GapHandler | None = None,
        complete: bool = True,
    ) -> AsyncIterator[Found]:
        """Find transactions by their records, author or time.

        A condition is ``("price", "ge", 27)``, with ``eq``, ``ge``, ``gt``, ``le`` or ``lt``. One record must meet all.
        `start` and `end` are the heights of the first and the last block, `since` and `until` their times.

        If no node can search all private records of the user's organisation, raise an error that has the `gaps`, unless
        `on_gaps` takes them. `partial` accepts them, and also a node that lacks blocks. `complete` states the default.
        """
        asked = [("where", condition(*one)) for one in where]
        given: dict[str, Any] = {
            "author": author,
            "organisation": organisation,
            "operation": operation,
            "type": record_type,
        }
        given |= {"contract": contract, "from": start, "to": end, "since": millis(since), "until": millis(until)}
        given |= {"order": "desc" if newest else None, "limit": "100"}
        asked += [(name, _parameter(value, name)) for name, value in given.items() if value is not None]
        async for one in self._reader.search(asked, GapReport(partial or self.connection.partial, on_gaps)):
            yield Found.of(one)

    async def receipt(self, transaction: str) -> Proof:
        """Return the proof that a transaction was committed, and with which result."""
        return await fetch_receipt(self, transaction, ReceiptNotReady)

    async def statement(
        self,
        record_type: str,
        path: str | Path,
        *,
        since: datetime | None = None,
        until: datetime | None = None,
        organisation: str | None = None,
        disclose: Iterable[str] = (),
    ) -> Statement:
        """Write all records of a type that concern an organisation to a file, with the proof that none is missing.

        The type needs a tally. The period begins with it, or at `since` if that is later, and ends just before `until`,
        or the last block. The organisation is the user's unless one is named. Of private records, it shows only the
        fields and attachments in `disclose`.

        The file appears complete and verified, or not at all, and only its owner can read it.
        """
        table = self._table(record_type, None)
        return await fetch_period(
            table, Path(path), organisation=organisation, since=since, until=until, disclose=disclose
        )

    async def balance_proof(
        self,
        book: str,
        path: str | Path,
        *,
        asset: str = "",
        account: str = "",
        since: date | str | None = None,
        at: date | str | None = None,
        value_date: date | str | None = None,
        control: Control | None = None,
        disclose: Iterable[str] = (),
    ) -> Statement:
        """Like `statement`, for the balance of exactly this account, or else the amount outstanding.

        With `since`, it also proves all `movements`. Times are inclusive, and a date is a whole day in UTC. The ledger
        must have a block after `at`; the default is the latest state.

        With `value_date` instead of `at`, ``details["final"]`` tells whether that day is closed. With `control`, it
        proves the credit limit or the number of freezes. Only a freeze needs no `asset`.

        In a private book, each movement has the `fields` of its record that `disclose` names, such as the key.
        """
        subject = {
            "account": text(account, "account"),
            "asset": "" if control == "freeze" else text(asset, "asset"),
            "value_date": plain(value_date, "value_date"),
            "control": control,
        }
        table = self._table(text(book, "book"), None)
        return await fetch_balance(table, Path(path), subject, since=since, at=at, disclose=disclose)

    async def entries(self, kind: str) -> list[dict[str, Any]]:
        """List ``users``, ``nodes``, ``organisations``, ``policies``, ``record-types``, ``books`` or ``contracts``."""
        found: dict[str, Any] = await self.connection.json(route(kind))
        return list(next(value for value in found.values() if isinstance(value, list)))

    async def entry(self, kind: str, name: str) -> dict[str, Any]:
        """Return one entry, such as ``entry("users", "trader@Org01")``.

        It is as it was before the last block, because this is the newest state that can be proven.
        """
        return await self.connection.json(route(kind, name))

    async def inbox(self, *, partial: bool = False) -> api.Inbox:
        """Return the proposals, breaks and steps that wait for the user. With `partial`, it may have `gaps`."""
        own = [self.user.identity.organisation]
        found: api.Inbox = await self.connection.json("/v1/inbox", only=own, params=GapReport(partial).query)
        return found

    async def display_names(self) -> dict[str, str]:
        """Return what users are called, by ``name@organisation``. Nothing proves it: show the identity beside it."""
        found: api.DisplayNames = await self.connection.json("/v1/display-names")
        return {"{name}@{organisation}".format(**one["user"]): one["display_name"] for one in found["display_names"]}

    async def set_display_name(self, user: str, name: str | None) -> None:
        """Set the user's own display name, or as an admin one of the organisation. ``None`` erases it at all nodes."""
        body, own = json.dumps({"display_name": name or ""}).encode(), [self.user.identity.organisation]
        path = route("users", user, "display-name")
        await self.connection.send("PUT", path, content=body, headers={"content-type": "application/json"}, only=own)

    async def prove(self, kind: str, name: str) -> Proof:
        """Return the proof of an entry, or that there is none."""
        answer = await self.connection.send("GET", route(kind, name), params={"proof": "true"})
        return Proof(answer.text, self.user.genesis, f"{_KEYS[kind]}/{text(name, 'name')}")

    async def history(self, kind: str, name: str) -> AsyncIterator[api.HistoricChange]:
        """Yield who changed an entry, the first change first."""
        after = None
        while True:
            params = {"after": after} if after else None
            page: api.Changes = await self.connection.json(route(kind, name, "history"), params=params)
            for change in page["changes"]:
                yield change
            after = page["next"]
            if after is None:
                return

    def blocks(
        self,
        start: int | None = None,
        *,
        previous: str | None = None,
        without_lost: bool = False,
        record_type: str | None = None,
        where: Sequence[tuple[str, str, Json]] = (),
    ) -> AsyncIterator[Block]:
        """Yield each block once, from this height on, and then new ones as they are committed.

        With `record_type` or `where`, as in `transactions`, each block has only the transactions with such a record.
        Private records that the node does not show pass by their type alone; shares and purges all do.

        It continues across a recovery of the network, and warns if the user's genesis file is from before.

        Raise `ChainReplaced` if a block does not follow the one before. To have this checked also after a restart of
        your program, store the `hash` of each block, and give that of the last one as `previous`.

        Raise `Unreachable` if a block has a private record of the user's organisation, and no node of it shows this
        in time. Then begin again with this block. If the record is permanently lost, pass ``without_lost=True``: the
        block comes, and this transaction has no `records` and is marked as `lost`.
        """
        if previous is not None and start is None:
            raise ValueError("previous is the hash of the block before start: give start, too")
        only = {"where": [condition(*one) for one in where]}
        only["type"] = [] if record_type is None else [text(record_type, "record_type")]
        return self._blocks(begin(self._start(start)), only, previous, without_lost)

    async def _blocks(
        self, start: Awaitable[int], only: dict[str, list[str]], previous: str | None, without_lost: bool
    ) -> AsyncIterator[Block]:
        network = (await self._network_id()).hex()
        stream = AsyncStream[BlockFrame](self.connection, await start, only, network=network, previous=previous)
        async for frame in stream.frames():
            committed = frame["created"] / 1000 if without_lost else None
            await self._reader.complete(frame["content"], stream.source, committed=committed)
            yield Block.of(frame)

    async def certified_blocks(self, start: int = 1) -> AsyncIterator[dict[str, Any]]:
        """Yield the blocks as they were signed, from this height to the last one that the node has.

        Each is a map of `block`, `certificate` and `results`; hashes, signatures and transactions are bytes. Only their
        heights are checked here: the caller has all that it needs to verify them.
        """
        height = max(index(start), 1)

        async def page(node: AsyncNode) -> list[dict[str, Any]]:
            return _certified((await node.ask("GET", "/v1/certified-blocks", params={"from": height})).content, height)

        while blocks := await self.connection.first(page):
            height += len(blocks)
            for one in blocks:
                yield one

    def events(self, contract: str, name: str | None = None, *, start: int | None = None) -> AsyncIterator[Event]:
        """Yield the events of a contract, each once, from this height on, and then new ones as they come."""
        parameters = {"contract": text(contract, "contract"), **({} if name is None else {"event": text(name, "name")})}
        return _events(self._frames(parameters, start))

    def _frames(
        self, parameters: dict[str, str], start: int | None, is_private: Callable[[], Awaitable[bool]] | None = None
    ) -> AsyncIterator[Any]:
        """Yield the frames of a stream that does not have every block."""
        return self._follow(parameters, begin(self._start(start)), is_private)

    async def _follow(
        self, parameters: dict[str, str], start: Awaitable[int], is_private: Callable[[], Awaitable[bool]] | None
    ) -> AsyncIterator[Any]:
        network = (await self._network_id()).hex()
        only = self.user.identity.organisation if is_private and await is_private() else None
        async for frame in AsyncStream[Any](self.connection, await start, parameters, network=network).frames(only):
            yield frame

    async def _start(self, start: int | None) -> int:
        return await self._next_height() if start is None else index(start)

    async def _next_height(self) -> int:
        return (await self.status())["height"] + 1


async def _events(frames: AsyncIterator[api.ContractEvents]) -> AsyncIterator[Event]:
    async for frame in frames:
        for event in frame["events"]:
            yield Event(frame["height"], event["transaction"], event["name"], event["data"], event)


def _require_nothing_stated(stated: dict[str, Json]) -> None:
    """Refuse options that can no longer have an effect."""
    if any(stated.values()):
        raise ValueError("a draft is already signed: give consent, no_consent, public_only and force to draft_edits")


def _parameter(value: object, name: str) -> str:
    """Write a value in a query. Of an enum's member, `str` alone may give the name."""
    return str(plain(value, name) if isinstance(value, str | int) else value)


def _record(record: Json, record_type: str | None, place: str = "") -> dict[str, Any]:
    typed = {} if record_type is None else {"type": text(record_type, "record_type")}
    return {"record": {**typed, "contents": [content(record, place)]}}


def _certified(page: bytes, first: int) -> list[dict[str, Any]]:
    """Read the blocks of a page. An answer with other blocks than were asked for counts as none."""
    stream = BytesIO(page)
    blocks: list[dict[str, Any]] = []
    with suppress(cbor2.CBORDecodeError, KeyError, TypeError):
        while stream.tell() < len(page):
            one = cbor2.load(stream)
            if one["block"]["header"]["height"] != first + len(blocks):
                break
            blocks.append(one)
        else:
            return blocks
    raise Unanswered(f"its answer does not have block {first + len(blocks)} in its place")
