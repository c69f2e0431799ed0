"""Which record types are private. Another organisation's node could deny it, to be sent their records."""

from __future__ import annotations

import json
import time
from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import Any

from ..errors import LedgerError
from ..refusals import RecordDoesNotFit
from ..user import User
from ..values import plain
from ..verifier import ask
from .connection import AsyncConnection
from .io import aside
from .node import AsyncNode

TYPES_PATH = "/v1/record-types"
_PREPARE = "/v1/transactions/prepare"
# Nodes that failed are skipped for this multiple of the time that they cost.
_BACKOFF = 10


class AsyncPrivacy:
    """What one user knows about private types."""

    def __init__(self, connection: AsyncConnection, user: User) -> None:
        self._connection = connection
        self._user = user
        self._is_private: dict[str, bool] = {}
        self._initial: list[str] | None = None
        self._retry_at = 0.0
        self.with_checks: set[str] = set()
        self._with_moves: set[str] = set()

    async def types(self, *, retries: bool = True) -> Any:
        """Return the list of types, from a node of the user's organisation if one answers."""

        async def get(node: AsyncNode) -> Any:
            return await node.json("GET", TYPES_PATH)

        listed, first = None, self._connection.first
        if len(self._connection.nodes) > 1 and (began := time.monotonic()) >= self._retry_at:
            try:
                listed = await first(get, only=[self._user.identity.organisation], is_enough=lambda: True)
            except LedgerError:
                self._retry_at = began + _BACKOFF * (time.monotonic() - began)
        listed = listed or await first(get, is_enough=lambda: not retries)
        found = {one["name"]: bool((one.get("keyed") or {}).get("private")) for one in listed["record_types"]}
        for name in await self._in_genesis():
            if not found.get(name):
                raise LedgerError(f"type {name} is private in the genesis file, but not at the node: use another node")
        self._is_private = found
        self.with_checks = {one["name"] for one in listed["record_types"] if '"checks":' in json.dumps(one)}
        self._with_moves = {one["name"] for one in listed["record_types"] if (one.get("keyed") or {}).get("moves")}
        return listed

    async def has_any(self, types: Collection[str]) -> bool:
        """Whether any of these types is private. It is not cached, because a type can become private."""
        await self.types()
        return any(map(self._is_private.get, types))

    async def need_comparing(self, types: Collection[str]) -> bool:
        """Whether edits of these types need a node's comparison: for their holders, or for the consent to moves."""
        return await self.has_any(types) or not self._with_moves.isdisjoint(types)

    async def check_edits(self, edits: Collection[Mapping[str, Any]]) -> None:
        """After `has_any`, have a node run the checks of public edits."""
        if any(one["type"] in self.with_checks for one in edits):
            revise = [{name: plain(part, name) for name, part in one.items() if name != "documents"} for one in edits]
            await self._run_checks({"revise": revise})

    async def check_records(self, name: str | None, records: list[Any], place: str = "") -> bool:
        """After `check_public`, do the same for records without a key. Return whether they are known to pass."""
        if name not in self.with_checks:
            return True
        return await self._run_checks({"record": {"type": name, "contents": [*map(plain, records)]}}, place)

    async def _run_checks(self, operation: object, place: str = "") -> bool:
        request: dict[str, Any] = {"content": json.dumps(operation), "headers": {"content-type": "application/json"}}
        try:
            await self._connection.first(lambda node: node.ask("POST", _PREPARE, **request), is_enough=lambda: True)
        except RecordDoesNotFit as error:
            error.place = place
            raise
        except LedgerError:  # left to the submission
            return False
        return True

    async def check_public(self, name: str | None) -> None:
        """Refuse a type that is known to be private. Only an unknown type costs a request."""
        if name and name not in self._is_private:
            # Signing works without a node.
            with suppress(LedgerError):
                await self.types(retries=False)
        if name and (self._is_private.get(name) or name in await self._in_genesis()):
            raise ValueError(f"type {name} is private: use records(type).load")

    async def _in_genesis(self) -> list[str]:
        if self._initial is None:
            genesis = self._user.genesis
            found = await aside(ask, {"private_types": {"genesis": genesis}}) if "private" in genesis else {"names": []}
            self._initial = list(found["names"])
        return self._initial
