#!/usr/bin/python3
"""Planned stops of real nodes: clients of the other nodes get no error, and no item is lost or delivered twice.

usage: rolling_restart_test.py SERVER [unittest arguments]
"""
import collections
import itertools
import signal
import subprocess
import sys
import tempfile
import threading
import unittest

from harness.client import ErrorReply, Gone
from harness.cluster import Cluster, tag_of
from harness.wait import wait_for

SERVER = sys.argv.pop(1)
CONSUMERS = 12
QUEUES = [f"jobs:{n}" for n in range(6)]
LONG_PIPELINE = 1000
COUNTERS = [f"count:{n}" for n in range(6)]
INCR_SCRIPT = "return redis.call('INCR', KEYS[1])"


def run_pipeline(client, commands):
    replies = client.pipeline(commands)
    for reply in replies:
        if isinstance(reply, ErrorReply):
            raise reply
    return replies


class Load:
    """Producers, BRPOP consumers and counters on the nodes that stay, and consumers on the node that stops."""

    def __init__(self, staying, stopping, name):
        self.name = name
        self.numbers = itertools.count()
        self.pushed, self.popped, self.counted, self.errors = [], [], [], []
        self.producing, self.consuming = True, True
        self.producers = [self.start(work, node) for node in staying for work in (self.produce, self.count)]
        self.producers += [self.start(self.count, node, LONG_PIPELINE) for node in staying]
        self.consumers = [self.start(self.consume, staying[n % 2], QUEUES[n // 2]) for n in range(CONSUMERS)]
        self.consumers += [self.start(self.consume, stopping, queue, may_close=True) for queue in QUEUES[:3]]

    def start(self, work, node, *arguments, may_close=False):
        def run():
            try:
                with node.client(timeout=60) as client:
                    work(client, *arguments)
            except (Gone, ErrorReply) as error:
                if not (may_close and isinstance(error, Gone)):
                    self.errors.append(f"{work.__name__} on {node.name}: {error!r}")

        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        return thread

    def produce(self, client):
        while self.producing:
            pushes = [("LPUSH", queue, f"{self.name}:{next(self.numbers)}".encode()) for queue in QUEUES]
            run_pipeline(client, pushes)
            self.pushed += [item for _, _, item in pushes]

    def consume(self, client, queue):
        while self.consuming:
            if reply := client.call("BRPOP", queue, 0.5):
                self.popped.append(reply[1])

    def count(self, client, length=30):
        for counter in itertools.cycle(COUNTERS):
            if not self.producing:
                return
            replies = run_pipeline(client, [("INCR", counter)] * length + [("EVAL", INCR_SCRIPT, 1, counter)])
            if replies != sorted(replies):
                self.errors.append(f"a pipeline ran out of order: {replies}")
            self.counted += [(counter, reply) for reply in replies]

    def await_progress(self):
        goal = len(self.popped) + 50
        wait_for("more items are consumed", lambda: self.errors or len(self.popped) >= goal)

    def finish(self, node):
        self.producing = False
        for thread in self.producers:
            thread.join()
        wait_for("the queues are empty", lambda: self.errors or not any(node.call("LLEN", queue) for queue in QUEUES))
        self.consuming = False
        for thread in self.consumers:
            thread.join()


class ThreeNodes(unittest.TestCase):
    def form(self, *options):
        root = tempfile.TemporaryDirectory(prefix="torc-stop-")
        self.addCleanup(root.cleanup)
        self.cluster = Cluster(SERVER, root.name, ["--io-threads", "2", *options])
        self.addCleanup(self.cluster.stop)
        return self.cluster.form(3).nodes


def shut_down(node, *options):
    with node.client(timeout=30) as client:
        client.send([("SHUTDOWN", *options)])
        node.process.wait(timeout=30)


class RollingRestart(ThreeNodes):
    def restart_all(self, coordinators):
        nodes = self.form("--cluster-coordinators", coordinators)
        counted = []
        for node in nodes:
            staying = [other for other in nodes if other is not node]
            load = Load(staying, node, node.name)
            load.await_progress()
            node.is_away()
            if node is nodes[1]:
                shut_down(node)
            else:
                node.terminate()
            self.assertEqual(node.process.returncode, 0)
            load.await_progress()
            node.start().wait_ready()
            self.cluster.wait_settled()
            load.await_progress()
            load.finish(staying[0])
            print(f"{node.name}: {len(load.pushed)} items, {len(load.counted)} increments, {len(load.errors)} errors, "
                  f"{len(set(load.pushed) - set(load.popped))} items not delivered", flush=True)
            self.assertEqual(load.errors, [], self.cluster.misjudged())
            self.assertEqual(collections.Counter(load.popped), collections.Counter(load.pushed))
            self.assertNotIn("The handover did not end", node.log_end(200))
            counted += load.counted
        for counter in COUNTERS:
            given = sorted(number for name, number in counted if name == counter)
            self.assertEqual(given, list(range(1, int(nodes[0].call("GET", counter)) + 1)))

    def test_all_nodes_coordinate(self):
        self.restart_all("all")

    def test_one_node_coordinates(self):
        self.restart_all("one")


class BoundedWait(ThreeNodes):
    def test_a_whole_cluster_stops_without_waiting_for_the_timeout(self):
        nodes = self.form("--shutdown-timeout", "3600")
        for node in nodes:
            node.process.terminate()
        self.assertEqual([node.process.wait(timeout=30) for node in nodes], [0, 0, 0])

    def test_the_timeout_a_second_signal_and_now_end_the_wait(self):
        node, other, _ = self.form("--shutdown-timeout", "3600", "--cluster-coordinators", "all")

        def second_signal():
            node.process.terminate()
            wait_for("the handover begins", lambda: "Handing over" in node.log_end(5))
            with self.assertRaises(subprocess.TimeoutExpired):
                node.process.wait(timeout=1)
            node.process.send_signal(signal.SIGINT)

        def timeout():
            node.call("CONFIG", "SET", "shutdown-timeout", 1)
            node.process.terminate()

        for stop in (second_signal, timeout, lambda: shut_down(node, "NOW")):
            with other.client() as client:
                # The handover waits for this WAIT, which is forwarded to the node and can never be satisfied.
                client.call("SET", tag_of(node, "wait"), "value")
                received = node.info("cluster")["forwards_received"]
                client.send([("WAIT", 9, 0)])
                wait_for("WAIT has arrived", lambda: node.info("cluster")["forwards_received"] != received)
                stop()
                self.assertEqual(node.process.wait(timeout=30), 0)
            node.start().wait_ready()
            self.cluster.wait_settled()


if __name__ == "__main__":
    unittest.main()
