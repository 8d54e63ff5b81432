"""Clients fill the disks of all three nodes, and FLUSHALL makes room. Needs root, for small file systems.

    full_disks_test.py path/to/torc-server [unittest arguments]
"""
import collections
import itertools
import os

from default_case import PATIENCE, DefaultCase, ask_at_once, ask_until_served, is_error, main, report
from harness.network import run

VALUE_BYTES = 50_000
WRITES_AT_ONCE = 150  # many writes are under way when the disks fill, so the replicas differ


class FullDisks(DefaultCase):
    def form_on_disks(self, *megabytes):
        for number, size in enumerate(megabytes, 1):
            directory = str(self.root / f"node{number}")
            os.mkdir(directory)
            run("mount", "-t", "tmpfs", "-o", f"size={size}m", "torc-test", directory)
            self.addCleanup(run, "umount", "--lazy", directory)
        self.cluster.form(len(megabytes))

    def fill(self):
        """Writes through all nodes until they refuse everything."""
        outcomes = collections.Counter()
        keys, nodes = (f"key:{number}" for number in itertools.count()), itertools.cycle(self.cluster.nodes)
        while outcomes.total() < 20_000:
            writes = [(next(nodes), ("SET", next(keys), os.urandom(VALUE_BYTES))) for _ in range(WRITES_AT_ONCE)]
            codes = [reply.code if is_error(reply) else "OK" for reply in ask_at_once(writes)]
            outcomes.update(codes)
            if set(codes) == {"MISCONF"}:
                return report(f"the disks are full after {dict(outcomes)}")
        self.fail(f"the disks don't fill: {outcomes}")

    def flush_through(self, node):
        with node.client(PATIENCE) as client:
            reply = client.ask("FLUSHALL")
        report(f"FLUSHALL through {node.name} answers {reply!r}")
        self.assertEqual(reply, b"OK")
        for other in self.cluster.nodes:
            self.assertEqual(ask_until_served(other, [("DBSIZE",)]), [0], other.name)
        for other in self.cluster.nodes:
            ask_until_served(other, [("SET", f"new:{number}", os.urandom(VALUE_BYTES)) for number in range(20)])
        self.cluster.wait_settled()
        self.assertEqual(ask_until_served(node, [("KEYS", "key:*")]), [[]], "flushed keys are back")
        report("the old keys are gone, and writes succeed again")

    def check_flush(self):
        """Chance decides which replicas are in sync when the disks are full, so they fill once for each node."""
        for node in self.cluster.nodes:
            self.fill()
            self.flush_through(node)
        self.expect_service()

    def test_disks_of_one_size(self):
        self.form_on_disks(24, 24, 24)
        self.check_flush()

    def test_disks_that_fill_one_after_another(self):
        self.form_on_disks(20, 24, 28)
        self.check_flush()


if __name__ == "__main__":
    main()
