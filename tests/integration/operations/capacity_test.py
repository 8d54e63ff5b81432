#!/usr/bin/python3
"""`torc capacity` against the truth: a real server is filled with what was asked about, and its memory and disk are
looked at.

usage: capacity_test.py SERVER TORC [--quick] [--megabytes N] [--only WORD]

Prints a line for each shape of data: what was foretold, what came, and how far off that is. Fails beyond 10 %.
Then it checks that busy nodes of the advised size keep all values in memory, and that their peak fits.
"""
import argparse
import json
import os
import random
import re
import struct
import subprocess
import time

from harness.cluster import PATIENT, Cluster
from harness.node import Node, Workplace, figure
from harness.wait import wait_for

# Type, key, value and field in bytes, elements.
SHAPES = [("string", 16, 10, 0, 1), ("string", 30, 100, 0, 1), ("string", 20, 20000, 0, 1),
          ("hash", 20, 20, 8, 10), ("hash", 20, 40, 12, 20000), ("list", 20, 20, 0, 10), ("list", 20, 50, 0, 20000),
          ("set", 20, 16, 0, 10), ("set", 20, 30, 0, 20000), ("zset", 20, 16, 0, 10), ("zset", 20, 30, 0, 20000),
          ("stream", 20, 40, 5, 10), ("stream", 20, 40, 5, 5000)]
ON_A_CLUSTER = [("string", 30, 100, 0, 1), ("hash", 20, 20, 8, 10), ("zset", 20, 30, 0, 1000)]
QUICK = SHAPES[1:2] + SHAPES[3:4] + SHAPES[6:8] + SHAPES[10:12]
# Nodes, and the shape of keys that all expire.
BUSY = [(1, ("string", 20, 100, 0, 1)), (3, ("string", 20, 1000, 0, 1)), (3, ("hash", 20, 200, 8, 10))]
ALLOWED = 0.10
LETTERS = b"abcdefghijklmnopqrstuvwxyz"
NOISE = bytes(random.Random(1).choices(LETTERS, k=1 << 20))


def text(number, size):
    """Text of this size; of different numbers different ones, as far as it has room."""
    begin = b""
    while number and len(begin) < size:
        number, digit = divmod(number, 26)
        begin += LETTERS[digit:digit + 1]
    place = random.randrange(len(NOISE) - size)
    return begin + NOISE[place:place + size - len(begin)]


def command(shape, name):
    """One that makes the whole value, so that nothing is overwritten."""
    kind, _, value, field, elements = shape
    if kind == "string":
        return ["SET", name, text(0, value)]
    words = {"hash": ["HSET", name], "list": ["RPUSH", name], "set": ["SADD", name], "zset": ["ZADD", name]}[kind]
    for number in range(1, elements + 1):
        if kind == "hash":
            words.append(text(number, field))
        if kind == "zset":
            words.append(1_700_000_000_000 + random.randrange(1 << 36))
        words.append(text(number, value))
    return words


def stream_payload(words, root, shape):
    """No single command makes a stream. Made elsewhere, it leaves nothing in the log that is looked at."""
    node = Node(words.server, root, "model").start().wait_ready()
    with node.client(60) as client:
        field = text(0, shape[3])
        client.pipeline([["XADD", "model", "*", field, text(1, shape[2])] for _ in range(shape[4])])
        payload = client.call("DUMP", "model")
    node.kill()
    return payload


