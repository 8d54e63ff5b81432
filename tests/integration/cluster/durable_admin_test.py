#!/usr/bin/python3
"""Administrative changes of a cluster survive a kill -9 right after their reply.

usage: durable_admin_test.py TORC_SERVER [TEST ...]
"""
import os
import sys
import unittest

from harness.client import ErrorReply
from harness.cluster import PATIENT, Cluster
from harness.node import Workplace
from harness.wait import wait_for

SERVER = ""


class DurableAdmin(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(SERVER, self.enterContext(Workplace("durable")), PATIENT)
        self.addCleanup(self.cluster.stop)
        self.node = self.cluster.add()

    def crash_after(self, *command):
        self.node.call(*command)
        self.node.kill()
        self.node.start().wait_ready()

    def set_up_durably(self, *command):
        self.node.call(*command)
        self.node.terminate()
        self.node.start().wait_ready()

    def test_users(self):
        self.set_up_durably("ACL", "SETUSER", "ann", "on")
        self.crash_after("ACL", "DELUSER", "ann")
        self.crash_after("ACL", "SETUSER", "bob", "on")
        self.assertEqual(self.node.call("ACL", "USERS"), [b"bob", b"default"])

    def test_a_change_that_cannot_be_stored_gets_an_error(self):
        library = "#!lua name=one\nredis.register_function('one', function() return 1 end)"
        for name, command in (("users", ("ACL", "SETUSER", "ann")), ("functions", ("FUNCTION", "LOAD", library)),
                              ("orders", ("TORC.RING", "COORDINATORS", "ONE"))):
            os.makedirs(os.path.join(self.cluster.root, self.node.name, f"cluster-{name}.tmp", "obstacle"))
            with self.assertRaisesRegex(ErrorReply, "a restart may undo"):
                self.node.call(*command)

    def test_changes_of_the_ring(self):
        self.cluster.form(1)
        self.crash_after("TORC.RING", "COORDINATORS", "ONE")
        wait_for("one node coordinates", lambda: self.node.ring()["coordinators"] == b"one", 20)
        self.cluster.wait_settled()
        self.crash_after("TORC.DRAIN")
        wait_for("the node has left", lambda: len(self.node.ring()["members"]) == 1)
        orders = os.path.join(self.cluster.root, self.node.name, "cluster-orders")
        wait_for("no order is left", lambda: not os.path.exists(orders))


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
