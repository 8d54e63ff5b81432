#!/usr/bin/python3
"""Subscribers get the messages about a key in the order of its changes, and lose none unawares.

usage: message_delivery_test.py SERVER [TEST ...]
"""
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness.cases import ServersCase
from harness.client import Client, ErrorReply, Gone, Silent, checked
from harness.cluster import PATIENT, Cluster
from harness.node import Node
from harness.wait import wait_for

SERVER = ""
THREADS = ("--io-threads", "4")
CLIENTS = 8
COUNT = "redis.call('publish', 'news', redis.call('incr', KEYS[1]))"


def read_until_end(subscriber: Client) -> list[list[bytes]]:
    """Returns the channel and text of each message before the text `end`."""
    messages = []
    while (message := subscriber.read()[-2:])[1] != b"end":
        messages.append(message)
    return messages


def run_at_once(node: Node, commands: list[tuple], rounds: int) -> None:
    def run(client: Client) -> None:
        with client:
            for _ in range(rounds):
                checked(client.pipeline(commands))

    with ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(run, [node.client(60) for _ in range(CLIENTS)]))


class SubscriberCase(ServersCase):
    def subscribe(self, node: Node, *command: str) -> Client:
        client: Client = self.enterContext(node.client(30))
        client.call(*command)
        return client

    def three_nodes(self, *options: str) -> Cluster:
        cluster = Cluster(SERVER, self.root, provisional=True)
        self.addCleanup(cluster.stop)
        cluster.options = ["--cluster-enabled", "yes", *options]
        return cluster.form(3)


class Order(SubscriberCase):
    def check_order(self, nodes: list[Node], key: str) -> None:
        """Each script counts, and then pushes to a list and pops from it by turns."""
        script = COUNT + " if not redis.call('lpop', KEYS[2]) then redis.call('rpush', KEYS[2], 1) end"
        keys = ("{%s}count" % key, "{%s}list" % key)
        numbers = [self.subscribe(node, "SUBSCRIBE", "news") for node in nodes]
        events = self.subscribe(nodes[-1], "SUBSCRIBE", "__keyspace@0__:" + keys[1])
        rounds = 400
        run_at_once(nodes[0], [("EVAL", script, 2, *keys)], rounds)

        total = CLIENTS * rounds
        for subscriber in numbers:
            heard = [int(subscriber.read()[2]) for _ in range(total)]
            self.assertEqual([pair for pair in zip(heard, heard[1:]) if pair[1] != pair[0] + 1], [])
        heard_events = [events.read()[2] for _ in range(total)]
        self.assertEqual([at for at in range(total) if heard_events[at] != (b"rpush", b"lpop")[at % 2]], [])

    def test_one_server(self) -> None:
        node = self.new_node(SERVER, "one", *THREADS, "--notify-keyspace-events", "Kl").start().wait_ready()
        self.check_order([node], "key")

    def test_both_levels_of_a_cluster(self) -> None:
        cluster = self.three_nodes(*THREADS, *PATIENT, "--notify-keyspace-events", "Kl", "--appendonly", "yes",
                                   "--cluster-coordinators", "one")
        self.check_order(cluster.nodes, "key")
        wait_for("the prefix is linearizable",
                 lambda: cluster.nodes[0].call("TORC.RING", "LINEARIZABLE", "ADD", "{lock"), ignoring=ErrorReply)
        cluster.wait_settled()
        self.check_order(cluster.nodes, "lock")

    def test_an_eviction_precedes_the_next_write_of_its_key(self) -> None:
        node = self.new_node(SERVER, "one", *THREADS, "--notify-keyspace-events", "K$e", "--save", "",
                             "--appendonly", "no", "--maxmemory", "4mb", "--maxmemory-policy", "allkeys-random")
        node.start().wait_ready()
        subscriber = self.subscribe(node, "PSUBSCRIBE", "__keyspace@0__:*")
        run_at_once(node, [("SET", key, "x" * 2000, "NX") for key in range(3000)], 2)
        node.call("PUBLISH", "__keyspace@0__:end", "end")

        last: dict[bytes, bytes] = {}
        events = read_until_end(subscriber)
        for channel, event in events:
            self.assertNotEqual(event, last.get(channel, b"evicted"), channel)
            last[channel] = event
        self.assertGreater(sum(event == b"evicted" for _, event in events), 100)


class Pauses(SubscriberCase):
    def test_a_pause_loses_nothing_within_the_limit_and_closes_subscribers_beyond_it(self) -> None:
        cluster = self.three_nodes("--notify-keyspace-events", "E$")
        source = cluster.coordinator()
        paused = next(node for node in cluster.nodes if node is not source)
        subscribers = [self.subscribe(paused, *command) for command in (
            ("SUBSCRIBE", "news"), ("PSUBSCRIBE", "n*"), ("SSUBSCRIBE", "news"), ("SUBSCRIBE", "__keyevent@0__:set"))]
        caching = self.subscribe(paused, "HELLO", "3")
        checked(caching.pipeline([("CLIENT", "TRACKING", "ON"), ("GET", "0")]))
        publisher = self.enterContext(source.client(30))
        texts: list[bytes] = []

        def publish(text: bytes) -> None:
            checked(publisher.pipeline([("PUBLISH", "news", text), ("SPUBLISH", "news", text), ("SET", text, 1)]))

        def publish_for(seconds: float) -> None:
            end = time.monotonic() + seconds
            while time.monotonic() < end:
                texts.append(b"%d" % len(texts))
                publish(texts[-1])
                time.sleep(0.01)

        paused.freeze()
        publish_for(1.5)
        paused.thaw()
        publish_for(0.5)
        cluster.wait_settled()
        publish(b"end")
        for subscriber in subscribers:
            self.assertEqual([text for _, text in read_until_end(subscriber)], texts)
        self.assertIn(caching.read(), ([b"invalidate", None], [b"invalidate", [b"0"]]))

        flooded = self.subscribe(paused, "SUBSCRIBE", "flood")
        time.sleep(1)  # a message that is delivered, but not acknowledged yet, would put its channel into the gap
        paused.freeze()
        publisher.call("PUBLISH", "flood", "lost")
        for _ in range(66):
            publisher.call("PUBLISH", "unheard", "x" * (1 << 20))
        publisher.call("PUBLISH", "news", "kept")
        time.sleep(1)  # after such a pause, a node resets its links
        paused.thaw()
        with self.assertRaises(Gone) as closed:
            flooded.read()
        self.assertNotIsInstance(closed.exception, Silent)
        self.assertEqual(subscribers[0].read()[2], b"kept")
        self.assertIn("subscribers that have missed messages", paused.log_text())
        cluster.check_alive()

    def test_the_messages_for_a_dead_node_cost_a_cache_no_keys(self) -> None:
        cluster = self.three_nodes("--maxmemory", "64mb", "--maxmemory-policy", "allkeys-lru", "--appendonly", "no",
                                   *PATIENT)
        cluster.nodes.pop().kill()
        wait_for("the node counts as down", lambda: any(m["state"] == b"down" for m in cluster.nodes[0].members()))
        client = self.enterContext(cluster.nodes[0].client(30))
        for number in range(2000):
            client.call("SET", number, "x" * 10_000)
            client.call("PUBLISH", "unheard", "x" * 28_000)
        for _ in range(60):  # other memory counts once it has lasted for three seconds
            client.call("SET", 0, "x")
            time.sleep(0.1)
        self.assertEqual(client.call("DBSIZE"), 2000)


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main()
