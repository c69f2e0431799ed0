"""What must be done exactly as the nodes and the command line do it: the same code, as WebAssembly."""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from functools import cache, partial
from threading import Lock
from typing import Any

import wasmtime

from . import compiler
from .errors import BadProof

_LOCK = Lock()
if hasattr(os, "register_at_fork"):
    # Else a child could begin with half an answer, and with a lock that none of its threads will release.
    os.register_at_fork(before=_LOCK.acquire, after_in_parent=_LOCK.release, after_in_child=_LOCK.release)


class _Verifier:
    def __init__(self, is_large_job: bool = False) -> None:
        engine, module = compiler.optimised() if is_large_job else compiler.baseline()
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


def own_verifier(wrong: type[Exception] = BadProof, is_large_job: bool = False) -> Callable[[dict[str, Any]], Any]:
    """Return an `ask` that shares nothing. What it keeps of a statement or a task is freed with it."""
    with _LOCK:
        return partial(_answer, _Verifier(is_large_job), wrong)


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
