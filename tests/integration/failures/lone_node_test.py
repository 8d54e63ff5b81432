"""One of three nodes is cut off. It refuses whatever depends on its stale copy, and so undoes nothing that the other
two acknowledge. Needs root, for network namespaces.

    lone_node_test.py path/to/torc-server [unittest arguments]
"""
import collections
import concurrent.futures
import time

from default_case import (NOT_APPLIED, PATIENCE, DefaultCase, ask_at_once, ask_until_served, is_error, main, report,
                          run_all)
from harness.client import ErrorReply, scan
from harness.wait import wait_for

KEYS_EACH = 15
KEY = object()  # stands for the key in a command
REPLACE_OLD = "if redis.call('GET', KEYS[1]) == 'old' then redis.call('SET', KEYS[1], ARGV[1]) end return 1"

# The commands before the cut, on the majority, on the lone node and after healing, and the right reply to the last.
History = collections.namedtuple("History", "before majority lone read value")
HISTORIES = {
    "SET NX": History(("DEL", KEY), ("SET", KEY, "alice", "NX"), ("SET", KEY, "bob", "NX"), ("GET", KEY), b"alice"),
    "EXPIRE": History(("SET", KEY, "old", "EX", 3600), ("DEL", KEY), ("EXPIRE", KEY, 9000), ("GET", KEY), None),
    "APPEND": History(("SET", KEY, "old"), ("SET", KEY, "new"), ("APPEND", KEY, "er"), ("GET", KEY), b"new"),
    "SETBIT": History(("SETBIT", KEY, 0, 1), ("SETBIT", KEY, 1, 1), ("SETBIT", KEY, 2, 1), ("GET", KEY), b"\xc0"),
    "JSON.SET": History(("JSON.SET", KEY, "$", '{"a":0,"b":0}'), ("JSON.SET", KEY, "$.a", 1),
                        ("JSON.SET", KEY, "$.b", 1), ("JSON.GET", KEY), b'{"a":1,"b":0}'),
    "EVAL": History(("SET", KEY, "old"), ("EVAL", REPLACE_OLD, 1, KEY, "alice"), ("EVAL", REPLACE_OLD, 1, KEY, "bob"),
                    ("GET", KEY), b"alice"),
}
KEYS = [(name, number) for name in HISTORIES for number in range(KEYS_EACH)]

WALKS = {
    "KEYS": lambda client: len(client.call("KEYS", "*")),
    "SCAN": lambda client: len(set(scan(client, count=1000))),
    "DBSIZE": lambda client: client.call("DBSIZE"),
}


def commands_of(step):
    """Returns that step's command for each of KEYS."""
    return [tuple(f"{name}:{number}" if word is KEY else word for word in getattr(HISTORIES[name], step))
            for name, number in KEYS]


def count_keys(node):
    """Returns the number of keys that each walk finds, or the code of its error."""
    def count(walk):
        with node.client(PATIENCE) as client:
            try:
                return walk(client)
            except ErrorReply as error:
                return error.code

    with concurrent.futures.ThreadPoolExecutor(len(WALKS)) as pool:
        return dict(zip(WALKS, pool.map(count, WALKS.values())))


