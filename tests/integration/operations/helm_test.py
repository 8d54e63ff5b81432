#!/usr/bin/python3
"""The Helm chart, installed by Helm into a real control plane whose pods run as processes (pod_runner.py).

Needs root, and the programs that `scripts/setup full` installs.

usage: helm_test.py TORC_SERVER TORC
"""
import base64
import concurrent.futures
import contextlib
import functools
import json
import pathlib
import sys
import tempfile
import threading
import time
import unittest

from control_plane import CORE, SOURCE, ControlPlane
from harness.certificates import Authority
from harness.client import Client, Gone, as_map, checked
from harness.network import Network
from harness.wait import wait_for
from pod_runner import PodRunner, http_get

SERVER = TOOL = None
CHART, MANIFEST = SOURCE / "packaging/helm/torc", SOURCE / "conf/kubernetes.yaml"
PATIENCE_SECONDS = 240
WAIT = ("--wait", f"--timeout={PATIENCE_SECONDS}s")
UPGRADE = ("upgrade", "--reset-then-reuse-values", "torc", CHART)
TLS = ("--tls", "--cacert", "/tls/ca.crt", "--cert", "/tls/tls.crt", "--key", "/tls/tls.key")
BACKUP_CLAIM = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: backups}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
"""
# It accepts any fields, unlike the definition that comes with the Prometheus Operator.
SERVICE_MONITOR_KIND = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: servicemonitors.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {kind: ServiceMonitor, plural: servicemonitors}
  versions:
    - name: v1
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
"""


def eventually(what, condition):
    return wait_for(what, condition, PATIENCE_SECONDS, 0.5, (Gone, KeyError))


class Site:
    """A control plane with its pods, and what an operator does with the release `torc` there."""

    def __init__(self, root, stack, ipv6):
        network = stack.enter_context(Network())
        self.root, self.api = root, ControlPlane(root, stack, ipv6)
        self.runner = stack.enter_context(contextlib.closing(PodRunner(root, self.api, network, (SERVER, TOOL), ipv6)))
        self.helm, self.kubectl = (functools.partial(self.api.run, program) for program in ("helm", "kubectl"))
        self.written = {}

    def deploy(self, *values, options=WAIT):
        self.helm("upgrade", "--install", "--reset-then-reuse-values", "torc", CHART, *options,
                  *(f"--set={v}" for v in values))

    def pod(self, number):
        return self.runner.pods[f"torc-{number}"]

    def uids(self):
        return {self.pod(number).uid for number in range(3)}

    @functools.cached_property
    def password(self):
        return self.api.secret("torc")["password"]

    def pipeline(self, number, commands):
        with Client((self.pod(number).address, 6379), 60) as client:
            client.call("AUTH", self.password)
            return client.pipeline(commands)

    def call(self, number, *command):
        return checked(self.pipeline(number, [command]))[0]

    def ring(self, number=0):
        return as_map(self.call(number, "TORC.RING"))

    def holders(self):
        return sum(as_map(member)["slots-held"] > 0 for member in self.ring()["members"])

    def write(self, count):
        new = {f"key:{i}": b"%d" % i for i in range(count)}
        checked(self.pipeline(0, [("SET", *pair) for pair in new.items()]))
        self.written |= new

    @contextlib.contextmanager
    def writing(self):
        """Writes through the first three pods in turn, and records what they acknowledge."""
        def write():
            number = before = len(self.written)
            while not done.wait(0.05):
                number += 1
                with contextlib.suppress(Gone, KeyError):
                    if self.pipeline(number % 3, [("SET", f"load:{before}:{number}", "x")]) == [b"OK"]:
                        self.written[f"load:{before}:{number}"] = b"x"
            return len(self.written) - before
        done = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            count = pool.submit(write)
            try:
                yield
            finally:
                done.set()
        assert count.result() > 0

    def check_cluster(self, size):
        """Each pod is ready, knows exactly `size` live members, and can read all that was written."""
        def is_whole(number):
            if self.pod(number).status != ("Running", True):
                return False
            nodes = map(as_map, self.call(number, "TORC.MEMBERS"))
            return [(node["state"], node["ring"]) for node in nodes] == [(b"alive", b"member")] * size
        eventually(f"a cluster of {size}", lambda: all(map(is_whole, range(size))) and self.ring()["move"] is None)
        for number in range(size):
            values = self.pipeline(number, [("GET", key) for key in self.written])
            wrong = {key: value for key, value in zip(self.written, values) if value != self.written[key]}
            assert not wrong, f"torc-{number} has {wrong}"

    def uninstall(self):
        self.helm("uninstall", "torc")
        eventually("the pods are gone", lambda: not self.runner.pods)

    def hook_log(self):
        return "".join(log.read_text() for log in self.root.glob("torc-prepare-*.log"))

    def replicas(self):
        return int(self.kubectl("get", "statefulset", "torc", "-o=jsonpath={.spec.replicas}"))

    @contextlib.contextmanager
    def waiting_hook(self, message, *helm_arguments):
        """Runs Helm until its hook has printed `message`, then the body, and then Helm to its end."""
        before = self.hook_log().count(message)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            helm = pool.submit(self.helm, *helm_arguments, *WAIT)
            eventually(f"the hook says '{message}'", lambda: helm.done() or self.hook_log().count(message) > before)
            assert not helm.done(), f"Helm has ended: {helm.result()}"
            yield
            helm.result()

    def settle_log(self):
        return "".join(pod.log.read_text() for pod in list(self.runner.pods.values()) if "settle" in pod.name)


