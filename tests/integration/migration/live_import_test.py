#!/usr/bin/python3
"""A redis-server under load moves into a cluster of three, by `torc import --from` and by REPLICAOF, and out again.

usage: live_import_test.py TORC_SERVER TORC [TEST ...]
"""
import os
import random
import re
import signal
import subprocess
import sys
import time
import unittest

import redis

from harness.cluster import PATIENT, Cluster
from follow_case import DATABASES, FollowCase, about_cuts, contents
from proxies import CuttingProxy
from sample_data import FUNCTION

TORC_SERVER = TORC = None


def in_database(client, db):
    return redis.Redis(**{**client.connection_pool.connection_kwargs, "db": db})


class Importing(FollowCase):
    writers = 1  # a value costs a cluster more than redis-server
    importer = None
    has_password = False

    def begin(self, port, *options, to=0):
        self.importer = subprocess.Popen(
            [TORC, "import", "--from", f"127.0.0.1:{port}", "--to", f"127.0.0.1:{self.nodes[to].port}", *options],
            cwd=self.root, env={**os.environ, "TORC_FROM_AUTH": "secret" if self.has_password else ""},
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.addCleanup(self.importer.stdout.close)
        self.addCleanup(self.importer.wait)
        self.addCleanup(self.importer.kill)

    def end(self, how=signal.SIGINT):
        self.importer.send_signal(how)
        said = self.importer.communicate(timeout=60)[0]
        return self.importer.returncode, said

    def end_and_begin(self, port, how):
        code, said = self.end(how)
        self.assertIn(code, (0, -signal.SIGKILL), said)
        self.begin(port)

    def is_level(self, source):
        if self.importer.poll() is not None:
            self.fail("it has ended: " + self.importer.stdout.read())
        shown = source.info("replication")
        # Before the first write both offsets are 0, also while the snapshot is still being made.
        return (shown["connected_slaves"] == 1 and shown["slave0"]["state"] == "online"
                and shown["slave0"]["offset"] == shown["master_repl_offset"])

    def expect_same(self, source):
        theirs, ours = ({(db, key): held for db in DATABASES
                         for key, held in contents(in_database(server, db)).items()}
                        for server in (source, self.target))
        self.assertEqual(ours.keys(), theirs.keys())
        for key, held in theirs.items():
            self.assertEqual(ours[key][:len(held)], held, key)
        return len(theirs)

    def counted(self):
        """The increments of the one writer, in all its databases."""
        return sum(int(in_database(self.target, db).get("counter:0") or 0) for db in DATABASES)


class IntoACluster(Importing):
    def setUp(self):
        super().setUp()
        cluster = Cluster(TORC_SERVER, str(self.root), PATIENT)
        self.addCleanup(cluster.stop)
        self.nodes = cluster.form(3).nodes
        self.target = redis.Redis(port=self.nodes[0].port)

    def test_goes_on_where_it_was_stopped(self):
        source = self.source("source", "--requirepass", "secret", password="secret")
        self.has_password = True
        self.target.set("older", "stays")
        source.set("count", 1)
        self.begin(source.port)
        said = self.importer.communicate(timeout=60)[0]
        self.assertIn("has 1 keys: --replace drops them", said)
        self.assertEqual(self.target.get("older"), b"stays")
        for options, count in (("--replace",), 2), ((), 3), ((), 4):
            self.begin(source.port, *options)
            self.wait("all is there", lambda: self.is_level(source))
            source.incr("count")
            self.wait("the count", lambda: self.target.get("count") == str(count).encode())
            code, said = self.end()
            self.assertEqual(code, 0, said)
        self.assertEqual(source.info("stats")["sync_full"], 1)
        self.assertEqual(self.target.keys(), [b"count"])

    def test_large_collections(self):
        source = self.source("source")
        source.eval("""for i = 1, 3000 do
                local text = redis.sha1hex(i) .. redis.sha1hex(-i):rep(9)
                redis.call('RPUSH', 'list', text) redis.call('HSET', 'hash', i, text) redis.call('SADD', 'set', text)
                redis.call('ZADD', 'zset', i == 1 and '-inf' or i / 7, text) redis.call('XADD', 'stream', i, 'f', text)
            end""", 0)
        for command in ("XGROUP CREATE stream g 0", "XREADGROUP GROUP g c COUNT 9 STREAMS stream >", "XDEL stream 5",
                        "XTRIM stream MINID 3", "XGROUP CREATECONSUMER stream g idle", "EXPIRE zset 9999"):
            source.execute_command(*command.split())
        source.rpush("beyond a message", *(os.urandom(1 << 20) for _ in range(33)))
        self.begin(source.port)
        self.wait("all is there", lambda: self.is_level(source))
        source.rename("beyond a message", "in another slot")
        self.wait("all is there", lambda: self.is_level(source))
        self.expect_same(source)
        restores = [node.info("commandstats").get("cmdstat_restore", "calls=0").split(",")[0] for node in self.nodes]
        self.assertEqual([calls for calls in restores if calls != "calls=0"], ["calls=1"], "only the stream's groups")

    def test_under_load(self):
        """Connections are cut, and the import itself is stopped, killed and begun again."""
        source = self.source()
        before = sum(writer.increments for writer in self.write(source, 0.5))
        proxy = CuttingProxy(source.port)
        self.addCleanup(proxy.close)
        self.begin(proxy.port)
        self.wait("the first data are there", lambda: self.is_level(source))
        steps = [proxy.cut, lambda: self.end_and_begin(proxy.port, signal.SIGINT), proxy.cut,
                 lambda: self.end_and_begin(proxy.port, signal.SIGKILL), proxy.cut]

        def disturb():
            time.sleep(random.uniform(0.3, 1))
            if steps:
                steps.pop(0)()
        writers = self.write(source, 6, disturb)
        self.wait("all is there", lambda: self.is_level(source), 150)
        compared = self.expect_same(source)
        code, words = self.end()
        done = self.counted()
        sent = before + sum(writer.increments for writer in writers)
        left_out = re.search(r"(\d+) items were left out", words)
        self.expect_no_loss(writers, int(left_out[1]) if left_out else 0, sent, done,
                            f"{compared} keys equal; {about_cuts(proxy, source)}")
        self.assertEqual(code, 0, words)

    def test_by_replicaof_and_back(self):
        """One story, for a cluster takes seconds to form."""
        first = self.source("first")
        first.execute_command("FUNCTION", "LOAD", FUNCTION)
        second = self.source("second", "--replicaof", "127.0.0.1", str(first.port))
        proxy = CuttingProxy(first.port)
        self.addCleanup(proxy.close)
        self.begin_on_an_empty_cluster_alone(proxy.port)
        writers = self.write(first, 0.6)
        self.wait_until_equal(first, self.target)
        proxy.cut()
        writers += self.write(first, 0.3)
        for replica in (second, self.target):
            self.wait_until_equal(first, replica)

        first.node.kill()
        second.execute_command("REPLICAOF", "NO", "ONE")
        self.target.execute_command("REPLICAOF", "127.0.0.1", second.port)
        writers += self.write(second, 0.3)
        self.wait_until_equal(second, self.target)
        self.expect_no_loss(writers, self.target.info("stats")["unexpected_error_replies"],
                            sum(writer.increments for writer in writers), self.counted(),
                            f"{self.expect_same(second)} keys equal; a cut and a failover")

        self.target.execute_command("REPLICAOF", "127.0.0.1", self.source("stranger").port)
        self.wait("the refusal", lambda: "this cluster has keys, which are kept" in self.nodes[0].log_end(100))
        self.expect_same(second)
        self.assertRaises(redis.exceptions.ReadOnlyError, self.target.set, "mine", 1)
        self.target.execute_command("REPLICAOF", "NO", "ONE")
        self.assertTrue(self.target.set("mine", 1))
        self.expect_whole_export("cluster", "no")
        self.expect_whole_export("node", "yes")

    def begin_on_an_empty_cluster_alone(self, port):
        self.target.set("older", "stays")
        self.wait("this node's copy", lambda: self.target.info("keyspace"))
        with self.assertRaisesRegex(redis.exceptions.ResponseError, "this cluster has keys"):
            self.target.execute_command("REPLICAOF", "127.0.0.1", port)
        self.target.delete("older")
        self.wait("no copy", lambda: not any(b"db0" in node.call("INFO", "keyspace") for node in self.nodes))
        self.target.execute_command("REPLICAOF", "127.0.0.1", port)
        self.wait("the link", lambda: self.target.info("replication")["master_link_status"] == "up")
        self.nodes[1].call("REPLICAOF", "127.0.0.1", port)
        self.wait("the refusal", lambda: "only one node may replicate" in self.nodes[1].log_end(100))
        self.nodes[1].call("REPLICAOF", "NO", "ONE")

    def expect_whole_export(self, scope, redirect):
        def configure(scope, redirect):
            for node in self.nodes:
                node.call("CONFIG", "SET", "cluster-keyspace-scope", scope, "cluster-redirect", redirect)
        (self.root / scope).mkdir()
        configure(scope, redirect)
        subprocess.run([TORC, "export", self.root / scope / "dump.rdb", "--from", f"127.0.0.1:{self.nodes[1].port}",
                        "--field-expiry", "keep"], check=True)
        configure("cluster", "no")
        loaded = self.source(scope)
        self.expect_same(loaded)
        self.assertEqual(loaded.execute_command("FCALL", "greet", 0, "Ann"), b"hello Ann")


class IntoOneNode(Importing):
    def setUp(self):
        super().setUp()
        self.target = self.serve(TORC_SERVER, "torc")
        self.nodes = [self.target]

    def test_a_copy_from_ahead_of_the_stream_counts_once(self):
        source = self.source()
        self.begin(source.port)
        source.set("first", 1)
        self.wait("the first key", lambda: self.target.exists("first") and self.is_level(source))
        self.end()
        source.pipeline().set("count", 1, px=900).persist("count").execute()  # about to expire: brought by value
        for _ in range(300):
            source.set("between", bytes(100_000))
        source.incr("count")
        self.begin(source.port)
        self.wait("the copy", lambda: self.target.exists("count"))
        self.end_and_begin(source.port, signal.SIGINT)
        source.set("last", 1)
        self.wait("the last key", lambda: self.target.exists("last"))
        self.assertEqual(self.target.get("count"), b"2")

    def test_other_databases(self):
        source = self.source("source", "--databases", "32")
        ours, theirs = redis.Redis(port=self.target.port, db=3), redis.Redis(port=source.port, db=20)
        ours.set("older", "stays")
        theirs.set("far", "away")
        for options, why in ((), "--replace drops them"), (("--replace",), "keys in database 20"):
            self.begin(source.port, *options)
            self.assertIn(why, self.importer.communicate(timeout=60)[0])
            self.assertEqual(ours.keys(), [b"older"])
        theirs.move("far", 3)
        self.begin(source.port, "--replace")
        self.wait("the snapshot", lambda: ours.keys() == [b"far"])
        source.set("near", 1)
        self.wait("the stream, in its own database", lambda: self.target.exists("near"))


if __name__ == "__main__":
    TORC_SERVER, TORC = (os.path.abspath(path) for path in sys.argv[1:3])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
