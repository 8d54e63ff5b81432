"""A test case that starts one server on its own, and removes it and its files afterwards."""
import shutil
import sys
import tempfile

from cluster_harness import Node
from ending_test_case import EndingTestCase


class SingleServerCase(EndingTestCase):
    binary = None  # the test file's main sets it

    def setUp(self):
        self.root = tempfile.mkdtemp(prefix="torc-test-")
        self.node = None

    def start(self, *options):
        self.node = Node(self.binary, self.root, "server", [str(option) for option in options]).start()
        self.addCleanup(self.node.kill)
        return self.node.wait_ready()

    def connect(self, timeout=60):
        client = self.node.client(timeout)
        self.addCleanup(client.close)
        return client

    def peak_bytes(self):
        """The most that the server has had resident."""
        with open(f"/proc/{self.node.process.pid}/status") as status:
            return next(int(line.split()[1]) for line in status if line.startswith("VmHWM:")) << 10

    def ended(self, failed):
        if failed and self.node is not None:
            print(f"--- {self.id()}: the end of the server's log\n{self.node.log_end()}", file=sys.stderr)
        shutil.rmtree(self.root, ignore_errors=True)
