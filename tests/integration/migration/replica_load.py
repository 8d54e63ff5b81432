"""A write load of all types for a cluster, and the comparison of its keys with those of a Redis replica.

Key number 0 of each type is large enough for pages, and the others are small.
"""
import random
import threading
import time

from harness.client import ErrorReply, Gone, as_map, checked, scan
from harness.restore_model import DATABASES, READ

LARGE = 1500  # elements
TOTAL = 1000  # of the two accounts
LONGEST_SHORT_EXPIRY_MS = 800
MOVE_SCRIPT = ("local member = redis.call('SPOP', KEYS[1]) or math.random() redis.call('LPUSH', KEYS[2], member) "
               "redis.call('SET', KEYS[3], redis.call('TIME')[2])")


def library(name, result):
    return (f"#!lua name={name}\nredis.register_function('{name}', function(keys) "
            f"return redis.call('INCRBY', keys[1], {result}) end)")


def fill(node, prefix, strings=300):
    """Writes the large keys, two accounts, and some strings that never change."""
    names = [f"element-{number}" for number in range(LARGE)]
    pairs = [word for number, name in enumerate(names) for word in (number, name)]
    commands = [("FUNCTION", "LOAD", "REPLACE", library("count0", 1)),
                ("MSET", f"{prefix}from", TOTAL, f"{prefix}to", 0),
                ("SETRANGE", f"{prefix}string:0", 60_000, "end"), ("RPUSH", f"{prefix}list:0", *names),
                ("SADD", f"{prefix}set:0", *names), ("HSET", f"{prefix}hash:0", *pairs),
                ("ZADD", f"{prefix}zset:0", *pairs),
                *(("XADD", f"{prefix}stream:0", f"1-{number + 1}", "field", name) for number, name in enumerate(names)),
                ("XGROUP", "CREATE", f"{prefix}stream:0", "group", 0)]
    for db in DATABASES:
        commands += [("SELECT", db), *(("SET", f"{prefix}still:{number}", f"{db}:{number}" * 20)
                                       for number in range(strings))]
    with node.client(60) as client:
        checked(client.pipeline(commands))


