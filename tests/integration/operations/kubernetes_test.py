#!/usr/bin/python3
"""conf/kubernetes.yaml without Kubernetes: the manifest's own start script, probe and preStop hook, with real servers.

Each pod has a network namespace with a new address at each start, its names in a private /etc/hosts, and a temporary
folder in the place of /data. Needs root.

usage: kubernetes_test.py TORC_SERVER TORC
"""
import contextlib
import http.client
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest

import yaml

from harness.client import Client, ErrorReply, Gone, as_map
from harness.name_server import NameServer
from harness.network import Network
from harness.node import die_with_parent
from harness.wait import wait_for

BIN = None  # the folders of the two programs, for PATH
MANIFEST = pathlib.Path(__file__).resolve().parents[3] / "conf/kubernetes.yaml"
SECRETS = {"password": "pass word \"'\\ $HOME `x`", "cluster-secret": "s3cret\nport 1"}
SLOW_DNS_SECONDS = 1.2
WITH_HOSTS = 'mount --bind "$0" /etc/hosts && exec "$@"'


def stateful_set():
    documents = yaml.safe_load_all(MANIFEST.read_text(encoding="utf-8"))
    return next(document for document in documents if document["kind"] == "StatefulSet")["spec"]


class Pod:
    def __init__(self, root, number):
        self.name = f"torc-{number}"
        self.hosts, self.volume, self.log = root / "hosts", root / self.name, root / f"{self.name}.log"
        self.container = stateful_set()["template"]["spec"]["containers"][0]
        self.place = self.process = None
        self.resolver = ["unshare", "--mount", "sh", "-c", WITH_HOSTS, self.hosts]

    def command(self, words):
        environment = {"PATH": f"{BIN}:{os.environ['PATH']}", "HOSTNAME": self.name}
        fields = {"POD_IP": self.place.host, "MEMORY_MB": "4096"}
        for variable in self.container["env"]:
            secret = variable["valueFrom"].get("secretKeyRef")
            environment[variable["name"]] = SECRETS[secret["key"]] if secret else fields[variable["name"]]
        return {"args": [*self.place.prefix, *self.resolver, *words],
                "env": environment, "preexec_fn": die_with_parent}

    def start(self):
        self.volume.mkdir(exist_ok=True)
        script = [word.replace("/data", str(self.volume)) for word in self.container["args"]]
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(**self.command(self.container["command"] + script), stdout=log, stderr=log)

    def execute(self, *words):
        return subprocess.run(**self.command(words), check=True, timeout=20, text=True, stdout=subprocess.PIPE).stdout

    def pre_stop(self):
        return self.execute(*self.container["lifecycle"]["preStop"]["exec"]["command"])

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def readiness(self):
        """The probe's answer; "ready" only with status 200."""
        probe = self.container["readinessProbe"]["httpGet"]
        port = next(port["containerPort"] for port in self.container["ports"] if port["name"] == probe["port"])
        connection = http.client.HTTPConnection(self.place.host, port, timeout=5)
        try:
            connection.request("GET", probe["path"])
            response = connection.getresponse()
            return "ready" if response.status == 200 else f"{response.status} {response.read().decode().strip()}"
        except OSError as error:
            return str(error)
        finally:
            connection.close()

    def pipeline(self, commands):
        with Client((self.place.host, 6379), 30) as client:
            client.call("AUTH", SECRETS["password"])
            return client.pipeline(commands)

    def call(self, *command):
        return self.pipeline([command])[0]

    def members(self):
        try:
            reply = self.call("TORC.MEMBERS")
        except Gone:
            return []
        return [] if isinstance(reply, ErrorReply) else [as_map(member) for member in reply]

    def hears(self, count):
        return sum(member["state"] == b"alive" for member in self.members()) == count

    def own(self, field):
        return next((member[field] for member in self.members() if member["self"]), None)

    def cluster_id(self):
        return int(as_map(self.call("TORC.RING"))["cluster-id"], 16)


