#!/usr/bin/python3
"""Lists, hashes, sets, sorted sets and streams on three real nodes: any node takes any command, who waits for elements
is served wherever they are pushed, and what was acknowledged outlives a kill -9.

usage: cluster_types_test.py SERVER [TEST ...]
"""
import contextlib
import hashlib
import sys
import threading
import time
import unittest

import redis

from harness.cases import EndingTestCase
from harness.client import as_map
from harness.cluster import PATIENT, three_nodes
from harness.wait import wait_for

SERVER = None
BUS_SECONDS = 1  # for a wait to end at its key's coordinator, which shows nothing of other nodes' clients


def everything(client, name):
    """What a key of any type holds."""
    kind = client.type(name)
    if kind == "hash":
        return client.hgetall(name)
    if kind == "list":
        return client.lrange(name, 0, -1)
    if kind == "set":
        return client.smembers(name)
    if kind == "zset":
        return client.zrange(name, 0, -1, withscores=True)
    if kind == "stream":
        return client.xrange(name), [group["pending"] for group in client.xinfo_groups(name)]
    return client.get(name)


class Types(EndingTestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(three_nodes(SERVER, *PATIENT))
        cls.clients = [redis.Redis(port=node.port, decode_responses=True) for node in cls.cluster.nodes]

    def expect_same_everywhere(self, names):
        for name in names:
            first = everything(self.clients[0], name)
            for client in self.clients[1:]:
                self.assertEqual(everything(client, name), first, name)

    def test_a_large_value_leaves_no_memory_behind(self):
        def used():
            return sum(client.info("memory")["used_memory"] for client in self.clients)

        before = used()
        for number, client in enumerate(2 * self.clients):
            with contextlib.suppress(redis.ResponseError):  # in doubt, on a busy machine
                client.set(f"huge{number}", "x" * 5_000_000, px=2000)
                client.get(f"huge{number}")
        wait_for("buffers are given back", lambda: used() < before + 15_000_000)
        self.cluster.wait_settled()

    def test_every_copy_of_a_stream_knows_its_producers_and_released_entries(self):
        connections = [self.enterContext(node.client(30)) for node in self.cluster.nodes]

        def call(turn, *command):
            return connections[turn % 3].call("TORC.WITH", "W", "ALL", *command)

        call(0, "XGROUP", "CREATE", "once", "g", 0, "MKSTREAM")
        call(1, "XCFGSET", "once", "IDMP-MAXSIZE", 15)
        ids = [call(turn, "XADD", "once", "IDMP", turn % 2, turn, "*", "a", 1) for turn in range(70)]
        self.assertEqual([call(turn + 1, "XADD", "once", "IDMP", turn % 2, turn, "*", "a", 1)
                          for turn in range(40, 70)], ids[40:])
        call(2, "XREADGROUP", "GROUP", "g", "c", "STREAMS", "once", ">")
        self.assertEqual(call(0, "XNACK", "once", "g", "SILENT", "IDS", 1, ids[7]), 1)
        for node in self.cluster.nodes:
            info = as_map(node.call("TORC.WITH", "R", "ONE", "XINFO", "STREAM", "once"))
            self.assertEqual([info[name] for name in ("length", "groups", "iids-tracked", "iids-duplicates")],
                             [70, 1, 30, 30])
            self.assertEqual(node.call("TORC.WITH", "R", "ONE", "XPENDING", "once", "g", ids[7], "+", 1),
                             [[ids[7], b"", -1, 0]])

    def test_any_node_takes_any_command(self):
        a, b, c = self.clients
        for number in range(30):  # keys of all three coordinators
            self.assertEqual(a.rpush(f"list{number}", "1", "2"), 2)
            self.assertEqual(b.lpush(f"list{number}", "0"), 3)
            self.assertEqual(c.lpop(f"list{number}"), "0")
            self.assertEqual(a.hset(f"hash{number}", mapping={"x": "1", "y": "2"}), 2)
            self.assertEqual(b.hincrby(f"hash{number}", "x", 5), 6)
            self.assertEqual(c.hdel(f"hash{number}", "y"), 1)
            self.assertEqual(a.sadd(f"set{number}", "m", "n"), 2)
            self.assertEqual(b.srem(f"set{number}", "m"), 1)
            self.assertEqual(c.zadd(f"zset{number}", {"one": 1, "two": 2}), 2)
            self.assertEqual(a.zincrby(f"zset{number}", 4, "one"), 5)
            entry = b.xadd(f"stream{number}", {"field": "value"})
            self.assertEqual(c.xrange(f"stream{number}"), [(entry, {"field": "value"})])
        for number in range(30):
            self.assertEqual(everything(b, f"list{number}"), ["1", "2"])
            self.assertEqual(everything(a, f"hash{number}"), {"x": "6"})
            self.assertEqual(everything(a, f"set{number}"), {"n"})
            self.assertEqual(everything(b, f"zset{number}"), [("two", 2), ("one", 5)])
        self.assertEqual(a.execute_command("TYPE", "hash1"), "hash")
        self.assertEqual(len(list(b.scan_iter(match="zset*", _type="zset"))), 30)

    def test_who_waits_is_served_wherever_elements_are_pushed(self):
        for number in range(9):
            waiting, pushing = self.clients[number % 3], self.clients[(number + 1) % 3]
            taken = []
            waiter = threading.Thread(daemon=True, target=lambda: taken.append(waiting.blpop(f"queue{number}", 20)))
            waiter.start()
            time.sleep(0.05)
            pushing.rpush(f"queue{number}", "job")
            waiter.join(10)
            self.assertEqual(taken, [(f"queue{number}", "job")])
            self.assertEqual(pushing.exists(f"queue{number}"), 0)

    def test_who_waits_or_listens_is_not_idle(self):
        node = self.cluster.nodes[0]
        commands = [("BLPOP", f"patient{number}", 0) for number in range(12)]
        commands += [("SUBSCRIBE", "news"), ("PSUBSCRIBE", "n*"), ("MONITOR",)]
        for command in commands:
            client = node.client()
            self.addCleanup(client.close)
            client.call("CLIENT", "SETNAME", "patient")
            client.send([command])
        self.addCleanup(node.call, "CONFIG", "SET", "timeout", 0)
        for _ in range(2):  # by the second time each thread has looked at its connections
            with node.client(60) as idle:
                idle.call("CONFIG", "SET", "timeout", 2)
                self.assertEqual(idle.input.read(), b"")
        self.assertEqual(node.call("CLIENT", "LIST").count(b"name=patient"), len(commands))

    def test_each_element_is_given_once(self):
        taken, threads = [], []

        def take(client):
            while (job := client.blpop("jobs", 60)[1]) != "end":
                taken.append(int(job))
        for number in range(12):
            client = redis.Redis(port=self.cluster.nodes[number % 3].port, decode_responses=True)
            threads.append(threading.Thread(daemon=True, target=take, args=(client,)))
            threads[-1].start()
        for number in range(300):
            self.clients[number % 3].rpush("jobs", number)
        self.clients[0].rpush("jobs", *["end"] * len(threads))
        for thread in threads:
            thread.join(30)
        self.assertEqual(sorted(taken), list(range(300)))

    def test_a_wait_ends_in_time_and_takes_nothing_afterwards(self):
        for number in range(6):
            client = self.clients[number % 3]
            begin = time.monotonic()
            self.assertIsNone(client.blpop(f"nothing{number}", 0.3))
            self.assertLess(time.monotonic() - begin, 5)
            with self.cluster.nodes[number % 3].client() as gone:
                its = [str(gone.call("CLIENT", "ID"))]
                gone.send([("BLPOP", f"nothing{number}", 0)])
                wait_for("it waits", lambda: client.client_list(client_id=its)[0]["cmd"] == "blpop")
            wait_for("it has gone", lambda: not client.client_list(client_id=its))
            time.sleep(BUS_SECONDS)
            self.clients[(number + 1) % 3].rpush(f"nothing{number}", "job")
            self.assertEqual(client.llen(f"nothing{number}"), 1)

    def test_a_wait_is_unblocked_on_the_node_of_its_client(self):
        for node in self.cluster.nodes:
            with node.client() as client:
                its = client.call("CLIENT", "ID")
                for command in ("BLPOP", "unblocked", 0), ("XREAD", "BLOCK", 0, "STREAMS", "unblocked", "$"):
                    for how, reply in ("TIMEOUT", "None"), ("ERROR", "UNBLOCKED"):
                        client.send([command])
                        wait_for("it is unblocked", lambda: node.call("CLIENT", "UNBLOCK", its, how))
                        self.assertIn(reply, str(client.read()))
                self.assertEqual(node.call("CLIENT", "UNBLOCK", its), 0)
                client.call("RPUSH", "unblocked", "job")
                self.assertEqual(client.call("LPOP", "unblocked"), b"job")

    def test_a_watch_is_not_forgotten_when_a_wait_is_unblocked(self):
        for node in self.cluster.nodes:
            with node.client() as client:
                its = client.call("CLIENT", "ID")
                client.call("WATCH", "{w}first")
                client.send([("BLPOP", "{w}empty", 0)])
                wait_for("it is unblocked", lambda: node.call("CLIENT", "UNBLOCK", its))
                client.read()
                node.call("SET", "{w}first", "changed")
                replies = client.pipeline([("WATCH", "{w}second"), ("MULTI",), ("DEL", "{w}first"), ("EXEC",)])
                self.assertIsNone(replies[-1])

    def test_a_script_is_known_where_it_was_sent(self):
        for number, client in enumerate(self.clients):
            script = f"return {number}"
            client.eval(script, 1, "any")
            self.assertEqual(client.script_exists(hashlib.sha1(script.encode()).hexdigest()), [True])

    def test_the_consumers_of_a_group_take_turns_on_any_node(self):
        def consume(client, name):
            with contextlib.suppress(redis.ResponseError):  # when the stream is gone
                while client.xreadgroup("g", name, {"turns": ">"}, count=1, block=60000):
                    served.append(name)
        served = []
        self.clients[0].xgroup_create("turns", "g", mkstream=True)
        threads = [threading.Thread(daemon=True, target=consume, args=pair) for pair in zip(self.clients, "abc")]
        for thread in threads:
            thread.start()
        for number in range(30):
            wait_for("all wait", lambda: len(served) == number and all(
                client.info("clients")["blocked_clients"] for client in self.clients))
            self.clients[0].xadd("turns", {"number": number})
        self.clients[0].delete("turns")
        for thread in threads:
            thread.join(10)
            self.assertFalse(thread.is_alive())
        self.assertEqual(set(served), set("abc"))

    def test_readers_of_a_stream_all_hear_of_an_entry(self):
        self.clients[0].xgroup_create("events", "workers", mkstream=True)
        heard = []

        def read(client):
            heard.append(client.xread({"events": "$"}, block=20000))

        def read_in_group():
            heard.append(self.clients[1].xreadgroup("workers", "one", {"events": ">"}, block=20000))
        threads = [threading.Thread(target=read, args=(client,), daemon=True) for client in self.clients]
        threads.append(threading.Thread(target=read_in_group, daemon=True))
        for thread in threads:
            thread.start()
        wait_for("all wait", lambda: all(
            any(one["cmd"] == "xread" and "b" in one["flags"] for one in client.client_list())
            for client in self.clients))
        entry = self.clients[2].xadd("events", {"what": "news"})
        for thread in threads:
            thread.join(10)
        self.assertEqual(heard, [[["events", [(entry, {"what": "news"})]]]] * 4)
        self.assertEqual(self.clients[0].xack("events", "workers", entry), 1)

    def test_what_was_acknowledged_outlives_a_kill(self):
        added = {kind: [] for kind in ("list", "hash", "set", "zset", "stream")}
        victim = self.cluster.nodes[2]
        writer = self.clients[0]
        for number in range(400):
            if number == 100:
                victim.kill()
            if number == 300:
                victim.start().wait_ready()
            for kind, write in {
                    "list": lambda: writer.rpush(f"kept-list{number % 7}", number),
                    "hash": lambda: writer.hset(f"kept-hash{number % 7}", str(number), number),
                    "set": lambda: writer.sadd(f"kept-set{number % 7}", number),
                    "zset": lambda: writer.zadd(f"kept-zset{number % 7}", {str(number): number}),
                    "stream": lambda: writer.xadd(f"kept-stream{number % 7}", {"number": number})}.items():
                try:
                    write()
                    added[kind].append(number)
                except redis.ResponseError as error:
                    self.assertRegex(str(error), "INDOUBT|NOREPLICAS")
        self.cluster.wait_settled()
        for client in self.clients:
            for number in added["list"]:
                self.assertIn(str(number), client.lrange(f"kept-list{number % 7}", 0, -1))
            for number in added["hash"]:
                self.assertEqual(client.hget(f"kept-hash{number % 7}", str(number)), str(number))
            for number in added["set"]:
                self.assertTrue(client.sismember(f"kept-set{number % 7}", number))
            for number in added["zset"]:
                self.assertEqual(client.zscore(f"kept-zset{number % 7}", str(number)), number)
            for key in range(7):
                there = {int(entry["number"]) for _, entry in client.xrange(f"kept-stream{key}")}
                self.assertLessEqual({number for number in added["stream"] if number % 7 == key}, there)
        self.expect_same_everywhere(f"kept-{kind}{key}" for kind in added for key in range(7))


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
