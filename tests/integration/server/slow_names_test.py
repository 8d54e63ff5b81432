#!/usr/bin/python3
"""A name that resolves late still works, and one that gets no answer holds up neither other names nor a stop.

Needs root, for a network namespace with its own name server.

usage: slow_names_test.py TORC_SERVER
"""
import concurrent.futures
import contextlib
import sys
import unittest

from harness.cases import ServersCase
from harness.client import ErrorReply, Gone
from harness.name_server import NameServer
from harness.network import Network
from harness.ports import BUS_OFFSET
from harness.wait import wait_for

SERVER = None
SLOW_SECONDS, PATIENCE_SECONDS = 1.2, 20
CLUSTER = ("--cluster-enabled", "yes")


def eventually(what, condition):
    return wait_for(what, condition, PATIENCE_SECONDS, ignoring=(Gone, ErrorReply))


class SlowNames(ServersCase):
    def setUp(self):
        super().setUp()
        self.enterContext(Network())
        self.names = self.enterContext(contextlib.closing(NameServer(self.root)))
        self.names.set("slow.test", "127.0.0.1", SLOW_SECONDS)
        self.names.set("silent.test", "127.0.0.1", None)

    def start(self, name, *options):
        return self.new_node(SERVER, name, *options, prefix=self.names.prefix).start()

    def await_silent_lookup(self, count=1):
        eventually("the server asks for the name", lambda: self.names.asked["silent.test"] >= count)

    def test_a_slow_seed_behind_a_silent_one(self):
        founder = self.start("founder", *CLUSTER).wait_ready()
        port = founder.port + BUS_OFFSET
        joiner = self.start("joiner", *CLUSTER, "--cluster-seeds", f"silent.test:{port},slow.test:{port}")
        eventually("the node joins", lambda: len(joiner.ring()["members"]) == 2)
        self.assertEqual(self.names.asked["silent.test"], 1)
        self.assertEqual(joiner.terminate(), 0)

    def test_nodes_that_announce_slow_names(self):
        announce = (*CLUSTER, "--cluster-announce-ip", "slow.test", "--cluster-announce-hostname", "silent.test")
        founder = self.start("founder", *announce).wait_ready()
        joiner = self.start("joiner", *announce, "--cluster-seeds", founder.bus)
        eventually("the node joins", lambda: [each["ring"] for each in joiner.members()] == [b"member"] * 2)
        eventually("both nodes take a write", lambda: joiner.call("SET", "key", "value"))
        self.assertEqual(founder.call("GET", "key"), b"value")

    def check_replicaof(self, *options):
        primary = self.start("primary").wait_ready()
        primary.call("SET", "key", "value")
        replica = self.start("replica", *options).wait_ready("DBSIZE")
        replica.call("REPLICAOF", "silent.test", primary.port)
        self.await_silent_lookup()
        replica.call("REPLICAOF", "slow.test", primary.port)
        eventually("the replica has the key", lambda: replica.call("GET", "key") == b"value")
        self.assertNotIn("interrupted", replica.log_text())
        self.assertEqual(replica.terminate(), 0)

        stopped = self.start("stopped", *options).wait_ready("DBSIZE")
        stopped.call("REPLICAOF", "silent.test", primary.port)
        self.await_silent_lookup(2)
        self.assertEqual(stopped.terminate(), 0)

    def test_replicaof_on_a_server(self):
        self.check_replicaof()

    def test_replicaof_on_a_cluster(self):
        self.check_replicaof(*CLUSTER)

    def test_migrate(self):
        source, target = self.start("source").wait_ready(), self.start("target").wait_ready()
        source.call("MSET", "stays", "1", "moves", "2")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            pool.submit(source.call, "MIGRATE", "silent.test", target.port, "stays", 0, 1000)
            self.await_silent_lookup()
            # As in Redis, the timeout doesn't cover the lookup.
            self.assertEqual(source.call("MIGRATE", "slow.test", target.port, "moves", 0, 1000), b"OK")
            self.assertEqual(source.terminate(), 0)
        self.assertEqual(source.start().wait_ready("DBSIZE").call("KEYS", "*"), [b"stays"])

    def test_bind(self):
        server = self.start("running", "--bind", "slow.test").wait_ready()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            pool.submit(server.call, "CONFIG", "SET", "bind", "silent.test")
            self.await_silent_lookup()
            self.assertEqual(server.terminate(), 0)
        starting = self.start("starting", "--bind", "silent.test")
        self.await_silent_lookup(2)
        self.assertEqual(starting.terminate(), 0)
        self.assertIn("a signal has interrupted the lookup", starting.log_text())


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
