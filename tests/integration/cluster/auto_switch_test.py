#!/usr/bin/python3
"""`cluster-coordinators auto` on real nodes: which commands switch the ring to one coordinator, that they succeed, and
what a cluster with one coordinator does with further nodes and with keyspace events.

usage: auto_switch_test.py SERVER [TEST ...]
"""
import sys
import threading
import unittest

from harness.cases import EndingTestCase
from harness.client import ErrorReply, as_map
from harness.cluster import PATIENT, Cluster, tag_of
from harness.node import Workplace
from harness.wait import wait_for

SERVER = None
# Changes its declared key in several ways before it reaches for a key of another slot.
LATE_REACH = """
local count = redis.call('incr', KEYS[1])
redis.call('rpush', KEYS[1] .. ':log', count)
redis.call('del', KEYS[1] .. ':old')
return {count, redis.pcall('incr', ARGV[1])}
"""


class ThreeNodes(EndingTestCase):
    """Each test begins with a ring that hasn't switched."""
    options = ()

    @classmethod
    def setUpClass(cls):
        workplace = Workplace("auto")
        cls.cluster = Cluster(SERVER, workplace.__enter__(), [*PATIENT, *cls.options])
        cls.addClassCleanup(workplace.__exit__, None)
        cls.addClassCleanup(cls.cluster.stop)
        cls.nodes = cls.cluster.form(3).nodes

    def tearDown(self):
        self.cluster.check_alive()

    def choose(self, setting):
        self.nodes[0].call("TORC.RING", "COORDINATORS", setting)
        wait_for(f"the ring is set to {setting}", lambda: self.settings() == {setting})
        self.cluster.wait_settled()

    def settings(self):
        return {node.ring()["coordinators-setting"].decode() for node in self.nodes if node.alive}

    def coordinator(self):
        ranges = self.nodes[0].call("CLUSTER", "SLOTS")
        self.assertEqual(len(ranges), 1)
        return next(node for node in self.nodes if node.port == ranges[0][2][1])

    def transaction(self, node, *commands):
        with node.client(30) as client:
            return client.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]