class LoneNode(DefaultCase):
    def setUp(self):
        super().setUp()
        self.lone, self.other, _ = self.form_apart(3)

    def test_failed_writes_undo_nothing(self):
        run_all(self.lone, commands_of("before"))
        self.cut_and_wait(self.lone)
        ask_until_served(self.other, commands_of("majority"))
        replies = ask_at_once([(self.lone, command) for command in commands_of("lone")])
        codes = collections.Counter(reply.code if is_error(reply) else "success" for reply in replies)
        report(f"the lone node answered {dict(codes)}")
        self.network.heal()
        self.wait_until_merged()
        undone = set()
        for node in self.cluster.nodes:
            values = ask_until_served(node, commands_of("read"))
            undone |= {key for key, value in zip(KEYS, values) if value != HISTORIES[key[0]].value}
        by_command = collections.Counter(sorted(name for name, _ in undone))
        report(f"{len(undone)} of {len(KEYS)} acknowledged writes are undone {dict(by_command)}")
        self.assertEqual(len(undone), 0, "acknowledged writes are undone")
        self.assertLessEqual(set(codes), NOT_APPLIED)
        self.expect_service()

    def test_increments_in_doubt_bring_no_total_back(self):
        keys = [f"counters:{number}" for number in range(60)]

        def increments(amount):
            return [("HINCRBY", key, field, amount) for key in keys for field in ("set", "removed")]

        run_all(self.lone, increments(50))
        with self.lone.client(PATIENCE) as client:
            self.cut(self.lone)
            client.send(increments(1))
            ask_until_served(self.other, [("HSET", key, "set", 100) for key in keys])
            ask_until_served(self.other, [("HDEL", key, "removed") for key in keys])
        self.network.heal()
        self.wait_until_merged()
        values = ask_until_served(self.lone, [("HMGET", key, "set", "removed") for key in keys])
        report(f"HSET 100 and HDEL have left {dict(collections.Counter(map(tuple, values)))}")
        for overwritten, removed in values:
            self.assertIn(overwritten, (b"100", b"101"))
            self.assertIn(removed, (None, b"1"))

    def test_field_expiries_in_doubt_bring_no_field_back(self):
        keys = [f"sessions:{number}" for number in range(60)]
        run_all(self.lone, [("HSET", key, "removed", "v", "kept", "v") for key in keys])
        with self.lone.client(PATIENCE) as client:
            self.cut(self.lone)
            client.send([("HEXPIRE", key, 9000, "FIELDS", 1, "removed") for key in keys])
            ask_until_served(self.other, [("HDEL", key, "removed") for key in keys])
        self.network.heal()
        self.wait_until_merged()
        returned = sum(ask_until_served(self.lone, [("HEXISTS", key, "removed") for key in keys]))
        report(f"{returned} of {len(keys)} removed fields are back")
        self.assertEqual(returned, 0)

    def check_walks(self, seconds):
        run_all(self.lone, [("SET", f"old:{number}", 1) for number in range(40)])
        self.cut_and_wait(self.lone)
        ask_until_served(self.other, [("SET", f"new:{number}", 1) for number in range(60)])
        time.sleep(seconds)
        counts = count_keys(self.lone)
        report(f"of 100 keys, the lone node finds {counts}")
        self.assertLessEqual(set(counts.values()), NOT_APPLIED, "the lone node lists its old keys")
        self.expect_all_keys(self.other)
        self.network.heal()
        self.cluster.wait_settled()
        for node in self.cluster.nodes:
            self.expect_all_keys(node)
        self.expect_service()

    def expect_all_keys(self, node):
        self.assertEqual(ask_until_served(node, [("DBSIZE",)]), [100], node.name)
        self.assertEqual(count_keys(node), dict.fromkeys(WALKS, 100), node.name)

    def test_walks_fail_at_once(self):
        self.check_walks(0)

    def test_walks_fail_when_the_others_are_declared_down(self):
        self.check_walks(18)


class LoneCoordinator(LoneNode):
    """The node coordinated all keys before the cut."""

    def setUp(self):
        super().setUp()
        self.cluster.switch_to(self.lone)


class ReturningNode(DefaultCase):
    def test_links_that_it_gave_up_alone_do_not_delay_it(self):
        """The others have nothing to send on their second thread's link, so they don't notice that it is gone."""
        self.cluster.options += ["--io-threads", "2"]
        lone, *others = self.form_apart(3)
        for node in others:
            node.call("TORC.REPAIR", timeout=60)  # the last use of these links
        self.cut(lone)
        lone.freeze()  # it then closes all its links
        time.sleep(1.2)
        lone.thaw()
        time.sleep(6)  # until TCP has given up telling the others
        self.network.heal()
        wait_for("the others see it again",
                 lambda: all(member["state"] == b"alive" for node in others for member in node.members()))
        time.sleep(1)
        self.cluster.wait_settled(seconds=12)


if __name__ == "__main__":
    main()
