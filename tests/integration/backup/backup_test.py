"""torc backup, TORC.BACKUP and log-retention with real servers. Each comparison prints its counts.

    backup_test.py path/to/torc-server path/to/torc [unittest's arguments]

FullDisk needs root, for a small tmpfs.
"""
import glob
import itertools
import json
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
import unittest

from harness.certificates import Authority
from harness.client import ErrorReply, Gone
from harness.cluster import PATIENT, Cluster
from harness.node import Node, Workplace, die_with_parent
from harness.ports import free_port
from harness.wait import wait_for

SMALL = ["--segment-size", "1mb"]
RETAINING = [*SMALL, "--log-retention", "1h"]


def address(node):
    return f"{node.host}:{node.port}"


def figure(node, name):
    return int(node.info("torc")[name])


def said(node):
    return pathlib.Path(node.log).read_text(errors="replace")


def strings(node):
    with node.client(60) as client:
        keys = client.call("KEYS", "*")
        return dict(zip(keys, client.pipeline([("GET", key) for key in keys])))


def deletes(node, key):
    with node.client(20) as client:
        return isinstance(client.pipeline([("DEL", key)])[0], int)


class Writer(threading.Thread):
    """Sets new keys through any node that answers. `acknowledged` only grows."""

    def __init__(self, nodes):
        super().__init__(daemon=True)
        self.nodes, self.acknowledged, self.stops = nodes, {}, False
        self.start()

    def run(self):
        numbers = itertools.count()
        while not self.stops:
            try:
                with random.choice(self.nodes).client(2) as client:
                    for number in itertools.islice(numbers, 20):
                        key, value = b"written:%d" % number, b"%d" % number * 400
                        client.call("SET", key, value)
                        self.acknowledged[key] = value
                        time.sleep(0.005)
            except (Gone, ErrorReply):
                time.sleep(0.05)

    def stop(self):
        self.stops = True
        self.join()


class BackupCase(unittest.TestCase):
    server = tool = None

    def setUp(self):
        self.root = self.enterContext(Workplace("backup"))
        self.directory = os.path.join(self.root, "backup")
        self.environment = dict(os.environ)
        self.names = itertools.count()

    def node(self, *options, name=None):
        return self.enterContext(Node(self.server, self.root, name or f"server{next(self.names)}", options))

    def cluster(self, count, *options):
        cluster = Cluster(self.server, self.root, [*PATIENT, *options])
        self.addCleanup(cluster.stop)
        return cluster.form(count, seconds=180)  # 1,024 groups take a minute of CPU time under ThreadSanitizer

    def writer(self, nodes):
        writer = Writer(nodes)
        self.addCleanup(writer.stop)
        return writer

    def torc(self, *words, status=0):
        done = subprocess.run([self.tool, *map(str, words)], env=self.environment, capture_output=True, text=True,
                              timeout=120)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def backup(self, *options, status=0):
        return self.torc("backup", self.directory, *options, status=status)

    def copy(self, node, *options, status=0):
        return self.backup("--from", address(node), *options, status=status)

    def begin(self, source, *options):
        process = subprocess.Popen([self.tool, "backup", self.directory, "--from", source, *options], text=True,
                                   stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, preexec_fn=die_with_parent)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def windows(self):
        return [line.split(" to ") for line in re.findall(r"^  (20.*)", self.backup("--list"), re.M)]

    def files(self):
        return sorted(glob.glob(os.path.join(self.directory, "?" * 16, "*")))

    def expect(self, what, expected, *options, whole=True, status=0):
        """Restores into an empty server. Unless `whole`, that may have more keys."""
        target = self.node()
        self.torc("restore", self.directory, "--to", address(target), *options, status=status)
        found = strings(target)
        target.kill()
        keys = expected.keys() | found.keys() if whole else expected.keys()
        different = sorted(key for key in keys if expected.get(key) != found.get(key))
        print(f"\n{what}: {len(keys)} keys compared, {len(different)} differing", flush=True)
        self.assertGreater(len(keys), 0)
        self.assertEqual(different[:10], [])

    def fill(self, node, count, letter="a", size=1000):
        pairs = {b"key:%d" % number: (b"%d" % number).ljust(size, letter.encode()) for number in range(count)}
        with node.client(60) as client:
            self.assertEqual(set(client.pipeline([("SET", *pair) for pair in pairs.items()], 100)), {b"OK"})
        return pairs


