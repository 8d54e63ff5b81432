#!/usr/bin/python3
"""What three real nodes share besides data: functions, the caches of clients, and commands whose names each node has
changed for its clients.

usage: cluster_shared_test.py SERVER [TEST ...]
"""
import collections
import random
import sys
import threading
import time
import unittest

import redis

from harness.cases import EndingTestCase
from harness.cluster import PATIENT, default_cluster, three_nodes
from harness.node import Workplace
from harness.wait import wait_for

SERVER = None
LIBRARY = "#!lua name=counting\nredis.register_function('count', function(keys) return redis.call('INCR', keys[1]) end)"


class CachingClient:
    """Keeps what it reads until it's told that it has changed."""

    def __init__(self, node):
        self.connection = node.client(60)
        self.connection.call("HELLO", "3")
        self.connection.call("CLIENT", "TRACKING", "ON")
        self.cache = {}

    def ask(self, *command):
        """The reply; what is pushed before it counts."""
        self.connection.send([command])
        while isinstance(reply := self.connection.read(), list) and reply[0] == b"invalidate":
            if reply[1] is None:
                self.cache.clear()
            for key in reply[1] or []:
                self.cache.pop(key.decode(), None)
        return reply

    def get(self, key):
        if key not in self.cache:
            reply = self.ask("GET", key)
            self.cache[key] = reply
        return self.cache[key]


class Shared(EndingTestCase):
    @classmethod
    def setUpClass(cls):
        names = ["--rename-command", "FLUSHDB", "wipe-this", "--rename-command", "STRLEN", "length-of"]
        cls.cluster = cls.enterClassContext(three_nodes(SERVER, *names, *PATIENT))
        cls.clients = [redis.Redis(port=node.port, decode_responses=True) for node in cls.cluster.nodes]

    def libraries(self):
        return [len(client.function_list()) for client in self.clients]

    def test_functions_change_on_all_nodes(self):
        a, b, c = self.clients
        self.assertEqual(a.function_load(LIBRARY), "counting")
        wait_for("all have the library", lambda: self.libraries() == [1, 1, 1], 20)
        for number in range(12):  # keys of all coordinators, asked anywhere
            self.assertEqual(self.clients[number % 3].fcall("count", 1, f"counted{number}"), 1)
        self.assertEqual(b.function_load(LIBRARY), "counting")  # as clients do, at each node
        away = self.cluster.nodes[2]
        away.kill()
        self.assertEqual(len(a.script_load("return 'without the third'")), 40)
        wait_for("the deletion", lambda: a.function_delete("counting"), 20)
        wait_for("the library is gone", lambda: self.libraries_of(b) == 0, 20)
        away.start()
        self.cluster.wait_settled()
        wait_for("the library is gone", lambda: self.libraries_of(c) == 0, 20)

    @staticmethod
    def libraries_of(client):
        return len(client.function_list())

    def test_a_loaded_script_is_known_to_all_nodes(self):
        client = redis.RedisCluster(host="127.0.0.1", port=self.cluster.nodes[0].port)
        for number in range(12):
            name = client.script_load(f"return {number}")
            self.assertEqual([each.script_exists(name) for each in self.clients], [[True]] * 3)
            self.assertEqual(client.evalsha(name, 1, f"scripted{number}"), number)
        for is_transaction in (False, True):
            batch = self.clients[0].pipeline(is_transaction)
            self.assertEqual(batch.echo("a").script_load("return 11").echo("b").execute(), ["a", name, "b"])

    def test_caches_are_right_when_writes_have_ended(self):
        keys = [f"cached{number}" for number in range(40)]
        readers = [CachingClient(node) for node in self.cluster.nodes]
        is_over = threading.Event()

        def write(client, seed):
            dice = random.Random(seed)
            while not is_over.is_set():
                client.set(dice.choice(keys), dice.random())

        writers = [threading.Thread(target=write, args=(client, seed)) for seed, client in enumerate(self.clients)]
        for writer in writers:
            writer.start()
        dice = random.Random(7)
        end = time.monotonic() + 4
        while time.monotonic() < end:
            for reader in readers:
                reader.get(dice.choice(keys))
                if dice.random() < 0.3:
                    reader.ask("PING")
        is_over.set()
        for writer in writers:
            writer.join()
        # What is stale stays in a cache, and so wrong, until its reader is told.
        truth = [self.cluster.nodes[0].call("GET", key) for key in keys]
        self.assertTrue(any(truth))
        for reader in readers:
            wait_for("the cache is right", lambda: reader.ask("PING") and [reader.get(key) for key in keys] == truth,
                     20)
            wait_for("it caches again", lambda: reader.get(keys[0]) == truth[0] and reader.ask("PING") and reader.cache,
                     20)

    def test_a_command_may_have_another_name(self):
        for number in range(12):
            client, key = self.clients[number % 3], f"named{number}"
            client.set(key, "x" * number)
            self.assertEqual(client.execute_command("length-of", key), number)
            with client.pipeline() as transaction:
                transaction.execute_command("length-of", key)
                self.assertEqual(transaction.execute(), [number])
            with self.assertRaisesRegex(redis.ResponseError, "unknown command"):
                client.strlen(key)

    def test_who_learns_the_topology_for_lettuce_finds_replicas(self):
        with self.cluster.nodes[0].client() as client:
            usual = client.call("CLUSTER", "NODES").decode().splitlines()
            self.assertEqual(len(usual), 3)
            client.call("CLIENT", "SETNAME", "lettuce#ClusterTopologyRefresh")
            lines = [line.split() for line in client.call("CLUSTER", "NODES").decode().splitlines()]
        self.assertEqual(len({line[0] for line in lines}), 9)
        masters = {line[0]: line[1] for line in lines[:3]}
        for line in lines[3:]:
            self.assertEqual(line[2], "slave")
            self.assertNotEqual(masters[line[3]], line[1])
            self.assertIn(line[1], masters.values())


