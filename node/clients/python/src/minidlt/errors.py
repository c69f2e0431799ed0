"""What can go wrong."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import Any, ClassVar, NamedTuple

from . import api

# Limit: most faults in the message of `BadRows`, and most changes of each.
_LISTED = 20
# Limit: most characters of a value in that message.
_VALUE_CHARACTERS = 60


class LedgerError(Exception):
    """Every error of this package."""

    record: Any = None
    """The record that it is about, if `submit_all` raised it or gave it to `on_refused`."""

    errors: Sequence[api.ErrorDetail] = ()
    """Why a record, a change or a call was refused or failed, as data: code, position, field and values."""

    unsent: Sequence[dict[str, Any]] = ()
    """Of `load`: the `rows` that their keeper refused or one of their `holders` did not take, with the `reason`.

    Rows that need a private record which the node lacks have no `holders`.
    """

    gaps: api.Gaps | None = None
    """The private records for whose lack a node has refused to answer."""

    submissions: tuple[Any, ...] = ()
    """What may still be committed: `committed()` of each sends the same bytes again, and waits.

    A record that is signed again instead may be on the ledger twice. They do not cross processes.
    """

    def __reduce__(self) -> tuple[Any, ...]:
        """Leave out the submissions: they have open connections."""
        kept = {name: value for name, value in vars(self).items() if name != "submissions"}
        return type(self), self.args, kept

    _is_transient: ClassVar[bool] = False
    _may_be_this_nodes: ClassVar[bool] = False

    @property
    def is_transient(self) -> bool:
        """Whether the same request may succeed later."""
        return self._is_transient

    @property
    def may_be_this_nodes(self) -> bool:
        """Whether another node may answer better."""
        return self._may_be_this_nodes


class Unreachable(LedgerError):
    """No node answered in time. What was submitted may still be committed: see `submissions`."""

    _is_transient = True
    _may_be_this_nodes = True


class Unanswered(Unreachable):
    """A node may have got the request, and did not answer."""


class ProxyRefused(Unreachable):
    """The proxy wants another user or password. Trying again would lock the account."""

    _is_transient = False


class Untrusted(LedgerError):
    """A node showed a certificate that its organisation's CA did not issue, or that has expired."""

    _may_be_this_nodes = True


class BadProof(LedgerError):
    """A receipt or another proof does not hold."""


class BadDraft(LedgerError):
    """The file of a transaction is not to be endorsed or sent, for example because somebody edited it."""


class ChainReplaced(LedgerError):
    """The nodes continue from other blocks than those that were read before, or serve another network.

    This happens when nodes were restored from a backup and continued alone, or if a recovery left out these blocks.
    """


class Failed(LedgerError):
    """The transaction was committed, and changed nothing."""

    def __init__(self, transaction: str, height: int, reason: str, errors: Sequence[api.ErrorDetail] = ()) -> None:
        super().__init__(transaction, height, reason)
        self.transaction = transaction
        self.height = height
        self.reason = reason
        self.errors = errors

    def __str__(self) -> str:
        return f"transaction {self.transaction} in block {self.height} failed: {self.reason}"


class RowFault(NamedTuple):
    """Why a row cannot be loaded."""

    row: int
    """Its place among the rows, from 0."""
    name: str | None
    """The name of its record, or `None` if it has no proper key."""
    kind: str
    """The name of the problem. ``record-exists``: it differs from its record, and was not to amend it."""
    detail: str
    changes: list[api.FieldChange]
    """How it differs from its record."""

    def __str__(self) -> str:
        def shown(change: Any, member: str) -> str:
            text = json.dumps(change[member], ensure_ascii=False) if member in change else "nothing"
            return text if len(text) <= _VALUE_CHARACTERS else f"{text[:_VALUE_CHARACTERS]}…"

        listed = [f"{shown(one, 'field')}: {shown(one, 'from')} → {shown(one, 'to')}" for one in self.changes[:_LISTED]]
        name = "" if self.name is None else f", {self.name}"
        return f"rows[{self.row}]{name}: {self.detail}" + (f" ({', '.join(listed)})" if listed else "")


