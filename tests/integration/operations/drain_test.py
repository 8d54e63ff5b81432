#!/usr/bin/python3
"""`torc drain` takes no majority away unless it is forced, and ends when its node can't leave.

usage: drain_test.py TORC_SERVER TORC [TEST ...]
"""
import subprocess
import sys
import unittest

from harness.client import ErrorReply
from harness.cluster import PATIENT, Cluster
from harness.node import Workplace
from harness.wait import wait_for

SERVER = TORC = ""


def drain(node, *options):
    return subprocess.Popen([TORC, "drain", f"{node.host}:{node.port}", *options], stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, text=True)


def outcome(tool):
    output, _ = tool.communicate(timeout=60)
    return tool.returncode == 0, output


class Drain(unittest.TestCase):
    def form(self, nodes):
        cluster = Cluster(SERVER, self.enterContext(Workplace("drain")), PATIENT)
        self.addCleanup(cluster.stop)
        return cluster.form(nodes).nodes

    def test_beside_a_dead_node(self):
        stays, leaver, dead = self.form(3)
        dead.kill()
        wait_for("the death is noticed", lambda: any(member["state"] != b"alive" for member in leaver.members()))
        succeeded, output = outcome(drain(leaver))
        self.assertFalse(succeeded, output)
        self.assertIn(f"node {dead.name_in_cluster} is down", output)
        self.assertRaisesRegex(ErrorReply, "no majority", leaver.call, "TORC.PLAN", "LEAVE", leaver.name_in_cluster)
        wait_for("a write succeeds", lambda: stays.call("SET", "k", "v"), ignoring=(ErrorReply,))
        self.assertEqual(len(stays.ring()["members"]), 3)

        forced = drain(leaver, "--force")
        self.addCleanup(outcome, forced)
        self.addCleanup(forced.kill)  # its hints may wait for the dead node
        wait_for("the node has left", lambda: len(stays.ring()["members"]) == 2)
        wait_for("the suspect counts as down", lambda: any(member["state"] == b"down" for member in stays.members()))
        stays.call("TORC.RING", "FORCE-REMOVE", dead.name_in_cluster)
        self.assertEqual(wait_for("a read succeeds", lambda: stays.call("GET", "k"), ignoring=(ErrorReply,)), b"v")

    def test_all_nodes_at_once(self):
        nodes = self.form(2)
        nodes[0].call("SET", "k", "v")
        succeeded = [outcome(tool)[0] for tool in [drain(node) for node in nodes]]
        self.assertEqual(sorted(succeeded), [False, True])
        self.assertEqual(nodes[succeeded.index(False)].call("GET", "k"), b"v")


if __name__ == "__main__":
    SERVER, TORC = sys.argv.pop(1), sys.argv.pop(1)
    unittest.main()
