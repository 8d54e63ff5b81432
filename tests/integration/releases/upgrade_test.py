#!/usr/bin/python3
"""Three nodes of an earlier release become the present one, one after another, while clients write through all of them:
nothing acknowledged may be lost, and afterwards the bus admits no stranger. Needs the earlier release's server, and
root for network namespaces.

usage: upgrade_test.py OLD_SERVER NEW_SERVER [SCENARIO ...]
"""
import os
import sys
import threading
import time

from harness.admission import NO_PASSWORD, PROTECTED, check_refused, restart
from harness.client import ErrorReply, Gone
from harness.cluster import Cluster
from harness.network import Network
from harness.node import Workplace
from harness.wait import wait_for

OLD_REFUSAL = "a different cluster-secret"  # the closest reason that releases without member keys know


class Writers:
    """One thread for each node: it sets keys of its own, each once, and counts."""

    def __init__(self, nodes):
        self.kept = [[] for _ in nodes]  # keys whose SET was acknowledged
        self.counted = [0 for _ in nodes]  # INCRs
        self.in_doubt = [0 for _ in nodes]
        self.stopping = False
        self.threads = [threading.Thread(target=self.write, args=(number, node)) for number, node in enumerate(nodes)]
        for thread in self.threads:
            thread.start()

    def write(self, number, node):
        client = None
        written = 0
        while not self.stopping:
            written += 1
            key = f"key:{number}:{written}"
            try:
                client = client or node.client()
                client.call("SET", key, key)
                self.kept[number].append(key)
                self.in_doubt[number] += 1
                client.call("INCR", "counter")
                self.counted[number] += 1
                self.in_doubt[number] -= 1
            except ErrorReply as error:
                if error.code not in ("INDOUBT", "NOREPLICAS", "LOADING", "CLUSTERDOWN"):
                    raise
            except Gone:
                client = None
                time.sleep(0.05)

    def stop(self):
        self.stopping = True
        for thread in self.threads:
            thread.join()


def refusal_of_collections(cluster):
    """Empty if the first node takes one."""
    try:
        cluster.nodes[0].call("SADD", "early set", "member")
    except ErrorReply as error:
        return str(error)
    return ""


def has_member_keys(node):
    """True from release 2e24f33 on, which also brought databases and the present reasons for a refusal."""
    return os.path.exists(os.path.join(node.directory, "cluster-keys"))


def has_databases(node):
    try:
        return node.call("SELECT", 1) == b"OK"
    except ErrorReply as error:
        assert "have been upgraded" in str(error), error
        return False


def check_databases(cluster):
    for node in cluster.nodes:
        wait_for(f"{node.name} enables databases", lambda n=node: has_databases(n))
        with node.client() as client:
            count = client.pipeline([("SELECT", 1), ("INCR", "counter"), ("DBSIZE",)])[1:]
        assert count == [cluster.nodes.index(node) + 1, 1], count


def check(cluster, writers):
    for node in cluster.nodes:
        with node.client() as client:
            for keys in writers.kept:
                found = client.pipeline([("GET", key) for key in keys])
                lost = [key for key, value in zip(keys, found) if value != key.encode()]
                assert not lost, f"{node.name} has lost {len(lost)} of {len(keys)} keys: {lost[:5]}"
            count, least = int(client.call("GET", "counter")), sum(writers.counted)
            assert least <= count <= least + sum(writers.in_doubt), f"{node.name}: counted to {count}, at least {least}"


