#!/usr/bin/python3
"""Follows the migration guide's cutover against a redis-sentinel that has found the Torc node.

    sentinel_migration_test.py TORC_SERVER

Three migrations run side by side: into a cluster, into a single server, and into a single server without the step that
removes the Sentinel. The last must lose its writes, which shows that Sentinel had the time to strike the other two.
"""
import contextlib
import os
import sys
import time
import unittest

from harness.client import Gone, Silent, as_map
from harness.node import Workplace
from harness.sentinel import ask
from harness.wait import wait_for
from guide_examples import read_examples
from guide_terminal import PASSWORD, ROOT, Servers, Terminal

SERVER = None
HEADING = "## From a running Redis"
SENTINEL_INFO_PERIOD_SECONDS = 10


class Migration:
    def __init__(self, stack, torc_host, left_out=None):
        self.servers = Servers(SERVER, stack.enter_context(Workplace("sentinel-migration")), stack)
        self.terminal = Terminal(self.servers)
        self.terminal.run(f"export REDISCLI_AUTH={PASSWORD}")
        self.torc_host = torc_host
        section = (ROOT / "docs" / "guide" / "migration.md").read_text().split(HEADING)[1].split("\n## ")[0]
        examples = read_examples(section.replace("10.0.0.1", torc_host))
        cut_over = next(at for at, example in enumerate(examples) if "SENTINEL REMOVE" in example.command)
        self.preparation = examples[:cut_over]
        self.cut_over = [example for example in examples[cut_over:] if not left_out or left_out not in example.command]

    def call(self, host, *command, port=None):
        return ask(("127.0.0.1", self.servers.port(host, port, tls=False)), *command, password=PASSWORD)

    def play(self, examples):
        for example in examples:
            if " INFO " in example.command:
                wait_for(example.command, lambda: example.matches(self.terminal.run(example.command)))
            elif not example.matches(output := self.terminal.run(example.command)):
                raise AssertionError(f"{example.command}: {output}")

    def sentinel_knows_torc(self):
        replicas = map(as_map, self.call("sentinel.example", "SENTINEL", "REPLICAS", "mymaster", port="26379"))
        return [(one["master-link-status"], one["slave-priority"]) for one in replicas] == [(b"ok", b"0")]

    def state(self):
        """Whether Torc replicates from Redis, and its keys. ROLE can't tell: with a Sentinel port, every node of a
        cluster but the primary calls itself a replica."""
        _, source = self.call(self.torc_host, "CONFIG", "GET", "replicaof")
        return source != b"", self.call(self.torc_host, "MGET", "before", "after")

    def is_demoted(self):
        try:
            return self.state() == (True, [b"1", None])
        except Silent:
            raise
        except Gone:  # Sentinel also sends CLIENT KILL
            return False


class FromSentinel(unittest.TestCase):
    def test_the_guide_keeps_all_writes(self):
        with contextlib.ExitStack() as stack:
            by_the_guide = [Migration(stack, "10.0.0.1"), Migration(stack, "torc.example")]
            careless = Migration(stack, "torc.example", left_out="SENTINEL REMOVE")
            for migration in (*by_the_guide, careless):
                migration.call("redis.example", "SET", "before", "1")
                migration.play(migration.preparation)
            for migration in (*by_the_guide, careless):
                wait_for("Sentinel finds Torc", migration.sentinel_knows_torc)
                migration.play(migration.cut_over)
                self.assertEqual(migration.call(migration.torc_host, "SET", "after", "2"), b"OK")
            wait_for("Sentinel demotes Torc", careless.is_demoted, seconds=90)
            time.sleep(SENTINEL_INFO_PERIOD_SECONDS)
            for migration in by_the_guide:
                self.assertEqual(migration.state(), (False, [b"1", b"2"]))


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main()
