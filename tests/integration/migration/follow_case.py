"""A redis-server under load, and the checks that a server which replicates from it has the same data."""
import os
import random
import threading
import time

import redis

from harness.redis_py import RedisPyCase
from harness.wait import wait_for

REDIS_SERVER = os.environ.get("REDIS_SERVER", "redis-server")
DATABASES = (0, 3)


def asks(client, *words):
    """None: the server is too old to know the command."""
    try:
        return client.execute_command(*words)
    except redis.exceptions.ResponseError:
        return None


READS = {  # what replicas of Redis aren't told of a stream's groups isn't asked for
    b"string": (("GET",),), b"list": (("LRANGE", 0, -1),), b"set": (("SMEMBERS",),), b"hash": (("HGETALL",),),
    b"zset": (("ZRANGE", 0, -1, "WITHSCORES"),), b"stream": (("XRANGE", "-", "+"), ("XINFO", "GROUPS")),
}


def ask_all(client, commands):
    pipe = client.pipeline(transaction=False)
    for words in commands:
        pipe.execute_command(*words)
    return pipe.execute()


def contents(client):
    """Of every key: type, elements, and when it and its fields expire."""
    keys = sorted(client.keys())
    kinds = ask_all(client, [("TYPE", key) for key in keys])
    reads = [(name, key, *rest) if name != "XINFO" else (name, *rest, key)
             for key, kind in zip(keys, kinds) for name, *rest in READS[kind]]
    replies = iter(ask_all(client, reads))
    shown = {}
    for key, kind in zip(keys, kinds):
        held = [next(replies) for _ in READS[kind]]
        if kind == b"zset":  # 7.2 writes numbers shorter
            held = [dict(zip(held[0][::2], map(float, held[0][1::2])))]
        if kind == b"stream":
            groups = [dict(zip(group[::2], group[1::2])) for group in held[1]]
            held[1] = [[group[field] for field in (b"name", b"pending", b"last-delivered-id")] for group in groups]
        shown[key] = [kind, held]
    if asks(client, "PEXPIRETIME", "none") is not None:
        for key, at in zip(keys, ask_all(client, [("PEXPIRETIME", key) for key in keys])):
            shown[key].append(at)
    hashes = [key for key in keys if shown[key][0] == b"hash"]
    if asks(client, "HPEXPIRETIME", "none", "FIELDS", 1, "none") is not None:
        for key in hashes:
            names = list(shown[key][1][0])
            times = client.execute_command("HPEXPIRETIME", key, "FIELDS", len(names), *names)
            shown[key].append(dict(zip(names, times)))
    return shown


def about_cuts(proxy, source):
    stats = source.info("stats")
    return (f"{proxy.cuts} connections cut, {stats['sync_full']} full and {stats['sync_partial_ok']} partial "
            "synchronisations")


