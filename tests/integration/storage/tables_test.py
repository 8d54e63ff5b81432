"""Keys in tables on a single server, together with the server's other features.

    tables_test.py path/to/torc-server path/to/torc [unittest's arguments]
"""
import glob
import os
import shutil
import subprocess
import sys
import time
import unittest

from harness.cases import SingleServerCase
from harness.client import checked, scan
from harness.node import figure
from harness.tables import OPTIONS, Model, damage_largest_table, merge, table_files
from harness.wait import wait_for

TOOL = None


class Tables(SingleServerCase):
    def serve(self, *options):
        self.start(*OPTIONS, *options)
        return self.connect()

    def filled(self, keys=1000, *options):
        """Returns a client and the model of a server whose keys are all in tables."""
        client, model = self.serve(*options), Model(keys)
        model.fill(client)
        merge(self.node)
        self.assertEqual(figure(self.node, "table_keys"), keys)
        return client, model

    def crash(self):
        self.node.kill()
        self.node.start().wait_ready()
        return self.connect()

    def other(self, name, *options, binary=None):
        return self.new_node(binary or self.binary, name, *options)

    def tool(self, *words):
        done = subprocess.run([TOOL, *words], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_changes_survive_merges_and_crashes(self):
        client, model = self.filled()
        for number in range(4):
            model.change(client, 400)
            model.expect_names(client)
            if number % 2:
                merge(self.node)
                model.change(client, 100)
            client = self.crash()
            model.expect(client)
        self.node.terminate()
        self.tool("check", self.node.directory)

    def test_scan_misses_no_key_that_moves_between_memory_and_a_table(self):
        client, model = self.filled(600)

        def move_keys():
            some = model.rng.sample(model.names, 200)
            if model.rng.random() < 0.3:
                merge(self.node)
            else:
                checked(client.pipeline([("APPEND", name, "x") if name[-1] % 2 else ("GET", name) for name in some]))

        self.assertEqual(set(scan(client, move_keys, 20)), set(model.names))

    def test_scripts_and_transactions_see_keys_that_they_did_not_name(self):
        client, model = self.filled(300)
        name = model.names[7]
        self.assertEqual(client.call("EVAL", "return redis.call('GET', ARGV[1])", 0, name), model.values[name])
        self.assertIsNone(client.call("EVAL", "return redis.call('GET', ARGV[1])", 0, name + b"?"))
        merge(self.node)
        self.assertEqual(client.call("EVAL", "return #redis.call('KEYS', '*')", 0), 300)
        replies = client.pipeline([("MULTI",), ("DEL", name), ("KEYS", "*"), ("DBSIZE",), ("EXEC",)])[-1]
        self.assertEqual((replies[0], len(replies[1]), replies[2]), (1, 299, 299))
        client.pipeline([("RPUSH", "ids", 1, 2), ("MSET", "weight:1", 9, "weight:2", 3)])
        merge(self.node)
        self.assertEqual(client.call("SORT", "ids", "BY", "weight:*", "GET", "weight:*"), [b"3", b"9"])

    def test_watch_notices_changes_but_not_merges(self):
        client, model = self.filled(50)
        other, name = self.connect(), model.names[0]
        for change, expected in ((("GET", name), [b"PONG"]), (("APPEND", name, "x"), None), (("FLUSHDB",), None)):
            client.call("WATCH", name)
            merge(self.node)
            other.call(*change)
            merge(self.node)
            self.assertEqual(client.pipeline([("MULTI",), ("PING",), ("EXEC",)])[-1], expected, change)

    def test_a_blocked_move_keeps_the_list_that_went_into_a_table(self):
        client, waiter = self.serve(), self.connect()
        client.call("RPUSH", "to", "old")
        waiter.send([("BLMOVE", "from", "to", "LEFT", "RIGHT", 0)])
        wait_for("the client blocks", lambda: figure(self.node, "blocked_clients") == 1)
        merge(self.node)
        client.call("RPUSH", "from", "new")
        self.assertEqual(waiter.read(), b"new")
        self.assertEqual(client.call("LRANGE", "to", 0, -1), [b"old", b"new"])

    def test_keys_and_fields_expire_with_events_after_a_crash(self):
        client = self.serve("--notify-keyspace-events", "Ex")
        due_ms = int(time.time() * 1000) + 4000
        names = [b"{t}%d" % number for number in range(100)]
        checked(client.pipeline([*(("SET", name, 1, "PXAT", due_ms) for name in names), ("HSET", "h", "a", 1, "b", 2),
                                 ("HPEXPIREAT", "h", due_ms, "FIELDS", 1, "a")]))
        merge(self.node)
        checked(client.pipeline([("PERSIST", names.pop()), ("DEL", names.pop())]))
        client, listener = self.crash(), self.connect()
        listener.call("SUBSCRIBE", "__keyevent@0__:expired")
        if time.time() * 1000 < due_ms:
            self.assertEqual(sorted(listener.read()[2] for _ in names), sorted(names))
        wait_for("the keys are removed", lambda: client.call("DBSIZE") == 2)
        wait_for("the field is removed", lambda: figure(self.node, "expired_subkeys") == 1)
        self.assertEqual(self.crash().call("DBSIZE"), 2)

    def test_databases_are_flushed_swapped_and_moved_between(self):
        client, model = self.filled(200)
        name = model.names[0]
        checked(client.pipeline([("SELECT", 1), ("SET", name, "one"), ("SET", "flushed", 1), ("SELECT", 0)]))
        merge(self.node)
        self.assertEqual(client.call("MOVE", name, 1), 0)
        checked(client.pipeline([("SWAPDB", 0, 1), ("FLUSHDB",), ("SET", "later", 1)]))
        for _ in range(2):
            self.assertEqual(client.pipeline([("KEYS", "*"), ("GET", name)]), [[b"later"], None])
            client.call("SELECT", 1)
            model.expect(client)
            client = self.crash()

    def test_large_collections_are_changed_renamed_and_freed(self):
        client = self.serve()
        elements = [b"element-%d" % number for number in range(12_000)]
        client.call("RPUSH", "list", *elements)
        merge(self.node)
        checked(client.pipeline([("LSET", "list", 6000, "changed"), ("RENAME", "list", "renamed")]))
        elements[6000] = b"changed"
        merge(self.node)
        client = self.crash()
        self.assertEqual(client.call("LRANGE", "renamed", 0, -1), elements)
        merge(self.node)
        self.assertEqual(client.pipeline([("DEL", "renamed"), ("DBSIZE",)]), [1, 0])
        self.node.terminate()
        self.tool("check", self.node.directory)

    def test_the_memory_limit_alone_moves_keys_into_tables(self):
        client, model = self.serve(), Model(100_000)
        client.call("CONFIG", "SET", "maxmemory", "8mb")
        model.fill(client)
        wait_for("a merge", lambda: figure(self.node, "table_keys") > 0, 20)
        model.change(client, 3000)
        model.expect_values(self.crash())

    def test_backups_exports_and_replicas_have_the_keys(self):
        client, model = self.filled(1000, "--rdb-on-save", "yes")
        model.change(client, 300)
        merge(self.node)
        model.change(client, 100)
        client.call("SAVE")
        backup = glob.glob(os.path.join(self.node.directory, "backups", "*"))[0]
        restored = self.other("restored")
        shutil.copytree(backup, restored.directory, dirs_exist_ok=True)
        saved, exported = (self.other(name, binary="redis-server") for name in ("saved", "exported"))
        shutil.copy(os.path.join(self.node.directory, "dump.rdb"), saved.directory)
        self.tool("export", os.path.join(exported.directory, "dump.rdb"), "--from", backup)
        for node in (restored, saved, exported):
            with node.start().wait_ready().client() as copy:
                model.expect(copy)

        replica = self.other("replica", "--replicaof", "127.0.0.1", str(self.node.port), binary="redis-server").start()
        for _ in range(3):
            model.change(client, 100)
            merge(self.node)
        model.change(client, 1)
        self.assertEqual(client.call("WAIT", 1, 30_000), 1)
        with replica.wait_ready().client() as copy:
            model.expect(copy)

    def test_a_damaged_block_answers_corrupt_until_its_keys_are_written(self):
        client, model = self.filled(3000)
        self.node.terminate()
        damage_largest_table(self.node)
        client = self.crash()
        for _ in range(2):
            replies = dict(zip(model.names, client.pipeline([("GET", name) for name in model.names])))
            damaged = [name for name, reply in replies.items() if reply != model.values.get(name)]
            self.assertTrue(0 < len(damaged) < 250, len(damaged))
            self.assertEqual({getattr(replies[name], "code", None) for name in damaged}, {"CORRUPT"})
            self.assertEqual(client.call("SET", damaged[0], model.values[damaged[0]]), b"OK")
            client.call("DEL", damaged[1])
            del model.values[damaged[1]]
            readable = len(model.values) - len(damaged[2:])
            self.assertEqual(client.call("DBSIZE"), readable)
            client = self.crash()
            self.assertEqual(client.call("DBSIZE"), readable)
            merge(self.node)
        checked(client.pipeline([("SET", name, model.values[name]) for name in damaged[2:]]))
        model.expect_values(self.crash())

    def test_all_shards_have_tables_with_few_file_descriptors(self):
        self.node = self.other("server", *OPTIONS)
        self.node.prefix = ["prlimit", "--nofile=200:200"]
        self.node.start().wait_ready()
        client, model = self.connect(), Model(4000, tags=4000)
        model.fill(client)
        merge(self.node)
        self.assertGreater(len(table_files(self.node)), 900)
        model.expect(self.crash())
        self.assertEqual([self.connect().call("PING") for _ in range(20)], [b"PONG"] * 20)

    def test_the_log_is_switched_off_and_on(self):
        client, model = self.filled(500, "--save", "")
        client.call("CONFIG", "SET", "appendonly", "no")
        model.change(client, 300)
        model.expect_names(client)
        client.call("CONFIG", "SET", "appendonly", "yes")
        model.expect(self.crash())


if __name__ == "__main__":
    Tables.binary, TOOL = map(os.path.abspath, sys.argv[1:3])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