class NoLoop(EndingTestCase):
    def test_former_coordinators_do_not_report_a_clients_own_writes(self):
        cluster, own, others = default_cluster(SERVER, self.enterContext(Workplace("noloop")), *PATIENT,
                                               provisional=False)
        self.addCleanup(cluster.stop)
        keys = [f"own{number}" for number in range(30)]
        client = self.enterContext(own.client(60))
        client.call("HELLO", "3")
        client.call("CLIENT", "TRACKING", "ON", "BCAST", "NOLOOP")
        client.pipeline([("GET", key) for key in keys])
        others[0].call("LMPOP", 2, "{a}absent", "{b}absent", "LEFT")  # switches to one coordinator
        time.sleep(0.3)
        client.send([("SET", key, 1) for key in keys])
        time.sleep(0.5)
        client.send([("PING",)])
        self.assertEqual(list(iter(client.read, b"PONG")), [b"OK"] * len(keys))
        others[1].call("SET", keys[0], 2)
        self.assertEqual(client.read(), [b"invalidate", [keys[0].encode()]])

    def test_a_write_that_is_relayed_during_a_handover_is_still_the_clients_own(self):
        cluster, own, others = default_cluster(SERVER, self.enterContext(Workplace("relayed")), *PATIENT)
        self.addCleanup(cluster.stop)
        writer, listener = self.enterContext(own.client(60)), self.enterContext(own.client(60))
        for client in (writer, listener):
            client.call("HELLO", "3")
            client.call("CLIENT", "TRACKING", "ON", "BCAST", "NOLOOP")
        written = set()
        for setting in ("ONE", "ALL") * 3:
            others[0].call("TORC.RING", "COORDINATORS", setting)
            end = time.monotonic() + 0.7
            while time.monotonic() < end:
                keys = [b"own%d" % (len(written) + number) for number in range(10)]
                self.assertEqual(writer.pipeline([("SET", key, 1) for key in keys]), [b"OK"] * len(keys))
                written.update(keys)
        while written:
            written.difference_update(listener.read()[1])

    def test_switches_under_pipelined_reads_and_writes_add_no_invalidation(self):
        cluster, own, others = default_cluster(SERVER, self.enterContext(Workplace("switches")), *PATIENT)
        self.addCleanup(cluster.stop)
        writer, *listeners = [self.enterContext(node.client(60)) for node in (own, own, *others)]
        for client in (writer, *listeners):
            client.call("HELLO", "3")
            client.call("CLIENT", "TRACKING", "ON", "BCAST", "NOLOOP")
        keys = [b"own%d" % number for number in range(20)]
        rounds = 0
        for setting in ("ONE", "ALL") * 3:
            others[0].call("TORC.RING", "COORDINATORS", setting)
            end = time.monotonic() + 0.7
            while time.monotonic() < end:
                rounds += 1
                replies = writer.pipeline([(command, key) for key in keys for command in ("GET", "INCR")])
                self.assertEqual(replies[1::2], [rounds] * len(keys))
        time.sleep(0.5)
        self.assertEqual(writer.call("PING"), b"PONG")
        for listener in listeners:
            listener.send([("PING",)])
            heard = collections.Counter(key for push in iter(listener.read, b"PONG") for key in push[1])
            self.assertEqual(heard, dict.fromkeys(keys, rounds))


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
