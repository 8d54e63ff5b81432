#!/usr/bin/python3
"""With cluster-client-port, the usual port is one standalone Redis, and the second a node of Redis Cluster.

usage: two_ports_test.py TORC_SERVER TORC [TEST ...]
"""
import pathlib
import re
import subprocess
import sys
import unittest

import redis

from harness.certificates import Authority
from harness.client import Client, ErrorReply, as_map
from harness.cluster import PATIENT, Cluster
from harness.node import Workplace
from harness.ports import free_port
from harness.wait import wait_for

TORC_SERVER = TORC = None
KEYS = [b"key:%03d" % i for i in range(300)]


def ask(port, *command):
    with Client(("127.0.0.1", port), 60) as client:
        return client.ask(*command)


class TwoPorts(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(Workplace("ports")))

    def form(self, count, *options):
        self.cluster = Cluster(TORC_SERVER, str(self.root), [*PATIENT, *options])
        self.addCleanup(self.cluster.stop)
        self.ports = [free_port() for _ in range(count)]
        for port in self.ports:
            self.cluster.add("--cluster-client-port", str(port))
        self.cluster.wait_settled()

    def run_program(self, *words, status=0):
        done = subprocess.run(words, cwd=self.root, capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def keys_in_files(self, pattern):
        return sorted(key for path in self.root.glob(pattern) for key in re.findall(rb"key:\d{3}", path.read_bytes()))

    def check(self, count, *options):
        self.form(count, "--cluster-redirect", "yes", "--cluster-announce-hostname", "localhost", *options)
        self.cluster.nodes[0].call("MSET", *(word for key in KEYS for word in (key, 1)))
        for node in self.cluster.nodes:
            self.check_usual_port(node)
        # A busy machine may make a node suspect another for a moment, and their shares then overlap.
        wait_for("the shares add up", self.shares_add_up)
        wait_for("the backup has each key once", lambda: self.backed_up_keys() == KEYS)
        self.check_replica_ports(self.ports)
        self.check_replica_ports([node.port for node in self.cluster.nodes])
        wait_for("ROLE agrees with CLUSTER NODES", self.roles_agree)
        self.check_redirects()
        for port in (self.cluster.nodes[1].port, self.ports[1]):
            self.check_tool(port)

    def check_usual_port(self, node):
        info = node.info("default")
        self.assertEqual((info["redis_mode"], info["cluster_enabled"]), ("standalone", "0"))
        self.assertEqual(as_map(node.call("HELLO"))["mode"], b"standalone")
        self.assertEqual(node.call("CONFIG", "GET", "cluster-enabled")[1], b"no")
        self.assertIn(b"cluster_enabled:0", node.call("EVAL", "return redis.call('INFO', 'cluster')", 1, "k"))
        for command in ("CLUSTER NODES", "READONLY", "CLUSTERSCAN 0-{a}-0"):
            self.assertRaisesRegex(ErrorReply, "cluster support disabled", node.call, *command.split())
        self.assertRaisesRegex(ErrorReply, "cluster support disabled",
                               node.call, "EVAL", "return redis.call('CLUSTER', 'MYID')", 1, "k")
        member = ask(self.ports[0], "CLUSTER", "MYID")
        self.assertEqual(node.call("TORC.ON", member, "CLUSTER", "MYID"), member)
        self.assertEqual(node.call("SET", KEYS[0], 1), b"OK")
        wait_for("INFO counts all keys", lambda: node.info("default").get("db0", "").startswith("keys=300,"))
        wait_for("one call scans all keys", lambda: sorted(node.call("SCAN", 0, "COUNT", 1000)[1]) == KEYS)

    def shares_add_up(self):
        with redis.RedisCluster(host="127.0.0.1", port=self.ports[0]) as client:
            self.assertLessEqual({node.port for node in client.get_nodes()}, set(self.ports))
            infos = b"".join(ask(port, "INFO", "keyspace") for port in self.ports)
            return (sorted(client.scan_iter(count=100)) == KEYS
                    and sum(ask(port, "DBSIZE") for port in self.ports) == len(KEYS)
                    and sum(map(int, re.findall(rb"keys=(\d+)", infos))) == len(KEYS))

    def backed_up_keys(self):
        self.run_program("redis-cli", "--cluster", "backup", f"127.0.0.1:{self.ports[0]}", ".")
        return self.keys_in_files("redis-node-*.rdb")

    def check_replica_ports(self, ports):
        def are_named(named):
            return named and {int(port) for port in named} <= set(ports)

        def ports_in(role):
            return [role[2]] if role[0] == b"slave" else [replica[1] for replica in role[2]]
        wait_for("ROLE's ports", lambda: are_named(ports_in(ask(ports[0], "ROLE"))))
        wait_for("INFO's ports", lambda: are_named(
            re.findall(rb"(?:,port=|master_port:)(\d+)", ask(ports[0], "INFO", "replication"))))

    def roles_agree(self):
        return all(b"myself," + ask(port, "ROLE")[0] in ask(port, "CLUSTER", "NODES") for port in self.ports)

    def check_redirects(self):
        for kind, host in (("ip", "127.0.0.1"), ("hostname", "localhost"), ("unknown-endpoint", "")):
            for port in self.ports:
                ask(port, "CONFIG", "SET", "cluster-preferred-endpoint-type", kind)
            expected = {f"MOVED 15495 {host}:{port}" for port in self.ports}
            wait_for(f"a redirect by {kind}", lambda: expected & {str(ask(port, "DEL", "a")) for port in self.ports})

    def check_tool(self, port):
        address = f"127.0.0.1:{port}"
        self.run_program(TORC, "export", f"{port}.rdb", "--from", address)
        self.assertEqual(self.keys_in_files(f"{port}.rdb"), KEYS)
        self.run_program(TORC, "import", f"{port}.rdb", "--to", address)
        self.assertIn("has 300 keys",
                      self.run_program(TORC, "import", "--from", f"127.0.0.1:{free_port()}", "--to", address, status=2))

    def test_sharded(self):
        self.check(3, "--replication-factor", "2")

    def test_five_linearizable_nodes(self):
        self.check(5, "--cluster-linearizable", "yes")

    def test_one_coordinator_and_a_spare(self):
        self.check(4, "--cluster-coordinators", "one")

    def test_info_does_not_wait_for_a_busy_node(self):
        self.form(2, "--replication-factor", "1", "--io-threads", "1", "--busy-reply-threshold", "500")
        busy, idle = self.cluster.nodes
        with Client(("127.0.0.1", busy.port), 60) as script, Client(("127.0.0.1", idle.port), 30) as probe:
            script.send([("EVAL", "while true do end", 0)])
            wait_for("the script runs", lambda: str(ask(self.ports[0], "DBSIZE")).startswith("BUSY"))
            self.assertIn(b"# Keyspace", probe.call("INFO"))
            self.assertEqual(busy.call("SCRIPT", "KILL"), b"OK")

    def test_a_forwarded_script_sees_the_cluster_port(self):
        self.form(2)
        for port in self.ports:
            self.assertIn(b"cluster_enabled:1", ask(port, "EVAL", "return redis.call('INFO', 'cluster')", 1, "k"))

    def test_an_announced_port(self):
        self.form(2, "--cluster-announce-client-port", "7")
        self.assertEqual(re.findall(rb":(\d+)@", ask(self.ports[0], "CLUSTER", "NODES")), [b"7", b"7"])

    def test_tls(self):
        authority = Authority(self.root)
        certificate, key = authority.sign("node")
        self.form(1, "--tls-port", str(free_port()), "--tls-cluster", "yes", "--tls-cert-file", certificate,
                  "--tls-key-file", key, "--tls-ca-cert-file", authority.certificate, "--tls-auth-clients", "no")
        with redis.Redis("127.0.0.1", self.ports[0], ssl=True, ssl_ca_certs=authority.certificate) as client:
            self.assertEqual(client.info("server")["redis_mode"], "cluster")

    def test_scope_node_keeps_cluster_clients_on_the_usual_port(self):
        self.form(1, "--cluster-keyspace-scope", "node")
        self.assertEqual(self.cluster.nodes[0].call("CLUSTER", "SLOTS")[0][2][1], self.ports[0])


if __name__ == "__main__":
    TORC_SERVER, TORC = (str(pathlib.Path(path).resolve()) for path in sys.argv[1:3])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
