#!/usr/bin/python3
"""Torc starts with every directive that Redis 8.8 and Valkey 9.1 show, with each of its choices and both of its bounds.

usage: newer_directives_test.py TORC_SERVER
TORC_REDIS8_BIN and TORC_VALKEY9_BIN name the directories with their programs.
"""
import os
import re
import subprocess
import sys
import unittest

from harness.cases import SingleServerCase
from harness.client import ErrorReply, as_map

LARGEST = 2**63 - 1


def values_named_in_errors(server, name, value):
    """Returns the choices or bounds of a directive, which the server tells when it refuses a value."""
    for wrong in ("no-such-choice", -LARGEST, LARGEST):
        try:
            # The second value is refused, so nothing is applied.
            server.call("CONFIG", "SET", name, wrong, "latency-tracking" if name == "hz" else "hz", "never")
        except ErrorReply as error:
            if f"'{name}'" not in str(error):
                continue
            if choices := re.search("one of the following: (.*)", str(error)):
                return choices[1].split(", ")
            if bounds := re.search(r"between (-?\d+) and (\d+) inclusive", str(error)):
                return [str(min(int(bound), LARGEST)) for bound in bounds.groups()]
    return [value]


class BothServers:
    variable = None

    def setUp(self):
        super().setUp()
        self.file = self.root / "theirs.conf"
        self.file.touch()
        program = os.path.join(os.environ[self.variable], "redis-server")
        self.theirs = self.new_node(program, "theirs", config=self.file).start().wait_ready()
        self.values = {name: value.decode() for name, value in as_map(self.theirs.call("CONFIG", "GET", "*")).items()}
        self.assertGreater(len(self.values), 200)

    def test_each_value_is_accepted(self):
        refusals, tried = [], 0
        for name, default in self.values.items():
            for value in {default, *values_named_in_errors(self.theirs, name, default)}:
                tried += 1
                # The unknown directive at the end stops the start.
                said = subprocess.run([self.binary, f"--{name}", value, "--accepted", "1"], capture_output=True,
                                      text=True, check=False).stderr
                refusals += [] if "--accepted" in said else [said]
        self.assertEqual(refusals, [])
        self.assertGreater(tried, len(self.values) + 100)

    def test_it_serves_with_all_of_them_and_with_a_rewritten_file(self):
        self.theirs.call("CONFIG", "REWRITE")
        self.assertEqual(self.start(config=self.file).terminate(), 0)
        self.file.write_text("".join(f'{name} "{value}"\n' for name, value in self.values.items()))
        self.assertEqual(self.start(config=self.file).call("SET", "k", "v"), b"OK")


class Redis(BothServers, SingleServerCase):
    variable = "TORC_REDIS8_BIN"

    def test_its_sample_file(self):
        sample = os.path.join(os.environ[self.variable], "../etc/redis.conf")
        self.start("--pidfile", "", config=sample)


class Valkey(BothServers, SingleServerCase):
    variable = "TORC_VALKEY9_BIN"

    def test_a_user_with_some_databases_is_refused(self):
        self.theirs.call("ACL", "SETUSER", "bob", "db=1,2")
        self.theirs.call("CONFIG", "REWRITE")
        self.assertFalse(self.start(config=self.file, probe=None).comes_up())
        self.assertIn("can't restrict a user to some databases", self.node.log_text())

    def test_the_zone_is_told_as_valkey_tells_it(self):
        for server in (self.theirs, self.start()):
            self.assertNotIn("availability_zone", as_map(server.call("HELLO", 2)))
            server.call("CONFIG", "SET", "availability-zone", "west-1a")
            self.assertEqual(as_map(server.call("HELLO", 2))["availability_zone"], b"west-1a")
            self.assertEqual(server.field("availability_zone"), "west-1a")


if __name__ == "__main__":
    SingleServerCase.binary = sys.argv.pop(1)
    unittest.main(verbosity=2)
