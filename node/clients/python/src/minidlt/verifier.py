"""What must be done exactly as the nodes and the command line do it: the same code, as WebAssembly."""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from contextlib import suppress
from functools import cache, partial
from importlib.resources import files
from threading import Lock
from typing import Any

import wasmtime

from .errors import BadProof

_LOCK = Lock()
if hasattr(os, "register_at_fork"):
    # Else a child could begin with half an answer, and with a lock that none of its threads will release.
    os.register_at_fork(before=_LOCK.acquire, after_in_parent=_LOCK.release, after_in_child=_LOCK.release)


@cache
def _compiled() -> tuple[wasmtime.Engine, wasmtime.Module]:
    """Compile it only once: that needs threads which the child of a fork does not have."""
    config = wasmtime.Config()
    # Compiling takes a second, once for each user of a machine.
    with suppress(wasmtime.WasmtimeError):
        config.cache = True
    engine = wasmtime.Engine(config)
    return engine, wasmtime.Module(engine, files(__package__).joinpath("verifier.wasm").read_bytes())


class _Verifier:
    def __init__(self) -> None:
        engine, module = _compiled()
        store = wasmtime.Store(engine)
        exports = wasmtime.Instance(store, module, []).exports(store)
        self._store = store
        self._question: Any = exports["question"]
        self._answer: Any = exports["answer"]
        self._memory: Any = exports["memory"]

    def ask(self, question: dict[str, Any]) -> dict[str, Any]:
        text = json.dumps(question).encode()
        self._memory.write(self._store, text, self._question(self._store, len(text)))
        at = self._answer(self._store)
        size = int.from_bytes(self._memory.read(self._store, at, at + 4), "little")
        answer: dict[str, Any] = json.loads(bytes(self._memory.read(self._store, at + 4, at + 4 + size)))
        return answer


@cache
def _verifier() -> _Verifier:
    return _Verifier()


def ask(question: dict[str, Any], wrong: type[Exception] = BadProof) -> Any:
    """Return the answer to a question of `node/clients/wasm/verifier`. Raise the given error if there is none."""
    with _LOCK:
        return _answer(_verifier(), wrong, question)


def own_verifier(wrong: type[Exception] = BadProof) -> Callable[[dict[str, Any]], Any]:
    """Return an `ask` that shares nothing. What it keeps of a statement or a task is freed with it."""
    with _LOCK:
        return partial(_answer, _Verifier(), wrong)


def _answer(verifier: _Verifier, wrong: type[Exception], question: dict[str, Any]) -> Any:
    try:
        answer = verifier.ask(question)
    except wasmtime.Trap as error:
        # It cannot be used any more: the next question gets a new one.
        _verifier.cache_clear()
        raise wrong(f"the verifier broke off: {str(error).splitlines()[0]}") from error
    if "error" in answer:
        raise wrong(answer["error"])
    return answer["ok"]
