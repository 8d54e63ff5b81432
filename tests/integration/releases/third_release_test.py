"""Directories and backups written by the third release (commit 2e24f33) open whole.

Besides the keys of second_release_test.py they hold JSON documents and Bloom filters. The keys lie in tables, and the
log has later changes to them. The server that wrote them was killed.

    third_release_test.py path/to/torc-server path/to/torc [test names ...]
    third_release_test.py path/to/torc-server path/to/torc make     writes tests/data/third-release, with that release
"""

import json
import os
import shutil
import subprocess
import sys
import unittest

from harness.wait import wait_for
from release_case import DATA, LIBRARY, SIZES, ReleaseCase, fill, members, remove_the_extras


def fill_modules(client, size):
    client("JSON.SET", f"json:{size}", "$", json.dumps({"members": members(size), "count": 1}))
    client("BF.MADD", f"bloom:{size}", *members(size)[1:])


def change_modules(client, size):
    client("JSON.NUMINCRBY", f"json:{size}", "$.count", 1)
    client("BF.ADD", f"bloom:{size}", members(size)[0])


class ThirdRelease(ReleaseCase):
    kept = DATA / "third-release"

    def expect_keys(self, client, size):
        super().expect_keys(client, size)
        self.assertEqual(json.loads(client("JSON.GET", f"json:{size}")), {"members": members(size), "count": 2})
        self.assertEqual(client("BF.MEXISTS", f"bloom:{size}", "absent", *members(size)), [0] + [1] * SIZES[size])

    def expect_all(self, client, kind):
        super().expect_all(client, kind)
        if kind == "cluster":
            super().expect_all(client, "alone")  # this release has databases on a cluster too

    def test_a_single_server(self):
        self.open_write_and_reopen("alone")

    def test_a_node_of_a_cluster(self):
        self.open_write_and_reopen("cluster")

    def test_a_node_with_linearizable_keys(self):
        self.open_write_and_reopen("linearizable")

    def test_a_node_with_linearizable_keys_whose_tables_are_rewritten(self):
        self.open_write_and_reopen("linearizable", merges=True)

    def test_the_tool_reports_output_that_it_cannot_write(self):
        with open("/dev/full", "w") as full:
            done = subprocess.run([self.tool, "dump", os.path.join(self.kept, "alone")], stdout=full,
                                  stderr=subprocess.PIPE, text=True, check=False)
        self.assertEqual(done.returncode, 2, done.stderr)
        self.assertIn("No space left", done.stderr)

    def test_a_backup_of_a_cluster(self):
        backup = shutil.copytree(os.path.join(self.kept, "backup"), os.path.join(self.root, "backup"))
        self.run_tool("backup", backup, "--verify")
        client = self.start_serving("alone")
        self.run_tool("restore", backup, "--to", f"127.0.0.1:{self.node.port}")
        self.expect_all(client, "alone")

    def make_directory(self, kind):
        client = self.start_serving(kind)
        for size in SIZES:
            fill(client, size)
            fill_modules(client, size)
        client("FUNCTION", "LOAD", LIBRARY)
        client("ACL", "SETUSER", "reader", "on", ">password", "~*", "+@read")
        client("SET", "in", "three")
        client("MOVE", "in", 3)
        self.assertEqual(client("DEBUG", "MERGE-TABLES"), "+OK")
        backup = ("backup", os.path.join(self.kept, "backup"), "--from", f"127.0.0.1:{self.node.port}")
        if kind == "cluster":
            wait_for("both files", lambda: {"cluster-users", "cluster-functions"} <= set(os.listdir(self.data)))
            client("CONFIG", "SET", "log-retention", "1h")
            self.run_tool(*backup)
        for size in SIZES:
            remove_the_extras(client, size)
            change_modules(client, size)
        if kind == "cluster":
            self.run_tool(*backup)
        self.expect_all(client, kind)
        self.node.kill()
        os.remove(os.path.join(self.data, "RESERVE"))  # holds disk space and no data
        shutil.move(self.data, os.path.join(self.kept, kind))

    def make(self):
        shutil.rmtree(self.kept, ignore_errors=True)
        os.mkdir(self.kept)
        for kind in ("alone", "cluster", "linearizable"):
            self.make_directory(kind)


if __name__ == "__main__":
    ReleaseCase.binary, ReleaseCase.tool = os.path.abspath(sys.argv[1]), sys.argv[2]
    tests = ["ThirdRelease.make"] if sys.argv[3:] == ["make"] else sys.argv[3:]
    unittest.main(argv=[sys.argv[0], *tests], verbosity=2)
