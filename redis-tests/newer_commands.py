#!/usr/bin/python3
"""Compares Torc with Redis 8.8 on random sequences of the commands and options that Redis 7.0 lacks.

After each command it compares the reply, the keyspace events and the state of the keys. A sequence that differs is
shrunk and printed. TORC_REDIS8_BIN names the directory of redis-server.
"""
import argparse
import contextlib
import os
import pathlib
import random
import re
import socket
import subprocess
import sys
import tempfile
import time

from harness.ports import free_port

# In a form, a letter stands for one of its choices, and (a|b) for either alternative.
CHOICES = {
    "K": "k|k|k|k|k|j",
    "F": "a|b|c|d",
    "V": "1|7|-3|2.5|text|9223372036854775807",
    "N": "0|1|5|-4|10|9223372036854775807|-9223372036854775808",
    "R": "0|0.1|-2.25|10|1e3|inf",
    "D": "65cd25028f98f158|65CD25028F98F158|0000000000000000|12",  # the first is the digest of "1"
    "E": "EX 100000|PX 200000000|EXAT 4000000000|PXAT 5000000000000",
    "P": "E|E|E|EXAT 1|PXAT 1|EX 0",
    "C": "||NX|XX|GT|LT",
    "L": "FIELDS 1 F|FIELDS 2 F F|FIELDS 4 a b c d",
    "W": "FIELDS 1 F V|FIELDS 2 F V F V",
    "G": "g|g|g|h",
    "I": "1|2|3|4|5-0|6|9",
    "J": "IDS 1 I|IDS 2 I I|IDS 3 I I I",
    "M": "KEEPREF|DELREF|ACKED",
    "S": "MAXLEN (|=|~) (0|1|3|5)|MINID (|=|~) I",
    "T": "S|S|S|S LIMIT (0|2|50)|LIMIT (0|2) S",
}
STREAM = [*(f"XADD k {number} a 1" for number in range(1, 7)), "XGROUP CREATE k g 0",
          "XREADGROUP GROUP g ann COUNT 3 STREAMS k >"]
