"""Clients that write to a cluster, remember every acknowledgement, and check afterwards that all of it is there.

Each worker runs one command at a time on one connection, hops between nodes, and after a closed connection goes on
with another node. What it doesn't get an answer to is in doubt: both outcomes are right. It does

  unique    SET of a key that nobody else writes, some of them DELeted again
  counter   INCR, HINCRBY and ZINCRBY of counters that all workers share
  register  its own key: GET, which must show its last acknowledged SET, then SET of the next number
  append    its own key: APPEND of the next token; all acknowledged ones stay, in order, once
  lock      SET NX of keys that all workers want: at most one may be told OK
  deletion  SET and then DEL of many keys in one go: what was deleted stays away
  element   puts an element into a list, hash, set, sorted set or stream that all workers share, and takes some out again
"""
import collections
import random
import threading
import time

from harness.client import ErrorReply, Gone, Silent

COUNTERS = 16
DELETED_AT_ONCE = 50
ELEMENTS_EACH = 1500  # enough for pages; then a new collection is begun
# By the first letter of a collection's key: how an element comes, how it goes, and how all are read.
COLLECTIONS = {
    b"L": (lambda key, element: ("RPUSH", key, element), lambda key, element: ("LREM", key, 0, element),
           lambda key: ("LRANGE", key, 0, -1)),
    b"H": (lambda key, element: ("HSET", key, element, "x"), lambda key, element: ("HDEL", key, element),
           lambda key: ("HKEYS", key)),
    b"S": (lambda key, element: ("SADD", key, element), lambda key, element: ("SREM", key, element),
           lambda key: ("SMEMBERS", key)),
    b"Z": (lambda key, element: ("ZADD", key, 1, element), lambda key, element: ("ZREM", key, element),
           lambda key: ("ZRANGE", key, 0, -1)),
    b"T": (lambda key, element: ("XADD", key, "*", "element", element), None, lambda key: ("XRANGE", key, "-", "+")),
}
# By the first letter of a counter's key: how it's raised, and how it's read.
COUNTING = {
    b"c": (lambda key: ("INCR", key), lambda key: ("GET", key)),
    b"h": (lambda key: ("HINCRBY", key, "count", 1), lambda key: ("HGET", key, "count")),
    b"z": (lambda key: ("ZINCRBY", key, 1, "count"), lambda key: ("ZSCORE", key, "count")),
}
ABSENT = None
GONE = frozenset({ABSENT})  # shared: an hour deletes millions

# What a node was asked at once and what it replied, in order; None where it didn't. Seconds since the load began.
Asked = collections.namedtuple("Asked", "node sent answered replies")


