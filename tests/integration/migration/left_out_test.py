#!/usr/bin/python3
"""Every way of moving data in names what it leaves out: a first start, `torc import` and REPLICAOF.

usage: left_out_test.py TORC_SERVER TORC [TEST ...]
"""
import os
import signal
import subprocess
import sys
import unittest

from harness.ports import free_port
from harness.redis_py import RedisFilesCase
from harness.wait import wait_for
from module_primary import Primary, module_data
from sample_data import framed, rdb_of

TORC_SERVER = TORC = None

KEPT = b"\x00\x04kept\x01v"
SERIES = b"\x07\x06series" + module_data("TSDB-TYPE", 1)
INDEX = b"\xf7" + module_data("ft_index0", 1, 1, b"books\0", 9, 1, b"title\0", 0, 1, 0)
NO_INDEX = b"\xf7" + module_data("ft_index0", 1, 0) + b"\xf7" + module_data("scdtype00", 1)
SNAPSHOT = rdb_of(INDEX + KEPT + SERIES)
STREAM = framed("TS.ADD later 1 1", "FT._CREATEIFNX films SCHEMA map GEOSHAPE", "SET last 1")
IN_SNAPSHOT = ('The key "series" is left out', 'The search index "books" (format version 0) is left out')
IN_STREAM = ('The key "later" is left out', 'The search index "films" is left out')