# Each family has its first commands, forms of old commands that change the state, and the forms under test.
FAMILIES = {
    "strings": ([], [
        "SET K V (|E)", "SET K V", "DEL K", "RPUSH j a", "GETSET K V", "(MSET|MSETNX) K V K V",
        "SORT j ALPHA STORE k"], [
        "SET K V (IFEQ V|IFNE V|IFDEQ D|IFDNE D) (|GET) (||KEEPTTL|P)", "DELEX K (|IFEQ V|IFNE V|IFDEQ D|IFDNE D)",
        "DIGEST K", "MSETEX (1 K V|2 K V K V) (||NX|XX) (|KEEPTTL|E|E)", "MSETEX 1 K V P",
        "INCREX K (|BYINT N) (|LBOUND N) (|UBOUND N) (|SATURATE) (||PERSIST|P|P ENX)",
        "INCREX K BYFLOAT R (|LBOUND R) (|UBOUND R) (|SATURATE) (||PERSIST|P|P ENX)",
        "BITOP (DIFF|DIFF1|ANDOR|ONE) K K (|j|j none)"]),
    "hashes": (["HSET k a 1 b 2 c 3"], [
        "(HSET|HMSET) K F V F V", "HSETNX K F V", "HDEL K F F", "HINCRBY K F 1", "HINCRBYFLOAT K F 0.5", "SET j 1",
        "PEXPIREAT K 6000000000000", "COPY k j REPLACE", "RENAME j k"], [
        "(HEXPIRE K (0|100000)|HPEXPIRE K (0|200000000)) (|NX|XX) L",
        "(HEXPIREAT K (1|4000000000|5000000000)|HPEXPIREAT K (1|4000000000000|4500000000001)) (C L|L C)",
        "(HTTL|HPTTL|HEXPIRETIME|HPEXPIRETIME|HPERSIST|HGETDEL) K L", "HGETEX K ((|PERSIST|P|P) L|L (PERSIST|P))",
        "HSETEX K ((|FNX|FXX) (|KEEPTTL|P|P) W|W (|FNX|FXX) (KEEPTTL|P))", "HSCAN K 0 MATCH F NOVALUES"]),
    "sorted sets": (["ZADD k 1 a 2 b"], ["ZADD K 3 F", "SADD j F", "DEL j"], [
        "(ZRANK|ZREVRANK) K F WITHSCORE", "(ZUNION|ZINTER) 2 K j (|WEIGHTS R R) AGGREGATE COUNT (|WITHSCORES)",
        "(ZUNIONSTORE|ZINTERSTORE) K 2 K j (|WEIGHTS R R) AGGREGATE COUNT"]),
    "streams": (STREAM, [
        "XGROUP CREATE k h (0|3|$)", "XREADGROUP GROUP G bob COUNT 2 STREAMS k (>|>|0)", "XACK k G I", "XDEL k I",
        "XCLAIM k G ann (0|100000) I (|JUSTID)", "XAUTOCLAIM k G ann (0|100000) 0 COUNT 2", "SET j 1",
        "XGROUP DELCONSUMER k G ann", "XGROUP DESTROY k G", "XPENDING k G (|- + 10|IDLE 100000 - + 10)"], [
        "XDELEX K ((|M|M) J|J M)", "XACKDEL K G ((|M|M) J|J M)", "XTRIM K (T M|M T)",
        "XADD K (|NOMKSTREAM) M (|T) 9-* a 1", "XNACK K G (SILENT|FAIL|FATAL) J (||RETRYCOUNT N) (|FORCE)",
        "XREADGROUP GROUP G eve (|COUNT 1|COUNT 2) (||NOACK) CLAIM 100000 STREAMS K (>|>|0)",
        "XREAD (|COUNT 2) STREAMS K +"]),
    "released entries": (STREAM, ["XACK k g I", "XCLAIM k g ann 0 I"], [
        "XNACK k g FAIL J (|FORCE)", "XNACK k g SILENT J", "XREADGROUP GROUP g eve COUNT 2 CLAIM 100000 STREAMS k >"]),
    # The last id lies in the future, so that both servers choose the same next one.
    "producers": (["XADD k 7000000000000-1 a 1"], [
        "XDEL k 7000000000000-(1|2|3)", "XTRIM k MAXLEN 1", "COPY k j REPLACE", "SET j 1"], [
        "XADD k (IDMP (p|q) F|IDMPAUTO (p|q)) (|||MAXLEN 2) * F 1", "XIDMPRECORD K (p|q) F 7000000000000-(1|2|3)",
        "XCFGSET K (|IDMP-DURATION (100|500|0)) (|IDMP-MAXSIZE (1|2|100))"]),
}
STRAY_WORDS = ["0", "-1", "x", "99999999999999999999"]
# Torc shows these fields of XINFO only for streams that use the feature.
UNUSED = {"idmp-duration": 100, "idmp-maxsize": 100, "pids-tracked": 0, "iids-tracked": 0, "iids-added": 0,
          "iids-duplicates": 0, "nacked-count": 0}


def expand(form, rng):
    while True:
        form, letters = re.subn(r"\b[A-Z]\b", lambda letter: f"({CHOICES[letter[0]]})", form)
        form, groups = re.subn(r"\(([^()]*)\)", lambda group: rng.choice(group[1].split("|")), form)
        if letters + groups == 0:
            return form.split()


def spoil(words, rng):
    """Drops, replaces or repeats words after the key."""
    if len(words) < 3:
        return words + ["x"]
    at = rng.randrange(2, len(words))
    return words[:at] + rng.choice([[], words[at + 1:], [rng.choice(STRAY_WORDS), *words[at + 1:]],
                                    words[at:at + rng.randint(1, 2)] + words[at:]])


