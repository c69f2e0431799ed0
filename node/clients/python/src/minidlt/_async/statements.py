"""Fetches statements. One is kept only if it verifies, and answers what was asked."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from datetime import date, datetime, time, timezone
from pathlib import Path
from typing import Any

from ..errors import BadProof
from ..files import replacement_of
from ..parameters import field_names, listed, millis
from ..statements import Statement, StatementReader
from ..values import text
from .connection import route
from .io import aside
from .node import AsyncNode
from .table import AsyncTable, Scope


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

    query = {"organisation": whose, "since": begin, "until": end, "disclose": listed(names) or None}
    # No other node may learn the fields of private records.
    scope = Scope(query, [table.ledger.user.identity.organisation] if names else None)
    return await _fetch(table, route("record-types", table.record_type, "statement"), scope, path, is_answer)


async def fetch_history(table: AsyncTable, url: str, name: str, path: Path, disclose: Iterable[str]) -> Statement:
    """Fetch the statement of a record."""
    names = field_names(disclose, "disclose")
    # A reader is not among the holders.
    own = table.ledger.user.identity.organisation

    def is_answer(scope: Scope, said: Mapping[str, Any]) -> bool:
        if said["subject"] != "record":
            return False
        if not (holders := said["holders"]):
            return not table.holders and name in {said["name"], said["name"].rsplit("@", 1)[0]}
        # The name of a private record is a hash, which only its holders' nodes can make. They add its key's fields.
        fits = {own, *(table.holders or holders)} in ({own, *holders}, {own, *said.get("first_holders", holders)})
        return fits and scope.only is not None and set(names) <= set(said["disclosed"])

    async def fetch(scope: Scope) -> Statement:
        asked = scope._replace(query={**scope.query, "disclose": listed(names) or None})
        return await _fetch(table, url, asked, path, lambda said: is_answer(scope, said))

    return await table.find(fetch, True if names else None)


async def fetch_balance(
    book: AsyncTable, path: Path, subject: Mapping[str, Any], since: date | str | None, at: date | str | None
) -> Statement:
    """Fetch the proof of a balance. `subject` has its account, asset, value date and control."""
    query = {**subject, "since": _bound(since, time.min), "at": _bound(at, time.max)}

    def is_answer(said: Mapping[str, Any]) -> bool:
        return said["subject"] == "balance" and all(said.get(name) == value for name, value in query.items())

    scope = Scope(query, await book.ledger._privacy.nodes_for_book(book.record_type))
    return await _fetch(book, route("books", book.record_type, "proof"), scope, path, is_answer)


def _bound(given: date | str | None, time_of_day: time) -> int | None:
    if isinstance(given, str):
        given = datetime.fromisoformat(given.replace("Z", "+00:00")) if ":" in given else date.fromisoformat(given)
    if given is None:
        return None
    exact = given if isinstance(given, datetime) else datetime.combine(given, time_of_day, timezone.utc)
    return int(millis(exact) or 0)


async def _fetch(
    table: AsyncTable,
    url: str,
    scope: Scope,
    path: Path,
    is_answer: Callable[[Mapping[str, Any]], bool],
) -> Statement:
    user = table.ledger.user
    path = await aside(_destination, path)

    async def download(node: AsyncNode, params: Any) -> Statement:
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
            if said.get("type", said.get("book")) != table.record_type or not is_answer(said):
                raise _BadAnswer(f"{node.url}: its statement is not the one that was asked for")
        return Statement(path, user.genesis, said)

    return await table.ask(scope, {}, download)


def _destination(path: Path) -> Path:
    if path.is_symlink() or (path.exists() and not path.is_file()):
        raise ValueError(f"{path} is not a regular file: name one")
    return path.absolute()
