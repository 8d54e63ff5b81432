#!/usr/bin/python3
"""The server goes by its CPU affinity and cgroup limits. The cgroups are files in a temporary folder, which the server
finds because its own /proc/PID/cgroup and mountinfo are covered in a private mount namespace. Needs root.

usage: machine_limits_test.py TORC_SERVER
"""
import os
import pathlib
import sys
import tempfile
import unittest

from cluster_harness import Node

BINARY = None
COVER = 'for f in cgroup mountinfo; do mount --bind "$0/$f" /proc/$$/$f || exit; done; exec "$@"'


class MachineLimits(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="torc-limits-")))

    def start(self, prefix, *options):
        node = Node(BINARY, self.root, "node", options, prefix=prefix).start()
        self.addCleanup(node.kill)
        return node.wait_ready()

    def start_in(self, files, *options):
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text + "\n", encoding="utf-8")
        return self.start(["unshare", "--mount", "sh", "-c", COVER, self.root], *options)

    def figures(self, node):
        info = node.info("everything")
        return int(info["io_threads"]), int(info["total_system_memory"])

    def test_affinity_bounds_the_threads(self):
        node = self.start(["taskset", "--cpu-list", str(min(os.sched_getaffinity(0)))])
        self.assertEqual(self.figures(node)[0], 1)

    def test_cgroup_v2_also_when_its_limit_changes(self):
        node = self.start_in({"cgroup": "0::/pod/torc", "mountinfo": f"1 1 0:1 / {self.root}/v2 rw - cgroup2 none rw",
                              "v2/pod/torc/cpu.max": "50000 100000", "v2/pod/memory.max": "268435456"})
        self.assertEqual(self.figures(node), (1, 256 << 20))
        (self.root / "v2/pod/memory.max").write_text("536870912\n", encoding="utf-8")
        self.assertEqual(self.figures(node), (1, 512 << 20))

    def test_cgroup_v1_but_configured_threads_stand(self):
        node = self.start_in({"cgroup": "2:memory:/\n1:cpu:/",
                              "mountinfo": f"1 1 0:1 / {self.root}/cpu rw - cgroup none rw,cpu\n"
                                           f"2 1 0:2 / {self.root}/memory rw - cgroup none rw,memory",
                              "cpu/cpu.cfs_quota_us": "100000", "cpu/cpu.cfs_period_us": "100000",
                              "memory/memory.limit_in_bytes": "268435456"}, "--io-threads", "3")
        self.assertEqual(self.figures(node), (3, 256 << 20))


if __name__ == "__main__":
    BINARY = sys.argv.pop(1)
    unittest.main(verbosity=2)
