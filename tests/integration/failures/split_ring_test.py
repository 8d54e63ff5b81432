"""Five nodes are split into two and three. Only the side with most of a key's replicas gives out its lock or its next
id. Both sides take SET and the additions that merge, which undo nothing. Needs root, for network namespaces.

    split_ring_test.py path/to/torc-server [unittest arguments]
"""
from default_case import PATIENCE, DefaultCase, ask_at_once, ask_until_served, is_error, main, report, run_all
from harness.wait import wait_for

LOCKS = [f"lock:{number}" for number in range(100)]
IDS = [f"id:{number}" for number in range(100)]
KEYS_EACH = 20
# For each type: the command that adds an element to a key, and the one that lists the key's elements.
ADDITIONS = {
    "hash": (lambda key, element: ("HSET", key, element, 1), lambda key: ("HKEYS", key)),
    "list": (lambda key, element: ("RPUSH", key, element), lambda key: ("LRANGE", key, 0, -1)),
    "set": (lambda key, element: ("SADD", key, element), lambda key: ("SMEMBERS", key)),
    "zset": (lambda key, element: ("ZADD", key, 1, element), lambda key: ("ZRANGE", key, 0, -1)),
}
COLLECTIONS = {f"{kind}:{number}": ADDITIONS[kind] for kind in ADDITIONS for number in range(KEYS_EACH)}


def strings_of(name):
    return [f"string:{name}:{number}" for number in range(KEYS_EACH)]


def blind_writes(name):
    additions = [add(key, name) for key, (add, _) in COLLECTIONS.items()]
    return additions + [("SET", key, name) for key in strings_of(name)]


