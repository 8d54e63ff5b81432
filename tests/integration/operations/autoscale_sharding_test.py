#!/usr/bin/python3
"""`torc autoscale` on a ring with one coordinator.

usage: autoscale_sharding_test.py SERVER TORC [unittest's arguments]
"""
import concurrent.futures
import contextlib
import os
import subprocess
import sys
import time
import unittest

from harness.autoscaler import Autoscaler, configure, machines_in
from harness.client import as_map
from harness.cluster import PATIENT, three_nodes
from harness.wait import wait_for

SERVER = TORC = ""


class Jobs:
    """Each node has a client that queues, runs and caches jobs. Any error or wrong reply fails the test."""

    def __init__(self, nodes, tag=""):
        self.tag = tag
        self.ended = False
        self.pool = concurrent.futures.ThreadPoolExecutor(len(nodes))
        self.workers = [self.pool.submit(self.work, node) for node in nodes]

    def work(self, node):
        prefix, done = self.tag + node.name, []
        with node.client(60) as client:
            while not self.ended:
                job, queue = b"%d" % len(done), f"{prefix}:queue:{len(done) % 50}"
                cached = f"{prefix}:cache:{len(done)}"
                replies = client.pipeline([["MULTI"], ["SET", cached, job, "EX", 600], ["LPUSH", queue, job], ["EXEC"]])
                assert replies[-1] == [b"OK", 1], replies
                assert client.call("BLMOVE", queue, f"{prefix}:done", "RIGHT", "RIGHT", 30) == job
                assert client.call("GET", cached) == job
                done.append(job)
                time.sleep(0.1)
            assert client.call("LRANGE", f"{prefix}:done", 0, -1) == done
        return len(done)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.ended = True
        self.pool.shutdown()
        print(f"{sum(worker.result() for worker in self.workers)} jobs, no error, none lost or repeated", flush=True)


class Sharding(unittest.TestCase):
    def form(self, *options):
        self.cluster = self.enterContext(three_nodes(SERVER, *PATIENT, "--io-threads", "1", *options))
        self.enterContext(machines_in(self.cluster.root))
        self.first = self.cluster.nodes[0]
        self.cluster.switch_to(self.first)

    @contextlib.contextmanager
    def autoscaler(self, name, *settings):
        configure(self.cluster, ["max-nodes 6", *settings])
        self.first.call("DEL", "torc:autoscale")
        with Autoscaler(TORC, self.cluster.root, name) as scaler:
            yield scaler

    def shares(self):
        return [as_map(member)["slots-held"] / 16384 for member in self.first.ring()["members"]]

    def wait_for_holders(self, count, scaler):
        def is_done():
            shares = self.shares()
            return len(shares) == count and all(shares) and not self.first.call("EXISTS", "torc:autoscale:step")
        wait_for(lambda: f"{count} nodes hold keys:\n{scaler.said()}", is_done, 240, pause=1)

    def expect_refusal(self, reason, *settings):
        with self.autoscaler(reason, *settings) as scaler:
            wait_for(lambda: f"the log has '{reason}':\n{scaler.said()}", lambda: reason in scaler.said(), 30)
            time.sleep(3)  # longer than grow-after
        self.assertEqual(self.first.ring()["coordinators"], b"one")
        self.assertNotIn("start a machine", scaler.said())

    def test_three_nodes_become_six_and_three_again(self):
        self.form()
        # The threshold changes instead of the load, so the machine's speed doesn't matter, and drains meet jobs too.
        with Jobs(self.cluster.nodes):
            with self.autoscaler("growing", "grow-load 5") as scaler:
                self.wait_for_holders(6, scaler)
            self.assertEqual(scaler.said().count("start a machine"), 3)
            for share in self.shares():
                self.assertAlmostEqual(share, 0.5, delta=0.1)
            with self.autoscaler("shrinking", "grow-load 100000", "shrink-after 1") as scaler:
                self.wait_for_holders(3, scaler)
            wait_for("one node coordinates again", lambda: self.first.ring()["coordinators"] == b"one")

    def test_a_spare_is_used_once_nothing_forbids_it(self):
        self.form("--cluster-coordinators", "one", "--cluster-slot-stats-enabled", "yes")
        self.cluster.form(1)
        with Jobs(self.cluster.nodes, "{hot}"):
            self.expect_refusal("one slot alone", "grow-load 5", "shard yes")
            self.first.call("CONFIG", "SET", "maxmemory", "200mb")
            self.expect_refusal("one slot", "grow-memory 1", "shard yes")
        with Jobs(self.cluster.nodes):
            self.expect_refusal("cluster-coordinators one", "grow-load 5")
            with self.first.client() as replica:
                replica.send([["PSYNC", "?", "-1"]])
                wait_for("the replica is attached", lambda: self.first.field("redis_replicas") == "1")
                self.expect_refusal("has a Redis replica", "grow-load 5", "shard yes")
            with self.autoscaler("sharding", "grow-load 5", "shard yes", "max-nodes 4") as scaler:
                self.wait_for_holders(4, scaler)
        self.cluster.wait_settled()
        self.first.call("CONFIG", "SET", "write-consistency", "all")
        doctor = subprocess.run([TORC, "doctor", f"127.0.0.1:{self.first.port}"], capture_output=True, check=False)
        self.assertIn(b"writes fail while a replica is down", doctor.stdout)


if __name__ == "__main__":
    SERVER, TORC = map(os.path.abspath, sys.argv[1:3])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
