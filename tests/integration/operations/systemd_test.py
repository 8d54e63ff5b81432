#!/usr/bin/python3
"""The package's unit under a real systemd. That runs as process 1 of namespaces of its own, on an overlay of this
machine whose changes go to RAM, and knows no units but Torc's and empty targets. Needs root and cgroup v2.

usage: systemd_test.py BUILD_DIRECTORY
"""
import ctypes
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

from harness.certificates import Authority
from harness.network import run
from harness.node import die_with_parent
from harness.wait import wait_for

BUILD = None
PACKAGING = pathlib.Path(__file__).resolve().parents[3] / "packaging"
CLONE_NEWNS = 0x20000
TARGETS = ("sysinit", "basic", "multi-user", "shutdown", "network-online")
# $1: the root. systemd can't change the kernel's settings, because /proc/sys is read-only and /sys has only cgroups.
BOOT = """
ip link set lo up
cd "$1"
mount -t proc proc proc && mount --bind -o ro proc/sys proc/sys
for folder in dev run sys tmp; do mount -t tmpfs -o mode=755 none $folder; done
for name in null zero full random urandom tty; do cp -a /dev/$name dev; done
mkdir dev/shm dev/pts && mount -t devpts none dev/pts && ln -s pts/ptmx dev/ptmx
mkdir -p sys/fs/cgroup && mount -t cgroup2 none sys/fs/cgroup
pivot_root . . && umount --lazy .
exec env -i container=test SYSTEMD_UNIT_PATH=/units /lib/systemd/systemd --unit=multi-user.target --log-target=null
"""


def own_cgroup():
    mount = run("findmnt", "--noheadings", "--first-only", "--types", "cgroup2", "--output", "TARGET").strip()
    return pathlib.Path(mount + pathlib.Path("/proc/self/cgroup").read_text().split("0::")[1].strip())


