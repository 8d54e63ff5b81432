#!/usr/bin/env python3
"""A cluster with several times its memory on disk: whatever goes on in the background, memory stays bounded.

Three nodes get more data than maxmemory; many keys are deleted, whose tombstones are reaped; a fourth node joins and is
filled. Each node's resident memory is watched all the time.

usage: cluster_memory_test.py SERVER [--maxmemory MB] [--data MB] [--size BYTES] [--deletes N] [--horizon SECONDS]
                                     [--allowed MB] [--first-port N]
"""
import argparse
import threading
import time
import typing

from harness.client import Client
from harness.cluster import Cluster
from harness.node import Workplace
from harness.wait import wait_for

BATCH = 200


class Watch:
    """The most that any node had resident, since it was last asked."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.most = 0
        self.ended = False
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self) -> None:
        while not self.ended:
            self.most = max([self.most, *(node.resident_bytes() >> 20 for node in list(self.cluster.nodes))])
            time.sleep(0.1)

    def take(self) -> int:
        most, self.most = self.most, 0
        return most


def call_all(client: Client, commands: typing.Iterable[list[object]]) -> None:
    batch: list[list[object]] = []
    for command in [*commands]:
        batch.append(command)
        if len(batch) == BATCH:
            client.pipeline(batch)
            batch = []
    client.pipeline(batch)


def total(cluster: Cluster, field: str) -> int:
    return sum(int(node.info("cluster")[field]) for node in cluster.nodes)


def run(words: argparse.Namespace, root: str) -> None:
    cluster = Cluster(words.server, root,
                      ["--maxmemory", f"{words.maxmemory}mb", "--tombstone-horizon", str(words.horizon)])
    ports = iter(range(words.first_port, words.first_port + 4)) if words.first_port else None

    def add() -> None:
        cluster.add(**({"port": next(ports)} if ports else {}))

    try:
        for _ in range(3):
            add()
        cluster.wait_settled()
        watch = Watch(cluster)
        value = b"v" * words.size
        keys = words.data * 1000 * 1000 // words.size
        with cluster.nodes[0].client(60) as client:
            call_all(client, (["SET", f"key:{n}", value] for n in range(keys)))
            most = {"filling": watch.take()}
            call_all(client, (["DEL", f"key:{n}"] for n in range(words.deletes)))
        time.sleep(2)
        watch.take()
        cpu = cluster.nodes[0].cpu_seconds()
        time.sleep(3)
        print(f"idle with tombstones: {(cluster.nodes[0].cpu_seconds() - cpu) / 3:.1%} CPU", flush=True)
        wait_for("all tombstones are reaped", lambda: total(cluster, "tombstones") == 0, seconds=60 + words.horizon)
        most["reaping"] = watch.take()
        began = time.monotonic()
        add()
        cluster.wait_settled(seconds=180)
        wait_for("all is handed over", lambda: total(cluster, "hints_pending") == 0, seconds=180)
        most["joining"] = watch.take()
        print(f"joined in {time.monotonic() - began:.0f} s", flush=True)
        watch.ended = True
        left = [int(node.call("DBSIZE")) for node in cluster.nodes]
        print(f"most resident: {most} MB; keys by node: {left}", flush=True)
        assert left[0] == keys - words.deletes, left
        for phase, megabytes in most.items():
            assert megabytes <= words.allowed, f"{phase}: {megabytes} MB resident"
    finally:
        cluster.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("server")
    parser.add_argument("--maxmemory", type=int, default=20)
    parser.add_argument("--data", type=int, default=60)
    parser.add_argument("--size", type=int, default=500, help="of a value, in bytes")
    parser.add_argument("--deletes", type=int, default=3000)
    parser.add_argument("--horizon", type=int, default=5)
    parser.add_argument("--allowed", type=int, default=150)
    parser.add_argument("--first-port", type=int, default=0)
    words = parser.parse_args()
    with Workplace("cluster-memory") as root:
        run(words, root)


if __name__ == "__main__":
    main()
