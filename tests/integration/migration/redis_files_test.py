#!/usr/bin/python3
"""Torc in the place of Redis 7.0: files that its tools make, backup scripts, and replicas.

usage: redis_files_test.py TORC_SERVER TORC [TEST ...]
"""
import os
import signal
import subprocess
import sys
import time
import unittest

from harness.ports import free_port
from harness.redis_py import RedisFilesCase
from harness.wait import wait_for
from sample_data import FUNCTION, framed, rdb_of

TORC_SERVER = TORC = None


class Files(RedisFilesCase):
    def test_every_file_that_redis_cli_saves(self):
        source = self.start("redis-server", "redis", "--rdbchecksum", "no")
        source("SET k v")
        source("FUNCTION", "LOAD", FUNCTION)
        for name, saved in self.files_of_cli("redis-cli", source):
            with self.subTest(name):
                torc = self.start_on(TORC_SERVER, name, saved)
                self.assertIsNone(torc.process.poll(), torc.log())
                self.assertEqual((torc("GET k"), torc("FCALL greet 0 Ann")), (b"v", b"hello Ann"))
        source("CONFIG SET repl-diskless-sync yes")
        functions = subprocess.run(["redis-cli", "-p", str(source.port), "--functions-rdb", "-"],
                                   capture_output=True, check=True).stdout
        torc = self.start_on(TORC_SERVER, "functions", functions)
        self.assertEqual((torc("DBSIZE"), torc("FCALL greet 0 Ann")), (0, b"hello Ann"))

    def test_a_pipe_does_not_pass_for_an_empty_file(self):
        torc = self.start(TORC_SERVER, "torc")
        done = subprocess.run([TORC, "import", "/dev/stdin", "--to", f"127.0.0.1:{torc.port}"], cwd=self.root,
                              input=rdb_of(b"\x00\x01k\x01v"), capture_output=True, check=False)
        self.assertEqual(done.returncode, 2)
        self.assertIn(b"not a regular file", done.stderr)

    def test_keys_that_redis_skips_are_skipped(self):
        saved = rdb_of(b"\x02\x05empty\x00" + b"\xfc" + bytes(8) + b"\x02\x04over\x01\x01m" + b"\x00\x01k\x01v")
        for name, program in (("redis", "redis-server"), ("torc", TORC_SERVER)):
            self.assertEqual(self.start_on(program, name, saved)("KEYS *"), [b"k"])

    def test_rdbchecksum_no_accepts_a_wrong_checksum(self):
        saved = rdb_of(b"\x00\x01k\x01v")[:-1] + b"\x01"
        for name, program in (("redis", "redis-server"), ("torc", TORC_SERVER)):
            self.assertEqual(self.start_on(program, name, saved, "--rdbchecksum", "no")("GET k"), b"v")

    def test_logged_commands_that_fail_or_never_ended_are_skipped(self):
        for name, program in (("redis", "redis-server"), ("torc", TORC_SERVER)):
            (self.root / name).mkdir()
            (self.root / name / "appendonly.aof").write_bytes(
                framed("SET a x", "INCR a", "RENAME none b", "SET c 1", "MULTI", "SET half 1"))
            self.assertEqual(sorted(self.start(program, name, "--appendonly", "yes")("KEYS *")), [b"a", b"c"])

    def test_commands_that_only_redis_8_logs(self):
        (self.root / "torc").mkdir()
        (self.root / "torc/appendonly.aof").write_bytes(framed(
            "ZADD z 7 a 8 b", "ZADD y 9 a", "ZUNIONSTORE counted 2 z y WEIGHTS 1 2 AGGREGATE COUNT",
            "XADD x IDMP p i 1-1 a 1", "XADD x IDMP p i * a 1", "SET live old", "ARSET draft 0 a", "RENAME draft live"))
        torc = self.start(TORC_SERVER, "torc")
        self.assertEqual(torc("ZRANGE counted 0 -1 WITHSCORES"), [b"b", b"1", b"a", b"3"])
        self.assertEqual((torc("XLEN x"), torc("EXISTS draft live")), (1, 0))
        wait_for("the log line", lambda: 'The key "live" is left out' in torc.log())

    def test_a_node_without_a_log_has_the_imported_keys_after_a_restart(self):
        options = ("--appendonly", "no", "--save", "")
        torc = self.start_on(TORC_SERVER, "torc", rdb_of(b"\x00\x01k\x01v"), *options)
        torc.process.kill()
        torc.process.wait()
        self.assertEqual(self.start(TORC_SERVER, "torc", *options)("GET k"), b"v")

    def test_a_damaged_value_is_named_by_its_key(self):
        twice = rdb_of(b"\x00\x01k\x01v" + b"\x02\x07members\x02\x01m\x01m")
        for name, saved in (("twice", twice), ("checksum", twice[:-1] + b"\x01"), ("cut", twice[:-11])):
            torc = self.start_on(TORC_SERVER, name, saved)
            self.assertEqual(torc.process.wait(60), 1)
            self.assertIn('"members"', torc.log())
            self.assertEqual((torc.directory / "dump.rdb").read_bytes(), saved)


