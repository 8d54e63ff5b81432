"""Server processes under measurement. Importing this module puts tests/harness on the path, so it comes first."""

import contextlib
import os
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests"))
from harness.cluster import Cluster  # noqa: E402 (found by the line above)
from harness.node import Node, Workplace  # noqa: E402
from harness.wait import wait_for  # noqa: E402


def pinned(words):
    """The load generator's command line, on the last processor where there are several."""
    return ["taskset", "-c", str(os.cpu_count() - 1), *words] if os.cpu_count() > 1 else words


def timed_start(server):
    """Starts it; returns the seconds until it answered a command on data."""
    begin = time.monotonic()
    server.start().wait_ready("GET key:000000000000", pause=0.005)
    return time.monotonic() - begin


@contextlib.contextmanager
def running(name: str, program: str, arguments: Sequence[object]) -> Iterator[Node]:
    """A Node in a directory of its own."""
    with tempfile.TemporaryDirectory(prefix="torc-bench-") as root:
        server = Node(program, root, name, arguments)
        try:
            timed_start(server)
            yield server
        finally:
            server.kill()


@contextlib.contextmanager
def primary_and_replicas(program: str, count: int, directives: Sequence[str]) -> Iterator[list[Node]]:
    with contextlib.ExitStack() as stack:
        primary = stack.enter_context(running("primary", program, [*directives, "--repl-diskless-sync-delay", "0"]))
        follow = ["--replicaof", "127.0.0.1", primary.port]
        replicas = [stack.enter_context(running("replica", program, [*directives, *follow])) for _ in range(count - 1)]
        wait_for("the replicas are in sync",
                 lambda: all(replica.info("replication")["master_link_status"] == "up" for replica in replicas))
        yield [primary, *replicas]


@contextlib.contextmanager
def torc_nodes(program: str, count: int, directives: Sequence[str]) -> Iterator[list[Node]]:
    """The nodes of a new cluster, its founder first."""
    with Workplace("bench") as root:
        cluster = Cluster(program, root)
        cluster.options = ["--cluster-enabled", "yes", *directives]
        try:
            cluster.form(count)
            yield cluster.nodes
        finally:
            cluster.stop()
