"""The loads of bench/workloads. Each sends so many operations to a server, and returns their latency."""

import contextlib
import csv
import json
import os
import selectors
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from typing import NamedTuple

import servers  # noqa: F401 (it puts the harness on the path)
from harness.client import ErrorReply
from harness.node import Node

HERE = os.path.dirname(os.path.abspath(__file__))
CLIENT_TESTS = os.path.join(HERE, "..", "tests", "integration", "clients")
KEY = "k:__rand_int__"


class Latency(NamedTuple):
    p50_ms: float
    p99_ms: float


Load = Callable[[Node, int], Latency]


class Case(NamedTuple):
    operations: int  # in each turn
    load: Load
    fill: Load | None = None
    directives: Sequence[str] = ()


def percentiles(milliseconds: Sequence[float]) -> Latency:
    cuts = statistics.quantiles(milliseconds, n=100, method="inclusive")
    return Latency(cuts[49], cuts[98])


def start_benchmark(server: Node, count: int, words: Sequence[str], keys: int = 20_000) -> subprocess.Popen[str]:
    return subprocess.Popen(["redis-benchmark", "-p", str(server.port), "--csv", "-r", str(keys), "-n", str(count),
                             *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def result_of(benchmark: subprocess.Popen[str]) -> Latency:
    output, errors = benchmark.communicate()
    if benchmark.returncode != 0:
        sys.exit(f"redis-benchmark: {errors[-600:]}")
    row = next(csv.DictReader(line for line in output.splitlines() if line.startswith('"')))
    return Latency(float(row["p50_latency_ms"]), float(row["p99_latency_ms"]))


def repeated(*words: str, keys: int = 20_000) -> Load:
    """One command by redis-benchmark, with 50 connections unless the words say otherwise."""
    return lambda server, count: result_of(start_benchmark(server, count, words, keys))


def conversations(commands_of: Callable[[int], list[str]]) -> Load:
    """In each round twenty connections send the commands of one operation, and then all read their replies."""
    def load(server: Node, count: int) -> Latency:
        milliseconds = []
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(server.client(60)) for _ in range(20)]
            for first in range(0, count, len(clients)):
                sent = []
                for number, client in enumerate(clients, first):
                    commands = commands_of(number)
                    sent.append((time.perf_counter(), len(commands)))
                    client.send([command.split() for command in commands])
                for client, (began, replies) in zip(clients, sent):
                    for _ in range(replies):
                        if isinstance(reply := client.read(), ErrorReply):
                            sys.exit(f"{server.name}: {reply}")
                    milliseconds.append((time.perf_counter() - began) * 1000)
        return percentiles(milliseconds)
    return load


def sliding_window(number: int) -> list[str]:
    key, now = f"limit:{number % 200}", time.time_ns() // 1000
    return ["MULTI", f"ZADD {key} {now} {now}", f"ZREMRANGEBYRANK {key} 0 -101", f"ZCARD {key}", f"EXPIRE {key} 60",
            "EXEC"]


def job_in_a_list(number: int) -> list[str]:
    return ["MULTI", "SADD queues mail", f"LPUSH queue:mail {number}{'j' * 300}", "EXEC",
            "BRPOP queue:urgent queue:mail 1"]


def fan_out(server: Node, count: int) -> Latency:
    """Five connections publish to a hundred subscribers. The latency is that of PUBLISH."""
    with contextlib.ExitStack() as stack:
        ready = stack.enter_context(selectors.DefaultSelector())
        for _ in range(100):
            subscriber = stack.enter_context(server.client(60))
            subscriber.call("SUBSCRIBE", "room")
            ready.register(subscriber.socket, selectors.EVENT_READ)
        publishers = start_benchmark(server, count, ["-c", "5", "PUBLISH", "room", "m" * 200])
        while publishers.poll() is None:
            for key, _ in ready.select(0.1):
                os.read(key.fd, 1 << 20)
    return result_of(publishers)


def bullmq_words(nodes: Sequence[Node], *numbers: int) -> list[str]:
    """Installs BullMQ, and returns the command line of bullmq_load.mjs. `numbers` are its arguments after the ports."""
    packages = os.path.join(CLIENT_TESTS, "consumers")
    subprocess.run([os.path.join(CLIENT_TESTS, "install_node_packages"), packages], check=True, stdout=sys.stderr)
    ports = ",".join(str(node.port) for node in nodes)
    return ["node", os.path.join(HERE, "bullmq_load.mjs"), packages, ports, *map(str, numbers)]


def bullmq(server: Node, count: int, queues: int = 1) -> Latency:
    """The latency is that of adding a job."""
    done = subprocess.run(bullmq_words([server], count, queues), check=True, stdout=subprocess.PIPE, timeout=300)
    return percentiles(json.loads(done.stdout))


SET = repeated("SET", KEY, "v" * 300, "EX", "600")
SET_10K = repeated("SET", KEY, "v" * 10_000, keys=5000)
CASES = {
    "set": Case(40_000, SET, SET),
    "get": Case(40_000, repeated("GET", KEY), SET),
    "get-one-client": Case(10_000, repeated("-c", "1", "GET", KEY), SET),
    "mget-20": Case(20_000, repeated("MGET", *[KEY] * 20), SET),
    "set-10k": Case(15_000, SET_10K, SET_10K),
    "get-10k": Case(20_000, repeated("GET", KEY, keys=5000), SET_10K),
    "evicting": Case(80_000, repeated("-P", "8", "SET", KEY, "v" * 1000, keys=10**8),
                     directives=["--maxmemory", "64mb", "--maxmemory-policy", "allkeys-lru"]),
    "connect": Case(5_000, repeated("-k", "0", "-c", "10", "GET", "k")),
    "fan-out": Case(4_000, fan_out),
    "rate-limit": Case(20_000, conversations(sliding_window)),
    "list-queue": Case(15_000, conversations(job_in_a_list)),
    "bullmq": Case(3_000, bullmq),
}
