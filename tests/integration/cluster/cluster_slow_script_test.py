#!/usr/bin/python3
"""Scripts that run past busy-reply-threshold on a cluster: they go on, and their node answers BUSY and SCRIPT KILL.

usage: cluster_slow_script_test.py SERVER [TEST ...]
"""
import select
import sys
import unittest

from harness.cases import EndingTestCase
from harness.client import ErrorReply
from harness.cluster import Cluster, tag_of
from harness.node import Workplace
from harness.wait import wait_for

SERVER = None
WRITES_LAST = """
local function now() local t = redis.call('TIME') return t[1] + t[2] / 1e6 end
local stop = now() + ARGV[1]
while now() < stop do for i = 1, 10000 do end end
return redis.call('INCR', KEYS[1])
"""
ENDLESS = "while true do end"


class ThreeNodes(EndingTestCase):
    """Each node has one I/O thread. The first node coordinates `self.key`."""

    def setUp(self):
        options = ["--io-threads", "1", "--busy-reply-threshold", "100"]
        self.cluster = Cluster(SERVER, self.enterContext(Workplace("slow-script")), options)
        self.addCleanup(self.cluster.stop)
        self.nodes = self.cluster.form(3).nodes
        self.key = tag_of(self.nodes[0], "slow")

    def start_script(self, through, script, *arguments):
        """Returns the script's connection, once the script has passed the threshold."""
        caller = self.enterContext(through.client(90))
        before = self.nodes[0].log_end(1000).count("Slow script")
        caller.send([("EVAL", script, 1, self.key, *arguments)])
        wait_for("the script is slow", lambda: self.nodes[0].log_end(1000).count("Slow script") > before)
        return caller


class PastTheThreshold(ThreeNodes):
    def test_it_goes_on_and_the_commands_of_other_nodes_wait(self):
        keys = [tag_of(node, "beside") for node in self.nodes]
        for number, through in enumerate(self.nodes[:2]):
            caller = self.start_script(through, WRITES_LAST, 3)
            writer, rounds = self.enterContext(self.nodes[2].client(30)), 0
            while rounds == 0 or not select.select([caller.socket], [], [], 0.05)[0]:
                writer.send([("INCR", f"{key}{number}") for key in keys])
                rounds += 1
            self.assertEqual(caller.read(), number + 1)
            self.assertEqual([writer.read() for _ in range(3 * rounds)], [n // 3 + 1 for n in range(3 * rounds)])

    def test_its_node_answers_busy_and_kills_it_after_a_peer_has_restarted(self):
        caller = self.start_script(self.nodes[1], ENDLESS)
        with self.nodes[0].client() as client:
            ping, *refused = client.pipeline([("PING",), ("GET", self.key), ("WAIT", 1, 0)])
            self.assertEqual((ping, [reply.code for reply in refused]), (b"PONG", ["BUSY", "BUSY"]))
            self.nodes[2].kill()
            self.nodes[2].start().wait_ready()
            self.assertEqual(client.call("SCRIPT", "KILL"), b"OK")
        self.assertIn("killed by user", str(caller.read()))
        self.cluster.wait_settled()
        self.assertEqual([node.call("INCR", self.key) for node in self.nodes], [1, 2, 3])

    def test_other_nodes_and_a_planned_stop_end_it(self):
        caller = self.start_script(self.nodes[1], ENDLESS)
        with self.nodes[1].client() as client:
            wait_for("FUNCTION KILL finds a script", lambda: client.pipeline([("FUNCTION", "KILL")])[0].code == "BUSY")
            wait_for("SCRIPT KILL ends it", lambda: client.pipeline([("SCRIPT", "KILL")]) == [b"OK"])
            self.assertIn("killed by user", str(caller.read()))
            self.assertIn(b"EVAL", [entry[3][0] for entry in client.call("SLOWLOG", "GET", -1)])

        caller = self.start_script(self.nodes[1], ENDLESS)
        self.nodes[0].terminate()
        self.assertIn("killed by user", str(caller.read()))


class PastAMinute(ThreeNodes):
    def test_it_is_killed_unless_it_has_written(self):
        with self.assertRaisesRegex(ErrorReply, "60 s at most"):
            self.nodes[1].call("EVAL", ENDLESS, 1, self.key, timeout=90)
        self.assertEqual(self.nodes[1].call("INCR", self.key), 1)


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
