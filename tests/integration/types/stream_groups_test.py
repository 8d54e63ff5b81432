#!/usr/bin/python3
"""A stream with many groups, consumers and pending entries answers as redis-server does and logs little: alone,
for a Redis replica, on a cluster, and while a cluster of the second release is upgraded.

usage: stream_groups_test.py SERVER [SCENARIO ...]
       stream_groups_test.py SERVER upgrade OLD_SERVER
"""
import random
import sys

from harness.client import ErrorReply, as_map
from harness.cluster import PATIENT, Cluster
from harness.node import Node, Workplace
from harness.wait import wait_for

KEY = "jobs"
GROUPS = 40
CONSUMERS = 500  # of the first group
ENTRIES = 3000  # of 100 bytes, which makes a collection that replicas copy page by page


def fill(client):
    commands = [("XADD", KEY, f"{i}-0", "job", i, "text", "x" * 90) for i in range(1, ENTRIES + 1)]
    commands += [("XGROUP", "CREATE", KEY, f"g{i}", 0) for i in range(GROUPS)]
    commands += [("XREADGROUP", "GROUP", "g0", f"c{i}", "COUNT", 4, "STREAMS", KEY, ">") for i in range(CONSUMERS)]
    errors = [reply for reply in client.pipeline(commands, 50) if isinstance(reply, ErrorReply)]
    assert not errors, errors[0]


def state_of(node):
    """Everything about the stream that doesn't depend on the clock."""
    with node.client(60) as client:
        state = [client.call("XRANGE", KEY, "-", "+")]
        for group in map(as_map, client.call("XINFO", "GROUPS", KEY)):
            pending = client.call("XPENDING", KEY, group["name"], "-", "+", 100_000)
            state.append((group["name"], group["last-delivered-id"], client.call("XPENDING", KEY, group["name"]),
                          [entry[:2] for entry in pending]))
        return state


class Comparison:
    """Gives a redis-server the same commands as the server under test."""

    def __init__(self, root):
        self.oracle = Node("redis-server", root, "oracle", ["--save", ""]).start().wait_ready()
        self.random = random.Random(1)
        self.last_ms = ENTRIES
        with self.oracle.client() as client:
            fill(client)

    def command(self):
        pick = self.random
        group, consumer = f"g{pick.choice([0, 0, 0, 1, 2])}", f"c{pick.randrange(CONSUMERS + 50)}"
        ids = [f"{pick.randint(1, 2500)}-0" for _ in range(3)]
        self.last_ms += 1
        return pick.choice([
            ("XADD", KEY, f"{self.last_ms}-0", "job", pick.random(), "text", ""),
            ("XREADGROUP", "GROUP", group, consumer, "COUNT", 5, "STREAMS", KEY, ">"),
            ("XREADGROUP", "GROUP", group, consumer, "STREAMS", KEY, 0),
            ("XACK", KEY, group, *ids),
            ("XCLAIM", KEY, group, consumer, 0, *ids),
            ("XAUTOCLAIM", KEY, group, consumer, 0, ids[0], "COUNT", 3, "JUSTID"),
            ("XDEL", KEY, ids[0]),
            ("XRANGE", KEY, ids[0], "+", "COUNT", 2),
            ("XGROUP", "DELCONSUMER", KEY, group, consumer),
            ("XGROUP", "DESTROY", KEY, f"g{pick.randrange(3, 10 * GROUPS)}"),
        ])

    def run(self, node, steps):
        with node.client(60) as client, self.oracle.client() as oracle:
            for _ in range(steps):
                command = self.command()
                assert client.call(*command) == oracle.call(*command), command
        self.check(node)

    def check(self, node):
        assert state_of(node) == state_of(self.oracle), f"{node.name} has another stream"

    def run_with_each_away(self, cluster):
        """Each node coordinates in turn, with what it has received as a replica."""
        for node in cluster.nodes:
            node.terminate()
            self.run(next(other for other in cluster.nodes if other is not node), 60)
            node.start().wait_ready()
            cluster.wait_settled()


def check_logged_bytes(writer, nodes):
    """The consumers alone take 24 KB."""
    for command in [("XADD", KEY, "*", "job", 1), ("XACK", KEY, "g0", "900-0", "901-0"),
                    ("XREADGROUP", "GROUP", "g0", "c7", "COUNT", 1, "STREAMS", KEY, ">")]:
        before = [int(node.info("everything")["log_bytes_written"]) for node in nodes]
        writer.call(*command)
        logged = [int(node.info("everything")["log_bytes_written"]) - at for node, at in zip(nodes, before)]
        assert 0 < max(logged) < 10_000, (command, logged)


def alone(server, root):
    comparison = Comparison(root)
    node = Node(server, root, "node", ["--appendonly", "yes"]).start().wait_ready()
    with node.client(60) as client:
        fill(client)
    replica = Node("redis-server", root, "replica", ["--save", "", "--replicaof", node.host, str(node.port)])
    replica.start().wait_ready()
    wait_for("the replica is attached", lambda: replica.info("replication")["master_link_status"] == "up")
    comparison.run(node, 1000)
    assert node.call("WAIT", 1, 10_000) == 1
    wait_for("the replica has it all", lambda: state_of(replica) == state_of(node))
    replica.kill()
    node.kill()
    node.start().wait_ready()
    comparison.run(node, 200)
    check_logged_bytes(node, [node])


def on_a_cluster(server, root):
    """The cluster gets the stream as a replica of the redis-server."""
    comparison = Comparison(root)
    cluster = Cluster(server, root, PATIENT).form(3)
    first = cluster.nodes[0]
    first.call("REPLICAOF", *comparison.oracle.address)
    wait_for("the copy is complete", lambda: first.info("replication")["master_link_status"] == "up")
    first.call("REPLICAOF", "NO", "ONE")
    comparison.run(first, 200)
    comparison.run_with_each_away(cluster)
    check_logged_bytes(first, cluster.nodes)


def upgrade(server, root, old_server):
    comparison = Comparison(root)
    cluster = Cluster(old_server, root, PATIENT).form(3)
    with cluster.nodes[0].client(60) as client:
        fill(client)
    for node in cluster.nodes[:2]:
        node.terminate()
        node.binary = server
        node.start().wait_ready()
        cluster.wait_settled()
        comparison.run_with_each_away(cluster)

    # A node of the second release that joins now copies the pages of an upgraded one.
    cluster.nodes[2].terminate()
    cluster.nodes[2].binary = server
    cluster.nodes[2].start().wait_ready()
    cluster.wait_settled()
    comparison.run(cluster.nodes[2], 60)
    replaced = cluster.nodes[0]
    replaced.kill()
    cluster.remove(replaced)
    cluster.add("--cluster-replace", replaced.name_in_cluster)
    cluster.wait_settled(seconds=120)
    comparison.run_with_each_away(cluster)
    cluster.check_alive()


def main():
    server, *names = sys.argv[1:]
    if names[:1] == ["upgrade"]:
        with Workplace("stream-groups") as root:
            return upgrade(server, root, names[1])
    for scenario in (alone, on_a_cluster):
        if not names or scenario.__name__ in names:
            with Workplace("stream-groups") as root:
                scenario(server, root)


if __name__ == "__main__":
    main()
