#!/usr/bin/python3
"""A script or a large command that takes longer than cluster-request-timeout succeeds, and so do the commands that
wait behind it.

usage: busy_node_test.py SERVER [unittest arguments]
"""
import sys
import tempfile
import threading
import time
import unittest

from harness.client import ErrorReply, Gone
from harness.cluster import Cluster, tag_of

SERVER = sys.argv.pop(1)
SLOW_SCRIPT = """
local function now() local t = redis.call('TIME') return t[1] + t[2] / 1e6 end
local count, stop = redis.call('INCR', KEYS[1]), now() + ARGV[1]
while now() < stop do for i = 1, 10000 do end end
return count
"""
SECONDS = 3


class BusyNode(unittest.TestCase):
    def form(self, threads, *options):
        root = tempfile.TemporaryDirectory(prefix="torc-busy-")
        self.addCleanup(root.cleanup)
        self.cluster = Cluster(SERVER, root.name,
                               ["--io-threads", str(threads), "--cluster-coordinators", "all", *options])
        self.addCleanup(self.cluster.stop)
        self.nodes = self.cluster.form(3).nodes
        self.tags = [tag_of(node, "busy") for node in self.nodes]

    def write_until(self, done, node, key, outcome):
        """Sends without waiting for replies, so that commands of all ages wait behind the script."""
        try:
            with node.client(timeout=30) as client:
                sent = 0
                while not done.wait(0.05):
                    client.send([("INCR", key), ("GET", key)])
                    sent += 1
                outcome.append((key, sent, [client.read() for _ in range(2 * sent)]))
        except Gone as error:
            outcome.append((key, 1, [error]))

    def check_script(self, through, name):
        done, outcome = threading.Event(), []
        writers = [threading.Thread(target=self.write_until, args=(done, node, f"{tag}{name}:{node.name}", outcome))
                   for node in self.nodes for tag in self.tags]
        for writer in writers:
            writer.start()
        time.sleep(0.2)
        try:
            reply = through.call("EVAL", SLOW_SCRIPT, 1, self.tags[0] + name, SECONDS)
        except ErrorReply as error:
            reply = error
        finally:
            done.set()
            for writer in writers:
                writer.join()
        errors = [str(each) for _, _, replies in outcome for each in replies if isinstance(each, Exception)]
        print(f"{name}: the script replied {reply!r}; {len(errors)} other errors {set(errors) or ''}", flush=True)
        self.assertEqual((reply, errors), (1, []), self.cluster.misjudged())
        for key, sent, replies in outcome:
            self.assertEqual([int(each) for each in replies], [n // 2 + 1 for n in range(2 * sent)], key)

    def check_scripts(self, threads):
        self.form(threads)
        for through, name in ((self.nodes[0], "direct"), (self.nodes[1], "forwarded")):
            with self.subTest(name):
                self.check_script(through, name)

    def test_commands_wait_for_the_only_thread(self):
        self.check_scripts(threads=1)

    def test_commands_wait_for_the_lock_of_another_thread(self):
        self.check_scripts(threads=2)

    def test_large_commands_wait_for_work_in_the_background(self):
        """Replicas merge a large new collection on a background thread, and all nodes move it into pages there."""
        self.form(2, "--cluster-request-timeout", "1000")
        with self.nodes[1].client(timeout=120) as client:
            # The sizes grow until the commands are slow on this machine and in this build.
            for size in (30_000, 100_000, 300_000, 1_000_000):
                key = f"{self.tags[0]}large:{size}"
                client.send([("SADD", key, *(f"m{number}" for number in range(size)))])
                began = time.monotonic()
                self.assertEqual(client.read(), size)
                self.assertEqual(client.call("SORT", key, "ALPHA", "LIMIT", 0, size // 4, "STORE", key + ":list"),
                                 size // 4)
                self.assertEqual(client.call("SCARD", key), size)
                seconds = time.monotonic() - began
                print(f"{size} members: {seconds:.1f} s", flush=True)
                if seconds > 2 * SECONDS:
                    break


if __name__ == "__main__":
    unittest.main()
