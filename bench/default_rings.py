"""Clusters with default settings, on loopback or with a delay between their nodes."""

import contextlib
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from measured_cluster import MeasuredCluster
from harness.delay import DelayingRelay
from harness.node import Workplace
from harness.ports import BUS_OFFSET, free_port
from harness.wait import wait_for


class Ring(NamedTuple):
    nodes: int
    directives: tuple[str, ...] = ()
    is_linearizable: bool = False


RINGS = {
    "three": Ring(3),
    "three-one-coordinator": Ring(3, ("--cluster-coordinators", "one")),
    "three-all-coordinating": Ring(3, ("--cluster-coordinators", "all")),
    "five": Ring(5),
    "three-linearizable": Ring(3, ("--cluster-linearizable", "yes"), is_linearizable=True),
    "five-linearizable": Ring(5, is_linearizable=True),
}


def add_behind_relays(cluster: MeasuredCluster, count: int, round_trip: float, stack: contextlib.ExitStack) -> None:
    """Each node announces a relay as its bus port. Clients reach it directly."""
    seeds: list[str] = []
    for _ in range(count):
        port = free_port()
        relay = stack.enter_context(contextlib.closing(DelayingRelay(port + BUS_OFFSET, round_trip / 2)))
        cluster.add("--cluster-announce-bus-port", relay.port, *(["--cluster-seeds", ",".join(seeds)] if seeds else []),
                    port=port)
        seeds.append(f"127.0.0.1:{relay.port}")


def make_linearizable(cluster: MeasuredCluster) -> None:
    with cluster.nodes[0].client(60) as client:
        wait_for("all keys are linearizable", lambda: client.ask("TORC.RING", "LINEARIZABLE", "ADD", "") == b"OK")
    cluster.wait_settled(seconds=180)


@contextlib.contextmanager
def default_ring(program: str, name: str, round_trip: float = 0,
                 directives: Sequence[str] = ()) -> Iterator[MeasuredCluster]:
    """`name` is a key of RINGS. `round_trip` is in seconds; with 0 the nodes reach each other directly."""
    ring = RINGS[name]
    with Workplace("bench-ring") as root, contextlib.ExitStack() as stack:
        cluster = MeasuredCluster(program, root, provisional=True)
        cluster.options = ["--cluster-enabled", "yes", *ring.directives, *directives]
        stack.callback(cluster.stop)
        if round_trip:
            add_behind_relays(cluster, ring.nodes, round_trip, stack)
            cluster.wait_settled(seconds=180)
        else:
            cluster.form(ring.nodes, seconds=180)
        if ring.is_linearizable:
            if "--cluster-linearizable" not in ring.directives:
                make_linearizable(cluster)
            cluster.wait_for_leaders()
        yield cluster
        cluster.check_alive()
