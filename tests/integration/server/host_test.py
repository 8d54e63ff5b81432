#!/usr/bin/python3
"""The server on a host: service managers, signals, relative paths, the process list, read-only folders, and the
image's redis-server. Needs root.

usage: host_test.py TORC_SERVER [test names ...]
"""
import grp
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import time
import unittest

from harness.cases import SingleServerCase
from harness.certificates import Authority
from harness.client import Client, ErrorReply, Gone, as_map
from harness.node import Node, die_with_parent
from harness.ports import free_port
from harness.wait import wait_for

IMAGE = pathlib.Path(__file__).resolve().parents[3] / "packaging/image"
NOBODY = 65534
AS_NOBODY = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"]
# These mean no stop. SIGCONT follows SIGTSTP.
HARMLESS = (signal.SIGHUP, signal.SIGPIPE, signal.SIGUSR1, signal.SIGUSR2, signal.SIGALRM, signal.SIGXFSZ,
            signal.SIGWINCH, signal.SIGCHLD, signal.SIGTSTP, signal.SIGCONT)
IN_MEMORY = ("--appendonly", "no", "--save", "")
KEYS = 100_000


def fill(node):
    with node.client(60) as client:
        client.pipeline([("MSET", *(word for key in range(first, first + 1000) for word in (key, "v" * 50)))
                         for first in range(0, KEYS, 1000)], chunk=10)


class ServiceManager(SingleServerCase):
    def setUp(self):
        super().setUp()
        self.manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self.manager.bind(str(self.root / "notify"))
        self.manager.settimeout(20)
        self.environment = ["env", f"NOTIFY_SOCKET={self.root}/notify"]

    def expect_silence(self):
        self.assertEqual(self.node.terminate(), 0)
        self.manager.setblocking(False)
        self.assertRaises(BlockingIOError, self.manager.recv, 1000)

    def test_it_is_told_without_a_directive_and_keeps_its_process(self):
        for options in ((), ("--daemonize", "yes"), ("--cluster-enabled", "yes", "--cluster-seeds", "127.0.0.1:1")):
            with self.subTest(options):
                self.start(*options, probe=None,
                           prefix=[*self.environment, "sh", "-c", 'SYSTEMD_EXEC_PID=$$ exec "$@"', "sh"])
                self.assertIn(b"READY=1", self.manager.recv(1000).splitlines())
                self.assertEqual(self.node.call("PING"), b"PONG")
                self.assertEqual(int(self.node.field("process_id")), self.node.process.pid)
                self.assertEqual(self.node.terminate(), 0)
                self.assertEqual(self.manager.recv(1000), b"STOPPING=1")

    def test_the_manager_of_another_process_is_not_told(self):
        self.start(prefix=[*self.environment, f"SYSTEMD_EXEC_PID={os.getpid()}"])
        self.expect_silence()

    def test_supervised_no_holds(self):
        self.start("--supervised", "no", prefix=self.environment)
        self.expect_silence()


class Signals(SingleServerCase):
    def send_until(self, signals, is_done):
        deadline = time.monotonic() + 60
        while self.node.process.poll() is None and not is_done():
            self.assertLess(time.monotonic(), deadline)
            for number in signals:
                self.node.process.send_signal(number)
            time.sleep(0.001)

    def start_on_pipe(self, *options):
        """Returns the end of a pipe, from which the server is reading its configuration."""
        path = self.root / "pipe.conf"
        os.mkfifo(path)
        self.addCleanup(path.unlink)
        self.start(*options, config=path, probe=None)
        return path.open("w")

    def is_ready(self):
        return self.node.log_text().count("Ready to accept") == self.node.log_text().count(" starting: ") > 0

    def make_redis_dump(self):
        with Node("redis-server", self.root, "server") as redis:
            fill(redis)
            redis.call("SAVE")
        os.remove(redis.log)

    def test_no_stray_signal_ends_a_start_or_a_stop(self):
        self.make_redis_dump()
        options = ("--appendonly", "no", "--rdb-on-save", "yes", "--pidfile", self.root / "pid")
        with self.start_on_pipe(*options):
            for number in HARMLESS:
                self.node.process.send_signal(number)
        self.send_until(HARMLESS, self.is_ready)
        self.assertIsNone(self.node.process.poll())
        self.node.call("SET", "last", "1")
        # Wrappers such as timeout(1) deliver SIGTERM more than once.
        self.send_until((*HARMLESS, signal.SIGTERM), lambda: False)
        self.assertEqual(self.node.process.returncode, 0)
        self.assertFalse((self.root / "pid").exists())
        self.assertEqual(self.start(probe="DBSIZE").call("DBSIZE"), KEYS + 1)
        self.node.kill()
        with Node("redis-server", self.root, "server") as redis:
            self.assertEqual(redis.wait_ready("DBSIZE").call("DBSIZE"), KEYS + 1)

    def stop_ever_later(self, number):
        """Stops each start later than the last, until one has got ready. Returns how many did not."""
        for stops, delay in enumerate(0.002 * 2 ** step for step in range(15)):
            (self.root / "server.log").write_text("")
            self.start(probe=None)
            wait_for("the first line", self.node.log_text, pause=0.001)
            time.sleep(delay)
            was_ready = self.is_ready()
            self.node.process.send_signal(number)
            self.assertEqual(self.node.process.wait(20), 0, self.node.log_text())
            if was_ready:
                return stops
        raise AssertionError("no start got ready")

    def test_a_stop_at_any_time_of_an_import_or_a_load_loses_nothing(self):
        self.make_redis_dump()
        for number in (signal.SIGTERM, signal.SIGINT):
            self.assertGreater(self.stop_ever_later(number), 0)
            self.assertEqual(self.start(probe="DBSIZE").call("DBSIZE"), KEYS)
            self.node.kill()