def megabytes(summary, what):
    return float(re.search(rf"([\d.]+) MB {what}", summary)[1])


class Short(BackupCase):
    def test_later_runs_copy_only_the_log_and_change_no_file(self):
        node = self.node(*RETAINING)
        self.assertEqual(figure(node, "last_backup_age_seconds"), -1)
        first = self.fill(node, 3000)
        self.assertGreater(megabytes(self.copy(node), "copied"), 2.9)
        before = {path: (os.stat(path).st_ino, os.stat(path).st_mtime_ns) for path in self.files()}
        second = first | self.fill(node, 300, "b")
        node.kill()
        node.start().wait_ready()
        self.assertLess(megabytes(self.copy(node), "copied"), 0.4)
        self.assertEqual({path: (os.stat(path).st_ino, os.stat(path).st_mtime_ns) for path in before}, before)
        self.assertIn(figure(node, "last_backup_age_seconds"), range(60))
        self.assertEqual(figure(node, "backup_leases"), 0)
        self.assertIn("all intact", self.backup("--verify"))
        (start, _), = self.windows()
        self.expect("first run", first, "--at", start)
        self.expect("second run", second)

    def test_a_damaged_or_incomplete_backup_is_refused_with_the_name_of_the_file(self):
        node, target = self.node(*SMALL), self.node()
        pairs = self.fill(node, 1500)
        self.copy(node)
        for path in self.files()[0], glob.glob(self.directory + "/catalog-*")[0]:
            intact = pathlib.Path(path).read_bytes()
            for damaged in intact[:99] + bytes([intact[99] ^ 1]) + intact[100:], intact[:-16]:
                pathlib.Path(path).write_bytes(damaged)
                self.assertIn(path, self.backup("--verify", status=1))
                self.assertIn(path, self.torc("restore", self.directory, "--to", address(target), status=1))
            pathlib.Path(path).write_bytes(intact)
        path = self.files()[0]
        os.remove(path)
        self.assertRegex(self.backup("--list", status=1), f"(?s){path}: missing.*No time can be restored")
        self.assertEqual(target.call("DBSIZE"), 0)
        self.assertIn(path, self.copy(node))
        self.expect("after the next run", pairs)

    def test_mistakes_get_an_error(self):
        node, other = self.node(), self.node()
        for options in [], ["--list", "--verify"], ["--follow"], ["--from", "a:1", "--every", "1s"]:
            self.assertIn("see torc --help", self.backup(*options, status=2))
        self.backup("--list", status=2)
        self.assertIn("refused", self.backup("--from", f"127.0.0.1:{free_port()}", status=2))
        self.assertIn("data directory", self.torc("backup", node.directory, "--from", address(node), status=2))
        self.copy(node)
        self.assertIn("another server", self.copy(other, status=2))
        lease = node.call("TORC.BACKUP", "OPEN")
        with node.client() as client:
            replies = client.pipeline([("TORC.BACKUP", *words) for words in (
                ("OPEN", 0), ("SEAL", 5), ("SEAL", lease, "COPIED"), ("READ", lease, 1, "MANIFEST", 0, 1),
                ("READ", lease, 1, "0" * 16 + ".seg", 0, 1), ("READ", lease, 1, "0" * 16 + ".seg", 0, 1 << 30),
                ("DONE", lease, "GAP"), ("DONE", lease, "GAP", 2, 1), ("DONE", lease, "GAP", 1, (1 << 63) - 1))])
        self.assertEqual([reply.code for reply in replies], ["ERR", "NOLEASE", *["ERR"] * 7])

    def test_the_time_of_a_backup_survives_an_immediate_crash(self):
        node = self.node()
        self.assertRaisesRegex(ErrorReply, "NOLEASE", node.call, "TORC.BACKUP", "DONE", 5)
        self.assertEqual(figure(node, "last_backup_age_seconds"), -1)
        lease = node.call("TORC.BACKUP", "OPEN")
        self.assertEqual(node.call("TORC.BACKUP", "DONE", lease), b"OK")
        node.kill()
        node.start().wait_ready()
        self.assertIn(figure(node, "last_backup_age_seconds"), range(60))

    def test_repeated_saves_take_the_space_of_one(self):
        node = self.node(*SMALL)
        for letter in "abcdefgh":
            pairs = self.fill(node, 1000, letter)
            node.call("SAVE")
        folder, = pathlib.Path(node.directory, "backups").iterdir()
        shutil.copytree(folder, os.path.join(self.root, "copy"))
        self.assertEqual(strings(self.node(name="copy")), pairs)

    def test_a_save_spares_folders_that_are_renamed_read_used_or_of_an_earlier_release(self):
        node = self.node()
        self.fill(node, 10)
        parent = pathlib.Path(node.directory, "backups")

        def save():
            before = set(parent.glob("*"))
            node.call("SAVE")
            folder, = set(parent.iterdir()) - before
            return folder

        renamed = save().rename(parent / "before-the-upgrade")
        earlier = save()
        (earlier / "backup-setup").unlink()
        used = save()
        self.node(name=str(used.relative_to(self.root))).terminate()
        read = save()
        with open(next(read.glob("*.seg")), "rb"):
            save()
            newest = save()
            self.assertEqual(set(parent.glob("*/")), {renamed, earlier, used, read, newest})
        self.assertIn("no ACL users", said(self.node(name=str(earlier.relative_to(self.root)))))

    def test_a_gap_fails_the_backup_and_the_doctor_names_it(self):
        node = self.node(*RETAINING, "--log-retention-size", "1mb")
        self.copy(node)
        self.assertEqual(figure(node, "backup_gap_age_seconds"), -1)
        first_s = figure(node, "log_retention_oldest_time")
        letters = itertools.cycle("ab")
        wait_for("the log outgrows its limit", lambda: self.fill(node, 1000, next(letters)) and
                 figure(node, "log_retention_oldest_time") > first_s + 1)
        self.assertRegex(self.copy(node, status=1), "(?s)has a GAP.*the history has a gap from 20")
        self.copy(node)
        node.kill()
        node.start().wait_ready()
        self.assertIn(figure(node, "backup_gap_age_seconds"), range(60))
        self.assertRegex(self.torc("doctor", address(node), status=1), r"\[backup\] .* has a gap from 20")

    def test_bgsave_keeps_as_many_folders_as_it_is_told(self):
        node = self.node("--bgsave-keep", "0")
        folder = os.path.join(node.directory, "backups")
        for _ in range(3):
            node.call("SAVE")
        os.mkdir(os.path.join(folder, "mine"))
        before = sorted(os.listdir(folder))
        self.assertEqual(len(before), 4)
        node.call("CONFIG", "SET", "bgsave-keep", 2)
        node.call("SAVE")
        self.assertEqual(len(os.listdir(folder)), 3)
        self.assertEqual(set(before) & set(os.listdir(folder)), set(before[2:]))


