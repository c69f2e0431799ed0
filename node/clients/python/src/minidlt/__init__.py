"""Client for minidlt, a small permissioned ledger.

>>> from minidlt import Ledger
>>> with Ledger.open("network/users/trader") as ledger:
...     receipt = ledger.submit({"ISIN": "US0378331005", "price": 27.18}).committed().receipt()
...     receipt.verify()

`AsyncLedger` has the same methods for programs with asyncio. `minidlt.api` has the types of the nodes' answers.
"""

from ._async.ledger import AsyncLedger
from ._async.submission import AsyncCommitted, AsyncSubmission
from ._sync.ledger import Ledger
from ._sync.submission import Committed, Submission
from .draft import Draft, read_draft, write_draft
from .errors import (
    BadDraft,
    BadProof,
    ChainReplaced,
    Expired,
    Failed,
    LedgerError,
    Refused,
    Rejected,
    Unreachable,
    Untrusted,
)
from .hiding import Hidden, Opening, hide, keep_in, verify_opening
from .keys import TokenKey, read_key
from .model import Block, Event, Found, PrivateRecord, Transaction
from .proofs import Proof, Proven, verify
from .user import Identity, User

__all__ = [
    "AsyncCommitted",
    "AsyncLedger",
    "AsyncSubmission",
    "BadDraft",
    "BadProof",
    "Block",
    "ChainReplaced",
    "Committed",
    "Draft",
    "Event",
    "Expired",
    "Failed",
    "Found",
    "Hidden",
    "Identity",
    "Ledger",
    "LedgerError",
    "Opening",
    "PrivateRecord",
    "Proof",
    "Proven",
    "Refused",
    "Rejected",
    "Submission",
    "TokenKey",
    "Transaction",
    "Unreachable",
    "Untrusted",
    "User",
    "hide",
    "keep_in",
    "read_draft",
    "read_key",
    "verify",
    "verify_opening",
    "write_draft",
]
