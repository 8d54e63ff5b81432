"""`torc` takes sizes, counts and times as people type them, and `log-retention` warns of an ambiguous unit.

    tool_arguments_test.py path/to/torc-server path/to/torc [unittest's arguments]
"""
import os
import pathlib
import subprocess
import sys
import unittest

from harness.node import Node, Workplace
from harness.wait import wait_for

SERVER = TORC = None


class Arguments(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(Workplace("arguments")))

    def torc(self, *words, status):
        done = subprocess.run([TORC, *map(str, words)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              cwd=self.root, env={**os.environ, "TZ": "UTC"}, timeout=60, check=False)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def test_backup_restore_and_deletions(self):
        node = self.enterContext(Node(SERVER, self.root, "node", ["--log-retention", "1h30m"]))
        here = f"{node.host}:{node.port}"
        node.call("SET", "key", "value")
        self.torc("backup", "copy", "--from", here, "--keep", "1w", "--rate", "1.5gb", status=0)
        self.assertIn('"1M" is ambiguous: write 1m for minutes, or 30d for months',
                      self.torc("backup", "copy", "--keep", "1M", status=2))
        self.assertIn("lacks a unit", self.torc("backup", "copy", "--keep", "7", status=2))
        self.torc("restore", "copy", "--to", "out.rdb", "--memory", "4Gi", "--scratch", ".", status=0)
        self.assertIn("Understood: 2020-01-04T10:00:00.000Z",
                      self.torc("restore", "copy", "--to", "old.rdb", "--at", "2020/01/04 10:00:00", status=2))
        self.assertIn("2020-01-04 or 2020-04-01",
                      self.torc("restore", "copy", "--to", "old.rdb", "--at", "04/01/2020", status=2))
        self.assertIn("of 100000 keys", self.torc("deletions", "copy", "--since", "1h", "--min-keys", "100k", status=0))
        self.assertIn("ambiguous", self.torc("deletions", "copy", "--since", "1M", status=2))
        self.assertIn("would NOT survive", self.torc("doctor", here, "--timeout", "20s", status=1))

    def test_capacity_gives_the_same_answer_for_both_spellings(self):
        def answer(keys, reads, growth, memory, disk):
            lines = self.torc("capacity", "--single", "--keys", keys, "--reads", reads, "--growth", growth,
                              "--node-memory", memory, "--node-disk", disk, "--server", SERVER, status=0).splitlines()
            return lines[0]

        self.assertEqual(answer("100k:string:value=1kb", "10k", "50%", "4Gi", "1tb"),
                         answer("100000:string:value=1024", "1e4", "50", "4gb", "1024gb"))

    def test_verify_and_autoscale(self):
        # Each stops at a later mistake, so it has accepted the values before it.
        self.assertIn("missing HOST:PORT", self.torc("verify", "--seconds", "1h30m", "--timeout", "5s", status=2))
        self.assertIn("1s to 1h", self.torc("verify", "--timeout", "61m", status=2))
        path = self.root / "autoscale.conf"
        path.write_text("grow-load 100k\ngrow-disk 80%\ngrow-after 2m\nshrink-after 1h 30m\ninterval 5s\n"
                        "retry-after 300\nbackup-within 1M\n")
        self.assertRegex(self.torc("autoscale", path, status=2), ':7: .*"1M" is ambiguous')

    def test_log_retention_keeps_its_meaning_and_warns(self):
        log = self.root / "own.log"
        node = self.enterContext(Node(SERVER, self.root, "node", ["--log-retention", "6M", "--logfile", log]))
        wait_for("the start warns", lambda: '"6M" is ambiguous' in log.read_text())
        self.assertEqual(node.call("CONFIG", "GET", "log-retention")[1], b"360")
        for value, seconds in ("90", 90), ("5m", 300), ("1w", 604800), ("2M", 120):
            node.call("CONFIG", "SET", "log-retention", value)
            self.assertEqual(int(node.call("CONFIG", "GET", "log-retention")[1]), seconds)
        wait_for("CONFIG SET warns", lambda: '"2M" is ambiguous' in log.read_text())
        self.assertEqual(log.read_text().count("log-retention reads M"), 2)


if __name__ == "__main__":
    SERVER, TORC = os.path.abspath(sys.argv.pop(1)), os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