class Worker(threading.Thread):
    def __init__(self, load, number, seed):
        super().__init__(daemon=True)
        self.load = load
        self.number = number
        self.random = random.Random(seed)
        self.client = None
        self.node = None
        self.sequence = 0
        self.unique = {}  # key -> set of right values (ABSENT for none)
        self.counted = collections.Counter()
        self.doubted = collections.Counter()
        self.register = {0}  # right values
        self.last_number = 0
        self.tokens = []  # (token, acknowledged)
        self.elements = {}  # (key, element) -> whether it's there; None: in doubt
        self.deletions = []  # (Asked to SET, Asked to DEL) of DELETED_AT_ONCE keys each
        self.operations = 0
        self.errors = collections.Counter()
        self.failure = None

    # ---- connections

    def connect(self):
        while self.client is None and not self.load.stopping.is_set():
            nodes = [node for node in self.load.nodes_for(self) if node.alive]
            if not nodes:
                time.sleep(0.02)
                continue
            self.node = self.random.choice(nodes)
            try:
                self.client = self.node.client(timeout=self.load.patience)
            except Gone:
                time.sleep(0.02)

    def hang_up(self):
        if self.client is not None:
            self.client.close()
            self.client = None

    def ask(self, *command):
        """The reply, or an ErrorReply that is known not to have been applied; None, None: in doubt."""
        if self.client is None:
            self.connect()
            if self.client is None:
                return False, None
        node, began = self.node, time.monotonic()
        was_well = node.alive
        try:
            reply = self.client.call(*command)
            self.load.took(time.monotonic() - began)
            return True, reply
        except ErrorReply as error:
            self.errors[error.code] += 1
            self.load.on_error(self, node, command, error)
            # A client that's told no backs off a little and goes to another node: else all would end at the slowest.
            time.sleep(0.005)
            self.hang_up()
            return (False, None) if error.code == "INDOUBT" else (False, error)
        except Silent as error:
            self.hang_up()
            self.errors["silence"] += 1
            self.load.on_silence(self, node, command, was_well and node.alive, error)
        except Gone:
            self.hang_up()
            self.errors["closed"] += 1
        return False, None

    # ---- what it does

    def write_unique(self):
        self.sequence += 1
        key = b"u:%d:%d" % (self.number, self.sequence)
        value = b"%d-%d" % (self.sequence, self.random.randrange(1 << 30))
        right = self.unique.setdefault(key, {ABSENT})
        done, error = self.ask("SET", key, value)
        if done:
            right.clear()
        if done or error is None:
            right.add(value)
        if self.random.randrange(8) == 0 and done:
            done, reply = self.ask("DEL", key)
            if done and not (reply == 0 and self.load.stale_decisions):
                right.clear()
            if done or reply is None:
                right.add(ABSENT)

    def count(self):
        kind = self.random.choice(list(COUNTING))
        key = b"%s:%d" % (kind, self.random.randrange(COUNTERS))
        done, error = self.ask(*COUNTING[kind][0](key))
        if done:
            self.counted[key] += 1
        elif error is None:
            self.doubted[key] += 1

    def read_modify_write(self):
        key = b"r:%d" % self.number
        done, value = self.ask("GET", key)
        if not done:
            return
        value = int(value or 0)
        if self.load.strict_reads and value not in self.register:
            self.load.fail(f"{key.decode()} read as {value} from {self.node.name}, right is {sorted(self.register)}")
        # Reads never go back; a write in doubt may still come.
        if self.load.strict_reads:
            self.register = {right for right in self.register if right >= value}
        self.last_number += 1
        done, error = self.ask("SET", key, self.last_number)
        if done:
            self.register = {self.last_number}
        elif error is None:
            self.register.add(self.last_number)

    def append(self):
        self.sequence += 1
        token = b"%d," % self.sequence
        done, error = self.ask("APPEND", b"a:%d" % self.number, token)
        if done or error is None:
            self.tokens.append((token, done, f"{time.monotonic() - self.load.began:.2f} s at {self.node.name}"))

    def lock(self):
        key = b"l:%d" % self.load.next_lock(self.random)
        done, reply = self.ask("SET", key, b"%d" % self.number, "NX")
        if done and reply == b"OK":
            self.load.granted(key, self)

    def change_collection(self):
        kind = self.random.choice(list(COLLECTIONS))
        put, take, _ = COLLECTIONS[kind]
        self.sequence += 1
        key = b"%s:%d" % (kind, self.load.next_collection())
        element = b"%d-%d" % (self.number, self.sequence)
        done, error = self.ask(*put(key, element))
        if not done and error is not None:
            return
        self.elements[key, element] = True if done else None
        if done and take is not None and self.random.randrange(4) == 0:
            done, reply = self.ask(*take(key, element))
            if done and reply == 1:
                self.elements[key, element] = False
            elif reply is None or done:
                self.elements[key, element] = None

    def delete(self):
        keys = [b"d:%d:%d:%d" % (self.number, len(self.deletions), i) for i in range(DELETED_AT_ONCE)]
        written = self.ask_many([("SET", key, "x") for key in keys])
        deleted = self.ask_many([("DEL", key) for key in keys])
        self.deletions.append((written, deleted))
        for key, was_written, reply in zip(keys, written.replies, deleted.replies):
            # A SET in doubt may take effect behind a DEL that found nothing: a node has died or stood still with it.
            certain = reply == 1 or (reply == 0 and was_written == b"OK")
            self.unique[key] = GONE if certain else {b"x", ABSENT}

    def ask_many(self, commands):
        """All at once. A reply that isn't one: it's in doubt."""
        self.connect()
        node, sent, replies = self.node, self.load.seconds(), []
        if self.client is not None:
            try:
                self.client.send(commands)
                while len(replies) < len(commands):
                    replies.append(self.client.read())
            except Gone:
                self.hang_up()
                self.errors["closed"] += 1
        for command, reply in zip(commands, replies):
            if isinstance(reply, ErrorReply):
                self.errors[reply.code] += 1
                self.load.on_error(self, node, command, reply)
        return Asked(node and node.name, sent, self.load.seconds(), replies + [None] * (len(commands) - len(replies)))

    def run(self):
        steps = [getattr(self, name) for name in self.load.steps]
        try:
            while not self.load.stopping.is_set():
                if self.random.randrange(60) == 0:
                    self.hang_up()
                self.random.choice(steps)()
                self.operations += 1
                if self.load.pace:
                    time.sleep(self.load.pace)
        except Exception as error:  # told by the main thread
            self.failure = self.failure or error
        finally:
            self.hang_up()


