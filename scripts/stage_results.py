#!/usr/bin/env python3
"""Keeps the result of each test of `scripts/test --full` in build/stages/results, under the hash of its inputs.

  stage_results.py begin [--again] STAGE=PRESET,...   prints a regular expression for the tests that have yet to pass
  stage_results.py record STAGE                       copies the output of the build and of ctest, and keeps each result
  stage_results.py report FOLDER STAGE=PRESET,... ... prints a line for each stage, and fails unless all have passed
  stage_results.py share FOLDER STAGE=PRESET,... ...  writes the passed tests into scripts/tests-passed.txt

The presets must be configured: in build for `begin`, and otherwise in FOLDER. A stage has passed when each of its tests
has passed with its present inputs (stage_inputs.py), in this clone or else according to that file.
"""

import functools
import json
import re
import sys
from pathlib import Path

from stage_inputs import PASSED, Build, Test, check_table, digest, snapshot, stamp

STAGES = Path("build/stages")
RESULTS = STAGES / "results"
CTEST_RESULT = re.compile(rb" *\d+/\d+ Test +#\d+: (\S+) \.*(   Passed|\*\*\*|Subprocess|Child).* ([\d.]+) sec$")


@functools.cache
def tests_in(build: Path) -> list[Test]:
    return Build(build).tests() if (build / "tests.tsv").exists() else []


def parse_stage(argument: str, folder: Path) -> tuple[str, list[Path]]:
    stage, presets = argument.split("=")
    return stage, [folder / preset for preset in presets.split(",")]


def tests_of(stage: str, builds: list[Path]) -> list[Test]:
    """Returns none if one of the builds isn't configured, because the others' tests aren't the whole stage."""
    if not all(map(tests_in, builds)):
        return []
    return [test for build in builds for test in tests_in(build) if test.stage == stage]


def shared_lines() -> list[str]:
    return Path(PASSED).read_text().splitlines(keepends=True) if Path(PASSED).exists() else []


@functools.cache
def shared_results() -> dict[str, tuple[str, float]]:
    return {key: ("passed", float(seconds)) for _, key, seconds in map(str.split, shared_lines())}


def result_of(test: Test) -> tuple[str, float]:
    """Returns "passed" or "FAILED" with the seconds that the test took, or "" if it has no result."""
    path = RESULTS / test.key
    if not path.exists():
        return shared_results().get(test.key, ("", 0))
    verdict, seconds = path.read_text().split()
    return verdict, float(seconds)


def begin(argument: str, again: bool) -> None:
    """Notes the keys for `record` now, so that a file that is edited during the build is noticed too."""
    stage, builds = parse_stage(argument, Path("build"))
    tests = tests_of(stage, builds)
    if not tests:
        raise SystemExit(f"scripts/test: the stage {stage} has no tests")
    RESULTS.mkdir(parents=True, exist_ok=True)
    for test in tests if again else []:
        (RESULTS / test.key).unlink(missing_ok=True)
    pending = {test.name: [test.key, {path: snapshot(path)[0] for path in test.files}]
               for test in tests if again or result_of(test)[0] != "passed"}
    (STAGES / f"{stage}.pending").write_text(json.dumps(pending))
    if pending:
        print(f"^({'|'.join(map(re.escape, pending))})$")


def keep(name: str, key: str, stamps: dict[str, int], result: str) -> None:
    edited = [path for path, before in stamps.items() if stamp(path) != before]
    if edited:
        print(f"scripts/test: the result of {name} is not kept, because {min(edited)} changed meanwhile", flush=True)
        return
    draft = RESULTS / f"{key}.new"
    draft.write_text(result)
    draft.replace(RESULTS / key)


def record(stage: str) -> None:
    """Keeps each result as ctest prints it, so that an interruption loses only the tests that are running."""
    pending = json.loads((STAGES / f"{stage}.pending").read_text())
    for line in sys.stdin.buffer:
        if (ended := CTEST_RESULT.match(line)) and (name := ended[1].decode()) in pending:
            key, stamps = pending.pop(name)
            has_failed = b"Passed" not in ended[2] and b"***Skipped" not in line
            keep(name, key, stamps, f"{'FAILED' if has_failed else 'passed'} {ended[3].decode()}\n")
        sys.stdout.buffer.write(line)
        sys.stdout.flush()


def summary(tests: list[Test]) -> str:
    if not tests:
        return "not run  its build isn't configured"
    results = {test.name: result_of(test) for test in tests}
    passed = [name for name, (verdict, _) in results.items() if verdict == "passed"]
    failed = [name for name, (verdict, _) in results.items() if verdict == "FAILED"]
    state = "FAILED" if failed else "passed" if len(passed) == len(tests) else "partial" if passed else "not run"
    seconds = sum(seconds for _, seconds in results.values())
    key = digest(sorted(test.key for test in tests))[:8]
    return " ".join([f"{state:8} {len(passed):3} of {len(tests):3} tests {seconds:6.0f} s  inputs {key}", *failed])


def report(folder: Path, arguments: list[str]) -> bool:
    stages = dict(parse_stage(argument, folder) for argument in arguments)
    if tests_in(folder / "release"):
        check_table(tests_in(folder / "release"))
    summaries = {stage: summary(tests_of(stage, builds)) for stage, builds in stages.items()}
    print(f"\nLogs are in {STAGES}")
    for stage, text in summaries.items():
        print(f"{stage:20} {text}")
    return all(text.startswith("passed") for text in summaries.values())


def share(folder: Path, arguments: list[str]) -> None:
    """While a stage's build can't be configured here, the lines of unknown tests stay, since they may belong to it."""
    stages = [tests_of(*parse_stage(argument, folder)) for argument in arguments]
    tests = {test.name: test for stage in stages for test in stage}
    lines = [f"{name} {test.key} {result_of(test)[1]:.0f}\n" for name, test in tests.items()
             if result_of(test)[0] == "passed"]
    if not all(stages):
        lines += [line for line in shared_lines() if line.split()[0] not in tests]
    Path(PASSED).write_text("".join(sorted(lines)))
    print(f"{PASSED} lists {len(lines)} tests")


def main() -> None:
    match sys.argv[1:]:
        case ["begin", "--again", stage]:
            begin(stage, again=True)
        case ["begin", stage]:
            begin(stage, again=False)
        case ["record", stage]:
            record(stage)
        case ["report", folder, *stages]:
            sys.exit(0 if report(Path(folder), stages) else 1)
        case ["share", folder, *stages]:
            share(Path(folder), stages)
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
