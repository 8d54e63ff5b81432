"""Finds the inputs of each test, and hashes them into the key under which the test's result is kept.

The inputs of a test are:

  - its command, environment and limits, and the flags with which its programs are compiled and linked
  - its own files: the sources of those programs, the files and folders in its command, and the files beside these
    that aren't other tests
  - each file whose name one of its own files has in quotes, such as a header or a page of the manual, and so on
  - the files that scripts/test-inputs.txt gives it, which include the product's sources
  - the versions of the installed packages that scripts/setup asks for, and the caller's TORC_ and GTEST_ variables

The commit is not an input. Nothing needs to be built: cmake/torc_test.cmake lists the tests when a build is
configured, and CMake's file API describes the programs. Paths are relative to the top of the source.
"""

import dataclasses
import fnmatch
import functools
import hashlib
import json
import os
import re
import subprocess
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

from new_files import all_files

TABLE = "scripts/test-inputs.txt"
PASSED = "scripts/tests-passed.txt"  # it holds keys, so it can't be an input of one
QUOTED_FILE = re.compile(rb"""["'](?:\.*/)*(\w[\w./-]*\.\w+|\*\.md)["']""")
NOT_A_HELPER = re.compile(r"(_test\.(py|cc)|CMakeLists\.txt|\.md)$")


@dataclasses.dataclass(frozen=True)
class Test:
    name: str
    stage: str
    key: str
    files: set[str]


def digest(value: object) -> str:
    """Equal in all clones, because it leaves out the path of the source."""
    text = json.dumps(value, sort_keys=True).replace(json.dumps(os.getcwd())[1:-1], "")
    return hashlib.sha256(text.encode()).hexdigest()[:20]


def reachable(start: Iterable[str], neighbours: Callable[[str], Iterable[str]]) -> set[str]:
    found: set[str] = set()
    added = set(start)
    while added:
        found |= added
        added = {other for item in added for other in neighbours(item)} - found
    return found


@functools.cache
def tree() -> list[str]:
    return sorted(path for path in all_files() if os.path.isfile(path) and path != PASSED)


@functools.cache
def matching(pattern: str) -> set[str]:
    return set(fnmatch.filter(tree(), pattern))


def stamp(path: str) -> int:
    """Changes whenever the file is written, even with the same bytes."""
    return os.stat(path).st_ctime_ns if os.path.exists(path) else 0


@functools.cache
def snapshot(path: str) -> tuple[int, str]:
    """The file's stamp, and a hash of its name, bytes and executable bit."""
    return stamp(path), digest([path, hashlib.sha256(Path(path).read_bytes()).hexdigest(), os.access(path, os.X_OK)])


@functools.cache
def ending_in(name: str) -> set[str]:
    if name == "*.md":
        return matching(name)  # the test may read any page
    return {path for path in tree() if path.endswith(name) and f"/{path}".endswith(f"/{name}")}


@functools.cache
def quoted_in(path: str) -> set[str]:
    if path.startswith(("src/", "scripts/")) or path.endswith(".md"):
        return set()  # the table has src and what scripts read, and a page reads nothing
    return {found for name in QUOTED_FILE.findall(Path(path).read_bytes()) for found in ending_in(name.decode())}


def named_by(word: str) -> set[str]:
    """The files that one word of a command stands for. A script may use what lies beside it."""
    if not word.startswith(os.getcwd() + "/"):
        return set()
    path = os.path.relpath(word)
    folder = os.path.dirname(path)
    if path not in tree():
        return matching(path + "/*")
    if folder in ("", "scripts"):
        return {path}
    return {path} | {other for other in matching(folder + "/*") if not NOT_A_HELPER.search(other)}


@functools.cache
def table() -> list[tuple[str, set[str]]]:
    rows = []
    for line in Path(TABLE).read_text().splitlines():
        if not line.strip() or line.startswith("#"):
            continue
        names, *patterns = line.split()
        files: set[str] = set()
        for pattern in patterns:
            found = matching(pattern.removeprefix("!"))
            if not found:
                raise SystemExit(f"{TABLE}: no file matches {pattern}; correct or remove the pattern")
            files = files - found if pattern.startswith("!") else files | found
        rows.append((names, files))
    return rows


def check_table(tests: list[Test]) -> None:
    """Given the tests of the release build, fails if a row has lost its tests, as it would when they are renamed."""
    for names, _ in table():
        if not any(re.search(names, test.name) for test in tests):
            raise SystemExit(f"{TABLE}: no test matches {names}; correct or remove the row")


@functools.cache
def machine() -> str:
    """A hash of the variables that steer tests, the toolchain, and the wanted packages with all that these need."""
    fields = "${Package}\t${Version}\t${Depends} ${Pre-Depends}\n"
    listing = subprocess.check_output(["dpkg-query", "--show", "--showformat", fields], text=True)
    installed = {row[0]: row for row in (line.split("\t") for line in listing.splitlines())}
    lines = [line for path in matching("scripts/packages*.txt") for line in Path(path).read_text().splitlines()]
    used = reachable(installed.keys() & set(lines),
                     lambda package: installed.keys() & re.findall(r"[\w.+-]+", installed[package][2]))
    variables = {name: value for name, value in os.environ.items() if name.startswith(("TORC_", "GTEST_"))}
    toolchain = [subprocess.check_output([program, "--version"], text=True) for program in ("g++", "cmake", "node")]
    return digest([{package: installed[package][1] for package in used}, toolchain, variables])


class Build:
    """A configured build of a preset. It gives the same keys wherever its folder is."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        replies = folder / ".cmake/api/v1/reply"
        model = self.load(replies / self.load(max(replies.glob("index-*")))["reply"]["codemodel-v2"]["jsonFile"])
        rows = model["configurations"][0]["targets"]
        self.targets = {row["id"]: self.load(replies / row["jsonFile"]) for row in rows}

    def read(self, path: Path) -> str:
        return path.read_text().replace(str(self.folder), f"build/{self.folder.name}")

    def load(self, path: Path) -> Any:
        """Leaves out the backtraces, which shift when a line is added to a CMake file."""
        return json.loads(self.read(path), object_hook=lambda fields: {
            name: value for name, value in fields.items() if not name.startswith("backtrace")})

    def needed_for(self, programs: list[str]) -> list[Any]:
        ids = reachable((id_ for id_, target in self.targets.items() if target["name"] in programs),
                        lambda id_: (other["id"] for other in self.targets[id_].get("dependencies", [])))
        return [self.targets[id_] for id_ in sorted(ids)]

    def test(self, line: str) -> Test:
        name, stage, programs, definition = line.split("\t")
        targets = self.needed_for(programs.split(";"))
        own = {source["path"] for target in targets for source in target["sources"]} & matching("*")
        files = reachable(own.union(*map(named_by, definition.split(";"))), quoted_in)
        files = files.union(*(listed for names, listed in table() if re.search(names, name)))
        flags = [[target.get("compileGroups"), target.get("link")] for target in targets]
        key = digest([name, definition, flags, [snapshot(path)[1] for path in sorted(files)], machine()])
        return Test(name, stage, key, files)

    def tests(self) -> list[Test]:
        return [self.test(line) for line in self.read(self.folder / "tests.tsv").splitlines()]
