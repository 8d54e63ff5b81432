#!/usr/bin/python3
"""TLS: clients, `torc`, and following in both directions.

usage: [REDIS_SERVER=PATH] tls_test.py TORC_SERVER TORC [TEST ...]
"""
import contextlib
import os
import socket
import ssl
import subprocess
import sys
import threading
import time
import unittest
import unittest.mock

import redis

from harness.certificates import Authority
from harness.ports import free_port
from harness.redis_py import RedisPyCase
from harness.wait import wait_for

TORC_SERVER = TORC = None
REDIS_SERVER = os.environ.get("REDIS_SERVER", "redis-server")
SILENT = 60  # connections that say nothing
PATIENCE = 10  # seconds that a handshake may take


class Tls(RedisPyCase):
    def setUp(self):
        super().setUp()
        self.authority = Authority(self.root)
        self.server_files = self.authority.sign("server", "localhost")
        self.client_files = self.authority.sign("client")
        self.tls_port = free_port()

    def start(self, *options, port=None):
        """With a plain port, too, unless it's 0. Returns a client by the plain one."""
        port = free_port() if port is None else port
        certificate, key = self.server_files
        self.node = self.new_node(TORC_SERVER, "torc", "--port", port, "--tls-port", self.tls_port, "--tls-cert-file",
                                  certificate, "--tls-key-file", key, "--tls-ca-cert-file", self.authority.certificate)
        self.addCleanup(self.node.start(*options).terminate, 120)
        client = redis.Redis(port=port) if port else self.client()
        wait_for("the server answers", client.ping, pause=0.01, ignoring=redis.exceptions.RedisError)
        return client

    def client(self, **options):
        certificate, key = self.client_files
        return redis.Redis(host="localhost", port=self.tls_port, ssl=True, ssl_certfile=certificate, ssl_keyfile=key,
                           ssl_ca_certs=self.authority.certificate, **options)

    def context(self):
        context = ssl.create_default_context(cafile=self.authority.certificate)
        context.load_cert_chain(*self.client_files)
        return context

    def connect(self, context=None):
        plain = socket.create_connection(("127.0.0.1", self.tls_port), 20)
        return (context or self.context()).wrap_socket(plain, server_hostname="localhost")

    def cli(self, *words, certificate=True, authority=None, **options):
        own = ["--cert", self.client_files[0], "--key", self.client_files[1]] if certificate else []
        done = subprocess.run(
            ["redis-cli", "-h", "127.0.0.1", "-p", str(self.tls_port), "--tls", "--cacert",
             authority or self.authority.certificate, *own, *words], capture_output=True, text=True, timeout=60,
            check=False, **options)
        return done.stdout.strip(), done.stderr.strip()

    def test_redis_cli(self):
        self.start()
        self.assertEqual(self.cli("SET", "greeting", "hello")[0], "OK")
        self.assertEqual(self.cli("GET", "greeting")[0], "hello")
        large = "x" * 3_000_000
        self.assertEqual(self.cli("-x", "SET", "large", input=large)[0], "OK")
        self.assertEqual(self.cli("GET", "large")[0], large)

    def test_a_pipeline_that_is_written_before_anything_is_read(self):
        self.start().set("large", "x" * 1_000_000)
        pipeline = self.client(socket_timeout=60).pipeline(transaction=False)
        for _ in range(80):
            pipeline.get("large")
        for _ in range(200):
            pipeline.echo("y" * 100_000)
        self.assertEqual([len(reply) for reply in pipeline.execute()], [1_000_000] * 80 + [100_000] * 200)

    def test_whose_certificates_are_asked_for(self):
        plain = self.start()
        other = Authority(self.root, "other")
        strangers = other.sign("stranger")
        self.assertNotEqual(self.cli("PING", certificate=False)[0], "PONG")
        self.assertNotEqual(self.cli("PING", authority=other.certificate)[0], "PONG")
        with self.assertRaisesRegex(redis.exceptions.ConnectionError, "certificate required|reset|closed|EOF|pipe"):
            redis.Redis(host="localhost", port=self.tls_port, ssl=True,
                        ssl_ca_certs=self.authority.certificate).ping()
        own, self.client_files = self.client_files, strangers
        self.assertNotEqual(self.cli("PING")[0], "PONG")
        for wanted, unknown_passes, none_passes in (("optional", False, True), ("no", True, True),
                                                    ("yes", False, False)):
            plain.config_set("tls-auth-clients", wanted)
            self.client_files = strangers
            self.assertEqual(self.cli("PING")[0] == "PONG", unknown_passes, wanted)
            self.assertEqual(self.cli("PING", certificate=False)[0] == "PONG", none_passes, wanted)
            self.client_files = own
            self.assertEqual(self.cli("PING")[0], "PONG", wanted)
        wait_for("the log line", lambda: "The TLS handshake with 127.0.0.1:" in self.node.log_text())

    def test_a_client_library(self):
        self.start()
        client = self.client()
        pipe = client.pipeline(transaction=False)
        values = {f"key:{i}": os.urandom(i * 7) for i in range(2000)}
        for key, value in values.items():
            pipe.set(key, value)
        self.assertTrue(all(pipe.execute()))
        self.assertEqual(client.mget(values), list(values.values()))
        listener = client.pubsub()
        listener.subscribe("news")
        self.assertEqual(listener.get_message(timeout=10)["type"], "subscribe")
        taken = []
        waiting = threading.Thread(target=lambda: taken.append(self.client().blpop("jobs", 20)))
        waiting.start()
        client.publish("news", "x" * 100_000)
        self.assertEqual(len(listener.get_message(timeout=10)["data"]), 100_000)
        client.rpush("jobs", "one")
        waiting.join()
        self.assertEqual(taken, [(b"jobs", b"one")])

    def test_old_and_new_protocols(self):
        plain = self.start()
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            context = self.context()
            context.minimum_version = context.maximum_version = version
            with self.connect(context) as first:
                first.sendall(b"PING\r\n")
                self.assertEqual(first.recv(100), b"+PONG\r\n")
                session = first.session
            with context.wrap_socket(socket.create_connection(("127.0.0.1", self.tls_port), 20),
                                     server_hostname="localhost", session=session) as again:
                again.sendall(b"PING\r\n")
                self.assertEqual(again.recv(100), b"+PONG\r\n")
                self.assertTrue(again.session_reused, version)
        plain.config_set("tls-protocols", "TLSv1.3")
        context = self.context()
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        with self.assertRaises(ssl.SSLError):
            self.connect(context)

    def test_the_end_is_told_and_heard(self):
        """As `... | redis-cli` ends: the last commands and the end come at once; all is answered."""
        self.start()
        with self.connect() as peer:
            peer.sendall(b"PING\r\n" * 1000 + b"QUIT\r\n")
            got = b""
            while piece := peer.recv(1 << 16):  # an end that wasn't told would be an error
                got += piece
            self.assertEqual(got, b"+PONG\r\n" * 1000 + b"+OK\r\n")
        incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        sealing = self.context().wrap_bio(incoming, outgoing, server_hostname="localhost")
        with socket.create_connection(("127.0.0.1", self.tls_port), 20) as peer:
            while True:
                try:
                    sealing.do_handshake()
                    break
                except ssl.SSLWantReadError:
                    peer.sendall(outgoing.read())
                    incoming.write(peer.recv(1 << 16))
            sealing.write(b"SET a 1\r\nGET a\r\n")
            with self.assertRaises(ssl.SSLWantReadError):
                sealing.unwrap()
            peer.sendall(outgoing.read())  # with the end of the handshake
            while piece := peer.recv(1 << 16):
                incoming.write(piece)
            got = b""
            with self.assertRaises((ssl.SSLZeroReturnError, ssl.SSLError)):
                while True:
                    got += sealing.read(1 << 16)
            self.assertEqual(got, b"+OK\r\n$1\r\n1\r\n")

    def test_a_renewed_certificate(self):
        plain = self.start("--tls-auto-reload-interval", "0")
        with self.connect() as before:
            old = before.getpeercert()["serialNumber"]
            certificate, key = self.authority.sign("server", "localhost")  # the same files
            with self.connect() as unasked:
                self.assertEqual(unasked.getpeercert()["serialNumber"], old)
            plain.config_set("tls-cert-file", certificate)
            with self.connect() as after:
                self.assertNotEqual(after.getpeercert()["serialNumber"], old)
            before.sendall(b"PING\r\n")
            self.assertEqual(before.recv(100), b"+PONG\r\n")
            certificate, key = self.authority.sign("another", "localhost")
            plain.execute_command("CONFIG", "SET", "tls-cert-file", certificate, "tls-key-file", key)
            self.assertEqual(self.cli("PING")[0], "PONG")
            before.sendall(b"PING\r\n")
            self.assertEqual(before.recv(100), b"+PONG\r\n")

    def test_a_bad_setting_changes_nothing(self):
        plain = self.start()
        names = ("tls-cert-file", "tls-key-file", "tls-ca-cert-file", "tls-ciphers", "tls-ciphersuites",
                 "tls-protocols", "tls-dh-params-file", "tls-groups")
        before = plain.config_get("tls-*")
        (self.root / "noise").write_text("noise")
        for name in names:
            for value in (str(self.root / "noise"), str(self.root / "missing")):
                with self.assertRaisesRegex(redis.exceptions.ResponseError, f"CONFIG SET failed.*{name}.*{value}"):
                    plain.config_set(name, value)
        with self.assertRaisesRegex(redis.exceptions.ResponseError, "key values mismatch"):
            plain.config_set("tls-key-file", self.client_files[1])
        with self.assertRaisesRegex(redis.exceptions.ResponseError, "tls-ca-cert-file"):
            plain.config_set("tls-ca-cert-file", "")
        with self.assertRaises(redis.exceptions.ResponseError):
            plain.config_set("tls-port", plain.connection_pool.connection_kwargs["port"])
        self.assertEqual(plain.config_get("tls-*"), before)
        self.assertEqual(self.cli("PING")[0], "PONG")

    def test_no_start_without_a_good_certificate(self):
        certificate, key = self.server_files
        for name, value, why in (("cert", "", "tls-cert-file"), ("cert", "/none.crt", "/none.crt"),
                                 ("ca-cert", "", "tls-ca-cert-file")):
            done = subprocess.run(
                [TORC_SERVER, "--port", "0", "--tls-port", str(self.tls_port), "--dir", str(self.root),
                 "--tls-cert-file", certificate, "--tls-key-file", key, "--tls-ca-cert-file",
                 self.authority.certificate, f"--tls-{name}-file", value],
                capture_output=True, text=True, timeout=60, check=False)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(why, done.stdout + done.stderr)

    def test_a_key_of_another_type_than_its_certificate(self):
        rsa = str(self.root / "rsa.key")  # the certificates have elliptic-curve keys
        subprocess.run(["openssl", "genrsa", "-out", rsa, "2048"], check=True, capture_output=True)
        mistakes = [("tls-key-file", rsa), ("tls-client-cert-file", self.client_files[0], "tls-client-key-file", rsa)]
        why = "rsa.key doesn't belong to the certificate"
        plain = self.start()
        for mistake in mistakes:
            with self.assertRaisesRegex(redis.exceptions.ResponseError, why):
                plain.execute_command("CONFIG", "SET", *mistake)
            self.assertEqual(self.cli("PING")[0], "PONG")
            done = subprocess.run(
                [TORC_SERVER, "--port", "0", "--tls-port", str(free_port()), "--bind", "127.0.0.1", "--dir",
                 str(self.root / "other"), "--tls-cert-file", self.server_files[0], "--tls-key-file",
                 self.server_files[1], "--tls-ca-cert-file", self.authority.certificate,
                 *("--" + word if word.startswith("tls-") else word for word in mistake)],
                capture_output=True, text=True, timeout=60, check=False)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(why, done.stdout + done.stderr)

    def test_a_key_with_a_password(self):
        locked = str(self.root / "locked.key")
        subprocess.run(["openssl", "ec", "-in", self.server_files[1], "-aes256", "-passout", "pass:secret", "-out",
                        locked], check=True, capture_output=True)
        self.server_files = (self.server_files[0], locked)
        plain = self.start("--tls-key-file-pass", "secret")
        self.assertEqual(self.cli("PING")[0], "PONG")
        with self.assertRaises(redis.exceptions.ResponseError):
            plain.config_set("tls-key-file-pass", "wrong")
        self.assertEqual(self.cli("PING")[0], "PONG")

    def test_ports_come_and_go(self):
        client = self.start(port=0)
        self.assertEqual(client.info("server")["tcp_port"], self.tls_port)
        other, plain_port = free_port(), free_port()
        client.config_set("tls-port", other)
        client.ping()  # connections stay
        with self.assertRaises(OSError):
            socket.create_connection(("127.0.0.1", self.tls_port), 5)
        self.tls_port = other
        self.assertEqual(self.cli("PING")[0], "PONG")
        with self.assertRaises(redis.exceptions.ResponseError):
            client.config_set("tls-port", 0)  # nobody could come in
        client.config_set("port", plain_port)
        plain = redis.Redis(port=plain_port)
        plain.config_set("tls-port", 0)
        self.assertNotEqual(self.cli("PING")[0], "PONG")
        plain.config_set("tls-port", other)
        self.assertEqual(self.cli("PING")[0], "PONG")

    def test_who_says_nothing_harms_nobody(self):
        plain = self.start("--maxclients", str(SILENT // 2))
        silent = [socket.create_connection(("127.0.0.1", self.tls_port), 20) for _ in range(SILENT)]
        began = time.monotonic()
        half = self.connect_half()
        self.assertEqual(self.cli("PING")[0], "PONG")
        self.assertTrue(plain.ping())
        wait_for("one client is left",
                 lambda: plain.info("clients")["connected_clients"] == 1)  # redis-cli's may just be closing
        self.assertLess(time.monotonic() - began, PATIENCE / 2)
        for peer in (*silent, half):
            peer.settimeout(3 * PATIENCE)
            self.assertEqual(self.read_to_end(peer), b"")
            peer.close()

    def connect_half(self):
        """The first half of a hello."""
        outgoing = ssl.MemoryBIO()
        sealing = self.context().wrap_bio(ssl.MemoryBIO(), outgoing, server_hostname="localhost")
        with self.assertRaises(ssl.SSLWantReadError):
            sealing.do_handshake()
        peer = socket.create_connection(("127.0.0.1", self.tls_port), 20)
        hello = outgoing.read()
        peer.sendall(hello[:len(hello) // 2])
        return peer

    @staticmethod
    def read_to_end(peer):
        try:
            return peer.recv(100)
        except ConnectionResetError:
            return b""

    def test_noise_is_turned_away(self):
        plain = self.start()
        for noise in (b"PING\r\n", b"GET / HTTP/1.1\r\n\r\n", b"\x16\x03\x01\xff\xff" + os.urandom(70_000),
                      os.urandom(3000)):
            with socket.create_connection(("127.0.0.1", self.tls_port), 20) as peer:
                with contextlib.suppress(OSError):  # turned away before all is said
                    peer.sendall(noise)
                    peer.shutdown(socket.SHUT_WR)
                self.assertNotIn(b"PONG", self.read_to_end(peer))
        with self.connect() as peer:  # noise behind a handshake
            raw = socket.socket(fileno=os.dup(peer.fileno()))
            raw.sendall(os.urandom(100))
            with self.assertRaises((ssl.SSLError, ConnectionResetError)):
                self.assertNotEqual(peer.recv(100), b"")
            raw.close()
        self.assertTrue(plain.ping())
        self.assertEqual(self.cli("PING")[0], "PONG")

    def test_limits_of_clients(self):
        plain = self.start("--maxclients", "3")
        clients = [self.client(single_connection_client=True) for _ in range(2)]
        self.assertTrue(all(client.ping() for client in clients))  # their handshakes are over here, too
        with self.assertRaises(redis.exceptions.ConnectionError):
            self.client(single_connection_client=True).ping()
        wait_for("a rejection", lambda: plain.info("stats")["rejected_connections"] > 0)
        clients[0].client_setname("sealed")
        shown = [one for one in plain.client_list() if one["name"] == "sealed"]
        self.assertEqual(shown[0]["laddr"], f"127.0.0.1:{self.tls_port}")
        # A reader that doesn't read.
        plain.config_set("client-output-buffer-limit", "pubsub 1mb 0 0")
        lazy = clients[1].connection
        lazy.send_command("SUBSCRIBE", "news")
        lazy.read_response()
        for _ in range(400):
            if plain.publish("news", "x" * 100_000) == 0:
                break
        wait_for("the subscriber is closed", lambda: plain.publish("news", "x") == 0)
        wait_for("the log line", lambda: "client-output-buffer-limit" in self.node.log_text())

    def torc(self, *words):
        done = subprocess.run([TORC, *words], capture_output=True, text=True, timeout=60, check=False)
        return done.returncode, done.stdout + done.stderr

    def test_torc_takes_data_out_and_in(self):
        plain = self.start()
        plain.mset({f"key:{i}": os.urandom(1000) for i in range(5000)})
        file, at = str(self.root / "copy.rdb"), f"127.0.0.1:{self.tls_port}"
        own = ("--cacert", self.authority.certificate, "--cert", self.client_files[0], "--key", self.client_files[1])
        self.assertEqual(self.torc("export", file, "--from", at, "--tls", *own),
                         (0, "5000 keys, 0 libraries of functions\n"))
        before = plain.get("key:77")
        plain.flushall()
        self.assertEqual(self.torc("import", file, "--to", at, "--tls", "--sni", "localhost", *own)[0], 0)
        self.assertEqual((plain.dbsize(), plain.get("key:77")), (5000, before))
        insecure = ("--insecure", *own[2:])
        self.assertEqual(self.torc("import", file, "--to", at, "--tls", *insecure)[0], 0)
        for options, why in ((own, "--cacert needs --tls"), (("--tls", *own[2:]), "certificate verify failed"),
                             (("--tls", "--cacert", "/none"), "/none")):
            code, said = self.torc("import", file, "--to", at, *options)
            self.assertEqual(code, 2)
            self.assertIn(why, said)
        self.assertNotEqual(self.torc("import", file, "--to", at, "--tls", *own[:2])[0], 0)  # shows no certificate

    def test_torc_sends_no_password_to_a_server_with_another_name(self):
        self.server_files = self.authority.sign("other", hosts=["DNS:cache.example.com"])
        plain = self.start("--tls-auth-clients", "no")
        file, tls = str(self.root / "copy.rdb"), ("--tls", "--cacert", self.authority.certificate)
        with unittest.mock.patch.dict(os.environ, REDISCLI_AUTH="secret"):
            for host in ("127.0.0.1", "localhost"):
                at = f"{host}:{self.tls_port}"
                for words in (("export", file, "--from", at), ("doctor", at), ("verify", at),
                              ("backup", str(self.root / "backup"), "--from", at)):
                    code, said = self.torc(*words, *tls)
                    self.assertNotEqual(code, 0, words)
                    self.assertIn(f"certificate is not for '{host}'", said)
        self.assertNotIn("cmdstat_auth", plain.info("commandstats"))
        for options, works in ((("--sni", "cache.example.com"), True), (("--sni", "example.com"), False),
                               (("--sni", "proxy", "--tls-expected-peer-name", "a cache.example.com"), True),
                               (("--tls-expected-peer-name", ".example.com"), True),
                               (("--tls-expected-peer-name", " "), False), (("--no-verify-hostname",), True)):
            code, said = self.torc("export", file, "--from", at, *tls, *options)
            self.assertEqual(code == 0, works, (options, said))

    def test_follows_only_a_primary_with_the_right_name(self):
        source, tls_port = self.start_redis()
        source.set("greeting", "hello")
        follower = self.start("--tls-replication", "yes")
        follower.execute_command("REPLICAOF", "localhost", tls_port)
        wait_for("the refusal", lambda: "certificate is not for 'localhost'" in self.node.log_text())
        follower.config_set("tls-expected-peer-name", "primary")
        follower.execute_command("REPLICAOF", "127.0.0.1", tls_port)
        wait_for("the refusal", lambda: "certificate is not for 'primary'" in self.node.log_text())
        self.assertEqual(source.info("stats")["sync_full"], 0)
        follower.config_set("tls-expected-peer-name", "primary redis")
        wait_for("the key", lambda: follower.get("greeting"), ignoring=redis.exceptions.RedisError)

    def start_redis(self):
        tls = free_port()
        certificate, key = self.authority.sign("redis", hosts=[])
        client = self.serve(REDIS_SERVER, "redis", "--tls-port", tls, "--tls-cert-file", certificate, "--tls-key-file",
                            key, "--tls-ca-cert-file", self.authority.certificate, "--tls-replication", "yes",
                            "--save", "", "--repl-diskless-sync-delay", "0")
        return client, tls

    def follow(self, source, tls_port, follower):
        source.mset({f"key:{i}": "x" * 10_000 for i in range(2000)})
        follower.execute_command("REPLICAOF", "127.0.0.1", tls_port)
        wait_for("the link is up", lambda: follower.info("replication")["master_link_status"] == "up")
        source.set("last", "y" * 1_000_000)
        wait_for("the last key", lambda: follower.strlen("last") == 1_000_000)
        self.assertEqual(follower.dbsize(), 2001)

    def test_follows_a_redis_server(self):
        source, tls_port = self.start_redis()
        follower = self.start("--tls-replication", "yes")
        self.follow(source, tls_port, follower)
        shown = source.info("replication")["slave0"]
        self.assertEqual(shown["port"], self.tls_port)
        follower.config_set("tls-replication", "no")  # for the next connection
        follower.execute_command("REPLICAOF", "localhost", tls_port)
        wait_for("the log line", lambda: "Following localhost" in self.node.log_text())
        self.assertEqual(follower.info("replication")["master_link_status"], "down")

    def test_a_redis_server_follows(self):
        source = self.start()
        follower, _ = self.start_redis()
        self.follow(source, self.tls_port, follower)


if __name__ == "__main__":
    TORC_SERVER, TORC = (os.path.abspath(path) for path in sys.argv[1:3])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
