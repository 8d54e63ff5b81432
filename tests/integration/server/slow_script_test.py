#!/usr/bin/python3
"""Scripts that run past busy-reply-threshold, beside other clients on their own I/O thread and on others.

usage: [SEED=n] [SECONDS_OF_LOAD=n] slow_script_test.py SERVER [TEST ...]
"""
import collections
import concurrent.futures
import os
import random
import select
import sys
import time
import unittest

from harness.cases import SingleServerCase
from harness.client import ErrorReply
from harness.wait import wait_for

SPIN = "local function spin(rounds) for i = 1, tonumber(rounds) do end end "
# Takes 1 from an account and gives it to another, slowly. Anybody who gets in between sees or makes a wrong sum.
TRANSFER = """
    local from, to = args[1], args[2]
    local left = redis.call('DECR', from)
    local before = redis.call('GET', to)
    spin(args[3])
    if tonumber(redis.call('GET', from)) ~= left or redis.call('GET', to) ~= before then return 'changed' end
    redis.call('INCR', to)
    redis.call('INCR', 'transfers')
    return 'moved'
"""
# Only reads, so it can be killed.
AUDIT = """
    local sum = 0
    for at = 2, #args do
        sum = sum + redis.call('GET', args[at])
        spin(args[1])
    end
    return sum
"""
LIBRARY = f"""#!lua name=bank
{SPIN}
redis.register_function('transfer', function(keys, args) {TRANSFER} end)
redis.register_function('audit', function(keys, args) {AUDIT} end)
redis.register_function('forever', function() while true do end end)
"""
ACCOUNTS = [f"account:{number}" for number in range(4)]
IS_BUSY = ("BUSY", "EXECABORT")


def code(reply):
    return reply.code if isinstance(reply, ErrorReply) else reply


class SlowScript(SingleServerCase):
    def start_with_four(self):
        """The script's client, and others of which at least one is on its I/O thread and one is not."""
        self.start("--io-threads", 2, "--busy-reply-threshold", 10)
        first, *others = [self.connect(20) for _ in range(4)]
        first.call("FUNCTION", "LOAD", LIBRARY)
        return first, others

    def wait_until_slow(self):
        wait_for("the script is slow", lambda: "Slow script" in self.node.log_end())

    def test_it_keeps_its_key_while_its_thread_serves_others(self):
        first, others = self.start_with_four()
        first.call("SET", "k", "old")
        first.send([["EVAL", "while redis.call('GET', KEYS[1]) == 'old' do end return 'changed'", 1, "k"]])
        self.wait_until_slow()
        self.assertEqual([other.ask("PING") for other in others], [b"PONG"] * 3)
        self.assertEqual([code(other.ask("SET", "k", "new")) for other in others], ["BUSY"] * 3)
        self.assertEqual(others[0].ask("SCRIPT", "KILL"), b"OK")
        self.assertIn("killed", str(first.read()))

    def test_no_second_function_starts(self):
        first, others = self.start_with_four()
        first.send([["FCALL", "forever", 0]])
        self.wait_until_slow()
        self.assertEqual([other.ask("PING") for other in others], [b"PONG"] * 3)
        self.assertEqual([code(other.ask("FCALL", "forever", 0)) for other in others], ["BUSY"] * 3)
        self.assertEqual(others[0].ask("FUNCTION", "KILL"), b"OK")
        self.assertIn("killed", str(first.read()))
        first.send([["FCALL", "forever", 0]])
        wait_for("it is slow again", lambda: code(others[0].ask("EVAL", "return 1", 0)) == "BUSY")
        self.node.terminate()

    def test_a_transaction_that_locks_every_shard_starts_no_second_function(self):
        first, others = self.start_with_four()
        first.send([["FCALL", "forever", 0]])
        self.wait_until_slow()
        for other in others:
            replies = other.pipeline([["MULTI"], ["KEYS", "*"], ["FCALL", "audit", 0, 1], ["EXEC"]])
            self.assertIn(code(replies[-1]), IS_BUSY)
        self.assertEqual(others[0].ask("FUNCTION", "KILL"), b"OK")
        self.assertIn("killed", str(first.read()))

    def test_switching_the_log_waits_for_a_script_that_takes_more_locks(self):
        first, others = self.start_with_four()
        first.call("CONFIG", "SET", "busy-reply-threshold", 60_000, "save", "")  # save points keep the log on
        for count, other in enumerate(others, start=1):
            # "a" lies in a higher slot than "b", so the script comes to its two locks in descending order.
            first.send([["EVAL", SPIN + "spin(5e7) return redis.call('INCR', 'b')", 1, "a"]])
            while not select.select([first.socket], [], [], 0)[0]:
                for setting in ("no", "yes"):
                    self.assertEqual(other.ask("CONFIG", "SET", "appendonly", setting), b"OK")
            self.assertEqual(first.read(), count)

    def test_random_scripts_beside_other_clients(self):
        seed = int(os.environ.get("SEED", 1))
        self.start("--io-threads", 3, "--busy-reply-threshold", 1, "--hz", 100, "--notify-keyspace-events", "KA")
        admin, listener = self.connect(), self.connect()
        admin.call("FUNCTION", "LOAD", LIBRARY)
        admin.call("MSET", "transfers", 0, *[word for account in ACCOUNTS for word in (account, 0)])
        listener.call("SUBSCRIBE", "__keyspace@0__:transfers")
        end = time.monotonic() + float(os.environ.get("SECONDS_OF_LOAD", 5))
        actors = [Actor(self, random.Random(f"{seed} {number}"), end) for number in range(9)]
        with concurrent.futures.ThreadPoolExecutor(len(actors)) as pool:
            seen = sum(pool.map(Actor.run, actors), collections.Counter())
        self.assertTrue(seen["moved"] and seen["busy"], f"seed {seed} tested nothing: {seen}")

        for _ in range(seen["moved"]):
            self.assertEqual(listener.read()[2], b"incrby")
        self.assertEqual(listener.ask("PING"), [b"pong", b""], "one event for each transfer")
        values = admin.call("MGET", "transfers", *ACCOUNTS)
        self.assertEqual((int(values[0]), sum(map(int, values[1:]))), (seen["moved"], 0))
        self.node.terminate()
        self.node.start().wait_ready()
        self.assertEqual(self.node.call("MGET", "transfers", *ACCOUNTS), values)


