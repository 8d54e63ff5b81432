"""The data of bench/cold-keys, and a client that checks every reply.

Values are JSON of about 200 bytes that compresses as user records do. Each is a function of its key's number, so
nothing has to be remembered.
"""

import random
import socket
import sys
from collections.abc import Sequence

_rng = random.Random(1)
WORDS = ["".join(_rng.choices("etaoinshrdlucmfwypvb", k=_rng.randint(4, 9))).encode() for _ in range(4096)]
PLANS = [b"free", b"basic", b"team", b"enterprise"]
COUNTRIES = [b"US", b"DE", b"FR", b"GB", b"IN", b"BR", b"JP", b"CA"]
DAY_SECONDS = 86400


def key(i: int) -> bytes:
    return b"user:%010d" % i


def value(i: int) -> bytes:
    x = (i + 1) * 0x9E3779B97F4A7C15F39CC0605CEDC8351082276BF3A27251 % (1 << 192)
    x ^= x >> 97
    x = x * 0xD6E8FEB86659FD93A0761D6478BD642FE7037ED1A0B428DB % (1 << 192)
    x ^= x >> 96
    first, last = WORDS[x & 4095], WORDS[x >> 12 & 4095]
    return (b'{"id":%d,"name":"%s %s","email":"%s.%s@example.com","country":"%s","plan":"%s","created":%d,'
            b'"visits":%d,"city":"%s","token":"%016x"}'
            % (i, first, last, first, last, COUNTRIES[x >> 24 & 7], PLANS[x >> 27 & 3],
               1_700_000_000 + (x >> 29 & 0x3FFFFFF), x >> 55 & 1023, WORDS[x >> 65 & 4095], x >> 128))


def bulk(text: bytes) -> bytes:
    return b"$%d\r\n%s\r\n" % (len(text), text)


class Client:
    """Each call sends one pipeline. A wrong reply ends the program."""

    def __init__(self, port: int, with_ttl: bool) -> None:
        self.connection = socket.create_connection(("127.0.0.1", port), timeout=600)
        self.with_ttl = with_ttl

    def expect(self, commands: bytes, replies: bytes, what: str) -> None:
        self.connection.sendall(commands)
        received = b""
        while len(received) < len(replies):
            more = self.connection.recv(1 << 20)
            received += more
            if not more or not replies.startswith(received):
                good = next((at for at, pair in enumerate(zip(received, replies)) if pair[0] != pair[1]), len(received))
                sys.exit(f"{what}: wrong reply {received[good:good + 200]!r}")

    def set_command(self, i: int) -> bytes:
        words = b"$3\r\nSET\r\n" + bulk(key(i)) + bulk(value(i))
        if not self.with_ttl:
            return b"*3\r\n" + words
        return b"*5\r\n" + words + b"$2\r\nEX\r\n" + bulk(b"%d" % (DAY_SECONDS + i % DAY_SECONDS))

    def set(self, numbers: Sequence[int]) -> None:
        self.expect(b"".join(map(self.set_command, numbers)), b"+OK\r\n" * len(numbers), f"SET of key {numbers[0]:,}")

    def ask_for(self, numbers: Sequence[int], replies: bytes) -> None:
        commands = b"".join(b"*2\r\n$3\r\nGET\r\n" + bulk(key(i)) for i in numbers)
        self.expect(commands, replies, f"GET of key {numbers[0]:,}")

    def get(self, numbers: Sequence[int]) -> None:
        self.ask_for(numbers, b"".join(bulk(value(i)) for i in numbers))

    def get_missing(self, numbers: Sequence[int]) -> None:
        self.ask_for(numbers, b"$-1\r\n" * len(numbers))
