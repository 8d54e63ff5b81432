#!/usr/bin/python3
"""Bloom filters in whole servers: the log, cold data, dump.rdb and replicas; and on a cluster, where additions that
race must all be kept. The class OnACluster needs root, for network namespaces.

usage: bloom_test.py SERVER [TEST ...]
"""
import os
import shutil
import sys
import unittest

from harness.cases import EndingTestCase, SingleServerCase
from harness.client import ErrorReply
from harness.cluster import PATIENT, Cluster, check_equal, form_apart, insist
from harness.network import Network
from harness.node import Workplace
from harness.wait import wait_for


def items(prefix, count):
    return [f"{prefix}:{number}" for number in range(count)]


def chunks_of(call, key):
    chunks = [call("BF.SCANDUMP", key, 0)]
    while chunks[-1][0] != 0:
        chunks.append(call("BF.SCANDUMP", key, chunks[-1][0]))
    return chunks[:-1]


class OnOneServer(SingleServerCase):
    def fill(self, call):
        """A filter in its record, one that has grown into pages, and one that has begun in them."""
        call("BF.RESERVE", "large", 0.001, 200_000)
        self.added = {"small": items("s", 20), "grown": items("g", 3000), "large": items("l", 500)}
        for key, some in self.added.items():
            call("BF.MADD", key, *some)
        self.chunks = {key: chunks_of(call, key) for key in self.added}

    def expect_filled(self, call):
        for key, some in self.added.items():
            self.assertEqual(set(call("BF.MEXISTS", key, *some)), {1}, key)
            self.assertEqual(chunks_of(call, key), self.chunks[key], key)

    def other(self, *options):
        return self.new_node(self.binary, "other", *options)

    def test_sparse_values_are_dumped_without_a_copy_of_their_zeros(self):
        self.start("--rdbcompression", "no")
        client = self.connect()
        client.call("BF.RESERVE", "filter", 0.01, 40_000_000)
        client.call("BF.MADD", "filter", *items("i", 100))
        client.call("SETBIT", "bitmap", 440_000_000, 1)
        before = self.node.peak_bytes()
        payloads = {key: client.call("DUMP", key) for key in ("filter", "bitmap")}
        self.assertLess(self.node.peak_bytes() - before, 25 << 20)
        for key, payload in payloads.items():
            client.call("RESTORE", key, 0, payload, "REPLACE")
        self.assertEqual(client.call("BF.MEXISTS", "filter", *items("i", 101)), [1] * 100 + [0])
        self.assertEqual(client.call("BITPOS", "bitmap", 1), 440_000_000)

    def test_an_addition_logs_little_and_outlives_a_crash(self):
        node = self.start()
        client = self.connect()
        client.call("BF.RESERVE", "busy", 0.01, 500_000)
        client.call("BF.MADD", "busy", *items("first", 3000))

        def written():
            return int(node.info("everything")["log_bytes_written"])

        before = written()
        for item in items("later", 200):
            client.call("BF.ADD", "busy", item)
        self.assertLess((written() - before) / 200, 600)
        self.fill(client.call)
        node.kill()
        node.start().wait_ready()
        self.expect_filled(node.call)
        self.assertEqual(set(node.call("BF.MEXISTS", "busy", *items("later", 200))), {1})

    def test_filters_in_tables_are_read_and_changed(self):
        node = self.start("--enable-debug-command", "yes")
        self.fill(node.call)
        node.call("DEBUG", "MERGE-TABLES")
        self.assertEqual(sorted(node.call("SCAN", 0, "COUNT", 100_000, "TYPE", "MBbloom--")[1]),
                         [b"grown", b"large", b"small"])
        self.expect_filled(node.call)
        node.call("DEBUG", "MERGE-TABLES")
        self.assertEqual(node.call("BF.MADD", "large", "a", "b", "a"), [1, 1, 0])
        node.call("DEBUG", "MERGE-TABLES")
        script = "return {redis.call('BF.ADD', 'large', 'c'), redis.call('BF.EXISTS', 'large', 'a')}"
        self.assertEqual(node.call("EVAL", script, 0), [1, 1])
        self.assertEqual(node.call("BF.CARD", "large"), 503)

    def test_a_filter_keeps_its_items_and_expiry_under_another_name(self):
        self.start()
        client = self.connect()
        self.fill(client.call)
        for key in self.added:
            client.call("EXPIRE", key, 1000)
            replies = client.pipeline([("MULTI",), ("COPY", key, "copy"), ("BF.ADD", key, "only in the original"),
                                       ("DEL", key), ("RENAME", "copy", "renamed"), ("DUMP", "renamed"), ("EXEC",)])
            self.assertGreater(client.call("TTL", "renamed"), 0)
            client.call("RESTORE", key, 0, replies[-1][-1])
        self.expect_filled(client.call)

    def test_dump_rdb_is_written_and_read(self):
        node = self.start("--rdb-on-save", "yes")
        self.fill(node.call)
        node.call("SAVE")
        other = self.other()
        shutil.copy(os.path.join(node.directory, "dump.rdb"), other.directory)
        self.expect_filled(other.start().wait_ready().call)

    def test_a_logged_filter_gets_the_size_that_it_had_in_redis(self):
        commands = ["BF.RESERVE f 0.01 3 NONSCALING", "BF.MADD f a b c", "BF.ADD f refused"]
        other = self.other("--appendonly", "yes")
        with open(os.path.join(other.directory, "appendonly.aof"), "w", encoding="ascii", newline="") as file:
            for words in map(str.split, commands):
                file.write(f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words))
        self.assertEqual(other.start().wait_ready().call("BF.DEBUG", "f"),
                         [b"size:3", b"bytes:8 bits:64 hashes:7 hashwidth:64 capacity:3 size:3 ratio:0.01"])

    def test_a_replica_gets_the_same_bits_whatever_its_defaults(self):
        node = self.start("--repl-diskless-sync-delay", 0)
        replica = self.other("--replicaof", f"127.0.0.1 {node.port}", "--bf-initial-size", 7).start().wait_ready()
        wait_for("the link", lambda: replica.info("replication")["master_link_status"] == "up")
        self.fill(node.call)
        node.call("SET", "done", 1)
        wait_for("the last write", lambda: replica.call("EXISTS", "done"))
        self.expect_filled(replica.call)

    def test_a_server_brings_its_filters_into_a_cluster(self):
        node = self.start()
        self.fill(node.call)
        node.terminate()
        node.start("--cluster-enabled", "yes").wait_ready()
        wait_for("a ring", lambda: node.ring()["members"])
        self.expect_filled(lambda *command: insist(node, "ONE", *command))


