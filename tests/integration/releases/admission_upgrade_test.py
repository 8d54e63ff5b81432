#!/usr/bin/python3
"""Upgrades from 2e24f33 in which two members have never met, and prove no administrator's password.

usage: admission_upgrade_test.py OLD_SERVER NEW_SERVER [unittest arguments]
"""
import pathlib
import sys
import unittest

from harness.admission import ONLY_AN_APPLICATION, join_while_one_is_down
from harness.certificates import Authority
from harness.cluster import PATIENT, Cluster
from harness.node import Workplace
from harness.wait import wait_for

OLD, NEW = sys.argv.pop(1), sys.argv.pop(1)


class AdmissionUpgrade(unittest.TestCase):
    def check(self, options, login=(), others_first=False):
        cluster = Cluster(OLD, self.enterContext(Workplace("admission")), [*PATIENT, *options])
        self.addCleanup(cluster.stop)
        for _ in range(3):
            cluster.add(login=login)
        cluster.wait_settled()
        absent, joiner = join_while_one_is_down(cluster, login=login)
        for node in [*(cluster.nodes[1:3] if others_first else []), absent]:
            node.terminate()
            node.binary = NEW
            node.start().wait_ready()
        # The old release has no relays, so this link is a direct one.
        wait_for("the two connect", lambda: joiner.id() in str(absent.call("CLUSTER", "LINKS")), 20)
        cluster.wait_settled()
        for number in range(50):
            joiner.call("SET", number, "value")
            self.assertEqual(absent.call("GET", number), b"value")

    def check_with_tls(self, others_first):
        authority = Authority(pathlib.Path(self.enterContext(Workplace("certificates"))))
        certificate, key = authority.sign("node")
        self.check(["--tls-cluster", "yes", "--tls-cert-file", certificate, "--tls-key-file", key,
                    "--tls-ca-cert-file", authority.certificate, "--requirepass", "pw"], ["pw"], others_first)

    def test_an_applications_password_counts_among_old_members(self):
        self.check(ONLY_AN_APPLICATION)

    def test_a_certificate_counts_among_old_members(self):
        self.check_with_tls(others_first=False)

    def test_upgraded_members_vouch_for_the_last_old_one(self):
        self.check_with_tls(others_first=True)


if __name__ == "__main__":
    unittest.main()
