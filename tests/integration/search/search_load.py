"""Clients that write and search at the same time, through any node and any failure.

Each *owner* writes its own documents, and so knows what a search for them must answer. It gives up a key if a write to
it fails, because such a write may still take effect later.
"""
import collections
import itertools
import random
import threading
import time
import traceback

from harness.client import ErrorReply, Gone
from harness.wait import wait_for
from plain_scan import (ALL, FIELDS, HASHES, JSON, PREFIXES, Filter, covered, documents_of, keys_query,
                        random_document, random_filter, random_query, scan_keys, search, writing)
from search_case import as_transaction

INDEXES = [HASHES, JSON]
PASSING_ERRORS = ("NOREPLICAS", "TRYAGAIN", "LOADING", "INDOUBT")
# No search may see the first color, even if the script is taken back at its undeclared key.
RECOLOR = """
redis.call('HSET', KEYS[1], 'color', 'ghost')
redis.call('INCR', ARGV[2])
return redis.call('HSET', KEYS[1], 'color', ARGV[1])"""


class Unanswered(Exception):
    pass


class Owner:
    def __init__(self, name, nodes, seed, may_fail, documents):
        self.name, self.nodes, self.rng, self.may_fail = name, nodes, random.Random(seed), may_fail
        self.clients, self.counts = {}, collections.Counter()
        self.scan, self.given_up = {}, []
        self.serials = itertools.count()
        self.places = [self.new_place() for _ in range(documents)]

    def new_place(self):
        serial = next(self.serials)
        return f"{self.rng.choice(PREFIXES[:1] * 4 + PREFIXES[1:])}{self.name}:{serial}", serial

    def ask(self, commands, node=None):
        node = node or self.rng.choice([node for node in self.nodes if node.alive] or self.nodes)
        try:
            if node not in self.clients:
                self.clients[node] = node.client(30 if self.may_fail else 90)
            replies = self.clients[node].pipeline(commands)
            errors = [reply for reply in replies if isinstance(reply, ErrorReply)]
        except Gone as error:
            if node in self.clients:
                self.clients.pop(node).close()
            errors = [error]
        if not errors:
            return replies
        assert self.may_fail and (isinstance(errors[0], Gone) or errors[0].code in PASSING_ERRORS + ("EXECABORT",)), (
            f"{node.name} answers {commands!r:.300} with {errors[0]!r}")
        self.counts[getattr(errors[0], "code", "gone")] += 1
        time.sleep(0.05)
        raise Unanswered

    def draw_change(self, key, serial):
        """Returns the commands, and the key's type and document after them."""
        kind, old = self.scan.get(key, (None, None))
        choice = self.rng.random()
        if old and choice < 0.15:
            return [["DEL", key]], None
        if kind == "hash" and choice < 0.7:
            name = self.rng.choice(list(FIELDS)) if choice < 0.4 else "color"
            new = {name: FIELDS[name](self.rng)}
            script = ["EVAL", RECOLOR, 1, key, new.get("color"), "{one}hot"]
            return [writing(key, kind, new) if choice < 0.4 else script], (kind, old | new)
        new = (self.rng.choice(["hash", "json"]),
               random_document(self.rng, large_share=0.02) | {"owner": self.name, "serial": serial})
        needs_deletion = old and "hash" in (kind, new[0])
        return as_transaction([["DEL", key], writing(key, *new)]) if needs_deletion else [writing(key, *new)], new

    def write(self, at):
        key, serial = self.places[at]
        commands, new = self.draw_change(key, serial)
        self.scan.pop(key, None)
        try:
            self.ask(commands)
        except Unanswered:
            self.given_up.append(serial)
            self.places[at] = self.new_place()
            raise
        self.scan.update({key: new} if new else {})
        self.counts["writes"] += 1

    def own_documents(self):
        gaps = "".join(f" -@serial:[{serial} {serial}]" for serial in self.given_up)
        return Filter(f"@owner:{{{self.name}}}{gaps}", lambda document: True)

    def check(self, node=None):
        index, own = self.rng.choice(INDEXES), self.own_documents()
        queries = [keys_query(self.rng, each, own) for each in INDEXES] + [random_query(self.rng, index, own)]
        node = node or self.rng.choice([node for node in self.nodes if node.alive] or self.nodes)
        for query, reply in zip(queries, self.ask([query.command for query in queries], node)):
            difference = query.difference(reply, self.scan)
            assert not difference, f"at {time.strftime('%X')} {node.name} is wrong: {difference}\n{self.verdict(node)}"
        self.counts["queries"] += len(queries)

    def verdict(self, node):
        """Tells a wrong index from a wrong store."""
        try:
            with node.client() as client:
                read = scan_keys(client, [key for key, _ in self.places])
        except (AssertionError, Gone) as error:
            return f"The keys can't be read: {error}"
        return f"Keys that reads show wrongly: {[key for key, _ in self.places if read.get(key) != self.scan.get(key)]}"

    def step(self):
        self.write(self.rng.randrange(len(self.places)))
        self.check()


