#!/usr/bin/python3
"""MIGRATE from a single server and from clusters, to Redis and to Torc.

usage: migrate_test.py SERVER [TEST ...]
"""
import os
import socket
import sys
import threading
import unittest

from harness.cases import SingleServerCase
from harness.cluster import PATIENT, Cluster
from harness.wait import wait_for
from migrate_case import MigrateCase, migrate
from proxies import Relay


class Migrations(MigrateCase):
    """The checks that hold for any source. `self.node` receives MIGRATE."""

    def check_types_and_options(self, target):
        client = self.connect()
        many = [f"element{number}" for number in range(1500)]
        names = [f"key{number}" for number in range(40)]
        client.pipeline([("SET", "text", "v", "EX", 1000), ("RPUSH", "list", *many), ("HSET", "hash", *many),
                         ("ZADD", "zset", 1, "a"), ("XADD", "stream", "IDMP", "p", "i", "*", "a", 1),
                         *[("SET", name, name) for name in names]])
        self.assertEqual(client.call(*migrate(target, "text", "COPY")), b"OK")
        self.fails("Target instance replied with error: BUSYKEY", *migrate(target, "", "KEYS", "text", "zset"))
        self.assertEqual(client.pipeline([("EXISTS", "text"), ("EXISTS", "zset")]), [1, 0])
        keys = ["text", "list", "hash", "stream", "missing", "list", *names]
        self.assertEqual(client.call(*migrate(target, "", "REPLACE", "KEYS", *keys)), b"OK")
        self.assertEqual(client.call("EXISTS", *keys), 0)
        self.assertEqual(client.call(*migrate(target, "text")), b"NOKEY")
        self.assertEqual([target.call(*words) for words in (("DBSIZE",), ("LLEN", "list"), ("XLEN", "stream"))],
                         [45, 1500, 1])
        self.assertTrue(900 < target.call("TTL", "text") <= 1000)

    def check_transactions(self, target):
        client = self.connect()
        replies = client.pipeline([("MULTI",), ("SET", "{t}a", 1), migrate(target, "{t}a", db=3), ("SELECT", 2),
                                   ("SET", "{t}b", 2), migrate(target, "{t}b", "COPY"), ("GET", "{t}b"),
                                   migrate(target, "elsewhere"), ("EXEC",), ("GET", "{t}b"), ("SELECT", 0),
                                   ("GET", "{t}a")])
        self.assertEqual(replies[-4:], [[b"OK", b"OK", b"OK", b"OK", b"OK", b"2", b"NOKEY"], b"2", b"OK", None])
        with target.client() as there:
            self.assertEqual(there.pipeline([("GET", "{t}b"), ("SELECT", 3), ("GET", "{t}a")]), [b"2", b"OK", b"1"])
        client.call("WATCH", "{t}c")
        self.node.call("SET", "{t}c", 1)
        self.assertIsNone(client.pipeline([("MULTI",), migrate(target, "{t}c"), ("EXEC",)])[-1])
        refused = client.pipeline([("MULTI",), migrate(target, "{t}c"), ("INCR", "{t}c"), ("EXEC",)])[-1]
        self.assertRegex(str(refused), "EXECABORT .* INCR may use a key of an earlier MIGRATE")
        self.assertEqual((client.call("GET", "{t}c"), target.call("EXISTS", "{t}c")), (b"1", 0))

    def check_writes_during_the_transfer(self, target, writer):
        client, relay = self.connect(), Relay(target)
        writer.call("SET", "changed", 1)
        client.send([migrate(relay, "changed"), ("EXISTS", "changed")])
        relay.await_restore()
        self.assertEqual(writer.call("INCR", "changed"), 2)
        self.fails("TRYAGAIN another MIGRATE", *migrate(target, "changed", "REPLACE", timeout_ms=20))
        self.fails("TRYAGAIN MIGRATE is moving", "RESTORE", "changed", 0, writer.call("DUMP", "changed"), "REPLACE")
        relay.allowed.release(2)
        self.assertEqual((client.read(), client.read(), target.call("GET", "changed")), (b"OK", 0, b"2"))
        relay.await_restore()

        writer.call("SET", "deleted", 1)
        client.send([migrate(relay, "deleted")])
        relay.await_restore()
        self.assertEqual(writer.call("DEL", "deleted"), 1)
        relay.allowed.release()
        self.assertEqual((client.read(), target.call("EXISTS", "deleted")), (b"OK", 0))

    def check_a_busy_key(self, target, writer):
        """Each increment ends up on the target, or in the key that begins again here."""
        done, counted = threading.Event(), []

        def count():
            with writer.client(60) as client:
                while not done.is_set():
                    counted.append(client.call("INCR", "busy"))

        thread = threading.Thread(target=count)
        thread.start()
        try:
            wait_for("the key is busy", lambda: counted)
            for db in range(4):
                wait_for("the key is back", lambda: self.node.call("EXISTS", "busy"))
                self.assertEqual(self.node.call(*migrate(target, "busy", db=db)), b"OK")
        finally:
            done.set()
            thread.join()
        with target.client() as there:
            moved = there.pipeline([words for db in range(4) for words in (("SELECT", db), ("GET", "busy"))])[1::2]
        self.assertEqual(sum(map(int, moved)) + int(writer.call("GET", "busy") or 0), len(counted))

    def check_own_nodes_are_refused(self, nodes):
        self.node.call("SET", "stays", 1)
        for node in nodes:
            self.fails("has the key already", *migrate(node, "stays", "REPLACE"))
        self.assertEqual(self.node.call("GET", "stays"), b"1")


