"""Directories written by the first release (commit 3237240) open whole, and stay whole when they're written to.

    first_release_test.py path/to/torc-server [test names ...]
    first_release_test.py path/to/torc-server --make     makes tests/data/first-release anew, for that release's server
"""

import os
import shutil
import subprocess
import sys
import time
import unittest

from harness.cases import TextServerCase
from harness.ports import free_port
from harness.wait import wait_for

KEPT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "data", "first-release")
FAR = 4_000_000_000  # seconds: the year 2096
KEYS = 300
ALONE = ("--appendonly", "yes", "--segment-size", "1mb")


def cluster():
    """Arguments of a node that is one."""
    return (*ALONE, "--cluster-enabled", "yes", "--cluster-port", str(free_port()))


def value_of(number):
    """Of sizes from nothing to 4 KB, with bytes that compress well."""
    return chr(ord("a") + number % 26) * (number * 37 % 400 if number % 50 else 4000)


def fill(client):
    """Some of everything that the first release could keep."""
    for number in range(KEYS):
        client("SET", f"key:{number}", "old")
        client("SET", f"key:{number}", value_of(number))
    for number in range(0, KEYS, 3):
        client("DEL", f"key:{number}")
    client("SET", "counter", 40)
    client("INCRBY", "counter", 2)
    client("SET", "timed", "still here", "EXAT", FAR)
    client("SET", "gone", "soon", "PX", 1)
    client("SETBIT", "bits", 1000, 1)
    client("MULTI")
    client("SET", "{pair}one", 1)
    client("SET", "{pair}two", 2)
    client("EXEC")


def fill_databases(client):
    """Only a node on its own has several."""
    client("SELECT", 3)
    client("SET", "in", "three")
    client("SELECT", 5)
    client("SET", "flushed", "away")
    client("FLUSHDB")
    client("SELECT", 0)
    client("SWAPDB", 3, 7)


class FirstRelease(TextServerCase):
    def open(self, name, *arguments):
        shutil.copytree(os.path.join(KEPT, name), self.data)
        self.start(*arguments)

    def expect_all(self, client):
        for number in range(KEYS):
            expected = value_of(number) if number % 3 else None
            self.assertEqual(client("GET", f"key:{number}"), expected)
        self.assertEqual(client("GET", "counter"), "42")
        self.assertEqual(client("GET", "timed"), "still here")
        self.assertEqual(client("EXPIRETIME", "timed"), FAR)
        self.assertEqual(client("EXISTS", "gone"), 0)
        self.assertEqual(client("BITCOUNT", "bits"), 1)
        self.assertEqual(client("MGET", "{pair}one", "{pair}two"), ["1", "2"])

    def check_directory(self):
        torc = os.path.join(os.path.dirname(self.binary), "torc")
        checked = subprocess.run([torc, "check", self.data], capture_output=True, text=True, check=False)
        self.assertEqual(checked.returncode, 0, checked.stdout + checked.stderr)

    def test_of_a_node_on_its_own(self):
        self.open("alone", *ALONE)
        with self.connect() as client:
            self.expect_all(client)
            client("SELECT", 7)
            self.assertEqual(client("GET", "in"), "three")
            client("SELECT", 5)
            self.assertEqual(client("DBSIZE"), 0)
            client("SELECT", 0)
            client("RPUSH", "list", *range(3000))
            self.assertEqual(client("INCR", "counter"), 43)
            self.assertEqual(client("DECR", "counter"), 42)
        self.node.kill()
        self.start(*ALONE)
        with self.connect() as client:
            self.expect_all(client)
            self.assertEqual(client("LRANGE", "list", 2998, -1), ["2998", "2999"])
        self.stop()
        self.check_directory()

    def test_of_a_cluster(self):
        self.open("cluster", *cluster())
        with self.connect() as client:
            wait_for("a cluster of one", lambda: "cluster_state:ok" in client("CLUSTER", "INFO"))
            self.expect_all(client)
            client("SET", "since", "then")
        self.stop()
        self.start(*cluster())
        with self.connect() as client:
            wait_for("a cluster of one", lambda: "cluster_state:ok" in client("CLUSTER", "INFO"))
            self.expect_all(client)
            self.assertEqual(client("GET", "since"), "then")

    def move_into_tables(self, name, *arguments):
        arguments = (*arguments, "--enable-debug-command", "yes")
        self.open(name, *arguments)
        with self.connect() as client:
            self.assertEqual(client("DEBUG", "MERGE-TABLES"), "+OK")
        self.node.kill()
        self.start(*arguments)
        with self.connect() as client:
            wait_for("a cluster of one", lambda: name == "alone" or "cluster_state:ok" in client("CLUSTER", "INFO"))
            self.expect_all(client)
        self.stop()
        self.check_directory()

    def test_of_a_node_on_its_own_with_tables(self):
        self.move_into_tables("alone", *ALONE)

    def test_of_a_cluster_with_tables(self):
        self.move_into_tables("cluster", *cluster())


class Maker(TextServerCase):
    """Not a test."""

    def runTest(self):
        for name, arguments in (("alone", ALONE), ("cluster", cluster())):
            shutil.rmtree(os.path.join(KEPT, name), ignore_errors=True)
            self.start(*arguments)
            with self.connect() as client:
                if name == "cluster":
                    wait_for("a cluster of one", lambda: "cluster_state:ok" in client("CLUSTER", "INFO"))
                fill(client)
                if name == "alone":
                    fill_databases(client)
            self.stop()
            self.start(*arguments)  # recovered, and written to once more
            with self.connect() as client:
                wait_for("a write is taken", lambda: client("SET", "key:1", value_of(1)) == "+OK", pause=0.01)
                client("BGREWRITEAOF")
                time.sleep(1)
            self.stop()
            shutil.copytree(self.data, os.path.join(KEPT, name))
            shutil.rmtree(self.data)


if __name__ == "__main__":
    TextServerCase.binary = os.path.abspath(sys.argv[1])
    if sys.argv[2:] == ["--make"]:
        sys.exit(not unittest.TextTestRunner().run(Maker()).wasSuccessful())
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], defaultTest="FirstRelease", verbosity=2)
