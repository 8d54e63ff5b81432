#!/usr/bin/python3
"""`torc verify` judges a linearizable cluster of real nodes while they are killed, frozen and cut off. The data is
larger than memory, and a node joins and another is drained on the way.

usage: linearizable_soak.py SERVER TORC [--seconds 60] [--seed 1] [--clients 2]
                            [--sharded | --transactions [--colocate]]
"""
import argparse
import collections
import contextlib
import json
import random
import subprocess
import threading
import time

from harness.client import ErrorReply, Gone
from harness.cluster import Cluster
from harness.colocation import changing_rules, colocate
from harness.network import Network
from harness.node import Workplace, die_with_parent
from harness.random_faults import Faults
from harness.wait import wait_for

MEMORY = {False: "12mb", True: "24mb"}  # by --sharded: 1,024 groups take 10 MB before they hold any key
COLD_KEYS = 30_000
COLD_PADDING = "x" * 1000


class ColdWriter(threading.Thread):
    """Overwrites keys that are mostly on disk. Each must show its last acknowledged version, or one in doubt."""

    def __init__(self, nodes, rng):
        super().__init__(daemon=True)
        self.nodes, self.rng = nodes, rng
        self.possible = collections.defaultdict(lambda: {0})
        self.writes, self.wrong = 0, []
        self.is_running = True
        with nodes[0].client(timeout=60) as client:
            replies = client.pipeline([("SET", f"cold:{n}", f"0 {COLD_PADDING}") for n in range(COLD_KEYS)], 200)
        assert set(replies) == {b"OK"}, collections.Counter(map(str, replies))

    def judge(self, key, value):
        if value is None or int(value.split()[0]) not in self.possible[key]:
            self.wrong.append((key, value and value[:20], self.possible[key]))

    def run(self):
        in_doubt = collections.defaultdict(set)  # these may take effect at any later time
        while self.is_running:
            try:
                with self.rng.choice(self.nodes).client(timeout=15) as client:
                    for _ in range(20):
                        key = self.rng.randrange(COLD_KEYS)
                        self.writes += 1
                        in_doubt[key].add(self.writes)
                        self.possible[key].add(self.writes)
                        self.judge(key, client.call("SET", f"cold:{key}", f"{self.writes} {COLD_PADDING}", "GET"))
                        in_doubt[key].remove(self.writes)
                        self.possible[key] = {self.writes} | in_doubt[key]
                        time.sleep(0.005)
            except (Gone, ErrorReply):
                time.sleep(0.05)

    def check(self, node):
        self.is_running = False
        self.join()
        with node.client(timeout=60) as client:
            for key, value in enumerate(client.pipeline([("GET", f"cold:{n}") for n in range(COLD_KEYS)], 200)):
                self.judge(key, value)


def soak(options, cluster, network, stack):
    faults = Faults(cluster, network, random.Random(options.seed))
    first_nodes = [faults.add_node() for _ in range(3)]
    if options.transactions:
        first_nodes.append(faults.add_node())
        cluster.wait_settled()
        first_nodes[0].call("TORC.RING", "COORDINATORS", "AUTO")
        wait_for("the spare has its share", lambda: not first_nodes[0].ring()["spares"], 180)
        if not options.colocate:  # a learned rule would spare the keys their transactions
            cluster.wait_settled()
            colocate(first_nodes, "AUTO", "OFF")
    cluster.wait_settled()
    cold = ColdWriter(cluster.nodes, random.Random(options.seed))
    cold.start()
    verify = subprocess.Popen([options.torc, "verify", *(f"{node.host}:{node.port}" for node in first_nodes), "--json",
                               "--seconds", str(options.seconds + 600), "--clients", str(options.clients)],
                              stdout=subprocess.PIPE, preexec_fn=die_with_parent)
    time.sleep(1)
    if options.colocate:
        stack.enter_context(changing_rules(first_nodes[0], ["torc-verify*", "cold:11*"], pause=5))
        # A change needs all members up, and the faults may leave no time for that.
        wait_for("keys begin to move", lambda: first_nodes[0].field("colocation_generation") != "0", 120)
    begun = time.monotonic()
    faults.run_until(begun + options.seconds / 3)
    faults.join()
    faults.run_until(begun + options.seconds * 2 / 3)
    drained = faults.drain()
    try:
        faults.run_until(begun + options.seconds)
        stack.close()
        cluster.wait_settled(seconds=180)
        verify.terminate()
        report = json.loads(verify.communicate()[0])
    finally:
        drained.kill()
    cold.check(cluster.nodes[0])
    cold_keys = [int(node.info("everything")["cold_keys"]) for node in cluster.nodes]
    moves = (int(cluster.nodes[0].field("colocation_generation")) + 1) // 2
    print(f"faults: {dict(faults.counts)}\nchanges of co-location: {moves}\n"
          f"cold writes: {cold.writes}, keys on disk only: {cold_keys}, "
          f"wrong values: {len(cold.wrong)}\n{json.dumps(report, indent=1)}")
    assert not cold.wrong, cold.wrong[:5]
    assert max(cold_keys) > 0, "no data was cold"
    assert report["verdict"] == "linearizable", report["verdict"]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("server")
    parser.add_argument("torc")
    parser.add_argument("--seconds", type=int, default=60)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--clients", type=int, default=2, help="of each node")
    parser.add_argument("--sharded", action="store_true")
    parser.add_argument("--transactions", action="store_true", help="shard four nodes, and use no hash tags")
    parser.add_argument("--colocate", action="store_true", help="keep moving keys into one slot and back")
    options = parser.parse_args()
    memory = MEMORY[options.sharded or options.transactions]
    directives = ["--cluster-linearizable", "yes", "--protected-mode", "no", "--maxmemory", memory,
                  *(["--cluster-coordinators", "all"] if options.sharded else [])]
    with Workplace("linearizable-soak") as root, Network() as network, contextlib.ExitStack() as stack:
        cluster = Cluster(options.server, root, directives)
        try:
            soak(options, cluster, network, stack)
        finally:
            cluster.stop()


if __name__ == "__main__":
    main()
