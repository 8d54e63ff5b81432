#!/usr/bin/python3
"""Clients pipeline SET, GET and DEL through a node that forwards them, while that node is frozen for a second.
No GET may show the DEL behind it. The nodes have default settings.

usage: pipelined_reads_test.py SERVER
"""
import collections
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from threading import Event

from harness.client import ErrorReply
from harness.cluster import default_cluster, tag_of
from harness.node import Workplace

CLIENTS = 4
FREEZES = 4
KEYS_PER_PIPELINE = 50


def read_and_delete(node, prefix, stop):
    """Counts what the GETs answered for keys whose SET was acknowledged."""
    answers, turn = collections.Counter(), 0
    with node.client(timeout=30) as client:
        while not stop.is_set():
            turn += 1
            keys = [f"{prefix}:{turn}:{i}" for i in range(KEYS_PER_PIPELINE)]
            stored = client.pipeline([("SET", key, "v") for key in keys])
            # The node forwards the reads, since a write is in flight.
            replies = client.pipeline([("SET", prefix, "v"), *((name, key) for key in keys for name in ("GET", "DEL"))])
            answers.update(got.code if isinstance(got, ErrorReply) else got
                           for ok, got in zip(stored, replies[1::2]) if ok == b"OK")
    return answers


def freeze_under_load(node, prefix):
    stop = Event()
    with ThreadPoolExecutor(CLIENTS) as pool:
        clients = [pool.submit(read_and_delete, node, f"{prefix}{n}", stop) for n in range(CLIENTS)]
        try:
            time.sleep(0.3)
            node.freeze()
            time.sleep(1)
            node.thaw()
        finally:
            stop.set()
        return sum((client.result() for client in clients), collections.Counter())


def main():
    answers = collections.Counter()
    with Workplace("pipelined-reads") as root:
        cluster, node, others = default_cluster(sys.argv[1], root, provisional=False)
        try:
            tag = tag_of(others[0], "key")
            for turn in range(FREEZES):
                answers += freeze_under_load(node, f"{tag}{turn}:")
                cluster.wait_settled()
            cluster.check_alive()
        finally:
            cluster.stop()
    print(f"GET answered {dict(answers)}")
    assert answers[b"v"] > 0, "no GET succeeded"
    assert answers[None] == 0, f"{answers[None]} reads showed the DEL behind them"


if __name__ == "__main__":
    main()
