"""Measures the CPU time that a server spends on commands of bench/search, with the work that follows their replies."""

import contextlib
import glob
import itertools
import operator
import sys
import time
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

import servers  # noqa: F401 (it puts the harness on the path)
from harness.client import ErrorReply
from harness.node import Node
from harness.wait import wait_for

Command = Sequence[object]

PATIENCE_SECONDS = 3600
TURNS = 3
WITHOUT_FILES = ["--save", "", "--appendonly", "no"]


class Answers(NamedTuple):
    cpu_seconds: float  # per command
    replies: list[Any]


def accepted(server: Node, reply: Any) -> Any:
    if isinstance(reply, ErrorReply):
        sys.exit(f"{server.name}: {reply}")
    return reply


def has_runnable_thread(server: Node) -> bool:
    for path in glob.glob(f"/proc/{server.process.pid}/task/*/stat"):
        with contextlib.suppress(OSError), open(path) as file:  # threads may end
            if file.read().rsplit(")", 1)[1].split()[0] == "R":
                return True
    return False


def wait_for_rest(server: Node) -> float:
    """Returns the monotonic time since which the server has used less than a twentieth of a core."""
    window_seconds = 0.25

    def rests_since() -> float | None:
        begin, cpu_before = time.monotonic(), server.cpu_seconds()
        time.sleep(window_seconds)
        is_busy = server.cpu_seconds() - cpu_before > window_seconds / 20 or has_runnable_thread(server)
        return None if is_busy else begin

    return float(wait_for(f"{server.name} comes to rest", rests_since, PATIENCE_SECONDS, pause=0))


def cpu_to_load(server: Node, commands: Iterable[Command]) -> float:
    """Sends the commands in pipelines, and returns the server's CPU seconds until it is at rest."""
    before, rest = server.cpu_seconds(), iter(commands)
    with server.client(PATIENCE_SECONDS) as client:
        while pipeline := list(itertools.islice(rest, 256)):
            for reply in client.pipeline(pipeline):
                accepted(server, reply)
    wait_for_rest(server)
    return float(server.cpu_seconds() - before)


def ask(server: Node, commands: Sequence[Command], connections: int) -> Answers:
    """Each connection has one command under way."""
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(server.client(PATIENCE_SECONDS)) for _ in range(connections)]
        for client in clients:
            client.call("PING")
        before, replies = server.cpu_seconds(), []
        for first in range(0, len(commands), connections):
            turn = list(zip(clients, commands[first:first + connections]))
            for client, command in turn:
                client.send([command])
            replies += [accepted(server, client.read()) for client, _ in turn]
        spent = server.cpu_seconds() - before
    return Answers(spent / len(commands), replies)


def ask_in_turns(sides: Sequence[tuple[Node, Sequence[Command]]], connections: int) -> list[Answers]:
    """Returns the median turn of each server."""
    turns = [[ask(server, commands, connections) for server, commands in sides] for _ in range(TURNS)]
    return [sorted(own, key=operator.attrgetter("cpu_seconds"))[TURNS // 2] for own in zip(*turns)]
