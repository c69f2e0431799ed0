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
from .connection import AsyncConnection, route
from .io import aside, sleep
from .node import AsyncNode

TYPES_PATH = "/v1/record-types"
_PREPARE = "/v1/transactions/prepare"
# Nodes that failed are skipped for this multiple of the time that they cost.
_BACKOFF = 10
# Seconds to wait for the header that certifies a new type, and between two questions.
_PROOF_TIMEOUT, _PAUSE = 10, 0.1


def check_export(record: object, *, public_only: bool) -> None:
    """Refuse to publish a row that an export has marked as private, unless its user says so."""
    if not public_only and isinstance(record, Mapping) and record.get("_holders") not in (None, ""):
        raise ValueError(
            "this is an export of a private record, and would be public: "
            "give private_to, or public_only=True to publish it permanently"
        )


class AsyncPrivacy:
    """What one user knows about private types."""

    def __init__(self, connection: AsyncConnection, user: User) -> None:
        self._connection = connection
        self._user = user
        self._is_private: dict[str, bool] = {}
        self._is_own_list = False
        self._proven: dict[str, bool] = {}
        self._retry_at = 0.0
        self.with_checks: set[str] = set()
        self._with_consent: set[str] = set()
        self._computed: dict[str, list[str]] = {}
        self._mixed: set[str] = set()

    async def types(self, names: Collection[str] = (), *, retries: bool = True) -> Any:
        """Return the list of types, from the user's organisation if it answers. Fail if it denies a private name."""

        async def get(node: AsyncNode) -> tuple[Any, bool]:
            return await node.json("GET", TYPES_PATH), await node.owner() == self._user.identity.organisation

        answer, first = None, self._connection.first
        if len(self._connection.nodes) > 1 and (began := time.monotonic()) >= self._retry_at:
            try:
                answer = await first(get, only=[self._user.identity.organisation], is_enough=lambda: True)
            except LedgerError:
                self._retry_at = began + _BACKOFF * (time.monotonic() - began)
        listed, is_own = answer or await first(get, is_enough=lambda: not retries)
        found = {one["name"]: bool((one.get("keyed") or {}).get("private")) for one in listed["record_types"]}
        for name in names:
            if not (is_own or found.get(name)) and await self._is_provably_private(name, name in found):
                raise LedgerError(f"type {name} is private, but the node denies it: use another node")
        self._is_private, self._is_own_list = found, is_own
        # A late answer, or a node that is behind, must not make a type look public again.
        self._mixed |= {
            one["name"] for one in listed["record_types"] if one.get("may_have_private") and not found[one["name"]]
        }
        self.with_checks = {one["name"] for one in listed["record_types"] if '"checks":' in json.dumps(one)}
        self._computed = {one["name"]: one["computed"] for one in listed["record_types"] if "computed" in one}
        self._with_consent = {
            one["name"]
            for one in listed["record_types"]
            if (one.get("keyed") or {}).get("moves") or ("versions" in one and one["versions"]["current"])
        }
        return listed

    async def has_any(self, types: Collection[str]) -> bool:
        """Whether any of these types is private. It is not cached, because a type can become private."""
        await self.types(types)
        return any(map(self._is_private.get, types))

    def is_mixed(self, name: str) -> bool:
        """After `has_any`, whether the user's organisation may have private records of a type that is not private."""
        return name in self._mixed

    async def nodes_for_book(self, name: str) -> list[str] | None:
        """Whose nodes to ask about a book. Only the user's organisation shows a private one."""
        if len(self._connection.nodes) == 1:
            return None
        listed: Any = await self._connection.json(route("books"))
        is_private = any(one["name"] == name and one.get("keeper") for one in listed["books"])
        return [self._user.identity.organisation] if is_private else None

    async def need_comparing(self, types: Collection[str]) -> bool:
        """Whether edits of these types need a node's comparison: for holders, version, consent or computed fields."""
        return await self.has_any(types) or any(name in self._with_consent or name in self._computed for name in types)

    async def with_computed(self, name: str | None, record: Any) -> Any:
        """After `types`, fill the empty computed fields of a record without a key. No other organisation is trusted."""
        if name is None or name not in self._computed or not isinstance(record, Mapping):
            return record
        empty = [field for field in self._computed[name] if record.get(field) in (None, "")]
        if not empty:
            return record
        answer: Any = await self._connection.json(
            route("record-types", name, "compare"),
            method="POST",
            only=[self._user.identity.organisation],
            content=json.dumps({"compute": "empty", "rows": [{"content": plain(record)}]}).encode(),
            headers={"content-type": "application/json"},
        )
        verdict = answer["rows"][0]
        if "computed" not in verdict and "refusal" in verdict:
            raise ValueError(verdict["refusal"]["detail"])
        values = verdict.get("computed", ())
        return {**record, **{value["field"]: value.get("value") for value in values if value["field"] in empty}}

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

    async def check_public(self, name: str | None, *, public_only: bool) -> None:
        """Refuse records without a key that must not be public, or whose user must say that they are."""
        if name:
            await self._check_type(name)
        if public_only:
            return

        # The answer is not cached, because another user of the organisation can change it at any time.
        listed: Any = await self._connection.json(route("record-types"))
        entries = [one for one in listed.get("record_types", ()) if one["name"] == name] if name else [listed]
        can_tell = "requires_public_only" in listed
        if can_tell and not any(one.get("requires_public_only") for one in entries):
            return

        records = f"records of type {name}" if name else "records without a type"
        raise ValueError(
            f"private records are in use here, and {records} would be public: "
            "give private_to, or public_only=True to publish them permanently"
        )

    async def _check_type(self, name: str) -> None:
        """Refuse a type that is known to be private. Only an unknown type costs a request."""
        if name not in self._is_private:
            # Signing works without a node, and before the type exists.
            with suppress(LedgerError):
                await self.types(retries=False)
        listed = self._is_private.get(name)
        if listed or (not self._is_own_list and await self._is_provably_private(name, True, may_ask=listed is False)):
            raise ValueError(f"type {name} is private: use records(type).load")

    async def _is_provably_private(self, name: str, is_listed: bool, *, may_ask: bool = True) -> bool:
        """Have the client core decide, and fetch the proof if it needs one."""
        path, proof, end = route("record-types", name), None, time.monotonic() + _PROOF_TIMEOUT
        while name not in self._proven:
            question = {"genesis": self._user.genesis, "name": name, "proof": proof}
            if (found := (await aside(ask, {"privacy": question}))["private"]) is not None:
                return self._proven.setdefault(name, bool(found))
            if not may_ask:
                return False
            if not is_listed:
                await self._connection.send("GET", path)  # raises NotFound
            if proof and time.monotonic() > end:
                raise LedgerError(f"no proof that type {name} is public: use another node")
            await sleep(_PAUSE if proof else 0)
            proof = (await self._connection.send("GET", path, params={"proof": "true"})).text
        return self._proven[name]
