"""torc restore and torc deletions, from backups and from retained logs. Each comparison prints its counts.

    restore_test.py path/to/torc-server path/to/torc [unittest's arguments]
"""
import contextlib
import glob
import itertools
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import threading
import time
import unittest

from harness.certificates import Authority
from harness.client import ErrorReply, Gone, checked
from harness.cluster import PATIENT, Cluster, check_equal
from harness.machine_faults import MachineFaults
from harness.node import Node, Workplace, figure
from harness.restore_model import DATABASES, FAR_MS, Writer, contents, differing, moment, now_ms
from harness.tables import OPTIONS, merge
from harness.wait import wait_for

RETAINING = [*OPTIONS, "--log-retention", "1h"]
CLOCK_BOUND_MS = 50  # how far the cluster's clock may be from the test's on a busy machine


def library(name, answer):
    return f"#!lua name={name}\nredis.register_function('{name}', function() return {answer} end)"


def address(node):
    return f"{node.host}:{node.port}"


@contextlib.contextmanager
def frozen_for(node, seconds):
    node.freeze()
    thaw = threading.Timer(seconds, node.thaw)
    thaw.start()
    try:
        yield
    finally:
        thaw.join()


class RestoreCase(unittest.TestCase):
    server = tool = None

    def setUp(self):
        self.root = self.enterContext(Workplace("restore"))
        self.backup_dir = os.path.join(self.root, "backup")
        self.scratch = os.path.join(self.root, "scratch")
        os.mkdir(self.scratch)
        self.environment = {**os.environ, "TMPDIR": self.scratch, "TZ": "UTC"}

    def node(self, name, *options):
        return self.enterContext(Node(self.server, self.root, name, options))

    def cluster(self, name, count, *options):
        cluster = Cluster(self.server, self.root, [*PATIENT, *options], name)
        self.addCleanup(cluster.stop)
        return cluster.form(count)

    def torc(self, *words, status=0):
        done = subprocess.run([self.tool, *map(str, words)], env=self.environment, capture_output=True, text=True,
                              timeout=200)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def backup(self, node):
        return self.torc("backup", self.backup_dir, "--from", address(node))

    def restore(self, target, *options, status=0):
        return self.torc("restore", self.backup_dir, "--to", address(target), *options, status=status)

    def expect_counts(self, what, compared, different):
        print(f"\n{what}: {compared} keys compared, {len(different)} differing", flush=True)
        self.assertGreater(compared, 0)
        self.assertEqual(sorted(different)[:10], [])

    def expect(self, what, target, expected):
        found = contents(target)
        self.expect_counts(what, len(expected.keys() | found.keys()), differing(expected, found))

    @staticmethod
    def run_all(node, commands):
        with node.client(timeout=60) as client:
            return checked(client.pipeline(commands))

    def fill(self, node, count, prefix="key:"):
        self.run_all(node, [("SET", f"{prefix}{number}", number) for number in range(count)])

    def undo(self, node, at):
        return self.torc("restore", "--from", address(node), "--to", address(node), "--at", at)

    def undo_last_deletion(self, node, description):
        listed = self.torc("deletions", "--from", address(node)).splitlines()[-1]
        self.assertRegex(listed, description)
        return self.undo(node, listed.split()[-1])


class Short(RestoreCase):
    def test_a_flush_is_undone_from_the_retained_log_and_from_a_backup(self):
        source = self.node("source", *RETAINING)
        writer = Writer(source, b"w", 1).fill()
        writer.client.close()
        self.run_all(source, [("FUNCTION", "LOAD", library("one", 1)), ("SET", "last", 1), ("FLUSHALL",),
                              ("SET", "since", 2)])
        before = writer.keys | {(0, b"last"): (b"string", b"1", -1)}
        said = self.undo_last_deletion(source, "flush of databases 0, 1, 9")
        self.assertIn(f"{len(before)} keys restored", said)
        after = before | {(0, b"since"): (b"string", b"2", -1)}
        self.expect("FLUSHALL undone", source, after)

        self.backup(source)
        target = self.node("target")
        self.assertRegex(self.restore(target), r"Understood: the latest moment\nReached: +20")
        self.expect("backup restored", target, after)
        self.assertEqual(target.call("FCALL", "one", 0), 1)
        self.assertEqual(os.listdir(self.scratch), [])

    def test_keys_whose_changes_are_logged_as_deltas(self):
        # With small segments, these writes may start a checkpoint, which would log the keys whole.
        source = self.cluster("source", 2, *RETAINING, "--segment-size", "16mb").nodes[0]
        self.run_all(source, [("ZADD", f"limit:{n % 10}", n, f"request-{n:08}") for n in range(700)])
        self.assertEqual(source.field("dirty_pages"), "10")
        self.backup(source)
        target = self.node("target")
        self.fill(target, 20, "limit:")
        self.restore(target, "--replace", "--delete-others")
        self.expect("small sorted sets", target, contents(source))

    def test_a_server_gets_another_moment_only_if_that_is_allowed(self):
        node = self.node("node")
        node.call("SET", "key", "old")
        self.backup(node)
        node.call("MSET", "key", "new", "other", 1)
        in_gap = moment()
        wait_for("the node drops its archive", lambda: figure(node, "log_retention_oldest_time") == 0)
        self.backup(node)
        for at in (in_gap, moment(), "now"):
            self.assertIn("--allow-earlier", self.restore(node, "--at", at, "--replace", "--delete-others", status=2))
        self.assertEqual(node.call("MGET", "key", "other"), [b"new", b"1"])
        self.restore(node, "--at", in_gap, "--replace", "--delete-others", "--allow-earlier")
        self.assertEqual(node.call("MGET", "key", "other"), [b"old", None])

    def test_a_time_that_the_log_has_misdated_is_not_restored_silently(self):
        if not os.path.exists(os.path.join(os.path.dirname(self.server), "libmachine_faults.so")):
            self.skipTest("sanitizer builds can't step the clock")
        faults = MachineFaults(self.server, os.path.join(self.root, "no-disk"))
        node = Node(self.server, self.root, "node", ["--log-retention", "24h"], prefix=faults.prefix).start()
        self.addCleanup(node.kill)
        node.wait_ready().call("SET", "key", "old")
        self.backup(node)
        before = moment()
        self.backup(node)
        faults.set(clock_offset_s=3600)
        node.call("SET", "key", "ahead")
        faults.heal()
        node.call("SET", "key", "new")
        after = moment()
        self.backup(node)
        for source in ([self.backup_dir], ["--from", address(node)]):
            said = self.torc("restore", *source, "--to", address(node), "--at", after, "--replace", status=2)
            self.assertIn("clock was set back", said)
        node.call("FLUSHALL")
        self.undo_last_deletion(node, "flush")
        self.assertEqual(node.call("GET", "key"), b"new")
        self.assertIn("clock was set back", self.restore(node, "--at", after, "--allow-earlier"))
        self.assertNotIn("clock", self.restore(node, "--at", before, "--replace"))
        self.assertEqual(node.call("GET", "key"), b"old")

    def test_the_first_command_after_retention_is_switched_on_can_be_undone(self):
        node = self.node("node")
        self.fill(node, 100)
        retain = ("CONFIG", "SET", "log-retention", "1h")
        self.run_all(node, [retain, ("FLUSHALL",)])
        self.undo_last_deletion(node, "flush")
        self.assertEqual(node.call("DBSIZE"), 100)

    def test_the_transaction_that_switches_retention_on_can_be_undone(self):
        node = self.node("node")
        self.fill(node, 100)
        with node.client() as client:
            commands = [("MULTI",), ("CONFIG", "SET", "log-retention", "1h"), ("FLUSHALL",), ("EXEC",)]
            self.assertEqual(client.pipeline(commands)[-1], [b"OK", b"OK"])
        self.undo_last_deletion(node, "flush")
        self.assertEqual(node.call("DBSIZE"), 100)

    def test_new_copies_are_private_and_replaced_files_keep_their_mode(self):
        self.addCleanup(os.umask, os.umask(0o022))
        node = self.node("node", "--rdb-on-save", "yes")
        self.fill(node, 10)
        self.backup(node)
        self.assertEqual({path.stat().st_mode & 0o777 for path in pathlib.Path(self.backup_dir).rglob("*")},
                         {0o600, 0o700})
        path = pathlib.Path(self.root, "node", "dump.rdb")
        for new_mode, write in ((0o600, lambda: self.torc("export", path, "--from", address(node))),
                                (0o600, lambda: self.torc("restore", self.backup_dir, "--to", path, "--replace")),
                                (0o644, lambda: node.call("SAVE"))):
            write()
            self.assertEqual(path.stat().st_mode & 0o777, new_mode)
            for mode in (0o600, 0o660):
                path.chmod(mode)
                write()
                self.assertEqual(path.stat().st_mode & 0o777, mode)
            path.unlink()


