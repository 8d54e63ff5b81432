#!/usr/bin/python3
"""Three nodes of an earlier release become the present one, one after another, while clients write through all of them:
nothing acknowledged may be lost. By hand, since it needs the earlier release's server.

usage: upgrade_test.py OLD_SERVER NEW_SERVER
"""
import sys
import threading
import time

from cluster_harness import Cluster, ErrorReply, Gone, Workplace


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


def refuses_collections(cluster):
    """Whether each node that runs the new program names one that doesn't."""
    try:
        cluster.nodes[0].call("SADD", "set", "member")
    except ErrorReply as error:
        return "knows strings only" in str(error)
    return False


def check(cluster, writers):
    for node in cluster.nodes:
        with node.client() as client:
            for keys in writers.kept:
                found = client.pipeline([("GET", key) for key in keys])
                lost = [key for key, value in zip(keys, found) if value != key.encode()]
                assert not lost, f"{node.name} has lost {len(lost)} of {len(keys)} keys: {lost[:5]}"
            count, least = int(client.call("GET", "counter")), sum(writers.counted)
            assert least <= count <= least + sum(writers.in_doubt), f"{node.name}: counted to {count}, at least {least}"


def main():
    old, new = sys.argv[1:]
    with Workplace("upgrade") as root:
        cluster = Cluster(old, root).form(3)
        writers = Writers(cluster.nodes)
        try:
            for node in cluster.nodes:
                time.sleep(2)
                node.is_away()
                node.terminate()
                node.binary = new
                node.start().wait_ready()
                cluster.wait_settled()
                if node is not cluster.nodes[-1]:
                    assert refuses_collections(cluster), "an old node would be sent a collection"
                print(f"{node.name} runs the new program", flush=True)
            time.sleep(2)
        finally:
            writers.stop()
        cluster.wait_settled()
        assert cluster.nodes[0].call("SADD", "set", "member") == 1
        check(cluster, writers)
        cluster.check_alive()
        cluster.stop()
        print(f"{sum(map(len, writers.kept))} keys and {sum(writers.counted)} increments are there on 3 nodes")


if __name__ == "__main__":
    main()
