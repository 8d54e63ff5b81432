#!/usr/bin/python3
"""Compares every JSON command that writes with a model, on random documents and paths.

The model is a tree of objects. A match is the object itself and not its position, so no change can move it.

usage: json_model_test.py SERVER [ROUNDS [SEED]]
"""
import json
import operator
import random
import sys
import unittest

from harness.cases import SingleServerCase
from harness.client import ErrorReply

ROUNDS, SEED = 3000, 1
NAMES = "abc"
REFUSED = "refused"


class Refused(Exception):
    pass


def text(value):
    return json.dumps(value, separators=(",", ":"))


class Node:
    def __init__(self, value, parent=None):
        self.parent = parent
        self.set(value)

    def set(self, value):
        if isinstance(value, list):
            value = [Node(element, self) for element in value]
        elif isinstance(value, dict):
            value = {name: Node(member, self) for name, member in value.items()}
        self.value, self.kind = value, type(value)

    def items(self):
        return dict(enumerate(self.value)) if self.kind is list else self.value if self.kind is dict else {}

    def children(self):
        return list(self.items().values())

    def plain(self):
        items = {key: child.plain() for key, child in self.items().items()}
        return list(items.values()) if self.kind is list else items if self.kind is dict else self.value

    def descendants(self):
        return [self] + [node for child in self.children() for node in child.descendants()]

    def ancestors(self):
        return [] if self.parent is None else [self.parent, *self.parent.ancestors()]

    def location(self):
        if self.parent is None:
            return []
        return self.parent.location() + [key for key, child in self.parent.items().items() if child is self]

    def at(self, *keys):
        """The node at this location, in a list that is empty if there is none."""
        if not keys:
            return [self]
        return self.items()[keys[0]].at(*keys[1:]) if keys[0] in self.items() else []


def random_value(rng, depth):
    if depth > 0 and rng.random() < 0.8:
        if rng.random() < 0.6:
            return [random_value(rng, depth - 1) for _ in range(rng.randrange(4))]
        return {name: random_value(rng, depth - 1) for name in rng.sample(NAMES, rng.randrange(4))}
    if rng.random() < 0.04:
        return rng.choice([2**63 + 1, 2**63 - 1, "x" * 9000, "y" * 9000])  # a long string moves the document into pages
    return rng.choice([0, 1, 2, 3, True, False, None, "s"])


def random_selector(rng):
    """Returns its text, and a function from a node to the nodes that it selects."""
    names, indexes, bound = rng.choices(NAMES, k=2), rng.choices(range(3), k=2), rng.randrange(3)

    def pick(*keys):
        return lambda node: [child for key in keys for child in node.at(key)]

    def where(test):
        return lambda node: list(filter(test, node.children() if node.kind in (list, dict) else [node]))

    def is_high(node):
        return node.kind is int and node.value >= bound

    return rng.choice([
        *3 * [("[*]", Node.children)], (text(names), pick(*names)), (text(indexes), pick(*indexes)),
        (text(names[:1]), pick(names[0])), (f"[{bound}]", pick(bound)), (f"[{bound}::2]", pick(bound, bound + 2)),
        (f"[?(@>={bound})]", where(is_high)), (f"[?(@[{bound}])]", where(pick(bound))),
        (f"[?(@[0]>={bound} || @.a)]", where(lambda node: any(map(is_high, node.at(0))) or node.at("a")))])


def random_path(rng, root):
    """Returns a path without its $, and its matches."""
    path, nodes = "", [root]
    for _ in range(rng.choice([1, 1, 2, 3])):
        if rng.random() < 0.6:
            path, nodes = path + "..", [below for node in nodes for below in node.descendants()]
        selector, select = random_selector(rng)
        path, nodes = path + selector, [match for node in nodes for match in select(node)]
    return path, nodes


def outermost(matches):
    return [node for node in set(matches) if set(matches).isdisjoint(node.ancestors())]


def merged(target, patch):
    if not isinstance(patch, dict):
        return patch
    target = target if isinstance(target, dict) else {}
    changed = {name: merged(target.get(name), value) for name, value in patch.items() if value is not None}
    return {name: value for name, value in target.items() if name not in patch} | changed


