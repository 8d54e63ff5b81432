#!/usr/bin/python3
"""What Redis 8.8 and Valkey 9.1 write, Torc loads: snapshots, append-only files, DUMPs and replication streams.

usage: newer_servers_test.py TORC_SERVER TORC [TEST ...]
TORC_REDIS8_BIN and TORC_VALKEY9_BIN name the directories with their programs.
"""
import fnmatch
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import unittest

from harness.ports import free_port
from harness.redis_py import RedisFilesCase
from harness.wait import wait_for
from sample_data import FUNCTION

TORC_SERVER = TORC = None
LATEST_FIELD_EXPIRY = 2**46 - 1

MANY = [f"element-{number}" for number in range(700)]
PAIRS = " ".join(f"{word} {number}" for number, word in enumerate(MANY))
SCORED = " ".join(f"{number / 7} {word}" for number, word in enumerate(MANY))

# Every type in each of its encodings, and the commands that servers rewrite before they log them.
COMMON = f"""
SET text {"abc" * 100} | SET number -70000 EX 1000 | SET s a | SET s b IFEQ a | SET s c IFEQ b GET EX 1000
GETEX text EX 1000 | EXPIRE text 2000 GT | INCRBYFLOAT float 1.5 | MSETEX 2 m1 1 m2 2 NX EX 1000 | SETBIT bits 99 1
RPUSH list a 1 | RPUSH long-list {" ".join(MANY)} {"x" * 20000} | LMPOP 1 long-list LEFT COUNT 2
SADD integers 1 70000 | SADD set a b | SADD large-set {" ".join(MANY)} | SPOP large-set 3
ZADD z1 1 a inf b | ZADD z2 1 a | ZADD large-zset {SCORED} | ZRANGESTORE z3 large-zset 0 5
GEOADD geo 13.3 38.1 here | PFADD visitors a b | PFCOUNT visitors | SORT integers STORE sorted
HSET plain a 1 | HSET h keep 1 | HSETEX h FNX EX 1000 FIELDS 4 a 1 b 2 c 3 d 4 | HSETEX h KEEPTTL FIELDS 1 a 2
HGETEX h EX 500 FIELDS 1 b | HGETEX h PERSIST FIELDS 1 c | HINCRBYFLOAT h a 1.5 | HGETDEL h FIELDS 1 d
HSET large-hash {PAIRS} | HEXPIRE large-hash 1000 NX FIELDS 2 element-5 none | EXPIRE large-hash 5000
HSETEX persisted EX 100 FIELDS 1 a 1 | HPERSIST persisted FIELDS 1 a
XADD x 1-1 a 1 | XADD x 1-2 a 1 | XADD x 1-3 b 1 | XADD x 1-4 a 1 | XADD x MAXLEN ~ 100 1-5 a 1 | XDEL x 1-5
XGROUP CREATE x g 0 | XREADGROUP GROUP g ann COUNT 3 STREAMS x > | XAUTOCLAIM x g bob 0 0 COUNT 1
XGROUP CREATE empty-stream g $ MKSTREAM
"""
OF_REDIS = """
SET s d IFNE a KEEPTTL | SET gone a | DELEX gone IFEQ a | INCREX n BYINT 5 EX 1000 | INCREX n BYINT 5 UBOUND 7 SATURATE
ZUNIONSTORE counted 2 z1 z2 AGGREGATE COUNT | ZINTERSTORE weighed 2 z1 z2 WEIGHTS 2 3 AGGREGATE COUNT
BITOP ONE either bits text | HSETEX h FIELDS 1 z 2 PX 1000000 | PFDEBUG TODENSE visitors
XCFGSET x IDMP-DURATION 1000 IDMP-MAXSIZE 10 | XADD x IDMP p i * a 1 | XADD x IDMPAUTO p MAXLEN ~ 100 * a 2
XADD x KEEPREF IDMP p i * a 1 | XNACK x g FATAL IDS 2 1-2 9-9 | XNACK x g FAIL IDS 1 1-4 RETRYCOUNT 5 FORCE
XNACK x g SILENT IDS 1 1-1 | XREADGROUP GROUP g eve COUNT 1 CLAIM 0 STREAMS x >
XACKDEL x g IDS 1 1-3
"""
OF_VALKEY = """
SET gone a | DELIFEQ gone a | HSETEX h XX EX 100 FIELDS 1 q 2 | HPEXPIREAT h 9000000000000000000 FIELDS 1 c
"""


def run_all(server, text):
    for command in text.replace("\n", "|").split("|"):
        if command.strip():
            server(*command.split())


