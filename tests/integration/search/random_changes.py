"""Random commands that change documents, in all the ways that an index has to follow."""
import json

from harness.client import ErrorReply
from plain_scan import FIELDS, MALFORMED, PREFIXES, hash_value, random_document, writing
from search_case import as_script, as_transaction

KEYS = [f"{prefix}{number}" for prefix, count in zip((*PREFIXES, "other:"), (70, 20, 15)) for number in range(count)]
SHORT_MS, LONG_MS = 40, 10**8
# What a command may answer because of its key's present value.
REFUSALS = ("WRONGTYPE", "wrong Redis type", "no such key", "not an integer", "must be created at the root",
            "doesn't exist", "does not exist", "objects are the same")


def unexpected_errors(reply):
    if isinstance(reply, list):
        return [error for item in reply for error in unexpected_errors(item)]
    return [reply] if isinstance(reply, ErrorReply) and not any(text in str(reply) for text in REFUSALS) else []


class RandomChanges:
    """Each kind of change is a method that takes a key and returns commands."""

    def __init__(self, rng, client):
        self.rng, self.client = rng, client
        self.lasting = [self.replace] * 5 + [self.set_field] * 3 + [
            self.remove_field, self.increment, self.append_tag, self.spoil, self.delete, self.change_type, self.rename,
            self.copy, self.restore, self.renew]
        self.all = self.lasting + [self.expire, self.expire_field, self.move, self.transaction, self.script] * 2

    def draw(self, count, kinds=None):
        return [command for _ in range(count) for command in self.rng.choice(kinds or self.all)(self.any_key())]

    def any_key(self):
        return self.rng.choice(KEYS)

    def any_field(self):
        return self.rng.choice(list(FIELDS))

    def replace(self, key):
        kind = self.rng.choice(["hash", "json"])
        return [["DEL", key], writing(key, kind, random_document(self.rng))]

    # The key's type is unknown, so these have a command for each type.

    def set_field(self, key):
        name = self.any_field()
        value = FIELDS[name](self.rng)
        return [["JSON.SET", key, f"$.{name}", json.dumps(value)], ["HSET", key, name, hash_value(name, value)]]

    def remove_field(self, key):
        name = self.any_field()
        return [["JSON.DEL", key, f"$.{name}"], ["HDEL", key, name]]

    def increment(self, key):
        return [["JSON.NUMINCRBY", key, "$.count", 3], ["HINCRBY", key, "count", 3]]

    def append_tag(self, key):
        return [["JSON.ARRAPPEND", key, "$.tags", '"rare"'], ["JSON.MERGE", key, "$", '{"price": 7, "color": null}']]

    def spoil(self, key):
        return [["JSON.SET", key, "$.count", json.dumps(MALFORMED)], ["HSET", key, "count", MALFORMED]]

    def delete(self, key):
        return [self.rng.choice([["DEL", key], ["UNLINK", key, self.any_key()], ["PEXPIREAT", key, 1]])]

    def change_type(self, key):
        return [self.rng.choice([["SET", key, "text"], ["MSET", key, 1, self.any_key(), 2],
                                 ["SUNIONSTORE", key, "{one}absent"]])]

    def rename(self, key):
        return [[self.rng.choice(["RENAME", "RENAMENX"]), key, self.any_key()]]

    def copy(self, key):
        return [["COPY", key, self.any_key(), "REPLACE"]]

    def restore(self, key):
        payload = self.client.call("DUMP", self.any_key())
        return [["RESTORE", key, 0, payload, "REPLACE"]] if payload else []

    def renew(self, key):
        return [self.rng.choice([["PEXPIRE", key, LONG_MS], ["PERSIST", key],
                                 ["HPEXPIRE", key, LONG_MS, "FIELDS", 1, self.any_field()]])]

    def expire(self, key):
        return [["PEXPIRE", key, SHORT_MS], *(self.renew(key) if self.rng.random() < 0.3 else [])]

    def expire_field(self, key):
        names = self.rng.choice([[self.any_field()], [self.any_field()], [*FIELDS, "filler0"]])
        return [["HPEXPIRE", key, SHORT_MS, "FIELDS", len(names), *names]]

    def move(self, key):
        inward = self.rng.choice([["MOVE", key, 0], ["COPY", key, self.any_key(), "DB", 0, "REPLACE"]])
        return self.rng.choice([[["MOVE", key, 1]], [["SELECT", 1], *self.replace(key), ["SELECT", 0]],
                                [["SELECT", 1], *self.replace(key), inward, ["SELECT", 0]]])

    def transaction(self, key):
        return as_transaction(self.set_field(key) + self.draw(3, self.lasting))

    def script(self, key):
        """It declares only its first key, so a ring takes it back and runs it again."""
        return [as_script(self.set_field(key) + self.draw(3, self.lasting), [key])]
