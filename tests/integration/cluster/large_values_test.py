#!/usr/bin/python3
"""Commands, replies and repairs that are larger than one frame of the bus, which has 64 MB.

usage: large_values_test.py SERVER [TEST ...]
Upgrade needs the server of release 2e24f33 in the environment variable TORC_OLD_SERVER.
"""
import itertools
import os
import random
import sys
import unittest

from harness.cases import ServersCase
from harness.client import ErrorReply, checked
from harness.cluster import PATIENT, Cluster, check_equal, insist, tag_of
from harness.wait import wait_for

MB = 1 << 20
COUNT = 66
PART = random.Random(1).randbytes(MB)
VALUE = PART * COUNT


class LargeValuesCase(ServersCase):
    binary = None
    options: list[str] = []

    def new_cluster(self, binary=None):
        cluster = Cluster(binary or self.binary, self.root, [*PATIENT, "--maxmemory", "4gb", *self.options])
        self.addCleanup(cluster.stop)
        return cluster

    def connect(self, node):
        return self.enterContext(node.client(300))


class Leaderless(LargeValuesCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.new_cluster().form(3)
        coordinator = self.cluster.primary_of(self.cluster.nodes[0].call("CLUSTER", "KEYSLOT", "t"))
        self.client = self.connect(next(node for node in self.cluster.nodes if node is not coordinator))

    def test_strings(self):
        call = self.client.call
        call("SET", "{t}k", VALUE)
        for number in 1, 2:
            self.assertEqual(call("APPEND", "{t}k", "x"), len(VALUE) + number)
        self.assertTrue(call("MGET", "{t}k", "{t}none") == [VALUE + b"xx", None])
        check_equal(self.cluster, 300)

    def test_a_transaction_and_a_renamed_collection(self):
        replies = checked(self.client.pipeline([["MULTI"], *[["RPUSH", "{t}a", PART]] * COUNT, ["EXEC"]]))
        self.assertEqual(replies[-1], list(range(1, COUNT + 1)))
        self.client.call("RENAME", "{t}a", "{t}b")
        self.assertTrue(self.client.call("LRANGE", "{t}b", 0, -1) == [PART] * COUNT)
        check_equal(self.cluster, 300)

    def test_bloom_filters_and_json(self):
        call = self.client.call
        call("BF.RESERVE", "{t}filter", 0.01, 20_000_000)
        self.assertEqual([call("BF.ADD", "{t}filter", item) for item in "aba"], [1, 1, 0])
        call("JSON.SET", "{t}json", "$", f'["{"x" * 25 * MB}"]')
        self.assertEqual(call("JSON.ARRAPPEND", "{t}json", "$", 1), [2])
        check_equal(self.cluster, 300)


class Linearizable(Leaderless):
    options = ["--cluster-linearizable", "yes"]


class Repair(LargeValuesCase):
    def test_both_sides_have_written_a_string_and_the_groups_of_a_stream(self):
        cluster = self.new_cluster().form(2)
        insist(cluster.nodes[0], "all", "XGROUP", "CREATE", "stream", "g", "$", "MKSTREAM")
        for number in range(COUNT):
            insist(cluster.nodes[0], "all", "XGROUP", "CREATECONSUMER", "stream", "g", b"%d%s" % (number, PART))
        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            node.start().wait_ready()
            insist(node, "one", "XGROUP", "CREATECONSUMER", "stream", "g", node.name)
            insist(node, "one", "SET", "k", node.name.encode() + VALUE)
            node.kill()
        for node in cluster.nodes:
            node.start().wait_ready()
        cluster.wait_settled(seconds=300)
        check_equal(cluster, 300)

    def test_a_script_that_has_deleted_a_large_value_runs_again_after_the_switch(self):
        node = self.new_cluster().form(2).nodes[0]
        key, call = tag_of(node, "own"), self.connect(node).call
        call("SET", key, VALUE)
        script = "local n = redis.call('DEL', KEYS[1]) for i = 1, 20 do redis.call('INCR', i) end return n"
        self.assertEqual((call("EVAL", script, 1, key), call("MGET", 1, 20)), (1, [b"1", b"1"]))


class OnlyCopy(LargeValuesCase):
    options = ["--replication-factor", "1", "--cluster-coordinators", "all", "--transfer-rate", "1mb",
               "--cluster-request-timeout", "2000"]

    def one_node_with_hashes(self):
        cluster, keys = self.new_cluster().form(1), [f"hash{n}" for n in range(6)]
        client = self.connect(cluster.nodes[0])
        for key in keys:
            checked(client.pipeline([["HSET", key, n, PART[:1000]] for n in range(4000)], 200))
        return cluster, client, keys

    def test_without_sloppy_quorums_reads_wait_for_a_moving_hash_that_is_not_written(self):
        self.options = [*self.options, "--sloppy-quorum", "no"]
        cluster, client, keys = self.one_node_with_hashes()
        cluster.add()

        def read_all_keys_and_check_the_ring():
            self.assertEqual([client.call("HLEN", key) for key in keys], [4000] * len(keys))
            return not cluster.why_unsettled(2)

        wait_for("the join has ended", read_all_keys_and_check_the_ring, 120)

    def test_commands_wait_for_a_moving_hash_that_takes_long_to_copy(self):
        cluster, client, keys = self.one_node_with_hashes()
        first = cluster.nodes[0]
        cluster.add()
        rounds = itertools.count(1)

        def use_all_keys_and_check_the_ring():
            count = next(rounds)
            for key in keys:
                self.assertEqual(client.call("HINCRBY", key, "count", 1), count)
                self.assertEqual(client.call("HGET", key, "count"), b"%d" % count)
            return not cluster.why_unsettled(2)

        wait_for("the join has ended", use_all_keys_and_check_the_ring, 120)
        self.assertIn(cluster.nodes[1], [cluster.primary_of(first.call("CLUSTER", "KEYSLOT", key)) for key in keys])
        self.assertEqual([client.call("HLEN", key) for key in keys], [4001] * len(keys))


class Upgrade(LargeValuesCase):
    def test_the_limits_end_with_the_last_older_member(self):
        cluster = self.new_cluster(os.environ["TORC_OLD_SERVER"])
        old = cluster.add()
        cluster.binary = self.binary
        new = cluster.form(1).nodes[1]
        key, client = tag_of(new, "own"), self.connect(new)
        client.call("SET", key, PART * 5)
        for words, error in ((["SET", key, PART * 33], "too large for a cluster"),
                             (["SETRANGE", key, 33 * MB, "x"], "exceeds maximum"),
                             (["BF.RESERVE", key + "filter", 0.01, 20_000_000], "the limit is")):
            with self.assertRaisesRegex(ErrorReply, error):
                client.call(*words)
        with self.assertRaisesRegex(ErrorReply, "too large for the cluster's bus"):
            self.connect(old).call("EVAL", "local t = {} for i = 1, 14 do t[i] = redis.call('GET', KEYS[1]) end "
                                   "return t", 1, key)
        old.binary = self.binary
        cluster.restart([old])
        wait_for("the value is accepted", lambda: not isinstance(client.ask("SET", key, VALUE), ErrorReply), 120)
        check_equal(cluster, 300)


if __name__ == "__main__":
    LargeValuesCase.binary = sys.argv.pop(1)
    unittest.main(verbosity=2)
