"""Large values of every type come back from their deltas after kill -9, and small changes log few bytes.

    page_deltas_test.py path/to/torc-server path/to/torc [test names ...]
"""

import os
import random
import subprocess
import sys
import unittest
from functools import partial

from harness.cases import TextServerCase
from harness.node import figure
from harness.ports import free_port
from harness.wait import wait_for

TOOL = None
NAMES = 1500
FAR = 4_000_000_000  # seconds: the year 2096
READS = [("LRANGE", "{t}list", 0, -1), ("HGETALL", "{t}hash"), ("HGETALL", "{t}expiring"), ("SMEMBERS", "{t}set"),
         ("SMEMBERS", "{t}integers"), ("ZRANGE", "{t}zset", 0, -1, "WITHSCORES"), ("GET", "{t}string"),
         ("XINFO", "STREAM", "{t}stream", "FULL", "COUNT", 0), ("PFCOUNT", "{t}log"),
         ("ZMSCORE", "{t}zset", *(f"name-{number}" for number in range(NAMES)))]


def some_changes(rng):
    """One or a few commands. More of them add than remove."""
    name, number = f"name-{rng.randrange(NAMES)}", rng.randrange(100_000)
    text = "v" * rng.randrange(40) + str(number)
    single = rng.choice([
        ("RPUSH", "{t}list", text, name), ("LPUSH", "{t}list", text), ("LPOP", "{t}list"), ("RPOP", "{t}list"),
        ("LSET", "{t}list", number % 300, text), ("LREM", "{t}list", 1, name),
        ("LINSERT", "{t}list", "BEFORE", name, text), ("LMOVE", "{t}list", "{t}list", "LEFT", "RIGHT"),
        ("HSET", "{t}hash", name, text), ("HDEL", "{t}hash", name), ("HINCRBY", "{t}hash", f"n{number % 50}", number),
        ("HSET", "{t}expiring", name, text), ("HEXPIREAT", "{t}expiring", FAR + number, "FIELDS", 1, name),
        ("HPERSIST", "{t}expiring", "FIELDS", 1, name),
        ("SADD", "{t}set", name, text), ("SREM", "{t}set", name), ("SPOP", "{t}set"), ("SADD", "{t}integers", number),
        ("ZADD", "{t}zset", number, name), ("ZINCRBY", "{t}zset", 0.5, name), ("ZREM", "{t}zset", name),
        ("ZPOPMIN", "{t}zset"), ("SETRANGE", "{t}string", number % 30_000, text), ("APPEND", "{t}string", text),
        ("XADD", "{t}stream", "MAXLEN", 900, "*", "field", text), ("PFADD", "{t}log", number),
        ("XREADGROUP", "GROUP", "group", f"consumer-{number % 200}", "COUNT", 1, "STREAMS", "{t}stream", ">"),
        ("XAUTOCLAIM", "{t}stream", "group", "other", 0, 0, "COUNT", 1),
        ("EVAL", "redis.call('ZADD', KEYS[1], 1, ARGV[1]) return redis.call('INCR', KEYS[1])", 1, "{t}zset", name),
    ])
    if rng.random() < 0.1:
        return [("MULTI",), single, ("HINCRBY", "{t}hash", name, 1), single, ("EXEC",)]
    return [single]