class Load(threading.Thread):
    """Writes through any node that answers, and ignores errors. `acknowledged` counts the other replies."""

    def __init__(self, nodes, prefix, seed):
        super().__init__(daemon=True)
        self.nodes, self.prefix, self.rng = nodes, prefix, random.Random(seed)
        self.acknowledged, self.stops = 0, False
        self.start()

    def key(self, kind):
        return f"{self.prefix}{kind}:{self.rng.choice((0, self.rng.randrange(1, 30)))}"

    def small(self, kind):
        return f"{self.prefix}{kind}:{self.rng.randrange(1, 30)}"

    def element(self):
        return f"element-{self.rng.randrange(2 * LARGE)}"

    def element_commands(self):
        """Changes of single elements, which reach a replica as such."""
        key, element, rng = self.key, self.element, self.rng
        number, consumer = rng.randrange(-50, 50), f"consumer{rng.randrange(4)}"
        soon = rng.randrange(1, LONGEST_SHORT_EXPIRY_MS)
        return [
            ("APPEND", key("string"), element()), ("SETRANGE", key("string"), rng.randrange(3000), element()),
            ("SETBIT", key("string"), rng.randrange(9000), 1),
            ("LPUSH", key("list"), element(), element()), ("RPUSH", key("list"), element(), element(), ""),
            ("LPOP", key("list")), ("RPOP", key("list"), 2), ("LSET", key("list"), number, element()),
            ("LREM", key("list"), number % 3 - 1, element()), ("LTRIM", key("list"), 1, -2),
            ("LMOVE", key("list"), key("list"), "LEFT", "RIGHT"),
            ("SADD", key("set"), element(), number), ("SREM", key("set"), element()), ("SPOP", key("set")),
            ("HSET", key("hash"), element(), number), ("HDEL", key("hash"), abs(number), element()),
            ("HINCRBY", key("hash"), "count", number), ("HINCRBYFLOAT", key("hash"), "share", number / 3),
            ("HPEXPIRE", key("hash"), rng.choice((soon, 10**9)), "FIELDS", 2, rng.randrange(LARGE), element()),
            ("HPERSIST", key("hash"), "FIELDS", 1, rng.randrange(LARGE)),
            ("ZADD", key("zset"), rng.choice((number / 3, "inf")), element()), ("ZPOPMIN", key("zset")),
            ("ZINCRBY", key("zset"), number / 9, element()), ("ZREM", key("zset"), element()),
            ("XADD", key("stream"), "*", "field", element()), ("XTRIM", key("stream"), "MAXLEN", LARGE),
            ("XADD", key("stream"), "MAXLEN", LARGE + 20, "*", element(), number),
            ("XREADGROUP", "GROUP", "group", consumer, "COUNT", 3, "STREAMS", key("stream"), ">"),
            ("XACK", key("stream"), "group", *(f"1-{rng.randrange(LARGE)}" for _ in range(20))),
            ("XAUTOCLAIM", key("stream"), "group", consumer, 0, "0", "COUNT", 2),
            ("EXPIRE", key(rng.choice(("list", "set", "hash", "zset", "stream"))), 10**6),
            ("PERSIST", key(rng.choice(("list", "set", "hash", "zset", "stream")))),
            ("EVAL", MOVE_SCRIPT, 3, key("set"), key("list"), self.small("string")),
        ]

    def other_commands(self):
        key, small, element, rng = self.key, self.small, self.element, self.rng
        kind = rng.choice(("string", "list", "set", "hash", "zset"))
        soon = rng.randrange(1, LONGEST_SHORT_EXPIRY_MS)
        return [
            ("SET", small("string"), rng.randbytes(rng.randrange(3000))), ("SET", small("string"), "x", "PX", soon),
            ("SET", small("string"), "", "EX", 10**6), ("MSET", small("string"), 1, small("string"), 2),
            ("INCRBY", small("number"), 7), ("INCRBYFLOAT", small("float"), 0.1),
            ("FCALL", f"count{rng.randrange(3)}", 1, small("number")),
            ("PFADD", small("visitors"), *range(soon)), ("GEOADD", small("places"), soon / 10, 5, element()),
            ("DEL", small(kind), small("stream")), ("PEXPIRE", small(kind), soon), ("RENAME", small(kind), small(kind)),
            ("COPY", key(kind), small(kind), "DB", rng.choice(DATABASES), "REPLACE"), ("MOVE", small(kind), 9),
            ("LINSERT", key("list"), "AFTER", element(), element()), ("XDEL", key("stream"), f"1-{soon}"),
            ("XGROUP", "CREATE", key("stream"), rng.choice(("group", "second")), "$", "MKSTREAM"),
            ("XGROUP", "DESTROY", key("stream"), "second"),
            ("XGROUP", "DELCONSUMER", key("stream"), "group", "consumer3"),
        ]

    def commands(self):
        rng = self.rng
        commands = rng.choices(self.element_commands(), k=8) + rng.choices(self.other_commands(), k=1)
        luck = rng.random()
        if luck < 0.3:
            commands = [("MULTI",), *commands, ("EXEC",)]
        elif luck < 0.33:
            name = f"count{rng.randrange(1, 3)}"
            commands.append(rng.choice((("FUNCTION", "LOAD", "REPLACE", library(name, rng.randrange(99))),
                                        ("FUNCTION", "DELETE", name))))
        amount = rng.randrange(-9, 10)
        return [("SELECT", 0), ("MULTI",), ("DECRBY", f"{self.prefix}from", amount),
                ("INCRBY", f"{self.prefix}to", amount), ("EXEC",), ("SELECT", rng.choice((0, *DATABASES))), *commands]

    def run(self):
        while not self.stops:
            try:
                with self.rng.choice([node for node in self.nodes if node.alive]).client(2) as client:
                    for _ in range(10):
                        replies = client.pipeline(self.commands())
                        self.acknowledged += sum(not isinstance(reply, ErrorReply) for reply in replies)
                        time.sleep(0.01)
            except Gone:
                time.sleep(0.05)

    def stop(self):
        self.stops = True
        self.join()


def stream_state(client, name):
    """Its counters and groups, without the times at which consumers were seen."""
    full = as_map(client.call("XINFO", "STREAM", name, "FULL", "COUNT", 0))
    groups = [(group["name"], group["last-delivered-id"], group["entries-read"],
               [(entry[0], entry[1], entry[3]) for entry in group["pending"]],
               [as_map(consumer)["name"] for consumer in group["consumers"]])
              for group in map(as_map, full["groups"])]
    return full["last-generated-id"], full["max-deleted-entry-id"], full["entries-added"], groups


def comparable(client, name, kind, reply, field_expiry):
    if kind == b"set":
        return set(reply)
    if kind == b"zset":
        return [(member, float(score)) for member, score in zip(reply[::2], reply[1::2])]
    if kind == b"stream":
        return reply, stream_state(client, name)
    if kind != b"hash":
        return reply
    fields = sorted(zip(reply[::2], reply[1::2]))
    if not field_expiry or not fields:
        return fields
    return fields, client.call("HPEXPIRETIME", name, "FIELDS", len(fields), *(field for field, _ in fields))


def everything(node, field_expiry=False):
    """The state of each key by (database, name), and the code of each library by ("library", name)."""
    with node.client(60) as client:
        found = {("library", each["library_name"]): each["library_code"]
                 for each in map(as_map, client.call("FUNCTION", "LIST", "WITHCODE"))}
        for db in DATABASES:
            client.call("SELECT", db)
            names = scan(client, count=5000)
            kinds = checked(client.pipeline([("TYPE", name) for name in names]))
            times = checked(client.pipeline([("PEXPIRETIME", name) for name in names]))
            reads = [READ.get(kind, ("EXISTS",)) for kind in kinds]
            replies = checked(client.pipeline([(read[0], name, *read[1:]) for name, read in zip(names, reads)]))
            for name, kind, at, reply in zip(names, kinds, times, replies):
                found[db, name] = (kind, comparable(client, name, kind, reply, field_expiry), at)
    return found