class OnACluster(EndingTestCase):
    def form(self, *options):
        root = self.enterContext(Workplace("bloom"))
        self.network = self.enterContext(Network())
        self.cluster = Cluster(SingleServerCase.binary, root, [*PATIENT, *options])
        self.addCleanup(self.cluster.stop)
        self.places = form_apart(self.cluster, self.network, 3)
        return self.cluster.nodes

    def expect_on_each_copy(self, added):
        check_equal(self.cluster)
        for node in self.cluster.nodes:
            for key, some in added.items():
                self.assertEqual(set(insist(node, "ONE", "BF.MEXISTS", key, *some)), {1}, f"{key} on {node.name}")

    def test_both_sides_of_a_partition_keep_their_items(self):
        lone, other, third = self.form("--sibling-policy", "lww")
        added = {key: items("before", 50) for key in ("small", "scaling", "heavy")}
        other.call("BF.RESERVE", "heavy", 0.01, 300_000)
        for key, some in added.items():
            insist(other, "ALL", "BF.MADD", key, *some)
        added["created"] = []
        self.network.cut(self.places[:1])
        insist(lone, "ONE", "BF.RESERVE", "created", 0.0001, 5000, "NONSCALING")
        for node, many in ((lone, 900), (other, 2500)):
            for key, some in added.items():
                more = items(node.name, 10 if key == "small" else many)
                insist(node, "ONE", "BF.MADD", key, *more)
                some += more
        self.network.heal()
        self.cluster.wait_settled()
        self.expect_on_each_copy(added)
        for key, some in added.items():
            self.assertAlmostEqual(third.call("BF.CARD", key) / len(some), 1, delta=0.08, msg=key)
            self.assertLess(sum(third.call("BF.MEXISTS", key, *items("absent", 2000))), 60, key)
            third.call("RESTORE", f"{{{key}}}restored", 0, third.call("DUMP", key))
            third.call("COPY", key, f"{{{key}}}copied")
        for key in list(added):
            added[f"{{{key}}}restored"], added[f"{{{key}}}copied"] = list(added[key]), list(added[key])
        for key, some in added.items():
            for item in items("after", 5):
                insist(third, "ALL", "BF.ADD", key, item)
                some.append(item)
        self.expect_on_each_copy(added)

    def test_a_linearizable_filter_outlives_each_node(self):
        nodes = self.form("--cluster-linearizable", "yes")
        added = []
        for node in nodes:
            added += items(node.name, 1500)
            insist_linearizable(node, "BF.MADD", "filter", *added[-1500:])
            self.cluster.restart([node], kill=True)
            self.cluster.wait_settled()
        self.assertEqual(set(insist_linearizable(nodes[0], "BF.MEXISTS", "filter", *added)), {1})


def insist_linearizable(node, *command):
    """Until a leader has been elected."""
    replies = []

    def is_answered():
        try:
            replies.append(node.call(*command))
        except ErrorReply as error:
            if error.code not in ("TRYAGAIN", "NOREPLICAS", "INDOUBT", "LOADING"):
                raise
        return replies

    wait_for("an answer", is_answered)
    return replies[0]


if __name__ == "__main__":
    SingleServerCase.binary = sys.argv.pop(1)
    unittest.main(verbosity=2)
