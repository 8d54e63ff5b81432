"""Runs a service of a compose file as a container engine would, but with unshare: in the image's unpacked root, which
is read-only, as the image's user, and as process 1 with a network of its own."""
import json
import os
import shlex
import signal
import subprocess
from pathlib import Path
from typing import Any

from harness.network import Place, run
from harness.wait import wait_for

MOUNT = """
root=$1 volume=$2 hosts=$3
shift 3
mount --bind -o ro "$root" "$root"
mount --rbind /dev "$root/dev"
mount -t proc proc "$root/proc"
mount --bind "$volume" "$root/data"
mount --bind "$hosts" "$root/etc/hosts"
exec "$@"
"""


class Image:
    def __init__(self, archive: Path, tag: str, folder: Path) -> None:
        run("tar", "-xf", str(archive), "-C", str(folder))
        run("umoci", "unpack", "--image", f"{folder}:{tag}", f"{folder}/bundle")
        self.root = folder / "bundle/rootfs"

        def read(descriptor: dict[str, str]) -> Any:
            return json.loads((folder / "blobs" / descriptor["digest"].replace(":", "/")).read_bytes())

        manifest = read(json.loads((folder / "index.json").read_bytes())["manifests"][0])
        self.config = read(manifest["config"])["config"]


class Container:
    def __init__(self, image: Image, service: dict[str, Any], place: Place, volume: Path, hosts: Path) -> None:
        if not volume.exists():
            run("cp", "-a", f"{image.root}/data", str(volume))
        command = service.get("command", image.config["Cmd"])
        user, group = image.config["User"].split(":")
        self.host = place.host
        self.enter = ["unshare", f"--root={image.root}", f"--wd={image.config['WorkingDir']}", f"--setuid={user}",
                      f"--setgid={group}", "env", "-i", *image.config["Env"],
                      f"HOSTNAME={service.get('hostname', 'any')}",
                      *(f"{name}={value}" for name, value in service.get("environment", {}).items())]
        self.process = subprocess.Popen([
            *place.prefix, "unshare", "--mount", "--pid", "--fork", "sh", "-ec", MOUNT, "sh", image.root, volume, hosts,
            *self.enter, *service.get("entrypoint", image.config["Entrypoint"]),
            *(shlex.split(command) if isinstance(command, str) else command)], stdin=subprocess.DEVNULL)
        children = Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children")
        self.pid = int(wait_for("the container starts", children.read_text, pause=0.001))

    def execute(self, *command: str) -> str:
        return run("nsenter", f"--target={self.pid}", "--mount", "--net", "--pid", *self.enter, *command)

    def wait_until_passes(self, *command: str) -> None:
        wait_for(f"{command} passes", lambda: self.execute(*command), pause=0.3, ignoring=AssertionError)

    def stop(self, how: int = signal.SIGTERM) -> int:
        if self.process.poll() is None:
            os.kill(self.pid, how)
        return self.process.wait(60)
