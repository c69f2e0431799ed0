"""The order in which rows can be committed if they name each other."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from .sheet import Change, signers_of

Group = list[Change]
"""A single row, or rows that name each other in a cycle. One that people must sign is first."""


def batches_of(changes: Sequence[Change]) -> list[list[Group]]:
    """Put each row after those that it names, and rows that need the same signatures together."""
    by_name = {change.verdict["name"]: at for at, change in enumerate(changes)}
    targets = (change.verdict.get("awaits", []) + change.verdict.get("follows", []) for change in changes)
    named = [[by_name[name] for name in names if name in by_name] for names in targets]
    batches: list[list[Group]] = []
    batch_of = [0] * len(changes)
    latest: dict[frozenset[str], int] = {}
    for group in _groups(named):
        signers = frozenset(signers_of(changes[row].verdict) for row in group)
        if latest.get(signers, -1) < max((batch_of[other] for row in group for other in named[row]), default=0):
            latest[signers] = len(batches)
            batches.append([])
        for row in group:
            batch_of[row] = latest[signers]
        group.sort(key=lambda row: not changes[row].verdict.get("waits_for"))
        batches[latest[signers]].append([changes[row] for row in group])
    return batches


def _groups(named: list[list[int]]) -> Iterator[list[int]]:
    """Yield the strongly connected components, by Gabow's algorithm."""
    path: list[int] = []
    starts: list[int] = []
    places: dict[int, int] = {}
    work = [(row, False) for row in reversed(range(len(named)))]
    while work:
        row, is_leaving = work.pop()
        if row not in places:
            places[row] = len(path)
            starts.append(len(path))
            path.append(row)
            work += [(row, True), *((other, False) for other in named[row])]
        elif not is_leaving:
            while starts and starts[-1] > places[row]:
                starts.pop()
        elif starts[-1] == places[row]:
            group = path[starts.pop() :]
            del path[places[row] :]
            places.update(dict.fromkeys(group, len(named)))
            yield group
