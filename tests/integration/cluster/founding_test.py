#!/usr/bin/python3
"""TORC.RING CREATE on real nodes that wait for their seeds.

usage: founding_test.py SERVER [unittest arguments]
"""
import sys
import unittest

from harness.node import Node, Workplace
from harness.wait import wait_for

SERVER = sys.argv.pop(1)


class Founding(unittest.TestCase):
    def start_seeds(self, count):
        root = self.enterContext(Workplace("founding"))
        nodes = [Node(SERVER, root, f"node{i}", ["--cluster-enabled", "yes", "--io-threads", "1"])
                 for i in range(count)]
        for node in nodes:
            node.start("--cluster-seeds", ",".join(seed.bus for seed in nodes))
            self.addCleanup(node.kill)
        for node in nodes:
            node.wait_ready()
            wait_for("the nodes meet", lambda node=node: len(node.members()) == count)
        return nodes

    def test_only_one_of_three_commands_founds_a_cluster(self):
        nodes = self.start_seeds(3)
        clients = [self.enterContext(node.client(timeout=30)) for node in nodes]
        for client in clients:
            client.send([("TORC.RING", "CREATE")])
        replies = [client.read() for client in clients]
        self.assertEqual(replies.count(b"OK"), 1, replies)
        wait_for("all join", lambda: all(len(node.ring()["members"]) == 3 for node in nodes))

    def test_a_transaction_gets_the_outcome_too(self):
        clients = [self.enterContext(node.client(timeout=30)) for node in self.start_seeds(2)]
        commands = [("MULTI",), ("TORC.RING", "CREATE"), ("CLUSTER", "SLOTS"), ("EXEC",)]
        for client in clients:
            client.send(commands)
        replies = [[client.read() for _ in commands][-1] for client in clients]
        self.assertEqual([len(slots) for outcome, slots in replies if outcome == b"OK"], [1], replies)

    def test_other_clients_are_served_while_a_transaction_waits_for_a_peer(self):
        node, peer = self.start_seeds(2)
        client = self.enterContext(node.client(timeout=30))
        client.call("MULTI")
        client.call("TORC.RING", "CREATE")
        peer.freeze()
        client.send([("EXEC",)])
        wait_for("EXEC has begun", lambda: b"cmd=exec" in node.call("CLIENT", "LIST"))
        peer.thaw()
        self.assertEqual(client.read(), [b"OK"])

    def test_a_node_may_be_its_only_seed(self):
        node, = self.start_seeds(1)
        self.assertEqual(node.call("TORC.RING", "CREATE"), b"OK")
        self.assertEqual(len(node.ring()["members"]), 1)


if __name__ == "__main__":
    unittest.main()
