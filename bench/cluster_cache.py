"""A cluster as a cache: what its reads cost beside `noeviction`, and its hit rate beside that of Redis.

`cost` sends Zipf-distributed GETs to one node of a cache that is far from full.

`hit_rate` plays an application that stores each key that it has missed. It sends at a fixed rate, because LRU counts in
seconds. Redis then gets the same requests, and as much memory as it needs for the number of keys that the cluster kept.
"""

import argparse
import itertools
import random
import statistics
import time
from collections.abc import Sequence
from typing import NamedTuple

from default_rings import default_ring
from measured_cluster import MeasuredCluster, load
from report import Report, micro
from servers import running
from harness.client import checked
from harness.node import Node, figure

POLICIES = ("allkeys-lru", "allkeys-lfu")
ZIPF_EXPONENT = 0.99
BATCH = 100
REQUESTS_PER_SECOND = 10_000
CACHED_KEYS = 200_000
VALUE = b"v" * 2000
MAXMEMORY = "24mb"
HIT_RATE_BAR = 1.0  # percentage points below that of Redis


def percent(share: float) -> str:
    return f"{100 * share:.1f} %"


def forwards(nodes: Sequence[Node]) -> int:
    return sum(figure(node, "forwards") for node in nodes)


def cost_under(options: argparse.Namespace, cluster: MeasuredCluster, policy: str, depth: int) -> tuple[float, float]:
    """Returns all nodes' CPU seconds per GET, and the share of GETs that were forwarded."""
    cluster.configure("maxmemory-policy", policy)
    entry = next(node for node in cluster.nodes if node is not cluster.primary_of(0))
    operations = options.operations // 10 if depth == 1 else options.operations
    forwards_before, cpu_before = forwards(cluster.nodes), cluster.cpu_seconds()
    load(options, entry.port, "run", on_one_processor=True, keys=options.keys, size=options.size, depth=depth,
         connections=50, operations=operations, zipf=ZIPF_EXPONENT)
    return (cluster.cpu_seconds() - cpu_before) / operations, (forwards(cluster.nodes) - forwards_before) / operations


def cost(options: argparse.Namespace, report: Report) -> None:
    for name in options.rings or ["three"]:
        with default_ring(options.torc, name, directives=["--maxmemory", "4gb"]) as cluster:
            cluster.fill(options, options.keys, options.size)
            for depth in options.depths:
                turns = [[cost_under(options, cluster, policy, depth) for policy in ("noeviction", *POLICIES)]
                         for _ in range(options.turns + 1)][1:]
                anchor, *figures = ([statistics.median(values) for values in zip(*side)] for side in zip(*turns))
                for policy, (cpu, forwarded) in zip(POLICIES, figures):
                    what = f"{name}, {policy}, depth {depth}"
                    report.line(f"CPU of GET, {what}", cpu, micro, anchor[0], "noeviction")
                    report.print(f"forwarded GETs, {what}", percent(forwarded), f"{percent(anchor[1])} noeviction",
                                 "", "", None)


class Outcome(NamedTuple):
    hit_rate: float
    keys: int  # at the end


def cache_aside(nodes: Sequence[Node], seconds: float) -> Outcome:
    """Sends its batches to the nodes in turn. The hit rate is that of `seconds` after twice as long a warm-up."""
    weights = list(itertools.accumulate(rank ** -ZIPF_EXPONENT for rank in range(1, CACHED_KEYS + 1)))
    rng, clients, misses = random.Random(1), [node.client(60) for node in nodes], []
    batches = int(seconds * REQUESTS_PER_SECOND / BATCH)
    begin = time.monotonic()
    for number, client in zip(range(3 * batches), itertools.cycle(clients)):
        time.sleep(max(0, begin + number * BATCH / REQUESTS_PER_SECOND - time.monotonic()))
        keys = [f"key:{rank}" for rank in rng.choices(range(CACHED_KEYS), cum_weights=weights, k=BATCH)]
        replies = checked(client.pipeline([("GET", key) for key in keys]))
        missed = [key for key, reply in zip(keys, replies) if reply is None]
        checked(client.pipeline([("SET", key, VALUE) for key in missed]))
        misses.append(len(missed))
    for client in clients:
        client.close()
    return Outcome(1 - sum(misses[-batches:]) / (batches * BATCH), nodes[0].call("DBSIZE"))


def redis_with_room_for(options: argparse.Namespace, policy: str, keys: int) -> Outcome:
    with running("redis", options.redis, ["--save", "", "--maxmemory-policy", policy]) as redis:
        with redis.client() as client:
            checked(client.pipeline([("SET", f"key:{number}", VALUE) for number in range(keys)], BATCH))
            client.call("CONFIG", "SET", "maxmemory", figure(redis, "used_memory"))
            client.call("FLUSHALL")
        return cache_aside([redis], options.seconds)


def hit_rate(options: argparse.Namespace, report: Report) -> None:
    for name, policy, is_spread in itertools.product(options.rings or ["three"], POLICIES, (True, False)):
        directives = ["--maxmemory", MAXMEMORY, "--maxmemory-policy", policy]
        with default_ring(options.torc, name, directives=directives) as cluster:
            # The founder is the only coordinator, if there is just one.
            torc = cache_aside(cluster.nodes if is_spread else cluster.nodes[-1:], options.seconds)
        redis = redis_with_room_for(options, policy, torc.keys)
        report.print(f"hit rate, {name}, {policy}, clients on {'all nodes' if is_spread else 'one node'}",
                     f"{percent(torc.hit_rate)} with {torc.keys} keys",
                     f"{percent(redis.hit_rate)} with {redis.keys} keys in Redis", "",
                     f"<= {HIT_RATE_BAR:.0f} point less", 100 * (redis.hit_rate - torc.hit_rate) <= HIT_RATE_BAR)
