"""Mixed load on ten times more data than memory. Cost, memory and disk must stay flat, and every reply be right.

    tables_soak.py path/to/torc-server [--seconds 120] [--maxmemory-mb 32] [--nodes 1] [--rate 10000]

It loads the data, and then prints a row per interval. Half of the commands go to a hot hundredth of the keys. With
several nodes, each column shows the largest node, except that CPU is their sum.
"""
import argparse
import os
import random
import statistics
import sys
import time

from harness.client import checked
from harness.cluster import PATIENT, Cluster
from harness.node import Node, Workplace, figure
from harness.tables import FAR

BATCH = 50
KEY_BYTES = 200  # with its value
ROWS = 24
MOST_GROWTH = {"us/op": 1.5, "rss MB": 1.2, "disk MB": 1.3}  # from the middle third of the run to the last


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("server")
    parser.add_argument("--seconds", type=int, default=120)
    parser.add_argument("--maxmemory-mb", type=int, default=32)
    parser.add_argument("--times", type=float, default=10, help="data as a multiple of maxmemory")
    parser.add_argument("--nodes", type=int, default=1)
    parser.add_argument("--rate", type=int, default=10_000, help="commands per second")
    return parser.parse_args()


def value_of(number, version):
    mixed = (number * 256 + version) * 0x9E3779B97F4A7C15 % (1 << 64)
    return (b'{"id":%d,"version":%d,"name":"user-%x","token":"%016x","visits":%d,"plan":"standard",'
            b'"tags":["newsletter","mobile"],"settings":{"theme":"dark","zone":"UTC"}}'
            % (number, version, mixed >> 40, mixed, mixed % 1000))


class Load:
    """Draws commands, and knows their replies from one byte per key: its version, or 0 if it is deleted."""

    def __init__(self, keys):
        self.versions = bytearray([1]) * keys
        self.rng = random.Random(1)

    def fill(self, client):
        for first in range(0, len(self.versions), 10_000):
            numbers = range(first, min(first + 10_000, len(self.versions)))
            checked(client.pipeline([self.set_command(number) for number in numbers], 500))

    def set_command(self, number):
        expiry = ("EXAT", FAR) if number % 2 else ()
        return ("SET", b"user:%d" % number, value_of(number, self.versions[number]), *expiry)

    def draw(self):
        rng, keys = self.rng, len(self.versions)
        number, kind = rng.randrange(keys // 100 if rng.random() < 0.5 else keys), rng.random()
        name, version = b"user:%d" % number, self.versions[number]
        if kind < 0.5:
            return ("GET", name), value_of(number, version) if version else None
        if kind < 0.55:
            return ("GET", b"missing:%d" % number), None
        if kind < 0.6:
            return ("SET", b"session:%d" % rng.getrandbits(40), value_of(number, 0), "EX", rng.randint(1, 20)), b"OK"
        if kind < 0.62:
            self.versions[number] = 0
            return ("DEL", name), int(version != 0)
        self.versions[number] = version % 255 + 1
        return self.set_command(number), b"OK"

    def run_batch(self, client):
        commands, expected = zip(*(self.draw() for _ in range(BATCH)))
        for command, reply, wanted in zip(commands, client.pipeline(commands), expected):
            assert reply == wanted, f"{command[:2]}: {reply!r} instead of {wanted!r}"


def disk_mb(node):
    total = 0
    for folder, _, names in os.walk(node.directory):
        for name in names:
            try:
                total += os.stat(os.path.join(folder, name)).st_blocks * 512
            except FileNotFoundError:  # replaced by a merge or by compaction
                pass
    return total / (1 << 20)


def run_interval(nodes, client, load, seconds, rate):
    began, spent = time.monotonic(), sum(map(Node.cpu_seconds, nodes))
    commands, slowest = 0, 0.0
    while (sent := time.monotonic()) < began + seconds:
        load.run_batch(client)
        commands += BATCH
        slowest = max(slowest, time.monotonic() - sent)
        time.sleep(max(0.0, began + commands / rate - time.monotonic()))
    return {"ops/s": commands / seconds,
            "us/op": (sum(map(Node.cpu_seconds, nodes)) - spent) * 1e6 / commands,
            "slowest ms": slowest * 1e3,
            "table keys": max(figure(node, "table_keys") for node in nodes),
            "used MB": max(figure(node, "used_memory") for node in nodes) / (1 << 20),
            "rss MB": max(map(Node.resident_bytes, nodes)) / 2**20,
            "disk MB": max(map(disk_mb, nodes))}


def faults(rows, maxmemory_mb):
    third = len(rows) // 3
    for column, most in MOST_GROWTH.items():
        before, after = (statistics.mean(row[column] for row in part) for part in (rows[third:-third], rows[-third:]))
        if after > most * before:
            yield f"{column} grew from {before:.1f} to {after:.1f}"
    if (resident := max(row["rss MB"] for row in rows)) > 1.25 * maxmemory_mb + 30:
        yield f"{resident:.0f} MB were resident"
    if rows[-1]["table keys"] == 0:
        yield "no key went into a table"


def soak(nodes, options):
    load = Load(int(options.times * (options.maxmemory_mb << 20)) // KEY_BYTES)
    with nodes[0].client(timeout=120) as client:
        began = time.monotonic()
        load.fill(client)
        print(f"{len(load.versions)} keys loaded in {time.monotonic() - began:.0f} s", flush=True)
        rows = []
        for number in range(1, ROWS + 1):
            rows.append(run_interval(nodes, client, load, options.seconds / ROWS, options.rate))
            if number == 1:
                print(f"{'s':>6}" + "".join(f"{column:>12}" for column in rows[0]))
            cells = "".join(f"{value:12.0f}" if value >= 1000 else f"{value:12.1f}" for value in rows[-1].values())
            print(f"{number * options.seconds / ROWS:6.0f}{cells}", flush=True)
    found = list(faults(rows, options.maxmemory_mb))
    assert not found, "; ".join(found)


def main():
    options = parse_options()
    directives = ["--appendonly", "yes", "--tables", "yes", "--maxmemory", f"{options.maxmemory_mb}mb"]
    with Workplace("tables-soak") as root:
        cluster = Cluster(os.path.abspath(options.server), root, [*directives, *PATIENT])
        try:
            if options.nodes == 1:
                cluster.nodes.append(Node(cluster.binary, root, "server", directives).start().wait_ready())
            else:
                cluster.form(options.nodes)
            soak(cluster.nodes, options)
        finally:
            cluster.stop()


if __name__ == "__main__":
    sys.exit(main())
