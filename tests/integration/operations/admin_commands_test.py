#!/usr/bin/python3
"""HOTKEYS, COMMANDLOG, CLUSTERSCAN, CLUSTER SLOT-STATS, client filters, the LRM policies and login by certificate:
compared with Redis 8.8 and Valkey 9.1, and on a cluster.

usage: admin_commands_test.py TORC_SERVER [TEST ...]
TORC_REDIS8_BIN and TORC_VALKEY9_BIN name the directories with their programs.
"""
import collections
import contextlib
import os
import pathlib
import re
import ssl
import sys
import time
import unittest

from harness.certificates import Authority
from harness.client import Client, ErrorReply, as_map
from harness.cluster import PATIENT, Cluster, tag_of
from harness.node import Workplace
from harness.ports import free_port
from harness.redis_py import RedisFilesCase
from harness.wait import wait_for

SERVER = None
REDIS, VALKEY = "TORC_REDIS8_BIN", "TORC_VALKEY9_BIN"

HOTKEYS = """GET; STOP; RESET; START; START METRICS 1; START METRICS 3 CPU; START METRICS 2 CPU CPU; START METRICS 1 x;
START METRICS 1 CPU COUNT; START METRICS 1 CPU COUNT 65; START METRICS 1 CPU DURATION 0; START METRICS 1 CPU SAMPLE 0;
START METRICS 1 CPU SLOTS 0; START METRICS 1 CPU SLOTS 2 1; START METRICS 1 CPU SLOTS 2 1 1;
START METRICS 1 CPU SLOTS 1 16384; START METRICS 1 CPU SLOTS 1 1 SLOTS 1 2; START METRICS 2 CPU x; START; RESET; GET;
STOP; STOP; GET; START METRICS 2 CPU NET SAMPLE 2 SLOTS 3 7 1 2; GET; STOP; RESET; GET"""
SLOT_STATS = """SLOTSRANGE 15494 15495; SLOTSRANGE 1; SLOTSRANGE 2 1; SLOTSRANGE 1 16384; x 1; ORDERBY x;
ORDERBY cpu-usec LIMIT 0; ORDERBY key-count LIMIT 3; ORDERBY key-count ASC LIMIT 2; ORDERBY key-count ASC DESC;
ORDERBY key-count LIMIT; ORDERBY network-bytes-in DESC LIMIT 2"""
CLUSTERSCAN = """0; 1; 0-{06S}-x; 0-{06S}-0 COUNT 100 TYPE list; 0-{a}-0 SLOT 15495; 0-{a}-0 SLOT 3; 0-{a}-0 MATCH {b}*;
0 MATCH {a}* SLOT 3; zz-{a}-77 MATCH a; 0 SLOT 0; 0 SLOT 16384; 0 SLOT 1 SLOT 2; 0 SLOT; 0 COUNT 0; 0 TYPE x"""
CLIENT_FILTERS = """NAME me; NOT-NAME me; LIB-NAME x; NOT-LIB-VER x SKIPME yes; TYPE primary; NOT-TYPE x; NOT-USER x;
MAXAGE 0; IDLE x; IDLE 100; FLAGS N NAME me; FLAGS Z; NOT-FLAGS Z; DB 16; NOT-DB x; DB 0 NOT-ID 999 998 NAME me; CAPA x;
CAPA r; NOT-CAPA x; NOT-ID 0; NOT-ID x; IP 127.0.0.1 NAME me; IP 127.0.0; NOT-IDLE 1; SKIPME x"""
TIMED = re.compile(".*-(us|ms|usec)$")


def commands(prefix, text):
    return [f"{prefix} {part}".split() for part in text.split(";")]


def steady(reply):
    """Leaves out times, client addresses and all of a client's line but its name."""
    if isinstance(reply, ErrorReply):
        return str(reply)
    if isinstance(reply, dict):
        return {name: "time" if TIMED.match(name) else steady(value) for name, value in reply.items()}
    if isinstance(reply, bytes):
        return re.findall(rb" name=(\S*)", reply) if reply.startswith(b"id=") else re.sub(rb"1:\d+$", b"", reply)
    if isinstance(reply, int):
        return "time" if reply > 10**9 else reply
    if isinstance(reply, list):
        return ["time" if isinstance(before, bytes) and TIMED.match(before.decode()) else steady(element)
                for before, element in zip([None, *reply], reply)]
    return reply


