#!/usr/bin/python3
"""The server goes by its affinity, rlimits and cgroups. The cgroups are files in a temporary folder, which the server
finds because its own /proc/PID/cgroup and mountinfo are covered in a private mount namespace. Needs root.

usage: machine_limits_test.py TORC_SERVER
"""
import os
import pathlib
import sys
import tempfile
import unittest

from harness.client import ErrorReply, Gone
from harness.node import Node
from harness.wait import wait_for

BINARY = None
VALUE = b"v" * 20_000
ADDRESS_LIMIT = ["prlimit", f"--as={320 << 20}"]
CACHE = ["--io-threads", "2", "--maxmemory-policy", "allkeys-lfu"]
COVER = 'for f in cgroup mountinfo; do mount --bind "$0/$f" /proc/$$/$f || exit; done; exec "$@"'


class MachineLimits(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="torc-limits-")))

    def start(self, prefix, *options):
        return self.enterContext(Node(BINARY, self.root, "node", options, prefix=prefix))

    def start_in(self, files, *options):
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text + "\n", encoding="utf-8")
        return self.start(["unshare", "--mount", "sh", "-c", COVER, self.root], *options)

    def figures(self, node):
        info = node.info("everything")
        return int(info["io_threads"]), int(info["total_system_memory"])

    def test_affinity_bounds_the_threads(self):
        node = self.start(["taskset", "--cpu-list", str(min(os.sched_getaffinity(0)))])
        self.assertEqual(self.figures(node)[0], 1)

    def test_cgroup_v2_also_when_its_limit_changes(self):
        node = self.start_in({"cgroup": "0::/pod/torc", "mountinfo": f"1 1 0:1 / {self.root}/v2 rw - cgroup2 none rw",
                              "v2/pod/torc/cpu.max": "50000 100000", "v2/pod/memory.max": "268435456"})
        self.assertEqual(self.figures(node), (1, 256 << 20))
        (self.root / "v2/pod/memory.max").write_text("536870912\n", encoding="utf-8")
        self.assertEqual(self.figures(node), (1, 512 << 20))

    def test_cgroup_v1_but_configured_threads_stand(self):
        node = self.start_in({"cgroup": "2:memory:/\n1:cpu:/",
                              "mountinfo": f"1 1 0:1 / {self.root}/cpu rw - cgroup none rw,cpu\n"
                                           f"2 1 0:2 / {self.root}/memory rw - cgroup none rw,memory",
                              "cpu/cpu.cfs_quota_us": "100000", "cpu/cpu.cfs_period_us": "100000",
                              "memory/memory.limit_in_bytes": "268435456"}, "--io-threads", "3")
        self.assertEqual(self.figures(node), (3, 256 << 20))

    def test_cgroup_v1_with_a_limit_on_a_hidden_parent(self):
        node = self.start_in({"cgroup": "2:memory:/pod/torc",
                              "mountinfo": f"2 1 0:2 /pod/torc {self.root}/memory rw - cgroup none rw,memory",
                              "memory/memory.limit_in_bytes": "9223372036854771712",
                              "memory/memory.stat": "cache 0\nhierarchical_memory_limit 536870912"})
        self.assertEqual(self.figures(node)[1], 512 << 20)

    def test_a_lowered_maxclients_is_shown(self):
        node = self.start(["prlimit", "--nofile=256:256", "setpriv", "--bounding-set=-sys_resource"])
        self.assertEqual((node.call("CONFIG", "GET", "maxclients")[1], node.field("maxclients")), (b"192", "192"))

    def fill(self, node, count):
        with node.client(60) as client:
            return client.pipeline([("SET", number, VALUE) for number in range(count)], chunk=100)

    def test_values_beyond_the_address_space_move_to_disk(self):
        node = self.start(ADDRESS_LIMIT, *CACHE)
        self.assertEqual(set(self.fill(node, 10_000)), {b"OK"})
        self.assertEqual(node.call("CONFIG", "GET", "maxmemory"), [b"maxmemory", b"0"])
        self.assertRaises((Gone, ErrorReply), node.call, "SET", "huge", VALUE * 1500)
        self.assertRaises(ErrorReply, node.call, "SETRANGE", "huge", 400 << 20, "v")
        self.assertEqual(node.info("memory")["maxmemory"], "0")
        node.kill()
        with node.start().wait_ready().client(60) as client:
            self.assertTrue(all(client.call("GET", number) == VALUE for number in range(10_000)))
            client.call("SET", "new", "v")
            self.assertIn(client.call("OBJECT", "FREQ", "new"), (4, 5))

    def test_without_a_log_writes_are_refused(self):
        node = self.start(ADDRESS_LIMIT, *CACHE, "--appendonly", "no", "--save", "")
        replies = self.fill(node, 10_000)
        self.assertRegex(str(replies[-1]), "^OOM")
        self.assertEqual(node.call("DBSIZE"), replies.count(b"OK"))
        with self.assertRaises(ErrorReply):
            node.call("MGET", *[0] * 10_000)
        self.assertEqual(node.call("GET", 0), VALUE)

    def test_a_script_or_many_large_requests_do_not_end_the_server(self):
        node = self.start(ADDRESS_LIMIT, *CACHE)
        script = "for i = 1, ARGV[1] do redis.call('SET', i, ARGV[2]) end"
        self.assertRaisesRegex(ErrorReply, "^OOM", node.call, "EVAL", script, 0, 20_000, VALUE)
        node.call("EVAL", script, 0, 100, VALUE)
        unfinished = b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$3000000\r\n" + bytes(2_900_000)
        node.freeze()  # so that it finds all requests at once
        for _ in range(100):
            self.enterContext(node.client()).socket.send(unfinished)
        node.thaw()
        wait_for("most clients are closed", lambda: int(node.info("stats")["evicted_clients"]) > 50, 20)
        self.assertEqual(node.call("GET", 1), VALUE)

    def test_an_index_beyond_the_address_space_ends_neither_the_server_nor_its_next_start(self):
        node = self.start(ADDRESS_LIMIT, "--io-threads", "2")
        self.fill_hashes(node, 1500, lambda number: " ".join(f"w{number}x{word}" for word in range(2000)))
        node.call("FT.CREATE", "names", "SCHEMA", "name", "TAG")
        node.call("FT.CREATE", "words", "SCHEMA", "text", "TEXT", "NOSTEM")
        wait_for("the index is stopped", lambda: node.info("search")["search_stopped_indexes"] == "1")
        node.kill()
        node.start().wait_ready()
        wait_for("it is stopped again", lambda: node.info("search")["search_stopped_indexes"] == "1")
        self.assertEqual(node.call("FT.SEARCH", "names", "*", "LIMIT", 0, 0), [1500])

    def test_a_query_takes_only_what_the_cgroup_has_left(self):
        node = self.start_in({"cgroup": "0::/", "mountinfo": f"1 1 0:1 / {self.root}/v2 rw - cgroup2 none rw",
                              "v2/memory.max": str(64 << 20)})
        self.fill_hashes(node, 1500, lambda _: VALUE)
        node.call("FT.CREATE", "names", "SCHEMA", "name", "TAG")
        query = ["FT.AGGREGATE", "names", "*", "LOAD", "*", "LIMIT", 0, 300]
        self.assertRaisesRegex(ErrorReply, "^OOM the running queries", node.call, *query)
        self.assertEqual(len(node.call(*query, "WITHCURSOR", "COUNT", 20)[0]), 21)

    def fill_hashes(self, node, count, text_of):
        with node.client(60) as client:
            client.pipeline([("HSET", number, "text", text_of(number)) for number in range(count)], chunk=50)

    def test_the_automatic_limit_follows_the_cgroup_until_maxmemory_is_set(self):
        node = self.start_in({"cgroup": "0::/", "mountinfo": f"1 1 0:1 / {self.root}/v2 rw - cgroup2 none rw",
                              "v2/memory.max": "max"}, *CACHE)

        def effective():
            return int(node.info("memory")["maxmemory_effective"])

        self.fill(node, 2000)
        (self.root / "v2/memory.max").write_text(f"{64 << 20}\n", encoding="utf-8")
        wait_for("values on disk", lambda: int(node.info("memory")["used_memory"]) < 36 << 20)
        self.assertEqual((effective() >> 20, node.call("DBSIZE")), (22, 2000))
        node.call("CONFIG", "SET", "maxmemory", "1gb")
        self.assertEqual(effective(), 1 << 30)
        node.call("CONFIG", "SET", "maxmemory", 0)
        self.assertEqual(effective() >> 20, 22)


if __name__ == "__main__":
    BINARY = sys.argv.pop(1)
    unittest.main(verbosity=2)
