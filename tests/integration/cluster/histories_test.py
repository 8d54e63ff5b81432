"""Plays random histories of several connections on a cluster and on Redis, and compares all that they receive.

    histories_test.py path/to/torc-server [test names ...]

The connections are spread over the nodes. They send pipelines, block, subscribe, track keys and let keys expire. Half
way through, a command over two slots switches the cluster to one coordinator. SEED and STEPS in the environment choose
the history.
"""
import os
import random
import shutil
import sys
import time
import unittest

from harness.cases import ServersCase
from harness.client import Silent, TextClient
from harness.cluster import PATIENT, Cluster
from harness.ports import free_port
from harness.wait import wait_for

SERVER = None
EVENTS = ["--notify-keyspace-events", "KA"]
STRINGS = [f"string-{number}" for number in range(6)]
LISTS = [f"list-{number}" for number in range(3)]
CHANNELS = ["news", "sport"]
FAR = 4_000_000_000  # seconds: the year 2096
# No reply tells that a blocking command has reached the node of its key.
SECONDS_TO_BLOCK = 0.05


def some_commands(rng, any_slots):
    string, queue, number = rng.choice(STRINGS), rng.choice(LISTS), rng.randrange(100)
    choices = [
        [("SET", string, number)], [("GET", string)], [("INCR", string)], [("DEL", string)], [("GETDEL", string)],
        [("EXPIREAT", string, FAR + number)], [("EXPIRETIME", string)], [("PERSIST", string)], [("MGET", *STRINGS)],
        [("RPUSH", queue, number)], [("RPUSH", queue, number), ("LPOP", queue)], [("RPOP", queue, 3)],
        [("LRANGE", queue, 0, -1)], [("ZADD", "zset", number, string), ("ZPOPMAX", "zset")],
        [("PUBLISH", rng.choice(CHANNELS), number)], [("PUBSUB", "NUMSUB", *CHANNELS)], [("DBSIZE",)],
        [("MULTI",), ("LPUSH", queue, number, number + 1), ("RPOP", queue), ("EXEC",)],
        [("EVAL", "return redis.call('LPUSH', KEYS[1], 1) + redis.call('LLEN', KEYS[1])", 1, queue)],
    ]
    if any_slots:
        choices += [
            [("LMOVE", queue, rng.choice(LISTS), "LEFT", "RIGHT")], [("RENAME", string, rng.choice(STRINGS))],
            [("RPUSH", queue, number % len(STRINGS)), ("SORT", queue, "GET", "string-*")],
            [("MULTI",), ("INCR", string), ("RPUSH", queue, number), ("PUBLISH", CHANNELS[0], number), ("EXEC",)],
        ]
    return rng.choice(choices)


def is_push(reply):
    return isinstance(reply, list) and reply[:1] in (["message"], ["pmessage"], ["invalidate"])


class Listener(TextClient):
    """A RESP3 connection that keeps its pushes apart from its replies."""

    def __init__(self, address):
        super().__init__(address, 15)
        self.pushes = []
        self("HELLO", 3)

    def reply(self):
        while is_push(reply := self.read()):
            self.pushes.append(reply)
        return reply

    def replies(self, commands):
        self.send(commands)
        return [self.reply() for _ in commands]

    def take_pushes(self, at_least=0):
        """Returns them by channel or key, because only those of one channel have an order."""
        try:
            while len(self.pushes) < at_least:
                self.pushes.append(self.read())
            self.replies([("PING",)])
        except Silent:
            self.pushes.append(["silence", None])
        pushes, self.pushes = self.pushes, []
        return sorted(pushes, key=lambda push: str(push if push[0] == "invalidate" else push[:-1]))


class Twins:
    """One connection to Redis and one to a node, which are sent the same commands."""

    def __init__(self, case, name, redis, node):
        self.name = f"{name} on {node.name}"
        self.redis, self.torc = (case.enterContext(Listener(server.address)) for server in (redis, node))
        self.redis_id = self.redis("CLIENT", "ID")


