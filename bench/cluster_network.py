"""What a delay between the nodes costs a client that is next to its node.

`round_trips` divides the time of a pipeline of 100 commands by the round trip between nodes. Each node in turn is the
client's, and the line has the worst node's median. The rate limiters recur, because a read lease would serve the reads
of keys that nobody has written lately. All other keys are new.

`latency` compares one connection's latency with that of a primary whose two replicas are as far away. The primary
answers before its replicas have the write, unless the client sends WAIT, so each line has both anchors. Torc's figures
are the medians at its best and its worst node, and the ratio is that of the worst to the primary with WAIT.

The relays are Python threads, which add about a tenth of a millisecond each way. Both sections therefore measure the
round trip that a relay really gives.
"""

import argparse
import contextlib
import itertools
import statistics
import time
from collections.abc import Callable, Iterator, Sequence

from default_rings import RINGS, default_ring
from report import Report, milli
from servers import running
from harness.client import Client, checked
from harness.delay import DelayingRelay
from harness.node import Node
from harness.wait import wait_for

Command = Sequence[object]
Unit = Callable[[int], list[Command]]  # the commands for one object, job or limiter

PIPELINE_COMMANDS = 100
VALUE = "v" * 100
NUMBERS = itertools.count()


def rate_limiter(number: int) -> list[Command]:
    key = f"limit:{number}"
    return [("GET", key), ("INCR", key), ("EXPIRE", key, 60), ("TTL", key)]


def sliding_window(number: int) -> list[Command]:
    key = f"window:{number % 25}"
    return [("ZREMRANGEBYSCORE", key, 0, number - 100), ("ZCARD", key), ("ZADD", key, number, number),
            ("EXPIRE", key, 60)]


# The unit, and the most round trips allowed on three and on five leaderless nodes.
PIPELINES: dict[str, tuple[Unit, dict[int, int]]] = {
    "SET": (lambda n: [("SET", f"key:{n}", VALUE)], {3: 2, 5: 3}),
    "HSET, then ZADD to one index": (lambda n: [("HSET", f"object:{n}", "field", VALUE), ("ZADD", "index", n, n)],
                                     {3: 4, 5: 6}),
    "SET, then PUBLISH": (lambda n: [("SET", f"key:{n}", VALUE), ("PUBLISH", "news", n)], {3: 4, 5: 6}),
    "GET, INCR, EXPIRE and TTL of 25 limiters": (lambda n: rate_limiter(n % 25), {3: 4, 5: 45}),
    "GET, INCR, EXPIRE and TTL of one limiter": (lambda _: rate_limiter(0), {3: 4, 5: 45}),
    "ZREMRANGEBYSCORE, ZCARD, ZADD and EXPIRE of 25 limiters": (sliding_window, {3: 4, 5: 45}),
    "MSET of two keys": (lambda n: [("MSET", f"left:{n}", VALUE, f"right:{n}", VALUE)], {3: 4, 5: 6}),
    "DEL of two keys": (lambda n: [("DEL", f"left:{n}", f"right:{n}")], {3: 4, 5: 6}),
}


def seconds_of(client: Client, commands: list[Command]) -> float:
    begin = time.monotonic()
    checked(client.pipeline(commands))
    return time.monotonic() - begin


def real_round_trip(options: argparse.Namespace, round_trip: float) -> float:
    """Returns the median time of a PING through a relay, in seconds."""
    with running("echo", options.torc, []) as server, \
            contextlib.closing(DelayingRelay(server.port, round_trip / 2)) as relay, \
            Client(("127.0.0.1", relay.port)) as client:
        return statistics.median(seconds_of(client, [("PING",)]) for _ in range(50))