class Backups(RedisFilesCase):
    def test_a_backup_script_copies_current_data(self):
        old = rdb_of(b"\x00\x01k\x03old")
        torc = self.start_on(TORC_SERVER, "torc", old)
        torc("SET k new")
        torc("FUNCTION", "LOAD", FUNCTION)
        before = torc("LASTSAVE")
        wait_for("the next second", lambda: time.time() > before + 1)
        torc("BGSAVE")
        wait_for("the save", lambda: torc("LASTSAVE") != before)
        restored = self.start_on("redis-server", "restored", (torc.directory / "dump.rdb").read_bytes())
        self.assertEqual((restored("GET k"), restored("FCALL greet 0 Ann")), (b"new", b"hello Ann"))
        self.assertEqual((torc.directory / "dump.rdb.stale").read_bytes(), old)

        torc("SET k newer")
        torc.process.kill()
        torc.process.wait()
        torc = self.start(TORC_SERVER, "torc")
        self.assertEqual(torc("GET k"), b"newer")
        self.assertNotIn("Found data", torc.log())
        torc.process.terminate()
        self.assertEqual(torc.process.wait(60), 0)
        self.assertEqual(self.start("redis-server", "torc")("GET k"), b"newer")

    def test_a_node_of_a_cluster_leaves_no_file_to_copy(self):
        (self.root / "node").mkdir()
        (self.root / "node/dump.rdb").write_bytes(rdb_of(b""))
        node = self.start(TORC_SERVER, "node", "--cluster-enabled", "yes", "--cluster-port", free_port())
        node("SAVE")
        self.assertEqual([path.name for path in node.directory.glob("dump.rdb*")], ["dump.rdb.stale"])


class Replicas(RedisFilesCase):
    def test_a_replica_of_an_unsynchronized_torc_keeps_its_keys(self):
        torc = self.start(TORC_SERVER, "torc", "--replicaof", "127.0.0.1", free_port())
        replica = self.start("redis-server", "replica")
        replica("SET k v")
        replica("REPLICAOF", "127.0.0.1", torc.port)
        wait_for("the replica has tried",
                 lambda: "NOMASTERLINK" in replica.log() or replica.info("master_link_status") == "up")
        self.assertEqual(replica("KEYS *"), [b"k"])
        primary = self.start("redis-server", "primary", "--repl-diskless-sync-delay", 0)
        primary("SET other v")
        self.link(torc, primary)
        wait_for("the link is up", lambda: replica.info("master_link_status") == "up")
        self.assertEqual(replica("KEYS *"), [b"other"])

    def test_a_frozen_replica_is_dropped(self):
        torc = self.start(TORC_SERVER, "torc", "--repl-timeout", 3)
        replica = self.start("redis-server", "replica")
        self.link(replica, torc)
        replica.process.send_signal(signal.SIGSTOP)
        wait_for("the replica is dropped", lambda: torc.info("connected_slaves") == "0", 20)
        wait_for("the log line", lambda: "repl-timeout" in torc.log(), 20)  # another thread writes the log

    def test_waitaof_counts_replicas_that_have_synced(self):
        primary = self.start(TORC_SERVER, "primary")
        self.link(self.start(TORC_SERVER, "without-log", "--appendonly", "no"), primary)
        self.link(self.start(TORC_SERVER, "with-log"), primary)
        primary("SET k v")
        self.assertEqual(primary("WAITAOF 1 1 20000"), [1, 1])
        self.assertEqual(primary("WAITAOF 1 2 1200"), [1, 1])


if __name__ == "__main__":
    TORC_SERVER, TORC = os.path.abspath(sys.argv.pop(1)), os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