class Actor:
    """One client of the random test. Every step leaves the sum of the accounts at 0."""

    def __init__(self, test, rng, end):
        self.test, self.rng, self.end = test, rng, end
        self.client = test.connect()
        self.seen = collections.Counter()

    def run(self):
        steps = [self.transfer, self.audit, self.read_all, self.move_in_transaction, self.reconnect, self.kill,
                 self.without_data, self.without_data, self.without_data]
        while time.monotonic() < self.end or self.seen["steps"] < 30:
            self.rng.choice(steps)()
            self.seen["steps"] += 1
        self.client.close()
        return self.seen

    def is_turned_away(self, reply):
        busy = code(reply) in IS_BUSY or (isinstance(reply, ErrorReply) and "killed" in str(reply))
        self.seen["busy"] += busy
        return busy

    def in_transaction(self, *commands):
        """Their replies, or the error of EXEC."""
        replies = self.client.pipeline([["MULTI"], *commands, ["EXEC"]])
        return replies[-1]

    def run_lua(self, name, body, keys, arguments):
        declared = keys if self.rng.random() < 0.5 else []
        script = ["FCALL", name] if self.rng.random() < 0.5 else ["EVAL", f"{SPIN} local args = ARGV {body}"]
        command = [*script, len(declared), *declared, *arguments]
        if self.rng.random() < 0.7:
            return self.client.pipeline([["PING"], command, ["PING"]])[1]
        replies = self.in_transaction(self.rng.choice([["KEYS", "none*"], ["GET", "transfers"]]), command)
        return replies[1] if isinstance(replies, list) else replies

    def rounds(self):
        return self.rng.choice([10, 300_000, 3_000_000])

    def transfer(self):
        pair = self.rng.sample(ACCOUNTS, 2)
        reply = self.run_lua("transfer", TRANSFER, pair, [*pair, self.rounds()])
        if not self.is_turned_away(reply):
            self.test.assertEqual(reply, b"moved")
            self.seen["moved"] += 1

    def audit(self):
        reply = self.run_lua("audit", AUDIT, ACCOUNTS, [self.rounds() // 4, *ACCOUNTS])
        if not self.is_turned_away(reply):
            self.test.assertEqual(reply, 0)

    def read_all(self):
        reply = self.client.ask("MGET", *ACCOUNTS)
        if not self.is_turned_away(reply):
            self.test.assertEqual(sum(map(int, reply)), 0)

    def move_in_transaction(self):
        one, other = self.rng.sample(ACCOUNTS, 2)
        reply = self.in_transaction(["DECRBY", one, 5], ["INCRBY", other, 5])
        if not self.is_turned_away(reply):
            self.test.assertEqual([type(value) for value in reply], [int, int])

    def without_data(self):
        word = b"%d" % self.rng.getrandbits(32)
        commands = self.rng.choice([
            [["PING"]], [["SELECT", 1], ["SELECT", 0]], [["RESET"]], [["MULTI"], ["PING"], ["DISCARD"]],
            [["CLIENT", "LIST"]], [["COMMAND", "COUNT"]], [["WAIT", 1, 1]], [["UNWATCH"]], [["HELLO", 2]]])
        replies = self.client.pipeline([*commands, ["ECHO", word]])
        self.test.assertEqual([reply for reply in replies if isinstance(reply, ErrorReply)], [], commands)
        self.test.assertEqual(replies[-1], word)

    def kill(self):
        reply = self.client.ask(self.rng.choice(["SCRIPT", "FUNCTION"]), "KILL")
        self.test.assertIn(code(reply), (b"OK", "NOTBUSY", "UNKILLABLE", "BUSY"))

    def reconnect(self):
        self.client.send([["GET", self.rng.choice(ACCOUNTS)]])  # it may leave while it waits for a lock
        self.client.close()
        self.client = self.test.node.client(60)


if __name__ == "__main__":
    SingleServerCase.binary = sys.argv.pop(1)
    unittest.main(verbosity=2)
