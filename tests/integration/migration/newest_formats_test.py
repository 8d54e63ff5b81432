#!/usr/bin/python3
"""Torc loads the encodings of Redis 8.10 and 8.12 and of Valkey 9.2, by every way in.

No packaged server has these versions, so the bytes are written here from their descriptions.

usage: newest_formats_test.py TORC_SERVER TORC [TEST ...]
"""
import os
import struct
import subprocess
import sys
import unittest

import redis

from harness.client import encode
from harness.ports import free_port
from harness.redis_py import RedisFilesCase
from harness.wait import wait_for
from module_primary import Primary, length

TORC_SERVER = TORC = None
NO_EVICTION, LATER = b"\xf1", struct.pack("<q", 4 * 10**12)


def strings(*all_bytes):
    return b"".join(length(len(one)) + one for one in all_bytes)


def listpack(*items):
    """Of small numbers and short strings."""
    entries = (bytes([item]) if isinstance(item, int) else bytes([0x80 | len(item)]) + item for item in items)
    body = b"".join(entry + bytes([len(entry)]) for entry in entries)
    return strings(struct.pack("<IH", len(body) + 7, len(items)) + body + b"\xff")


def bitmap(size, *offsets):
    """With one array container."""
    return length(size) + strings(struct.pack(f"<QIIIHHI{len(offsets)}H", 1, 0, 12346, 1, 0, len(offsets) - 1, 16,
                                              *offsets))


def crc64(data):
    crc = 0
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x95AC9329AC4BC9B5 * (crc & 1)
    return struct.pack("<Q", crc)


def payload(kind, value, version=17, before=b"", has_checksum=True):
    data = before + bytes([kind]) + value + struct.pack("<H", version)
    return data + (crc64(data) if has_checksum else bytes(8))


def snapshot(head, *entries):
    data = head + b"\xfe\x00" + b"".join(entries) + b"\xff"
    return data + crc64(data)


def entries_of(values):
    return [bytes([kind]) + strings(key) + value for key, (kind, value, *_) in values.items()]


def compressed(program, data):
    frame = subprocess.run([program, "-c"], input=data, capture_output=True, check=True).stdout
    return b"VCS\x01" + {"lz4": b"\x01", "zstd": b"\x02"}[program] + b"\x00\x01" + frame


PERSON = {b"age": b"42", b"name": b"Ann"}
# The type, the bytes, and the value that Torc must show.
HELD = {
    b"text": (0, strings(b"plain"), b"plain"),
    b"packed-names": (29, b"\x00" + listpack(b"age", b"name") + listpack(3, 42, b"Ann"), PERSON),
    b"counted-names": (31, b"\x01\x02" + strings(b"age", b"name", b"42", b"Ann"), PERSON),
    b"bits": (33, bitmap(4, 1, 7, 16), b"\x41\x00\x80\x00"),
    b"small-set": (34, LATER + listpack(b"a", 0, 5, 0), {b"a", b"5"}),
    b"large-set": (35, LATER + b"\x02\x00" + strings(b"a") + b"\x00" + strings(b"b"), {b"a", b"b"}),
}
BY_ID = {
    b"packed-by-id": (30, listpack(7, 42, b"Ann"), PERSON),
    b"listed-by-id": (32, b"\x07" + strings(b"42", b"Ann"), PERSON),
}
# The type, the bytes, and the type's name.
LACKING = {
    b"huge-bits": (33, bitmap(2**40, 1), "bitmap above 512 MB"),
    b"small-sessions": (34, LATER + listpack(b"a", 0, b"b", b"4000000000000"), "set with expiring members"),
    b"large-sessions": (35, LATER + b"\x01\x01" + strings(b"a"), "set with expiring members"),
    b"limiter": (36, length(10**15), "GCRA rate limiter"),
}
PATH_HASH = {b"paths": (23, b"\x01" + strings(b"a/b") + b"\x01" + strings(b"field", b"value"), "path hash")}

OF_REDIS = snapshot(b"REDIS0017", b"\xf2\x07\x02" + strings(b"age", b"name"), *entries_of(LACKING), NO_EVICTION,
                    *entries_of(HELD | BY_ID))
LONG = {b"long": (0, strings(b"long" * 600_000), b"long" * 600_000)}
OF_VALKEY = b"VALKEY081\xfe\x00" + b"".join(entries_of(PATH_HASH | LONG)) + b"\xff" + bytes(8)

