"""Documents: files that belong to public records, and that all members get."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import asdict
from hashlib import sha256
from pathlib import Path
from typing import Any

from . import api
from .encoding import Attachment
from .operations import signed_form
from .values import text


def attachment_of(path: Path) -> Attachment:
    """Return the name, size and SHA-256 of a file."""
    hasher = sha256()
    with path.open("rb") as file:
        while chunk := file.read(1 << 20):
            hasher.update(chunk)
        return Attachment(text(path.name, "attachments"), file.tell(), hasher.hexdigest())


def with_documents(operation: Mapping[str, Any], files: Sequence[Attachment]) -> Mapping[str, Any]:
    """Give documents to the records of an operation that has its signed form, or to its only edit."""
    if not files:
        return operation
    named = {"documents": signed_form([asdict(one) for one in files])}
    if "record" in operation:
        return {"record": {**operation["record"], **named}}
    if len(operation.get("revise", ())) != 1:
        raise ValueError("attachments belong to a single record with a key")
    return {"revise": [{**operation["revise"][0], **named}]}


def documents_in(operation: Mapping[str, Any]) -> list[api.Attachment]:
    """Return the name, size and SHA-256 of each document that an operation names."""
    parts = [operation.get("record", {}), *operation.get("revise", ())]
    return [one for part in parts for one in part.get("documents", ())]
