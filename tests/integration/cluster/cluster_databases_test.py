#!/usr/bin/python3
"""Numbered databases on real clusters, compared with redis-server where it has the same behaviour.

usage: cluster_databases_test.py SERVER TOOL [TEST ...]
"""
import glob
import os
import random
import shutil
import subprocess
import sys
import time
import unittest

from harness.cases import EndingTestCase
from harness.client import ErrorReply, scan
from harness.cluster import PATIENT, Cluster
from harness.node import Node, Workplace
from harness.restore_model import moment
from harness.wait import wait_for

SERVER = TOOL = None
DATABASES = (0, 1, 15)
MARKER = bytes.fromhex("f91cb683e4579ad20ec8953baf61ed8c")
# Keys of one slot. The last two are spelled like cell names (src/cluster/wire/cell_name.h).
TAGGED = [b"{t}a", b"{t}b", b"{t}\x00\xff", MARKER + b"{t}x\x01{t}a", MARKER + b"{t}x\x00{t}a"]
MOVES_AND_SELECTS = """
redis.call('move', KEYS[1], ARGV[1])
redis.call('select', ARGV[1])
return redis.call('type', KEYS[1])
"""


def draw_commands(dice):
    key, other, db = dice.choice(TAGGED), dice.choice(TAGGED), dice.choice(DATABASES)
    plain, value = f"k{dice.randrange(8)}", dice.randrange(1000)
    return dice.choice([
        [("SELECT", db)], [("SELECT", db)], [("SET", key, value)], [("GET", key)], [("INCR", plain)],
        [("APPEND", key, value)], [("DEL", key)], [("MOVE", key, db)], [("MOVE", plain, db)],
        [("COPY", key, other, "DB", db, "REPLACE")], [("RENAME", key, other)], [("MGET", "k1", "k2", "k3")],
        [("MSET", "k1", value, "k5", value)], [("RPUSH", key, *range(value))] if value else [("PING",)],
        [("LLEN", key)], [("BLPOP", key, 0.001)], [("HSET", key, value, value)], [("EXPIREAT", key, 4_000_000_000)],
        [("EXPIRETIME", key)], [("DBSIZE",)], [("KEYS", "*")],
        [("EVAL", MOVES_AND_SELECTS, 1, key, db)] if value % 2 else [("TYPE", key)],
        [("MULTI",), ("SET", key, value), ("SELECT", db), ("GET", key), ("SET", other, value), ("EXEC",)]])


def normal(command, reply):
    if isinstance(reply, ErrorReply):
        return reply.code
    if isinstance(reply, list):
        return sorted(reply) if command[0] == "KEYS" else [normal(command, item) for item in reply]
    return reply


def contents(node, *prefix):
    """Each database's keys, with their types, values and expiry times."""
    found = {}
    with node.client(60) as client:
        for db in DATABASES:
            client.call("SELECT", db)
            for key in sorted(scan(client, count=1000)):
                kind = client.call(*prefix, "TYPE", key)
                read = {b"string": ("GET", key), b"list": ("LRANGE", key, 0, -1), b"hash": ("HLEN", key)}[kind]
                found[db, key] = client.call(*prefix, *read), client.call(*prefix, "EXPIRETIME", key)
    return found


def fill(node):
    with node.client(60) as client:
        for db in DATABASES:
            commands = [("SELECT", db), ("RPUSH", "list", *range(db, 1500)),
                        ("SET", "timed", db, "EXAT", 4_000_000_000),
                        *[("SET", key, db) for key in (*TAGGED, *range(20), f"only:{db}")]]
            assert not any(isinstance(reply, ErrorReply) for reply in client.pipeline(commands))


