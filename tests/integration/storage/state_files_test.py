"""`torc check` reports a damaged or missing small file exactly if the server refuses to start because of it.

    state_files_test.py path/to/torc-server path/to/torc [unittest's arguments]
"""
import os
import pathlib
import shutil
import subprocess
import sys
import unittest

from harness.cases import ServersCase

SERVER = TOOL = None
LIBRARY = "#!lua name=library\nredis.register_function('one', function() return 1 end)"
CLUSTER = ("--cluster-enabled", "yes")


def check(*words):
    return subprocess.run([TOOL, "check", *words], capture_output=True, text=True, check=False)


def flip_last_byte(path):
    content = path.read_bytes()
    path.write_bytes(content[:-1] + bytes([content[-1] ^ 1]))


class StateFiles(ServersCase):
    def started(self, *options):
        node = self.new_node(SERVER, "original", *options).start()
        return node.wait_ready("SET key value")

    def reported_files(self, directory, *options, spoil=flip_last_byte):
        """Spoils each small file in a copy of `directory`, and returns the names of those that `check` reports."""
        self.assertIn("all good", check(directory).stdout)
        reported = set()
        for path in pathlib.Path(directory).iterdir():
            is_small = path.name.startswith(("cluster-", "functions", "search-indexes", "backup-setup"))
            if not is_small or path.stat().st_size == 0:
                continue
            node = self.new_node(SERVER, f"{spoil.__name__}-{path.name}", *options)
            shutil.copytree(directory, node.directory, dirs_exist_ok=True)
            spoil(pathlib.Path(node.directory, path.name))
            checked, repaired = check(node.directory), check("--repair", node.directory)
            expected = 0 if node.start().comes_up("GET key") else 1
            node.kill()
            self.assertEqual((checked.returncode, repaired.returncode), (expected, expected), path.name)
            if expected:
                self.assertIn(f"DAMAGE: {path.name}: ", checked.stdout)
                self.assertIn(path.name, node.log_text())
                reported.add(path.name)
        return reported

    def test_a_single_server(self):
        node = self.started()
        node.call("FUNCTION", "LOAD", LIBRARY)
        node.call("FT.CREATE", "books", "SCHEMA", "title", "TEXT")
        node.terminate()
        self.assertEqual(self.reported_files(node.directory), {"functions", "search-indexes"})

    def test_a_cluster_node(self):
        options = (*CLUSTER, "--cluster-linearizable", "yes")
        node = self.started(*options)
        node.call("FUNCTION", "LOAD", LIBRARY)
        node.call("ACL", "SETUSER", "reader", "on", "nopass", "+@read")
        node.terminate()
        self.assertLessEqual({"cluster-node", "cluster-ring", "cluster-promises", "cluster-users", "cluster-functions",
                              "cluster-reaping"}, self.reported_files(node.directory, *options))
        self.assertEqual(self.reported_files(node.directory, *options, spoil=os.remove),
                         {"cluster-node", "cluster-ring", "cluster-promises"})

    def test_a_node_without_linearizable_keys_needs_no_promises(self):
        node = self.started(*CLUSTER)
        node.terminate()
        self.assertEqual(self.reported_files(node.directory, *CLUSTER, spoil=os.remove),
                         {"cluster-node", "cluster-ring"})

    def test_a_backup_after_a_swap_of_databases(self):
        node = self.started(*CLUSTER)
        node.call("SWAPDB", 0, 1)
        node.call("SAVE")
        node.terminate()
        [backup] = pathlib.Path(node.directory, "backups").iterdir()
        self.assertEqual(self.reported_files(backup, *CLUSTER), {"cluster-numbering", "backup-setup"})


if __name__ == "__main__":
    SERVER, TOOL = map(os.path.abspath, sys.argv[1:3])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
