"""A redis-server replicates from a cluster. Each comparison prints the keys compared and the keys differing.

    cluster_replica_test.py path/to/torc-server [unittest's arguments]

For NewerServers, TORC_REDIS8_BIN and TORC_VALKEY9_BIN name the directories with their programs.
"""
import itertools
import os
import pathlib
import random
import sys
import time
import unittest

from harness.client import ErrorReply, checked
from harness.cluster import PATIENT, Cluster
from harness.node import Node, Workplace, figure
from harness.restore_model import differing
from harness.tables import OPTIONS, damage_largest_table, merge
from harness.wait import wait_for
from replica_load import LONGEST_SHORT_EXPIRY_MS, TOTAL, Load, everything, fill, library

SEED = int(os.environ.get("SEED", random.SystemRandom().randrange(10**9)))
LOAD_SECONDS = 2


def said(node):
    return pathlib.Path(node.log).read_text(errors="replace")


def is_linked(redis):
    try:
        return redis.info("replication")["master_link_status"] == "up"
    except ErrorReply:  # it is loading
        return False


def are_current(node):
    """True if the node has replicas, and they have all its changes."""
    lines = [line for name, line in node.info("replication").items() if name[:-1] == "redis_replica" and "=" in line]
    return lines and all("state=online" in line and line.endswith("keys_behind=0,bytes_behind=0") for line in lines)


class ReplicaCase(unittest.TestCase):
    server = None
    prefixes = ("",)

    def setUp(self):
        self.root = self.enterContext(Workplace("cluster-replica"))
        self.numbers = itertools.count()
        self.loads = []

    def form(self, count, *options, coordinators="one"):
        self.cluster = Cluster(self.server, self.root, [*OPTIONS, *PATIENT, "--cluster-coordinators", coordinators,
                                                        *options])
        self.addCleanup(self.cluster.stop)
        self.nodes = self.cluster.form(count).nodes

    def by_role(self):
        """The coordinator, and the other nodes."""
        first = self.cluster.coordinator()
        return [first, *(node for node in self.nodes if node is not first)]

    def replica(self, node, program="redis-server", waits=True):
        redis = Node(program, self.root, f"redis{next(self.numbers)}", ["--save", ""]).start()
        self.addCleanup(redis.kill)
        redis.wait_ready().call("REPLICAOF", *node.address)
        redis.primary = node
        if waits:
            wait_for("the replica's link", lambda: is_linked(redis))
        return redis

    def fill(self):
        for prefix in self.prefixes:
            fill(self.nodes[0], prefix)

    def start_load(self):
        self.loads = [Load(self.nodes, prefix, SEED + next(self.numbers)) for prefix in (self.prefixes * 2)[:2]]
        for load in self.loads:
            self.addCleanup(load.stop)

    def wait_for_writes(self, seconds=LOAD_SECONDS):
        goals = [load.acknowledged + 300 for load in self.loads]
        time.sleep(seconds)
        wait_for("writes", lambda: all(load.acknowledged >= goal for load, goal in zip(self.loads, goals)))

    def stop_load(self):
        for load in self.loads:
            load.stop()
        time.sleep(LONGEST_SHORT_EXPIRY_MS / 1000)

    def expect_same(self, what, *replicas, field_expiry=False):
        """Keys and fields that have just expired may still be on their way out, so it compares more than once."""
        living = [node for node in self.nodes if node.alive]
        for redis in replicas:
            reader = next((node for node in living if node is not redis.primary), redis.primary)
            for _ in range(10):
                wait_for("the replica is current", lambda: is_linked(redis) and are_current(redis.primary))
                ours, theirs = everything(reader, field_expiry), everything(redis, field_expiry)
                different = differing(ours, theirs)
                if not different:
                    break
                time.sleep(1)
            print(f"\n{what}: {len(ours.keys() | theirs.keys())} keys compared, {len(different)} differing", flush=True)
            self.assertEqual(different[:10], [], f"SEED={SEED}")
            self.assertEqual(figure(redis, "unexpected_error_replies"), 0, redis.log_end())
        self.cluster.check_alive()


