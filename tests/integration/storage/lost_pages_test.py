"""A cluster node fetches a large value from the other replicas if its log has lost a page or a change of one.

    lost_pages_test.py path/to/torc-server [unittest's arguments]
"""
import contextlib
import pathlib
import re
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


def damage_header(node, text):
    """Makes the last record with the text unreadable, so that its key is unknown."""
    path = max(pathlib.Path(node.directory).glob("*.seg"))
    content = bytearray(path.read_bytes())
    at = content.rindex(text)
    content[at - 48:at] = bytes(48)
    path.write_bytes(content)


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

    def test_a_string_with_a_lost_page_is_repaired(self):
        with self.cluster() as cluster:
            victim = cluster.coordinator()
            for offset, text in ((20000, "end"), (5000, "damaged-value"), (5000, "a later value")):
                victim.call("SETRANGE", "string", offset, text)
            expected = victim.call("GET", "string")
            victim.kill()
            self.assertEqual(damage_log(victim, b"damaged-value"), 1)
            self.expect_repair(cluster, victim, ("GET", "string"), expected)

    def test_a_lost_change_of_a_page_is_repaired_although_no_later_change_shows_it(self):
        for fill, change, read in (
                (("RPUSH", "key", *VALUES * 10), ("RPUSH", "key", "lost-change"), ("LRANGE", "key", -2, -1)),
                (("RPUSH", "key", *VALUES * 10), ("LSET", "key", -1, "lost-change"), ("LINDEX", "key", -1)),
                (("SETRANGE", "key", 20000, "end"), ("SETRANGE", "key", 5000, "lost-change"), ("GET", "key"))):
            with self.subTest(change[0]), self.cluster() as cluster:
                victim = cluster.coordinator()
                for command in (fill, change, ("SET", "later", "value")):
                    victim.call(*command)
                expected = victim.call(*read)
                victim.kill()
                damage_header(victim, b"lost-change")
                self.expect_repair(cluster, victim, read, expected)

    def expect_repair(self, cluster, victim, read, expected):
        victim.start().wait_ready()
        wait_for("the node repairs the key", lambda: re.search(" is damaged: |, with 1 keys and", victim.log_text()))
        cluster.wait_settled()
        wait_for("the node coordinates again", lambda: cluster.coordinator() is victim)
        for node in cluster.nodes:
            self.assertEqual(node.call(*read), expected)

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
