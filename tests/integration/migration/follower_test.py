#!/usr/bin/python3
"""Out of Torc: a real redis-server follows it under load, and loads the files that it gives.

usage: follower_test.py TORC_SERVER TORC [TEST ...]
"""
import itertools
import os
import random
import shutil
import subprocess
import sys
import threading
import time
import unittest

import redis

from harness.redis_py import RedisPyCase
from harness.wait import wait_for
from proxies import CuttingProxy
from sample_data import FUNCTION, content, fill

TORC_SERVER = TORC = None
SEED = int(os.environ.get("SEED", random.SystemRandom().randrange(10**9)))


class Load(threading.Thread):
    """One client that changes keys of all types in every way there is."""

    def __init__(self, port, seed):
        super().__init__(daemon=True)
        self.client = redis.Redis(port=port)
        self.random = random.Random(seed)
        self.stopping = False
        self.counter = redis.Redis(port=port, db=3)  # which is never emptied
        self.commands = self.increments = 0
        self.empties = True  # whole databases, too
        self.trouble = None

    def key(self, kind):
        return f"{kind}:{self.random.randrange(40)}"

    def word(self):
        return "".join(self.random.choices("abcdefg \r\n\xff", k=self.random.randrange(1, 30)))

    def words(self):
        return [self.word() for _ in range(self.random.choice((1, 2, 3, 60)))]

    def command(self):
        pick, key, word = self.random.choice, self.key, self.word
        number = self.random.randrange(-50, 50)
        soon = self.random.randrange(1, 3000)
        group, consumer = "group", f"consumer{self.random.randrange(3)}"
        return pick([
            lambda: ("SET", key("s"), word()),
            lambda: ("SET", key("s"), word(), "PX", soon),
            lambda: ("SET", key("s"), number, "KEEPTTL"),
            lambda: ("SETEX", key("s"), 100, word()),
            lambda: ("APPEND", key("s"), word() * 30),
            lambda: ("SETRANGE", key("s"), self.random.randrange(20000), word()),
            lambda: ("SETBIT", key("s"), self.random.randrange(90000), 1),
            lambda: ("INCRBY", key("n"), number),
            lambda: ("INCRBYFLOAT", key("n"), number / 7),
            lambda: ("GETEX", key("s"), "PX", soon),
            lambda: ("GETDEL", key("s")),
            lambda: ("MSET", key("s"), word(), key("s"), word()),
            lambda: ("BITOP", "XOR", key("s"), key("s"), key("s")),
            lambda: ("PFADD", key("p"), *self.words()),
            lambda: ("PFADD", key("p"), *range(number, number + 2000)),
            lambda: ("PFMERGE", key("p"), key("p")),
            lambda: ("RPUSH", key("l"), *self.words()),
            lambda: ("LPUSH", key("l"), *self.words()),
            lambda: ("LPOP", key("l"), 3),
            lambda: ("BRPOP", key("l"), key("l"), "0.01"),
            lambda: ("LSET", key("l"), 0, word()),
            lambda: ("LMOVE", key("l"), key("l"), "LEFT", "RIGHT"),
            lambda: ("BLMOVE", key("l"), key("l"), "RIGHT", "LEFT", "0.01"),
            lambda: ("LMPOP", 2, key("l"), key("l"), "LEFT", "COUNT", 2),
            lambda: ("LTRIM", key("l"), 0, 400),
            lambda: ("SORT", key("l"), "ALPHA", "STORE", key("l")),
            lambda: ("SADD", key("e"), *self.words()),
            lambda: ("SADD", key("e"), *range(self.random.randrange(1, 900))),
            lambda: ("SPOP", key("e")),
            lambda: ("SPOP", key("e"), 5),
            lambda: ("SMOVE", key("e"), key("e"), number),
            lambda: ("SUNIONSTORE", key("e"), key("e"), key("e")),
            lambda: ("HSET", key("h"), *(self.words() * 2)),
            lambda: ("HINCRBY", key("h"), "count", number),
            lambda: ("HINCRBYFLOAT", key("h"), "share", number / 3),
            lambda: ("HDEL", key("h"), *self.words()),
            lambda: ("ZADD", key("z"), number / 3, word(), number, "number"),
            lambda: ("ZINCRBY", key("z"), number / 9, word()),
            lambda: ("ZPOPMIN", key("z"), 2),
            lambda: ("BZPOPMAX", key("z"), "0.01"),
            lambda: ("ZREMRANGEBYRANK", key("z"), 0, 3),
            lambda: ("ZUNIONSTORE", key("z"), 2, key("z"), key("e")),
            lambda: ("GEOADD", key("g"), number, number / 2, word()),
            lambda: ("GEOSEARCHSTORE", key("g"), key("g"), "FROMLONLAT", 0, 0, "BYRADIUS", 5000, "km"),
            lambda: ("XADD", key("x"), "*", "field", word()),
            lambda: ("XADD", key("x"), "MAXLEN", "~", 200, "*", *(self.words() * 2)),
            lambda: ("XTRIM", key("x"), "MAXLEN", "~", 100),
            lambda: ("XGROUP", "CREATE", key("x"), group, "$", "MKSTREAM"),
            lambda: ("XREADGROUP", "GROUP", group, consumer, "COUNT", 3, "STREAMS", key("x"), ">"),
            lambda: ("XAUTOCLAIM", key("x"), group, consumer, 0, "0", "COUNT", 2),
            lambda: ("XDEL", key("x"), f"{int(time.time() * 1000) - 5}-0"),
            lambda: ("PEXPIRE", key(pick("sleh")), soon),
            lambda: ("EXPIRE", key(pick("lehzx")), 1000),
            lambda: ("PERSIST", key(pick("slehzx"))),
            lambda: ("RENAME", key("l"), key("l")),
            lambda: ("COPY", key("h"), key("h"), "REPLACE"),
            lambda: ("COPY", key("z"), key("z"), "DB", 1, "REPLACE"),
            lambda: ("MOVE", key("e"), 1),
            lambda: ("DEL", key(pick("slehzxgpn")), key("s")),
            lambda: ("EVAL", "local m = redis.call('SPOP', KEYS[1]) or math.random() "
                             "redis.call('LPUSH', KEYS[2], m) redis.call('SET', KEYS[3], redis.call('TIME')[2])",
                     3, key("e"), key("l"), key("s")),
            lambda: ("FCALL", "greet", 0, "you"),
        ])()

    def run(self):
        try:
            while not self.stopping:
                together = self.random.random() < 0.2
                pipe = self.client.pipeline(transaction=together)
                for _ in range(self.random.randrange(1, 30)):
                    pipe.execute_command(*self.command())
                    self.commands += 1
                if self.empties and self.random.random() < 0.005:
                    pipe.execute_command(*self.random.choice((("SWAPDB", 0, 1), ("FLUSHDB",), ("SELECT", 1))))
                pipe.execute(raise_on_error=False)
                self.counter.incr("increments")
                self.increments += 1
        except redis.RedisError as trouble:
            self.trouble = trouble


