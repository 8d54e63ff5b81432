#!/usr/bin/python3
"""Values at each size where an encoding of Redis changes move unchanged to Torc and back, by every way.

usage: size_boundaries_test.py TORC_SERVER [Redis7 | Redis8 | Valkey]
TORC_REDIS8_BIN and TORC_VALKEY9_BIN name the directories with the programs of the last two.
"""
import os
import random
import sys
import unittest

from harness.ports import free_port
from harness.redis_py import RedisFilesCase
from harness.wait import wait_for

TORC_SERVER = None
TWO_BACK_LENGTHS = 16378, 2097146
# Of a string's head, its back length, a list's node, RDB lengths and LZF.
SIZES = sorted({size + step for size in (1, 20, 63, 125, 253, 4095, 8192, 16378, 16383, 65535) for step in (-1, 0, 1)})
NUMBERS = [sign * 2**bits + step for bits in (7, 12, 15, 23, 31, 63) for sign in (1, -1) for step in (-1, 0, 1)]
# These keep every value in a listpack.
LIMITS = [word for kind in ("hash", "zset") for word in (f"--{kind}-max-listpack-value", "3mb")]
LIMITS += ["--list-max-listpack-size", "100"]


def commands_for(name, element):
    """An element that follows shows whether the reader has found the end of this one."""
    yield "SET", f"string:{name}", element
    yield "RPUSH", f"list:{name}", element, 300, element
    yield "SADD", f"set:{name}", element, 300
    yield "HSET", f"hash:{name}", element, 300, "field", element
    yield "ZADD", f"zset:{name}", 300, element, 301, "member"
    yield "XADD", f"stream:{name}", "1-1", "body", element, "n", 300
    yield "XADD", f"stream:{name}", "1-2", element, 300
    yield "XGROUP", "CREATE", f"stream:{name}", "group", 0
    yield "XREADGROUP", "GROUP", "group", "ann", "COUNT", 1, "STREAMS", f"stream:{name}", ">"
    yield "PEXPIREAT", f"stream:{name}", 4 * 10**12
    yield "XADD", f"stream-of-one:{name}", "1-1", "body", element


def content(server):
    """Also reads backwards, which uses the back lengths."""
    backwards = {b"list": "LINDEX {} -2", b"zset": "ZREVRANGE {} 0 -1", b"stream": "XREVRANGE {} + -"}
    return {key: (*value, server(backwards.get(value[0], "TYPE {}").format(key.decode())))
            for key, value in server.content().items()}


class EveryPeer:
    program, options, sizes = "redis-server", LIMITS, SIZES
    reads_usual_back_lengths = True

    def peer(self, name):
        return self.start(self.program, name, *self.options, "--repl-diskless-sync-delay", 0,
                          "--sanitize-dump-payload", "yes")

    def torc(self, name):
        return self.start(TORC_SERVER, name, *LIMITS, "--dbfilename", "dump.rdb", "--rdb-on-save", "yes")

    def fill(self, server):
        elements = {f"number{number}": number for number in NUMBERS}
        elements |= {f"noise{size}": random.Random(size).randbytes(size) for size in self.sizes}
        elements |= {f"same{size}": b"\xff" * size for size in self.sizes if size in TWO_BACK_LENGTHS}
        for name, element in elements.items():
            for command in commands_for(name, element):
                server(*command)
        return content(server)

    def expect(self, server, expected):
        self.assertIsNone(server.process.poll(), server.log())
        found = content(server)
        self.assertEqual([key for key in expected | found if found.get(key) != expected.get(key)], [],
                         server.directory.name)

    def saved(self, server):
        server("SAVE")
        return (server.directory / "dump.rdb").read_bytes()

    def test_into_torc(self):
        source, restored, replica = self.peer("source"), self.torc("restored"), self.torc("replica")
        expected = self.fill(source)
        for key, (_, _, expiry, _) in expected.items():
            restored("RESTORE", key, max(expiry, 0), source("DUMP", key), "ABSTTL")
        self.link(replica, source)
        for torc in restored, replica, self.start_on(TORC_SERVER, "loaded", self.saved(source)):
            self.expect(torc, expected)

    def test_out_of_torc(self):
        torc, target, replica = self.torc("torc"), self.peer("target"), self.peer("replica")
        self.link(replica, torc)
        expected = self.fill(torc)
        dumps = {key: (max(expiry, 0), torc("DUMP", key)) for key, (_, _, expiry, _) in expected.items()}
        for key, dump in dumps.items():  # the replica gets these as whole values
            torc("RESTORE", key, *dump, "ABSTTL", "REPLACE")
        self.assertEqual(torc("WAIT 1 60000"), 1)
        self.expect(replica, expected)
        self.assertEqual(torc.info("sync_full"), "1")

        torc("MIGRATE", "127.0.0.1", target.port, "", 0, 60000, "COPY", "KEYS", *expected)
        for key in target("KEYS stream:*"):
            target("PEXPIREAT", key, 4 * 10**12)  # MIGRATE sends a relative time
        self.expect(target, expected)

        # A payload or file doesn't know its reader, and no form of these streams suits all.
        for size in () if self.reads_usual_back_lengths else TWO_BACK_LENGTHS:
            for key in torc(f"KEYS stream*[a-z]{size}"):
                torc("DEL", key)
                del expected[key]
        target("FLUSHALL")
        for key in expected:
            target("RESTORE", key, *dumps[key], "ABSTTL")
        self.expect(target, expected)
        self.expect(self.start_on(self.program, "loaded", self.saved(torc)), expected)


class Redis7(EveryPeer, RedisFilesCase):
    pass


class NewerPeer(EveryPeer):
    options, sizes = [*LIMITS, "--set-max-listpack-value", "3000000"], [*SIZES, 2097145, 2097146, 2097147]
    variable, reads_usual_back_lengths = None, False

    @property
    def program(self):
        return os.path.join(os.environ[self.variable], "redis-server")

    def test_it_follows_a_cluster(self):
        node = self.start(TORC_SERVER, "node", "--cluster-enabled", "yes", "--cluster-port", free_port())
        replica = self.peer("replica")
        self.link(replica, node)
        for command in commands_for("name", b"x" * TWO_BACK_LENGTHS[0]):
            node(*command)
        wait_for("the replica has the same values", lambda: content(replica) == content(node))
        self.assertEqual((node.info("sync_full"), replica.info("unexpected_error_replies")), ("1", "0"))


class Redis8(NewerPeer, RedisFilesCase):
    variable = "TORC_REDIS8_BIN"


class Valkey(NewerPeer, RedisFilesCase):
    variable = "TORC_VALKEY9_BIN"


if __name__ == "__main__":
    TORC_SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main()
