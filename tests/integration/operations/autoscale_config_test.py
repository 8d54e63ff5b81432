#!/usr/bin/python3
"""`torc autoscale` reads its node limits under both of their names.

usage: autoscale_config_test.py TORC
"""
import itertools
import subprocess
import sys
import tempfile
import unittest

TORC = None
REQUIRED = "nodes 127.0.0.1:1\nstart-command true\nstop-command true\ngrow-load 30\n"


class NodeLimits(unittest.TestCase):
    def refusal(self, lines):
        """Returns the error for a file that is refused before any node is contacted."""
        with tempfile.NamedTemporaryFile("w", suffix=".conf") as file:
            file.write(REQUIRED + lines)
            file.flush()
            done = subprocess.run([TORC, "autoscale", file.name, "--dry-run"], capture_output=True, text=True,
                                  timeout=30, check=False)
        self.assertEqual(done.returncode, 2)
        return done.stderr

    def test_each_name_sets_its_limit(self):
        # Both limits default to 3, so each line alone makes them contradict each other.
        for line in ("min-nodes 4", "least-nodes 4", "max-nodes 2", "most-nodes 2"):
            with self.subTest(line):
                self.assertIn("min-nodes is greater than max-nodes", self.refusal(line))

    def test_values_out_of_range_are_refused(self):
        for name, value in itertools.product(("min-nodes", "max-nodes"), (0, 257)):
            with self.subTest(name=name, value=value):
                self.assertIn("invalid value", self.refusal(f"{name} {value}"))


if __name__ == "__main__":
    TORC = sys.argv.pop(1)
    unittest.main(verbosity=2)
