#!/usr/bin/python3
"""TLS over time: resumed sessions end, changed files are reloaded, and the expiry of certificates is reported.

usage: tls_lifetime_test.py TORC_SERVER TORC [TEST ...]
"""
import itertools
import json
import os
import pathlib
import shutil
import socket
import ssl
import subprocess
import sys
import time
import unittest
import urllib.request

from harness.cases import ServersCase
from harness.certificates import Authority
from harness.client import ErrorReply
from harness.cluster import PATIENT, Cluster
from harness.ports import free_port
from harness.wait import wait_for

TORC_SERVER = TORC = None
DAY = 86400
# The ways to resume a session: the protocol, and the client's options.
WAYS = {"1.3": (ssl.TLSVersion.TLSv1_3, 0), "1.2 ticket": (ssl.TLSVersion.TLSv1_2, 0),
        "1.2 cache": (ssl.TLSVersion.TLSv1_2, ssl.OP_NO_TICKET)}


class Visitor:
    """A client that offers its latest session at each connection."""

    def __init__(self, port, authority, files, way="1.3"):
        self.port, self.session, self.serial = port, None, None
        self.context = ssl.create_default_context(cafile=authority.certificate)
        self.context.check_hostname = False
        self.context.load_cert_chain(*files)
        self.context.maximum_version, options = WAYS[way]
        self.context.options |= options

    def visit(self):
        """Returns "full", "resumed" or "refused"."""
        try:
            with self.context.wrap_socket(socket.create_connection(("127.0.0.1", self.port), 20),
                                          session=self.session) as link:
                link.sendall(b"PING\r\n")
                if link.recv(100) != b"+PONG\r\n":
                    return "refused"
                self.session, self.serial = link.session, link.getpeercert()["serialNumber"]
                outcome = "resumed" if link.session_reused else "full"
                link.unwrap()  # only an orderly end leaves the session in the cache
                return outcome
        except (ssl.SSLError, ConnectionError):
            return "refused"


class TlsCase(ServersCase):
    def setUp(self):
        super().setUp()
        self.authority = Authority(self.root)
        self.client_files = self.authority.sign("client")
        self.live = self.root / "secret" / "..data"
        self.swaps = itertools.count()
        self.publish(self.authority.sign("server"))

    def publish(self, files, authority=None):
        """Replaces all three files at once, as Kubernetes updates a mounted secret."""
        version = self.live.with_name(f"..{next(self.swaps)}")
        version.mkdir(parents=True)
        for name, source in zip(("tls.crt", "tls.key", "ca.crt"), (*files, (authority or self.authority).certificate)):
            shutil.copy(source, version / name)
            if not self.file(name).is_symlink():
                self.file(name).symlink_to(f"..data/{name}")
        self.file("..next").symlink_to(version.name)
        self.file("..next").replace(self.live)

    def file(self, name):
        return self.live.with_name(name)

    def file_options(self):
        return ["--tls-cert-file", self.file("tls.crt"), "--tls-key-file", self.file("tls.key"),
                "--tls-ca-cert-file", self.file("ca.crt")]

    def start(self, *options, name="torc", **where):
        port = free_port()
        node = self.new_node(TORC_SERVER, name, "--tls-port", port, *self.file_options(), *options, **where)
        node.tls_port = port
        return node.start().wait_ready()

    def visitor(self, node, files=None, way="1.3"):
        return Visitor(node.tls_port, self.authority, files or self.client_files, way)

    def served_serial(self, node):
        visitor = self.visitor(node)
        visitor.visit()
        return visitor.serial


