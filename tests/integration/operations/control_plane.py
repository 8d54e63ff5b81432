"""A real Kubernetes control plane on loopback: etcd, kube-apiserver and kube-controller-manager.

The ports are fixed, so it needs a network namespace of its own. `scripts/setup full` installs the programs.
"""
import base64
import contextlib
import http.client
import json
import os
import pathlib
import secrets
import ssl
import subprocess

from harness.certificates import Authority
from harness.node import die_with_parent
from harness.wait import wait_for

SOURCE = pathlib.Path(__file__).resolve().parents[3]
PROGRAMS = [SOURCE / "build/oracles" / package / "bin" for package in ("etcd", "kubernetes-server", "kubernetes-helm")]
CONTROLLERS = ",".join(("statefulset", "deployment", "replicaset", "job", "garbagecollector", "serviceaccount",
                        "endpointslice", "disruption", "pvc-protection"))
CORE = "/api/v1/namespaces/default"


class ControlPlane:
    """Its namespace `default` enforces the pod security level `restricted`."""

    def __init__(self, root, stack, ipv6):
        self.root, self.stack, self.token = root, stack, secrets.token_hex()
        self.certificate = str(root / "apiserver.crt")
        self.environment = {"PATH": ":".join([*map(str, PROGRAMS), os.environ["PATH"]]), "HOME": str(root),
                            "KUBECONFIG": str(root / "kubeconfig")}
        self._write_credentials()
        public_key, key = Authority(root, "accounts-ca").sign("accounts")
        self._start("etcd", f"--data-dir={root}/etcd")
        self._start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1",
                    f"--advertise-address={'fd77::fffe' if ipv6 else '10.77.0.254'}", "--endpoint-reconciler-type=none",
                    f"--service-cluster-ip-range={'fd78::/112' if ipv6 else '10.78.0.0/24'}", f"--cert-dir={root}",
                    f"--token-auth-file={root}/tokens", "--service-account-issuer=test",
                    f"--service-account-key-file={public_key}", f"--service-account-signing-key-file={key}")
        wait_for("the API server runs", lambda: self.request("GET", CORE), 180, 0.5, (OSError, AssertionError))
        self._start("kube-controller-manager", f"--kubeconfig={root}/kubeconfig", f"--controllers={CONTROLLERS}",
                    "--leader-elect=false", "--secure-port=0")
        wait_for("the controllers run", lambda: self.request("GET", f"{CORE}/serviceaccounts/default"), 180, 0.5)
        self.run("kubectl", "label", "namespace", "default", "pod-security.kubernetes.io/enforce=restricted")

    def _write_credentials(self):
        (self.root / "tokens").write_text(f"{self.token},admin,admin,system:masters\n")
        cluster = {"server": "https://127.0.0.1:6443", "certificate-authority": self.certificate}
        (self.root / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": "default"}}]}))

    def _start(self, *words):
        with open(self.root / f"{words[0]}.log", "ab") as log:
            process = subprocess.Popen(words, env=self.environment, stdout=log, stderr=log, preexec_fn=die_with_parent)
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)

    def run(self, *words, stdin=None):
        """Runs a program such as helm or kubectl, and returns its output. A failure is an AssertionError."""
        done = subprocess.run(words, env=self.environment, input=stdin, text=True, capture_output=True, timeout=900)
        assert done.returncode == 0, f"{words[0]}: {done.stdout}{done.stderr}"
        return done.stdout

    def request(self, method, path, body=None):
        """Returns None if the object doesn't exist."""
        headers = {"Authorization": f"Bearer {self.token}",
                   "Content-Type": "application/merge-patch+json" if method == "PATCH" else "application/json"}
        context = ssl.create_default_context(cafile=self.certificate)
        with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", 6443, timeout=60, context=context)) as server:
            server.request(method, path, body and json.dumps(body), headers)
            response = server.getresponse()
            reply = response.read()
        if response.status == 404:
            return None
        assert response.status < 300, f"{method} {path}: {reply}"
        return json.loads(reply)

    def secret(self, name):
        data = self.request("GET", f"{CORE}/secrets/{name}")["data"]
        return {key: base64.b64decode(value).decode() for key, value in data.items()}

    def endpoint_slices(self):
        return self.request("GET", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices")["items"]