class Kubernetes(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="torc-pods-")))
        self.network = Network()
        self.addCleanup(self.network.close)
        self.names = None  # a slow NameServer in the place of /etc/hosts
        self.pods = [Pod(self.root, number) for number in range(stateful_set()["replicas"])]
        self.addCleanup(lambda: [pod.kill() for pod in self.pods])

    def start(self, *pods):
        for pod in pods:
            pod.place = self.network.place()
        running = [pod for pod in self.pods if pod in pods or (pod.process and pod.process.poll() is None)]
        (self.root / "hosts").write_text("".join(f"{pod.place.host} {pod.name}.torc-nodes\n" for pod in running))
        if self.names:
            for pod in pods:
                self.names.set(f"{pod.name}.torc-nodes", pod.place.host, SLOW_DNS_SECONDS)
                pod.resolver = self.names.prefix
        for pod in pods:
            pod.start()

    def wait_ready(self, *pods):
        for pod in pods:
            wait_for(f"{pod.name} is ready", lambda pod=pod: pod.readiness() == "ready")

    def found(self):
        self.start(*self.pods)
        wait_for("the pods meet", lambda: self.pods[0].hears(3))
        self.assertEqual(self.pods[0].execute("redis-cli", "TORC.RING", "CREATE"), "OK\n")
        self.wait_ready(*self.pods)

    def write(self, pod, count, size):
        replies = pod.pipeline([("SET", f"key:{i}", os.urandom(size)) for i in range(count)])
        self.assertEqual(set(replies), {b"OK"})

    def test_pods_wait_for_one_explicit_founding(self):
        self.assertEqual(stateful_set()["podManagementPolicy"], "Parallel")
        first, *others = self.pods
        self.start(first)
        wait_for("the first pod runs", lambda: first.hears(1))
        self.assertEqual(first.cluster_id(), 0)
        self.assertIn("Only 1 of the 3 nodes in cluster-seeds are up", str(first.call("TORC.RING", "CREATE")))
        self.assertEqual(first.readiness(), "503 not a member of the cluster")
        self.assertEqual(first.pre_stop(), "")
        arguments = pathlib.Path(f"/proc/{first.process.pid}/cmdline").read_text(encoding="utf-8")
        self.assertIn("torc-server", arguments)
        for name, secret in (("requirepass", SECRETS["password"]), ("cluster-secret", SECRETS["cluster-secret"])):
            self.assertNotIn(name, arguments)
            self.assertNotIn(secret, arguments)
        self.assertEqual(first.call("TORC.RING", "CREATE", "FORCE"), b"OK")
        self.start(*others)
        self.wait_ready(*self.pods)
        self.assertEqual({pod.cluster_id() for pod in self.pods}, {first.cluster_id()})
        for pod in self.pods:
            self.assertIn("belongs to a cluster already", str(pod.call("TORC.RING", "CREATE", "FORCE")))

    def test_all_pods_restart_and_the_first_has_lost_its_volume(self):
        self.found()
        first, *others = self.pods
        founded = first.cluster_id()
        self.write(first, 100, 10)
        for pod in self.pods:
            pod.kill()
        shutil.rmtree(first.volume)
        self.start(first)
        wait_for("the first pod runs", lambda: first.hears(1))
        self.assertEqual(first.cluster_id(), 0)
        self.start(*others)
        self.wait_ready(*self.pods)
        self.assertEqual({pod.cluster_id() for pod in self.pods}, {founded})
        self.assertEqual(first.pipeline([("STRLEN", f"key:{i}") for i in range(100)]), [10] * 100)
        wait_for("its former id is gone", lambda: all(len(pod.call("TORC.MEMBERS")) == 3 for pod in self.pods))

    def test_a_restarted_pod_is_ready_only_when_it_has_caught_up(self):
        self.found()
        first, second, last = self.pods
        self.assertEqual(last.pre_stop(), "")
        last.kill()
        wait_for("the pod is missed", lambda: first.hears(2) and second.hears(2))
        self.write(first, 300, 1000)
        self.wait_ready(first, second)
        # A replica that is frozen, and not yet declared down, holds up the comparison.
        second.process.send_signal(signal.SIGSTOP)
        self.start(last)
        wait_for("the pod runs", lambda: last.own("ring") == b"member")
        self.assertEqual(last.readiness(), "503 catching up with the other replicas")
        second.process.send_signal(signal.SIGCONT)
        deadline = time.monotonic() + 60
        while last.readiness() != "ready":
            self.assertLess(time.monotonic(), deadline)
            self.assertIn("ready", [pod.readiness() for pod in self.pods])
            time.sleep(0.1)
        self.assertEqual(last.own("unsettled-shards"), 0)

    def test_all_pods_restart_but_one(self):
        self.found()
        for pod in self.pods:
            pod.kill()
        self.start(*self.pods[1:])
        self.wait_ready(*self.pods[1:])
        self.write(self.pods[1], 10, 10)

    def test_all_pods_restart_with_slow_dns(self):
        self.found()
        for pod in self.pods:
            pod.kill()
        self.names = self.enterContext(contextlib.closing(NameServer(self.root)))
        self.start(*self.pods)
        self.wait_ready(*self.pods)

    def test_probes_kill_a_hung_server_within_two_minutes(self):
        pod = stateful_set()["template"]["spec"]
        startup, liveness = (pod["containers"][0][name] for name in ("startupProbe", "livenessProbe"))

        def grace(probe):
            return probe.get("terminationGracePeriodSeconds", pod["terminationGracePeriodSeconds"])
        noticed = liveness["periodSeconds"] * liveness["failureThreshold"] + liveness["timeoutSeconds"]
        self.assertLessEqual(noticed + grace(liveness), 120)
        self.assertLessEqual(grace(startup), 120)
        self.assertGreaterEqual(pod["terminationGracePeriodSeconds"], 3600, "a planned stop may have to finish a drain")

    def test_a_start_script_that_fails_starts_no_server(self):
        pod = self.pods[0]
        pod.container["args"] = ["od() { return 1; }\n" + pod.container["args"][0]]
        self.start(pod)
        self.assertEqual(pod.process.wait(20), 1)
        self.assertEqual(list(pod.volume.iterdir()), [])

    def test_pre_stop_waits_for_a_drain_but_not_for_a_join(self):
        self.found()
        self.write(self.pods[0], 300, 1000)
        joiner = Pod(self.root, 3)
        self.pods.append(joiner)
        joiner.container["args"] = [joiner.container["args"][0].replace("--dir", "--transfer-rate 64kb --dir")]
        self.start(joiner)
        wait_for("the pod joins", lambda: joiner.own("ring") == b"joining")
        self.assertEqual(joiner.pre_stop(), "")
        self.assertEqual(joiner.readiness(), "503 joining: receiving its data")
        joiner.call("CONFIG", "SET", "transfer-rate", "64mb")
        self.wait_ready(joiner)
        self.assertEqual(joiner.call("TORC.DRAIN"), b"OK")
        wait_for("the drain begins", lambda: joiner.own("ring") != b"member")
        self.assertIn("the node can be stopped", joiner.pre_stop())


if __name__ == "__main__":
    BIN = ":".join(str(pathlib.Path(sys.argv.pop(1)).resolve().parent) for _ in range(2))
    unittest.main(verbosity=2)
