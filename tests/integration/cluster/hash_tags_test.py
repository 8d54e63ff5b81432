#!/usr/bin/python3
"""Eviction, expiry, repair and RANDOMKEY when a hash tag puts most keys into one shard.

usage: hash_tags_test.py SERVER [TEST ...]
"""
import itertools
import sys
import time
import unittest

from harness.cases import SingleServerCase
from harness.cluster import PATIENT, Cluster
from harness.wait import wait_for

CACHE = ["--maxmemory", "32mb", "--maxmemory-policy", "allkeys-lru", "--io-threads", "1"]
VALUE = b"v" * 8000


class HashTags(SingleServerCase):
    def start_cluster(self, *options):
        cluster = Cluster(self.binary, self.root, [*PATIENT, "--cluster-coordinators", "all", *options])
        self.addCleanup(cluster.stop)
        self.node = cluster.form(3).nodes[0]
        return cluster

    def check_a_new_working_set_stays(self):
        client = self.connect()
        client.pipeline([("SET", f"{{old}}:{number}", VALUE) for number in range(4500)], chunk=20)
        time.sleep(4)  # the access clock counts seconds, and buffers count after three
        names = [f"new:{number}" for number in range(600)]
        client.pipeline([("SET", name, VALUE) for name in names], chunk=20)
        self.assertGreaterEqual(sum(client.pipeline([("EXISTS", name) for name in names])), 570)

    def test_eviction_alone(self):
        self.start(*CACHE)
        self.check_a_new_working_set_stays()

    def test_eviction_on_a_cluster(self):
        self.start_cluster(*CACHE)
        self.check_a_new_working_set_stays()

    def test_eviction_and_expiry_on_a_cluster_without_a_log(self):
        self.start_cluster(*CACHE, "--appendonly", "no", "--save", "")
        self.check_a_new_working_set_stays()
        at = int(time.time()) + 3
        self.connect().pipeline([("EXPIREAT", f"{{old}}:{number}", at) for number in range(4500)])
        wait_for("the keys to expire", lambda: self.node.call("DBSIZE") <= 600)

    def check_a_busy_slot_is_copied(self, *options):
        cluster = self.start_cluster(*options)
        client, numbers = self.connect(), itertools.count()

        def run_jobs(count):
            keys = [f"{{queue}}:{number}" for number in itertools.islice(numbers, count)]
            client.pipeline([("SET", key, "job") for key in keys] + [("DEL", key) for key in keys[::2]])

        def is_settled_under_load():
            run_jobs(100)
            return not cluster.why_unsettled(3)

        returning = cluster.nodes[2]
        returning.terminate()
        run_jobs(300_000)
        returning.start().wait_ready()
        wait_for("the node to catch up", is_settled_under_load, 120)
        keys = f"keys={next(numbers) // 2},"
        wait_for("the node to have all keys", lambda: returning.info("keyspace")["db0"].startswith(keys))
        return cluster

    def test_a_busy_slot_catches_up_and_is_handed_off(self):
        drained = self.check_a_busy_slot_is_copied().nodes[1]
        drained.call("TORC.DRAIN")
        wait_for("the handoff", lambda: len(drained.ring()["members"]) == 2
                 and int(drained.info("default")["hints_pending"]) == 0, 120)

    def test_a_busy_linearizable_slot_catches_up(self):
        self.check_a_busy_slot_is_copied("--cluster-linearizable", "yes")

    def test_randomkey_finds_a_live_key_among_expired_ones(self):
        self.start("--enable-debug-command", "yes").call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        client = self.connect()
        client.pipeline([("SET", f"{{tag}}:{number}", "v", "PX", 1) for number in range(500)])
        live = {b"{tag}:live%d" % number for number in range(5)}
        client.pipeline([("SET", name, "v") for name in live])
        time.sleep(0.2)
        self.assertLessEqual(set(client.pipeline([("RANDOMKEY",)] * 20)), live)


if __name__ == "__main__":
    SingleServerCase.binary = sys.argv.pop(1)
    unittest.main(verbosity=2)
