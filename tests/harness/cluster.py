"""Starts, stops, freezes and looks at real clusters: N processes of one torc-server, each with its own directory.

Nothing here outlives the test: every process dies with the test's own (PR_SET_PDEATHSIG).
"""
import contextlib
import re
import signal
import time

from harness.client import ErrorReply, Gone, as_map
from harness.node import Node, Workplace
from harness.wait import wait_for

SUSPICION = re.compile(r"\d+:M (?P<when>\d+ \w+ \d+ [\d:]+)\.(?P<ms>\d+) . "
                       r"(Node (?P<subject>[0-9a-f]{40}): \w+: (no answer for|unreachable for)|\S+ did not run for)")
# For tests that take any error as a fault: that the machine is busy isn't one.
PATIENT = ["--cluster-request-timeout", "10000"]
MINORITY = ("INDOUBT", "NOREPLICAS", "LOADING")


def end_provisional(node):
    """Lets all nodes of the node's ring coordinate, if that ring is provisional."""
    def is_provisional():
        return node.ring().get("mode") == b"provisional"

    if is_provisional():
        node.call("TORC.RING", "COORDINATORS", "AUTO")
        wait_for("the ring is no longer provisional", lambda: not is_provisional())


class Cluster:
    """Nodes of one ring. The first founds it; those that come later are given all others as seeds.

    All nodes coordinate, as after a cluster client's first call, unless the ring is left `provisional`."""

    def __init__(self, binary, root, options=(), name="node", provisional=False):
        self.provisional = provisional
        self.binary = binary
        self.root = root
        self.name = name
        self.options = ["--cluster-enabled", "yes", "--appendonly", "yes", "--anti-entropy-interval", "5", *options]
        self.nodes = []
        self.names = {}  # of all that ever belonged to it
        self.started = 0

    def add(self, *options, **where):
        """Starts a node and returns it when it is in the ring; data may still be on its way to it."""
        seeds = ",".join(node.bus for node in self.nodes)
        node = Node(self.binary, self.root, f"{self.name}{self.started + 1}",
                    [*self.options, *(["--cluster-seeds", seeds] if seeds else []), *options], **where)
        self.started += 1
        node.start().wait_ready()
        if "--cluster-enabled" in self.options:
            wait_for(f"{node.name} is let in", lambda: node.ring()["members"])
            if not self.provisional and not self.nodes:
                end_provisional(node)
            node.name_in_cluster = node.id()
            self.names[node.name_in_cluster] = node
        self.nodes.append(node)
        return node

    def form(self, count, seconds=60):
        for _ in range(count):
            self.add()
        self.wait_settled(seconds=seconds)
        return self

    def remove(self, node):
        self.nodes.remove(node)

    def why_unsettled(self, members):
        """Empty when every live node sees a ring of so many members, at rest, with nothing left to settle."""
        epochs = set()
        living = sum(node.alive for node in self.nodes)
        for node in self.nodes:
            if not node.alive:
                continue
            try:
                ring = node.ring()
                epochs.add(ring["epoch"])
                if ring["move"] is not None:
                    return f"{node.name}: the ring is moving ({as_map(ring['move'])})"
                if len(ring["members"]) != members:
                    return f"{node.name}: {len(ring['members'])} members"
                heard = [member for member in node.members()
                         if member["ring"] == b"member" and member["state"] != b"down"]
                if len(heard) != living:
                    return f"{node.name}: hears {len(heard)} of {living} members"
                for member in heard:
                    if member["state"] != b"alive":
                        return f"{node.name}: {member['client']} is {member['state']}"
                    if member["unsettled-shards"] != 0:
                        return f"{node.name}: {member['client']} has {member['unsettled-shards']} unsettled shards"
            except (Gone, ErrorReply) as error:
                return f"{node.name}: {error}"
        return "" if len(epochs) == 1 else f"different epochs: {epochs}"

    def wait_settled(self, members=None, seconds=60):
        members = members or len(self.nodes)
        wait_for(lambda: f"the cluster comes to rest: {self.why_unsettled(members)}",
                 lambda: not self.why_unsettled(members), seconds)

    def wait_for_leaders(self):
        """Waits until every consensus group has a leader, and has copied its state to its replicas."""
        wait_for("all groups have leaders", lambda: all(
            node.info("linearizable").get("linearizable_groups_" + name) == "0"
            for node in self.nodes for name in ("without_leader", "transferring")))

    def slot_map(self):
        """CLUSTER SLOTS. A ring that was left provisional is asked as by the `torc` tool, so that it stays so."""
        with self.nodes[0].client(20) as client:
            if self.provisional:
                client.call("CLIENT", "SETNAME", "torc-tool")
            return client.call("CLUSTER", "SLOTS")

    def primary_of(self, slot):
        owner = next(entry[2] for entry in self.slot_map() if entry[0] <= slot <= entry[1])
        with_port = [node for node in self.nodes if node.port == owner[1]]  # in network namespaces, that is all
        return next(node for node in with_port if len(with_port) == 1 or node.host == owner[0].decode())

    def coordinator(self):
        """The node that coordinates all keys."""
        ids = {entry[2][2] for entry in self.slot_map()}
        assert len(ids) == 1, f"several nodes coordinate: {ids}"
        return self.primary_of(0)

    def switch_to(self, node):
        """Makes the node coordinate all keys, by sending it the first command over two slots."""
        node.call("LMPOP", 2, "{a}absent", "{b}absent", "LEFT")
        self.wait_settled()
        assert self.coordinator() is node

    def restart(self, nodes, kill=False):
        """Stops each node in turn for a second, and waits until it is in sync again."""
        for node in nodes:
            if kill:
                node.kill()
            else:
                node.terminate()
            time.sleep(1)
            node.start().wait_ready()
            self.wait_settled()

    def drain(self, node):
        """Takes the node out of the ring, and stops it."""
        node.call("TORC.DRAIN")
        wait_for(f"{node.name} has left the ring", lambda: len(node.ring()["members"]) < len(self.nodes), 180)
        self.remove(node)
        node.terminate()
        self.wait_settled(seconds=180)

    def change_members(self, others):
        """Restarts these nodes in turn, adds a node, and drains the first of them."""
        self.restart(others)
        self.add()
        self.wait_settled(seconds=180)
        self.drain(others[0])

    def misjudged(self):
        """What nodes said of others that were there all the time, and of their own pauses: then the machine was too
        busy for them, and for a moment two may have decided for one key."""
        found = []
        for node in self.nodes:
            with open(node.log, errors="replace") as log:
                for line in log:
                    said = SUSPICION.match(line)
                    if said is None:
                        continue
                    when = time.mktime(time.strptime(said["when"], "%d %b %Y %H:%M:%S")) + int(said["ms"]) / 1000
                    subject = node if said["subject"] is None else self.names.get(said["subject"])
                    if subject is not None and not subject.was_away(when):
                        found.append(f"{node.name}: {line.strip()}")
        return found

    def check_alive(self):
        for node in self.nodes:
            if node.process.poll() not in (None, -signal.SIGKILL):
                raise AssertionError(f"{node.name} ended by itself with status {node.process.returncode}; "
                                     f"the end of its log:\n{node.log_end()}")

    def stop(self):
        for node in self.nodes:
            if node.process is not None and node.process.poll() is None:
                node.process.kill()
                node.process.wait()


