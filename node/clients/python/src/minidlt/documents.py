"""Documents: files that belong to public records, and that all members get."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict
from hashlib import sha256
from pathlib import Path
from typing import Any

from . import api
from .encoding import Attachment
from .operations import signed_form
from .proofs import Proven, ProvenRecord
from .statements import Statement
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
        raise ValueError("attachments belong to a single keyed record")
    return {"revise": [{**operation["revise"][0], **named}]}


def documents_in(operation: Mapping[str, Any]) -> list[api.Attachment]:
    """Return the name, size and SHA-256 of each document that an operation names."""
    parts = [operation.get("record", {}), *operation.get("revise", ())]
    return [one for part in parts for one in part.get("documents", ())]


def documents_of(proven: Proven | ProvenRecord | Statement) -> Iterator[api.Attachment]:
    """Yield the documents and the disclosed attachments that a sound proof names."""
    if isinstance(proven, Statement):
        yield from (one for entry in proven.entries() for one in entry["documents"])
    elif isinstance(proven, ProvenRecord):
        yield from proven.record.get("documents", ()) if proven.record else ()
    elif proven.kind != "state_proof" and (said := proven.details)["result"]["status"] != "failed":
        yield from documents_in(said["transaction"]["operation"])
        for name in said.get("attachments", ()):
            yield {"name": name, "bytes": said["fields"][name]["bytes"], "sha256": said["fields"][name]["sha256"]}


def is_document_of(path: str | Path, proven: Proven | ProvenRecord | Statement) -> bool:
    """Whether a file is, byte for byte, a document or a disclosed attachment of a sound proof, under any name."""
    file = attachment_of(Path(path))
    # Not `any`: a statement is verified only if it is read to its end.
    return sum((one["bytes"], one["sha256"]) == (file.bytes, file.sha256) for one in documents_of(proven)) > 0
