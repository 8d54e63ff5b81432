#!/usr/bin/env python3
"""Runs about a minute of the unit tests that the default run leaves out. The commit chooses which.

  scripts/unit_share.py PROGRAM FILTER [PROGRAM FILTER ...]

The tests that match the GoogleTest filters are shuffled and run one by one, until the time is up. A test that outlasts
the limit is stopped and doesn't count as a failure: the stage `models` runs it to its end.
"""

import random
import subprocess
import sys
import time
from collections.abc import Callable

LAST_START_SECONDS = 50
LIMIT_SECONDS = 90

Test = tuple[str, str]  # a program, and the name of one of its tests


def listed(program: str, patterns: str) -> list[Test]:
    listing = subprocess.check_output([program, "--gtest_list_tests", f"--gtest_filter={patterns}"], errors="replace")
    tests, suite = [], ""
    for line in listing.splitlines():
        name = line.partition("#")[0].strip()
        if line.startswith("  "):
            tests.append((program, suite + name))
        else:
            suite = name
    return tests


def present_commit() -> str:
    """Empty without git or its history."""
    return subprocess.run("git rev-parse HEAD", shell=True, capture_output=True, text=True, check=False).stdout.strip()


def passes_or_outlasts(test: Test, seconds: float) -> bool:
    command = [test[0], f"--gtest_filter={test[1]}"]
    print(*command, flush=True)
    try:
        return subprocess.run([*command, "--gtest_brief=1"], timeout=seconds, check=False).returncode == 0
    except subprocess.TimeoutExpired:
        print("stopped, because the time is up", flush=True)
        return True


def run_share(tests: list[Test], commit: str, clock: Callable[[], float]) -> list[Test]:
    """Returns the tests that failed."""
    failed = []
    began = clock()
    for test in random.Random(commit).sample(tests, len(tests)):
        spent = clock() - began
        if spent >= LAST_START_SECONDS:
            break
        if not passes_or_outlasts(test, LIMIT_SECONDS - spent):
            failed.append(test)
    return failed


def main() -> int:
    pairs = zip(sys.argv[1::2], sys.argv[2::2], strict=True)
    tests = [test for program, patterns in pairs for test in listed(program, patterns)]
    if not tests:
        print("scripts/unit_share.py: no test matches the filters", file=sys.stderr)
        return 2
    failed = run_share(tests, present_commit(), time.monotonic)
    for program, name in failed:
        print(f"FAILED: {program} --gtest_filter={name}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
