#!/usr/bin/python3
"""Times `torc restore` against `torc import` of the same keys, each into an empty server.

    restore_speed.py DIRECTORY_OF_PROGRAMS [--keys 2000000] [--nodes 1] [--rounds 3]

The data is strings of 100 bytes, plus a tenth as many hashes of ten fields. With --nodes 3, the source and the
targets are clusters.
"""

import argparse
import os
import statistics
import subprocess
import sys
import time

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "integration"))
from cluster_harness import PATIENT, Cluster, Workplace  # noqa: E402 (found by the line above)

FILL_STEP = 10_000


def start(programs: str, root: str, name: str, nodes: int) -> Cluster:
    cluster = Cluster(os.path.join(programs, "torc-server"), root, PATIENT, name)
    if nodes > 1:
        return cluster.form(nodes)
    cluster.options = []
    cluster.add()
    return cluster


def fill(cluster: Cluster, keys: int) -> None:
    with cluster.nodes[0].client(timeout=120) as client:
        for first in range(0, keys, FILL_STEP):
            numbers = range(first, min(keys, first + FILL_STEP))
            client.pipeline([("SET", f"key:{number}", os.urandom(50).hex()) for number in numbers])
            fields = [word for field in range(10) for word in (f"field:{field}", os.urandom(10).hex())]
            client.pipeline([("HSET", f"hash:{number}", *fields) for number in numbers[::10]])


def seconds_of(words: list[str], directory: str) -> float:
    begin = time.monotonic()
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL, cwd=directory)
    return time.monotonic() - begin


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs")
    parser.add_argument("--keys", type=int, default=2_000_000)
    parser.add_argument("--nodes", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    torc = os.path.abspath(os.path.join(options.programs, "torc"))
    with Workplace("restore-speed") as root:
        source = start(options.programs, root, "source", options.nodes)
        fill(source, options.keys)
        keys = source.nodes[0].call("DBSIZE")
        for words in (["backup", "backup"], ["export", "dump.rdb"]):
            seconds_of([torc, *words, "--from", f"127.0.0.1:{source.nodes[0].port}"], root)
        source.stop()
        seconds: dict[str, list[float]] = {"import": [], "restore": []}
        for number in range(options.rounds):
            for command, operand in (("import", "dump.rdb"), ("restore", "backup")):
                target = start(options.programs, root, f"{command}{number}-", options.nodes)
                to = f"127.0.0.1:{target.nodes[0].port}"
                seconds[command].append(seconds_of([torc, command, operand, "--to", to], root))
                if target.nodes[0].call("DBSIZE") != keys:
                    sys.exit(f"torc {command} has left keys out")
                target.stop()
        for command, times in seconds.items():
            median = statistics.median(times)
            print(f"torc {command:8} {keys} keys in {median:.2f} s, {keys / median:,.0f} a second")


if __name__ == "__main__":
    main()
