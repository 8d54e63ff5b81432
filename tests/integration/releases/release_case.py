"""The keys that the second and later releases wrote into tests/data, and the checks that they are whole."""
import json
import os
import pathlib
import shutil
import subprocess

from harness.cases import TextServerCase
from harness.ports import free_port
from harness.wait import wait_for

DATA = pathlib.Path(__file__).resolve().parents[3] / "tests/data"
FAR = 4_000_000_000  # seconds: the year 2096
SIZES = {"small": 5, "large": 600}  # elements
LIBRARY = "#!lua name=kept\nredis.register_function('answer', function() return 42 end)"


def arguments_of(kind):
    cluster = ("--cluster-enabled", "yes", "--cluster-port", str(free_port())) if kind != "alone" else ()
    cluster += ("--cluster-linearizable", "yes") if kind == "linearizable" else ()
    return ("--appendonly", "yes", "--segment-size", "1mb", "--enable-debug-command", "yes", *cluster)


def members(size):
    return [f"member-{number:04}-{'x' * 12}" for number in range(SIZES[size])]


def interleaved(firsts, seconds):
    return [word for pair in zip(firsts, seconds) for word in pair]


def fill(client, size):
    """One key of every type, each with one more element than it keeps."""
    written = [*members(size), "removed"]
    numbers = range(len(written))
    client("SET", f"string:{size}", "".join(written[:-1]), "EXAT", FAR)
    client("SETRANGE", f"string:{size}", 0, "M")
    client("RPUSH", f"list:{size}", *written)
    client("HSET", f"hash:{size}", *interleaved(written, numbers))
    client("HEXPIREAT", f"hash:{size}", FAR, "FIELDS", 1, written[1])
    client("SADD", f"set:{size}", *written)
    client("SADD", f"integers:{size}", *numbers[:-1])
    client("ZADD", f"zset:{size}", *interleaved(numbers, written))
    client("PFADD", f"hyperloglog:{size}", *range(SIZES[size] * 6))
    client("GEOADD", f"geo:{size}", 2.35, 48.85, "Paris", 13.4, 52.52, "Berlin")
    client("INCRBY", f"counter:{size}", SIZES[size])
    client("MULTI")
    for number, member in enumerate(written):
        client("XADD", f"stream:{size}", f"1-{number + 1}", "field", member)
    client("EXEC")
    client("XGROUP", "CREATE", f"stream:{size}", "group", 0)
    client("XREADGROUP", "GROUP", "group", "consumer", "COUNT", 3, "STREAMS", f"stream:{size}", ">")
    client("SET", f"deleted:{size}", "value")


def remove_the_extras(client, size):
    client("RPOP", f"list:{size}")
    client("HDEL", f"hash:{size}", "removed")
    client("SREM", f"set:{size}", "removed")
    client("ZREM", f"zset:{size}", "removed")
    client("XDEL", f"stream:{size}", f"1-{SIZES[size] + 1}")
    client("XACK", f"stream:{size}", "group", "1-1")
    client("DEL", f"deleted:{size}")


def fill_modules(client, size):
    client("JSON.SET", f"json:{size}", "$", json.dumps({"members": members(size), "count": 1}))
    client("BF.MADD", f"bloom:{size}", *members(size)[1:])


def change_modules(client, size):
    client("JSON.NUMINCRBY", f"json:{size}", "$.count", 1)
    client("BF.ADD", f"bloom:{size}", members(size)[0])


def fill_all(client):
    """Writes what a LaterReleaseCase expects, but for the changes of `change_all`."""
    for size in SIZES:
        fill(client, size)
        fill_modules(client, size)
    client("FUNCTION", "LOAD", LIBRARY)
    client("ACL", "SETUSER", "reader", "on", ">password", "~*", "+@read")
    client("SET", "in", "three")
    client("MOVE", "in", 3)


def change_all(client):
    for size in SIZES:
        remove_the_extras(client, size)
        change_modules(client, size)


