#!/usr/bin/python3
"""Checks docs/reference/directives.md against a running server: names, defaults, and what CONFIG SET accepts.

usage: directives_page_test.py TORC_SERVER
"""
import pathlib
import re
import sys
import unittest

from harness.cases import SingleServerCase
from harness.client import ErrorReply, as_map

PAGE = pathlib.Path(__file__).resolve().parents[3] / "docs/reference/directives.md"
SET_BY_THE_HARNESS = {"bind", "port", "dir"}
HIDDEN_FROM_CONFIG_GET = {"rename-command", "aof-load-corrupt-tail-max-size"}
UNITS = {"kb": 1 << 10, "mb": 1 << 20, "gb": 1 << 30}
# For each word of the column "live": the pattern of CONFIG SET's answer.
ANSWERS = {"yes": "^OK$", "restart": "^OK$", "no": "can't set (immutable|protected) config",
           "protected": "can't set protected config"}


def quoted_words(text):
    return re.findall(r"`([^`]+)`", text)


def as_config_get_shows(default):
    return re.sub(r"\b(\d+)([kmg]b)\b", lambda size: str(int(size[1]) * UNITS[size[2]]), default.strip('"'))


def read_page():
    """Returns (name, default, live) for each name in a table, and the names listed as having no effect."""
    tables, without_effect = PAGE.read_text(encoding="utf-8").split("## Directives without effect")
    rows = []
    for line in tables.splitlines():
        if line.startswith("| `"):
            names, default, live = (cell.strip() for cell in line.split("|")[1:4])
            rows += [(name, as_config_get_shows(default.strip("`")), live) for name in quoted_words(names)]
    return rows, quoted_words(without_effect.strip().split("\n\n")[-1])


class DirectivesPage(SingleServerCase):
    def setUp(self):
        super().setUp()
        self.start()
        self.client = self.connect()
        self.values = {name: value.decode() for name, value in as_map(self.client.call("CONFIG", "GET", "*")).items()}
        self.rows, self.without_effect = read_page()

    def set_unchanged(self, name):
        try:
            return self.client.call("CONFIG", "SET", name, self.values.get(name, "")).decode()
        except ErrorReply as error:
            return str(error)

    def test_every_directive_is_listed_once(self):
        listed = [name for name, _, _ in self.rows] + self.without_effect
        self.assertEqual(set(self.values) - set(listed), set())
        self.assertEqual({name for name in listed if listed.count(name) > 1}, set())

    def test_the_server_knows_the_directives_without_effect(self):
        self.assertEqual([name for name in self.without_effect if "Unknown option" in self.set_unchanged(name)], [])

    def test_defaults(self):
        skipped = SET_BY_THE_HARNESS | HIDDEN_FROM_CONFIG_GET
        documented = {name: default for name, default, _ in self.rows if name not in skipped}
        self.assertEqual(documented, {name: self.values.get(name) for name in documented})

    def test_changes_at_run_time(self):
        for name, default, live in self.rows:
            self.values.setdefault(name, default)  # for the hidden ones
            self.assertRegex(self.set_unchanged(name), ANSWERS[live], name)


if __name__ == "__main__":
    SingleServerCase.binary = sys.argv.pop(1)
    unittest.main(verbosity=2)
