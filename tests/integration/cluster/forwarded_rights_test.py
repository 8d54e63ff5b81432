#!/usr/bin/python3
"""Commands that one real node runs for another's client: rename-command, the ACL, and the user's name.

usage: forwarded_rights_test.py SERVER [TEST ...]
"""
import contextlib
import sys
import unittest

from harness.client import ErrorReply
from harness.cluster import PATIENT, Cluster, tag_of
from harness.node import Workplace
from harness.wait import wait_for

SERVER = None
RENAMES = ["--rename-command", "slowlog", "", "--rename-command", "latency", "lag", "--rename-command", "eval", "lua",
           "--enable-protected-configs", "local"]


class ForwardedRights(unittest.TestCase):
    """Clients connect to `near`. The keys are `far`'s, which alone has removed TORC.HISTORY and TIME."""

    @classmethod
    def setUpClass(cls):
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cluster = Cluster(SERVER, stack.enter_context(Workplace("rights")), [*PATIENT, *RENAMES])
        stack.callback(cluster.stop)
        cls.near = cluster.add("--user", "own", "on", "nopass", "~*", "+@all", "-lolwut")
        cls.far = cluster.add("--rename-command", "torc.history", "", "--rename-command", "time", "")
        cluster.wait_settled()
        cls.far_id = cls.far.id()
        cls.key = tag_of(cls.far, "key")

    def client(self, user=None):
        client = self.enterContext(self.near.client(timeout=20))
        if user is not None:
            client.call("AUTH", user, "any")
        return client

    def make_user(self, name):
        self.near.call("ACL", "SETUSER", name, "on", "nopass", "~*", "+@all", "-lolwut")
        return self.client(name)

    def transaction(self, client, *command):
        return client.pipeline([("MULTI",), ("SET", self.key, "v"), command, ("EXEC",)])[-1]

    def test_torc_on_goes_by_the_new_names(self):
        for words in (("SLOWLOG", "LEN"), ("LATENCY", "LATEST")):
            with self.assertRaisesRegex(ErrorReply, "unknown command"):
                self.near.call("TORC.ON", self.far_id, *words)
        self.assertEqual(self.near.call("TORC.ON", self.far_id, "LAG", "LATEST"), [])

    def test_a_node_runs_nothing_that_it_has_removed(self):
        with self.assertRaisesRegex(ErrorReply, "unknown command"):
            self.near.call("TORC.ON", self.far_id, "TORC.HISTORY")
        self.assertRegex(str(self.transaction(self.client(), "TIME")), "^EXECABORT")

    def test_a_restricted_users_script_runs_under_its_new_name(self):
        self.assertEqual(self.make_user("scripter").call("LUA", "return 7", 1, self.key), 7)

    def test_a_transaction_keeps_its_users_name(self):
        self.assertEqual(self.transaction(self.client(), "ACL", "WHOAMI"), [b"OK", b"default"])
        self.assertEqual(self.transaction(self.client("own"), "ACL", "WHOAMI"), [b"OK", b"own"])
        self.assertIn(b" user=own ", self.transaction(self.client("own"), "CLIENT", "INFO")[1])

    def test_a_change_of_the_connection_takes_effect_or_aborts_the_transaction(self):
        self.make_user("lesser")
        client = self.client()
        client.call("DEL", self.key)
        for command in (("AUTH", "lesser", "any"), ("HELLO", 2, "AUTH", "lesser", "any"),
                        ("CLIENT", "REPLY", "OFF"), ("CLIENT", "TRACKING", "ON"), ("READONLY",), ("SUBSCRIBE", "a")):
            replies = client.pipeline([("MULTI",), command, ("SET", self.key, "v"), ("EXEC",)])
            self.assertRegex(str(replies[-1]), "^EXECABORT.*outside MULTI")
        self.assertIsNone(client.call("GET", self.key))
        self.assertEqual(self.transaction(client, "AUTH", "lesser", "any"), [b"OK", b"OK"])
        self.assertEqual(client.call("ACL", "WHOAMI"), b"lesser")

    def test_a_client_on_the_same_machine_stays_local(self):
        self.assertEqual(self.transaction(self.client(), "CONFIG", "SET", "dbfilename", "other.rdb"), [b"OK", b"OK"])

    def test_a_right_that_is_lost_before_exec_counts(self):
        client = self.make_user("queuer")
        client.pipeline([("MULTI",), ("SET", self.key + "queued", "v")])
        self.near.call("ACL", "SETUSER", "queuer", "-set")
        self.assertRegex(str(client.call("EXEC")[0]), "^NOPERM")
        self.assertIsNone(self.near.call("GET", self.key + "queued"))

    def test_a_right_that_is_lost_while_blocked_counts(self):
        client = self.make_user("popper")
        client.send([("BLPOP", self.key + "jobs", 0)])
        wait_for("the client blocks", lambda: self.near.info("clients")["blocked_clients"] == "1")
        self.near.call("ACL", "SETUSER", "popper", "-blpop")
        self.near.call("RPUSH", self.key + "jobs", "job")
        self.assertRegex(str(client.read()), "^NOPERM")
        self.assertEqual(self.near.call("LLEN", self.key + "jobs"), 1)


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
