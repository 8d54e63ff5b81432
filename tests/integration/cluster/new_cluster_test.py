#!/usr/bin/python3
"""Three new nodes with default settings are one Redis for plain clients. Cluster clients and a fourth node still get
a ring on which all nodes coordinate.

usage: new_cluster_test.py SERVER TOOL [TEST ...]
"""
import concurrent.futures
import subprocess
import sys
import time
import unittest
import urllib.request

from harness.cases import ServersCase
from harness.client import as_map
from harness.cluster import PATIENT, Cluster
from harness.ports import free_port
from harness.wait import wait_for

SERVER = TOOL = None


class NewCluster(ServersCase):
    def form(self, *options):
        cluster = Cluster(SERVER, self.root, [*PATIENT, *options], provisional=True)
        self.addCleanup(cluster.stop)
        return cluster.form(3)

    def expect_mode(self, cluster, mode):
        wait_for(f"the mode is {mode}", lambda: {node.ring()["mode"].decode() for node in cluster.nodes} == {mode})

    def run_program(self, *words):
        done = subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=120, check=False)
        return done.stdout + done.stderr

    def check_atomic_mset(self, writer, reader):
        keys = [f"pair:{number}" for number in range(8)]

        def write():
            with writer.client(30) as client:
                for value in range(1000):
                    client.call("MSET", *(word for key in keys for word in (key, value)))

        with concurrent.futures.ThreadPoolExecutor() as pool, reader.client(30) as client:
            writing = pool.submit(write)
            while not writing.done():
                values = client.call("MGET", *keys)
                self.assertEqual(len(set(values)), 1, values)
            writing.result()

    def check_expiry_events(self, nodes):
        keys = {b"session:%d" % number for number in range(300)}
        subscribers = [self.enterContext(node.client(30)) for node in nodes]
        for subscriber in subscribers:
            subscriber.call("SUBSCRIBE", "__keyevent@0__:expired")
        with nodes[1].client(30) as client:
            client.pipeline([("SET", key, 1, "PX", 500) for key in keys])
        for subscriber in subscribers:
            self.assertEqual({subscriber.read()[2] for _ in keys}, keys)

    def test_plain_clients_and_tools_see_one_redis(self):
        cluster = self.form("--notify-keyspace-events", "Ex")
        first, second, third = cluster.nodes
        self.check_atomic_mset(second, third)
        self.check_expiry_events(cluster.nodes)
        http_port = free_port()
        third.terminate()
        third.start("--http-port", http_port).wait_ready()
        cluster.wait_settled()
        with urllib.request.urlopen(f"http://127.0.0.1:{http_port}/api/overview", timeout=30) as page:
            self.assertIn(b"provisional", page.read())
        self.assertIn("3 nodes", self.run_program(TOOL, "doctor", f"127.0.0.1:{first.port}"))
        self.run_program(TOOL, "export", self.root / "all.rdb", "--from", f"127.0.0.1:{first.port}")
        self.run_program("redis-cli", "-p", second.port, "--rdb", self.root / "cli.rdb")
        self.assertTrue((self.root / "all.rdb").exists() and (self.root / "cli.rdb").exists())
        self.assertEqual(first.ring()["coordinators"], b"one, provisionally")
        self.assertIn(b"cluster_size:3", first.call("CLUSTER", "INFO"))
        time.sleep(0.5)
        self.expect_mode(cluster, "provisional")

    def test_a_cluster_client_sees_three_primaries(self):
        port = free_port()
        cluster = Cluster(SERVER, self.root, PATIENT, provisional=True)
        self.addCleanup(cluster.stop)
        for own_port in (free_port(), port, free_port()):
            cluster.add("--cluster-client-port", own_port)
        cluster.wait_settled()
        self.assertIn("role:master", self.run_program("redis-cli", "-p", port, "INFO", "replication"))
        self.expect_mode(cluster, "provisional")
        self.assertEqual(self.run_program("redis-cli", "-p", port, "CLUSTER", "NODES").count("master"), 3)
        self.expect_mode(cluster, "undecided")

    def test_redis_benchmark_sees_three_primaries(self):
        cluster = self.form()
        output = self.run_program("redis-benchmark", "--cluster", "-p", cluster.nodes[1].port, "-t", "set", "-n", 3000,
                                  "-c", 6, "-r", 1000, "-q")
        self.assertIn("Cluster has 3 master nodes", output)
        self.assertIn("requests per second", output)
        self.assertNotIn("rror", output)
        self.assertIn("A client has read the slot map", cluster.nodes[1].log_text())

    def test_a_fourth_node_gets_a_share_of_the_keys(self):
        cluster = self.form()
        keys = [f"key:{number}" for number in range(1000)]
        cluster.nodes[1].call("MSET", *(word for key in keys for word in (key, key)))
        fourth = cluster.add()
        cluster.wait_settled()
        self.expect_mode(cluster, "sharded")
        for member in map(as_map, fourth.ring()["members"]):
            self.assertAlmostEqual(member["slots-held"] / 16384, 3 / 4, delta=0.04)
            self.assertGreater(member["slots-first"], 16384 / 8)
        self.assertEqual(fourth.call("MGET", *keys), [key.encode() for key in keys])

    def test_a_redis_replica_keeps_the_one_coordinator(self):
        cluster = self.form()
        cluster.nodes[0].call("SET", "before", 1)
        replica = self.new_node("redis-server", "replica", "--replicaof", "127.0.0.1", cluster.nodes[1].port)
        replica.start().wait_ready()
        self.expect_mode(cluster, "one")
        cluster.nodes[2].call("CLUSTER", "SLOTS")
        cluster.nodes[2].call("SET", "after", 1)
        wait_for("the replica has both keys", lambda: replica.call("EXISTS", "before", "after") == 2)

    def test_the_directives_of_a_later_node_count(self):
        for name, directive, mode in (("all", ("--cluster-coordinators", "all"), "undecided"),
                                      ("sentinel", ("--sentinel-port", free_port()), "one")):
            cluster = Cluster(SERVER, self.root, PATIENT, name, provisional=True)
            self.addCleanup(cluster.stop)
            cluster.form(2).add(*directive)
            self.expect_mode(cluster, mode)
            cluster.stop()


if __name__ == "__main__":
    SERVER, TOOL = sys.argv.pop(1), sys.argv.pop(1)
    unittest.main(verbosity=2)