class BadRows(LedgerError):
    """Rows cannot be loaded. None was submitted, unless somebody else changed their records during the load."""

    def __init__(self, faults: Sequence[RowFault], are_private: bool = False) -> None:
        # Messages end up in logs.
        lines = [f"rows[{one.row}]: {one.kind}, see faults" if are_private else str(one) for one in faults[:_LISTED]]
        if len(faults) > _LISTED:
            lines.append(f"and {len(faults) - _LISTED} more: see faults")
        count = "1 row" if len(faults) == 1 else f"{len(faults)} rows"
        super().__init__("\n  ".join([f"{count} cannot be loaded:", *lines]))
        self.faults = list(faults)

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (self.faults,), {"args": self.args}


class IncompleteRun(LedgerError):
    """A step, an upgrade or a load skipped records. What it did with the others stands: see its `report`."""

    def __init__(self, message: str, report: dict[str, Any]) -> None:
        super().__init__(message)
        self.report = report

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (str(self), self.report)


class IncompleteBatch(LedgerError):
    """Some of many proposals or records failed. The others stand: each of the `results` has its own `error`."""

    def __init__(self, results: Sequence[Any]) -> None:
        # Messages end up in logs, and an error may quote a private record.
        names = [type(one.error).__name__ for one in results if one.error]
        super().__init__(f"{len(names)} of {len(results)} failed ({', '.join(sorted(set(names)))}); see results")
        self.results = list(results)
        self.submissions = tuple(each for one in results if one.error for each in one.error.submissions)

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (self.results,)


class Expired(LedgerError):
    """The transaction was not committed before it expired, and never will be."""


class Rejected(LedgerError):
    """The transaction became invalid while it waited, for example by its author's suspension or by a recovery."""


class Refused(LedgerError):
    """A node refused a request. Each kind of problem has a subclass in `minidlt.refusals`."""

    kind: ClassVar[str] = ""
    """The name of the problem, such as ``mempool-full``."""
    _kinds: ClassVar[dict[str, type[Refused]]] = {}

    def __init_subclass__(cls, kind: str) -> None:
        cls.kind = kind
        Refused._kinds[kind] = cls

    def __init__(self, problem: api.Problem, retry_after: float | None = None) -> None:
        super().__init__(problem, retry_after)
        self.problem = problem
        """The answer. If a proxy gave it, it may have only a `title` and a `status`."""
        self.status = int(problem.get("status", 0))
        self.errors = problem.get("errors", ())
        self.gaps = problem.get("gaps")
        self.retry_after = retry_after
        self.place = ""
        """Which of the records of `submit_all` was refused, such as ``records[17]``."""

    def __str__(self) -> str:
        parts = [self.place, self.problem.get("title", "Refused"), self.problem.get("detail", "")]
        return ": ".join(part for part in parts if part)

    @property
    def is_transient(self) -> bool:
        """Whether the same request may succeed soon."""
        # The node has already waited for the records that it lacks.
        if self.gaps is not None:
            return False
        return self.status in {408, 429, 502, 503, 504} or self.kind in {"far-future-transaction", "attachment-missing"}

    @property
    def may_be_this_nodes(self) -> bool:
        """Whether another node may do what this one refuses."""
        is_own = self.kind in {"gateway-not-permitted", "gateway-no-holder", "not-indexed"}
        return self.is_transient or self.status >= 500 or is_own or self.gaps is not None

    @staticmethod
    def of(problem: api.Problem, retry_after: float | None = None) -> Refused:
        """Return the error for a problem document (RFC 9457)."""
        kind = str(problem.get("type", "")).rpartition(":")[2]
        return Refused._kinds.get(kind, Refused)(problem, retry_after)
