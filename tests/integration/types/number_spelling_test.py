#!/usr/bin/python3
"""Torc spells the numbers in its replies as Redis 8.8 does, at every magnitude and in both protocols.

usage: number_spelling_test.py TORC_SERVER
TORC_REDIS8_BIN names the directory of redis-server.
"""
import math
import os
import random
import struct
import sys
import unittest

from harness.cases import ServersCase

TORC_SERVER = None


def doubles(rng):
    edges = [float(f"{digits}e{power}") for power in range(-323, 308) for digits in (1, 5, 1.25)]
    edges += [math.ldexp(1, power) for power in range(-1074, 1024)]
    numbers = [near for edge in edges for near in (math.nextafter(edge, 0), edge, -math.nextafter(edge, math.inf))]
    numbers += [struct.unpack("d", rng.randbytes(8))[0] for _ in range(10_000)]
    numbers += [round(rng.random(), rng.randrange(18)) * 10**rng.randrange(-9, 24) for _ in range(10_000)]
    return [number for number in numbers if not math.isnan(number)] + [math.inf, -math.inf, sys.float_info.max]


def commands_with(number):
    script = "local n = tonumber(ARGV[1]) redis.setresp(3) "
    in_large = number if float(number) else 0  # only a large set of Redis keeps the sign of a zero
    texts = [f"ZADD z {number} a", "ZSCORE z a", "ZMSCORE z a", "ZRANGE z 0 -1 WITHSCORES", "ZRANK z a WITHSCORE",
             "ZRANDMEMBER z 1 WITHSCORES", "ZSCAN z 0", "ZUNION 1 z WEIGHTS 3 WITHSCORES", "ZDIFF 1 z WITHSCORES",
             "ZINCRBY z 0.1 a", f"ZADD z INCR {number} a", "ZPOPMIN z", f"ZADD z {number} a", "ZMPOP 1 z MAX",
             f"ZADD z {number} a", "BZPOPMAX z 0", f"ZADD large {in_large} {'m' * 70}", "ZSCAN large 0",
             f"INCRBYFLOAT s {number}", "INCRBYFLOAT s 0.1", f"HINCRBYFLOAT h f {number}",
             f"INCREX x BYFLOAT {number}", "DEL z large s h x"]
    return [text.split() for text in texts] + [["EVAL", script + body, 1, "z", number] for body in (
        "return {n, {double = n}, tostring(n), cjson.encode({1 / n == 0 and 0 or n})}",
        "return {redis.call('ECHO', n), redis.call('ECHO', n * 0)}",
        "local score = redis.call('ZINCRBY', KEYS[1], n, 'a') redis.call('DEL', KEYS[1]) return score")]


class NumberSpelling(ServersCase):
    def setUp(self):
        super().setUp()
        programs = {"redis": os.path.join(os.environ["TORC_REDIS8_BIN"], "redis-server"), "torc": TORC_SERVER}
        self.nodes = [self.new_node(program, name).start().wait_ready() for name, program in programs.items()]
        self.rng = random.Random(1)

    def lines(self, node, protocol, commands):
        """The replies as they were sent. A client would turn the doubles of RESP3 into numbers."""
        with node.client(60) as client:
            client.pipeline([["FLUSHALL"], ["HELLO", protocol]])
            for command in commands:
                client.send([command, ["ECHO", "end"]])
                yield b"".join(iter(client.input.readline, b"end\r\n")).split()

    def expect_same(self, commands):
        for protocol in 2, 3:
            replies = (list(self.lines(node, protocol, commands)) for node in self.nodes)
            differences = [(command[:5], [pair for pair in zip(theirs, ours) if pair[0] != pair[1]][:3])
                           for command, theirs, ours in zip(commands, *replies) if theirs != ours]
            self.assertEqual(differences[:5], [], f"RESP{protocol}")

    def test_the_digits_of_a_double(self):
        pairs = [word for at, number in enumerate(doubles(self.rng)) for word in (repr(number), at)]
        self.expect_same([["ZADD", "z", *pairs], ["ZRANGE", "z", 0, -1, "WITHSCORES"]])

    def test_every_reply_with_a_number(self):
        numbers = ["0", "-0", "0.1", "1e-5", "1e-7", "1e15", "1e17", "1e21", "1e23", "5e-324", "1e308", "inf", "-inf",
                   str(2**62), str(-2**62), str(2**63), *map(repr, self.rng.sample(doubles(self.rng), 100))]
        self.expect_same([command for number in numbers for command in commands_with(number)])

    def test_places(self):
        commands = []
        for _ in range(300):
            scale = 10**-self.rng.randrange(7)
            a, b = ([self.rng.uniform(-limit, limit) * scale for limit in (180, 85)] for _ in range(2))
            unit = self.rng.choice(["m", "km", "mi", "ft"])
            commands += [["GEOADD", "g", *a, "a", *b, "b"], ["GEOPOS", "g", "a", "b"], ["GEODIST", "g", "a", "b", unit],
                         f"GEOSEARCH g FROMMEMBER a BYRADIUS 1e9 {unit} ASC WITHCOORD WITHDIST WITHHASH".split()]
        self.expect_same(commands)


if __name__ == "__main__":
    TORC_SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main()