def field_expiries(server):
    found = {}
    for key in server("KEYS *"):
        if server("TYPE", key) == b"hash":
            fields = sorted(server("HKEYS", key))
            times = server("HPEXPIRETIME", key, "FIELDS", len(fields), *fields)
            found[key] = [min(time, LATEST_FIELD_EXPIRY) for time in times]
    return found


class BothServers:
    """The tests that Redis and Valkey share."""
    variable = own_commands = None

    def program(self, name):
        return os.path.join(os.environ[self.variable], name)

    def source(self, *options):
        return self.start(self.program("redis-server"), "source", "--repl-diskless-sync-delay", 0, *options)

    def fill(self, source):
        run_all(source, COMMON + self.own_commands)
        source("FUNCTION", "LOAD", "REPLACE", FUNCTION)
        return source

    def expect_same(self, source, torc):
        self.assertIsNone(torc.process.poll(), torc.log())
        ours, theirs = torc.content(), source.content()
        self.assertEqual(sorted(ours), sorted(theirs))
        for key, value in theirs.items():
            self.assertEqual(ours[key], value, key)
        self.assertEqual(field_expiries(torc), field_expiries(source))
        self.assertEqual(torc("FUNCTION", "LIST")[0][1], b"greeter")

    def start_on_append_only_files(self, source, name):
        source("WAITAOF 1 0 0")
        shutil.copytree(source.directory / "appendonlydir", self.root / name / "appendonlydir")
        return self.start(TORC_SERVER, name)

    def test_snapshots(self):
        source = self.fill(self.source("--maxmemory-policy", "allkeys-lfu"))
        source("SAVE")
        self.expect_same(source, self.start_on(TORC_SERVER, "saved", (source.directory / "dump.rdb").read_bytes()))
        if isinstance(self, Valkey):  # its own command-line client gets no file with expiring fields
            source("DEL h large-hash persisted")
        for name, saved in self.files_of_cli(self.program("redis-cli"), source):
            with self.subTest(name):
                self.expect_same(source, self.start_on(TORC_SERVER, name, saved))

    def test_the_snapshot_of_a_cluster_node(self):
        source = self.source("--cluster-enabled", "yes", "--cluster-port", free_port())
        source("CLUSTER ADDSLOTSRANGE 0 16383")
        wait_for("the cluster is up", lambda: b"cluster_state:ok" in source("CLUSTER INFO"))
        run_all(source, "SET a 1 EX 1000 | HSETEX h EX 1000 FIELDS 1 a 1")
        source("FUNCTION", "LOAD", FUNCTION)
        source("SAVE")
        self.expect_same(source, self.start_on(TORC_SERVER, "torc", (source.directory / "dump.rdb").read_bytes()))

    def test_a_cluster_node_drops_a_slot(self):
        source = self.source("--cluster-enabled", "yes", "--cluster-port", free_port(), "--appendonly", "yes")
        source("CLUSTER ADDSLOTSRANGE 0 16383")
        wait_for("the cluster is up", lambda: b"cluster_state:ok" in source("CLUSTER INFO"))
        run_all(source, "SET a 1 | SET b 1")
        replicas = (self.start(TORC_SERVER, "server"),
                    self.start(TORC_SERVER, "node", "--cluster-enabled", "yes", "--cluster-port", free_port()))
        for replica in replicas:
            self.link(replica, source)
        run_all(source, "CLUSTER FLUSHSLOT 3300" if isinstance(self, Valkey) else
                "CLUSTER DELSLOTS 3300 | TRIMSLOTS RANGES 1 3300 3300")
        self.assertEqual(self.start_on_append_only_files(source, "logged")("KEYS *"), [b"a"])
        for replica in replicas:
            wait_for("the slot is dropped",
                     lambda: replica.info("master_link_status") == "up" and "keys=1," in str(replica.info("db0")))
            self.assertEqual(replica("KEYS *"), [b"a"])

    def test_append_only_files(self):
        source = self.fill(self.source("--appendonly", "yes", "--aof-timestamp-enabled", "yes"))
        self.expect_same(source, self.start_on_append_only_files(source, "as-logged"))
        for preamble in ("yes", "no"):
            source("CONFIG", "SET", "aof-use-rdb-preamble", preamble)
            source("BGREWRITEAOF")
            wait_for("the rewrite ends",
                     lambda: source.info("aof_rewrite_in_progress") == source.info("aof_rewrite_scheduled") == "0")
            self.assertEqual(source.info("aof_last_bgrewrite_status"), "ok")
            source("INCR later")
            with self.subTest(preamble=preamble):
                self.expect_same(source, self.start_on_append_only_files(source, "preamble-" + preamble))

    def test_dumps(self):
        source, torc = self.fill(self.source()), self.start(TORC_SERVER, "torc")
        for key in source("KEYS *"):
            torc("RESTORE", key, max(source("PEXPIRETIME", key), 0), source("DUMP", key), "ABSTTL")
        torc("FUNCTION", "RESTORE", source("FUNCTION", "DUMP"))
        self.expect_same(source, torc)

    def test_replication(self):
        source, by_stream = self.source(), self.start(TORC_SERVER, "by-stream")
        self.link(by_stream, source)
        self.fill(source)
        by_snapshot = self.start(TORC_SERVER, "by-snapshot")
        self.link(by_snapshot, source)
        source("SET last 1")
        self.assertEqual(source("WAITAOF 0 2 20000"), [0, 2])
        for torc in (by_stream, by_snapshot):
            self.expect_same(source, torc)
            self.assertEqual(torc.info("unexpected_error_replies"), "0", torc.log())
        self.assertEqual(source.info("sync_full"), "2")

    def test_a_cluster_follows(self):
        source = self.fill(self.source())
        node = self.start(TORC_SERVER, "node", "--cluster-enabled", "yes", "--cluster-port", free_port())
        self.link(node, source)
        source("FLUSHALL")
        self.fill(source)
        self.assertEqual(source("WAIT 1 30000"), 1)
        self.expect_same(source, node)

    def test_export_keeps_the_expiry_of_fields(self):
        source = self.fill(self.source())
        subprocess.run([TORC, "export", "out.rdb", "--from", f"127.0.0.1:{source.port}", "--field-expiry", "keep"],
                       cwd=self.root, check=True, capture_output=True)
        self.expect_same(source, self.start_on(TORC_SERVER, "torc", (self.root / "out.rdb").read_bytes()))

    def test_the_manual_has_a_reason_for_each_missing_command(self):
        theirs, ours = ({name.decode().upper().replace("|", " ") for name in server("COMMAND LIST")}
                        for server in (self.source(), self.start(TORC_SERVER, "torc")))
        page = (pathlib.Path(__file__).parents[3] / "docs/reference/commands.md").read_text(encoding="utf-8")
        section = page.split("## Commands that Torc lacks")[1].split("\n## ")[0]
        rows = re.findall(r"(?m)^\| (`.*`) \| \w.* \|$", section)
        patterns = re.findall(r"`(.*?)`", " ".join(rows))
        explained = {name for pattern in patterns for name in fnmatch.filter(theirs | ours, pattern)}
        self.assertEqual(explained, theirs - ours)

    def test_a_failed_synchronization_is_logged(self):
        source, torc = self.source("--rdb-key-save-delay", 1_000_000), self.start(TORC_SERVER, "torc")
        run_all(source, "MSET " + PAIRS)
        torc("REPLICAOF", "127.0.0.1", source.port)
        wait_for("the snapshot begins", lambda: source.info("rdb_bgsave_in_progress") == "1")
        source("CONFIG SET rdb-key-save-delay 0")
        source("FLUSHALL")  # ends the child that writes the snapshot
        wait_for("the log line", lambda: "the full synchronization failed" in torc.log(), 20)

    def test_waitaof_counts_it_as_a_replica(self):
        torc, replica = self.start(TORC_SERVER, "torc"), self.source("--appendonly", "yes")
        torc("SET before 1")
        self.link(replica, torc)
        self.assertEqual(torc("WAITAOF 0 1 20000")[1], 1)
        torc("SET k v")
        self.assertEqual(torc("WAITAOF 1 1 20000"), [1, 1])


