"""Transactions that others endorse before they are sent, in the files that ``minidlt endorse`` reads and writes."""

from __future__ import annotations

from base64 import b64decode, b64encode
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from json import loads
from pathlib import Path
from stat import S_IMODE
from time import time
from typing import Any

import cbor2

from . import api
from .documents import documents_in
from .encoding import Attachment, PrivateContent, Signed, message_of, parts_of, sign
from .errors import BadDraft
from .files import PRIVATE, replacement_of
from .model import moment
from .operations import signed_form
from .proofs import network_of
from .rows import private_ids_of, private_records_in
from .user import Identity, User
from .values import Json
from .verifier import ask

DAY = 86_400


@dataclass(frozen=True)
class Draft:
    """A signed transaction with the endorsements that it has so far. `Ledger.send` submits it."""

    text: str = field(repr=False)
    """The contents of its file. A private record with attachments has no file: propose it instead."""
    network: str
    author: Identity
    operation: dict[str, Any]
    """What it does, as the API shows it. A module is replaced by its hash and size."""
    endorsers: tuple[Identity, ...]
    signed: Signed = field(repr=False)
    record: Json = field(default=None, repr=False)
    """The private record, or a list if it holds several. Its `operation` has only the root and the holders."""
    attachments: list[api.Attachment] = field(default_factory=list, repr=False, compare=False)
    """The files that belong to its record. `Ledger.proposal_attachment` returns those of a proposal."""
    _files: Sequence[Path] = field(default=(), repr=False, compare=False)
    """The attachments themselves, if it was signed here."""
    _is_proposed: bool = field(default=False, repr=False, compare=False)
    """Whether it comes from a node, which has its content and files."""
    contents: list[dict[str, Any]] = field(default_factory=list, repr=False, compare=False)
    """The private `id`, the `record` and the `attachments` of each private record. Empty if they are destroyed."""
    audience: list[dict[str, Any]] = field(default_factory=list, repr=False, compare=False)
    """Who will see which private `rows`: `holders`, including those `joining` or `leaving`, and `readers`."""

    @property
    def holders(self) -> list[str] | None:
        """The holders of its private records, if it has any."""
        return next((one["holders"] for one in private_records_in(self.operation)), None)

    @property
    def id(self) -> str:
        """The id of the transaction."""
        return self.signed.id

    @property
    def expires(self) -> datetime:
        """It is committed before this time, or never."""
        return moment(self.signed.expires)

    @classmethod
    def sign(cls, user: User, what: Mapping[str, Any], *, lifetime: float = DAY) -> Draft:
        """Sign an operation, which has the form that `Ledger.send` takes, and submit nothing.

        It must be endorsed and committed within `lifetime` seconds: at most 90 days.

        It reads no schema, so each `Decimal` becomes a number. `Ledger.draft` and `Ledger.draft_edits` do read it.
        Only the latter adds the consent that a type with moves needs, and refuses to publish a private record.
        """
        network = network_of(user.genesis)
        signed = sign(user, bytes.fromhex(network), signed_form(what), lifetime)
        return cls._ask(network, "draft", transaction=b64encode(signed.item).decode())

    @classmethod
    def of(cls, text: str, genesis: str) -> Draft:
        """Read the text of a file. `genesis` is the text of the network's genesis file, such as `user.genesis`.

        Raise `BadDraft` if what the text says in clear is not what was signed.
        """
        return cls._ask(network_of(genesis), "read_draft", text=text)

    @classmethod
    def of_transaction(cls, transaction: api.SignedTransaction, genesis: str) -> Draft:
        """Return the draft of a transaction that the API gives with its signatures."""
        signed: dict[str, Any] = {
            "body": b64decode(transaction["body"]),
            "signature": b64decode(transaction["signature"]),
        }
        if endorsements := transaction.get("endorsements"):
            signed["endorsements"] = [
                {"endorser": Identity.of(one["endorser"])._asdict(), "signature": b64decode(one["signature"])}
                for one in endorsements
            ]
        return cls._ask(network_of(genesis), "draft", transaction=b64encode(cbor2.dumps(signed)).decode())

    @classmethod
    def _of_signed(cls, item: bytes, genesis: str, files: Sequence[Path] = ()) -> Draft:
        """Return the draft of what was signed here, or was checked."""
        transaction, content = parts_of(item)
        # Whoever endorses a text would sign files that he does not see. So a content with files stays apart.
        told = transaction if any("attachments" in one for one in _each(content)) else item
        draft = cls._ask(network_of(genesis), "draft", transaction=b64encode(told).decode())
        return replace(draft._with(content), _files=files)

    @classmethod
    def _of_proposal(cls, proposal: api.WholeProposal, genesis: str) -> Draft:
        """Return the draft of a proposal. Raise `BadDraft` if its content is not the one that was signed."""
        draft = cls.of_transaction(proposal["transaction"], genesis)
        single, held = proposal.get("content"), []
        for content in [single] if single else proposal.get("contents", []):
            files = tuple(
                Attachment(one["name"], one["bytes"], one["sha256"]) for one in content.get("attachments", [])
            )
            held.append(PrivateContent(draft.author, bytes.fromhex(content["seed"]), content["record"], files))
        if held:
            if [one.root().hex() for one in held] != [one["root"] for one in private_records_in(draft.operation)]:
                why = f"the content that the node gave is not the one that proposal {draft.id} names; sign nothing"
                raise BadDraft(why)
            sent = _one_or_list([one.to_map() for one in held])
            draft = cls._of_signed(cbor2.dumps({"transaction": draft.signed.item, "content": sent}), genesis)
        return replace(draft, _is_proposed=True)

    def _with(self, content: Any) -> Draft:
        """Return it with this content, or list of contents."""
        if not content:
            return self
        item = cbor2.dumps({"transaction": parts_of(self.signed.item)[0], "content": content})
        contents: list[dict[str, Any]] = []
        for private_id, one in zip(private_ids_of(self.id, self.operation), _each(content), strict=True):
            files = [file | {"sha256": file["sha256"].hex()} for file in one.get("attachments", ())]
            contents.append({"id": private_id, "record": cbor2.loads(one["record"]), "attachments": files})
        attachments = [file for one in contents for file in one["attachments"]]
        record, signed = _one_or_list([one["record"] for one in contents]), replace(self.signed, item=item)
        return replace(self, signed=signed, record=record, attachments=attachments, contents=contents)

    def endorse(self, *endorsers: User) -> Draft:
        """Return it with the endorsements of these users, who should have read its `operation` before.

        Raise `BadDraft` if one of them signed it already, or if it lacks the content of its private record.
        """
        if endorsers and self.holders and self.record is None:
            raise BadDraft(
                f"transaction {self.id} lacks its private content, so nobody sees what he signs; "
                "get the proposal from a node of a holder"
            )
        message = message_of(bytes.fromhex(self.network), b64decode(loads(self.text)["body"]))
        endorsements = [
            {"endorser": user.identity._asdict(), "signature": b64encode(user.key.sign(message)).decode()}
            for user in endorsers
        ]
        endorsed = self._ask(self.network, "endorse", text=self.text, endorsements=endorsements, now=int(time() * 1000))
        return replace(
            endorsed._with(parts_of(self.signed.item)[1]), _files=self._files, _is_proposed=self._is_proposed
        )

    @classmethod
    def _ask(cls, network: str, question: str, **given: Any) -> Draft:
        found = ask({question: {"network": network, **given}}, BadDraft)
        signed = Signed(found["id"], found["expires"], b64decode(found["transaction"]))
        endorsers = tuple(Identity.of(one) for one in found["endorsers"])
        author, record, audience = Identity.of(found["author"]), found["record"], found["audience"]
        draft = cls(found["text"], network, author, found["operation"], endorsers, signed, record, audience=audience)
        if record is None:
            return replace(draft, attachments=documents_in(draft.operation))
        return draft._with(parts_of(signed.item)[1])


def _each(content: Any) -> list[Any]:
    return content if isinstance(content, list) else [content]


def _one_or_list(items: list[Any]) -> Any:
    return items[0] if len(items) == 1 else items


def read_draft(path: str | Path, genesis: str) -> Draft:
    """Read a file that `write_draft` wrote, or the command line with ``--out``. See `Draft.of`."""
    return Draft.of(Path(path).read_text(encoding="utf-8-sig"), genesis)


def write_draft(draft: Draft, path: str | Path) -> None:
    """Write it to a file, for others to endorse. If this fails, a file that exists stays as it is."""
    path = Path(path)
    # A private record is its owner's alone. Any other file that exists keeps its mode.
    mode = PRIVATE if draft.holders else S_IMODE(path.stat().st_mode) if path.exists() else None
    with replacement_of(path, mode) as file:
        file.write(draft.text.encode())
