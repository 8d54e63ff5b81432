#!/usr/bin/python3
"""Eviction, expiry and RANDOMKEY when a hash tag puts most keys into one shard.

usage: hash_tags_test.py SERVER [TEST ...]
"""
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
