#!/usr/bin/python3
"""MIGRATE and `torc restore` of values that go in pieces.

usage: large_transfers_test.py SERVER TORC [TEST ...]
"""
import errno
import json
import os
import random
import subprocess
import sys
import unittest

from harness.client import ErrorReply
from harness.cluster import PATIENT, Cluster
from harness.machine_faults import MachineFaults
from harness.node import Node
from harness.wait import wait_for
from migrate_case import MigrateCase, migrate
from proxies import Tripwire

TOOL = None
FAR_MS = 4_000_000_000_000
PLAIN_TYPES = ["list", "set", "zset", "hash", "stream", "string"]
TYPES = [*PLAIN_TYPES, "expiring", "json", "bloom"]
SMALL = ["--maxmemory", "8mb", "--log-retention", "1h"]


def commands_for(key, count):
    """Builds the key, which is named after its type, from elements of 4000 bytes."""
    if key == "json":
        yield "JSON.SET", key, "$", json.dumps({"a'é]": [None, {"b": []}], "c": {'"': "x" * 200_000}, "d": 1.0})
    if key == "bloom":
        yield "BF.RESERVE", key, 0.01, count * 2900
    for number in range(1, count + 1):
        text = random.randbytes(2000).hex()
        yield {"list": ("RPUSH", key, text, number), "set": ("SADD", key, text, number),
               "zset": ("ZADD", key, number / 7, text, "-inf", "first"), "hash": ("HSET", key, number, text),
               "expiring": ("HSETEX", key, "PXAT", FAR_MS + number, "FIELDS", 1, number, text),
               "stream": ("XADD", key, number, "field", text), "string": ("APPEND", key, text),
               "json": ("JSON.ARRAPPEND", key, "$[\"a'é]\"][1].b", f'"{text}"'), "bloom": ("BF.ADD", key, number)}[key]
    if key == "stream":
        yield from [("XGROUP", "CREATE", key, "group", 0), ("XADD", key, "IDMP", "p", "i", "*", "a", 1),
                    ("XREADGROUP", "GROUP", "group", "reader", "COUNT", 9, "STREAMS", key, ">"), ("XDEL", key, 3)]


def contents(node, key):
    """Returns a hash, so that a failure prints no megabytes."""
    reads = {"list": [("LRANGE", key, 0, -1)], "set": [("SMEMBERS", key)], "hash": [("HMGET", key, *range(700))],
             "zset": [("ZRANGE", key, 0, -1), ("ZCOUNT", key, 1 / 7, 1 / 7)], "string": [("GET", key)],
             "expiring": [("HLEN", key), ("HPEXPIRETIME", key, "FIELDS", 700, *range(700))],
             "stream": [("XRANGE", key, "-", "+"), ("XPENDING", key, "group"), ("XINFO", "GROUPS", key)],
             "json": [("JSON.GET", key)], "bloom": [("BF.SCANDUMP", key, 0), ("BF.SCANDUMP", key, 1)]}[key]
    replies = [node.call(*words) for words in reads]
    return hash(repr(sorted(replies[0]) if key == "set" else replies)), node.call("TTL", key) // 100_000


class Transfers(MigrateCase):
    def cluster(self, count, *options):
        cluster = Cluster(self.binary, self.root, [*PATIENT, *options])
        self.addCleanup(cluster.stop)
        return cluster.form(count).nodes

    def fill(self, keys, count=600):
        for key in keys:
            replies = self.connect().pipeline(list(commands_for(key, count)), chunk=50)
            self.assertEqual([reply for reply in replies if isinstance(reply, ErrorReply)], [])
        self.node.call("EXPIRE", keys[0], 190_000)

    def restore(self, target, *options):
        subprocess.run([TOOL, "restore", "--from", f"127.0.0.1:{self.node.port}", "--to", f"127.0.0.1:{target.port}",
                        *options], check=True, stdout=subprocess.DEVNULL)

    def check_copied(self, target, keys, copy):
        expected = {key: contents(self.node, key) for key in keys}
        copy()
        self.assertEqual({key: contents(target, key) for key in keys}, expected)
        self.assertEqual(target.call("DBSIZE"), len(keys))

    def check_migrated(self, target, keys, *options):
        command = migrate(target, "", *options, "KEYS", *keys)
        self.check_copied(target, keys, lambda: self.node.call(*command, timeout=170))
        self.assertEqual(self.node.call("EXISTS", *keys), len(keys) if "COPY" in options else 0)


