#!/usr/bin/python3
"""The files of scripts/release, used as the install page says.

usage: release_test.py RELEASE_DIRECTORY
"""
import json
import re
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import unittest
from pathlib import Path
from typing import Any

import redis
import yaml
from image_runner import Container, Image

from harness.library_paths import library_paths
from harness.network import Network, Place, run
from harness.wait import wait_for

SOURCE = Path(__file__).resolve().parents[3]
TAG = "torc:" + yaml.safe_load((SOURCE / "packaging/helm/torc/Chart.yaml").read_bytes())["appVersion"]
PASSWORD = "a \"quoted\" $password"


def source(name: str) -> str:
    return (SOURCE / name).read_text(encoding="utf-8")


def interpolate(value: Any) -> Any:
    """Compose's substitution, with PASSWORD for every variable."""
    if isinstance(value, dict):
        return {key: interpolate(item) for key, item in value.items()}
    if isinstance(value, list):
        return [interpolate(item) for item in value]
    return re.sub(r"\$(\$|\w+|\{.*?\})", lambda match: "$" if match[1] == "$" else PASSWORD, value)


class Release(unittest.TestCase):
    files: Path
    image: Image

    @classmethod
    def file(cls, ending: str) -> Path:
        found, = cls.files.glob(f"*{ending}")
        return found

    @classmethod
    def setUpClass(cls) -> None:
        cls.image = Image(cls.file(".oci.tar"), TAG, Path(cls.enterClassContext(tempfile.TemporaryDirectory())))

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.network = self.enterContext(Network())
        self.hosts = self.folder / "hosts"
        self.hosts.touch()

    def start(self, service: dict[str, Any], volume: str = "data", place: Place | None = None) -> Container:
        container = Container(self.image, service, place or self.network.place(), self.folder / volume, self.hosts)
        self.addCleanup(container.stop, signal.SIGKILL)
        return container

    def connect(self, host: str, password: str | None = None) -> redis.Redis:
        client = self.enterContext(redis.Redis(host, password=password, decode_responses=True))
        wait_for("the data are loaded", lambda: client.dbsize() >= 0, ignoring=redis.RedisError)
        return client

    def test_each_file_has_its_checksum(self) -> None:
        checked = run("env", "-C", str(self.files), "LC_ALL=C", "sha256sum", "-c", "SHA256SUMS").splitlines()
        endings = (".deb", ".tar.gz", ".oci.tar", ".docker.tar")
        self.assertCountEqual(checked, [f"{self.file(ending).name}: OK" for ending in endings])

    def test_the_tag_is_the_charts_everywhere(self) -> None:
        for name in ("conf/Containerfile", "conf/compose.yaml", "conf/kubernetes.yaml", "docs/guide/install.md"):
            self.assertEqual(set(re.findall(r"torc:\d[\d.]*", source(name))), {TAG}, name)
        with tarfile.open(self.file(".docker.tar")) as archive:
            entry, = json.load(archive.extractfile("manifest.json"))
            self.assertEqual(entry["RepoTags"], [TAG])
            self.assertEqual(json.load(archive.extractfile(entry["Config"]))["config"], self.image.config)
            self.assertLess(set(entry["Layers"]), set(archive.getnames()))

    def test_the_tarball_serves_in_a_root_that_has_only_glibc(self) -> None:
        glibc = re.findall(r"(?m)^.*/(?:ld-linux[^/\n]*|lib[cm]\.so\.6|libdl\.so\.2)$",
                           run("dpkg-query", "--listfiles", "libc6"))
        run("cp", "--parents", *glibc, str(self.folder))
        run("tar", "-xf", str(self.file(".tar.gz")), "-C", str(self.folder))
        tree, = (path.name for path in self.folder.glob("torc-*"))
        self.assertEqual(library_paths(self.folder / tree), {f"{self.folder}/{tree}/lib"})
        (self.folder / "proc").mkdir()
        shutil.chown(self.folder, 1234)
        enter = ["unshare", "--mount-proc", f"--root={self.folder}", "--setuid=1234", "--setgid=1234"]
        with subprocess.Popen([*enter, f"/{tree}/bin/torc-server", f"/{tree}/torc.conf", "--dir", "data"]) as server:
            try:
                self.assertEqual(self.connect("127.0.0.1").eval("return redis.call('incr', KEYS[1])", 1, "n"), 1)
                run(*enter, f"/{tree}/bin/torc", "export", "out.rdb", "--from", "127.0.0.1:6379")
            finally:
                server.terminate()
        self.assertEqual(server.returncode, 0)
        self.assertIn(b"== libssl3 ==", (self.folder / tree / "copyright").read_bytes())

    def test_the_image_takes_over_the_service_and_the_volume_of_redis(self) -> None:
        example = source("docs/guide/install.md").split("```yaml")[1].split("```")[0]
        service = yaml.safe_load(example)["services"]["redis"]
        volume = self.folder / "data"
        volume.mkdir()
        with subprocess.Popen(service["command"].split(), cwd=volume) as original:
            try:
                self.connect("127.0.0.1").set("starts", 1)
            finally:
                original.terminate()
        run("chown", "-R", "999:999", str(volume))
        self.assertIn("/data", self.image.config["Volumes"])
        self.assertIn("6379/tcp", self.image.config["ExposedPorts"])
        for starts in (2, 3):
            container = self.start(service)
            self.assertEqual(self.connect(container.host).incr("starts"), starts)
            self.assertEqual(container.execute(*service["healthcheck"]["test"][1:]), "PONG\n")
            self.assertRegex(container.execute("cat", "/proc/1/status"), r"(?s)Name:\ttorc-server\n.*Uid:\t999\t")
            self.assertEqual(container.stop(), 0)

    def test_only_the_commands_of_redis_turn_protected_mode_off(self) -> None:
        run("cp", "-a", f"{self.image.root}/data", str(self.folder))
        for name, text in {"plain": "timeout 0", "on": " Protected-Mode yes", "outer": "include on.conf"}.items():
            (self.folder / f"data/{name}.conf").write_text(text + "\n")
        answers = {
            "": "DENIED",
            "torc-server plain.conf --dir /data": "DENIED",
            "redis-server": "PONG",
            "--save 60 1": "PONG",
            "plain.conf": "PONG",
            "redis-server --requirepass secret": "NOAUTH",
            "redis-server --protected-mode yes": "DENIED",
            "redis-server on.conf": "DENIED",
            "redis-server outer.conf": "DENIED",
            "bash -c 'exec redis-server - <plain.conf'": "PONG",
            "bash -c 'exec redis-server - <on.conf'": "DENIED",
        }
        for command, answer in answers.items():
            with self.subTest(command):
                container = self.start({"command": command} if command else {})
                container.wait_until_passes("redis-cli", "ping")
                wait_for(answer, lambda: answer in run("redis-cli", "-h", container.host, "ping"), seconds=10,
                         ignoring=AssertionError)
                self.assertEqual(container.stop(), 0)

    def test_the_image_runs_a_pod_of_the_manifest(self) -> None:
        *_, stateful_set = yaml.safe_load_all(source("conf/kubernetes.yaml"))
        pod, = stateful_set["spec"]["template"]["spec"]["containers"]
        place = self.network.place()
        self.hosts.write_text(f"{place.host} torc-0.torc-nodes torc-1.torc-nodes torc-2.torc-nodes\n")
        variables = {"POD_IP": place.host, "MEMORY_MB": 512, "REDISCLI_AUTH": PASSWORD, "CLUSTER_SECRET": "secret"}
        container = self.start({"entrypoint": pod["command"], "command": pod["args"], "environment": variables},
                               place=place)
        container.wait_until_passes("redis-cli", "-e", "TORC.RING", "CREATE", "FORCE")
        container.execute("bash", "-c", "hash awk getent grep sed seq sleep sort timeout touch")  # for ring.sh
        container.execute("test", "-s", "/usr/lib/ssl/cert.pem")
        container.execute(*pod["lifecycle"]["preStop"]["exec"]["command"])
        self.assertEqual(container.stop(), 0)

    def test_compose_founds_one_cluster_which_survives_new_addresses_and_a_lost_volume(self) -> None:
        services = interpolate(yaml.safe_load(source("conf/compose.yaml"))["services"])
        for starts in (1, 2, 3):
            places = {name: self.network.place() for name in services}
            if starts == 3:
                shutil.rmtree(self.folder / "torc-1")
            self.hosts.write_text("".join(f"{place.host} {name}\n" for name, place in places.items()))
            nodes = {name: self.start(service, name, places[name]) for name, service in services.items()}
            self.assertEqual(nodes.pop("found").process.wait(60), 0)
            for name, node in nodes.items():
                node.wait_until_passes(*services[name]["healthcheck"]["test"][1:])
            nodes["torc-1"].wait_until_passes("sh", "-c", "torc doctor | grep 'would survive .* its 3 nodes'")
            for name, node in nodes.items():
                self.assertEqual(self.connect(node.host, PASSWORD).incr(name), starts)
            self.assertEqual([node.stop() for node in nodes.values()], [0, 0, 0])


if __name__ == "__main__":
    Release.files = Path(sys.argv.pop(1)).resolve()
    unittest.main(verbosity=2)