COMMANDS = encode([
    ["RESTORE", "imported", 0, payload(*HELD[b"packed-names"][:2], 15, has_checksum=False), "REPLACE"],
    ["MULTI"], ["BITCONVERT", "flags"], ["SETBIT", "flags", 1, 1], ["BLESS", "SET", "flags", "NO-EVICT"], ["EXEC"],
    ["BITCONVERT", "no-bits"], ["BITROAROP", "OR", "both", "flags", "bits"],
    ["PHSET", "paths", "a", "FIELDS", 1, "f", "v"], ["PHPATHDEL", "paths", "a", "WITHSUBPATHS"],
    ["SET", "moved", "old"], ["SELECT", 1], ["SET", "moved", "new"], ["MOVE", "moved", 0, "REPLACE"], ["SELECT", 0],
    # A rewritten file lists pending entries that the stream no longer has. Later the same command drops one.
    ["XADD", "jobs", "3-0", "a", 1], ["XGROUP", "CREATE", "jobs", "g", "3-0"],
    *(["XCLAIM", "jobs", "g", "ann", 0, ms, "TIME", 5, "RETRYCOUNT", 7, "JUSTID", "FORCE"] for ms in (1, 2, 3, 2)),
    ["RPUSH", "from", 1, 2], ["LMOVEM", "from", "to", "LEFT", "LEFT", "EXACTLY", 2, "OBO"],
    ["ZADD", "low", 1, "a"], ["ZMOVE", "low", "high", "MIN"], ["SET", "last", 1]])
EXPIRY = encode([["SADD", "visitors", "a"], ["SPEXPIREAT", "visitors", 4 * 10**12, "MEMBERS", 1, "a"],
                 ["SPERSIST", "visitors", "MEMBERS", 1, "a"]])
AFTER_COMMANDS = {b"imported": PERSON, b"flags": b"\x40", b"no-bits": b"", b"both": HELD[b"bits"][2],
                  b"to": [b"2", b"1"], b"high": [(b"a", 1.0)], b"last": b"1", b"moved": b"new",
                  b"jobs": ([[b"3-0", [b"a", b"1"]]], [(b"g", b"3-0", [(b"1-0", b"ann", 7), (b"3-0", b"ann", 7)])])}


def shown(values):
    return {key: value[2] for key, value in values.items()}


