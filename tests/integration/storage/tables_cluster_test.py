"""Keys in tables on a cluster, with leaderless and with linearizable keys.

    tables_cluster_test.py path/to/torc-server [unittest's arguments]
"""
import os
import subprocess
import sys
import time
import unittest

from harness.client import checked
from harness.cluster import PATIENT, Cluster
from harness.node import Node, Workplace, figure
from harness.tables import OPTIONS, Model, damage_largest_table, merge
from harness.wait import wait_for


class Leaderless(unittest.TestCase):
    binary = None
    founder_options = ()
    keys = 1200

    def form(self, count, *options):
        """Returns the model of a new cluster whose keys are all in tables."""
        root = self.enterContext(Workplace("tables"))
        self.cluster = Cluster(self.binary, root, [*OPTIONS, *PATIENT, "--write-consistency", "all", *options])
        self.addCleanup(self.cluster.stop)
        self.nodes = self.cluster.nodes
        self.cluster.add(*self.founder_options)
        self.cluster.form(count - 1)
        model = Model(self.keys)
        model.fill(self.connect())
        self.wait_for_copies(model)
        merge(*self.nodes)
        self.assertEqual([figure(node, "table_keys") for node in self.nodes], [self.keys] * count)
        return model

    def connect(self, index=0):
        return self.enterContext(self.nodes[index].client(timeout=60))

    @staticmethod
    def own_copy(node, names):
        with node.client(timeout=60) as client:
            client.call("READONLY")
            return client.pipeline([("GET", name) for name in names], 200)

    def wait_for_copies(self, model):
        expected = [model.values.get(name) for name in model.names]
        for node in self.nodes:
            wait_for(f"{node.name} has all keys", lambda node=node: self.own_copy(node, model.names) == expected)

    def total(self, name):
        return sum(figure(node, name) for node in self.nodes)

    def restart(self, *nodes):
        for node in nodes:
            node.kill()
        for node in nodes:
            node.start()
        for node in nodes:
            node.wait_ready()
        self.cluster.wait_settled()

    def test_counts_and_trees_are_right_after_a_crash(self):
        model = self.form(3)
        model.change(self.connect(), 600)
        self.wait_for_copies(model)
        merge(self.nodes[0])  # the others have logged keys that replace those in their tables
        tombstones = self.total("tombstones")
        self.restart(*self.nodes)
        self.assertEqual([self.total(name) for name in ("tombstones", "repaired_keys", "divergent_ranges")],
                         [tombstones, 0, 0])
        model.expect(self.connect(1))

    def test_a_node_that_was_down_is_repaired_from_tables(self):
        model = self.form(3, "--write-consistency", "quorum")
        self.nodes[2].terminate()
        self.cluster.wait_settled()
        model.change(self.connect(), 600)
        merge(*self.nodes[:2])
        self.restart(*self.nodes)
        self.wait_for_copies(model)
        model.expect(self.connect(2))

    def test_a_node_joins_and_another_leaves(self):
        model = self.form(3)
        joined = self.cluster.add()
        self.cluster.wait_settled(seconds=120)
        model.change(self.connect(), 300)
        merge(*self.nodes)
        leaving = self.nodes[1]
        leaving.call("TORC.DRAIN")
        wait_for("the node has left", lambda: len(joined.ring()["members"]) == 3, 120)
        self.cluster.remove(leaving)
        self.addCleanup(leaving.kill)
        self.cluster.wait_settled(seconds=120)
        self.wait_for_copies(model)
        model.expect(self.connect(2))

    def test_keys_expire_and_tombstones_are_purged_after_a_crash(self):
        model = self.form(2, "--tombstone-horizon", "5")
        client, due_ms = self.connect(), int(time.time() * 1000) + 6000
        checked(client.pipeline([("PEXPIREAT", name, due_ms) for name in model.names[:300]]))
        checked(client.pipeline([("DEL", name) for name in model.names[300:600]]))
        merge(*self.nodes)
        checked(client.pipeline([("SET", name, model.values[name]) for name in model.names[:10]]))
        for name in model.names[10:600]:
            del model.values[name]
        self.restart(*self.nodes)
        client = self.connect()
        wait_for("the keys expire", lambda: client.call("DBSIZE") == len(model.values))
        wait_for("the tombstones are purged", lambda: self.total("tombstones") == 0)
        self.restart(*self.nodes)
        model.expect(self.connect())

    def test_a_damaged_block_is_fetched_from_the_other_replicas(self):
        model = self.form(3)
        victim = self.cluster.primary_of(self.connect().call("CLUSTER", "KEYSLOT", model.names[0]))
        victim.terminate()
        damage_largest_table(victim)
        self.restart(victim)
        model.expect_values(self.connect(self.nodes.index(victim)))
        self.wait_for_copies(model)
        merge(victim)
        self.restart(victim)
        self.assertEqual(figure(victim, "table_keys"), self.keys)
        model.expect(self.connect(self.nodes.index(victim)))
        self.assertEqual(figure(victim, "damaged_reads"), 0)

    def test_a_flush_deletes_keys_in_tables(self):
        model = self.form(2)
        self.connect().call("FLUSHALL")
        model.values.clear()
        self.restart(*self.nodes)
        self.assertEqual(self.connect().call("DBSIZE"), 0)
        model.expect_values(self.connect())