class ReleaseCase(TextServerCase):
    tool = None  # the test file's main sets it
    kept = None  # the release's folder in DATA

    def run_tool(self, *arguments):
        done = subprocess.run([self.tool, *arguments], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def start_serving(self, kind):
        self.start(*arguments_of(kind))
        client = self.connect()
        if kind != "alone":
            wait_for("a cluster of one", lambda: "cluster_state:ok" in client("CLUSTER", "INFO"))
        return client

    def expect_keys(self, client, size):
        kept = members(size)
        numbers = [str(number) for number in range(len(kept))]
        self.assertEqual(client("GET", f"string:{size}"), "M" + "".join(kept)[1:])
        self.assertEqual(client("EXPIRETIME", f"string:{size}"), FAR)
        self.assertEqual(client("LRANGE", f"list:{size}", 0, -1), kept)
        fields = client("HGETALL", f"hash:{size}")
        self.assertEqual(dict(zip(fields[::2], fields[1::2])), dict(zip(kept, numbers)))
        self.assertEqual(client("HEXPIRETIME", f"hash:{size}", "FIELDS", 2, *kept[:2]), [-1, FAR])
        self.assertEqual(sorted(client("SMEMBERS", f"set:{size}")), kept)
        self.assertEqual(sorted(client("SMEMBERS", f"integers:{size}"), key=int), numbers)
        self.assertEqual(client("ZRANGE", f"zset:{size}", 0, -1, "WITHSCORES"), interleaved(kept, numbers))
        self.assertAlmostEqual(client("PFCOUNT", f"hyperloglog:{size}") / (len(kept) * 6), 1, delta=0.04)
        self.assertAlmostEqual(float(client("GEODIST", f"geo:{size}", "Paris", "Berlin", "km")), 878, delta=2)
        self.assertEqual(client("GET", f"counter:{size}"), str(len(kept)))
        entries = [[f"1-{number + 1}", ["field", member]] for number, member in enumerate(kept)]
        self.assertEqual(client("XRANGE", f"stream:{size}", "-", "+"), entries)
        self.assertEqual(client("XPENDING", f"stream:{size}", "group"), [2, "1-2", "1-3", [["consumer", "2"]]])
        self.assertEqual(client("EXISTS", f"deleted:{size}"), 0)

    def expect_all(self, client, kind):
        for size in SIZES:
            self.expect_keys(client, size)
        self.assertEqual(client("FCALL", "answer", 0), 42)
        if kind == "cluster":
            self.assertIn("reader", client("ACL", "USERS"))
        else:
            client("SELECT", 3)
            self.assertEqual(client("GET", "in"), "three")
            client("SELECT", 0)

    def write_and_undo(self, client):
        for size in SIZES:
            self.assertEqual(client("RPUSH", f"list:{size}", "removed"), SIZES[size] + 1)
            self.assertEqual(client("HSET", f"hash:{size}", "removed", 1), 1)
            self.assertEqual(client("SADD", f"set:{size}", "removed"), 1)
            self.assertEqual(client("ZADD", f"zset:{size}", 1, "removed"), 1)
            remove_the_extras(client, size)

    def open_write_and_reopen(self, kind, merges=False):
        shutil.copytree(os.path.join(self.kept, kind), self.data)
        client = self.start_serving(kind)
        if merges:
            self.assertEqual(client("DEBUG", "MERGE-TABLES"), "+OK")
        self.expect_all(client, kind)
        self.write_and_undo(client)
        self.node.kill()
        client = self.start_serving(kind)
        self.expect_all(client, kind)
        self.stop()
        self.run_tool("check", self.data)


class LaterReleaseCase(ReleaseCase):
    """From the third release on, the data has JSON documents and Bloom filters, and there is a backup."""

    def expect_keys(self, client, size):
        super().expect_keys(client, size)
        self.assertEqual(json.loads(client("JSON.GET", f"json:{size}")), {"members": members(size), "count": 2})
        self.assertEqual(client("BF.MEXISTS", f"bloom:{size}", "absent", *members(size)), [0] + [1] * SIZES[size])

    def expect_all(self, client, kind):
        super().expect_all(client, kind)
        if kind == "cluster":
            super().expect_all(client, "alone")  # these releases have databases on a cluster too

    def restore_the_backup(self):
        backup = shutil.copytree(os.path.join(self.kept, "backup"), os.path.join(self.root, "backup"))
        self.run_tool("backup", backup, "--verify")
        client = self.start_serving("alone")
        self.run_tool("restore", backup, "--to", f"127.0.0.1:{self.node.port}")
        self.expect_all(client, "alone")

    def kill_and_keep(self, node, folder):
        node.kill()
        os.remove(os.path.join(node.directory, "RESERVE"))  # holds disk space and no data
        shutil.move(node.directory, os.path.join(self.kept, folder))
