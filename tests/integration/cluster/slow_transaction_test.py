#!/usr/bin/python3
"""A transaction that flushes five nodes and then runs a slow script is applied whole, also by a restore.

usage: slow_transaction_test.py SERVER TOOL [unittest's arguments]
"""
import os
import subprocess
import sys
import unittest

from harness.client import checked
from harness.cluster import sharded_cluster
from harness.node import Node, Workplace
from harness.restore_model import now_ms

SERVER = ""
TOOL = ""
OLD_KEYS = 3000
# It runs for longer than an abandoned lock holds, and returns the time of its end in ms.
SLOW_SCRIPT = ("local function now() local time = redis.call('TIME') return time[1] * 1000 + time[2] / 1000 end "
               "local began = now() while now() < began + 4000 do end return now()")


class SlowFlush(unittest.TestCase):
    def setUp(self) -> None:
        self.root = self.enterContext(Workplace("slow-transaction"))

    def start_cluster(self, *options: str) -> None:
        self.cluster = sharded_cluster(SERVER, self.root, *options)
        self.addCleanup(self.cluster.stop)
        self.node = self.cluster.nodes[0]
        with self.node.client(60) as client:
            checked(client.pipeline([("SET", f"old{number}", 1) for number in range(OLD_KEYS)], chunk=100))

    def flush_slowly(self) -> int:
        """Returns the time at which the script ended."""
        with self.node.client(60) as client:
            reply = client.pipeline([("MULTI",), ("FLUSHDB",), ("SET", "reloaded", 1), ("SET", "old0", 2),
                                     ("EVAL", SLOW_SCRIPT, 0), ("EXEC",)])[-1]
        self.assertIsInstance(reply, list, f"DBSIZE is {self.node.call('DBSIZE')}")
        return reply[-1]

    @staticmethod
    def state_of(node: Node) -> list:
        return [node.call("DBSIZE"), *node.call("MGET", "reloaded", "old0")]

    def torc(self, *words: object) -> None:
        done = subprocess.run([TOOL, *map(str, words)], capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_it_is_applied_whole(self) -> None:
        self.start_cluster()
        self.flush_slowly()
        self.assertEqual(self.state_of(self.cluster.nodes[-1]), [2, b"1", b"2"])

    def test_a_restore_has_all_or_nothing_of_it(self) -> None:
        self.start_cluster("--log-retention", "1h")
        backup = os.path.join(self.root, "backup")
        self.torc("backup", backup, "--from", f"{self.node.host}:{self.node.port}")
        began_ms, ended_ms = self.flush_slowly(), now_ms()
        self.torc("backup", backup, "--from", f"{self.node.host}:{self.node.port}")
        self.cluster.stop()
        target = self.enterContext(Node(SERVER, self.root, "target"))
        before, after = [OLD_KEYS, None, b"1"], [2, b"1", b"2"]
        for fifth in range(5):
            self.torc("restore", backup, "--to", f"{target.host}:{target.port}", "--replace", "--delete-others",
                      "--at", began_ms + (ended_ms - began_ms) * fifth // 5)
            self.assertIn(self.state_of(target), (before, after))
        self.assertEqual(self.state_of(target), after)


if __name__ == "__main__":
    SERVER, TOOL = sys.argv.pop(1), sys.argv.pop(1)
    unittest.main(verbosity=2)