class Unprivileged(SingleServerCase):
    """Runs a copy of the server as nobody, in the working directory /."""

    def setUp(self):
        super().setUp()
        self.root.chmod(0o755)
        self.binary = shutil.copy(self.binary, self.root)
        self.data = self.root / "server"
        self.data.mkdir()
        self.prefix = [*AS_NOBODY, "env", "--chdir=/"]

    def test_relative_paths_are_in_dir(self):
        authority = Authority(self.data)
        authority.sign("own")
        (self.data / "more.conf").write_text("timeout 77\n")
        (self.root / "torc.conf").write_text(
            f"dir {self.data}\ninclude more.conf\nlogfile torc.log\npidfile torc.pid\nunixsocket torc.sock\n"
            f"tls-port {free_port()}\ntls-cert-file own.crt\ntls-key-file own.key\ntls-ca-cert-file ca.crt\n")
        subprocess.run(["chown", "-R", str(NOBODY), self.data], check=True)
        self.start(config=self.root / "torc.conf", prefix=self.prefix)
        with Client(str(self.data / "torc.sock"), 10) as client:
            self.assertEqual(as_map(client.call("CONFIG", "GET", "timeout", "logfile")),
                             {"timeout": b"77", "logfile": b"torc.log"})
        self.assertEqual(int((self.data / "torc.pid").read_text()), self.node.process.pid)
        self.assertEqual(self.node.terminate(), 0)
        self.assertIn("Listening for TLS", (self.data / "torc.log").read_text())

    def test_a_working_directory_that_can_be_written_comes_first(self):
        self.start("--pidfile", "torc.pid", prefix=["env", f"--chdir={self.root}"])
        self.assertEqual([path.parent for path in self.root.rglob("torc.pid")], [self.root])

    def test_the_socket_gets_its_group(self):
        group = grp.getgrgid(NOBODY).gr_name
        self.start("--unixsocketgroup", group, unix_socket=True)
        self.assertEqual(os.stat(self.node.unix_path).st_gid, NOBODY)
        self.node.kill()
        self.assertFalse(self.start("--unixsocketgroup", "no-such", unix_socket=True, probe=None).comes_up())
        self.assertIn("there is no such group", self.node.log_text())

    def test_without_persistence_it_needs_no_write_permission(self):
        client = self.start(*IN_MEMORY, prefix=self.prefix).client()
        client.call("SET", "k", "v")
        client.call("FUNCTION", "LOAD", "#!lua name=a\nredis.register_function('f', function() return 1 end)")
        os.chown(self.data, NOBODY, NOBODY)  # too late: the manifest is in memory
        for command in (("SAVE",), ("CONFIG", "SET", "appendonly", "yes"), ("CONFIG", "SET", "save", "1 1")):
            with self.subTest(command):
                self.assertRaises(ErrorReply, client.call, *command)
        self.assertEqual(self.node.field("aof_last_write_status"), "ok")
        client.call("APPEND", "k", "w")
        self.assertEqual((client.call("GET", "k"), client.call("FCALL", "f", 0)), (b"vw", 1))
        client.call("FLUSHALL")
        client.close()
        self.assertEqual(self.node.terminate(), 0)
        self.assertEqual(os.listdir(self.data), [])

    def test_a_read_only_mount_with_a_dump_of_redis_is_loaded(self):
        with Node("redis-server", self.root, "server") as redis:
            fill(redis)
            redis.call("SAVE")
        mount = 'mount --bind -o ro "$0" "$0" && exec "$@"'
        self.start(*IN_MEMORY, prefix=["unshare", "--mount", "sh", "-c", mount, self.data], probe="DBSIZE")
        self.assertEqual((self.node.call("SET", "k", "v"), self.node.call("DBSIZE")), (b"OK", KEYS + 1))
        self.assertEqual(self.node.terminate(), 0)

    def test_a_read_only_directory_of_an_earlier_run_is_never_served_in_part(self):
        self.start(*IN_MEMORY).terminate()
        self.assertEqual(self.start(*IN_MEMORY, prefix=self.prefix).terminate(), 0)
        self.start().call("SET", "k", "v")
        self.node.terminate()
        if self.start(*IN_MEMORY, prefix=self.prefix, probe=None).comes_up("DBSIZE"):
            self.assertEqual(self.node.call("GET", "k"), b"v")
        else:
            self.assertIn("read-only", self.node.log_end())

    def test_with_a_log_it_is_refused_and_names_the_remedy(self):
        for options in ((), ("--save", ""), ("--appendonly", "no")):
            self.assertFalse(self.start(*options, prefix=self.prefix, probe=None).comes_up())
            self.assertRegex(self.node.log_end(1), 'Permission denied.*appendonly no and save ""')