class Service(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        place = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="torc-systemd-")))
        run("mount", "-t", "tmpfs", "none", str(place))
        cls.addClassCleanup(run, "umount", "--recursive", str(place))
        for name in ("upper", "work", "root"):
            (place / name).mkdir()
        cls.root = place / "root"
        run("mount", "-t", "overlay", "-o", f"lowerdir=/,upperdir={place}/upper,workdir={place}/work", "none",
            str(cls.root))
        cls.install()
        cls.boot()
        cls.inside("/postinst configure")
        cls.packaged = (cls.root / "etc/torc/torc.conf").read_text()

    @classmethod
    def install(cls):
        run("chroot", str(cls.root), "rm", "-rf", "/etc/torc", "/var/lib/torc", "/usr/sbin/policy-rc.d",
            "/etc/systemd", "/lib/systemd/system-generators")
        run("env", f"DESTDIR={cls.root}", "cmake", "--install", BUILD, "--prefix", "/usr")
        shutil.copy(PACKAGING / "postinst", cls.root)
        (cls.root / "units").mkdir()
        shutil.copy(cls.root / "usr/lib/systemd/system/torc.service", cls.root / "units")
        for name in TARGETS:
            (cls.root / f"units/{name}.target").write_text("[Unit]\nDefaultDependencies=no\n")

    @classmethod
    def boot(cls):
        group = own_cgroup() / f"torc-test-{os.getpid()}"
        group.mkdir()
        cls.addClassCleanup(wait_for, "the cgroup is removed", ignoring=AssertionError,
                            condition=lambda: run("find", str(group), "-depth", "-type", "d", "-delete") == "")

        def enter_group():
            die_with_parent()
            (group / "cgroup.procs").write_text("0")

        parent = subprocess.Popen(["unshare", "--mount", "--net", "--uts", "--ipc", "--cgroup", "--pid", "--kill-child",
                                   "sh", "-ec", BOOT, "sh", cls.root], preexec_fn=enter_group)
        cls.addClassCleanup(parent.wait)
        cls.addClassCleanup(parent.kill)
        cls.init = wait_for("systemd is started", lambda: run("pgrep", "-x", "-P", str(parent.pid), "systemd").strip(),
                            ignoring=AssertionError)
        wait_for("systemd answers", lambda: cls.inside("systemctl is-active multi-user.target"),
                 ignoring=AssertionError)

    @classmethod
    def inside(cls, script):
        return run("nsenter", "--target", cls.init, "--all", "timeout", "30", "sh", "-ec", script).strip()

    def start(self, configuration):
        self.inside("systemctl kill --signal KILL torc || true; systemctl stop torc;"
                    "systemctl reset-failed; rm -rf /var/lib/torc/*")
        (self.root / "etc/torc/torc.conf").write_text(configuration)
        self.inside("systemctl start torc")

    def shown(self, name):
        return self.inside(f"systemctl show --value --property {name} torc")

    def expect_service(self):
        """The server answers at once, and keeps its data over a reopened log and a restart."""
        self.assertEqual(self.inside("redis-cli set k v"), "OK")
        self.assertIn(f"process_id:{self.shown('MainPID')}", self.inside("redis-cli info server").split())
        self.assertEqual(self.inside("systemctl kill --signal HUP torc; redis-cli save"), "OK")
        self.assertEqual(self.inside("systemctl restart torc; redis-cli get k"), "v")
        self.inside("systemctl stop torc")
        self.assertEqual((self.shown("Result"), self.shown("ExecMainStatus")), ("success", "0"))

    def test_the_packaged_configuration(self):
        self.start(self.packaged)
        self.assertEqual(self.inside("redis-cli config set hz 20; redis-cli config rewrite"), "OK\nOK")
        self.expect_service()
        self.assertIn("Ready to accept connections", (self.root / "var/log/torc/torc-server.log").read_text())

    def test_the_configuration_of_debians_redis(self):
        self.start(pathlib.Path("/etc/redis/redis.conf").read_text().replace("/var/lib/redis", "/var/lib/torc")
                   .replace("/var/log/redis", "/var/log/torc") + "supervised no\n")
        self.expect_service()

    def test_a_cluster_node_whose_seeds_are_down(self):
        self.start("dir /var/lib/torc\ncluster-enabled yes\ncluster-seeds 127.0.0.1:16379,127.0.0.2:16380\n")
        self.assertEqual(self.inside("redis-cli ping; systemctl stop torc"), "PONG")
        self.assertEqual(self.shown("Result"), "success")

    def test_relative_paths(self):
        self.start(self.packaged)
        Authority(self.root / "var/lib/torc").sign("own")
        (self.root / "etc/torc/torc.conf").write_text(
            "dir /var/lib/torc\nlogfile torc.log\npidfile torc.pid\nunixsocket torc.sock\ntls-port 6380\n"
            "tls-cert-file own.crt\ntls-key-file own.key\ntls-ca-cert-file ca.crt\n")
        self.assertEqual(self.inside(
            "cd /var/lib/torc; chown torc *; systemctl restart torc; test -s torc.log; redis-cli -s torc.sock ping;"
            "redis-cli -p 6380 --tls --cert own.crt --key own.key --cacert ca.crt ping; cat torc.pid").split(),
            ["PONG", "PONG", self.shown("MainPID")])

    def test_a_killed_server_is_restarted(self):
        self.start(self.packaged)
        self.inside("redis-cli set k v; systemctl kill --signal KILL torc")
        wait_for("the key is back", lambda: self.inside("redis-cli get k") == "v", ignoring=AssertionError)

    def test_a_refused_configuration_fails_the_start(self):
        with self.assertRaisesRegex(AssertionError, "status 1: Job for torc.service failed"):
            self.start("dir /usr/share\n")


if __name__ == "__main__":
    BUILD = os.path.abspath(sys.argv.pop(1))
    if ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0:
        sys.exit("no mount namespace: run this test as root")
    run("mount", "--make-rprivate", "/")
    unittest.main(verbosity=2)
