#!/usr/bin/python3
"""`torc autoscale` with processes as machines: under load three nodes become five, and three again when it ends. Every
command is counted, and every acknowledged write looked for at the end.

usage: scaling_test.py SERVER TORC [--seconds N] [--verbose]

`--seconds` is for how long the load lasts once there are five (3).
"""
import argparse
import os
import pathlib
import random
import signal
import subprocess
import threading
import time

from harness.client import Client, Gone
from harness.cluster import PATIENT, SUSPICION, Cluster
from harness.node import Workplace, die_with_parent
from harness.wait import wait_for

MACHINES = """#!/usr/bin/python3
# A machine is a process. What the cluster says comes as environment variables.
import os, signal, subprocess, sys

root, server, *options = sys.argv[1:]
with open(os.path.join(root, "calls"), "a") as calls:
    print(os.environ["TORC_ACTION"], os.environ["TORC_NODE_ID"], file=calls)
if os.environ["TORC_ACTION"] == "start":
    sys.path.insert(0, {tests!r})
    from harness.node import Node
    from harness.ports import held
    node = Node(server, root, f"machine{{os.getpid()}}", [*options, "--cluster-seeds", os.environ["TORC_SEEDS"]])
    with open(node.log, "ab") as log:
        process = subprocess.Popen([server, "--bind", node.host, "--port", str(node.port), "--dir", node.directory,
                                    *node.options], stdout=log, stderr=log, start_new_session=True,
                                   pass_fds=[one.fileno() for one in held])
    with open(os.path.join(root, f"{{node.port}}.pid"), "w") as file:
        print(process.pid, file=file)
else:
    port = os.environ["TORC_NODE_ADDRESS"].rsplit(":", 1)[1]
    with open(os.path.join(root, f"{{port}}.pid")) as file:
        os.kill(int(file.read()), signal.SIGTERM)
"""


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


class Autoscaler:
    def __init__(self, torc, root, name):
        self.words = [torc, "autoscale", os.path.join(root, "autoscale.conf")]
        self.path = os.path.join(root, name + ".log")
        self.start()

    def start(self):
        with open(self.path, "ab") as log:
            self.process = subprocess.Popen(self.words, stdout=log, stderr=log, preexec_fn=die_with_parent)

    def restart(self):
        self.process.kill()
        self.process.wait()
        self.start()

    def said(self):
        with open(self.path, encoding="utf-8") as log:
            return log.read()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("server")
    parser.add_argument("torc")
    parser.add_argument("--seconds", type=int, default=3)
    parser.add_argument("--verbose", action="store_true")
    words = parser.parse_args()
    with Workplace("scaling") as root:
        try:
            run(words, root)
        finally:
            for name in os.listdir(root):
                if name.endswith(".pid"):
                    with open(os.path.join(root, name), encoding="ascii") as file:
                        end_quietly(int(file.read()))


def end_quietly(process):
    try:
        os.kill(process, signal.SIGKILL)
    except ProcessLookupError:
        pass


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
    cluster = Cluster(words.server, root, PATIENT).form(3)
    first = cluster.nodes[0]
    script = os.path.join(root, "machines")
    with open(script, "w", encoding="utf-8") as file:
        file.write(MACHINES.format(tests=str(pathlib.Path(__file__).resolve().parents[3] / "tests")))
    os.chmod(script, 0o755)
    options = " ".join([os.path.abspath(words.server), *cluster.options])
    with open(os.path.join(root, "autoscale.conf"), "w", encoding="utf-8") as file:
        file.write(f"""nodes {' '.join(f'127.0.0.1:{node.port}' for node in cluster.nodes)}
start-command {script} {root} {options}
stop-command {script} {root} {options}
grow-load 150
max-nodes 5
grow-after 2
shrink-after 6
retry-after 5
interval 1
""")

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
    check_no_spare_is_added(words, root, first)
    cluster.check_alive()
    cluster.stop()


def check_no_spare_is_added(words, root, node):
    calls = pathlib.Path(root, "calls").read_bytes()
    node.call("BRPOP", "a", "b", "0.01")  # switches to one coordinator
    node.call("DEL", "torc:autoscale")
    load = Load(lambda: [node.port])
    scaler = Autoscaler(words.torc, root, "three")
    wait_for("the autoscaler says why it adds no node", lambda: "would be a spare" in scaler.said())
    time.sleep(3)  # longer than grow-after
    scaler.process.terminate()
    scaler.process.wait()
    load.end()
    assert pathlib.Path(root, "calls").read_bytes() == calls


if __name__ == "__main__":
    main()
