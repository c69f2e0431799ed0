"""Reads XML and JSON documents, such as e-invoices, with the same code as `minidlt submit`."""

from __future__ import annotations

import logging
from base64 import b64encode
from collections import Counter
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
    notes: list[str] = field(default_factory=list, repr=False)
    """What people should know, such as that pending entries are left out. Each is also logged."""
    left_out: Counter[str] = field(default_factory=Counter, repr=False)
    """How many values the mapping leaves out, by their paths."""

    def __iter__(self) -> Iterator[Json]:
        """Return the rows."""
        return iter(self.rows)


def read_documents(
    paths: Iterable[str | Path],
    schema: Json,
    mapping: str | Path | None,
    parties: Mapping[str, str] | str | Path,
    *,
    accept_statements: bool,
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

    reader = _Reader({"schema": schema, "mapping": mapping, "parties": members})
    for path in paths:
        reader.add(Path(path))
    return reader.finish(accept_statements=accept_statements)


class _Reader:
    """Collects the documents of one load."""

    def __init__(self, terms: dict[str, Json]) -> None:
        self._terms = terms
        self._mapped = MappedRows()
        self._bookings: list[Json] = []
        self._evidence: list[Json] = []

    def add(self, path: Path) -> None:
        with path.open("rb") as file:
            content = file.read(_MAX_BYTES + 1)
        document = {"name": str(path), "bytes": b64encode(content).decode()}
        answer = ask({"map_document": self._terms | document}, ValueError)
        if "refusal" in answer:
            raise ValueError(answer["refusal"])

        mapped = self._mapped
        mapped.fields.update(answer["fields"])
        mapped.notes.extend(answer["notes"])
        mapped.left_out.update(answer["left_out"])
        self._evidence.extend(answer["evidence"])

        original = None
        if answer["original"]:
            digest = sha256(content).hexdigest()
            original = Original(path, {"name": answer["original"], "bytes": len(content), "sha256": digest})
        for number, record in enumerate(answer["records"]):
            self._bookings.append(record["value"] if answer["is_statement"] else None)
            mapped.rows.append(record["value"])
            mapped.places.append(record["place"])
            mapped.originals.append(original if number == answer["attached_to"] else None)

    def finish(self, *, accept_statements: bool) -> MappedRows:
        mapped = self._mapped
        answer = ask({"combine_statements": {"bookings": self._bookings, "evidence": self._evidence}}, ValueError)
        if answer["doubts"] and not accept_statements:
            raise ValueError(f"{answer['doubts']}; or pass accept_statements=True to load them as they are")

        kept = sorted(set(range(len(mapped.rows))) - set(answer["superfluous"]))
        mapped.rows = [mapped.rows[row] for row in kept]
        mapped.places = [mapped.places[row] for row in kept]
        mapped.originals = [mapped.originals[row] for row in kept]

        mapped.notes = list(dict.fromkeys(mapped.notes))
        for note in mapped.notes:
            logging.getLogger("minidlt").warning("%s", note)
        return mapped
