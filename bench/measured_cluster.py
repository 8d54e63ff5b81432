"""A cluster of Torc nodes under measurement: started by the integration tests' harness, loaded by bench-load."""

import argparse
import contextlib
import os
import re
import subprocess
import sys
from collections.abc import Sequence

from servers import pinned
from harness.cluster import Cluster
from harness.node import Workplace


def loader_beside(server: str) -> str:
    return os.path.join(os.path.dirname(server), "bench-load")


def load_words(options: argparse.Namespace, port: int, verb: str, **values: object) -> list[str]:
    """The command line of bench-load."""
    named = {"port": port, **values}
    return [options.loader, verb, *(word for name, value in named.items() for word in (f"--{name}", str(value)))]


def figures_of(output: str) -> dict[str, float]:
    return {name: float(value) for name, value in re.findall(r"(\w+)=([\d.]+)", output)}


def load(options: argparse.Namespace, port: int, verb: str, on_one_processor: bool = False,
         commands: Sequence[str] = (), **values: object) -> dict[str, float]:
    """Runs bench-load and returns its figures. A benchmark with errors or wrong answers measures nothing: it ends."""
    words = [*load_words(options, port, verb, **values), *commands]
    result = subprocess.run(pinned(words) if on_one_processor else words, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        sys.exit(f"{' '.join(words)}: {result.stdout.strip()} {result.stderr.strip()}")
    return figures_of(result.stdout)


def send_commands(options: argparse.Namespace, port: int, count: int, pattern: str, keys: int) -> None:
    """Sends them in deep pipelines. command_pattern.h describes `pattern`, whose <random> stays below `keys`."""
    load(options, port, "run", commands=[pattern], operations=count, keys=keys, connections=2, depth=256)


class MeasuredCluster(Cluster):
    def cpu_seconds(self):
        return sum(node.cpu_seconds() for node in self.nodes)

    def configure(self, name, value):
        for node in self.nodes:
            node.call("CONFIG", "SET", name, value)

    def fill(self, options, keys, size):
        load(options, self.nodes[0].port, "fill", keys=keys, size=size)

    def owners_file(self):
        """Who coordinates what, as bench-load --owners reads it."""
        path = os.path.join(self.root, "owners")
        with open(path, "w") as file:
            for first, last, owner, *_ in self.nodes[0].call("CLUSTER", "SLOTS"):
                file.write(f"{first} {last} {owner[1]}\n")
        return path


@contextlib.contextmanager
def measured_cluster(options, *directives, nodes=3):
    """Comparisons that start by the clock would be measured along with what is to be: they are put off."""
    with Workplace("bench-cluster") as root:
        cluster = MeasuredCluster(options.torc, root, ["--anti-entropy-interval", "3600",
                                                       "--io-threads", str(options.io_threads), *directives])
        try:
            yield cluster.form(nodes)
        finally:
            cluster.stop()
