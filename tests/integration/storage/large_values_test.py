#!/usr/bin/env python3
"""Kills a torc-server while it changes collections of thousands of elements, with less memory than they take.

One connection pipelines what changes strings, lists, hashes, sets and sorted sets, renames, copies, deletions and
transactions. After each kill the data must be what the acknowledged commands and some prefix of the others make: no
half of a value, none of another.
At the end `torc check` must find nothing damaged, and no page that belongs to no key.

usage: large_values_test.py SERVER TOOL [--rounds N] [--seconds S] [--seed N]
"""
import argparse
import copy
import random
import shutil
import subprocess
import sys
import tempfile
import time
from typing import Dict, List, Set, Tuple, Union

from harness.client import Client, ErrorReply
from harness.node import Node

KEYS = [b"{a}1", b"{a}2", b"{a}3", b"b", b"c"]
PIPELINE = 12
MOST_ELEMENTS = 30000
MOST_BYTES = 2000000

NAMES = 25000  # fields and members


class Hash(Dict[bytes, bytes]):
    pass


class Zset(Dict[bytes, int]):
    def ranks(self) -> List[bytes]:
        return sorted(self, key=lambda member: (self[member], member))


Value = Union[bytes, List[bytes], Hash, Set[bytes], Zset]
Model = Dict[bytes, Value]
Command = Tuple[bytes, ...]


def number(value: int) -> bytes:
    return str(value).encode()


