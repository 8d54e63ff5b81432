"""Runs the pods of a control plane as processes, in the place of the scheduler, the kubelet and the DNS server.

Each pod has a network namespace with a new address, its own user, and a read-only root with this machine's /usr in the
place of an image. A volume is a folder that belongs to its claim. A service's name resolves to its ready endpoints.
No resource limit is enforced, and no container is restarted.
"""
import contextlib
import http.client
import os
import re
import shlex
import shutil
import signal
import subprocess
import threading
import time

from control_plane import CORE
from harness.network import run

POLL_SECONDS = 0.5


def http_get(host, port, path, headers=None):
    """Returns the body of a reply with status 200, or None."""
    with contextlib.suppress(OSError), contextlib.closing(http.client.HTTPConnection(host, port, timeout=10)) as server:
        server.request("GET", path, headers=headers or {})
        response = server.getresponse()
        return response.read().decode() if response.status == 200 else None
    return None


def expand(text, variables):
    """Replaces $(NAME) and $$, as Kubernetes does in commands and variables."""
    return re.sub(r"\$\$|\$\(([^)]*)\)", lambda found: "$" if found[0] == "$$" else variables.get(found[1], found[0]),
                  text)


class Pod:
    def __init__(self, runner, manifest):
        self.runner, self.api, self.spec = runner, runner.api, manifest["spec"]
        self.name, self.uid = manifest["metadata"]["name"], manifest["metadata"]["uid"]
        self.path, self.log = f"{CORE}/pods/{self.name}", runner.root / f"{self.name}.log"
        (self.container,) = self.spec["containers"]
        self.place, self.address = runner.new_place()
        self.status = self.hook = self.kill_at = None
        self.is_signalled = self.has_started = False
        self.api.request("POST", f"{self.path}/binding", {"metadata": {"name": self.name}, "target": {"name": "node"}})
        self.variables = {"PATH": "/programs:/usr/bin:/usr/sbin", "HOSTNAME": self.name}
        for variable in self.container["env"]:
            if (value := self._value(variable)) is not None:
                self.variables[variable["name"]] = value
        self.entry_script = self._make_root()
        words = self.container["command"] + self.container["args"]
        self.process = self._start([expand(word, self.variables) for word in words])

    def _value(self, variable):
        match variable.get("valueFrom"):
            case None:
                return expand(variable["value"], self.variables)
            case {"secretKeyRef": {"name": name, "key": key}}:
                return self.api.secret(name)[key]
            case {"configMapKeyRef": {"name": name, "key": key, "optional": True}}:
                config_map = self.api.request("GET", f"{CORE}/configmaps/{name}")
                return config_map and config_map["data"].get(key)
            case {"fieldRef": {"fieldPath": "status.podIP"}}:
                return self.address
            case {"fieldRef": {"fieldPath": "metadata.labels['topology.kubernetes.io/zone']"}}:
                return f"zone-{int(self.name[-1]) % 3}"
            case {"resourceFieldRef": {"resource": "limits.memory", "divisor": "1Mi"}}:
                limit = self.container["resources"]["limits"]["memory"]
                return str(int(limit[:-2]) * {"Mi": 1, "Gi": 1024}[limit[-2:]])
        raise AssertionError(f"unknown kind of variable: {variable}")

    def _volume(self, name):
        volume = next(volume for volume in self.spec["volumes"] if volume["name"] == name)
        group = self.spec["securityContext"]["fsGroup"]
        if "secret" in volume:
            folder = self.runner.root / f"{self.uid}-{name}"
            folder.mkdir()
            for key, value in self.api.secret(volume["secret"]["secretName"]).items():
                (folder / key).write_text(value)
                (folder / key).chmod(volume["secret"]["defaultMode"])
                os.chown(folder / key, 0, group)
            return folder
        if "emptyDir" in volume:
            folder = self.runner.root / f"{self.uid}-{name}"
        else:
            folder = self.runner.volume(volume["persistentVolumeClaim"]["claimName"])
        folder.mkdir(exist_ok=True)
        os.chown(folder, 0, group)
        folder.chmod(0o2775)
        return folder

    def _make_root(self):
        """Returns a script that runs its arguments in that root. Only the volumes are writable for the pod's user."""
        root, user = self.runner.root / self.uid, self.spec["securityContext"]
        mounts = {path: path for path in ("/usr", "/bin", "/lib", "/lib64", "/dev", "/proc") if os.path.exists(path)}
        mounts |= {f"/{name}": self.runner.root / name for name in ("etc", "programs")}
        mounts |= {mount["mountPath"]: self._volume(mount["name"]) for mount in self.container.get("volumeMounts", [])}
        for path in mounts:
            os.makedirs(f"{root}{path}")
        lines = [["mount", "--rbind", str(source), f"{root}{path}"] for path, source in mounts.items()]
        lines.append(["exec", "chroot", str(root), "setpriv", f"--reuid={user['runAsUser']}", "--no-new-privs",
                      f"--regid={user['runAsGroup']}", f"--groups={user['fsGroup']}", "--pdeathsig=KILL"])
        return "\n".join(map(shlex.join, lines)) + ' "$@"'

    def _command(self, words):
        return [*self.place.prefix, "unshare", "--mount", "sh", "-ec", self.entry_script, "sh", *words]

    def _start(self, words):
        with open(self.log, "ab") as log:
            return subprocess.Popen(self._command(words), env=self.variables, stdin=subprocess.DEVNULL, stdout=log,
                                    stderr=log, start_new_session=True)

    def execute(self, *words):
        """Like `kubectl exec`."""
        done = subprocess.run(self._command(words), env=self.variables, text=True, capture_output=True, timeout=120)
        assert done.returncode == 0, f"{words} in {self.name}: {done.stdout}{done.stderr}"
        return done.stdout.strip()

    def _passes(self, probe):
        if probe not in self.container:
            return True
        if "exec" in self.container[probe]:
            self.has_started = self.has_started or self._start(self.container[probe]["exec"]["command"]).wait() == 0
            return self.has_started
        request = self.container[probe]["httpGet"]
        port = next(port["containerPort"] for port in self.container["ports"] if port["name"] == request["port"])
        return http_get(self.address, port, request["path"]) is not None

    def report(self):
        phase = {None: "Running", 0: "Succeeded"}.get(self.process.poll(), "Failed")
        ready = phase == "Running" and all(map(self._passes, ("startupProbe", "livenessProbe", "readinessProbe")))
        if self.status != (phase, ready):
            now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
            self.api.request("PATCH", f"{self.path}/status", {"status": {
                "phase": phase, "podIP": self.address, "podIPs": [{"ip": self.address}],
                "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": now}]}})
            self.status = (phase, ready)

    def terminate(self):
        """Takes the next step: the preStop hook, SIGTERM, SIGKILL after the grace period, and the pod's removal."""
        if self.process.poll() is not None:
            if self.hook and (self.hook.wait(), self.process.returncode) != (0, 0):
                self.runner.unclean_stops.append(self.name)
            self.api.request("DELETE", self.path, {"gracePeriodSeconds": 0})
        elif self.kill_at is None:
            self.kill_at = time.monotonic() + self.spec["terminationGracePeriodSeconds"]
            if "lifecycle" in self.container:
                self.hook = self._start(self.container["lifecycle"]["preStop"]["exec"]["command"])
        elif time.monotonic() > self.kill_at:
            self.kill()
        elif not self.is_signalled and (self.hook is None or self.hook.poll() is not None):
            self.is_signalled = True
            os.killpg(self.process.pid, signal.SIGTERM)

    def kill(self):
        for process in (self.process, self.hook):
            if process and process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()


