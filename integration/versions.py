#!/usr/bin/env python3
"""Fails if the product names a certain version of the rules outside the file that has their differences.

Code asks a version what it has, as in `rules.has_books()`. It may compare two versions that it has read, and use
`LATEST` and `PREVIOUS`. Tests are exempt, because they show what each version does.
"""

import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

DIFFERENCES = "protocol/core/src/rules_version.rs"

TEST_FILE = re.compile(r"^integration/|/(tests?|generated)/|(^|[/_])(tests|fixture)\.rs$")
TEST_MODULE = "\n#[cfg(test)]\nmod tests {"

NAMED_VERSION = r"RulesVersion::(?!LATEST\b|PREVIOUS\b)([A-Z]+\b|new\(\d)"
# Such as `rules.get() < 4`, `status.rules.version >= 5` and `status["rules"]["version"] == 6`.
COMPARED_NUMBER = r"""(?i:rules(_?version)?)("?\]|\??\.version|\["version"\]|\.get\(\)|\))* *([<>]=?|[!=]==?) *\d"""
OWN_CONSTANT = r"\b[A-Z_]*SINCE\b[^=]*= *\d"
FORBIDDEN = re.compile(f"{NAMED_VERSION}|{COMPARED_NUMBER}|{OWN_CONSTANT}")


def violations(file: str, text: str) -> Iterator[str]:
    if file == DIFFERENCES or TEST_FILE.search(file):
        return

    product = text.partition(TEST_MODULE)[0]
    for number, line in enumerate(product.splitlines(), 1):
        if FORBIDDEN.search(line):
            yield f"{file}:{number}: {line.strip()}"


def main() -> int:
    root = Path(__file__).parents[1]
    command = ["git", "ls-files", "*.rs", "*.py", "*.ts", "*.tsx"]
    files = subprocess.run(command, cwd=root, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()

    found = [line for file in files for line in violations(file, (root / file).read_text(encoding="utf-8"))]
    if not found:
        return 0
    print(*found, f"name each of these differences in {DIFFERENCES}, and call its method", sep="\n", file=sys.stderr)
    return 1


if __name__ == "__main__":
    sys.exit(main())
