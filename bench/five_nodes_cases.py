"""The loads of bench/five-nodes, whose help describes them. Error replies are counted, and don't end a load."""

import collections
import contextlib
import itertools
import os
import pathlib
import random
import selectors
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from default_rings import default_ring
from measured_cluster import MeasuredCluster
from servers import torc_nodes
from workloads_cases import bullmq_words
from harness.client import Client, ErrorReply, checked, encode
from harness.colocation import rules_of

SECONDS = 12  # of each measurement
LEARNING_SECONDS = 60  # the longest wait for co-location rules
PATIENCE_SECONDS = 120  # for one reply
LIMITER = """
local limit = tonumber(redis.call('GET', KEYS[2]))
local count = redis.call('INCR', KEYS[1])
if count == 1 then redis.call('EXPIRE', KEYS[1], 60) end
return count <= limit and 1 or 0
"""


class Figures(NamedTuple):
    first: float  # the one that `text` begins with
    text: str


def errors_among(replies: Iterable[object]) -> str:
    codes = collections.Counter(reply.code for reply in replies if isinstance(reply, ErrorReply))
    return "errors: " + (", ".join(f"{count} {code}" for code, count in codes.most_common()) or "0")


@contextlib.contextmanager
def spread_clients(cluster: MeasuredCluster, count: int) -> Iterator[list[Client]]:
    with contextlib.ExitStack() as stack:
        nodes = itertools.islice(itertools.cycle(cluster.nodes), count)
        yield [stack.enter_context(node.client(PATIENCE_SECONDS)) for node in nodes]


def warm_up(cluster: MeasuredCluster) -> None:
    """Lets the first command on two slots change the ring, and the new coordinators come to trust their copies."""
    cluster.nodes[0].call("LMPOP", 2, "one", "other", "LEFT")
    cluster.wait_settled()
    time.sleep(3)


def sleep_until(moment: float) -> None:
    time.sleep(max(0.0, moment - time.monotonic()))


def transact(client: Client, request: bytes, commands: int) -> object:
    """`request` has so many commands between MULTI and EXEC. Returns the first error, or else EXEC's reply."""
    client.socket.sendall(request)
    replies = [client.read() for _ in range(commands + 2)]
    results = replies[-1] if isinstance(replies[-1], list) else []
    return next((reply for reply in (*replies, *results) if isinstance(reply, ErrorReply)), replies[-1])


def batches(cluster: MeasuredCluster) -> Figures:
    sets = [encode([("SET", f"item:{number}", "v" * 100)]) for number in range(20_000)]

    def write(client: Client) -> list[tuple[float, object]]:
        outcomes = []
        due = start + random.random()
        while due < start + SECONDS:
            request = b"".join([encode([["MULTI"]]), *random.sample(sets, 500), encode([["EXEC"]])])
            sleep_until(due)
            began = time.monotonic()
            reply = transact(client, request, 500)
            outcomes.append((time.monotonic() - began, reply))
            due = max(due + 1, time.monotonic())
        return outcomes

    warm_up(cluster)
    with spread_clients(cluster, 48) as clients, ThreadPoolExecutor(len(clients)) as pool:
        start, cpu_before = time.monotonic(), cluster.cpu_seconds()
        waits, replies = zip(*itertools.chain.from_iterable(pool.map(write, clients)))
        seconds, cpu = time.monotonic() - start, cluster.cpu_seconds() - cpu_before
    done = sum(isinstance(reply, list) for reply in replies)
    cpu_ms = cpu * 1000 / max(done, 1)
    return Figures(cpu_ms, f"{cpu_ms:.1f} ms CPU a batch, {done / seconds:.1f} /s, "
                           f"median {statistics.median(waits) * 1000:.0f} ms, {errors_among(replies)}")


def limiter(cluster: MeasuredCluster) -> Figures:
    warm_up(cluster)
    cluster.nodes[0].call("SET", "allowance", 100)
    digest, = {node.call("SCRIPT", "LOAD", LIMITER) for node in cluster.nodes}
    requests = [encode([("EVALSHA", digest, 2, f"user:{number}", "allowance")]) for number in range(100_000)]
    replies = []
    with spread_clients(cluster, 100) as clients, selectors.DefaultSelector() as waiting:
        start, cpu_before = time.monotonic(), cluster.cpu_seconds()
        for client in clients:
            client.socket.sendall(random.choice(requests))
            waiting.register(client.socket, selectors.EVENT_READ, client)
        while time.monotonic() < start + SECONDS:
            for key, _ in waiting.select(0.1):
                replies.append(key.data.read())
                key.data.socket.sendall(random.choice(requests))
        cpu = cluster.cpu_seconds() - cpu_before
    done = sum(isinstance(reply, int) for reply in replies)
    return Figures(done / SECONDS,
                   f"{done / SECONDS:.0f} /s, {cpu * 1e6 / max(done, 1):.0f} us CPU a call, {errors_among(replies)}")


