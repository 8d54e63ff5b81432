#!/usr/bin/python3
"""`torc verify` against real servers: it passes correct ones, catches lost writes, and cleans up.

usage: verify_test.py SERVER TORC [unittest arguments]
"""
import json
import os
import signal
import subprocess
import sys
import unittest

from harness.cases import SingleServerCase
from harness.cluster import Cluster
from harness.node import Node, die_with_parent
from harness.ports import free_port
from harness.wait import wait_for


def address_of(node):
    return f"{node.host}:{node.port}"


class VerifyCase(SingleServerCase):
    tool = None

    def launch(self, nodes, *options, password=None):
        environment = {name: value for name, value in os.environ.items() if name != "REDISCLI_AUTH"}
        if password:
            environment["REDISCLI_AUTH"] = password
        process = subprocess.Popen([self.tool, "verify", *map(address_of, nodes), *map(str, options)], text=True,
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=environment,
                                   preexec_fn=die_with_parent)
        self.addCleanup(process.kill)
        return process

    def launch_until_stopped(self, nodes, *options):
        process = self.launch(nodes, "--json", "--seconds", 600, *options)
        self.wait_for_load(nodes[0])
        return process

    @staticmethod
    def wait_for_load(node):
        def commands():
            return int(node.info("stats")["total_commands_processed"])
        before = commands()
        wait_for("the workload runs", lambda: commands() > before + 2000)

    def report_of(self, process, exit_code):
        output, errors = process.communicate(timeout=120)
        self.assertEqual(process.returncode, exit_code, output + errors)
        return json.loads(output)

    def stop(self, process, exit_code):
        process.send_signal(signal.SIGINT)
        return self.report_of(process, exit_code)

    def cluster(self, *options):
        cluster = Cluster(self.binary, self.root, options)
        self.addCleanup(cluster.stop)
        return cluster.form(3)


class Verify(VerifyCase):
    def test_redis_agrees_with_the_models(self):
        redis = Node("redis-server", self.root, "redis", ["--save", ""]).start()
        self.addCleanup(redis.kill)
        redis.wait_ready()
        report = self.stop(self.launch_until_stopped([redis]), 0)
        self.assertEqual((report["verdict"], report["errors"]), ("linearizable", {}))
        self.assertEqual(redis.call("DBSIZE"), 0)

    def test_only_its_own_keys_are_touched_and_none_stays(self):
        node = self.start()
        node.call("SET", "app:mine", "1")
        node.call("ACL", "SETUSER", "checker", "on", ">secret", "~app:*", "+@all")
        process = self.launch([node], "--seconds", 1, "--user", "checker", "--prefix", "app:", password="secret")
        output, errors = process.communicate(timeout=60)
        self.assertEqual(process.returncode, 0, output + errors)
        self.assertIn("errors      none\n", output)
        self.assertTrue(output.endswith("verdict     linearizable\n"), output)
        self.assertEqual(node.call("KEYS", "*"), [b"app:mine"])

    def test_a_crash_that_loses_nothing_passes(self):
        node = self.start("--appendonly", "yes")
        process = self.launch_until_stopped([node])
        node.kill()
        self.wait_for_load(node.start().wait_ready())
        report = self.stop(process, 0)
        self.assertGreater(report["errors"]["connection lost"], 0)
        self.assertGreater(report["nodes"][0]["longest_pause_ms"], 0)

    def test_lost_writes_are_a_violation(self):
        node = self.start()
        process = self.launch_until_stopped([node])
        node.call("FLUSHALL")
        report = self.stop(process, 1)
        self.assertEqual(report["verdict"], "not linearizable")
        self.assertIn("none of these can come next", report["explanations"][0])

    def test_a_server_that_stays_away_leaves_it_undecided(self):
        node = self.start()
        process = self.launch_until_stopped([node], "--timeout", 1)
        node.kill()
        report = self.stop(process, 2)
        self.assertEqual((report["verdict"], report["violations"]), ("undecided", 0))
        self.assertGreater(report["left_behind"], 0)

    def test_it_does_not_switch_a_cluster_to_one_coordinator(self):
        cluster = self.cluster()
        process = self.launch_until_stopped(cluster.nodes)
        process.send_signal(signal.SIGINT)
        # A leaderless cluster on a busy machine may earn either verdict.
        output, errors = process.communicate(timeout=120)
        self.assertIn("these keys are leaderless", errors)
        report = json.loads(output)
        self.assertTrue(report["hash_tags"])
        self.assertTrue(all(node["operations"] > 0 for node in report["nodes"]))
        self.assertEqual(cluster.nodes[0].ring()["coordinators"], b"all")

    def test_a_linearizable_cluster_passes_with_keys_in_any_slots(self):
        cluster = self.cluster("--cluster-linearizable", "yes")
        process = self.launch_until_stopped(cluster.nodes)
        process.send_signal(signal.SIGINT)
        output, errors = process.communicate(timeout=120)
        self.assertEqual(process.returncode, 0, output + errors)
        self.assertNotIn("leaderless", errors)
        self.assertFalse(json.loads(output)["hash_tags"])

    def test_bad_arguments_and_missing_rights(self):
        node = self.start()
        node.call("ACL", "SETUSER", "narrow", "on", ">secret", "~other:*", "+@all")
        here = address_of(node)
        for arguments, password, message in (([], None, "missing HOST:PORT"),
                                             ([here, "--seconds", "1x"], None, "--seconds takes a number"),
                                             ([here, "--clients", "0"], None, "--clients takes a number"),
                                             ([here, "--prefix", "{}"], None, "--prefix must not"),
                                             ([here, f"127.0.0.1:{free_port()}"], None, "refused"),
                                             ([here, "--user", "narrow"], "wrong", "WRONGPASS"),
                                             ([here, "--user", "narrow"], "secret", "NOPERM")):
            process = self.launch([], *arguments, password=password)
            self.assertIn(message, process.communicate(timeout=60)[1])
            self.assertEqual(process.returncode, 2)
        self.assertEqual(node.call("DBSIZE"), 0)


if __name__ == "__main__":
    VerifyCase.binary, VerifyCase.tool = sys.argv[1:3]
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