class PageDeltas(TextServerCase):
    def serve(self, *arguments):
        self.start("--appendonly", "yes", "--segment-size", "1mb", *arguments)
        client = self.connect()
        if "--cluster-enabled" in arguments:
            wait_for("a cluster of one", lambda: "cluster_state:ok" in client("CLUSTER", "INFO"))
        return client

    def fill(self, client):
        names = [f"name-{number}" for number in range(0, NAMES, 2)]
        pairs = [word for number, name in enumerate(names) for word in (name, number)]
        client.pipeline([("RPUSH", "{t}list", *names), ("HSET", "{t}hash", *pairs), ("HSET", "{t}expiring", *pairs),
                         ("SADD", "{t}set", *names), ("SADD", "{t}integers", *range(NAMES)),
                         ("ZADD", "{t}zset", *reversed(pairs)), ("SET", "{t}string", "s" * 30_000),
                         ("PFADD", "{t}log", *range(3000)), ("XGROUP", "CREATE", "{t}stream", "group", 0, "MKSTREAM"),
                         *(("XADD", "{t}stream", "*", "field", name) for name in names)])

    def read_while_dirty(self, client, rng):
        """Changes the values and returns them, or None if a checkpoint has logged all pages meanwhile."""
        client.pipeline([command for _ in range(60) for command in some_changes(rng)])
        values = client.pipeline(READS)
        return values if figure(self.node, "dirty_pages") else None

    def change_and_kill(self, *arguments):
        rng = random.Random(int(os.environ.get("SEED", 1)))
        client = self.serve(*arguments)
        self.fill(client)
        for _ in range(int(os.environ.get("ROUNDS", 3))):
            for _ in range(100):
                client.pipeline([command for _ in range(rng.choice([1, 30])) for command in some_changes(rng)])
            before = wait_for("a moment between checkpoints", partial(self.read_while_dirty, client, rng), pause=0)
            self.assertFalse([reply for reply in before if isinstance(reply, str) and reply.startswith("-")])
            self.node.kill()
            client = self.serve(*arguments)
            for read, expected in zip(READS, before):
                self.assertEqual(client(*read), expected, read[:2])
        client.pipeline([command for _ in range(50) for command in some_changes(rng)])
        self.stop()
        checked = subprocess.run([TOOL, "check", self.data], capture_output=True, text=True, check=False)
        self.assertEqual(checked.returncode, 0, checked.stdout + checked.stderr)
        self.assertNotIn("can't be rebuilt", self.node.log_text())
        self.serve(*arguments)
        self.assertEqual(figure(self.node, "dirty_pages") + figure(self.node, "checkpoints"), 0)

    def test_a_single_server(self):
        self.change_and_kill()

    def test_a_node_of_a_cluster(self):
        self.change_and_kill("--cluster-enabled", "yes", "--cluster-port", str(free_port()))

    def test_a_small_change_beside_a_large_field_logs_little(self):
        client = self.serve()
        client("HSET", "hash", "large", "x" * 200_000, "counter", 0)
        wait_for("a delta", lambda: client("HINCRBY", "hash", "counter", 1) and figure(self.node, "dirty_pages"), 5,
                 pause=0.01)
        before = figure(self.node, "log_bytes_written")
        for _ in range(100):
            client("HINCRBY", "hash", "counter", 1)
        self.assertLess(figure(self.node, "log_bytes_written") - before, 300_000)  # one checkpoint may come between

    def test_a_dense_hyperloglog_logs_its_changed_registers(self):
        client = self.serve()
        added = list(range(5000))
        client("PFADD", "log", *added)

        def add_one():
            added.append(len(added))
            return client("PFADD", "log", added[-1])

        wait_for("a delta", lambda: add_one() and figure(self.node, "dirty_pages"), 5, pause=0.01)
        client("EXPIREAT", "log", FAR)
        client("PFADD", "few", "a", "b", "c")
        before = figure(self.node, "log_bytes_written")
        changes = sum(add_one() for _ in range(300))
        client("PFMERGE", "log", "few")
        self.assertGreater(changes, 200)
        self.assertLess(figure(self.node, "log_bytes_written") - before, 60_000)
        client("PFADD", "same", *added, "a", "b", "c")
        self.node.kill()
        client = self.serve()
        self.assertEqual(client("EVAL", "return redis.call('GET', 'log') == redis.call('GET', 'same')", 0), 1)
        self.assertEqual([client("TYPE", "log"), client("EXPIRETIME", "log")], [client("TYPE", "same"), FAR])

    def test_an_export_of_a_killed_server_has_the_changes(self):
        client = self.serve()
        client("RPUSH", "list", *(f"element-{number}" for number in range(3000)))
        client("LSET", "list", 1500, "only in a delta")
        self.assertGreater(figure(self.node, "dirty_pages"), 0)
        expected = client("LRANGE", "list", 0, -1)
        self.node.kill()
        other = os.path.join(self.root, "other")
        os.mkdir(other)
        subprocess.run([TOOL, "export", os.path.join(other, "dump.rdb"), "--from", self.data],
                       capture_output=True, check=True)
        client = self.serve("--dir", other)
        self.assertEqual(client("LRANGE", "list", 0, -1), expected)


if __name__ == "__main__":
    TextServerCase.binary = os.path.abspath(sys.argv[1])
    TOOL = sys.argv[2]
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
