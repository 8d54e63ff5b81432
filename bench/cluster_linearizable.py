"""The linearizable level beside the level `quorum`, and beside three nodes of etcd.

Both Torc clusters have one coordinator, run at the same time and take turns. The first turn isn't counted, and each
line has the medians. `direct`: all connections go to the leader or coordinator. `forwarded`: to another node.

Torc and etcd both sync every write, and get it at their leader from 50 connections. h2load sends etcd's gRPC requests,
which costs it less than any client library would. It can only repeat one request, so etcd writes one key, whereas Torc
writes random ones. etcd's writes are counted by its revision.
"""
# The other modules of this folder have no type annotations.
# mypy: allow-untyped-calls

import argparse
import contextlib
import json
import os
import statistics
import struct
import subprocess
import time
from collections.abc import Iterator
from typing import Any

from cluster_cpu import cost
from measured_cluster import load, measured_cluster
from report import Report, count, micro
from harness.node import Workplace, die_with_parent
from harness.ports import free_port

CPU_BAR = 1.2
ETCD_BAR = 5.0
CONNECTIONS = 50
LINEARIZABLE = ("--cluster-linearizable", "yes")
QUORUM = ("--cluster-coordinators", "one")


def ports_of(cluster: Any) -> dict[str, int]:
    leader = cluster.coordinator()
    return {"direct": leader.port, "forwarded": next(node.port for node in cluster.nodes if node is not leader)}


def latency(options: argparse.Namespace, port: int, verb: str) -> float:
    """The median in seconds, of one connection that waits for each reply."""
    figures = load(options, port, "run", keys=options.keys, size=options.size, connections=1, depth=1,
                   operations=max(options.operations // 100, 100), writes=100 if verb == "SET" else 0)
    return float(figures["p50_us"]) / 1e6


def medians(turns: list[list[float]]) -> list[float]:
    return [statistics.median(side) for side in zip(*turns[1:])]


def beside_quorum(options: argparse.Namespace, report: Report) -> None:
    report.note("linearizable: two clusters of three nodes")
    with measured_cluster(options, *LINEARIZABLE) as strong, measured_cluster(options, *QUORUM) as quorum:
        sides = [(cluster, ports_of(cluster)) for cluster in (strong, quorum)]
        for cluster, _ in sides:
            cluster.catch_up = lambda: time.sleep(0.1)
            cluster.fill(options, options.keys, options.size)
        rounds = range(options.turns + 1)
        for verb in ("SET", "GET"):
            for way in ("direct", "forwarded"):
                for depth in options.depths:
                    figure, anchor = medians([[cost(options, cluster, ports[way], verb, depth)
                                               for cluster, ports in sides] for _ in rounds])
                    report.line(f"CPU of linearizable {verb}, {way}, depth {depth}", figure, micro, anchor, "quorum",
                                CPU_BAR)
                figure, anchor = medians([[latency(options, ports[way], verb) for _, ports in sides] for _ in rounds])
                report.line(f"latency of linearizable {verb}, {way}", figure, micro, anchor, "quorum")
        for cluster, _ in sides:
            cluster.check_alive()


class Etcd:
    """Three nodes on this machine, with default settings."""

    def __init__(self, root: str) -> None:
        self.root = root
        self.urls = [f"http://127.0.0.1:{free_port()}" for _ in range(3)]
        peers = [f"http://127.0.0.1:{free_port()}" for _ in range(3)]
        members = ",".join(f"etcd{n}={peer}" for n, peer in enumerate(peers))
        self.processes = []
        for n, (url, peer) in enumerate(zip(self.urls, peers)):
            with open(os.path.join(root, f"etcd{n}.log"), "wb") as log:
                self.processes.append(subprocess.Popen(
                    ["etcd", "--name", f"etcd{n}", "--data-dir", os.path.join(root, f"etcd{n}"),
                     "--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", peer,
                     "--initial-advertise-peer-urls", peer, "--initial-cluster", members],
                    stdout=log, stderr=subprocess.STDOUT, preexec_fn=die_with_parent))

    def leader(self) -> tuple[str, int]:
        """Returns the leader's URL and revision."""
        for _ in range(60):
            asked = subprocess.run(["etcdctl", "--endpoints", ",".join(self.urls), "endpoint", "status", "-w", "json"],
                                   capture_output=True, text=True, check=False)
            for member in json.loads(asked.stdout) if asked.returncode == 0 else []:
                status = member["Status"]
                if status.get("leader") == status["header"]["member_id"]:
                    return member["Endpoint"], status["header"]["revision"]
            time.sleep(0.5)
        raise SystemExit("etcd elects no leader")

    def writes_per_second(self, size: int, depth: int, seconds: int) -> float:
        request = os.path.join(self.root, "request")
        with open(request, "wb") as file:
            file.write(grpc_put(b"key:000000000000", b"v" * size))
        url, before = self.leader()
        subprocess.run(["h2load", "-d", request, "-H", "content-type: application/grpc", "-H", "te: trailers",
                        "-c", str(CONNECTIONS), "-m", str(depth), "-D", str(seconds), f"{url}/etcdserverpb.KV/Put"],
                       capture_output=True, check=True)
        return (self.leader()[1] - before) / seconds

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()


def varint(number: int) -> bytes:
    return bytes([number]) if number < 0x80 else bytes([number & 0x7f | 0x80]) + varint(number >> 7)


def grpc_put(key: bytes, value: bytes) -> bytes:
    """A PutRequest, whose fields 1 and 2 are the key and the value, in gRPC's frame."""
    message = b"\x0a" + varint(len(key)) + key + b"\x12" + varint(len(value)) + value
    return struct.pack(">BI", 0, len(message)) + message


@contextlib.contextmanager
def etcd_cluster() -> Iterator[Etcd]:
    with Workplace("bench-etcd") as root:
        etcd = Etcd(root)
        try:
            yield etcd
        finally:
            etcd.stop()


def beside_etcd(options: argparse.Namespace, report: Report) -> None:
    report.note("etcd: three nodes of each, syncing every write")
    seconds = max(int(options.seconds) // 2, 1)
    with measured_cluster(options, *LINEARIZABLE, "--appendfsync", "always") as torc, etcd_cluster() as etcd:
        port = ports_of(torc)["direct"]
        for depth in (1, 16):
            figure, anchor = medians([
                [load(options, port, "run", keys=options.keys, size=options.size, connections=CONNECTIONS,
                      depth=depth, seconds=seconds, writes=100)["rps"],
                 etcd.writes_per_second(options.size, depth, seconds)] for _ in range(options.turns + 1)])
            if anchor == 0:
                raise SystemExit("etcd took no write")
            report.print(f"synced writes per second, depth {depth}", count(figure), f"{count(anchor)} etcd",
                         f"{figure / anchor:.2f}", f">= {ETCD_BAR:.2f} x", figure >= ETCD_BAR * anchor)
        torc.check_alive()
