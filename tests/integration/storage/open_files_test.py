"""A server and the tool with more log segments than the hard limit on open files allows descriptors.

    open_files_test.py path/to/torc-server path/to/torc [unittest's arguments]
"""
import glob
import os
import subprocess
import sys
import unittest

from harness.cases import TextServerCase
from harness.wait import wait_for

TOOL = None
LIMIT = 80
# Without these capabilities, root can't raise the hard limit.
LOW_LIMIT = ["prlimit", f"--nofile={LIMIT}:{LIMIT}", "setpriv", "--bounding-set=-sys_resource",
             "--inh-caps=-sys_resource"]
KEYS = 110
OPTIONS = ["--segment-size", "1mb", "--appendonly", "yes", "--tables", "no", "--io-threads", "2", "--maxclients", "10",
           "--maxmemory", "32mb"]


def value(number):
    """Two of them don't fit into a segment."""
    return f"{number:06}" * 90_000


class OpenFiles(TextServerCase):
    def fill(self):
        client = self.connect()
        for number in range(KEYS):
            self.assertEqual(client("SET", f"key:{number}", value(number)), "+OK", number)
        self.assertGreater(len(glob.glob(f"{self.data}/*.seg")), LIMIT)
        return client

    def expect_all(self, client):
        self.assertEqual(len(client("KEYS", "*")), KEYS)
        for number in range(KEYS):
            self.assertTrue(client("GET", f"key:{number}") == value(number), number)

    def tool(self, *words):
        done = subprocess.run([*LOW_LIMIT, TOOL, *map(str, words)], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, f"{words[0]}: {done.stdout[-500:]}{done.stderr}")
        return done.stdout

    def test_the_server_writes_restarts_saves_and_deletes(self):
        self.start(*OPTIONS, "--log-retention", "1h", prefix=LOW_LIMIT)
        self.expect_all(self.fill())
        self.node.kill()
        self.start(*OPTIONS, prefix=LOW_LIMIT)
        client = self.connect()
        self.expect_all(client)
        self.assertEqual(client("SAVE"), "+OK")
        for number in range(KEYS):
            self.assertEqual(client("DEL", f"key:{number}"), 1)
        wait_for("compaction", lambda: len(glob.glob(f"{self.data}/*.seg")) < 10)

    def test_each_command_of_the_tool(self):
        self.start(*OPTIONS)
        client = self.fill()
        address, backup = f"127.0.0.1:{self.node.port}", self.root / "backup"
        self.tool("backup", backup, "--from", address, "--rate", "1gb")
        self.tool("backup", backup, "--verify")
        self.tool("deletions", backup, "--scratch", self.root)
        client("FLUSHALL")
        self.tool("restore", backup, "--to", address, "--scratch", self.root)
        self.expect_all(client)
        self.stop()
        self.assertIn("all good", self.tool("check", self.data))
        self.assertIn(f"key:{KEYS - 1}", self.tool("dump", self.data))
        self.assertIn(f"{KEYS} keys", self.tool("export", self.root / "dump.rdb", "--from", self.data))


if __name__ == "__main__":
    OpenFiles.binary, TOOL = map(os.path.abspath, sys.argv[1:3])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
