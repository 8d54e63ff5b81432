#!/usr/bin/python3
"""Commands, transactions and scripts on several slots of five nodes, compared with a single server.

usage: cross_shard_test.py SERVER [Leaderless | Linearizable | MovingKeys | MovingLinearizableKeys | AllCoordinate]
"""
import collections
import concurrent.futures
import itertools
import json
import random
import re
import sys
import time
import unittest

from harness.cases import EndingTestCase
from harness.client import ErrorReply, as_map
from harness.cluster import PATIENT, sharded_cluster
from harness.colocation import changing_rules, colocate
from harness.node import Node, Workplace
from harness.wait import wait_for

SERVER = None
FAR = 4_000_000_000_000
RUN_ALL = ("local replies = {} for i, words in ipairs(cjson.decode(ARGV[1])) do "
           "replies[i] = redis.pcall(unpack(words)) end return replies")
# A capital letter after $ stands for one of three keys of a type, and the digits for a number below them.
TEMPLATES = """
    SET $K v$9 | APPEND $K v$9 | SETRANGE $K $40000 x | GETRANGE $K $30000 30010 | STRLEN $K | SETBIT $K $99 1
    INCRBY $N $9 | INCRBYFLOAT $N 0.5 | MSETNX $N 1 $N 2 | MGET $N $N | GETDEL $N | BITOP OR $K $K $K | RENAME $N $N
    LPUSH $L e$9 e$9 | RPUSH $L e$9 | LPOP $L $5 | RPOP $L | LMOVE $L $L LEFT LEFT | RPOPLPUSH $L $L | LSET $L $2000 x
    LMOVE $L $L RIGHT RIGHT | LMPOP 2 $L $L RIGHT COUNT 3 | LINDEX $L $3000 | LTRIM $L 1 -2 | LREM $L 0 e$3000
    LMOVEM $L $L LEFT LEFT COUNT 4 OBO | LMOVEM $L $L RIGHT LEFT EXACTLY 6 BULK | LMOVEM $L $L RIGHT RIGHT COUNT 9 BULK
    ZMOVE $Z $Z MIN COUNT $5 | ZMOVE $Z $Z BYSCORE $3000 +inf COUNT 40 | ZMOVEMEMBER $Z $Z NX MEMBERS 2 m$3000 m$5
    SUNIONCARD 3 $S $S $S | SDIFFCARD 2 $S $S LIMIT $4000 | XREADGROUP GROUP g c MAXSIZE $200 STREAMS $X $X > >
    COPY $L $L REPLACE | RENAMENX $L $L | SORT $L ALPHA LIMIT $9 9 GET H$3->f7 STORE out | LRANGE out 0 -1
    HSET $H f$4000 $9 | HDEL $H f$3000 | HINCRBY $H f$3000 2 | HMGET $H f$3000 f$3000 f$3000 | COPY $H $H REPLACE
    HPEXPIREAT $H $FAR FIELDS 1 f$9 | HPEXPIRETIME $H FIELDS 1 f$9 | HLEN $H
    SADD $S m$4000 | SMOVE $S $S m$3000 | SUNIONSTORE $S $S $S | SINTERCARD 2 $S $S | SISMEMBER $S m$3000
    ZADD $Z $3000 m$4000 | ZPOPMIN $Z $3 | ZMPOP 2 $Z $Z MAX COUNT 2 | ZINCRBY $Z 1.5 m$3000 | ZRANK $Z m$3000
    ZUNIONSTORE $Z 2 $Z $Z AGGREGATE MAX | ZREMRANGEBYRANK $Z 5 7 | ZRANGESTORE zout $Z 0 $99 | ZCARD zout
    XADD $X 9000-* f $9 | XADD $X MAXLEN 2900 9000-* f v | XREADGROUP GROUP g c$2 COUNT 3 STREAMS $X $X > >
    XACK $X g $30-0 | XPENDING $X g | XDEL $X $3000-0 | XRANGE $X $3000 + COUNT 2 | COPY $X $X REPLACE
    PFADD $P $999 | PFMERGE $P $P $P | PFCOUNT $P $P | BF.ADD $B $99 | BF.EXISTS $B $99 | COPY $B $B REPLACE
    JSON.ARRAPPEND $J .a $9 | JSON.MGET $J $J .a[-1] | COPY $J $J REPLACE
    PEXPIREAT $L $FAR | PERSIST $L | PEXPIRETIME $L | MOVE $N 1 | COPY $H $H DB 1 REPLACE
    LPUSH $H wrong | EXISTS $N $L
"""
READS = {"K": "GET", "N": "GET", "L": "LRANGE 0 -1", "H": "HGETALL", "S": "SMEMBERS", "Z": "ZRANGE 0 -1 WITHSCORES",
         "X": "XRANGE - +", "P": "PFCOUNT", "B": "BF.CARD", "J": "JSON.GET"}


