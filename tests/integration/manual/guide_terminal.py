"""Runs the manual's examples. Their addresses stand for servers on loopback:

    no address                       one Torc server; with --tls, one that has the certificates of the TLS example
    -p 7001 to 7003                  a cluster, as `scripts/run --nodes 3` starts it
    torc.example, redis.example      a Torc server and a redis-server, with the password PASSWORD
    sentinel.example -p 26379        a redis-sentinel that watches redis.example, with that password
    10.0.0.1 to 10.0.0.3             a cluster with that password; with -p 26379, its Sentinel ports

No shell is involved. An example is `export NAME=VALUE`, or redis-cli with an optional `| grep`.
"""
import functools
import os
import pathlib
import shlex
import subprocess

from harness.certificates import Authority
from harness.cluster import PATIENT
from harness.node import Node
from harness.ports import free_port
from harness.sentinel import SentinelCluster, start_redis_sentinel

ROOT = pathlib.Path(__file__).resolve().parents[3]
PASSWORD = "PASSWORD"
LOCAL_CLUSTER = ["7001", "7002", "7003"]
REMOTE_CLUSTER = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]


class Servers:
    """The servers of one page. Each starts when an example first names it, and stops when `stack` is closed."""

    def __init__(self, binary, root, stack):
        self.binary, self.root, self.stack = binary, root, stack

    def port(self, host, port, tls):
        """Maps an example's address to a port on loopback. An unknown address is an error, and is never contacted."""
        if host is None and port in LOCAL_CLUSTER:
            return self.cluster("local").nodes[LOCAL_CLUSTER.index(port)].port
        if (host, port) == ("sentinel.example", "26379"):
            return self.redis_sentinel_port
        if host in REMOTE_CLUSTER and port == "26379":
            return self.cluster("remote", PASSWORD).nodes[REMOTE_CLUSTER.index(host)].sentinel[1]
        if port in (None, "6379"):
            if host is None:
                return self.tls_port if tls else self.single(self.binary, "local").port
            if host in REMOTE_CLUSTER:
                return self.cluster("remote", PASSWORD).nodes[REMOTE_CLUSTER.index(host)].port
            if host == "torc.example":
                return self.single(self.binary, "torc", PASSWORD).port
            if host == "redis.example":
                return self.redis().port
        raise AssertionError(f"no server stands for host {host}, port {port}")

    def redis(self):
        return self.single("redis-server", "redis", PASSWORD, "--repl-diskless-sync-delay", "0")

    @functools.cached_property
    def redis_sentinel_port(self):
        return start_redis_sentinel(self.root, "sentinel", self.redis(), self.stack, PASSWORD)[1]

    @functools.cache
    def single(self, binary, name, password="", *options):
        login = [password] if password else []
        node = Node(binary, self.root, name, ["--requirepass", password, *options], login=login)
        return self.stack.enter_context(node)

    @functools.cache
    def cluster(self, name, password=""):
        cluster = SentinelCluster(self.binary, self.root, ["--requirepass", password, *PATIENT], password, name)
        self.stack.callback(cluster.stop)
        for _ in range(3):
            cluster.add(login=[password] if password else [])
        cluster.wait_settled()
        return cluster

    @functools.cached_property
    def tls_port(self):
        """The server runs beside its certificates, since the examples name them by relative paths."""
        authority = Authority(pathlib.Path(self.root))
        authority.sign("server")
        authority.sign("client")
        port = free_port()
        options = f"--tls-port {port} --tls-cert-file server.crt --tls-key-file server.key --tls-ca-cert-file ca.crt"
        node = Node(self.binary, self.root, "tls", [*options.split(), "--dir", "."], prefix=["env", "-C", self.root])
        self.stack.enter_context(node)
        return port


class Terminal:
    """Runs examples as a reader would type them, but against `servers`."""

    def __init__(self, servers):
        self.servers = servers
        self.environment = {"PATH": os.environ["PATH"]}

    def run(self, command):
        words = shlex.split(command)
        if words[0] == "export":
            self.environment.update(word.split("=", 1) for word in words[1:])
            return ""
        if "|" not in words:
            return self.execute(self.redirected(words, "--no-raw"))
        pipe = words.index("|")
        if words[pipe + 1] != "grep":
            raise AssertionError(f"only grep may follow a pipe: {command}")
        return self.execute(words[pipe + 1:], self.execute(self.redirected(words[:pipe], "--raw")))

    def redirected(self, words, output_format):
        """Replaces the addresses in a redis-cli command by those of the test's servers."""
        if words[0] != "redis-cli":
            raise AssertionError(f"not a redis-cli command: {words}")
        words, address = words[1:], {}
        while words[0] in ("-h", "-p"):
            address[words[0]], words = words[1], words[2:]
        if {"-h", "-p", "-s", "-u"} & set(words):
            raise AssertionError(f"give the address first, with -h and -p: {words}")
        port = self.servers.port(address.get("-h"), address.get("-p"), "--tls" in words)
        if words[0].upper() == "REPLICAOF" and words[1].upper() != "NO":
            words = [words[0], "127.0.0.1", str(self.servers.port(words[1], words[2], tls=False))]
        return ["redis-cli", output_format, "-h", "127.0.0.1", "-p", str(port), *words]

    def execute(self, words, text=""):
        return subprocess.run(words, input=text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              cwd=self.servers.root, env=self.environment, timeout=60, check=False).stdout
