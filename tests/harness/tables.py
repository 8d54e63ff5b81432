"""Helpers for the tests of keys in tables: they move keys there, and compare a server with a dictionary."""
import glob
import os
import random

from harness.client import checked, scan

OPTIONS = ["--appendonly", "yes", "--tables", "yes", "--segment-size", "1mb", "--enable-debug-command", "yes"]
FAR = 4_000_000_000  # seconds: the year 2096


def merge(*nodes):
    """Returns when the nodes have moved all their keys into tables."""
    for node in nodes:
        assert node.call("DEBUG", "MERGE-TABLES", timeout=120) == b"OK"


def table_files(node):
    return sorted(glob.glob(os.path.join(node.directory, "**", "*.table"), recursive=True), key=os.path.getsize)


def damage_largest_table(node):
    """Inverts a byte in the first block."""
    with open(table_files(node)[-1], "r+b") as file:
        file.seek(100)
        byte = file.read(1)[0]
        file.seek(100)
        file.write(bytes([byte ^ 0xFF]))


class Model:
    """The strings that a server must have. The keys have few hash tags, so that they fill few, larger tables."""

    def __init__(self, keys, tags=12, seed=1):
        self.names = [b"{%d}key:%d" % (number % tags, number) for number in range(keys)]
        self.values = {}
        self.rng = random.Random(seed)

    def new_value(self):
        return b"%d:" % self.rng.getrandbits(60) * self.rng.randint(1, 8)

    def fill(self, client):
        self.values = {name: self.new_value() for name in self.names}
        checked(client.pipeline([("SET", *pair) for pair in self.values.items()], 200))

    def draw(self):
        """Returns a command whose reply depends on the key's old value, and that reply."""
        name, value = self.rng.choice(self.names), self.new_value()
        old = self.values.get(name)
        kind = self.rng.randrange(6)
        if kind < 2:
            self.values.pop(name, None)
            return (("DEL", name), int(old is not None)) if kind else (("GETDEL", name), old)
        if kind == 2:
            self.values[name] = (old or b"") + value
            return ("APPEND", name, value), len(self.values[name])
        if kind == 3:
            self.values.setdefault(name, value)
            return ("SETNX", name, value), int(old is None)
        self.values[name] = value
        if kind == 4:
            return ("SET", name, value, "GET", "EXAT", FAR), old
        return ("EVAL", "return redis.call('GETSET', KEYS[1], ARGV[1])", 1, name, value), old

    def change(self, client, count):
        commands, expected = zip(*(self.draw() for _ in range(count)))
        for command, reply, wanted in zip(commands, client.pipeline(commands, 50), expected):
            assert reply == wanted, f"{command}: {reply!r} instead of {wanted!r}"

    def expect_names(self, client):
        assert (size := client.call("DBSIZE")) == len(self.values), f"DBSIZE is {size}, not {len(self.values)}"
        assert sorted(client.call("KEYS", "*")) == sorted(self.values), "KEYS"
        assert set(scan(client)) == set(self.values), "SCAN"
        assert all(client.call("RANDOMKEY") in self.values for _ in range(10)), "RANDOMKEY"

    def expect_values(self, client):
        for name, reply in zip(self.names, client.pipeline([("GET", name) for name in self.names], 200)):
            assert reply == self.values.get(name), f"{name}: {reply!r} instead of {self.values.get(name)!r}"

    def expect(self, client):
        self.expect_names(client)  # first, because reading the values brings them into memory
        self.expect_values(client)
