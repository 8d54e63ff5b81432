#!/usr/bin/python3
"""The Debian package, unpacked somewhere else: its server starts with its own configuration.

usage: package_test.py BUILD_DIRECTORY
"""
import pathlib
import subprocess
import sys
import tempfile
import unittest

import redis

from harness.library_paths import library_paths
from harness.wait import wait_for

BUILD = None


def answers(client):
    """The socket's file is there before anybody listens, and that before the data are loaded."""
    try:
        return client.dbsize() == 0
    except redis.ConnectionError:
        return False


class Package(unittest.TestCase):
    def check_notices(self, notices):
        """Of the libraries that are headers, and of each static one that the linker was given."""
        commands = subprocess.run(["ninja", "-C", BUILD, "-t", "commands", "-s", "bin/torc-server", "bin/torc"],
                                  check=True, text=True, stdout=subprocess.PIPE).stdout
        archives = {word for word in commands.split() if word.startswith("/usr/") and word.endswith(".a")}
        self.assertTrue(archives)
        names = ("absl/container/btree_set.h", "boost/asio.hpp", "fmt/format.h", "liburing.h", "roaring/roaring.h",
                 "spdlog/spdlog.h", "xxhash.h")
        headers = [f"/usr/include/{name}" for name in names]
        for path in [*archives, *headers]:
            owner = subprocess.run(["dpkg-query", "--search", path], check=True, text=True, stdout=subprocess.PIPE)
            notice = pathlib.Path("/usr/share/doc", owner.stdout.split(":")[0], "copyright").read_bytes()
            self.assertTrue(notice in notices, f"the notice of {path} is missing")

    def test_its_server_answers_with_its_configuration(self):
        with tempfile.TemporaryDirectory(prefix="torc-package-") as place:
            root = pathlib.Path(place)
            subprocess.run(["cpack", "--config", f"{BUILD}/CPackConfig.cmake", "-B", place], check=True,
                           stdout=subprocess.DEVNULL)
            package, = root.glob("*.deb")
            subprocess.run(["dpkg-deb", "--extract", str(package), place], check=True)
            self.assertIn("/etc/torc/torc.conf",
                          subprocess.run(["dpkg-deb", "--info", str(package), "conffiles"], check=True, text=True,
                                         stdout=subprocess.PIPE).stdout)
            self.check_notices((root / "usr/share/doc/torc/copyright").read_bytes())
            self.assertIn(b"\ncluster-enabled yes\n", (root / "usr/share/torc/cluster.conf").read_bytes())
            self.assertEqual(library_paths(root / "usr"), {f"{place}/usr/lib/torc", "/usr/lib/torc"})
            (root / "data").mkdir()
            client = redis.Redis(unix_socket_path=f"{place}/socket")
            server = subprocess.Popen([root / "usr/bin/torc-server", root / "etc/torc/torc.conf", "--port", "0",
                                       "--unixsocket", f"{place}/socket", "--dir", f"{place}/data", "--logfile", ""],
                                      stdout=subprocess.DEVNULL)
            try:
                wait_for("the server answers", lambda: answers(client))
                self.assertTrue(client.set("greeting", "hello"))
                loaded = pathlib.Path(f"/proc/{server.pid}/maps").read_text(encoding="utf-8").split()
                self.assertEqual({path for path in loaded if "/libstdc++" in path},
                                 {f"{place}/usr/lib/torc/libstdc++.so.6"})
                self.assertEqual(client.config_get("supervised"), {"supervised": "systemd"})
                self.assertIn("dir /var/lib/torc\n", (root / "etc/torc/torc.conf").read_text(encoding="utf-8"))
            finally:
                server.terminate()
                self.assertEqual(server.wait(30), 0)

    def test_cmake_installs_the_service_under_any_prefix_and_keeps_an_edited_configuration(self):
        with tempfile.TemporaryDirectory(prefix="torc-prefix-") as place:
            prefix = pathlib.Path(place)
            install = ["cmake", "--install", BUILD, "--prefix", place]
            subprocess.run(install, check=True, stdout=subprocess.DEVNULL)
            server, configuration = prefix / "bin/torc-server", prefix / "etc/torc/torc.conf"
            for path in (server, configuration, prefix / "bin/torc", prefix / "etc/logrotate.d/torc"):
                self.assertTrue(path.is_file(), path)
            self.assertIn(f"ExecStart={server} {configuration} --supervised systemd\n",
                          (prefix / "lib/systemd/system/torc.service").read_text(encoding="utf-8"))
            configuration.write_bytes(b"port 7000\n")
            subprocess.run(install, check=True, stdout=subprocess.DEVNULL)
            self.assertEqual(configuration.read_bytes(), b"port 7000\n")

    def test_it_runs_where_the_kernel_promises_no_more_memory_than_it_has(self):
        """jemalloc takes it for such a machine when there's no /proc to read it in."""
        hidden = f"mount -t tmpfs none /proc && exec {BUILD}/bin/torc-server --version"
        done = subprocess.run(["unshare", "--mount", "sh", "-c", hidden], text=True, stdout=subprocess.PIPE, check=True)
        self.assertTrue(done.stdout.startswith("Torc server"), done.stdout)


if __name__ == "__main__":
    BUILD = sys.argv.pop(1)
    unittest.main(verbosity=2)
