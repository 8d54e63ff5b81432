"""A coordinator is stopped by SIGSTOP while clients increment its counters. A short pause costs no error, and a node
that stays frozen holds no write for long. The test asserts on time, so two of three trials decide.

    pause_test.py path/to/torc-server [unittest arguments]
"""
import collections
import concurrent.futures
import contextlib
import threading
import time

from default_case import PATIENCE, DefaultCase, ask_until_served, is_error, main, report
from harness.cluster import tag_of
from harness.wait import wait_for

SHORT_PAUSE = 0.7  # seconds, as are the following
OVERSLEPT = 0.04  # a short pause that lasts this much longer isn't judged
LONGEST_WAIT = 1.0
# Between a client's writes. The slow clients send theirs at different stages of the fault.
PACES = (0.005, 0.02, 0.15, 0.4, 0.65)

Write = collections.namedtuple("Write", "key reply sent answered")


def increment(node, key, pace, writes, stopping):
    with node.client(PATIENCE) as client:
        while not stopping.is_set():
            sent = time.monotonic()
            writes.append(Write(key, client.ask("INCR", key), sent, time.monotonic()))
            stopping.wait(pace)


def wait_until_served(clients):
    """Returns when a write of each client that is sent from now on has succeeded."""
    now = time.monotonic()
    wait_for("all clients are served",
             lambda: all(any(one.sent > now and not is_error(one.reply) for one in writes) for writes in clients),
             PATIENCE)


class Pause(DefaultCase):
    def setUp(self):
        super().setUp()
        self.victim, *self.others = self.cluster.form(3).nodes
        self.trials = 0

    @contextlib.contextmanager
    def clients_of(self, nodes):
        """Yields a growing list of writes for each client. Clients with the same pace share a counter."""
        self.trials += 1
        keys = {pace: tag_of(self.victim, f"{self.trials}:{pace}") for pace in PACES}
        clients = {(node, pace): [] for node in nodes for pace in PACES}
        stopping = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            running = [pool.submit(increment, node, keys[pace], pace, writes, stopping)
                       for (node, pace), writes in clients.items()]
            try:
                wait_until_served(clients.values())
                yield list(clients.values())
                wait_until_served(clients.values())
            finally:
                stopping.set()
        for one in running:
            one.result()

    def expect_right_counts(self, writes):
        self.cluster.wait_settled()
        keys = sorted({one.key for one in writes})
        for key, count in zip(keys, ask_until_served(self.victim, [("GET", key) for key in keys])):
            replies = [one.reply for one in writes if one.key == key]
            numbers = [reply for reply in replies if not is_error(reply)]
            self.assertEqual(len(set(numbers)), len(numbers), "two clients got the same number")
            self.assertTrue(len(numbers) <= int(count) <= len(replies), f"{count} after {len(numbers)} increments")

    def expect_two_of_three(self, trial, complaint):
        """`trial` returns whether it has passed, or None if the machine has spoilt it."""
        outcomes = collections.Counter()
        while max(outcomes[True], outcomes[False]) < 2:
            self.assertLess(outcomes[None], 10, "the machine is too busy to time a pause")
            outcomes[trial()] += 1
        self.assertEqual(outcomes[True], 2, complaint)
        self.expect_service()

    def pause_briefly(self):
        with self.clients_of(self.cluster.nodes) as clients:
            began = time.monotonic()
            self.victim.freeze()
            time.sleep(SHORT_PAUSE)
            self.victim.thaw()
            seconds = time.monotonic() - began
        writes = sum(clients, [])
        codes = collections.Counter(one.reply.code for one in writes if is_error(one.reply))
        failed = sum(any(is_error(one.reply) for one in own) for own in clients)
        report(f"a pause of {seconds:.2f} s: {failed} of {len(clients)} clients got errors {dict(codes)}")
        self.expect_right_counts(writes)
        return None if seconds > SHORT_PAUSE + OVERSLEPT else not codes

    def stay_frozen(self):
        with self.clients_of(self.others) as clients:
            self.victim.freeze()
        self.victim.thaw()
        writes = sum(clients, [])
        waits = [one.answered - one.sent for one in writes]
        late = sum(wait > LONGEST_WAIT for wait in waits)
        report(f"{late} of {len(waits)} writes waited over {LONGEST_WAIT} s, the longest for {max(waits):.2f} s")
        self.expect_right_counts(writes)
        return late == 0

    def test_a_short_pause_costs_no_error(self):
        self.expect_two_of_three(self.pause_briefly, "a short pause gives errors")

    def test_a_frozen_node_holds_no_write_for_long(self):
        self.expect_two_of_three(self.stay_frozen, "a frozen node holds writes for too long")


class PauseOfTheOneCoordinator(Pause):
    def setUp(self):
        super().setUp()
        self.cluster.switch_to(self.victim)


if __name__ == "__main__":
    main()
