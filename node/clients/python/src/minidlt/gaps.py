"""The private records that an answer lacks. A node refuses such an answer, unless its request accepts it."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from . import api

GapHandler = Callable[[api.Gaps], object]


class GapReport:
    """Follows the pages of one answer. A handler gets their gaps, unless they repeat those before."""

    def __init__(self, partial: bool = False, handler: GapHandler | None = None) -> None:
        self.partial = partial
        self._handler = handler
        self._last: dict[str, api.Gaps] = {}

    @property
    def query(self) -> dict[str, str]:
        """The parameters that tell a node what the caller accepts."""
        if self.partial:
            return {"partial": "true"}
        return {"complete": "false"} if self._handler else {}

    def add(self, page: Mapping[str, Any]) -> None:
        """Take the next page."""
        for member in "gaps", "undelivered":
            gaps: api.Gaps | None = page.get(member)
            if self._handler and gaps is not None and gaps != self._last.get(member):
                self._last[member] = gaps
                self._handler(gaps)
