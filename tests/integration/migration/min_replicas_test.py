#!/usr/bin/python3
"""min-replicas-to-write and min-replicas-max-lag on a single server beside a redis-server, and on a cluster.

    min_replicas_test.py TORC_SERVER
"""
import contextlib
import os
import subprocess
import sys
import unittest

from harness.client import ErrorReply
from harness.cluster import Cluster
from harness.node import Node, Workplace
from harness.wait import wait_for

SERVER = None
OPTIONS = ["--min-replicas-to-write", "1", "--min-replicas-max-lag", "2", "--repl-diskless-sync-delay", "0"]
COMMANDS = [
    ["SET", "a", "1"], ["GET", "a"], ["DEL", "b"], ["FLUSHDB"], ["PUBLISH", "c", "m"], ["PING"],
    ["MULTI"], ["SET", "a", "1"], ["EXEC"], ["MULTI"], ["GET", "a"], ["EXEC"],
    ["EVAL", "return redis.call('SET', KEYS[1], 1)", 1, "a"], ["EVAL", "return redis.call('GET', KEYS[1])", 1, "a"],
    ["EVAL", "#!lua\nreturn 1", 0], ["EVAL", "#!lua flags=no-writes\nreturn 1", 0],
]


def outcomes(node):
    with node.client() as client:
        return [reply.code if isinstance(reply, ErrorReply) else reply for reply in client.pipeline(COMMANDS)]


def takes_writes(node):
    with node.client() as client:
        return client.pipeline([["DEL", "a"]]) == [0]


def wait_for_good_replicas(node, count):
    wait_for(f"{count} good replicas", lambda: node.info("replication")["min_slaves_good_slaves"] == str(count))


class MinReplicas(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(contextlib.ExitStack())
        self.root = self.stack.enter_context(Workplace("min-replicas"))
        self.torc = self.start(SERVER, "torc", *OPTIONS)

    def start(self, binary, name, *options):
        node = Node(binary, self.root, name, options)
        self.stack.callback(node.start().kill)
        return node.wait_ready()

    def add_replica(self, primary):
        replica = self.start("redis-server", f"{primary.name}-replica", "--replicaof", primary.host, str(primary.port))
        wait_for_good_replicas(primary, 1)
        return replica

    def test_writes_need_a_replica_from_the_start_and_after_a_restart(self):
        subprocess.run(["redis-cli", "-p", str(self.torc.port), "--rdb", os.path.join(self.root, "copy.rdb")],
                       check=True, capture_output=True)
        refused = outcomes(self.start("redis-server", "redis", *OPTIONS))
        self.assertEqual(outcomes(self.torc), refused)
        replica = self.add_replica(self.torc)
        self.assertEqual(self.torc.call("SET", "b", "1"), b"OK")
        replica.kill()
        self.torc.kill()
        self.assertEqual(outcomes(self.torc.start().wait_ready()), refused)

    def test_the_first_start_loads_the_files_of_redis(self):
        redis = self.start("redis-server", "old", "--appendonly", "yes")
        redis.call("RPUSH", "a", "1")
        redis.terminate()
        torc = self.start(SERVER, "old", "--appendonly", "yes", *OPTIONS)
        self.assertEqual(torc.call("LRANGE", "a", 0, -1), [b"1"])

    def test_a_cluster_counts_the_other_nodes_that_hold_the_key(self):
        cluster = Cluster(SERVER, self.root, ["--min-replicas-to-write", "2"])
        self.stack.callback(cluster.stop)
        first, second, third = cluster.form(3).nodes
        refused = outcomes(self.start("redis-server", "redis", *OPTIONS))
        self.assertNotIn("NOREPLICAS", outcomes(first))
        first.call("DEL", "a")
        third.terminate()
        for node in (first, second):
            wait_for("it misses the node", lambda: not takes_writes(node))
            self.assertEqual(outcomes(node), refused)
        first.call("CONFIG", "SET", "min-replicas-to-write", "1")
        self.assertEqual(second.call("SET", "a", "1"), b"OK")

    def test_a_lagging_replica_stops_the_same_commands_as_in_redis(self):
        redis = self.start("redis-server", "redis", *OPTIONS)
        replicas = {primary: self.add_replica(primary) for primary in (self.torc, redis)}
        for change, good, first_reply in ((Node.freeze, 0, "NOREPLICAS"), (Node.thaw, 1, b"OK")):
            for replica in replicas.values():
                change(replica)
            for primary in replicas:
                wait_for_good_replicas(primary, good)
            got = outcomes(self.torc)
            self.assertEqual(got[0], first_reply)
            self.assertEqual(got, outcomes(redis))

    def test_a_lost_replica_stops_writes_until_the_setting_changes(self):
        replica = self.add_replica(self.torc)
        with self.torc.client() as client:
            client.pipeline([["MULTI"], ["SET", "queued", "1"]])
            replica.kill()
            wait_for_good_replicas(self.torc, 0)
            self.assertRaisesRegex(ErrorReply, "EXECABORT.*NOREPLICAS", client.call, "EXEC")
        self.assertIsNone(self.torc.call("GET", "queued"))
        for directive in ("min-replicas-to-write", "min-replicas-max-lag"):
            self.assertRaisesRegex(ErrorReply, "NOREPLICAS", self.torc.call, "SET", "a", "1")
            self.torc.call("CONFIG", "SET", directive, "0")
            self.assertEqual(self.torc.call("SET", "a", "1"), b"OK")
            self.torc.call("CONFIG", "SET", directive, "1")

    def test_a_former_primary_applies_what_its_new_primary_sends(self):
        replica = self.add_replica(self.torc)
        replica.call("REPLICAOF", "NO", "ONE")
        replica.call("CONFIG", "SET", "repl-diskless-sync-delay", "0")
        replica.call("SET", "a", "1")
        self.torc.call("REPLICAOF", replica.host, replica.port)
        wait_for("the link is up", lambda: self.torc.info("replication")["master_link_status"] == "up")
        replica.call("INCR", "a")
        wait_for("the write arrives", lambda: self.torc.call("GET", "a") == b"2")


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main()
