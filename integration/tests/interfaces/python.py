"""Prints what programs can rely on in the client for Python that PYTHONPATH names. `clients.rs` describes the lines."""

import dis
import inspect
from collections.abc import Callable, Iterator
from typing import Any

import minidlt
import minidlt.refusals

SPECIAL = {"__aenter__", "__aexit__", "__aiter__", "__enter__", "__exit__", "__iter__", "__len__"}


def of_function(path: str, function: Callable[..., Any]) -> Iterator[str]:
    is_async = inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function)
    yield f"{path} is {'asynchronous' if is_async else 'synchronous'}"
    parameters = [one for one in inspect.signature(function).parameters.values() if one.name != "self"]
    for position, one in enumerate(parameters):
        if one.kind in (one.VAR_POSITIONAL, one.VAR_KEYWORD):
            yield f"{path} takes {one.kind.description}"
            continue
        if one.kind != one.KEYWORD_ONLY:
            yield f"{path} takes {one.name} at {position}"
        if one.kind != one.POSITIONAL_ONLY:
            yield f"{path} takes {one.name} by name"
        if one.default is one.empty:
            yield f"{path} needs {one.name}"
        elif isinstance(one.default, (type(None), int, float, str, tuple)):
            yield f"{path} takes {one.name} = {one.default!r}"


def of_class(path: str, kind: type) -> Iterator[str]:
    own = [base for base in kind.__mro__ if base.__module__.startswith("minidlt")]
    for base in kind.__mro__[:-1]:
        if base not in own or base.__name__ in minidlt.__all__:
            yield f"{path} is {base.__name__}"
    if inspect.isfunction(kind.__init__) or issubclass(kind, tuple):
        yield from of_function(path, kind)
    for base in own:
        names = {*vars(base), *inspect.get_annotations(base)}
        if inspect.isfunction(base.__init__):
            names |= {step.argval for step in dis.get_instructions(base.__init__) if step.opname == "STORE_ATTR"}
        for name in names:
            if name in SPECIAL or not name.startswith("_"):
                yield from of_value(f"{path}.{name}", getattr(kind, name, None))


def of_value(path: str, value: object) -> Iterator[str]:
    if inspect.isclass(value):
        yield from of_class(path, value)
    elif inspect.isfunction(value) or inspect.ismethod(value):
        yield from of_function(path, value)
    else:
        yield f"{path} is a value"


lines = {line for name in minidlt.__all__ for line in of_value(name, getattr(minidlt, name))}
for name, value in vars(minidlt.refusals).items():
    if inspect.isclass(value) and value.__module__ == minidlt.refusals.__name__:
        lines |= {f"refusals.{name} is {base.__name__}" for base in value.__mro__ if issubclass(base, minidlt.Refused)}
print(*sorted(lines), sep="\n")
