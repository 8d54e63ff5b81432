#!/usr/bin/python3
"""JSON documents in real servers: on disk, in RDB files and replication, and on clusters.

usage: json_test.py SERVER [TEST ...]
"""
import json
import os
import random
import shutil
import sys
import unittest

from harness.cases import EndingTestCase, SingleServerCase
from harness.client import ErrorReply, checked
from harness.cluster import PATIENT, Cluster
from harness.node import Workplace, figure
from harness.wait import wait_for
from harness import tables

SERVER = None


def text(value):
    return json.dumps(value, separators=(",", ":"))


class Model:
    """A document of about 110 bytes for each of `size` entries, and commands that change a little of it."""

    def __init__(self, key, size):
        self.key, self.rng = key, random.Random(size)
        self.value = {"log": [{"n": number, "s": "x" * 20} for number in range(size)],
                      "users": {f"user{number}": {"visits": number} for number in range(size)}, "text": "t" * 45 * size}

    def set(self):
        return ("JSON.SET", self.key, "$", text(self.value))

    def change(self):
        log, users, number = self.value["log"], self.value["users"], self.rng.randrange(10**9)
        index, name, choice = number % len(log), self.rng.choice(list(users)), self.rng.randrange(8)
        if choice == 0:
            log.insert(index, number)
            return ("JSON.ARRINSERT", self.key, "$.log", index, number)
        if choice == 1:
            log.pop(0)
            return ("JSON.ARRPOP", self.key, "$.log", 0)
        if choice == 2:
            log[index] = "y" * (number % 100)
            return ("JSON.SET", self.key, f"$.log[{index}]", text(log[index]))
        if choice == 3:
            users[name]["visits"] += number
            return ("JSON.NUMINCRBY", self.key, f"$.users.{name}.visits", number)
        if choice == 4:
            del users[name]
            return ("JSON.DEL", self.key, f"$.users.{name}")
        if choice == 5:
            users[f"new{number}"] = {"visits": 0}
            return ("JSON.MERGE", self.key, "$", text({"users": {f"new{number}": {"visits": 0}}}))
        if choice == 6:
            self.value["text"] += "é\n"
            return ("JSON.STRAPPEND", self.key, "$.text", text("é\n"))
        log += [1, 2]
        script = "for n = 1, 2 do redis.call('JSON.ARRAPPEND', KEYS[1], '$.log', n) end"
        return ("EVAL", script, 1, self.key)

    def run(self, client, count):
        changes = [self.change() for _ in range(count)]
        replies = checked(client.pipeline([*changes[:-10], ("MULTI",), *changes[-10:], ("EXEC",)]))
        checked(replies[-1])

    def is_in(self, client, *prefix, key=None):
        return json.loads(client.call(*prefix, "JSON.GET", key or self.key) or "null") == self.value


