#!/usr/bin/python3
"""What Torc says about its commands is its own text: no sentence of it is one of another server's.

Looks at COMMAND DOCS, the notes of COMMAND INFO, every HELP, the two DOCTORs and the comments of conf/torc.conf. Names,
syntax and formulas are facts, and may be equal. Error replies aren't looked at, since clients match on them.

usage: own_words_test.py TORC_SERVER [--newer]

Compares with redis-server, or with --newer with the servers in TORC_REDIS8_BIN and TORC_VALKEY9_BIN.
"""
import os
import pathlib
import re
import sys
import tempfile
import unittest

from harness.node import Node

TORC = None
OTHERS = ["redis-server"]
CONFIGURATION = pathlib.Path(__file__).resolve().parents[3] / "conf/torc.conf"
SHORTEST_SENTENCE = 3  # words; a whole text of this length must not be equal
LONGEST_SHARED_RUN = 7  # words in a row, anywhere; "the elements of a list, set or sorted set" is nobody's


def words(text):
    """Without placeholders, quoted commands, formulas and keywords in capitals."""
    return tuple(re.findall(r"[a-z]+", re.sub(r"<[^>]*>|`[^`]*`|O\([^ ]*\)|\b[A-Z_-]{2,}\b", " ", text).lower()))


def runs(text):
    found, length = words(text), LONGEST_SHARED_RUN + 1
    return {found[i:i + length] for i in range(len(found) - length + 1)}


def documented(docs):
    for name, doc in docs.items():
        yield from ((name, doc[field]) for field in ("summary", "complexity", "replaced_by") if field in doc)
        yield from ((name, text) for _, text in doc.get("history", []))
        yield from documented(doc.get("subcommands", {}))


def key_notes(commands):
    for command in commands:
        yield from ((command[0].decode(), keys["notes"]) for keys in command[8] if "notes" in keys)
        yield from key_notes(command[9])


def texts_of(binary):
    """(where, text) of all that a server says."""
    with tempfile.TemporaryDirectory(prefix="torc-words-") as root:
        node = Node(binary, root, "server", ["--cluster-enabled", "yes", "--enable-debug-command", "yes"]).start()
        try:
            with node.wait_ready().client() as client:
                client.call("HELLO", 3)
                docs = client.call("COMMAND", "DOCS")
                texts = [*documented(docs), *key_notes(client.call("COMMAND"))]
                for name, doc in docs.items():
                    if name == "debug" or f"{name}|help" in doc.get("subcommands", {}):
                        lines = client.pipeline([(name, "HELP")])[0]
                        if isinstance(lines, list):  # MODULE may be switched off
                            # The other lines give the syntax.
                            prose = [lines[0], *(line for line in lines if line.startswith(b" "))]
                            texts += [(f"{name} help", line) for line in prose]
                texts += [(f"{name} doctor", client.call(name, "DOCTOR")) for name in ("memory", "latency")]
        finally:
            node.kill()
    return [(where, text.decode()) for where, text in texts]


def shared(ours, theirs):
    sentences = {words(text) for _, text in theirs if len(words(text)) >= SHORTEST_SENTENCE}
    their_runs = set().union(*(runs(text) for _, text in theirs))
    return [f"{where}: {text}" for where, text in ours if words(text) in sentences or runs(text) & their_runs]


class OwnWords(unittest.TestCase):
    maxDiff = None

    def test_no_text_is_another_servers(self):
        ours = texts_of(TORC)
        self.assertGreater(len(ours), 700)
        ours += [("torc.conf", paragraph) for paragraph in CONFIGURATION.read_text(encoding="utf-8").split("\n\n")]
        for other in OTHERS:
            with self.subTest(other):
                theirs = texts_of(other)
                self.assertGreater(len(shared(theirs, theirs)), 500, "the comparison finds copies")
                self.assertEqual(shared(ours, theirs), [])


if __name__ == "__main__":
    TORC = sys.argv.pop(1)
    if "--newer" in sys.argv:
        sys.argv.remove("--newer")
        OTHERS = [f"{os.environ['TORC_REDIS8_BIN']}/redis-server", f"{os.environ['TORC_VALKEY9_BIN']}/valkey-server"]
    unittest.main(verbosity=2)
