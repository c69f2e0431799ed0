"""The private records that an answer lacks. A node refuses such an answer, unless its request accepts it."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from typing import Any

from . import api

GapHandler = Callable[[api.Gaps], object]

_LOG = logging.getLogger("minidlt")


class GapReport:
    """Follows the pages of one answer.

    A handler gets their gaps, unless they repeat those before. Without a handler, the first of each kind are logged.
    """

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
            if gaps is None or gaps == self._last.get(member):
                continue

            is_first = member not in self._last
            self._last[member] = gaps
            if self._handler:
                self._handler(gaps)
            elif is_first:
                _LOG.warning("the answer may lack private records: %s; on_gaps gets the details", _cause(member, gaps))


def _cause(member: str, gaps: api.Gaps) -> str:
    if member == "undelivered":
        return f"{gaps['missing']} not delivered to your organisation as a reader"
    if gaps["hidden"]:
        return "this node does not show them"
    return f"{gaps['missing']} missing, {gaps['written_off']} written off"
