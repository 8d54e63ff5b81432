#!/usr/bin/python3
"""Three real nodes and 30 clients that compete for numbers, locks and jobs, while the keys' first owner is stopped
by SIGSTOP for about as long as one of the cluster's timeouts. Nothing may be given out twice.

usage: freeze_test.py SERVER [--full]
"""
import collections
import random
import sys
import threading
import time

from harness.client import ErrorReply, Gone
from harness.cluster import Cluster, tag_of
from harness.node import Workplace

CLIENTS = 30
# Seconds. A node is suspected from 0.43 on, and notices a pause from 0.5 on.
SHORT = [0.44, 0.46, 0.47, 0.48, 0.49, 0.52]
# Beyond those: a write looks for stand-ins after 0.15, a quorum read is given up after 1 and a request after 2,
# and a suspect is declared down after about 1.5.
FULL = [ms / 1000 for ms in [*range(300, 701, 10), *range(420, 551, 5), 150, 950, 1000, 1050, 1400, 1500, 1600, 1950,
                             2000, 2050]]


def compete(node, patience, tag, began, stop, given):
    """After `patience` seconds without a reply the client connects anew, and so reaches the substitute."""
    client = None
    while not stop.is_set():
        lock = int((time.monotonic() - began) * 200)
        try:
            client = client or node.client(timeout=patience)
            number, locked, job = client.pipeline([("INCR", tag + "count"), ("SET", f"{tag}lock{lock}", "mine", "NX"),
                                                   ("LPOP", tag + "jobs")])
        except Gone:
            if client is not None:
                client.close()
            client = None
            continue
        for what, reply, thing in (("number", number, number), ("lock", locked, lock), ("job", job, job)):
            if reply is not None and not isinstance(reply, ErrorReply):
                given.append((what, thing))
    if client is not None:
        client.close()


def freeze_once(cluster, victim, tag, seconds):
    """Returns what the clients were given."""
    victim.call("RPUSH", tag + "jobs", *range(20000))
    stop, given, began = threading.Event(), [], time.monotonic()
    clients = [threading.Thread(target=compete, args=(cluster.nodes[n % 3], 0.08 if n % 2 else 3, tag, began, stop,
                                                      given))
               for n in range(CLIENTS)]
    for client in clients:
        client.start()
    try:
        time.sleep(0.1 + random.random() * 0.2)  # any phase of the probes
        victim.freeze()
        time.sleep(seconds)
        victim.thaw()
        time.sleep(0.5)
    finally:
        stop.set()
        for client in clients:
            client.join()
    return given


def main():
    lengths = FULL if "--full" in sys.argv[2:] else SHORT
    bad, kinds = 0, set()
    with Workplace("freeze") as root:
        cluster = Cluster(sys.argv[1], root, ["--key-policy", "{strict:", "strict=yes"])
        try:
            cluster.form(3)
            for turn, seconds in enumerate(lengths):
                victim = cluster.nodes[turn % 3]
                tag = tag_of(victim, f"{'strict' if turn % 2 else 'plain'}:{turn}")
                given = freeze_once(cluster, victim, tag, seconds)
                twice = [thing for thing, count in collections.Counter(given).items() if count > 1]
                print(f"{seconds:.3f} s, {tag}: {len(given)} given out, {len(twice)} twice {twice[:5]}", flush=True)
                bad += bool(twice)
                kinds |= {what for what, _ in given}
                cluster.wait_settled()
            cluster.check_alive()
        finally:
            cluster.stop()
        assert kinds == {"number", "lock", "job"}, f"the clients were given only {kinds}"
        assert bad == 0, f"something was given out twice in {bad} of {len(lengths)} freezes"


if __name__ == "__main__":
    main()