class Followers(RedisPyCase):
    numbers = itertools.count()

    def torc(self, *options):
        return self.serve(TORC_SERVER, f"torc{next(self.numbers)}", *options)

    def redis(self, *options, snapshot=None):
        name = f"redis{next(self.numbers)}"
        if snapshot is not None:
            (self.root / name).mkdir()
            shutil.copy(snapshot, self.root / name / "dump.rdb")
        return self.serve("redis-server", name, "--save", "", *options)

    def assert_same(self, torc, other):
        """Every key by type, content and expiry. What expires meanwhile doesn't count."""
        seen = 0
        for db in (0, 1, 3):
            ours, theirs = redis.Redis(port=torc.port, db=db), redis.Redis(port=other.port, db=db)
            for key in set(ours.keys()) | set(theirs.keys()):
                try:
                    here, there = content(ours, key), content(theirs, key)
                except KeyError:
                    here, there = ours.type(key), theirs.type(key)
                if here != there:
                    until = max(client.execute_command("PEXPIRETIME", key) for client in (ours, theirs))
                    if until == -2 or 0 < until < time.time() * 1000 + 50:
                        continue
                self.assertEqual(here, there, f"{key} in {db}; seed {SEED}")
                seen += 1
        self.assertEqual(torc.execute_command("FUNCTION", "LIST"), other.execute_command("FUNCTION", "LIST"))
        return seen

    def test_follows_under_load(self):
        torc = self.torc("--repl-backlog-size", "8mb", "--io-threads", "2")
        fill(torc, random.Random(SEED))
        follower = self.redis("--repl-backlog-size", "8mb")
        proxy = CuttingProxy(torc.port)
        self.addCleanup(proxy.close)
        loads = [Load(torc.port, SEED + number) for number in range(3)]
        for load in loads:
            load.start()
        follower.execute_command("REPLICAOF", "127.0.0.1", proxy.port)
        generator = random.Random(SEED)
        for _ in range(4):
            wait_for("link", lambda: follower.info("replication")["master_link_status"] == "up")
            time.sleep(generator.uniform(0.1, 1.0))
            proxy.cut()
        for load in loads:  # a late FLUSHDB would leave few keys to compare
            load.empties = False
        for load in loads:
            goal = load.increments + 30
            wait_for("more writes", lambda: load.trouble or load.increments >= goal, pause=0.01)
            load.stopping = True
            load.join()
            self.assertIsNone(load.trouble)
        wait_for("link", lambda: follower.info("replication")["master_link_status"] == "up")
        # Whatever came before this write has arrived with it.
        torc.set("last", 1)
        self.assertEqual(torc.wait(1, 20000), 1)
        shown = torc.info("replication")
        self.assertEqual((shown["connected_slaves"], shown["slave0"]["state"]), (1, "online"))
        self.assertGreater(torc.info("stats")["sync_partial_ok"], 0)
        compared = self.assert_same(torc, follower)
        counted = sum(load.increments for load in loads)
        lost = counted - int(redis.Redis(port=follower.port, db=3).get("increments"))
        print(f"\n{counted + sum(load.commands for load in loads)} commands sent, "
              f"{follower.info('stats')['unexpected_error_replies']} failed on the follower, "
              f"{lost} of {counted} counted ones lost; {compared} keys equal", flush=True)
        self.assertEqual(lost, 0)
        self.assertGreater(compared, 100)
        self.assertEqual(follower.info("errorstats"), {})
        # It can go on alone.
        follower.execute_command("REPLICAOF", "NO", "ONE")
        self.assertTrue(follower.set("own", 1))

    def test_fields_keep_their_expiry_when_followers_are_said_to_know_it(self):
        def write(key):
            torc.hset(key, mapping={"goes": 1, "stays": 2})
            torc.execute_command("HPEXPIREAT", key, at_ms, "FIELDS", 1, "goes")

        def expiry(key):
            try:
                return follower.execute_command("HPEXPIRETIME", key, "FIELDS", 2, "goes", "stays")
            except redis.BusyLoadingError:
                return None
        at_ms = 4102444800000
        torc = self.torc()
        write("early")
        follower = self.torc("--replicaof", "127.0.0.1", str(torc.port))  # Debian's redis-server is too old
        wait_for("the first snapshot", lambda: expiry("early") == [at_ms, -1])
        torc.config_set("repl-field-expiry", "yes")
        write("between")
        wait_for("expiry by a new snapshot", lambda: expiry("between") == [at_ms, -1])
        write("late")
        wait_for("expiry by the stream", lambda: expiry("late") == [at_ms, -1])

    def test_expired_fields_leave_a_replica_that_knows_no_field_expiry(self):
        torc = self.torc()
        follower = self.redis("--replicaof", "127.0.0.1", str(torc.port))
        torc.hset("h", mapping={f"f{n}": "v" * 20 for n in range(1000)})
        wait_for("first copy", lambda: follower.hlen("h") == 1000, ignoring=redis.BusyLoadingError)
        torc.execute_command("HPEXPIRE", "h", 100, "FIELDS", 999, *(f"f{n}" for n in range(1, 1000)))
        wait_for("removal", lambda: follower.hlen("h") == 1)
        self.assertTrue(follower.hexists("h", "f0"))

    def test_a_file_of_functions(self):
        torc, path = self.torc(), f"{self.root}/functions.rdb"
        torc.execute_command("FUNCTION", "LOAD", FUNCTION)
        torc.set("left", "out")
        subprocess.run(["redis-cli", "-p", str(torc.port), "--functions-rdb", path], check=True, capture_output=True)
        loaded = self.redis(snapshot=path)
        self.assertEqual((loaded.dbsize(), loaded.execute_command("FCALL", "greet", 0, "Ann")), (0, b"hello Ann"))

    def test_files(self):
        torc = self.torc()
        fill(torc, random.Random(SEED))
        load = Load(torc.port, SEED)
        load.empties = False  # which would end the file
        load.start()
        by_client, by_tool = f"{self.root}/client.rdb", f"{self.root}/tool.rdb"
        subprocess.run(["redis-cli", "-p", str(torc.port), "--rdb", by_client], check=True, capture_output=True)
        load.stopping = True
        load.join()
        subprocess.run([TORC, "export", by_tool, "--from", f"127.0.0.1:{torc.port}"], check=True, capture_output=True)
        for path, is_exact in ((by_client, False), (by_tool, True)):
            subprocess.run(["redis-check-rdb", path], check=True, capture_output=True)
            loaded = self.redis(snapshot=path)
            self.assertGreater(loaded.dbsize(), 1000)
            if is_exact:
                self.assert_same(torc, loaded)
            loaded.shutdown(nosave=True)
        torc.node.terminate()
        at_rest = f"{self.root}/rest.rdb"
        subprocess.run([TORC, "export", at_rest, "--from", torc.node.directory], check=True, capture_output=True)
        subprocess.run(["redis-check-rdb", at_rest], check=True, capture_output=True)


if __name__ == "__main__":
    TORC_SERVER, TORC = sys.argv[1:3]
    print(f"SEED={SEED}", flush=True)
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
