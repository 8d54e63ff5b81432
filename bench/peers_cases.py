"""The tables of cases for bench/peers."""

import contextlib
import json
from collections.abc import Callable, Sequence
from typing import NamedTuple

import servers  # noqa: F401 (it puts the harness on the path)
from harness.client import checked, encode
from harness.node import Node

MILLION = 1_000_000
R, V = "__rand_int__", "v" * 100
N = "__number__"  # counts the commands of a setup from 0, with as many digits as R has
SCRIPT = "local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('EXPIRE', KEYS[1], 600) end return n"
LIMITER = """local used = tonumber(redis.call('GET', KEYS[1]) or '0')
if used >= tonumber(ARGV[1]) then return 0 end
redis.call('SET', KEYS[1], used + 1)
redis.call('EXPIRE', KEYS[1], 60)
return 1"""
SMALL_HASH = f"HSET h:{R} a 1 b 2 c 3 d 4 e 5 f 6 g 7 name somebody"
SMALL_JSON = json.dumps({"id": 1234567, "name": "A product with a name", "price": 19.99, "in_stock": True,
                         "tags": ["garden", "tools", "sale"], "size": {"width": 12.5, "height": 40, "unit": "cm"},
                         "description": "Some words that describe the product. " * 4})
LARGE_JSON = json.dumps({f"user{number}": {"visits": number, "name": "x" * 60} for number in range(10_000)})


class Case(NamedTuple):
    numbers: int  # the range of __rand_int__
    operations: int  # per turn; an eighth of it at depth 1
    fill: str | None  # runs first, three times per number but at most 1.5 million times
    command: str | Callable[[Node, int], int]  # for redis-benchmark, or a load that returns its number of operations
    setup: Sequence[tuple[int, list[str]]] = ()  # runs before the fill
    peers_share: float = 1  # of the operations, where a peer would take too long


def times(count: int, command: str, *last_words: str) -> list[tuple[int, list[str]]]:
    return [(count, [*command.split(), *last_words])]


def publish(server: Node, count: int) -> int:
    """Ten clients publish to 100 subscribers. An operation is one delivered message."""
    rounds, delivered = count // 1000, encode([("message", "news", "hello")] * 10)
    with contextlib.ExitStack() as stack:
        publishers, subscribers = ([stack.enter_context(server.client(60)) for _ in range(n)] for n in (10, 100))
        for client in subscribers:
            client.call("SUBSCRIBE", "news")
        for _ in range(rounds):
            for client in publishers:
                client.send([("PUBLISH", "news", "hello")])
            checked([client.read() for client in publishers])
            if any(client.input.read(len(delivered)) != delivered for client in subscribers):
                raise SystemExit(f"{server.name} delivers wrong messages")
    return rounds * 1000


def blpop(server: Node, count: int) -> int:
    """A client waits on each of 50 lists. An operation is one RPUSH with the BLPOP that it serves."""
    rounds = count // 50
    with contextlib.ExitStack() as stack:
        pusher, *waiters = (stack.enter_context(server.client(60)) for _ in range(51))
        for number, client in enumerate(waiters):
            client.send([("BLPOP", f"list{number}", 0)] * rounds)
        for _ in range(rounds):
            checked(pusher.pipeline([("RPUSH", f"list{number}", "element") for number in range(50)]))
        checked([client.read() for client in waiters for _ in range(rounds)])
    return rounds * 50


def stock_tests(numbers: int, operations: int) -> dict[str, Case]:
    """Returns redis-benchmark's own tests."""
    fills = {"get": "-t set", "spop": "-t sadd", "zpopmin": "-t zadd"}
    long_list = times(1500, "RPUSH mylist" + " xxx" * 1000)
    return {name: Case(numbers, operations, fills.get(name), f"-t {name}", long_list * (name in ("lpop", "rpop")))
            for name in "set get incr lpush rpush lpop rpop sadd hset spop zadd zpopmin mset".split()}


COMMON = {
    "set": Case(MILLION, MILLION, f"SET k:{R} {V}", f"SET k:{R} {V}"),
    "get": Case(MILLION, MILLION, f"SET k:{R} {V}", f"GET k:{R}"),
    "setex": Case(MILLION, MILLION, f"SET k:{R} {V} EX 600", f"SET k:{R} {V} EX 600"),
    "incr": Case(MILLION, MILLION, f"INCR n:{R}", f"INCR n:{R}"),
    "small-hset": Case(100_000, 600_000, SMALL_HASH, f"HSET h:{R} d {R}"),
    "small-hgetall": Case(100_000, 300_000, SMALL_HASH, f"HGETALL h:{R}"),
    "small-zincrby": Case(100_000, 600_000, f"ZADD z:{R} 1 a 2 b 3 c 4 d 5 e 6 f 7 g 8 h", f"ZINCRBY z:{R} 1 d"),
    "rpush": Case(MILLION, MILLION, None, f"RPUSH l {V}"),
    "lpop": Case(MILLION, 400_000, f"RPUSH l {V} {V}", "LPOP l"),
    "lrange-100": Case(1_000, 60_000, f"RPUSH l e:{R}", "LRANGE l 0 99"),
    "hset": Case(MILLION, 600_000, f"HSET h f:{R} {R}", f"HSET h f:{R} {R}"),
    "hget": Case(MILLION, MILLION, f"HSET h f:{R} {R}", f"HGET h f:{R}"),
    "sadd": Case(4 * MILLION, 600_000, f"SADD s m:{R}", f"SADD s m:{R}"),
    "zadd": Case(MILLION, 400_000, f"ZADD z {R} m:{R}", f"ZADD z {R} m:{R}"),
    "zrank": Case(MILLION, 400_000, f"ZADD z {R} m:{R}", f"ZRANK z m:{R}"),
    "zpopmin": Case(100 * MILLION, 250_000, f"ZADD z {R} m:{R}", "ZPOPMIN z"),
    "xadd": Case(MILLION, 500_000, None, f"XADD x * job {R} state waiting"),
    "eval": Case(100_000, 300_000, None, f'EVAL "{SCRIPT}" 1 r:{R}'),
}

