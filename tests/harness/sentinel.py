"""Clusters whose nodes answer as Sentinel, and a real redis-sentinel to compare them with."""
import os

from harness.client import Client
from harness.cluster import Cluster
from harness.node import Node
from harness.ports import free_port
from harness.wait import wait_for


def ask(address, *command, password=None):
    """One command on a new connection; an error reply is returned."""
    with Client(address, timeout=20) as client:
        if password:
            client.call("AUTH", password)
        return client.ask(*command)


class SentinelCluster(Cluster):
    """The Sentinel ports follow no pattern, so a node knows those of the others only if they tell it."""

    def __init__(self, binary, root, options=(), sentinel_password="", name="node"):
        super().__init__(binary, root, ["--sentinel-password", sentinel_password, *options], name)
        self.sentinel_password = sentinel_password

    def add(self, *options, **where):
        port = free_port()
        node = super().add("--sentinel-port", str(port), *options, **where)
        node.sentinel = (node.host, port)
        return node

    def ask(self, node, *command):
        return ask(node.sentinel, *command, password=self.sentinel_password)

    def named_by(self, node):
        """The node that this one names as the primary, or None."""
        reply = self.ask(node, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
        return reply and next(one for one in self.nodes if one.address == (reply[0].decode(), int(reply[1])))

    def agreed_primary(self, other_than=None, among=None):
        """Waits until these nodes (all live ones by default) name one primary."""
        named = set()

        def agree():
            named.clear()
            named.update(self.named_by(node) for node in among or self.nodes if node.alive)
            return len(named) == 1 and not named & {None, other_than}

        wait_for("the nodes name one primary", agree)
        return named.pop()


def start_redis_sentinel(root, name, primary, stack, password="", replicas=()):
    """A redis-sentinel that watches the Node `primary` as mymaster until `stack` is closed. Returns its address.
    It remembers the Nodes `replicas` as replicas of that primary."""
    path = os.path.join(root, name + ".conf")
    with open(path, "w") as conf:
        conf.write(f"sentinel monitor mymaster {primary.host} {primary.port} 1\n")
        conf.writelines(f"sentinel known-replica mymaster {one.host} {one.port}\n" for one in replicas)
        if password:
            conf.write(f"requirepass {password}\nsentinel auth-pass mymaster {password}\n")
    node = Node("redis-server", root, name, ["--sentinel"], login=[password] if password else [], config=path)
    return stack.enter_context(node).address
