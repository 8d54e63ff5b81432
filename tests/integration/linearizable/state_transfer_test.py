#!/usr/bin/python3
"""A state transfer between real servers, under writes, with a kill while its redo file is applied.

usage: state_transfer_test.py SERVER TORC [unittest arguments]
"""
import glob
import os
import subprocess
import sys
import threading
import time
import unittest

from harness.client import ErrorReply
from harness.cluster import Cluster
from harness.node import Workplace
from harness.wait import wait_for

KEYS = 3000
VALUE = b"v" * 10_000  # all keys together exceed maxmemory, and the backlog by far
ELEMENTS = 5000


class Writer(threading.Thread):
    """Changes a large list and a large hash in transactions until it is stopped."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.client = node.client(timeout=30)
        self.stopping = threading.Event()
        self.rounds = 0
        self.failure = None

    def run(self):
        with self.client:
            while not self.stopping.is_set() and self.failure is None:
                self.rounds += 1
                reply = self.client.pipeline([("MULTI",), ("LPOP", "list"), ("RPUSH", "list", self.rounds),
                                              ("HDEL", "hash", self.rounds), ("HINCRBY", "hash", "rounds", 1),
                                              ("SET", f"key{self.rounds % KEYS}", self.rounds), ("EXEC",)])[-1]
                if not isinstance(reply, list):
                    self.failure = reply


def own_copy(node):
    """The node's own values, or None while it loads them."""
    try:
        with node.client(timeout=30) as client:
            client.call("READONLY")
            return [client.call("LRANGE", "list", 0, -1), sorted(client.call("HGETALL", "hash")),
                    client.pipeline([("GETRANGE", f"key{i}", 0, 20) for i in range(KEYS)])]
    except ErrorReply:
        return None


class StateTransfer(unittest.TestCase):
    binary = None
    tool = None

    def setUp(self):
        self.cluster = Cluster(self.binary, self.enterContext(Workplace("state-transfer")), ["--maxmemory", "24mb"])
        self.addCleanup(self.cluster.stop)
        self.cluster.add("--cluster-linearizable", "yes")
        self.cluster.form(2)
        self.leader = self.cluster.coordinator()
        self.behind = next(node for node in self.cluster.nodes if node is not self.leader)

    def write(self, commands):
        with self.leader.client(timeout=30) as client:
            self.assertFalse([reply for reply in client.pipeline(commands, 100) if isinstance(reply, ErrorReply)])

    def fill_collections(self):
        for first in range(0, ELEMENTS, 100):
            numbers = range(first, first + 100)
            self.write([("RPUSH", "list", *(b"%d" % i * 50 for i in numbers)),
                        ("HSET", "hash", *(part for i in numbers for part in (i, "h" * 200)))])

    def redo_files(self, pattern="*"):
        return glob.glob(os.path.join(self.behind.directory, "**", "cluster-redo-" + pattern), recursive=True)

    def kill_while_applying(self):
        """Returns False if the follower has finished its transfer before this process could kill it."""
        ended = self.behind.log_end(1000).count("State transfer: ended")
        self.behind.start()
        deadline = time.monotonic() + 60
        while not self.redo_files("1024") and self.behind.log_end(1000).count("State transfer: ended") == ended:
            self.assertLess(time.monotonic(), deadline, self.behind.log_end())
            time.sleep(0.001)
        self.behind.kill()
        return bool(self.redo_files("1024"))

    def test_a_killed_follower_completes_its_copy(self):
        self.behind.kill()
        self.fill_collections()
        writer = Writer(self.leader)
        writer.start()
        self.addCleanup(writer.stopping.set)
        for _ in range(5):
            self.write([("SET", f"key{i}", VALUE) for i in range(KEYS)])
            if self.kill_while_applying():
                break
        self.assertTrue(self.redo_files("1024"))
        check = subprocess.run([self.tool, "check", self.behind.directory], capture_output=True, text=True)
        self.assertEqual(check.returncode, 0, check.stdout + check.stderr)

        self.behind.start().wait_ready()
        wait_for("the redo files are gone", lambda: not self.redo_files())
        writer.stopping.set()
        writer.join()
        self.assertIsNone(writer.failure)
        expected = own_copy(self.leader)
        self.assertEqual(len(expected[0]), ELEMENTS)
        wait_for("the copies are equal", lambda: own_copy(self.behind) == expected)
        self.assertEqual(self.behind.call("HGET", "hash", "rounds"), b"%d" % writer.rounds)
        log = self.behind.log_end(1000)
        self.assertIn("State transfer: this node is fetching", log)
        self.assertNotIn("has failed", log)


if __name__ == "__main__":
    StateTransfer.binary, StateTransfer.tool = sys.argv[1:3]
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
