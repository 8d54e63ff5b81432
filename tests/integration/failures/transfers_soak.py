#!/usr/bin/python3
"""Clients run leaderless transactions on five nodes, of which one at a time is killed, frozen or cut off. No two
transactions share a key, so each must take effect whole and once, or not at all.

usage: transfers_soak.py SERVER [--seconds 60] [--seed 1] [--clients 4] [--upgrade-from OLD_SERVER]
"""
import argparse
import collections
import itertools
import random
import threading
import time

from harness.client import ErrorReply, Gone
from harness.cluster import Cluster
from harness.network import Network
from harness.node import Workplace
from harness.random_faults import Faults
from harness.wait import wait_for

# Each command adds one to what its read returns, or takes one from it.
CHANGES = [(("DECR",), ("GET",)), (("INCR",), ("GET",)), (("RPUSH", "job"), ("LLEN",)),
           (("XADD", "*", "f", "v"), ("XLEN",)), (("HINCRBY", "f", 1), ("HGET", "f")),
           (("ZINCRBY", 1, "m"), ("ZSCORE", "m"))]
SIZES = [2] * 30 + [6] * 5 + [40]


def commands_of(name, size, part):
    """`part` is 0 for the changes, and 1 for the reads."""
    return [(change[part][0], f"{name}:{number}", *change[part][1:])
            for number, change in zip(range(size), itertools.cycle(CHANGES))]


class Transfers(threading.Thread):
    def __init__(self, node, number):
        super().__init__(daemon=True)
        self.node, self.number, self.rng = node, number, random.Random(number)
        self.outcomes = []  # the name, the size, and "done", "refused" or "in doubt"
        self.is_running = True
        self.start()

    def transact(self, client):
        name, size = f"{self.number}:{len(self.outcomes)}", self.rng.choice(SIZES)
        self.outcomes.append([name, size, "in doubt"])
        reply = client.pipeline([("MULTI",), ("GET", "setting"), *commands_of(name, size, 0), ("EXEC",)])[-1]
        if not isinstance(reply, ErrorReply):
            self.outcomes[-1][2] = "done"
        elif reply.code != "INDOUBT":
            self.outcomes[-1][2] = "refused"

    def run(self):
        while self.is_running:
            try:
                with self.node.client(timeout=15) as client:
                    while self.is_running:
                        self.transact(client)
                        time.sleep(0.05)
            except Gone:
                time.sleep(0.1)


def wrong_outcomes(node, outcomes):
    allowed = {"done": [{1}], "refused": [{0}], "in doubt": [{0}, {1}]}
    with node.client(timeout=60) as client:
        counts = iter(client.pipeline([read for name, size, _ in outcomes for read in commands_of(name, size, 1)], 200))
    found = [(name, outcome, [abs(int(count or 0)) for count in itertools.islice(counts, size)])
             for name, size, outcome in outcomes]
    return [(name, outcome, counts) for name, outcome, counts in found if set(counts) not in allowed[outcome]]


def upgrade(cluster, server):
    for node in cluster.nodes:
        time.sleep(3)
        node.binary = server
        cluster.restart([node])


def soak(options, cluster, network):
    faults = Faults(cluster, network, random.Random(options.seed))
    for _ in range(5):
        faults.add_node()
        cluster.wait_settled(seconds=180)
    clients = [Transfers(node, number) for number, node in enumerate(cluster.nodes * options.clients)]
    if options.upgrade_from:
        upgrade(cluster, options.server)
    end = time.monotonic() + options.seconds
    while time.monotonic() < end:
        time.sleep(faults.rng.uniform(1, 3))
        fault = faults.rng.choice([faults.kill, faults.freeze, faults.cut, faults.cut])
        fault()
        faults.counts[fault.__name__] += 1
        cluster.wait_settled(seconds=180)
    for client in clients:
        client.is_running = False
    for client in clients:
        client.join()
    wait_for("no lock is left", lambda: all(node.field("transaction_lock_tables") == "0" for node in cluster.nodes))
    outcomes = [outcome for client in clients for outcome in client.outcomes]
    wrong = [one for node in cluster.nodes[:2] for one in wrong_outcomes(node, outcomes)]
    totals = collections.Counter(outcome for _, _, outcome in outcomes)
    print(f"faults: {dict(faults.counts)}\ntransactions: {dict(totals)}\nwrong: {len(wrong)}")
    assert not wrong, wrong[:5]
    assert totals["done"] > len(outcomes) / 2, totals
    cluster.check_alive()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("server")
    parser.add_argument("--seconds", type=int, default=60, help="of the faults")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--clients", type=int, default=4, help="of each node")
    parser.add_argument("--upgrade-from", help="begin with this server, and replace it under load before the faults")
    options = parser.parse_args()
    with Workplace("transfers-soak") as root, Network() as network:
        cluster = Cluster(options.upgrade_from or options.server, root)
        cluster.options = ["--cluster-enabled", "yes", "--protected-mode", "no"]
        try:
            soak(options, cluster, network)
        finally:
            cluster.stop()


if __name__ == "__main__":
    main()