class SingleServer(BackupCase):
    def test_tls_and_acls(self):
        authority = Authority(pathlib.Path(self.root))
        certificate, key = authority.sign("server")
        port = free_port()
        node = self.node("--tls-port", str(port), "--tls-cert-file", certificate, "--tls-key-file", key,
                         "--tls-ca-cert-file", authority.certificate)
        pairs = self.fill(node, 2000)
        node.call("ACL", "SETUSER", "backup", "on", ">secret", "+torc.backup")
        node.call("ACL", "SETUSER", "application", "on", ">secret", "~*", "+@all", "-@admin")
        options = ["--from", f"127.0.0.1:{port}", "--tls", "--cacert", authority.certificate, "--cert", certificate,
                   "--key", key, "--user"]
        self.environment["REDISCLI_AUTH"] = "wrong"
        self.assertIn("WRONGPASS", self.backup(*options, "backup", status=2))
        self.environment["REDISCLI_AUTH"] = "secret"
        self.assertIn("NOPERM", self.backup(*options, "application", status=2))
        self.backup(*options, "backup")
        del self.environment["REDISCLI_AUTH"]
        self.expect("TLS and ACLs", pairs)

    def test_an_interrupted_run_is_continued(self):
        node = self.node()
        pairs = self.fill(node, 600, size=10_000)
        process = self.begin(address(node), "--rate", "2mb")
        wait_for("a part", lambda: sum(map(os.path.getsize, glob.glob(self.directory + "/partial/*/*"))) >= 2 << 20)
        self.assertIn("in use", self.copy(node, status=2))
        process.kill()
        process.wait()
        self.assertIn("no catalog", self.backup("--list", status=2))
        self.assertGreaterEqual(megabytes(self.copy(node), "reused"), 2)
        self.expect("resumed", pairs)

    def test_the_pins_of_a_lease_outlast_the_size_limit_and_expire(self):
        node = self.node(*RETAINING, "--log-retention-size", "2mb")
        with node.client() as client:
            lease = client.call("TORC.BACKUP", "OPEN", 3)
            self.fill(node, 1000)
            client.call("TORC.BACKUP", "SEAL", lease)
            pinned = glob.glob(node.directory + "/archive/*/*")
            for letter in "bcdefghi":
                self.fill(node, 1000, letter)
                client.call("TORC.BACKUP", "RENEW", lease)
        wait_for("more than the limit", lambda: figure(node, "log_retention_bytes") > 2 << 20)
        self.assertEqual(set(map(os.path.exists, pinned)), {True})
        wait_for("the pins expire", lambda: not any(map(os.path.exists, pinned)))
        self.assertEqual(figure(node, "backup_leases"), 0)
        wait_for("the warning is logged", lambda: "log-retention-size allows" in said(node))

    def test_a_restore_into_the_source_writes_more_than_the_log_retains(self):
        node = self.node(*RETAINING, "--log-retention-size", "4mb")
        pairs = self.fill(node, 3000)
        time.sleep(0.01)
        moment = int(time.time() * 1000)
        time.sleep(0.01)
        node.call("FLUSHALL")
        self.torc("restore", "--from", address(node), "--to", address(node), "--at", moment)
        self.assertEqual(strings(node), pairs)

    def test_a_server_on_an_older_copy_of_its_directory_begins_a_new_base(self):
        node = self.node(*RETAINING)
        self.fill(node, 500)
        self.copy(node)
        node.terminate()
        shutil.copytree(node.directory, os.path.join(self.root, "copy"))
        original = self.fill(node.start().wait_ready(), 500, "b")
        self.copy(node)
        twin = self.node(*RETAINING, name="copy")
        other = self.fill(twin, 500, "c")
        self.copy(twin, status=1)
        first, second = self.windows()
        self.expect("the original", original, "--at", first[-1])
        self.expect("the copy", other, "--at", second[-1])

    def test_time_with_the_log_off_cannot_be_restored(self):
        node = self.node(*RETAINING, "--save", "")
        self.fill(node, 100)
        self.copy(node)
        node.call("CONFIG", "SET", "appendonly", "no")
        pairs = self.fill(node, 100, "b")
        node.call("CONFIG", "SET", "appendonly", "yes")
        self.assertIn("doesn't have its log from", self.copy(node, status=1))
        self.assertEqual(len(self.windows()), 2)
        self.expect("log switched on again", pairs)

    def test_a_server_without_a_log_logs_while_it_is_copied(self):
        node = self.node("--appendonly", "no", "--save", "", "--log-retention", "1h")
        wait_for("the warning is logged", lambda: "log-retention has no effect" in said(node))
        pairs = self.fill(node, 500)
        self.assertIn("has its log off", self.copy(node))
        wait_for("the log is off", lambda: "the log is off again" in said(node))
        written = figure(node, "log_bytes_written") + figure(node, "log_buffered_bytes")
        self.fill(node, 500, "b")
        self.assertLess(figure(node, "log_bytes_written") + figure(node, "log_buffered_bytes"), written + 1000)
        self.expect("without a log", pairs)

        lease = node.call("TORC.BACKUP", "OPEN")
        node.call("TORC.BACKUP", "SEAL", lease)
        node.call("CONFIG", "SET", "appendonly", "yes")
        node.call("TORC.BACKUP", "CLOSE", lease)
        time.sleep(1)
        pairs = self.fill(node, 500, "c")
        node.kill()
        self.assertEqual(strings(node.start().wait_ready()), pairs)

    def test_following_needs_no_retention_and_keep_prunes(self):
        node = self.node(*SMALL)
        self.fill(node, 1000)
        follower = self.begin(address(node), "--follow", "--every", "1s")
        follower.stdout.readline()
        states = []
        for letter in "bcd":
            pairs = self.fill(node, 1000, letter)
            time.sleep(0.01)
            states.append((int(time.time() * 1000), pairs))
            time.sleep(0.01)
        follower.stdout.readline()
        wait_for("the copied log is released", lambda: not glob.glob(node.directory + "/archive/*/*"))
        self.assertEqual(len(self.windows()), 1)
        node.kill()
        node.start().wait_ready()
        latest = self.fill(node, 1000, "e")
        wait_for("a backup after the restart", lambda: len(self.windows()) == 2)
        time.sleep(2.5)
        follower.send_signal(signal.SIGINT)
        self.assertEqual(follower.wait(), 0)
        self.assertIn(figure(node, "backup_gap_age_seconds"), range(60))
        for moment, pairs in states[:2]:
            self.expect("between two rounds", pairs, "--at", moment)
        wait_for("the archive is removed", lambda: not os.path.exists(node.directory + "/archive"))
        self.assertGreater(megabytes(self.backup("--keep", "1s"), "removed"), 1)
        self.assertEqual(len(self.windows()), 1)
        self.expect("after pruning", latest)

    def test_keep_prunes_a_chain_with_little_log(self):
        node = self.node(*RETAINING)
        self.fill(node, 100)
        self.copy(node)
        (start, *_), = self.windows()
        pairs = self.fill(node, 100, "b")
        for _ in range(2):
            time.sleep(1.1)
            self.copy(node, "--keep", "1s")
        self.assertGreater(self.windows()[0][0], start)
        self.expect("a quiet server, pruned", pairs)

    def test_tables_and_page_deltas(self):
        node = self.node(*RETAINING, "--tables", "eager", "--maxmemory", "8mb")
        pairs = self.fill(node, 1200, size=10_000)
        wait_for("tables", lambda: figure(node, "tables") > 50)
        node.call("SET", "paged", "." * 50_000)
        self.copy(node)
        self.assertTrue(any(path.endswith(".table") for path in self.files()))
        pairs |= self.fill(node, 100, "b")
        for offset in range(0, 3000, 10):
            node.call("SETRANGE", "paged", offset, "x")
        self.assertGreater(figure(node, "dirty_pages"), 0)
        self.assertLess(megabytes(self.copy(node), "copied"), 0.5)
        self.expect("tables and deltas", pairs | {b"paged": b"x........." * 300 + b"." * 47_000})


