"""A key whose expiry a majority has renewed stays, although its first replica was away and saw the old time pass.
Needs root, for network namespaces.

    renewed_keys_test.py path/to/torc-server [unittest arguments]
"""
import collections
import time

from default_case import PATIENCE, DefaultCase, ask_until_served, is_error, main, report, run_all
from harness.cluster import tag_of
from harness.wait import wait_for

KEYS_EACH = 20
LATER = 9000  # seconds
FIELD = ("FIELDS", 1, "field")

# `create` takes a key and its seconds to live, `renew` and `read` take a key. `value` is the right reply to `read`.
Kind = collections.namedtuple("Kind", "create renew read value")
HASH = Kind(lambda key, ttl: [("HSET", key, "field", "kept"), ("EXPIRE", key, ttl)],
            lambda key: ("EXPIRE", key, LATER), lambda key: ("HGET", key, "field"), b"kept")
KINDS = {
    "session": Kind(lambda key, ttl: [("SET", key, "kept", "EX", ttl)],
                    lambda key: ("EXPIRE", key, LATER), lambda key: ("GET", key), b"kept"),
    "lock": Kind(lambda key, ttl: [("SET", key, "kept", "NX", "EX", ttl)],
                 lambda key: ("PERSIST", key), lambda key: ("GET", key), b"kept"),
    "counter": Kind(lambda key, ttl: [("INCRBY", key, 7), ("EXPIRE", key, ttl)],
                    lambda key: ("EXPIRE", key, LATER), lambda key: ("GET", key), b"7"),
    "field": Kind(lambda key, ttl: [("HSET", key, "field", "kept", "other", 1), ("HEXPIRE", key, ttl, *FIELD)],
                  lambda key: ("HEXPIRE", key, LATER, *FIELD), lambda key: ("HGET", key, "field"), b"kept"),
    "hash": HASH,
    "extended hash": HASH,  # a client of the absent node adds a field when the key looks expired there
}

Key = collections.namedtuple("Key", "name kind")


class RenewedKeys(DefaultCase):
    def setUp(self):
        super().setUp()
        self.absent, self.other, _ = self.form_apart(3)

    def create(self, ttl):
        """Returns keys whose first replica is the node that will be absent."""
        tags = [tag_of(self.absent, f"{ttl}:{number}") for number in range(KEYS_EACH)]
        keys = [Key(tag + kind, kind) for tag in tags for kind in KINDS]
        commands = [command for key in keys for command in KINDS[key.kind].create(key.name, ttl)]
        run_all(self.absent, commands + [("SET", tag + "abandoned", 1, "EX", ttl) for tag in tags])
        return keys

    def renew_during(self, leave, come_back, ttl):
        """Returns the keys that were renewed in time, and those to which the absent node has added a field."""
        keys = self.create(ttl)
        expired = time.monotonic() + ttl
        extended = [key for key in keys if key.kind == "extended hash"]
        clients = [self.enterContext(self.absent.client(PATIENCE)) for _ in extended]
        leave()
        time.sleep(0.5)  # earlier commands would be forwarded to the absent node
        replies = ask_until_served(self.other, [KINDS[key.kind].renew(key.name) for key in keys])
        time.sleep(max(0, expired + 0.2 - time.monotonic()))
        for client, key in zip(clients, extended):
            client.send([("HSET", key.name, "added", 1)])
        time.sleep(0.8)
        come_back()
        added = [key for client, key in zip(clients, extended) if not is_error(client.read())]
        self.wait_until_merged()
        renewed = [key for key, reply in zip(keys, replies) if reply in (1, [1])]
        return renewed, [key for key in added if key in renewed]

    def check(self, leave, come_back):
        for ttl in (3, 6, 12):  # on a busy machine the keys may expire before they are renewed
            renewed, added = self.renew_during(leave, come_back, ttl)
            if len(renewed) >= KEYS_EACH * len(KINDS) * 0.9:
                break
        else:
            self.fail(f"the majority renewed only {len(renewed)} keys within {ttl} s")
        lost = set()
        for node in self.cluster.nodes:
            values = ask_until_served(node, [KINDS[key.kind].read(key.name) for key in renewed])
            lost |= {key for key, value in zip(renewed, values) if value != KINDS[key.kind].value}
        by_kind = collections.Counter(sorted(key.kind for key in lost))
        report(f"{len(lost)} of {len(renewed)} renewed keys are lost {dict(by_kind)}")
        self.assertEqual(len(lost), 0, "renewed keys are lost")
        fields = ask_until_served(self.other, [("HGET", key.name, "added") for key in added])
        self.assertEqual(fields, [b"1"] * len(added), "acknowledged fields are lost")
        self.expect_expiry()
        self.expect_service()

    def expect_expiry(self):
        """DBSIZE counts an expired key until a node has deleted it."""
        wait_for("the abandoned keys are deleted",
                 lambda: ask_until_served(self.absent, [("DBSIZE",)]) == [len(self.absent.call("KEYS", "*"))])
        self.assertEqual(self.absent.call("KEYS", "*abandoned"), [])

    def test_frozen(self):
        self.check(self.absent.freeze, self.absent.thaw)

    def test_cut_off(self):
        self.check(lambda: self.cut(self.absent), self.network.heal)


class RenewedKeysWithOneCoordinator(RenewedKeys):
    def setUp(self):
        super().setUp()
        self.cluster.switch_to(self.absent)


if __name__ == "__main__":
    main()
