"""One server process, of Torc or of Redis, with its own directory, port and log.

The process dies with the thread that started it (PR_SET_PDEATHSIG), so none outlives its test.
"""
import contextlib
import ctypes
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time

from harness.client import Client, ErrorReply, Gone, as_map
from harness.ports import BUS_OFFSET, free_port
from harness.wait import wait_for

START_SECONDS = 120  # of a busy machine


def die_with_parent():
    """Runs in the child: PR_SET_PDEATHSIG."""
    ctypes.CDLL(None, use_errno=True).prctl(1, signal.SIGKILL)


class Node:
    """Has its data in root/name and its output in root/name.log. `with` starts it, waits for it, and kills it."""

    def __init__(self, binary, root, name, options=(), host="127.0.0.1", port=None, prefix=(), login=(),
                 unix_socket=False, config=None):
        """`login`: the arguments of each client's AUTH. `unix_socket`: clients use one, and so count as local.
        `config`: the path of a configuration file."""
        self.binary = binary
        self.config = config
        self.name = name
        self.directory = os.path.join(root, name)
        self.log = os.path.join(root, name + ".log")
        self.options = list(options)
        self.login = tuple(login)
        self.unix_path = os.path.join(root, name + ".sock") if unix_socket else None
        if unix_socket:
            self.options += ["--unixsocket", self.unix_path]
        self.host = host
        self.port = port or free_port()
        self.prefix = list(prefix)  # what runs the server somewhere else: nsenter
        self.process = None
        self.frozen = False
        self.name_in_cluster = None
        self.absent_since = None
        self.absences = []  # (from, to), wall clock: when others may rightly miss it
        os.makedirs(self.directory, exist_ok=True)

    @property
    def address(self):
        return (self.host, self.port)

    @property
    def bus(self):
        return f"{self.host}:{self.port + BUS_OFFSET}"

    @property
    def alive(self):
        return self.process is not None and self.process.poll() is None and not self.frozen

    def start(self, *more):
        """Returns at once. Later options override earlier ones, and `more` holds only for this start."""
        words = [*self.prefix, self.binary, *([self.config] if self.config else []), "--bind", self.host,
                 "--port", self.port, "--dir", self.directory, *self.options, *more]
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen([str(word) for word in words], stdout=log, stderr=subprocess.STDOUT,
                                            preexec_fn=die_with_parent)
        return self

    def comes_up(self, probe="PING", pause=0.02):
        """Returns True when the command `probe` gets a reply other than an error, or False when the process ends."""
        def outcome():
            if self.process.poll() is not None:
                return "ended"
            self.call(*probe.split(), timeout=2)
            self.is_back()
            return "up"

        return wait_for(lambda: f"{self.name} comes up; the end of its log:\n{self.log_end()}", outcome, START_SECONDS,
                        pause, ignoring=(Gone, ErrorReply)) == "up"

    def wait_ready(self, probe="PING", pause=0.02):
        if not self.comes_up(probe, pause):
            raise AssertionError(f"{self.name} ended by itself with status {self.process.returncode}; "
                                 f"the end of its log:\n{self.log_end()}")
        return self

    def __enter__(self):
        try:
            return self.start().wait_ready()
        except BaseException:
            self.kill()
            raise

    def __exit__(self, *_):
        self.kill()

    def log_text(self):
        return pathlib.Path(self.log).read_text(errors="replace")

    def log_end(self, lines=15):
        return "".join(self.log_text().splitlines(keepends=True)[-lines:])

    def is_away(self):
        self.absent_since = self.absent_since or time.time()

    def is_back(self):
        if self.absent_since is not None:
            self.absences.append((self.absent_since, time.time() + 1))
            self.absent_since = None

    def was_away(self, when):
        if self.absent_since is not None and when >= self.absent_since:
            return True
        return any(begin <= when <= end for begin, end in self.absences)

    def kill(self):
        self.is_away()
        if self.process is not None:
            self.process.kill()
            self.process.wait()
        self.frozen = False

    def terminate(self, seconds=20):
        """Returns the exit status."""
        self.process.terminate()
        try:
            return self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            raise AssertionError(f"{self.name} doesn't end after SIGTERM") from None

    def freeze(self):
        self.is_away()
        self.process.send_signal(signal.SIGSTOP)
        self.frozen = True

    def thaw(self):
        self.process.send_signal(signal.SIGCONT)
        self.frozen = False
        self.is_back()

    def client(self, timeout=8.0):
        client = Client(self.unix_path or self.address, timeout)
        if self.login:
            try:
                client.call("AUTH", *self.login)
            except (Gone, ErrorReply):
                client.close()
                raise
        return client

    def call(self, *command, timeout=20.0):
        with self.client(timeout) as client:
            return client.call(*command)

    def info(self, section):
        text = self.call("INFO", section).decode()
        return dict(line.split(":", 1) for line in text.split("\r\n") if ":" in line)

    def field(self, name):
        """Returns a field of INFO as text, or None."""
        return self.info("everything").get(name)

    def id(self):
        if "--cluster-client-port" in self.options:  # the usual port refuses CLUSTER
            return self.info("cluster")["node_id"]
        return self.call("CLUSTER", "MYID").decode()

    def ring(self):
        return as_map(self.call("TORC.RING"))

    def members(self):
        return [as_map(member) for member in self.call("TORC.MEMBERS")]

    # ---- what the process has used

    def cpu_clock(self):
        """Returns the id of the clock that counts its CPU time. /proc has that time only in ticks of 10 ms."""
        clock = ctypes.c_int()
        if ctypes.CDLL(None).clock_getcpuclockid(self.process.pid, ctypes.byref(clock)) != 0:
            raise OSError(f"{self.name} has no CPU clock")
        return clock.value

    def cpu_seconds(self):
        return time.clock_gettime(self.cpu_clock())

    def proc_figure(self, file, name):
        """Returns the number in the line `name` of /proc/PID/`file`."""
        with open(f"/proc/{self.process.pid}/{file}") as lines:
            return next(int(line.split()[1]) for line in lines if line.startswith(name + ":"))

    def resident_bytes(self):
        return self.proc_figure("status", "VmRSS") << 10

    def peak_bytes(self):
        return self.proc_figure("status", "VmHWM") << 10

    def disk_bytes(self):
        total = 0
        for folder, _, names in os.walk(self.directory):
            for name in names:
                with contextlib.suppress(OSError):
                    total += os.stat(os.path.join(folder, name)).st_size
        return total


def figure(node, name):
    return int(node.info("everything")[name])


class Workplace:
    """A directory for one scenario, kept when it failed.

    unittest's clean-ups see no exception, so a test case sets `keep` to report its failure."""

    def __init__(self, name):
        self.root = tempfile.mkdtemp(prefix=f"torc-{name}-")
        self.keep = False

    def __enter__(self):
        return self.root

    def __exit__(self, kind, *_):
        if kind is None and not self.keep:
            shutil.rmtree(self.root, ignore_errors=True)
        else:
            print(f"  logs and data kept in {self.root}", flush=True)