class Onlooker(Owner):
    """Its documents never change, and it searches those of all owners."""

    def step(self):
        self.check()
        index, where = self.rng.choice(INDEXES), random_filter(self.rng)
        reply, ghosts = self.ask([search(index, where.text, *ALL), search(HASHES, "@color:{ghost}")])
        assert ghosts == [0], f"a search shows a part of a script: {ghosts!r:.300}"
        hits = documents_of(index, reply)
        assert len(dict(hits)) == len(hits), f"{where.text} finds a key twice: {sorted(key for key, _ in hits)}"
        for key, document in hits:
            assert where.accepts(document), f"{where.text} finds {key}: {document!r:.600}"
        missed = [key for key, document in covered(index, self.scan).items()
                  if where.accepts(document) and key not in dict(hits)]
        assert not missed, f"{where.text} misses {missed}"


class Load:
    """Runs from `with` on. At its end each node must answer each owner rightly."""

    def __init__(self, nodes, seed, may_fail, pause=0.0, owners=3):
        self.nodes, self.pause = nodes, pause
        self.owners = [Owner(f"owner{number}", nodes, seed + number, False, 25) for number in range(owners)]
        self.owners.append(Onlooker("onlooker", nodes, seed - 1, False, 80))
        for owner in self.owners:
            for at in range(len(owner.places)):
                owner.write(at)
            owner.may_fail = may_fail
        self.stopped, self.failures = threading.Event(), []
        self.threads = [threading.Thread(target=self.run, args=(owner,), daemon=True) for owner in self.owners]

    def run(self, owner):
        while not self.stopped.wait(self.pause):
            try:
                owner.step()
            except Unanswered:
                pass
            except Exception:
                self.failures.append(traceback.format_exc())
                self.stopped.set()

    def counts(self):
        return sum((collections.Counter(dict(owner.counts)) for owner in self.owners), collections.Counter())

    def go_on(self, seconds):
        self.stopped.wait(seconds)
        assert not self.failures, self.failures[0]

    def wait_for_service(self):
        """Returns once each owner has had further answers."""
        before = [owner.counts["queries"] for owner in self.owners]
        wait_for(lambda: f"searches succeed again: {self.counts()}", lambda: self.go_on(0) or all(
            owner.counts["queries"] >= count + 12 for owner, count in zip(self.owners, before)), 90)

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, kind, *_):
        self.stopped.set()
        for thread in self.threads:
            thread.join()
        try:
            if kind is None:
                self.go_on(0)
                for owner, node in itertools.product(self.owners, self.nodes):
                    wait_for(f"{node.name} searches", lambda: owner.check(node) or True, ignoring=(Unanswered,))
        finally:
            print(dict(self.counts()), end=" ", flush=True)
            for owner in self.owners:
                for client in owner.clients.values():
                    client.close()