class StreamStart(ReplicaCase):
    def sync(self):
        stream = self.enterContext(self.nodes[0].client())
        stream.send([("SYNC",)])
        size = next(line for line in stream.input if line != b"\n")
        stream.input.read(int(size[1:]))
        return stream

    def test_functions_are_sent_only_when_they_change(self):
        self.form(2, "--repl-ping-replica-period", "3600")
        node = self.nodes[0]
        node.call("FUNCTION", "LOAD", library("count0", 1))
        streams = [self.sync(), self.sync()]
        node.call("SET", "k", "v")
        for stream in streams:
            self.assertEqual([stream.read(), stream.read()], [[b"SELECT", b"0"], [b"SET", b"k", b"v"]])
        node.call("FUNCTION", "DELETE", "count0")
        for stream in streams:
            self.assertEqual(stream.read(), [b"FUNCTION", b"FLUSH"])


class Sharding(ReplicaCase):
    def test_a_replica_follows_all_types_until_the_ring_is_sharded(self):
        self.form(2)
        node = self.by_role()[1]
        self.fill()
        redis = self.replica(node)
        self.start_load()
        self.wait_for_writes(0.3)
        self.stop_load()
        self.expect_same("two nodes", redis)
        keys = redis.call("DBSIZE")
        node.call("TORC.RING", "COORDINATORS", "ALL")
        wait_for("the link ends", lambda: not is_linked(redis))
        self.assertRaisesRegex(ErrorReply, "^ERR a sharded cluster .* COORDINATORS ONE", node.call, "PSYNC", "?", -1)
        wait_for("the replica waits between its attempts", lambda: "NOMASTERLINK a sharded cluster" in redis.log_text())
        self.assertEqual(redis.call("DBSIZE"), keys)


class Leaderless(ReplicaCase):
    options = ()

    def setUp(self):
        super().setUp()
        self.form(3, *self.options)
        self.prepare()
        self.fill()

    def prepare(self):
        pass

    def test_replicas_of_every_node_join_under_load_with_keys_on_disk(self):
        for node in self.nodes:
            node.call("CONFIG", "SET", "maxmemory", "12mb")

        def are_in_tables():  # a node may still be receiving the keys
            merge(*self.nodes)
            return min(figure(node, "table_keys") for node in self.nodes) > 900

        wait_for("the keys are in tables", are_in_tables)
        for node in self.nodes:  # under this load, buffers and statistics alone take up to 23 MB
            node.call("CONFIG", "SET", "maxmemory", "28mb")
        self.start_load()
        first, second, third = self.by_role()
        replicas = [self.replica(node) for node in (first, second, third, second)]
        self.wait_for_writes()
        merge(*self.nodes)
        self.wait_for_writes()
        self.stop_load()
        self.expect_same(f"{type(self).__name__}, keys on disk", *replicas)
        first.call("FLUSHALL", timeout=60)
        self.expect_same(f"{type(self).__name__}, flushed", *replicas[:2])
        self.assertEqual([redis.info("keyspace") for redis in replicas[:2]], [{}, {}])

    def fail_over(self, what, fail, come_back):
        """Returns the replicas of the coordinator and of another node."""
        first, second, _ = self.by_role()
        of_first, of_second = self.replica(first), self.replica(second)
        self.start_load()
        self.wait_for_writes()
        fail(first)
        self.cluster.wait_settled(3)
        self.wait_for_writes()
        self.stop_load()
        self.expect_same(f"{type(self).__name__}, coordinator {what}", of_second)
        self.start_load()
        come_back(first)
        self.cluster.wait_settled()
        self.wait_for_writes()
        self.stop_load()
        self.expect_same(f"{type(self).__name__}, coordinator {what} and back", of_first, of_second)
        self.assertEqual(figure(second, "sync_full"), 1)

    def test_the_coordinator_is_killed(self):
        self.fail_over("killed", Node.kill, lambda node: node.start().wait_ready())

    def test_the_coordinator_is_frozen(self):
        self.fail_over("frozen", Node.freeze, Node.thaw)


