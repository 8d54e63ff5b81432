#!/usr/bin/python3
"""Moving in loses nothing: imports spare the target's own data, and a cluster that replicates refuses writes.

usage: cutover_test.py TORC_SERVER TORC [TEST ...]
"""
import os
import signal
import subprocess
import sys
import unittest

from harness.cases import ServersCase
from harness.client import ErrorReply, Gone, encode
from harness.cluster import PATIENT, Cluster
from harness.ports import free_port
from harness.wait import wait_for

TORC_SERVER = TORC = None
OF_REDIS = ("--save", "", "--repl-diskless-sync-delay", 0)


def address(node):
    return f"127.0.0.1:{node.port}"


def library(name):
    return f"#!lua name={name}\nredis.register_function('{name}', function() return 1 end)"


def libraries(node):
    return sorted(one[1].decode() for one in node.call("FUNCTION", "LIST"))


def eventually(what, condition):
    return wait_for(what, condition, pause=0.01, ignoring=(ErrorReply, Gone))


def is_linked(node):
    return node.info("replication").get("master_link_status") == "up"


class CutoverCase(ServersCase):
    def redis(self, name="redis", *options):
        return self.new_node("redis-server", name, *OF_REDIS, *options).start().wait_ready()

    def torc(self, name="torc", *options):
        return self.new_node(TORC_SERVER, name, *options).start().wait_ready("DBSIZE")

    def begin_tool(self, *words, folder="."):
        (self.root / folder).mkdir(exist_ok=True)
        tool = self.enterContext(subprocess.Popen([TORC, *words], cwd=self.root / folder, text=True,
                                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        self.addCleanup(tool.kill)
        return tool

    def expect_end(self, tool, code, text=""):
        said = tool.communicate(timeout=30)[0]
        self.assertEqual(tool.returncode, code, said)
        self.assertIn(text, said)


class LiveImport(CutoverCase):
    def setUp(self):
        super().setUp()
        self.source, self.target = self.redis(), self.torc()
        self.source.call("MSET", "copied", "old", "renewed", "old")

    def begin(self, *options, source=None, folder="."):
        return self.begin_tool("import", "--from", address(source or self.source), "--to", address(self.target),
                               *options, folder=folder)

    def await_stream(self, mark):
        eventually("the link", lambda: "state=online" in self.source.info("replication").get("slave0", ""))
        self.source.call("SET", "mark", mark)
        eventually("the stream", lambda: self.target.call("GET", "mark") == mark.encode())

    def cut_over(self, stops):
        tool = self.begin()
        self.await_stream("first")
        if stops:
            tool.send_signal(signal.SIGINT)
            self.expect_end(tool, 0)
        self.target.call("MSET", "renewed", "new", "own", "new")
        return tool

    def expect_kept(self):
        self.assertEqual(self.target.call("MGET", "copied", "renewed", "own"), [b"old", b"new", b"new"])

    def restart_source(self):
        self.source.kill()
        self.source.start().wait_ready()

    def test_repeated_after_a_restart_of_the_source(self):
        self.cut_over(stops=True)
        self.restart_source()
        self.expect_end(self.begin(), 2, "--replace drops them")
        self.expect_kept()
        self.begin("--replace")
        self.await_stream("second")
        self.assertEqual(self.target.call("KEYS", "*"), [b"mark"])

    def test_the_source_restarts_meanwhile(self):
        tool = self.cut_over(stops=False)
        self.restart_source()
        self.expect_end(tool, 2, "--replace drops them")
        self.expect_kept()

    def test_the_source_is_flushed(self):
        tool = self.cut_over(stops=False)
        with self.source.client() as client:
            client.pipeline([("SELECT", 5), ("FLUSHDB",), ("SELECT", 0), ("INCR", "count"), ("FLUSHALL",),
                             ("SET", "later", 1)])
        for run in (tool, None):
            self.expect_end(run or self.begin(), 2, "ran FLUSHALL")
            self.expect_kept()
            self.assertEqual(self.target.call("GET", "count"), b"1")
        self.begin("--replace")
        eventually("the flush and the rest", lambda: self.target.call("KEYS", "*") == [b"later"])
        self.assertEqual(self.source.info("stats")["sync_full"], "1")

    def test_the_targets_functions_outlast_a_flush(self):
        self.target.call("FUNCTION", "LOAD", library("own"))
        self.source.call("FUNCTION", "LOAD", library("copied"))
        tool = self.cut_over(stops=False)
        self.source.call("FUNCTION", "FLUSH")
        self.source.call("FUNCTION", "LOAD", library("copied"))
        self.await_stream("second")
        self.assertEqual(libraries(self.target), ["copied", "own"])
        tool.send_signal(signal.SIGINT)
        self.expect_end(tool, 0, "keeps its own")

    def test_keys_that_arrive_before_the_snapshot(self):
        """They may be those of another import."""
        slow = self.redis("slow", "--repl-diskless-sync-delay", 1000)
        tool = self.begin(source=slow)
        eventually("the request", lambda: slow.info("replication")["connected_slaves"] == "1")
        self.expect_end(self.begin(), 2, "another import is running in this working directory")
        self.begin(folder="other")
        self.await_stream("first")
        slow.call("CONFIG", "SET", "repl-diskless-sync-delay", 0)
        self.expect_end(tool, 2, "has 3 keys: --replace drops them")
        self.assertEqual(self.target.call("DBSIZE"), 3)

    def test_an_emptied_target_is_filled_again(self):
        self.cut_over(stops=True)
        self.target.call("FLUSHALL")
        self.begin()
        self.await_stream("second")
        self.assertEqual(self.target.call("MGET", "copied", "renewed"), [b"old", b"old"])


class LoggedFlushes(CutoverCase):
    def load(self, target, log, code=0, text=""):
        commands = [[library(word[1:]) if word[0] == "@" else word for word in command.split()]
                    for command in log.split("|")]
        (self.root / "log.aof").write_bytes(encode(commands))
        self.expect_end(self.begin_tool("import", "log.aof", "--to", address(target)), code, text)

    def keys(self, target):
        with target.client() as client:
            return [sorted(client.pipeline([("SELECT", db), ("KEYS", "*")])[1]) for db in (0, 1)]

    def test_they_delete_only_what_the_log_has_written(self):
        target = self.torc()
        self.load(target, "SET own 1 | SELECT 1 | SET own 1 | FUNCTION LOAD @own")
        self.load(target, """SET a 1 | FUNCTION LOAD @gone | FUNCTION FLUSH | FUNCTION LOAD @kept | FLUSHALL | SET b 1
                             | SELECT 1 | SET c 1 | SET own 2 | FLUSHDB | SET d 1 | MOVE d 0 | SET e 1""")
        self.assertEqual(self.keys(target), [[b"b", b"d", b"own"], [b"e", b"own"]])
        self.assertEqual(libraries(target), ["kept", "own"])

    def test_one_that_cannot_be_skipped_needs_an_empty_target(self):
        target, log = self.torc(), "MSET a 1 b 1 | MOVE a 1 | FLUSHDB | SET c 1"
        for code, text in ((0, ""), (2, "Run BGREWRITEAOF")):
            self.load(target, log, code, text)
            self.assertEqual(self.keys(target), [[b"c"], [b"a"]])


class RedisCluster(CutoverCase):
    def shard(self, name, first, last):
        bus_port = free_port()
        node = self.redis(name, "--cluster-enabled", "yes", "--cluster-port", bus_port)
        node.call("CLUSTER", "ADDSLOTSRANGE", first, last)
        return node, bus_port

    def test_one_of_several_shards_is_refused(self):
        (source, _), (other, bus_port) = self.shard("first", 0, 8191), self.shard("second", 8192, 16383)
        source.call("CLUSTER", "MEET", *other.address, bus_port)
        eventually("the cluster", lambda: len(source.call("CLUSTER", "SLOTS")) == 2)
        source.call("ACL", "SETUSER", "replica", "on", ">secret", "+psync", "+replconf", "+ping")
        server, node = self.torc(), self.torc("node", "--cluster-enabled", "yes")
        cause = "one node of a Redis Cluster, and has the keys of only 8192 of its 16384 slots"
        for words in (("export", "out.rdb"), ("capacity",), ("import", "--to", address(server))):
            self.expect_end(self.begin_tool(*words, "--from", address(source)), 2, cause)
        self.assertFalse((self.root / "out.rdb").exists())
        server.call("SET", "own", 1)
        for replica in (server, node):
            replica.call("REPLICAOF", *source.address)
            eventually("the cause", lambda: cause in replica.info("replication").get("master_link_error", ""))
            self.assertIn(cause, replica.log_text())
        server.call("CONFIG", "SET", "masteruser", "replica", "masterauth", "secret")
        eventually("the refusal", lambda: "NOPERM" in server.info("replication").get("master_link_error", ""))
        self.assertEqual((server.call("KEYS", "*"), source.info("stats")["sync_full"]), ([b"own"], "0"))

    def test_the_only_shard_is_accepted(self):
        source, server = self.shard("only", 0, 16383)[0], self.torc()
        server.call("REPLICAOF", *source.address)
        eventually("the link", lambda: is_linked(server))
        self.expect_end(self.begin_tool("export", "out.rdb", "--from", address(source)), 0)


class ServerAsReplica(CutoverCase):
    def test_a_waiting_client_takes_no_replicated_element(self):
        source, server = self.redis(), self.torc()
        with server.client(30) as consumer:
            consumer.send([("BLPOP", "queue", 0)])
            eventually("the wait", lambda: server.info("clients")["blocked_clients"] == "1")
            server.call("REPLICAOF", *source.address)
            source.call("RPUSH", "queue", 1)
            self.assertRegex(str(consumer.read()), "^UNBLOCKED")
        eventually("the element", lambda: server.call("LLEN", "queue") == 1)


class ClusterAsReplica(CutoverCase):
    def setUp(self):
        super().setUp()
        self.source = self.redis()
        self.source.call("SET", "copied", 1)
        self.cluster = Cluster(TORC_SERVER, str(self.root), PATIENT)
        self.addCleanup(self.cluster.stop)
        self.nodes = self.cluster.form(3).nodes

    def follow(self):
        self.nodes[0].call("REPLICAOF", *self.source.address)
        eventually("the link", lambda: is_linked(self.nodes[0]))

    def expect_refusal(self, node):
        """The keys have different coordinators."""
        script = "return redis.call('SET', KEYS[1], 1)"
        with node.client(30) as client:
            for key in "abcdef":
                for command in (("SET", key, 1), ("EVAL", script, 1, key), ("DEL", "copied"), ("FLUSHALL",)):
                    self.assertIn("READONLY", str(client.ask(*command)), (node.name, command))
            self.assertEqual(client.call("EVAL", "return redis.call('GET', KEYS[1])", 1, "copied"), b"1")

    def start_with_writes(self, node, *options):
        """Tries to write from the first moment on."""
        def is_refused():
            with node.client(30) as client:
                reply = client.ask("SET", "early", 1)
            self.assertIsInstance(reply, ErrorReply)
            return reply.code == "READONLY"
        node.start(*options)
        wait_for("the refusal", is_refused, pause=0.001, ignoring=Gone)
        eventually("reads", lambda: node.call("GET", "copied"))

    def test_all_nodes_refuse_writes_until_the_promotion(self):
        _, second, absent = self.nodes
        absent.terminate()
        self.follow()
        self.start_with_writes(absent)
        for node in self.nodes:
            self.expect_refusal(node)
        second.call("REPLICAOF", "NO", "ONE")
        for node in reversed(self.nodes):
            self.assertEqual(node.call("SET", node.name, 1), b"OK")
            self.assertEqual(node.info("replication")["role"], "master")

    def test_clients_that_came_earlier(self):
        """They wait for elements, or for a node that is frozen when the replication begins."""
        keys, frozen = "abcdef", self.nodes[2]
        consumers = [self.enterContext(node.client(30)) for node in self.nodes[:2] * 3]
        for consumer, key in zip(consumers, keys):
            consumer.send([("BLPOP", key, 0)])
        writers = [self.enterContext(frozen.client(30)) for _ in keys]
        for writer in writers:
            writer.call("PING")
        frozen.freeze()
        self.follow()
        for consumer, key in zip(consumers, keys):
            self.source.call("RPUSH", key, 1)
            self.assertRegex(str(consumer.read()), "^(UNBLOCKED|READONLY)")
            eventually("the element", lambda: self.nodes[0].call("LLEN", key) == 1)
        for writer, key in zip(writers, keys):
            writer.send([("SET", "own" + key, 1)])
        frozen.thaw()
        for writer in writers:
            self.assertIsInstance(writer.read(), ErrorReply)

    def test_restarts(self):
        first, second, third = self.nodes
        directive = ("--replicaof", *self.source.address)
        self.follow()
        self.expect_refusal(self.cluster.add())
        self.cluster.wait_settled()
        for node in self.nodes:
            node.terminate()
        for node in self.nodes[2:]:
            node.start()
        self.start_with_writes(second)
        self.start_with_writes(first, *directive)
        self.source.call("SET", "later", 1)
        eventually("the stream", lambda: third.call("EXISTS", "later"))
        self.expect_refusal(third)

        # A promotion holds although the replicating node has missed it.
        first.kill()
        second.call("REPLICAOF", "NO", "ONE")
        eventually("writes", lambda: third.call("SET", "own", 1))
        first.start(*directive)
        eventually("writes on that node", lambda: first.call("SET", "own", 2))
        self.assertEqual(second.call("INCR", "own"), 3)

    def test_a_start_without_the_directive_ends_it(self):
        self.follow()
        self.nodes[0].kill()
        self.assertRaisesRegex(ErrorReply, "READONLY", self.nodes[1].call, "SET", "own", 1)
        self.nodes[0].start()
        for node in self.nodes:
            eventually("writes", lambda: node.call("SET", "own", 1))


if __name__ == "__main__":
    TORC_SERVER, TORC = (os.path.abspath(path) for path in sys.argv[1:3])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
