"""Measures single commands for bench/growth: the CPU time of a server or cluster, and the bytes that it writes."""

import contextlib
import re
import statistics
import string
import time
from collections.abc import Iterator
from typing import NamedTuple

import servers  # noqa: F401 (it puts the harness on the path)
from growth_cases import Case, Shape
from harness.client import Client, ErrorReply
from harness.node import Node
from harness.wait import wait_for

KEYS = {"k": "{a}k", "k2": "{a}k2", "small": "{a}small", "t": "{a}t", "far": "{b}far"}
END_MARK = "end-of-the-measured-command"
REPETITIONS = 5  # so that the median passes over two that move a value into pages
REPETITIONS_OF_WHOLES = 3
WAITS_PER_CLIENT = 40  # more than the repetitions of a shape's cases
PATIENCE_SECONDS = 300


class Cost(NamedTuple):
    cpu_us: float
    logged: float
    replicated: float


class Counter(NamedTuple):
    """A field of INFO that counts bytes."""

    section: str
    field: str


class Refused(Exception):
    """The server answered a command with an error."""


class Meter:
    """Sends commands to the first of `nodes`, and sums the costs over all of them."""

    def __init__(self, nodes: list[Node], logged: Counter | None = None, replicated: Counter | None = None) -> None:
        self.clients = [node.client(PATIENCE_SECONDS) for node in nodes]
        self.clocks = [node.cpu_clock() for node in nodes]
        self.counters = (logged, replicated)
        self.words: dict[str, str] = {}
        self.serial = 1000

    @contextlib.contextmanager
    def holding(self, shape: Shape, size: int) -> Iterator[None]:
        """Replaces all data with the shape at this size."""
        self.words = {**KEYS, "n": str(size), "half": str(size // 2), "big": "x" * size}
        self.run(self.expand("FLUSHALL; " + shape.first))
        self.run([command for number in range(1, size + 1) for command in self.expand(shape.each, number)]
                 if shape.each else [])
        self.run(self.expand(shape.last + "; SETNX $small v"))
        if shape.settle_seconds:
            time.sleep(shape.settle_seconds)
        with contextlib.ExitStack() as waiters:
            if shape.waiter:
                for number in range(1, size + 1):
                    waiter = waiters.enter_context(Client(self.clients[0].address))
                    waiter.send(self.expand(shape.waiter, number) * WAITS_PER_CLIENT)
                wait_for("all clients block", lambda: self.count(Counter("clients", "blocked_clients")) >= size)
            yield

    def measure(self, case: Case) -> Cost:
        """Returns the median of each cost over a few repetitions."""
        self.run(self.expand("DEL $t"))
        costs = [self.repeat(case) for _ in range(REPETITIONS_OF_WHOLES if case.whole else REPETITIONS)]
        return Cost(*(statistics.median(figures) for figures in zip(*costs)))

    def repeat(self, case: Case) -> Cost:
        self.serial += 1
        self.run(self.expand(case.before))
        command = self.expand(case.command)
        self.cpu_at_rest()
        bytes_before = [self.count(counter) for counter in self.counters]
        cpu_before = self.cpu_at_rest()
        self.run_unparsed(command[0])
        cpu_ns = self.cpu_at_rest() - cpu_before
        logged, replicated = (self.count(counter) - before for counter, before in zip(self.counters, bytes_before))
        self.run(self.expand(case.after))
        return Cost(cpu_ns / 1000 / len(self.clients), logged / len(self.clients), replicated)

    def expand(self, templates: str, number: int = 0) -> list[list[str]]:
        text = string.Template(templates).substitute(self.words, i=number or self.serial)
        return [command.split() for command in text.split(";") if command.strip()]

    def run(self, commands: list[list[str]]) -> None:
        for command, reply in zip(commands, self.clients[0].pipeline(commands)):
            if isinstance(reply, ErrorReply):
                raise Refused(f"{command[0]}: {reply}")

    def run_unparsed(self, command: list[str]) -> None:
        """Parsing a large reply would take far longer than the command."""
        client = self.clients[0]
        client.send([command, ["ECHO", END_MARK]])
        first = tail = client.input.read1(1 << 20)
        while not tail.endswith(END_MARK.encode() + b"\r\n"):
            more = client.input.read1(1 << 20)
            if not more:
                raise ConnectionError(f"the server closed the connection during {command[0]}")
            tail = tail[-len(END_MARK) - 2:] + more
        if first.startswith(b"-"):
            raise Refused(f"{command[0]}: {first.splitlines()[0][1:].decode()}")

    def cpu_at_rest(self) -> int:
        """The kernel updates another process' clock when a thread stops running, so this waits until it stands."""
        now = 0
        for _ in range(200):
            earlier, now = now, sum(time.clock_gettime_ns(clock) for clock in self.clocks)
            if now == earlier:
                break
            time.sleep(0.0001)
        return now

    def count(self, counter: Counter | None) -> int:
        if counter is None:
            return 0
        pattern = re.compile(rb"^" + counter.field.encode() + rb":(\d+)", re.M)
        return sum(int(pattern.findall(client.call("INFO", counter.section))[0]) for client in self.clients)