class LeftOut(RedisFilesCase):
    def tool(self, *words):
        done = subprocess.run([TORC, *words], cwd=self.root, text=True, capture_output=True, check=False)
        return done.returncode, done.stdout + done.stderr

    def expect_named(self, text, lines):
        for line in lines:
            self.assertIn(line, text)

    def expect_shown(self, torc, keys, others, lines):
        self.assertEqual((torc.info("import_left_out_keys"), torc.info("import_left_out_other")),
                         (str(keys), str(others)))
        self.assertIn(f"[import] Data from Redis was left out. Keys: {keys}.",
                      self.tool("doctor", f"127.0.0.1:{torc.port}")[1])
        self.expect_named((torc.directory / "import-left-out").read_text(), lines)

    def restart(self, torc, *options):
        torc.process.terminate()
        torc.process.wait(60)
        return self.start(TORC_SERVER, torc.directory.name, *options)

    def primary(self, stream=STREAM):
        primary = Primary(SNAPSHOT, stream)
        self.addCleanup(primary.close)
        return primary

    def test_a_start_shows_it_until_the_operator_removes_the_list(self):
        torc = self.start_on(TORC_SERVER, "torc", SNAPSHOT)
        self.expect_shown(torc, 1, 1, IN_SNAPSHOT)
        torc = self.restart(torc)
        self.expect_shown(torc, 1, 1, IN_SNAPSHOT)
        self.expect_named(torc.log(), IN_SNAPSHOT)
        (torc.directory / "import-left-out").unlink()
        wait_for("INFO is clear", lambda: torc.info("import_left_out_keys") == "0")
        self.assertNotIn("[import]", self.tool("doctor", f"127.0.0.1:{torc.port}")[1])

    def test_a_new_cluster_node_shows_the_file_that_it_does_not_load(self):
        node = self.start_on(TORC_SERVER, "node", rdb_of(KEPT), "--cluster-enabled", "yes",
                             "--cluster-port", free_port())
        self.expect_shown(node, 0, 1, ["dump.rdb. It is not loaded"])

    def test_the_import_of_a_file_fails_unless_the_loss_is_accepted(self):
        torc = self.start(TORC_SERVER, "torc")
        refused = ('(INCR "kept")', '(LPUSH "kept")')
        for content, lines, codes in (
                (rdb_of(NO_INDEX + KEPT), (), (0, 0)),
                (rdb_of(KEPT + SERIES), IN_SNAPSHOT[:1], (1, 0)),
                (rdb_of(INDEX + KEPT), IN_SNAPSHOT[1:], (1, 0)),
                (rdb_of(b"\xf7" + module_data("GearsType", 1, b"code")), ['the module "GearsType"'], (1, 0)),
                (rdb_of(b"\xf3\x01meta\x02\x05\x00" + KEPT), ["The metadata"], (1, 0)),
                (rdb_of(b"\xfa\x0etorc-lost-keys\x013"), ["without 3 damaged keys"], (1, 1)),
                (STREAM, IN_STREAM, (1, 0)),
                (framed("INCR kept", "LPUSH kept a"), refused, (1, 1))):
            with self.subTest(lines):
                (self.root / "file").write_bytes(content)
                for flags, expected in zip(((), ("--skip-unsupported",)), codes):
                    code, said = self.tool("import", "file", "--to", f"127.0.0.1:{torc.port}", *flags)
                    self.assertEqual(code, expected, said)
                    self.expect_named(said, lines)

    def test_a_resumed_import_remembers_a_refusal(self):
        torc = self.start(TORC_SERVER, "torc")
        (self.root / "file").write_bytes(framed("SET text a", "INCR text") + framed("INCR count") * 200_000)
        words = ("import", "file", "--to", f"127.0.0.1:{torc.port}")
        with subprocess.Popen([TORC, *words], cwd=self.root, text=True, stdout=subprocess.PIPE) as first:
            wait_for("the import begins", lambda: torc("EXISTS count"), pause=0.001)
            first.send_signal(signal.SIGINT)
            self.assertIn('(INCR "text")', first.communicate(timeout=60)[0])
        self.assertEqual((first.returncode, self.tool(*words)[0]), (2, 1))

    def test_a_live_import_fails_also_when_it_is_resumed(self):
        torc, primary = self.start(TORC_SERVER, "torc"), self.primary()
        command = [TORC, "import", "--from", f"127.0.0.1:{primary.port}", "--to", f"127.0.0.1:{torc.port}"]
        for flags, lines, expected in (((), IN_SNAPSHOT + IN_STREAM, 1), ((), (), 1), (("--skip-unsupported",), (), 0)):
            with subprocess.Popen([*command, *flags], cwd=self.root, text=True, stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT) as importer:
                try:
                    said = importer.stdout.readline()
                    wait_for("the stream has arrived", lambda: torc("EXISTS last"))
                finally:
                    importer.send_signal(signal.SIGINT)
                said += importer.stdout.read()
            self.assertEqual(importer.returncode, expected, said)
            self.expect_named(said, [*lines, "4 items were left out"])

    def test_a_replica_shows_it_after_a_restart_and_until_a_full_sync(self):
        options = ("--replicaof", "127.0.0.1", self.primary(framed("INCR kept", "TS.ADD series 1 1") + STREAM).port)
        torc = self.start(TORC_SERVER, "torc")
        torc("REPLICAOF", *options[1:])
        wait_for("all is counted", lambda: torc.info("unexpected_error_replies") == "6")
        torc = self.restart(torc, *options)
        torc("REPLICAOF NO ONE")
        self.expect_shown(torc, 2, 3, [*IN_SNAPSHOT, *IN_STREAM, '(INCR "kept")'])
        self.link(torc, self.start("redis-server", "redis", "--repl-diskless-sync-delay", 0))
        self.assertEqual(torc.info("import_left_out_keys"), "0")

    def test_a_cluster_that_replicates_shows_it(self):
        node = self.start(TORC_SERVER, "node", "--cluster-enabled", "yes", "--cluster-port", free_port())
        self.link(node, self.primary())
        wait_for("all is counted", lambda: node.info("unexpected_error_replies") == "4")
        self.expect_shown(node, 2, 2, IN_SNAPSHOT + IN_STREAM)


if __name__ == "__main__":
    TORC_SERVER, TORC = os.path.abspath(sys.argv.pop(1)), os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
