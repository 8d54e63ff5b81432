"""The server as a process: start, refusals, limits, signals, shutdown, restart.

    server_test.py path/to/torc-server [test names ...]
"""

import os
import re
import signal
import socket
import subprocess
import sys
import time
import unittest

from harness.cases import TextServerCase
from harness.client import Gone, TextClient
from harness.ports import free_port
from harness.wait import wait_for

SLOW = 1  # sanitizer builds get more time


class ServerTest(TextServerCase):
    @property
    def log(self):
        return str(self.root / "logfile.log")

    def run_to_end(self, *arguments):
        return subprocess.run([self.binary, *arguments], capture_output=True, text=True, timeout=30 * SLOW)

    def start(self, *arguments, **how):
        return super().start("--logfile", self.log, *arguments, **how)

    def answers(self):
        try:
            with self.connect() as connection:
                return connection("PING") in ("+PONG", "-NOAUTH Authentication required.")
        except Gone:
            return False

    def log_text(self):
        with open(self.log) as log:
            return log.read()

    def refusal(self, *arguments):
        """What a server that doesn't start says."""
        done = self.run_to_end(*arguments)
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        return done.stderr

    # ---- starting

    def test_version_and_help(self):
        for flag, expected in (("--version", "Torc server v="), ("-v", "Torc server v="), ("--help", "Usage:")):
            done = self.run_to_end(flag)
            self.assertEqual(done.returncode, 0)
            self.assertIn(expected, done.stdout)

    def test_info_and_version_name_the_same_release_and_commit(self):
        self.start()
        info = dict(line.split(":", 1) for line in self.connect()("INFO", "server").splitlines() if ":" in line)
        out = self.run_to_end("--version").stdout
        self.assertIn(f"v={info['torc_version']} ", out)
        self.assertIn(f"sha={info['redis_git_sha1']}:{info['redis_git_dirty']}", out)
        self.assertRegex(info["redis_git_sha1"], "^[0-9a-f]{8}$")

    def test_the_log_tells_version_port_directory_and_readiness(self):
        self.start()
        wait_for("readiness is logged", lambda: "Ready to accept connections" in self.log_text())
        text = self.log_text()
        self.assertRegex(text, r"^\d+:M \d\d \w{3} \d{4} \d\d:\d\d:\d\d\.\d{3} \* Torc \d+\.\d+\.\d+ starting")
        self.assertIn(f"port {self.node.port}", text)
        self.assertIn(self.data, text)

    def test_a_bad_directive_is_named_with_file_line_and_remedy(self):
        path = os.path.join(self.root, "torc.conf")
        with open(path, "w") as conf:
            conf.write("# fine\nport 7000\nmaxmemry 100mb\n")
        error = self.refusal(path)
        self.assertIn(path, error)
        self.assertRegex(error, r"\b3\b")
        self.assertIn("maxmemry", error)
        self.assertIn("maxmemory", error.replace("maxmemry", ""))

    def test_a_configuration_on_standard_input(self):
        self.node = self.new_node(self.binary, "server")
        text = f"port {self.node.port}\ndir {self.data}\nlogfile {self.log}\nhz 21\nmaxclients 1000\n"
        self.node.process = subprocess.Popen([self.binary, "--hz", "22", "--tls-port", "0", "-"], stdin=subprocess.PIPE)
        with self.node.process.stdin as stdin:
            stdin.write(text.encode())
        self.node.wait_ready()
        with self.connect() as c:
            self.assertEqual(c("CONFIG", "GET", "hz"), ["hz", "22"])
            self.assertEqual(c("CONFIG", "GET", "maxclients"), ["maxclients", "1000"])
            self.assertEqual(c("CONFIG", "GET", "tls-port"), ["tls-port", "0"])

    def test_a_bad_value_on_the_command_line_is_named(self):
        self.assertIn("lots", self.refusal("--maxclients", "lots"))

    def test_a_taken_port_is_an_error(self):
        self.start()
        other = os.path.join(self.root, "other")
        error = self.refusal("--port", str(self.node.port), "--dir", other, "--bind", "127.0.0.1")
        self.assertIn(str(self.node.port), error)

    def test_a_second_server_on_the_directory_is_refused(self):
        self.start()
        error = self.refusal("--port", str(free_port()), "--dir", self.data)
        self.assertIn(self.data, error)
        self.assertTrue(self.answers())

    def test_port_0_and_no_socket_is_an_error(self):
        self.assertIn("unixsocket", self.refusal("--port", "0", "--dir", self.data))

    def test_port_and_addresses_change_while_it_runs(self):
        self.start("--bind", "*", "-::*")
        new = free_port()
        with self.connect() as old, socket.create_server(("127.0.0.1", 0)) as other:
            taken = other.getsockname()[1]
            self.assertIn("Unable to listen on this port", str(old("CONFIG", "SET", "port", taken)))
            self.connect().close()
            self.assertEqual(old("CONFIG", "SET", "port", new), "+OK")
            with TextClient(("127.0.0.1", new)) as client:
                self.assertEqual(client("CONFIG", "SET", "bind", "127.0.0.1 -::1"), "+OK")
                self.assertIn("Failed to bind", str(client("CONFIG", "SET", "bind", "192.0.2.1")))
                self.assertEqual(client("CONFIG", "GET", "bind"), ["bind", "127.0.0.1 -::1"])
            TextClient(("127.0.0.1", new)).close()
            self.assertEqual(old("PING"), "+PONG")
        with self.assertRaises(Gone):
            self.connect()

    def test_a_new_directory_is_told_and_a_path_that_leads_nowhere_refused(self):
        place = os.path.join(self.root, "new")
        self.start("--dir", place)
        wait_for("the log line", lambda: f"Created the missing directory {place}" in self.log_text())
        nowhere = os.path.join(self.root, "misspelt", "data")
        self.assertIn(f"there's no directory {os.path.dirname(nowhere)}",
                      self.refusal("--port", str(free_port()), "--dir", nowhere))
        self.assertFalse(os.path.exists(os.path.dirname(nowhere)))

    def test_seeds_without_a_cluster_are_told(self):
        self.start("--cluster-seeds", "127.0.0.1:1")
        wait_for("the log line", lambda: "cluster-seeds has no effect without cluster-enabled yes" in self.log_text())

    def test_directives_without_effect_are_named_once(self):
        self.start("--activedefrag", "no", "--dbfilename", "other.rdb")
        self.stop()
        self.assertNotIn("no effect", self.log_text())
        self.start("--activedefrag", "yes")
        self.stop()
        self.assertEqual(self.log_text().count("no effect in Torc: activedefrag\n"), 1)

    def test_users_and_renamed_commands_of_file_and_command_line_add_up(self):
        path = os.path.join(self.root, "torc.conf")
        with open(path, "w") as file:
            file.write("""user default on ">it's mine" ~* +@all\nrename-command FLUSHALL ""\n""")
        self.start("--user", "bob", "--rename-command", "KEYS", "", config=path, probe=None)
        wait_for("the server answers", self.answers)
        client = self.connect()
        self.assertIn("NOAUTH", client("PING"))
        self.assertEqual(client("AUTH", "it's mine"), "+OK")
        self.assertCountEqual(client("ACL", "USERS"), ["bob", "default"])
        for command in ("FLUSHALL", "KEYS"):
            self.assertIn("unknown command", client(command))

    def test_a_command_that_only_redis_has_may_be_hidden_but_no_misspelt_one(self):
        self.start("--rename-command", "PFDEBUG", "")
        self.stop()
        self.assertIn("FLUSHAL", self.refusal("--port", str(self.node.port), "--dir", self.data, "--rename-command", "FLUSHAL", ""))

    def test_client_info_shows_the_room_in_the_input_buffer(self):
        self.start()
        with self.connect() as client:
            self.assertRegex(client("CLIENT", "INFO"), r" qbuf=26 qbuf-free=[1-9]")

    def test_the_largest_latency_threshold_is_never_reached(self):
        self.start("--latency-monitor-threshold", str(2**63 - 1))
        with self.connect() as client:
            client("SET", "a", "1")
            self.assertEqual(client("LATENCY", "LATEST"), [])

    def test_the_pid_file_comes_and_goes(self):
        path = os.path.join(self.root, "torc.pid")
        self.start("--pidfile", path)
        with open(path) as file:
            self.assertEqual(int(file.read()), self.node.process.pid)
        self.stop()
        self.assertFalse(os.path.exists(path))

    # ---- ending

    def test_sigterm_ends_within_a_second_and_keeps_the_data(self):
        self.start()
        with self.connect() as c:
            for i in range(1000):
                c.send([("SET", f"key:{i}", i)])
            for i in range(1000):
                self.assertEqual(c.read(), "+OK")
        begin = time.monotonic()
        self.stop()
        self.assertLess(time.monotonic() - begin, 1 if SLOW == 1 else 20)
        self.assertIn("SIGTERM received", self.log_text())
        for threads in (1, 3):
            self.start("--io-threads", str(threads))
            with self.connect() as c:
                self.wait_until_loaded(c)
                self.assertEqual(c("DBSIZE"), 1000)
                self.assertEqual(c("GET", "key:999"), "999")
                self.assertEqual(c("SET", "key:999", "999"), "+OK")
            self.stop()

    def wait_until_loaded(self, connection):
        wait_for("loaded", lambda: connection("GET", "nothing") is None)

    def test_shutdown_ends_the_process(self):
        self.start()
        c = self.connect()
        self.assertEqual(c("SET", "a", "b"), "+OK")
        c.send([("SHUTDOWN",)])
        with self.assertRaisesRegex(Gone, "closed|reset"):
            c.read()
        self.assertEqual(self.node.process.wait(30 * SLOW), 0)
        self.start()
        with self.connect() as c:
            self.wait_until_loaded(c)
            self.assertEqual(c("GET", "a"), "b")

    def test_kill_loses_nothing_acknowledged(self):
        self.start()
        with self.connect() as c:
            for i in range(500):
                self.assertEqual(c("SET", f"k{i}", i), "+OK")
        self.node.kill()
        self.start()
        with self.connect() as c:
            self.wait_until_loaded(c)
            self.assertEqual(c("DBSIZE"), 500)

    def test_expired_keys_that_are_only_on_disk_go_as_fast_as_they_came(self):
        self.start("--maxmemory", "30mb")
        with self.connect() as client:
            for first in range(0, 40_000, 500):
                for key in range(first, first + 500):
                    client.send([("SET", f"key:{key}", "v" * 1000, "PX", 8000 * SLOW)])
                for key in range(first, first + 500):
                    self.assertEqual(client.read(), "+OK")
            client("SET", "stays", "v")
            cold = int(re.search(r"cold_keys:(\d+)", client("INFO", "torc")).group(1))
            self.assertGreater(cold, 10_000)
            self.assertEqual(len(client("KEYS", "key:1*")), 11_111)
            wait_for("all others are gone", lambda: client("DBSIZE") == 1, 20 * SLOW)
            self.assertEqual(client("KEYS", "*"), ["stays"])
            self.assertEqual(client("RANDOMKEY"), "stays")

    def test_save_points_keep_the_data_without_appendonly(self):
        options = ["--appendonly", "no", "--save", "1", "1"]
        self.start(*options)
        with self.connect() as c:
            self.assertEqual(c("SET", "saved", "1"), "+OK")
            wait_for("a save point", lambda: "rdb_changes_since_last_save:0" in c("INFO", "persistence"))
        self.node.kill()
        self.start(*options)
        with self.connect() as c:
            self.wait_until_loaded(c)
            self.assertEqual(c("GET", "saved"), "1")
            self.assertEqual(c("SET", "at the end", "1"), "+OK")
        self.stop()
        self.start(*options)
        with self.connect() as c:
            self.wait_until_loaded(c)
            self.assertEqual(c("DBSIZE"), 2)

    def test_shutdown_on_sigterm_nosave(self):
        self.start("--appendonly", "no", "--shutdown-on-sigterm", "nosave")
        with self.connect() as c:
            self.assertEqual(c("SET", "k", "1"), "+OK")
        self.stop()
        self.start()
        with self.connect() as c:
            self.wait_until_loaded(c)
            self.assertEqual(c("DBSIZE"), 0)

    def test_data_of_redis_beside_ours_is_named_and_left_alone(self):
        os.makedirs(os.path.join(self.data, "appendonlydir"))  # without a manifest: nothing to read
        self.start()
        self.stop()
        with open(os.path.join(self.data, "dump.rdb"), "w") as dump:
            dump.write("REDIS0010")
        self.start()
        wait_for("the log line", lambda: "torc import" in self.log_text())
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
            wait_for("memory is given back", lambda: used() < before + 8_000_000, 20 * SLOW)

    def test_maxmemory_bounds_the_process_and_a_purge_empties_it(self):
        if SLOW != 1:
            self.skipTest("sanitizers have an allocator of their own")
        self.start("--maxmemory", "64mb", "--maxmemory-policy", "allkeys-lru")

        def resident():
            return self.node.proc_figure("smaps_rollup", "Rss") // 1024

        value = b"v" * 1000
        with self.connect() as c:
            for first in range(0, 100_000, 500):
                c.pipeline([("SET", b"key%05d" % i, value) for i in range(first, first + 500)])
            self.assertLess(resident(), 128)
            self.assertGreater(c("DBSIZE"), 40_000)
            self.assertEqual(c("FLUSHALL"), "+OK")
            # What was flushed is freed in the background.
            wait_for("memory is given back", lambda: c("MEMORY", "PURGE") == "+OK" and resident() < 50, 20 * SLOW)

    def test_sighup_reopens_the_log(self):
        self.start()
        os.rename(self.log, self.log + ".1")
        self.node.process.send_signal(signal.SIGHUP)
        wait_for("a new log file", lambda: os.path.exists(self.log))
        self.assertTrue(self.answers())
        self.stop()
        self.assertIn("SIGTERM received", self.log_text())

    # ---- connections

    def test_maxclients(self):
        self.start("--maxclients", "3", "--io-threads", "2")
        # The probe that saw the server answer may still be on its way out.
        first = self.connect()
        wait_for("one client is left", lambda: "connected_clients:1\r\n" in first("INFO", "clients"))
        rest = [self.connect() for _ in range(2)]
        for connection in rest:
            self.assertEqual(connection("PING"), "+PONG")
        with self.connect() as refused:
            self.assertEqual(refused.read(), "-ERR max number of clients reached")
            with self.assertRaisesRegex(Gone, "closed|reset"):
                refused.read()
        self.assertIn("rejected_connections:1\r\n", first("INFO", "stats"))
        rest[0].close()
        wait_for("room again", lambda: self.answers())

    def test_protected_mode_lets_only_local_clients_in(self):
        addresses = subprocess.run(["hostname", "-I"], capture_output=True, text=True).stdout.split()
        address = next((a for a in addresses if ":" not in a and not a.startswith("127.")), None)
        self.start("--bind", "*")
        with self.connect() as c:
            self.assertEqual(c("PING"), "+PONG")
        if address is None:
            return  # a machine with no other address has no remote clients
        with TextClient((address, self.node.port)) as remote:
            self.assertTrue(remote.read().startswith("-DENIED "))
        with self.connect() as c:
            self.assertEqual(c("CONFIG", "SET", "protected-mode", "no"), "+OK")
        with TextClient((address, self.node.port)) as remote:
            self.assertEqual(remote("PING"), "+PONG")

    def test_the_unix_socket(self):
        path = os.path.join(self.root, "torc.sock")
        self.start("--unixsocket", path, "--unixsocketperm", "700")
        self.assertEqual(os.stat(path).st_mode & 0o777, 0o700)
        with TextClient(path) as c:
            self.assertEqual(c("SET", "a", "1"), "+OK")
            self.assertIn(f"addr={path}:0", c("CLIENT", "INFO"))
        with self.connect() as c:
            self.assertEqual(c("GET", "a"), "1")
        self.stop()
        self.assertFalse(os.path.exists(path))

    def test_idle_clients_are_closed(self):
        self.start("--timeout", "1")
        c = self.connect(30 * SLOW)
        self.assertEqual(c("PING"), "+PONG")
        begin = time.monotonic()
        self.assertEqual(c.input.read(), b"")
        self.assertGreater(time.monotonic() - begin, 0.5)

    def test_a_client_that_never_reads_is_closed_at_the_hard_limit(self):
        self.start("--client-output-buffer-limit", "normal", "8mb", "0", "0")
        with self.connect() as other:
            self.assertEqual(other("SET", "big", "x" * 1_000_000), "+OK")
            lazy = socket.create_connection(("127.0.0.1", self.node.port))
            self.addCleanup(lazy.close)
            lazy.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            lazy.settimeout(30 * SLOW)
            lazy.sendall(b"*2\r\n$3\r\nGET\r\n$3\r\nbig\r\n" * 40)
            wait_for("the lazy client is closed", lambda: "connected_clients:1\r\n" in other("INFO", "clients"))
            self.assertEqual(other("PING"), "+PONG")
        # The process log is written by a thread of its own.
        wait_for("the reason is logged", lambda: "client-output-buffer-limit" in self.log_text())

    def test_a_peer_that_hangs_up_mid_reply_harms_nobody(self):
        self.start()
        with self.connect() as other:
            self.assertEqual(other("SET", "big", "x" * 1_000_000), "+OK")
            for _ in range(20):
                with socket.create_connection(("127.0.0.1", self.node.port)) as rude:
                    rude.sendall(b"*2\r\n$3\r\nGET\r\n$3\r\nbig\r\n" * 10)
            wait_for("all are gone", lambda: "connected_clients:1\r\n" in other("INFO", "clients"))
            self.assertEqual(other("PING"), "+PONG")

    def test_half_closed_input_still_gets_its_replies(self):
        self.start()
        with socket.create_connection(("127.0.0.1", self.node.port)) as s:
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
            self.assertEqual(c("our-config", "GET", "port"), ["port", str(self.node.port)])

    def test_a_service_manager_hears_when_it_is_ready_and_ends(self):
        path = os.path.join(self.root, "notify")
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(path)
            manager.settimeout(30 * SLOW)
            self.start("--daemonize", "yes", "--supervised", "systemd", prefix=["env", f"NOTIFY_SOCKET={path}"])
            self.assertIn("READY=1", manager.recv(1000).decode().splitlines())
            self.stop()
            self.assertEqual(manager.recv(1000), b"STOPPING=1")

    # ---- loading

    def test_an_empty_directory_is_never_loading(self):
        for _ in range(5):
            self.start(probe=None).wait_ready(pause=0.01)
            with self.connect() as c:
                self.assertEqual(c("DBSIZE"), 0)
            self.stop()


    def test_loading_is_told(self):
        self.start()
        value = "v" * 20
        with self.connect() as c:
            batch = 2000
            for base in range(0, 200_000, batch):
                words = ["MSET"]
                for i in range(base, base + batch):
                    words += [f"key:{i}", value]
                self.assertEqual(c(*words), "+OK")
        self.node.kill()
        self.start(probe=None)
        wait_for("the port is open", lambda: os.path.exists(self.log) and self.port_open(), 30, pause=0.01)
        self.stop()  # in the middle of loading, mostly
        self.start(probe=None)
        wait_for("the port is open", self.port_open, 30, pause=0.01)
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
            self.start()
            with self.connect() as c:
                wait_for("a write is taken", lambda: c("SET", f"key:{i}", "x") == "+OK", pause=0.01)
                self.stop()
        self.start()
        with self.connect() as c:
            wait_for("all keys are there", lambda: c("DBSIZE") == 10)

    def port_open(self):
        try:
            socket.create_connection(("127.0.0.1", self.node.port), 1).close()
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
        busy.send([words])
        other = self.connect()
        wait_for("-BUSY", lambda: str(other("GET", "k")).startswith("-BUSY"))
        return busy, other

    def test_any_client_stops_a_script_that_takes_long(self):
        for threads in ("1", "2"):
            self.start("--io-threads", threads, "--lua-time-limit", "50")
            busy, other = self.busy("EVAL", "redis.call('get', 'k') while true do end", 1, "k")
            newcomer = self.connect()
            for _ in range(200):
                self.assertEqual(newcomer("PING"), "+PONG")
            self.assertEqual(other("SCRIPT", "KILL"), "+OK")
            self.assertIn("Script killed by user", busy.read())
            self.assertEqual(newcomer("SET", "k", "v"), "+OK")
            self.assertEqual(busy("GET", "k"), "v")
            self.stop()

    def test_half_a_script_is_never_kept(self):
        for end in (signal.SIGTERM, "SHUTDOWN"):
            self.start("--lua-time-limit", "50")
            self.assertEqual(self.connect()("SET", "k", "whole"), "+OK")
            _, other = self.busy("EVAL", "redis.call('set', 'k', 'half') while true do end", 1, "k")
            self.assertTrue(other("SCRIPT", "KILL").startswith("-UNKILLABLE"))
            if end == "SHUTDOWN":
                other.send([("SHUTDOWN", "NOSAVE")])
            else:
                self.node.process.send_signal(end)
            self.assertEqual(self.node.process.wait(30 * SLOW), 0)
            self.start()
            self.assertEqual(self.connect()("GET", "k"), "whole")
            self.stop()

    def test_functions_survive_a_crash(self):
        self.start()
        code = "#!lua name=lib\nredis.register_function('f', function(keys) return redis.call('incr', keys[1]) end)"
        self.assertEqual(self.connect()("FUNCTION", "LOAD", code), "lib")
        self.node.kill()
        self.start()
        wait_for("the function", lambda: self.connect()("FCALL", "f", 1, "n") == 1)


if __name__ == "__main__":
    ServerTest.binary = os.path.abspath(sys.argv[1])
    if re.search(r"/(asan|tsan|dev)/", ServerTest.binary):
        SLOW = 4
        ServerTest.stop_seconds *= SLOW
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2)
