"""What the tests of RDB files and replication share: servers in a temporary directory, and comparing them."""
import pathlib
import shutil
import subprocess
import tempfile
import time
import unittest

import redis

from ports import free_port


class Server:
    """Calling it runs a command, and returns the reply as it came."""

    def __init__(self, program, directory, options):
        directory.mkdir(exist_ok=True)
        self.directory, self.port = directory, free_port()
        self.process = subprocess.Popen(
            [program, "--dir", str(directory), "--port", str(self.port), "--bind", "127.0.0.1",
             "--logfile", str(directory / "log"), *map(str, options)], stdout=subprocess.DEVNULL)
        self.client = redis.Redis(port=self.port, socket_timeout=60)
        self.client.response_callbacks.clear()

    def __call__(self, *words):
        return self.client.execute_command(*(words[0].split() if len(words) == 1 else words))

    def info(self, field):
        lines = self("INFO", "everything").decode().splitlines()
        return next((line.partition(":")[2] for line in lines if line.startswith(field + ":")), None)

    def log(self):
        return (self.directory / "log").read_text(encoding="utf-8", errors="replace")

    def is_up_or_over(self):
        try:
            return self.process.poll() is not None or self("DBSIZE") is not None
        except redis.exceptions.RedisError:
            return False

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


class RedisFilesCase(unittest.TestCase):
    maxDiff = 2000

    def setUp(self):
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="torc-redis-files-"))
        self.addCleanup(shutil.rmtree, self.root)

    def until(self, holds, seconds=60):
        end = time.monotonic() + seconds
        while not holds():
            self.assertLess(time.monotonic(), end, "waited in vain")
            time.sleep(0.02)

    def start(self, program, name, *options):
        """Returns once it serves clients, or has ended."""
        server = Server(program, self.root / name, options)
        self.addCleanup(server.process.wait)
        self.addCleanup(server.process.kill)
        self.addCleanup(server.client.connection_pool.disconnect)
        self.until(server.is_up_or_over)
        return server

    def start_on(self, program, name, rdb_bytes, *options):
        (self.root / name).mkdir()
        (self.root / name / "dump.rdb").write_bytes(rdb_bytes)
        return self.start(program, name, *options)

    def link(self, replica, primary):
        replica("REPLICAOF", "127.0.0.1", primary.port)
        self.until(lambda: replica.info("master_link_status") == "up")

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
