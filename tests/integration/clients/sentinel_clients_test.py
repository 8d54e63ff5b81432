#!/usr/bin/python3
"""The Sentinel modes of redis-py, ioredis, node-redis and Sidekiq, while the node that they were sent to fails.

    sentinel_clients_test.py TORC_SERVER [-k TEST]

All clients run at once. Each adds numbers to a set of its own, and prints those that were acknowledged. Each must
carry on after the fault, and again when the node is back, and no acknowledged number may be missing. The failing node
is the first in every client's list of Sentinels, except in `unplugged`. That test and `cut_off` need root and network
namespaces.
"""
import contextlib
import json
import os
import pathlib
import subprocess
import sys
import time
import unittest

from harness.network import Network
from harness.node import Workplace, die_with_parent
from harness.sentinel import SentinelCluster
from harness.wait import wait_for

HERE = pathlib.Path(__file__).resolve().parent
SERVER = None
PASSWORD, SENTINEL_PASSWORD = "for-data", "for-sentinel"


class Writers:
    def __init__(self, root, sentinels, stack):
        settings = json.dumps({"sentinels": [{"host": host, "port": port} for host, port in sentinels],
                               "password": PASSWORD, "sentinelPassword": SENTINEL_PASSWORD})
        commands = {name: ["node", HERE / "node" / "sentinel_writer.mjs", name, settings]
                    for name in ("ioredis", "ioredis-replica", "node-redis", "node-redis-default")}
        commands["redis-py"] = ["/usr/bin/python3", HERE / "sentinel_clients" / "redis_py.py", settings]
        commands["sidekiq"] = ["sidekiq", "-c", "2", "-r", HERE / "sentinel_clients" / "sidekiq_jobs.rb"]
        self.root = pathlib.Path(root)
        self.processes = {}
        for name, command in commands.items():
            with open(self.root / f"{name}.out", "w") as out, open(self.root / f"{name}.err", "w") as err:
                process = subprocess.Popen(command, stdout=out, stderr=err, cwd=root, preexec_fn=die_with_parent,
                                           env={**os.environ, "TORC_SETTINGS": settings})
            stack.callback(process.wait)
            stack.callback(process.kill)
            self.processes[name] = process

    def acknowledged(self, name):
        lines = (self.root / f"{name}.out").read_bytes().split(b"\n")[:-1]
        return {line for line in lines if line.isdigit()}

    def wait_for_progress(self, when):
        """Twenty more numbers each, which is more than can have been under way."""
        began = time.monotonic()
        goals = {name: len(self.acknowledged(name)) + 20 for name in self.processes}
        seconds = {}

        def all_are_there():
            for name, goal in goals.items():
                if self.processes[name].poll() is not None:
                    raise AssertionError(f"{name} has ended: {(self.root / f'{name}.err').read_text()[-2000:]}")
                if name not in seconds and len(self.acknowledged(name)) >= goal:
                    seconds[name] = round(time.monotonic() - began, 1)
            return len(seconds) == len(goals)

        try:
            wait_for(f"all clients write {when}", all_are_there)
        finally:
            print(f"  seconds to 20 more writes {when}: {seconds}", flush=True)


class SentinelClients(unittest.TestCase):
    def setUp(self):
        subprocess.run([HERE / "install_node_packages", HERE / "node"], check=True)

    @contextlib.contextmanager
    def writing(self, network=None, primary_last=False):
        """Yields the primary of a new cluster while all clients write, and checks their numbers afterwards."""
        with Workplace("sentinel") as root, contextlib.ExitStack() as stack:
            self.cluster = SentinelCluster(SERVER, root, ["--requirepass", PASSWORD], SENTINEL_PASSWORD)
            stack.callback(self.cluster.stop)
            for _ in range(3):
                place = network and network.place()
                where = {"host": place.host, "prefix": place.prefix} if place else {}
                self.cluster.add(login=[PASSWORD], **where).place = place
            self.cluster.wait_settled()
            primary = self.cluster.agreed_primary()
            nodes = sorted(self.cluster.nodes, key=lambda node: node is not primary, reverse=primary_last)
            self.writers = Writers(root, [node.sentinel for node in nodes], stack)
            self.writers.wait_for_progress("at the start")
            yield self.cluster.agreed_primary()
            self.cluster.wait_settled()
            primary = self.cluster.agreed_primary()
            self.writers.wait_for_progress("at the end")
            for name in self.writers.processes:
                acknowledged = self.writers.acknowledged(name)
                self.assertEqual(acknowledged - set(primary.call("SMEMBERS", name)), set(), name)

    def test_killed(self):
        with self.writing() as primary:
            primary.kill()
            self.writers.wait_for_progress("after the kill")
            primary.start().wait_ready()

    def test_frozen(self):
        with self.writing() as primary:
            primary.freeze()
            self.writers.wait_for_progress("during the freeze")
            primary.thaw()

    def test_cut_off(self):
        """Clients still reach the node, but it reaches no other node."""
        with Network() as network, self.writing(network) as primary:
            network.cut([primary.place])
            self.writers.wait_for_progress("during the partition")
            self.cluster.agreed_primary(other_than=primary)  # the node that is cut off names it too
            network.heal()

    def test_unplugged(self):
        """No connection to the node is reset, and no new one is refused. The clients ask another node, which
        answers before it has declared the primary down."""
        with Network() as network, self.writing(network, primary_last=True) as primary:
            network.unplug(primary.place)
            self.writers.wait_for_progress("while the node is unplugged")
            network.heal()

    def test_stopped(self):
        with self.writing() as primary:
            primary.terminate()
            self.writers.wait_for_progress("after SIGTERM")
            primary.start().wait_ready()

    def test_manual_failover(self):
        with self.writing() as primary:
            self.assertEqual(self.cluster.ask(primary, "SENTINEL", "FAILOVER", "mymaster"), b"OK")
            self.cluster.agreed_primary(other_than=primary)
            self.writers.wait_for_progress("after the failover")


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main()
