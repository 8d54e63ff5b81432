"""Tables as files: `torc check`, its repair, `torc dump`, the scrubber and `torc capacity` on a real server's data.

    table_files_test.py path/to/torc-server path/to/torc [unittest's arguments]
"""
import json
import os
import subprocess
import sys
import unittest

from harness.cases import SingleServerCase
from harness.client import checked
from harness.node import figure
from harness.tables import OPTIONS, Model, damage_largest_table, merge, table_files
from harness.wait import wait_for

TOOL = None
ELEMENTS = [b"element:%d" % number for number in range(1000)]


class TableFiles(SingleServerCase):
    def stopped_with_tables(self):
        """Returns the model of a stopped server with strings and a large list in tables, and changes in its log."""
        self.start(*OPTIONS)
        client, model = self.connect(), Model(1500)
        model.fill(client)
        client.call("SELECT", 1)
        client.call("RPUSH", "list", *ELEMENTS)
        client.call("SELECT", 0)
        merge(self.node)
        model.change(client, 200)
        self.node.terminate()
        return model

    def restart(self):
        self.node.start().wait_ready()
        return self.connect()

    def tool(self, *words, exit_code=0):
        done = subprocess.run([TOOL, *words], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, exit_code, done.stdout[-2000:] + done.stderr)
        return done.stdout

    def test_a_lost_manifest_is_rebuilt(self):
        model = self.stopped_with_tables()
        said = self.tool("check", self.node.directory)
        self.assertIn(f"{len(table_files(self.node))} tables", said)
        self.assertNotIn("belong to no key", said)
        self.assertRegex(self.tool("dump", self.node.directory), r':table lsn=\d+ put db=0 type=0 key="\{7\}key:7"')
        os.remove(os.path.join(self.node.directory, "MANIFEST"))
        self.tool("check", "--repair", self.node.directory)
        client = self.restart()
        model.expect(client)
        client.call("SELECT", 1)
        self.assertEqual(client.call("LRANGE", "list", 0, -1), ELEMENTS)

    def test_a_repair_ends_the_errors_that_the_scrubber_found(self):
        model = self.stopped_with_tables()
        damage_largest_table(self.node)
        self.assertIn("a block of slot", self.tool("check", self.node.directory, exit_code=1))
        self.restart()
        wait_for("a rewrite", lambda: figure(self.node, "scrub_rounds") and figure(self.node, "table_merges"), 60)
        self.assertGreater(figure(self.node, "scrub_unreadable_ranges"), 0)
        self.assertEqual(figure(self.node, "damaged_tables"), 1)
        self.node.terminate()

        self.assertIn("an earlier table lost", self.tool("check", "--repair", self.node.directory))
        client = self.restart()
        replies = checked(client.pipeline([("GET", name) for name in model.names]))
        lost = [name for name, reply in zip(model.names, replies) if reply != model.values.get(name)]
        self.assertTrue(0 < len(lost) < 100, len(lost))
        for name in lost:
            del model.values[name]
        model.expect(client)
        self.assertEqual(figure(self.node, "damaged_tables"), 0)

    def test_a_damaged_footer_is_mended_without_a_loss(self):
        model = self.stopped_with_tables()
        damaged = table_files(self.node)[-1]
        os.truncate(damaged, os.path.getsize(damaged) - 70)
        client = self.restart()
        wait_for("a rewrite", lambda: not os.path.exists(damaged), 60)
        model.expect(client)
        self.node.terminate()
        self.tool("check", self.node.directory)

    def test_capacity_foretells_the_size_of_tables(self):
        self.start(*OPTIONS)
        Model(8000).fill(self.connect())
        merge(self.node)
        said = self.tool("capacity", "--from", f"127.0.0.1:{self.node.port}", "--server", self.binary, "--single",
                         "--in-memory", "0", "--json")
        reserve = 4 << 20
        self.assertAlmostEqual((json.loads(said)["disk"]["value"] - reserve) / figure(self.node, "table_bytes"), 1,
                               delta=0.25)


if __name__ == "__main__":
    TableFiles.binary, TOOL = map(os.path.abspath, sys.argv[1:3])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