APP = ("ACL", "SETUSER", "app", "on", ">secret", "~app:*", "+get", "(~other:* +set)")
POLICY = "cart: strict=yes"


def users(node):
    return node.call("ACL", "LIST")


def prefixes(node):
    return node.call("TORC.RING", "LINEARIZABLE", "LIST")


class SetupCase(RestoreCase):
    def protected_cluster(self, count, *options):
        cluster = self.cluster("source", count, "--key-policy", POLICY, *options)
        self.run_all(cluster.nodes[0], [APP, ("TORC.RING", "LINEARIZABLE", "ADD", "lock:")])
        self.fill(cluster.nodes[0], 20, "lock:")
        return cluster

    def copy_save(self, node, name):
        node.call("SAVE")
        folder, = pathlib.Path(node.directory, "backups").iterdir()
        shutil.copytree(folder, os.path.join(self.root, name))


class Setup(SetupCase):
    """The ACL users, levels and settings that go with the keys."""

    def test_a_new_server_gets_the_users_and_keeps_its_own(self):
        source = self.node("source")
        self.run_all(source, [APP, ("ACL", "SETUSER", "both", "on", ">old"), ("SET", "app:key", 1)])
        self.backup(source)
        acl_file = pathlib.Path(self.root, "users.acl")
        acl_file.write_text("user both on >new\n")
        target = self.node("target", "--aclfile", str(acl_file))
        before = users(target)
        for options in ["--dry-run"], ["--setup", "skip"], ["--match", "app:*"]:
            self.restore(target, *options)
            self.assertEqual(users(target), before, options)
        self.assertRegex(self.restore(target, "--replace"), '(?s)1 ACL users restored: "app".*kept.*"user both"')
        target.kill()
        self.assertEqual(users(target.start().wait_ready()), [users(source)[0], *before])
        self.restore(target, "--setup", "replace")
        self.assertEqual(users(target), users(source))
        self.assertIn("can't hold the backup's ACL users",
                      self.torc("restore", self.backup_dir, "--to", self.root + "/dump.rdb"))

    def test_keys_that_needed_a_password_still_do(self):
        source, target = self.node("source"), self.node("target")
        source.call("CONFIG", "SET", "requirepass", "secret")
        self.environment["REDISCLI_AUTH"] = "secret"
        self.backup(source)
        del self.environment["REDISCLI_AUTH"]
        self.assertIn("CONFIG REWRITE", self.restore(target))
        with target.client() as client:
            refusal, login = client.pipeline([("GET", "key"), ("AUTH", "secret")])
        self.assertEqual((refusal.code, login), ("NOAUTH", b"OK"))

    def test_undoing_a_flush_brings_no_revoked_user_back(self):
        node = self.node("node", *RETAINING)
        self.run_all(node, [APP, ("SET", "key", 1)])
        self.backup(node)
        at = moment()
        self.run_all(node, [("FLUSHALL",), ("ACL", "DELUSER", "app")])
        undo = ("restore", "--from", address(node), "--to", address(node), "--at", at, "--replace")
        self.assertIn('(--setup add restores them): "user app"', self.torc(*undo))
        self.assertEqual((node.call("GET", "key"), node.call("ACL", "USERS")), (b"1", [b"default"]))
        self.torc(*undo, "--setup", "add")
        self.assertEqual(node.call("ACL", "USERS"), [b"app", b"default"])
        self.assertEqual(os.stat(os.path.join(node.directory, "archive/CHAINS")).st_mode & 0o077, 0)

    def test_a_refused_user_fails_the_restore(self):
        source, target = self.node("source"), self.node("target")
        source.call(*APP)
        self.backup(source)
        target.call("ACL", "SETUSER", "default", "-acl")
        self.assertIn("--setup skip", self.restore(target, status=1))
        self.assertIn("--setup takes", self.restore(target, "--setup", "all", status=2))

    def test_a_new_cluster_gets_the_levels_policies_and_users(self):
        source = self.protected_cluster(1, "--cluster-coordinators", "one").nodes[0]
        self.backup(source)
        refusing = self.cluster("refusing", 1, "--key-policy", "lock: replication-factor=1").nodes[0]
        self.assertIn("can't give them that level", self.restore(refusing, status=2))
        self.assertEqual(refusing.call("DBSIZE"), 0)
        nodes = self.cluster("target", 2).nodes
        self.assertIn("linearizable prefix 'lock:'", self.restore(nodes[0], "--match", "lock:1"))
        self.assertEqual(prefixes(nodes[0]), [])
        self.restore(nodes[0])
        for node in nodes:
            wait_for("the setup arrives", lambda: (prefixes(node), users(node)) == ([b"lock:"], users(source)))
            self.assertEqual(node.call("CONFIG", "GET", "key-policy")[1], POLICY.encode())
        self.assertEqual(nodes[0].ring()["groups"], 1)
        self.expect("linearizable keys", nodes[1], contents(source))

    def test_a_server_on_a_bgsave_folder_keeps_its_users_until_the_configuration_has_them(self):
        source = self.node("source")
        self.run_all(source, [APP, ("ACL", "SETUSER", "both", "on", ">old"), ("ACL", "SETUSER", "revoked", "on")])
        self.copy_save(source, "copy")
        acl_file = pathlib.Path(self.root, "users.acl")
        acl_file.write_text("user both on >new\n")
        copy = self.node("copy", "--aclfile", str(acl_file))
        self.assertEqual([ours == theirs for ours, theirs in zip(users(copy), users(source))],
                         [True, False, True, True])
        copy.call("ACL", "DELUSER", "revoked")
        copy.terminate()
        self.assertEqual(copy.start().wait_ready().call("ACL", "USERS"), [b"app", b"both", b"default"])
        copy.call("ACL", "SAVE")
        copy.terminate()
        acl_file.write_text("")
        self.assertEqual(copy.start().wait_ready().call("ACL", "USERS"), [b"default"])

    def test_a_bgsave_folder_with_all_keys_founds_a_cluster_with_its_setup(self):
        source = self.protected_cluster(1, "--cluster-coordinators", "one").nodes[0]
        self.copy_save(source, "copy1")
        copy = Cluster(self.server, self.root, PATIENT, "copy", provisional=True).add()
        self.addCleanup(copy.kill)
        self.assertEqual((users(copy), copy.call("CONFIG", "GET", "key-policy")[1]), (users(source), POLICY.encode()))
        wait_for("the prefix is linearizable", lambda: prefixes(copy) == [b"lock:"])
        self.assertEqual(copy.ring()["groups"], 1)
        self.expect("a BGSAVE folder", copy, contents(source))

    def test_a_password_that_a_command_has_replaced_stays_revoked(self):
        def start(name, *options):
            node = Node(self.server, self.root, name, [*PATIENT, "--cluster-enabled", "yes", "--appendonly", "yes",
                                                       "--requirepass", "old", *options]).start()
            self.addCleanup(node.kill)
            return node

        def ask(node, password, *command):
            with node.client() as client:
                client.call("AUTH", password)
                return client.call(*command)

        def wait_for_members(node, password, count):
            wait_for(f"{count} members with the password {password}", ignoring=(ErrorReply, Gone),
                     condition=lambda: ask(node, password, "CLUSTER", "NODES").count(b" connected") == count
                     and ask(node, password, "SET", "key", 1))

        source, target = start("source"), start("target")
        for node in source, target:
            wait_for_members(node, "old", 1)
        ask(source, "old", "CONFIG", "SET", "requirepass", "new")
        self.environment["REDISCLI_AUTH"] = "new"
        self.backup(source)
        self.environment["REDISCLI_AUTH"] = "old"
        self.restore(target, "--replace")

        ask(source, "new", "SAVE")
        folder, = pathlib.Path(source.directory, "backups").iterdir()
        for name in "founder", "joiner":
            shutil.copytree(folder, os.path.join(self.root, name))
        founder = start("founder")
        joiner = start("joiner", "--cluster-seeds", founder.bus)
        for node, count in (target, 1), (founder, 2), (joiner, 2):
            wait_for_members(node, "new", count)
            with self.assertRaisesRegex(ErrorReply, "WRONGPASS"):
                ask(node, "old", "PING")