def zincrby(cluster: MeasuredCluster) -> Figures:
    warm_up(cluster)
    coordinator = cluster.primary_of(cluster.nodes[0].call("CLUSTER", "KEYSLOT", "scores"))
    other = next(node for node in cluster.nodes if node is not coordinator)
    increments = [("ZINCRBY", "scores", 1, f"player:{number}") for number in random.sample(range(10**6), 20_000)]
    request = encode([["MULTI"], *increments, ("SET", "updated", 1), ["EXEC"]])
    with (coordinator.client(PATIENCE_SECONDS) as reader, other.client(PATIENCE_SECONDS) as writer,
          ThreadPoolExecutor(1) as pool):
        for first in range(0, 10**6, 1000):
            reader.call("ZADD", "scores", *(word for n in range(first, first + 1000) for word in (n, f"player:{n}")))
        start = time.monotonic()
        written = pool.submit(transact, writer, request, len(increments) + 1)
        longest = 0.0
        replies: list[object] = []
        while not replies or not written.done():
            began = time.monotonic()
            replies.append(reader.ask("ZSCORE", "scores", "player:1"))
            longest = max(longest, time.monotonic() - began)
            time.sleep(0.005)
        seconds = time.monotonic() - start
    return Figures(longest, f"a reader waits {longest:.2f} s, {errors_among(replies)}; "
                            f"the MULTI takes {seconds:.2f} s, {errors_among([written.result()])}")


def cost_after_learning(cluster: MeasuredCluster, rules: int, jobs_so_far: Callable[[], int]) -> Figures:
    """Measures a running load, once a sharded ring has so many rules or has had its time to learn them."""
    def has_learned() -> bool:
        return len(rules_of(cluster.nodes[0])) >= rules and all(
            node.field("colocation_moving") == "0" for node in cluster.nodes)

    start = time.monotonic()
    while len(cluster.nodes) > 3 and time.monotonic() < start + LEARNING_SECONDS and not has_learned():
        time.sleep(1)
    learning = f", {len(rules_of(cluster.nodes[0]))} rules after {time.monotonic() - start:.0f} s"
    time.sleep(5)
    jobs_before, cpu_before = jobs_so_far(), cluster.cpu_seconds()
    time.sleep(SECONDS)
    cpu, jobs = cluster.cpu_seconds() - cpu_before, jobs_so_far() - jobs_before
    cpu_us = cpu * 1e6 / max(jobs, 1)
    return Figures(cpu_us, f"{cpu_us:.0f} us CPU a job, {jobs / SECONDS:.0f} /s{learning * (len(cluster.nodes) > 3)}")


def queues(cluster: MeasuredCluster) -> Figures:
    def jobs_so_far() -> int:
        with cluster.nodes[0].client(PATIENCE_SECONDS) as client:
            last_ids = client.pipeline([("GET", f"bull:mail{number or ''}:id") for number in range(200)])
        return sum(int(last_id or 0) for last_id in checked(last_ids))

    warm_up(cluster)
    with subprocess.Popen(bullmq_words(cluster.nodes, 10**6, 200, 50)) as load:
        try:
            figures = cost_after_learning(cluster, 200, jobs_so_far)
            if load.poll() is not None:
                sys.exit("bullmq_load.mjs has ended early")
            return figures
        finally:
            load.kill()


def brpop(cluster: MeasuredCluster) -> Figures:
    lists = [f"queue:{number}" for number in range(80)]
    request = encode([("BRPOP", *lists, 2)])
    stopped = threading.Event()
    jobs: list[object] = []
    others: list[object] = []

    def work(client: Client) -> None:
        while not stopped.is_set():
            client.socket.sendall(request)
            reply = client.read()
            (jobs if isinstance(reply, list) else others).append(reply)

    def produce(client: Client) -> None:
        due = time.monotonic()
        while not stopped.is_set():
            others.append(client.ask("LPUSH", random.choice(lists), "j" * 300))
            due = max(due + 1 / 200, time.monotonic() - 0.1)
            sleep_until(due)

    warm_up(cluster)
    with spread_clients(cluster, 21) as (*workers, producer), ThreadPoolExecutor(21) as pool:
        running = [pool.submit(produce, producer), *(pool.submit(work, worker) for worker in workers)]
        try:
            figures = cost_after_learning(cluster, 1, lambda: len(jobs))
        finally:
            stopped.set()
        for each in running:
            each.result()
    return Figures(figures.first, f"{figures.text}, {errors_among(others)}")


def slots(server: str) -> str:
    with default_ring(server, "five") as cluster, cluster.nodes[0].client() as client:
        ranges = len(client.call("CLUSTER", "SLOTS"))
        client.send([("CLUSTER", "SLOTS"), ["PING"]])
        size = sum(map(len, iter(client.input.readline, b"+PONG\r\n")))
    return f"{ranges} ranges, {size} bytes"


def rename(server: str) -> str:
    with torc_nodes(server, 4, ()) as nodes:
        names = [f"large:{number}" for number in range(len(nodes) + 1)]  # no two are in one shard
        with nodes[0].client(PATIENCE_SECONDS) as client:
            for first in range(0, 60_000, 100):
                fields = (word for number in range(first, first + 100) for word in (number, os.urandom(1000)))
                client.call("HSET", names[0], *fields)
        time.sleep(3)
        before = max(node.resident_bytes() for node in nodes)
        for node in nodes:
            pathlib.Path(f"/proc/{node.process.pid}/clear_refs").write_text("5")  # resets the peak
        start, replies = time.monotonic(), []
        for node, (old, new) in zip(nodes, itertools.pairwise(names)):
            with node.client(PATIENCE_SECONDS) as client:
                replies.append(client.ask("RENAME", old, new))
        seconds = (time.monotonic() - start) / len(nodes)
        peak = max(node.peak_bytes() for node in nodes)
    return f"{before >> 20} MB before, peak {peak >> 20} MB, {seconds:.1f} s a RENAME, {errors_among(replies)}"
