#!/usr/bin/python3
"""A sharded ring of an earlier release gets transactions with its upgrade, and not while it runs an old node.

usage: transactions_upgrade_test.py OLD_SERVER NEW_SERVER [unittest arguments]
"""
import sys
import unittest

from harness.cluster import PATIENT, Cluster
from harness.node import Workplace
from harness.wait import wait_for

OLD, NEW = sys.argv.pop(1), sys.argv.pop(1)
KEYS = 50


class TransactionsUpgrade(unittest.TestCase):
    def upgrade(self, node):
        node.binary = NEW
        self.cluster.restart([node])

    def rename_all(self, old, new):
        """Returns the distinct replies."""
        with self.cluster.nodes[0].client(60) as client:
            replies = client.pipeline([("RENAME", f"{old}{number}", f"{new}{number}") for number in range(KEYS)])
        return {getattr(reply, "code", reply) for reply in replies}

    def expect_keys(self, prefix):
        keys = [f"{prefix}{number}".encode() for number in range(KEYS)]
        for node in self.cluster.nodes:
            self.assertCountEqual(node.call("KEYS", "*"), keys)
            self.assertEqual(node.call("MGET", *keys), [b"%d" % number for number in range(KEYS)])

    def test_an_old_node_returns_to_nodes_that_have_never_met_it(self):
        self.cluster = Cluster(OLD, self.enterContext(Workplace("transactions")), PATIENT)
        self.addCleanup(self.cluster.stop)
        *others, last = self.cluster.form(4).nodes
        for number in range(KEYS):
            last.call("SET", f"a{number}", number)
        self.upgrade(others[0])
        self.assertEqual(self.rename_all("a", "b"), {"CROSSSLOT"})

        last.terminate()
        for node in reversed(others):
            self.upgrade(node)
        self.assertEqual(self.rename_all("a", "b"), {b"OK"})
        last.start().wait_ready()
        self.cluster.wait_settled()
        self.assertEqual(self.rename_all("b", "c"), {"CROSSSLOT"})
        self.expect_keys("b")

        self.upgrade(last)
        wait_for("transactions begin", lambda: self.rename_all("absent", "c") == {"ERR"})
        self.assertEqual(self.rename_all("b", "c"), {b"OK"})
        self.expect_keys("c")


if __name__ == "__main__":
    unittest.main()
