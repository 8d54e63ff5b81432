"""Base classes for tests that start servers."""
import pathlib
import shutil
import sys
import tempfile
import unittest

from harness.client import TextClient
from harness.node import Node


class EndingTestCase(unittest.TestCase):
    """Is told, after tearDown and clean-ups, whether its test failed: unittest itself only says so to the result."""

    def run(self, result=None):
        if result is None:
            result = self.defaultTestResult()
        bad = len(result.failures) + len(result.errors)
        super().run(result)
        self.ended(len(result.failures) + len(result.errors) > bad)
        return result

    def ended(self, failed):
        """For the test class to say what becomes of its files."""


class ServersCase(EndingTestCase):
    """Gives each test the directory `root`, and prints the logs in it if the test fails."""

    root = None

    def setUp(self):
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="torc-test-"))

    def new_node(self, binary, name, *options, **where):
        """Returns a Node that has not started yet. It is killed after the test."""
        node = Node(binary, self.root, name, options, **where)
        self.addCleanup(node.kill)
        return node

    def ended(self, failed):
        if self.root is None:  # the test was skipped
            return
        for log in sorted(self.root.glob("*.log")) if failed else []:
            print(f"--- {self.id()}: the end of {log.name}\n{log.read_text(errors='replace')[-8000:]}", file=sys.stderr)
        shutil.rmtree(self.root, ignore_errors=True)


class SingleServerCase(ServersCase):
    """Tests one server, `node`. Each start gives it a new port and the same directory."""

    binary = None  # the test file's main sets it
    node = None

    def start(self, *options, probe="PING", **where):
        """Waits until the command `probe` succeeds, unless that is None."""
        self.node = self.new_node(self.binary, "server", *options, **where).start()
        return self.node.wait_ready(probe) if probe else self.node

    def connect(self, timeout=60):
        return self.enterContext(self.node.client(timeout))


class TextServerCase(SingleServerCase):
    """Tests one server across restarts, through a TextClient."""

    stop_seconds = 30

    @property
    def data(self):
        return str(self.root / "server")

    def stop(self):
        self.assertEqual(self.node.terminate(self.stop_seconds), 0)

    def connect(self, timeout=120):
        return self.enterContext(TextClient(self.node.address, timeout))