def first_values():
    """The first key of each type is in pages, and the second is small."""
    for number, size in (("0", 3000), ("1", 5)):
        items = range(1, size + 1)
        yield "SETRANGE", "K" + number, 10 * size, "x"
        yield "RPUSH", "L" + number, *(f"e{i}" for i in items)
        yield "HSET", "H" + number, *(word for i in items for word in (f"f{i}", i))
        yield "SADD", "S" + number, *(f"m{i}" for i in items)
        yield "ZADD", "Z" + number, *(word for i in items for word in (i, f"m{i}"))
        yield "EVAL", "for i = 1, ARGV[1] do redis.call('XADD', KEYS[1], i, 'f', i) end", 1, "X" + number, size
        yield "XGROUP", "CREATE", "X" + number, "g", 0
        yield "BF.RESERVE", "B" + number, 0.01, 20 * size
        yield "JSON.SET", "J" + number, ".", json.dumps({"a": list(items)})


def random_command(rng):
    def fill(match):
        name = match[1]
        if name.isdigit():
            return str(rng.randrange(int(name)))
        return str(FAR) if name == "FAR" else name + str(rng.randrange(3))

    return re.sub(r"\$(FAR|[A-Z]|\d+)", fill, rng.choice(re.split(r"[|\n]", TEMPLATES.strip()))).split()


def comparable(reply):
    if isinstance(reply, list):
        return [comparable(item) for item in reply]
    return str(reply) if isinstance(reply, ErrorReply) else reply


def unordered(replies):
    """An error is compared too: the random commands may give a hash's name to a list."""
    return [sorted(reply) if isinstance(reply, list) else comparable(reply) for reply in replies]


def transaction(client, *commands):
    return client.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]


