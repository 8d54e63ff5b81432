"""A cluster node whose recovery can't rebuild a page of a large value fetches it from the other replicas.

    lost_pages_test.py path/to/torc-server [unittest's arguments]
"""
import contextlib
import pathlib
import sys
import unittest

from harness.client import checked
from harness.cluster import PATIENT, three_nodes
from harness.wait import wait_for

SERVER = None
VALUES = [b"value"] * 2000


def damage_log(node, text):
    """Returns how many segments had the text."""
    segments = [path for path in pathlib.Path(node.directory).glob("*.seg") if text in path.read_bytes()]
    for path in segments:
        path.write_bytes(path.read_bytes().replace(text, text.upper()))
    return len(segments)


class Leaderless(unittest.TestCase):
    options = ()

    def cluster(self):
        return three_nodes(SERVER, *PATIENT, "--cluster-coordinators", "one", *self.options)

    def lose_a_page(self, victim):
        """Kills the node, and damages a change in its log that a later change of the same page depends on."""
        with victim.client() as client:
            checked(client.pipeline([("HSET", "hash", f"f{n}", value) for n, value in enumerate(VALUES)], 200))
            client.call("HSET", "hash", "f77", "damaged-value")
            client.call("HSET", "hash", "f77", "value")
        victim.kill()
        self.assertEqual(damage_log(victim, b"damaged-value"), 1)

    def test_the_value_is_repaired_before_a_script_reads_it(self):
        with self.cluster() as cluster:
            victim = cluster.coordinator()
            self.lose_a_page(victim)
            victim.start().wait_ready()
            wait_for("the node finds the damage", lambda: " is damaged: " in pathlib.Path(victim.log).read_text())
            cluster.wait_settled()
            for node in (victim, *cluster.nodes):
                self.assertEqual(node.call("EVAL", "return redis.call('HVALS', KEYS[1])", 1, "hash"), VALUES)

    @contextlib.contextmanager
    def coordinator_with_a_lost_page(self):
        """A member is down, so the node doesn't repair the value by itself."""
        with self.cluster() as cluster:
            cluster.add()
            cluster.wait_settled()
            victim = cluster.coordinator()
            replicas = {replica[1] for replica in victim.call("CLUSTER", "SLOTS")[0][2:]}
            (bystander,) = (node for node in cluster.nodes if node.port not in replicas)
            self.lose_a_page(victim)
            bystander.kill()
            victim.start().wait_ready()
            cluster.wait_settled()
            wait_for("the node coordinates again", lambda: cluster.coordinator() is victim)
            yield victim, next(node for node in cluster.nodes if node not in (victim, bystander))

    def test_a_command_fetches_the_value(self):
        with self.coordinator_with_a_lost_page() as (victim, _):
            self.assertEqual(victim.call("HVALS", "hash"), VALUES)

    def test_a_forwarded_script_that_has_written_runs_once_with_the_fetched_value(self):
        with self.coordinator_with_a_lost_page() as (_, other):
            script = "return {redis.call('INCR', 'runs'), redis.call('HVALS', 'hash')}"
            self.assertEqual(other.call("EVAL", script, 0), [1, VALUES])
            self.assertEqual(other.call("GET", "runs"), b"1")

    def test_so_does_a_transaction(self):
        with self.coordinator_with_a_lost_page() as (victim, _), victim.client() as client:
            commands = [("WATCH", "runs"), ("MULTI",), ("INCR", "runs"), ("HSET", "hash", "f77", "value"),
                        ("HVALS", "hash"), ("EXEC",), ("GET", "runs")]
            self.assertEqual(client.pipeline(commands)[-2:], [[1, 0, VALUES], b"1"])


class Linearizable(Leaderless):
    options = ("--cluster-linearizable", "yes")


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