class OneServer(SingleServerCase):
    def test_changes_of_a_megabyte_log_little_and_survive_a_crash(self):
        self.start("--appendonly", "yes")
        model, client = Model("doc", 10_000), self.connect()
        client.call(*model.set())
        self.assertGreater(client.call("MEMORY", "USAGE", "doc"), 1_000_000)
        before = figure(self.node, "log_bytes_written")
        for _ in range(200):
            client.call(*model.change())
        self.assertLess(figure(self.node, "log_bytes_written") - before, 200 * 1500)
        model.run(client, 50)
        self.node.kill()
        self.node.start().wait_ready()
        self.assertTrue(model.is_in(self.connect()))

    def test_documents_in_tables(self):
        self.start(*tables.OPTIONS)
        models, client = [Model("small", 30), Model("large", 1000)], self.connect()
        checked(client.pipeline([model.set() for model in models] + [("SET", "string", "@1")]))
        tables.merge(self.node)
        self.assertCountEqual(client.call("SCAN", 0, "COUNT", 10**6, "TYPE", "ReJSON-RL")[1], [b"small", b"large"])
        for model in models:
            tables.merge(self.node)
            model.run(client, 40)
            for command in [("COPY", model.key, "copy", "REPLACE"), ("RENAME", "copy", "moved"),
                            ("JSON.MSET", "small", "$.new", 1, "large", "$.new", 1),
                            ("JSON.DEL", "small", "$.new"), ("JSON.DEL", "large", "$.new")]:
                tables.merge(self.node)
                client.call(*command)
            client.call("RESTORE", "restored", 0, client.call("DUMP", "moved"), "REPLACE")
            for key in (model.key, "moved", "restored"):
                self.assertTrue(model.is_in(client, key=key), key)

    def test_keyspace_events(self):
        self.start("--notify-keyspace-events", "EA")
        client, listener = self.connect(), self.connect()
        listener.call("PSUBSCRIBE", "__keyevent*")
        checked(client.pipeline([("JSON.SET", "k", "$", "[1]"), ("JSON.SET", "k", "$", "1", "NX"),
                                 ("JSON.ARRAPPEND", "k", "$", 2), ("JSON.FORGET", "k", "$[0]"),
                                 ("JSON.DEL", "k", "$.x"), ("JSON.DEL", "k"), ("JSON.MSET", "k", "$", 1)]))
        self.assertEqual([listener.read()[2].split(b":")[1] for _ in range(5)],
                         [b"json.set", b"json.arrappend", b"json.del", b"json.del", b"json.mset"])

    def other_server(self, name, *options):
        return self.new_node(self.binary, name, *options)

    def test_documents_pass_through_rdb_files_and_the_replication_stream(self):
        self.start("--rdb-on-save", "yes")
        models, client = [Model("small", 30), Model("large", 500)], self.connect()
        checked(client.pipeline([model.set() for model in models] + [("SAVE",)]))
        importer = self.other_server("importer")
        shutil.copy(os.path.join(self.node.directory, "dump.rdb"), importer.directory)
        replica = self.other_server("replica").start().wait_ready()
        replica.call("REPLICAOF", "127.0.0.1", self.node.port)
        for node in (importer.start().wait_ready(), replica):
            wait_for(f"{node.name} has the documents", lambda node=node: node.info("keyspace") and all(
                model.is_in(node) for model in models))
        for model in models:
            model.run(client, 40)
            wait_for("the replica has the changes", lambda model=model: model.is_in(replica))
        checked(client.pipeline([("JSON.SET", "gone", "$", "[1]"), ("JSON.DEL", "gone", "$[0]"),
                                 ("JSON.SET", "kept", "$", "[1]"), ("JSON.DEL", "kept", "$[0]", "\0torc:keep-empty"),
                                 ("JSON.ARRAPPEND", "kept", "$", 2)]))
        wait_for("the replica has filled the emptied document",
                 lambda: replica.call("JSON.GET", "kept") == b"[2]")
        self.assertEqual(replica.call("EXISTS", "gone"), 0)
        self.assertEqual(self.node.info("stats")["sync_full"], "1")

    def test_a_replica_gets_the_document_where_redis_would_get_another_result(self):
        self.start()
        replica = self.other_server("replica").start().wait_ready()
        replica.call("REPLICAOF", "127.0.0.1", self.node.port)
        wait_for("the replica follows", lambda: replica.info("replication")["master_link_status"] == "up")
        checked(self.connect().pipeline([
            ("JSON.SET", "k", "$", "[[[12345678901234567890]]]"), ("JSON.NUMINCRBY", "k", "$..*", 1),
            ("JSON.ARRINSERT", "k", "$..*", 0, 7), ("JSON.ARRAPPEND", "k", "$", 8)]))
        wait_for("the replica has the changes",
                 lambda: replica.call("JSON.GET", "k") == b"[[7,[7,12345678901234567891]],8]")
        self.assertCountEqual([name for name in replica.info("commandstats") if "json" in name],
                              ["cmdstat_json.set", "cmdstat_json.get", "cmdstat_json.arrappend"])

    def test_documents_come_along_into_a_cluster(self):
        self.start("--appendonly", "yes")
        models = [Model("small", 30), Model("large", 500)]
        checked(self.connect().pipeline([model.set() for model in models]))
        self.node.terminate()
        self.node.start("--cluster-enabled", "yes").wait_ready()
        wait_for("a cluster of one", lambda: b"cluster_state:ok" in self.node.call("CLUSTER", "INFO"))
        for model in models:
            model.run(self.connect(), 20)
            self.assertTrue(model.is_in(self.node))