class Model:
    """Each json_* method changes the tree and returns the command's reply, or raises Refused."""

    def __init__(self, root, matches, is_legacy):
        self.root, self.matches, self.is_legacy = root, matches, is_legacy

    def edit(self, kind, change):
        targets = [(number, node) for number, node in enumerate(self.matches) if node.kind is kind]
        results = {number: change(node) for number, node in sorted(targets, key=lambda one: -len(one[1].ancestors()))}
        if self.is_legacy and not results:
            raise Refused
        return results[max(results)] if self.is_legacy else [results.get(number) for number in range(len(self.matches))]

    def calculate(self, operation, operand):
        def change(node):
            is_signed = isinstance(node.value, int) and node.value < 2**63
            try:
                result = operation(node.value, operand)
            except OverflowError as error:
                raise Refused from error
            if not -2**63 <= result < (2**63 if is_signed else 2**64):
                if is_signed:
                    raise Refused
                result = operation(float(node.value), operand)
            node.value = result
            return result
        return text(self.edit(int, change)).replace("e+", "e").encode()

    def resize(self, kind, new_value):
        def change(node):
            node.value = new_value(node.value)
            return len(node.value)
        return self.edit(kind, change)

    def json_numincrby(self, operand):
        return self.calculate(operator.add, operand)

    def json_nummultby(self, operand):
        return self.calculate(operator.mul, operand)

    def json_numpowby(self, operand):
        return self.calculate(operator.pow, operand)

    def json_toggle(self):
        def change(node):
            node.value = not node.value
            return text(node.value).encode() if self.is_legacy else int(node.value)
        return self.edit(bool, change)

    def json_strappend(self, more):
        return self.resize(str, lambda old: old + more)

    def json_arrappend(self, value):
        return self.resize(list, lambda old: old + [Node(value)])

    def json_arrinsert(self, index, value):
        if any(node.kind is list and abs(index) > len(node.value) for node in self.matches):
            raise Refused
        return self.resize(list, lambda old: old[:index] + [Node(value)] + old[index:])

    def json_arrtrim(self, start, stop):
        return self.resize(list, lambda old: old[start:stop + 1])

    def json_arrpop(self, index):
        def change(node):
            return text(node.value.pop(min(index, len(node.value) - 1)).plain()).encode() if node.value else None
        return self.edit(list, change)

    def json_set(self, value):
        for node in self.matches:
            node.set(value)
        return b"OK"

    json_mset = json_set

    def json_merge(self, patch):
        """Only this command goes by position, as it does in Redis."""
        for location in [node.location() for node in self.matches]:
            for node in self.root.at(*location):
                node.set(merged(node.plain(), patch))
        return b"OK"

    def json_clear(self):
        nodes = [node for node in outermost(self.matches) if node.kind in (int, list, dict) and node.value]
        for node in nodes:
            node.set(node.kind())
        return len(nodes)

    def json_del(self):
        nodes = outermost(self.matches)
        for node in nodes:
            del node.parent.value[node.location()[-1]]
        if not self.root.value:
            self.root.set(None)  # the key is gone
        return len(nodes)


def random_command(rng):
    index, value = rng.choice([-1, 0, 0, 0, 1]), random_value(rng, rng.randrange(3))
    return rng.choice([
        ("numincrby", rng.randint(-2, 2)), ("nummultby", rng.randint(-2, 2)), ("numpowby", rng.randrange(3)),
        ("toggle",), ("strappend", "t"), ("arrappend", value), ("arrinsert", index, value), ("arrpop", index),
        ("arrtrim", rng.randint(-2, 2), rng.randrange(3)), ("set", value), ("mset", value), ("merge", value),
        ("clear",), ("del",)])


class RandomCommands(SingleServerCase):
    def check_one(self, client, rng):
        matches = []
        while not matches:
            document = [random_value(rng, 4), random_value(rng, 2)]
            root = Node(document)
            path, matches = random_path(rng, root)
        is_legacy = rng.random() < 0.2
        name, *arguments = random_command(rng)
        command = (f"json.{name}", "k", path if is_legacy else "$" + path, *map(text, arguments))
        try:
            expected = getattr(Model(root, matches, is_legacy), f"json_{name}")(*arguments), root.plain()
        except Refused:
            expected = REFUSED, document
        _, reply, stored = client.pipeline([("JSON.SET", "k", "$", text(document)), command, ("JSON.GET", "k")])
        case = f"seed {SEED}: {command} on {text(document)}"
        self.assertEqual(REFUSED if isinstance(reply, ErrorReply) else reply, expected[0], case)
        self.assertEqual(json.dumps(json.loads(stored or "null"), sort_keys=True),
                         json.dumps(expected[1], sort_keys=True), case)

    def test_replies_and_documents_are_those_of_the_model(self):
        self.start()
        client, rng = self.connect(), random.Random(SEED)
        for _ in range(ROUNDS):
            self.check_one(client, rng)


if __name__ == "__main__":
    SingleServerCase.binary = sys.argv[1]
    ROUNDS = int(sys.argv[2]) if len(sys.argv) > 2 else ROUNDS
    SEED = int(sys.argv[3]) if len(sys.argv) > 3 else SEED
    unittest.main(argv=sys.argv[:1])