class EveryType(Transfers):
    def test_restore_and_migrate(self):
        self.start(*SMALL)
        self.fill(TYPES)
        target = self.other("target")
        self.check_copied(target, TYPES, lambda: self.restore(target))
        self.assertIn(f"calls={len(TYPES)},", target.info("commandstats")["cmdstat_renamenx"])
        self.check_migrated(self.redis(), PLAIN_TYPES, "COPY")
        self.fails("BUSYKEY", *migrate(target, "list"))
        repeated = ("XADD", "stream", "IDMP", "p", "again", "*", "a", 1)
        entry = self.node.call(*repeated)
        self.check_migrated(target, TYPES, "REPLACE")
        self.assertIn(f"calls={len(TYPES)},", target.info("commandstats")["cmdstat_rename"])
        self.assertEqual(target.call(*repeated), entry)


class Interference(Transfers):
    def setUp(self):
        super().setUp()
        self.start(*SMALL)
        self.fill(["list"])
        self.target = self.other("target")

    def migrate_with(self, node, *command):
        return migrate(Tripwire(self.target, lambda: node.call(*command)), "list")

    def test_a_change_between_pieces_arrives(self):
        elements = self.node.call("LRANGE", "list", 1, -1)
        self.node.call(*self.migrate_with(self.node, "LPOP", "list"))
        self.assertTrue(self.target.call("LRANGE", "list", 0, -1) == elements)
        self.assertEqual((self.node.call("DBSIZE"), self.target.call("DBSIZE")), (0, 1))

    def test_a_deletion_between_pieces_leaves_nothing(self):
        self.node.call(*self.migrate_with(self.node, "DEL", "list"))
        self.assertEqual(self.target.call("DBSIZE"), 0)

    def test_the_key_stays_if_the_target_loses_pieces_or_gets_the_name(self):
        self.fails("before it was complete", *self.migrate_with(self.target, "FLUSHALL"))
        self.fails("BUSYKEY", *self.migrate_with(self.target, "SET", "list", "theirs"))
        self.assertEqual((self.node.call("LLEN", "list"), self.target.call("KEYS", "*")), (1200, [b"list"]))

    def test_the_mark_of_an_older_restore_replaces_nothing(self):
        self.target.call("MSET", "list", "theirs", "list:torc-restore-unfinished", 1)
        with self.assertRaises(subprocess.CalledProcessError, msg="the key is reported"):
            self.restore(self.target)
        self.assertEqual(self.target.call("GETDEL", "list"), b"theirs")
        self.check_copied(self.target, ["list"], lambda: self.restore(self.target))

    def test_a_cluster_keeps_what_its_client_writes_between_pieces(self):
        self.target = self.cluster(1)[0]
        self.node.call(*migrate(self.target, "list", "COPY"))
        self.assertNotIn("cmdstat_rpush", self.target.info("commandstats"), "a value that fits goes whole")
        self.target.call("DEL", "list")
        self.fill(["list"], 2400)  # more than the source's memory
        self.fails("BUSYKEY", *self.migrate_with(self.target, "RPUSH", "list", "theirs"))
        self.assertEqual([self.target.call(name, "list") for name in ("LLEN", "TTL")], [1, -1])
        self.assertEqual(self.target.call("KEYS", "*"), [b"list"])
        self.assertEqual(self.node.call("LLEN", "list"), 6000)

    def test_a_value_that_keeps_changing_is_copied_whole(self):
        self.fill(["hash"])
        self.connect().pipeline([("HSETEX", "hash", "PX", 5 * number, "FIELDS", 1, -number, "brief")
                                 for number in range(1, 1500)])
        self.node.call(*migrate(self.target, "hash", "COPY"), timeout=170)
        self.assertEqual(contents(self.target, "hash"), contents(self.node, "hash"))

    def test_a_target_that_lacks_a_command_gets_the_value_whole(self):
        self.check_migrated(self.redis("--rename-command", "RENAMENX", ""), ["list"])

    def test_a_user_who_may_only_restore_gets_the_value_whole(self):
        self.target.call("ACL", "SETUSER", "default", "-@write", "+restore")
        self.check_copied(self.target, ["list"], lambda: self.restore(self.target))
        self.check_migrated(self.target, ["list"], "REPLACE")


