#!/usr/bin/python3
"""Five nodes run MULTI, INCR and GET on 20 counters, and one is cut off for 2 s. All serve again 3 s after healing.

It needs root, network namespaces and nftables.

usage: contended_outage_test.py SERVER [--rounds N]
"""
import argparse
import random
import threading
import time

from harness.client import ErrorReply, Gone
from harness.cluster import Cluster, form_apart
from harness.network import Network, Place
from harness.node import Node, Workplace

COUNTERS = [f"{number}-counter" for number in range(20)]
CLIENTS_PER_NODE = 3
CUT_SECONDS = 2
RECOVERY_SECONDS = 3
WATCHED_SECONDS = 8  # after healing
SLOW_SECONDS = 1  # a command that takes longer counts as hanging


class CounterClient(threading.Thread):
    """Sends random commands to one node, and notes the last one that failed or hung."""

    def __init__(self, node: Node, seed: int) -> None:
        super().__init__(daemon=True)
        self.node = node
        self.rng = random.Random(seed)
        self.is_stopped = False
        self.last_trouble = (0.0, "")  # its end by the monotonic clock, and a description

    def commands(self) -> list[tuple[str, ...]]:
        first, second = self.rng.sample(COUNTERS, 2)
        return self.rng.choice([[("GET", first)], [("INCR", first)],
                                [("MULTI",), ("INCR", first), ("INCR", second), ("EXEC",)]])

    def run(self) -> None:
        with self.node.client(90) as client:
            while not self.is_stopped:
                commands, began = self.commands(), time.monotonic()
                try:
                    reply = client.pipeline(commands)[-1]
                except Gone as error:
                    self.last_trouble = (time.monotonic(), f"{self.node.name}: {error}")
                    return
                ended = time.monotonic()
                if isinstance(reply, ErrorReply) or ended - began > SLOW_SECONDS:
                    self.last_trouble = (
                        ended, f"{self.node.name}: {commands[0][0]} took {ended - began:.1f} s: {reply}")
                time.sleep(self.rng.uniform(0, 0.01))


def outage_after_cut(cluster: Cluster, network: Network, place: Place) -> tuple[float, str]:
    """Returns the seconds from healing to the end of the last command that failed or hung, and that command."""
    clients = [CounterClient(node, seed) for seed, node in enumerate(cluster.nodes * CLIENTS_PER_NODE)]
    for client in clients:
        client.start()
    time.sleep(1)
    network.cut([place])
    time.sleep(CUT_SECONDS)
    network.heal()
    healed = time.monotonic()
    time.sleep(WATCHED_SECONDS)
    for client in clients:
        client.is_stopped = True
    for client in clients:
        client.join()
    ended, description = max(client.last_trouble for client in clients)
    return max(ended - healed, 0), description


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("server")
    parser.add_argument("--rounds", type=int, default=2)
    arguments = parser.parse_args()
    with Workplace("contended-outage") as root, Network() as network:
        cluster = Cluster(arguments.server, root)
        cluster.options = ["--cluster-enabled", "yes"]
        try:
            places = form_apart(cluster, network, 5)
            for number in range(arguments.rounds):
                cluster.wait_settled()
                seconds, description = outage_after_cut(cluster, network, places[number % len(places)])
                print(f"round {number + 1}: service was back {seconds:.1f} s after healing ({description})", flush=True)
                assert seconds <= RECOVERY_SECONDS, "the outage lasted too long"
            cluster.check_alive()
        finally:
            cluster.stop()


if __name__ == "__main__":
    main()
