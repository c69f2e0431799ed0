"""Draws attention to the parts of a report that are easy to overlook."""

from __future__ import annotations

import logging
from collections.abc import Iterable
from typing import Any

from .errors import IncompleteRun
from .values import with_decimals

_LOG = logging.getLogger("minidlt")
_OUTSIDER = "%s is named as a party of a record of type %s, but does not hold it, so it can neither see nor act on it"


def warn_of_outsiders(record_type: str, outsiders: Iterable[str]) -> None:
    """Log each party that a private record names, and does not reach."""
    for party in outsiders:
        _LOG.warning(_OUTSIDER, party, record_type)


def finish_run(record_type: str, report: dict[str, Any], *, check: bool, strict: bool) -> dict[str, Any]:
    """Return the report of a step or an upgrade. Skipped records are a warning, or with `strict` an error."""
    report = {**report, "payments": with_decimals(report["payments"])}
    warn_of_outsiders(record_type, report.get("outsiders", ()))
    if not report["errors"]:
        return report

    # Messages end up in logs, so they name no record.
    kinds = ", ".join(sorted({error["kind"] for error in report["errors"]}))
    message = f"records of type {record_type} skipped: {len(report['errors'])} ({kinds}); see errors in the report"
    if strict:
        raise IncompleteRun(message, report)
    if not check:
        _LOG.warning(message)
    return report
