#!/usr/bin/python3
"""A linearizable cluster of real nodes loses its leader: clients of the other nodes see a pause and no error, and each
of their commands takes effect once.

usage: linearizable_test.py SERVER [unittest arguments]
"""
import itertools
import sys
import threading
import time
import unittest

from harness.client import ErrorReply, Gone
from harness.cluster import Cluster
from harness.network import Network
from harness.node import Workplace
from harness.wait import wait_for

SERVER = sys.argv.pop(1)
PIPELINE = 20
ACCOUNTS = ("{bank}a", "{bank}b")
TRANSFER = "redis.call('DECRBY', KEYS[1], 7) redis.call('INCRBY', KEYS[2], 7) return 1"


class Load:
    """Ids, a queue and transfers through some nodes. It records every reply and each client's longest pause."""

    def __init__(self, nodes):
        self.nodes = nodes
        self.jobs = itertools.count()
        self.ids, self.pushed, self.popped, self.transfers, self.errors, self.pauses = [], [], [], [], [], []
        self.steps = {}
        self.is_running = True
        nodes[0].call("DEL", "id", "jobs", *ACCOUNTS)
        self.threads = [threading.Thread(target=self.run, args=(work, node), daemon=True)
                        for node in nodes for work in (self.count, self.push, self.pop, self.transfer)]
        for thread in self.threads:
            thread.start()

    def run(self, work, node):
        name, longest = f"{work.__name__} on {node.name}", 0.0
        try:
            with node.client(timeout=30) as client:
                while self.is_running:
                    begun = time.monotonic()
                    work(client)
                    longest = max(longest, time.monotonic() - begun)
                    self.steps[name] = self.steps.get(name, 0) + 1
        except (Gone, ErrorReply, AssertionError) as error:
            self.errors.append(f"{name}: {error!r}")
        if work != self.pop:  # it also waits for the producers
            self.pauses.append(longest)

    def count(self, client):
        replies = client.pipeline([("INCR", "id"), ("GET", "id")] * (PIPELINE // 2))
        numbers = [self.number(reply) for reply in replies]
        assert numbers == sorted(numbers), numbers
        self.ids += numbers[::2]

    @staticmethod
    def number(reply):
        if isinstance(reply, ErrorReply):
            raise reply
        return int(reply)

    def push(self, client):
        job = next(self.jobs)
        client.call("RPUSH", "jobs", job)
        self.pushed.append(job)

    def pop(self, client):
        if popped := client.call("BLPOP", "jobs", 0.2):
            self.popped.append(int(popped[1]))

    def transfer(self, client):
        self.transfers.append(client.call("EVAL", TRANSFER, 2, *ACCOUNTS))
        balances = client.call("MGET", *ACCOUNTS)
        assert sum(map(int, balances)) == 0, balances

    def wait_for_progress(self):
        """Returns when each client has begun and ended further commands."""
        before = dict(self.steps)
        wait_for("all clients go on", lambda: self.errors or len(self.steps) == len(self.threads) and all(
            steps >= before.get(name, 0) + 3 for name, steps in list(self.steps.items())))

    def stop(self):
        self.is_running = False
        for thread in self.threads:
            thread.join()


class Failover(unittest.TestCase):
    options = ()

    def setUp(self):
        root = self.enterContext(Workplace("linearizable"))
        self.network = self.enterContext(Network())
        self.cluster = Cluster(SERVER, root, ["--cluster-linearizable", "yes", "--protected-mode", "no",
                                              *self.options])
        self.addCleanup(self.cluster.stop)
        self.places = {}
        for _ in range(3):
            place = self.network.place()
            self.places[self.cluster.add(host=place.host, prefix=place.prefix)] = place
        self.cluster.wait_settled()

    def leader(self):
        """Waits until the preferred replica of the key `id` leads, as it does in a healthy cluster."""
        node = self.cluster.primary_of(self.cluster.nodes[0].call("CLUSTER", "KEYSLOT", "id"))

        def makes_entries():
            before = node.info("linearizable")["linearizable_entries_made"]
            node.call("INCR", "id")
            return node.info("linearizable")["linearizable_entries_made"] != before

        wait_for(f"{node.name} leads", makes_entries)
        return node

    def survive(self, fault, repair, longest_pause):
        leader = self.leader()
        load = Load([node for node in self.cluster.nodes if node is not leader])
        load.wait_for_progress()
        fault(leader)
        load.wait_for_progress()
        repair(leader)
        self.cluster.wait_settled()
        load.wait_for_progress()
        load.stop()
        print(f"\n{self.id()}: {len(load.ids)} ids, {len(load.pushed)} jobs, {len(load.transfers)} transfers, "
              f"{len(load.errors)} errors, longest pause {max(load.pauses):.2f} s", flush=True)
        self.assertEqual(load.errors, [])
        self.assertEqual(sorted(load.ids), list(range(1, len(load.ids) + 1)))
        left = [int(job) for job in leader.call("LRANGE", "jobs", 0, -1)]
        self.assertEqual(sorted(load.popped + left), sorted(load.pushed))
        self.assertEqual(int(leader.call("GET", ACCOUNTS[1])), 7 * len(load.transfers))
        self.assertLessEqual(max(load.pauses), longest_pause)
        self.cluster.check_alive()

    def test_the_leader_is_killed(self):
        self.survive(lambda node: node.kill(), lambda node: node.start().wait_ready(), 1.0)

    def test_the_leader_is_stopped(self):
        self.survive(lambda node: node.terminate(), lambda node: node.start().wait_ready(), 1.0)

    def test_the_leader_is_frozen(self):
        self.survive(lambda node: node.freeze(), lambda node: node.thaw(), 3.0)

    def test_the_leader_is_cut_off_and_refuses(self):
        def heal(node):
            for command in (("GET", "id"), ("SET", "lock", "mine", "NX")):
                with self.assertRaisesRegex(ErrorReply, "NOREPLICAS"):
                    node.call(*command)
            self.network.heal()

        self.survive(lambda node: self.network.cut([self.places[node]]), heal, 3.0)
        self.assertIsNone(self.cluster.nodes[0].call("GET", "lock"))

    def test_all_nodes_are_killed(self):
        for node in self.cluster.nodes:
            node.call("INCR", "id")
        for node in self.cluster.nodes:
            node.kill()
        for node in self.cluster.nodes:
            node.start()
        self.assertEqual([node.wait_ready().call("INCR", "id") for node in self.cluster.nodes], [4, 5, 6])


class ShardedFailover(Failover):
    options = ("--cluster-coordinators", "all")


class SyncedFailover(Failover):
    options = ("--appendfsync", "always")


if __name__ == "__main__":
    unittest.main()
