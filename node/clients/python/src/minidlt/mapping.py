"""Reads XML and JSON documents, such as e-invoices, with the same code as `minidlt submit`."""

from __future__ import annotations

import logging
from base64 import b64encode
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from hashlib import sha256
from pathlib import Path
from shutil import copyfile
from tempfile import mkdtemp

from . import api
from .values import Json
from .verifier import ask

# A mapping refuses more, so the rest of a file is not read.
_MAX_BYTES = 32 << 20


@dataclass(frozen=True)
class Original:
    """A document, and what is signed of it."""

    path: Path
    attachment: api.Attachment

    def copy_into(self, directory: Path) -> Path:
        """Return a copy that has the attachment's name, by which files are uploaded."""
        return Path(copyfile(self.path, Path(mkdtemp(dir=directory)) / self.attachment["name"]))


@dataclass
class MappedRows:
    """The records of some documents. Give it to `load`, which attaches the documents to private records."""

    rows: list[Json] = field(default_factory=list, repr=False)
    places: list[str] = field(default_factory=list)
    """For each row, its file and the place in it."""
    originals: list[Original | None] = field(default_factory=list, repr=False)
    fields: set[str] = field(default_factory=set, repr=False)
    """Those that the mapping gives. A record on the ledger keeps its others."""

    def __iter__(self) -> Iterator[Json]:
        """Return the rows."""
        return iter(self.rows)


def read_documents(
    paths: Iterable[str | Path], schema: Json, mapping: str | Path | None, parties: Mapping[str, str] | str | Path
) -> MappedRows:
    """Read documents for a type with this schema."""
    if isinstance(paths, str | Path):
        raise TypeError("paths: a list of files is expected")
    if mapping is not None and mapping not in {"en16931", "camt.053"}:
        mapping = Path(mapping).read_text(encoding="utf-8")
    if isinstance(parties, str | Path):
        members = ask({"read_parties": {"table": Path(parties).read_text(encoding="utf-8")}}, ValueError)
    else:
        members = dict(parties)
    mapped = MappedRows()
    for path in paths:
        _add(mapped, Path(path), {"schema": schema, "mapping": mapping, "parties": members})
    return mapped


def _add(mapped: MappedRows, path: Path, terms: dict[str, Json]) -> None:
    with path.open("rb") as file:
        content = file.read(_MAX_BYTES + 1)
    answer = ask({"map_document": terms | {"name": str(path), "bytes": b64encode(content).decode()}}, ValueError)
    if "refusal" in answer:
        raise ValueError(answer["refusal"])
    for note in answer["notes"]:
        logging.getLogger("minidlt").warning("%s", note)
    original = Original(
        path, {"name": answer["original"], "bytes": len(content), "sha256": sha256(content).hexdigest()}
    )
    mapped.fields.update(answer["fields"])
    for number, record in enumerate(answer["records"]):
        mapped.rows.append(record["value"])
        mapped.places.append(record["place"])
        mapped.originals.append(original if number == 0 and answer["original"] else None)
