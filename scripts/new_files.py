#!/usr/bin/env python3
"""Prints the files that scripts/lint checks, one path a line: all but those that scripts/lint-exempt.txt lists.

A listed file that has moved stays exempt, as long as it keeps its name and its top-level folder and no other
unlisted file there has that name. Otherwise the list must follow the move, and this script fails until it does.
"""

import os
import sys

EXEMPT = "scripts/lint-exempt.txt"
GENERATED_AT_TOP = {"build", "data"}
GENERATED_ANYWHERE = {".git", ".mypy_cache", "__pycache__", "node_modules"}


def all_files() -> set[str]:
    found: set[str] = set()
    for folder, folders, names in os.walk("."):
        skipped = GENERATED_ANYWHERE | GENERATED_AT_TOP if folder == "." else GENERATED_ANYWHERE
        folders[:] = [name for name in folders if name not in skipped]
        found.update(os.path.normpath(os.path.join(folder, name)) for name in names if name not in skipped)
    return found


def identity(path: str) -> tuple[str, str]:
    """What a move keeps: the top-level folder and the file's name."""
    return path.split("/")[0], os.path.basename(path)


def main() -> int:
    with open(EXEMPT) as file:
        listed = {line.strip() for line in file if line.strip() and not line.startswith("#")}
    present = all_files()
    new = present - listed
    status = 0
    for missing in sorted(listed - present):
        moved = [path for path in new if identity(path) == identity(missing)]
        if len(moved) == 1:
            new.remove(moved[0])
        else:
            print(f"{EXEMPT} lists {missing}, which is gone: give its new path, or remove the line", file=sys.stderr)
            status = 1
    print(*sorted(new), sep="\n")
    return status


if __name__ == "__main__":
    sys.exit(main())
