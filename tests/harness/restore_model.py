"""Writers that keep a model of their keys, and the reading of a server's keys in the model's form.

A key is (database, name), and its state is (type, value, expiry in ms or -1).
"""
import random
import threading
import time

from harness.client import ErrorReply, checked, scan

DATABASES = (0, 1, 9)
FAR_MS = 4_000_000_000_000
READ = {b"string": ("GET",), b"list": ("LRANGE", 0, -1), b"set": ("SMEMBERS",), b"hash": ("HGETALL",),
        b"zset": ("ZRANGE", 0, -1, "WITHSCORES"), b"stream": ("XRANGE", "-", "+")}


def now_ms():
    return time.time_ns() // 1_000_000


def moment():
    """A time that lies after all writes so far and before all later ones, also by a cluster's clock."""
    time.sleep(0.06)
    at = now_ms()
    time.sleep(0.06)
    return at


def value_of(client, name, kind, reply):
    if kind in (b"hash", b"zset"):
        pairs = dict(zip(reply[::2], reply[1::2]))
        if kind == b"zset":
            return pairs
        times = client.call("HPEXPIRETIME", name, "FIELDS", len(pairs), *pairs)
        return {field: (value, at) for (field, value), at in zip(pairs.items(), times)}
    if kind == b"stream":
        groups = [(group[1], client.call("XPENDING", name, group[1])) for group in client.call("XINFO", "GROUPS", name)]
        return reply + groups
    return set(reply) if kind == b"set" else reply


def contents(node):
    found = {}
    with node.client(timeout=60) as client:
        for db in DATABASES:
            client.call("SELECT", db)
            names = scan(client, count=5000)
            kinds = checked(client.pipeline([("TYPE", name) for name in names]))
            times = checked(client.pipeline([("PEXPIRETIME", name) for name in names]))
            reads = [READ.get(kind, ("DUMP",)) for kind in kinds]
            replies = checked(client.pipeline([(read[0], name, *read[1:]) for name, read in zip(names, reads)]))
            for name, kind, at, reply in zip(names, kinds, times, replies):
                found[db, name] = (kind, value_of(client, name, kind, reply), at)
    return found


def differing(expected, found):
    return [key for key in expected.keys() | found.keys() if expected.get(key) != found.get(key)]


class Writer(threading.Thread):
    """Changes keys of its own, one transaction at a time, and notes when each was sent and acknowledged."""

    def __init__(self, node, prefix, seed):
        super().__init__(daemon=True)
        self.client = node.client(timeout=60)
        self.prefix = prefix
        self.rng = random.Random(seed)
        self.keys = {}
        self.steps = []  # (sent, acknowledged, the keys' new states)
        self.serial = 0
        self.stops = False
        self.failure = None

    def word(self):
        self.serial += 1
        return b"%d:%x" % (self.serial, self.rng.getrandbits(80))

    def change(self, name, kind, old, count):
        """Returns commands that add `count` elements or remove some, and the value after them."""
        words = [self.word() for _ in range(count)]
        if kind == b"string":
            return [("APPEND", name, b"".join(words))], (old or b"") + b"".join(words)
        if kind == b"list":
            if old and len(old) > 1 and self.rng.random() < 0.3:
                return [("LPOP", name)], old[1:]
            return [("RPUSH", name, *words)], (old or []) + words
        if kind == b"set":
            if old and len(old) > 1 and self.rng.random() < 0.3:
                return [("SREM", name, min(old))], old - {min(old)}
            return [("SADD", name, *words)], (old or set()) | set(words)
        if kind == b"zset":
            scores = {word: b"%d" % self.rng.randrange(1000) for word in words}
            return [("ZADD", name, *(part for word in words for part in (scores[word], word)))], (old or {}) | scores
        if kind == b"stream":
            entries = [[word.split(b":")[0] + b"-1", [b"field", word]] for word in words]
            return [("XADD", name, entry[0], *entry[1]) for entry in entries], (old or []) + entries
        commands = [("HSET", name, *(part for word in words for part in (word, word[::-1])))]
        fields = {word: (word[::-1], -1) for word in words}
        if self.rng.random() < 0.3:
            commands.append(("HPEXPIREAT", name, FAR_MS + self.serial, "FIELDS", 1, words[0]))
            fields[words[0]] = (words[0][::-1], FAR_MS + self.serial)
        return commands, (old or {}) | fields

    def step(self, db, kind, number, count=1):
        """Each transaction also counts itself in a second key, so that a half of it would show."""
        name = b"%s{%d}%s" % (self.prefix, number, kind)
        _, old, at = self.keys.get((db, name), (kind, None, -1))
        luck = self.rng.random()
        if old is not None and number != 0 and luck < 0.1:
            commands, state = [("DEL", name)], None
        elif old is not None and luck > 0.9:
            commands, state = [("PEXPIREAT", name, FAR_MS + self.serial)], (kind, old, FAR_MS + self.serial)
        else:
            commands, value = self.change(name, kind, old, count)
            state = (kind, value, at)
        counter = b"%s{%d}count" % (self.prefix, number)
        total = int(self.keys.get((db, counter), (0, 0))[1]) + 1
        changes = {(db, name): state, (db, counter): (b"string", b"%d" % total, -1)}
        sent = now_ms()
        for _ in range(10):  # a busy machine may take long to elect leaders
            replies = self.client.pipeline([("SELECT", db), ("MULTI",), *commands, ("INCR", counter), ("EXEC",)])
            if not isinstance(replies[-1], ErrorReply) or "NOREPLICAS" not in str(replies[-1]):
                break
        checked(checked(replies)[-1])
        self.steps.append((sent, now_ms(), changes))
        self.keys = self.after(self.keys, changes)

    @staticmethod
    def after(keys, changes):
        return {key: state for key, state in (keys | changes).items() if state is not None}

    def fill(self):
        """Number 0 of each type is large enough for pages."""
        for kind in READ:
            self.step(0, kind, 0, 1000)
            for number in range(1, 12):
                self.step(self.rng.choice(DATABASES), kind, number, 3)
        return self

    def run(self):
        try:
            while not self.stops:
                number = self.rng.choice((0, self.rng.randrange(1, 40)))
                self.step(self.rng.choice(DATABASES) if number else 0, self.rng.choice(list(READ)), number)
                time.sleep(0.002)
        except Exception as error:
            self.failure = error

    def stop(self):
        self.stops = True
        self.join()
        self.client.close()
        if self.failure is not None:
            raise self.failure

    def states_at(self, at, bound_ms):
        """All that its keys may have been at that time: every step that was acknowledged by then, and perhaps the
        next ones that were under way. A node dates a write by the start of its loop's turn, which may be just
        before the write was sent."""
        least = sum(acknowledged <= at - bound_ms for _, acknowledged, _ in self.steps)
        most = sum(sent <= at + bound_ms for sent, _, _ in self.steps) + 1
        if least == len(self.steps):
            return [self.keys]
        states, keys = [], {}
        for done, (_, _, changes) in enumerate(self.steps[:most], 1):
            keys = self.after(keys, changes)
            if done >= least:
                states.append(keys)
        return states

    def compare(self, found, at, bound_ms, is_exact):
        """Returns the number of keys compared, and those that differ. `is_exact`: all keys must be of one step."""
        own = {key: state for key, state in found.items() if key[1].startswith(self.prefix)}
        states = self.states_at(at, bound_ms)
        differences = [set(differing(state, own)) for state in states]
        different = min(differences, key=len) if is_exact else set.intersection(*differences)
        return len(own.keys() | states[0].keys()), different
