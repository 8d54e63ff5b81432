"""The server as a process: start, refusals, limits, signals, shutdown, restart.

    server_test.py path/to/torc-server [test names ...]
"""

import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest

from ending_test_case import EndingTestCase
from ports import free_port

SERVER = None
SLOW = 1  # sanitizer builds get more time


def until(condition, seconds=20, what="condition"):
    """Polls for something that another process brings about."""
    end = time.monotonic() + seconds * SLOW
    while time.monotonic() < end:
        value = condition()
        if value:
            return value
        time.sleep(0.01)
    raise AssertionError(f"timed out: {what}")


class Connection:
    """A RESP2 client of a few lines."""

    def __init__(self, address):
        if isinstance(address, str):
            self.socket = socket.socket(socket.AF_UNIX)
        else:
            self.socket = socket.socket()
            address = ("127.0.0.1", address) if isinstance(address, int) else address
        self.socket.settimeout(30 * SLOW)
        try:
            self.socket.connect(address)
        except OSError:
            self.socket.close()
            raise
        self.file = self.socket.makefile("rb")

    def close(self):
        self.file.close()
        self.socket.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def send(self, *words):
        parts = [b"*%d\r\n" % len(words)]
        for word in words:
            word = word if isinstance(word, bytes) else str(word).encode()
            parts.append(b"$%d\r\n%s\r\n" % (len(word), word))
        self.socket.sendall(b"".join(parts))

    def reply(self):
        line = self.file.readline()
        if not line:
            raise ConnectionError("closed")
        kind, rest = line[:1], line[1:-2]
        if kind in b"+-":
            return line[:-2].decode()
        if kind == b":":
            return int(rest)
        if kind == b"$":
            size = int(rest)
            return None if size < 0 else self.file.read(size + 2)[:-2].decode()
        if kind == b"*":
            return None if int(rest) < 0 else [self.reply() for _ in range(int(rest))]
        raise AssertionError(f"unexpected reply {line!r}")

    def __call__(self, *words):
        self.send(*words)
        return self.reply()


