"""After random commands, the pages of every large value fit its root.

    consistent_values_test.py path/to/torc-server [unittest's arguments]

The file RECORDS-LOST makes the server check them at its start. A value that it gives up shows a fault in a data type,
or in that check.
"""
import json
import os
import pathlib
import random
import sys
import unittest

from harness.cases import ServersCase

SERVER = None
ROUNDS, COMMANDS_PER_ROUND, ELEMENTS = 8, 700, 1000

# Each word in braces is drawn by the method of Words with that name. `{key:h}` is one of the keys for hashes.
COMMANDS = """
LPUSH {key:l} {values} | RPUSH {key:l} {values} | RPUSH {key:n} {numbers} | LPOP {key:l} {count} | RPOP {key:n} {count}
LSET {key:l} {index} {value} | LREM {key:l} 0 {value} | LINSERT {key:l} BEFORE {value} {value} | LTRIM {key:l} 9 -99
SADD {key:s} {names} | SADD {key:s} {numbers} | SADD {key:s} {name} | SREM {key:s} {names} | SPOP {key:s} {count}
HSET {key:h} {pairs} | HSET {key:e} {pairs} | HDEL {key:h} {names} | HDEL {key:e} {names} | HDEL {key:h} absent
HDEL {key:e} absent | HPEXPIRE {key:e} 50 {fields} | HEXPIRE {key:e} 9999 {fields} | HPERSIST {key:e} {fields}
ZADD {key:z} {scored} | ZADD {key:z} XX 1 absent | ZREM {key:z} {names} | ZPOPMIN {key:z} {count}
ZINCRBY {key:z} 0.5 {name} | ZREMRANGEBYRANK {key:z} 50 {index} | ZUNIONSTORE {key:z} 2 {key:z} {key:z}
XADD {key:x} {new_id} a {value} | XADD {key:x} {new_id} a {value} b 12.5 | XADD {key:x} MAXLEN 300 {new_id} {pairs}
XADD {key:x} {new_id} a {value} | XGROUP CREATE {key:x} {group} 0 | XGROUP DELCONSUMER {key:x} {group} {consumer}
XREADGROUP GROUP {group} {consumer} STREAMS {key:x} > | XREADGROUP GROUP {group} {consumer} CLAIM 0 STREAMS {key:x} >
XACK {key:x} {group} {old_id} | XCLAIM {key:x} {group} {consumer} 0 {old_id} FORCE | XDEL {key:x} {old_id}
JSON.SET {key:j} $ {document} NX | JSON.SET {key:j} {path} {document} | JSON.DEL {key:j} {path}
JSON.ARRAPPEND {key:j} $.list {document} | JSON.ARRPOP {key:j} $.list 0
COPY {key:z} {key:z} REPLACE | RENAME {key:e} {key:e} | MOVE {key:s} 1
""".strip().replace("\n", " | ").split(" | ")


class Words:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.last_id = 0

    def command(self):
        words = []
        for word in self.random.choice(COMMANDS).split():
            if not word.startswith("{"):
                words.append(word)
                continue
            method, *arguments = word.strip("{}").split(":")
            drawn = getattr(self, method)(*arguments)
            words += drawn if isinstance(drawn, list) else [drawn]
        return words

    def several(self, draw):
        return [word for _ in range(self.count()) for word in draw()]

    def count(self):
        return self.random.choice((1, 1, 3, 40, 400))

    def index(self):
        return self.random.randrange(-ELEMENTS, ELEMENTS)

    def key(self, kind):
        return f"{kind}{self.random.randrange(3)}"

    def name(self):
        return f"m{self.random.randrange(ELEMENTS)}" + "y" * self.random.choice((0, 0, 0, 700))

    def value(self):
        return "x" * self.random.choice((0, 0, 5, 40, 254, 5000)) + str(self.random.randrange(20))

    def names(self):
        return self.several(lambda: [self.name()])

    def values(self):
        return self.several(lambda: [self.value()])

    def numbers(self):
        return self.several(lambda: [self.random.randrange(10**9)])

    def pairs(self):
        return self.several(lambda: [self.name(), self.value()])

    def scored(self):
        return self.several(lambda: [self.random.choice((0, self.index(), self.random.random(), "inf")), self.name()])

    def fields(self):
        names = self.names()
        return ["FIELDS", len(names), *names]

    def new_id(self):
        self.last_id += 1
        return f"{self.last_id}-0"

    def old_id(self):
        return f"{self.random.randint(0, self.last_id)}-0"

    def group(self):
        return f"g{self.random.randrange(4)}"

    def consumer(self):
        return f"c{self.random.randrange(100)}"

    def path(self):
        return f"$.f{self.random.randrange(100)}"

    def document(self):
        members = {f"f{self.random.randrange(100)}": self.value() for _ in range(self.random.choice((0, 2, 30)))}
        return json.dumps({"list": [], **members})


class ConsistentValues(ServersCase):
    def run_rounds(self, seed, *options):
        node, words = self.new_node(SERVER, "server", *options), Words(seed)
        node.start().wait_ready("DBSIZE")
        for number in range(1, ROUNDS + 1):
            with node.client(60) as client:
                client.pipeline([words.command() for _ in range(COMMANDS_PER_ROUND)], 20)
            node.kill() if number % 2 else node.terminate()
            pathlib.Path(node.directory, "RECORDS-LOST").touch()
            node.start().wait_ready("DBSIZE")
            self.assertEqual(node.log_text().count("checking all large values"), number)
            self.assertNotIn("has lost a change", node.log_text())
        self.assertGreater(node.call("DBSIZE"), 15)

    def test_in_memory(self):
        self.run_rounds(1)

    def test_with_most_pages_on_disk(self):
        self.run_rounds(2, "--maxmemory", "9mb")


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
