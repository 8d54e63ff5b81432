#!/usr/bin/python3
"""Commands that name keys of several slots, on three real nodes: what runs where all nodes coordinate, and what does
where one coordinates, also after that one was killed.

usage: several_slots_test.py SERVER [TEST ...]
"""
import socket
import sys
import threading
import time
import unittest

import redis

from harness.cases import EndingTestCase
from harness.cluster import PATIENT, three_nodes
from harness.wait import wait_for

SERVER = None
RENAMES = """
for number = 1, #KEYS - 1 do
    redis.call('rename', KEYS[number + 1], KEYS[number])
end
return redis.call('incr', 'undeclared')
"""


def clients_of(cluster):
    return [redis.Redis(port=node.port, decode_responses=True) for node in cluster.nodes]


class AllCoordinate(EndingTestCase):
    """Reads, and changes of one key by what others hold."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(three_nodes(SERVER, "--cluster-coordinators", "all", *PATIENT))
        cls.clients = clients_of(cls.cluster)

    def test_a_pipeline_keeps_its_order_across_slots(self):
        pipe = self.clients[0].pipeline(transaction=False)
        for number in range(100):
            pipe.sadd(f"read:{number}", "early")
            pipe.sunionstore(f"stored:{number}", f"read:{number}")
            pipe.sadd(f"read:{number}", "late")
        self.assertEqual(pipe.execute(), [1] * 300)

    def test_a_pipeline_runs_although_its_client_has_left(self):
        for node in self.cluster.nodes:
            with socket.create_connection(node.address) as connection:
                connection.sendall(b"INCR abandoned\r\nPUBLISH news 1\r\n" * 100)
        wait_for("all increments", lambda: self.clients[0].get("abandoned") == "300")
        wait_for("the connections to end",
                 lambda: all(b"cmd=publish" not in node.call("CLIENT", "LIST") for node in self.cluster.nodes))

    def test_what_other_slots_hold_is_read_as_it_was_acknowledged(self):
        for number in range(40):
            one, two, three = (self.clients[(number + at) % 3] for at in range(3))
            one.sadd(f"a{number}", "x", "y", "z")
            two.sadd(f"b{number}", "y", "z", "w")
            self.assertEqual(three.sinter(f"a{number}", f"b{number}"), {"y", "z"})
            self.assertEqual(two.sunionstore(f"c{number}", f"a{number}", f"b{number}"), 4)
            self.assertEqual(one.scard(f"c{number}"), 4)
            one.srem(f"b{number}", "z")
            self.assertEqual(two.sinterstore(f"c{number}", f"a{number}", f"b{number}"), 1)
            self.assertEqual(three.copy(f"c{number}", f"d{number}"), 1)
            self.assertEqual(one.smembers(f"d{number}"), {"y"})
            two.pfadd(f"p{number}", 1, 2, 3)
            three.pfadd(f"q{number}", 3, 4)
            self.assertEqual(one.pfcount(f"p{number}", f"q{number}"), 4)
            self.assertTrue(two.pfmerge(f"r{number}", f"p{number}", f"q{number}"))
            self.assertEqual(three.pfcount(f"r{number}"), 4)

    def test_changes_of_two_slots_are_refused_and_change_nothing(self):
        client = self.clients[0]
        client.set("from", "value")
        for command in ("RENAME from to", "MSETNX from 1 to 2", "LMOVE from to LEFT LEFT",
                        "XREADGROUP GROUP g c STREAMS from to > >"):
            with self.assertRaisesRegex(redis.ResponseError, "^CROSSSLOT|hash to the same slot"):
                client.execute_command(*command.split())
        self.assertEqual(client.get("from"), "value")


class Undecided(EndingTestCase):
    def test_a_group_read_of_streams_on_all_coordinators_delivers_each_entry_once(self):
        cluster = self.enterContext(three_nodes(SERVER, *PATIENT))
        self.assertEqual(cluster.nodes[0].ring()["mode"], b"undecided")
        clients = clients_of(cluster)
        streams = {f"stream{number}": ">" for number in range(30)}
        for stream in streams:
            clients[0].xgroup_create(stream, "g", 0, mkstream=True)
            clients[0].xadd(stream, {"f": "v"}, "1-0")
        self.assertEqual(clients[1].xreadgroup("g", "c", streams), [[name, [("1-0", {"f": "v"})]] for name in streams])
        for client in clients:
            self.assertEqual(client.xreadgroup("g", "other", streams), [])
            self.assertEqual([client.xpending(stream, "g")["pending"] for stream in streams], [1] * len(streams))


class OneCoordinates(EndingTestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(three_nodes(SERVER, "--cluster-coordinators", "one", *PATIENT))
        cls.clients = clients_of(cls.cluster)

    def test_any_command_names_any_keys(self):
        for number in range(30):
            one, two, three = (self.clients[(number + at) % 3] for at in range(3))
            one.set(f"from{number}", number)
            self.assertTrue(two.rename(f"from{number}", f"to{number}"))
            self.assertEqual(three.get(f"to{number}"), str(number))
            self.assertFalse(one.exists(f"from{number}"))
            self.assertTrue(two.msetnx({f"m{number}": 1, f"n{number}": 2}))
            self.assertFalse(three.msetnx({f"n{number}": 3, f"o{number}": 4}))
            self.assertEqual(one.mget(f"m{number}", f"n{number}", f"o{number}"), ["1", "2", None])
            two.rpush(f"jobs{number}", "a", "b")
            self.assertEqual(three.rpoplpush(f"jobs{number}", f"working{number}"), "b")
            self.assertEqual(one.lrange(f"working{number}", 0, -1), ["b"])
            two.sadd(f"s{number}", "m")
            self.assertTrue(three.smove(f"s{number}", f"t{number}", "m"))
            self.assertEqual(one.smembers(f"t{number}"), {"m"})

    def test_transactions_and_scripts_over_slots(self):
        for number, client in enumerate(self.clients * 4):
            with client.pipeline(transaction=True) as pipe:
                pipe.watch(f"w{number}", f"v{number}")
                pipe.multi()
                pipe.incr(f"w{number}")
                pipe.rpush(f"x{number}", 1, 2)
                pipe.rename(f"x{number}", f"y{number}")
                self.assertEqual(pipe.execute(), [1, 2, True])
            with client.pipeline(transaction=True) as pipe:
                pipe.watch(f"w{number}", f"v{number}")
                pipe.multi()
                self.clients[(number + 1) % 3].set(f"v{number}", "changed")
                pipe.incr(f"w{number}")
                with self.assertRaises(redis.WatchError):
                    pipe.execute()
            self.assertEqual(client.eval(RENAMES, 2, f"z{number}", f"y{number}"), number + 1)
            self.assertEqual(client.lrange(f"z{number}", 0, -1), ["1", "2"])

    def test_a_transaction_with_a_script_without_keys_runs_at_the_coordinator(self):
        script = "return redis.call('CLUSTER', 'MYID')"
        ran_at = {client.pipeline().eval(script, 0).execute()[0] for client in self.clients}
        self.assertEqual(len(ran_at), 1)

    def test_who_waits_for_several_keys_is_served(self):
        for number in range(6):
            taken = []
            waiting, pushing = self.clients[number % 3], self.clients[(number + 1) % 3]
            waiter = threading.Thread(daemon=True, target=lambda: taken.append(
                waiting.blpop([f"high{number}", f"low{number}"], 20)))
            waiter.start()
            time.sleep(0.05)
            pushing.rpush(f"low{number}", "job")
            waiter.join(10)
            self.assertEqual(taken, [(f"low{number}", "job")])


class OneIsKilled(EndingTestCase):
    def setUp(self):
        self.cluster = self.enterContext(three_nodes(SERVER, "--cluster-coordinators", "one", *PATIENT))
        ranges = redis.Redis(port=self.cluster.nodes[0].port).execute_command("CLUSTER", "SLOTS")
        self.assertEqual(len(ranges), 1, "one node is the master of all slots")
        self.victim = next(node for node in self.cluster.nodes if node.port == ranges[0][2][1])
        self.survivors = [redis.Redis(port=node.port, decode_responses=True)
                          for node in self.cluster.nodes if node is not self.victim]

    def test_no_job_is_lost_on_its_way_through_lists(self):
        pushed = []
        for number in range(600):
            if number == 200:
                self.victim.kill()
            if number == 400:
                self.victim.start().wait_ready()
            client = self.survivors[number % 2]
            try:
                client.rpush("waiting", number)
                pushed.append(number)
                client.lmove("waiting", "working", "LEFT", "RIGHT")
                client.lmove("working", "done", "LEFT", "RIGHT")
            except redis.ResponseError as error:
                self.assertRegex(str(error), "INDOUBT|NOREPLICAS|TRYAGAIN")
        self.cluster.wait_settled()
        for client in clients_of(self.cluster):
            jobs = [int(job) for name in ("waiting", "working", "done") for job in client.lrange(name, 0, -1)]
            self.assertLessEqual(set(pushed), set(jobs))

    def test_who_waits_meanwhile_is_served_afterwards(self):
        taken = []

        def wait(client):
            taken.append(client.blpop(["x", "y"], 200))
        waiters = [threading.Thread(daemon=True, target=wait, args=(client,)) for client in self.survivors]
        for waiter in waiters:
            waiter.start()
        wait_for("both wait", lambda: all(
            client.info("clients")["blocked_clients"] == 1 for client in self.survivors))
        self.victim.kill()
        self.cluster.wait_settled()  # until the others know, a write may be in doubt
        pusher = redis.Redis(port=self.survivors[0].connection_pool.connection_kwargs["port"])
        pusher.rpush("y", "first")
        self.victim.start().wait_ready()
        self.cluster.wait_settled()
        pusher.rpush("x", "second")
        for waiter in waiters:
            waiter.join(20)
        self.assertCountEqual(taken, [("y", "first"), ("x", "second")])


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