class Linearizable(Leaderless):
    options = ("--cluster-linearizable", "yes")


class BothLevels(Leaderless):
    prefixes = ("", "lock:")

    def prepare(self):
        self.nodes[0].call("TORC.RING", "LINEARIZABLE", "ADD", "lock:")


class Repair(ReplicaCase):
    def test_siblings_and_merged_collections(self):
        self.form(3, "--write-consistency", "one", "--read-consistency", "one")
        *others, node = self.by_role()
        self.fill()
        node.call("TORC.REPAIR")
        redis = self.replica(node)

        def write_on_one_side(writer, side):
            with writer.client(60) as client:
                checked(client.pipeline([("SET", "raced", side), ("INCR", "counted"), ("SADD", "set:0", side)]))
            self.start_load()
            self.wait_for_writes(0.5)
            self.stop_load()

        for other in others:
            other.kill()
        wait_for("it is alone", lambda: sum(member["state"] == b"down" for member in node.members()) == 2)
        write_on_one_side(node, "alone")
        node.freeze()
        for other in others:
            other.start()
        self.cluster.wait_settled(3)
        write_on_one_side(others[0], "majority")
        node.thaw()
        self.cluster.wait_settled()
        for each in self.nodes:
            each.call("TORC.REPAIR", timeout=60)
        self.expect_same("both sides of a partition", redis)
        self.assertEqual(node.call("TORC.GET", "raced")[1:], [b"majority", b"alone"])
        self.assertEqual(redis.call("MGET", "raced", "counted"), [b"majority", b"2"])
        self.assertEqual(redis.call("SMISMEMBER", "set:0", "alone", "majority"), [1, 1])
        self.assertEqual(figure(node, "sync_full"), 1)

    def test_hints(self):
        self.form(3, "--key-policy", "page: replication-factor=1")
        first, second, _ = self.by_role()
        self.assertRaisesRegex(ErrorReply, f"copy of every key.*:{first.port}$", second.call, "PSYNC", "?", -1)
        redis = self.replica(first)
        first.freeze()
        self.cluster.wait_settled(3)
        with second.client(60) as client:
            checked(client.pipeline([("SET", f"page:{number}", number) for number in range(100)]))
        first.thaw()
        wait_for("the hints arrive", lambda: redis.call("DBSIZE") == 100)
        self.expect_same("hints", redis)
        self.assertEqual(figure(first, "sync_full"), 1)

    def test_a_damaged_table_gives_no_snapshot_with_keys_missing(self):
        self.form(3)
        node = self.by_role()[1]
        self.fill()
        node.call("TORC.REPAIR")
        merge(node)
        damage_largest_table(node)
        redis = self.replica(node, waits=False)
        wait_for("the snapshot fails", lambda: "snapshot for Redis replicas fails" in said(node) or is_linked(redis))
        if is_linked(redis):
            self.expect_same("a damaged table", redis)
        else:
            self.assertEqual(redis.call("DBSIZE"), 0)


