#!/usr/bin/python3
"""Replays answers of Redis Stack to FT.SEARCH and FT.AGGREGATE, and prints the share that Torc gives too.

usage: answers_test.py SERVER [--nodes N] [--answers FOLDER] [--show N]

The valkey-search contributors recorded the answers. They are not part of this repository: without --answers or
TORC_SEARCH_ANSWERS the test is skipped. The folder has files NAME.jsonl.xz, in whose strings each character stands for
a byte. A line of documents.jsonl.xz has `data`, which is a name, and the `commands` that create an index and its keys.
A line of any other file has `data`, `command`, and either `reply` or `error`.
"""
import argparse
import collections
import itertools
import json
import lzma
import math
import os
import pathlib
import sys

from harness.client import ErrorReply, checked
from harness.cluster import PATIENT, Cluster
from harness.node import Node, Workplace

SKIPPED = 77
MIN_PERCENT = {"answers": 99.5, "answers with rows": 99.0}
DISTANCES = (b"__v1_score", b"VECTORDISTANCE")


def as_bytes(value):
    if isinstance(value, list):
        return [as_bytes(item) for item in value]
    return value.encode("latin-1") if isinstance(value, str) else value


def lines_of(path):
    with lzma.open(path, "rt") as lines:
        return [json.loads(line) for line in lines]


class Distance(float):
    """Equals a number that differs only by rounding."""

    def __eq__(self, other):
        return isinstance(other, float) and math.isclose(self, other, rel_tol=1e-5, abs_tol=1e-5)

    def __repr__(self):
        return "a distance"  # so that it doesn't decide the order of rows


def plain_value(value):
    if isinstance(value, list):
        return sorted(map(plain_value, value), key=repr)
    return {b"-0": b"0", b"-nan": b"nan"}.get(value, value)


def plain_fields(fields):
    pairs = zip(fields[::2], fields[1::2])
    return sorted(((name, Distance(value) if name in DISTANCES else plain_value(value)) for name, value in pairs),
                  key=repr)


def plain_reply(command, reply):
    """Returns the total and the rows, without what may differ."""
    words = [word.upper() for word in command]
    if words[0] == b"FT.AGGREGATE":
        total, rows = None, [plain_fields(row) for row in reply[1:]]
    else:
        total, rows = reply[0], []
        has_sort_key, has_content = b"WITHSORTKEYS" in words, any(isinstance(item, list) for item in reply)
        width = 1 + has_sort_key + has_content
        for row in (reply[at:at + width] for at in range(1, len(reply), width)):
            sort_key = plain_value(row[1][1:]) if has_sort_key and row[1] else None
            rows.append((row[0], sort_key, plain_fields(row[-1]) if has_content else None))
    return total, rows if b"SORTBY" in words else sorted(rows, key=repr)


def matches(answer, reply):
    if isinstance(reply, ErrorReply):
        return "error" in answer and "unknown command" not in str(reply)
    command = as_bytes(answer["command"])
    return "reply" in answer and plain_reply(command, reply) == plain_reply(command, as_bytes(answer["reply"]))


def replay(folder, writer, reader):
    """Yields the file's name, the answer and Torc's reply."""
    documents = {line["data"]: as_bytes(line["commands"]) for line in lines_of(folder / "documents.jsonl.xz")}
    for path in sorted(folder.glob("*.jsonl.xz")):
        if path.name == "documents.jsonl.xz":
            continue
        for data, answers in itertools.groupby(lines_of(path), lambda answer: answer["data"]):
            answers = list(answers)
            checked(writer.pipeline([["FLUSHALL"], *documents[data]]))
            replies = reader.pipeline([as_bytes(answer["command"]) for answer in answers], 50)
            yield from zip(itertools.repeat(path.name.split(".")[0]), answers, replies)


def judge(replayed, shown):
    """Prints the shares, and the first `shown` differences of each file. Returns whether the shares suffice."""
    asked, right, wrong = collections.Counter(), collections.Counter(), collections.Counter()
    for name, answer, reply in replayed:
        kinds = list(MIN_PERCENT) if len(answer.get("reply", [])) > 1 else ["answers"]
        asked.update(kinds)
        if matches(answer, reply):
            right.update(kinds)
            continue
        wrong[name] += 1
        if wrong[name] <= shown:
            print(f"{name}, {answer['data']}: {answer['command']}\n"
                  f"  recorded: {as_bytes(answer.get('reply', 'an error'))!r:.600}\n  Torc:     {reply!r:.600}")
    print(f"differences by file: {dict(wrong)}")
    percent = {kind: 100 * right[kind] / max(asked[kind], 1) for kind in MIN_PERCENT}
    for kind, needed in MIN_PERCENT.items():
        print(f"{right[kind]} of {asked[kind]} {kind} match: {percent[kind]:.2f} % (at least {needed} % must)")
    return all(percent[kind] >= needed for kind, needed in MIN_PERCENT.items())


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("server")
    parser.add_argument("--nodes", type=int, default=1)
    parser.add_argument("--answers", default=os.environ.get("TORC_SEARCH_ANSWERS"))
    parser.add_argument("--show", type=int, default=3, help="differences to print for each file")
    options = parser.parse_args()
    if not options.answers:
        print("SKIPPED: TORC_SEARCH_ANSWERS names no folder of recorded answers")
        return SKIPPED
    with Workplace("answers") as root:
        cluster = Cluster(options.server, root, PATIENT)
        try:
            if options.nodes == 1:
                cluster.nodes.append(Node(options.server, root, "server").start().wait_ready())
            else:
                cluster.form(options.nodes, seconds=180)
            with cluster.nodes[0].client(60) as writer, cluster.nodes[-1].client(60) as reader:
                return 0 if judge(replay(pathlib.Path(options.answers), writer, reader), options.show) else 1
        finally:
            cluster.stop()


if __name__ == "__main__":
    sys.exit(main())
