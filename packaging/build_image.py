#!/usr/bin/python3
"""Builds conf/Containerfile without a container engine, as STEM.oci.tar and STEM.docker.tar.

mmdebstrap makes the base, RUN runs in a chroot, and umoci packs the result as one layer. The given Debian package
stands for build/package. Only the forms that the Containerfile uses are understood, and any other is an error.
"""
import argparse
import json
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SOURCE = Path(__file__).resolve().parent.parent
SUITES = {"debian:12-slim": "bookworm"}
BASE_LIFETIME_S = 24 * 3600  # an older base may lack security updates
PATH = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
PACKAGE_MOUNT = "--mount=type=bind,source=build/package,target=/package"
WORD_SETTINGS = {"USER": "user", "WORKDIR": "workingdir", "VOLUME": "volume"}
SLIM = [f"path-exclude=/usr/share/{folder}/*" for folder in ("doc", "info", "locale", "man")]
SLIM.append("path-include=/usr/share/doc/*/copyright")
# The mounts end with their namespace. This machine's files for name resolution stay out of the image.
ENTER = """
mount -t proc proc proc
mount --rbind /dev dev
for file in etc/hosts etc/resolv.conf; do mount --bind -o ro /$file $file; done
exec chroot . /bin/sh -c "$0"
"""


def run(*command: str | Path, cwd: Path | None = None) -> None:
    subprocess.run(command, check=True, cwd=cwd)


def instructions(text: str) -> list[list[str]]:
    """Returns pairs of an instruction and its argument."""
    text = re.sub(r"(?m)^\s*#.*\n", "", text).replace("\\\n", "")
    return [line.split(maxsplit=1) for line in text.splitlines() if line.strip()]


def unpack_base(suite: str, root: Path) -> None:
    base = SOURCE / "build" / f"image-base-{suite}.tar"
    if not base.exists() or time.time() - base.stat().st_mtime > BASE_LIFETIME_S:
        partial = base.with_suffix(".partial.tar")
        run("unshare", "--mount", "mmdebstrap", "--variant=minbase", *(f"--dpkgopt={rule}" for rule in SLIM),
            suite, partial)
        partial.rename(base)
    run("tar", "--extract", "--numeric-owner", "--exclude=./dev/*", "--file", base, "--directory", root)
    for name in ("hostname", "hosts", "resolv.conf"):
        (root / "etc" / name).unlink(missing_ok=True)
        (root / "etc" / name).touch()


def run_with_package(command: str, root: Path, package: Path) -> None:
    (root / "package").mkdir()
    shutil.copy(package, root / "package")
    # Debian's image has a setting of apt that cleans up after each installation.
    run("env", "--unset=TMPDIR", "LC_ALL=C", PATH, "unshare", "--mount", "--pid", "--fork", "sh", "-ec", ENTER,
        f"({command}) && apt-get clean", cwd=root)
    shutil.rmtree(root / "package")


def build_root(root: Path, package: Path) -> list[str]:
    """Fills `root`, and returns the image's settings as options of `umoci config`."""
    settings: list[str] = []
    for instruction, argument in instructions((SOURCE / "conf/Containerfile").read_text(encoding="utf-8")):
        if instruction == "FROM" and argument in SUITES:
            unpack_base(SUITES[argument], root)
        # RUN runs as root in /, so it must precede USER and WORKDIR.
        elif instruction == "RUN" and argument.startswith(PACKAGE_MOUNT) and not settings:
            run_with_package(argument.removeprefix(PACKAGE_MOUNT), root, package)
        elif instruction == "COPY" and (copy := re.fullmatch(r"--chmod=(\d+) (\S+)/ /(\S+)/", argument)):
            run("install", "-D", "--mode", copy[1], "-t", root / copy[3], *(SOURCE / copy[2]).iterdir())
        elif instruction in WORD_SETTINGS and re.fullmatch(r"[\w/:]+", argument):
            settings.append(f"--config.{WORD_SETTINGS[instruction]}={argument}")
        elif instruction == "EXPOSE":
            settings += [f"--config.exposedports={int(port)}/tcp" for port in argument.split()]
        elif instruction in ("ENTRYPOINT", "CMD") and argument.startswith("["):
            settings += [f"--config.{instruction.lower()}={word}" for word in json.loads(argument)]
        else:
            sys.exit(f"packaging/build_image.py does not understand: {instruction} {argument}")
    return [f"--config.env={PATH}", *settings]


def write_archives(layout: Path, stem: str, tag: str) -> None:
    """Both have the same blobs. Docker's classic image store reads no OCI index, so it gets a manifest of its own."""
    def blob(descriptor: dict[str, str]) -> str:
        return "blobs/" + descriptor["digest"].replace(":", "/")

    descriptor, = json.loads((layout / "index.json").read_bytes())["manifests"]
    manifest = json.loads((layout / blob(descriptor)).read_bytes())
    entry = {"Config": blob(manifest["config"]), "RepoTags": [tag], "Layers": list(map(blob, manifest["layers"]))}
    (layout / "manifest.json").write_text(json.dumps([entry]), encoding="utf-8")
    for kind, files in ("oci", ["oci-layout", "index.json"]), ("docker", ["manifest.json"]):
        run("tar", "--create", "--mode=a+rX", "--file", f"{stem}.{kind}.tar", "--directory", layout, *files, "blobs")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("package", type=Path)
    parser.add_argument("stem")
    parser.add_argument("tag")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="image.", dir=SOURCE / "build") as work:
        layout, bundle = Path(work, "layout"), Path(work, "bundle")
        image = f"--image={layout}:{options.tag}"
        run("umoci", "init", "--layout", layout)
        run("umoci", "new", image)
        run("umoci", "unpack", image, bundle)
        settings = build_root(bundle / "rootfs", options.package)
        run("umoci", "repack", image, bundle)
        run("umoci", "config", image, *settings)
        run("umoci", "gc", "--layout", layout)
        write_archives(layout, options.stem, options.tag)


if __name__ == "__main__":
    main()