class Alerts(BackupCase):
    @unittest.skipUnless(shutil.which("promtool"), "needs promtool")
    def test_an_old_backup_fires_and_so_does_none_at_all(self):
        minutes = 27 * 60
        growing, never = f"0+60x{minutes}", f"-1+0x{minutes}"
        series = {"stale": (growing, growing), "fresh": (f"9+0x{minutes}", growing), "never": (never, growing),
                  "restarting": (never, f"9+0x{minutes}"), "new": ("_x1500 -1+0x120", "_x1500 0+60x120")}
        gaps = {"stale": growing, "fresh": f"0+1x{minutes}", "never": never}
        firing = {"stale": "TorcBackupTooOld", "never": "TorcBackupMissing", "restarting": "TorcBackupMissing",
                  "fresh": "TorcBackupGap"}
        rules = pathlib.Path(__file__).resolve().parents[3] / "conf/prometheus-alerts.yml"
        path = pathlib.Path(self.root, "alerts.json")
        path.write_text(json.dumps({"rule_files": [str(rules)], "tests": [{
            "interval": "1m",
            "input_series": [{"series": f'torc_{metric}_seconds{{instance="{node}"}}', "values": values}
                             for node, both in series.items()
                             for metric, values in zip(("last_backup_age", "uptime", "backup_gap_age"),
                                                       (*both, gaps.get(node, never)))],
            "promql_expr_test": [{
                "expr": 'sum by (instance, alertname) (ALERTS{alertname=~"TorcBackup.*"})', "eval_time": "27h",
                "exp_samples": [{"labels": f'{{instance="{node}", alertname="{alert}"}}', "value": 1}
                                for node, alert in firing.items()]}]}]}))
        done = subprocess.run(["promtool", "test", "rules", path], capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


class FullDisk(BackupCase):
    def test_the_archive_goes_before_a_write_is_refused(self):
        disk = os.path.join(self.root, "small")
        os.mkdir(disk)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=24m", "torc-test", disk], check=True)
        self.addCleanup(subprocess.run, ["umount", disk], check=True)
        node = self.node(*RETAINING, "--log-retention-size", "1gb", name="small")
        lease = node.call("TORC.BACKUP", "OPEN")
        for letter in "abcdefghijklmnopqrst":
            self.fill(node, 30, letter, 100_000)
        self.assertRegex(said(node), "nearly full: the retained log of .* is removed, and running backups fail")
        self.assertNotIn("The disk is full", said(node))
        self.assertRaisesRegex(ErrorReply, "disk is nearly full", node.call, "TORC.BACKUP", "RENEW", lease)
        wait_for("a new chain", lambda: figure(node, "log_retention_oldest_time"))


class Clusters(BackupCase):
    def test_a_node_may_be_down_and_two_may_not(self):
        for options in [], ["--cluster-linearizable", "yes"]:
            with self.subTest(options):
                self.setUp()
                cluster = self.cluster(3, *options)
                first, second, third = cluster.nodes
                self.fill(first, 300)
                self.assertIn("3 of 3 nodes", self.copy(first))
                third.kill()
                wait_for("a write", lambda: deletes(first, "key:0"))
                pairs = self.fill(first, 300, "b")
                self.assertRegex(self.backup("--from", f"{address(third)},{address(first)}"),
                                 f"(?s)2 of 3 nodes.*{third.name_in_cluster} is left out")
                windows = self.windows()
                second.kill()
                self.assertIn("the backup is incomplete", self.copy(first, "--keep", "1s", status=2))
                self.assertEqual(self.windows()[0], windows[0])
                self.expect(f"a node down {options}", pairs)
                cluster.stop()

    def test_the_other_replicas_stand_in_for_a_damaged_file_on_request(self):
        first = self.cluster(3, "--write-consistency", "all").nodes[0]
        pairs = self.fill(first, 300)
        self.copy(first)
        path = pathlib.Path(max(self.files(), key=os.path.getsize))
        path.write_bytes(path.read_bytes().replace(b"aaaa", b"bbbb", 1))
        self.assertRegex(self.backup("--verify", status=1), "(?s)--skip-damaged.*Times that can be restored")
        said = self.torc("restore", self.directory, "--to", self.root + "/dump.rdb", status=1)
        self.assertRegex(said, f"{path}.*--skip-damaged")
        self.expect("a damaged file skipped", pairs, "--skip-damaged", status=1)

    def test_backups_during_ring_changes_have_every_shard(self):
        cluster = self.cluster(2, "--replication-factor", "1", "--cluster-coordinators", "all",
                               "--transfer-rate", "1mb")
        first = cluster.nodes[0]
        pairs = self.fill(first, 600, size=10_000)
        for change, members in (cluster.add, 3), (lambda: cluster.nodes[1].call("TORC.DRAIN"), 2):
            change()
            wait_for("the move begins", lambda: first.ring()["move"] is not None)
            times = []
            while first.ring()["move"] is not None:
                times.append(re.search(r"Backup of (\S+):", self.copy(first))[1])
                time.sleep(0.3)
            self.assertEqual(len(first.ring()["members"]), members)
            times.append(re.search(r"Backup of (\S+):", self.copy(first))[1])
            for moment in times[-2:]:
                self.expect("during a move", pairs, "--at", moment)

    def test_the_tool_and_the_nodes_are_killed_at_random(self):
        seed = int(os.environ.get("SEED", random.randrange(1 << 30)))
        print(f"\nSEED={seed}")
        rng = random.Random(seed)
        cluster = self.cluster(3, *RETAINING)
        sources = ",".join(map(address, cluster.nodes))
        writer = self.writer(cluster.nodes)
        wait_for("writes", lambda: len(writer.acknowledged) > 50)
        acknowledged = dict(writer.acknowledged)
        self.backup("--from", sources)
        for _ in range(8):
            before = dict(writer.acknowledged)
            process = self.begin(sources, "--rate", "2mb")
            time.sleep(rng.uniform(0, 0.8))
            victim = rng.choice([process, process, process, *cluster.nodes])
            victim.kill()
            if process.wait() == 0:
                acknowledged = before
            self.assertIn("all intact", self.backup("--verify"))
            if victim is not process:
                victim.start().wait_ready()
        self.expect("after the kills", acknowledged, whole=False)
        writer.stop()
        self.backup("--from", sources)
        self.assertEqual(len(self.windows()), 1)
        self.expect("the next run", writer.acknowledged, whole=False)


class RdbOfACluster(BackupCase):
    def download(self, node):
        path = os.path.join(self.root, "dump.rdb")
        return subprocess.run(["redis-cli", "-p", str(node.port), "--rdb", path], capture_output=True, text=True,
                              timeout=120)

    def expect_in_redis(self, what, node, pairs):
        done = self.download(node)
        self.assertEqual(done.returncode, 0, done.stderr)
        redis = Node("redis-server", self.root, f"redis{next(self.names)}")
        shutil.move(os.path.join(self.root, "dump.rdb"), redis.directory)
        self.addCleanup(redis.start().kill)
        found = strings(redis.wait_ready())
        different = [key for key in pairs.keys() | found.keys() if pairs.get(key) != found.get(key)]
        print(f"\n{what}: {len(pairs)} keys compared, {len(different)} differing", flush=True)
        self.assertEqual(different[:10], [])
        with redis.client() as client:
            self.assertEqual(client.pipeline([("SELECT", 3), ("HGET", "hash", "field"), ("EXPIRETIME", "hash"),
                                              ("FCALL", "one", 0)]), [b"OK", b"value", 4_000_000_000, 1])

    def filled(self, *options):
        cluster = self.cluster(3, "--cluster-coordinators", "all", *options)
        with cluster.nodes[0].client(20) as client:
            client.call("FUNCTION", "LOAD", "#!lua name=one\nredis.register_function('one', function() return 1 end)")
            for command in (("SELECT", 3), ("HSET", "hash", "field", "value"), ("EXPIREAT", "hash", 4_000_000_000),
                            ("HEXPIRE", "hash", 100_000, "FIELDS", 1, "field")):
                client.call(*command)
        pairs = {b"%d" % number: os.urandom(10_000) for number in range(300)}
        with cluster.nodes[0].client(60) as client:
            self.assertEqual(set(client.pipeline([("SET", *pair) for pair in pairs.items()])), {b"OK"})
        return cluster, pairs

    def send_clients_around(self, cluster):
        for node in cluster.nodes:
            node.call("CONFIG", "SET", "cluster-redirect", "yes", "cluster-keyspace-scope", "node")

    def test_any_node_gives_all_keys_or_an_error(self):
        cluster, pairs = self.filled("--replication-factor", "1")
        self.expect_in_redis("a sharded ring", cluster.nodes[1], pairs)
        self.send_clients_around(cluster)
        self.expect_in_redis("redirects and a scope of one node", cluster.nodes[2], pairs)
        self.assertRaisesRegex(ErrorReply, "no Redis replicas", cluster.nodes[0].call, "SYNC")
        cluster.nodes[2].kill()
        done = self.download(cluster.nodes[0])
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("the RDB file can't be made", done.stderr)

    def test_linearizable_keys_and_a_shutdown_meanwhile(self):
        cluster, pairs = self.filled("--cluster-linearizable", "yes")
        self.send_clients_around(cluster)
        node = cluster.nodes[1]
        self.expect_in_redis("linearizable keys", node, pairs)
        with node.client() as client:
            client.call("REPLCONF", "rdb-only", 1)
            client.send([("SYNC",)])
            wait_for("the file is begun", lambda: said(node).count("copies the cluster's data") == 2)
            node.terminate()
        self.assertEqual(node.process.returncode, 0)


if __name__ == "__main__":
    BackupCase.server, BackupCase.tool = map(os.path.abspath, sys.argv[1:3])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
