#!/usr/bin/python3
"""Keys of real nodes become linearizable and leaderless again while clients use them.

usage: level_switch_test.py SERVER [unittest arguments]
"""
import sys
import threading
import time
import unittest

from harness.client import ErrorReply, Gone
from harness.cluster import Cluster
from harness.node import Node, Workplace
from harness.wait import wait_for

SERVER = sys.argv.pop(1)
COUNTERS = ("a:1", "a:2", "b:1", "b:2")


class Counting:
    """One client per node, which increments all counters in a pipeline."""

    def __init__(self, nodes):
        self.replies = {key: [] for key in COUNTERS}
        self.rounds = [0] * len(nodes)
        self.errors = []
        self.is_running = True
        self.threads = [threading.Thread(target=self.run, args=each, daemon=True) for each in enumerate(nodes)]
        for thread in self.threads:
            thread.start()

    def run(self, index, node):
        try:
            with node.client(timeout=30) as client:
                while self.is_running:
                    for key, reply in zip(COUNTERS, client.pipeline([("INCR", key) for key in COUNTERS])):
                        (self.errors if isinstance(reply, ErrorReply) else self.replies[key]).append(reply)
                    self.rounds[index] += 1
        except Gone as error:
            self.errors.append(error)

    def wait_for_progress(self):
        before = list(self.rounds)
        wait_for("all clients go on",
                 lambda: self.errors or all(now >= then + 5 for now, then in zip(self.rounds, before)))

    def stop(self):
        self.is_running = False
        for thread in self.threads:
            thread.join()


class LevelSwitch(unittest.TestCase):
    def setUp(self):
        self.root = self.enterContext(Workplace("level-switch"))
        self.cluster = Cluster(SERVER, self.root)
        self.addCleanup(self.cluster.stop)

    def single_server_with_a_key(self, name):
        """Leaves its directory behind."""
        node = Node(SERVER, self.root, name, ["--appendonly", "yes"])
        self.addCleanup(lambda: node.alive and node.kill())
        node.start().wait_ready().call("SET", name, "mine")
        node.terminate()
        return node

    def test_clients_get_no_error_and_no_number_twice(self):
        nodes = self.cluster.form(3).nodes
        nodes[0].call("MSET", *(word for i in range(2000) for word in (f"a:old{i}", i)))
        load = Counting(nodes)
        changes = [("LINEARIZABLE", "ADD", "a:"), ("LINEARIZABLE", "ADD", ""), ("COORDINATORS", "ONE"),
                   ("LINEARIZABLE", "REMOVE", ""), ("COORDINATORS", "ALL"), ("LINEARIZABLE", "REMOVE", "a:")]
        groups = []
        for i, change in enumerate(changes):
            load.wait_for_progress()
            begun = time.monotonic()
            self.assertEqual(nodes[i % 3].call("TORC.RING", *change), b"OK")
            print(f"{change}: {time.monotonic() - begun:.2f} s", flush=True)
            groups.append(nodes[i % 3].ring()["groups"])
        load.wait_for_progress()
        load.stop()
        self.assertEqual(groups, [1024, 1024, 1, 1, 1024, 0])
        self.assertEqual(load.errors, [])
        for key, numbers in load.replies.items():
            self.assertEqual(sorted(numbers), list(range(1, len(numbers) + 1)), key)
        self.assertEqual(nodes[1].call("DBSIZE"), 2000 + len(COUNTERS))

    def test_a_single_server_founds_a_linearizable_cluster_but_cannot_join_one(self):
        self.single_server_with_a_key("node1")
        founder = self.cluster.add("--cluster-linearizable", "yes")
        self.cluster.form(2)
        self.assertEqual(founder.call("TORC.RING", "LINEARIZABLE", "LIST"), [b""])

        other = self.single_server_with_a_key("other")
        other.start("--cluster-enabled", "yes", "--cluster-seeds", founder.bus)
        wait_for("the join is refused", lambda: "holds keys of its own" in other.log_end())
        self.assertEqual(len(founder.ring()["members"]), 3)

        founder.kill()
        _, second, third = self.cluster.nodes
        self.assertEqual(second.call("GET", "node1"), b"mine")
        with self.assertRaisesRegex(ErrorReply, "all members have to be up"):
            second.call("TORC.RING", "LINEARIZABLE", "REMOVE", "")
        third.kill()
        wait_for("the last node reports it", lambda: b"cluster_state:fail" in second.call("CLUSTER", "INFO"))

    def test_keys_with_fewer_copies_stay_leaderless(self):
        node = self.cluster.add("--key-policy", "cache:", "replication-factor=1")
        with self.assertRaisesRegex(ErrorReply, "key-policy"):
            node.call("TORC.RING", "LINEARIZABLE", "ADD", "c")
        self.assertEqual(node.call("TORC.RING", "LINEARIZABLE", "ADD", "lock:"), b"OK")
        node.terminate()
        node.start("--key-policy", "lock:short:", "replication-factor=1")
        self.assertEqual(node.process.wait(30), 1)
        self.assertIn("can't have a replication-factor", node.log_end())


if __name__ == "__main__":
    unittest.main()