class Linearizable(Leaderless):
    founder_options = ("--cluster-linearizable", "yes")


class Changes(Leaderless):
    """Changes of the level, the policy and the mode. Runs none of the inherited tests."""

    def test_keys_change_their_level(self):
        model = self.form(3)
        for action in ("ADD", "REMOVE"):
            self.nodes[0].call("TORC.RING", "LINEARIZABLE", action, "{1", timeout=120)
            self.cluster.wait_settled()
            model.change(self.connect(), 300)
            merge(*self.nodes)
            model.expect(self.connect(1))

    def test_a_prefix_gets_fewer_copies(self):
        model = self.form(3)
        for node in self.nodes:
            node.options += ["--key-policy", "{3}", "replication-factor=2"]
        self.restart(*self.nodes)
        wait_for("the third copies are dropped", lambda: self.total("hints_delivered") == self.keys // 12)
        model.expect(self.connect())

    def test_a_sole_owner_of_linearizable_keys_with_a_damaged_block_lets_no_node_join(self):
        self.founder_options = Linearizable.founder_options
        self.test_a_sole_owner_with_a_damaged_block_lets_no_node_join()

    def test_a_sole_owner_with_a_damaged_block_lets_no_node_join(self):
        model = self.form(1, "--scrub-rate", "0")
        owner = self.nodes[0]
        owner.terminate()
        damage_largest_table(owner)
        self.restart(owner)
        joiner = Node(self.binary, self.cluster.root, "joiner", [*self.cluster.options, "--cluster-seeds", owner.bus])
        self.addCleanup(joiner.kill)
        joiner.start()  # nothing has read the block yet, so the move begins
        wait_for("the join is refused", lambda: "torc check --repair" in joiner.log_end(), 30)
        self.assertIn("The move is aborted: the only copy of slots", owner.log_end(100))
        self.assertEqual(len(owner.ring()["members"]), 1)

        client = self.connect()
        replies = zip(model.names, client.pipeline([("GET", name) for name in model.names]))
        lost = {name: reply.code for name, reply in replies if reply != model.values[name]}
        self.assertEqual(set(lost.values()), {"CORRUPT"})
        name = lost.popitem()[0]
        client.call("SET", name, model.values[name])
        self.assertEqual(client.call("DBSIZE"), self.keys - len(lost))

        owner.terminate()
        tool = os.path.join(os.path.dirname(self.binary), "torc")
        subprocess.run([tool, "check", "--repair", owner.directory], check=True, capture_output=True)
        owner.start().wait_ready()
        self.nodes.append(joiner)
        expected = [None if name in lost else model.values[name] for name in model.names]
        wait_for("the node has joined", lambda: len(joiner.ring()["members"]) == 2)
        wait_for("it has the other keys", lambda: self.own_copy(joiner, model.names) == expected)

    def test_a_single_server_with_tables_becomes_a_cluster(self):
        self.cluster = Cluster(self.binary, self.enterContext(Workplace("tables")))
        self.addCleanup(self.cluster.stop)
        self.cluster.options, self.nodes = OPTIONS, self.cluster.nodes
        node, model = self.cluster.add(), Model(self.keys)
        model.fill(self.connect())
        checked(self.connect().pipeline([("SELECT", 2), ("SET", "in", "two")]))
        merge(node)
        model.change(self.connect(), 300)
        node.options += ["--cluster-enabled", "yes"]
        for _ in range(2):
            self.restart(node)
            model.expect(self.connect())
            self.assertEqual(self.connect().pipeline([("SELECT", 2), ("GET", "in")]), [b"OK", b"two"])


def load_tests(loader, _tests, _pattern):
    return unittest.TestSuite(case(name) for case in (Leaderless, Linearizable, Changes)
                              for name in loader.getTestCaseNames(case) if case is not Changes or name in vars(case))


if __name__ == "__main__":
    Leaderless.binary = os.path.abspath(sys.argv[1])
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2)
