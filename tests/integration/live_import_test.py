#!/usr/bin/python3
"""`torc import --from`: a redis-server under load moves into a cluster of three.

usage: live_import_test.py TORC_SERVER TORC [TEST ...]
"""
import os
import pathlib
import random
import re
import signal
import subprocess
import sys
import time
import unittest

import redis

import follow_test
from cluster_harness import PATIENT, Cluster, Workplace
from follow_test import CuttingProxy, about_cuts, contents

TORC_SERVER = TORC = None


class LiveImport(follow_test.Follow):
    """Its helpers; its tests aren't these."""

    def setUp(self):
        workplace = Workplace("live-import")
        self.root = pathlib.Path(workplace.__enter__())
        self.addCleanup(workplace.__exit__, None, None, None)
        cluster = Cluster(TORC_SERVER, str(self.root), PATIENT)
        self.addCleanup(cluster.stop)
        self.nodes = cluster.form(3).nodes
        self.target = redis.Redis(port=self.nodes[0].port)
        self.importer = None
        self.has_password = False

    def begin(self, port, *options, to=0):
        self.importer = subprocess.Popen(
            [TORC, "import", "--from", f"127.0.0.1:{port}", "--to", f"127.0.0.1:{self.nodes[to].port}", *options],
            cwd=self.root, env={**os.environ, "TORC_FROM_AUTH": "secret" if self.has_password else ""},
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.addCleanup(self.importer.stdout.close)
        self.addCleanup(self.importer.wait)
        self.addCleanup(self.importer.kill)

    def end(self, how=signal.SIGINT):
        self.importer.send_signal(how)
        said = self.importer.communicate(timeout=60)[0]
        return self.importer.returncode, said

    def end_and_begin(self, port, how):
        code, said = self.end(how)
        self.assertIn(code, (0, -signal.SIGKILL), said)
        self.begin(port)

    def is_level(self, source):
        if self.importer.poll() is not None:
            self.fail("it has ended: " + self.importer.stdout.read())
        shown = source.info("replication")
        # Before the first write both offsets are 0, also while the snapshot is still being made.
        return (shown["connected_slaves"] == 1 and shown["slave0"]["state"] == "online"
                and shown["slave0"]["offset"] == shown["master_repl_offset"])

    def expect_same(self, source):
        theirs, ours = contents(source), contents(self.target)
        self.assertEqual(ours.keys(), theirs.keys())
        for key, held in theirs.items():
            self.assertEqual(ours[key][:len(held)], held, key)
        return len(theirs)

    def write(self, source, seconds, meanwhile=lambda: time.sleep(0.1)):
        # A cluster has one database, and a value costs it more than redis-server.
        before, follow_test.DATABASES, follow_test.WRITERS = (follow_test.DATABASES, follow_test.WRITERS), (0,), 1
        try:
            return super().write(source, seconds, meanwhile)
        finally:
            follow_test.DATABASES, follow_test.WRITERS = before

    def test_goes_on_where_it_was_stopped(self):
        source = self.source("source", "--requirepass", "secret", password="secret")
        self.has_password = True
        self.target.set("older", "stays")
        source.set("count", 1)
        self.begin(source.port)
        said = self.importer.communicate(timeout=60)[0]
        self.assertIn("has 1 keys: --replace drops them", said)
        self.assertEqual(self.target.get("older"), b"stays")
        for options, count in (("--replace",), 2), ((), 3), ((), 4):
            self.begin(source.port, *options)
            self.wait(lambda: self.is_level(source), "all is there")
            source.incr("count")
            self.wait(lambda: self.target.get("count") == str(count).encode(), "the count")
            code, said = self.end()
            self.assertEqual(code, 0, said)
        self.assertEqual(source.info("stats")["sync_full"], 1)
        self.assertEqual(self.target.keys(), [b"count"])

    def test_under_load(self):
        """Connections are cut, and the import itself is stopped, killed and begun again."""
        source = self.source()
        before = sum(writer.increments for writer in self.write(source, 0.5))
        proxy = CuttingProxy(source.port)
        self.addCleanup(proxy.close)
        self.begin(proxy.port)
        self.wait(lambda: self.is_level(source), "the first data are there", 60)
        steps = [proxy.cut, lambda: self.end_and_begin(proxy.port, signal.SIGINT), proxy.cut,
                 lambda: self.end_and_begin(proxy.port, signal.SIGKILL), proxy.cut]

        def disturb():
            time.sleep(random.uniform(0.3, 1))
            if steps:
                steps.pop(0)()
        writers = self.write(source, 6, disturb)
        self.wait(lambda: self.is_level(source), "all is there", 150)
        compared = self.expect_same(source)
        code, words = self.end()
        done = sum(int(self.target.get(f"counter:{writer.number}") or 0) for writer in writers)
        sent = before + sum(writer.increments for writer in writers)
        left_out = re.search(r"(\d+) things are left out", words)
        self.expect_no_loss(writers, int(left_out[1]) if left_out else 0, sent, done,
                            f"{compared} keys equal; {about_cuts(proxy, source)}")
        self.assertEqual(code, 0, words)


if __name__ == "__main__":
    TORC_SERVER, TORC = (os.path.abspath(path) for path in sys.argv[1:3])
    for name in [name for name in dir(follow_test.Follow) if name.startswith("test_")]:
        delattr(follow_test.Follow, name)
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