class Switching(ThreeNodes):
    def setUp(self):
        self.choose("auto")

    def assert_switched(self):
        wait_for("all nodes know", lambda: self.settings() == {"one"})

    def test_commands_that_work_with_all_coordinators_do_not_switch(self):
        node = self.nodes[1]
        epoch = node.ring()["epoch"]
        self.assertEqual(node.call("MSET", "a", 1, "b", 2), b"OK")
        self.assertEqual(node.call("MGET", "a", "b"), [b"1", b"2"])
        self.assertEqual(node.call("COPY", "a", "c"), 1)
        self.assertEqual(node.call("DEL", "a", "b", "c"), 3)
        self.assertEqual(node.call("EVAL", LATE_REACH, 1, "{t}", "{t}other"), [1, 1])
        self.assertEqual(node.call("EVAL", "return 1", 0), 1)
        self.assertEqual(self.transaction(node, ("INCR", "{t}"), ("INCR", "{t}other")), [2, 2])
        self.assertEqual(node.call("KEYS", "{t}o*"), [b"{t}other"])
        self.assertEqual((node.ring()["epoch"], node.ring()["coordinators"]), (epoch, b"all"))

    def test_commands_on_every_node_at_once_wait_and_succeed(self):
        replies = {}

        def rename(number):
            replies[number] = self.nodes[number % 3].call("RENAME", f"from{number}", f"to{number}")
        for number in range(9):
            self.nodes[0].call("SET", f"from{number}", number)
        with open(self.nodes[0].log) as log:
            log.read()
            threads = [threading.Thread(target=rename, args=(number,)) for number in range(9)]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
            self.assert_switched()
            self.assertEqual(log.read().count("switched to one coordinator"), 1)
        self.assertEqual(replies, dict.fromkeys(range(9), b"OK"))
        self.assertEqual(self.nodes[2].call("GET", "to8"), b"8")

    def test_a_watch_of_several_slots_holds(self):
        with self.nodes[2].client(30) as client:
            replies = client.pipeline([("WATCH", "w1", "w2"), ("MULTI",), ("INCR", "w1"), ("INCR", "w2"), ("EXEC",)])
        self.assertEqual(replies[-1], [1, 1])

    def test_a_blocking_pop_of_several_slots(self):
        self.nodes[0].call("RPUSH", "low", "job")
        self.assertEqual(self.nodes[1].call("BRPOP", "high", "low", 1), [b"low", b"job"])
        self.assert_switched()

    def test_a_script_that_has_written_runs_once(self):
        for number, node in enumerate(self.nodes):  # its key's coordinator, and two nodes that forward it
            self.choose("auto")
            node.call("SET", "{s}:old", 1)
            self.assertEqual(node.call("EVAL", LATE_REACH, 1, "{s}", "undeclared"), [number + 1] * 2)
        for node in self.nodes:
            self.assertEqual(node.call("TORC.WITH", "R", "one", "LRANGE", "{s}:log", 0, -1)[:2], [b"1", b"2"])
        self.assertEqual(self.nodes[0].call("LLEN", "{s}:log"), 3)

    def test_a_transaction_with_such_a_script_runs_once(self):
        replies = self.transaction(self.nodes[1], ("INCR", "{x}"), ("EVAL", LATE_REACH, 1, "{x}", "elsewhere"))
        self.assertEqual(replies, [1, [2, 1]])

    def test_a_script_that_has_published_sends_its_messages_once(self):
        script = """local told = {redis.call('publish', 'news', 1), redis.call('publish', 'news', 2)}
                    return {told, redis.call('incr', ARGV[1])}"""
        listeners = [self.enterContext(node.client()) for node in self.nodes]
        for listener in listeners:
            listener.call("PSUBSCRIBE", "new*")
        for number, node in enumerate(self.nodes):
            self.choose("auto")
            for other_key, count in (("{p}same-slot", 1), ("published", 3)):
                self.assertEqual(node.call("EVAL", script, 1, "{p}", other_key), [[count, count], number + 1])
                for listener in listeners:
                    self.assertEqual([listener.read()[-1] for _ in range(2)], [b"1", b"2"])
            self.assert_switched()
        self.nodes[0].call("PUBLISH", "news", "end")
        self.assertEqual([listener.read()[-1] for listener in listeners], [b"end"] * 3)

    def test_walks_in_transactions_and_scripts(self):
        self.nodes[0].call("FLUSHALL")
        for node in self.nodes:
            node.call("MSET", "a", 1, "b", 2, "c", 3)
            size, keys, scan, flushed, left = self.transaction(
                node, ("DBSIZE",), ("KEYS", "*"), ("SCAN", 0), ("FLUSHDB",), ("DBSIZE",))
            self.assertEqual((size, sorted(keys), flushed, left), (3, [b"a", b"b", b"c"], b"OK", 0))
            self.assertCountEqual(scan[1], keys)
            node.call("MSET", "a", 1, "b", 2)
            self.assertEqual(node.call("EVAL", "return redis.call('del', unpack(redis.call('keys', '*')))", 0), 2)
            self.assertEqual(node.call("TORC.WITH", "R", "all", "EXISTS", "a", "b", "c"), 0)

    def test_an_explicit_all_stays_and_the_error_names_the_remedy(self):
        self.choose("all")
        for command in (("RENAME", "a", "b"), ("WATCH", "a", "b")):
            with self.assertRaisesRegex(ErrorReply, "^CROSSSLOT Keys in request don't hash to the same slot.*ONE$"):
                self.nodes[1].call(*command)
        with self.assertRaisesRegex(ErrorReply, "TORC.RING COORDINATORS ONE"):
            self.nodes[1].call("EVAL", "return redis.call('get', 'a')", 0)
        self.assertEqual(self.settings(), {"all"})


class OneNodeDown(ThreeNodes):
    def test_a_majority_switches(self):
        self.nodes[0].kill()
        self.cluster.wait_settled()
        self.assertEqual(self.nodes[1].call("MSETNX", "a", 1, "b", 2), 1)
        self.nodes[0].start().wait_ready()
        self.cluster.wait_settled()
        self.assertEqual(self.nodes[0].call("MSETNX", "a", 1, "c", 2), 0)


class LinearizableKeys(ThreeNodes):
    def test_a_script_that_runs_again_finds_the_keys_that_it_had_deleted(self):
        node = self.cluster.primary_of(0)  # it runs the script both times
        tag = tag_of(node, "queue")
        self.assertEqual(node.call("TORC.RING", "LINEARIZABLE", "ADD", "", timeout=30), b"OK")
        node.call("RPUSH", tag + "short", "job", timeout=30)
        node.call("RPUSH", tag + "long", *range(10_000))
        script = """
            local found = {redis.call('lpop', KEYS[1]), redis.call('llen', KEYS[2]), redis.call('del', KEYS[2])}
            redis.call('set', 'elsewhere', 1)
            return found"""
        self.assertEqual(node.call("EVAL", script, 2, tag + "short", tag + "long", timeout=30), [b"job", 10_000, 1])


