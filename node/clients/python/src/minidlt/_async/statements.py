"""Fetches statements. One is kept only if the verifier finds that it holds, and answers what was asked."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, date, datetime, time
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
from .privacy import TYPES_PATH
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
    user_organisation = table.ledger.user.identity.organisation
    query = {
        "organisation": user_organisation if organisation is None else text(organisation, "organisation"),
        "since": _timestamp(since),
        "until": _timestamp(until),
    }
    names = sorted(set(field_names(disclose, "disclose")))

    # No other node may learn the fields of private records.
    scope = Scope({**query, "disclose": listed(names) or None}, [user_organisation] if names else None)
    url = route("record-types", table.record_type, "statement")
    return await _fetch(table, url, scope, path, {"period": {**query, "disclose": names}})


async def fetch_history(table: AsyncTable, url: str, name: str, path: Path, disclose: Iterable[str]) -> Statement:
    """Fetch the statement of a record."""
    names = field_names(disclose, "disclose")

    async def fetch(scope: Scope) -> Statement:
        record = {
            "name": name,
            "user_organisation": table.ledger.user.identity.organisation,
            "may_be_public": not table.holders,
            "may_be_private": scope.only is not None,
            "holders": table.holders,
            "required_fields": names,
        }
        scope = scope._replace(query={**scope.query, "disclose": listed(names) or None})
        return await _fetch(table, url, scope, path, {"record": record})

    return await table.find(fetch, True if names else None)


async def fetch_balance(
    book: AsyncTable,
    path: Path,
    subject: Mapping[str, Any],
    *,
    since: date | str | None,
    at: date | str | None,
    disclose: Iterable[str],
) -> Statement:
    """Fetch the proof of a balance. `subject` has its account, asset, value date and control."""
    query = {**subject, "since": _bound(since, time.min), "at": _bound(at, time.max)}
    names = sorted(set(field_names(disclose, "disclose")))

    nodes = await book.ledger._privacy.nodes_for_book(book.record_type)
    scope = Scope({**query, "disclose": listed(names) or None}, nodes)
    url = route("books", book.record_type, "proof")
    return await _fetch(book, url, scope, path, {"balance": {**query, "disclose": names}})


def _bound(given: date | str | None, time_of_day: time) -> int | None:
    if isinstance(given, str):
        given = datetime.fromisoformat(given.replace("Z", "+00:00")) if ":" in given else date.fromisoformat(given)
    if given is None:
        return None
    exact = given if isinstance(given, datetime) else datetime.combine(given, time_of_day, UTC)
    return _timestamp(exact)


def _timestamp(moment: datetime | None) -> int | None:
    digits = millis(moment)
    return None if digits is None else int(digits)


async def _fetch(table: AsyncTable, url: str, scope: Scope, path: Path, subject: Mapping[str, Any]) -> Statement:
    """Download and verify a statement. `subject` is the verifier's `QuestionSubject`."""
    user = table.ledger.user
    path = await aside(_destination, path)
    needs_key = "record" in subject and subject["record"]["may_be_private"]
    key_fields = await _key_fields(table, scope) if needs_key else []

    async def download(node: AsyncNode, params: Any) -> Statement:
        reader = await aside(StatementReader, user.genesis, key_fields)
        with replacement_of(path, 0o600) as file:

            def take(piece: bytes) -> None:
                reader.read(piece)
                file.write(piece)

            try:
                await node.ask("GET", url, params=params, take=take)
                summary = reader.end({"record_type": table.record_type, "subject": subject})
            except BadProof as error:
                raise _BadAnswer(f"{node.url}: its statement does not hold: {error}") from error
            if not summary.pop("is_answer"):
                raise _BadAnswer(f"{node.url}: its statement is not the one that was asked for")
        return Statement(path, user.genesis, summary)

    return await table.ask(scope, {}, download)


async def _key_fields(table: AsyncTable, scope: Scope) -> Sequence[str]:
    """Ask the nodes of a scope for the fields of the type's key, by which the verifier identifies a private record."""
    answer = await table.read(TYPES_PATH, {}, scope._replace(query={}))
    for record_type in answer["record_types"]:
        if record_type["name"] == table.record_type and record_type.get("keyed"):
            return list(record_type["keyed"]["key"])
    return []


def _destination(path: Path) -> Path:
    if path.is_symlink() or (path.exists() and not path.is_file()):
        raise ValueError(f"{path} is not a regular file: name one")
    return path.absolute()