class ServerTest(EndingTestCase):
    def setUp(self):
        self.directory = tempfile.mkdtemp(prefix="torc-server-test-")
        self.data = os.path.join(self.directory, "data")
        self.log = os.path.join(self.directory, "log")
        self.errors = os.path.join(self.directory, "errors")
        self.processes = []

    def tearDown(self):
        for process in self.processes:
            if process.poll() is None:
                process.kill()
            process.wait()

    def ended(self, failed):
        """What the servers of a test that failed have said is printed."""
        if failed:
            for path in (self.log, self.errors):
                if os.path.exists(path):
                    with open(path, errors="replace") as said:
                        print(f"--- {self.id()}: the server's {os.path.basename(path)}\n{said.read()}", file=sys.stderr)
        shutil.rmtree(self.directory, ignore_errors=True)

    def spawn(self, *arguments, stderr=subprocess.PIPE, **options):
        process = subprocess.Popen([SERVER, *arguments], stdout=subprocess.PIPE, stderr=stderr, text=True, **options)
        self.processes.append(process)
        self.addCleanup(process.stdout.close)
        if process.stderr is not None:
            self.addCleanup(process.stderr.close)
        return process

    def start(self, *arguments, wait=True):
        self.port = free_port()
        with open(self.errors, "a") as errors:
            process = self.spawn("--port", str(self.port), "--dir", self.data, "--logfile", self.log, *arguments,
                                 stderr=errors)
        if wait:
            until(lambda: process.poll() is not None or self.answers(), 60, "the server answers")
            self.assertIsNone(process.poll(), "the server ended at once")
        return process

    def answers(self):
        try:
            with Connection(self.port) as connection:
                return connection("PING") in ("+PONG", "-NOAUTH Authentication required.")
        except OSError:
            return False

    def connect(self):
        connection = Connection(self.port)
        self.addCleanup(connection.close)
        return connection

    def stop(self, process):
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(30 * SLOW), 0)

    def log_text(self):
        with open(self.log) as log:
            return log.read()

    def refusal(self, *arguments):
        """What a server that doesn't start says."""
        process = self.spawn(*arguments)
        out, err = process.communicate(timeout=30 * SLOW)
        self.assertEqual(process.returncode, 1, out + err)
        return err

    # ---- starting

    def test_version_and_help(self):
        for flag, expected in (("--version", "Torc server v="), ("-v", "Torc server v="), ("--help", "Usage:")):
            process = self.spawn(flag)
            out, _ = process.communicate(timeout=30 * SLOW)
            self.assertEqual(process.returncode, 0)
            self.assertIn(expected, out)

    def test_info_and_version_name_the_same_release_and_commit(self):
        self.start()
        info = dict(line.split(":", 1) for line in self.connect()("INFO", "server").splitlines() if ":" in line)
        out, _ = self.spawn("--version").communicate(timeout=30 * SLOW)
        self.assertIn(f"v={info['torc_version']} ", out)
        self.assertIn(f"sha={info['redis_git_sha1']}:{info['redis_git_dirty']}", out)
        self.assertRegex(info["redis_git_sha1"], "^[0-9a-f]{8}$")

    def test_the_log_tells_version_port_directory_and_readiness(self):
        self.start()
        until(lambda: "Ready to accept connections" in self.log_text())
        text = self.log_text()
        self.assertRegex(text, r"^\d+:M \d\d \w{3} \d{4} \d\d:\d\d:\d\d\.\d{3} \* Torc \d+\.\d+\.\d+ starting")
        self.assertIn(f"port {self.port}", text)
        self.assertIn(self.data, text)

    def test_a_bad_directive_is_named_with_file_line_and_remedy(self):
        path = os.path.join(self.directory, "torc.conf")
        with open(path, "w") as conf:
            conf.write("# fine\nport 7000\nmaxmemry 100mb\n")
        error = self.refusal(path)
        self.assertIn(path, error)
        self.assertRegex(error, r"\b3\b")
        self.assertIn("maxmemry", error)
        self.assertIn("maxmemory", error.replace("maxmemry", ""))

    def test_a_configuration_on_standard_input(self):
        port = free_port()
        text = f"port {port}\ndir {self.data}\nlogfile {self.log}\nhz 21\nmaxclients 1000\n"
        process = subprocess.Popen([SERVER, "--hz", "22", "--tls-port", "0", "-"], stdin=subprocess.PIPE)
        self.processes.append(process)
        process.stdin.write(text.encode())
        process.stdin.close()
        self.port = port
        until(self.answers, what="an answer")
        with self.connect() as c:
            self.assertEqual(c("CONFIG", "GET", "hz"), ["hz", "22"])
            self.assertEqual(c("CONFIG", "GET", "maxclients"), ["maxclients", "1000"])
            self.assertEqual(c("CONFIG", "GET", "tls-port"), ["tls-port", "0"])

    def test_a_bad_value_on_the_command_line_is_named(self):
        self.assertIn("lots", self.refusal("--maxclients", "lots"))

    def test_a_taken_port_is_an_error(self):
        self.start()
        other = os.path.join(self.directory, "other")
        error = self.refusal("--port", str(self.port), "--dir", other, "--bind", "127.0.0.1")
        self.assertIn(str(self.port), error)

    def test_a_second_server_on_the_directory_is_refused(self):
        self.start()
        error = self.refusal("--port", str(free_port()), "--dir", self.data)
        self.assertIn(self.data, error)
        self.assertTrue(self.answers())

    def test_port_0_and_no_socket_is_an_error(self):
        self.assertIn("unixsocket", self.refusal("--port", "0", "--dir", self.data))

    def test_port_and_addresses_change_while_it_runs(self):
        self.start()
        new = free_port()
        with self.connect() as old, socket.create_server(("127.0.0.1", 0)) as other:
            taken = other.getsockname()[1]
            self.assertIn("Unable to listen on this port", str(old("CONFIG", "SET", "port", taken)))
            self.connect().close()
            self.assertEqual(old("CONFIG", "SET", "port", new), "+OK")
            with Connection(new) as client:
                self.assertEqual(client("CONFIG", "SET", "bind", "127.0.0.1 -::1"), "+OK")
                self.assertIn("Failed to bind", str(client("CONFIG", "SET", "bind", "192.0.2.1")))
                self.assertEqual(client("CONFIG", "GET", "bind"), ["bind", "127.0.0.1 -::1"])
            Connection(new).close()
            self.assertEqual(old("PING"), "+PONG")
        with self.assertRaises(OSError):
            self.connect()

    def test_a_new_directory_is_told_and_a_path_that_leads_nowhere_refused(self):
        place = os.path.join(self.directory, "new")
        self.start("--dir", place)
        until(lambda: f"Created the missing directory {place}" in self.log_text())
        nowhere = os.path.join(self.directory, "misspelt", "data")
        self.assertIn(f"there's no directory {os.path.dirname(nowhere)}",
                      self.refusal("--port", str(free_port()), "--dir", nowhere))
        self.assertFalse(os.path.exists(os.path.dirname(nowhere)))

    def test_seeds_without_a_cluster_are_told(self):
        self.start("--cluster-seeds", "127.0.0.1:1")
        until(lambda: "cluster-seeds has no effect without cluster-enabled yes" in self.log_text())

    def test_directives_without_effect_are_named_once(self):
        self.stop(self.start("--activedefrag", "no", "--dbfilename", "other.rdb"))
        self.assertNotIn("no effect", self.log_text())
        self.stop(self.start("--activedefrag", "yes", "--min-slaves-to-write", "1"))
        self.assertEqual(self.log_text().count("no effect in Torc: activedefrag\n"), 1)
        self.assertIn("min-replicas-to-write is NOT enforced", self.log_text())

    def test_users_and_renamed_commands_of_file_and_command_line_add_up(self):
        path = os.path.join(self.directory, "torc.conf")
        with open(path, "w") as file:
            file.write("""user default on ">it's mine" ~* +@all\nrename-command FLUSHALL ""\n""")
        self.port = free_port()
        self.spawn(path, "--port", str(self.port), "--dir", self.data, "--user", "bob", "--rename-command", "KEYS", "")
        until(self.answers, 60)
        client = self.connect()
        self.assertIn("NOAUTH", client("PING"))
        self.assertEqual(client("AUTH", "it's mine"), "+OK")
        self.assertCountEqual(client("ACL", "USERS"), ["bob", "default"])
        for command in ("FLUSHALL", "KEYS"):
            self.assertIn("unknown command", client(command))

    def test_a_command_that_only_redis_has_may_be_hidden_but_no_misspelt_one(self):
        self.stop(self.start("--rename-command", "PFDEBUG", ""))
        self.assertIn("FLUSHAL", self.refusal("--port", str(self.port), "--dir", self.data, "--rename-command", "FLUSHAL", ""))

    def test_client_info_shows_the_room_in_the_input_buffer(self):
        self.start()
        with Connection(self.port) as client:
            self.assertRegex(client("CLIENT", "INFO"), r" qbuf=26 qbuf-free=[1-9]")

    def test_the_largest_latency_threshold_is_never_reached(self):
        self.start("--latency-monitor-threshold", str(2**63 - 1))
        with Connection(self.port) as client:
            client("SET", "a", "1")
            self.assertEqual(client("LATENCY", "LATEST"), [])

    def test_the_pid_file_comes_and_goes(self):
        path = os.path.join(self.directory, "torc.pid")
        process = self.start("--pidfile", path)
        with open(path) as file:
            self.assertEqual(int(file.read()), process.pid)
        self.stop(process)
        self.assertFalse(os.path.exists(path))

    # ---- ending

    def test_sigterm_ends_within_a_second_and_keeps_the_data(self):
        process = self.start()
        with self.connect() as c:
            for i in range(1000):
                c.send("SET", f"key:{i}", i)
            for i in range(1000):
                self.assertEqual(c.reply(), "+OK")
        begin = time.monotonic()
        self.stop(process)
        self.assertLess(time.monotonic() - begin, 1 if SLOW == 1 else 20)
        self.assertIn("SIGTERM received", self.log_text())
        for threads in (1, 3):
            process = self.start("--io-threads", str(threads))
            with self.connect() as c:
                self.wait_until_loaded(c)
                self.assertEqual(c("DBSIZE"), 1000)
                self.assertEqual(c("GET", "key:999"), "999")
                self.assertEqual(c("SET", "key:999", "999"), "+OK")
            self.stop(process)

    def wait_until_loaded(self, connection):
        until(lambda: connection("GET", "nothing") is None, 60, "loaded")

    def test_shutdown_ends_the_process(self):
        process = self.start()
        c = self.connect()
        self.assertEqual(c("SET", "a", "b"), "+OK")
        c.send("SHUTDOWN")
        with self.assertRaises((ConnectionError, OSError)):
            c.reply()
        self.assertEqual(process.wait(30 * SLOW), 0)
        self.start()
        with self.connect() as c:
            self.wait_until_loaded(c)
            self.assertEqual(c("GET", "a"), "b")

    def test_kill_loses_nothing_acknowledged(self):
        process = self.start()
        with self.connect() as c:
            for i in range(500):
                self.assertEqual(c("SET", f"k{i}", i), "+OK")
        process.kill()
        process.wait()
        self.start()
        with self.connect() as c:
            self.wait_until_loaded(c)
            self.assertEqual(c("DBSIZE"), 500)

    def test_expired_keys_that_are_only_on_disk_go_as_fast_as_they_came(self):
        self.start("--maxmemory", "30mb")
        with self.connect() as client:
            for first in range(0, 40_000, 500):
                for key in range(first, first + 500):
                    client.send("SET", f"key:{key}", "v" * 1000, "PX", 8000 * SLOW)
                for key in range(first, first + 500):
                    self.assertEqual(client.reply(), "+OK")
            client("SET", "stays", "v")
            cold = int(re.search(r"cold_keys:(\d+)", client("INFO", "torc")).group(1))
            self.assertGreater(cold, 10_000)
            self.assertEqual(len(client("KEYS", "key:1*")), 11_111)
            until(lambda: client("DBSIZE") == 1, what="all others are gone")
            self.assertEqual(client("KEYS", "*"), ["stays"])
            self.assertEqual(client("RANDOMKEY"), "stays")

    def test_save_points_keep_the_data_without_appendonly(self):
        options = ["--appendonly", "no", "--save", "1", "1"]
        process = self.start(*options)
        with self.connect() as c:
            self.assertEqual(c("SET", "saved", "1"), "+OK")
            until(lambda: "rdb_changes_since_last_save:0" in c("INFO", "persistence"), what="a save point")
        process.kill()
        process.wait()
        process = self.start(*options)
        with self.connect() as c:
            self.wait_until_loaded(c)
            self.assertEqual(c("GET", "saved"), "1")
            self.assertEqual(c("SET", "at the end", "1"), "+OK")
        self.stop(process)
        self.start(*options)
        with self.connect() as c:
            self.wait_until_loaded(c)
            self.assertEqual(c("DBSIZE"), 2)

    def test_shutdown_on_sigterm_nosave(self):
        process = self.start("--appendonly", "no", "--shutdown-on-sigterm", "nosave")
        with self.connect() as c:
            self.assertEqual(c("SET", "k", "1"), "+OK")
        self.stop(process)
        self.start()
        with self.connect() as c:
            self.wait_until_loaded(c)
            self.assertEqual(c("DBSIZE"), 0)

    def test_data_of_redis_beside_ours_is_named_and_left_alone(self):
        os.makedirs(os.path.join(self.data, "appendonlydir"))  # without a manifest: nothing to read
        self.stop(self.start())
        with open(os.path.join(self.data, "dump.rdb"), "w") as dump:
            dump.write("REDIS0010")
        self.start()
        until(lambda: "torc import" in self.log_text())
        said = self.log_text()
        self.assertIn(f"{self.data}/dump.rdb, {self.data}/appendonlydir", said)
        self.assertIn("It is not loaded", said)

    def test_huge_commands_leave_no_memory_behind(self):
        self.start()
        with self.connect() as c:
            def used():
                return int(c("INFO", "memory").split("used_memory:")[1].split()[0])

            before = used()
            members = [str(number) for number in range(400_000 if SLOW == 1 else 20_000)]
            self.assertEqual(c("SET", "string", "x" * 20_000_000), "+OK")
            self.assertEqual(c("SADD", "set", *members), len(members))
            self.assertEqual(c("DEL", "string", "set", *members), 2)
            until(lambda: used() < before + 8_000_000, what="memory is given back")

    def test_maxmemory_bounds_the_process_and_a_purge_empties_it(self):
        if SLOW != 1:
            self.skipTest("sanitizers have an allocator of their own")
        process = self.start("--maxmemory", "64mb", "--maxmemory-policy", "allkeys-lru")

        def resident():
            with open(f"/proc/{process.pid}/smaps_rollup") as smaps:
                return next(int(line.split()[1]) // 1024 for line in smaps if line.startswith("Rss:"))

        value = b"v" * 1000
        with self.connect() as c:
            for first in range(0, 100_000, 500):
                command = b"".join(b"*3\r\n$3\r\nSET\r\n$8\r\nkey%05d\r\n$1000\r\n%s\r\n" % (i, value)
                                   for i in range(first, first + 500))
                c.socket.sendall(command)
                for _ in range(500):
                    c.reply()
            self.assertLess(resident(), 128)
            self.assertGreater(c("DBSIZE"), 40_000)
            self.assertEqual(c("FLUSHALL"), "+OK")
            # What was flushed is freed in the background.
            until(lambda: c("MEMORY", "PURGE") == "+OK" and resident() < 50, what="memory is given back")

    def test_sighup_reopens_the_log(self):
        process = self.start()
        os.rename(self.log, self.log + ".1")
        process.send_signal(signal.SIGHUP)
        until(lambda: os.path.exists(self.log), what="a new log file")
        self.assertTrue(self.answers())
        self.stop(process)
        self.assertIn("SIGTERM received", self.log_text())

    # ---- connections

    def test_maxclients(self):
        self.start("--maxclients", "3", "--io-threads", "2")
        # The probe that saw the server answer may still be on its way out.
        first = self.connect()
        until(lambda: "connected_clients:1\r\n" in first("INFO", "clients"))
        rest = [self.connect() for _ in range(2)]
        for connection in rest:
            self.assertEqual(connection("PING"), "+PONG")
        with Connection(self.port) as refused:
            self.assertEqual(refused.reply(), "-ERR max number of clients reached")
            with self.assertRaises(ConnectionError):
                refused.reply()
        self.assertIn("rejected_connections:1\r\n", first("INFO", "stats"))
        rest[0].close()
        until(lambda: self.answers(), what="room again")

    def test_protected_mode_lets_only_local_clients_in(self):
        addresses = subprocess.run(["hostname", "-I"], capture_output=True, text=True).stdout.split()
        address = next((a for a in addresses if ":" not in a and not a.startswith("127.")), None)
        self.start("--bind", "*")
        with self.connect() as c:
            self.assertEqual(c("PING"), "+PONG")
        if address is None:
            return  # a machine with no other address has no remote clients
        with Connection((address, self.port)) as remote:
            self.assertTrue(remote.reply().startswith("-DENIED "))
        with self.connect() as c:
            self.assertEqual(c("CONFIG", "SET", "protected-mode", "no"), "+OK")
        with Connection((address, self.port)) as remote:
            self.assertEqual(remote("PING"), "+PONG")

    def test_the_unix_socket(self):
        path = os.path.join(self.directory, "torc.sock")
        process = self.start("--unixsocket", path, "--unixsocketperm", "700")
        self.assertEqual(os.stat(path).st_mode & 0o777, 0o700)
        with Connection(path) as c:
            self.assertEqual(c("SET", "a", "1"), "+OK")
            self.assertIn(f"addr={path}:0", c("CLIENT", "INFO"))
        with self.connect() as c:
            self.assertEqual(c("GET", "a"), "1")
        self.stop(process)
        self.assertFalse(os.path.exists(path))

    def test_idle_clients_are_closed(self):
        self.start("--timeout", "1")
        c = self.connect()
        self.assertEqual(c("PING"), "+PONG")
        begin = time.monotonic()
        self.assertEqual(c.file.read(), b"")
        self.assertGreater(time.monotonic() - begin, 0.5)

    def test_a_client_that_never_reads_is_closed_at_the_hard_limit(self):
        self.start("--client-output-buffer-limit", "normal", "8mb", "0", "0")
        with self.connect() as other:
            self.assertEqual(other("SET", "big", "x" * 1_000_000), "+OK")
            lazy = socket.create_connection(("127.0.0.1", self.port))
            self.addCleanup(lazy.close)
            lazy.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            lazy.settimeout(30 * SLOW)
            lazy.sendall(b"*2\r\n$3\r\nGET\r\n$3\r\nbig\r\n" * 40)
            until(lambda: "connected_clients:1\r\n" in other("INFO", "clients"), what="the lazy client is closed")
            self.assertEqual(other("PING"), "+PONG")
        # The process log is written by a thread of its own.
        until(lambda: "client-output-buffer-limit" in self.log_text(), what="the reason is logged")

    def test_a_peer_that_hangs_up_mid_reply_harms_nobody(self):
        self.start()
        with self.connect() as other:
            self.assertEqual(other("SET", "big", "x" * 1_000_000), "+OK")
            for _ in range(20):
                with socket.create_connection(("127.0.0.1", self.port)) as rude:
                    rude.sendall(b"*2\r\n$3\r\nGET\r\n$3\r\nbig\r\n" * 10)
            until(lambda: "connected_clients:1\r\n" in other("INFO", "clients"), what="all are gone")
            self.assertEqual(other("PING"), "+PONG")

    def test_half_closed_input_still_gets_its_replies(self):
        self.start()
        with socket.create_connection(("127.0.0.1", self.port)) as s:
            s.settimeout(30 * SLOW)
            s.sendall(b"SET a 1\r\nINCR a\r\nGET a\r\n")
            s.shutdown(socket.SHUT_WR)
            received = b""
            while chunk := s.recv(1000):
                received += chunk
        self.assertEqual(received, b"+OK\r\n:2\r\n$1\r\n2\r\n")

    def test_renamed_commands_have_their_new_names_only(self):
        self.start("--rename-command", "FLUSHALL", "", "--rename-command", "CONFIG", "our-config")
        with self.connect() as c:
            self.assertTrue(c("FLUSHALL").startswith("-ERR unknown command 'FLUSHALL'"))
            self.assertTrue(c("EVAL", "return redis.call('FLUSHALL')", "0").startswith("-ERR Unknown Redis command"))
            self.assertEqual(c("our-config", "GET", "port"), ["port", str(self.port)])

    def test_a_service_manager_hears_when_it_is_ready_and_ends(self):
        path = os.path.join(self.directory, "notify")
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(path)
            manager.settimeout(30 * SLOW)
            os.environ["NOTIFY_SOCKET"] = path
            try:
                process = self.start("--daemonize", "yes", "--supervised", "systemd")
            finally:
                del os.environ["NOTIFY_SOCKET"]
            self.assertIn("READY=1", manager.recv(1000).decode().splitlines())
            self.stop(process)
            self.assertEqual(manager.recv(1000), b"STOPPING=1")

    # ---- loading

    def test_an_empty_directory_is_never_loading(self):
        for _ in range(5):
            process = self.start(wait=False)
            until(lambda: self.answers(), 60, "the server answers")
            with self.connect() as c:
                self.assertEqual(c("DBSIZE"), 0)
            self.stop(process)


    def test_loading_is_told(self):
        process = self.start()
        value = "v" * 20
        with self.connect() as c:
            batch = 2000
            for base in range(0, 200_000, batch):
                words = ["MSET"]
                for i in range(base, base + batch):
                    words += [f"key:{i}", value]
                self.assertEqual(c(*words), "+OK")
        process.kill()
        process.wait()
        process = self.start(wait=False)
        until(lambda: os.path.exists(self.log) and self.port_open(), 30, "the port is open")
        self.stop(process)  # in the middle of loading, mostly
        self.start(wait=False)
        until(self.port_open, 30, "the port is open")
        seen_loading = False
        with self.connect() as c:
            while True:
                answer = c("GET", "key:1")
                if answer == value:
                    break
                self.assertTrue(answer.startswith("-LOADING "), answer)
                seen_loading = True
                self.assertRegex(c("INFO", "persistence"), r"loading:[01]")
            self.assertEqual(c("DBSIZE"), 200_000)
            self.assertIn("loading:0", c("INFO", "persistence"))
        # A fast machine may be done before the first question, so seeing it isn't demanded; answering wrongly
        # while loading is what fails above.
        print(f"loading was {'seen' if seen_loading else 'over at once'}", file=sys.stderr)

    def test_a_write_in_the_first_moment_survives_sigterm(self):
        for i in range(10):
            process = self.start()
            with self.connect() as c:
                until(lambda: c("SET", f"key:{i}", "x") == "+OK", what="a write is taken")
                self.stop(process)
        self.start()
        with self.connect() as c:
            until(lambda: c("DBSIZE") == 10, what="all keys are there")

    def port_open(self):
        try:
            socket.create_connection(("127.0.0.1", self.port), 1).close()
            return True
        except OSError:
            return False

    # ---- changing directives

    def test_maxclients_beyond_the_system_is_refused(self):
        self.start()
        with self.connect() as c:
            before = c("CONFIG", "GET", "maxclients")
            with open("/proc/sys/fs/nr_open") as limit:
                too_many = int(limit.read()) + 1
            answer = c("CONFIG", "SET", "maxclients", too_many)
            self.assertTrue(answer.startswith("-ERR"), answer)
            self.assertEqual(c("CONFIG", "GET", "maxclients"), before)

    def test_the_log_level_can_be_changed(self):
        self.start()
        with self.connect() as c:
            self.assertEqual(c("CONFIG", "SET", "loglevel", "nothing"), "+OK")
            self.assertEqual(c("CONFIG", "GET", "loglevel"), ["loglevel", "nothing"])

    # ---- scripts and functions

    def busy(self, *words):
        """Somebody runs this, and it takes long."""
        busy = self.connect()
        busy.send(*words)
        other = self.connect()
        until(lambda: str(other("GET", "k")).startswith("-BUSY"), what="-BUSY")
        return busy, other

    def test_any_client_stops_a_script_that_takes_long(self):
        for threads in ("1", "2"):
            process = self.start("--io-threads", threads, "--lua-time-limit", "50")
            busy, other = self.busy("EVAL", "redis.call('get', 'k') while true do end", 1, "k")
            newcomer = self.connect()
            for _ in range(200):
                self.assertEqual(newcomer("PING"), "+PONG")
            self.assertEqual(other("SCRIPT", "KILL"), "+OK")
            self.assertIn("Script killed by user", busy.reply())
            self.assertEqual(newcomer("SET", "k", "v"), "+OK")
            self.assertEqual(busy("GET", "k"), "v")
            self.stop(process)

    def test_half_a_script_is_never_kept(self):
        for end in (signal.SIGTERM, "SHUTDOWN"):
            process = self.start("--lua-time-limit", "50")
            self.assertEqual(self.connect()("SET", "k", "whole"), "+OK")
            _, other = self.busy("EVAL", "redis.call('set', 'k', 'half') while true do end", 1, "k")
            self.assertTrue(other("SCRIPT", "KILL").startswith("-UNKILLABLE"))
            if end == "SHUTDOWN":
                other.send("SHUTDOWN", "NOSAVE")
            else:
                process.send_signal(end)
            self.assertEqual(process.wait(30 * SLOW), 0)
            process = self.start()
            self.assertEqual(self.connect()("GET", "k"), "whole")
            self.stop(process)

    def test_functions_survive_a_crash(self):
        process = self.start()
        code = "#!lua name=lib\nredis.register_function('f', function(keys) return redis.call('incr', keys[1]) end)"
        self.assertEqual(self.connect()("FUNCTION", "LOAD", code), "lib")
        process.kill()
        process.wait()
        self.start()
        until(lambda: self.connect()("FCALL", "f", 1, "n") == 1, what="the function")


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv[1])
    if re.search(r"/(asan|tsan|dev)/", SERVER):
        SLOW = 4
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2)