class Stream(ReplicaCase):
    def test_a_freeze_while_a_large_value_is_sent_delays_no_later_change(self):
        self.form(1)
        node = self.nodes[0]
        for part in range(100):
            node.call("RPUSH", "list", *(f"{part}:{number}" * 8 for number in range(10_000)))
        redis = self.replica(node)
        node.call("CONFIG", "SET", "hz", 100)
        node.call("LINSERT", "list", "AFTER", "0:5" * 8, "new")  # the list is sent whole
        time.sleep(0.05)
        node.freeze()
        time.sleep(8)
        node.thaw()
        wait_for("the list arrives", lambda: redis.call("LLEN", "list") == 1_000_001)
        node.call("SET", "later", 1)
        wait_for("the next change arrives", lambda: redis.call("GET", "later"), 12)

    def test_large_values_are_sent_by_elements_and_transactions_whole(self):
        self.form(3)
        first, second, _ = self.by_role()
        self.fill()
        replicas = [self.replica(first), self.replica(second)]
        self.start_load()
        sums = set()
        for _ in range(200):
            sums |= {sum(map(int, redis.call("MGET", "from", "to"))) for redis in replicas}
            time.sleep(0.01)
        self.stop_load()
        self.assertEqual(sums, {TOTAL})
        self.expect_same("before single elements", *replicas)
        for redis in replicas:
            redis.call("CONFIG", "RESETSTAT")
        with first.client(60) as client:
            for _ in range(10):
                commands = [command for command in self.loads[0].element_commands() * 3 if command[0] != "EVAL"]
                client.pipeline([command for command in commands if all(
                    not isinstance(word, str) or ":" not in word or word.endswith(":0") for word in command)])
                time.sleep(0.1)
        self.stop_load()
        self.expect_same("single elements", *replicas)
        used = replicas[0].info("commandstats")
        self.assertNotIn("cmdstat_restore", used)
        for name in ("setrange", "lpush", "ltrim", "sadd", "hset", "zadd", "xadd", "xclaim"):
            self.assertIn(f"cmdstat_{name}", used)

    def test_a_broken_link_resumes_and_an_unused_stream_ends(self):
        self.form(1, "--repl-backlog-ttl", "3")
        node = self.nodes[0]
        self.fill()
        redis = self.replica(node)
        self.start_load()
        self.wait_for_writes(0.5)
        redis.call("CLIENT", "KILL", "TYPE", "master")
        self.wait_for_writes()
        self.stop_load()
        self.expect_same("a broken link", redis)
        self.assertEqual([figure(node, "sync_full"), figure(node, "sync_partial_ok")], [1, 1])
        redis.call("REPLICAOF", "NO", "ONE")
        wait_for("the stream ends", lambda: figure(node, "repl_backlog_active") == 0)
        node.call("DEL", "list:0")
        redis.call("REPLICAOF", *node.address)
        self.expect_same("after the stream has ended", redis)

    def test_a_replica_that_falls_behind_synchronizes_again(self):
        self.form(1, "--client-output-buffer-limit", "replica 4mb 0 0")
        node = self.nodes[0]
        redis = self.replica(node)
        redis.freeze()
        with node.client(60) as client:
            for number in range(600):
                client.call("SET", number, os.urandom(100_000))
                if figure(node, "redis_replicas") == 0:
                    break
        self.assertIn("client-output-buffer-limit", said(node))
        redis.thaw()
        self.expect_same("a frozen replica", redis)
        self.assertEqual(figure(node, "sync_full"), 2)

    def test_a_node_without_keys_gives_none(self):
        self.form(4)
        _, leaving, _, spare = self.nodes
        self.fill()
        self.assertRaisesRegex(ErrorReply, f"copy of every key.*:{leaving.port}", spare.call, "PSYNC", "?", -1)
        redis = self.replica(leaving)
        before = everything(redis)
        leaving.call("TORC.DRAIN")
        wait_for("the link ends", lambda: not is_linked(redis))
        self.assertEqual(differing(before, everything(redis)), [])

    def test_a_cluster_does_not_replicate_from_itself(self):
        self.form(2)
        self.nodes[0].call("REPLICAOF", *self.nodes[1].address)
        wait_for("the refusal", lambda: "is a node of this cluster" in said(self.nodes[0]))


class NewerServers(ReplicaCase):
    def follow(self, variable, *options):
        self.form(3, *options)
        first, second, _ = self.by_role()
        self.fill()
        self.start_load()
        self.wait_for_writes(1)
        program = os.path.join(os.environ[variable], "redis-server")
        replicas = [self.replica(first, program), self.replica(second, program)]
        self.wait_for_writes()
        first.kill()
        self.wait_for_writes()
        first.start().wait_ready()
        self.cluster.wait_settled()
        self.stop_load()
        self.expect_same(variable, *replicas, field_expiry=True)

    def test_redis_8(self):
        self.follow("TORC_REDIS8_BIN", "--repl-field-expiry", "yes")

    def test_valkey_9(self):
        self.follow("TORC_VALKEY9_BIN")


if __name__ == "__main__":
    ReplicaCase.server = os.path.abspath(sys.argv.pop(1))
    unittest.main()