class Writer(threading.Thread):
    """Changes keys of every type in the manner of applications, until it's stopped. Counts what was acknowledged."""

    def __init__(self, port, number):
        super().__init__()
        self.clients = [redis.Redis(port=port, db=db) for db in DATABASES]
        self.random = random.Random(number)
        self.has_field_expiry = asks(self.clients[0], "HPEXPIRE", "none", 1, "FIELDS", 1, "none") is not None
        self.number, self.commands, self.failed, self.increments, self.stopped = number, 0, 0, 0, False

    def run(self):
        while not self.stopped:
            client = self.random.choice(self.clients)
            pipe = client.pipeline(transaction=self.random.random() < 0.3)
            for _ in range(self.random.randrange(1, 30)):
                self.change(pipe, self.random.randrange(100))
            pipe.incr(f"counter:{self.number}")
            replies = pipe.execute(raise_on_error=False)  # a group may be there already, or not yet
            self.commands += len(replies)
            self.failed += sum(isinstance(reply, Exception) and "GROUP " not in str(reply) for reply in replies)
            self.increments += 1

    def change(self, pipe, n):
        word = f"w{self.random.randrange(50)}"
        some = [f"{word}{i}" for i in range(self.random.choice((1, 3, 200)) if n < 20 else 2)]
        self.random.choice((
            lambda: pipe.set(f"string:{n}", word * self.random.choice((1, 500))),
            lambda: pipe.append(f"string:{n}", word),
            lambda: pipe.incrbyfloat(f"float:{n}", 0.1),
            lambda: pipe.setrange(f"string:{n}", n, word),
            lambda: pipe.rpush(f"list:{n}", *some),
            lambda: pipe.lpop(f"list:{n}", 3),
            lambda: pipe.lmove(f"list:{n}", f"list:{n + 1}"),
            lambda: pipe.sadd(f"set:{n}", *some),
            lambda: pipe.spop(f"set:{n}"),
            lambda: pipe.sunionstore(f"set:{n}", f"set:{n + 1}", f"set:{n + 2}"),
            lambda: pipe.hset(f"hash:{n}", mapping=dict.fromkeys(some, word)),
            lambda: pipe.hincrby(f"hash:{n}", "count"),
            lambda: pipe.hdel(f"hash:{n}", word + "0"),
            lambda: self.has_field_expiry and pipe.execute_command(
                "HPEXPIRE", f"hash:{n}", self.random.choice((5, 10**7)), "FIELDS", 1, word + "1"),
            lambda: pipe.zadd(f"zset:{n}", {item: self.random.uniform(-9, 9) for item in some}),
            lambda: pipe.zincrby(f"zset:{n}", 1.5, word),
            lambda: pipe.zpopmin(f"zset:{n}"),
            lambda: pipe.xadd(f"stream:{n}", {"word": word}, maxlen=100, limit=200 if n % 2 else None),
            lambda: pipe.xgroup_create(f"stream:{n % 20}", "group", 0, mkstream=True),
            lambda: pipe.xreadgroup("group", word[:2], {f"stream:{n % 20}": ">"}, count=3),
            lambda: pipe.xautoclaim(f"stream:{n % 20}", "group", word[:2], 0, count=2),
            lambda: pipe.xdel(f"stream:{n % 20}", "1-1"),
            lambda: pipe.pfadd(f"visitors:{n}", *some),
            lambda: pipe.delete(f"string:{n}", f"list:{n}"),
            lambda: pipe.expire(f"zset:{n}", 1000 + n),
            # Sessions that expire, or are kept alive in the last moment.
            lambda: pipe.set(f"session:{n}", word, px=self.random.randrange(1, 40)),
            lambda: pipe.pexpire(f"session:{n}", self.random.choice((5, 40, 10**7))),
            lambda: pipe.persist(f"session:{n}"),
            lambda: pipe.eval("return redis.call('SADD', KEYS[1], ARGV[1], redis.call('DBSIZE'))", 1, f"set:{n}", word),
        ))()


class FollowCase(RedisPyCase):
    writers = 3

    def source(self, name="source", *options, password=None):
        return self.serve(REDIS_SERVER, name, "--save", "", "--repl-diskless-sync-delay", "0", "--repl-backlog-size",
                          "64mb", "--hz", "100", *options, password=password)

    def wait(self, what, condition, seconds=60):
        """A replica answers with errors while it loads, and lacks some fields of INFO until it is linked."""
        wait_for(what, condition, seconds, pause=0.01, ignoring=(redis.exceptions.RedisError, KeyError))

    def wait_until_equal(self, source, target):
        """All that the source has sent has been applied."""
        def is_level():
            here = target.info("replication")
            return (here["master_link_status"] == "up"
                    and here["slave_repl_offset"] == source.info("replication")["master_repl_offset"])
        self.wait("the target is level with the source", is_level)

    def expect_equal(self, source, target):
        self.wait_until_equal(source, target)
        compared = 0
        for db in DATABASES:
            ours, theirs = (contents(redis.Redis(port=client.port, db=db)) for client in (target, source))
            self.assertEqual(ours.keys(), theirs.keys())
            for key, held in theirs.items():
                self.assertEqual(ours[key][:len(held)], held, key)  # an old source tells less
            compared += len(theirs)
        self.assertEqual(target.info("stats")["unexpected_error_replies"], 0)
        return compared

    def write(self, source, seconds, meanwhile=lambda: time.sleep(0.1)):
        writers = [Writer(source.port, number) for number in range(self.writers)]
        for writer in writers:
            writer.start()
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            meanwhile()
        for writer in writers:
            writer.stopped = True
            writer.join()
        time.sleep(0.05)  # the last sessions end: what two servers show a moment apart would differ
        return writers

    def expect_no_loss(self, writers, left_out, counted, arrived, more):
        """A command has failed when its client got an error, or the target left it out."""
        failed = left_out + sum(writer.failed for writer in writers)
        print(f"\n{sum(writer.commands for writer in writers)} commands sent, {failed} failed, "
              f"{counted - arrived} of {counted} counted ones lost; {more}", flush=True)
        self.assertEqual((failed, arrived), (0, counted))