def pipeline_seconds(client: Client, unit: Unit) -> float:
    numbers = list(itertools.islice(NUMBERS, PIPELINE_COMMANDS // len(unit(0))))
    if unit(0)[0][0] == "DEL":
        checked(client.pipeline([("SET", key, VALUE) for number in numbers for key in unit(number)[0][1:]]))
    return seconds_of(client, [command for number in numbers for command in unit(number)])


def median_pipeline_seconds(node: Node, unit: Unit, turns: int) -> float:
    """A pipeline that takes half a second isn't repeated, since noise hardly changes its figure."""
    times: list[float] = []
    with node.client(60) as client:
        while len(times) < turns and sum(times) < 0.5:
            times.append(pipeline_seconds(client, unit))
    return statistics.median(times)


def round_trips(options: argparse.Namespace, report: Report) -> None:
    delay = (options.round_trip or 10) / 1e3
    trip = real_round_trip(options, delay)
    for name in options.rings or RINGS:
        report.note(f"round-trips: {name}, {milli(trip)} between nodes")
        ring = RINGS[name]
        with default_ring(options.torc, name, delay) as cluster:
            for what, (unit, bars) in PIPELINES.items():
                if options.pipelines not in what:
                    continue
                trips = [median_pipeline_seconds(node, unit, options.turns) / trip for node in cluster.nodes]
                bar = None if ring.is_linearizable else bars[ring.nodes]
                # The fraction of a round trip is the time that the nodes compute.
                report.print(f"round trips, {name}: {what}", f"{max(trips):.1f}", f"{min(trips):.1f} at the best node",
                             "", f"<= {bar}" if bar else "", round(max(trips)) <= bar if bar else None)


def mixed(number: int) -> list[Command]:
    """The ten commands of a web request: a session, a rate limiter, an object with its index, and a message."""
    return [("GET", "session"), ("SET", f"key:{number}", VALUE), *rate_limiter(number),
            ("HSET", f"object:{number}", "field", VALUE), ("ZADD", "index", number, number),
            ("PUBLISH", "news", number), ("GET", f"key:{number}")]


REQUESTS: dict[str, Unit] = {
    "GET": lambda _: [("GET", "session")],
    "SET": lambda n: [("SET", f"key:{n}", VALUE)],
    "a mixed pipeline of 10": mixed,
    "a mixed pipeline of 100": lambda _: [command for n in itertools.islice(NUMBERS, 10) for command in mixed(n)],
}


@contextlib.contextmanager
def distant_replicas(program: str, round_trip: float) -> Iterator[Node]:
    """Yields a primary of Redis or Valkey, whose two replicas follow it through a relay."""
    words = ["--save", "", "--appendonly", "yes", "--repl-diskless-sync-delay", "0"]
    with contextlib.ExitStack() as stack:
        primary = stack.enter_context(running("primary", program, words))
        relay = stack.enter_context(contextlib.closing(DelayingRelay(primary.port, round_trip / 2)))
        for _ in range(2):
            stack.enter_context(running("replica", program, [*words, "--replicaof", "127.0.0.1", relay.port]))
        with primary.client() as client:
            wait_for("both replicas acknowledge a write",
                     lambda: client.pipeline([("SET", "session", VALUE), ("WAIT", 2, 100)])[1] == 2)
        yield primary


def median_latency(node: Node, unit: Unit, seconds: float, suffix: Sequence[Command] = ()) -> float:
    times = []
    with node.client(60) as client:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            times.append(seconds_of(client, [*unit(next(NUMBERS)), *suffix]))
    return statistics.median(times)


def latency(options: argparse.Namespace, report: Report) -> None:
    delay = (options.round_trip or 1) / 1e3
    report.line("latency of a PING between two nodes", real_round_trip(options, delay), milli)
    seconds = options.seconds / 10
    with distant_replicas(options.redis, delay) as primary:
        anchors = {what: (median_latency(primary, unit, seconds),
                          median_latency(primary, unit, seconds, [] if what == "GET" else [("WAIT", 1, 0)]))
                   for what, unit in REQUESTS.items()}
    for name in options.rings or RINGS:
        report.note(f"latency: {name}")
        with default_ring(options.torc, name, delay) as cluster:
            cluster.nodes[0].call("SET", "session", VALUE)
            for what, unit in REQUESTS.items():
                figures = [median_latency(node, unit, seconds) for node in cluster.nodes]
                alone, waiting = anchors[what]
                report.print(f"latency, {name}: {what}", f"{milli(min(figures))} to {milli(max(figures))}",
                             f"{milli(alone)} primary, {milli(waiting)} with WAIT 1", f"{max(figures) / waiting:.2f}",
                             "", None)
