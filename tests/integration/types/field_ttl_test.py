#!/usr/bin/python3
"""A hash whose fields all expire has no TTL of its own: volatile-* policies spare it, and INFO doesn't count it.
A cluster removes expired fields in the background.

usage: field_ttl_test.py TORC_SERVER
"""
import sys
import tempfile
import unittest

from harness.cluster import PATIENT, Cluster
from harness.node import Node
from harness.wait import wait_for

BINARY = None
HASHES, WITH_TTL = 40, 10


def fill(node):
    """Hashes with expiring fields, the first of each kind in pages; those named ttl:* have a TTL, too."""
    with node.client(30) as client:
        for kind, count in (("fields", HASHES), ("ttl", WITH_TTL)):
            for i in range(count):
                names = [f"f{n}" for n in range(200 if i == 0 else 2)]
                client.call("HSET", f"{kind}:{i}", *(word for name in names for word in (name, "v" * 100)))
                client.call("HEXPIRE", f"{kind}:{i}", 3600, "FIELDS", len(names), *names)
                if kind == "ttl":
                    client.call("EXPIRE", f"ttl:{i}", 7200)


def counts(node):
    figures = dict(pair.split("=") for pair in node.info("keyspace")["db0"].split(","))
    return int(figures["keys"]), int(figures["expires"])


class FieldTtl(unittest.TestCase):
    def setUp(self):
        self.root = self.enterContext(tempfile.TemporaryDirectory(prefix="torc-field-ttl-"))

    def start(self, name="node"):
        return self.enterContext(Node(BINARY, self.root, name))

    def check_eviction(self, nodes, policy):
        def only_hashes_without_ttl_are_left():
            for node in nodes:
                with node.client() as client:
                    client.pipeline([("SET", "pressure", "v", "EX", 1000), ("DEL", "pressure")])  # may get -OOM
                    client.pipeline([("HLEN", f"ttl:{i}") for i in range(WITH_TTL)])  # only keys in RAM are evicted
            return all(counts(node)[1] == 0 for node in nodes)

        for node in nodes:
            node.call("CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", 1)
        wait_for("the keys with a TTL are evicted", only_hashes_without_ttl_are_left)
        for node in nodes:
            node.call("CONFIG", "SET", "maxmemory", 0)
        self.assertEqual([counts(node) for node in nodes], [(HASHES, 0)] * len(nodes))
        self.assertEqual([nodes[0].call("TTL", f"fields:{i}") for i in range(HASHES)], [-1] * HASHES)

    def test_every_volatile_policy_spares_them(self):
        for policy in ("volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl"):
            with self.subTest(policy):
                node = self.start(policy)
                fill(node)
                self.check_eviction([node], policy)

    def test_info_follows_each_change(self):
        node = self.start()
        node.call("HSET", "h", "a", 1, "b", 2)
        for command, expected in (("HEXPIRE h 100 FIELDS 2 a b", (1, 0)), ("EXPIRE h 50", (1, 1)),
                                  ("EXPIRE h 500", (1, 1)), ("COPY h other", (2, 2)), ("PERSIST h", (2, 1)),
                                  ("RENAME h other", (1, 0)), ("HSET other c 3", (1, 0)), ("HDEL other c", (1, 0)),
                                  ("SET other v EX 100", (1, 1))):
            node.call(*command.split())
            self.assertEqual(counts(node), expected, command)

    def test_after_a_restart(self):
        node = self.start()
        fill(node)
        for stop in (node.kill, node.terminate):
            stop()
            node.start().wait_ready()
            self.assertEqual(counts(node), (HASHES + WITH_TTL, WITH_TTL))
        self.check_eviction([node], "volatile-lru")

    def test_on_a_cluster(self):
        cluster = Cluster(BINARY, self.root, PATIENT)
        self.addCleanup(lambda: [node.kill() for node in cluster.nodes])
        cluster.form(3)
        fill(cluster.nodes[0])
        wait_for("all copies are counted", lambda: all(counts(node)[0] == HASHES + WITH_TTL for node in cluster.nodes))
        self.assertEqual(counts(cluster.nodes[0]), (HASHES + WITH_TTL, WITH_TTL))
        self.check_eviction(cluster.nodes, "volatile-lru")

    def check_removal(self, *options):
        cluster = Cluster(BINARY, self.root, [*PATIENT, "--notify-keyspace-events", "Eh", *options])
        self.addCleanup(lambda: [node.kill() for node in cluster.nodes])
        cluster.form(3)
        listeners = [self.enterContext(node.client(30)) for node in cluster.nodes]
        for listener in listeners:
            listener.call("SUBSCRIBE", "__keyevent@2__:hexpired")
        with cluster.nodes[0].client(30) as client:
            client.call("SELECT", 2)
            for key, count in (("small", 3), ("paged", 1000)):
                client.call("HSET", key, "stays", 1)
                pairs = [word for n in range(count) for word in (f"f{n}", "v" * 20)]
                client.call("HSETEX", key, "PX", 1000, "FIELDS", count, *pairs)
            wait_for("the fields are removed, each by one node",
                     lambda: sum(int(node.info("stats")["expired_subkeys"]) for node in cluster.nodes) == 1003)
            self.assertEqual([client.call("HLEN", key) for key in ("small", "paged")], [1, 1])
            self.assertLess(client.call("MEMORY", "USAGE", "paged"), 15_000)
        heard = set()  # a node may publish only the events of the keys that it coordinates

        def has_heard_of_both():
            for listener in listeners:
                listener.send([("PING",)])
                while (message := listener.read())[0] == b"message":
                    heard.add(message[2])
            return heard == {b"small", b"paged"}

        wait_for("hexpired is published", has_heard_of_both)

    def test_events_name_the_fields(self):
        cluster = Cluster(BINARY, self.root, PATIENT)
        self.addCleanup(lambda: [node.kill() for node in cluster.nodes])
        for node in (cluster.form(1).nodes[0], self.start()):
            node.call("CONFIG", "SET", "notify-keyspace-events", "Sh")
            with node.client(30) as listener:
                listener.call("SUBSCRIBE", "__subkeyspace@0__:h")
                for command, events in (("HSET h a 1 bb 2 c 3", [b"hset|1:a,2:bb,1:c"]),
                                        ("HDEL h none c", [b"hdel|1:c"]),
                                        ("HINCRBY h a 1", [b"hincrby|1:a"]),
                                        ("HPEXPIRE h 5 FIELDS 2 a none", [b"hexpire|1:a", b"hexpired|1:a"]),
                                        ("HPEXPIRE h 5 FIELDS 1 bb", [b"hexpire|2:bb", b"hexpired|2:bb"])):
                    node.call(*command.split())
                    self.assertEqual([listener.read()[2] for _ in events], events)
                names = [b"f%04d" % number for number in range(1500)]
                node.call("HSET", "paged", *(word for name in names for word in (name, "v" * 100)))
                node.call("RENAME", "paged", "h")
                node.call("HPEXPIRE", "h", 5, "FIELDS", len(names), *names)
                for event, fields in ((b"hexpire|", names), (b"hexpired|", names[:1000]), (b"hexpired|", names[1000:])):
                    self.assertEqual(listener.read()[2], event + b",".join(b"5:" + name for name in fields))

    def test_a_leaderless_cluster_removes_expired_fields(self):
        self.check_removal()

    def test_a_linearizable_cluster_removes_expired_fields(self):
        self.check_removal("--cluster-linearizable", "yes")


if __name__ == "__main__":
    BINARY = sys.argv.pop(1)
    unittest.main(verbosity=2)