class DatabaseTest(EndingTestCase):
    def setUp(self):
        self.root = self.enterContext(Workplace("databases"))

    def form(self, count, *options):
        cluster = Cluster(SERVER, self.root, [*PATIENT, *options])
        self.addCleanup(cluster.stop)
        return cluster.form(count)

    def start_redis(self, name="redis", *options):
        redis = Node(shutil.which("redis-server"), self.root, name, ["--repl-diskless-sync-delay", "0", *options])
        self.addCleanup(redis.kill)
        return redis.start().wait_ready()

    def client_of(self, node, db):
        client = self.enterContext(node.client(60))
        client.call("SELECT", db)
        return client

    def compare_with_redis(self, cluster, steps):
        redis, dice = self.start_redis(), random.Random(1)
        pairs = [(self.client_of(node, 0), self.client_of(redis, 0)) for node in cluster.nodes]
        for step in range(steps):
            commands = [command for _ in range(4) for command in draw_commands(dice)]
            if step % 100 == 50:
                commands.append(("FLUSHDB",))
            if step % 100 == 25:
                commands.insert(0, ("SWAPDB", *dice.sample(DATABASES, 2)))
            ours, theirs = ([normal(*each) for each in zip(commands, client.pipeline(commands))]
                            for client in dice.choice(pairs))
            self.assertEqual(ours, theirs, [command[:5] for command in commands])
        self.assertEqual(contents(cluster.nodes[-1]), contents(redis))


class Commands(DatabaseTest):
    def test_on_shards_with_spare_nodes(self):
        self.compare_with_redis(self.form(3, "--replication-factor", "2"), 250)

    def test_with_one_coordinator(self):
        self.compare_with_redis(self.form(3, "--cluster-coordinators", "one"), 250)

    def test_each_database_keeps_to_itself(self):
        nodes = self.form(3, "--cluster-coordinators", "one").nodes
        for node in nodes:
            node.call("CONFIG", "SET", "notify-keyspace-events", "Ex")
            self.check_watch_and_blocking(node, nodes[0])
        self.check_expiry(nodes)
        self.check_flushes(nodes)

    def check_watch_and_blocking(self, node, other):
        client = self.client_of(node, 1)
        for db, expected in ((0, [b"OK"]), (1, None)):
            client.call("WATCH", "watched")
            self.client_of(other, db).call("SET", "watched", 1)
            self.assertEqual(client.pipeline([("MULTI",), ("SET", "watched", 2), ("EXEC",)])[-1], expected)
        client.send([("BLPOP", "queue", 0)])
        wait_for("the client blocks", lambda: int(node.info("clients")["blocked_clients"]) > 0)
        for db in (0, 1):
            self.client_of(other, db).call("RPUSH", "queue", db)
        self.assertEqual(client.read(), [b"queue", b"1"])
        self.assertEqual(other.call("LPOP", "queue"), b"0")

    def check_expiry(self, nodes):
        listener = self.client_of(nodes[1], 0)
        listener.call("PSUBSCRIBE", "__keyevent@*")
        nodes[0].call("SET", "brief", "stays")
        self.client_of(nodes[0], 15).call("SET", "brief", "goes", "PX", 50)
        self.assertEqual(listener.read()[2:], [b"__keyevent@15__:expired", b"brief"])
        self.assertEqual(nodes[0].call("GET", "brief"), b"stays")

    def check_flushes(self, nodes):
        nodes[0].call("FLUSHALL")
        fill(nodes[0])
        self.client_of(nodes[1], 7).call("SET", "lonely", 1)
        self.assertEqual([self.client_of(node, 7).call("RANDOMKEY") for node in nodes], [b"lonely"] * 3)
        before = contents(nodes[0])
        self.client_of(nodes[1], 1).call("FLUSHDB")
        nodes[2].call("FLUSHDB")
        self.assertEqual(contents(nodes[0]), {key: held for key, held in before.items() if key[0] == 15})

        def shows_the_rest():
            lines = nodes[0].info("keyspace")
            counts, _, average_ms = lines.pop("db15", "").partition(",avg_ttl=")
            return (lines == {"db7": "keys=1,expires=0,avg_ttl=0"} and counts == "keys=28,expires=1"
                    and abs(time.time() + int(average_ms) / 1000 - 4_000_000_000) < 60)

        wait_for("INFO keyspace", shows_the_rest)
        nodes[2].call("FLUSHALL")
        self.assertEqual(contents(nodes[0]), {})


