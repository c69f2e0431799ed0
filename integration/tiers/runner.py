#!/usr/bin/env python3
"""Runs those tests of one test program that are in the chosen tiers, and notes how long each takes.

Cargo calls it with the program and its arguments. TEST_TIERS names the tiers, and TEST_TIMES the file for the times.
With `--list`, it prints each test with its tier.

A test names its tier in the reason of `#[ignore]`, as in `#[ignore = "full"]` or `#[ignore = "tools: needs Python"]`.
So it is in exactly one. The test harness can only run all ignored tests or none.
"""

import argparse
import json
import os
import re
import resource
import subprocess
import sys
from pathlib import Path

# The tier of a test without the attribute.
PLAIN = "plain"
TIERS = (PLAIN, "tools", "ci", "full", "long")
RESULT = re.compile(r"test (?P<name>\S+) .*\.\.\. (?P<verdict>\w+) <(?P<seconds>[\d.]+)s>$")
# Without it, the harness tells neither reasons nor times.
ENVIRONMENT = {**os.environ, "RUSTC_BOOTSTRAP": "1"}


def tiers_of_tests(program: str, filters: list[str]) -> dict[str, str]:
    """Returns the tier of each test that the filters select."""
    command = [program, *filters, "--list", "-Zunstable-options", "--format=json"]
    listing = subprocess.run(command, env=ENVIRONMENT, stdout=subprocess.PIPE, text=True, check=True)

    tiers = {}
    for line in listing.stdout.splitlines():
        event = json.loads(line)
        if event["type"] != "test":
            continue
        tier = event["ignore_message"].partition(":")[0] if event["ignore"] else PLAIN
        if tier not in TIERS:
            place = f"{event['source_path']}:{event['start_line']}"
            sys.exit(f"{place}: the reason of #[ignore] must begin with a tier: {', '.join(TIERS[1:])}")
        tiers[event["name"]] = tier
    return tiers


def run(program: str, label: str, names: list[str], flags: list[str]) -> int:
    """Runs these tests, and appends their times and failures to the file. Returns the program's exit code."""
    command = [program, *names, *flags, "--exact", "--include-ignored", "-Zunstable-options", "--report-time"]
    with (
        Path(os.environ["TEST_TIMES"]).open("a", buffering=1, encoding="utf-8") as times,
        subprocess.Popen(command, env=ENVIRONMENT, stdout=subprocess.PIPE, text=True, errors="replace") as tests,
    ):
        for line in tests.stdout or ():
            print(line, end="", flush=True)
            if result := RESULT.match(line):
                print("test", result["seconds"], label, result["name"], file=times)
                if result["verdict"] != "ok":
                    print("failed", label, result["name"], file=times)
        tests.wait()

        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        print("cpu", usage.ru_utime + usage.ru_stime, label, file=times)
    return tests.returncode


def main() -> int:
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    parser.add_argument("program")
    parser.add_argument("filters", nargs="*")
    parser.add_argument("--skip", action="append", default=[])
    parser.add_argument("--exact", action="store_true")
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--test-threads")
    arguments, flags = parser.parse_known_intermixed_args()
    if arguments.test_threads:
        flags.append(f"--test-threads={arguments.test_threads}")

    filters = arguments.filters + [f"--skip={text}" for text in arguments.skip]
    if arguments.exact:
        filters.append("--exact")
    tiers = tiers_of_tests(arguments.program, filters)

    # The program's file name ends with a hash.
    label = Path(arguments.program).name.rpartition("-")[0]
    if arguments.list:
        for name, tier in tiers.items():
            print(tier, label, name, sep="\t")
        return 0

    chosen = os.environ["TEST_TIERS"].split(",")
    names = [name for name, tier in tiers.items() if tier in chosen]
    if not names:
        return 0
    return run(arguments.program, label, names, flags)


if __name__ == "__main__":
    sys.exit(main())