class Resumption(TlsCase):
    def check(self, visitors, outcome):
        self.assertEqual({way: one.visit() for way, one in visitors.items()}, dict.fromkeys(visitors, outcome))

    def test_a_session_ends_with_its_certificate_or_its_timeout(self):
        seconds = 5
        patient, strict = self.start(), self.start("--tls-session-cache-timeout", seconds, name="strict")
        files = self.authority.sign_for("brief", -60, seconds)
        expiring = {way: self.visitor(patient, files, way) for way in WAYS}
        timed = {way: self.visitor(strict, way=way) for way in WAYS}
        self.check(expiring, "full")
        self.check(timed, "full")
        end = time.time() + seconds
        for pause in (0, 2):  # the second time with a ticket that a resumed session got
            time.sleep(pause)
            self.check(expiring, "resumed")
            self.check(timed, "resumed")
        time.sleep(max(end - time.time(), 0))
        with self.subTest("timeout"):
            self.check(timed, "full")
        self.check(expiring, "refused")

    def test_resumption_can_be_turned_off(self):
        for number, setting in enumerate((("tls-session-caching", "no"), ("tls-session-cache-timeout", 0))):
            node = self.start(name=f"torc{number}")
            visitors = {way: self.visitor(node, way=way) for way in WAYS}
            self.check(visitors, "full")
            node.call("CONFIG", "SET", *setting)
            with self.subTest(setting):
                for _ in range(3):
                    self.check(visitors, "full")


class Lockouts(TlsCase):
    def test_config_set_refuses_what_would_lock_clients_out(self):
        node = self.start()
        empty, unhashed = self.root / "empty", self.root / "unhashed"
        empty.mkdir()
        unhashed.mkdir()
        shutil.copy(self.authority.certificate, unhashed)
        expired, early = self.authority.sign_for("expired", -60, -30), self.authority.sign_for("early", DAY, 2 * DAY)
        before = node.call("CONFIG", "GET", "tls-*")
        for why, *setting in (
                ("CA directory", "tls-ca-cert-dir", "/nonexistent"),
                ("CA directory", "tls-ca-cert-dir", empty, "tls-ca-cert-file", ""),
                ("CA directory", "tls-ca-cert-dir", self.authority.certificate),
                ("openssl rehash", "tls-ca-cert-dir", unhashed, "tls-ca-cert-file", ""),
                ("CA certificates have expired", "tls-ca-cert-file", expired[0]),
                ("has expired", "tls-cert-file", expired[0], "tls-key-file", expired[1]),
                ("has expired", "tls-client-cert-file", expired[0], "tls-client-key-file", expired[1]),
                ("not valid yet", "tls-cert-file", early[0], "tls-key-file", early[1]),
                ("no handshake", "tls-protocols", " "),
                ("no handshake", "tls-protocols", "TLSv1.2", "tls-ciphers", "ECDHE-RSA-AES128-GCM-SHA256")):
            with self.subTest(setting), self.assertRaisesRegex(ErrorReply, why):
                node.call("CONFIG", "SET", *map(str, setting))
        self.assertEqual(node.call("CONFIG", "GET", "tls-*"), before)
        self.assertEqual(self.visitor(node).visit(), "full")
        subprocess.run(["openssl", "rehash", unhashed], check=True)
        node.call("CONFIG", "SET", "tls-ca-cert-dir", str(unhashed), "tls-ca-cert-file", "")
        self.assertEqual(self.visitor(node).visit(), "full")

    def test_a_config_set_that_fails_for_another_reason_changes_no_certificate(self):
        node = self.start()
        other_ca = ["tls-ca-cert-file", Authority(self.root, "other").certificate]
        for first in (["tls-port", node.port], ["tls-cert-file", str(self.file("tls.crt")), "port", node.tls_port]):
            with self.subTest(first):
                with self.assertRaisesRegex(ErrorReply, "Unable to listen"):
                    node.call("CONFIG", "SET", *first, *other_ca)
                self.assertEqual(self.visitor(node).visit(), "full")


