#!/usr/bin/env python3
"""Has clang-tidy read the given C++ files, and exits with 1 when it finds something in them.

  scripts/tidy.py BUILD FILE ...

What a source includes takes clang-tidy ten times as long as the source, so it's given those of one library together,
as far as the names of their private functions and types differ; constants that clash are renamed.
BUILD is the folder of a configured clang build. A group without findings is remembered in build/tidy, and is read
again only when one of its files, their headers or the checks have changed.
"""

import collections
import concurrent.futures
import functools
import hashlib
import json
import os
import re
import subprocess
import sys

BUILD = sys.argv[1]
HERE = "build/tidy"
# What begins a line and isn't qualified: in these sources, namespaces don't indent.
PRIVATE_NAME = re.compile(r"^[A-Za-z_][^\n(=;{]*?[\s&*](\w+)\s*(?:[(=;{\[]|:(?!:)|$)", re.MULTILINE)
# Names in a namespace that is named after its file can't clash.
OWN_NAMESPACE = re.compile(r"^namespace (\w+_(?:cc|test)) \{$.*?^\}  // namespace \1$", re.MULTILINE | re.DOTALL)
CONSTANT = re.compile(r"k[A-Z]")
# Behind the first of one declaration.
FURTHER_CONSTANT = re.compile(r", (k[A-Z]\w*)(?: =|\{)")

Entry = dict[str, str]


def commands() -> dict[str, Entry]:
    """For each source its line of the compilation database, or that of the file that it's compiled in."""
    found: dict[str, Entry] = {}
    with open(f"{BUILD}/compile_commands.json") as file:
        for entry in json.load(file):
            sources = [entry["file"]]
            if "/Unity/" in entry["file"]:
                with open(entry["file"]) as unity:
                    sources = re.findall(r'#include "([^"]+)"', unity.read())
            found.update((os.path.relpath(source), entry) for source in sources)
    return found


def nearest_entry(name: str, known: dict[str, Entry]) -> Entry:
    """A header, or a source that this build leaves out, is read like the source with the most similar path."""
    return known[max(known, key=lambda source: len(os.path.commonprefix([source, name])))]


def without_missing_header(command: str) -> str:
    """A build makes only the precompiled headers of the programs that it was asked for."""
    return re.sub(r"-Xclang -include-pch -Xclang (\S+)", lambda use: use[0] if os.path.exists(use[1]) else "", command)


def library(entry: Entry) -> str:
    return entry["command"].rsplit(" -o ", 1)[1].split(".dir/", 1)[0]


def private_names(source: str) -> set[str]:
    with open(source) as file:
        text = OWN_NAMESPACE.sub("", file.read()).replace(" final ", " ")
    declarations = "\n".join(line for line in text.splitlines() if line.startswith("constexpr "))
    return set(PRIVATE_NAME.findall(text) + FURTHER_CONSTANT.findall(declarations)) - {"torc"}


def apart(sources: list[str]) -> list[list[str]]:
    """As few groups as it takes for no two of one to have a private name in common, other than constants."""
    groups: list[tuple[list[str], set[str]]] = []
    for source in sources:
        names = {name for name in private_names(source) if not CONSTANT.match(name)}
        for members, taken in groups:
            if not names & taken:
                members.append(source)
                taken |= names
                break
        else:
            groups.append(([source], names))
    return [members for members, _ in groups]


def text_of(group: list[str]) -> str:
    lines = []
    uses = collections.Counter(name for member in group for name in private_names(member) if CONSTANT.match(name))
    for number, member in enumerate(group):
        constants = sorted(name for name in private_names(member) if uses[name] > 1) if member.endswith(".cc") else []
        lines += [f"#define {name} {name}_{number}" for name in constants]
        lines.append(f'#include "{os.path.abspath(member)}"')
        lines += [f"#undef {name}" for name in constants]
    return "\n".join(lines) + "\n"


def joined(files: list[str]) -> dict[str, list[str]]:
    """Writes the files that clang-tidy reads, and how they compile; returns what each has in it."""
    known = commands()
    libraries: dict[str, list[str]] = collections.defaultdict(list)
    flags: dict[str, Entry] = {}
    for name in files:
        entry = known.get(name) or nearest_entry(name, known)
        libraries[library(entry)].append(name)
        flags[library(entry)] = entry
    os.makedirs(HERE, exist_ok=True)
    parts: dict[str, list[str]] = {}
    database = []
    for name, members in libraries.items():
        headers = [member for member in members if member.endswith(".h")]
        groups = apart([member for member in members if not member.endswith(".h")]) or [[]]
        groups[0] = headers + groups[0]
        for number, group in enumerate(groups):
            path = os.path.abspath(f"{HERE}/{os.path.basename(name)}_{number}.cc")
            with open(path, "w") as file:
                file.write(text_of(group))
            command = without_missing_header(flags[name]["command"]).replace(flags[name]["file"], path)
            database.append({"directory": flags[name]["directory"], "command": command, "file": path})
            parts[path] = group
    with open(f"{HERE}/compile_commands.json", "w") as file:
        json.dump(database, file)
    return parts


def tidy(path: str, database: str, filters: list[str]) -> tuple[int, str]:
    done = subprocess.run(
        ["clang-tidy-22", "-p", database, "--quiet", *filters, path], capture_output=True, text=True, check=False
    )
    return done.returncode, done.stdout


def look(path: str, members: list[str], filters: list[str]) -> tuple[int, str]:
    if members[0].startswith(("tests/", "redis-tests/")):
        filters = [*filters, "--checks=-performance-*"]  # a test should be plain rather than fast
    status, said = tidy(path, HERE, filters)
    if "clang-diagnostic-error" not in said:
        return status, said
    print(f"{path} doesn't compile, so its files are read one by one, which is slow:", said, sep="\n", file=sys.stderr)
    found = [tidy(member, BUILD, [*filters, f"--extra-arg=-I{os.getcwd()}"]) for member in members]
    return max(status for status, _ in found), "".join(said for _, said in found)


@functools.cache
def own_includes(name: str) -> list[str]:
    with open(name) as file:
        included = re.findall(r'^#include "([^"]+)"', file.read(), re.MULTILINE)
    folders = [os.path.dirname(name), "src", ".", "tests/harness", "redis-tests/runner"]
    paths = [os.path.relpath(os.path.join(folder, header)) for header in included for folder in folders]
    return [path for path in paths if os.path.isfile(path)]


def fingerprint(members: list[str]) -> str:
    inputs, added = {".clang-tidy", "scripts/tidy.py", "CMakeLists.txt"}, set(members)
    while added:
        inputs |= added
        added = {header for name in added for header in own_includes(name)} - inputs
    digest = hashlib.sha256(repr([BUILD, members]).encode())
    for name in sorted(inputs):
        with open(name, "rb") as file:
            digest.update(file.read())
    return digest.hexdigest()


def look_unless_clean(path: str, members: list[str], filters: list[str]) -> tuple[int, str]:
    mark = f"{HERE}/clean-{fingerprint(members)}"
    if os.path.exists(mark):
        return 0, ""
    status, said = look(path, members, filters)
    if status == 0:
        open(mark, "w").close()
    return status, said


def main() -> int:
    files = sys.argv[2:]
    names = "|".join(re.escape(name) for name in files)
    filters = [f"--header-filter=({names})$", "--line-filter=" + json.dumps([{"name": name} for name in files])]
    bad = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for status, said in pool.map(lambda part: look_unless_clean(part[0], part[1], filters), joined(files).items()):
            print(said, end="", flush=True)
            bad |= status
    return 1 if bad else 0


sys.exit(main())