class SplitRing(DefaultCase):
    def compete(self, keys, command_of):
        """Asks both sides for each key until one of them answers. Returns each key's replies by node."""
        given = {key: {} for key in keys}

        def all_are_answered():
            asked = [(node, key) for key in keys if not given[key] for node in self.sides]
            for (node, key), reply in zip(asked, ask_at_once([(node, command_of(key, node)) for node, key in asked])):
                if not is_error(reply):
                    given[key][node] = reply
            return all(given.values())

        wait_for(lambda: f"some side serves {[key for key in keys if not given[key]]}", all_are_answered, PATIENCE)
        return given

    def unmerged(self, node):
        """Returns the keys that lack a write of either side."""
        names = ["before", *(side.name for side in self.sides)]
        lists = ask_until_served(node, [read(key) for key, (_, read) in COLLECTIONS.items()])
        keys = [key for key, elements in zip(COLLECTIONS, lists) if set(map(bytes.decode, elements)) != set(names)]
        for name in names:
            values = ask_until_served(node, [("GET", key) for key in strings_of(name)])
            keys += [key for key, value in zip(strings_of(name), values) if value != name.encode()]
        return keys

    def expect_kept(self, locks, ids):
        node = self.sides[0]
        owners = {key: owner.name.encode() for key in LOCKS for owner, reply in locks[key].items() if reply == b"OK"}
        self.assertGreater(len(owners), len(LOCKS) * 0.9)  # a write in doubt may have taken the others
        self.assertEqual(dict(zip(owners, ask_until_served(node, [("GET", key) for key in owners]))), owners)
        for key, number in zip(IDS, ask_until_served(node, [("INCR", key) for key in IDS])):
            self.assertGreater(number, max(ids[key].values()), key)

    def test_nothing_is_given_twice_and_additions_merge(self):
        nodes = self.form_apart(5)
        self.sides = nodes[0], nodes[2]
        run_all(nodes[0], [("INCR", key) for key in IDS] + blind_writes("before"))
        self.cut_and_wait(*nodes[:2])
        locks = self.compete(LOCKS, lambda key, node: ("SET", key, node.name, "NX"))
        ids = self.compete(IDS, lambda key, _: ("INCR", key))
        locks_twice = sum(list(replies.values()).count(b"OK") > 1 for replies in locks.values())
        ids_twice = sum(len(set(replies.values())) < len(replies) for replies in ids.values())
        report(f"{locks_twice} of {len(LOCKS)} locks and {ids_twice} of {len(IDS)} ids are given on both sides")
        for node in self.sides:
            served = ask_until_served(node, blind_writes(node.name))
            report(f"{node.name} took all {len(served)} SETs and additions")
        self.network.heal()
        self.wait_until_merged()
        wait_for(lambda: f"the writes merge in {self.unmerged(nodes[-1])}", lambda: not self.unmerged(nodes[-1]),
                 PATIENCE, pause=1)
        report("the SETs and additions of both sides are merged")
        self.assertEqual((locks_twice, ids_twice), (0, 0), "locks and ids are given twice")
        self.expect_kept(locks, ids)
        self.expect_service()

    def test_additions_undo_no_expiry_and_no_other_type(self):
        """The small side has no replica of about a tenth of the keys."""
        nodes = self.form_apart(5)
        sessions, names = ([f"{kind}:{number}" for number in range(100)] for kind in ("session", "name"))
        run_all(nodes[0], [("HSET", key, "old", 1) for key in sessions] + [("EXPIRE", key, 900) for key in sessions]
                + [("SET", key, "alice") for key in names])
        self.cut_and_wait(*nodes[:2])
        ask_until_served(nodes[0], [("HSET", key, "new", 1) for key in sessions])
        replies = ask_at_once([(nodes[0], ("SADD", key, "member")) for key in names])
        self.assertIn(1, replies, "all keys have a replica on the small side")
        self.network.heal()
        self.wait_until_merged()
        counts = [("HLEN", key) for key in sessions]
        wait_for("the additions arrive", lambda: set(ask_until_served(nodes[-1], counts)) == {2}, PATIENCE, pause=1)
        persisted = ask_until_served(nodes[-1], [("TTL", key) for key in sessions]).count(-1)
        hidden = ask_until_served(nodes[-1], [("MGET", key) for key in names]).count([None])
        report(f"{persisted} of {len(sessions)} hashes have lost their expiry, and {hidden} strings their value")
        self.assertEqual((persisted, hidden), (0, 0))

    def test_additions_outlive_what_their_side_has_missed(self):
        nodes = self.form_apart(5)
        expired, removed, lists = ([f"{kind}:{number}" for number in range(100)] for kind in ("old", "set", "list"))
        run_all(nodes[0], [("SADD", key, "a", "b") for key in expired + removed])
        run_all(nodes[0], [("RPUSH", key, "a", "b", "c") for key in lists])
        self.cut_and_wait(*nodes[:2])
        # The large side refuses these for the keys that have most replicas on the small one.
        changes = [("PEXPIRE", key, 1) for key in expired] + [("SREM", key, "a") for key in removed]
        self.assertGreater(ask_at_once([(nodes[2], change) for change in changes]).count(1), 100)
        ask_until_served(nodes[2], [("RPUSH", key, "d") for key in lists])
        ask_until_served(nodes[0], [("SADD", key, "a") for key in expired + removed])
        ask_until_served(nodes[0], [("RPUSH", key, "last") for key in lists])
        self.network.heal()
        self.wait_until_merged()
        lengths = [("LLEN", key) for key in lists]
        wait_for("the pushes arrive", lambda: set(ask_until_served(nodes[-1], lengths)) == {5}, PATIENCE, pause=1)
        members = [("SISMEMBER", key, "a") for key in expired + removed]
        wait_for(lambda: f"{ask_until_served(nodes[-1], members).count(0)} lost additions of {len(members)} arrive",
                 lambda: 0 not in ask_until_served(nodes[-1], members), PATIENCE, pause=1)
        starts = ask_until_served(nodes[-1], [("LRANGE", key, 0, 2) for key in lists])
        self.assertEqual(starts, [[b"a", b"b", b"c"]] * len(lists))

    def test_a_set_replaces_older_counts_and_expiries(self):
        nodes = self.form_apart(5)
        run_all(nodes[0], [("INCRBY", key, 50) for key in IDS] + [("SET", key, "old") for key in LOCKS])
        self.cut_and_wait(*nodes[:2])
        ask_until_served(nodes[0], [("SET", key, 7) for key in IDS] + [("SET", key, "new", "EX", 900) for key in LOCKS])
        self.network.heal()
        self.wait_until_merged()
        reads = [("GET", key) for key in LOCKS + IDS]
        wait_for("the SETs arrive", lambda: not {b"old", b"50"} & set(ask_until_served(nodes[-1], reads)), PATIENCE,
                 pause=1)
        self.assertEqual(set(ask_until_served(nodes[-1], [("INCR", key) for key in IDS])), {8})
        self.assertNotIn(-1, ask_until_served(nodes[-1], [("TTL", key) for key in LOCKS]))

    def acknowledged(self, node, commands):
        """Returns the keys for which the node's side has a majority, and has run the command."""
        replies = ask_at_once([(node, command) for command in commands])
        keys = [command[1] for command, reply in zip(commands, replies) if not is_error(reply)]
        self.assertGreater(len(keys), len(commands) / 2)
        return keys

    def expect_merged(self, node, read, keys, expected):
        def wrong():
            return [reply for reply in ask_until_served(node, [read(key) for key in keys]) if reply != expected]

        wait_for(lambda: f"{len(wrong())} of {len(keys)} keys like {keys[0]} get {expected}, not {wrong()[:1]}",
                 lambda: not wrong(), PATIENCE, pause=1)

    def test_later_increments_count_on_top_of_an_overwrite(self):
        nodes = self.form_apart(5)
        run_all(nodes[0], [("INCRBY", key, 50) for key in IDS] + [("HSET", key, "f", 10) for key in LOCKS])
        self.cut_and_wait(*nodes[:2])
        ask_until_served(nodes[0], [("SET", key, 100) for key in IDS] + [("HSET", key, "f", 100) for key in LOCKS])
        counters = self.acknowledged(nodes[2], [("INCRBY", key, 5) for key in IDS])
        hashes = self.acknowledged(nodes[2], [("HINCRBY", key, "f", 5) for key in LOCKS])
        self.network.heal()
        self.wait_until_merged()
        self.expect_merged(nodes[-1], lambda key: ("GET", key), counters, b"105")
        self.expect_merged(nodes[-1], lambda key: ("HGET", key, "f"), hashes, b"105")

    def test_a_push_after_healing_overtakes_no_earlier_one(self):
        nodes = self.form_apart(5)
        run_all(nodes[0], [("RPUSH", key, "before") for key in IDS])
        self.cut_and_wait(*nodes[:2])
        ask_until_served(nodes[0], [("RPUSH", key, "during") for key in IDS])
        lists = self.acknowledged(nodes[2], [("RPUSH", key, "later") for key in IDS])
        self.network.heal()
        lists = self.acknowledged(nodes[2], [("RPUSH", key, "after") for key in lists])
        self.wait_until_merged()
        self.expect_merged(nodes[-1], lambda key: ("LRANGE", key, 0, -1), lists,
                           [b"before", b"during", b"later", b"after"])

    def test_additions_bring_nothing_back_that_has_expired_or_was_deleted(self):
        nodes = self.form_apart(5)
        sets, sketches = ([f"{kind}:{number}" for number in range(100)] for kind in ("set", "hll"))
        run_all(nodes[0], [("SADD", key, "old") for key in sets] + [("PFADD", key, "x", "y") for key in sketches])
        self.cut_and_wait(*nodes[:2])
        ask_until_served(nodes[0], [("SADD", key, "early") for key in sets])
        sets = self.acknowledged(nodes[2], [("PEXPIRE", key, 1000) for key in sets])
        sketches = self.acknowledged(nodes[2], [("DEL", key) for key in sketches])
        wait_for("the sets expire", lambda: not any(ask_until_served(nodes[2], [("EXISTS", key) for key in sets])),
                 PATIENCE)
        ask_until_served(nodes[2], [("SADD", key, "new") for key in sets])
        ask_until_served(nodes[0], [("PFADD", key, "z") for key in sketches])
        self.network.heal()
        self.wait_until_merged()
        self.expect_merged(nodes[-1], lambda key: ("PFCOUNT", key), sketches, 1)
        self.expect_merged(nodes[-1], lambda key: ("SMEMBERS", key), sets, [b"new"])

    def test_only_the_items_added_after_an_expiry_outlive_it(self):
        nodes = self.form_apart(5)
        sketches, filters = ([f"{kind}:{number}" for number in range(100)] for kind in ("hll", "bloom"))

        def additions(item):
            return [("PFADD", key, item) for key in sketches] + [("BF.ADD", key, item) for key in filters]

        run_all(nodes[0], additions("old"))
        self.cut_and_wait(*nodes[:2])
        ask_until_served(nodes[0], additions("early"))
        expiring = self.acknowledged(nodes[2], [("PEXPIRE", key, 1000) for key in sketches + filters])
        wait_for("the keys expire", lambda: not any(ask_until_served(nodes[2], [("EXISTS", key) for key in expiring])),
                 PATIENCE)
        ask_until_served(nodes[0], additions("late"))
        self.network.heal()
        self.wait_until_merged()
        self.expect_merged(nodes[-1], lambda key: ("PFCOUNT", key), [key for key in expiring if key in sketches], 1)
        self.expect_merged(nodes[-1], lambda key: ("BF.MEXISTS", key, "old", "early", "late"),
                           [key for key in expiring if key in filters], [0, 0, 1])


if __name__ == "__main__":
    main()
