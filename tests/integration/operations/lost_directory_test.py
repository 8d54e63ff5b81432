#!/usr/bin/python3
"""With default settings, a node that returns with an empty or an outdated directory needs no operator.

  lost_directory_test.py TORC_SERVER [unittest arguments]
"""
import shutil
import sys
import time
import unittest

from harness.cases import ServersCase
from harness.client import ErrorReply, Gone, checked
from harness.cluster import PATIENT, default_cluster, insist
from harness.node import figure
from harness.wait import wait_for


class LostDirectory(ServersCase):
    binary = None

    def setUp(self):
        super().setUp()
        self.cluster, _, _ = default_cluster(self.binary, self.root, *PATIENT, "--cluster-coordinators", "one")
        self.addCleanup(self.cluster.stop)
        self.founder, self.second, self.third = self.cluster.nodes
        insist(self.founder, "all", "MSET", "stays", "old", "gone", "old")

    def restart(self, node, snapshot=None):
        """Starts the node without its directory, and waits until it has replaced its former self."""
        node.kill()
        shutil.rmtree(node.directory)
        if snapshot:
            shutil.move(snapshot, node.directory)
        node.start()
        wait_for("the former id is gone", lambda: all(
            node.name_in_cluster.encode() not in other.call("CLUSTER", "NODES") for other in self.cluster.nodes),
            seconds=120, ignoring=(Gone, ErrorReply))
        self.cluster.wait_settled()

    def test_empty_nodes_with_and_without_seeds(self):
        self.restart(self.second)
        self.restart(self.founder)
        self.third.kill()
        self.assertEqual(insist(self.founder, "quorum", "GET", "stays"), b"old")

    def test_an_empty_founder_waits_for_a_recall(self):
        self.founder.kill()
        shutil.rmtree(self.founder.directory)
        began = time.monotonic()
        self.founder.start()
        wait_for("it answers", lambda: self.founder.call("PING"), ignoring=(Gone, ErrorReply))
        self.assertGreaterEqual(time.monotonic() - began, 0.25)

    def test_a_snapshot_from_before_a_purge(self):
        self.third.kill()
        snapshot = shutil.copytree(self.third.directory, self.root / "snapshot")
        self.third.start().wait_ready()
        self.cluster.wait_settled()
        insist(self.founder, "all", "DEL", "gone")
        keys = [f"{{gone}}{number:010000}" for number in range(200)]  # 2 MB of tombstones
        with self.founder.client(60) as client:
            checked(client.pipeline([("SET", key, 1, "PX", 100) for key in keys]))
        wait_for("tombstones are purged", lambda: any(figure(node, "tombstones_reaped") for node in self.cluster.nodes),
                 seconds=120)
        self.restart(self.third, snapshot)
        self.assertEqual(insist(self.third, "all", "MGET", "stays", "gone"), [b"old", None])


if __name__ == "__main__":
    LostDirectory.binary = sys.argv.pop(1)
    unittest.main()
