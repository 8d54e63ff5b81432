#!/usr/bin/python3
"""What one client can make the server hold: pipelines that are written before anything is read, replies far larger
than their data, and maxmemory-clients.

usage: client_limits_test.py SERVER [TEST ...]
"""
import socket
import sys
import unittest

from harness.cases import SingleServerCase
from harness.client import Gone
from harness.cluster import PATIENT, Cluster
from harness.wait import wait_for

MB = 1 << 20
GET = b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n"
TOO_LARGE = "ERR reply is larger than max-reply-size"


def bulk(value):
    return b"$%d\r\n%s\r\n" % (len(value), value)


class LimitsCase(SingleServerCase):
    def small_buffers(self, client):
        """Little of a pipeline then fits into the kernel, on any machine."""
        client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 64 << 10)
        return client

    def expect_replies(self, client, reply, count):
        at_once = max(1, MB // len(reply))
        for done in range(0, count, at_once):
            expected = reply * min(at_once, count - done)
            self.assertTrue(client.input.read(len(expected)) == expected, f"the replies from number {done} on")

    def expect_closed(self, client):
        with self.assertRaises(Gone) as caught:
            while True:
                client.read()
        self.assertIs(type(caught.exception), Gone, "it is silent, not closed")

    def stat(self, name):
        return int(self.node.info("stats")[name])


class Pipelines(LimitsCase):
    def test_all_is_answered_when_all_is_written_first(self):
        self.start()
        client, value = self.small_buffers(self.connect()), b"v" * 1024
        client.call("SET", "k", value)
        before = self.node.peak_bytes()
        client.socket.sendall(GET * 600_000 + b"PING\r\n")
        client.socket.shutdown(socket.SHUT_WR)
        self.expect_replies(client, bulk(value), 600_000)
        self.assertEqual(client.input.read(), b"+PONG\r\n")
        self.assertLess(self.node.peak_bytes() - before, 450 * MB, "620 MB of replies were not held at once")

    def test_also_when_the_commands_exceed_the_query_buffer_limit(self):
        self.start("--client-query-buffer-limit", "1mb")
        client, value = self.small_buffers(self.connect()), b"v" * MB
        client.call("SETRANGE", "k", 0, value[:MB // 2])
        client.call("APPEND", "k", value[:MB // 2])
        client.send([["GET", "k"]] * 80 + [["WAIT", 1, 10]] + [["SET", "other", "x" * 10_000]] * 3000)
        self.expect_replies(client, bulk(value), 80)
        self.assertEqual(client.read(), 0)
        self.expect_replies(client, b"+OK\r\n", 3000)

    def test_a_client_that_does_not_read_is_idle(self):
        self.start("--timeout", 1)
        client = self.connect()
        client.call("SET", "k", b"v" * MB)
        client.socket.sendall(GET * 200)
        wait_for("it is closed", lambda: self.node.info("clients")["connected_clients"] == "1")

    def test_before_auth_a_client_holds_little(self):
        self.start()
        admin = self.connect()
        admin.call("CONFIG", "SET", "requirepass", "secret")
        stranger = self.connect(20)
        with self.assertRaises(ConnectionError):
            for _ in range(1000):
                stranger.socket.sendall(b"GET k\r\n" * 10_000)
                memory = admin.call("INFO", "memory").split(b"mem_clients_normal:")[1].split()[0]
                self.assertLess(int(memory), MB)
        reader = self.connect()
        replies = reader.pipeline([["GET", "k"]] * 5000 + [["AUTH", "secret"], ["PING"]], chunk=5002)
        self.assertEqual({reply.code for reply in replies[:5000]}, {"NOAUTH"})
        self.assertEqual(replies[5000:], [b"OK", b"PONG"])


class Replies(LimitsCase):
    def test_huge_counts_are_refused_with_no_limit_configured(self):
        self.start()
        client = self.connect(20)
        client.pipeline([["SADD", "s", "m"], ["HSET", "h", "f", "v"], ["ZADD", "z", 1, "m"]])
        for command in (["SRANDMEMBER", "s"], ["HRANDFIELD", "h"], ["ZRANDMEMBER", "z"]):
            self.assertEqual(str(client.pipeline([[*command, -10_000_000_000]])[0]), TOO_LARGE)
        self.assertEqual(len(client.call("SRANDMEMBER", "s", -1000)), 1000)

    def test_the_output_limit_closes_before_the_reply_is_built(self):
        self.start("--client-output-buffer-limit", "normal 4mb 0 0")
        self.node.call("SADD", "s", "m" * 10_000)
        self.node.call("SETRANGE", "k", MB, "x")  # in pages: each look at it makes a copy
        before = self.node.peak_bytes()
        for commands in ([["SRANDMEMBER", "s", -100_000]], [["MGET"] + ["k"] * 1000], [["GET", "k"]] * 1000,
                         [["MULTI"]] + [["GET", "k"]] * 300 + [["EXEC"]]):
            client = self.connect()
            client.send(commands)
            self.expect_closed(client)
        self.assertEqual(self.stat("client_output_buffer_limit_disconnections"), 4)
        self.assertEqual(self.node.call("BITOP", "OR", "out", *["k"] * 300), MB + 1)
        self.assertEqual(self.node.call("EVAL", "for i = 1, 300 do redis.call('GET', 'k') end return 1", 0), 1)
        self.assertLess(self.node.peak_bytes() - before, 200 * MB)


class Eviction(LimitsCase):
    def test_the_largest_client_goes_whatever_its_thread(self):
        self.start("--io-threads", 2, "--maxmemory", "1000mb", "--maxmemory-clients", "1%")
        spared, large, small = self.connect(), self.connect(), self.connect()
        spared.call("CLIENT", "NO-EVICT", "on")
        for client, size in ((spared, 5 * MB), (large, 4 * MB), (small, 2 * MB)):
            self.assertEqual(client.pipeline([["MULTI"], ["SET", "k", b"v" * size]]), [b"OK", b"QUEUED"])
        self.expect_closed(large)
        self.assertEqual(spared.call("EXEC"), [b"OK"])
        self.assertEqual(small.call("EXEC"), [b"OK"])
        self.assertEqual(self.stat("evicted_clients"), 1)


class OnACluster(LimitsCase):
    def test_forwarded_and_gathered_replies_are_bounded(self):
        cluster = Cluster(self.binary, self.root, [*PATIENT, "--replication-factor", "1", "--max-reply-size", "4mb"])
        self.addCleanup(cluster.stop)
        cluster.form(2)
        keys = [f"k{number}" for number in range(8)]
        for key in keys:
            cluster.nodes[0].call("SET", key, b"v" * MB)
        cluster.nodes[0].call("SADD", "s", "m" * 1000)
        for node in cluster.nodes:
            self.node = node
            client = self.connect()
            for command in (["SRANDMEMBER", "s", -10_000_000_000], ["SRANDMEMBER", "s", -10_000], ["MGET", *keys]):
                self.assertEqual(str(client.pipeline([command])[0]), TOO_LARGE)
            replies = client.pipeline([["MULTI"], ["SRANDMEMBER", "s", -10_000], ["SCARD", "s"], ["EXEC"]])[-1]
            self.assertEqual((str(replies[0]), replies[1]), (TOO_LARGE, 1))

        for node in cluster.nodes:
            node.call("CONFIG", "SET", "max-reply-size", "80mb")
        errors = []
        for node in cluster.nodes:
            with node.client() as client:
                errors += client.pipeline([["SRANDMEMBER", "s", -10_000_000_000]])
        self.assertEqual([str(error) for error in errors], [TOO_LARGE] * 2)

        value = b"v" * 1024
        cluster.nodes[0].call("SET", "k", value)
        for node in cluster.nodes:
            self.node = node
            client = self.small_buffers(self.connect())
            client.socket.sendall(GET * 80_000 + (b"ECHO " + value + b"\r\n") * 10_000)
            self.expect_replies(client, bulk(value), 90_000)
            client.socket.sendall(b"GET k0\r\n" * 200)  # more than a link may have queued
            self.expect_replies(client, bulk(b"v" * MB), 200)
        cluster.check_alive()


if __name__ == "__main__":
    SingleServerCase.binary = sys.argv.pop(1)
    unittest.main(verbosity=2)