class ShardedSetup(SetupCase):
    OPTIONS = ("--replication-factor", "1", "--cluster-coordinators", "auto")

    def test_the_prefixes_wait_until_all_bgsave_folders_have_joined(self):
        source = self.protected_cluster(2, *self.OPTIONS)
        for number, node in enumerate(source.nodes, 1):
            self.copy_save(node, f"copy{number}")
        before, listed = contents(source.nodes[0]), users(source.nodes[0])
        source.stop()
        copy = self.cluster("copy", 1, *self.OPTIONS)
        first = copy.nodes[0]
        self.assertIn("are still leaderless", self.torc("doctor", address(first), status=1))
        first.terminate()
        first.start().wait_ready()
        second = copy.add()
        wait_for("the prefix is linearizable", lambda: prefixes(second) == [b"lock:"], 90)
        wait_for("nothing waits", lambda: figure(first, "restore_waiting_prefixes") == 0)
        self.assertEqual(users(second), listed)
        copy.wait_for_leaders()
        self.expect("two BGSAVE folders", second, before)

    def test_manual_colocation_rules_are_restored(self):
        source = self.cluster("source", 2, *self.OPTIONS).nodes[0]
        source.call("TORC.RING", "COLOCATE", "AUTO", "OFF")
        source.call("TORC.RING", "COLOCATE", "ADD", "queue:*", "queues")
        self.backup(source)
        target = self.cluster("target", 2, *self.OPTIONS).nodes[0]
        self.restore(target)
        self.assertRegex(str(target.call("TORC.RING", "COLOCATE", "LIST")), r"off.*queue:\*.*queues")


