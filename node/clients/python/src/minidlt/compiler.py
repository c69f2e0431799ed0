"""Compiles the WebAssembly module: quickly for ordinary work, and with optimisation for large jobs.

Wasmtime's baseline compiler, Winch, takes a fourteenth of the time. Its code needs 1.6 times as long.
"""

from __future__ import annotations

import platform
from contextlib import suppress
from functools import cache
from importlib.resources import files
from typing import Any

import wasmtime

Compiled = tuple[wasmtime.Engine, wasmtime.Module]

# `WASMTIME_STRATEGY_WINCH` of the C API. The enumeration in Python has other numbers.
_WINCH = 2
_WINCH_MACHINES = {"x86_64", "amd64", "aarch64", "arm64"}


@cache
def optimised() -> Compiled:
    """Compile it only once: that needs threads which the child of a fork does not have."""
    return _compile(wasmtime.Config())


@cache
def baseline() -> Compiled:
    """Compile it quickly, if this release of Wasmtime can do so on this machine."""
    # `Config.strategy` does not offer Winch.
    bindings: Any = getattr(wasmtime, "_ffi", None)
    has_winch = hasattr(getattr(bindings, "wasmtime_strategy_enum", None), "WASMTIME_STRATEGY_WINCH")
    if has_winch and platform.machine().lower() in _WINCH_MACHINES:
        with suppress(wasmtime.WasmtimeError, AttributeError):
            config = wasmtime.Config()
            bindings.wasmtime_config_strategy_set(config.ptr(), _WINCH)
            # Once the compiler's threads have started, the child of a fork could not call `optimised`.
            config.parallel_compilation = False
            # Cranelift still compiles the trampolines.
            config.cranelift_opt_level = "none"
            return _compile(config)
    return optimised()


def _compile(config: wasmtime.Config) -> Compiled:
    # The cache needs a home directory.
    with suppress(wasmtime.WasmtimeError):
        config.cache = True
    engine = wasmtime.Engine(config)
    return engine, wasmtime.Module(engine, files(__package__).joinpath("verifier.wasm").read_bytes())