class History:
    def __init__(self, case, redis, nodes, is_one_redis):
        """Unless `is_one_redis`, subscriber counts and events are those of one node until the switch."""
        self.case, self.rng = case, random.Random(int(os.environ.get("SEED", 1)))
        self.is_one_redis, self.any_slots, self.log = is_one_redis, False, []
        self.workers, self.subscribers, self.trackers, self.watchers, self.idle = (
            [Twins(case, name, redis, node) for node in nodes]
            for name in ("worker", "subscriber", "tracker", "event listener", "waiter"))
        self.blocked = []
        for twins in self.subscribers:
            self.run(twins, [("SUBSCRIBE", "ready")])
        for twins in self.trackers:
            self.run(twins, [("CLIENT", "TRACKING", "ON", *self.rng.choice([[], ["NOLOOP"]]))])
        if is_one_redis:
            self.listen_for_events()

    def compare(self, what, found, expected):
        self.case.assertEqual(found, expected, f"{what}, after\n" + "\n".join(self.log[-8:]))

    def run(self, twins, commands):
        self.log.append(f"{twins.name}: {commands}")
        for command, found, expected in zip(commands, twins.torc.replies(commands), twins.redis.replies(commands)):
            if self.is_one_redis or command[0] not in ("PUBLISH", "PUBSUB"):
                self.compare(command, found, expected)

    def listen_for_events(self):
        for twins in self.watchers:
            self.run(twins, [("PSUBSCRIBE", "__keyspace@0__:*")])

    def switch(self):
        while self.blocked:  # a switch may reorder the waiters
            self.run(self.workers[0], [*(("RPUSH", queue, 0) for queue in LISTS), ("ZADD", "zset", 0, "last")])
            self.compare_deliveries()
        self.run(self.workers[0], [("RPOPLPUSH", "absent", "elsewhere")])
        self.case.cluster.wait_settled()
        if not self.is_one_redis:
            self.listen_for_events()
        self.is_one_redis = self.any_slots = True

    def pipeline(self):
        length = self.rng.choice([1, 3, 12])
        self.run(self.rng.choice(self.workers),
                 [command for _ in range(length) for command in some_commands(self.rng, self.any_slots)])

    def block(self):
        if not self.idle:
            return
        twins = self.idle.pop(self.rng.randrange(len(self.idle)))
        queues = self.rng.sample(LISTS, 2 if self.any_slots else 1)
        command = self.rng.choice([("BLPOP", *queues, 0), ("BRPOP", *queues, 0), ("BZPOPMIN", "zset", 0),
                                   ("BLMPOP", 0, len(queues), *queues, "LEFT", "COUNT", 2)])
        self.log.append(f"{twins.name}: {command}")
        twins.torc.send([command])
        twins.redis.send([command])
        self.blocked.append(twins)
        time.sleep(SECONDS_TO_BLOCK)

    def subscribe(self):
        command = self.rng.choice(["SUBSCRIBE", "UNSUBSCRIBE", "PSUBSCRIBE", "PUNSUBSCRIBE"])
        self.run(self.rng.choice(self.subscribers), [(command, self.rng.choice(CHANNELS))])

    def track(self):
        self.run(self.rng.choice(self.trackers), [(self.rng.choice(["GET", "GET", "INCR"]), self.rng.choice(STRINGS))])

    def expire(self):
        key = self.rng.choice(STRINGS)
        self.run(self.rng.choice(self.workers), [("SET", key, 1, "PX", 20)])
        time.sleep(0.04)
        self.run(self.rng.choice(self.workers), [("GET", key)])

    def announce(self):
        """A subscriber reads the keys as soon as it hears of them, before the writer has its replies."""
        worker, subscriber = self.rng.choice(self.workers), self.rng.choice(self.subscribers)
        value = str(self.rng.randrange(100))
        commands = [*(("SET", key, value) for key in STRINGS * 5), ("PUBLISH", "ready", value)]
        self.log.append(f"{worker.name}: sets all strings to {value}, and publishes that")
        worker.torc.send(commands)
        subscriber.torc.pushes.append(subscriber.torc.read())
        self.compare(subscriber.name, subscriber.torc.replies([("MGET", *STRINGS)]), [[value] * len(STRINGS)])
        self.compare("the writes", [worker.torc.reply() for _ in commands][:-1], worker.redis.replies(commands)[:-1])

    def compare_deliveries(self):
        for twins in list(self.blocked):
            if " flags=b" in self.workers[0].redis("CLIENT", "LIST", "ID", twins.redis_id):
                continue
            try:
                found = twins.torc.reply()
            except Silent:
                found = "silence"
            self.compare(twins.name, found, twins.redis.reply())
            self.blocked.remove(twins)
            self.idle.append(twins)
        for twins in (*self.subscribers, *self.trackers, *self.watchers):
            expected = twins.redis.take_pushes()
            self.compare(twins.name, twins.torc.take_pushes(len(expected)), expected)

    def play(self):
        steps = {self.pipeline: 16, self.block: 5, self.subscribe: 3, self.track: 8, self.expire: 1, self.announce: 2}
        for step in self.rng.choices(list(steps), list(steps.values()), k=int(os.environ.get("STEPS", 300))):
            step()
            self.compare_deliveries()


class Histories(ServersCase):
    maxDiff = None
    cluster = None

    def play(self, nodes, *options, two_ports=False):
        redis = self.new_node(shutil.which("redis-server"), "redis", *EVENTS).start().wait_ready()
        self.cluster = Cluster(SERVER, self.root, [*PATIENT, *EVENTS, *options])
        self.addCleanup(self.cluster.stop)
        for _ in range(nodes):
            self.cluster.add(*(["--cluster-client-port", str(free_port())] if two_ports else []))
        self.cluster.wait_settled()
        history = History(self, redis, self.cluster.nodes, two_ports)
        history.play()
        if nodes == 3:
            history.switch()
            history.play()

    def test_a_node_that_joins_counts_the_earlier_subscribers(self):
        self.cluster = Cluster(SERVER, self.root, ["--cluster-coordinators", "one"])
        self.addCleanup(self.cluster.stop)
        with Listener(self.cluster.add().address) as listener:
            listener.replies([("SUBSCRIBE", "news")])
            joiner = self.cluster.add()
            wait_for("the count", lambda: joiner.call("PUBSUB", "NUMSUB", "news") == [b"news", 1], 10)

    def test_leaderless(self):
        self.play(3)

    def test_linearizable(self):
        self.play(3, "--cluster-linearizable", "yes")

    def test_leaderless_with_two_ports(self):
        self.play(3, two_ports=True)

    def test_five_leaderless_nodes(self):
        self.play(5, two_ports=True)

    def test_five_linearizable_nodes(self):
        self.play(5, "--cluster-linearizable", "yes", two_ports=True)


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv[1])
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2)