class PodRunner:
    """`pods` has the started pods by name. Pods whose names are in `held` stay pending. Names that begin with
    one of the texts in `unresolved` don't resolve."""

    def __init__(self, root, api, network, programs, ipv6):
        self.root, self.api, self.network, self.ipv6 = root, api, network, ipv6
        self.pods, self.held, self.unresolved, self.unclean_stops = {}, set(), (), []
        (root / "programs").mkdir()
        for program in programs:
            shutil.copy(program, root / "programs")
        shutil.copytree("/etc/alternatives", root / "etc/alternatives", symlinks=True)
        (root / "etc/nsswitch.conf").write_text("hosts: files\n")
        if ipv6:
            run("ip", "addr", "add", "fd77::fffe/64", "dev", "hub", "nodad")
        # A bridge otherwise takes the lowest address of its ports, which come and go.
        run("ip", "link", "set", "hub", "address", "02:00:00:00:00:01")
        api.request("POST", "/api/v1/nodes", {"metadata": {"name": "node"}})
        self.closing = threading.Event()
        self.thread = threading.Thread(target=self._run)
        self.thread.start()

    def new_place(self):
        place = self.network.place()
        if not self.ipv6:
            return place, place.host
        address = f"fd77::{len(self.network.places)}"
        place.inside("ip", "-4", "addr", "flush", "dev", "eth0")
        place.inside("ip", "addr", "add", f"{address}/64", "dev", "eth0", "nodad")
        return place, address

    def volume(self, claim):
        return self.root / self.api.request("GET", f"{CORE}/persistentvolumeclaims/{claim}")["metadata"]["uid"]

    def _has_its_claims(self, manifest):
        names = [volume["persistentVolumeClaim"]["claimName"] for volume in manifest["spec"].get("volumes", [])
                 if "persistentVolumeClaim" in volume]
        claims = [self.api.request("GET", f"{CORE}/persistentvolumeclaims/{name}") for name in names]
        return all(claim and "deletionTimestamp" not in claim["metadata"] for claim in claims)

    def _publish_names(self):
        names = [("kubernetes.default.svc", "127.0.0.1")]
        for piece in self.api.endpoint_slices():
            service = piece["metadata"]["labels"]["kubernetes.io/service-name"]
            for endpoint in piece["endpoints"] or []:
                name = f"{endpoint['hostname']}.{service}" if "hostname" in endpoint else service
                if endpoint["conditions"]["ready"]:
                    names.append((f"{name} {name}.default.svc", endpoint["addresses"][0]))
        lines = [f"{address} {name}\n" for name, address in names if not name.startswith(self.unresolved)]
        (self.root / "hosts").write_text("".join(lines))
        (self.root / "hosts").replace(self.root / "etc/hosts")

    def _tend_pods(self):
        manifests = {each["metadata"]["uid"]: each for each in self.api.request("GET", f"{CORE}/pods")["items"]}
        for pod in list(self.pods.values()):
            if pod.uid not in manifests:
                pod.kill()
                pod.place.close()
                del self.pods[pod.name]
        for manifest in manifests.values():
            name, is_deleted = manifest["metadata"]["name"], "deletionTimestamp" in manifest["metadata"]
            if name in self.pods and is_deleted:
                self.pods[name].terminate()
            elif name in self.pods:
                self.pods[name].report()
            elif not is_deleted and name not in self.held and self._has_its_claims(manifest):
                self.pods[name] = Pod(self, manifest)

    def _run(self):
        try:
            while not self.closing.wait(POLL_SECONDS):
                self._tend_pods()
                self._publish_names()
        finally:
            for pod in self.pods.values():
                pod.kill()

    def close(self):
        self.closing.set()
        self.thread.join()