class FiveNodes(EndingTestCase):
    linearizable = False
    options = ()

    @classmethod
    def setUpClass(cls):
        cls.workplace = Workplace("cross-shard")
        cls.workplace.keep = True  # in case the cluster doesn't form
        cls.root = cls.enterClassContext(cls.workplace)
        cls.cluster = sharded_cluster(SERVER, cls.root, *PATIENT, "--io-threads", "2", *cls.options,
                                      linearizable=cls.linearizable)
        cls.addClassCleanup(cls.cluster.stop)
        colocate(cls.cluster.nodes, "AUTO", "OFF")  # a rule would spare the keys their transactions
        time.sleep(3)  # a new coordinator gives stream entries sequence numbers of its own
        if cls.linearizable:
            cls.cluster.wait_for_leaders()  # under TSan, 1,024 new groups need longer than a command may wait
        cls.workplace.keep = False

    def ended(self, failed):
        self.workplace.keep |= failed

    def setUp(self):
        super().setUp()
        self.clients = [self.enterContext(node.client(30)) for node in self.cluster.nodes]
        self.client = self.clients[0]
        self.client.call("FLUSHALL")

    def tearDown(self):
        self.cluster.check_alive()
        wait_for("no lock is left", lambda: self.total("transaction_lock_tables") == 0)

    def total(self, field):
        return sum(int(node.field(field)) for node in self.cluster.nodes)

    def configure(self, directive, value):
        for node in self.cluster.nodes:
            self.addCleanup(node.call, "CONFIG", "SET", *node.call("CONFIG", "GET", directive))
            node.call("CONFIG", "SET", directive, value)

    def block(self, client, *command):
        blocked = self.total("blocked_clients")
        client.send([command])
        wait_for("the client blocks", lambda: self.total("blocked_clients") > blocked)

    def compare_with_one_server(self, rounds, transactions_above=200):
        single = self.enterContext(self.enterContext(Node(SERVER, self.root, "single")).client())
        rng = random.Random(1)

        def compare(commands, shape=comparable):
            replies = rng.choice(self.clients).pipeline(commands)
            self.assertEqual(shape(replies), shape(single.pipeline(commands)), commands)

        for _ in rounds:
            for command in [("FLUSHALL",), *first_values()]:
                compare([command])
            for _ in range(120):
                some = [random_command(rng) for _ in range(rng.randint(2, 6))]
                compare(rng.choice([some[:1], [("MULTI",), *some, ("EXEC",)], [("EVAL", RUN_ALL, 0, json.dumps(some))],
                                    [("EVAL", RUN_ALL, 1, some[0][1], json.dumps(some))]]))
            for db, (letter, read), number in itertools.product((0, 1), READS.items(), "012"):
                name, *rest = read.split()
                compare([("SELECT", db), (name, letter + number, *rest), ("SELECT", 0)],
                        unordered if letter in "HS" else comparable)
        self.assertGreater(self.total("transactions_completed"), transactions_above)


class AllCoordinate(FiveNodes):
    """This mode has no transactions, so it relies on what each command declares to change."""
    options = ("--cluster-coordinators", "all")

    def test_random_commands_do_what_they_do_on_one_server_or_are_refused(self):
        single = self.enterContext(self.enterContext(Node(SERVER, self.root, "single")).client())
        rng = random.Random(1)
        refused = 0
        for command in [*first_values(), *(random_command(rng) for _ in range(2000))]:
            reply = comparable(rng.choice(self.clients).ask(*command))
            if isinstance(reply, str) and reply.startswith("CROSSSLOT"):
                refused += 1
            else:
                self.assertEqual(reply, comparable(single.ask(*command)), command)
        self.assertIn(refused, range(100, 600))


class MovingKeys(FiveNodes):
    def test_random_commands_do_what_they_do_on_one_server(self):
        with changing_rules(self.cluster.nodes[0], [f"{letter}*" for letter in READS]) as changes:
            # Under a sanitizer all changes may fall into one round, which has about 130 to 190 transactions.
            rounds = itertools.takewhile(lambda _: len(changes) < 8 or self.total("transactions_completed") <= 150,
                                         range(300))
            self.compare_with_one_server(rounds, 150)
        self.assertGreater(self.total("colocation_moved_keys"), 50)


class MovingLinearizableKeys(MovingKeys):
    linearizable = True


