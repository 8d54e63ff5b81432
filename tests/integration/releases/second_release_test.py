"""Directories written by the second release (commit 3a1253d) open whole, and stay whole when they are written to.

They hold every type, in one record and in pages. The server that wrote them was killed, so each has sealed segments
and a segment that must be replayed.

    second_release_test.py path/to/torc-server path/to/torc [test names ...]
    second_release_test.py path/to/torc-server --make     writes tests/data/second-release, given that release's server
"""

import os
import shutil
import sys
import unittest

from harness.wait import wait_for
from release_case import DATA, LIBRARY, SIZES, ReleaseCase, fill, remove_the_extras


class SecondRelease(ReleaseCase):
    kept = DATA / "second-release"

    def test_a_single_server(self):
        self.open_write_and_reopen("alone")

    def test_a_node_of_a_cluster(self):
        self.open_write_and_reopen("cluster")

    def test_a_single_server_with_its_keys_moved_into_tables(self):
        self.open_write_and_reopen("alone", merges=True)

    def test_a_node_of_a_cluster_with_its_keys_moved_into_tables(self):
        self.open_write_and_reopen("cluster", merges=True)

    def make(self):
        for kind in ("alone", "cluster"):
            client = self.start_serving(kind)
            for size in SIZES:
                fill(client, size)
            client("FUNCTION", "LOAD", LIBRARY)
            if kind == "cluster":
                client("ACL", "SETUSER", "reader", "on", ">password", "~*", "+@read")
                wait_for("both files", lambda: {"cluster-users", "cluster-functions"} <= set(os.listdir(self.data)))
            else:
                client("SELECT", 3)
                client("SET", "in", "three")
            self.stop()
            client = self.start_serving(kind)
            for size in SIZES:
                remove_the_extras(client, size)
            self.expect_all(client, kind)
            self.node.kill()
            os.remove(os.path.join(self.data, "RESERVE"))  # holds disk space and no data
            shutil.rmtree(os.path.join(self.kept, kind), ignore_errors=True)
            shutil.move(self.data, os.path.join(self.kept, kind))


if __name__ == "__main__":
    ReleaseCase.binary, ReleaseCase.tool = os.path.abspath(sys.argv[1]), sys.argv[2]
    tests = ["SecondRelease.make"] if sys.argv[2] == "--make" else sys.argv[3:]
    unittest.main(argv=[sys.argv[0], *tests], verbosity=2)
