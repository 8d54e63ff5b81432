"""Exports and backups of real servers whose tables can't be read, or are missing.

    failed_reads_test.py path/to/torc-server path/to/torc [unittest's arguments]
"""
import errno
import glob
import os
import subprocess
import sys
import unittest

from harness.cases import SingleServerCase
from harness.machine_faults import MachineFaults
from harness.node import Node
from harness.tables import OPTIONS, Model, merge, table_files

TOOL = ""
KEYS, TABLES = 120, 4


class FailedReads(SingleServerCase):
    def serve_tables(self, *options):
        """Starts a server whose keys are all in tables, and returns the control of its disk."""
        self.node = Node(self.binary, self.root, "server", [*OPTIONS, *options])
        faults = MachineFaults(self.binary, self.node.directory)
        self.node.prefix = faults.prefix
        self.addCleanup(self.node.kill)
        self.node.start().wait_ready()
        Model(KEYS, tags=TABLES).fill(self.connect())
        merge(self.node)
        return faults

    def tool(self, *words, exit_code=0):
        done = subprocess.run([TOOL, *words], capture_output=True, text=True, check=False, cwd=self.root, timeout=90)
        self.assertEqual(done.returncode, exit_code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def copy(self, command, target, exit_code=0):
        return self.tool(command, target, "--from", f"127.0.0.1:{self.node.port}", exit_code=exit_code)

    def expect_export_to_fail_with_the_disk(self, faults):
        faults.set(".table", read_errno=errno.EIO)
        self.assertIn(os.strerror(errno.EIO), self.copy("export", "out.rdb", exit_code=2))
        self.assertFalse(os.path.exists(os.path.join(self.root, "out.rdb")))
        faults.heal()
        self.assertIn(f"{KEYS} keys", self.copy("export", "out.rdb"))

    def test_the_export_of_a_single_server_fails_with_its_disk(self):
        self.expect_export_to_fail_with_the_disk(self.serve_tables())

    def test_the_export_of_a_cluster_fails_with_its_disk(self):
        self.expect_export_to_fail_with_the_disk(self.serve_tables("--cluster-enabled", "yes"))

    def test_backups_have_all_but_a_missing_table_until_it_is_put_back(self):
        self.serve_tables("--log-retention", "3600")
        self.node.terminate()
        table, kept = table_files(self.node)[0], os.path.join(self.root, "kept")
        os.rename(table, kept)
        self.node.start().wait_ready()
        rest = f"{KEYS - KEYS // TABLES} keys"
        self.assertIn(f"{os.path.basename(table)} is missing", self.copy("backup", "backup", exit_code=1))
        self.assertIn(rest, self.tool("restore", "backup", "--to", "rest.rdb", exit_code=1))
        self.assertRegex(self.copy("export", "out.rdb", exit_code=1), f"{rest}.*\nSome keys are damaged")

        self.node.terminate()
        os.rename(kept, table)
        self.node.start().wait_ready()
        self.assertIn("GAP", self.copy("backup", "backup", exit_code=1))  # no log tells how the table came back
        self.assertIn(f"{KEYS} keys", self.tool("restore", "backup", "--to", "all.rdb"))

    def test_a_flush_of_a_cluster_reports_the_keys_of_a_missing_table(self):
        self.serve_tables("--cluster-enabled", "yes")
        self.node.terminate()
        os.remove(table_files(self.node)[0])
        self.node.start().wait_ready()
        for flush in "FLUSHDB", "FLUSHALL":
            self.assertIn("CORRUPT", str(self.connect().pipeline([(flush,)])))
            self.assertIn("CORRUPT", str(self.connect().pipeline([("MULTI",), (flush,), ("EXEC",)])))
            self.assertEqual(self.node.call("KEYS", "*"), [])
        self.node.terminate()
        self.tool("check", "--repair", self.node.directory)
        self.node.start().wait_ready()
        self.assertEqual(self.node.call("FLUSHALL"), b"OK")

    def test_a_backup_has_all_but_a_missing_segment(self):
        self.serve_tables()
        self.node.call("SET", "lost", "v")
        self.node.terminate()
        segment = max(glob.glob(os.path.join(self.node.directory, "*.seg")))
        os.remove(segment)
        self.node.start().wait_ready()
        self.assertIn(f"{os.path.basename(segment)} is missing", self.copy("backup", "backup", exit_code=1))
        restored = self.tool("restore", "backup", "--to", "rest.rdb", exit_code=1)
        self.assertIn("it was missing on the node", restored)
        self.assertIn(f"{KEYS} keys", restored)


if __name__ == "__main__":
    FailedReads.binary, TOOL = map(os.path.abspath, sys.argv[1:3])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