class Redis(BothServers, RedisFilesCase):
    variable, own_commands = "TORC_REDIS8_BIN", OF_REDIS

    def test_types_that_torc_lacks_are_left_out_and_named(self):
        source, follower = self.source("--appendonly", "yes"), self.start(TORC_SERVER, "follower")
        self.link(follower, source)
        source("MSET renamed older restored older")
        run_all(source, """MULTI | ARSET array 0 a 1 1.5 a-rather-long-string | SET kept 1 | EXEC | ARINSERT array q
                           VADD vectors VALUES 2 1 2 e | EXPIRE array 1000 | ARSET draft 0 a | RENAME draft renamed""")
        source("RESTORE", "restored", 0, source("DUMP array"), "REPLACE")
        source("WAIT 1 20000")
        source("SAVE")
        of_snapshot = self.start_on(TORC_SERVER, "snapshot", (source.directory / "dump.rdb").read_bytes())
        for torc in (follower, of_snapshot, self.start_on_append_only_files(source, "logged")):
            self.assertIsNone(torc.process.poll(), torc.log())
            self.assertEqual(torc("KEYS *"), [b"kept"])
            for key in ("array", "vectors") if torc is follower else ("array", "vectors", "renamed", "restored"):
                wait_for(f"the log names {key}", lambda: f'The key "{key}" is left out' in torc.log())

    def test_it_loads_what_a_save_of_torc_writes(self):
        source, torc = self.fill(self.source()), self.start(TORC_SERVER, "torc", "--dbfilename", "dump.rdb")
        self.link(torc, source)
        torc("SAVE")
        saved = (torc.directory / "dump.rdb").read_bytes()
        self.expect_same(self.start_on(self.program("redis-server"), "restored", saved), torc)

    def test_retries_of_producers_are_recognized_after_a_move(self):
        source, follower = self.source("--appendonly", "yes"), self.start(TORC_SERVER, "follower")
        self.link(follower, source)
        adds = ["XADD x IDMP p i * a 1", "XADD x IDMPAUTO q * a 1 b 2", "XADD x IDMPAUTO q * a 1 a 1"]
        ids = [source(add) for add in adds]
        run_all(source, "XADD x MAXLEN 9 IDMP p j * a 1 | WAIT 1 20000 | SAVE")
        follower("REPLICAOF NO ONE")
        restored, of_torc = self.start(TORC_SERVER, "restored"), self.start(TORC_SERVER, "of-torc")
        restored("RESTORE", "x", 0, source("DUMP x"))
        of_torc("RESTORE", "x", 0, restored("DUMP x"))
        of_snapshot = self.start_on(TORC_SERVER, "snapshot", (source.directory / "dump.rdb").read_bytes())
        for torc in (restored, of_torc, of_snapshot, follower, self.start_on_append_only_files(source, "logged")):
            self.assertEqual(([torc(add) for add in adds], torc("XLEN x")), (ids, 4), torc.directory.name)
        source("RESTORE", "back", 0, restored("DUMP x"))
        self.assertEqual(source.value("back"), source.value("x"))

    def test_events_of_fields_that_expire_at_once(self):
        def events(server):
            run_all(server, "CONFIG SET notify-keyspace-events Kh | HSET h a 1 b 2 c 3")
            with server.client.pubsub() as listener:
                listener.subscribe("__keyspace@0__:h")
                listener.get_message(timeout=20)
                run_all(server, """HSETEX h PXAT 1 FIELDS 1 d 4 | HGETEX h FIELDS 1 a EX 0 | HGETEX h EX 9 FIELDS 1 b
                                   HSETEX h FIELDS 1 ex 0 EXAT 9999999999 | PUBLISH __keyspace@0__:h end""")
                return list(iter(lambda: listener.get_message(timeout=20)["data"], b"end"))

        self.assertEqual(events(self.start(TORC_SERVER, "torc")), events(self.source()))

    def test_released_entries_are_counted(self):
        servers = self.source(), self.start(TORC_SERVER, "torc")
        for server in servers:
            run_all(server, """XADD x 1 a 1 | XADD x 2 a 1 | XGROUP CREATE x g 0 | XREADGROUP GROUP g c STREAMS x >
                               XNACK x g FAIL IDS 2 1 2 | XCLAIM x g d 0 1""")
            group = server("XINFO STREAM x FULL")[-1][0]
            self.assertEqual(group[8:12], [b"pel-count", 2, b"nacked-count", 1])

    def test_a_groups_lag_after_trimming_and_deleting(self):
        servers = self.source(), self.start(TORC_SERVER, "torc")
        rng = random.Random(1)
        for stream in range(60):
            key, last, history = f"x{stream}", 0, []
            for step in range(30):
                command = f"XGROUP CREATE {key} g 0 MKSTREAM" if step == 0 else rng.choice([
                    *[f"XADD {key} {(last := last + 1)}-0 a 1"] * 4,
                    *[f"XREADGROUP GROUP g c COUNT {rng.randint(1, 2)} STREAMS {key} >"] * 2,
                    f"XTRIM {key} MAXLEN {rng.randrange(5)}", f"XDEL {key} {last - rng.randrange(min(last, 8))}-0"])
                history.append(command)
                self.assertEqual(*[(server(command), server(f"XINFO GROUPS {key}")) for server in servers], history)

    def test_a_killed_client_is_not_listed(self):
        torc = self.start(TORC_SERVER, "torc")
        with torc.client.client() as victim:
            number = victim.execute_command("CLIENT", "ID")
            both = torc.client.pipeline(transaction=False)
            both.execute_command("CLIENT", "KILL", "ID", number).execute_command("CLIENT", "LIST", "ID", number)
            self.assertEqual(both.execute(), [1, b""])


class Valkey(BothServers, RedisFilesCase):
    variable, own_commands = "TORC_VALKEY9_BIN", OF_VALKEY


if __name__ == "__main__":
    TORC_SERVER, TORC = os.path.abspath(sys.argv.pop(1)), os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
