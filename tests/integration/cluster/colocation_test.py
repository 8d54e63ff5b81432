#!/usr/bin/python3
"""Co-location on four real nodes: its command, and all ways in which keys leave and enter a cluster.

usage: colocation_test.py SERVER TORC
"""
import itertools
import pathlib
import shutil
import subprocess
import sys
import time
import unittest

from harness.autoscaler import Autoscaler, configure, machines_in
from harness.cases import EndingTestCase
from harness.client import ErrorReply
from harness.cluster import PATIENT, Cluster, sharded_cluster
from harness.colocation import colocate, rules_of, wait_until_moved
from harness.node import Node, Workplace
from harness.wait import wait_for

SERVER = TORC = None
LISTS = {f"{prefix}:{number}": [b"%d" % element for element in range(2000 if number == 0 else 2)]
         for prefix in ("queue", "other") for number in range(200)}


def address_of(node):
    return f"{node.host}:{node.port}"


def scan(client, command="SCAN"):
    cursor, keys = 0, []
    while cursor != b"0":
        cursor, page = client.call(command, cursor, "COUNT", 30)
        keys += [key.decode() for key in page]
    return sorted(keys)


class Colocation(EndingTestCase):
    def setUp(self):
        super().setUp()
        self.root = pathlib.Path(self.enterContext(Workplace("colocation")))
        self.cluster = sharded_cluster(SERVER, self.root, *PATIENT, "--enable-debug-command", "yes",
                                       "--log-retention", "1h", nodes=4)
        self.addCleanup(self.cluster.stop)
        self.nodes = self.cluster.nodes
        self.client = self.enterContext(self.nodes[0].client(60))
        self.client.pipeline([("RPUSH", key, *elements) for key, elements in LISTS.items()])

    def expect_lists(self, node):
        with node.client(60) as client:
            self.assertEqual(scan(client), sorted(LISTS))
            self.assertEqual(client.call("DBSIZE"), len(LISTS))
            self.assertEqual(client.pipeline([("LRANGE", key, 0, -1) for key in LISTS]), list(LISTS.values()))

    def tool(self, *arguments):
        done = subprocess.run([TORC, *map(str, arguments)], cwd=self.root, capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_the_command_and_cluster_clients(self):
        for words, error in [("ADD", "syntax"), ("AUTO maybe", "syntax"), ("ADD *", "a pattern is"),
                             ("ADD a {b}", "a pattern is"), ("REMOVE a", "no rule")]:
            self.assertRaisesRegex(ErrorReply, error, colocate, self.nodes, *words.split())
        colocate(self.nodes, "ADD", "other:1", "queue:*")
        slot = self.client.call("CLUSTER", "KEYSLOT", "other:1")
        self.assertEqual(rules_of(self.nodes[1]), {"other:1": slot, "queue:*": slot})
        self.assertRaisesRegex(ErrorReply, "another slot", colocate, self.nodes, "ADD", "a", "queue:1")
        self.expect_lists(self.nodes[2])
        self.assertEqual(scan(self.client, "CLUSTERSCAN"), sorted(LISTS))
        for node in self.nodes:
            node.call("CONFIG", "SET", "cluster-redirect", "yes")
            self.assertEqual(node.call("LMOVE", "queue:0", "queue:1", "LEFT", "LEFT"), b"%d" % self.nodes.index(node))
            self.assertEqual(node.field("transactions_completed"), "0")

    def test_the_tools_name_a_rule_that_unbalances_the_ring(self):
        def doctor():
            return subprocess.run([TORC, "doctor", address_of(self.nodes[0]), "--timeout", "30"], capture_output=True,
                                  text=True, timeout=120).stdout

        colocate(self.nodes, "ADD", "app:*")
        self.client.pipeline([("SET", f"app:{number}", "v" * 4000) for number in range(10_000)])
        remedy = 'TORC.RING COLOCATE REMOVE "app:*"'
        wait_for("the doctor names the rule", lambda: remedy in doctor())
        for node in self.nodes:
            node.call("CONFIG", "SET", "maxmemory", "400mb")
        configure(self.cluster, ["grow-memory 8", "max-nodes 5"])
        with machines_in(self.root), Autoscaler(TORC, self.root, "autoscaler") as autoscaler:
            wait_for("the autoscaler names the rule", lambda: remedy in autoscaler.said())
        colocate(self.nodes, "REMOVE", "app:*")
        self.assertNotIn("[colocation]", doctor())

    def test_learning_can_be_switched_off(self):
        def learns_within(seconds):
            end = time.monotonic() + seconds
            while time.monotonic() < end and not rules_of(self.nodes[0]):
                self.client.pipeline([("MULTI",), ("INCR", "a"), ("INCR", "b"), ("EXEC",)])
            return sorted(rules_of(self.nodes[0]))

        colocate(self.nodes, "AUTO", "OFF")
        self.assertEqual(learns_within(15), [])
        colocate(self.nodes, "AUTO", "ON")
        self.assertEqual(learns_within(60), ["a", "b"])

    def test_a_cache_that_outgrows_its_slot_is_spread_again(self):
        add_entry = "redis.call('SET', ARGV[1], ARGV[2]) redis.call('SADD', KEYS[1], ARGV[1])"
        numbers = itertools.count()

        def fill(size):
            self.client.call("EVAL", add_entry, 1, "cache:index", f"cache:{next(numbers)}", "x" * size)
            return list(rules_of(self.nodes[0]))

        for node in self.nodes:
            node.call("CONFIG", "SET", "maxmemory", "100mb", "maxmemory-policy", "allkeys-lru")
        wait_for("the prefix is learned", lambda: [fill(1) for _ in range(5)][-1] == ["cache:*"], 60)
        for _ in range(3000):
            fill(10_000)
        wait_for("its rule is removed", lambda: not rules_of(self.nodes[0]), 60)
        wait_until_moved(self.nodes)
        self.assertEqual(self.client.call("EXISTS", *self.client.call("SMEMBERS", "cache:index")), next(numbers))

    def test_keys_on_disk_move_and_survive_restarts_and_new_members(self):
        for node in self.nodes:
            node.call("DEBUG", "MERGE-TABLES", timeout=120)
        self.client.call("TORC.RING", "COLOCATE", "ADD", "queue:*")
        wait_for("keys are moving", lambda: self.nodes[1].field("colocation_moved_keys") != "0")
        self.cluster.restart(self.nodes[1:2], kill=True)
        wait_until_moved(self.nodes)
        self.cluster.change_members(self.nodes[2:3])
        self.expect_lists(self.nodes[-1])

    def test_a_restore_to_any_moment_of_a_move_and_an_export_have_all_keys(self):
        self.tool("backup", "backup", "--from", address_of(self.nodes[0]))
        self.client.call("TORC.RING", "COLOCATE", "ADD", "queue:*")
        began = time.time()
        wait_until_moved(self.nodes)
        ended = time.time()
        self.tool("export", "export.rdb", "--from", address_of(self.nodes[1]))
        self.tool("backup", "backup", "--from", address_of(self.nodes[0]))
        target = self.enterContext(Node(SERVER, self.root, "target"))
        self.tool("import", "export.rdb", "--to", address_of(target))
        self.expect_lists(target)
        for sixth in range(7):
            self.tool("restore", "backup", "--to", address_of(target), "--replace", "--delete-others",
                      "--memory", "256kb", "--at", int(1000 * (began + (ended - began) * sixth / 6)))
            self.expect_lists(target)

    def test_bgsave_folders_from_before_and_after_a_rule_make_a_cluster(self):
        restored = Cluster(SERVER, self.root, PATIENT, name="restored")
        self.addCleanup(restored.stop)
        for number, node in enumerate(self.nodes, 1):
            node.call("SAVE")
            shutil.copytree(next(pathlib.Path(node.directory, "backups").iterdir()), self.root / f"restored{number}")
            colocate(self.nodes, "ADD", "queue:*")
        self.cluster.stop()
        restored.form(4, seconds=180)
        wait_for("all keys are handed off", lambda: all(node.field("hints_pending") == "0" for node in restored.nodes))
        self.expect_lists(restored.nodes[0])


if __name__ == "__main__":
    SERVER, TORC = sys.argv.pop(1), sys.argv.pop(1)
    unittest.main(verbosity=2)
