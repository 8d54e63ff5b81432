"""Directories and a backup written by the fourth release (0.4.0, commit 5d80c73f) open whole.

They hold the keys of third_release_test.py, in tables and in the log. The servers that wrote them were killed.

    alone          a single server
    linearizable   a cluster of one node, in which all keys are linearizable
    ring           a sharded ring of five nodes, with co-location rules and keys of both levels. The last node has
                   missed some writes, for which the others hold hints
    backup         a full and an incremental backup of that ring, from before those writes

The ring runs in network namespaces, where its nodes have the addresses that their directories name. That needs root.

    fourth_release_test.py path/to/torc-server path/to/torc [test names ...]
    fourth_release_test.py path/to/torc-server path/to/torc make     writes tests/data/fourth-release, with that release
"""

import os
import shutil
import sys
import unittest

from harness.client import TextClient
from harness.cluster import PATIENT, Cluster, check_equal, form_apart, insist
from harness.colocation import colocate, rules_of
from harness.network import Network
from harness.node import Node, figure
from harness.tables import merge, table_files
from harness.wait import wait_for
from release_case import DATA, FAR, SIZES, LaterReleaseCase, ReleaseCase, arguments_of, change_all, fill_all, members

NODES = 5
LINEARIZABLE = "exact:"  # the prefix of such keys in the ring
COLOCATED = [["set:*", "list:*", "string:large"], ["exact:queue", "exact:count"]]  # patterns that share a slot
MISSED = [f"missed:{number}" for number in range(20)]
RING_KEYS = 12 * len(SIZES) + 3 + len(MISSED)  # 12 kinds of value in each size, and 3 linearizable keys


class FourthRelease(LaterReleaseCase):
    kept = DATA / "fourth-release"

    def new_ring(self):
        cluster = Cluster(self.binary, self.root)
        cluster.options = [*arguments_of("alone"), *PATIENT, "--cluster-enabled", "yes", "--protected-mode", "no"]
        self.addCleanup(cluster.stop)
        return cluster, self.enterContext(Network())

    def start_ring(self, cluster):
        for node in cluster.nodes:
            node.start()
        for node in cluster.nodes:
            node.wait_ready()
        cluster.wait_settled(seconds=180)
        cluster.wait_for_leaders()

    def connect_to(self, node):
        return self.enterContext(TextClient(node.address))

    def expect_exact_keys(self, client):
        self.assertEqual(client("LRANGE", "exact:queue", 0, -1), members("large"))
        self.assertEqual(client("MGET", "exact:count", "exact:lock"), ["7", "held"])
        self.assertEqual(client("EXPIRETIME", "exact:lock"), FAR)

    def expect_ring(self, cluster):
        for node in cluster.nodes:
            client = self.connect_to(node)
            self.expect_all(client, "cluster")
            self.expect_exact_keys(client)
            self.assertEqual(client("TORC.RING", "LINEARIZABLE", "LIST"), [LINEARIZABLE])
            slots = rules_of(node)
            self.assertCountEqual(slots, sum(COLOCATED, []))
            self.assertEqual([len({slots[pattern] for pattern in group}) for group in COLOCATED], [1, 1])
            self.assertEqual(client("MGET", *MISSED), MISSED)
            self.assertEqual(client("DBSIZE"), RING_KEYS)

    def test_a_single_server(self):
        self.open_write_and_reopen("alone")

    def test_a_node_with_linearizable_keys(self):
        self.open_write_and_reopen("linearizable")

    def test_a_backup_of_a_sharded_ring(self):
        self.restore_the_backup()
        self.expect_exact_keys(self.connect())

    def test_a_sharded_ring(self):
        shutil.copytree(self.kept / "ring", self.root, dirs_exist_ok=True)
        cluster, network = self.new_ring()
        for number in range(1, NODES + 1):
            place = network.place()
            cluster.nodes.append(Node(self.binary, self.root, f"node{number}", cluster.options, host=place.host,
                                      port=6379, prefix=place.prefix))
        self.start_ring(cluster)
        self.expect_ring(cluster)
        wait_for("the hints are delivered", lambda: not any(figure(node, "hints_pending") for node in cluster.nodes))
        self.write_and_undo(self.connect_to(cluster.nodes[-1]))
        cluster.stop()
        self.start_ring(cluster)
        self.expect_ring(cluster)
        check_equal(cluster, seconds=180)
        for node in cluster.nodes:
            self.assertEqual(node.terminate(self.stop_seconds), 0)
            self.run_tool("check", node.directory)

    def make_directory(self, kind):
        client = self.start_serving(kind)
        fill_all(client)
        merge(self.node)
        change_all(client)
        self.expect_all(client, kind)
        self.kill_and_keep(self.node, kind)

    def fill_ring(self, cluster):
        first = cluster.nodes[0]
        client = self.connect_to(first)
        for patterns in COLOCATED:
            colocate(cluster.nodes, "ADD", *patterns)
            cluster.wait_settled()
        fill_all(client)
        client("RPUSH", "exact:queue", "taken", *members("large"))
        merge(*cluster.nodes)  # with linearizable keys, this would write a table for each of the 1,024 shards
        self.assertEqual(client("TORC.RING", "LINEARIZABLE", "ADD", LINEARIZABLE), "+OK")
        cluster.wait_settled()
        for node in cluster.nodes:
            self.assertTrue(table_files(node))
            node.call("CONFIG", "SET", "log-retention", "1h")
        backup = ("backup", self.kept / "backup", "--from", f"{first.host}:{first.port}")
        self.run_tool(*backup)
        change_all(client)
        client("LPOP", "exact:queue")
        client("INCRBY", "exact:count", 7)
        client("SET", "exact:lock", "held", "NX", "EXAT", FAR)
        self.run_tool(*backup)
        self.expect_all(client, "cluster")
        self.expect_exact_keys(client)

    def make_ring(self):
        cluster, network = self.new_ring()
        form_apart(cluster, network, NODES)
        self.fill_ring(cluster)
        *others, last = cluster.nodes
        last.kill()
        cluster.wait_settled()
        for key in MISSED:
            insist(others[0], "QUORUM", "SET", key, key)
        wait_for("there are hints", lambda: any(figure(node, "hints_pending") for node in others))
        cluster.stop()
        os.mkdir(self.kept / "ring")
        for node in cluster.nodes:
            shutil.rmtree(os.path.join(node.directory, "archive"))  # the backup has these files
            self.kill_and_keep(node, f"ring/{node.name}")

    def make(self):
        shutil.rmtree(self.kept, ignore_errors=True)
        os.mkdir(self.kept)
        for kind in ("alone", "linearizable"):
            self.make_directory(kind)
        self.make_ring()


if __name__ == "__main__":
    ReleaseCase.binary, ReleaseCase.tool = os.path.abspath(sys.argv[1]), sys.argv[2]
    tests = ["FourthRelease.make"] if sys.argv[3:] == ["make"] else sys.argv[3:]
    unittest.main(argv=[sys.argv[0], *tests], verbosity=2)
