"""While the one coordinator is dead, a pipeline takes as few round trips between nodes as before. Relays delay the
traffic between the nodes, so that a pipeline's time tells its round trips.

    dead_coordinator_test.py path/to/torc-server [unittest arguments]
"""
import itertools
import time

from default_case import DefaultCase, ask_until_served, main, report, run_all
from harness.delay import DelayingRelay
from harness.ports import BUS_OFFSET, free_port

ROUND_TRIP = 0.04  # seconds
WRITES = 100
FEW_ROUND_TRIPS = 4.5  # three, and an allowance for the time that the nodes and relays compute
TRYING_SECONDS = 8


class DeadCoordinator(DefaultCase):
    def add_behind_a_relay(self):
        port = free_port()
        relay = DelayingRelay(port + BUS_OFFSET, ROUND_TRIP / 2)
        self.addCleanup(relay.close)
        seeds = ",".join(f"127.0.0.1:{other.port}" for other in self.relays.values())
        node = self.cluster.add("--cluster-announce-bus-port", relay.port,
                                *(["--cluster-seeds", seeds] if seeds else []), port=port)
        self.relays[node] = relay

    def round_trips(self, node):
        """Repeats a pipeline until it is fast, since a busy machine only adds time. Returns the best result."""
        best, deadline = float("inf"), time.monotonic() + TRYING_SECONDS
        while best > FEW_ROUND_TRIPS and time.monotonic() < deadline:
            keys = [f"key:{next(self.numbers)}" for _ in range(WRITES)]
            began = time.monotonic()
            run_all(node, [("SET", key, key) for key in keys])
            best = min(best, (time.monotonic() - began) / ROUND_TRIP)
            self.written += keys
        self.assertGreaterEqual(best, 1, "the nodes bypass the relays")
        return best

    def expect_few_round_trips(self, nodes, when):
        counts = {node.name: round(self.round_trips(node), 1) for node in nodes}
        report(f"{when}, {WRITES} SETs take these round trips: {counts}")
        self.assertLessEqual(max(counts.values()), FEW_ROUND_TRIPS, when)

    def test_a_pipeline_takes_few_round_trips(self):
        self.relays, self.written, self.numbers = {}, [], itertools.count()
        for _ in range(3):
            self.add_behind_a_relay()
        self.cluster.wait_settled()
        coordinator, *others = self.cluster.nodes
        self.cluster.switch_to(coordinator)
        self.expect_few_round_trips(others, "with all nodes up")

        coordinator.kill()
        self.relays[coordinator].close()
        self.cluster.wait_settled()
        self.expect_service()
        self.expect_few_round_trips(others, "with the coordinator dead")
        self.assertEqual(ask_until_served(others[0], [("EXISTS", *self.written)]), [len(self.written)])


if __name__ == "__main__":
    main()
