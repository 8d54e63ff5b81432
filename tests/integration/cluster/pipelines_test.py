#!/usr/bin/python3
"""Pipelines on five nodes with default settings, from clients that leave, don't read, or all send at once.

usage: pipelines_test.py SERVER [TEST ...]
"""
import contextlib
import socket
import struct
import sys
import unittest

from harness.cases import SingleServerCase
from harness.client import connect, encode
from harness.cluster import PATIENT, Cluster
from harness.wait import wait_for

JOBS = 300


class Pipelines(SingleServerCase):
    def check_a_client_that_leaves(self, nodes, resets):
        name = f"reset-{resets}"
        with nodes[1].client() as subscriber, nodes[2].client() as reader:
            subscriber.call("SUBSCRIBE", name)
            with connect(nodes[0].address, 60) as sender:
                sender.sendall(encode([command for job in range(JOBS) for command in (
                    ("SET", f"{name}:{job}", job), ("ZADD", name, job, job), ("PUBLISH", name, job))]))
                if resets:
                    sender.recv(1)
                    sender.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            for job in range(JOBS):
                self.assertEqual(subscriber.read()[2], b"%d" % job)
                self.assertEqual(reader.pipeline([("GET", f"{name}:{job}"), ("ZSCORE", name, job)]), [b"%d" % job] * 2)

    def check_a_burst_that_is_read_late(self, nodes):
        commands = 500
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(nodes[number % 2].client(120)) for number in range(200)]
            for number, client in enumerate(clients):
                client.send([("INCR", f"count:{number}:{each % 50}") for each in range(commands)])
            wait_for("the last pipeline has run", lambda: self.connect().ask("GET", "count:199:49") == b"10", 120)
            for client in clients:
                self.assertEqual([client.read() for _ in range(commands)], [1 + each // 50 for each in range(commands)])

    # One test has all stories, because forming the cluster takes most of the time.
    def test_every_command_runs(self):
        cluster = Cluster(self.binary, self.root, PATIENT)
        self.addCleanup(cluster.stop)
        nodes = cluster.form(5).nodes
        self.node = nodes[4]
        for resets in (False, True):
            self.check_a_client_that_leaves(nodes, resets)
        self.check_a_burst_that_is_read_late(nodes)


if __name__ == "__main__":
    SingleServerCase.binary = sys.argv.pop(1)
    unittest.main(verbosity=2)
