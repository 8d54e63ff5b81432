"""File systems that lack links, inodes or other features, or misreport their size. Needs root, for a small tmpfs.

    file_systems_test.py path/to/torc-server path/to/torc [unittest's arguments]
"""
import contextlib
import errno
import glob
import itertools
import os
import pathlib
import subprocess
import sys
import unittest

from harness.cases import TextServerCase
from harness.machine_faults import MachineFaults
from harness.wait import wait_for

TOOL = None
VALUE = "x" * 100_000
KEYS = 30


class FileSystemCase(TextServerCase):
    def setUp(self):
        super().setUp()
        (self.root / "inner").mkdir()
        self.outer, self.root = self.root, self.root / "inner"  # the control file is made beside the root
        self.faults = MachineFaults(self.binary, self.root)

    def ended(self, failed):
        super().ended(failed)
        self.root = self.outer
        super().ended(False)

    def mount(self, path, options):
        os.makedirs(path)
        subprocess.run(["mount", "-t", "tmpfs", "-o", options, "torc-test", path], check=True)
        self.addCleanup(subprocess.run, ["umount", path], check=True)

    def serve(self, *options, **where):
        """PING fails on a full disk, so DBSIZE tells when the server is up."""
        self.start("--segment-size", "1mb", "--appendonly", "yes", *options, probe="DBSIZE", prefix=self.faults.prefix,
                   **where)
        return self.connect()

    def fill(self, client, count=KEYS):
        for number in range(count):
            self.assertEqual(client("SET", f"key:{number}", VALUE), "+OK")
        return client

    def tool(self, *words, exit_code=0):
        done = subprocess.run([*self.faults.prefix, TOOL, *map(str, words)], capture_output=True, text=True,
                              check=False)
        self.assertEqual(done.returncode, exit_code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def expect_backup(self, keys=KEYS):
        newest = max(glob.glob(f"{self.data}/backups/*"))
        self.assertIn("all good", self.tool("check", newest))
        self.assertIn(f"{keys} keys", self.tool("export", self.root / "export.rdb", "--from", newest))


class WithoutLinks(FileSystemCase):
    def test_save_copies(self):
        client = self.fill(self.serve())
        for error in (errno.EPERM, errno.EOPNOTSUPP, errno.EMLINK, errno.ENOSYS):
            self.faults.set(link_errno=error)
            self.assertEqual(client("SAVE"), "+OK", errno.errorcode[error])
            self.expect_backup()

    def test_backups_on_another_mount(self):
        self.mount(f"{self.data}/backups", "size=5m")
        client = self.fill(self.serve())
        self.assertEqual(client("SAVE"), "+OK")
        self.expect_backup()
        self.assertRegex(client("SAVE"), "^-ERR")
        self.assertRegex(self.node.log_text(), r"copies need \d+ MB, but \d+ MB are free")
        self.assertEqual(len(os.listdir(f"{self.data}/backups")), 1)

    def test_writes_and_sealing_go_on_during_a_slow_copy(self):
        client = self.fill(self.serve(), 200)
        self.faults.set("/backups/", link_errno=errno.EPERM, write_delay_ms=150)
        client("BGSAVE")
        wait_for("the first copy", lambda: glob.glob(f"{self.data}/backups/*/*.seg"), pause=0.01)
        client("FLUSHALL")
        hints = len(glob.glob(f"{self.data}/*.hint"))
        self.fill(client, 15)
        wait_for("a seal", lambda: len(glob.glob(f"{self.data}/*.hint")) != hints, pause=0.01)
        self.assertEqual(self.node.field("rdb_bgsave_in_progress"), "1")
        self.faults.heal()
        wait_for("the backup", lambda: self.node.field("rdb_bgsave_in_progress") == "0")
        self.expect_backup(200)

    def test_backup_and_restore(self):
        self.faults.set(link_errno=errno.EPERM)
        client = self.fill(self.serve())
        address, backup = f"127.0.0.1:{self.node.port}", self.root / "backup"
        self.tool("backup", backup, "--from", address)
        client("FLUSHALL")
        self.tool("restore", backup, "--to", address, "--scratch", self.root)
        self.assertEqual(client("DBSIZE"), KEYS)
        wait_for("the copies go", lambda: not os.path.exists(f"{self.data}/archive"))

    def test_the_retained_log_undoes_a_flush_after_a_restart(self):
        self.faults.set(link_errno=errno.EPERM)
        client = self.fill(self.serve())
        self.assertEqual(client("CONFIG", "SET", "log-retention", "1h"), "+OK")
        self.fill(client, 2 * KEYS)
        seconds = int(client("TIME")[0])
        wait_for("the next second", lambda: int(client("TIME")[0]) > seconds + 1)
        client("FLUSHALL")
        self.stop()
        client = self.serve("--log-retention", "1h")
        address = f"127.0.0.1:{self.node.port}"
        self.tool("restore", "--from", address, "--to", address, "--at", seconds + 1, "--scratch", self.root)
        self.assertEqual(client("DBSIZE"), 2 * KEYS)

    def test_a_repair_sets_the_damaged_file_aside(self):
        self.faults.set(link_errno=errno.EPERM)
        self.fill(self.serve())
        self.stop()
        damaged = pathlib.Path(min(glob.glob(f"{self.data}/*.seg")))
        contents = damaged.read_bytes().replace(b"xxxx", b"yyyy", 1)
        damaged.write_bytes(contents)
        self.tool("check", "--repair", self.data)
        self.assertTrue(pathlib.Path(self.data, "damaged-1", damaged.name).read_bytes() == contents)


class HiddenLimits(FileSystemCase):
    def write_until_refused(self, client):
        """Returns the number of keys."""
        for count in range(2000):
            if (reply := client("SET", f"key:{count}", VALUE)) != "+OK":
                self.assertRegex(reply, "^-MISCONF ")
                return count
        raise AssertionError("no write was refused")

    def expect_deletions_to_help(self, client):
        count = self.write_until_refused(client)
        self.assertEqual(client("DEL", "key:0"), 1)
        self.stop()
        client = self.serve()
        self.assertEqual(client("DEL", "key:1"), 1)
        self.assertEqual(client("DBSIZE"), count - 2)
        self.assertEqual(client("FLUSHALL"), "+OK")
        wait_for("writes go on", lambda: client("SET", "new", VALUE) == "+OK", 20)
        self.fill(client, 15)

    def test_the_data_uses_up_the_inodes(self):
        self.mount(self.data, "size=200m,nr_inodes=60")
        self.expect_deletions_to_help(self.serve())
        self.assertIn("no free inodes", self.node.log_text())

    def test_another_program_uses_up_the_inodes(self):
        self.mount(self.data, "size=200m,nr_inodes=200")
        client = self.fill(self.serve())
        with contextlib.suppress(OSError):
            for number in itertools.count():
                pathlib.Path(self.data, f"other-{number}").touch()
        self.expect_deletions_to_help(client)

    def test_a_quota(self):
        self.mount(self.data, "size=10m")
        self.faults.set(full_errno=errno.EDQUOT, reported_blocks=1 << 30)
        self.expect_deletions_to_help(self.serve())
        self.assertIn("perhaps because of a quota", self.node.log_text())

    def test_a_size_of_zero(self):
        self.mount(self.data, "size=10m")
        self.faults.set(reported_blocks=-1)
        self.expect_deletions_to_help(self.fill(self.serve()))


class MissingFeatures(FileSystemCase):
    def test_the_server_does_without_them(self):
        self.faults.set(allocate_errno=errno.EOPNOTSUPP, directory_sync_errno=errno.EINVAL, statvfs_errno=errno.ENOSYS,
                        nowait_errno=errno.EOPNOTSUPP, chmod_errno=errno.EOPNOTSUPP, max_write_bytes=1000)
        config = self.root / "torc.conf"
        config.write_text("maxmemory 16mb\n")
        client = self.fill(self.serve(config=config), 200)
        self.assertEqual(client("CONFIG", "REWRITE"), "+OK")
        self.assertIsNone(self.node.field("disk_free_bytes"))
        self.assertEqual(client("SAVE"), "+OK")
        self.expect_backup(200)
        self.node.kill()
        client = self.serve(config=config)
        self.assertTrue(all(client("GET", f"key:{number}") == VALUE for number in range(200)))

    def test_a_start_without_locks_is_refused_with_a_remedy(self):
        self.faults.set(lock_errno=errno.ENOLCK)
        self.assertFalse(self.start(probe=None, prefix=self.faults.prefix).comes_up())
        self.assertIn("mount this one with local locks", self.node.log_text())


if __name__ == "__main__":
    FileSystemCase.binary, TOOL = map(os.path.abspath, sys.argv[1:3])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