def upgrade(cluster, new, after_first=lambda: None):
    """Returns whether the old release had member keys."""
    cluster.wait_settled()
    had_keys = has_member_keys(cluster.nodes[0])
    knows_strings_only = bool(refusal_of_collections(cluster))
    old_nodes = list(cluster.nodes)
    cluster.binary = new
    writers = Writers(old_nodes)
    try:
        for node in old_nodes:
            time.sleep(2)
            node.is_away()
            node.binary = new
            restart(cluster, node)
            if knows_strings_only and node is not old_nodes[-1]:
                assert "knows strings only" in refusal_of_collections(cluster), "an old node would be sent a collection"
            if not had_keys and node is not old_nodes[-1]:
                assert not has_databases(node), "an old node would show keys of database 1 in database 0"
            print(f"{node.name} runs the new program", flush=True)
            if node is old_nodes[0]:
                after_first()
        time.sleep(2)
    finally:
        writers.stop()
    cluster.wait_settled()
    assert cluster.nodes[0].call("SADD", "set", "member") == 1
    check_databases(cluster)
    check(cluster, writers)
    cluster.check_alive()
    print(f"{sum(map(len, writers.kept))} keys and {sum(writers.counted)} increments are on all nodes", flush=True)
    for node in [] if had_keys else old_nodes:
        wait_for(f"{node.name} ends its upgrade", lambda n=node: "presented their keys" in n.log_end(10000))
    return had_keys


def with_a_password(cluster, old, new):
    """One node has a password of its own, if the earlier release allows that."""
    first = cluster.add("--requirepass", "pw", login=["pw"])
    for password in ("pw", "pw" if has_member_keys(first) else "another"):
        cluster.add("--requirepass", password, login=[password])
    had_keys = upgrade(cluster, new)
    restart(cluster, cluster.nodes[2])
    check_refused(cluster, NO_PASSWORD)
    check_refused(cluster, NO_PASSWORD if had_keys else OLD_REFUSAL, binary=old)


def on_several_hosts(cluster, old, new):
    """Without a password, and in protected mode."""
    with Network() as network:
        def elsewhere():
            place = network.place()
            return {"host": place.host, "port": 6379, "prefix": place.prefix, "unix_socket": True}

        # A release with member keys admits other hosts only while protected mode is off.
        for _ in range(3):
            cluster.add("--protected-mode", "no", **elsewhere())
        for node in cluster.nodes:
            node.options += ["--protected-mode", "yes"]
        had_keys = upgrade(cluster, new)
        restart(cluster, cluster.nodes[0])
        check_refused(cluster, PROTECTED, **elsewhere())
        check_refused(cluster, PROTECTED if had_keys else OLD_REFUSAL, binary=old, **elsewhere())


def with_nodes_joining(cluster, old, new):
    """In the middle of the upgrade one new node joins through an upgraded seed, and one through an old seed."""
    def join():
        for seed in cluster.nodes[:2]:
            cluster.add("--requirepass", "pw", "--cluster-seeds", seed.bus, login=["pw"])
            cluster.wait_settled()

    for _ in range(2):
        cluster.add("--requirepass", "pw", login=["pw"])
    had_keys = upgrade(cluster, new, join)
    check_refused(cluster, NO_PASSWORD if had_keys else OLD_REFUSAL, binary=old)


def joining_a_new_ring(cluster, old, new):
    """The earlier release can't read a provisional ring, so its admission ends that mode."""
    secret = ("--cluster-secret", "secret")
    cluster.binary, cluster.provisional = new, True
    for _ in range(2):
        cluster.add(*secret)
    cluster.wait_settled()
    cluster.nodes[0].call("SET", "key", "value")
    assert cluster.nodes[0].ring()["mode"] == b"provisional"
    cluster.binary = old
    joiner = cluster.add(*secret)
    cluster.wait_settled()
    assert cluster.nodes[0].ring()["mode"] == b"undecided"
    assert joiner.call("GET", "key") == b"value"


def with_linearizable_keys(cluster, old, new):
    """Runs only when it is named, since it needs release 2e24f33 or a later one."""
    cluster.add("--cluster-linearizable", "yes")
    upgrade(cluster.form(2), new)


def main():
    old, new, *chosen = sys.argv[1:]
    usual = (with_a_password, on_several_hosts, with_nodes_joining, joining_a_new_ring)
    scenarios = {one.__name__: one for one in (*usual, with_linearizable_keys)}
    for name in chosen or [one.__name__ for one in usual]:
        print(name, flush=True)
        with Workplace("upgrade") as root:
            cluster = Cluster(old, root)
            try:
                scenarios[name](cluster, old, new)
            finally:
                cluster.stop()


if __name__ == "__main__":
    main()
