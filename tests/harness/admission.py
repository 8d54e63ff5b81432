"""Checks that a cluster refuses strangers and readmits its members."""
import os

from harness.node import Node
from harness.wait import wait_for

NO_PASSWORD = "no password in common. Give all nodes the same requirepass"
PROTECTED = "protected mode admits only nodes on the same machine"
# No administrator has a password.
ONLY_AN_APPLICATION = ["--user", "default", "on", "nopass", "~*", "+@all", "-acl",
                       "--user", "app", "on", ">app", "~app:*", "+@read"]


def check_refused(cluster, reason, *options, binary=None, **where):
    """Starts a node with the cluster as its seeds: each seed must turn it away, for the reason in its log."""
    cluster.started += 1
    seeds = ",".join(node.bus for node in cluster.nodes)
    stranger = Node(binary or cluster.binary, cluster.root, f"stranger{cluster.started}",
                    [*cluster.options, "--cluster-seeds", seeds, *options], **where).start()
    try:
        stranger.wait_ready()

        def refused_by_all():
            assert not stranger.ring()["members"], "the stranger was let in"
            lines = stranger.log_end(1000).splitlines()
            return all(any(node.bus in line and reason in line for line in lines) for node in cluster.nodes)

        wait_for(f"the stranger's log says '{reason}'", refused_by_all)
        for node in cluster.nodes:
            assert len(node.members()) == len(cluster.nodes), f"{node.name} lists the stranger"
    finally:
        stranger.kill()


def stored_keys(node):
    """Counts the members in cluster-keys. Each takes 40 bytes, and the rest of the file less than 80."""
    return os.path.getsize(os.path.join(node.directory, "cluster-keys")) // 40 - 1


def join_while_one_is_down(cluster, **where):
    """Returns two members that have never met: one that is still down, and one that has joined meanwhile."""
    absent, *others = cluster.nodes
    wait_for("the first node has stored its keys", lambda: stored_keys(absent) == len(others))
    absent.kill()
    joiner = cluster.add(**where)
    wait_for("the others have met the joiner", lambda: stored_keys(joiner) >= len(others)
             and all(stored_keys(node) > len(others) for node in others))
    return absent, joiner


def restart(cluster, node, *options):
    node.terminate()
    node.start(*options).wait_ready()
    cluster.wait_settled()
