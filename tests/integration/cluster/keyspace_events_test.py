#!/usr/bin/python3
"""Keyspace events on five nodes with default settings: each client gets each event once.

usage: keyspace_events_test.py SERVER [TEST ...]
"""
import sys
import unittest

from harness.cases import ServersCase
from harness.client import Client, checked
from harness.cluster import PATIENT, sharded_cluster
from harness.node import Node, figure
from harness.wait import wait_for

SERVER = ""
EXPIRED = "__keyevent@0__:expired"
KEYS = sorted(b"session:%d" % number for number in range(200))


class FiveNodes(ServersCase):
    def subscribe(self, node: Node) -> Client:
        client: Client = self.enterContext(node.client(30))
        client.call("CONFIG", "SET", "notify-keyspace-events", "Ex")
        client.call("SUBSCRIBE", EXPIRED)
        return client

    def expire_keys(self, nodes: list[Node], listeners: list[Client]) -> list[list[bytes]]:
        """Returns the keys that each listener has heard of. A node's message follows its earlier events, and so
        marks their end."""
        before = sum(figure(node, "expired_keys") for node in nodes)
        with nodes[0].client(30) as writer:
            checked(writer.pipeline([("SET", key, "v", "PX", 50) for key in KEYS]))
        wait_for("all keys expire", lambda: sum(figure(node, "expired_keys") for node in nodes) >= before + len(KEYS))
        for node in nodes:
            node.call("PUBLISH", EXPIRED, "end")
        heard: list[list[bytes]] = [[] for _ in listeners]
        for listener, keys in zip(listeners, heard):
            while keys.count(b"end") < len(nodes):
                keys.append(listener.read()[2])
        return [sorted(key for key in keys if key != b"end") for keys in heard]

    def test_plain_clients_and_cluster_clients_hear_each_expiry_once(self) -> None:
        cluster = sharded_cluster(SERVER, self.root, *PATIENT)
        self.addCleanup(cluster.stop)
        nodes = cluster.nodes

        for node in nodes:
            plain_client = self.subscribe(node)
            self.assertEqual(self.expire_keys(nodes, [plain_client]), [KEYS], node.name)
            plain_client.call("UNSUBSCRIBE")

        connections = [self.subscribe(node) for node in nodes]
        self.assertEqual(sorted(key for keys in self.expire_keys(nodes, connections) for key in keys), KEYS)
        cluster.check_alive()


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main()
