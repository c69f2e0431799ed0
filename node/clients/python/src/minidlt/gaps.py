"""The private records that an answer lacks."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from . import api
from .errors import LedgerError

GapHandler = Callable[[api.Gaps], object]


class GapReport:
    """Follows the pages of one answer. A handler gets their gaps, unless they repeat those before."""

    def __init__(self, handler: GapHandler | None = None) -> None:
        self._handler = handler
        self._last: api.Gaps | None = None
        self._unhandled: api.Gaps | None = None

    def add(self, page: Mapping[str, Any]) -> None:
        """Take the next page."""
        gaps: api.Gaps | None = page.get("gaps")
        if gaps is None or gaps == self._last:
            return
        self._last = gaps
        if self._handler:
            self._handler(gaps)
        elif gaps["missing"] or gaps["hidden"]:
            self._unhandled = gaps

    def require_complete(self) -> None:
        """Raise an error if a page was incomplete, and there is no handler."""
        if self._unhandled is None:
            return
        why = "the node still lacks private records; try later"
        if self._unhandled["hidden"]:
            why = "the node shows this user no private records; ask another one"
        error = LedgerError(f"the answer is incomplete: {why}, or give on_gaps")
        error.gaps = self._unhandled
        raise error
