#!/usr/bin/python3
"""A cache keeps to maxmemory and keeps the keys that are in use, whatever the type and size of its values.

usage: cache_test.py TORC_SERVER [TEST ...]
"""
import json
import statistics
import sys
import time
import unittest

from harness.cases import ServersCase
from harness.client import checked
from harness.cluster import PATIENT, Cluster
from harness.wait import wait_for

SERVER = ""
KB, MB = 1 << 10, 1 << 20
NO_LOG = ["--appendonly", "no", "--save", ""]
POLICIES = ["allkeys-lru", "allkeys-lfu", "allkeys-lrm", "allkeys-random", "volatile-lru", "volatile-lfu",
            "volatile-lrm", "volatile-random", "volatile-ttl"]


def elements(size):
    """Distinct elements that add up to about that size."""
    each = min(size, max(500, size // 2000))
    return [b"%08d" % i + b"v" * (each - 8) for i in range(size // each)]


def pairs(size, name):
    return [word for i, element in enumerate(elements(size)) for word in (name(i), element)]


# For each type: the command that writes a value, its arguments after the key, and a command that reads it.
TYPES = {
    "string": ("SET", lambda size: [b"v" * size], ["GETRANGE", 0, 1]),
    "bitmap": ("SETBIT", lambda size: [size * 8, 1], ["GETBIT", 0]),
    "hash": ("HSET", lambda size: pairs(size, "f{}".format), ["HGET", "f0"]),
    "list": ("RPUSH", elements, ["LINDEX", 0]),
    "set": ("SADD", elements, ["SCARD"]),
    "zset": ("ZADD", lambda size: pairs(size, str), ["ZRANGE", 0, 0]),
    "stream": ("XADD", lambda size: ["*", *pairs(size, "f{}".format)], ["XLEN"]),
    "json": ("JSON.SET", lambda size: ["$", json.dumps([e.decode() for e in elements(size)])], ["JSON.ARRLEN"]),
    "bloom": ("BF.RESERVE", lambda size: [0.01, size * 3 // 4], ["BF.EXISTS", "x"]),
}


def counted_bytes(node):
    info = node.info("memory")
    return int(info["used_memory"]) - int(info["mem_not_counted_for_evict"])


class Load:
    """Writes keys of one type and size, and keeps using the `hot` ones."""

    def __init__(self, client, kind, size, policy):
        self.client, self.policy = client, policy
        self.command, arguments, self.read = TYPES[kind]
        self.arguments = arguments(size)
        self.batch = max(1, min(500, 256 * KB // size))
        self.written = 0
        self.hot = []
        self.used_at = 0

    def write_batch(self):
        commands = []
        for number in range(self.written, self.written + self.batch):
            commands.append([self.command, f"key:{number}", *self.arguments])
            if self.policy.startswith("volatile"):
                commands.append(["EXPIRE", f"key:{number}", 10_000])
        self.written += self.batch
        checked(self.client.pipeline(commands))
        if time.monotonic() - self.used_at > 0.3:
            self.use_hot_keys()

    def use_hot_keys(self):
        changes = self.policy.endswith(("lrm", "ttl"))
        self.client.pipeline([["EXPIRE", key, 100_000] if changes else [self.read[0], key, *self.read[1:]]
                              for key in self.hot])
        self.used_at = time.monotonic()


class CacheCase(ServersCase):
    def server(self, *options):
        return [self.new_node(SERVER, f"server{len(list(self.root.glob('*.log')))}", *options).start().wait_ready()]

    def cluster(self, *options, nodes=3):
        cluster = Cluster(SERVER, self.root, [*PATIENT, *options], name=f"ring{len(list(self.root.glob('*.log')))}-")
        self.addCleanup(cluster.stop)
        return cluster.form(nodes).nodes

    def check(self, nodes, kind, size, policy="allkeys-lru", limit=None):
        """Fills the cache, lets its keys age, and writes twice as much again."""
        limit = limit or 64 * MB  # the least that the manual allows; buffers take a few more for moments
        with self.subTest(kind=kind, size=size, policy=policy), nodes[0].client(120) as client:
            client.call("FLUSHALL")
            for node in nodes:
                node.call("CONFIG", "SET", "maxmemory", limit, "maxmemory-policy", policy)
            wait_for("the flush frees the memory", lambda: max(map(counted_bytes, nodes)) < limit / 2)
            load = Load(client, kind, size, policy)
            while max(map(counted_bytes, nodes)) + 1.5 * size < 0.9 * limit:
                load.write_batch()
            fitting = load.written
            load.hot = [key for number in range(0, fitting, max(10, fitting // 100))
                        if client.call("EXISTS", key := f"key:{number}")]
            time.sleep(3.1 if policy.endswith(("lru", "lrm")) else 0)  # their clock counts seconds
            for _ in range(100 if policy.endswith("lfu") else 1):  # its counter is logarithmic
                load.use_hot_keys()
            while load.written < 1.5 * fitting:
                load.write_batch()
            kept = sum(client.pipeline([["EXISTS", key] for key in load.hot]))
            samples = []
            while load.written < 3 * fitting:
                load.write_batch()
                samples.append(max(map(counted_bytes, nodes)))
            usual = statistics.median(samples)  # sealing and compaction take memory for moments
            keys = client.call("DBSIZE")
            print(f"{kind} {size} {policy}: {keys} of {load.written} keys stay, {kept} of {len(load.hot)} hot ones; "
                  f"{usual / MB:.1f} MB counted, {max(node.resident_bytes() for node in nodes) >> 20} MB "
                  "resident", flush=True)
            # Buffers hold several copies of the last value, and a cluster has more buffers.
            self.assertLess(usual, 1.25 * limit + (4 if len(nodes) == 1 else 8) * size)
            self.assertGreater(keys, (0.5 if len(nodes) == 1 else 0.25) * fitting)  # tombstones take room
            if len(nodes) == 1:
                # Buffers for large values may have ended the filling early.
                self.assertLess(keys, max(2 * fitting, 1.25 * limit / size))
            if not policy.endswith("random"):
                self.assertGreaterEqual(kept, 0.9 * len(load.hot))


class Quick(CacheCase):
    def test_small_and_large_values_in_pages(self):
        nodes = self.server()
        self.check(nodes, "hash", 6 * KB, "allkeys-lfu")
        self.check(nodes, "json", 12 * KB, "volatile-ttl")
        self.check(nodes, "list", MB, "allkeys-lfu")


class EveryKind(CacheCase):
    def check_all(self, nodes):
        for kind in TYPES:
            for size in 100, 6 * KB, 300 * KB:
                self.check(nodes, kind, size)
            self.check(nodes, kind, 10 * MB, limit=128 * MB)
        for policy in POLICIES:
            for size in 6 * KB, 300 * KB:
                self.check(nodes, "hash", size, policy)

    def test_one_server_with_a_log(self):
        self.check_all(self.server())

    def test_one_server_without_a_log(self):
        self.check_all(self.server(*NO_LOG))

    def test_a_cluster_with_a_log(self):
        self.check_all(self.cluster())

    def test_a_cluster_without_a_log(self):
        self.check_all(self.cluster(*NO_LOG))


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main()