class Bounds(SingleServerCase):
    def test_costly_commands_are_refused_in_little_memory(self):
        self.start("--maxmemory", "16mb")
        client, before = self.connect(), self.node.peak_bytes()
        letters, numbers = text(["".join(random.Random(1).choices("ab", k=300_000))]), text([0] * 5000)
        for document, name, *arguments, error in [
                (text({"n" * 50_000: [0] * 50_000}), "JSON.NUMINCRBY", "$.*[*]", 1, "too many steps"),
                ("[" * 100 + "]" * 100, "JSON.DEL", "$" + "..*" * 8, "too many steps"),
                ("[1]", "JSON.GET", "$[?(" + "@||" * 1_000_000 + "@)]", "conditions"),
                (letters, "JSON.GET", "$[?(@ =~ 'a[ab]{1000}c')]", "too many steps"),
                (letters, "JSON.GET", "$[?(@ =~ '" + "ba{0,999}" * 3000 + "')]", "too large"),
                (letters, "JSON.GET", "$" + numbers, "OOM"),
                (letters, "JSON.RESP", "$" + numbers, "OOM"),
                (numbers, "JSON.GET", "INDENT", " " * 100_000, "OOM"),
                (numbers, "JSON.SET", "$[*]", text("x" * 50_000), "OOM"),
                (numbers, "JSON.MERGE", "$[*]", text("x" * 50_000), "OOM"),
                ("[[]]", "JSON.ARRAPPEND", "$" + numbers, text("x" * 50_000), "OOM")]:
            with self.subTest(name=name, path=arguments[0][:30]):
                client.call("JSON.SET", "k", "$", document)
                self.assertRaisesRegex(ErrorReply, error, client.call, name, "k", *arguments)
                self.assertEqual(client.call("JSON.GET", "k").decode(), document)
        self.assertLess(self.node.peak_bytes() - before, 100 << 20)

    def test_an_array_larger_than_memory_is_trimmed_and_removed(self):
        self.start("--maxmemory", "16mb")
        client = self.connect()
        elements = [f"{number:0450}" for number in range(60_000)]
        client.call("JSON.SET", "full", "$", text({"a": [], "b": 1}))
        for at in range(0, len(elements), 1000):
            client.call("JSON.ARRAPPEND", "full", "$.a", *map(text, elements[at:at + 1000]))
        cases = {"few": (("JSON.ARRTRIM", -10, -1), elements[-10:]), "none": (("JSON.CLEAR",), []),
                 "half": (("JSON.ARRTRIM", 20_000, 48_000), elements[20_000:48_001])}
        client.call("CONFIG", "SET", "save", "3600 1", "appendonly", "no")  # the log stays
        for key, ((name, *arguments), _) in cases.items():
            client.call("COPY", "full", key)
            client.call(name, key, "$.a", *arguments)
        client.call("CONFIG", "SET", "appendonly", "yes")
        self.assertEqual(client.call("JSON.DEL", "full", "$.a"), 1)
        self.assertLess(client.call("JSON.DEBUG", "MEMORY", "few"), 5000)
        self.node.kill()
        self.node.start().wait_ready()
        client = self.connect()
        stored = client.call("JSON.DEBUG", "MEMORY", "half")
        for at in range(0, 10_000, 1000):
            client.call("JSON.ARRAPPEND", "half", "$.a", *map(text, elements[at:at + 1000]))
            cases["half"][1].extend(elements[at:at + 1000])
        self.assertLess(client.call("JSON.DEBUG", "MEMORY", "half") - stored, 100_000)
        client.call("CONFIG", "SET", "maxmemory", 0)
        for key, (_, left) in cases.items():
            self.assertTrue(json.loads(client.call("JSON.GET", key)) == {"a": left, "b": 1}, key)


