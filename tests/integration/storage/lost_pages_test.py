"""A cluster node whose recovery can't rebuild a page of a large value fetches it from the other replicas.

    lost_pages_test.py path/to/torc-server [unittest's arguments]
"""
import pathlib
import sys
import time
import unittest

from harness.client import checked
from harness.cluster import PATIENT, three_nodes

SERVER = None


def damage_log(node, text):
    """Returns how many segments had the text."""
    segments = [path for path in pathlib.Path(node.directory).glob("*.seg") if text in path.read_bytes()]
    for path in segments:
        path.write_bytes(path.read_bytes().replace(text, text.upper()))
    return len(segments)


class Leaderless(unittest.TestCase):
    options = ()

    def test_the_first_command_on_a_lost_page_gets_no_error(self):
        with three_nodes(SERVER, *PATIENT, "--cluster-coordinators", "one", *self.options) as cluster:
            victim = cluster.coordinator()
            with victim.client() as client:
                checked(client.pipeline([("HSET", "hash", f"f{number}", "value") for number in range(2000)], 200))
                # The second change of the page can't be replayed without the first.
                client.call("HSET", "hash", "f77", "damaged-value")
                client.call("HSET", "hash", "f77", "value")
            victim.kill()
            self.assertEqual(damage_log(victim, b"damaged-value"), 1)
            victim.start().wait_ready()
            cluster.wait_settled()
            time.sleep(2)  # until it is back in charge of its keys, and answers from its own copy
            for node in (victim, *cluster.nodes):
                self.assertEqual(node.call("HVALS", "hash"), [b"value"] * 2000)


class Linearizable(Leaderless):
    options = ("--cluster-linearizable", "yes")


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
