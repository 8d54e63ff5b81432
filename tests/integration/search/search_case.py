"""Runs the tests of a file on one server or on a ring, as its arguments say:

    SERVER [--tool TORC] [--nodes N] [--linearizable] [--seconds S] [--seed N] [unittest's arguments]

A ring of more than three nodes is sharded. With --linearizable, each of its shards has a leader, whereas a smaller ring
has one for all keys. A test with random steps goes on for about S seconds.
"""
import argparse
import random
import sys
import time
import unittest

from harness.cases import ServersCase
from harness.client import ErrorReply, Gone
from harness.cluster import PATIENT, Cluster
from harness.network import Network
from harness.random_faults import Faults
from harness.wait import wait_for
from plain_scan import creation

# Runs the commands in ARGV, each behind the number of its words, and returns their replies.
RUN_ALL = """
local at, replies = 1, {}
while at <= #ARGV do
    replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
    at = at + ARGV[at] + 1
end
return replies"""
REFUSED_WHEN_SHARDED = "On a sharded ring a search can't run"


def as_script(commands, keys=()):
    return ["EVAL", RUN_ALL, len(keys), *keys, *(word for command in commands for word in (len(command), *command))]


def as_transaction(commands):
    return [["MULTI"], *commands, ["EXEC"]]


class SearchCase(ServersCase):
    given = None  # the arguments

    def setUp(self):
        super().setUp()
        self.rng = random.Random(self.given.seed)
        self.is_ring, self.is_sharded = self.given.nodes > 1, self.given.nodes > 3

    def needs(self, is_there, what):
        if not is_there:
            self.skipTest(f"it needs {what}")

    def start(self, *options, with_faults=False):
        """With faults, each node has a network of its own, and the usual timeouts."""
        self.cluster = Cluster(self.given.server, self.root)
        self.cluster.options = ["--appendonly", "yes", "--enable-debug-command", "yes", "--io-threads", 2, *options]
        self.nodes = self.cluster.nodes
        if self.is_ring:
            self.cluster.options += ["--cluster-enabled", "yes", *([] if with_faults else PATIENT)]
        if self.given.linearizable and not self.is_sharded:
            self.cluster.options += ["--cluster-linearizable", "yes"]
        if with_faults:
            self.cluster.options += ["--protected-mode", "no"]
            self.faults = Faults(self.cluster, self.enterContext(Network()), self.rng)
        self.addCleanup(self.cluster.stop)
        for _ in range(self.given.nodes):
            self.faults.add_node() if with_faults else self.cluster.add()
        if self.given.linearizable and self.is_sharded:
            self.cluster.wait_settled(seconds=180)
            command = ["TORC.RING", "LINEARIZABLE", "ADD", ""]
            wait_for("all keys are linearizable", lambda: self.nodes[0].call(*command, timeout=60), 180,
                     ignoring=(ErrorReply, Gone))
        self.settle()

    def settle(self):
        if self.is_ring:
            self.cluster.wait_settled(seconds=180)
        if self.given.linearizable:
            self.cluster.wait_for_leaders()

    def restart(self, node, kill=False):
        node.kill() if kill else self.assertEqual(node.terminate(60), 0)
        node.start().wait_ready()
        self.settle()

    def connect(self, node):
        return self.enterContext(node.client(60))

    def create(self, *indexes):
        for index in indexes:
            self.rng.choice(self.nodes).call(*creation(index))

    def rounds(self, at_least=3):
        end, number = time.monotonic() + self.given.seconds, 0
        while number < at_least or time.monotonic() < end:
            yield number
            number += 1

    def expect_answers(self, queries, replies, scan, context=""):
        differences = [query.difference(reply, scan) for query, reply in zip(queries, replies, strict=True)]
        if differences := list(filter(None, differences)):
            self.fail("\n".join([f"{len(differences)} answers are wrong {context}:", *differences[:4]]))

    def tearDown(self):
        if hasattr(self, "cluster"):
            self.cluster.check_alive()


def main():
    parser = argparse.ArgumentParser(usage=__doc__, allow_abbrev=False)
    parser.add_argument("server")
    parser.add_argument("--tool", help="by default it is beside the server")
    parser.add_argument("--nodes", type=int, default=1)
    parser.add_argument("--linearizable", action="store_true")
    parser.add_argument("--seconds", type=float, default=5)
    parser.add_argument("--seed", type=int, default=random.randrange(10**6))
    SearchCase.given, rest = parser.parse_known_args()
    print(f"--seed {SearchCase.given.seed}", flush=True)
    unittest.main(argv=[sys.argv[0], *rest], verbosity=2)