def sequence(seed, length):
    rng = random.Random(seed)
    first, old, new = list(FAMILIES.values())[seed % len(FAMILIES)]
    commands = [command.split() for command in first]
    for _ in range(length):
        is_new = rng.random() < 0.7
        words = expand(rng.choice(new if is_new else old), rng)
        commands.append(spoil(words, rng) if is_new and rng.random() < 0.25 else words)
    return commands


class IdleTime(int):
    """A time that is too short for `difference` to recognize by its size."""


class Server:
    """One RESP3 connection, which also receives the events."""

    def __init__(self, program, cleanup, *options):
        directory = cleanup.enter_context(tempfile.TemporaryDirectory())
        path = pathlib.Path(directory, "socket")
        process = cleanup.enter_context(subprocess.Popen(
            [program, "--dir", directory, "--port", "0", "--unixsocket", path, "--save", "", "--appendonly", "no",
             "--notify-keyspace-events", "KAnmocSTIV", "--hz", "100", *options], stdout=subprocess.DEVNULL))
        cleanup.callback(process.kill)
        self.socket = cleanup.enter_context(socket.socket(socket.AF_UNIX))
        while self.socket.connect_ex(str(path)) != 0:
            if process.poll() is not None:
                sys.exit(f"{program} didn't start")
            time.sleep(0.05)
        self.socket.settimeout(60)
        self.input, self.events = self.socket.makefile("rb"), []
        while self.ask("DBSIZE") != 0:
            time.sleep(0.05)
        self.ask("HELLO 3")
        # In its first seconds a coordinator chooses stream ids from a range of its own.
        while self.ask("XADD k 1-* a 1") != "1-0":
            self.ask("DEL k")
            time.sleep(0.05)
        self.ask("PSUBSCRIBE *\r\nPING")

    def read(self):
        line = self.input.readline().decode("latin-1")
        kind, text = line[0], line[1:-2]
        if kind == "$":
            return self.input.read(int(text) + 2)[:-2].decode("latin-1")
        if kind == "%":
            return {self.read(): self.read() for _ in range(int(text))}
        if kind in "*~>":
            return (tuple if kind == ">" else list)(self.read() for _ in range(int(text)))
        return int(text) if kind == ":" else kind + text

    def ask(self, line):
        self.socket.sendall(line.encode() + b"\r\n")
        while isinstance(reply := self.read(), tuple):
            self.events.append(reply[2:])
        return reply

    def take_events(self):
        """A miss marks the end of the events. A PUBLISH could overtake those that wait for their commit."""
        end = ("__keyspace@0__:end", "keymiss")
        self.ask("GET end")
        while end not in self.events:
            self.events.append(self.read()[2:])
        self.events.remove(end)
        events, self.events = self.events, []
        return events

    def state(self, key):
        reads = {"+string": ["GET {}"], "+hash": ["HGETALL {}", "HPEXPIRETIME {} FIELDS 4 a b c d"],
                 "+zset": ["ZRANGE {} 0 -1 WITHSCORES"], "+stream": ["XINFO STREAM {} FULL COUNT 0"]}
        kind = self.ask(f"TYPE {key}")
        return [kind, *(self.ask(read.format(key)) for read in ["PEXPIRETIME {}", *reads.get(kind, [])])]

    def play(self, words, expected_events=0):
        if words[0] in ("XREADGROUP", "XCLAIM", "XAUTOCLAIM"):
            time.sleep(0.002)  # CLAIM sorts by the delivery time, so two commands must not share a millisecond
        reply = self.ask(" ".join(words))
        if "CLAIM" in words and isinstance(reply, dict):
            for entries in reply.values():
                for entry in entries:
                    entry[2:3] = map(IdleTime, entry[2:3])
        if words[0] == "XPENDING" and len(words) > 3 and isinstance(reply, list):
            reply = [[entry, owner, min(idle, 0), count] for entry, owner, idle, count in reply]
        if str(reply).startswith("-ERR Unbalanced"):  # Torc keeps the wording of Redis 7.0
            reply = "-ERR Unbalanced"
        while words[0] == "MSETEX" and self.ask("DBSIZE") != len(self.ask("KEYS *")):
            time.sleep(0.005)  # a value that was stored with a past time expires in the background
        events, deadline = self.take_events(), time.monotonic() + 5
        while len(events) < expected_events and time.monotonic() < deadline:
            events += self.take_events()  # another thread may report an expiry
        state = {key: self.state(key) for key in self.ask("KEYS *")}
        return {"reply": reply, "state": state, "events": events}