def tls_options(authority, port):
    certificate, key = authority.sign("server")
    return ["--tls-port", str(port), "--tls-cert-file", certificate, "--tls-key-file", key, "--tls-ca-cert-file",
            authority.certificate, "--tls-auth-clients", "optional", "--tls-auth-clients-user", "CN"]


def tls_client(authority, port, files):
    context = ssl.create_default_context(cafile=authority.certificate)
    context.check_hostname = False
    if files:
        context.load_cert_chain(*files)
    client = Client(("127.0.0.1", port), timeout=20)
    client.input.close()
    client.socket = context.wrap_socket(client.socket)
    client.input = client.socket.makefile("rb")
    return client


class Compared(RedisFilesCase):
    maxDiff = None

    def program(self, variable):
        return os.path.join(os.environ[variable], "redis-server") if variable else SERVER

    def both(self, variable, clustered=False):
        """A connection to that server, and one to Torc."""
        clients = []
        for name in (variable, None):
            options = ["--cluster-enabled", "yes", "--cluster-port", free_port()] if clustered else []
            server = self.start(self.program(name), f"{name}-{free_port()}", *options)
            if clustered and name:
                server("CLUSTER ADDSLOTSRANGE 0 16383")
            if clustered:
                wait_for("the cluster is up", lambda server=server: b"cluster_state:ok" in server("CLUSTER INFO"))
            server.client.connection_pool.disconnect()
            clients.append(self.enterContext(Client(("127.0.0.1", server.port), timeout=20)))
        return clients

    def expect_same(self, clients, script):
        for protocol in (2, 3):
            for client in clients:
                client.call("HELLO", protocol)
            for command in script:
                theirs, ours = (steady(client.pipeline([command])[0]) for client in clients)
                with self.subTest(command=" ".join(command)[:80], protocol=protocol):
                    self.assertEqual(ours, theirs)

    def test_command_info(self):
        def described(client, name):
            [info] = client.call("COMMAND", "INFO", name)
            return [*info[:7], sorted(info[7]), info[8]]
        for variable, names in ((REDIS, "hotkeys hotkeys|start hotkeys|get hotkeys|stop hotkeys|reset hotkeys|help"),
                                (VALKEY, "commandlog commandlog|get commandlog|len commandlog|reset clusterscan "
                                         "cluster|slot-stats")):
            theirs, ours = self.both(variable)
            for name in names.split():
                self.assertEqual(described(ours, name), described(theirs, name))

    def test_hotkeys(self):
        for clustered in (False, True):
            self.expect_same(self.both(REDIS, clustered), commands("HOTKEYS", HOTKEYS) + commands("", """
                HOTKEYS START METRICS 1 NET COUNT 2; SET a 1; GET a; GET missing; SET b 123; PING; HOTKEYS GET;
                HOTKEYS STOP; HOTKEYS RESET"""))

    def test_slot_stats(self):
        for variable, enabled in ((REDIS, ["CONFIG", "SET", "cluster-slot-stats-enabled", "cpu net"]),
                                  (VALKEY, ["CONFIG", "SET", "cluster-slot-stats-enabled", "yes"])):
            asked = commands("CLUSTER SLOT-STATS", SLOT_STATS)
            self.expect_same(self.both(variable, clustered=True), [
                *commands("", "CONFIG SET cluster-slot-stats-enabled no; MSET {a}1 1 {a}2 2; SET b 1; DEL {a}1"),
                *asked, enabled, *commands("", "CONFIG RESETSTAT; SET a 1; GET a; GET b"), *asked])

    def test_clusterscan(self):
        self.expect_same(self.both(VALKEY), [["CLUSTERSCAN", "0"]])
        self.expect_same(self.both(VALKEY, clustered=True),
                         commands("", "DEL b; SET a 1; RPUSH b 1") + commands("CLUSTERSCAN", CLUSTERSCAN))

    def test_commandlog(self):
        large = "v" * 2000
        self.expect_same(self.both(VALKEY), commands("", f"""
            CONFIG GET commandlog-reply-larger-than; CONFIG GET commandlog-slow-execution-max-len;
            CONFIG SET commandlog-request-larger-than -2;
            CONFIG SET commandlog-request-larger-than 2029 commandlog-reply-larger-than 2009;
            CONFIG SET commandlog-execution-slower-than -1 commandlog-large-request-max-len 2; COMMANDLOG RESET slow;
            SET a {large}; SET b {large[1:]}; GET a; GET b; SET c {large}; SET d {large}; COMMANDLOG LEN large-request;
            COMMANDLOG GET -1 large-request; COMMANDLOG GET 1 LARGE-REPLY; COMMANDLOG GET 1 slow; COMMANDLOG GET 1 x;
            COMMANDLOG GET -2 x; COMMANDLOG RESET large-reply; COMMANDLOG LEN large-reply"""))

    def test_client_filters(self):
        self.expect_same(self.both(VALKEY), [
            *commands("CLIENT", "SETNAME me; CAPA redirect"), *commands("CLIENT LIST", CLIENT_FILTERS),
            *commands("CLIENT KILL", CLIENT_FILTERS)])

    def test_lrm_counts_changes_and_no_reads(self):
        clients = self.both(REDIS)
        keys = "read touched expiring unset untouched appended bit member same large".split()
        for client in clients:
            client.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lrm")
            client.pipeline([("SET", key, 1) for key in keys[:7]] + [
                ("SADD", "member", 1), ("SADD", "same", 1), ("RPUSH", "large", *range(10_000))])
        time.sleep(4)
        for client in clients:
            client.pipeline(commands("", """GET read; TOUCH touched; EXPIRE expiring 100; SETNX unset 1;
                APPEND appended x; SETBIT bit 0 1; SADD member 2; SADD same 1; LSET large 5000 4999; CLIENT NO-TOUCH on;
                SET untouched 2"""))
            idle = [key for key in keys if client.call("OBJECT", "IDLETIME", key) >= 3]
            self.assertEqual(idle, ["read", "touched", "unset", "same"])

    def test_login_by_certificate(self):
        authority = Authority(self.root)
        files = [None, *(authority.sign(name) for name in ("ann", "off", "nobody")),
                 authority.sign("uris", "nobody", ["spiffe://x/none", "off", "spiffe://x/ann"])]
        for variable, field in ((REDIS, "CN"), (VALKEY, "CN"), (VALKEY, "URI"), (VALKEY, "off")):
            seen = []
            for name in (variable, None):
                port = free_port()
                server = self.start(self.program(name), f"{name}-{port}", *tls_options(authority, port))
                server(f"CONFIG SET tls-auth-clients-user {field}")
                for user in ("ann on >secret", "off off", "spiffe://x/ann on"):
                    server(f"ACL SETUSER {user} +@all")
                server("CONFIG SET requirepass secret")
                replies = []
                for pair in files:
                    with tls_client(authority, port, pair) as client:
                        replies.append(steady(client.pipeline(commands("", "ACL WHOAMI; RESET; ACL WHOAMI"))))
                log = [[as_map(entry)[part] for part in ("count", "reason", "object", "username")]
                       for entry in server("ACL LOG")]
                seen.append((replies, log, server.info("acl_access_denied_tls_cert")))
            self.assertEqual(seen[1], seen[0], (variable, field))


