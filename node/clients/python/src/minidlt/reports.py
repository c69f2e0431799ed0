"""Draws attention to the parts of a report that are easy to overlook."""

from __future__ import annotations

import logging
from collections.abc import Iterable
from typing import Any

from .errors import IncompleteBatch, IncompleteRun
from .model import ProposalResult, RowsResult
from .sheet import LoadReport
from .values import with_decimals

_LOG = logging.getLogger("minidlt")
_OUTSIDER = "%s is named as a party of a record of type %s, but does not hold it, so it can neither see nor act on it"


def warn_of_outsiders(record_type: str, outsiders: Iterable[str]) -> None:
    """Log each party that a private record names, and does not reach."""
    for party in outsiders:
        _LOG.warning(_OUTSIDER, party, record_type)


def finish_load(record_type: str, report: LoadReport) -> LoadReport:
    """Return the report of a load, unless it has skipped rows that were declined."""
    warn_of_outsiders(record_type, report.outsiders)
    if not report.declined:
        return report

    message = f"rows of type {record_type} skipped because their proposals were declined: {report.declined}"
    raise IncompleteRun(f"{message}; correct them, or give repeat_declined", vars(report))


def finish_run(record_type: str, report: dict[str, Any], *, check: bool, strict: bool | None) -> dict[str, Any]:
    """Return the report of a step or an upgrade. Skipped records are an error, by default unless it is a check."""
    report = {**report, "payments": with_decimals(report["payments"])}
    warn_of_outsiders(record_type, report.get("outsiders", ()))

    is_strict = not check if strict is None else strict
    if not report["errors"] or not is_strict:
        return report

    # Messages end up in logs, so they name no record.
    kinds = ", ".join(sorted({error["kind"] for error in report["errors"]}))
    message = f"records of type {record_type} skipped: {len(report['errors'])} ({kinds}); see errors in the report"
    raise IncompleteRun(message, report)


def finish_batch[Result: (RowsResult, ProposalResult)](results: list[Result]) -> list[Result]:
    """Return the results of many proposals or records, unless one has failed."""
    if any(one.error for one in results):
        raise IncompleteBatch(results)
    return results
