"""The matrix of partial failures on real processes. Needs root, for network namespaces and small file systems.

While a majority of a key's replicas is healthy and connected, the clients of every node are served within 3 s. A node
that serves nothing says so in /ready. No answer is wrong, and service returns after the fault.

    partial_failures_test.py path/to/torc-server [--pause SECONDS] [--jobs N] [PATTERN ...]

A case is named FAULT.PLACE.LEVEL.NODES, as in link_cut.first.quorum.3, and a pattern may have wildcards. The place
`first` is the coordinator or leader of the hash tag {t}, and `other` is another of its replicas.
"""
import argparse
import collections
import contextlib
import errno
import fnmatch
import functools
import http.client
import itertools
import multiprocessing
import os
import sys
import threading
import time

from harness.client import ErrorReply, Gone, checked
from harness.cluster import Cluster
from harness.machine_faults import FOREVER_MS, MachineFaults
from harness.network import Network, run
from harness.node import Workplace
from harness.tables import OPTIONS, merge
from harness.wait import wait_for

INJECTED = {
    "failing_reads": {"read_errno": errno.EIO},
    "slow_writes": {"write_delay_ms": 20},
    "hung_fsync": {"sync_delay_ms": FOREVER_MS},
    "hung_fsync_always": {"sync_delay_ms": FOREVER_MS},
    "hung_fsync_ring_change": {"sync_delay_ms": FOREVER_MS},
    "hung_reads": {"read_delay_ms": FOREVER_MS},
    "hung_writes": {"write_delay_ms": FOREVER_MS},
    "clock_ahead": {"clock_offset_s": 3600},
    "clock_back": {"clock_offset_s": -3600},
}
HUNG_CALLS = ("hung_reads", "hung_writes")  # they hold the commands of the node's own clients
CUTS = ("link_cut", "one_way_cut")
FAULTS = ("full_disk", *INJECTED, *CUTS)
HTTP_PORT = 8080
COLD_KEYS = 2000

Case = collections.namedtuple("Case", "fault place level nodes")
Operation = collections.namedtuple("Operation", "command reply sent ended")


def all_cases():
    alone = [Case(fault, "all", "alone", 1) for fault in FAULTS if fault not in CUTS]
    clusters = itertools.product(FAULTS, ("first", "other", "all"), ("quorum", "linearizable"), (3, 5))
    cases = alone + [Case(*values) for values in clusters]
    return [case for case in cases if (case.fault, case.place) != ("hung_fsync_ring_change", "all")]


def name_of(case):
    return ".".join(map(str, case))


class Machine:
    """A node with its own network namespace and file system."""

    def __init__(self, cleanup, cluster, network, options):
        directory = os.path.join(cluster.root, f"{cluster.name}{cluster.started + 1}")
        os.mkdir(directory)
        run("mount", "-t", "tmpfs", "-o", "size=64m", "torc-test", directory)
        cleanup.callback(run, "umount", "--lazy", directory)
        self.ballast = os.path.join(directory, "ballast")
        self.place = network.place()
        self.faults = MachineFaults(cluster.binary, directory)
        self.node = cluster.add(*options, "--http-bind", self.place.host, host=self.place.host, port=6379,
                                prefix=self.place.prefix + self.faults.prefix)

    def fill_disk(self):
        with open(self.ballast, "ab", buffering=0) as file, contextlib.suppress(OSError):
            while True:
                file.write(bytes(1 << 20))

    def heal(self):
        self.faults.heal()
        self.place.clear()
        with contextlib.suppress(FileNotFoundError):
            os.remove(self.ballast)

    def is_ready(self):
        with contextlib.closing(http.client.HTTPConnection(self.place.host, HTTP_PORT, timeout=5)) as connection:
            connection.request("GET", "/ready")
            return connection.getresponse().status == 200