class NewestFormats(RedisFilesCase):
    def expect_content(self, torc, expected):
        self.assertIsNone(torc.process.poll(), torc.log())
        self.assertEqual({key: torc.value(key) for key in torc("KEYS *")}, expected)

    def expect_named(self, text, lacking):
        for key, (_, _, name) in lacking.items():
            self.assertIn(f"""The key "{key.decode()}" is left out: Torc doesn't support its type ("{name}")""", text)

    def expect_redis_data(self, torc, report, has_expiry=True):
        self.expect_content(torc, shown(HELD | BY_ID) | AFTER_COMMANDS)
        self.expect_named(report, LACKING | {b"paths": (0, 0, "PHSET")})
        self.expect_named(report, {b"visitors": LACKING[b"small-sessions"]} if has_expiry else {})
        self.assertIn("(BLESS) is left out", report)

    def import_file(self, torc, name, content):
        (self.root / name).write_bytes(content)
        done = subprocess.run([TORC, "import", name, "--to", f"127.0.0.1:{torc.port}", "--skip-unsupported"],
                              cwd=self.root, text=True, capture_output=True, check=False)
        return done.returncode, done.stdout + done.stderr

    def test_restore(self):
        torc = self.start(TORC_SERVER, "torc")
        for version in 15, 16, 17, 81:
            self.assertEqual(torc("RESTORE", "text", 0, payload(*HELD[b"text"][:2], version), "REPLACE"), b"OK")
        for before in b"", NO_EVICTION:
            torc("FLUSHALL")
            for key, (kind, value, _) in HELD.items():
                torc("RESTORE", key, 0, payload(kind, value, before=before))
            self.expect_content(torc, shown(HELD))
        refusals = [(payload(kind, value, 81 if key in PATH_HASH else 17), f'support the type "{name}"')
                    for key, (kind, value, name) in (LACKING | PATH_HASH).items()]
        refusals += [(payload(kind, value), "Bad data format") for kind, value, _ in BY_ID.values()]
        refusals += [(payload(kind, value[:-1]), "Bad data format") for kind, value, _ in HELD.values()]
        refusals += [(payload(0, strings(b"a"), version), "version or checksum") for version in (18, 79, 82)]
        for refused, error in refusals:
            self.assertRaisesRegex(redis.ResponseError, error, torc, "RESTORE", "text", 0, refused, "REPLACE")
        self.expect_content(torc, shown(HELD))

    def test_a_refused_bitmap_takes_no_memory(self):
        node = self.new_node(TORC_SERVER, "torc").start().wait_ready()
        before = node.peak_bytes()
        with node.client() as client:
            for limits, value, error in (
                    (("512mb", "512mb"), length(2**29) + strings(b""), "Bad data format"),
                    (("1mb", "512mb"), bitmap(2**29, 1), "proto-max-bulk-len"),
                    (("512mb", "1mb"), bitmap(2**29, 1), "max-entry-size")):
                client.call("CONFIG", "SET", "proto-max-bulk-len", limits[0], "max-entry-size", limits[1])
                self.assertIn(error, str(client.ask("RESTORE", "bits", 0, payload(33, value))))
        self.assertLess(node.peak_bytes() - before, 2**27)

    def test_a_start_on_a_snapshot(self):
        torc = self.start_on(TORC_SERVER, "torc", OF_REDIS)
        self.expect_content(torc, shown(HELD | BY_ID))
        self.expect_named(torc.log(), LACKING)

    def test_a_start_on_an_append_only_file(self):
        (self.root / "torc").mkdir()
        (self.root / "torc/appendonly.aof").write_bytes(OF_REDIS + EXPIRY + COMMANDS)
        torc = self.start(TORC_SERVER, "torc")
        self.expect_redis_data(torc, torc.log())

    def test_the_tool(self):
        torc = self.start(TORC_SERVER, "torc")
        code, output = self.import_file(torc, "appendonly.aof", OF_REDIS + EXPIRY + COMMANDS)
        self.assertEqual(code, 0, output)
        self.expect_redis_data(torc, output)

    def follow(self, stream, *options):
        primary, torc = Primary(OF_REDIS, stream), self.start(TORC_SERVER, "torc", *options)
        self.addCleanup(primary.close)
        self.link(torc, primary)
        wait_for("the stream has arrived", lambda: torc("EXISTS last"))
        return torc

    def test_replication(self):
        torc = self.follow(EXPIRY + COMMANDS)
        self.expect_redis_data(torc, torc.log())

    def test_replication_into_a_cluster(self):
        """A cluster copies the key of a refused command from the primary, which this one can't serve."""
        torc = self.follow(COMMANDS, "--cluster-enabled", "yes", "--cluster-port", free_port())
        self.expect_redis_data(torc, torc.log(), has_expiry=False)

    def test_files_of_valkey(self):
        target = self.start(TORC_SERVER, "target")
        for name in "plain", "lz4", "zstd":
            content = OF_VALKEY if name == "plain" else compressed(name, OF_VALKEY)
            torc = self.start_on(TORC_SERVER, name, content, "--rdbcompression", name.replace("plain", "lzf"))
            self.expect_content(torc, shown(LONG))
            self.expect_named(torc.log(), PATH_HASH)
            self.assertEqual(list(torc.directory.glob("torc-decompressed*")), [])
            target("FLUSHALL")
            self.assertEqual(self.import_file(target, f"{name}.rdb", content)[0], 0)
            self.expect_content(target, shown(LONG))

    def test_damaged_files_are_refused_with_the_cause(self):
        torc = self.start(TORC_SERVER, "torc")
        cases = [(snapshot(b"REDIS0017", *entries_of(BY_ID)), 'the key "packed-by-id" (type 30)'),
                 (b"REDIS0017\xf2\x07\x02\x03age", "a hash template is malformed"),
                 (b"VALKEY081\xf2" + encode([["SET", "a", 1]]), "commands between its keys"),
                 (b"VCS\x01\x03\x00\x01frame", "rdbcompression yes"), (b"VCS", "rdbcompression yes")]
        for program in "lz4", "zstd":
            whole = compressed(program, OF_VALKEY)
            cases += [(whole[:-9], "cut off"), (whole[:-1] + bytes([whole[-1] ^ 1]), "compressed data is damaged")]
        for number, (content, cause) in enumerate(cases):
            code, output = self.import_file(torc, f"{number}.rdb", content)
            self.assertEqual(code, 1, output)
            self.assertIn(cause, output)
        self.assertEqual(torc("DBSIZE"), 0)


if __name__ == "__main__":
    TORC_SERVER, TORC = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    unittest.main()
