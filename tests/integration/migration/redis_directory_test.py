#!/usr/bin/python3
"""A first start on each state of Redis' directory, compared with redis-server on a copy. Run it as root.

usage: redis_directory_test.py TORC_SERVER [TEST ...]

TORC_ORACLE may name another redis-server than the one in PATH.
"""
import itertools
import os
import shutil
import socket
import subprocess
import sys
import unittest

from harness.client import encode
from harness.redis_py import RedisFilesCase
from harness.wait import wait_for
from sample_data import FUNCTION, framed, rdb_of

TORC_SERVER = None
ORACLE = os.environ.get("TORC_ORACLE", "redis-server")
YES, NO = ("--appendonly", "yes"), ("--appendonly", "no")
AS_NOBODY = ("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "--pdeathsig=keep")

FOLDER, SINGLE = "appendonlydir", "appendonly.aof"
MANIFEST, BASE, INCR, LATER = (f"{FOLDER}/{SINGLE}.{end}" for end in ("manifest", "1.base.rdb", "1.incr.aof",
                                                                      "2.incr.aof"))
LISTING = b"file appendonly.aof.1.base.rdb seq 1 type b\nfile appendonly.aof.1.incr.aof seq 1 type i\n"
LISTED_LATER = b"file appendonly.aof.2.incr.aof seq 2 type i\n"
CUT = framed("SET cut 1")[:-3]
DIRECTORY, DANGLING, PIPE = object(), object(), object()

# A state maps paths to their contents. The files are written in this order, each a day after the one before.
DUMP = {"dump.rdb": rdb_of(b"\x00\x04dump\x01v")}
LOGS = {BASE: rdb_of(b"\x00\x04base\x01v"), INCR: framed("SET incr 1"), MANIFEST: LISTING}
OLD_LOG = {SINGLE: framed("SET single 1")}


def without(state, *paths):
    return {path: content for path, content in state.items() if path not in paths}


def renamed(state, old, new):
    return {path.replace(old, new): content.replace(old.encode(), new.encode()) for path, content in state.items()}


SAME_AS_REDIS = {
    "a dump beside old logs": (LOGS | DUMP, ()),
    "old logs, switched on": (LOGS | DUMP, YES),
    "new logs, switched off": (DUMP | LOGS, NO),
    "a dump beside an old single log": (OLD_LOG | DUMP, ()),
    "a single log": (OLD_LOG | DUMP, YES),
    "a single log beside an empty folder": (OLD_LOG | {FOLDER: DIRECTORY}, YES),
    "a single log beside a manifest": (LOGS | OLD_LOG, YES),
    "a single log that is listed but not moved": (OLD_LOG | {MANIFEST: b"file appendonly.aof seq 1 type b\n"}, YES),
    "a cut last file": (LOGS | {INCR: LOGS[INCR] + CUT}, YES),
    "no base": (LOGS | {MANIFEST: LISTING.splitlines(True)[1]}, YES),
    "history, comments and unlisted files": (
        LOGS | {MANIFEST: b"# note\nfile gone seq 1 type h\n" + LISTING, LATER: framed("SET unlisted 1")}, YES),
    "temporary files": (LOGS | {f"{FOLDER}/temp-{SINGLE}.manifest": b"file", f"{FOLDER}/temp-{SINGLE}.incr": CUT,
                                "temp-rewriteaof-7.aof": CUT, "temp-7.rdb": b"REDIS"}, YES),
    "only temporary files": ({f"{FOLDER}/temp-{SINGLE}.incr": CUT, "temp-7.rdb": DUMP["dump.rdb"]}, YES),
    "the first of two manifests": (renamed(LOGS | {INCR: b""}, SINGLE, "b.aof") | LOGS, YES),
    "the second of two manifests": (renamed(LOGS | {INCR: b""}, SINGLE, "b.aof") | LOGS,
                                    (*YES, "--appendfilename", "b.aof")),
    "another appenddirname": (renamed(LOGS, FOLDER, "logs"), (*YES, "--appenddirname", "logs")),
    "another dbfilename": ({"dump.rdb": b"", "6379.rdb": DUMP["dump.rdb"]}, ("--dbfilename", "6379.rdb")),
    "commands after the dump": ({"dump.rdb": DUMP["dump.rdb"] + framed("SET after 1")}, ()),
    "a damaged dump that is not needed": (LOGS | {"dump.rdb": b""}, YES),
    "logs without a manifest, switched off": (without(LOGS, MANIFEST) | DUMP, NO),
}

# Each has the cause that Torc must name.
REFUSED_BY_BOTH = {
    "an empty dump": ({"dump.rdb": b""}, (), "dump.rdb: the file is empty"),
    "commands for a dump": ({"dump.rdb": framed("SET k v")}, (), "dump.rdb: not an RDB file"),
    "a folder for a dump": ({"dump.rdb": DIRECTORY}, (), "dump.rdb: not a regular file"),
    "a file for the folder": ({FOLDER: b"x"}, YES, "appendonlydir: Not a directory"),
    "an empty manifest": (LOGS | {MANIFEST: b""}, YES, "the manifest is empty"),
    "a cut manifest": (LOGS | {MANIFEST: LISTING[:43]}, YES, "the manifest ends within a line"),
    "an unknown type": (LOGS | {MANIFEST: LISTING.replace(b"type i", b"type x")}, YES, "malformed line"),
    "a file that is listed twice": (LOGS | {MANIFEST: LISTING + LISTING.splitlines(True)[1]}, YES, "out of order"),
    "a missing base": (without(LOGS, BASE), YES, "base.rdb: No such file"),
    "a missing last file": (without(LOGS, INCR), YES, "incr.aof: No such file"),
    "a cut base": (LOGS | {BASE: LOGS[BASE][:-10]}, YES, "base.rdb: damaged"),
    "a cut earlier file": (LOGS | {INCR: CUT, LATER: framed("SET later 1"), MANIFEST: LISTING + LISTED_LATER}, YES,
                           "is not the last file"),
    "aof-load-truncated no": (LOGS | {INCR: LOGS[INCR] + CUT}, (*YES, "--aof-load-truncated", "no"),
                              "aof-load-truncated yes"),
    "zeros at the end": (LOGS | {INCR: LOGS[INCR] + bytes(9)}, YES, "incr.aof: damaged at byte"),
    "an unknown command": (LOGS | {INCR: framed("NOSUCH k")}, YES, "unknown command"),
}

# Redis starts on these with data missing or misplaced, or hangs.
REFUSED_BY_TORC = {
    "new logs, neither on nor off": (DUMP | LOGS, (), "`appendonly` is not set"),
    "no manifest": (DUMP | without(LOGS, MANIFEST), YES, "has no appendonly.aof.manifest"),
    "another appendfilename": (renamed(LOGS, SINGLE, "b.aof"), YES, "b.aof.manifest"),
    "an empty base": (LOGS | {BASE: b""}, YES, "base.rdb: the file is empty"),
    "too few databases": (LOGS | {INCR: framed("SELECT 20", "SET k v")}, YES, "out of range"),
    "a dangling dump": ({"dump.rdb": DANGLING}, (), "dump.rdb: No such file"),
    "a dangling folder": (DUMP | {FOLDER: DANGLING}, YES, "appendonlydir: No such file"),
    "a dangling manifest": (LOGS | {MANIFEST: DANGLING}, YES, "manifest: No such file"),
    "a pipe for a dump": ({"dump.rdb": PIPE}, (), "dump.rdb: not a regular file"),
}


class Directory(RedisFilesCase):
    numbers = itertools.count()

    def lay_out(self, state, name=None):
        """Replaces Redis' files in the directory of this name, or in a new one, and returns the name."""
        name = name or f"dir{next(self.numbers)}"
        subprocess.run(["rm", "-rf", *(self.root / name / top for top in (FOLDER, SINGLE, "dump.rdb"))], check=True)
        for day, (relative, content) in enumerate(state.items()):
            path = self.root / name / relative
            path.parent.mkdir(parents=True, exist_ok=True)
            if content is DIRECTORY:
                path.mkdir()
            elif content is DANGLING:
                path.symlink_to("unmounted")
            elif content is PIPE:
                os.mkfifo(path)
            else:
                path.write_bytes(content)
                os.utime(path, (1e9 + day * 86400,) * 2)
        return name

    def outcome(self, program, name, *options, **where):
        """Returns the keys and libraries with which the server starts, or its log if it exits."""
        node = self.new_node(program, name, *options, **where)
        open(node.log, "wb").close()
        if not node.start().comes_up("DBSIZE"):
            self.assertEqual(node.process.returncode, 1, node.log_text())
            return node.log_text()
        names = node.call("KEYS", "*") + [library[1] for library in node.call("FUNCTION", "LIST")]
        node.kill()
        return sorted(name.decode() for name in names)

    def test_the_keys_are_those_of_redis(self):
        for title, (state, options) in SAME_AS_REDIS.items():
            with self.subTest(title):
                self.assertEqual(self.outcome(TORC_SERVER, self.lay_out(state), *options),
                                 self.outcome(ORACLE, self.lay_out(state), *options))

    def test_the_only_kind_of_file_is_loaded_whatever_appendonly_is(self):
        for state, options, keys in ((LOGS, (), ["base", "incr"]), (LOGS, NO, ["base", "incr"]),
                                     (DUMP, YES, ["dump"]), (DUMP | {FOLDER: DIRECTORY}, YES, ["dump"])):
            with self.subTest(state=list(state), options=options):
                self.assertEqual(self.outcome(TORC_SERVER, self.lay_out(state), *options), keys)

    def test_a_refused_start_names_the_cause_and_the_next_one_imports(self):
        for title, (state, options, cause) in (REFUSED_BY_BOTH | REFUSED_BY_TORC).items():
            with self.subTest(title):
                if title in REFUSED_BY_BOTH:
                    self.assertIsInstance(self.outcome(ORACLE, self.lay_out(state), *options), str)
                name = self.lay_out(state)
                self.assertIn(cause, self.outcome(TORC_SERVER, name, *options))
                self.assertEqual(self.outcome(TORC_SERVER, self.lay_out(OLD_LOG, name)), ["single"])

    def test_a_damaged_tail_below_the_configured_size_is_left_out(self):
        name = self.lay_out(LOGS | {INCR: LOGS[INCR] + bytes(9)})
        self.assertIn("damaged", self.outcome(TORC_SERVER, name, "--aof-load-corrupt-tail-max-size", 9))
        self.assertEqual(self.outcome(TORC_SERVER, name, "--aof-load-corrupt-tail-max-size", 10), ["base", "incr"])

    def test_unreadable_files_are_loaded_after_chown(self):
        self.root.chmod(0o755)
        program = shutil.copy(TORC_SERVER, self.root)  # the build directory may be closed to that user
        for state, path, mode in ((LOGS, FOLDER, 0o700), (LOGS, FOLDER, 0o744), (LOGS, MANIFEST, 0o600),
                                  (LOGS, INCR, 0o600), (DUMP, "dump.rdb", 0o600), (OLD_LOG, SINGLE, 0o600)):
            with self.subTest(path=path, mode=oct(mode)):
                name = self.lay_out(state)
                os.chown(self.root / name, 65534, 65534)
                (self.root / name / path).chmod(mode)
                self.assertIn("Permission denied", self.outcome(program, name, prefix=AS_NOBODY))
                os.chown(self.root / name / path, 65534, 65534)
                self.assertEqual(self.outcome(program, name, prefix=AS_NOBODY), self.outcome(
                    ORACLE, self.lay_out(state), *(NO if state is DUMP else YES)))

    def test_a_start_that_fails_before_the_import_does_not_prevent_it(self):
        with socket.create_server(("127.0.0.1", 0)) as taken:
            for options in (("--port", taken.getsockname()[1]), ("--aclfile", self.root / "missing.acl")):
                with self.subTest(options[0]):
                    name = self.lay_out(DUMP)
                    node = self.new_node(TORC_SERVER, name, *options).start()
                    self.assertNotEqual(node.process.wait(60), 0)
                    self.assertEqual(self.outcome(TORC_SERVER, name), ["dump"])

    def test_a_second_attempt_keeps_nothing_of_the_first(self):
        good = LOGS | {INCR: framed("INCR count") + encode([["FUNCTION", "LOAD", FUNCTION]])}
        for mended, names in ((good, ["base", "count", "greeter"]), (DUMP, ["dump"]), ({}, [])):
            with self.subTest(names):
                name = self.lay_out(good | {INCR: good[INCR] + b"junk"})
                self.assertIn("damaged", self.outcome(TORC_SERVER, name))
                self.assertEqual(self.outcome(TORC_SERVER, self.lay_out(mended, name)), names)
                self.assertFalse((self.root / name / "IMPORTING").exists())

    def test_an_interrupted_import_begins_again(self):
        keys = 100_000
        name = self.lay_out({"dump.rdb": rdb_of(b"".join(b"\x00\x06%06d\x01v" % key for key in range(keys)))})
        # Outside an import, the save at this shutdown would rename dump.rdb.
        saving = ("--rdb-on-save", "no", "--shutdown-on-sigterm", "save")
        for stop, options in (("terminate", ()), ("terminate", saving), ("kill", ())):
            node = self.new_node(TORC_SERVER, name, *options)
            open(node.log, "wb").close()
            node.start()
            wait_for("the import begins", lambda: "Reading data" in node.log_text() or "Loaded in" in node.log_text(),
                     pause=0.001)
            getattr(node, stop)()
        self.assertEqual(self.start(TORC_SERVER, name)("DBSIZE"), keys)

    def test_renamed_commands_do_not_hinder_the_import(self):
        options = ("--rename-command", "FLUSHALL", "", "--rename-command", "SET", "")
        self.assertEqual(self.outcome(TORC_SERVER, self.lay_out(DUMP), *options), ["dump"])


if __name__ == "__main__":
    TORC_SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
