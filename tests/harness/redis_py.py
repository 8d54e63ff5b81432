"""Base classes for tests that move data between Torc and Redis, and compare both through redis-py."""
import pathlib
import subprocess

import redis

from harness.cases import ServersCase
from harness.wait import wait_for


class RedisPyCase(ServersCase):
    def serve(self, program, name, *options, password=None, **where):
        """Starts a server, and returns a redis-py client with the attributes `node` and `port`."""
        node = self.new_node(program, name, *options, login=[password] if password else [], **where)
        node.start().wait_ready("DBSIZE")
        client = redis.Redis(port=node.port, password=password)
        client.node, client.port = node, node.port
        return client


class Session:
    """A connection to a Node. Calling it runs a command, and returns the reply as it came."""

    def __init__(self, node, logfile):
        self.directory, self.port, self.process = pathlib.Path(node.directory), node.port, node.process
        self.logfile = logfile
        self.client = redis.Redis(port=self.port, socket_timeout=60)
        self.client.response_callbacks.clear()

    def __call__(self, *words):
        return self.client.execute_command(*(words[0].split() if len(words) == 1 else words))

    def info(self, field):
        lines = self("INFO", "everything").decode().splitlines()
        return next((line.partition(":")[2] for line in lines if line.startswith(field + ":")), None)

    def log(self):
        return self.logfile.read_text(encoding="utf-8", errors="replace")

    def content(self):
        """All keys of the selected database with their types, values and expiries."""
        return {key: (self("TYPE", key), self.value(key), self("PEXPIRETIME", key)) for key in self("KEYS", "*")}

    def value(self, key):
        kind = self("TYPE", key)
        if kind == b"hash":
            pairs = self("HGETALL", key)
            return dict(zip(pairs[::2], pairs[1::2]))
        if kind == b"zset":
            pairs = self("ZRANGE", key, 0, -1, "WITHSCORES")
            return list(zip(pairs[::2], map(float, pairs[1::2])))
        if kind == b"stream":
            groups = [dict(zip(group[::2], group[1::2])) for group in self("XINFO", "GROUPS", key)]
            return self("XRANGE", key, "-", "+"), [
                (group[b"name"], group[b"last-delivered-id"],
                 [(entry[0], entry[1], entry[3]) for entry in self("XPENDING", key, group[b"name"], "-", "+", 1000)])
                for group in groups]
        if kind == b"string" and self("GETRANGE", key, 0, 3) == b"HYLL":
            return self("PFCOUNT", key)  # its bytes differ in the cached count
        reads = {b"string": lambda: self("GET", key), b"list": lambda: self("LRANGE", key, 0, -1),
                 b"set": lambda: set(self("SMEMBERS", key))}
        return reads.get(kind, lambda: None)()


class RedisFilesCase(ServersCase):
    maxDiff = 2000

    def start(self, program, name, *options):
        """Returns once it serves clients, or has ended."""
        logfile = self.root / f"{name}.logfile.log"
        node = self.new_node(program, name, "--logfile", logfile, *options)
        node.start().comes_up("DBSIZE")
        server = Session(node, logfile)
        self.addCleanup(server.client.connection_pool.disconnect)
        return server

    def start_on(self, program, name, rdb_bytes, *options):
        (self.root / name).mkdir()
        (self.root / name / "dump.rdb").write_bytes(rdb_bytes)
        return self.start(program, name, *options)

    def link(self, replica, primary):
        replica("REPLICAOF", "127.0.0.1", primary.port)
        wait_for("the link is up", lambda: replica.info("master_link_status") == "up")

    def files_of_cli(self, cli, server):
        """Each way in which redis-cli saves all keys, with and without a diskless transfer."""
        for diskless in ("yes", "no"):
            server("CONFIG", "SET", "repl-diskless-sync", diskless, "repl-diskless-sync-delay", 0)
            command = [cli, "-p", str(server.port), "--rdb"]
            yield f"stdout-{diskless}", subprocess.run([*command, "-"], capture_output=True, check=True).stdout
            path = self.root / "saved.rdb"
            for name, before in (("new", b""), ("overwritten", b"an older and longer file\r\n" * 100_000)):
                path.write_bytes(before)
                subprocess.run([*command, str(path)], capture_output=True, check=True)
                yield f"{name}-{diskless}", path.read_bytes()
