"""A server whose disk fills: with dead data, with live data, by another program's files. Needs root, for a small tmpfs.

    full_disk_test.py path/to/torc-server [test names ...]
"""

from __future__ import annotations

import errno
import os
import re
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from typing import Any

import server_test
from ending_test_case import EndingTestCase
from server_test import Connection, free_port, until

SERVER = ""
MEGABYTE = 1 << 20
VALUE = "x" * 100_000


class FullDiskTest(EndingTestCase):
    def setUp(self) -> None:
        self.directory = tempfile.mkdtemp(prefix="torc-full-disk-test-")
        self.disk = os.path.join(self.directory, "disk")
        self.log = os.path.join(self.directory, "log")
        self.port = 0
        self.process: subprocess.Popen[bytes] | None = None
        os.mkdir(self.disk)

    def tearDown(self) -> None:
        if self.process is not None and self.process.poll() is None:
            self.process.kill()
            self.process.wait()
        if os.path.ismount(self.disk):
            subprocess.run(["umount", self.disk], check=True)

    def ended(self, failed: bool) -> None:
        if failed and os.path.exists(self.log):
            print(f"--- {self.id()}: the server's log\n{self.log_text()}", file=sys.stderr)
        shutil.rmtree(self.directory, ignore_errors=True)

    def mount(self, megabytes: int) -> None:
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={megabytes}m", "torc-test", self.disk], check=True)

    def start(self, *arguments: str, **options: Any) -> None:
        self.port = free_port()
        self.process = subprocess.Popen(
            [SERVER, "--port", str(self.port), "--dir", self.disk, "--logfile", self.log, "--segment-size", "4mb",
             "--appendonly", "yes", *arguments], **options)
        until(self.answers, 60, "the server answers")

    def answers(self) -> bool:
        """PING tells of a full disk as well, so it isn't asked."""
        try:
            with Connection(self.port) as connection:
                return isinstance(connection("DBSIZE"), int)
        except OSError:
            return False

    def stop(self) -> None:
        assert self.process is not None
        self.process.send_signal(signal.SIGTERM)
        self.assertEqual(self.process.wait(30 * server_test.SLOW), 0)

    def connect(self) -> Connection:
        connection = Connection(self.port)
        self.addCleanup(connection.close)
        return connection

    def log_text(self) -> str:
        with open(self.log, encoding="utf-8", errors="replace") as log:
            return log.read()

    def free_bytes(self) -> int:
        disk = os.statvfs(self.disk)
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
        until(lambda: client("SET", "new", VALUE) == "+OK", what="writes go on")
        self.assertEqual(client("PING"), "+PONG")

    def test_another_programs_files_fill_it(self) -> None:
        self.mount(50)
        self.start()
        client = self.connect()
        for i in range(50):
            self.assertEqual(client("SET", f"key:{i}", VALUE), "+OK")
        reserve = os.path.join(self.disk, "RESERVE")
        until(lambda: os.path.exists(reserve) and os.path.getsize(reserve) > 0, what="the reserve")
        ballast = os.path.join(self.disk, "ballast")
        with open(ballast, "wb") as file:
            while True:
                try:
                    os.posix_fallocate(file.fileno(), 0, self.free_bytes())
                    break
                except OSError as error:  # the server has taken some since the look
                    self.assertEqual(error.errno, errno.ENOSPC)
        until(lambda: client("SET", "more", VALUE).startswith("-MISCONF "), what="a refusal")
        for i in range(40):
            self.assertEqual(client("DEL", f"key:{i}"), 1)
        self.stop()
        self.start()
        client = self.connect()
        self.assertEqual(client("EXISTS", "key:39", "key:40"), 1)
        self.assertEqual(client("FLUSHDB"), "+OK")
        # It says so once, not with every attempt.
        time.sleep(1.5)
        self.assertLessEqual(len(re.findall("disk is full", self.log_text())), 2)
        os.remove(ballast)
        until(lambda: client("SET", "more", VALUE) == "+OK", what="writes go on")

    def test_a_file_size_limit_refuses_writes_and_spares_the_server(self) -> None:
        def limit() -> None:
            resource.setrlimit(resource.RLIMIT_FSIZE, (MEGABYTE, MEGABYTE))

        self.start(preexec_fn=limit)
        client = self.connect()
        replies = {client("SET", f"key:{i}", VALUE).split()[0] for i in range(20)}
        self.assertEqual(replies - {"-INDOUBT"}, {"+OK", "-MISCONF"})
        self.assertEqual(client("GET", "key:0"), VALUE)


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv[1])
    if re.search(r"/(asan|tsan|dev)/", SERVER):
        server_test.SLOW = 4
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2)
