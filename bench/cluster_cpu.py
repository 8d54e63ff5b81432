"""CPU time per operation, summed over three nodes, beside Redis with one master and two asynchronous replicas.

Both get the same load of the same generator: keys drawn evenly from those that are there, values of the same size.
`direct`: every command goes to its key's first owner, as a cluster client sends it. `forwarded`: all connections go
to one node, which passes two of three commands on. W and R: how many replicas have to answer. What replicas do after
the last reply counts too: the clock stops when they have caught up.

The machine's speed drifts, and the first writes after a fill cost up to twice what later ones do. So both stand there
all the time and take turns; the first turn isn't counted, and each line has the medians.

Elements are written to collections of ten (`small`), as sessions, queues and leaderboards are, and to one with five
thousand (`large`), by few connections, so that none waits beyond the cluster's request timeout.
"""

import contextlib
import statistics
import time

from measured_cluster import load, measured_cluster
from report import micro
from servers import running
from harness.wait import wait_for

LEVELS = {"SET": {1: "one", 2: "quorum", 3: "all"}, "GET": {1: "one", 2: "quorum"}}
# BARS of the design: acknowledged by two nodes, depth 16 and 64.
BARS = {("SET", 2, "direct", 16): 0.35, ("SET", 2, "direct", 64): 0.35,
        ("SET", 2, "forwarded", 16): 0.45, ("SET", 2, "forwarded", 64): 0.45}
ELEMENT_WRITES = ["HSET", "SADD", "RPUSH", "ZADD"]
ELEMENT_BAR = 0.8
ELEMENT_DEPTH = 16


class RedisTrio:
    """A master and two replicas that follow it asynchronously."""

    def __init__(self, options, log_words):
        words = ["--save", "", "--repl-diskless-sync-delay", "0", *log_words]
        with contextlib.ExitStack() as stack:
            self.master = stack.enter_context(running("redis-master", options.redis, words))
            following = [*words, "--replicaof", "127.0.0.1", str(self.master.port)]
            self.replicas = [stack.enter_context(running("redis-replica", options.redis, following)) for _ in range(2)]
            for replica in self.replicas:
                wait_for("redis' replicas catch up", lambda: replica.field("master_link_status") == "up", pause=0.01)
            self.stack = stack.pop_all()

    def catch_up(self):
        for replica in self.replicas:
            wait_for("redis' replicas catch up",
                     lambda: replica.field("slave_repl_offset") == self.master.field("master_repl_offset"), pause=0.01)

    def cpu_seconds(self):
        return sum(server.cpu_seconds() for server in (self.master, *self.replicas))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stack.close()


def operations(options, depth):
    return options.operations // 10 if depth == 1 else options.operations


def cost(options, servers, port, verb, depth, **more):
    """Seconds of all servers' CPU per operation."""
    count = operations(options, depth)
    before = servers.cpu_seconds()
    load(options, port, "run", on_one_processor=True, keys=options.keys, size=options.size, depth=depth,
         connections=50, operations=count, writes=100 if verb == "SET" else 0, **more)
    servers.catch_up()
    return (servers.cpu_seconds() - before) / count


def log_directives(log):
    return ["--appendonly", "yes", "--appendfsync", "everysec"] if log == "on" else ["--appendonly", "no", "--save", ""]


def run(options, report):
    for log in options.logs:
        log_words = log_directives(log)
        report.note(f"cpu, log {log}: Redis with two replicas, and three nodes")
        with RedisTrio(options, log_words) as trio, measured_cluster(options, *log_words) as cluster:
            # Replicas have what was sent to them long before the next poll of a Redis replica would be over.
            cluster.catch_up = lambda: time.sleep(0.1)
            load(options, trio.master.port, "fill", keys=options.keys, size=options.size)
            trio.catch_up()
            cluster.fill(options, options.keys, options.size)
            ways = {"direct": {"owners": cluster.owners_file()}, "forwarded": {}}
            for verb, levels in LEVELS.items():
                for level, name in levels.items():
                    cluster.configure("write-consistency" if verb == "SET" else "read-consistency", name)
                    for way, more in ways.items():
                        for depth in options.depths:
                            turns = [(cost(options, cluster, cluster.nodes[0].port, verb, depth, **more),
                                      cost(options, trio, trio.master.port, verb, depth))
                                     for _ in range(options.turns + 1)][1:]
                            figure, anchor = (statistics.median(side) for side in zip(*turns))
                            what = f"CPU of {verb}, {'W' if verb == 'SET' else 'R'}={level}, {way}, depth {depth}"
                            report.line(f"{what}, log {log}", figure, micro, anchor, "Redis + 2 replicas",
                                        BARS.get((verb, level, way, depth)))
            cluster.check_alive()


def element_cost(options, servers, port, sizes, command, **more):
    """Seconds of all servers' CPU per operation."""
    before = servers.cpu_seconds()
    load(options, port, "run", on_one_processor=True, size=options.element_size, depth=ELEMENT_DEPTH, into=command,
         **sizes, **more)
    servers.catch_up()
    return (servers.cpu_seconds() - before) / sizes["operations"]


def run_types(options, report):
    shapes = {"small": {"keys": max(options.keys // 10, 1000), "elements": 10, "connections": 50,
                        "operations": options.operations},
              "large": {"keys": 1, "elements": 5000, "connections": 4,
                        "operations": max(options.operations // 20, 1000)}}
    for log in options.logs:
        log_words = log_directives(log)
        report.note(f"types, log {log}: Redis with two replicas, and three nodes")
        for shape, sizes in shapes.items():
            for command in ELEMENT_WRITES:
                with RedisTrio(options, log_words) as trio, measured_cluster(options, *log_words) as cluster:
                    cluster.catch_up = lambda: time.sleep(0.1)
                    cluster.configure("write-consistency", "quorum")
                    for port in (trio.master.port, cluster.nodes[0].port):
                        load(options, port, "fill", size=options.element_size, into=command, depth=ELEMENT_DEPTH,
                             keys=sizes["keys"], elements=sizes["elements"], connections=4)
                    trio.catch_up()
                    owners = cluster.owners_file()
                    turns = [(element_cost(options, cluster, cluster.nodes[0].port, sizes, command, owners=owners),
                              element_cost(options, trio, trio.master.port, sizes, command))
                             for _ in range(options.turns + 1)][1:]
                    figure, anchor = (statistics.median(side) for side in zip(*turns))
                    what = f"CPU of {command}, W=2, direct, depth {ELEMENT_DEPTH}, {shape}, log {log}"
                    report.line(what, figure, micro, anchor, "Redis + 2 replicas", ELEMENT_BAR)
                    cluster.check_alive()
