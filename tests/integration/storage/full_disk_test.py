"""A server whose disk fills: with dead data, with live data, by another program's files. Needs root, for a small tmpfs.

    full_disk_test.py path/to/torc-server [test names ...]
"""

import errno
import os
import re
import subprocess
import sys
import time
import unittest
from typing import Any

from harness.cases import TextServerCase
from harness.wait import wait_for

MEGABYTE = 1 << 20
VALUE = "x" * 100_000


class FullDiskTest(TextServerCase):
    def mount(self, megabytes: int) -> None:
        os.mkdir(self.data)
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={megabytes}m", "torc-test", self.data], check=True)
        self.addCleanup(subprocess.run, ["umount", self.data], check=True)

    def start(self, *arguments: str, **where: Any) -> None:
        """PING fails on a full disk, so DBSIZE tells when the server is up."""
        super().start("--segment-size", "4mb", "--appendonly", "yes", *arguments, probe="DBSIZE", **where)

    def free_bytes(self) -> int:
        disk = os.statvfs(self.data)
        return disk.f_bavail * disk.f_frsize

    def test_dead_data_never_fills_it(self) -> None:
        self.mount(50)
        self.start()
        client = self.connect()
        for i in range(4000):  # 400 MB
            self.assertEqual(client("SET", f"key:{i % 10}", VALUE), "+OK")
        # A bitmap is written whole for each bit.
        for i in range(2000):
            self.assertIn(client("SETBIT", "bits", 1_000_000 - i % 100, i & 1), (0, 1))
        self.assertEqual(client("PING"), "+PONG")
        self.stop()
        self.start()
        client = self.connect()
        self.assertEqual(client("DBSIZE"), 11)
        self.assertEqual(client("GET", "key:3"), VALUE)

    def test_live_data_fills_it_and_deletions_make_room(self) -> None:
        self.mount(50)
        self.start()
        client = self.connect()
        count = 0
        while (reply := client("SET", f"key:{count}", VALUE)) == "+OK":
            count += 1
        self.assertTrue(reply.startswith("-MISCONF "), reply)
        self.assertGreater(count, 300)
        small = 0  # less still fits
        while client("SET", f"small:{small}", "v" * 500) == "+OK":
            small += 1
        self.assertTrue(client("PING").startswith("-MISCONF "))
        self.assertEqual(client("GET", "key:0"), VALUE)
        self.assertEqual(client("DEL", "key:0"), 1)
        self.assertEqual(client("UNLINK", "key:1"), 1)
        self.stop()
        self.start()
        client = self.connect()
        self.assertEqual(client("DBSIZE"), count + small - 2)
        self.assertEqual(client("FLUSHALL"), "+OK")
        wait_for("writes go on", lambda: client("SET", "new", VALUE) == "+OK")
        self.assertEqual(client("PING"), "+PONG")

    def test_another_programs_files_fill_it(self) -> None:
        self.mount(50)
        self.start()
        client = self.connect()
        for i in range(50):
            self.assertEqual(client("SET", f"key:{i}", VALUE), "+OK")
        reserve = os.path.join(self.data, "RESERVE")
        wait_for("the reserve", lambda: os.path.exists(reserve) and os.path.getsize(reserve) > 0)
        ballast = os.path.join(self.data, "ballast")
        with open(ballast, "wb") as file:
            while True:
                try:
                    os.posix_fallocate(file.fileno(), 0, self.free_bytes())
                    break
                except OSError as error:  # the server has taken some since the look
                    self.assertEqual(error.errno, errno.ENOSPC)
        wait_for("a refusal", lambda: client("SET", "more", VALUE).startswith("-MISCONF "))
        for i in range(40):
            self.assertEqual(client("DEL", f"key:{i}"), 1)
        self.stop()
        self.start()
        client = self.connect()
        self.assertEqual(client("EXISTS", "key:39", "key:40"), 1)
        self.assertEqual(client("FLUSHDB"), "+OK")
        # It says so once, not with every attempt.
        time.sleep(1.5)
        self.assertLessEqual(len(re.findall("disk is full", self.node.log_text())), 2)
        os.remove(ballast)
        wait_for("writes go on", lambda: client("SET", "more", VALUE) == "+OK")

    def test_a_file_size_limit_refuses_writes_and_spares_the_server(self) -> None:
        self.start(prefix=["prlimit", f"--fsize={MEGABYTE}"])
        client = self.connect()
        replies = {client("SET", f"key:{i}", VALUE).split()[0] for i in range(20)}
        self.assertEqual(replies - {"-INDOUBT"}, {"+OK", "-MISCONF"})
        self.assertEqual(client("GET", "key:0"), VALUE)


if __name__ == "__main__":
    FullDiskTest.binary = os.path.abspath(sys.argv[1])
    if re.search(r"/(asan|tsan|dev)/", FullDiskTest.binary):
        FullDiskTest.stop_seconds *= 4
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2)