def on_site(ipv6=False):
    """Gives a test a new Site, and prints the end of each log if the test fails."""
    def decorate(test):
        def run(self):
            with tempfile.TemporaryDirectory(prefix="torc-helm-") as folder, contextlib.ExitStack() as stack:
                try:
                    site = Site(pathlib.Path(folder), stack, ipv6)
                    test(self, site)
                    self.assertEqual(site.runner.unclean_stops, [])
                except Exception:
                    for log in sorted(pathlib.Path(folder).glob("*.log")):
                        print(f"---- {log.name}", *log.read_text().splitlines()[-15:], sep="\n", flush=True)
                    raise
        return run
    return decorate


class Chart(unittest.TestCase):
    @on_site()
    def test_the_manifest_comes_from_the_chart_and_runs(self, site):
        self.assertEqual(MANIFEST.read_text(), site.api.run(SOURCE / "scripts/render-manifest"),
                         "run scripts/render-manifest >conf/kubernetes.yaml")
        with self.assertRaisesRegex(AssertionError, 'violates PodSecurity "restricted'):
            site.kubectl("run", "unrestricted", "--image=torc")
        site.kubectl("create", "secret", "generic", "torc", "--from-literal=password=a",
                     "--from-literal=cluster-secret=b")
        site.kubectl("apply", "-f", MANIFEST)
        eventually("the cluster is founded", lambda: site.pipeline(0, [("TORC.RING", "CREATE")]) == [b"OK"])
        site.check_cluster(3)
        tag = site.pod(0).container["image"].removeprefix("torc:")
        self.assertIn(f" v={tag} ", site.api.run(SERVER, "--version"))

    @on_site()
    def test_wrong_values_are_refused(self, site):
        site.helm("lint", "--strict", CHART)
        for values, message in (("replicas=2", "at least 3"), ("replicas=0", "/replicas"), ("replica=3", "'replica'"),
                                ("image.tag=latest", "name a version"), ("resources.limits.memory=null", "memory"),
                                ("image.repository=localhost:5000/torc:1", "end in a tag"),
                                ("replicas=257", "/replicas"), ("ioThreads=65", "/ioThreads"),
                                ("resources.limits.memory=109Mi", "110Mi"), ("resources.limits.memory=4GB", "a unit"),
                                ("resources.limits.memory=512", "110Mi"), ("resources.limits.memory=0.1Gi", "110Mi"),
                                ("resources.limits.memory=lots", "a unit"), ("backup.schedule=daily", "five fields"),
                                ("tls.requireClientCertificates=true", "needs tls.secret"),
                                ("backup.keep=week", "/backup/keep"), ("cluster.replicationFactor=5", "at least"),
                                ("sentinel.enabled=true,replicas=4", "one primary")):
            with self.subTest(values), self.assertRaisesRegex(AssertionError, message):
                site.deploy(values, options=["--dry-run=client"])

    @on_site()
    def test_a_single_server(self, site):
        site.deploy("replicas=1", "resources.limits.memory=130Mi", "config=dbfilename $$(POD_IP)`x`\nio-threads 1",
                    "sentinel.enabled=true", "nodeSelector.disk=ssd", "image.pullSecrets={pull}",
                    "spread.machines=DoNotSchedule", "storage.className=fast", "podLabels.team=shop",
                    "podLabels.app=ignored", "enabled=true")
        self.assertEqual(site.pod(0).spec["nodeSelector"], {"disk": "ssd"})
        self.assertEqual(site.kubectl("get", "pods", "-l=team=shop,app=torc", "-o=name"), "pod/torc-0\n")
        self.assertEqual(as_map(site.call(0, "CONFIG", "GET", "maxmemory", "dbfilename", "io-threads")),
                         {"maxmemory": b"%d" % (80 << 20), "dbfilename": b"$$(POD_IP)`x`", "io-threads": b"1"})
        site.call(0, "SET", "kept", "yes")
        site.deploy("resources.limits.memory=1Gi")
        self.assertEqual(site.call(0, "CONFIG", "GET", "maxmemory")[1], b"%d" % (768 << 20))
        self.assertEqual(site.call(0, "GET", "kept"), b"yes")
        with self.assertRaisesRegex(AssertionError, "between one server and a cluster"):
            site.deploy("replicas=3")

    @on_site()
    def test_a_single_server_becomes_a_cluster(self, site):
        site.deploy("replicas=1")
        site.write(500)
        checked(site.pipeline(0, [("SELECT", "3"), ("RPUSH", "list", *range(5000)), ("EXPIRE", "list", 9000)]))
        site.uninstall()
        site.deploy("replicas=3")
        site.check_cluster(3)
        site.runner.held = {"torc-0"}
        site.kubectl("delete", "pod", "torc-0")
        _, length, seconds = site.pipeline(2, [("SELECT", "3"), ("LLEN", "list"), ("TTL", "list")])
        self.assertEqual(length, 5000)
        self.assertGreater(seconds, 8000)

    @on_site()
    def test_scaling(self, site):
        site.deploy()
        site.write(500)
        uids = site.uids()
        with site.writing():
            site.deploy("replicas=5")
        site.check_cluster(5)
        self.assertEqual(site.holders(), 5)
        with site.writing():
            site.deploy("replicas=3")
        site.check_cluster(3)
        # The pods return on their old volumes, which must not bring deleted keys back.
        deleted = list(site.written)[:100]
        site.call(0, "DEL", *deleted)
        site.written |= dict.fromkeys(deleted)
        site.deploy("replicas=5")
        site.check_cluster(5)
        site.helm("rollback", "torc", *WAIT)
        site.check_cluster(3)
        self.assertEqual(site.uids(), uids)

    @on_site()
    def test_a_rolling_update_and_a_lost_volume(self, site):
        site.deploy()
        site.write(500)
        uids, founded = site.uids(), site.ring()["cluster-id"]
        with site.writing():
            site.deploy("image.tag=next")
        site.check_cluster(3)
        self.assertFalse(site.uids() & uids)

        def evict(name):
            site.api.request("POST", f"{CORE}/pods/{name}/eviction",
                             {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}})
        volume = site.runner.volume("data-torc-0")
        site.runner.held = {"torc-0"}
        site.kubectl("delete", "pvc", "data-torc-0", "--wait=false")
        site.kubectl("wait", "pdb/torc", "--for=jsonpath={.status.disruptionsAllowed}=1")
        evict("torc-0")
        with self.assertRaisesRegex(AssertionError, "disruption budget"):
            evict("torc-1")
        eventually("the pod is gone", lambda: "torc-0" not in site.runner.pods)
        site.runner.held = set()
        site.check_cluster(3)
        self.assertNotEqual(site.runner.volume("data-torc-0"), volume)
        self.assertEqual(site.ring()["cluster-id"], founded)

    @on_site()
    def test_no_second_cluster_while_a_volume_may_have_one(self, site):
        site.deploy("replicas=4")
        site.write(100)
        founded = site.ring()["cluster-id"]
        site.uninstall()
        site.deploy("replicas=4")
        site.check_cluster(4)
        self.assertEqual(site.ring()["cluster-id"], founded)

        # All seeds are up and empty, so the nodes themselves would accept TORC.RING CREATE.
        site.uninstall()
        site.kubectl("delete", "pvc", "data-torc-0", "data-torc-1", "data-torc-2")
        site.runner.held = {"torc-3"}
        site.deploy("replicas=4", options=())
        eventually("the seeds meet", lambda: str(site.pipeline(0, [("TORC.MEMBERS",)])).count("alive") == 3)
        tries = site.settle_log().count("torc-3")
        eventually("the script tries again", lambda: site.settle_log().count("torc-3") >= tries + 3)
        self.assertEqual([int(site.ring(number)["cluster-id"], 16) for number in range(3)], [0] * 3)
        site.runner.held = set()
        eventually("the script finds the cluster", lambda: "to join" in site.settle_log())
        self.assertEqual(site.ring(3)["cluster-id"], founded)

    @on_site()
    def test_a_pod_that_is_down_is_not_removed(self, site):
        site.deploy("replicas=4")
        site.write(100)
        site.runner.held = {"torc-3"}
        site.kubectl("delete", "pod", "torc-3")
        with self.assertRaisesRegex(AssertionError, "pre-upgrade"):
            site.deploy("replicas=3", options=["--timeout=15s"])
        self.assertEqual(site.replicas(), 4)
        site.runner.held = set()
        site.deploy("replicas=3")
        site.check_cluster(3)

    @on_site()
    def test_no_pod_is_removed_while_names_do_not_resolve(self, site):
        site.deploy("replicas=5")
        site.write(200)
        site.runner.unresolved = ("",)
        with site.waiting_hook("Name or service not known", *UPGRADE, "--set=replicas=3"):
            time.sleep(3)
            self.assertEqual(site.replicas(), 5)
            site.runner.unresolved = ()
        site.check_cluster(3)

        # The hook of a rollback was rendered for three pods, and only the release's own names fail.
        site.deploy("replicas=4")
        site.runner.unresolved = ("torc",)
        with site.waiting_hook("torc-3 can't be drained", "rollback", "torc"):
            self.assertEqual(site.replicas(), 4)
            site.runner.unresolved = ()
        site.check_cluster(3)

    @on_site()
    def test_an_upgrade_can_repair_a_cluster_that_is_down(self, site):
        site.runner.held = {f"torc-{number}" for number in range(3)}
        site.deploy(options=())
        site.runner.unresolved = ("",)
        with site.waiting_hook("DNS doesn't work", *UPGRADE, "--set=image.tag=next"):
            site.runner.unresolved = ()
            eventually("the hook goes ahead", lambda: "removes no pod" in site.hook_log())
            site.runner.held = set()
        site.check_cluster(3)

    @on_site()
    def test_an_upgrade_stops_no_second_pod(self, site):
        def stop(name):
            site.runner.held = {name}
            site.kubectl("delete", "pod", name)

        def set_strategy(**strategy):
            site.kubectl("patch", "statefulset", "torc", "-p", json.dumps({"spec": {"updateStrategy": strategy}}))
        site.deploy()
        site.write(100)
        stop("torc-0")
        running = {site.pod(1).uid, site.pod(2).uid}
        site.deploy("backup.keep=8d", options=["--timeout=60s"])  # restarts no pod
        with site.waiting_hook("torc-0 is down", *UPGRADE, "--set=image.tag=second"):
            self.assertEqual(site.call(1, "SET", "key", "value"), b"OK")
            self.assertEqual({site.pod(1).uid, site.pod(2).uid}, running)
            site.runner.held = set()
        site.check_cluster(3)

        # The hook asks the first pod, which takes the others for down while it is cut off.
        site.pod(0).place.rule([site.pod(1).place, site.pod(2).place], "drop")
        eventually("the pod is alone", lambda: str(site.call(0, "TORC.MEMBERS")).count("b'down'") == 2)
        with site.waiting_hook("cut off", *UPGRADE, "--set=image.tag=between"):
            site.pod(0).place.clear()
        site.check_cluster(3)

        # The update begins with the last pod, so it can repair that one.
        stop("torc-2")
        site.deploy("image.tag=third", options=["--timeout=60s"])
        site.runner.held = set()
        site.kubectl("rollout", "status", "statefulset/torc", f"--timeout={PATIENCE_SECONDS}s")

        # The manual's way to give new values to any other pod.
        stop("torc-0")
        set_strategy(type="OnDelete", rollingUpdate=None)
        site.deploy("image.tag=fourth", options=["--no-hooks"])
        site.kubectl("delete", "pod", "torc-0")
        site.runner.held = set()
        site.check_cluster(3)
        self.assertEqual([site.pod(number).container["image"] for number in range(3)],
                         ["torc:fourth", "torc:third", "torc:third"])
        set_strategy(type="RollingUpdate")
        site.deploy()
        site.check_cluster(3)
        self.assertEqual({site.pod(number).container["image"] for number in range(3)}, {"torc:fourth"})

    @on_site()
    def test_the_values_of_a_failed_upgrade_have_no_later_effect(self, site):
        site.deploy()
        site.runner.held = {"torc-3"}
        with self.assertRaisesRegex(AssertionError, "UPGRADE FAILED"):
            site.deploy("replicas=4", options=["--wait", "--timeout=15s"])
        eventually("the script waits", lambda: "torc-3" in site.settle_log())
        site.deploy("replicas=3", "cluster.shardKeys=false")
        self.assertNotIn("torc-3", site.settle_log())
        site.runner.held = set()
        site.deploy("replicas=4")
        site.check_cluster(4)
        self.assertEqual(site.holders(), 3)
        site.uninstall()

    @on_site()
    def test_an_upgrade_after_kubectl_scale(self, site):
        site.deploy("replicas=4")
        site.write(100)
        for replicas in (3, 4):
            site.kubectl("scale", "statefulset", "torc", f"--replicas={replicas}")
        site.check_cluster(4)
        site.deploy("replicas=3", options=[*WAIT, "--force-conflicts"])
        site.check_cluster(3)

    @on_site()
    def test_rendered_files_grow_a_cluster_to_an_earlier_size(self, site):
        def render(replicas, *options):
            return site.helm("template", "torc", CHART, f"--set=existingSecret=torc,replicas={replicas}", *options)
        site.kubectl("create", "secret", "generic", "torc", "--from-literal=password=a",
                     "--from-literal=cluster-secret=b")
        for replicas in (4, 3, 4):
            site.kubectl("apply", "-f", "-", stdin=render(replicas, "--show-only=templates/prepare.yaml"))
            site.kubectl("wait", "job/torc-prepare", "--for=condition=Complete", f"--timeout={PATIENCE_SECONDS}s")
            site.kubectl("delete", "job/torc-prepare")
            site.kubectl("apply", "-f", "-", stdin=render(replicas, "--no-hooks"))
            site.check_cluster(replicas)

    @on_site()
    def test_spares_get_keys_only_when_asked(self, site):
        site.deploy()
        site.write(100)
        site.deploy("replicas=4", "cluster.shardKeys=false")
        site.check_cluster(4)
        self.assertEqual(site.holders(), 3)
        site.deploy("cluster.shardKeys=true")
        site.check_cluster(4)
        self.assertEqual(site.holders(), 4)

    @on_site(ipv6=True)
    def test_all_services_with_tls_on_ipv6(self, site):
        authority = Authority(site.root)
        certificate, key = authority.sign("torc", hosts=["DNS:torc", "DNS:*.torc-nodes.default.svc"])
        site.kubectl("create", "secret", "generic", "own", f"--from-file=ca.crt={authority.certificate}",
                     f"--from-file=tls.crt={certificate}", f"--from-file=tls.key={key}",
                     *(f"--from-literal={name}={name} \"'\\ $HOME `x`"
                       for name in ("password", "cluster-secret", "metrics-password")))
        site.kubectl("apply", "-f", "-", stdin=f"{BACKUP_CLAIM}---{SERVICE_MONITOR_KIND}")
        site.kubectl("wait", "crd", "--all", "--for=condition=Established")
        site.deploy("existingSecret=own", "tls.secret=own", "tls.requireClientCertificates=true", "replicas=4",
                    "cluster.shardKeys=false", "cluster.zonesAsRacks=true", "sentinel.enabled=true",
                    "backup.claim=backups", "serviceMonitor.enabled=true")
        site.deploy("replicas=3")

        def ask(service, *command):
            (port,) = site.api.request("GET", f"{CORE}/services/{service}")["spec"]["ports"]
            return site.pod(0).execute("redis-cli", "-e", *TLS, "-h", service, "-p", str(port["targetPort"]), *command)
        self.assertEqual(ask("torc", "SET", "greeting", "hello"), "OK")
        self.assertIn("torc-1.torc-nodes.default.svc\n7379", ask("torc-cluster", "CLUSTER", "SLOTS"))
        self.assertRegex(ask("torc-sentinel", "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"),
                         r"^torc-\d.torc-nodes.default.svc\n6379$")
        self.assertIn("rack\nzone-2", ask("torc", "TORC.MEMBERS"))
        with self.assertRaises(AssertionError):
            site.pod(0).execute("redis-cli", "--tls", "--cacert", "/tls/ca.crt", "PING")
        self.check_metrics(site)
        self.run_backup_job(site, "backup")
        self.assertEqual(ask("torc", "DEL", "greeting"), "1")
        self.run_backup_job(site, "restore", command=["torc", "restore", "/backup/torc"],
                            args=["--to", "torc:6379", *TLS])
        self.assertEqual(ask("torc", "GET", "greeting"), "hello")

    def check_metrics(self, site):
        monitor = json.loads(site.kubectl("get", "servicemonitor", "torc", "-o=json"))["spec"]
        (scrape,) = monitor["endpoints"]
        parts = [scrape["basicAuth"][part] for part in ("username", "password")]
        login = base64.b64encode(":".join(site.api.secret(part["name"])[part["key"]] for part in parts).encode())
        targets = [(endpoint["addresses"][0], port["port"]) for piece in site.api.endpoint_slices()
                   if monitor["selector"]["matchLabels"].items() <= piece["metadata"]["labels"].items()
                   for port in piece["ports"] if port["name"] == scrape["port"] for endpoint in piece["endpoints"]]
        self.assertEqual(len(targets), 3)
        for target in targets:
            self.assertIsNone(http_get(*target, scrape["path"]))
            self.assertIn("# TYPE", http_get(*target, scrape["path"], {"Authorization": b"Basic " + login}))

    def run_backup_job(self, site, name, **changes):
        job = json.loads(site.kubectl("create", "job", name, "--from=cronjob/torc-backup", "--dry-run=client",
                                      "-o=json"))
        job["spec"]["template"]["spec"]["containers"][0] |= changes
        site.kubectl("create", "-f", "-", stdin=json.dumps(job))
        site.kubectl("wait", f"job/{name}", "--for=condition=Complete", f"--timeout={PATIENCE_SECONDS}s")


if __name__ == "__main__":
    SERVER, TOOL = (pathlib.Path(sys.argv.pop(1)).resolve() for _ in range(2))
    unittest.main(verbosity=2)
