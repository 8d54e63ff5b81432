#!/usr/bin/python3
"""The commands of Redis 8.10 and 8.12 equal a model, through any node and on a replica that runs Redis 7.0.

No packaged server has these versions, so the model follows their source code.

usage: newest_commands_test.py SERVER [OneServer | ThreeNodes | ThreeLinearizableNodes | FiveNodes | ...]
"""
import random
import select
import sys
import unittest

from harness.cases import ServersCase
from harness.client import ErrorReply, checked
from harness.cluster import PATIENT, default_cluster, sharded_cluster
from harness.wait import wait_for

SERVER = None
FAR_MS = 4 * 10**12
LISTS, ZSETS, SETS = ([f"{kind}:{number}" for number in range(3)] for kind in ("list", "zset", "set"))


class Model:
    """Each of its draws returns a command and its reply."""

    def __init__(self, rng):
        self.rng, self.expiring = rng, set()
        self.values = {key: make() for keys, make in ((LISTS, list), (ZSETS, dict), (SETS, set)) for key in keys}

    def count(self):
        return self.rng.choice([1, 1, 2, 3, 40, 700])

    def names(self, count):
        return [b"name-%d" % self.rng.randrange(900) for _ in range(count)]

    def draw(self):
        step = self.rng.choice([self.add, self.expire, *[self.move_elements, self.move_range, self.move_named] * 2,
                                self.count_members])()
        self.expiring = {key for key in self.expiring if self.values[key]}
        return step

    def add(self):
        key, names = self.rng.choice(list(self.values)), self.names(self.count())
        value = self.values[key]
        before = len(value)
        if key in LISTS:
            value += names
            return ["RPUSH", key, *names], len(value)
        if key in SETS:
            value.update(names)
            return ["SADD", key, *names], len(value) - before
        scores = {name: self.rng.randrange(-40, 40) / 8 for name in names}
        value |= scores
        return ["ZADD", key, *(word for name in scores for word in (scores[name], name))], len(value) - before

    def expire(self):
        key = self.rng.choice(LISTS + ZSETS)
        self.expiring.add(key)
        return ["PEXPIREAT", key, FAR_MS], int(bool(self.values[key]))

    def move_elements(self):
        keys, ends = self.rng.choices(LISTS, k=2), self.rng.choices(["LEFT", "RIGHT"], k=2)
        many = [self.rng.choice(["COUNT", "EXACTLY"]), self.count(), self.rng.choice(["OBO", "BULK"])]
        options = self.rng.choice([[], many, many, many])
        how, count, order = options or ["COUNT", 1, "OBO"]
        source, target = (self.values[key] for key in keys)
        command = ["LMOVEM", *keys, *ends, *options]
        if len(source) < (count if how == "EXACTLY" else 1):
            return command, None
        block = slice(count) if ends[0] == "LEFT" else slice(-count, None)
        moved = source[block]
        del source[block]
        if order == "OBO" and ends[0] == ends[1]:
            moved.reverse()
        at = 0 if ends[1] == "LEFT" else len(target)
        target[at:at] = moved
        return self.rng.choice([command, ["BLMOVEM", *keys, *ends, 0, *options]]), moved

    def transfer(self, keys, names):
        source, target = (self.values[key] for key in keys)
        moved = {} if source is target else {name: source.pop(name) for name in dict.fromkeys(names)}
        target |= moved
        return [[name, b"%g" % score] for name, score in moved.items()] or None

    def ranked(self, key):
        return sorted(self.values[key], key=lambda name: (self.values[key][name], name))

    def move_range(self):
        keys, count = self.rng.choices(ZSETS, k=2), self.rng.choice([None, self.count()])
        limit, end, names = ["COUNT", count] if count else [], self.rng.choice(["MIN", "MAX"]), self.ranked(keys[0])
        if self.rng.random() < 0.4:
            low, high = sorted(self.rng.sample(range(-6, 6), 2))
            inside = [name for name in names if low < self.values[keys[0]][name] <= high]
            return ["ZMOVE", *keys, "BYSCORE", f"({low}", high, *limit], self.transfer(keys, inside[:count])
        blocks = (names or keys[0] == keys[1]) and self.rng.random() < 0.5
        command = ["BZMOVE", *keys, end, 0, *limit] if blocks else ["ZMOVE", *keys, end, *limit]
        return command, self.transfer(keys, names[::1 if end == "MIN" else -1][:count or 1])

    def move_named(self):
        keys, names = self.rng.choices(ZSETS, k=2), self.names(self.count()) * 2
        source, target = (self.values[key] for key in keys)
        rule, listed = self.rng.choice([[], ["NX"], ["XX"]]), ["MEMBERS", len(names), *names]
        chosen = [name for name in names if name in source and (not rule or (name in target) == (rule == ["XX"]))]
        return ["ZMOVEMEMBER", *keys, *self.rng.choice([rule + listed, listed + rule])], self.transfer(keys, chosen)

    def count_members(self):
        keys, limit = self.rng.choices([*SETS, "none"], k=self.rng.randint(1, 4)), self.rng.choice([0, self.count()])
        first, *others = (self.values.get(key, set()) for key in keys)
        name, options, members = self.rng.choice([("SDIFFCARD", [], first.difference(*others)),
                                                  ("SUNIONCARD", [], first.union(*others)),
                                                  ("SUNIONCARD", ["APPROX"], first.union(*others))])
        return [name, len(keys), *keys, *options, "LIMIT", limit], min(len(members), limit or len(members))

    def readings(self):
        for key in LISTS:
            yield ["LRANGE", key, 0, -1], self.values[key]
        for key in ZSETS:
            yield ["ZRANGE", key, 0, -1, "WITHSCORES"], [word for name in self.ranked(key)
                                                         for word in (name, b"%g" % self.values[key][name])]
        for key in LISTS + ZSETS:
            yield ["PEXPIRETIME", key], FAR_MS if key in self.expiring else -1 if self.values[key] else -2


