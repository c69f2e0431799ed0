"""Client for minidlt, a small permissioned ledger.

>>> from minidlt import Ledger
>>> with Ledger.open("network/users/trader") as ledger:
...     receipt = ledger.submit({"ISIN": "US0378331005", "price": 27.18}).committed().receipt()
...     receipt.verify()

`AsyncLedger` has the same methods for programs with asyncio. `minidlt.api` has the types of the nodes' answers.
"""

from . import edits
from ._async.book import AsyncBook
from ._async.ledger import AsyncLedger
from ._async.records import AsyncKeyedRecords
from ._async.submission import AsyncCommitted, AsyncSubmission
from ._sync.book import Book
from ._sync.ledger import Ledger
from ._sync.records import KeyedRecords
from ._sync.submission import Committed, Submission
from .changes import changes_of
from .documents import is_document_of
from .draft import Draft, read_draft, write_draft
from .errors import (
    BadDraft,
    BadProof,
    BadRows,
    ChainReplaced,
    Expired,
    Failed,
    IncompleteBatch,
    IncompleteRun,
    LedgerError,
    Refused,
    Rejected,
    RowFault,
    Unreachable,
    Untrusted,
)
from .hiding import Hidden, Opening, hide, keep_in, verify_opening
from .keys import TokenKey, read_key
from .mapping import MappedRows
from .model import Block, Event, Found, Parties, PrivateRecord, ProposalResult, RevisionEvent, RowsResult, Transaction
from .notes import verify_note
from .printing import printable, verify_printable
from .proofs import Proof, Proven, ProvenRecord, RecordProof, verify, verify_record
from .sheet import LoadReport
from .statements import Statement, verify_statement
from .user import Identity, User

__all__ = [
    "AsyncBook",
    "AsyncCommitted",
    "AsyncKeyedRecords",
    "AsyncLedger",
    "AsyncSubmission",
    "BadDraft",
    "BadProof",
    "BadRows",
    "Block",
    "Book",
    "ChainReplaced",
    "Committed",
    "Draft",
    "Event",
    "Expired",
    "Failed",
    "Found",
    "Hidden",
    "Identity",
    "IncompleteBatch",
    "IncompleteRun",
    "KeyedRecords",
    "Ledger",
    "LedgerError",
    "LoadReport",
    "MappedRows",
    "Opening",
    "Parties",
    "PrivateRecord",
    "Proof",
    "ProposalResult",
    "Proven",
    "ProvenRecord",
    "RecordProof",
    "Refused",
    "Rejected",
    "RevisionEvent",
    "RowFault",
    "RowsResult",
    "Statement",
    "Submission",
    "TokenKey",
    "Transaction",
    "Unreachable",
    "Untrusted",
    "User",
    "changes_of",
    "edits",
    "hide",
    "is_document_of",
    "keep_in",
    "printable",
    "read_draft",
    "read_key",
    "verify",
    "verify_note",
    "verify_opening",
    "verify_printable",
    "verify_record",
    "verify_statement",
    "write_draft",
]
