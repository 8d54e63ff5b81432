"""The cases of bench/latency. Each prepares one side's servers, and measures them while they do some work."""

import os
import time
from collections.abc import Callable, Sequence
from typing import NamedTuple

from latency_side import GET, LEAD_SECONDS, CaseFailed, Result, Side
from harness.wait import wait_for

NO_REWRITES = ("--auto-aof-rewrite-percentage", "0")
UNIQUE = 10**12  # random numbers below this hardly ever repeat
MEMBERS_PER_COMMAND = 100


class Case(NamedTuple):
    run: Callable[[Side], Result]
    directives: Sequence[str] = ()
    torc_directives: Sequence[str] = ()


def wait_quietly(side: Side, what: str, condition: Callable[[], bool]) -> None:
    """INFO would disturb the measurement, so the polling begins only near its end."""
    time.sleep(side.options.seconds - 2 * LEAD_SECONDS)
    wait_for(what, condition)


def steady(side: Side) -> Result:
    """The servers have nothing else to do."""
    side.fill()
    return side.measure("keyspace_hits")


def snapshot(side: Side) -> Result:
    """BGSAVE saves 400,000 keys. A single Torc also writes dump.rdb, while a cluster node only makes links."""
    keys = 400_000
    side.fill(keys)

    def save() -> None:
        side.first.call("BGSAVE")
        wait_quietly(side, "the save ends", lambda: side.total("rdb_bgsave_in_progress") == 0)
    return side.measure("rdb_saves", save, keys=keys)


def compaction(side: Side) -> Result:
    """A second client overwrites values of 10 KB at 25 MB/s. Torc compacts its log, and the peer rewrites its own."""
    overwrite, keys = "SET page:<random> <letters:10000>", 3000
    counter = "compactions" if side.is_torc else "aof_rewrites"
    side.fill()
    side.fill(17_000, overwrite, keys)

    def compact() -> None:
        before = side.total(counter)
        if not side.is_torc:
            for server in side.servers:
                server.call("BGREWRITEAOF")
        wait_quietly(side, "the log is compacted", lambda: side.total(counter) > before)
    with side.paced(2500, [overwrite], keys) as writer:
        time.sleep(0.2)
        result = side.measure(counter, compact)
    result.figures["errors"] += writer["errors"]
    return result


def eviction(side: Side) -> Result:
    """Each SET adds a value of 1 KB to a full cache of 64 MB."""
    keys = 120_000
    side.fill(keys, "SET k:<number> <letters:1000>")
    return side.measure("evicted_keys", commands=[GET, "SET new:<number> <letters:1000>"], keys=keys)


def expiry(side: Side) -> Result:
    """200,000 keys expire at once. Three nodes are measured for 9 s, which includes the purge of the tombstones."""
    began = time.time()
    side.fill()
    lifetime = 1.2 + 4 * (time.time() - began)  # the next fill is four times as large
    for _ in range(3):
        expires_at = time.time() + lifetime
        side.fill(200_000, f"SET brief:<number> <letters:20> PXAT {expires_at * 1000:.0f}")
        early = expires_at - (LEAD_SECONDS + 0.2) - time.time()
        if early > 0:
            time.sleep(early)
            return side.measure("expired_keys", lambda: time.sleep(8 if len(side.servers) > 1 else 0))
        lifetime = 2 * (lifetime - early)
    raise CaseFailed("writing the keys took longer than they lived")


def growth(side: Side) -> Result:
    """Each SET adds a key. After a second there are 458,752, at which Valkey doubles its hash table."""
    side.fill(458_752 - side.options.rate // 2, "SET k:<number> <letters:20>")
    counter = "index_bytes" if side.is_torc else "used_memory_overhead"
    return side.measure(counter, commands=[GET, "SET new:<number> <letters:20>"])


def measure_removal(side: Side, *command: str) -> Result:
    def remove() -> None:
        with side.first.client(60) as client:
            if not isinstance(reply := client.ask(*command), int) or reply == 0:
                raise CaseFailed(f"{command[0]} answered {reply}")
    return side.measure("keyspace_hits", remove)


def deletion(side: Side) -> Result:
    """DEL removes a set of 500,000 members."""
    side.fill()
    side.fill(500_000 // MEMBERS_PER_COMMAND, "SADD large" + " member:<random>" * MEMBERS_PER_COMMAND, UNIQUE)
    return measure_removal(side, "DEL", "large")


def trim(side: Side) -> Result:
    """ZREMRANGEBYSCORE removes the lower 100,000 of a sorted set's 200,000 members."""
    scores = 200_000 // MEMBERS_PER_COMMAND
    side.fill()
    side.fill(scores, "ZADD large" + " <number> member:<random>" * MEMBERS_PER_COMMAND, UNIQUE)
    return measure_removal(side, "ZREMRANGEBYSCORE", "large", "0", str(scores // 2 - 1))


def cold(side: Side) -> Result:
    """Only GETs, at a fifth of the rate, read 200 MB. Torc has 64 MB and no page cache, and the peer has no limit."""
    keys = 200_000
    side.fill(keys, "SET k:<number> <letters:1000>")
    side.for_each_file(lambda descriptor: os.posix_fadvise(descriptor, 0, 0, os.POSIX_FADV_DONTNEED))
    counter = "cold_reads" if side.is_torc else "keyspace_hits"
    return side.measure(counter, commands=[GET], keys=keys, rate=side.options.rate // 5)


CASES = {
    "steady": Case(steady),
    "snapshot": Case(snapshot, ("--dbfilename", "dump.rdb", *NO_REWRITES)),
    "compaction": Case(compaction, NO_REWRITES),
    "eviction": Case(eviction, ("--maxmemory", "64mb", "--maxmemory-policy", "allkeys-lru", *NO_REWRITES)),
    "expiry": Case(expiry),
    "growth": Case(growth),
    "deletion": Case(deletion),
    "trim": Case(trim),
    "cold": Case(cold, NO_REWRITES, torc_directives=("--maxmemory", "64mb")),
}
