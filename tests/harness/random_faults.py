"""Kills, freezes and cuts off random nodes of a cluster whose nodes have network namespaces of their own."""
import collections
import time

from harness.client import ErrorReply, Gone
from harness.wait import wait_for


class Faults:
    def __init__(self, cluster, network, rng):
        self.cluster, self.network, self.rng = cluster, network, rng
        self.places = {}
        self.counts = collections.Counter()

    def add_node(self):
        place = self.network.place()
        node = self.cluster.add(host=place.host, prefix=place.prefix)
        self.places[node] = place
        return node

    def victim(self):
        """Half of the time the preferred leader, which leads unless it has just failed."""
        if self.rng.random() < 0.5:
            return self.rng.choice(self.cluster.nodes)
        try:
            return self.cluster.primary_of(0)
        except (Gone, ErrorReply, StopIteration):
            return self.cluster.nodes[0]

    def kill(self, nodes=None):
        nodes = nodes or [self.victim()]
        for node in nodes:
            node.kill()
        time.sleep(self.rng.uniform(0, 3))
        for node in nodes:
            node.start()
        for node in nodes:
            node.wait_ready()

    def kill_two(self):
        self.kill(self.rng.sample(self.cluster.nodes, 2))

    def freeze(self):
        node = self.victim()
        node.freeze()
        time.sleep(0.1 * 50 ** self.rng.random())  # 0.1 to 5 s, most near the failure detector's timeouts
        node.thaw()

    def cut(self):
        self.network.cut([self.places[self.victim()]])
        self.heal_later()

    def cut_one_way(self):
        source = self.victim()
        others = [self.places[node] for node in self.cluster.nodes if node is not source]
        self.network.cut_one_way(self.places[source], self.rng.sample(others, self.rng.randint(1, len(others))))
        self.heal_later()

    def heal_later(self):
        time.sleep(self.rng.uniform(0.3, 8))
        self.network.heal()

    def join(self):
        """Faults go on while the data moves."""
        self.add_node()
        self.counts["join"] += 1

    def drain(self):
        node = self.cluster.nodes[2]
        self.cluster.wait_settled(seconds=180)
        node.call("TORC.DRAIN")
        staying = len(self.cluster.nodes) - 1
        wait_for("the drained node has left", lambda: len(self.cluster.nodes[0].ring()["members"]) == staying, 180)
        self.cluster.remove(node)  # it goes on forwarding for its clients
        self.counts["drain"] += 1
        return node

    def run_until(self, end):
        faults = [self.kill] * 4 + [self.freeze] * 4 + [self.cut] * 2 + [self.cut_one_way, self.kill_two]
        while time.monotonic() < end:
            fault = self.rng.choice(faults)
            fault()
            self.counts[fault.__name__] += 1
            time.sleep(self.rng.uniform(0.2, 4))
            self.cluster.check_alive()