class Data(DatabaseTest):
    def test_a_node_that_was_down_is_repaired(self):
        cluster = self.form(3)
        first, second, third = cluster.nodes
        third.kill()
        second.terminate()
        second.start().wait_ready()  # it never hears from the third
        cluster.wait_settled()
        fill(second)
        expected = contents(first)
        third.start().wait_ready()
        cluster.wait_settled()
        self.assertEqual(contents(third, "TORC.WITH", "R", "one"), expected)
        self.assertEqual(len(expected), 84)

    def test_keys_on_disk_are_handed_to_a_new_node(self):
        cluster = self.form(2, "--replication-factor", "1")
        fill(cluster.nodes[0])
        expected = contents(cluster.nodes[0])
        for node in cluster.nodes:
            node.terminate()
            node.start("--maxmemory", "1", "--maxmemory-policy", "noeviction").wait_ready()
        cluster.add()
        cluster.wait_settled()
        self.assertEqual(contents(cluster.nodes[2]), expected)
        self.client_of(cluster.nodes[0], 1).call("FLUSHDB")
        self.assertEqual(contents(cluster.nodes[2]), {key: held for key, held in expected.items() if key[0] != 1})

    def test_eviction_takes_only_the_key_that_it_chose(self):
        nodes = self.form(3, "--maxmemory", "12mb", "--maxmemory-policy", "volatile-random").nodes
        lasting, cache = self.client_of(nodes[0], 0), self.client_of(nodes[0], 1)
        lasting.pipeline([("SET", key, key) for key in range(2000)])
        cache.pipeline([("SET", key, "x" * 20_000, "EX", 1000) for key in range(2000)], chunk=20)
        wait_for("evictions", lambda: int(nodes[0].info("stats")["evicted_keys"]) > 0)
        self.assertLess(cache.call("DBSIZE"), 2000)
        self.assertEqual(lasting.call("MGET", *range(2000)), [b"%d" % key for key in range(2000)])

    def test_a_single_server_becomes_a_cluster_and_is_exported(self):
        single = Node(SERVER, self.root, "node1", ["--appendonly", "yes"]).start().wait_ready()
        fill(single)
        single.call("SWAPDB", 0, 1)
        expected = contents(single)
        single.terminate()
        cluster = self.form(3, "--replication-factor", "2")  # its first node has the same directory
        self.assertEqual(contents(cluster.nodes[2]), expected)
        os.makedirs(f"{self.root}/redis")
        subprocess.run([TOOL, "export", "--from", f"127.0.0.1:{cluster.nodes[1].port}", f"{self.root}/redis/dump.rdb"],
                       check=True, capture_output=True)
        self.assertEqual(contents(self.start_redis()), expected)

    def test_a_cluster_replicates_from_redis(self):
        redis, cluster = self.start_redis(), self.form(3)
        fill(redis)
        cluster.nodes[0].call("REPLICAOF", "127.0.0.1", redis.port)
        wait_for("the snapshot", lambda: cluster.nodes[0].info("replication")["master_link_status"] == "up")
        self.client_of(redis, 15).pipeline([("FLUSHDB",), ("SELECT", 1), ("MOVE", "list", 15), ("INCR", 3),
                                            ("COPY", "timed", "copy", "DB", 0), ("SET", "last", 1)])
        client = self.client_of(cluster.nodes[1], 1)
        wait_for("the stream", lambda: client.call("EXISTS", "last"))
        self.assertEqual(contents(cluster.nodes[1]), contents(redis))

    def test_a_swapdb_on_redis_reaches_the_cluster(self):
        redis, cluster = self.start_redis(), self.form(3)
        fill(redis)
        cluster.nodes[0].call("REPLICAOF", "127.0.0.1", redis.port)
        wait_for("the snapshot", lambda: cluster.nodes[0].info("replication")["master_link_status"] == "up")
        self.client_of(redis, 1).pipeline([("SWAPDB", 0, 1), ("INCR", 3), ("SET", "swapped", 1)])
        client = self.client_of(cluster.nodes[1], 1)
        wait_for("the swap", lambda: client.call("EXISTS", "only:0"), 30)
        self.client_of(redis, 1).call("SET", "last", 1)
        wait_for("the stream", lambda: client.call("EXISTS", "last"))
        self.assertEqual(contents(cluster.nodes[1]), contents(redis))
        self.assertIn("last_swapdb_epoch", cluster.nodes[0].info("cluster"))

    def test_replicas_exports_and_backups_follow_swaps(self):
        def torc(*words):
            subprocess.run([TOOL, *map(str, words)], check=True, capture_output=True)

        nodes = self.form(2, "--cluster-coordinators", "one", "--log-retention", "1h").nodes
        address, replica = f"127.0.0.1:{nodes[0].port}", self.start_redis("replica")
        fill(nodes[0])
        torc("backup", "--from", address, f"{self.root}/backup")
        nodes[1].call("SWAPDB", 0, 1)
        at, earlier = moment(), contents(nodes[0])
        self.assertIn((0, b"only:1"), earlier)
        replica.call("REPLICAOF", "127.0.0.1", nodes[1].port)
        wait_for("the snapshot", lambda: replica.info("replication")["master_link_status"] == "up")
        self.client_of(nodes[0], 0).pipeline([("INCR", 3), ("SWAPDB", 0, 15), ("SET", "last", 1)])
        expected = contents(nodes[0])
        wait_for("the stream", lambda: replica.call("EXISTS", "last"))
        self.assertEqual(contents(replica), expected)

        os.makedirs(f"{self.root}/redis")
        torc("export", "--from", address, f"{self.root}/redis/dump.rdb")
        redis = self.start_redis()
        self.assertEqual(contents(redis), expected)
        redis.call("FLUSHALL")
        torc("backup", "--from", address, f"{self.root}/backup")
        torc("restore", f"{self.root}/backup", "--to", f"127.0.0.1:{redis.port}", "--at", at)
        self.assertEqual(contents(redis), earlier)

        for number, node in enumerate(nodes, 1):
            node.call("SAVE")
            shutil.copytree(glob.glob(f"{node.directory}/backups/*")[0], f"{self.root}/copy{number}")
        with self.assertRaises(subprocess.CalledProcessError) as refusal:
            torc("export", "--from", glob.glob(f"{nodes[0].directory}/backups/*")[0], f"{self.root}/part.rdb")
        self.assertIn(b"belongs to a cluster node", refusal.exception.stderr)
        copy = Cluster(SERVER, self.root, PATIENT, "copy")
        self.addCleanup(copy.stop)
        self.assertEqual(contents(copy.form(2).nodes[1]), expected)

    def test_a_live_import_sees_a_key_that_another_node_stores(self):
        redis, nodes = self.start_redis(), self.form(2, "--replication-factor", "1").nodes
        self.client_of(nodes[0], 15).call("SET", "precious", 1)
        for node in nodes:
            ended = subprocess.run(
                [TOOL, "import", "--from", f"127.0.0.1:{redis.port}", "--to", f"127.0.0.1:{node.port}"],
                cwd=self.root, capture_output=True, text=True, timeout=30, check=False)
            self.assertIn("--replace drops them", ended.stderr)

    def test_an_append_only_file_is_imported(self):
        redis = self.start_redis("redis", "--appendonly", "yes")
        fill(redis)
        self.client_of(redis, 1).pipeline([("SET", "moved", 1, "EXAT", 4_000_000_000), ("MOVE", "moved", 15)])
        expected = contents(redis)
        redis.terminate()
        node = self.form(3, "--replication-factor", "1").nodes[0]
        subprocess.run([TOOL, "import", "--to", f"127.0.0.1:{node.port}", f"{redis.directory}/appendonlydir"],
                       check=True, capture_output=True)
        self.assertEqual(contents(node), expected)


if __name__ == "__main__":
    SERVER, TOOL = map(os.path.abspath, sys.argv[1:3])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
