#!/usr/bin/python3
"""Follows docs/cluster/production.md with conf/cluster.conf, once for each answer that changes the configuration.

    production_page_test.py TORC_SERVER TORC

It needs root: each node has a network namespace of its own, so that it can use the page's ports. A node begins as the
Debian package leaves it, running as a single server. The page's addresses and paths are replaced by the test's.
"""
import contextlib
import os
import pathlib
import re
import shlex
import socket
import subprocess
import sys
import unittest

import redis

from harness.network import Network, Place
from harness.node import START_SECONDS, Workplace, die_with_parent
from harness.wait import wait_for
from guide_examples import Example, read_examples
from guide_terminal import PASSWORD, ROOT

SERVER = TOOL = ""
PAGE = (ROOT / "docs/cluster/production.md").read_text()
SHIPPED = ROOT / "conf/cluster.conf"
MAX_WORDS = 800
FOURTH_MACHINE = "## Create the cluster"


def blocks(markdown: str, language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)\n```$", markdown, re.M | re.S)


class Machine:
    """A node's machine, with the package's service."""

    def __init__(self, place: Place, root: pathlib.Path) -> None:
        self.place = place
        self.folder = root / place.host
        self.folder.mkdir()
        self.configuration = self.folder / "torc.conf"
        self.configuration.write_text((ROOT / "conf/torc.conf").read_text() + f"dir {self.folder}/data\n")
        self.server: subprocess.Popen[bytes] | None = None

    def run(self, command: str) -> None:
        if command == "systemctl restart torc":
            self.restart()
        else:
            command = command.replace("/usr/share/torc", str(SHIPPED.parent)).replace("/etc/torc", str(self.folder))
            self.place.inside("sh", "-ec", command)

    def edit(self, replacements: dict[str, str]) -> None:
        head, appended = self.configuration.read_text().split("# ---- A production cluster")
        for old, new in replacements.items():
            assert appended.count(old) == 1, old
            appended = appended.replace(old, new)
        self.configuration.write_text(f"{head}#{appended}")

    def restart(self) -> None:
        """Returns when the server reports that it is ready, as systemctl does."""
        if self.server is not None:
            self.server.terminate()
            assert self.server.wait(START_SECONDS) == 0
        path = self.folder / "notify"
        path.unlink(missing_ok=True)
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager, open(self.folder / "log", "ab") as log:
            manager.bind(str(path))
            manager.settimeout(START_SECONDS)
            self.server = subprocess.Popen([*self.place.prefix, SERVER, self.configuration, "--supervised", "systemd"],
                                           env={**os.environ, "NOTIFY_SOCKET": str(path)}, stdout=log, stderr=log,
                                           preexec_fn=die_with_parent)
            while b"READY=1" not in manager.recv(4096):
                pass

    def kill(self) -> None:
        if self.server is not None:
            self.server.kill()
            self.server.wait()


class FourthMachine:
    """Runs redis-cli and torc."""

    def __init__(self, root: pathlib.Path) -> None:
        self.root = root
        self.environment = {"PATH": os.environ["PATH"]}
        self.output = ""

    def play(self, example: Example) -> None:
        """Repeats the commands that the page tells the reader to wait for."""
        repeats = "TORC.RING CREATE" in example.command or "--ignore backup" in example.command
        wait_for(lambda: f"{example.command} shows {example.shown}, not:\n{self.output}",
                 lambda: self.succeeds(example.command) and example.matches(self.output), 60 if repeats else 0)

    def succeeds(self, command: str) -> bool:
        program, *words = shlex.split(command.replace("/srv/backups", f"{self.root}/backups"))
        if program == "export":
            self.environment.update(word.split("=", 1) for word in words)
            return True
        start = {"redis-cli": ["redis-cli", "--no-raw"], "torc": [TOOL]}[program]
        done = subprocess.run([*start, *words], env=self.environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, timeout=120, check=False)
        self.output = done.stdout
        return done.returncode == 0


class Following(unittest.TestCase):
    def follow(self, enabled: list[str]) -> redis.Redis:
        """Follows the page, and enables these commented directives. Returns a plain client."""
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        workplace = Workplace("production")
        root = pathlib.Path(stack.enter_context(workplace))
        workplace.keep = True
        network = stack.enter_context(Network())
        machines = [Machine(network.place(), root) for _ in range(3)]
        page = re.sub(r"10\.0\.0\.(\d)", lambda match: machines[int(match[1]) - 1].place.host, PAGE)
        on_nodes, on_fourth = page.split(FOURTH_MACHINE)

        append, restart = blocks(on_nodes, "sh")
        seeds, = re.findall(r"The seeds are `(.*?)`", on_nodes)
        edits = {"<your password>": PASSWORD, "<your secret>": "SECRET", "<your seeds>": seeds,
                 **{f"\n# {name} ": f"\n{name} " for name in enabled}}
        for machine in machines:
            stack.callback(machine.kill)
            machine.restart()
        for machine in machines:
            machine.run(append)
            machine.edit(edits)
            machine.run(restart)

        fourth = FourthMachine(root)
        for block in re.finditer(r"^```(sh|console)\n(.*?)\n```$", on_fourth, re.M | re.S):
            if block[1] == "sh":
                self.assertTrue(fourth.succeeds(block[2]), fourth.output)
            for example in read_examples(block[0]):
                fourth.play(example)

        client = self.check_clients(machines[0].place.host)
        self.assertTrue(fourth.succeeds("torc backup /srv/backups/torc --verify"), fourth.output)
        workplace.keep = False
        return client

    def check_clients(self, host: str) -> redis.Redis:
        self.assertRaises(redis.AuthenticationError, redis.Redis(host).get, "greeting")
        plain = redis.Redis(host, password=PASSWORD)
        self.addCleanup(plain.connection_pool.disconnect)
        self.assertEqual(plain.info("server")["redis_mode"], "standalone")
        with redis.RedisCluster(host, 7379, password=PASSWORD) as cluster:
            self.assertEqual(cluster.get("greeting"), b"hello")
            for number in range(30):
                cluster.set(f"key:{number}", number)
        self.assertEqual(plain.dbsize(), 31)
        return plain

    def test_a_store(self) -> None:
        client = self.follow([])
        self.assertEqual(client.execute_command("TORC.RING", "LINEARIZABLE", "LIST"), [])

    def test_a_cache(self) -> None:
        client = self.follow(["maxmemory", "maxmemory-policy"])
        self.assertEqual(client.info("memory")["maxmemory_policy"], "allkeys-lru")

    def test_linearizable(self) -> None:
        client = self.follow(["cluster-linearizable"])
        self.assertEqual(client.execute_command("TORC.RING", "LINEARIZABLE", "LIST"), [b""])


class Reading(unittest.TestCase):
    def test_the_page_is_short(self) -> None:
        self.assertLessEqual(len(PAGE.split()), MAX_WORDS)

    def test_the_page_shows_the_shipped_settings(self) -> None:
        settings = re.findall(r"^(?:[a-z].*|# [a-z-]+ \S+)$", SHIPPED.read_text(), re.M)
        self.assertEqual(blocks(PAGE, "conf"), ["\n".join(settings)])

    def test_no_server_starts_with_a_placeholder(self) -> None:
        lines = re.findall(r"^[a-z-]+ <.*>$", SHIPPED.read_text(), re.M)
        self.assertEqual(len(lines), 3)
        for line in lines:
            with self.subTest(line), Workplace("placeholder") as root, Network():
                done = subprocess.run([SERVER, "--dir", root, "-"], input=line, stdout=subprocess.PIPE,
                                      stderr=subprocess.STDOUT, text=True, timeout=20, check=False)
                self.assertEqual(done.returncode, 1)
                self.assertIn(line.split()[0], done.stdout)


if __name__ == "__main__":
    SERVER, TOOL = os.path.abspath(sys.argv.pop(1)), os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
