"""The bytes that a small change to a large value writes to disk, beside Redis' append-only file without rewrites."""

import argparse
import itertools
from collections.abc import Sequence

from measured_cluster import load, measured_cluster, send_commands
from report import Report, count_bytes
from servers import running
from harness.node import Node

MAX_MEMBERS = 200_000
BAR = 3
# Among members of mixed lengths, a page also logs the offsets of those behind the changed one.
MEMBERS = {"one length": "member:<random:6>", "mixed lengths": "member:<random>"}


def written_bytes(servers: Sequence[Node]) -> list[int]:
    """By the kernel's count, so that checkpoints, compaction and hint files are included."""
    return [server.proc_figure("io", "write_bytes") for server in servers]


def bytes_per_increment(options: argparse.Namespace, servers: Sequence[Node], member: str, depth: int) -> float:
    """Returns the figure of the server that writes most. All commands go to the first one."""
    members = min(options.keys, MAX_MEMBERS)
    operations: int = options.operations
    command = f"ZINCRBY scores 1 {member}"
    send_commands(options, servers[0].port, 3 * members, command, members)
    before = written_bytes(servers)
    load(options, servers[0].port, "run", commands=[command], operations=operations, keys=members, connections=50,
         depth=depth)
    return max(now - start for now, start in zip(written_bytes(servers), before)) / operations


def run(options: argparse.Namespace, report: Report) -> None:
    directives = ["--save", "", "--appendonly", "yes"]
    for (lengths, member), depth in itertools.product(MEMBERS.items(), options.depths):
        with running("redis", options.redis, [*directives, "--auto-aof-rewrite-percentage", "0"]) as redis:
            anchor = bytes_per_increment(options, [redis], member, depth)
        with running("torc", options.torc, [*directives, "--io-threads", options.io_threads]) as torc:
            alone = bytes_per_increment(options, [torc], member, depth)
        with measured_cluster(options, *directives) as cluster:
            of_three = bytes_per_increment(options, cluster.nodes, member, depth)
        for where, figure in ("one node", alone), ("the busiest of three", of_three):
            what = f"bytes per ZINCRBY, members of {lengths}, depth {depth}, {where}"
            report.line(what, figure, count_bytes, anchor, "Redis", BAR)
