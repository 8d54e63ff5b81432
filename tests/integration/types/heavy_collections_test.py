#!/usr/bin/env python3
"""Collections that no bus frame holds, on real nodes and under writes: a node is killed, one joins, one drains.

usage: heavy_collections_test.py SERVER [--members N] [--maxmemory SIZE]
"""
import argparse
import contextlib
import itertools
import threading
import time

from harness.client import ErrorReply
from harness.cluster import PATIENT, Cluster, check_equal, insist
from harness.node import Workplace
from harness.wait import wait_for

JOBS, JOB = 8000, b"j" * 10_000


@contextlib.contextmanager
def writes_to(node, acknowledged):
    """Adds members of the score -1 for as long as the block runs."""
    ends = threading.Event()

    def write():
        with node.client(timeout=60) as client:
            while not ends.wait(0.002):
                member = f"late{time.monotonic_ns()}"
                with contextlib.suppress(ErrorReply):
                    attempts.append(member)
                    client.call("ZADD", "scores", -1, member)
                    acknowledged.add(member.encode())

    attempts = []
    writer = threading.Thread(target=write)
    writer.start()
    try:
        yield
    finally:
        ends.set()
        writer.join()
    print(f"{len(acknowledged)} of {len(attempts)} writes acknowledged meanwhile")


def fill(node, members):
    for first in range(0, members, 1000):
        pairs = ((i, f"member{i}") for i in range(first, min(first + 1000, members)))
        insist(node, "ALL", "ZADD", "scores", *itertools.chain(*pairs))
    for first in range(0, JOBS, 50):
        insist(node, "ALL", "HSET", "jobs", *itertools.chain(*((i, JOB) for i in range(first, first + 50))))


def settle(cluster, node, what):
    """Returns the bytes that the node has received since its start."""
    began = time.monotonic()
    cluster.wait_settled(seconds=300)
    received = int(node.info("cluster")["bus_bytes_received"])
    print(f"{what}: settled after {time.monotonic() - began:.1f} s, {received / 1e6:.1f} MB received", flush=True)
    return received


def play(cluster, members):
    first, second, third = cluster.nodes
    fill(first, members)
    third.kill()
    insist(first, "QUORUM", "ZREMRANGEBYSCORE", "scores", 0, 99)
    insist(first, "QUORUM", "HDEL", "jobs", *range(100))
    for node in (first, second):  # with them go the deltas that they keep
        node.kill()
        node.start()
    first.wait_ready()
    second.wait_ready()
    acknowledged = set()
    with writes_to(first, acknowledged):
        third.start()
        third.wait_ready()
        assert settle(cluster, third, "100 elements behind") < JOBS * len(JOB) / 4
        settle(cluster, cluster.add(), "joined")
        second.call("TORC.DRAIN")
        cluster.remove(second)
        settle(cluster, cluster.nodes[-1], "drained")
    wait_for("the hand-off", lambda: second.info("cluster")["hints_pending"] == "0")
    second.kill()
    check_equal(cluster)
    assert acknowledged
    for node in cluster.nodes:
        alone = ("TORC.WITH", "R", "ONE")
        assert node.call(*alone, "ZCOUNT", "scores", 0, "inf") == members - 100
        assert set(node.call(*alone, "ZRANGEBYSCORE", "scores", -1, -1)) >= acknowledged
        assert node.call(*alone, "HMGET", "jobs", 99, 100, JOBS - 1) == [None, JOB, JOB]


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("server")
    parser.add_argument("--members", type=int, default=50_000)
    parser.add_argument("--maxmemory", default="0")
    arguments = parser.parse_args()
    with Workplace("heavy") as root:
        cluster = Cluster(arguments.server, root, (*PATIENT, "--maxmemory", arguments.maxmemory)).form(3)
        play(cluster, arguments.members)
        cluster.stop()


if __name__ == "__main__":
    main()
