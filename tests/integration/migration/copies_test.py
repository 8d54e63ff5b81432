#!/usr/bin/python3
"""Everything that a key can hold survives every way of copying it.

usage: copies_test.py TORC_SERVER TORC [TEST ...]
"""
import os
import random
import subprocess
import sys
import unittest

from harness.client import encode
from harness.cluster import Cluster
from harness.ports import free_port
from harness.redis_py import RedisFilesCase
from harness.wait import wait_for

TORC_SERVER = TORC = None
DATABASES = 3, 0
LATER = 4_000_000_000_000


def commands_in(text):
    return [command.split() for command in text.replace("\n", "|").split("|") if command.strip()]


def creation(size, count, width):
    """Makes a key of each type. All keys of one size are in one slot."""
    words = [random.Random(number).randbytes(width // 2).hex() for number in range(count)]
    pairs = " ".join(f"{number / 7} {word}" for number, word in enumerate(words))
    entries = "|".join(f"XADD @stream {number}-1 f {word}" for number, word in enumerate(words, 1))
    return f"""
        SET @string {"".join(words)} PXAT {LATER} | INCRBY @counter -7 | PFADD @visitors a b
        RPUSH @list {" ".join(words)} | SADD @set {" ".join(words)} | SADD @integers 1 70000 | ZADD @zset inf a {pairs}
        HSET @hash {pairs} | HSETEX @hash PXAT {LATER} FIELDS 5 a 1 b 2 c 3 d 4 e 5 | PEXPIREAT @hash {LATER + 9}
        HSETEX @all-fields-expire PXAT {LATER} FIELDS 1 a 1 | XGROUP CREATE @empty g $ MKSTREAM
        {entries} | XDEL @stream 9-1 | XGROUP CREATE @stream g 0 | XGROUP CREATECONSUMER @stream g never-active
        XREADGROUP GROUP g ann COUNT 6 STREAMS @stream > | XCFGSET @stream IDMP-DURATION 9000 IDMP-MAXSIZE 2
        XADD @stream IDMP p forgotten * f 1
    """.replace("@", f"{{{size}}}")


# Replicas catch up after each line, so that a cluster sends it as a change and not as a part of the whole value.
CHANGES = f"""
    XACK @stream g 2-1 | XTRIM @stream MINID 3 ACKED | XTRIM @stream MINID 2 | SETRANGE @string 2 x | LPOP @list
    HPEXPIREAT @hash {LATER + 1} FIELDS 1 a | HPERSIST @hash FIELDS 1 b | HINCRBY @hash c 1 | HSET @hash d 1
    XADD @stream IDMP p one * f 1 | XADD @stream IDMP p two * f 1 | XADD @stream IDMPAUTO q * f 2
    XADD @stream IDMP p two * f 1 | XNACK @stream g FATAL IDS 2 1-1 4-1 | XCLAIM @stream g bob 0 5-1 RETRYCOUNT 7
    XREADGROUP GROUP g ann STREAMS @stream 0 | XGROUP CREATECONSUMER @stream g late | XCFGSET @empty IDMP-MAXSIZE 7
"""
RETRIES = "XADD @stream IDMP p one * f 1 | XADD @stream IDMP p two * f 1 | XADD @stream IDMPAUTO q * f 2"
MODULES = f"""JSON.SET {{m}}json $ {{"a":[1,2.5,null,"b"]}} | JSON.ARRAPPEND {{m}}json $.a true
              PEXPIREAT {{m}}json {LATER} | BF.RESERVE {{m}}bloom 0.01 2 EXPANSION 3 | BF.MADD {{m}}bloom a b c d
              BF.RESERVE {{m}}paged-bloom 0.01 100000 | JSON.SET {{m}}paged-json $ [{"123456," * 20000}0]"""


def run_all(server, text):
    pipeline = server.client.pipeline(transaction=False)
    for words in commands_in(text):
        pipeline.execute_command(*words)
    return pipeline.execute()


def state_of(server, key):
    kind = server("TYPE", key)
    if kind == b"hash":
        fields = sorted(server("HKEYS", key))
        value = fields, server("HMGET", key, *fields), server("HPEXPIRETIME", key, "FIELDS", len(fields), *fields)
    elif kind == b"stream":
        value = server("XINFO", "STREAM", key, "FULL", "COUNT", 0)
    elif kind == b"ReJSON-RL":
        value = server("JSON.GET", key)
    elif kind == b"MBbloom--":
        value = server("BF.INFO", key), server("BF.MEXISTS", key, *"abcdefgh")
    else:
        value = server.value(key)
    return kind, server("PEXPIRETIME", key), value


def keys_of(*servers):
    """Yields each key of the first server, while all of them have selected its database."""
    for db in DATABASES:
        for server in servers:
            server("SELECT", db)
        for key in servers[0]("KEYS *"):
            yield db, key


def everything(server):
    return {(db, key): state_of(server, key) for db, key in keys_of(server)}


def address(server):
    return f"127.0.0.1:{server.port}"


class CopiesCase(RedisFilesCase):
    def tool(self, *arguments):
        done = subprocess.run([TORC, *map(str, arguments)], cwd=self.root, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def torc(self, name, *options):
        return self.start(TORC_SERVER, name, "--io-threads", 1, *options)

    def cluster_node(self, name, *options):
        return self.torc(name, "--cluster-enabled", "yes", "--cluster-port", free_port(),
                         "--cluster-request-timeout", 30000, *options)

    def catch_up(self, source, *replicas):
        mark = b"%d" % source("INCR {m}mark")
        wait_for("the replicas catch up", lambda: all(replica("GET {m}mark") == mark for replica in replicas))


class OneServer(CopiesCase):
    sizes = {"small": (10, 4), "paged": (200, 100)}

    def start_source(self):
        return self.torc("source", "--dbfilename", "dump.rdb")

    def start_target(self):
        return self.torc("target")

    def for_all_sizes(self, text):
        return "|".join(text.replace("@", f"{{{size}}}") for size in self.sizes)

    def fill(self, source, *replicas):
        run_all(source, f"SELECT 3 | HSETEX {{m}}elsewhere PXAT {LATER} FIELDS 1 a 1 | SELECT 0")
        for size, shape in self.sizes.items():
            run_all(source, creation(size, *shape))
        for line in CHANGES.splitlines():
            run_all(source, self.for_all_sizes(line))
            self.catch_up(source, *replicas)
        for key in ("{small}hash", "{small}stream"):
            source("RESTORE", key + "-restored", 0, source("DUMP", key))
        self.catch_up(source, *replicas)

    def expect_copy(self, way, copy):
        with self.subTest(way):
            found = everything(copy)
            self.assertEqual([key for key in found | self.state if found.get(key) != self.state.get(key)], [])
            self.assertEqual(run_all(copy, self.for_all_sizes(RETRIES)), self.first_ids)
        copy("FLUSHALL")

    def files_of(self, source):
        self.tool("export", "export.rdb", "--from", address(source), "--field-expiry", "keep")
        self.tool("backup", "backup", "--from", address(source))
        self.tool("restore", "backup", "--to", self.root / "restored.rdb", "--field-expiry", "keep")
        if source.info("cluster_enabled") == "1":
            return ["export.rdb", "restored.rdb"]
        source("SAVE")
        return ["export.rdb", "restored.rdb", "source/dump.rdb"]

    def check_redis_7(self, source, replica):
        self.tool("export", "old.rdb", "--from", address(source), "--field-expiry", "drop")
        loaded = self.start_on("redis-server", "loaded", (self.root / "old.rdb").read_bytes())
        loaded("RESTORE", "{small}stream", 0, source("DUMP {small}stream"), "REPLACE")
        with self.subTest("Redis 7.0"):
            self.assertEqual(loaded.content(), source.content())
            # Redis 7.0 has no command that releases a deleted entry, as XNACK has done with this one.
            for server in (replica, loaded):
                run_all(server, "REPLICAOF NO ONE |" + self.for_all_sizes("XACK @stream g 1-1"))
            self.assertEqual(replica.content(), loaded.content())
            self.assertEqual(replica.info("unexpected_error_replies"), "0", replica.log())

    def test_all_ways(self):
        source, target, old = self.start_source(), self.start_target(), self.start("redis-server", "old")
        by_stream, chained, by_snapshot = map(self.torc, ("by-stream", "chained", "by-snapshot"))
        for replica, primary in ((old, source), (by_stream, source), (chained, by_stream), (target, source)):
            self.link(replica, primary)
        self.fill(source, old, chained, target)
        self.check_redis_7(source, old)
        run_all(source, MODULES)
        self.catch_up(source, chained, target)
        run_all(source, "BF.ADD {m}paged-bloom a | JSON.NUMINCRBY {m}paged-json $[7] 1")
        self.first_ids = run_all(source, self.for_all_sizes(RETRIES))
        self.link(by_snapshot, source)
        self.catch_up(source, chained, by_snapshot, target)
        self.state = everything(source)
        for replica in (chained, by_stream, by_snapshot, target):
            replica("REPLICAOF NO ONE")
            self.expect_copy("replica " + replica.directory.name, replica)

        for file in self.files_of(source):
            self.tool("import", file, "--to", address(target))
            self.expect_copy("import of " + file, target)
        self.tool("restore", "backup", "--to", address(target))
        self.expect_copy("backup and restore", target)
        exported = (self.root / "export.rdb").read_bytes()
        self.expect_copy("first start", self.start_on(TORC_SERVER, "started", exported))
        (self.root / "with-preamble.aof").write_bytes(exported + as_logged("DEL none"))
        self.tool("import", "with-preamble.aof", "--to", address(target))
        self.expect_copy("append-only file", target)

        for _, key in keys_of(source, target):
            target("RESTORE", key, max(source("PEXPIRETIME", key), 0), source("DUMP", key), "ABSTTL")
        self.expect_copy("DUMP and RESTORE", target)
        for db, key in keys_of(source, target):
            source("MIGRATE", "127.0.0.1", target.port, key, db, 30000, "COPY")
            if (at_ms := source("PEXPIRETIME", key)) > 0:  # MIGRATE sends the time that is left
                self.assertAlmostEqual(target("PEXPIRETIME", key), at_ms, delta=30000)
                target("PEXPIREAT", key, at_ms)
        self.expect_copy("MIGRATE", target)
        for db, key in keys_of(source):
            run_all(source, f"""COPY @ @2 DB 5 | DEL @ | SELECT 5 | RENAME @2 @ | MOVE @ {db}
                                SELECT {db}""".replace("@", key.decode()))
        self.expect_copy("COPY, RENAME and MOVE", source)


class Clusters(OneServer):
    """Tools send a cluster each collection of over a megabyte in pieces."""
    sizes = OneServer.sizes | {"huge": (12, 130_000)}

    def start_source(self):
        others = Cluster(TORC_SERVER, str(self.root), ["--io-threads", "1", "--cluster-request-timeout", "30000",
                                                       "--cluster-coordinators", "one"])
        self.addCleanup(lambda: [node.kill() for node in others.nodes])
        others.form(2)
        node = self.cluster_node("source", "--cluster-seeds", others.nodes[0].bus)
        wait_for("the node has joined",
                 lambda: len((ring := others.nodes[0].ring())["members"]) == 3 and ring["move"] is None, 120)
        return node

    def start_target(self):
        return self.cluster_node("target")


def as_logged(text, payload=b""):
    """Returns the commands in RESP. The word PAYLOAD stands for `payload`."""
    return encode([payload if word == "PAYLOAD" else word for word in words] for words in commands_in(text))


class AppendOnlyFiles(CopiesCase):
    def loaded(self, log):
        """Yields a server that has loaded the file at its first start, and one that has imported it."""
        (self.root / "started").mkdir()
        (self.root / "started/appendonly.aof").write_bytes(log)
        started, running = self.torc("started"), self.torc("running")
        self.assertIsNone(started.process.poll(), started.log())
        yield started
        self.tool("import", "started/appendonly.aof", "--to", address(running))
        yield running

    def test_fields_whose_expiry_was_extended(self):
        source = self.torc("source", "--dbfilename", "dump.rdb")
        while True:  # until the files are written before the fields expire
            payload = run_all(source, "HSETEX saved PX 1000 FIELDS 3 a 1 b 2 c 3 | DUMP saved | SAVE")[1]
            if source("EXISTS saved"):
                break
        preamble = (source.directory / "dump.rdb").read_bytes()
        wait_for("the key expires", lambda: not source("EXISTS saved"))
        keys = "saved", "restored", "set", "renamed"
        log = """RESTORE restored 0 PAYLOAD | HSETEX set PXAT 1000 FIELDS 3 a 1 b 2 c 3
                 HSET old a 1 b 2 c 3 | HPEXPIREAT old 1000 FIELDS 3 a b c | RENAME old renamed"""
        log += "".join(f"| HPEXPIREAT {key} {LATER} GT FIELDS 1 a | HPERSIST {key} FIELDS 1 b" for key in keys)
        for server in self.loaded(preamble + as_logged(log, payload)):
            for key in keys:
                self.assertEqual(server(f"HPEXPIRETIME {key} FIELDS 3 a b c"), [LATER, -1, -2], key)

    def test_a_hash_that_is_too_large_for_dump(self):
        server = self.torc("running", "--maxmemory", "8mb")
        log = "|".join(f"HSET h f{number} {os.urandom(10_000).hex()}" for number in range(800))
        log += f"| HPEXPIREAT h {LATER} FIELDS 2 f1 f799 | PEXPIREAT h {LATER + 1} | SET z 1 PXAT {LATER}"
        (self.root / "large.aof").write_bytes(as_logged(log))
        self.tool("import", "large.aof", "--to", address(server))
        self.assertEqual(run_all(server, "HPEXPIRETIME h FIELDS 3 f1 f2 f799 | PEXPIRETIME h | PEXPIRETIME z"),
                         [[LATER, -1, LATER], LATER + 1, LATER])

    def test_dropped_slots_spare_the_targets_own_keys(self):
        server = self.torc("running", "--dbfilename", "dump.rdb")
        run_all(server, "SET {b}saved old | SAVE")
        preamble = (server.directory / "dump.rdb").read_bytes()
        run_all(server, "FLUSHALL | SELECT 3 | SET {b}own 1 | SELECT 0 | SET b new")
        log = as_logged("SET a 1 | SET b old | XGROUP CREATE {b}s g $ MKSTREAM | TRIMSLOTS RANGES 1 3300 3300")
        (self.root / "trimmed.aof").write_bytes(preamble + log)
        self.tool("import", "trimmed.aof", "--to", address(server))
        self.assertCountEqual(keys_of(server), [(3, b"{b}own"), (0, b"a"), (0, b"b")])
        self.assertEqual(server("GET b"), b"new")

    def test_dropped_slots_spare_a_key_that_is_written_during_the_import(self):
        server = self.torc("running")
        # BLPOP holds the import until the test has written its key.
        (self.root / "trimmed.aof").write_bytes(as_logged("SET b old | BLPOP a 60 | TRIMSLOTS RANGES 1 3300 3300"))
        with subprocess.Popen([TORC, "import", "trimmed.aof", "--to", address(server)], cwd=self.root) as tool:
            wait_for("the import blocks", lambda: server.info("blocked_clients") == "1")
            run_all(server, "SET b new | RPUSH a 1")
        self.assertEqual((tool.returncode, server("GET b")), (0, b"new"))

    def test_commands_that_link_dropped_and_kept_slots(self):
        source = self.torc("source", "--dbfilename", "dump.rdb")
        run_all(source, f"SET {{b}}saved old PXAT {LATER} | SET {{b}}unused 1 | SAVE")
        # The slot of the key 2 is 5649.
        log = """RENAME {b}saved b | APPEND b b | RENAME b a | SET d 1 | RENAME d b | MOVE b 3
                 ZADD 2 1 m | SFLUSH 5649 5649 | ZINCRBY 2 3 m | ZUNIONSTORE c 2 2 d WEIGHTS 2 1
                 SET b late | TRIMSLOTS RANGES 1 3300 5649 | SET {b}new 1"""
        for server in self.loaded((source.directory / "dump.rdb").read_bytes() + as_logged(log)):
            self.assertCountEqual(keys_of(server), [(0, b"a"), (0, b"c"), (0, b"{b}new")])
            self.assertEqual(run_all(server, "GET a | PEXPIRETIME a | ZCOUNT c 6 6"), [b"oldb", LATER, 1])
        run_all(source, "FLUSHALL | MSET b own {b}unused own")
        self.tool("import", "started/appendonly.aof", "--to", address(source))
        self.assertEqual(run_all(source, "MGET a b {b}unused | DBSIZE"), [[b"oldb", b"own", b"own"], 5])

    def test_a_pattern_that_reads_a_dropped_slot(self):
        servers = self.loaded(as_logged("SET b 7 | RPUSH a b | SORT a BY nosort GET * STORE c | SFLUSH 3300 3300"))
        self.assertEqual(next(servers)("LPOP c"), b"7")
        with self.assertRaisesRegex(AssertionError, "SORT.*BGREWRITEAOF"):
            next(servers)

    def test_a_script_that_writes_a_dropped_slot(self):
        script, drop = as_logged("EVAL redis.call(ARGV[1],ARGV[2],7) 0 SET b"), as_logged("SFLUSH 3300 3300")
        server = next(self.loaded(as_logged("SET a 1") + script + drop))
        self.assertEqual(list(keys_of(server)), [(0, b"a")])
        run_all(server, "MSET a own b own")
        with self.assertRaisesRegex(AssertionError, "EVAL.*BGREWRITEAOF"):
            self.tool("import", "started/appendonly.aof", "--to", address(server))
        self.assertEqual(server("MGET a b"), [b"own", b"own"])
        (self.root / "later.aof").write_bytes(drop + script)
        self.tool("import", "later.aof", "--to", address(server))
        self.assertEqual(server("GET b"), b"7")

    def test_dropped_slots(self):
        # The slots of a, b, c and d are 15495, 3300, 7365 and 11298.
        log = """MSET a 1 b 1 c 1 d 1 | SELECT 3 | SET a 1 | CLUSTER SYNCSLOTS FINISH | CLUSTER FLUSHSLOT 15495 ASYNC
                 TRIMSLOTS RANGES 2 0 5 3300 7364 | SET {a}later 1 | SFLUSH 11000 11298"""
        for server in self.loaded(as_logged(log)):
            self.assertEqual(list(keys_of(server)), [(3, b"{a}later"), (0, b"c")])


if __name__ == "__main__":
    TORC_SERVER, TORC = os.path.abspath(sys.argv.pop(1)), os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
