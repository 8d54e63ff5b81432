"""The servers of Torc or of its peer in one case of bench/latency, and the loads on them."""

import argparse
import contextlib
import os
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from measured_cluster import figures_of, load_words, send_commands
from harness.node import Node
from harness.wait import wait_for

KEYS = 50_000
GET = "GET k:<random>"
GETS_AND_SETS = (GET, "SET k:<random> <letters:200>")
CONNECTIONS = 31  # an odd number, so that each sends both commands
LEAD_SECONDS = 0.5  # of the measured load, before an event and after it
NEW_COORDINATOR_SECONDS = 2  # a new coordinator reads from the replicas before each write for so long


class CaseFailed(Exception):
    pass


class Result(NamedTuple):
    figures: dict[str, float]  # as bench-load names them
    work: str


class Side:
    """Clients use the first server."""

    def __init__(self, servers: Sequence[Node], is_torc: bool, options: argparse.Namespace) -> None:
        self.servers, self.is_torc, self.options = servers, is_torc, options
        self.first = servers[0]
        self.wait_for_calm()
        if is_torc and len(servers) > 1:
            time.sleep(NEW_COORDINATOR_SECONDS)

    def wait_for_calm(self) -> None:
        zeros = ("loading", "unsettled_shards", "aof_rewrite_in_progress", "aof_rewrite_scheduled")
        wait_for("the servers come to rest", lambda: self.total(*zeros) == 0)

    def total(self, *fields: str) -> int:
        """The sum of these fields of INFO over all servers. One that a server lacks counts as 0."""
        infos = [server.info("everything") for server in self.servers]
        return sum(int(info.get(field, 0)) for info in infos for field in fields)

    def fill(self, count: int = KEYS, command: str = "SET k:<number> <letters:200>", keys: int = 1) -> None:
        """`keys` is the limit of <random>. The files are synced afterwards, so that no write-back is measured."""
        try:
            send_commands(self.options, self.first.port, count, command, keys)
        except SystemExit as failure:
            raise CaseFailed(failure) from None
        self.for_each_file(os.fdatasync)

    def for_each_file(self, act: Callable[[int], None]) -> None:
        """`act` is given a file descriptor."""
        paths = [os.path.join(folder, name) for server in self.servers
                 for folder, _, names in os.walk(server.directory) for name in names]
        for path in paths:
            with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:  # compaction goes on
                act(file.fileno())

    @contextlib.contextmanager
    def paced(self, rate: int, commands: Sequence[str], keys: int) -> Iterator[dict[str, float]]:
        """Runs an open loop during the block. The dictionary has bench-load's figures afterwards."""
        words = load_words(self.options, self.first.port, "pace", rate=rate, keys=keys, connections=CONNECTIONS)
        figures: dict[str, float] = {}
        with subprocess.Popen([*words, *commands], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as load:
            yield figures
            figures.update(figures_of(load.communicate()[0]))
        if not figures.get("operations"):
            raise CaseFailed("bench-load has no result")

    def measure(self, counter: str, event: Callable[[], None] = lambda: None, commands: Sequence[str] = GETS_AND_SETS,
                keys: int = KEYS, rate: int | None = None) -> Result:
        """Times the commands before, during and after the event. The field `counter` of INFO must rise meanwhile."""
        self.wait_for_calm()
        before, end = self.total(counter), time.monotonic() + self.options.seconds
        with self.paced(rate or self.options.rate, commands, keys) as figures:
            time.sleep(LEAD_SECONDS)
            event()
            time.sleep(max(end - time.monotonic(), LEAD_SECONDS))
        if (rise := self.total(counter) - before) <= 0:
            raise CaseFailed(f"{counter} has not risen; try more --seconds")
        return Result(figures, f"{counter} {rise}")