RANKED = times(MILLION, f"ZADD z {N} m:{N}")
READS = {
    "lrange-600": Case(1, 20_000, None, "LRANGE l 0 599", times(10_000, f"RPUSH l e{N}")),
    "hgetall-1000": Case(1, 5000, None, "HGETALL h", times(1000, f"HSET h field:{N} value:{N}")),
    "sinter": Case(1, 48, None, "-c 1 SINTER a b", times(100_000, f"SADD a 0{N}") + times(100_000, f"SADD b {N}0")),
    "zrange-100": Case(1, 50_000, None, "ZRANGE z 5000 5099", RANKED),
    "zrank": Case(MILLION, 250_000, None, f"ZRANK z m:{R}", RANKED),
}

# Each case changes one large value. Run them with --log and --bytes.
LARGE_WRITES = {
    "append": Case(1, 100_000, None, f"APPEND text {V}{V}"),
    "lpush": Case(1, 500_000, None, "LPUSH l element", times(MILLION, f"RPUSH l e{N}")),
    "hset": Case(2 * MILLION, 250_000, None, f"HSET h f:{R} value", times(MILLION, f"HSET h f:{N} value")),
    "sadd": Case(100 * MILLION, 250_000, None, f"SADD s m:{R}", times(MILLION, f"SADD s m:{N}")),
    "zadd": Case(MILLION, 150_000, None, f"ZADD z {R} n:{R}", RANKED),
}

USER = times(1, "ACL SETUSER bench on >secret ~key:* +@read +@write")
FEATURES = {
    "rate-limiter": Case(100_000, 300_000, None, f'EVAL "{LIMITER}" 1 limit:{R} 100'),
    "xreadgroup": Case(MILLION, 300_000, "XADD x * field value", "XREADGROUP GROUP g c COUNT 1 NOACK STREAMS x >",
                       times(1, "XGROUP CREATE x g 0 MKSTREAM")),
    "publish": Case(1, 1_500_000, None, publish),
    "blpop": Case(1, 30_000, None, blpop),
    "get": Case(100_000, 300_000, None, f"GET key:{R}"),
    "get-with-acl": Case(100_000, 300_000, None, f"--user bench -a secret GET key:{R}", USER),
    "set": Case(100_000, 300_000, None, f"SET key:{R} value"),
    "set-with-acl": Case(100_000, 300_000, None, f"--user bench -a secret SET key:{R} value", USER),
}

DOCUMENTS, MEGABYTE = times(10_000, f"JSON.SET doc:{N} $", SMALL_JSON), times(1, "JSON.SET large $", LARGE_JSON)
JSON_BLOOM = {
    "json-set": Case(10_000, 200_000, None, f"JSON.SET doc:{R} $ '{SMALL_JSON}'", DOCUMENTS),
    "json-get": Case(10_000, 200_000, None, f"JSON.GET doc:{R} $", DOCUMENTS),
    "json-set-member": Case(10_000, 200_000, None, f"JSON.SET doc:{R} $.size.height 41", DOCUMENTS),
    "json-get-member": Case(10_000, 200_000, None, f"JSON.GET doc:{R} $.size.height", DOCUMENTS),
    "json-set-in-1mb": Case(10_000, 200_000, None, f"JSON.SET large $.user5000.name '\"{R}\"'", MEGABYTE, 0.0002),
    "json-get-in-1mb": Case(1, 200_000, None, "JSON.GET large $.user5000.name", MEGABYTE, 0.0002),
    "bf-add-large": Case(10**9, 200_000, None, f"BF.ADD f item:{R}", times(1, "BF.RESERVE f 0.01 10000000"), 0.002),
    "bf-add-small": Case(10_000, 200_000, None, f"BF.ADD filter:{R} item:{R}"),
}

TABLES = {"common": COMMON, "one-key": stock_tests(1, 500_000), "random-keys": stock_tests(MILLION, 300_000),
          "reads": READS, "large-writes": LARGE_WRITES, "features": FEATURES, "json-bloom": JSON_BLOOM}
