#!/usr/bin/python3
"""What a server keeps from people who may not have it: secrets in logs and files, key names, and HTTP's capacity.

usage: access_test.py TORC_SERVER [TEST ...]
"""
import http.client
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import unittest

from harness.client import ErrorReply
from harness.node import Node
from harness.ports import free_port
from harness.wait import wait_for

SERVER = None
SECRET = "hunter2"
HTTP_CONNECTIONS = 128
HEALTH = b"GET /health HTTP/1.1\r\nHost: x\r\n\r\n"


def mode(path):
    return oct(os.stat(path).st_mode & 0o777)


def write_append_only_file(node, commands):
    os.makedirs(node.directory, exist_ok=True)
    pathlib.Path(node.directory, "appendonly.aof").write_text("".join(
        f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words) for words in commands))


class Access(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="torc-access-")))
        self.addCleanup(os.umask, os.umask(0o022))

    def start(self, *options, config=None):
        return self.enterContext(Node(SERVER, self.root, "node", options, config=config))

    def test_slowlog_and_monitor_show_no_secret(self):
        node = self.start("--slowlog-log-slower-than", "0", "--rename-command", "config", "settings")
        migrate = ("MIGRATE", "127.0.0.1", node.port, "key", 0, 10)
        commands = [
            *(("SETTINGS", "SET", name, SECRET) for name in
              ("tls-key-file-pass", "tls-client-key-file-pass", "cluster-secret", "masterauth")),
            (*migrate, "AUTH", SECRET), (*migrate, "AUTH2", "user", SECRET),
            ("COMMAND", "GETKEYS", *migrate, "AUTH", SECRET), ("ACL", "DRYRUN", "default", "AUTH", SECRET),
            ("TORC.WITH", "W", "one", *migrate, "AUTH", SECRET), ("TORC.ON", "id", "AUTH", SECRET),
            ("HELLO", 2, "SETNAME", "auth", "AUTH", "default", SECRET), ("ACL", "SETUSER", "bob", ">" + SECRET),
            ("ECHO", "last")]
        with node.client() as monitor, node.client() as client:
            monitor.call("MONITOR")
            client.pipeline(commands)
            watched = b""
            while b"last" not in watched:
                watched += monitor.read()
            logged = repr(client.call("SLOWLOG", "GET", 100))
        for shown in (watched.decode(), logged):
            self.assertIn("MIGRATE", shown)
            self.assertNotIn(SECRET, shown)
        self.assertIn("cluster-secret", logged)

    def test_the_log_hides_user_data_if_it_is_asked_to(self):
        commands = [("SET", SECRET, "v"), ("LPUSH", SECRET, "v"), ("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM"),
                    ("XREADGROUP", "GROUP", f"it's {SECRET}", "c", "STREAMS", "s", ">")]
        for hides in ("no", "yes"):
            node = Node(SERVER, self.root, hides, ["--appendonly", "yes", "--hide-user-data-from-log", hides])
            write_append_only_file(node, commands)
            with node:
                node.call("EVAL", """redis.log(redis.LOG_WARNING, '{"from": "a script"}')""", 0)
                node.terminate()
            self.assertEqual(node.log_text().count("A logged command failed"), 2)
            self.assertEqual(node.log_text().count(SECRET), 0 if hides == "yes" else 2)
            self.assertIn('{"from": "a script"}', node.log_text())

    def test_no_change_is_skipped_under_propagation_error_behavior_panic(self):
        options = ["--appendonly", "yes", "--propagation-error-behavior", "panic"]
        node = Node(SERVER, self.root, "importer", options)
        write_append_only_file(node, [("SET", "a", "v"), ("LPUSH", "a", "v")])
        self.addCleanup(node.kill)
        self.assertFalse(node.start().comes_up("DBSIZE"))
        self.assertIn("WRONGTYPE", node.log_text())
        server = self.start(*options)
        self.assertRaisesRegex(ErrorReply, "propagation-error-behavior", server.call, "REPLICAOF", *node.address)
        self.assertEqual(server.info("replication")["role"], "master")

    def test_connections_to_a_primary_and_to_nodes_come_from_bind_source_addr(self):
        primary = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        seed = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        options = ["--bind-source-addr", "127.0.0.9"]
        replica = self.start(*options, "--replicaof", *primary.getsockname(), "--replica-announced", "no")
        self.enterContext(Node(SERVER, self.root, "joiner", [
            *options, "--cluster-enabled", "yes", "--cluster-seeds", "%s:%d" % seed.getsockname()]))
        for listener in (primary, seed):
            listener.settimeout(20)
            connection, (host, _) = listener.accept()
            connection.close()
            self.assertEqual(host, "127.0.0.9")
        self.assertEqual(replica.info("replication")["replica_announced"], "0")
        self.assertRaisesRegex(ErrorReply, "an IP address", replica.call, "CONFIG", "SET", "bind-source-addr", "x y")

    def test_a_mistake_in_the_configuration_shows_no_secret(self):
        config = self.root / "torc.conf"
        config.write_text(f'masterauth "{SECRET}\n')
        for arguments in ([config], ["--requirepass", SECRET, "and more"], [f"--cluster-secret={SECRET}", "x"]):
            done = subprocess.run([SERVER, *arguments], capture_output=True, text=True, timeout=60, check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn("(redacted)", done.stdout + done.stderr)
            self.assertNotIn(SECRET, done.stdout + done.stderr)

    def test_secret_files_in_the_data_directory_are_private(self):
        data = self.root / "node"
        data.mkdir()
        (data / "users.acl").write_text("")
        node = self.start("--cluster-enabled", "yes", "--aclfile", "users.acl")
        node.call("ACL", "SETUSER", "bob", ">" + SECRET)
        node.call("ACL", "SAVE")
        wait_for("the users are stored", (data / "cluster-users").exists)
        files = [data / name for name in ("cluster-users", "users.acl", "cluster-keys")]
        self.assertEqual([mode(file) for file in files], ["0o600"] * 3)
        node.terminate()
        for file in files:
            file.chmod(0o644)
        node.start().wait_ready()
        self.assertEqual([mode(file) for file in files], ["0o600"] * 3)

    def test_a_clean_shutdown_keeps_the_last_changes_of_users_and_functions(self):
        node = self.start("--cluster-enabled", "yes")
        node.call("FUNCTION", "LOAD", "#!lua name=library\nredis.register_function('one', function() return 1 end)")
        wait_for("the library is stored", (self.root / "node" / "cluster-functions").exists)
        with node.client() as client:
            client.send([("ACL", "SETUSER", "bob", "on"), ("FUNCTION", "DELETE", "library"), ("SHUTDOWN",)])
            node.process.wait(60)
        node.start().wait_ready()
        self.assertIn(b"bob", node.call("ACL", "USERS"))
        self.assertEqual(node.call("FUNCTION", "LIST"), [])
        node.terminate()  # the libraries of the book may be loaded a moment after the start
        self.assertNotIn(b"register_function", (self.root / "node" / "cluster-functions").read_bytes())

    def test_a_configuration_file_is_closed_to_others_once_it_has_a_secret(self):
        config = self.root / "torc.conf"
        config.write_text('# requirepass example\nmasterauth ""\n')
        node = self.start(config=config)
        node.call("CONFIG", "REWRITE")
        self.assertEqual(mode(config), "0o644")
        self.assertNotIn("holds secrets", node.log_end(100))
        node.call("CONFIG", "SET", "masterauth", SECRET)
        node.call("CONFIG", "REWRITE")
        self.assertEqual(mode(config), "0o640")
        node.terminate()
        config.chmod(0o644)
        node.start().wait_ready()
        self.assertIn(f"{config} holds secrets", node.log_end(100))

    def test_bcast_names_only_keys_that_the_user_may_read(self):
        for options in ((), ("--cluster-enabled", "yes")):
            with self.subTest(options):
                node = self.start(*options)
                node.call("ACL", "SETUSER", "bob", "on", "nopass", "+@all", "~a:*", "%W~w:*", "(+get %R~r:*)")
                with node.client() as bob:
                    bob.call("HELLO", 3, "AUTH", "bob", "x")
                    bob.call("CLIENT", "TRACKING", "ON", "BCAST")
                    self.assertEqual(self.named(node, bob, "b:1", "w:1", "r:1", "a:1"), {b"r:1", b"a:1"})
                    node.call("ACL", "SETUSER", "bob", "resetkeys", "~b:*")
                    self.assertEqual(self.named(node, bob, "a:2", "b:2"), {b"b:2"})
                node.terminate()

    @staticmethod
    def named(node, listener, *keys):
        """Sets the keys in order. Returns those that the listener is told of until it hears of the last."""
        for key in keys:
            node.call("SET", key, 1)
        named = set()
        while keys[-1].encode() not in named:
            named.update(listener.read()[1])
        return named

    def start_http(self):
        port = free_port()
        self.start("--http-port", str(port))
        return port

    def get(self, port, path, **headers):
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=10)
        self.addCleanup(connection.close)
        connection.request("GET", path, headers=headers)
        answer = connection.getresponse()
        answer.read()
        return answer.status

    def connect(self, port, source="127.0.0.1"):
        return self.enterContext(socket.create_connection(("127.0.0.1", port), 10, (source, 0)))

    def test_an_authorization_header_does_not_lift_the_host_check(self):
        port = self.start_http()
        for header in ("x", "Basic OnB3"):
            self.assertEqual(self.get(port, "/api/node", Host="other.example", Authorization=header), 403)
            self.assertEqual(self.get(port, "/api/node", Authorization=header), 200)

    def test_idle_and_slow_http_connections_keep_no_probe_out(self):
        port = self.start_http()
        for sent in (b"", HEALTH[:20], b"POST /api/drain HTTP/1.1\r\nContent-Length: 9\r\n\r\nx", HEALTH):
            with self.subTest(sent):
                crowd = [self.connect(port) for _ in range(HTTP_CONNECTIONS)]
                for one in crowd:
                    one.sendall(sent)
                self.assertEqual([self.get(port, path) for path in ("/health", "/api/node")], [200, 200])

    def test_a_flood_of_http_connections_displaces_only_its_own(self):
        port = self.start_http()
        probe = self.connect(port)
        flood = [self.connect(port, "127.0.0.2") for _ in range(2 * HTTP_CONNECTIONS)]
        self.assertEqual(flood[HTTP_CONNECTIONS].recv(1), b"", "the number of connections is bounded")
        probe.sendall(HEALTH)
        self.assertIn(b" 200 ", probe.recv(100))


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main()