class Load:
    """`nodes_for(worker)`: the nodes that it may talk to. `allowed`: codes of error replies that are all right."""

    def __init__(self, cluster, seed, workers=6, steps=("write_unique", "count", "read_modify_write", "append", "lock", "change_collection"),
                 allowed=("INDOUBT",), nodes_for=None, strict_reads=True, stale_decisions=False, patience=8.0, pace=0):
        self.cluster = cluster
        self.steps = steps
        self.allowed = set(allowed)
        self.nodes_for = nodes_for or (lambda worker: list(cluster.nodes))
        self.strict_reads = strict_reads
        # Who is cut off from a quorum decides by what it has: it may not find what it's told to delete, and says so.
        self.stale_decisions = stale_decisions
        self.patience = patience
        self.pace = pace
        self.stopping = threading.Event()
        self.mutex = threading.Lock()
        self.locks = collections.defaultdict(list)
        self.lock_number = 0
        self.put_elements = 0
        self.problems = []
        self.refusals = collections.Counter()
        self.began = time.monotonic()
        self.slowest = 0.0
        generator = random.Random(seed)
        self.workers = [Worker(self, number, generator.random()) for number in range(workers)]

    def __enter__(self):
        for worker in self.workers:
            worker.start()
        return self

    def __exit__(self, kind, *_):
        self.stopping.set()
        for worker in self.workers:
            worker.join(timeout=2 * self.patience + 5)
        if kind is None:
            self.report()

    def seconds(self):
        return time.monotonic() - self.began

    def note(self, text):
        """What was done to the cluster, for whoever has to understand a failure."""
        print(f"    {self.seconds():.2f} s: {text}", flush=True)

    # ---- told by workers

    def fail(self, text):
        with self.mutex:
            self.problems.append(text)
        raise AssertionError(text)

    def on_error(self, worker, node, command, error):
        if error.code not in self.allowed:
            with self.mutex:
                self.problems.append(f"{time.monotonic() - self.began:.2f} s: {node.name} to {command}: {error}")
                self.refusals[str(error)] += 1

    def on_silence(self, worker, node, command, was_well, error):
        if was_well:
            with self.mutex:
                self.problems.append(f"{node.name} gave no answer to {command} within {self.patience} s")

    def took(self, seconds):
        if seconds > self.slowest:
            self.slowest = seconds

    def next_lock(self, generator):
        with self.mutex:
            if generator.randrange(3) == 0:
                self.lock_number += 1
            return self.lock_number

    def next_collection(self):
        with self.mutex:
            self.put_elements += 1
            return self.put_elements // (ELEMENTS_EACH * len(COLLECTIONS))

    def granted(self, key, worker):
        with self.mutex:
            when = f"{time.monotonic() - self.began:.3f} s"
            self.locks[key].append(f"worker {worker.number} at {worker.node.name}, {when}")

    # ---- afterwards

    @property
    def operations(self):
        return sum(worker.operations for worker in self.workers)

    def report(self):
        errors = collections.Counter()
        for worker in self.workers:
            errors.update(worker.errors)
            if worker.is_alive():
                self.problems.append(f"worker {worker.number} hangs")
            if worker.failure is not None:
                self.problems.append(f"worker {worker.number}: {worker.failure!r}")
        said = ", ".join(f"{count} {code}" for code, count in sorted(errors.items())) or "no errors"
        print(f"  {self.operations} operations, slowest {self.slowest:.2f} s; {said}", flush=True)

    def raise_problems(self):
        if self.problems:
            listed = "\n  ".join(self.problems[:12])
            kinds = "".join(f"\n  {count} times {text}" for text, count in self.refusals.items())
            raise AssertionError(f"{len(self.problems)} problems while it ran:{kinds}\n  {listed}")

    def expected(self):
        """{key: is this value right?} for all keys."""
        checks = {}
        for worker in self.workers:
            for key, right in worker.unique.items():
                checks[key] = (right, lambda value, right=right: value in right)
            right = worker.register
            checks[b"r:%d" % worker.number] = (right, lambda value, right=right: int(value or 0) in right)
            checks[b"a:%d" % worker.number] = (
                "its tokens", lambda value, worker=worker: tokens_are_right(value or b"", worker.tokens))
        for key in {key for worker in self.workers for key in (*worker.counted, *worker.doubted)}:
            least = sum(worker.counted[key] for worker in self.workers)
            most = least + sum(worker.doubted[key] for worker in self.workers)
            checks[key] = (f"{least} to {most}",
                           lambda value, least=least, most=most: least <= int(value or 0) <= most)
        return checks

    def why(self, key, value):
        """What clients were told of a key that is wrong."""
        kind, *numbers = key.split(b":")
        if kind == b"a":
            found = set((value or b"").split(b","))
            tokens = self.workers[int(numbers[0])].tokens
            lost = [f"{token.decode()} ({when})" for token, done, when in tokens if done and token[:-1] not in found]
            return f"; lost: {' '.join(lost[:5])}"
        if kind == b"d":
            worker, turn, place = map(int, numbers)
            return "; " + ", ".join(
                f"{name} was told {asked.replies[place]!r} by {asked.node}, {asked.sent:.3f} to {asked.answered:.3f} s"
                for name, asked in zip(("SET", "DEL"), self.workers[worker].deletions[turn]))
        return ""

    def verify(self, client, where):
        """Reads every key through this connection."""
        checks = self.expected()
        keys = sorted(checks)
        wrong = []
        reads = [COUNTING[key[:1]][1](key) if key[:1] in COUNTING else ("GET", key) for key in keys]
        for key, value in zip(keys, client.pipeline(reads)):
            if isinstance(value, ErrorReply):
                wrong.append(f"{key.decode()}: {value}")
            elif not checks[key][1](value):
                wrong.append(f"{key.decode()} is {shorten(value)}, right is {shorten(checks[key][0])}"
                             + self.why(key, value))
        wrong += self.wrong_elements(client)
        if wrong:
            raise AssertionError(f"{where}: {len(wrong)} of {len(keys)} keys are wrong:\n  " + "\n  ".join(wrong[:12]))
        return len(keys)

    def wrong_elements(self, client):
        right = {pair: there for worker in self.workers for pair, there in worker.elements.items() if there is not None}
        keys = sorted({key for key, _ in right})
        replies = client.pipeline([COLLECTIONS[key[:1]][2](key) for key in keys], chunk=50)
        found = {}
        for key, reply in zip(keys, replies):
            if isinstance(reply, ErrorReply):
                return [f"{key.decode()}: {reply}"]
            found[key] = collections.Counter(entry[1][1] for entry in reply) if key[:1] == b"T" else collections.Counter(reply)
        return [f"{key.decode()} has {element.decode()} {found[key][element]} times, right is {int(there)}"
                for (key, element), there in right.items() if found[key][element] != int(there)]

    def granted_twice(self):
        return [f"{key.decode()}: {'; '.join(owners)}" for key, owners in self.locks.items() if len(owners) > 1]


def shorten(value):
    text = repr(value)
    return text if len(text) < 120 else text[:50] + " ... " + text[-60:]


def tokens_are_right(value, tokens):
    """All acknowledged tokens in order, others perhaps, nothing else."""
    found = value.split(b",")
    if found.pop() != b"":
        return False
    at = 0
    for token, acknowledged, _ in tokens:
        if at < len(found) and found[at] == token[:-1]:
            at += 1
        elif acknowledged:
            return False
    return at == len(found)
