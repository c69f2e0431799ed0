"""What the ledger holds, as the API returns it."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any, Literal, NamedTuple, cast

from . import api
from .errors import LedgerError
from .rows import edits_in, lacks_content, private_ids_of, private_records_in, private_views_of
from .user import Identity

# The largest block as JSON is smaller.
MAX_FRAME_BYTES = 128 << 20

Folder = Literal["asks_you", "yours", "others", "ended"]
"""Where a proposal is, as the user sees it. Each is in one folder."""


def moment(millis: int) -> datetime:
    """Return a time of the ledger."""
    return datetime.fromtimestamp(millis / 1000, UTC)


@dataclass(frozen=True)
class Transaction:
    """A transaction on the ledger."""

    id: str
    author: Identity
    operation: api.SignedOperation
    """What it does, by the name of the operation, such as ``{"record": {"contents": […]}}``."""
    content: dict[str, Any] | None
    """A private record on the ledger, if the user may see it and it was not destroyed."""
    json: api.Transaction
    """All that the API says of it."""
    height: int | None = None
    """The block that it is in, or `None` while it waits for one."""
    result: api.Result | None = None
    """The result. In blocks, `None` if it succeeded and there are no details."""
    revisions: list[api.RevisionStatus] = field(default_factory=list)
    """The revisions that it made, and whether they are superseded. Only set for search matches."""

    @property
    def records(self) -> list[Any]:
        """Its records, also a private one that the user may see.

        Of a keyed type, the new contents, unless it failed: an amendment is among them, and a cancellation is not.
        Raise `LedgerError` for an operation of a later release, which may have records.
        """
        if self.result is not None and self.result["status"] == "failed":
            return []
        if unknown := self.operation.keys() - api.SignedOperation.__annotations__.keys():
            raise LedgerError(f"transaction {self.id} has the unknown operation {min(unknown)!r}; upgrade this library")
        if "record" in self.operation:
            return list(self.operation["record"]["contents"])
        return [row for row in self._rows() if row is not None]

    def _rows(self) -> list[Any]:
        """Return the new content of each edit and private record, or `None`."""
        rows: list[Any] = [edit.get("content") for edit in edits_in(self.operation)]
        for record, view in zip(private_records_in(self.operation), private_views_of(self.json), strict=False):
            keyed: Any = record.get("keyed", {})
            rows.append(None if keyed == "secret" or "cancel" in keyed else view.get("content"))
        return rows

    @property
    def private_ids(self) -> list[str]:
        """The ids by which its private records are read, shared, disclosed and purged."""
        return private_ids_of(self.id, self.operation)

    @property
    def lost(self) -> bool:
        """Whether it is a private record of the user's organisation that none of its nodes showed in time.

        Only `blocks` with `without_lost` yields such. Ask for the transaction later: a node may still get the record.
        """
        return self.height is not None and lacks_content(self.json)

    @classmethod
    def of(
        cls,
        value: api.Transaction,
        height: int | None,
        result: api.Result | None = None,
        revisions: list[api.RevisionStatus] | None = None,
    ) -> Transaction:
        """Read a transaction as the API gives it."""
        author = Identity.of(value["author"])
        result = value.get("result") if result is None else result
        return cls(
            value["id"], author, value["operation"], value.get("content"), value, height, result, revisions or []
        )


@dataclass(frozen=True)
class Found:
    """A transaction that was found, and its place."""

    height: int
    position: int
    created: datetime
    result: api.Result
    transaction: Transaction
    matches: list[int]
    """Which of its records meet the conditions, from 0."""
    edits: list[int] = field(default_factory=list)
    """Of ``revise`` and ``batch``: which rows meet them, also cancellations. `transaction.revisions` has each."""

    @classmethod
    def of(cls, value: api.FoundTransaction) -> Found:
        """Read a transaction as the API finds it."""
        height, result = value["height"], value["result"]
        transaction = Transaction.of(value["transaction"], height, result, value.get("revisions"))
        matches = value["matches"]
        if edits := transaction.operation.keys() & {"revise", "batch"}:
            # The node counts rows, and not all of them are among the records.
            found = set(matches) if transaction.records else set()
            places = [at for at, row in enumerate(transaction._rows()) if row is not None]
            matches = [at for at, place in enumerate(places) if place in found]
        elif "keyed" in transaction.operation.get("private", {}) and not transaction.records:
            matches = []
        created = moment(value["created"])
        return cls(height, value["position"], created, result, transaction, matches, value["matches"] if edits else [])


@dataclass(frozen=True)
class Block:
    """A block of the chain."""

    height: int
    hash: str
    created: datetime
    transactions: list[Transaction]
    json: api.Block | api.GenesisBlock
    """All that the API says of it."""

    @property
    def recovery(self) -> api.Recovery | None:
        """The recovery of the network after which this block is the first."""
        return cast(api.Block, self.json).get("recovery")

    @classmethod
    def of(cls, value: api.Block | api.GenesisBlock) -> Block:
        """Read a block as the API gives it."""
        transactions = [Transaction.of(one, value["height"]) for one in value.get("content", [])]
        return cls(value["height"], value["hash"], moment(value["created"]), transactions, value)


@dataclass(frozen=True)
class Event:
    """An event that a contract emitted."""

    height: int
    transaction: str
    name: str
    data: Any
    json: api.ContractEvent


@dataclass(frozen=True)
class RevisionEvent:
    """A revision of a keyed record, and the block that made it."""

    height: int
    name: str
    revision: int
    cancelled: bool
    content: dict[str, Any]
    json: api.RecordEvent
    """All that the API says of it, such as its `author` and its `changes`."""


@dataclass(frozen=True)
class PrivateRecord:
    """The content of a private record, which only members of its holders see."""

    id: str
    record: dict[str, Any]
    holders: list[str]
    attachments: list[api.Attachment]
    json: api.PrivateContent


class Parties(NamedTuple):
    """Records that need the same signatures."""

    rows: list[int]
    """Their places among the records, from 0."""
    waits_for: str
    """The people who must sign besides the user, in words: ``a submitter of Retailer``. Empty if nobody must."""


@dataclass
class RowsResult:
    """One proposal of `propose_all`; if `waits_for` is empty, a record that was submitted."""

    rows: list[int]
    waits_for: str
    id: str | None = None
    """That of its transaction, if it was signed."""
    error: LedgerError | None = None
    """Without one, it is proposed or committed. After `Unreachable`, it may be: look for its `id`."""


@dataclass
class ProposalResult:
    """What became of one of many proposals that were to be signed or declined. With an `error`, it has failed."""

    id: str
    proposal: api.WholeProposal | None = field(default=None, repr=False)
    error: LedgerError | None = None
