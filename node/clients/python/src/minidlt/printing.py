"""One HTML file that shows what a proof says, and contains it."""

from __future__ import annotations

from base64 import b64decode, b64encode

from .verifier import ask


def printable(proof: str | bytes, genesis: str, *, format: int = 2) -> str:  # noqa: A002
    """Return the printable file for the text of a record's proof, or the content of a statement. Save it as UTF-8.

    Only `format` 2 can be written. `verify_printable` also reads format 1.
    """
    if format != 2:
        raise ValueError(f"printable files of format {format} cannot be written: omit format")

    content = proof.encode() if isinstance(proof, str) else proof
    return str(ask({"printable": {"genesis": genesis, "proof": b64encode(content).decode(), "format": format}}))


def verify_printable(html: str, genesis: str) -> bytes:
    """Return the proof in a printable file. Raise `BadProof` if it does not hold, or the file was altered."""
    return b64decode(ask({"verify_printable": {"genesis": genesis, "html": html}}))