class Leaderless(FiveNodes):
    def test_random_commands_do_what_they_do_on_one_server(self):
        self.compare_with_one_server(range(3))

    def test_concurrent_transfers_keep_the_total(self):
        accounts = [f"account{number}" for number in range(6)]
        script = "redis.call('DECR', KEYS[1]) return redis.call('INCR', ARGV[1])"

        def work(client):
            rng, balances = random.Random(client.address[1]), collections.Counter()
            for _ in range(30):
                one, two, three = rng.sample(accounts, 3)
                client.call("EVAL", script, 1, one, two)
                self.assertIsInstance(transaction(client, ("DECR", two), ("INCR", three)), list)
                balances.update({one: -1, three: 1})
                seen = client.pipeline([("MULTI",), ("MGET", *accounts), ("EXEC",)])[-1][0]
                self.assertEqual(sum(int(balance or 0) for balance in seen), 0)
            return balances

        with concurrent.futures.ThreadPoolExecutor(5) as pool:
            shares = list(pool.map(work, self.clients))
        self.assertEqual([int(balance) for balance in self.client.call("MGET", *accounts)],
                         [sum(share[account] for share in shares) for account in accounts])

    def test_watch_notices_each_change_and_nothing_else(self):
        for watched, change, runs in [("a", [], True), ("ab", [("SET", "other", 1)], True),
                                      ("a", [("SET", "a", 1)], False), ("ab", [("SET", "b", 1), ("DEL", "b")], False),
                                      ("ab", [("RENAME", "a", "x")], False)]:
            with self.subTest(change=change):
                self.client.call("SET", "a", 1)
                self.client.call("WATCH", *watched)
                self.clients[1].pipeline(change)
                self.assertEqual(transaction(self.client, ("SET", "c", 1)), [b"OK"] if runs else None)

    def test_blocked_clients_are_served_in_their_order(self):
        for client, keys in zip(self.clients[1:], ["ab", "b", "cb", "ba"]):
            self.block(client, "BLPOP", *keys, 0)
        self.client.call("RPUSH", "b", 1, 2, 3, 4)
        self.assertEqual([client.read()[1] for client in self.clients[1:]], [b"1", b"2", b"3", b"4"])

    def test_a_move_does_not_overtake_a_blocked_client(self):
        for source, target in ["ab", "ba"] * 3:
            self.block(self.clients[1], "BLMOVE", source, target, "LEFT", "LEFT", 0)
            self.assertEqual(self.client.pipeline([("RPUSH", source, 1), ("RPOPLPUSH", source, target)]), [1, None])
            self.assertEqual([self.clients[1].read(), self.client.call("DEL", target)], [b"1", 1])

    def test_a_blocked_client_ignores_a_key_of_another_type(self):
        self.block(self.clients[1], "BLPOP", "a", "b", 0)
        self.client.pipeline([("SET", "a", 1), ("RPUSH", "b", 2)])
        self.assertEqual(self.clients[1].read(), [b"b", b"2"])
        self.block(self.clients[1], "BLPOP", "c", 1.5)
        self.client.call("SET", "c", 1)
        self.assertIsNone(self.clients[1].read())

    def test_a_blocked_client_that_has_lost_its_rights_takes_nothing(self):
        self.client.call("ACL", "SETUSER", "worker", "on", "nopass", "+@all", "~*")
        self.client.call("AUTH", "worker", "")
        self.block(self.client, "BLPOP", "a", "b", 0)
        self.cluster.nodes[0].call("ACL", "SETUSER", "worker", "resetkeys")
        self.clients[1].call("RPUSH", "b", 1)
        self.assertEqual([self.client.read().code, self.clients[1].call("LLEN", "b")], ["NOPERM", 1])

    def test_a_collection_above_max_entry_size_is_renamed_whole(self):
        self.configure("max-entry-size", "2kb")
        self.client.pipeline([("XADD", "a", "*", "field", "x" * 100)] * 100)
        self.assertEqual(self.client.pipeline([("RENAME", "a", "b"), ("XLEN", "b")]), [b"OK", 100])

    def test_large_values_of_each_type_move_in_parts(self):
        single = self.enterContext(self.enterContext(Node(SERVER, self.root, "single")).client())
        items = [f"{number}-" * 250 for number in range(1000, 4000)]
        pairs = [word for number, item in enumerate(items) for word in (number, item)]
        for build, reads in [
                ([("RPUSH", "a", *items)], [("LRANGE", 0, -1)]),
                ([("SADD", "a", *items)], [("SORT_RO", "ALPHA")]),
                ([("ZADD", "a", *pairs)], [("ZRANGE", 0, -1, "WITHSCORES")]),
                ([("HSET", "a", *pairs), ("HPEXPIREAT", "a", FAR, "FIELDS", 1, 7)],
                 [("HMGET", *range(3000)), ("HLEN",), ("HPEXPIRETIME", "FIELDS", 2, 7, 8)]),
                ([*(("XADD", "a", number + 1, "f", item) for number, item in enumerate(items)), ("XDEL", "a", 3000),
                  ("XGROUP", "CREATE", "a", "g", 0),
                  ("XREADGROUP", "GROUP", "g", "c", "COUNT", 2, "STREAMS", "a", ">")],
                 [("XRANGE", "-", "+"), ("XPENDING", "g"), ("XADD", "3000-*", "f", "v")]),
                ([("SET", "a", "".join(items))], [("GET",)]),
                ([("SET", "a", "".join(items)), ("APPEND", "a", "paged")], [("GET",)]),
                ([("BF.RESERVE", "a", 0.001, 2_000_000), ("BF.ADD", "a", 1)], [("BF.MEXISTS", 1, 2), ("BF.INFO",)]),
                ([("JSON.SET", "a", ".", json.dumps(items))], [("JSON.GET",)])]:
            commands = [("DEL", "a", "c"), ("SET", "b", "old"), *build, ("PEXPIREAT", "a", FAR), ("RENAME", "a", "b"),
                        ("COPY", "b", "c"), ("EXISTS", "a", "b"), ("PEXPIRETIME", "c"),
                        *((name, "c", *rest) for name, *rest in reads)]
            with self.subTest(reads=reads[0][0]):
                self.assertTrue(self.client.pipeline(commands) == single.pipeline(commands))
        self.client.pipeline([("DEL", "a"), ("RPUSH", "a", *items)])
        self.assertEqual(transaction(self.client, ("RPUSH", "a", "last"), ("RENAME", "a", "b")), [3001, b"OK"])
        self.assertTrue(self.client.call("LRANGE", "b", 0, -1) == [item.encode() for item in (*items, "last")])

    def test_a_string_that_looks_like_a_large_value_is_a_string(self):
        self.client.call("SET", "a", "1" * 20)
        union, payload = transaction(self.client, ("ZUNIONSTORE", "b", 1, "a"), ("DUMP", "a"))
        self.assertEqual([union.code, payload], ["WRONGTYPE", self.client.call("DUMP", "a")])

    def test_above_maxmemory_a_transaction_may_delete_but_not_add(self):
        self.client.call("MSET", "a", 1, "b", 2)
        self.configure("maxmemory", 1)
        self.assertEqual(self.client.pipeline([("EVAL", "redis.call('MSET', 'c', 1, 'd', 1)", 0)])[0].code, "OOM")
        self.assertEqual(self.client.call("EVAL", "return redis.call('DEL', 'a', 'b')", 0), 2)

    def test_a_transaction_waits_while_a_migration_holds_its_key(self):
        self.client.call("SET", "sent", "old")
        for digest in ("", "outdated"):
            self.client.call("TORC.MIGRATE", "TAKE", "sent", "token", digest, 5000)
        self.clients[1].send([("RENAME", "sent", "renamed")])
        time.sleep(0.3)
        self.assertEqual(self.client.call("GET", "sent"), b"old")
        self.client.call("TORC.MIGRATE", "RELEASE", "sent", "token")
        self.assertEqual(self.clients[1].read(), b"OK")

    def test_functions_are_not_changed_after_a_script(self):
        reply = transaction(self.client, ("EVAL", "return 1", 2, "a", "b"), ("FUNCTION", "FLUSH"))
        self.assertIn("can't change functions", str(reply))

    def test_a_blocked_command_ends_without_taking_anything(self):
        began = time.monotonic()
        self.assertIsNone(self.client.call("BRPOP", "a", "b", 0.3))
        self.assertGreater(time.monotonic() - began, 0.25)
        number = self.client.call("CLIENT", "ID")
        self.block(self.client, "BLMOVE", "a", "b", "LEFT", "LEFT", 0)
        self.assertEqual(self.cluster.nodes[0].call("CLIENT", "UNBLOCK", number, "ERROR"), 1)
        self.assertEqual(self.client.read().code, "UNBLOCKED")
        self.block(self.clients[1], "BRPOP", "a", "b", 0)
        self.clients[1].close()
        wait_for("the client has left", lambda: self.total("blocked_clients") == 0)
        self.assertEqual(self.client.pipeline([("RPUSH", "a", 1), ("LPOP", "a")]), [1, b"1"])

    def test_readers_of_several_streams_are_woken(self):
        self.client.pipeline([("XGROUP", "CREATE", key, "g", "$", "MKSTREAM") for key in "ab"])
        self.block(self.clients[1], "XREAD", "BLOCK", 0, "STREAMS", "a", "b", "$", "$")
        self.block(self.clients[2], "XREADGROUP", "GROUP", "g", "c", "BLOCK", 0, "STREAMS", "a", "b", ">", ">")
        self.client.call("XADD", "b", 1, "f", "v")
        for client in self.clients[1:3]:
            self.assertEqual(client.read(), [[b"b", [[b"1-0", [b"f", b"v"]]]]])

    def test_a_script_walks_all_keys_and_sees_its_own_changes(self):
        self.client.pipeline([("SET", f"old{number}", number) for number in range(300)])
        script = ("redis.call('DEL', 'old1') redis.call('SET', 'old-new', 1000) local sum = 0 "
                  "for _, key in ipairs(redis.call('KEYS', 'old*')) do sum = sum + redis.call('GET', key) end "
                  "return {sum, redis.call('DBSIZE')}")
        self.assertEqual(self.client.call("EVAL", script, 0), [sum(range(300)) + 999, 300])
        transaction(self.client, ("FLUSHDB",), ("SET", "only", 1))
        self.assertEqual(self.client.call("KEYS", "*"), [b"only"])

    def test_a_script_that_runs_again_has_its_effects_once(self):
        listener = self.clients[1]
        listener.call("SUBSCRIBE", "news")
        self.client.call("SADD", "set", *range(1000))
        script = ("redis.call('PUBLISH', 'news', 'once') "
                  "local key = math.random(1e9) .. redis.call('TIME')[2] .. redis.call('SPOP', 'set') "
                  "redis.call('INCR', key) return key")
        self.assertEqual(self.client.call("GET", self.client.call("EVAL", script, 0)), b"1")
        self.client.call("PUBLISH", "news", "end")
        self.assertEqual([listener.read()[2], listener.read()[2]], [b"once", b"end"])
        self.assertEqual(self.client.call("SCARD", "set"), 999)

    def test_a_function_that_runs_again_changes_its_variables_once(self):
        self.client.call("SET", "setting", "found")
        self.client.call("FUNCTION", "LOAD", "REPLACE", "#!lua name=counting\n local calls, cache = 0, {} "
                         "redis.register_function('next', function() calls = calls + 1 "
                         "if cache.setting == nil then cache.setting = redis.call('GET', 'setting') end "
                         "return {calls, redis.call('INCR', 'call:' .. calls), cache.setting} end)")
        self.addCleanup(self.client.call, "FUNCTION", "FLUSH")
        for calls in (1, 2, 3):
            self.assertEqual(self.client.call("FCALL", "next", 0), [calls, 1, b"found"])
        # The first key's coordinator begins these calls, and the executor may be another node.
        for _ in range(3):
            self.client.call("FCALL", "next", 1, "first")
        self.assertLessEqual(set(self.client.call("KEYS", "call:*")), {b"call:%d" % calls for calls in range(1, 7)})

    def test_a_script_that_has_written_can_be_killed_without_a_trace(self):
        self.configure("busy-reply-threshold", 10)
        script = "redis.call('INCR', 'first') redis.call('INCR', 'second') while true do end"
        # The script runs several times before it has its keys, and a kill may hit any of these runs.
        for _ in range(100):
            with self.cluster.nodes[0].client() as other:
                self.client.send([("EVAL", script, 0)])
                deadline = time.monotonic() + 10
                while other.ask("SCRIPT", "KILL") != b"OK":
                    self.assertLess(time.monotonic(), deadline, "the script can't be killed")
            self.assertIn("killed", str(self.client.read()))
        self.assertEqual(self.client.call("EXISTS", "first", "second"), 0)

    def test_a_pipeline_keeps_its_order_around_a_script_with_undeclared_keys(self):
        script = "redis.call('INCR', 'other') return redis.call('INCR', KEYS[1])"
        for client in self.clients:
            increments = [("EVAL", script, 1, "n"), ("INCR", "n")] * 3
            replies = client.pipeline([("SET", "n", 0), *increments, ("GETDEL", "other")])
            self.assertEqual(replies, [b"OK", 1, 2, 3, 4, 5, 6, b"3"])

    def test_each_slot_is_charged_for_a_transaction_whichever_node_runs_it(self):
        self.configure("cluster-slot-stats-enabled", "yes")
        slots = sorted(self.client.call("CLUSTER", "KEYSLOT", key) for key in "ab")
        for client in self.clients:
            for node in self.cluster.nodes:
                node.call("CONFIG", "RESETSTAT")
            transaction(client, ("SET", "a", "v" * 5000), ("SET", "b", "v" * 5000))
            rows = [(slot, as_map(row)["network-bytes-in"]) for node in self.cluster.nodes
                    for slot, row in node.call("CLUSTER", "SLOT-STATS", "ORDERBY", "network-bytes-in", "LIMIT", 3)]
            self.assertEqual(sorted((slot, size // 5000) for slot, size in rows if size), [(slot, 1) for slot in slots])

    def test_large_commands_are_logged_once_on_the_clients_node(self):
        large = "v" * 2**20
        for node, client in zip(self.cluster.nodes, self.clients):
            client.pipeline([("CLIENT", "SETNAME", "sender"), ("SET", "a", large), ("GET", "a"), ("MGET", "a", "b")])
            transaction(client, ("APPEND", "a", large), ("GETRANGE", "a", 0, -1))
            transaction(client, ("SETNX", "b", large), ("GETDEL", "a"))
            for log, names in (("large-request", b"SETNX APPEND SET"), ("large-reply", b"GETDEL GETRANGE MGET GET")):
                entries = [(other.name, words[0], name) for other in self.cluster.nodes
                           for _, _, _, words, _, name in other.call("COMMANDLOG", "GET", -1, log)]
                self.assertEqual(entries, [(node.name, name, b"sender") for name in names.split()])
                node.call("COMMANDLOG", "RESET", log)

    def test_wait_counts_the_replicas_of_a_transaction(self):
        for number, client in enumerate(self.clients):
            replies = client.pipeline([("MSETNX", f"a{number}", 1, f"b{number}", 1), ("WAIT", 2, 20_000)])
            self.assertEqual(replies, [1, 2])


class Linearizable(Leaderless):
    linearizable = True

    def test_a_long_chain_of_keys_ends_with_an_error_and_frees_its_locks(self):
        self.client.call("MSET", *(word for link in range(5100) for word in (f"link{link}", f"link{link + 1}")))
        script = "redis.call('INCR', 'count') local key = 'link0' while key do key = redis.call('GET', key) end"
        self.assertIn("keys one by one", str(self.client.ask("EVAL", script, 0)))
        self.assertIsNone(self.clients[1].call("GET", "count"))


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
