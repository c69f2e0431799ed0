"""Notes: what people say about a proposal. They are signed, and never on the ledger."""

from __future__ import annotations

import time
from base64 import b64encode
from typing import Any

from . import api
from .errors import BadProof
from .keys import is_signed_by
from .proofs import network_of
from .user import Identity, User
from .values import plain


def sign_note(user: User, proposal: str, content: dict[str, str]) -> dict[str, Any]:
    """Sign a note on the proposal with this id. `content` is what it says, without who says it and when."""
    note: Any = {**plain(content), "by": user.identity._asdict(), "created": time.time_ns() // 1_000_000}
    signature = user.key.sign(_message_of(user.genesis, proposal, note))
    return {"note": note, "signature": b64encode(signature).decode()}


def verify_note(note: api.SignedNote, proposal: str, public_key: str, genesis: str) -> None:
    """Check one of the `notes` of the proposal with this id, without any node. Raise `BadProof` if it does not hold.

    `public_key` is that of its signer, as ``entry("users", …)`` or its `history` shows it. `genesis` is the text of the
    network's genesis file.
    """
    if not is_signed_by(public_key, _message_of(genesis, proposal, note["note"]), bytes.fromhex(note["signature"])):
        raise BadProof(f"this key has not signed this note on proposal {proposal}")


def _message_of(genesis: str, proposal: str, note: api.Note) -> bytes:
    parts = [
        bytes.fromhex(proposal),
        str(Identity.of(note["by"])).encode(),
        note["created"].to_bytes(8, "big"),
        note["kind"].encode(),
        note["text"].encode(),
        bytes.fromhex(note.get("replacement") or ""),
    ]
    network = bytes.fromhex(network_of(genesis))
    return b"minidlt/note/v1\0" + network + b"".join(len(part).to_bytes(8, "big") + part for part in parts)
