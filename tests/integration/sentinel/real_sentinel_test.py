#!/usr/bin/python3
"""A redis-sentinel that was left running tries to demote and to promote the nodes of a cluster, and changes nothing.

    real_sentinel_test.py TORC_SERVER [-k TEST]
"""
import contextlib
import os
import pathlib
import sys
import unittest

from harness.client import as_map
from harness.cluster import PATIENT, Cluster
from harness.node import Node, Workplace
from harness.sentinel import SentinelCluster, ask, start_redis_sentinel
from harness.wait import wait_for

SERVER = None


class LeftOverSentinel(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(contextlib.ExitStack())
        self.root = self.stack.enter_context(Workplace("real-sentinel"))

    def form(self, kind):
        self.cluster = kind(SERVER, self.root, PATIENT)
        self.stack.callback(self.cluster.stop)
        self.nodes = self.cluster.form(3).nodes
        self.bystanders = [self.stack.enter_context(node.client(timeout=30)) for node in self.nodes]
        self.count = 0

    def watch(self, primary, replicas=()):
        self.sentinel = start_redis_sentinel(self.root, "sentinel", primary, self.stack, replicas=replicas)
        self.assertEqual(ask(self.sentinel, "SENTINEL", "DEBUG", "INFO-PERIOD", 200, "PUBLISH-PERIOD", 200), b"OK")
        self.assertEqual(ask(self.sentinel, "SENTINEL", "SET", "mymaster", "failover-timeout", 2000), b"OK")

    def write(self):
        """Uses the connections that were open before the Sentinel came, since it sends CLIENT KILL too."""
        for client in self.bystanders:
            self.count += 1
            self.assertEqual(client.call("INCR", "count"), self.count)

    def logged(self, event):
        return pathlib.Path(self.root, "sentinel.log").read_text().count(event)

    def await_events(self, goals, meanwhile):
        """`goals` says how often Sentinel must have logged each event."""
        def have_happened():
            meanwhile()
            return all(self.logged(event) >= times for event, times in goals.items())

        wait_for(f"Sentinel logs {goals}", have_happened)

    def check_unchanged(self):
        self.write()
        for node in self.nodes:
            self.assertEqual(node.call("CONFIG", "GET", "replicaof"), [b"replicaof", b""])

    def test_it_cannot_make_nodes_replicas_of_its_redis(self):
        self.form(Cluster)
        self.check_demotion(lambda node: "+convert-to-slave")

    def test_it_cannot_redirect_nodes_that_call_themselves_replicas(self):
        self.form(SentinelCluster)
        primary = self.cluster.agreed_primary()
        self.check_demotion(lambda node: "+convert-to-slave" if node is primary else "+fix-slave-config")

    def check_demotion(self, event_of):
        redis = Node("redis-server", self.root, "redis")
        self.stack.callback(redis.start().kill)
        redis.wait_ready().call("SET", "count", -1000)
        self.watch(redis, replicas=self.nodes)
        # An empty cluster would accept a plain REPLICAOF. A second attempt shows that the first one has failed.
        events = [f"{event_of(node)} slave {node.host}:{node.port} " for node in self.nodes]
        for meanwhile in (lambda: None, self.write):
            self.await_events({event: self.logged(event) + 2 for event in events}, meanwhile)
        self.check_unchanged()
        self.assertEqual(redis.info("stats")["sync_full"], "0")

    def test_its_failover_of_a_cluster_changes_nothing(self):
        self.form(SentinelCluster)
        primary = self.cluster.agreed_primary()
        self.watch(primary, replicas=[node for node in self.nodes if node is not primary])

        def sees_replicas():
            replicas = map(as_map, ask(self.sentinel, "SENTINEL", "REPLICAS", "mymaster"))
            return [replica["master-link-status"] for replica in replicas] == [b"ok", b"ok"]

        wait_for("Sentinel sees two replicas", sees_replicas)
        self.assertEqual(ask(self.sentinel, "SENTINEL", "FAILOVER", "mymaster"), b"OK")
        self.await_events({"+failover-state-wait-promotion": 1, "-failover-abort-slave-timeout": 1}, self.write)
        self.assertIs(self.cluster.agreed_primary(), primary)
        self.check_unchanged()


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main()
