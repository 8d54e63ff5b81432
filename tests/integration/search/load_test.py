#!/usr/bin/python3
"""Searches give all hits or an error while other clients write, nodes fail, and keys move between nodes.

The arguments are those of search_case.py.
"""
import itertools
import time

from harness.colocation import colocate
from search_case import SearchCase, main
from search_load import INDEXES, Load


class UnderLoad(SearchCase):
    def begin(self, *options, with_faults=False, may_fail=True):
        self.start(*options, with_faults=with_faults)
        self.create(*INDEXES)
        return Load(self.nodes, self.given.seed, may_fail, pause=0.01 if may_fail else 0)

    def test_races(self):
        with self.begin(may_fail=False) as load:
            load.go_on(self.given.seconds)
            load.wait_for_service()

    def endure(self, load, faults):
        """Brings about each of these faults in turn."""
        for number in self.rounds(at_least=len(faults)):
            fault = faults[number % len(faults)]
            print(time.strftime("%X"), fault.__name__, flush=True)
            fault()
            self.cluster.check_alive()
            load.wait_for_service()

    def kill_all(self):
        self.faults.kill(self.nodes)

    def stop_and_start(self):
        node = self.rng.choice(self.nodes)
        self.assertEqual(node.terminate(60), 0)
        node.start().wait_ready()

    def test_kills(self):
        with self.begin("--tables", "eager", "--segment-size", "1mb", with_faults=True) as load:
            of_a_ring = [self.faults.kill, self.faults.kill_two, self.faults.kill] if self.is_ring else []
            self.endure(load, [*of_a_ring, self.stop_and_start, self.kill_all])

    def test_freezes_and_partitions(self):
        self.needs(self.is_ring, "a ring")
        with self.begin(with_faults=True) as load:
            self.endure(load, [self.faults.freeze, self.faults.cut, self.faults.freeze, self.faults.cut_one_way])

    def test_searches_go_on_while_a_node_is_down(self):
        self.needs(self.is_ring, "a ring")
        with self.begin(with_faults=True) as load:
            for node in self.nodes[:2]:
                node.kill()
                load.wait_for_service()
                load.go_on(1)
                node.start().wait_ready()
                self.settle()

    def test_a_ring_that_grows_and_shrinks(self):
        self.needs(self.is_ring, "a ring")
        with self.begin(with_faults=True) as load:
            for change in self.faults.join, self.faults.join, lambda: self.cluster.drain(self.nodes[1]):
                change()
                self.settle()
                load.wait_for_service()

    def test_colocation(self):
        self.needs(self.is_sharded, "a sharded ring")
        with self.begin() as load:
            for _, verb in zip(self.rounds(at_least=2), itertools.cycle(["ADD", "REMOVE"])):
                colocate(self.nodes, verb, "doc:owner1*", "doc:onlooker:1*")
                load.wait_for_service()


if __name__ == "__main__":
    main()