def fill(client, shape, count, payload=None, first=0):
    chunk = max(1, min(1000, 20000 // shape[4]))
    for begin in range(0, count, chunk):
        names = [b"%07d" % (first + number) + text(0, shape[1] - 7)
                 for number in range(begin, min(count, begin + chunk))]
        replies = client.pipeline([["RESTORE", name, 0, payload] if payload else command(shape, name)
                                   for name in names])
        wrong = [reply for reply in replies if isinstance(reply, Exception)]
        assert not wrong, wrong[0]


def on_disk(directory):
    return sum(os.stat(os.path.join(directory, name)).st_size for name in os.listdir(directory)
               if os.path.isfile(os.path.join(directory, name)))


def foretell(words, *options):
    said = subprocess.run([words.torc, "capacity", "--server", words.server, "--json", *options], check=True,
                          capture_output=True, text=True)
    return {name: entry["value"] for name, entry in json.loads(said.stdout).items()}


class Truth:
    """A server that is filled; then what it takes, at rest and after its end."""

    def __init__(self, words, root, cluster):
        options = ["--cluster-enabled", "yes", *PATIENT] if cluster else []
        self.node = Node(words.server, root, "filled", options).start().wait_ready()
        if cluster:
            wait_for("the ring", lambda: self.node.ring()["members"])

    def look(self):
        """Without free memory that the process still keeps."""
        seen = []
        for _ in range(20):
            time.sleep(0.5)
            self.node.call("MEMORY", "PURGE")
            seen.append(self.node.resident_bytes())
            if len(seen) > 5 and seen[-1] > seen[-4] * 0.995:
                break
        self.node.terminate()
        return {"memory": seen[-1], "disk": on_disk(self.node.directory)}


def compare(what, said, truth):
    parts = []
    bad = False
    for name in ("memory", "disk"):
        off = said[name] / truth[name] - 1
        bad = bad or abs(off) > ALLOWED
        parts.append(f"{name} {said[name] / 1e6:7.1f} MB foretold, {truth[name] / 1e6:7.1f} found ({off:+.1%})")
    print(f"{what:<52} {'; '.join(parts)}{'  <-- too far off' if bad else ''}", flush=True)
    return not bad


def describe(words, shape):
    """Returns the number of keys, and their description for --keys."""
    kind, key, value, field, elements = shape
    count = max(2, words.megabytes * 1_000_000 // (key + elements * (value + field + 16) + 30))
    return count, f"{count}:{kind}:key={key},value={value},elements={elements}" + (f",field={field}" if field else "")


def check_peak(words, nodes, shape):
    """A container of memory_per_node sets maxmemory_per_node as its limit, so the directive stands in for one."""
    count, described = describe(words, shape)
    said = foretell(words, "--keys", described + ",expires=1", "--io-threads", "4",
                    *(["--single"] if nodes == 1 else []))
    options = ["--maxmemory", str(said["maxmemory_per_node"]), "--io-threads", "4", *PATIENT]
    names = [b"%0*d" % (shape[1], number) for number in range(count)]
    with Workplace("capacity") as root:
        servers = (Cluster(words.server, root, options).form(nodes).nodes if nodes > 1
                   else [Node(words.server, root, "busy", options).start().wait_ready()])
        for server in (servers[0], servers[-1]):
            with server.client(60) as client:
                for begin in range(0, count, 300):
                    replies = client.pipeline([step for name in names[begin:begin + 300] for step in
                                               (["DEL", name], command(shape, name), ["EXPIRE", name, 3600])])
                    assert not any(isinstance(reply, Exception) for reply in replies), replies
        peak = max(server.peak_bytes() for server in servers)
        cold = sum(figure(server, "cold_keys") for server in servers)
        for server in servers:
            server.kill()
    print(f"{described} on {nodes}: {said['memory'] / 1e6:.0f} MB idle, {said['memory_per_node'] / 1e6:.0f} advised, "
          f"{peak / 1e6:.0f} at the peak; {cold} values left memory", flush=True)
    assert said["memory_per_node"] / 2.5 < peak < said["memory_per_node"] and cold == 0


def check_shape(words, shape, cluster):
    count, described = describe(words, shape)
    said = foretell(words, "--keys", described, *([] if cluster else ["--single"]))
    with Workplace("capacity") as root:
        payload = stream_payload(words, root, shape) if shape[0] == "stream" else None
        truth = Truth(words, root, cluster)
        with truth.node.client(60) as client:
            fill(client, shape, count, payload)
        return compare(described + (", cluster" if cluster else ""), said, truth.look())


def check_sampled(words):
    """Of a running server with all sorts of keys, and of its dump.rdb."""
    chance = random.Random(2)
    made = 0
    with Workplace("capacity") as root:
        truth = Truth(words, root, False)
        with truth.node.client(60) as client:
            for shape in SHAPES:
                if shape[0] != "stream" and shape[4] < 1000:
                    for part in range(20):
                        size = max(4, int(chance.lognormvariate(0, 0.5) * shape[2]))
                        sized = (shape[0], shape[1] + part % 3, size, shape[3], shape[4])
                        count = max(1, words.megabytes * 5000 // (sized[1] + shape[4] * (size + 16)))
                        fill(client, sized, count, first=made)
                        made += count
        address = f"127.0.0.1:{truth.node.port}"
        sampled = foretell(words, "--from", address, "--single")
        file = os.path.join(root, "dump.rdb")
        subprocess.run([words.torc, "export", file, "--from", address], check=True, capture_output=True)
        exported = foretell(words, file, "--single")
        found = truth.look()
        return compare("a running server", sampled, found) & compare("its dump.rdb", exported, found)


def fill_documents(node, count):
    """Each has a tag, a number, ten words and a vector, so that the index takes more than the data."""
    node.call("FT.CREATE", "docs", "PREFIX", 1, "doc:", "SCHEMA", "kind", "TAG", "price", "NUMERIC", "title", "TEXT",
              "v", "VECTOR", "FLAT", 6, "TYPE", "FLOAT32", "DIM", 16, "DISTANCE_METRIC", "L2")
    chance = random.Random(3)
    words = [text(0, 7) for _ in range(20_000)]
    with node.client(60) as client:
        for begin in range(0, count, 500):
            replies = client.pipeline([
                ["HSET", f"doc:{number}", "kind", number % 50, "price", number,
                 "title", b" ".join(chance.choices(words, k=10)),
                 "v", struct.pack("16f", *(chance.random() for _ in range(16)))]
                for number in range(begin, begin + 500)])
            assert not any(isinstance(reply, Exception) for reply in replies), replies
        assert client.call("FT.SEARCH", "docs", "*", "LIMIT", 0, 0) == [count]


def check_search(words):
    """A server reports its indexes, and --search-memory stands in for that. A file doesn't tell their size."""
    with Workplace("capacity") as root:
        truth = Truth(words, root, False)
        fill_documents(truth.node, words.megabytes * 1500)
        source = ["--from", f"127.0.0.1:{truth.node.port}", "--single", "--growth", "200"]
        said = foretell(words, *source)
        without = foretell(words, *source, "--search-memory", "0")
        assert said["search_memory"] == int(truth.node.info("search")["search_used_memory_indexes"]), said
        assert "search_memory" not in without, without
        assert said["maxmemory_per_node"] - without["maxmemory_per_node"] > 3 * said["search_memory"], (said, without)
        file = os.path.join(root, "dump.rdb")
        subprocess.run([words.torc, "export", file, *source[:2]], check=True, capture_output=True)
        of_file = subprocess.run([words.torc, "capacity", "--server", words.server, file], check=True,
                                 capture_output=True, text=True)
        assert "give --search-memory" in of_file.stderr, of_file
        return compare("a server with a search index", said, truth.look())


def check_search_on_a_ring(words):
    """No node has all documents, and yet the figure is for one copy of all."""
    with Workplace("capacity") as root:
        options = ["--replication-factor", "1", "--cluster-coordinators", "all", *PATIENT]
        nodes = Cluster(words.server, root, options).form(3).nodes
        fill_documents(nodes[0], 6000)
        said = foretell(words, "--from", f"127.0.0.1:{nodes[0].port}")
        held = sum(int(node.info("search")["search_used_memory_indexes"]) for node in nodes)
        for node in nodes:
            node.kill()
    assert abs(said["search_memory"] / held - 1) < ALLOWED, (said, held)


def check_hash_tag(words):
    """More nodes help only if the keys are in different slots."""
    with Workplace("capacity") as root:
        node = Node(words.server, root, "tagged").start().wait_ready()
        for name, exit_code in (("{%d}", 0), ("{tenant}%d", 1)):
            with node.client(60) as client:
                client.call("FLUSHALL")
                for number in range(200):
                    client.pipeline([["SELECT", number % 4], ["SET", name % number, text(0, 10_000)]])
            said = subprocess.run([words.torc, "capacity", "--server", words.server, "--from", f"127.0.0.1:{node.port}",
                                   "--growth", "100000", "--node-memory", "1gb"],
                                  check=False, capture_output=True, text=True)
            assert said.returncode == exit_code, said
        assert "one key or hash tag has 100 %" in said.stdout, said.stdout
        node.kill()


def check_printed_size_suffices(words):
    question = [words.torc, "capacity", "--server", words.server, "--keys", "100:string"]
    said = subprocess.run(question, check=True, capture_output=True, text=True).stdout
    megabytes = re.search(r"^memory_per_node +(\d+) MB", said, re.MULTILINE)[1]
    again = subprocess.run([*question, "--node-memory", f"{megabytes}m"], check=False, capture_output=True, text=True)
    assert again.returncode == 0, again


def check_retention(words):
    """A server gets the writes of its whole log-retention at once."""
    keys, writes = 1000, 18_000
    with Workplace("capacity") as root:
        node = Node(words.server, root, "retaining", ["--log-retention", "1h", "--segment-size", "1mb"])
        with node.start().wait_ready().client(60) as client:
            for _ in range(writes // keys):
                client.pipeline([["SET", number, text(0, 1000)] for number in range(keys)], 100)
        source = ["--from", f"127.0.0.1:{node.port}", "--single", "--writes", str(writes / 3600)]
        planned = foretell(words, *source)["retained_log_per_node"]
        wait_for("compaction drops the old values", lambda: figure(node, "log_retention_bytes") > planned / 3)
        assert figure(node, "log_retention_bytes") < planned
        assert foretell(words, *source, "--log-retention", "0")["retained_log_per_node"] == 0
        node.kill()
    of_cluster = foretell(words, "--keys", "1000:string", "--writes", "10000")
    assert of_cluster["disk_per_node"] > 10_000 * 120 * 26 * 3600, of_cluster


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("server")
    parser.add_argument("torc")
    parser.add_argument("--megabytes", type=int, default=60, help="of data, for each shape")
    parser.add_argument("--only", default="", help="one type, 'peak', 'search' or 'retention'")
    parser.add_argument("--quick", action="store_true", help="each type once, small or large")
    words = parser.parse_args()
    good = True
    for cluster, shapes in ((False, QUICK if words.quick else SHAPES), (True, ON_A_CLUSTER[:1 if words.quick else 3])):
        for shape in shapes:
            if words.only in shape[0]:
                good &= check_shape(words, shape, cluster)
    if words.only in ("", "peak"):
        for nodes, shape in BUSY:
            check_peak(words, nodes, shape)
    if words.only in ("", "search"):
        good &= check_search(words)
        check_search_on_a_ring(words)
    if words.only in ("", "retention"):
        check_retention(words)
    if not words.only:
        good &= check_sampled(words)
        check_hash_tag(words)
        check_printed_size_suffices(words)
    assert good, f"an estimate is off by more than {ALLOWED:.0%}"


if __name__ == "__main__":
    main()
