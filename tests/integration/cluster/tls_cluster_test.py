#!/usr/bin/python3
"""A cluster whose nodes speak TLS with each other, and with clients.

usage: tls_cluster_test.py TORC_SERVER [TEST ...]
"""
import os
import pathlib
import sys
import time
import unittest

import redis

from harness.certificates import Authority
from harness.client import ErrorReply
from harness.cluster import PATIENT, Cluster
from harness.node import Node, Workplace
from harness.ports import free_port
from harness.wait import wait_for

TORC_SERVER = None
LOOK_SECONDS = 3  # at a node that has to stay outside


class TlsCluster(unittest.TestCase):
    def setUp(self):
        self.root = self.enterContext(Workplace("tls"))
        self.authority = Authority(pathlib.Path(self.root))

    def options(self, name, authority=None, **names):
        authority = authority or self.authority
        certificate, key = authority.sign(name, **names)
        return ["--tls-cluster", "yes", "--tls-cert-file", certificate, "--tls-key-file", key, "--tls-ca-cert-file",
                self.authority.certificate, *PATIENT]

    def form(self, count):
        cluster = Cluster(TORC_SERVER, self.root, self.options("node"))
        self.addCleanup(cluster.stop)
        return cluster.form(count)

    def test_nodes_work_together(self):
        cluster = self.form(3)
        large = os.urandom(5_000_000)
        for number, node in enumerate(cluster.nodes):
            with node.client(60) as client:
                client.pipeline([("SET", f"key:{number}:{i}", str(i)) for i in range(3000)])
                client.call("SET", f"large:{number}", large)
        for node in cluster.nodes:
            with node.client(60) as client:
                self.assertEqual(client.pipeline([("GET", f"key:{n}:{i}") for n in range(3) for i in range(3000)]),
                                 [str(i).encode() for _ in range(3) for i in range(3000)])
                for number in range(3):
                    self.assertEqual(client.call("GET", f"large:{number}"), large)
        victim = cluster.nodes[1]  # comes back with a renewed certificate, and the others know it
        victim.terminate()
        self.authority.sign("node")
        victim.start().wait_ready()
        cluster.wait_settled()

    def test_a_node_needs_the_expected_name(self):
        cluster = self.form(1)
        with cluster.nodes[0].client() as client:
            with self.assertRaisesRegex(ErrorReply, "would refuse each other"):
                client.call("CONFIG", "SET", "tls-expected-peer-name", "elsewhere")
            client.call("CONFIG", "SET", "tls-expected-peer-name", "localhost")
        seeds = ["--cluster-enabled", "yes", "--cluster-seeds", cluster.nodes[0].bus]
        stranger = Node(TORC_SERVER, self.root, "billing", [*seeds, *self.options("billing", hosts=[])]).start()
        self.addCleanup(stranger.kill)
        wait_for("the refusal", lambda: "certificate is not for 'localhost'" in cluster.nodes[0].log_end(50))
        self.assertEqual(len(cluster.nodes[0].members()), 1)
        self.addCleanup(Node(TORC_SERVER, self.root, "second", [*seeds, *self.options("second")]).start().kill)
        wait_for("the second node", lambda: len(cluster.nodes[0].members()) == 2)

    def test_strangers_stay_outside(self):
        cluster = self.form(1)
        seeds = ["--cluster-enabled", "yes", "--cluster-seeds", cluster.nodes[0].bus]
        others = pathlib.Path(self.root) / "others"
        others.mkdir()
        strangers = {"plain": [], "unknown": self.options("unknown", Authority(others))}
        for name, options in strangers.items():
            stranger = Node(TORC_SERVER, self.root, name, [*seeds, *options]).start()
            self.addCleanup(stranger.kill)
        wait_for("a stranger is turned away", lambda: "TLS handshake" in cluster.nodes[0].log_end(50))
        time.sleep(LOOK_SECONDS)
        self.assertEqual(len(cluster.nodes[0].members()), 1)

    def test_clients_find_their_way_by_tls_alone(self):
        ports, seeds, options = [], [], self.options("node")
        for number in range(3):
            port = free_port()
            node = Node(TORC_SERVER, self.root, f"node{number}", [
                "--cluster-enabled", "yes", "--tls-port", str(port), *options, "--tls-auth-clients", "no",
                *(["--cluster-seeds", ",".join(seeds)] if seeds else [])])
            node.port = 0
            node.start()
            self.addCleanup(node.kill)
            ports.append(port)
            seeds.append(f"127.0.0.1:{port + 10000}")
        wait_for("each node names all", lambda: self.sees_all(ports))
        client = redis.RedisCluster(host="127.0.0.1", port=ports[0], ssl=True, ssl_ca_certs=self.authority.certificate,
                                    ssl_check_hostname=False)
        for i in range(300):
            client.set(f"key:{i}", i)
        self.assertEqual([int(client.get(f"key:{i}")) for i in range(300)], list(range(300)))
        self.assertEqual({node.port for node in client.get_nodes()}, set(ports))

    def sees_all(self, ports):
        try:
            for port in ports:
                node = redis.Redis(port=port, ssl=True, ssl_ca_certs=self.authority.certificate)
                ring = node.execute_command("TORC.RING")
                if len(ring[ring.index(b"members") + 1]) != len(ports) or ring[ring.index(b"move") + 1] is not None:
                    return False
                if {slots[2][1] for slots in node.execute_command("CLUSTER", "SLOTS")} != set(ports):
                    return False
            return True
        except redis.exceptions.RedisError:
            return False


if __name__ == "__main__":
    TORC_SERVER = os.path.abspath(sys.argv[1])
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2)