class ProcessList(SingleServerCase):
    def test_it_shows_no_secret(self):
        self.start("--requirepass", "tiger1", "--primaryauth tiger2", "--user", "bob", "on", ">tiger3", "--hz", "11",
                   "--sentinel-password", "--tiger4", login=["tiger1"])
        shown = pathlib.Path(f"/proc/{self.node.process.pid}/cmdline").read_text().replace("\0", " ")
        self.assertNotIn("tiger", shown)
        self.assertIn(f"--port {self.node.port} ", shown)
        self.assertIn("--requirepass * --primaryauth * --user * * * --hz 11 --sentinel-password * ", shown)
        self.assertEqual(self.node.call("CONFIG", "GET", "masterauth")[1], b"tiger2")


class Image(SingleServerCase):
    def protected_mode(self, text, *arguments):
        """`text`: the bytes of the configuration file, and of standard input."""
        (self.root / "redis.conf").write_bytes(text)
        port = free_port()
        words = [IMAGE / "docker-entrypoint.sh", *arguments]
        words[len(words) - (words[-1] == "-"):0] = ["--port", str(port), "--bind", "127.0.0.1"]
        path = f"{IMAGE}:{os.path.dirname(os.path.abspath(self.binary))}:{os.environ['PATH']}"
        with (self.root / "redis.conf").open() as stdin, (self.root / "image.log").open("a") as log:
            server = subprocess.Popen(words, cwd=self.root, env={**os.environ, "PATH": path}, stdin=stdin, stdout=log,
                                      preexec_fn=die_with_parent)
        try:
            with wait_for("the server listens", lambda: Client(("127.0.0.1", port), 10), ignoring=Gone) as client:
                return client.call("CONFIG", "GET", "protected-mode")[1].decode()
        finally:
            server.kill()
            server.wait()

    def test_the_configuration_decides_on_protected_mode(self):
        text = "protected-mode yes\ntimeout 0\n"
        (self.root / "inner.conf").write_text(text)
        for saved in (text.encode(), text.encode("utf-8-sig"), text.encode("utf-16"), b"include inner.conf\n",
                      b"timeout 0\rprotected-mode yes\r"):
            with self.subTest(saved):
                self.assertEqual(self.protected_mode(saved, "redis.conf"), "yes")
        self.assertEqual(self.protected_mode(text.encode(), "redis-server", "-"), "yes")
        self.assertEqual(self.protected_mode(b"", "--protected-mode", "yes"), "yes")
        self.assertEqual(self.protected_mode(b"", "torc-server"), "yes")
        (self.root / "missing.conf").mkdir()  # what Docker mounts in place of a missing file
        self.assertEqual(self.protected_mode(b"", "missing.conf"), "yes")
        self.assertEqual(self.protected_mode(b"", "redis-server"), "no")
        self.assertEqual(self.protected_mode(b"# protected-mode yes\n", "redis.conf"), "no")

    def test_save_alone_warns_that_the_log_is_kept(self):
        for options, warns in ((IN_MEMORY, False), (("--save", "", "--appendonly", "yes"), False),
                               (("--save", ""), True)):
            self.start(*options).terminate()
            self.assertEqual("Set appendonly no" in self.node.log_text(), warns)


if __name__ == "__main__":
    SingleServerCase.binary = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
