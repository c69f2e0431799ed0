"""Puts the verifier into the package. A clone has only a link to it there, which a package cannot take along."""

from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class Verifier(BuildHookInterface[Any]):
    """Adds `verifier.wasm`."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        """Take it from the clone. A source distribution has it already, and an editable install uses the link."""
        module = Path(self.root).parent / "wasm/verifier.wasm"
        if module.exists() and version != "editable":
            place = "src/minidlt" if self.target_name == "sdist" else "minidlt"
            build_data["force_include"][str(module)] = f"{place}/verifier.wasm"
