#!/usr/bin/python3
"""Configured passwords and users on a cluster whose users or settings commands have changed: the later change wins.

usage: configured_users_test.py TORC_SERVER [EARLIER_RELEASE]
"""
import os
import pathlib
import sys
import unittest

from harness.client import Client, ErrorReply
from harness.cluster import PATIENT, Cluster
from harness.node import Workplace
from harness.wait import wait_for

SERVER = EARLIER = None
ADMIN = ["admin", "root"]
ADMIN_LINE = "user admin on >root ~* &* +@all\n"
PASSWORDS = ("old", "new", "typed", "wrong")


def accepted(node, user="default"):
    """Returns those of PASSWORDS that log the user in."""
    found = []
    with Client(node.address, 20) as client:
        for password in PASSWORDS:
            try:
                client.call("AUTH", user, password)
                found.append(password)
            except ErrorReply:
                pass
    return found


class ConfiguredUsers(unittest.TestCase):
    def form(self, count, text, binary=None):
        self.root = pathlib.Path(self.enterContext(Workplace("users")))
        self.cluster = Cluster(binary or SERVER, self.root, PATIENT)
        self.addCleanup(self.cluster.stop)
        return [self.add(text) for _ in range(count)]

    def add(self, text):
        config = self.root / f"{self.cluster.started}.conf"
        config.write_text(ADMIN_LINE + text)
        node = self.cluster.add(config=config, login=ADMIN)
        self.cluster.wait_settled()
        return node

    def restart(self, node, text=None):
        node.terminate()
        if text is not None:
            node.config.write_text(ADMIN_LINE + text)
        node.start().wait_ready()
        self.cluster.wait_settled()

    def set_user(self, node, name, *rules):
        """Returns when all nodes have the change."""
        node.call("ACL", "SETUSER", name, *rules)
        marker = f"marker-{os.urandom(4).hex()}"
        node.call("ACL", "SETUSER", marker)
        wait_for("all have the change", lambda: all(one.call("ACL", "GETUSER", marker) for one in self.cluster.nodes))

    def check(self, *expected, user="default"):
        self.assertEqual([" ".join(accepted(node, user)) for node in self.cluster.nodes], list(expected))

    def test_a_rolling_restart_changes_requirepass_node_by_node(self):
        first, second = self.form(2, "requirepass old")
        self.set_user(first, "default", "-flushall")
        self.restart(first, "requirepass new")
        self.check("new", "old")
        self.set_user(second, "default", "-flushdb")  # the old password travels with this change
        self.check("new", "old")
        self.restart(second, "requirepass new")
        third = self.add("requirepass new")
        wait_for("the new node has the rules", lambda: b"-flushall -flushdb" in b"".join(third.call("ACL", "LIST")))
        self.check("new", "new", "new")
        self.assertIn(b"no permissions", first.call("ACL", "DRYRUN", "default", "FLUSHALL"))

        self.set_user(second, "default", "resetpass", ">typed")
        self.restart(first)
        self.check("typed", "typed", "typed")
        self.assertIn('The configured password of user "default" is ignored', first.log_text())

    def setting(self, name):
        return [node.call("CONFIG", "GET", name)[1].decode() for node in self.cluster.nodes]

    def test_config_set_reaches_nodes_that_are_up_return_or_join(self):
        first, second, absent = self.form(3, "requirepass old")
        absent.kill()
        first.call("CONFIG", "SET", "requirepass", "new", "maxmemory-policy", "allkeys-lru", "sentinel-password", "s")
        self.assertEqual(accepted(second), ["new"])
        second.kill()
        self.cluster.restart([absent, second], kill=True)
        self.add("requirepass old")
        wait_for("all have the change", lambda: self.setting("maxmemory-policy") == ["allkeys-lru"] * 4)
        self.check(*["new"] * 4)
        self.assertEqual(self.setting("requirepass") + self.setting("sentinel-password"), ["new"] * 4 + ["s"] * 4)
        self.assertIn("maxmemory-policy is not as this node's configuration has it", second.log_text())

    def test_a_rewrite_on_another_node_is_no_edit_and_allows_one(self):
        first, second = self.form(2, "requirepass old")
        first.call("CONFIG", "SET", "requirepass", "new", "notify-keyspace-events", "Eg")
        second.call("CONFIG", "REWRITE")
        self.assertIn("requirepass new", second.config.read_text().replace('"', ""))
        self.assertNotIn("user default", second.config.read_text())
        first.call("CONFIG", "SET", "requirepass", "typed", "notify-keyspace-events", "Kl")
        for text in (None, "requirepass old"):  # the rewritten file, and then the one from before
            self.restart(second, text)
            self.check("typed", "typed")
            self.assertEqual(self.setting("notify-keyspace-events"), ["lK", "lK"])
        self.restart(second, "requirepass new\nnotify-keyspace-events Ex")
        self.check("typed", "new")
        self.assertEqual(self.setting("notify-keyspace-events") + self.setting("requirepass"),
                         ["lK", "xE", "typed", "new"])

    def test_config_set_and_rewrite(self):
        node, = self.form(1, "requirepass old")
        self.set_user(node, "default", "-flushall")
        node.call("CONFIG", "SET", "requirepass", "new")
        node.call("CONFIG", "REWRITE")
        self.restart(node)
        self.check("new")
        self.set_user(node, "default", "resetpass", ">old")
        node.call("CONFIG", "REWRITE")
        self.set_user(node, "default", "resetpass", ">typed")
        self.restart(node)  # the file differs from that of the last start, but is older than the command
        self.check("typed")
        self.assertIn("requirepass is ignored", node.log_text())

    def test_a_removed_requirepass(self):
        node, = self.form(1, "requirepass old")
        self.set_user(node, "default", "-flushall")
        self.restart(node, "")
        self.check(" ".join(PASSWORDS))
        self.restart(node, "requirepass old")
        self.set_user(node, "default", ">typed")
        self.restart(node, "")
        self.check("typed")

    def test_user_lines(self):
        node, = self.form(1, "user app on >old ~* +get")
        self.set_user(node, "app", "+set")
        self.restart(node, "user app on >new ~* +get")
        self.check("new", user="app")
        self.assertEqual(node.call("ACL", "DRYRUN", "app", "SET", "a", "b"), b"OK")
        self.restart(node, "")
        self.assertIsNone(node.call("ACL", "GETUSER", "app"))

    def test_an_acl_file(self):
        node, = self.form(1, "")
        users = self.root / "users.acl"
        users.write_text(ADMIN_LINE + "user app on >old ~* +get\n")
        node.config.write_text(f"aclfile {users}\nrequirepass old")
        self.restart(node)
        self.assertIn("requirepass is ignored, and clients need no password", node.log_text())
        node.call("ACL", "LOAD")
        users.write_text(ADMIN_LINE + "user app on >new ~* +get\n")
        self.restart(node)
        self.check("new", user="app")
        self.set_user(node, "app", "resetpass", ">old")
        node.call("ACL", "SAVE")
        self.set_user(node, "app", "resetpass", ">typed")
        self.restart(node)
        self.check("typed", user="app")

    def test_an_upgrade_keeps_the_password_and_then_follows_the_file(self):
        if EARLIER is None:
            self.skipTest("needs an earlier release")
        first, second = self.form(2, "requirepass old", EARLIER)
        self.set_user(first, "default", "resetpass", ">typed")
        users = second.call("ACL", "USERS")
        first.binary = second.binary = SERVER
        self.restart(first)
        self.check("typed", "typed")
        self.restart(first, "requirepass new")
        wait_for("the release has the override", lambda: "default passwords" in second.log_text())
        self.check("new", "typed")
        self.assertEqual(second.call("ACL", "USERS"), users)
        self.restart(second, "requirepass new")
        self.check("new", "new")


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv[1])
    EARLIER = os.path.abspath(sys.argv[2]) if len(sys.argv) > 2 else None
    unittest.main(argv=sys.argv[:1], verbosity=2)
