#!/usr/bin/python3
"""The Sentinel port of real processes: its replies beside those of a redis-sentinel, failover, and lost quorum.

    sentinel_test.py TORC_SERVER [-k TEST]
"""
import contextlib
import http.client
import os
import pathlib
import socket
import ssl
import subprocess
import sys
import unittest

from harness.certificates import Authority
from harness.client import Client, ErrorReply, Gone, as_map
from harness.cluster import PATIENT
from harness.node import Node, Workplace
from harness.ports import free_port
from harness.sentinel import SentinelCluster, ask, start_redis_sentinel
from harness.wait import wait_for

SERVER = None


def shape(reply):
    """Types, lengths of short arrays, names of fields and codes of errors, without the values."""
    if isinstance(reply, ErrorReply):
        return reply.code
    if isinstance(reply, dict):
        return [(name, shape(value)) for name, value in reply.items()]
    if isinstance(reply, list) and reply[:1] in ([b"name"], [b"server"]):
        return ["flat", shape(as_map(reply))]
    return [shape(item) for item in reply] if isinstance(reply, list) else type(reply)


def field_names(info):
    return [line.split(b":")[0] for line in info.split(b"\r\n")]


class SentinelCase(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(contextlib.ExitStack())
        self.root = self.stack.enter_context(Workplace("sentinel"))

    def start(self, binary, name, *options):
        node = Node(binary, self.root, name, options)
        self.stack.callback(node.start().kill)
        return node

    def new_cluster(self, *options):
        cluster = SentinelCluster(SERVER, self.root, [*PATIENT, *options])
        self.stack.callback(cluster.stop)
        return cluster


class OnACluster(SentinelCase):
    def test_replies_have_the_shapes_of_redis_sentinel(self):
        primary = self.start("redis-server", "primary", "--repl-diskless-sync-delay", "0").wait_ready()
        self.start("redis-server", "replica", "--replicaof", primary.host, str(primary.port)).wait_ready()
        wait_for("Redis has a replica", lambda: "state=online" in primary.info("replication").get("slave0", ""))
        real, _ = (start_redis_sentinel(self.root, name, primary, self.stack) for name in ("one", "two"))
        torc = self.new_cluster().form(2).nodes[0].sentinel
        wait_for("the Sentinels have met", lambda: ask(real, "SENTINEL", "SENTINELS", "mymaster"))
        commands = [f"SENTINEL {words} {name}" for name in ("mymaster", "other", "") for words in
                    ("GET-MASTER-ADDR-BY-NAME", "MASTER", "REPLICAS", "SLAVES", "SENTINELS", "CKQUORUM")]
        commands += ["SENTINEL MASTERS", "SENTINEL MYID", "SENTINEL FAILOVER other", "SENTINEL RESET other",
                     "SENTINEL NONSENSE", "SENTINEL", "ROLE", "PING", "PING a", "HELLO", "HELLO 4", "CLIENT GETNAME",
                     "CLIENT SETNAME a", "CLIENT GETNAME", "CLIENT ID", "AUTH a", "AUTH default a", "AUTH other a",
                     "GET a", "SELECT 0", "UNSUBSCRIBE", "SUBSCRIBE +switch-master", "PSUBSCRIBE *down", "PING",
                     "ROLE", "PUNSUBSCRIBE", "UNSUBSCRIBE +switch-master", "PING"]
        for protocol in (2, 3):
            with Client(real) as theirs, Client(torc) as ours:
                for command in [f"HELLO {protocol}", *commands]:
                    expected, got = (client.pipeline([command.split()])[0] for client in (theirs, ours))
                    self.assertEqual(shape(got), shape(expected), f"RESP{protocol}: {command}")
        self.assertEqual(*(field_names(ask(address, "INFO", "sentinel")) for address in (torc, real)))

    def test_nodes_bound_to_one_address_each_agree_and_fail_over(self):
        cluster = self.new_cluster()
        for host in ("127.0.0.2", "127.0.0.3", "127.0.0.4"):
            cluster.add(host=host)
        cluster.wait_settled()
        first = cluster.agreed_primary()
        for node in cluster.nodes:
            others = [other for other in cluster.nodes if other is not node]
            self.assertCountEqual(self.listed(cluster, node, "SENTINELS"), [other.sentinel for other in others])
            self.assertCountEqual(self.listed(cluster, node, "REPLICAS"),
                                  [other.address for other in cluster.nodes if other is not first])
        self.check_roles(cluster, first)
        asked = next(node for node in cluster.nodes if node is not first)
        with Client(asked.sentinel, timeout=60) as listener:
            listener.call("SUBSCRIBE", "+switch-master")
            self.assertEqual(cluster.ask(asked, "SENTINEL", "FAILOVER", "mymaster"), b"OK")
            second = cluster.agreed_primary(other_than=first)
            self.assertEqual(listener.read()[2].decode(),
                             f"mymaster {first.host} {first.port} {second.host} {second.port}")
        cluster.wait_settled()
        self.check_roles(cluster, second)
        first.kill()
        first.start().wait_ready()
        cluster.wait_settled()
        self.assertIs(cluster.agreed_primary(), second)

    @staticmethod
    def listed(cluster, node, what):
        entries = map(as_map, cluster.ask(node, "SENTINEL", what, "mymaster"))
        return [(entry["ip"].decode(), int(entry["port"])) for entry in entries]

    def check_roles(self, cluster, primary):
        """The primary coordinates all slots. The others call themselves its replicas, and still take writes."""
        for node in cluster.nodes:
            role = "master" if node is primary else "slave"
            wait_for(f"{node.name} is a {role}", lambda: node.call("ROLE")[0] == role.encode())
            info = node.info("replication")
            self.assertEqual((info["role"], info.get("master_host", primary.host)), (role, primary.host))
            self.assertEqual({slots[2][1] for slots in node.call("CLUSTER", "SLOTS")}, {primary.port})
            self.assertEqual(node.call("MSET", "a", node.name, "b", node.name), b"OK")

    def test_a_node_without_a_quorum_says_so(self):
        cluster, http_port = self.new_cluster(), free_port()
        survivor, other = cluster.add("--http-port", str(http_port)), cluster.add("--cluster-announce-hostname", "two")
        cluster.wait_settled()

        def state():
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", http_port, timeout=20)) as web:
                web.request("GET", "/ready")
                ready = web.getresponse().read().decode().split(":")[0].strip()
            flags = as_map(cluster.ask(survivor, "SENTINEL", "MASTERS")[0])["flags"]
            return ready, survivor.call("CLUSTER", "INFO").split()[0], b"s_down" not in flags

        wait_for("it is ready", lambda: state() == ("ready", b"cluster_state:ok", True))
        with survivor.client(timeout=60) as application, survivor.client() as operator:
            application.call("SET", "a", "1")
            other.kill()
            wait_for("it says so", lambda: state() == ("no quorum", b"cluster_state:fail", False))
            with self.assertRaisesRegex(Gone, "closed"):
                application.read()
            self.assertEqual(operator.call("ROLE")[0], b"slave")
        self.assertIs(cluster.named_by(survivor), other)
        survivor.call("CONFIG", "SET", "cluster-preferred-endpoint-type", "hostname")
        self.assertEqual(cluster.ask(survivor, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")[0], b"two")
        self.assertEqual(survivor.call("ROLE")[1], b"two")
        self.assertEqual(cluster.ask(survivor, "SENTINEL", "FAILOVER", "mymaster").code, "NOQUORUM")
        survivor.call("CONFIG", "SET", "read-consistency", "one", "write-consistency", "one")
        self.assertEqual(state()[1:], (b"cluster_state:ok", True))
        survivor.call("CONFIG", "SET", "read-consistency", "quorum")
        other.start().wait_ready()
        wait_for("it is ready again", lambda: state() == ("ready", b"cluster_state:ok", True))


class OnOneServer(SentinelCase):
    def test_it_names_itself_and_has_a_password_of_its_own(self):
        address = ("127.0.0.1", free_port())
        node = self.start(SERVER, "one", "--sentinel-port", str(address[1]), "--sentinel-master-name", "jobs",
                          "--sentinel-password", "first").wait_ready()
        question = ("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "jobs")
        self.assertEqual(ask(address, *question).code, "NOAUTH")
        self.assertEqual(ask(address, *question, password="first"), [b"127.0.0.1", b"%d" % node.port])
        for kind, host, port in (("replica", b"127.0.0.8", b"8"), ("cluster", b"127.0.0.9", b"9")):
            node.call("CONFIG", "SET", f"{kind}-announce-ip", host, f"{kind}-announce-port", port)
            self.assertEqual(ask(address, *question, password="first"), [host, port])
        node.call("CONFIG", "SET", "sentinel-password", "second")
        self.assertEqual(ask(address, "AUTH", "first").code, "WRONGPASS")
        self.assertEqual(ask(address, "SENTINEL", "FAILOVER", "jobs", password="second").code, "NOGOODSLAVE")
        with Client(address) as idle:
            idle.call("AUTH", "second")
            node.terminate()
        self.assertEqual(node.process.returncode, 0)

    def test_its_connections_count_towards_maxclients(self):
        address = ("127.0.0.1", free_port())
        node = self.start(SERVER, "one", "--sentinel-port", str(address[1])).wait_ready()
        with node.client() as operator, Client(address) as first:
            first.call("PING")
            operator.call("CONFIG", "SET", "maxclients", "2")
            for port in (address, node.address):
                with Client(port) as refused:
                    self.assertIn("max number of clients", str(refused.read()))

    def test_it_speaks_tls_where_clients_must(self):
        authority = Authority(pathlib.Path(self.root))
        certificate, key = authority.sign("server")
        tls_port, sentinel_port = free_port(), free_port()
        node = Node(SERVER, self.root, "tls", unix_socket=True, options=[
            "--port", "0", "--tls-port", str(tls_port), "--sentinel-port", str(sentinel_port), "--tls-cert-file",
            certificate, "--tls-key-file", key, "--tls-ca-cert-file", authority.certificate])
        self.stack.callback(node.start().kill)
        node.wait_ready()
        context = ssl.create_default_context(cafile=authority.certificate)
        context.load_cert_chain(*authority.sign("client"))
        with context.wrap_socket(socket.create_connection(("127.0.0.1", sentinel_port), 20),
                                 server_hostname="localhost") as connection:
            connection.sendall(b"SENTINEL GET-MASTER-ADDR-BY-NAME mymaster\r\n")
            self.assertEqual(connection.recv(100).split()[2::2], [b"127.0.0.1", b"%d" % tls_port])
        self.assertRaises(Gone, ask, ("127.0.0.1", sentinel_port), "PING")

    def test_bad_settings_stop_the_start(self):
        port = str(free_port())
        for options, complaint in ((["--sentinel-port", port], "sentinel-port"),
                                   (["--sentinel-port", str(free_port()), "--sentinel-master-name", "a b"],
                                    "sentinel-master-name")):
            done = subprocess.run([SERVER, "--bind", "127.0.0.1", "--port", port, "--dir", self.root, *options],
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60)
            self.assertEqual(done.returncode, 1)
            self.assertIn(complaint, done.stdout)


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main()
