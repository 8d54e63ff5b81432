#!/usr/bin/python3
"""Commands store extreme numbers in a key, and later commands compute with them.

No server may crash or hang, which under UBSan includes any signed overflow, and RESTORE must accept each DUMP.

usage: extreme_numbers_test.py SERVER [TEST ...]
"""
import random
import re
import sys
import unittest

from harness.cases import EndingTestCase
from harness.cluster import PATIENT, Cluster
from harness.node import Node, Workplace

SERVER = None
# What these letters stand for in the commands below. K is the key, and E one of its elements.
ARGUMENTS = {
    "N": [0, 1, -1, 2, 100, 5000, 2**31, 2**32, 2**42, 2**46 - 1, 2**48 - 1, 2**53, 2**62, 9 * 10**15, -9 * 10**15,
          2**63 - 2, 2**63 - 1, -2**63, -2**63 + 1],
    "U": [0, 1, 5, 2**32, 2**63 - 1, 2**63, 2**64 - 2, 2**64 - 1],
    "F": ["0", "1.5", "1e19", "-1e19", "1e308", "-1e308", "1e-320", "1e4000", "inf", "-inf"],
    "K": ["key"],
    "E": [1, 2, 3],
}
FOR_ANY_TYPE = ["PEXPIREAT K N", "EXPIRE K N GT", "TTL K", "EXPIRETIME K", "MEMORY USAGE K SAMPLES N", "INFO keyspace"]
# The command that adds the element #, and the commands for that type.
TYPES = {
    "SET K #": ["SET K N PX N", "INCRBY K N", "DECRBY K N", "INCRBYFLOAT K F", "GETEX K EX N", "GETRANGE K N N",
                "BITCOUNT K N N BIT", "BITPOS K 0 N N BIT", "BITFIELD K OVERFLOW SAT INCRBY i64 0 N"],
    "HSET K # #": ["HSET K E N", "HINCRBY K E N", "HINCRBYFLOAT K E F", "HPEXPIRE K N FIELDS 1 E", "HDEL K E",
                   "HEXPIREAT K N FIELDS 1 E", "HTTL K FIELDS 1 E", "HSCAN K U COUNT N"],
    "ZADD K # #": ["ZADD K F E", "ZINCRBY K F E", "ZRANGE K N N REV", "ZRANGE K F F BYSCORE LIMIT N N",
                   "ZREMRANGEBYRANK K N N", "ZUNIONSTORE K 2 K K WEIGHTS F F", "GEOHASH K E",
                   "GEOSEARCH K FROMMEMBER E BYRADIUS F km COUNT N"],
    "RPUSH K #": ["LRANGE K N N", "LSET K N E", "LREM K N E", "LTRIM K N N", "LPOS K E RANK N COUNT N MAXLEN N",
                  "LPOP K N", "SORT K LIMIT N N"],
    "XADD K 1-# f v": ["XADD K U-* f v", "XADD K MAXLEN ~ N LIMIT N * f v", "XSETID K U-U ENTRIESADDED N",
                       "XGROUP CREATE K g 0 ENTRIESREAD N", "XGROUP SETID K g U-U ENTRIESREAD N",
                       "XREADGROUP GROUP g E CLAIM N STREAMS K >", "XCLAIM K g E 0 1-E IDLE N RETRYCOUNT N FORCE",
                       "XAUTOCLAIM K g E N 0", "XPENDING K g IDLE N - + N", "XINFO STREAM K FULL COUNT N"],
}


def draw_words(dice, template):
    return re.sub(r"\b[A-Z]\b", lambda letter: str(dice.choice(ARGUMENTS[letter[0]])), template).split()


def draw_commands(dice):
    add, for_type = dice.choice(list(TYPES.items()))
    elements = 700 if dice.random() < 0.05 else 3
    templates = ["DEL K", *(add.replace("#", str(element + 1)) for element in range(elements)),
                 *dice.choices(3 * for_type + FOR_ANY_TYPE, k=40)]
    return [draw_words(dice, template) for template in templates]


class ExtremeNumbers(EndingTestCase):
    def setUp(self):
        self.root = self.enterContext(Workplace("extreme-numbers"))

    def check(self, nodes, rounds):
        dice = random.Random(1)
        clients = [self.enterContext(node.client(60)) for node in nodes]
        for _ in range(rounds):
            client = dice.choice(clients)
            *_, info, payload = client.pipeline([*draw_commands(dice), ("INFO", "keyspace"), ("DUMP", "key")])
            self.assertNotIn(b"avg_ttl=-", info)
            if payload is not None:
                self.assertEqual(client.call("RESTORE", "key", 0, payload, "REPLACE"), b"OK")

    def test_on_one_server(self):
        self.check([self.enterContext(Node(SERVER, self.root, "server"))], 1500)

    def test_on_a_cluster(self):
        cluster = Cluster(SERVER, self.root, PATIENT)
        self.addCleanup(cluster.stop)
        self.check(cluster.form(3).nodes, 500)


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main()
