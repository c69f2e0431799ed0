"""Files that appear complete, or not at all."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from secrets import token_hex
from typing import BinaryIO

PRIVATE = 0o600
"""The mode of a file that only its owner can read."""


def write_private(path: Path, content: bytes) -> None:
    """Write a file that only its owner can read, whatever mode it had."""
    with replacement_of(path.resolve(), PRIVATE) as file:
        file.write(content)


@contextmanager
def replacement_of(path: Path, mode: int | None) -> Iterator[BinaryIO]:
    """Open a file that takes the place of this one at the end, unless there is an error."""
    part = path.with_name(f".{path.name}.part-{token_hex(4)}")
    try:
        with open(part, "xb", opener=partial(os.open, mode=0o666 if mode is None else mode)) as file:
            if mode is not None:
                part.chmod(mode)
            yield file
            file.flush()
            os.fsync(file.fileno())
        part.replace(path)
    finally:
        part.unlink(missing_ok=True)
