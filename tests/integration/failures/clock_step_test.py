#!/usr/bin/python3
"""The wall clocks of real nodes step, under keys of both levels.

usage: clock_step_test.py SERVER [unittest arguments]
"""
import os
import subprocess
import sys
import time
import unittest

from harness.cluster import Cluster, insist
from harness.machine_faults import MachineFaults
from harness.node import Node, Workplace
from harness.wait import wait_for

SERVER = sys.argv.pop(1)
KEYS = [f"{level}:{i}" for level in ("lin", "plain") for i in range(50)]


class ClockSteps(unittest.TestCase):
    def check_expiry(self, node):
        with node.client(timeout=30) as client:
            for lock in (f"{level}:lock{time.monotonic_ns()}" for level in ("lin", "plain")):
                self.assertEqual(client.call("SET", lock, "v", "NX", "PX", 100), b"OK")
                wait_for(f"{lock} expires", lambda lock=lock: client.call("EXISTS", lock) == 0, 10)
            self.assertEqual(client.pipeline([("GET", key) for key in KEYS]).count(b"v"), len(KEYS))

    def test_all_clocks_step(self):
        root = self.enterContext(Workplace("clock-step"))
        faults = MachineFaults(SERVER, os.path.join(root, "no-disk"))
        cluster = Cluster(SERVER, root, ["--cluster-coordinators", "one"])
        self.addCleanup(cluster.stop)
        first, second, _ = nodes = [cluster.add(prefix=faults.prefix) for _ in range(3)]
        cluster.wait_settled()
        first.call("TORC.RING", "LINEARIZABLE", "ADD", "lin:")
        for key in KEYS:
            first.call("SET", key, "v", "EX", 1800)

        faults.set(clock_offset_s=3600)
        self.check_expiry(second)
        cluster.restart(nodes, kill=True)
        cluster.wait_settled()
        self.check_expiry(second)

        faults.set(clock_offset_s=-3600)
        wait_for("the skew shows", lambda: int(first.info("cluster")["clock_skew_ms"]) < -3_590_000)
        self.check_expiry(second)
        self.assertEqual(first.call("TORC.RING", "SYNC-CLOCK"), b"OK")
        wait_for("all nodes follow", lambda: all(int(node.call("TIME")[0]) < time.time() - 3590 for node in nodes))
        self.check_expiry(second)

    def test_replicaof_uses_the_cluster_time(self):
        root = self.enterContext(Workplace("clock-step"))
        faults = MachineFaults(SERVER, os.path.join(root, "no-disk"))
        cluster, primary = Cluster(SERVER, root), Node(SERVER, root, "primary")
        self.addCleanup(cluster.stop)
        self.addCleanup(primary.kill)
        primary.start().wait_ready()
        node = cluster.add(prefix=faults.prefix)
        cluster.wait_settled()
        node.call("REPLICAOF", primary.host, primary.port)
        wait_for("the link is up", lambda: node.info("replication")["master_link_status"] == "up")
        for offset in (3600, -3600):
            faults.set(clock_offset_s=offset)
            for key in (f"first{offset}", f"second{offset}"):
                primary.call("SET", key, "v", "EX", 1800)
                wait_for("the key arrives", lambda key=key: node.call("EXISTS", key))
        # A key that seems about to expire is copied with DUMP.
        self.assertEqual((primary.info("commandstats").get("cmdstat_dump"),
                          int(node.info("replication")["master_last_io_seconds_ago"]) // 600), (None, 0))

    def test_an_export_has_the_cluster_time(self):
        root = self.enterContext(Workplace("clock-step"))
        faults = MachineFaults(SERVER, os.path.join(root, "no-disk"))
        cluster = Cluster(SERVER, root)
        self.addCleanup(cluster.stop)
        node = cluster.add(prefix=faults.prefix)
        cluster.wait_settled()
        faults.set(clock_offset_s=3600)
        wait_for("the skew shows", lambda: int(node.info("cluster")["clock_skew_ms"]) > 3_590_000)
        rdb = subprocess.run(["redis-cli", "-h", node.host, "-p", str(node.port), "--rdb", "-"],
                             capture_output=True, check=True).stdout
        field = rdb.partition(b"ctime")[2]  # a 32-bit integer, or a string with its length
        created = int.from_bytes(field[1:5], "little") if field[0] == 0xc2 else int(field[1:1 + field[0]])
        self.assertAlmostEqual(created, time.time(), delta=600)


class WrongClusterTime(unittest.TestCase):
    """Three nodes with default settings, whose clocks step together."""

    def setUp(self):
        root = self.enterContext(Workplace("clock-step"))
        self.faults = MachineFaults(SERVER, os.path.join(root, "no-disk"))
        self.cluster = Cluster(SERVER, root)
        self.cluster.options = ["--cluster-enabled", "yes"]
        self.addCleanup(self.cluster.stop)
        self.nodes = [self.cluster.add(prefix=self.faults.prefix) for _ in range(3)]
        self.cluster.wait_settled()

    def write(self, prefix, *expiry):
        keys = [f"{prefix}:{i}" for i in range(50)]
        for key in keys:
            insist(self.nodes[0], "all", "SET", key, "v", *expiry)
        return keys

    def assert_ttls(self, keys, low, high):
        ttls = [insist(self.nodes[1], "quorum", "TTL", key) for key in keys]
        self.assertTrue(low <= min(ttls) and max(ttls) <= high, f"the TTLs are {min(ttls)} to {max(ttls)}")

    def test_a_reboot_takes_only_the_downtime(self):
        keys = self.write("old", "EX", 3600)
        self.faults.set(clock_offset_s=8 * 3600)  # all that a process sees of a pause with its monotonic clock
        wait_for("the skew shows", lambda: int(self.nodes[0].field("clock_skew_ms")) > 7 * 3_600_000)
        keys += self.write("new", "EX", 3600)
        for node in self.nodes:
            node.terminate()
        self.faults.set(clock_offset_s=8 * 3600 + 600, boot_number=1)
        for node in self.nodes:
            node.start()
        for node in self.nodes:
            node.wait_ready()
        self.cluster.wait_settled()
        self.assert_ttls(keys, 2800, 3000)

    def test_a_time_ahead_of_all_clocks_is_set_back(self):
        old = self.write("old", "EX", 3600)
        self.faults.set(clock_offset_s=-3600)
        wait_for("all nodes step back",
                 lambda: all(int(node.call("TIME")[0]) < time.time() - 3598 for node in self.nodes), 30)
        new = self.write("new", "EXAT", int(time.time()) - 3600 + 600)
        self.faults.heal()
        wait_for("the skew shows", lambda: int(self.nodes[0].field("clock_skew_ms")) > 3_590_000)
        self.assert_ttls(new, 500, 601)
        self.assert_ttls(old, 7000, 7200)


if __name__ == "__main__":
    unittest.main()
