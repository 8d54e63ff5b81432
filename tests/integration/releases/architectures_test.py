"""Builds for two architectures read each other's directories, and form one cluster.

    architectures_test.py SERVER TOOL OTHER_SERVER OTHER_TOOL [test names ...]
"""

import json
import sys
import unittest

from harness.cases import ServersCase
from harness.client import TextClient
from harness.cluster import PATIENT, Cluster, check_equal, insist, tag_of
from harness.tables import table_files
from harness.wait import wait_for
from release_case import LIBRARY, SIZES, ReleaseCase, fill, members, remove_the_extras

BUILDS = []  # (server, tool) of each architecture
# Bytes above 127 tell a signed char from an unsigned one. XXH3 has vector code for more than 240 bytes.
NAMES = ["é", "zürich{é}", "ÿ" * 200]
# A string, an increment, and their sum in a long double of x86-64.
SUMS = [("1.0001e3", "1", "1001.09999999999999998"), ("1e40", "0.5", "9999999999999999999783686092270256259072")]


def fill_more(client):
    for name in NAMES:
        client("SET", name, name)
    client("ZADD", "ordered", *(word for name in ("a", *NAMES) for word in (0, name)))
    client("JSON.SET", "json", "$", json.dumps({"names": NAMES, "number": 0.1}))
    client("BF.MADD", "bloom", *NAMES, *members("large"))


def expect_more(case, client):
    case.assertEqual([client("GET", name) for name in NAMES], NAMES)
    case.assertEqual(client("ZRANGE", "ordered", 0, -1), sorted(["a", *NAMES]))
    case.assertEqual(json.loads(client("JSON.GET", "json")), {"names": NAMES, "number": 0.1})
    case.assertEqual(set(client("BF.MEXISTS", "bloom", *NAMES, *members("large"))), {1})


class Directories(ReleaseCase):
    def expect_all(self, client, kind):
        super().expect_all(client, kind)
        expect_more(self, client)

    def write(self, kind):
        """Leaves keys in tables, later changes in the log, and a server that was killed."""
        client = self.start_serving(kind)
        for size in SIZES:
            fill(client, size)
        fill_more(client)
        client("FUNCTION", "LOAD", LIBRARY)
        client("ACL", "SETUSER", "reader", "on", ">password", "~*", "+@read")
        client("SET", "in", "three")
        client("MOVE", "in", 3)
        self.assertEqual(client("DEBUG", "MERGE-TABLES"), "+OK")
        self.assertTrue(table_files(self.node))
        for size in SIZES:
            remove_the_extras(client, size)
        if kind == "cluster":
            data = self.root / "server"
            wait_for("both files", lambda: all((data / f"cluster-{name}").exists() for name in ("users", "functions")))
        self.node.kill()

    def move_there_and_back(self, kind):
        for number, (first, second) in enumerate((BUILDS, BUILDS[::-1])):
            self.binary, self.tool = first
            self.write(kind)
            self.kept = self.root / f"kept{number}"
            self.kept.mkdir()
            (self.root / "server").rename(self.kept / kind)

            self.binary, self.tool = second
            self.open_write_and_reopen(kind)

            self.binary, self.tool = first
            self.run_tool("check", self.data)
            self.expect_all(self.start_serving(kind), kind)
            self.stop()
            (self.root / "server").rename(self.kept / "returned")

    def test_a_single_server(self):
        self.move_there_and_back("alone")

    def test_a_node_of_a_cluster(self):
        self.move_there_and_back("cluster")

    def test_a_node_with_linearizable_keys(self):
        self.move_there_and_back("linearizable")


class MixedCluster(ServersCase):
    def form(self, *options):
        """The second node has another architecture than the first and the third."""
        cluster = Cluster(None, self.root, PATIENT)
        self.addCleanup(cluster.stop)
        for number in range(3):
            cluster.binary = BUILDS[number % 2][0]
            cluster.add(*options)
        cluster.wait_settled(seconds=180)
        return cluster

    def connect(self, node):
        return self.enterContext(TextClient(node.address))

    def expect_everywhere(self, cluster):
        """A READONLY connection is answered from its node's own copy."""
        check_equal(cluster, seconds=180)
        for node in cluster.nodes:
            client = self.connect(node)
            client("READONLY")
            for size in SIZES:
                ReleaseCase.expect_keys(self, client, size)
            expect_more(self, client)
        cluster.check_alive()

    def change_architectures(self, cluster):
        """Each node misses writes, and returns with its directory as the other architecture."""
        for number, node in enumerate(cluster.nodes):
            node.kill()
            insist(cluster.nodes[number - 1], "QUORUM", "SET", f"missed:{number}", NAMES[number])
            node.binary = BUILDS[(number + 1) % 2][0]
            node.start().wait_ready()
            cluster.wait_settled(seconds=180)
        for node in cluster.nodes:
            client = self.connect(node)
            self.assertEqual([client("GET", f"missed:{number}") for number in range(3)], NAMES)

    def write_and_change_architectures(self, cluster):
        first, second, _ = map(self.connect, cluster.nodes)
        for size, writer, remover in ("small", first, second), ("large", second, first):
            fill(writer, size)
            remove_the_extras(remover, size)
        fill_more(second)
        self.expect_everywhere(cluster)
        self.change_architectures(cluster)
        self.expect_everywhere(cluster)

    def test_leaderless_keys(self):
        self.write_and_change_architectures(self.form())

    def test_linearizable_keys(self):
        self.write_and_change_architectures(self.form("--cluster-linearizable", "yes"))

    def test_all_nodes_show_a_sum_with_the_same_digits(self):
        """Each replica adds a counter's increments to its string by itself."""
        cluster = self.form("--cluster-coordinators", "all")
        sums = {}
        for node in cluster.nodes:
            client = self.connect(node)
            for text, amount, total in SUMS:
                key = tag_of(node, text)
                client("SET", key, text)
                self.assertEqual(client("INCRBYFLOAT", key, amount), total)
                sums[key] = total
        check_equal(cluster, seconds=180)
        for node in cluster.nodes:
            client = self.connect(node)
            client("READONLY")
            self.assertEqual({key: client("GET", key) for key in sums}, sums)


if __name__ == "__main__":
    BUILDS += [tuple(sys.argv[1:3]), tuple(sys.argv[3:5])]
    unittest.main(argv=[sys.argv[0], *sys.argv[5:]], verbosity=2)
