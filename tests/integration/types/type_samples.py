"""How every_type_test.py writes and reads each type. A value is a sequence of items, which are texts of one length."""
import dataclasses
import json
from collections.abc import Callable
from typing import Any

Command = tuple[Any, ...]
Call = Callable[..., Any]
ITEM_BYTES = 200


@dataclasses.dataclass(frozen=True)
class Sample:
    # The commands that add items to a key, and create it if needed.
    add: Callable[[str, list[bytes]], list[Command]]
    # The items of a key. A type that can't list them returns those of the given candidates that it has.
    read: Callable[[Call, str, list[bytes]], list[bytes]]


def split(text: bytes) -> list[bytes]:
    return [text[at:at + ITEM_BYTES] for at in range(0, len(text), ITEM_BYTES)]


def pairs(items: list[bytes]) -> list[Any]:
    return [word for item in items for word in (1, item)]


# By the name that TYPE gives. Items are written in ascending order, so the types without an order are sorted.
SAMPLES = {
    "string": Sample(  # only a change of a string moves it to pages
        lambda key, items: [("APPEND", key, items[0]), ("APPEND", key, b"".join(items[1:]))],
        lambda call, key, _: split(call("GET", key))),
    "list": Sample(
        lambda key, items: [("RPUSH", key, *items)],
        lambda call, key, _: list(call("LRANGE", key, 0, -1))),
    "set": Sample(
        lambda key, items: [("SADD", key, *items)],
        lambda call, key, _: sorted(call("SMEMBERS", key))),
    "zset": Sample(
        lambda key, items: [("ZADD", key, *pairs(items))],
        lambda call, key, _: list(call("ZRANGE", key, 0, -1))),
    "hash": Sample(
        lambda key, items: [("HSET", key, *reversed(pairs(items)))],
        lambda call, key, _: sorted(call("HKEYS", key))),
    "stream": Sample(
        lambda key, items: [("XADD", key, "*", *pairs(items[at:at + 10])) for at in range(0, len(items), 10)],
        lambda call, key, _: [item for _, words in call("XRANGE", key, "-", "+") for item in words[1::2]]),
    "ReJSON-RL": Sample(
        lambda key, items: [("JSON.SET", key, "$", "[]", "NX"),
                            ("JSON.ARRAPPEND", key, "$", *(b'"%s"' % item for item in items))],
        lambda call, key, _: [item.encode() for item in json.loads(call("JSON.GET", key))]),
    "MBbloom--": Sample(
        lambda key, items: [("BF.INSERT", key, "CAPACITY", 100 * len(items), "ERROR", 0.001, "ITEMS", *items)],
        lambda call, key, items: [item for item, has in zip(items, call("BF.MEXISTS", key, *items)) if has]),
}