def ids_in(reply):
    return {key.decode(): [int(entry[0].split(b"-")[0]) for entry in entries] for key, entries in reply or []}


class Commands:
    """The tests of all forms. A subclass starts the nodes."""

    def setUp(self):
        super().setUp()
        self.seed = random.randrange(10**6)
        self.rng, self.nodes = random.Random(self.seed), self.start_nodes()
        self.clients = [self.enterContext(node.client(60)) for node in self.nodes]

    def ask(self, text):
        return self.rng.choice(self.clients).ask(*text.split())

    def test_all(self):
        """A ring takes seconds to form, so they share one."""
        for name in sorted(name for name in dir(self) if name.startswith("check_")):
            with self.subTest(name, seed=self.seed):
                self.ask("FLUSHALL")
                getattr(self, name)()

    def start_redis_replica(self):
        replica = self.new_node("redis-server", "replica", "--save", "", "--replicaof", *self.nodes[-1].address)
        replica.start().wait_ready()
        wait_for("Redis follows", lambda: replica.info("replication")["master_link_status"] == "up")
        return replica

    def check_random_commands(self):
        replica = self.start_redis_replica() if len(self.nodes) <= 3 else None  # a sharded ring can have none
        model = Model(self.rng)
        for _ in range(20):
            for command, reply in [*(model.draw() for _ in range(30)), *model.readings()]:
                client = self.rng.choice(self.clients)
                is_wrapped = self.rng.random() < 0.2
                got = client.pipeline([["MULTI"], command, ["EXEC"]])[-1][0] if is_wrapped else client.ask(*command)
                self.assertEqual(got, reply, command[:9])
            if replica:
                wait_for("Redis has the same values",
                         lambda: all(replica.call(*command) == reply for command, reply in model.readings()))
                self.assertEqual(replica.info("stats")["unexpected_error_replies"], "0")
        if replica:
            replica.kill()

    def check_errors_change_nothing(self):
        for command in "RPUSH l a b", "ZADD z 1 a", "SADD s a", "XADD x 1 f v":
            self.ask(command)
        for error, commands in {
            "WRONGTYPE": "LMOVEM l z LEFT LEFT, LMOVEM z l LEFT LEFT, BLMOVEM l z LEFT LEFT 0, ZMOVE z l MIN, "
                         "BZMOVE l z MAX 0, ZMOVEMEMBER z l MEMBERS 1 a, SUNIONCARD 2 s l, SDIFFCARD 2 none l",
            "syntax": "LMOVEM l m UP LEFT, LMOVEM l m LEFT LEFT COUNT 1, LMOVEM l m LEFT LEFT COUNT 1 ANY, "
                      "LMOVEM l m LEFT LEFT SOME 1 OBO, ZMOVE z y MID, MOVE l 1 NOW, ZMOVE z y MIN COUNT, "
                      "BZMOVE z y BYSCORE 0, ZMOVEMEMBER z y MEMBERS 1 a b, ZMOVEMEMBER z y NX NX NX, "
                      "SDIFFCARD 1 s APPROX, SUNIONCARD 1 s LIMIT",
            "greater than 0": "LMOVEM l m LEFT LEFT EXACTLY 0 OBO, BZMOVE z y MIN 0 COUNT 0, SUNIONCARD 0 s, "
                              "ZMOVE z y MIN COUNT 0, ZMOVE z y BYSCORE 0 1 COUNT 0, ZMOVE z y MIN COUNT -1",
            "number of arguments": "ZMOVE z y BYSCORE 1",
            "positive": "ZMOVEMEMBER z y MEMBERS 0 a, XREAD MAXCOUNT 0 STREAMS x 0, XREAD MAXSIZE -1 STREAMS x 0",
            "timeout": "BLMOVEM l m LEFT LEFT -1, BZMOVE z y MIN soon", "not a float": "ZMOVE z y BYSCORE a 1",
            "must match": "ZMOVEMEMBER z y MEMBERS 2 a", "not compatible": "ZMOVEMEMBER z y NX MEMBERS 1 a XX",
            "equal to COUNT": "XREAD COUNT 2 MAXCOUNT 1 STREAMS x 0",
            "Torc doesn't have": "SADDEX s, HIMPORT SET, BLESS SET l NO-EVICT, PHSET p, BACKUP START, ACL SETROLE r",
        }.items():
            for command in commands.split(", "):
                reply = self.ask(command)
                self.assertIsInstance(reply, ErrorReply, command)
                self.assertIn(error, str(reply), command)
        self.assertEqual([self.ask(read) for read in ("LLEN l", "ZCARD z", "DBSIZE")], [2, 1, 4])

    def check_events_of_moves(self):
        for client in self.clients:
            client.call("CONFIG", "SET", "notify-keyspace-events", "KAn")
        with self.nodes[0].client(20) as listener:
            listener.call("PSUBSCRIBE", "__keyspace@0__:{e}*")
            wait_for("every node sends events", lambda: all(
                self.clients[0].pipeline([["SET", "{e}probe", 1], ["DEL", "{e}probe"]])
            ) and select.select([listener.socket], [], [], 0.1)[0])
            for command, events in {
                "ZADD {e}a 1 m 2 n 3 o 4 p": "a:new a:zadd",
                "ZMOVE {e}a {e}b MIN": "b:new a:zpopmin b:zadd",
                "BZMOVE {e}a {e}b MAX 0": "a:zpopmax b:zadd",
                "ZMOVE {e}a {e}b BYSCORE 2 2": "a:zrem b:zadd",
                "ZMOVEMEMBER {e}a {e}b MEMBERS 1 o": "a:zrem a:del b:zadd",
                "ZADD {e}a 1 m": "a:new a:zadd",
                "ZMOVE {e}a {e}b MIN COUNT 9": "a:zpopmin a:del",  # the target has it already
                "DEL {e}b": "b:del",
            }.items():
                self.clients[0].call(*command.split())
                heard = (b"%s:%s" % (channel.split(b"}")[1], event) for _, _, channel, event in iter(listener.read, 0))
                of_sets = (event.decode() for event in heard if not event.startswith(b"probe"))
                self.assertEqual(" ".join(next(of_sets) for _ in events.split()), events, command)
        for client in self.clients:
            client.call("CONFIG", "SET", "notify-keyspace-events", "")

    def check_a_move_replaces_a_value(self):
        with self.rng.choice(self.nodes).client(60) as other:
            other.call("SELECT", 1)
            for size in 1, 5000:
                elements = [b"element-%d" % number for number in range(size)]
                checked(other.pipeline([["DEL", "k"], ["SADD", "k", *elements], ["PEXPIREAT", "k", FAR_MS]]))
                self.clients[0].call("RPUSH", "k", *elements)
                self.assertEqual([self.ask(f"MOVE k 1 {option}") for option in ("", "REPLACE", "REPLACE")], [0, 1, 0])
                self.assertEqual(other.pipeline([["LRANGE", "k", 0, -1], ["TTL", "k"]]), [elements, -1])

    def block(self, text):
        def blocked():
            return sum(int(node.info("clients")["blocked_clients"]) for node in self.nodes)

        before, client = blocked(), self.enterContext(self.rng.choice(self.nodes).client(20))
        client.send([text.split()])
        wait_for("the client is blocked", lambda: blocked() > before)
        return client

    def check_a_client_that_needs_more_elements_holds_nobody_up(self):
        for source, target in ("{a}from", "{a}to"), ("from", "to"):
            three, two = (self.block(f"BLMOVEM {source} {target} LEFT RIGHT 0 EXACTLY {n} BULK") for n in (3, 2))
            one = self.block(f"BLPOP {source} 0")
            self.ask(f"RPUSH {source} a")
            self.assertEqual(one.read(), [source.encode(), b"a"])
            self.ask(f"RPUSH {source} b")
            self.ask(f"LINSERT {source} AFTER b c")
            self.assertEqual(two.read(), [b"b", b"c"])
            self.ask(f"RPUSH {source} d e")
            self.assertEqual(select.select([three.socket], [], [], 0.2)[0], [])
            self.ask(f"RPUSH {source} f g")
            self.assertEqual(three.read(), [b"d", b"e", b"f"])
            self.assertIsNone(self.ask(f"BLMOVEM {source} {target} LEFT RIGHT 0.05 EXACTLY 2 BULK"))
            self.assertEqual(b"".join(self.ask(f"LRANGE {target} 0 -1")), b"bcdef")

    def check_a_client_that_waits_to_fill_a_list_holds_nobody_up(self):
        first, second = (self.block(f"BLMOVEM {keys} LEFT RIGHT 0 EXACTLY 2 BULK") for keys in ("a b", "b c"))
        self.ask("RPUSH b 1 2")
        self.assertEqual(second.read(), [b"1", b"2"])
        self.ask("RPUSH a 3 4")
        self.assertEqual(first.read(), [b"3", b"4"])

    def check_blocked_moves_are_served_in_order(self):
        first, second = self.block("BZMOVE ready taken MAX 0 COUNT 2"), self.block("BZMOVE ready taken MIN 0 COUNT 2")
        third = self.block("BZPOPMIN taken 0")
        self.ask("ZADD ready 1 a 2 b 3 c")
        self.assertEqual([first.read(), second.read()], [[[b"c", b"3"], [b"b", b"2"]], [[b"a", b"1"]]])
        self.assertEqual(third.read()[0], b"taken")

    def check_limits_of_stream_reads(self):
        checked(self.clients[0].pipeline([*(["XADD", key, n, "f", "v" * 100] for key in "xy" for n in range(1, 5)),
                                          *(["XGROUP", "CREATE", key, "g", 0] for key in "xy")]))
        group = "XREADGROUP GROUP g c"
        for command, ids in {
            "XREAD MAXCOUNT 6 STREAMS x y 0 0": {"x": [1, 2, 3, 4], "y": [1, 2]},
            "XREAD COUNT 2 MAXCOUNT 3 STREAMS x y 0 0": {"x": [1, 2], "y": [1]},
            "XREAD MAXCOUNT 4 STREAMS x y 0 0": {"x": [1, 2, 3, 4]},
            "XREAD MAXSIZE 1 STREAMS x y 4 0": {"y": [1]},
            "XREAD MAXSIZE 300 MAXCOUNT 7 STREAMS x y 2 0": {"x": [3, 4], "y": [1]},
            f"{group} COUNT 2 MAXCOUNT 3 STREAMS x y > >": {"x": [1, 2], "y": [1]},
            f"{group} MAXSIZE 1 STREAMS x y > >": {"x": [3]},
            f"{group} MAXSIZE 200 STREAMS x y 0 0": {"x": [1, 2]},
            f"{group} MAXSIZE 9000 MAXCOUNT 3 STREAMS x y 1 0": {"x": [2, 3], "y": [1]},
            f"{group} MAXSIZE 1 CLAIM 0 STREAMS y x > >": {"y": [1]},
            f"{group} STREAMS x y > >": {"x": [4], "y": [2, 3, 4]},
        }.items():
            self.assertEqual(ids_in(self.ask(command)), ids, command)
        readers = [self.block(f"{group}{n} MAXSIZE 1 BLOCK 0 STREAMS x >") for n in range(2)]
        checked(self.clients[0].pipeline([["MULTI"], *(["XADD", "x", n, "f", "v"] for n in (5, 6)), ["EXEC"]]))
        self.assertEqual([ids_in(reader.read()) for reader in readers], [{"x": [5]}, {"x": [6]}])


class OneServer(Commands, ServersCase):
    def start_nodes(self):
        return [self.new_node(SERVER, "torc").start().wait_ready()]


class ThreeNodes(Commands, ServersCase):
    options = ()

    def start_nodes(self):
        cluster = default_cluster(SERVER, self.root, *PATIENT, *self.options)[0]
        self.addCleanup(cluster.stop)
        return cluster.nodes


class ThreeLinearizableNodes(ThreeNodes):
    options = ("--cluster-linearizable", "yes")


class FiveNodes(Commands, ServersCase):
    is_linearizable = False

    def start_nodes(self):
        cluster = sharded_cluster(SERVER, self.root, *PATIENT, linearizable=self.is_linearizable)
        self.addCleanup(cluster.stop)
        return cluster.nodes


class FiveLinearizableNodes(FiveNodes):
    is_linearizable = True


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main()