class Clusters(Transfers):
    def check_into_and_out_of(self, *options):
        single = self.start(*SMALL)
        self.fill(TYPES)
        nodes = self.cluster(2, "--max-reply-size", "4mb", *options)
        self.check_migrated(nodes[0], TYPES)
        self.node = nodes[1]
        self.check_migrated(single, TYPES)
        self.assertIn("cmdstat_renamenx", single.info("commandstats"))

    def test_leaderless(self):
        self.check_into_and_out_of()

    def test_linearizable(self):
        self.check_into_and_out_of("--cluster-linearizable", "yes")

    def check_replaced_at_once(self, target, keys):
        self.start(*SMALL, "--max-reply-size", "1mb")  # so that no value goes whole
        self.fill(keys)
        target.call("SET", keys[0], "old")
        seen = []
        wire = Tripwire(target, lambda: seen.append(target.call("TYPE", keys[0])))
        self.node.call(*migrate(wire, "", "COPY", "REPLACE", "KEYS", *keys), timeout=170)
        self.assertEqual(seen, [b"string"])
        self.node.call("CONFIG", "SET", "max-reply-size", "64mb")
        self.check_copied(target, keys, lambda: None)

    def test_a_sharded_cluster_shows_no_part_of_a_value(self):
        self.check_replaced_at_once(self.cluster(2, "--cluster-coordinators", "all")[0], TYPES)

    def test_linearizable_keys_show_no_part_of_a_value(self):
        self.check_replaced_at_once(self.cluster(2, "--cluster-linearizable", "yes")[0], TYPES)

    def test_a_redis_cluster_shows_no_part_of_a_value(self):
        target = self.redis("--cluster-enabled", "yes")
        target.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        wait_for("Redis serves its slots", lambda: b"cluster_state:ok" in target.call("CLUSTER", "INFO"))
        self.check_replaced_at_once(target, PLAIN_TYPES)

    def test_large_groups_keep_the_times_of_their_consumers(self):
        self.start("--log-retention", "1h", "--dbfilename", "dump.rdb")
        self.fill(["stream"], 10)
        self.connect().pipeline([("XGROUP", "CREATECONSUMER", "stream", "group", random.randbytes(50_000))
                                 for _ in range(90)])
        self.node.call("SAVE")
        dump = os.path.join(self.root, "server", "dump.rdb")
        target, describe = self.cluster(1)[0], ("XINFO", "STREAM", "stream", "FULL")
        self.restore(target)
        self.assertTrue(target.call(*describe) == self.node.call(*describe))
        target.call("DEL", "stream")
        subprocess.run([TOOL, "import", dump, "--to", f"127.0.0.1:{target.port}"], check=True, capture_output=True)
        self.assertTrue(target.call(*describe) == self.node.call(*describe))
        target.call("ACL", "SETUSER", "default", "-torc.xstate")
        self.restore(target, "--replace")
        self.assertEqual(contents(target, "stream"), contents(self.node, "stream"))

    def interrupt_restore(self, target, key):
        """Leaves the key with all its elements, but without its expiry."""
        target.call("ACL", "SETUSER", "default", "-pexpireat", "-hpexpireat")
        self.node.call("EXPIRE", key, 190_000)
        with self.assertRaises(subprocess.CalledProcessError):
            self.restore(target, "--match", key)
        target.call("ACL", "SETUSER", "default", "+@all")

    def test_a_second_restore_completes_the_first(self):
        self.start("--log-retention", "1h")
        keys, target = ["list", "stream", "hash"], self.cluster(1)[0]
        self.fill(keys, 300)
        for key in keys:
            self.interrupt_restore(target, key)
        target.call("LTRIM", "list", 0, 130)  # the first piece
        target.call("HDEL", "hash", *range(200))
        self.check_copied(target, keys, lambda: self.restore(target))

    def test_a_second_restore_keeps_the_writes_of_clients(self):
        self.start("--log-retention", "1h")
        keys, target = ["list", "set", "zset", "expiring"], self.cluster(1)[0]
        self.fill(keys, 300)
        for key in keys:
            self.interrupt_restore(target, key)
        for words in ("LPUSH", "list", 7), ("SET", "set", 7), ("ZADD", "zset", 7, "first"), ("HSET", "expiring", 1, 7):
            target.call(*words)
        with self.assertRaises(subprocess.CalledProcessError, msg="the list is reported"):
            self.restore(target)
        for words in ("LINDEX", "list", 0), ("GET", "set"), ("ZSCORE", "zset", "first"), ("HGET", "expiring", 1):
            self.assertEqual(target.call(*words), b"7")
        self.assertEqual(target.call("HPEXPIRETIME", "expiring", "FIELDS", 2, 1, 2), [-1, FAR_MS + 2])
        self.assertEqual(target.call("KEYS", "*:*"), [b"list:torc-restore-unfinished"])
        self.check_copied(target, keys, lambda: self.restore(target, "--replace"))

    def test_a_value_above_the_limit_of_a_cluster_changes_nothing(self):
        self.start(*SMALL)
        self.fill(["list"], 7000)
        target = self.cluster(1)[0]
        target.call("SET", "list", "old")
        target.call("CONFIG", "SET", "proto-max-bulk-len", "24mb")
        with self.assertRaisesRegex(ErrorReply, "above 24 MB"):
            self.node.call(*migrate(target, "list", "REPLACE"), timeout=170)
        self.assertEqual((target.call("KEYS", "*"), target.call("GET", "list")), ([b"list"], b"old"))
        self.assertEqual(self.node.call("LLEN", "list"), 14000)
        target.call("CONFIG", "SET", "proto-max-bulk-len", "512mb")
        self.node.call(*migrate(target, "list", "REPLACE"), timeout=170)
        self.assertEqual((self.node.call("EXISTS", "list"), target.call("LLEN", "list")), (0, 14000))