class ClusterCase(EndingTestCase):
    def form(self, count, *options):
        self.root = Workplace("json").root
        self.cluster = Cluster(SERVER, self.root, [*PATIENT, *options])
        self.addCleanup(self.cluster.stop)
        return self.cluster.form(count).nodes

    def ended(self, failed):
        if not failed:
            shutil.rmtree(self.root, ignore_errors=True)

    def change_through_all_nodes(self, models):
        """Returns the most bytes that a node has logged per change."""
        nodes = [node for node in self.cluster.nodes if node.alive]
        before = [figure(node, "log_bytes_written") for node in nodes]
        for node in nodes:
            with node.client(60) as client:
                for model in models:
                    model.run(client, 30)
        logged = max(figure(node, "log_bytes_written") - old for node, old in zip(nodes, before))
        return logged / (30 * len(nodes) * len(models))

    def check_changes_and_a_lost_node(self, nodes):
        models = [Model("small", 10), Model("large", 4000)]
        for model in models:
            nodes[0].call(*model.set())
        wait_for("all have logged it", lambda: all(figure(node, "log_bytes_written") > 400_000 for node in nodes))
        self.assertLess(self.change_through_all_nodes(models), 5000)
        nodes[0].kill()
        self.cluster.wait_settled()
        self.change_through_all_nodes(models)
        nodes[0].start().wait_ready()
        self.cluster.wait_settled()
        nodes[1].kill()
        self.cluster.wait_settled()
        self.change_through_all_nodes(models)
        for model in models:
            self.assertTrue(model.is_in(nodes[0]), model.key)


class Clusters(ClusterCase):
    def test_changes_are_replicated_as_deltas(self):
        nodes = self.form(3, "--cluster-coordinators", "all")
        keys = [f"key{number}" for number in range(12)]
        for number, key in enumerate(keys):
            nodes[1].call("JSON.SET", key, "$", text({"n": number}))
        self.assertEqual(nodes[2].call("JSON.MGET", *keys, "n"), [b"%d" % number for number in range(12)])
        self.assertEqual(nodes[2].call("TYPE", "key1"), b"ReJSON-RL")
        self.check_changes_and_a_lost_node(nodes)

    def test_linearizable_documents(self):
        self.check_changes_and_a_lost_node(self.form(3, "--cluster-linearizable", "yes"))

    def test_concurrent_documents_become_siblings(self):
        nodes = self.form(2, "--write-consistency", "one", "--read-consistency", "one")
        models = [Model("small", 10), Model("large", 500)]
        for model in models:
            nodes[0].call("TORC.WITH", "W", "all", *model.set())
        for node in nodes:
            node.terminate()
        for side, node in enumerate(nodes):
            node.start().wait_ready()
            wait_for("the other node is down", lambda node=node: b"down" in [one["state"] for one in node.members()])
            for model in models:
                node.call("JSON.SET", model.key, "$.side", side)
            node.terminate()
        for node in nodes:
            node.start().wait_ready()
        self.cluster.wait_settled()
        for model in models:
            token, *values = nodes[0].call("TORC.GET", model.key)
            self.assertEqual([json.loads(value) for value in values],
                             [{**model.value, "side": side} for side in (1, 0)])
            self.assertEqual(nodes[1].call("JSON.GET", model.key, "side"), b"1")
            nodes[1].call("TORC.WITH", "W", "all", "TORC.SET", model.key, text(model.value), "CONTEXT", token)
            self.assertEqual(nodes[1].call("TORC.SIBLINGS", model.key), 1)
            self.assertTrue(model.is_in(nodes[1]))


if __name__ == "__main__":
    SERVER = SingleServerCase.binary = sys.argv.pop(1)
    unittest.main()
