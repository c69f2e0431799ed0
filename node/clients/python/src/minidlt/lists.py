"""Takes many things at once from where this takes no time."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import islice


def check_records(records: object, path: str) -> None:
    """Refuse what a loop takes apart into names or letters, which would each become a record."""
    is_table = hasattr(records, "iterrows")
    if is_table or isinstance(records, Mapping | str | bytes | bytearray):
        instead = 'table.to_dict("records")' if is_table else "[record]"
        raise TypeError(f"{path}: several records are expected, not one {type(records).__name__}; write {instead}")


def in_lists[T](source: Iterable[T], size: int) -> Iterator[list[T]]:
    """Yield a sequence in lists of this size, and what others hold one by one: the next may come much later."""
    if not isinstance(source, Sequence):
        for one in source:
            yield [one]
        return
    rest = iter(source)
    while some := list(islice(rest, size)):
        yield some
