#!/usr/bin/python3
"""Indexes, queries and cursors stay within the memory limit, and cost neither the server nor a cache's keys.

The arguments are those of search_case.py.
"""
import struct
import time

from harness.client import ErrorReply, as_map, checked
from harness.node import figure
from harness.wait import wait_for
from search_case import SearchCase, main

MB = 1 << 20
LIMIT = 16 * MB
CREATE = "FT.CREATE index PREFIX 1 doc: SCHEMA kind TAG".split()
TEXT = "text TEXT NOSTEM".split()
VECTOR = "v VECTOR HNSW 10 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 M 512 EF_CONSTRUCTION 4".split()  # 4 KB of links
AGGREGATE = "FT.AGGREGATE index *".split()
SET_TEXT = "return redis.call('HSET', KEYS[1], 'text', ARGV[1])"
COUNT = "FT.SEARCH index * LIMIT 0 0".split()


def document(number, words=200):
    """Each word is new, so the index takes about 100 bytes for it."""
    text = " ".join(f"w{number}x{word}" for word in range(words))
    return ["HSET", f"doc:{number}", "kind", "plain", "text", text]


def index_bytes(node):
    return figure(node, "search_used_memory_indexes")


class Memory(SearchCase):
    def begin(self, *options):
        self.start("--maxmemory", LIMIT, *options)
        self.client = self.connect(self.nodes[0])

    def write(self, commands):
        checked(self.client.pipeline(list(commands), chunk=50))

    def set_limit(self, limit):
        for node in self.nodes:
            node.call("CONFIG", "SET", "maxmemory", limit)

    def expect_stopped(self, others_bytes=0):
        for node in self.nodes:
            wait_for("the index is stopped", lambda node=node: figure(node, "search_stopped_indexes") == 1)
            wait_for("its memory is free", lambda node=node: index_bytes(node) <= others_bytes)
        for node in self.nodes:
            info = as_map(node.call("FT.INFO", "index"))
            errors = as_map(info["Index Errors"])
            self.assertEqual(errors["background indexing status"], b"OOM failure")
            self.assertIn(b"memory limit", errors["last indexing error"])
            self.assertEqual(info["indexing"], 0)
            self.assertLess(float(info["percent_indexed"]), 1)
            for query in COUNT, ["FT.AGGREGATE", "index", "*", "WITHCURSOR"], ["FT.TAGVALS", "index", "kind"]:
                self.assertRaisesRegex(ErrorReply, "^OOM the index is stopped", node.call, *query)
            self.assertEqual(node.call("SET", "other", 1), b"OK")

    def expect_count(self, count):
        wait_for("the index is whole", lambda: self.client.call(*COUNT) == [count], ignoring=(ErrorReply,))

    def test_a_build_stops_and_goes_on_with_more_memory(self):
        self.begin()
        self.write(map(document, range(1000)))
        self.client.call("FT.CREATE", "small", *CREATE[2:])
        self.client.call(*CREATE, *TEXT)
        self.expect_stopped_beside_small()
        self.restart(self.nodes[0], kill=True)
        self.client = self.connect(self.nodes[0])
        self.expect_stopped_beside_small()
        self.set_limit(4 * LIMIT)
        self.expect_count(1000)

    def expect_stopped_beside_small(self):
        self.expect_stopped(others_bytes=MB)
        self.assertEqual(self.client.call("FT.SEARCH", "small", *COUNT[2:]), [1000])

    def test_an_altered_index_stops_and_goes_on_with_fewer_keys(self):
        self.begin("--appendonly", "no", "--save", "")
        self.client.call(*CREATE)
        self.write(map(document, range(1000)))
        self.client.call("FT.ALTER", "index", "SCHEMA", "ADD", *TEXT)
        self.expect_stopped()
        self.write(["DEL", f"doc:{number}"] for number in range(100, 1000))
        self.expect_count(100)

    def test_writes_that_would_outgrow_the_index_are_refused(self):
        self.begin()
        self.client.call(*CREATE, *TEXT)
        replies = self.client.pipeline([document(number) for number in range(1500)], chunk=500)
        self.assertRegex(str(replies[-1]), "^OOM .* search indexes")
        # The room varies a little with the node's buffers, so some of these may still fit.
        replies += self.client.pipeline([["EVAL", SET_TEXT, 1, f"doc:{number}", document(number)[-1]]
                                         for number in range(1500, 1800)], chunk=20)
        self.assertIn("OOM", str(replies[-1]))
        self.assertEqual(self.client.call("EVAL", SET_TEXT, 1, "other", "text"), 1)
        stored = sum(not isinstance(reply, ErrorReply) for reply in replies)
        self.assertGreater(stored, 400)
        self.assertEqual(self.client.call(*COUNT), [stored])
        self.restart(self.nodes[0])
        self.client = self.connect(self.nodes[0])
        self.expect_count(stored)
        self.write(["DEL", f"doc:{number}"] for number in range(1700))  # a ring overshoots by its forwards
        wait_for("there is room again", lambda: self.client.call(*document(0)), ignoring=(ErrorReply,))

    def test_one_document_cannot_exhaust_memory(self):
        self.begin()
        self.client.call(*CREATE, *TEXT)
        self.expect_count(0)
        before = self.nodes[0].peak_bytes()
        self.client.call(*document(0, words=700_000))
        self.expect_stopped()
        self.assertLess(self.nodes[0].peak_bytes() - before, (110 if self.is_ring else 70) * MB)

    def test_a_cache_evicts_for_its_index(self):
        self.begin("--maxmemory-policy", "allkeys-lru")
        self.client.call(*CREATE, *TEXT)
        self.write(map(document, range(1100)))
        wait_for("the index has the keys that are left",
                 lambda: self.client.call(*COUNT) == [self.client.call("DBSIZE")])
        self.assertGreater(self.client.call("DBSIZE"), 200)

    def test_vectors_give_their_memory_back_and_stop_where_they_do_not_fit(self):
        self.begin()
        self.client.call(*CREATE, *VECTOR)
        self.write(["HSET", f"doc:{number}", "v", struct.pack("<2f", number, 0)] for number in range(600))
        self.expect_count(600)
        whole = index_bytes(self.nodes[0])
        self.write(["DEL", f"doc:{number}"] for number in range(550))
        nearest = ["FT.SEARCH", "index", "*=>[KNN 1 @v $v]", "PARAMS", 2, "v", bytes(8), "NOCONTENT", "DIALECT", 2]

        def has_shrunk():
            self.assertEqual(self.client.call(*nearest), [1, b"doc:550"])
            # It may be built anew halfway through the deletions, and not again for less than 1 MB.
            return all(index_bytes(node) < whole / 4 + MB < whole for node in self.nodes)
        wait_for("the index has shrunk", has_shrunk, pause=0.01)
        self.client.call("FT.DROPINDEX", "index")
        self.write(["HSET", f"doc:{number}", "v", struct.pack("<2f", number, 0)] for number in range(4000))
        self.client.call(*CREATE, *VECTOR)
        self.expect_stopped()

    def fill_cache(self, documents, body_bytes):
        self.begin("--maxmemory-policy", "allkeys-lru", "--maxmemory", 0)
        self.client.call(*CREATE, "n", "NUMERIC")
        self.write(["HSET", f"doc:{number}", "n", -number, "body", str(number).ljust(body_bytes)]
                   for number in range(documents))
        self.expect_count(documents)
        self.set_limit(max(figure(node, "used_memory") for node in self.nodes) + 5 * MB)

    def test_a_cursor_holds_a_page(self):
        documents = 5000
        self.fill_cache(documents, 3000)
        clients = [self.connect(node) for node in self.nodes]
        before = [node.peak_bytes() for node in self.nodes]
        for steps in [], ["SORTBY", 1, "@n", "MAX", documents]:
            page, cursor = self.client.call(*AGGREGATE, "LOAD", "*", *steps, "WITHCURSOR", "COUNT", 100)
            self.assertLess(figure(self.nodes[0], "search_cursor_bytes"), 100 * documents)
            rows = page[1:]
            while cursor:
                page, cursor = self.rng.choice(clients).call("FT.CURSOR", "READ", "index", cursor)
                rows += page[1:]
            numbers = [int(as_map(row)["body"]) for row in rows]
            self.assertEqual(numbers[::-1] if steps else sorted(numbers), list(range(documents)))
        for node, peak in zip(self.nodes, before):
            self.assertLess(node.peak_bytes() - peak, 15 * MB)

    def test_a_cursor_of_groups_evicts_no_keys(self):
        self.fill_cache(5000, 3000)
        grouping = ["LOAD", 1, "@body", "GROUPBY", 1, "@body", "WITHCURSOR", "COUNT", 1]
        self.assertNotEqual(self.client.call(*AGGREGATE, *grouping)[1], 0)
        time.sleep(5)  # memory counts toward the limit once it has been held for three seconds
        self.assertEqual(self.client.call("DBSIZE"), 5000)
        self.assertRaisesRegex(ErrorReply, "would exceed 16 MiB", self.client.call, *AGGREGATE, *grouping)

    def test_a_cursor_goes_on_when_another_node_fails(self):
        self.needs(self.is_ring, "a ring")
        self.begin()
        self.client.call(*CREATE)
        self.write(document(number, words=1) for number in range(300))
        first, cursor = self.client.call(*AGGREGATE, "LOAD", 1, "@__key", "WITHCURSOR", "COUNT", 100)
        self.nodes[-1].kill()
        reading = ["FT.CURSOR", "READ", "index", cursor, "COUNT", 200]
        rest, cursor = wait_for("a page", lambda: self.nodes[1].call(*reading), ignoring=(ErrorReply,))
        self.assertEqual((len({row[1] for row in first[1:] + rest[1:]}), cursor), (300, 0))
        self.nodes[-1].start().wait_ready()


if __name__ == "__main__":
    main()
