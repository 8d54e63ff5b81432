#!/usr/bin/python3
"""`torc autoscale` with processes as machines: under load three nodes become five, and three again when it ends. Every
command is counted, and every acknowledged write looked for at the end.

usage: scaling_test.py SERVER TORC [--seconds N] [--verbose]

`--seconds` is for how long the load lasts once there are five (3).
"""
import argparse
import os
import random
import subprocess
import threading
import time

from harness.autoscaler import Autoscaler, configure, machines_in
from harness.client import Client, Gone
from harness.cluster import PATIENT, SUSPICION, Cluster
from harness.node import Workplace
from harness.wait import wait_for


class Load:
    """Writers with keys of their own. Each goes to a node that's in the ring, as clients that know the cluster do, and
    repeat nothing: a command that failed is counted."""

    def __init__(self, ports, workers=4):
        self.ports = ports
        self.sent = [0] * workers
        self.failed = []
        self.values = [{} for _ in range(workers)]
        self.pause = 0.0
        self.ended = False
        self.threads = [threading.Thread(target=self.run, args=(number,), daemon=True) for number in range(workers)]
        for thread in self.threads:
            thread.start()

    def run(self, number):
        chance = random.Random(number)
        values = self.values[number]
        client, port = None, None
        while not self.ended:
            ports = self.ports()
            if port not in ports:  # between two commands: a node that leaves is left alone
                port = chance.choice(ports)
                client = Client(("127.0.0.1", port), timeout=20)
            key = f"{number}:{chance.randrange(3000)}"
            batch = [("SET", key, str(self.sent[number])), ("GET", key)]
            try:
                client.send(batch)
                replies = [client.read(), client.read()]
            except Gone as error:
                replies = [error]
            self.sent[number] += len(batch)
            wrong = [reply for reply in replies if isinstance(reply, Exception)]
            if wrong or replies[1] != batch[0][2].encode():
                self.failed.append(f"{key} at {port}: {replies}")
                values.pop(key, None)  # it may have been applied
                port = None
            else:
                values[key] = batch[0][2]
            time.sleep(self.pause)

    def end(self):
        self.ended = True
        for thread in self.threads:
            thread.join()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("server")
    parser.add_argument("torc")
    parser.add_argument("--seconds", type=int, default=3)
    parser.add_argument("--verbose", action="store_true")
    words = parser.parse_args()
    with Workplace("scaling") as root, machines_in(root):
        run(words, root)


def starved(root, ended):
    """What nodes say of themselves or of others that were there all the time: the machine was too busy for them."""
    found = []
    for name in os.listdir(root):
        if name.endswith(".log"):
            with open(os.path.join(root, name), errors="replace", encoding="utf-8") as log:
                said = [SUSPICION.match(line) for line in log]
            found += [one[0] for one in said if one and one["subject"] not in ended]
    return found


def run(words, root):
    cluster = Cluster(words.server, root, PATIENT, provisional=True).form(3)
    first = cluster.nodes[0]
    configure(cluster, ["grow-load 150", "max-nodes 5"])

    def members(role=b"member"):
        return [member for member in first.members() if member["ring"] == role]

    # Clients learn of the ring as cluster clients do: now and then.
    known = {"ports": [node.port for node in cluster.nodes], "ended": False}

    def learn():
        while not known["ended"]:
            known["ports"] = [int(member["client"].rsplit(b":", 1)[1]) for member in members()
                              if member["state"] == b"alive"] or known["ports"]
            time.sleep(0.1)

    learner = threading.Thread(target=learn, daemon=True)
    learner.start()
    load = Load(lambda: known["ports"])
    begun = time.monotonic()
    scalers = [Autoscaler(words.torc, root, "one"), Autoscaler(words.torc, root, "two")]

    def wait_for_members(counts, seconds):
        deadline = time.monotonic() + seconds
        while (count := len(members())) not in counts or first.call("EXISTS", "torc:autoscale:step"):
            if time.monotonic() > deadline:
                raise AssertionError(f"not {counts} nodes in {seconds} s; said:\n" +
                                     "\n".join(scaler.said() for scaler in scalers))
            assert len(members()) + len(members(b"leaving")) >= 3, "never fewer than three"
            time.sleep(0.2)
        print(f"{time.monotonic() - begun:5.0f} s: {count} nodes, {sum(load.sent)} commands sent, "
              f"{len(load.failed)} failed", flush=True)

    wait_for_members({4, 5}, 120)  # a slow look may miss the moment with four
    for scaler in scalers:  # both, whoever decides
        scaler.restart()
    wait_for_members({5}, 180)
    time.sleep(words.seconds)
    load.pause = 0.5
    wait_for_members({3}, 300)
    known["ended"] = True
    learner.join()
    load.end()

    for scaler in scalers:
        scaler.process.terminate()
        assert scaler.process.wait() == 0
        if words.verbose:
            print(scaler.said())
    lost = 0
    with first.client(60) as client:
        for values in load.values:
            replies = client.pipeline([("GET", key) for key in values])
            lost += sum(reply != value.encode() for reply, value in zip(replies, values.values()))
    with open(os.path.join(root, "calls"), encoding="ascii") as file:
        calls = [line.split() for line in file]
    ended = [call[1] for call in calls if call[0] == "stop"]
    calls = [call[0] for call in calls]
    print(f"{sum(load.sent)} commands sent, {len(load.failed)} failed, {lost} of {sum(map(len, load.values))} keys "
          f"lost; machines: {' '.join(calls)}", flush=True)
    excuses = starved(root, ended)
    if excuses:
        print(f"the machine was too busy for its nodes {len(excuses)} times, such as: {excuses[0]}", flush=True)
    assert excuses or not load.failed, load.failed[:5]
    assert not [one for one in load.failed if "INDOUBT" not in one and "NOREPLICAS" not in one], load.failed
    assert lost == 0
    # A busy machine may starve the load for so long that a node is given back in between.
    running = [calls[:end].count("start") - calls[:end].count("stop") for end in range(len(calls) + 1)]
    assert 0 <= min(running) and max(running) == 2 and running[-1] == 0, "one for each reason, whoever decides"
    wait_for("who left is forgotten", lambda: len(first.members()) == 3)

    # The same by hand.
    fourth = cluster.add()
    cluster.wait_settled()
    drained = subprocess.run([words.torc, "drain", f"127.0.0.1:{fourth.port}"], check=True, capture_output=True,
                             text=True)
    assert "the node can be stopped" in drained.stdout, drained.stdout
    wait_for("the first node has heard of it", lambda: len(members()) == 3)
    cluster.check_alive()
    cluster.stop()


if __name__ == "__main__":
    main()