def difference(theirs, ours, tolerance, where=""):
    """Describes the first difference, or returns None. Numbers that may be times can differ within the tolerance."""
    if isinstance(theirs, dict) and isinstance(ours, dict):
        pairs = [(name, theirs.get(name), ours.get(name, UNUSED.get(name)))
                 for name in theirs | ours if not name.startswith("radix-tree")]
    elif isinstance(theirs, list) and isinstance(ours, list) and len(theirs) == len(ours):
        pairs = list(zip(range(len(ours)), theirs, ours))
    else:
        are_times = all(isinstance(number, IdleTime) or isinstance(number, int) and 90_000 < number < 10**13
                        for number in (theirs, ours))
        if theirs == ours or are_times and abs(theirs - ours) < tolerance:
            return None
        return f"{where}\n  Redis: {theirs}\n  Torc:  {ours}"
    differences = (difference(one, other, tolerance, f"{where}/{name}") for name, one, other in pairs)
    return next(filter(None, differences), None)


def is_left_out(words):
    """True for the commands on which Torc differs on purpose."""
    line = " ".join(words)
    if words[0] == "SET" and "GET" in words:  # with a malformed digest Redis sends two replies
        return re.search(r"IFD(EQ|NE) (?!\w{16}\b)", line)
    if words[0] == "HSCAN":  # cursors and the order of fields are each server's own
        return words[2:4] != ["0", "MATCH"]
    return False


def first_difference(servers, commands):
    """Returns the commands up to the first difference and its description, or None."""
    for server in servers:
        server.ask("FLUSHALL")
        server.take_events()
    began = time.monotonic()
    for count, words in enumerate(commands, 1):
        if is_left_out(words):
            continue
        theirs = servers[0].play(words)
        ours = servers[1].play(words, len(theirs["events"]))
        tolerance_ms = 1000 * (5 + time.monotonic() - began)  # each time was taken during this sequence
        if found := difference(theirs, ours, tolerance_ms):
            return commands[:count], found
    return None


def shrink(servers, commands, description):
    for at in reversed(range(1, len(commands) - 1)):
        commands, description = first_difference(servers, commands[:at] + commands[at + 1:]) or (commands, description)
    return commands, description


def cluster_options(level):
    if level is None:
        return []
    return ["--bind", "127.0.0.1", "--port", str(free_port()), "--io-threads", "1", "--cluster-enabled", "yes",
            "--cluster-request-timeout", "10000", "--cluster-linearizable", "yes" if level == "linearizable" else "no"]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("server", help="the path of torc-server")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=1000, help="the number of sequences")
    parser.add_argument("--length", type=int, default=20, help="the number of commands in each")
    parser.add_argument("--cluster", choices=("leaderless", "linearizable"), help="run Torc as a cluster of one")
    options = parser.parse_args()
    failed = 0
    with contextlib.ExitStack() as cleanup:
        servers = [Server(os.environ["TORC_REDIS8_BIN"] + "/redis-server", cleanup),
                   Server(options.server, cleanup, *cluster_options(options.cluster))]
        for seed in range(options.seed, options.seed + options.count):
            if found := first_difference(servers, sequence(seed, options.length)):
                commands, description = shrink(servers, *found)
                print(f"--seed {seed} --count 1", *map(" ".join, commands), description, sep="\n", end="\n\n")
                failed += 1
    print(f"{failed} of {options.count} sequences differ")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
