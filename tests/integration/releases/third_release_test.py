"""Directories and backups written by the third release (commit 2e24f33) open whole.

Besides the keys of second_release_test.py they hold JSON documents and Bloom filters. The keys lie in tables, and the
log has later changes to them. The server that wrote them was killed.

    third_release_test.py path/to/torc-server path/to/torc [test names ...]
    third_release_test.py path/to/torc-server path/to/torc make     writes tests/data/third-release, with that release
"""

import os
import shutil
import subprocess
import sys
import unittest

from harness.wait import wait_for
from release_case import DATA, LaterReleaseCase, ReleaseCase, change_all, fill_all


class ThirdRelease(LaterReleaseCase):
    kept = DATA / "third-release"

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
        self.restore_the_backup()

    def make_directory(self, kind):
        client = self.start_serving(kind)
        fill_all(client)
        self.assertEqual(client("DEBUG", "MERGE-TABLES"), "+OK")
        backup = ("backup", os.path.join(self.kept, "backup"), "--from", f"127.0.0.1:{self.node.port}")
        if kind == "cluster":
            wait_for("both files", lambda: {"cluster-users", "cluster-functions"} <= set(os.listdir(self.data)))
            client("CONFIG", "SET", "log-retention", "1h")
            self.run_tool(*backup)
        change_all(client)
        if kind == "cluster":
            self.run_tool(*backup)
        self.expect_all(client, kind)
        self.kill_and_keep(self.node, kind)

    def make(self):
        shutil.rmtree(self.kept, ignore_errors=True)
        os.mkdir(self.kept)
        for kind in ("alone", "cluster", "linearizable"):
            self.make_directory(kind)


if __name__ == "__main__":
    ReleaseCase.binary, ReleaseCase.tool = os.path.abspath(sys.argv[1]), sys.argv[2]
    tests = ["ThirdRelease.make"] if sys.argv[3:] == ["make"] else sys.argv[3:]
    unittest.main(argv=[sys.argv[0], *tests], verbosity=2)