class Upgrade(Transfers):
    """The environment variable TORC_OLD_SERVER names the server of release 2e24f33."""

    def test_each_release_migrates_the_keys_that_the_other_coordinates(self):
        options = [*PATIENT, "--max-reply-size", "4mb", "--cluster-coordinators", "all"]
        cluster = Cluster(os.environ["TORC_OLD_SERVER"], self.root, options)
        self.addCleanup(cluster.stop)
        old = cluster.add()
        cluster.binary = self.binary
        new, target = cluster.form(1).nodes[1], self.redis()
        for self.node, coordinator in (old, new), (new, old):
            key = next(key for key in range(999)
                       if cluster.primary_of(old.call("CLUSTER", "KEYSLOT", key)) is coordinator)
            self.connect().pipeline([("RPUSH", key, random.randbytes(25_000)) for _ in range(100)])
            self.node.call(*migrate(target, key), timeout=170)
            self.assertEqual((self.node.call("EXISTS", key), target.call("LLEN", key)), (0, 100))


class Memory(Transfers):
    def check_peaks(self, key):
        """Moves 80 MB between servers of 64 MB. The manual bounds their resident sets by 110 MB."""
        source = self.start("--maxmemory", "64mb", "--log-retention", "1h")
        self.fill([key], 20_000)
        by_clients = self.node.peak_bytes() >> 20
        restored, migrated = (self.other(name, "--maxmemory", "64mb") for name in ("restored", "migrated"))
        self.restore(restored)
        source.call(*migrate(migrated, key), timeout=300)
        self.assertEqual([node.call("DBSIZE") for node in (source, restored, migrated)], [0, 1, 1])
        peaks = []
        for self.node in (restored, migrated, source):
            peaks.append(self.node.peak_bytes() >> 20)
        print(f"{key}: peaks of {peaks} MB, and {by_clients} MB when a client wrote it")
        bound = 110 if key == "set" else max(by_clients, 110)
        self.assertLessEqual(max(peaks[:2] if key == "json" else peaks), bound)

    def test_a_filter_that_the_disk_refuses_reaches_no_replica(self):
        faults = MachineFaults(self.binary, os.path.join(self.root, "primary"))
        self.node = Node(self.binary, self.root, "primary", [*SMALL, "--io-threads", "1"], prefix=faults.prefix)
        self.addCleanup(self.node.kill)
        self.node.start().wait_ready()
        replica = self.other("replica", "--replicaof", "127.0.0.1", self.node.port)
        wait_for("the replica follows", lambda: replica.info("replication")["master_link_status"] == "up")
        client = self.connect()
        faults.set(write_errno=errno.ENOSPC)
        with self.assertRaisesRegex(ErrorReply, "OOM|MISCONF"):
            client.call("BF.INSERT", "refused", "CAPACITY", 100, "EXPANSION", 30_000, "ITEMS", *range(200))
        faults.heal()
        wait_for("the log works", lambda: client.pipeline([("BF.ADD", "next", 1)]) == [1])
        wait_for("the write arrives", lambda: replica.call("EXISTS", "next"))
        self.assertEqual(replica.call("KEYS", "*"), [b"next"])

    def test_a_huge_empty_filter(self):
        source = self.start("--maxmemory", "64mb")
        source.call("BF.RESERVE", "bloom", 0.01, 380_000_000, timeout=170)
        reserved = self.node.peak_bytes() >> 20
        source.call("BF.MADD", "bloom", *range(100))
        self.node = self.other("target", "--maxmemory", "64mb")
        self.node.call("RESTORE", "bloom", 0, source.call("DUMP", "bloom", timeout=170), timeout=170)
        print(f"BF.RESERVE peaks at {reserved} MB, and RESTORE at {self.node.peak_bytes() >> 20} MB")
        self.assertLessEqual(max(reserved, self.node.peak_bytes() >> 20), 110)
        self.assertEqual(self.node.call("BF.MEXISTS", "bloom", *range(101)), [1] * 100 + [0])

    def test_a_full_filter_needs_memory_only_for_its_payload(self):
        source, chunk = self.other("source"), random.randbytes(4 << 20)
        source.call("BF.RESERVE", "bloom", 0.01, 31_000_000)
        for number in range(1, 11):
            source.call("BF.LOADCHUNK", "bloom", number * len(chunk) + 1, chunk)
        self.start("--maxmemory", "64mb")
        self.node.call("RESTORE", "bloom", 0, source.call("DUMP", "bloom", timeout=170), timeout=170)
        print(f"RESTORE of 40 MB peaks at {self.node.peak_bytes() >> 20} MB")
        self.assertLessEqual(self.node.peak_bytes() >> 20, 110)
        self.node.kill()
        self.node.start().wait_ready()
        for number in range(10):
            self.assertTrue(self.node.call("BF.SCANDUMP", "bloom", number * len(chunk) + 1)[1] == chunk)


for type_name in TYPES:
    setattr(Memory, f"test_{type_name}", lambda self, key=type_name: self.check_peaks(key))

if __name__ == "__main__":
    MigrateCase.binary, TOOL = sys.argv.pop(1), sys.argv.pop(1)
    unittest.main(verbosity=2)
