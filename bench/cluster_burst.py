"""Many connections send all their SETs at once, several times in a row. Overload must only delay them.

The connections are spread over the nodes. The keys are written calmly first, so that a node's resident memory at rest
is what its data needs. During each burst, a quiet client of each node sends a SET every 10 ms and waits for its reply.
"""

import argparse
import collections
import concurrent.futures
import re
import selectors
import threading
import time
from collections.abc import Iterator, Sequence

from default_rings import default_ring
from report import Report, bytes_of, count, plain_seconds
from harness.client import ErrorReply, connect, encode
from harness.node import Node

CHUNK = 1000  # commands that are encoded at a time
EXTRA_MEMORY_BAR = 300e6
QUIET_BAR_SECONDS = 1.0
SILENCE_SECONDS = 120
REST_SECONDS = 3
ERROR_CODE = re.compile(rb"^-(\w+)", re.MULTILINE)


class Commands:
    """Encodes SETs fast enough that Python isn't the bottleneck. They wrap around after about `keys` keys."""

    def __init__(self, keys: int, size: int) -> None:
        self.template = encode([("SET", f"key:########:{number:03}", "v" * size) for number in range(CHUNK)])
        self.chunks = max(keys // CHUNK, 1)

    def of_connection(self, connection: int, commands: int) -> Iterator[bytes]:
        firsts = range(0, commands, CHUNK)
        for chunk, first in enumerate(firsts, connection * len(firsts)):
            whole = self.template.replace(b"########", b"%08d" % (chunk % self.chunks))
            yield whole[:len(whole) // CHUNK * min(CHUNK, commands - first)]


class Sender:
    """One connection, which sends without waiting for replies."""

    def __init__(self, node: Node, chunks: Iterator[bytes], commands: int) -> None:
        self.socket = connect(node.address, timeout=SILENCE_SECONDS)
        self.socket.setblocking(False)
        self.chunks = chunks
        self.unsent = memoryview(next(chunks))
        self.unanswered = commands
        self.partial_line = b""

    def send(self) -> None:
        self.unsent = self.unsent[self.socket.send(self.unsent):] or memoryview(next(self.chunks, b""))

    def receive(self, errors: collections.Counter[str]) -> None:
        data = self.socket.recv(1 << 16)
        if not data:
            raise ConnectionResetError
        lines, end, self.partial_line = (self.partial_line + data).rpartition(b"\n")
        self.unanswered -= (lines + end).count(b"\n")
        if b"-" in lines:
            errors.update(code.decode() for code in ERROR_CODE.findall(lines))

    def serve(self, events: int, errors: collections.Counter[str]) -> None:
        try:
            if events & selectors.EVENT_READ:
                self.receive(errors)
            if events & selectors.EVENT_WRITE and self.unsent:
                self.send()
        except ConnectionError:
            errors["closed connection"] += self.unanswered
            self.unanswered = 0


def send_all(senders: Sequence[Sender]) -> collections.Counter[str]:
    """Returns the number of failed commands by their error code."""
    errors: collections.Counter[str] = collections.Counter()
    with selectors.DefaultSelector() as selector:
        for sender in senders:
            selector.register(sender.socket, selectors.EVENT_READ | selectors.EVENT_WRITE, sender)
        while selector.get_map():
            ready = selector.select(SILENCE_SECONDS)
            if not ready:
                raise SystemExit(f"burst: no reply for {SILENCE_SECONDS} s")
            for key, events in ready:
                key.data.serve(events, errors)
                if not key.data.unanswered:
                    selector.unregister(key.fileobj)
                    key.data.socket.close()
                elif not key.data.unsent:
                    selector.modify(key.fileobj, selectors.EVENT_READ, key.data)
    return errors


def be_quiet_client(node: Node, is_over: threading.Event) -> tuple[float, list[str]]:
    """Returns its longest wait in seconds, and the codes of its errors."""
    longest, errors = 0.0, []
    with node.client(SILENCE_SECONDS) as client:
        while not is_over.wait(0.01):
            begin = time.monotonic()
            reply = client.ask("SET", f"quiet:{begin * 100 % 100:.0f}", "v")
            longest = max(longest, time.monotonic() - begin)
            if isinstance(reply, ErrorReply):
                errors.append(f"{reply.code} of a quiet client")
    return longest, errors


def one_burst(options: argparse.Namespace, report: Report, what: str, nodes: Sequence[Node],
              commands: Commands) -> None:
    senders = [Sender(nodes[number % len(nodes)], commands.of_connection(number, options.burst), options.burst)
               for number in range(options.connections)]
    is_over = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
        quiet_clients = [pool.submit(be_quiet_client, node, is_over) for node in nodes]
        begin = time.monotonic()
        try:
            errors = send_all(senders)
        finally:
            is_over.set()
        report.line(f"{what}: time", time.monotonic() - begin, plain_seconds)
    waits, quiet_errors = zip(*(client.result() for client in quiet_clients))
    errors.update(code for codes in quiet_errors for code in codes)
    report.limit(f"{what}: errors", errors.total(), count, 0,
                 ", ".join(f"{number} {code}" for code, number in errors.most_common()))
    report.limit(f"{what}: a quiet client's longest wait", max(waits), plain_seconds, QUIET_BAR_SECONDS)


def run(options: argparse.Namespace, report: Report) -> None:
    commands = Commands(min(options.keys, options.connections * options.burst), options.size)
    for name in options.rings or ["three"]:
        report.note(f"burst: {name}, {options.connections} connections with {options.burst} SETs each")
        with default_ring(options.torc, name) as cluster:
            for chunk in range(commands.chunks):
                if errors := send_all([Sender(cluster.nodes[0], commands.of_connection(chunk, CHUNK), CHUNK)]):
                    raise SystemExit(f"burst: errors before the first burst: {dict(errors)}")
            time.sleep(REST_SECONDS)
            at_rest = [node.resident_bytes() for node in cluster.nodes]
            for number in range(1, options.rounds + 1):
                one_burst(options, report, f"burst {number}, {name}", cluster.nodes, commands)
            for node, rest in zip(cluster.nodes, at_rest):
                report.limit(f"bursts, {name}: peak memory of {node.name} beyond that at rest",
                             node.peak_bytes() - rest, bytes_of, EXTRA_MEMORY_BAR, f"{bytes_of(rest)} at rest")