class OneCoordinator(ThreeNodes):
    options = ("--cluster-coordinators", "one")

    def test_keyspace_events_reach_each_node_once(self):
        for node in self.nodes:
            with node.client() as listener, node.client() as writer:
                listener.call("SUBSCRIBE", "__keyevent@0__:set", "__keyevent@0__:expired")
                listener.read()
                writer.call("CONFIG", "SET", "notify-keyspace-events", "E$x")
                writer.call("SET", node.name, 1, "PX", 50)
                self.assertEqual([listener.read()[1:] for _ in range(2)],
                                 [[b"__keyevent@0__:set", node.name.encode()],
                                  [b"__keyevent@0__:expired", node.name.encode()]])

    def test_a_sentinel_cannot_demote_a_node(self):
        self.nodes[0].call("TORC.WITH", "R", "quorum", "W", "all", "SET", "kept", 1)  # REPLICAOF looks at its own node
        with self.nodes[0].client() as bystander:
            for node, other in zip(self.nodes, self.nodes[1:] + self.nodes[:1]):
                for target in (other.address, ("NO", "ONE")):  # the transaction that redis-sentinel sends
                    reply = self.transaction(node, ("SLAVEOF", *target), ("CONFIG", "REWRITE"),
                                             ("CLIENT", "KILL", "TYPE", "normal"), ("CLIENT", "KILL", "TYPE", "pubsub"))
                    self.assertEqual(reply.code, "EXECABORT")
                with self.assertRaisesRegex(ErrorReply, "only an empty cluster"):
                    node.call("REPLICAOF", *other.address)
                self.assertEqual(node.info("replication")["role"], "master")
            self.assertEqual(bystander.call("INCR", "kept"), 2)


class Spares(ThreeNodes):
    options = ("--cluster-coordinators", "one")

    def slots_held(self, node):
        members = map(as_map, node.ring()["members"])
        return next(member["slots-held"] for member in members if member["id"].decode() == node.name_in_cluster)

    def test_a_spare_forwards_takes_over_from_a_drained_node_and_is_sharded(self):
        self.nodes[0].call("MSET", *(word for number in range(200) for word in (f"key{number}", number)))
        spare = self.cluster.add()
        self.cluster.wait_settled()
        self.assertEqual(spare.call("RENAME", "key0", "renamed"), b"OK")
        self.assertEqual((self.slots_held(spare), spare.ring()["spares"]), (0, [spare.name_in_cluster.encode()]))
        self.assertIn(b"COORDINATORS AUTO", spare.ring()["advice"])
        self.assertIn("has joined as a spare", self.nodes[0].log_end(100))

        leaver = self.coordinator()
        leaver.call("TORC.DRAIN")
        self.cluster.remove(leaver)
        self.cluster.wait_settled()
        leaver.kill()
        self.assertEqual(self.slots_held(spare), 16384)
        self.assertEqual(spare.call("RENAME", "renamed", "key0"), b"OK")

        second = self.cluster.add()
        self.cluster.wait_settled()
        self.choose("all")
        wait_for("the spare has a share", lambda: self.slots_held(second) > 0)
        self.cluster.wait_settled()
        self.assertEqual(second.call("EXISTS", *(f"key{number}" for number in range(200))), 200)
        with self.assertRaisesRegex(ErrorReply, "^CROSSSLOT .*drain nodes"):
            second.call("RENAME", "key0", "renamed")
        self.choose("one")
        self.assertIn("takes effect once each node holds every key", second.log_text())


class Grown(ThreeNodes):
    options = ("--cluster-coordinators", "one")

    def test_one_coordinator_is_refused_until_the_ring_has_shrunk(self):
        def modes():
            return {node.ring()["mode"] for node in self.nodes}

        fourth = self.cluster.add()
        self.cluster.wait_settled()
        self.choose("auto")
        wait_for("the spare has a share", lambda: not fourth.ring()["spares"])
        self.cluster.wait_settled()
        with self.assertRaisesRegex(ErrorReply, "^ERR one coordinator .* drain the ring"):
            fourth.call("TORC.RING", "COORDINATORS", "ONE")
        self.assertEqual(modes(), {b"grown"})

        fourth.call("TORC.DRAIN")
        self.cluster.remove(fourth)
        self.cluster.wait_settled()
        fourth.kill()
        self.assertEqual(modes(), {b"undecided"})
        self.choose("one")
        self.assertEqual(modes(), {b"one"})


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
