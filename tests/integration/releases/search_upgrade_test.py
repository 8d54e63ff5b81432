#!/usr/bin/python3
"""A cluster refuses FT.CREATE, with the cause, until all its members have search.

usage: search_upgrade_test.py OLD_SERVER NEW_SERVER [unittest arguments]
"""
import sys
import unittest

from harness.client import ErrorReply
from harness.cluster import PATIENT, Cluster
from harness.node import Workplace
from harness.wait import wait_for

OLD, NEW = sys.argv.pop(1), sys.argv.pop(1)
CREATE = "FT.CREATE books PREFIX 1 book: SCHEMA year NUMERIC".split()
BOOKS = 50


class SearchUpgrade(unittest.TestCase):
    def upgrade(self, node):
        node.binary = NEW
        self.cluster.restart([node])

    def expect_refusal(self, nodes):
        for node in nodes:
            with self.assertRaisesRegex(ErrorReply, "Search needs a release that has it on every node"):
                node.call(*CREATE)
            self.assertEqual(node.call("FT._LIST"), [])

    def test_the_last_member_brings_search(self):
        self.cluster = Cluster(OLD, self.enterContext(Workplace("search")), PATIENT)
        self.addCleanup(self.cluster.stop)
        *others, last = self.cluster.form(3).nodes
        for number in range(BOOKS):
            last.call("HSET", f"book:{number}", "year", number)
        for count, node in enumerate(others, 1):
            self.upgrade(node)
            self.expect_refusal(others[:count])

        self.upgrade(last)
        wait_for("search begins", lambda: others[0].call(*CREATE), ignoring=ErrorReply)
        for node in self.cluster.nodes:
            self.assertEqual(node.call("FT.SEARCH", "books", "@year:[10 +inf]", "LIMIT", 0, 0), [BOOKS - 10])


if __name__ == "__main__":
    unittest.main()