class Choice:
    """Commands that fit what is there, so that most of them change something."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.count = 0

    def element(self) -> bytes:
        self.count += 1
        size = 3000 if self.random.random() < 0.003 else self.random.randrange(250)
        return number(self.count) + b"." * size

    def names(self, most: int) -> List[bytes]:
        return [b"name:" + number(self.random.randrange(NAMES)) for _ in range(self.random.randrange(1, most))]

    def commands(self, model: Model) -> List[Command]:
        key, other = self.random.sample(KEYS, 2)
        there = model.get(key)
        size = len(there) if there is not None else 0
        what = self.random.random()
        if size > (MOST_BYTES if isinstance(there, bytes) else MOST_ELEMENTS) or what < 0.01:
            return [(b"DEL", key)]
        if what < 0.05 and there is not None:
            return [(b"RENAME", key, other)]
        if what < 0.08 and there is not None:
            return [(b"COPY", key, other, b"REPLACE")]
        if what < 0.09:
            return [(b"SET", key, b"a string")]
        kind = type(there) if there is not None else self.random.choice([bytes, list, Hash, set, Zset])
        what = self.random.random()
        change = (self.of_string(key, size, what) if kind is bytes
                  else self.of_list(key, there if isinstance(there, list) else [], what) if kind is list
                  else self.of_hash(key, size, what) if kind is Hash
                  else self.of_set(key, other, size, what) if kind is set
                  else self.of_zset(key, other, size, what))
        if self.random.random() < 0.1:
            return [(b"MULTI",), change, (b"RPUSH", other + b"+", self.element()),
                    (b"LTRIM", other + b"+", b"-500", b"-1"),
                    (b"EXEC",)]
        return [change]

    def of_string(self, key: bytes, size: int, what: float) -> Command:
        if what < 0.5:
            return (b"APPEND", key, self.element() * self.random.randrange(1, 100))
        return (b"SETRANGE", key, number(self.random.randrange(size + 20000)), self.element())

    def of_list(self, key: bytes, there: List[bytes], what: float) -> Command:
        if len(there) < 9000 or what < 0.3:
            push = self.random.choice([b"RPUSH", b"LPUSH"])
            return (push, key, *[self.element() for _ in range(self.random.randrange(1, 300))])
        index = self.random.randrange(len(there))
        at = number(index)
        if what < 0.5:
            return (b"LSET", key, at, self.element())
        if what < 0.7:
            return (b"LINSERT", key, b"BEFORE", there[index], self.element())
        if what < 0.85:
            return (self.random.choice([b"LPOP", b"RPOP"]), key, number(self.random.randrange(1, 200)))
        if what < 0.93:
            return (b"LTRIM", key, number(self.random.randrange(len(there) // 2)), b"-" + at)
        return (b"LREM", key, b"0", there[index])

    def of_hash(self, key: bytes, size: int, what: float) -> Command:
        if size < 9000 or what < 0.6:
            return (b"HSET", key, *[word for name in self.names(300) for word in (name, self.element())])
        return (b"HDEL", key, *self.names(600))

    def of_set(self, key: bytes, other: bytes, size: int, what: float) -> Command:
        if size < 9000 or what < 0.5:
            return (b"SADD", key, *self.names(500))
        if what < 0.9:
            return (b"SREM", key, *self.names(700))
        return (self.random.choice([b"SUNIONSTORE", b"SDIFFSTORE", b"SINTERSTORE"]), other, key, key + b"-")

    def of_zset(self, key: bytes, other: bytes, size: int, what: float) -> Command:
        if size < 9000 or what < 0.5:
            most = self.random.choice([3, 100, 1 << 40])
            return (b"ZADD", key, *[word for name in self.names(500)
                                    for word in (number(self.random.randrange(most)), name)])
        if what < 0.7:
            return (b"ZREM", key, *self.names(600))
        if what < 0.8:
            return (b"ZINCRBY", key, number(self.random.randrange(1000)), self.names(2)[0])
        if what < 0.9:
            return (self.random.choice([b"ZPOPMIN", b"ZPOPMAX"]), key, number(self.random.randrange(1, 300)))
        if what < 0.95:
            first = self.random.randrange(size)
            return (b"ZREMRANGEBYRANK", key, number(first), number(first + self.random.randrange(500)))
        return (b"ZRANGESTORE", other, key, b"0", number(self.random.randrange(size)))


def apply(model: Model, command: Command) -> None:
    """What the command does to the model; of a transaction, the commands inside."""
    name, key = command[0], command[1] if len(command) > 1 else b""
    if name in (b"MULTI", b"EXEC"):
        return
    if name == b"DEL":
        model.pop(key, None)
        return
    if name == b"SET":
        model[key] = command[2]
        return
    if name in (b"RENAME", b"COPY"):
        model[command[2]] = copy.copy(model[key])
        if name == b"RENAME":
            del model[key]
        return
    if name.endswith(b"STORE"):
        apply_store(model, command)
        return
    if name in (b"APPEND", b"SETRANGE"):
        text = model.get(key, b"")
        assert isinstance(text, bytes)
        at = len(text) if name == b"APPEND" else int(command[2])
        model[key] = text[:at].ljust(at, b"\0") + command[-1] + text[at + len(command[-1]):]
        return
    kind = {b"H": Hash, b"S": set, b"Z": Zset}.get(name[:1], list)
    there = model.get(key, kind())
    if isinstance(there, list):
        apply_to_list(there, command)
    elif isinstance(there, Hash):
        apply_to_hash(there, command)
    elif isinstance(there, set):
        (there.update if name == b"SADD" else there.difference_update)(command[2:])
    elif isinstance(there, Zset):
        apply_to_zset(there, command)
    if there:
        model[key] = there
    else:
        model.pop(key, None)


def apply_store(model: Model, command: Command) -> None:
    name, target, source = command[:3]
    there = model[source]
    result: Value = b""
    if isinstance(there, Zset):
        result = Zset({member: there[member] for member in there.ranks()[:int(command[4]) + 1]})
    elif isinstance(there, set) and name != b"SINTERSTORE":  # the other source is never there
        result = set(there)
    if result:
        model[target] = result
    else:
        model.pop(target, None)


def apply_to_hash(there: Hash, command: Command) -> None:
    if command[0] == b"HSET":
        there.update(zip(command[2::2], command[3::2]))
    else:
        for field in command[2:]:
            there.pop(field, None)


def apply_to_zset(there: Zset, command: Command) -> None:
    name = command[0]
    gone: List[bytes] = []
    if name == b"ZADD":
        there.update(zip(command[3::2], map(int, command[2::2])))
    elif name == b"ZINCRBY":
        there[command[3]] = there.get(command[3], 0) + int(command[2])
    elif name == b"ZREM":
        gone = list(command[2:])
    elif name == b"ZPOPMIN":
        gone = there.ranks()[:int(command[2])]
    elif name == b"ZPOPMAX":
        gone = there.ranks()[-int(command[2]):]
    elif name == b"ZREMRANGEBYRANK":
        gone = there.ranks()[int(command[2]):int(command[3]) + 1]
    for member in gone:
        there.pop(member, None)


def apply_to_list(there: List[bytes], command: Command) -> None:
    name = command[0]
    if name == b"RPUSH":
        there.extend(command[2:])
    elif name == b"LPUSH":
        there[:0] = reversed(command[2:])
    elif name == b"LSET":
        there[int(command[2])] = command[3]
    elif name == b"LINSERT":
        there.insert(there.index(command[3]), command[4])
    elif name == b"LPOP":
        del there[:int(command[2])]
    elif name == b"RPOP":
        del there[max(0, len(there) - int(command[2])):]
    elif name == b"LTRIM":
        first = max(0, int(command[2]) + (len(there) if int(command[2]) < 0 else 0))
        there[:] = there[first:len(there) + int(command[3]) + 1]
    elif name == b"LREM":
        there[:] = [element for element in there if element != command[3]]


def stored(connection: Client) -> Model:
    found: Model = {}
    ask = connection.ask
    for key in ask(b"KEYS", b"*"):
        kind = bytes(ask(b"TYPE", key))
        if kind == b"list":
            found[key] = ask(b"LRANGE", key, b"0", b"-1")
        elif kind == b"hash":
            words = ask(b"HGETALL", key)
            found[key] = Hash(zip(words[::2], words[1::2]))
        elif kind == b"set":
            found[key] = set(ask(b"SMEMBERS", key))
        elif kind == b"zset":
            words = ask(b"ZRANGE", key, b"0", b"-1", b"WITHSCORES")
            zset = Zset(zip(words[::2], map(int, words[1::2])))
            found[key] = zset if zset.ranks() == words[::2] else b"out of order"
        else:
            found[key] = bytes(ask(b"GET", key))
    return found


def run(connection: Client, choice: Choice, model: Model, seconds: float, server: Node) -> List[List[Command]]:
    """Until the time is over. `model` has what was acknowledged; the rest is returned."""
    end = time.monotonic() + seconds
    ahead = {key: copy.copy(value) for key, value in model.items()}
    waiting: List[List[Command]] = []
    while time.monotonic() < end:
        while len(waiting) < PIPELINE:
            commands = choice.commands(ahead)
            for command in commands:
                apply(ahead, command)
            connection.send(commands)
            waiting.append(commands)
        for command in waiting[0]:
            reply = connection.read()
            if isinstance(reply, ErrorReply) and not str(reply).startswith("WRONGTYPE"):
                raise SystemExit(f"{command[:3]}: {reply}")
        for command in waiting.pop(0):
            apply(model, command)
    server.kill()
    return waiting


def differences(found: Model, model: Model) -> List[str]:
    return [f"{key!r}: {len(found.get(key, b''))} elements or bytes instead of {len(model.get(key, b''))}"
            for key in sorted(set(found) | set(model)) if found.get(key) != model.get(key)]


def check_after_kill(found: Model, model: Model, waiting: List[List[Command]]) -> None:
    """The model becomes what was found, if some prefix of the waiting commands makes that."""
    report = []
    rounds: List[List[Command]] = [[], *waiting]
    for commands in rounds:
        for command in commands:
            apply(model, command)
        wrong = differences(found, model)
        if not wrong:
            return
        report.append(f"after {[command[:2] for command in commands]}: {'; '.join(wrong)}")
    raise SystemExit("FAILED: the data is not what any prefix of the commands makes\n" + "\n".join(report))


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("server")
    parser.add_argument("tool")
    parser.add_argument("--rounds", type=int, default=6)
    parser.add_argument("--seconds", type=float, default=1)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 30))
    options = parser.parse_args()
    print(f"seed {options.seed}")
    root = tempfile.mkdtemp(prefix="torc-large-")
    server = Node(options.server, root, "server", ["--appendonly", "yes", "--maxmemory", "8mb",
                                                   "--maxmemory-policy", "noeviction", "--segment-size", "4mb"])
    choice = Choice(options.seed)
    model: Model = {}
    try:
        for _ in range(options.rounds):
            connection = server.start().wait_ready().client(20)
            waiting = run(connection, choice, model, options.seconds, server)
            connection = server.start().wait_ready().client(20)
            check_after_kill(stored(connection), model, waiting)
            if choice.random.random() < 0.5:
                server.kill()
            else:
                server.terminate(60)
            print(f"{sum(map(len, model.values()))} elements in {len(model)} keys are right")
        server.start().wait_ready().terminate(60)
        checked = subprocess.run([options.tool, "check", server.directory], stdout=subprocess.PIPE, text=True)
        print(checked.stdout)
        if checked.returncode != 0 or "belong to no key" in checked.stdout:
            sys.exit("FAILED: `torc check`")
    finally:
        server.kill()
        shutil.rmtree(root)


if __name__ == "__main__":
    main()
