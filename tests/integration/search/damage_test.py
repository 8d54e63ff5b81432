#!/usr/bin/python3
"""A damaged document is never left out of an answer, and a damaged or old graph file never changes one.

The arguments are those of search_case.py.
"""
import math
import pathlib
import subprocess

from harness.client import ErrorReply, checked
from harness.tables import damage_largest_table, merge
from harness.wait import wait_for
from plain_scan import DIMENSIONS, FIELDS, HASHES, JSON, blob, keys_of, random_document, random_queries, writing
from search_case import SearchCase, main

INDEXES = [HASHES, JSON]
MARK = b"here_the_disk_will_fail"


class DamagedDocuments(SearchCase):
    def setUp(self):
        super().setUp()
        self.start("--scrub-rate", 0, "--segment-size", "1mb")
        self.create(*INDEXES)
        self.scan = {f"{{one}}doc:{number}": (self.rng.choice(["hash", "json"]), random_document(self.rng, 0))
                     for number in range(300)}
        self.write(self.scan)
        self.victim = self.nodes[0]
        if self.is_ring:
            self.victim = self.cluster.primary_of(self.victim.call("CLUSTER", "KEYSLOT", "one"))

    def write(self, keys):
        for key in keys:
            self.nodes[0].call("DEL", key)
            self.nodes[0].call(*writing(key, *self.scan[key]))

    def ask_all_nodes(self):
        """Returns the errors' codes. All other answers must be right."""
        codes = set()
        for node in self.nodes:
            queries = random_queries(self.rng, INDEXES, 20)
            with node.client(60) as client:
                for query, reply in zip(queries, client.pipeline([query.command for query in queries])):
                    if isinstance(reply, ErrorReply):
                        codes.add(reply.code)
                    else:
                        self.expect_answers([query], [reply], self.scan, f"through {node.name}")
        return codes

    def wait_for_answers(self):
        """A ring repairs itself."""
        wait_for(lambda: f"all searches succeed, without {self.ask_all_nodes()}", lambda: not self.ask_all_nodes())

    def test_a_damaged_table(self):
        merge(*self.nodes)
        self.victim.terminate()
        damage_largest_table(self.victim)
        self.victim.start().wait_ready()
        if not self.is_ring:  # the block's keys have no names any more, so any index may lack them
            self.assertEqual(self.ask_all_nodes(), {"CORRUPT"})
            self.victim.terminate()
            tool = self.given.tool or pathlib.Path(self.given.server).with_name("torc")
            subprocess.run([tool, "check", "--repair", self.victim.directory], capture_output=True, check=False)
            self.victim.start().wait_ready()
            self.write(self.scan)
        self.wait_for_answers()

    def damage_record_in_log(self, document):
        self.scan["{one}doc:0"] = ("hash", document | {"title": MARK.decode()})
        self.write(["{one}doc:0"])
        self.nodes[0].call("SET", "{one}later", "x")
        self.settle()
        self.victim.terminate()
        segments = [path for path in pathlib.Path(self.victim.directory).rglob("*.seg") if MARK in path.read_bytes()]
        self.assertTrue(segments)
        for path in segments:
            path.write_bytes(path.read_bytes().replace(MARK, MARK.upper()))
        self.victim.start().wait_ready()
        if not self.is_ring:
            self.assertEqual(self.ask_all_nodes(), {"CORRUPT"})
            self.write(["{one}doc:0"])
        self.wait_for_answers()

    def test_a_damaged_record(self):
        self.damage_record_in_log(random_document(self.rng, 0))

    def test_a_damaged_page(self):
        self.damage_record_in_log(random_document(self.rng, 1))


class GraphFiles(SearchCase):
    def setUp(self):
        super().setUp()
        self.start()
        self.node, self.vectors = self.nodes[0], {}
        self.node.call("FT.CREATE", "near", "SCHEMA", "vector", "VECTOR", "HNSW", 6, "TYPE", "FLOAT32",
                       "DIM", DIMENSIONS, "DISTANCE_METRIC", "L2")
        self.write(range(3000))

    def write(self, numbers):
        new = {f"doc:{number}": FIELDS["vector"](self.rng) for number in numbers}
        checked(self.connect(self.node).pipeline([("HSET", key, "vector", blob(new[key])) for key in new]))
        self.vectors |= new

    def expect_neighbours(self):
        """Each vector is its own nearest, and each distance is that of the present vector."""
        client, found = self.connect(self.node), 0
        self.assertEqual(sorted(keys_of(client.call("FT.SEARCH", "near", "*", "NOCONTENT", "LIMIT", 0, 10000))),
                         sorted(self.vectors))
        for key in self.rng.sample(sorted(self.vectors), 100):
            reply = client.call("FT.SEARCH", "near", "*=>[KNN 5 @vector $target AS distance]", "RETURN", 1, "distance",
                                "PARAMS", 2, "target", blob(self.vectors[key]), "DIALECT", 2)
            self.assertEqual([float(fields[1]) for fields in reply[2::2]],
                             [round(math.dist(self.vectors[key], self.vectors[hit]) ** 2) for hit in keys_of(reply, 2)])
            self.assertEqual(reply[0], 5)
            found += key in keys_of(reply, 2)
        self.assertGreaterEqual(found, 95)

    def stop(self):
        """Returns the graph's file."""
        self.expect_neighbours()
        self.assertEqual(self.node.terminate(60), 0)
        [path] = pathlib.Path(self.node.directory, "search-graphs").iterdir()
        return path

    def start_again(self, logged):
        before = self.node.log_text().count(logged)
        self.node.start().wait_ready()
        self.settle()
        self.assertEqual(self.node.log_text().count(logged), before + 1)

    def test_an_old_file_is_reused_for_the_vectors_that_are_unchanged(self):
        path = self.stop()
        old = path.read_bytes()
        self.start_again("keep their graph")
        self.write(range(2000, 3500))
        self.node.call("DEL", *(f"doc:{number}" for number in range(700)))
        self.vectors = {key: vector for key, vector in self.vectors.items() if int(key[4:]) >= 700}
        self.stop().write_bytes(old)
        self.start_again("keep their graph")
        self.expect_neighbours()

    def test_a_damaged_file_is_ignored(self):
        def invert(data, at):
            return data[:at] + bytes([data[at] ^ 0xFF]) + data[at + 1:]

        for damage in (lambda data: b"", lambda data: data[:len(data) // 2], lambda data: bytes(len(data)),
                       lambda data: invert(data, self.rng.randrange(40)),
                       lambda data: invert(data, self.rng.randrange(len(data)))):
            path = self.stop()
            path.write_bytes(damage(path.read_bytes()))
            self.start_again("can't be used")
        self.expect_neighbours()


if __name__ == "__main__":
    main()