class Reloading(TlsCase):
    def findings(self, node):
        done = subprocess.run([TORC, "doctor", f"127.0.0.1:{node.port}", "--json"], capture_output=True, check=False)
        return [(one["severity"], one["problem"]) for one in json.loads(done.stdout)["findings"]
                if one["check"] == "certificates"]

    def test_an_expired_certificate_is_reported_and_replaced(self):
        self.publish(self.authority.sign_for("server", -DAY, -60))
        http = free_port()
        node = self.start("--http-port", http)

        def metric(name):
            with urllib.request.urlopen(f"http://127.0.0.1:{http}/metrics") as reply:
                return next(float(line.split()[1]) for line in reply if line.startswith(name.encode() + b" "))

        left = 'torc_tls_certificate_expires_in_seconds{certificate="server"}'
        self.assertEqual(self.visitor(node).visit(), "refused")
        self.assertEqual(self.findings(node), [("critical", "The server's certificate has expired.")])
        self.assertLess(metric(left), 0)

        certificate, key = self.authority.sign_for("server", -80 * DAY, 10 * DAY)
        shutil.copy(certificate, self.file("tls.crt"))
        wait_for("the old key is found wrong", lambda: metric("torc_tls_reload_ok") == 0, 20)
        self.assertIn("key values mismatch", node.log_text())
        self.assertEqual(len(self.findings(node)), 2)
        shutil.copy(key, self.file("tls.key"))
        self.assertEqual(wait_for("clients come in", lambda: self.served_serial(node), 20),
                         node.field("tls_server_cert_serial"))
        self.assertEqual(self.findings(node), [("warning", "The server's certificate expires in 10 days.")])
        self.assertAlmostEqual(metric(left), 10 * DAY, delta=120)
        self.assertAlmostEqual(int(node.field("tls_server_cert_expires_in_seconds")), 10 * DAY, delta=120)

    def test_the_bus_replication_and_sentinel_follow_a_new_ca(self):
        cluster = Cluster(TORC_SERVER, self.root, [*PATIENT, "--tls-cluster", "yes", *self.file_options()])
        self.addCleanup(cluster.stop)
        cluster.form(1)
        primary, replica = self.start(name="primary"), self.start("--tls-replication", "yes", name="replica")
        sentinel_port = free_port()
        self.start("--port", 0, "--sentinel-port", sentinel_port, name="sentinel", unix_socket=True)

        other = Authority(self.root, "other")
        files = other.sign("renewed")
        self.publish(files, other)
        for name in ("node1", "primary", "replica", "sentinel"):
            wait_for(f"{name} reloads", lambda: "Reloaded" in (self.root / f"{name}.log").read_text(), 20)
        for port in (primary.tls_port, sentinel_port):
            self.assertEqual(Visitor(port, other, files).visit(), "full")
            self.assertEqual(Visitor(port, other, self.client_files).visit(), "refused")
        replica.call("REPLICAOF", "127.0.0.1", primary.tls_port)
        wait_for("the replica is in sync", lambda: replica.field("master_link_status") == "up")
        cluster.form(1)  # the second node has never known the first CA
        with self.assertRaisesRegex(ErrorReply, "would refuse each other"):
            cluster.nodes[0].call("CONFIG", "SET", "tls-ca-cert-file", self.authority.certificate)

    @unittest.skipUnless(shutil.which("promtool"), "needs promtool")
    def test_the_alerts(self):
        nodes = {"fresh": (20 * DAY, 90 * DAY), "due": (10 * DAY, 90 * DAY), "brief": (DAY // 2, DAY),
                 "over": (-1, DAY)}
        series = [{"series": f'torc_tls_certificate_{name}_seconds{{instance="{node}"}}', "values": f"{value}+0x10"}
                  for node, values in nodes.items() for name, value in zip(("expires_in", "lifetime"), values)]
        series.append({"series": 'torc_tls_reload_ok{instance="fresh"}', "values": "0+0x10"})
        firing = {"due": "ExpiresSoon", "over": "Expired", "fresh": "NotReloaded"}
        rules = pathlib.Path(__file__).resolve().parents[3] / "conf/prometheus-alerts.yml"
        (self.root / "alerts.json").write_text(json.dumps({"rule_files": [str(rules)], "tests": [{
            "interval": "1m", "input_series": series, "promql_expr_test": [{
                "expr": 'sum by (instance, alertname) (ALERTS{alertstate="firing"})', "eval_time": "9m",
                "exp_samples": [{"labels": f'{{instance="{node}", alertname="TorcCertificate{alert}"}}', "value": 1}
                                for node, alert in firing.items()]}]}]}))
        subprocess.run(["promtool", "test", "rules", self.root / "alerts.json"], check=True)


if __name__ == "__main__":
    TORC_SERVER, TORC = map(os.path.abspath, sys.argv[1:3])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
