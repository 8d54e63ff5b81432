"""A base class for the tests of what a cluster with default settings promises while nodes fail."""
import contextlib
import os
import sys
import time
import unittest

from harness.cases import ServersCase
from harness.client import ErrorReply, checked
from harness.cluster import Cluster, check_equal
from harness.network import Network
from harness.wait import wait_for

NOT_APPLIED = {"NOREPLICAS", "TRYAGAIN"}
PATIENCE = 30  # seconds that a client waits for a reply
# A node may act on its own copy for 0.4 s after a cut, and the others wait for 1 s before they replace it.
TAKEOVER_SECONDS = 1.2


def is_error(reply):
    return isinstance(reply, ErrorReply)


def ask_at_once(requests):
    """Sends each (node, command) on a connection of its own, so that their waits overlap. Returns the replies."""
    with contextlib.ExitStack() as cleanup:
        clients = [cleanup.enter_context(node.client(PATIENCE)) for node, _ in requests]
        for client, (_, command) in zip(clients, requests):
            client.send([command])
        return [client.read() for client in clients]


def ask_until_served(node, commands):
    """Repeats each command for as long as it gets an error. Returns the replies."""
    replies, errors = {}, []

    def all_are_served():
        waiting = [number for number in range(len(commands)) if number not in replies]
        for number, reply in zip(waiting, ask_at_once([(node, commands[number]) for number in waiting])):
            if is_error(reply):
                errors.append(f"{commands[number]}: {reply}")
            else:
                replies[number] = reply
        return len(replies) == len(commands)

    wait_for(lambda: f"{node.name} serves {len(commands) - len(replies)} more commands, such as {errors[-1]}",
             all_are_served, PATIENCE)
    return [replies[number] for number in range(len(commands))]


def run_all(node, commands):
    """Runs a pipeline in which no command may fail."""
    with node.client(PATIENCE) as client:
        return checked(client.pipeline(commands))


def report(text):
    print(f"  {text}", flush=True)


class DefaultCase(ServersCase):
    """Gives each test `cluster`, which has no nodes yet. Tests change only the settings that connect the nodes."""

    binary = None  # main sets it

    def setUp(self):
        super().setUp()
        print(self.id().removeprefix("__main__."), flush=True)
        self.cluster = Cluster(self.binary, self.root)
        self.cluster.options = ["--cluster-enabled", "yes"]
        self.addCleanup(self.cluster.stop)

    def form_apart(self, count):
        """Returns nodes that `cut` can separate. Their ports differ, since the harness finds a slot's owner by port."""
        self.network = self.enterContext(Network())
        self.places = {}
        for port in range(6379, 6379 + count):
            place = self.network.place()
            node = self.cluster.add("--protected-mode", "no", host=place.host, port=port, prefix=place.prefix)
            self.places[node] = place
        self.cluster.wait_settled()
        return self.cluster.nodes

    def cut(self, *side):
        self.network.cut([self.places[node] for node in side])

    def cut_and_wait(self, *side):
        """Returns when no node counts on the other side any more."""
        self.cut(*side)
        time.sleep(TAKEOVER_SECONDS)
        for node in self.cluster.nodes:
            reachable = len(side) if node in side else len(self.cluster.nodes) - len(side)
            wait_for(f"{node.name} misses the other side",
                     lambda: sum(member["state"] == b"alive" for member in node.members()) == reachable)

    def wait_until_merged(self):
        """Returns when all replicas are equal, so that whatever a node did alone has reached the others."""
        self.cluster.wait_settled()
        check_equal(self.cluster)

    def expect_service(self):
        """Checks that conditional writes and counts of all keys work through each live node."""
        for node in self.cluster.nodes:
            if node.alive:
                locks = [("SET", f"service:{node.name}:{number}", "mine", "NX") for number in range(10)]
                ask_until_served(node, [*locks, ("DBSIZE",)])
        self.cluster.check_alive()


def main():
    DefaultCase.binary = os.path.abspath(sys.argv.pop(1))
    unittest.main()
