#!/usr/bin/python3
"""The Node.js packages of consumers/ (BullMQ, Bee-Queue, sessions, locks and more) on three or five nodes with
default settings, while the coordinator is killed and while the other nodes are restarted in turn.

usage: cluster_consumers_test.py SERVER [TEST ...]
"""
import os
import pathlib
import subprocess
import sys
import time
import unittest

from harness.cluster import default_cluster, sharded_cluster
from harness.node import Workplace
from harness.wait import wait_for

CONSUMERS = pathlib.Path(__file__).resolve().parent / "consumers" / "run"
SERVER = None


class NodeConsumers(unittest.TestCase):
    def run_consumers(self, disturb, is_sharded=False, **environment):
        with Workplace("consumers") as root, open(os.path.join(root, "consumers.log"), "w+") as log:
            if is_sharded:
                cluster = sharded_cluster(SERVER, root, "--notify-keyspace-events", "Ex")
                own, *others = cluster.nodes
            else:
                cluster, own, others = default_cluster(SERVER, root, "--notify-keyspace-events", "Ex")
                cluster.switch_to(others[0])
            self.addCleanup(cluster.stop)
            work = subprocess.Popen([CONSUMERS], stdout=log, stderr=subprocess.STDOUT,
                                    env={**os.environ, "TORC_PORT": str(own.port), **environment})
            self.addCleanup(work.kill)
            wait_for("BullMQ has begun", lambda: own.call("EXISTS", "bull:letters:id") or work.poll() is not None, 150)
            time.sleep(0.2)
            disturb(cluster, others)
            status = work.wait(120)
            log.seek(0)
            self.assertEqual(status, 0, log.read()[-5000:])
            cluster.check_alive()

    def test_the_coordinator_is_killed(self):
        self.run_consumers(lambda cluster, _: cluster.restart([cluster.coordinator()], kill=True), TORC_NODE_DIES="1")

    def test_a_rolling_restart_causes_no_error(self):
        self.run_consumers(lambda cluster, others: cluster.restart(others))

    def test_one_of_five_nodes_dies(self):
        self.run_consumers(lambda cluster, others: cluster.restart(others[:1], kill=True), True, TORC_NODE_DIES="1")

    def test_five_nodes_restart_join_and_drain_without_an_error(self):
        self.run_consumers(lambda cluster, others: cluster.change_members(others), True)


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