class FromOneServer(Migrations):
    def test_to_redis(self):
        self.start("--io-threads", 1)
        target = self.redis()
        self.check_types_and_options(target)
        self.assertEqual(self.node.info("stats")["migrate_cached_sockets"], "1")
        target.call("CLIENT", "KILL", "TYPE", "normal")
        self.check_transactions(target)
        self.check_writes_during_the_transfer(target, self.node)
        self.check_own_nodes_are_refused([self.node])


class MoreFromOneServer(Migrations):
    def test_to_torc(self):
        self.start()
        target = self.other("target")
        self.check_types_and_options(target)
        self.assertEqual(target.call("XADD", "stream", "IDMP", "p", "i", "*", "a", 1),
                         target.call("XRANGE", "stream", "-", "+")[0][0])
        self.check_a_busy_key(target, self.node)

    def test_logins(self):
        self.start()
        target = self.redis("--requirepass", "keys", login=["keys"])
        target.call("ACL", "SETUSER", "ann", "on", ">word", "~*", "+restore", "+select")
        self.node.call("MSET", "a", 1, "b", 2, "c", 3)
        self.assertEqual(self.node.call(*migrate(target, "", "AUTH", "keys", "KEYS", "a")), b"OK")
        self.assertEqual(self.node.call(*migrate(target, "b", "AUTH2", "ann", "word")), b"OK")
        self.fails("NOAUTH", *migrate(target, "c"))
        self.fails("WRONGPASS", *migrate(target, "c", "AUTH", "wrong"))
        self.assertEqual((self.node.call("KEYS", "*"), target.call("DBSIZE")), ([b"c"], 2))
        self.node.call("ACL", "SETUSER", "bob", "on", ">word", "~c", "+migrate", "+restore", "+select")
        self.fails("has the key already", *migrate(self.node, "c", "REPLACE", "AUTH2", "bob", "word"))
        bob = self.connect()
        bob.call("AUTH", "bob", "word")
        self.assertRegex(str(bob.pipeline([migrate(target, "", "KEYS", "c", "d")])[0]), "NOPERM")
        self.assertEqual(bob.call(*migrate(target, "c", "AUTH", "keys")), b"OK")

    def test_failures_leave_the_key(self):
        self.start()
        target = self.redis()
        self.node.call("SET", "k", 1)
        self.fails("DB index is out of range", *migrate(target, "k", db=99))
        self.fails("syntax error", *migrate(target, "k", "AUTH2", "ann"))
        self.fails("must be set to the empty string", *migrate(target, "k", "KEYS", "k"))
        self.fails("not an integer", *migrate(target, "k", db="x"))
        self.fails("not allowed in a script", "EVAL", "return redis.call(unpack(ARGV))", 0, *migrate(target, "k"))
        self.fails("IOERR .* reading", *migrate(Relay(target), "k", timeout_ms=300))
        with socket.socket() as deaf:
            deaf.bind(("127.0.0.1", 0))
            self.fails("IOERR .* writing", "MIGRATE", *deaf.getsockname(), "k", 0, 100)
        self.assertEqual(self.node.call("GET", "k"), b"1")
        relay = Relay(target)
        self.connect().send([migrate(relay, "k", timeout_ms=600_000)])
        relay.await_restore()
        self.node.terminate()
        self.assertEqual(self.node.process.returncode, 0)
        self.assertEqual(self.node.start().wait_ready().call("GET", "k"), b"1")

    def test_cold_keys_replicas_events_and_the_log(self):
        self.start("--enable-debug-command", "yes", "--notify-keyspace-events", "Eg", "--appendonly", "yes")
        target, replica = self.other("target"), self.redis("--replicaof", *self.node.address)
        client, listener = self.connect(), self.connect()
        client.pipeline([("SET", "text", 1), ("SADD", "set", *range(5000)), ("DEBUG", "MERGE-TABLES")])
        wait_for("the replica has the keys", lambda: replica.call("DBSIZE") == 2)
        listener.call("SUBSCRIBE", "__keyevent@0__:del")
        client.send([("CLIENT", "REPLY", "SKIP")])
        client.send([migrate(target, "", "KEYS", "text", "set")])
        self.assertEqual(client.call("WAIT", 1, 20_000), 1)
        self.assertEqual((replica.call("DBSIZE"), target.call("SCARD", "set")), (0, 5000))
        self.assertEqual([listener.read()[2], listener.read()[2]], [b"text", b"set"])
        self.node.kill()
        self.assertEqual(self.node.start().wait_ready().call("DBSIZE"), 0)


class FromClusters(Migrations):
    def check_cluster(self, *options):
        cluster = Cluster(self.binary, self.root, [*PATIENT, *options])
        self.addCleanup(cluster.stop)
        nodes = cluster.form(3).nodes
        target = self.redis()
        for self.node in nodes[:2]:
            target.call("FLUSHALL")
            self.node.call("FLUSHALL")
            self.check_types_and_options(target)
            self.check_transactions(target)
            self.check_writes_during_the_transfer(target, self.node)
            self.check_a_busy_key(target, nodes[2])
        self.check_own_nodes_are_refused(nodes)
        self.assertEqual(self.node.call("TORC.WITH", "W", "all", *migrate(target, "stays")), b"OK")

    def test_leaderless(self):
        self.check_cluster("--cluster-coordinators", "all")

    def test_at_level_one(self):
        self.check_cluster("--write-consistency", "one")

    def test_linearizable(self):
        self.check_cluster("--cluster-linearizable", "yes")


if __name__ == "__main__":
    SingleServerCase.binary = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
