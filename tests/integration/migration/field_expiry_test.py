#!/usr/bin/python3
"""With default settings, replicas of any release share one stream, and each gets the field expiry that it can hold.

usage: field_expiry_test.py TORC_SERVER [TEST ...]
TORC_REDIS8_BIN and TORC_VALKEY9_BIN name the directories with the newer servers.
"""
import os
import sys
import threading
import unittest

from harness.cases import ServersCase
from harness.client import ErrorReply, checked
from harness.cluster import PATIENT, Cluster
from harness.node import figure
from harness.wait import wait_for

TORC_SERVER = None
AT_MS = 4_102_444_800_000
DATABASES = (0, 3)


def write_hashes(node, prefix):
    """Small ones, and one in pages whose times fill several keys of a snapshot and several commands."""
    many = [f"field-{number}" for number in range(1100)]
    with node.client(60) as client:
        for db in DATABASES:
            small, large = prefix + "small", prefix + "large"
            checked(client.pipeline([
                ("SELECT", db), ("HSET", small, "a", 1, "b", 2, "stays", 3, b"\0\xff", 4),
                ("HPEXPIREAT", small, AT_MS + db, "FIELDS", 3, "a", "b", b"\0\xff"),
                ("HPERSIST", small, "FIELDS", 1, "b"), ("HINCRBY", small, "a", 1), ("PEXPIREAT", small, AT_MS + 9),
                ("HSETEX", prefix + "all", "PXAT", AT_MS, "FIELDS", 1, "a", 1),
                ("HSET", large, *(word for field in many for word in (field, "v"))),
                ("HPEXPIREAT", large, AT_MS, "FIELDS", 1050, *many[:1050]),
                ("HPEXPIREAT", large, AT_MS + 1, "FIELDS", 1, many[0]), ("HPERSIST", large, "FIELDS", 1, many[1])]))
            client.call("RESTORE", prefix + "restored", 0, client.call("DUMP", large))


def hashes(node, with_times):
    found = {}
    with node.client(60) as client:
        for db in DATABASES:
            client.call("SELECT", db)
            found[db] = client.call("DBSIZE")  # it counts expired keys too
            for key in client.call("KEYS", "*"):
                pairs = client.call("HGETALL", key)
                fields = pairs[::2]
                times = client.call("HPEXPIRETIME", key, "FIELDS", len(fields), *fields) if with_times else fields
                found[db, key] = (dict(zip(fields, zip(pairs[1::2], times))), client.call("PEXPIRETIME", key))
    return found


class FieldExpiryCase(ServersCase):
    def change_times(self, primary, stop):
        """Each hash changes once, so an outdated time from the snapshot would stay."""
        with primary.client(60) as client:
            for number in range(300):
                client.call("HPERSIST", f"changed{number}", "FIELDS", 1, "a")
                if stop.wait(0.002):
                    return

    def check(self, primary):
        programs = {"redis-7.0": "redis-server", "torc": TORC_SERVER}
        for variable in ("TORC_REDIS8_BIN", "TORC_VALKEY9_BIN"):
            programs[variable] = os.path.join(os.environ[variable], "redis-server")
        write_hashes(primary, "snapshot:")
        with primary.client(60) as client:
            checked(client.pipeline([("HSETEX", f"changed{number}", "PXAT", AT_MS, "FIELDS", 2, "a", 1, "b", 2)
                                     for number in range(300)]))
        replicas = [self.new_node(program, name, "--save", "").start().wait_ready("DBSIZE")
                    for name, program in programs.items()]
        stop = threading.Event()
        writer = threading.Thread(target=self.change_times, args=(primary, stop))
        writer.start()
        for replica in replicas:
            replica.call("REPLICAOF", *primary.address)
        for replica in replicas:
            wait_for("the link", lambda: replica.info("replication")["master_link_status"] == "up")
        stop.set()
        writer.join()
        write_hashes(primary, "stream:")
        expected = {with_times: hashes(primary, with_times) for with_times in (False, True)}
        for replica in replicas:
            with_times = replica.name != "redis-7.0"
            wait_for(f"{replica.name} has everything", lambda: hashes(replica, with_times) == expected[with_times],
                     30, 0.3, ignoring=ErrorReply)
            self.assertEqual(figure(replica, "unexpected_error_replies"), 0, replica.log_end())
        self.assertEqual(figure(primary, "sync_full"), len(replicas))


class OneServer(FieldExpiryCase):
    def test_replicas(self):
        self.check(self.new_node(TORC_SERVER, "primary").start().wait_ready("DBSIZE"))


class ThreeNodes(FieldExpiryCase):
    def test_replicas(self):
        cluster = Cluster(TORC_SERVER, str(self.root), [*PATIENT, "--cluster-coordinators", "one"])
        self.addCleanup(cluster.stop)
        self.check(cluster.form(3).nodes[1])


if __name__ == "__main__":
    TORC_SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
