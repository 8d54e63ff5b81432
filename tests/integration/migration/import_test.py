#!/usr/bin/python3
"""Data that redis-server has saved: read at the first start, and by `torc import`.

usage: import_test.py TORC_SERVER TORC [TEST ...]
"""
import os
import random
import shutil
import signal
import subprocess
import sys
import unittest

import redis

from harness.redis_py import RedisPyCase
from harness.wait import wait_for
from sample_data import content, fill, framed

TORC_SERVER = TORC = None


class Import(RedisPyCase):
    def expect_equal(self, source, target):
        keys = sorted(source.keys())
        self.assertEqual(sorted(target.keys()), keys)
        for key in keys:
            self.assertEqual(content(target, key), content(source, key), key)
        port = target.port
        self.assertEqual(redis.Redis(port=port, db=3).get("elsewhere"), b"x")
        self.assertEqual(target.execute_command("FCALL", "greet", 0, "Ann"), b"hello Ann")

    def test_a_snapshot_is_read_at_the_first_start(self):
        source = self.serve("redis-server", "redis", "--save", "")
        fill(source, random.Random(1))
        source.save()
        ours = self.root / "ours"
        ours.mkdir()
        shutil.copy(self.root / "redis/dump.rdb", ours)
        target = self.serve(TORC_SERVER, "ours")
        self.expect_equal(source, target)
        # What has been changed since isn't brought back.
        target.delete("string:1")
        target.node.terminate()
        again = self.serve(TORC_SERVER, "ours")
        self.assertEqual(again.exists("string:1", "string:2"), 1)

    def test_append_only_files_too(self):
        source = self.serve("redis-server", "redis", "--save", "", "--appendonly", "yes")
        fill(source, random.Random(2))
        source.bgrewriteaof()
        wait_for("the rewrite ends", lambda: not any(source.info("persistence")[f"aof_rewrite_{state}"]
                                                     for state in ("in_progress", "scheduled")))
        with source.pipeline(transaction=True) as pipe:
            pipe.set("later", 1).incr("later").rpush("list:1", "more").execute()
        source.config_set("appendfsync", "always")
        source.set("last", "one")
        ours = self.root / "ours"
        shutil.copytree(self.root / "redis", ours)
        newest = max((ours / "appendonlydir").glob("*.incr.aof"), key=os.path.getmtime)
        with open(newest, "ab") as file:
            file.write(b"*3\r\n$3\r\nSET\r\n$4\r\ncut")  # as a crash leaves it
        target = self.serve(TORC_SERVER, "ours")
        self.expect_equal(source, target)

    def test_nothing_expires_in_the_middle_of_an_append_only_file(self):
        (self.root / "appendonly.aof").write_bytes(
            framed("SET session a PXAT 1000", "RPUSH kept a", "PEXPIREAT kept 1000", "SET limit 1 PXAT 1000")
            + framed("INCR meanwhile") * 500_000
            + framed("PEXPIREAT session 4102444800000", "PERSIST kept", "INCR limit",
                     "SET old a PXAT 4102444800001", "RENAME old new", "MOVE new 5"))
        at_its_start = self.serve(TORC_SERVER, "started", "--dir", self.root)
        running = self.serve(TORC_SERVER, "running")
        port = running.port
        shutil.copy(self.root / "appendonly.aof", self.root / "misnamed.rdb")
        subprocess.run([TORC, "import", "misnamed.rdb", "--to", f"127.0.0.1:{port}"], cwd=self.root, check=True,
                       capture_output=True)
        for target in (at_its_start, running):
            self.assertEqual((target.get("session"), target.llen("kept"), target.get("limit")), (b"a", 1, None))
            self.assertEqual(target.execute_command("PEXPIRETIME", "session"), 4102444800000)
            target.execute_command("SELECT", 5)
            self.assertEqual(target.execute_command("PEXPIRETIME", "new"), 4102444800001)

    def test_into_a_running_server(self):
        source = self.serve("redis-server", "redis", "--save", "")
        fill(source, random.Random(3))
        source.save()
        target = self.serve(TORC_SERVER, "ours")
        port = target.port
        done = subprocess.run([TORC, "import", str(self.root / "redis/dump.rdb"), "--to", f"127.0.0.1:{port}"],
                              text=True, capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.expect_equal(source, target)

    def test_torc_says_what_it_lacks(self):
        def said(*words, **variables):
            done = subprocess.run([TORC, *words], text=True, capture_output=True, check=False, cwd=self.root,
                                  env={**os.environ, **variables})
            return done.returncode, done.stdout + done.stderr

        target = self.serve(TORC_SERVER, "ours")
        target.config_set("requirepass", "secret")
        address = f"127.0.0.1:{target.port}"
        for words in (["export", "file", "--from", address], ["import", "file", "--to", address], ["drain", address]):
            for variables in ({}, {"REDISCLI_AUTH": "wrong"}):
                code, text = said(*words, **variables)
                self.assertEqual(code, 2)
                self.assertIn("taken from REDISCLI_AUTH", text)
        self.assertEqual(said("export", "file", "--from", address, REDISCLI_AUTH="secret")[0], 0)
        self.assertEqual(said("nosuch"), (2, "torc: unknown command nosuch; see torc --help\n"))
        self.assertEqual(said("check", "--help"), said("--help"))

    def test_a_stopped_import_goes_on_where_it_was(self):
        increments = 400_000
        commands = self.root / "increments.aof"
        commands.write_bytes(framed("SELECT 3", "MSETEX 1 renewed a PXAT 1000", "SET later a PXAT 4102444800000")
                             + framed("INCR count") * increments + framed("PERSIST renewed"))
        target = self.serve(TORC_SERVER, "ours")
        port = target.port
        counter = redis.Redis(port=port, db=3)
        command = [TORC, "import", str(commands), "--to", f"127.0.0.1:{port}"]
        first = subprocess.Popen(command, cwd=self.root, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        wait_for("the import begins", lambda: counter.exists("count"), pause=0.001)
        first.send_signal(signal.SIGINT)
        said = "".join(first.communicate(timeout=60))
        self.assertNotEqual(first.returncode, 0)
        self.assertIn("to resume", said)
        self.assertLess(int(counter.get("count")), increments)
        self.assertEqual(counter.execute_command("PEXPIRETIME", "later"), 4102444800000)
        self.assertIsNone(counter.get("renewed"))
        for _ in range(2):  # what is there whole is begun anew
            done = subprocess.run(command, cwd=self.root, text=True, capture_output=True, check=False)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            self.assertEqual(int(counter.getset("count", 0)), increments)
            self.assertEqual(counter.execute_command("PEXPIRETIME", "later"), 4102444800000)
            self.assertEqual(counter.get("renewed"), b"a")

    def test_a_damaged_file_stops_the_start_until_it_is_mended(self):
        source = self.serve("redis-server", "redis", "--save", "")
        fill(source, random.Random(4))
        source.save()
        whole = (self.root / "redis/dump.rdb").read_bytes()
        ours = self.root / "ours"
        ours.mkdir()
        (ours / "dump.rdb").write_bytes(whole[:len(whole) // 2])
        process = self.new_node(TORC_SERVER, "ours", "--logfile", ours / "log").start().process
        self.assertEqual(process.wait(60), 1)
        self.assertRegex((ours / "log").read_text(encoding="utf-8"), r"dump\.rdb: damaged near byte \d+")
        (ours / "dump.rdb").write_bytes(whole)
        target = self.serve(TORC_SERVER, "ours")
        self.expect_equal(source, target)


if __name__ == "__main__":
    TORC_SERVER, TORC = os.path.abspath(sys.argv.pop(1)), os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