class Caller(threading.Thread):
    """A connection that repeats one kind of command."""

    def __init__(self, machine, kind, make_arguments):
        super().__init__(daemon=True, name=f"{kind} through {machine.node.name}")
        self.machine, self.kind, self.make_arguments = machine, kind, make_arguments
        self.operations = []
        self.stopping = threading.Event()
        self.start()

    def run(self):
        # A lost connection shows as an endless pause.
        with contextlib.suppress(Gone), self.machine.node.client(timeout=120) as client:
            while not self.stopping.wait(0.05):
                command, sent = (self.kind, *self.make_arguments()), time.monotonic()
                self.operations.append(Operation(command, client.pipeline([command])[0], sent, time.monotonic()))

    def served(self, since=0):
        return [one for one in self.operations if one.ended > since and not isinstance(one.reply, ErrorReply)]

    def longest_pause(self, since):
        times = [since, *(one.ended for one in self.served(since)), time.monotonic()]
        return max(later - earlier for earlier, later in itertools.pairwise(times))

    def errors(self, since):
        return [one.reply for one in self.operations if one.sent > since and isinstance(one.reply, ErrorReply)]


class Trial:
    def __init__(self, cleanup, binary, case, pause):
        self.case, self.pause, self.longest_pause = case, pause, 0
        self.cluster = Cluster(binary, cleanup.enter_context(Workplace(name_of(case))))
        network = cleanup.enter_context(Network())
        cleanup.callback(self.cluster.stop)
        self.cluster.options = [*OPTIONS, "--protected-mode", "no", "--http-port", str(HTTP_PORT)]
        self.cluster.options += ["--appendfsync", "always"] * (case.fault == "hung_fsync_always")
        self.cluster.options += ["--cluster-enabled", "yes"] * (case.nodes > 1)
        founder = ["--cluster-linearizable", "yes"] * (case.level == "linearizable")
        self.machines = [Machine(cleanup, self.cluster, network, [] if i else founder) for i in range(case.nodes)]
        self.node = self.machines[0].node
        self.callers, self.hung = [], []

    def start_load(self):
        if self.case.nodes > 1:
            self.cluster.wait_settled()
        self.wait_ready()
        with self.node.client() as client:
            checked(client.pipeline([("SET", f"{{t}}{n}", "kept", "EX", 1800) for n in range(COLD_KEYS)], 200))
        merge(*self.cluster.nodes)
        reads, sets = itertools.count(), itertools.count()
        kinds = {"INCR": lambda: ["{t}counter"],
                 "GET": lambda: [f"{{t}}{next(reads) % COLD_KEYS}"],
                 "SET": lambda: [f"key{next(sets)}", "x" * 1000]}
        self.callers = [Caller(machine, *kind) for machine in self.machines for kind in kinds.items()]
        wait_for("the load runs", lambda: all(caller.served() for caller in self.callers))

    def wait_ready(self):
        wait_for("all nodes are ready", lambda: all(machine.is_ready() for machine in self.machines), 30)

    def replicas(self):
        slot = self.node.call("CLUSTER", "KEYSLOT", "t")
        entry = next(entry for entry in self.node.call("CLUSTER", "SLOTS") if entry[0] <= slot <= entry[1])
        return [next(one for one in self.machines if one.place.host == owner[0].decode()) for owner in entry[2:]]

    def cut_links(self):
        ends = self.machines
        if self.case.place != "all":
            ends = self.replicas()[:2] if self.case.place == "first" else self.replicas()[1:3]
        for index, machine in enumerate(ends):
            unheard = ends[:index] + ends[index + 1:] * (self.case.fault == "link_cut")
            if unheard:
                machine.place.rule([other.place for other in unheard], "drop")

    def inject_fault(self):
        if self.case.fault in CUTS:
            return self.cut_links()
        faulty = self.machines if self.case.place == "all" else [self.replicas()[self.case.place == "other"]]
        for machine in faulty:
            if self.case.fault == "full_disk":
                machine.fill_disk()
            else:
                machine.faults.set(**INJECTED[self.case.fault])
            # A follower reads no keys, so its clients must still be served.
            if self.case.fault in HUNG_CALLS and self.case[:3] != ("hung_reads", "other", "linearizable"):
                self.hung.append(machine)
        if self.case.fault == "hung_fsync_ring_change":
            self.join_a_node(next(machine for machine in self.machines if machine not in faulty))

    def join_a_node(self, beside):
        self.cluster.add("--http-port", "0", host=beside.place.host, port=6380, prefix=beside.place.prefix)

    def is_served_during_fault(self, kind):
        if self.case.place != "all" or self.case.fault in ("slow_writes", "clock_ahead", "clock_back"):
            return True
        return self.case.fault == "full_disk" and kind == "GET"

    def expect_service(self, callers, seconds, when):
        began = time.monotonic()
        while time.monotonic() < began + self.pause + seconds:
            time.sleep(0.2)
            for machine in self.machines:
                if os.path.exists(machine.ballast):
                    machine.fill_disk()  # takes the room that the server has freed
        for caller in callers:
            errors, pause = caller.errors(began + self.pause), caller.longest_pause(began)
            assert not errors, f"{when}, {caller.name} got {len(errors)} errors, such as {errors[-1]}"
            assert pause <= self.pause, f"{when}, {caller.name} was not served for {pause:.1f} s"
            self.longest_pause = max(self.longest_pause, pause)

    def expect_ready_nodes_to_serve(self):
        serving = {caller.machine for caller in self.callers if caller.served(time.monotonic() - self.pause)}
        for machine in set(self.machines) - serving:
            assert not machine.is_ready(), f"{machine.node.name} is ready and serves nothing"

    def served(self, kind):
        return [one for caller in self.callers if caller.kind == kind for one in caller.served()]

    def expect_right_answers(self):
        for caller in self.callers:
            caller.stopping.set()
            caller.join()
        # When all clocks are an hour ahead, the keys may rightly expire.
        right = {b"kept", None} if (self.case.fault, self.case.place) == ("clock_ahead", "all") else {b"kept"}
        wrong = [one for one in self.served("GET") if one.reply not in right]
        assert not wrong, f"{len(wrong)} wrong reads, such as {wrong[0]}"
        numbers = [one.reply for one in self.served("INCR")]
        assert len(set(numbers)) == len(numbers), "two clients got the same number"
        sent = sum(len(caller.operations) for caller in self.callers if caller.kind == "INCR")
        count = int(self.node.call("GET", "{t}counter"))
        assert len(numbers) <= count <= sent, f"the counter is {count}, after {len(numbers)} to {sent} increments"
        keys = [one.command[1] for one in self.served("SET")]
        assert self.node.call("EXISTS", *keys) == len(keys), "acknowledged keys are missing"
        assert self.node.call("SET", "{t}lock", 1, "NX", "PX", 500) == b"OK"
        wait_for("a lock expires", lambda: not self.node.call("EXISTS", "{t}lock"), self.pause)

    def run(self):
        self.start_load()
        self.inject_fault()
        # The fault lasts longer than it takes to declare a node down.
        served = [one for one in self.callers if self.is_served_during_fault(one.kind) and one.machine not in self.hung]
        self.expect_service(served, 6, "in the fault")
        if self.hung:
            assert not all(machine.is_ready() for machine in self.hung), "no hung node says so"
        self.expect_ready_nodes_to_serve()
        for machine in self.machines:
            machine.heal()
        if not self.is_served_during_fault("INCR"):
            healed = time.monotonic()
            wait_for("service returns", lambda: all(caller.served(healed) for caller in self.callers), 30)
        self.expect_service(self.callers, 1, "after the fault")
        self.wait_ready()
        self.expect_right_answers()
        self.cluster.check_alive()


def passes(binary, pause, case):
    try:
        with contextlib.ExitStack() as cleanup:
            trial = Trial(cleanup, binary, case, pause)
            trial.run()
    except (AssertionError, ErrorReply, Gone, OSError) as error:
        print(f"{name_of(case)}: FAILED: {error!r}", flush=True)
        return False
    print(f"{name_of(case)}: ok, longest pause {trial.longest_pause:.1f} s", flush=True)
    return True


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("server")
    parser.add_argument("patterns", nargs="*", default=["*"])
    parser.add_argument("--pause", type=float, default=3, help="the longest pause that a client may see, in seconds")
    parser.add_argument("--jobs", type=int, default=1, help="the number of cases that run at once")
    options = parser.parse_intermixed_args()
    cases = [case for case in all_cases() if any(fnmatch.fnmatch(name_of(case), one) for one in options.patterns)]
    if not cases:
        parser.error("no case matches")
    with multiprocessing.Pool(options.jobs, maxtasksperchild=1) as pool:
        results = pool.map(functools.partial(passes, os.path.abspath(options.server), options.pause), cases, 1)
    print(f"{sum(results)} of {len(cases)} cases passed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
