"""What a user states about an edit or a run, as options of the client core."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from .lists import check_records
from .parameters import field_names
from .values import Json

_REVIEWED_MEMBERS = ("name", "revision", "private_id", "edit")


def intent(
    *, consent: bool = False, no_consent: bool = False, public_only: bool = False, force: bool = False
) -> dict[str, Json]:
    """Return the options that say whether the user agrees to pay, and to publish."""
    if consent and no_consent:
        raise ValueError("give either consent or no_consent")

    options: dict[str, Json] = {"consent": bool(consent), "no_consent": bool(no_consent)}
    if public_only:
        options["private_matches"] = "ignore"
    if force:
        options["force"] = True
    return options


def selection(keys: Iterable[str] | None, reviewed: Iterable[Mapping[str, Json]] | None) -> dict[str, Json]:
    """Return the options that limit a run to some records."""
    options: dict[str, Json] = {}
    if reviewed is not None:
        check_records(reviewed, "reviewed")
        options["reviewed"] = [_revision_of(record) for record in reviewed]

    if keys is not None:
        options["keys"] = field_names(keys, "keys")
        # The core would take an empty list of keys for no limit at all.
        if not options["keys"]:
            options["reviewed"] = []
    return options


def _revision_of(record: Mapping[str, Json]) -> dict[str, Json]:
    """Leave out the content, which is not JSON if it was read with `typed`."""
    if not isinstance(record, Mapping):
        raise TypeError("reviewed: records are expected; give names in keys")
    return {member: record[member] for member in _REVIEWED_MEMBERS if member in record}
