"""Fields of records that the ledger shows as salted hashes.

>>> hidden = hide({"ISIN": "US0378331005", "price": 27.18}, ["price"], keep_in("trades.openings.jsonl"))
>>> ledger.submit(hidden.record)
"""

from __future__ import annotations

import os
import secrets
from base64 import b64encode
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from inspect import isawaitable, iscoroutine
from pathlib import Path
from typing import Any, NamedTuple

from .encoding import content
from .values import Json, plain
from .verifier import ask

_SALT_BYTES = 16


class Hidden(NamedTuple):
    """A record whose fields are hidden."""

    record: dict[str, Json]
    """What to submit: the record with hashes in place of the fields."""
    openings: list[str]
    """The salt and the value of each field, as a line of JSON."""


@dataclass(frozen=True)
class Opening:
    """What a field was before it was hidden."""

    record: str
    """Which record it was, in the words of whoever hid the field."""
    field: str
    hash: str
    salt: str
    value: Json


def hide(
    record: Mapping[str, Json], fields: Sequence[str], keep: Callable[[str], object], *, place: str = ""
) -> Hidden:
    """Replace the values of fields by salted hashes, as ``minidlt submit --hash`` does.

    `keep` gets the openings, a line of JSON for each field, and must have stored them when it returns. Without them,
    nobody can ever tell what the fields were. `keep_in` stores them in a file. `place` says in them which record it is,
    such as ``line 2``.

    Raise `ValueError` if a field is not there, has no name, or is named twice.
    """
    question = {
        "record": b64encode(content(record)).decode(),
        "place": place,
        "fields": list(fields),
        "salts": [b64encode(secrets.token_bytes(_SALT_BYTES)).decode() for _ in fields],
    }
    hidden = ask({"hide": question}, ValueError)
    kept = keep("".join(f"{line}\n" for line in hidden["openings"]))
    if isawaitable(kept):
        if iscoroutine(kept):
            kept.close()
        raise TypeError("keep must have stored the openings when it returns, and this would have to be awaited")
    return Hidden({**record, **hidden["hashes"]}, hidden["openings"])


def keep_in(path: str | Path) -> Callable[[str], None]:
    """Have openings added to a file, which only its owner can read."""

    def keep(lines: str) -> None:
        begin = "\n" if _is_torn(Path(path)) else ""
        with os.fdopen(os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600), "a", encoding="utf-8") as file:
            Path(path).chmod(0o600)
            file.write(begin + lines)
            file.flush()
            os.fsync(file.fileno())
        if os.name == "posix":
            # Else a crash could take the name of a new file.
            folder = os.open(Path(path).parent, os.O_RDONLY)
            os.fsync(folder)
            os.close(folder)

    return keep


def _is_torn(path: Path) -> bool:
    """Tell whether a crash or a full disk cut off the last line. The next opening must not share it."""
    if not path.is_file() or path.stat().st_size == 0:
        return False
    with path.open("rb") as file:
        file.seek(-1, os.SEEK_END)
        return file.read(1) != b"\n"


def verify_opening(opening: str, record: Any) -> Opening:
    """Check what a field of a record was. Raise `BadProof` if the record does not have its hash.

    The opening is a line of the file, exactly as written there. The record is the one on the ledger, with the hash.
    """
    return Opening(**ask({"open": {"opening": opening, "record": plain(record)}}))