def default_cluster(binary, root, *options, provisional=True):
    """Returns three nodes with default settings, the node for an application to use, and the two others. The
    application's node doesn't coordinate the first slot. The founder comes last."""
    cluster = Cluster(binary, root, provisional=provisional)
    cluster.options = ["--cluster-enabled", "yes", *options]
    cluster.form(3)
    own = next(node for node in cluster.nodes if node is not cluster.primary_of(0))
    return cluster, own, [node for node in reversed(cluster.nodes) if node is not own]


def sharded_cluster(binary, root, *options, nodes=5, linearizable=False):
    """More nodes than copies, so that commands on several slots run as transactions."""
    cluster = Cluster(binary, root)
    cluster.options = ["--cluster-enabled", "yes", *options]
    cluster.form(nodes, seconds=180)
    if linearizable:
        wait_for("all keys are linearizable", lambda: _is_ok(cluster.nodes[0], "TORC.RING", "LINEARIZABLE", "ADD", ""))
        cluster.wait_settled(seconds=180)
    return cluster


def _is_ok(node, *command):
    with node.client(60) as client:
        return client.ask(*command) == b"OK"


@contextlib.contextmanager
def three_nodes(binary, *options):
    """Yields a cluster in a directory of its own, and checks afterwards that no node has ended by itself."""
    with Workplace("cluster") as root:
        cluster = Cluster(binary, root, options)
        try:
            yield cluster.form(3)
            cluster.check_alive()
        finally:
            cluster.stop()


def form_apart(cluster, network, nodes):
    """Each node in a network namespace of its own; returns these places."""
    places = [network.place() for _ in range(nodes)]
    for place in places:
        cluster.add("--protected-mode", "no", host=place.host, port=6379, prefix=place.prefix)
    cluster.wait_settled()
    return places


def check_equal(cluster, seconds=60):
    """Repairs, and compares the hash trees' roots that all owners of each shard report."""
    for node in cluster.nodes:  # after a long run tombstones would go between one node's report and the next one's
        node.call("CONFIG", "SET", "tombstone-horizon", 30 * 86400)
        if node.call("CONFIG", "GET", "early-reaping")[1:] == [b"auto"]:
            node.call("CONFIG", "SET", "early-reaping", "no")
    deadline = time.monotonic() + seconds
    while True:
        roots = {}
        why = ""
        for node in cluster.nodes:
            report = as_map(node.call("TORC.REPAIR", timeout=60))
            if report["incomplete"] != 0:
                why = f"{node.name}: {report['incomplete']} shards weren't compared with all owners"
            for first, _, root, _ in report["shards"]:
                roots.setdefault(first, {})[node.name] = root
        different = {first: found for first, found in roots.items() if len(set(found.values())) > 1}
        if different:
            why = f"{len(different)} of {len(roots)} shards differ, such as {next(iter(different.items()))}"
        if not why:
            if len(roots) != 1024:
                raise AssertionError(f"{len(roots)} shards were reported")
            return
        if time.monotonic() > deadline:
            raise AssertionError(f"replicas don't become equal within {seconds} s: {why}")
        time.sleep(0.5)


def insist(node, level, *command):
    """Until it's acknowledged: nodes take their time to find out who is there."""
    deadline = time.monotonic() + 60
    while True:
        try:
            return node.call("TORC.WITH", "R", level, "W", level, *command)
        except ErrorReply as error:
            if error.code not in MINORITY or time.monotonic() > deadline:
                raise
        time.sleep(0.2)


def tag_of(node, prefix):
    """A hash tag whose first owner is this node."""
    own_id = node.call("CLUSTER", "MYID")  # in network namespaces, all nodes have the same port
    ranges = [(first, last) for first, last, owner, *_ in node.call("CLUSTER", "SLOTS") if owner[2] == own_id]
    for number in range(1000):
        tag = f"{{{prefix}:{number}}}"
        slot = node.call("CLUSTER", "KEYSLOT", tag)
        if any(first <= slot <= last for first, last in ranges):
            return tag
    raise AssertionError(f"{node.name} is the first owner of nothing")
