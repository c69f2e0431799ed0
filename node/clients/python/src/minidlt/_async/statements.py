"""Fetches statements. One is kept only if it verifies, and answers what was asked."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from datetime import datetime
from pathlib import Path
from typing import Any

from ..errors import BadProof
from ..files import replacement_of
from ..parameters import field_names, millis
from ..statements import Statement, StatementReader
from ..values import text
from .connection import route
from .io import aside
from .node import AsyncNode
from .table import AsyncTable


class _BadAnswer(BadProof):
    """A node gave a statement that is refused. The next one is asked."""

    _may_be_this_nodes = True


async def fetch_period(
    table: AsyncTable,
    path: Path,
    *,
    organisation: str | None,
    since: datetime | None,
    until: datetime | None,
    disclose: Iterable[str],
) -> Statement:
    """Fetch the statement of a period."""
    whose = table.ledger.user.identity.organisation if organisation is None else text(organisation, "organisation")
    begin, end, names = millis(since), millis(until), sorted(set(field_names(disclose, "disclose")))

    def is_answer(said: Mapping[str, Any]) -> bool:
        # With more fields than were asked for, the user would hand out secrets.
        return (
            (said["subject"], said.get("organisation"), said["disclosed"]) == ("period", whose, names)
            and said["since"] == max(int(begin or 0), said["tally_since"])
            and end in {None, str(said["until"])}
        )

    query = {"organisation": whose, "since": begin, "until": end, "disclose": _listed(names)}
    return await _fetch(table, route("record-types", table.record_type, "statement"), query, path, is_answer)


async def fetch_history(table: AsyncTable, url: str, name: str, path: Path, disclose: Iterable[str]) -> Statement:
    """Fetch the statement of a record."""
    names = field_names(disclose, "disclose")
    if names and not table.holders:
        raise ValueError("only private records have fields to disclose: give private_to")

    def is_answer(said: Mapping[str, Any]) -> bool:
        if (said["subject"], said.get("holders")) != ("record", table.holders or []):
            return False
        # The name of a private record is a hash, which only its holders' nodes can make. They add its key's fields.
        if table.holders:
            return set(names) <= set(said["disclosed"])
        return name in {said["name"], said["name"].rsplit("@", 1)[0]}

    query = {"holders": _listed(table.holders or ()), "disclose": _listed(names)}
    return await _fetch(table, url, query, path, is_answer)


async def _fetch(
    table: AsyncTable,
    url: str,
    query: Mapping[str, str | None],
    path: Path,
    is_answer: Callable[[Mapping[str, Any]], bool],
) -> Statement:
    user, params = table.ledger.user, {name: value for name, value in query.items() if value}
    path = await aside(_destination, path)

    async def download(node: AsyncNode) -> Statement:
        reader = await aside(StatementReader, user.genesis)
        with replacement_of(path, 0o600) as file:

            def take(piece: bytes) -> None:
                reader.read(piece)
                file.write(piece)

            try:
                await node.ask("GET", url, params=params, take=take)
                said = reader.end()
            except BadProof as error:
                raise _BadAnswer(f"{node.url}: its statement does not hold: {error}") from error
            if said["type"] != table.record_type or not is_answer(said):
                raise _BadAnswer(f"{node.url}: its statement is not the one that was asked for")
        return Statement(path, user.genesis, said)

    # No other node may learn the keys and fields of private records.
    only = [user.identity.organisation] if params.keys() & {"holders", "disclose"} else None
    return await table.ledger.connection.first(download, only=only)


def _destination(path: Path) -> Path:
    if path.is_symlink() or (path.exists() and not path.is_file()):
        raise ValueError(f"{path} is not a regular file: name one")
    return path.absolute()


def _listed(names: Iterable[str]) -> str:
    return ",".join(name.replace(",", r"\,") for name in names)