class OnACluster(unittest.TestCase):
    """Each key has one copy, so `near` has to forward whatever is `far`'s."""

    @classmethod
    def setUpClass(cls):
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        root = stack.enter_context(Workplace("admin"))
        cls.cluster = Cluster(SERVER, root, [*PATIENT, "--replication-factor", "1", "--cluster-coordinators", "all",
                                             "--cluster-slot-stats-enabled", "yes"])
        stack.callback(cls.cluster.stop)
        cls.authority, cls.tls_port = Authority(pathlib.Path(root)), free_port()
        cls.near = cls.cluster.add(*tls_options(cls.authority, cls.tls_port))
        cls.far = cls.cluster.add()
        cls.cluster.wait_settled()
        cls.key = tag_of(cls.far, "key")

    def setUp(self):
        self.client = self.enterContext(self.near.client(timeout=20))
        self.client.call("FLUSHALL")
        self.keys = [b"key-%d" % number for number in range(300)]
        self.client.pipeline([("SET", key, 1) for key in self.keys])

    def scan(self, *options):
        found, cursor = [], b"0"
        while True:
            cursor, keys = self.client.call("CLUSTERSCAN", cursor, *options)
            found += keys
            if cursor == b"0":
                return sorted(found)

    def test_clusterscan_finds_each_key_once_in_either_scope(self):
        for scope in ("node", "cluster"):
            self.client.call("CONFIG", "SET", "cluster-keyspace-scope", scope)
            self.assertEqual(self.scan("COUNT", 50), sorted(self.keys), scope)
            for key in self.keys[:10]:
                self.assertEqual(self.scan("MATCH", key), [key])
                self.assertIn(key, self.scan("SLOT", self.client.call("CLUSTER", "KEYSLOT", key)))

    def test_every_slot_has_a_cursor(self):
        firsts = self.client.pipeline([("CLUSTERSCAN", 0, "SLOT", slot) for slot in range(16384)])
        slots = self.client.pipeline([("CLUSTER", "KEYSLOT", cursor) for cursor, _ in firsts])
        self.assertEqual(slots, list(range(16384)))

    def test_slot_stats_name_each_slot_once(self):
        self.client.pipeline([("DEL", key) for key in self.keys[100:]])
        expected = collections.Counter(self.client.pipeline([("CLUSTER", "KEYSLOT", key) for key in self.keys[:100]]))
        rows = [row for node in self.cluster.nodes
                for row in node.call("CLUSTER", "SLOT-STATS", "SLOTSRANGE", 0, 16383)]
        self.assertEqual(sorted((slot, as_map(row)["key-count"]) for slot, row in rows),
                         [(slot, expected[slot]) for slot in range(16384)])

    def test_a_forwarded_command_is_charged_once_where_it_runs(self):
        def on_far(*words):
            return self.client.call("TORC.ON", self.far.id(), *words)
        self.client.call("HOTKEYS", "START", "METRICS", 1, "NET")
        on_far("HOTKEYS", "START", "METRICS", 1, "NET", "COUNT", 1)
        self.far.call("CONFIG", "RESETSTAT")
        self.client.call("SET", self.key, "v" * 2**20)
        [[_, _, size, words, _, _]] = self.client.call("COMMANDLOG", "GET", 1, "large-request")
        self.assertEqual(words[:2], [b"SET", self.key.encode()])
        [report] = on_far("HOTKEYS", "GET")
        self.assertEqual(as_map(report)["by-net-bytes"], [self.key.encode(), size + len("+OK\r\n")])
        self.assertEqual(as_map(self.client.call("HOTKEYS", "GET")[0])["by-net-bytes"], [])
        [[slot, row]] = on_far("CLUSTER", "SLOT-STATS", "ORDERBY", "network-bytes-in", "LIMIT", 1)
        self.assertEqual(slot, self.client.call("CLUSTER", "KEYSLOT", self.key))
        self.assertEqual(as_map(row)["network-bytes-in"], size)

    def test_the_large_reply_of_a_blocked_command_is_logged(self):
        key = tag_of(self.near, "jobs")
        with self.near.client(timeout=20) as waiter:
            waiter.send([("BLPOP", key, 0)])
            wait_for("it blocks", lambda: self.client.call("CLIENT", "LIST", "FLAGS", "b"))
            self.client.call("RPUSH", key, "v" * 2**20)
            waiter.read()
        self.assertEqual(self.client.call("COMMANDLOG", "GET", 1, "large-reply")[0][3][0], b"BLPOP")

    def test_a_certificates_user_keeps_its_rights_on_other_nodes(self):
        self.client.call("ACL", "SETUSER", "ann", "on", ">secret", f"~{self.key}*", "+@all", "-del")
        ann = self.enterContext(tls_client(self.authority, self.tls_port, self.authority.sign("ann")))
        self.assertEqual(ann.call("SET", self.key, 1), b"OK")
        replies = ann.pipeline([("MULTI",), ("GET", self.key), ("ACL", "WHOAMI"), ("EXEC",)])
        self.assertEqual(replies[-1], [b"1", b"ann"])
        for words in (("GET", "key-1"), ("DEL", self.key), ("EVAL", "return redis.call('del', KEYS[1])", 1, self.key)):
            with self.assertRaisesRegex(ErrorReply, "(?i)permissions"):
                ann.call(*words)
        self.assertEqual(self.client.call("GET", self.key), b"1")


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