class UnderLoad(RestoreCase):
    def load(self, nodes, prefixes):
        """Writes through all nodes while keys move into tables and backups run. Returns moments meanwhile."""
        self.memories = itertools.cycle(["256kb", "512mb"])  # in several parts, and in one
        self.writers = [Writer(nodes[number % len(nodes)], prefix, number).fill()
                        for number, prefix in enumerate(prefixes)]
        nodes[0].call("FUNCTION", "LOAD", library("answer", 1))
        merge(*nodes)
        self.assertGreater(figure(nodes[0], "table_keys"), 0)
        for writer in self.writers:
            writer.start()
        self.backup(nodes[0])
        moments = []
        for _ in range(3):
            time.sleep(0.5)
            moments.append(moment())
            self.backup(nodes[-1])
        nodes[0].call("FUNCTION", "LOAD", "REPLACE", library("answer", 2))
        for writer in self.writers:
            writer.stop()
        self.backup(nodes[0])
        return moments

    def check(self, what, target, at, bound_ms, exact_prefixes):
        self.restore(target, "--at", at, "--replace", "--delete-others", "--memory", next(self.memories))
        found = contents(target)
        results = [writer.compare(found, at, bound_ms, writer.prefix in exact_prefixes) for writer in self.writers]
        self.expect_counts(what, sum(count for count, _ in results), [key for _, keys in results for key in keys])
        self.assertEqual(target.call("FCALL", "answer", 0), 1)

    def check_latest(self, what, target):
        self.restore(target, "--replace", "--delete-others")
        self.expect(what, target, {key: state for writer in self.writers for key, state in writer.keys.items()})
        self.assertEqual(target.call("FCALL", "answer", 0), 2)

    def test_one_node(self):
        prefixes = [b"a", b"b", b"c"]
        moments = self.load([self.node("source", *RETAINING)], prefixes)
        target = self.node("target")
        self.check_latest("one node, latest", target)
        for at in reversed(moments):
            self.check("one node, under load", target, at, 0, prefixes)

    def test_three_nodes_into_five_and_into_one(self):
        source = self.cluster("source", 3, *RETAINING, "--cluster-coordinators", "one")
        source.nodes[0].call("TORC.RING", "LINEARIZABLE", "ADD", "lin")
        moments = self.load(source.nodes, [b"a", b"b", b"lin1", b"lin2"])
        source.stop()
        one = self.node("one")
        for at in moments:
            self.check("three nodes into one", one, at, CLOCK_BOUND_MS, [b"lin1", b"lin2"])
        five = self.cluster("five", 5).nodes[0]
        self.check_latest("three nodes into five, latest", five)
        self.check("three nodes into five", five, moments[0], CLOCK_BOUND_MS, [b"lin1", b"lin2"])

    def test_a_transaction_on_several_slots_is_restored_whole(self):
        source = self.cluster("source", 4, *RETAINING)
        source.nodes[0].call("TORC.RING", "LINEARIZABLE", "ADD", "lin")
        source.wait_settled(seconds=180)
        self.backup(source.nodes[0])
        groups = [[f"{level}{number}" for number in range(300)] for level in ("lin", "other")]
        moments = []
        for keys in groups:
            self.run_all(source.nodes[0], [("RPUSH", key, *range(1000)) for key in keys[::2]])
            with source.nodes[1].client(60) as client:
                client.pipeline([("MULTI",), *(("RPUSH", key, "new") for key in keys)])
                began = now_ms()
                client.call("EXEC")
                ended = now_ms()
            moments += [began + (ended - began) * tenth // 10 for tenth in range(4, 10)]
        moments.append(moment())
        self.backup(source.nodes[0])
        source.stop()
        target = self.node("target")
        for at, memory in zip(moments, itertools.cycle(["256kb", "512mb"])):
            self.restore(target, "--at", at, "--replace", "--delete-others", "--memory", memory)
            counts = [{len(found) for found in self.run_all(target, [("LPOS", key, "new", "COUNT", 0) for key in keys])}
                      for keys in groups]
            self.assertIn(counts, ([{0}, {0}], [{1}, {0}], [{1}, {1}]))
        self.assertEqual(counts, [{1}, {1}])

    def grow(self, source, wait_until_ready):
        wait_until_ready()
        writer = Writer(source.nodes[0], b"w", 1).fill()
        self.addCleanup(writer.client.close)
        self.backup(source.nodes[0])
        writer.fill()
        early, early_keys = moment(), writer.keys
        source.form(1)
        wait_until_ready()
        writer.fill()
        self.backup(source.nodes[0])
        source.stop()
        target = self.node("target")
        self.restore(target)
        self.expect("after a join", target, writer.keys)
        self.restore(target, "--at", early, "--replace", "--delete-others")
        self.expect("before a join", target, early_keys)

    def test_a_sharded_ring_that_grows(self):
        self.grow(self.cluster("source", 3, *RETAINING, "--cluster-coordinators", "all"), lambda: None)

    def test_a_ring_with_a_group_per_shard_that_grows(self):
        source = self.cluster("source", 3, *RETAINING, "--cluster-coordinators", "all")
        source.nodes[0].call("TORC.RING", "LINEARIZABLE", "ADD", "w")
        self.grow(source, source.wait_for_leaders)


class Clusters(RestoreCase):
    def deletions(self, node):
        """Returns the moment before each flush, by what it flushed, and the number of all deleted keys."""
        listed = self.torc("deletions", "--from", address(node), "--min-keys", 1)
        return (dict(re.findall(r"flush of (.+); .* --at (\S+)", listed)),
                sum(map(int, re.findall(r" (\d+) keys? deleted", listed))))

    def test_a_flush_is_undone_from_the_retained_logs(self):
        nodes = self.cluster("source", 3, *RETAINING).nodes
        nodes[0].call("TORC.RING", "LINEARIZABLE", "ADD", "lin")
        self.fill(nodes[0], 300)
        self.fill(nodes[1], 200, "lin:")
        before = contents(nodes[0])
        nodes[2].call("FLUSHALL")
        flushes, keys = self.deletions(nodes[1])
        self.assertEqual((list(flushes), keys), (["all databases"], 500))
        self.undo(nodes[1], flushes["all databases"])
        self.expect("a cluster's FLUSHALL undone", nodes[0], before)

    def test_a_frozen_replica_changes_neither_the_count_nor_the_moment_of_a_flush(self):
        nodes = self.cluster("source", 3, *RETAINING, "--cluster-coordinators", "all").nodes
        nodes[0].call("TORC.RING", "LINEARIZABLE", "ADD", "lin")
        self.fill(nodes[0], 1500)
        self.fill(nodes[1], 1500, "lin:")
        before = contents(nodes[0])
        with frozen_for(nodes[0], 1.4):
            nodes[2].call("FLUSHDB")
        flushes, keys = self.deletions(nodes[2])
        self.assertEqual((list(flushes), keys), (["database 0"], 3000))
        self.undo(nodes[2], flushes["database 0"])
        self.expect("a stalled FLUSHDB undone", nodes[1], before)

    def test_a_flush_is_found_among_steady_deletions(self):
        nodes = self.cluster("source", 3, *RETAINING, "--cluster-coordinators", "all").nodes
        self.fill(nodes[0], 60)
        before = contents(nodes[0])
        churn = [command for i in range(100) for command in (("SET", f"job:{i}", 1), ("DEL", f"job:{i}"))]
        end = time.monotonic() + 11
        while time.monotonic() < end:
            self.run_all(nodes[2], churn)
            time.sleep(0.03)
        with frozen_for(nodes[0], 1.4):
            nodes[2].call("FLUSHALL")
        self.undo(nodes[2], self.deletions(nodes[2])[0]["all databases"])
        self.expect("a small FLUSHALL undone", nodes[1], before)

    def test_the_moment_before_a_flush_has_the_writes_of_its_own_pipeline(self):
        for name, count in (("alone", 1), ("leaderless", 3), ("linearizable", 3)):
            node = self.cluster(name, count, *RETAINING, "--write-consistency", "one").nodes[-1]
            if name == "linearizable":
                node.call("TORC.RING", "LINEARIZABLE", "ADD", "")
            self.run_all(node, [*(("SET", f"{{tag}}{i}", i) for i in range(50)), ("FLUSHDB",)])
            self.undo(node, self.deletions(node)[0]["database 0"])
            self.assertEqual(node.call("DBSIZE"), 50, name)

    def test_the_moment_before_a_cross_shard_transaction_is_before_its_commit(self):
        nodes = self.cluster("source", 5, *RETAINING).nodes
        self.fill(nodes[0], 200)
        before = contents(nodes[0])
        for level in ("leaderless", "linearizable"):
            if level == "linearizable":
                nodes[0].call("TORC.RING", "LINEARIZABLE", "ADD", "")
            since = now_ms() + CLOCK_BOUND_MS
            time.sleep(2 * CLOCK_BOUND_MS / 1000)
            self.run_all(nodes[1], [("MULTI",), *(("DEL", f"key:{i}") for i in range(200)), ("EXEC",)])
            listed = self.torc("deletions", "--from", address(nodes[2]), "--since", since, "--min-keys", 1)
            self.undo(nodes[2], re.search(r"--at (\S+)", listed)[1])
            self.expect(f"{level} DELs in a transaction undone", nodes[0], before)
        tomorrow = now_ms() + 24 * 3600 * 1000
        self.assertIn("lies in the future", self.torc("deletions", "--from", address(nodes[2]), "--since", tomorrow))
        nodes[1].call("EVAL", "return redis.call('FLUSHALL')", 0)
        flushes, keys = self.deletions(nodes[2])
        self.assertEqual((list(flushes), keys), (["all databases"], 600))
        self.undo(nodes[2], flushes["all databases"])
        self.expect("a FLUSHALL in a script undone", nodes[0], before)

    def test_a_moment_that_is_listed_without_the_coordinator_holds_when_it_returns(self):
        cluster = self.cluster("source", 3, *RETAINING, "--cluster-coordinators", "one")
        lost = cluster.coordinator()
        others = [node for node in cluster.nodes if node is not lost]
        self.fill(lost, 200)
        before = contents(lost)
        time.sleep(CLOCK_BOUND_MS / 1000)
        with frozen_for(others[0], 0.3), frozen_for(others[1], 0.3):
            lost.call("DEL", *(f"key:{i}" for i in range(200)))
        lost.kill()
        listed = self.torc("deletions", "--from", address(others[0]))
        self.assertIn("A node's log is missing", listed)
        lost.start().wait_ready()
        cluster.wait_settled()
        self.undo(others[0], re.search(r"--at (\S+)", listed)[1])
        self.expect("a DEL undone", lost, before)

    def test_linearizable_deletions_are_dated_by_their_own_entries_without_the_leaders_log(self):
        cluster = self.cluster("source", 3, *RETAINING, "--cluster-coordinators", "one")
        cluster.nodes[0].call("TORC.RING", "LINEARIZABLE", "ADD", "")
        cluster.wait_settled()
        lost = cluster.coordinator()
        others = [node for node in cluster.nodes if node is not lost]
        self.fill(lost, 200)
        before = contents(lost)
        time.sleep(CLOCK_BOUND_MS / 1000)
        # The slow script makes the leader send entries of different times in one message.
        slow = "redis.call('DEL', KEYS[1]) for _ = 1, 1e7 do end"
        with lost.client() as client:
            checked(client.pipeline([("EVAL", slow, 1, "key:0"), ("EVAL", slow, 1, "key:1"),
                                     ("DEL", *(f"key:{i}" for i in range(2, 200)))]))
        wait_for("the followers have applied them", lambda: not any(node.info("keyspace") for node in others))
        lost.kill()
        listed = self.torc("deletions", "--from", address(others[0]))
        lost.start().wait_ready()
        cluster.wait_settled()
        self.undo(others[0], re.search(r"--at (\S+)", listed)[1])
        self.expect("three deletions undone", lost, before)

    def test_without_a_log_the_slow_start_of_a_mass_deletion_is_listed(self):
        nodes = self.cluster("source", 3, *RETAINING, "--cluster-coordinators", "all").nodes
        self.fill(nodes[0], 200)
        before = contents(nodes[0])
        nodes[2].kill()
        with nodes[0].client() as client:
            wait_for("two nodes serve", lambda: client.ask("EXISTS", *(f"key:{i}" for i in range(200))) == 200)
        self.assertIn("A node's log is missing", self.torc("deletions", "--from", address(nodes[0])))
        time.sleep(CLOCK_BOUND_MS / 1000)
        nodes[0].call("DEL", "key:0")
        time.sleep(1.5)
        nodes[0].call("DEL", *(f"key:{i}" for i in range(1, 200)))
        listed = self.torc("deletions", "--from", address(nodes[0]))
        self.undo(nodes[0], re.search(r"1 key deleted .* start of the next entry.* --at (\S+)", listed)[1])
        self.expect("a slow start undone", nodes[0], before)

    def test_an_atomic_flush_is_listed_and_its_mark_is_no_key(self):
        cluster = self.cluster("source", 3, *RETAINING)
        nodes = cluster.nodes
        self.run_all(nodes[0], [("SET", "key", 0), ("SELECT", 1), ("SET", "key", 1), ("SWAPDB", 1, 9)])
        before = contents(nodes[0])
        check_equal(cluster)
        self.run_all(nodes[1], [("MULTI",), ("FLUSHALL",), ("EXEC",)])
        nodes[1].call("FLUSHDB")
        flushes, keys = self.deletions(nodes[2])
        self.assertEqual((list(flushes), keys), (["databases 0, 9", "database 0"], 2))
        self.undo(nodes[2], flushes["databases 0, 9"])
        cluster.restart(nodes)
        self.expect("a FLUSHALL in a transaction undone", nodes[1], before)

    def test_a_time_that_most_logs_have_misdated_is_not_restored_silently(self):
        if not os.path.exists(os.path.join(os.path.dirname(self.server), "libmachine_faults.so")):
            self.skipTest("sanitizer builds can't step the clock")
        faults = MachineFaults(self.server, os.path.join(self.root, "no-disk"))
        cluster = Cluster(self.server, self.root, RETAINING)
        self.addCleanup(cluster.stop)
        nodes = [cluster.add(prefix=faults.prefix) for _ in range(3)]
        cluster.wait_settled()

        def set_time(offset_s):
            faults.set(clock_offset_s=offset_s)
            sign = 1 if offset_s else -1  # INFO may still show the skew of the previous step
            wait_for("the skew shows", lambda: sign * int(nodes[0].field("clock_skew_ms")) > 3_000_000)
            nodes[0].call("TORC.RING", "SYNC-CLOCK")
            wait_for("all nodes follow",
                     lambda: all(abs(int(node.call("TIME")[0]) - time.time() - offset_s) < 5 for node in nodes))
            nodes[0].call("TORC.WITH", "W", "all", "SET", "key", offset_s)

        nodes[0].call("SET", "key", "old")
        self.backup(nodes[0])
        before = moment()
        set_time(3600)
        set_time(0)
        after = moment()
        self.backup(nodes[0])
        target = self.node("target")
        self.assertIn("clock was set back", self.restore(target, "--at", after, status=2))
        self.assertNotIn("clock", self.restore(target, "--at", before))
        self.assertEqual(target.call("GET", "key"), b"old")
        self.restore(target, "--replace")
        self.assertEqual(target.call("GET", "key"), b"0")

    def test_drained_nodes_keep_the_history_while_they_run_and_a_gap_is_reported(self):
        source = self.cluster("source", 5, *RETAINING, "--cluster-coordinators", "all")
        first, drained = source.nodes[0], source.nodes[3:]
        late_dir = os.path.join(self.root, "late")
        self.torc("backup", late_dir, "--from", address(first))
        self.backup(first)
        self.fill(first, 200)
        before = contents(first)
        time.sleep(CLOCK_BOUND_MS / 1000)
        at = moment()
        advice = [self.torc("drain", address(node)) for node in drained]
        self.assertNotIn("gap", self.backup(first))
        target = self.node("target")
        for origin in ([self.backup_dir], ["--from", address(first)]):
            target.call("FLUSHALL")
            self.torc("restore", *origin, "--to", address(target), "--at", at)
            self.expect("before two drains", target, before)

        self.assertIn("torc backup before you stop", advice[0])
        for node in drained:
            node.kill()
        self.assertNotIn("torc backup:", self.backup(first))
        self.assertIn("the history has a gap", self.torc("backup", late_dir, "--from", address(first), status=1))
        self.assertIn("has a gap from", self.torc("doctor", address(first), status=0))
        self.torc("restore", late_dir, "--to", address(target), "--at", at, "--replace", "--delete-others", status=2)
        self.expect("a refused restore", target, before)

    def test_an_old_copy_of_a_node_brings_no_purged_deletion_back(self):
        nodes = self.cluster("source", 3, *RETAINING, "--early-reaping", "yes", "--write-consistency", "all").nodes
        self.fill(nodes[0], 200)
        self.backup(nodes[0])
        self.run_all(nodes[0], [("DEL", f"key:{number}") for number in range(100)])
        wait_for("the tombstones are purged", lambda: not any(figure(node, "tombstones") for node in nodes))
        expected = contents(nodes[0])
        nodes[2].kill()
        self.backup(nodes[0])
        target = self.node("target")
        self.assertIn(f"node {nodes[2].name_in_cluster} doesn't reach", self.restore(target))
        self.expect("one node's copy is old", target, expected)

    def test_documents_filters_and_other_strings_go_into_a_cluster_and_back(self):
        source = self.node("source")
        self.run_all(source, [
            ("JSON.SET", "small document", "$", '{"a":[1,2.5,null]}'), ("BF.ADD", "small filter", "item"),
            ("JSON.SET", "large document", "$", str(list(range(9000)))), ("BF.RESERVE", "large filter", 0.001, 50_000),
            ("PFADD", "visitors", *range(5000)), ("SETBIT", "bits", 900_000, 1), ("GEOADD", "places", 13.4, 52.5, "a"),
            ("SET", b"\xff\x00 binary\r\n", b""), ("PEXPIREAT", "large filter", FAR_MS)])
        self.backup(source)
        middle = self.cluster("middle", 1, *RETAINING).nodes[0]
        self.restore(middle)
        for node in (source, middle):
            self.run_all(node, [("BF.ADD", "large filter", "item"), ("JSON.SET", "large document", "$[7]", '"seven"'),
                                ("SETBIT", "bits", 5, 1)])
        target = self.node("target")
        command = ["restore", "--from", address(middle), "--to", address(target)]
        self.torc(*command)
        self.expect("documents and filters", target, contents(source))
        self.assertIn("8 keys are the same", self.torc(*command, "--dry-run"))

    def test_a_target_that_redirects(self):
        source = self.node("source")
        self.fill(source, 500)
        self.backup(source)
        nodes = self.cluster("target", 3, "--cluster-coordinators", "all").nodes
        self.fill(nodes[0], 100, "other:")
        settings = {"cluster-redirect": ("yes", "no"), "cluster-keyspace-scope": ("node", "cluster")}
        for node in nodes:
            node.call("CONFIG", "SET", *(word for name, values in settings.items() for word in (name, values[0])))
        self.assertIn("100 other keys deleted", self.restore(nodes[0], "--delete-others"))
        for node in nodes:
            node.call("CONFIG", "SET", *(word for name, values in settings.items() for word in (name, values[1])))
        self.expect("a target that redirects", nodes[0], contents(source))

    def test_a_killed_restore_is_completed_by_the_next(self):
        source = self.node("source", *RETAINING)
        self.fill(source, 5000)
        self.run_all(source, [("RPUSH", "large", *(random.randbytes(100) for _ in range(1000))) for _ in range(20)])
        self.run_all(source, [("XADD", "events", "1-1", "a", "b"), ("XGROUP", "CREATE", "events", "group", 0),
                              ("XREADGROUP", "GROUP", "group", "consumer", "STREAMS", "events", ">")])
        self.backup(source)
        target = self.cluster("target", 1).nodes[0]
        command = [self.tool, "restore", self.backup_dir, "--to", address(target)]
        with subprocess.Popen(command, env=self.environment, stdout=subprocess.DEVNULL) as tool:
            with target.client() as client:
                while client.call("LLEN", "large") == 0 and tool.poll() is None:
                    pass
            tool.kill()
        self.assertLess(target.call("LLEN", "large"), 20_000, "the tool was to be killed within the large list")
        for _ in range(8):
            with subprocess.Popen(command, env=self.environment, stdout=subprocess.DEVNULL) as tool:
                time.sleep(random.uniform(0, 0.3))
                tool.kill()
        self.restore(target)
        self.expect("killed nine times", target, contents(source))
        self.assertEqual(glob.glob(self.scratch + "/*/*/MANIFEST"), [])


class Options(RestoreCase):
    def test_a_live_target_changes_only_as_far_as_the_options_allow(self):
        source, target = self.node("source"), self.node("target")
        self.run_all(source, [("MSET", "a:same", 1, "a:changed", 1, "a:gone", 1, "b:gone", 1), ("SADD", "a:set", "x"),
                              ("FUNCTION", "LOAD", library("one", 1))])
        self.run_all(target, [("MSET", "a:same", 1, "a:changed", 2, "a:new", 2, "b:new", 2), ("SADD", "a:set", "y"),
                              ("FUNCTION", "LOAD", library("one", 2)), ("FUNCTION", "LOAD", library("two", 2))])
        self.backup(source)
        past, expected = contents(source), contents(target)

        said = self.restore(target, "--dry-run", "--replace", "--delete-others")
        for line in ("2 keys would be created", "2 keys would be overwritten", "1 keys are the same",
                     "2 other keys would be deleted", '1 other libraries would be deleted: "two"'):
            self.assertIn(line, said)
        self.expect("--dry-run", target, expected)

        self.assertIn("3 keys exist in the target and were kept", self.restore(target, "--match", "a:*"))
        expected[0, b"a:gone"] = past[0, b"a:gone"]
        self.expect("no option", target, expected)

        self.restore(target, "--match", "a:*", "--replace", "--delete-others")
        expected = past | {(0, b"b:new"): expected[0, b"b:new"]}
        del expected[0, b"b:gone"]
        self.expect("--match", target, expected)

        self.assertIn('libraries differ in the target and were kept (--replace overwrites them): "one"',
                      self.restore(target))
        self.assertEqual([target.call("FCALL", name, 0) for name in ("one", "two")], [2, 2])
        self.restore(target, "--replace", "--delete-others")
        self.expect("everything", target, past)
        self.assertEqual((target.call("FCALL", "one", 0), len(target.call("FUNCTION", "LIST"))), (1, 1))

    def test_expiry_counts_as_of_now_and_swapdb_as_of_the_moment(self):
        source = self.node("source", *RETAINING)
        self.backup(source)
        soon = now_ms() + 1500
        self.run_all(source, [("SET", "brief", 1, "PXAT", soon), ("SET", "lasting", 1, "PXAT", FAR_MS),
                              ("HSET", "hash", "a", 1, "b", 2), ("HPEXPIREAT", "hash", soon, "FIELDS", 1, "a"),
                              ("SWAPDB", 0, 1)])
        at = moment()
        self.assertLess(at, soon)
        self.run_all(source, [("SWAPDB", 1, 9), ("SELECT", 9), ("FLUSHDB",)])
        time.sleep(max(0, soon - now_ms()) / 1000)
        self.backup(source)
        self.assertIn("flush of database 9;", self.torc("deletions", self.backup_dir))
        target = self.node("target")
        said = self.restore(target, "--at", at)
        self.assertIn('1 keys have expired since and were skipped: "brief" in database 1', said)
        self.assertIn("1 fields of hashes have expired", said)
        self.expect("expiry and SWAPDB", target, {(1, b"lasting"): (b"string", b"1", FAR_MS),
                                                  (1, b"hash"): (b"hash", {b"b": (b"2", -1)}, -1)})

    def test_renamed_and_moved_collections_keep_their_pages_in_other_parts(self):
        source, target = self.node("source", *OPTIONS), self.node("target")
        self.fill(source, 2000)
        for number in range(8):
            self.run_all(source, [("RPUSH", f"old{number}", *range(5000)), ("RENAME", f"old{number}", f"new{number}")])
            if number == 3:
                merge(source)
        self.run_all(source, [("LSET", "new0", 2500, "changed"), ("MOVE", "new1", 9), ("MOVE", "new7", 1)])
        self.backup(source)
        self.fill(target, 500, "other:")
        self.assertIn("500 other keys deleted", self.restore(target, "--memory", "16kb", "--delete-others"))
        self.expect("in parts", target, contents(source))

    def test_into_a_file(self):
        source = self.node("source")
        writer = Writer(source, b"w", 1).fill()
        writer.client.close()
        source.call("FUNCTION", "LOAD", library("one", 1))
        self.backup(source)
        os.mkdir(os.path.join(self.root, "loaded"))
        path = os.path.join(self.root, "loaded", "dump.rdb")
        self.assertIn("--field-expiry", self.torc("restore", self.backup_dir, "--to", path, status=2))
        self.assertEqual(os.listdir(os.path.dirname(path)), [])
        self.torc("restore", self.backup_dir, "--to", path, "--field-expiry", "drop")
        checked_by_redis = subprocess.run(["redis-check-rdb", path], capture_output=True, text=True, check=True)
        self.assertIn(f"{len(writer.keys)} keys read", checked_by_redis.stdout)
        self.assertIn("exists", self.torc("restore", self.backup_dir, "--to", path, "--field-expiry", "keep", status=2))
        self.torc("restore", self.backup_dir, "--to", path, "--field-expiry", "keep", "--replace")
        loaded = self.node("loaded")
        self.expect("dump.rdb", loaded, writer.keys)
        self.assertEqual(loaded.call("FCALL", "one", 0), 1)

    def test_mistakes_and_damage_change_nothing(self):
        source, target = self.node("source"), self.node("target")
        self.fill(source, 100)
        self.backup(source)
        for at, complaint in (("teatime", "not a time"), ("2 days ago", "too early"), ("2090-01-01", "in the future")):
            self.assertIn(complaint, self.restore(target, "--at", at, status=2))
        self.assertIn("missing --to", self.torc("restore", self.backup_dir, status=2))
        self.torc("restore", self.scratch, "--to", address(target), status=2)
        said = self.torc("restore", "--from", address(source), "--to", address(target), status=2)
        self.assertIn("log-retention", said)
        segment = pathlib.Path(glob.glob(self.backup_dir + "/*/*.seg")[0])
        whole = segment.read_bytes()
        segment.unlink()
        self.assertIn(segment.name, self.restore(target, status=1))
        for damaged in (whole[:-16], whole[:200] + bytes([whole[200] ^ 1]) + whole[201:]):
            segment.write_bytes(damaged)
            self.assertIn(segment.name, self.restore(target, status=1))
        self.assertEqual(target.call("DBSIZE"), 0)

        segment.write_bytes(whole)
        said = self.restore(target, "--at", "now")
        understood, reached = re.findall(r"(?:Understood|Reached): +([^\s,]+)", said)
        self.assertLess(reached, understood)

    def test_tls_and_acls(self):
        source = self.node("source")
        self.run_all(source, [command for db in DATABASES for command in (("SELECT", db), ("SET", "mine:a", db))])
        source.call("SET", "theirs", 1)
        self.backup(source)
        authority = Authority(pathlib.Path(self.root))
        certificate, key = authority.sign("server")
        tls_port = Node(self.server, self.root, "unused").port
        target = self.node("target", "--tls-port", str(tls_port), "--tls-cert-file", certificate, "--tls-key-file", key,
                           "--tls-ca-cert-file", authority.certificate, "--tls-auth-clients", "no")
        target.call("ACL", "SETUSER", "restorer", "on", ">secret", "~mine:*", "+set", "+restore", "+select")
        command = ["restore", self.backup_dir, "--to", f"127.0.0.1:{tls_port}", "--tls", "--cacert",
                   authority.certificate, "--user", "restorer"]
        self.environment["REDISCLI_AUTH"] = "wrong"
        self.assertIn("WRONGPASS", self.torc(*command, status=2))
        self.environment["REDISCLI_AUTH"] = "secret"
        self.assertIn('1 refused by the target: "theirs" (NOPERM', self.torc(*command, status=1))
        self.expect("TLS and ACLs", target, {(db, b"mine:a"): (b"string", b"%d" % db, -1) for db in DATABASES})


class Memory(RestoreCase):
    """Needs an optimized build without sanitizers."""

    def peak_megabytes(self, *words):
        """The rusage of a child would include this process, from before the exec."""
        peak = 0
        with subprocess.Popen([self.tool, *words], env=self.environment, stdout=subprocess.DEVNULL) as tool:
            while tool.poll() is None:
                found = re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{tool.pid}/status").read_text())
                peak = int(found[1]) >> 10 if found else peak
                time.sleep(0.01)
        self.assertEqual(tool.returncode, 0)
        return peak

    def test_data_of_many_times_the_memory(self):
        keys, step = 3_000_000, 20_000
        source, target = self.node("source", "--segment-size", "8mb"), self.node("target")
        value = "string.rep(i, 20)"
        fill = f"for i = ARGV[1] + 0, ARGV[2] - 1 do redis.call('SET', i, {value}, 'PXAT', '{FAR_MS}') end"
        self.run_all(source, [("EVAL", fill, 0, first, first + step) for first in range(0, keys, step)])
        self.torc("backup", self.backup_dir, "--from", address(source), "--rate", 0)
        source.kill()
        megabytes = sum(map(os.path.getsize, glob.glob(self.backup_dir + "/*/*"))) >> 20
        limited = self.peak_megabytes("restore", self.backup_dir, "--to", address(target), "--memory", "8mb")
        unlimited = self.peak_megabytes("restore", self.backup_dir, "--to", address(target), "--match", "none")
        print(f"\n{megabytes} MB restored with {limited} MB of memory; all indexes at once take {unlimited} MB")
        self.assertLess(limited, 64)
        self.assertGreater(unlimited, 64)
        compare = f"""local wrong = {{}} for i = ARGV[1] + 0, ARGV[2] - 1 do
            if redis.call('GET', i) ~= {value} then table.insert(wrong, i) end end return wrong"""
        wrong = self.run_all(target, [("EVAL", compare, 0, first, first + step) for first in range(0, keys, step)])
        self.assertEqual(target.call("DBSIZE"), keys)
        self.expect_counts("many times the memory", keys, sum(wrong, []))


if __name__ == "__main__":
    RestoreCase.server, RestoreCase.tool = map(os.path.abspath, sys.argv[1:3])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
