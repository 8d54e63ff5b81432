#!/usr/bin/python3
"""Which nodes a cluster admits: by password, by protected mode, and as members that it knows. Needs root, for
network namespaces. The rolling upgrade is in upgrade_test.py.

usage: bus_admission_test.py TORC_SERVER [TEST ...]
"""
import os
import pathlib
import sys
import unittest

from harness.admission import (NO_PASSWORD, ONLY_AN_APPLICATION, PROTECTED, check_refused, join_while_one_is_down,
                               restart, stored_keys)
from harness.certificates import Authority
from harness.cluster import PATIENT, Cluster
from harness.network import Network
from harness.node import Workplace
from harness.wait import wait_for

SERVER = None


class BusAdmission(unittest.TestCase):
    def cluster(self, *options):
        cluster = Cluster(SERVER, self.enterContext(Workplace("admission")), [*PATIENT, *options])
        self.addCleanup(cluster.stop)
        return cluster

    def test_a_new_node_must_prove_the_password(self):
        cluster = self.cluster()
        first = cluster.add("--requirepass", "pw", login=["pw"])
        check_refused(cluster, NO_PASSWORD)
        check_refused(cluster, NO_PASSWORD, "--requirepass", "guess", login=["guess"])
        self.assertIn(NO_PASSWORD, first.log_end(100))
        cluster.add("--requirepass", "pw", login=["pw"])
        cluster.wait_settled()

    def test_a_node_with_a_password_gives_its_data_to_no_cluster_without(self):
        cluster = self.cluster().form(1)
        check_refused(cluster, NO_PASSWORD, "--requirepass", "pw", login=["pw"])

    def test_with_a_cluster_secret_the_passwords_may_differ(self):
        cluster = self.cluster("--cluster-secret", "s3cret")
        cluster.add("--requirepass", "pw", login=["pw"])
        check_refused(cluster, "a different cluster-secret", "--cluster-secret", "", "--requirepass", "pw",
                      login=["pw"])
        cluster.add()

    def test_a_certificate_does_not_replace_the_password(self):
        authority = Authority(pathlib.Path(self.enterContext(Workplace("certificates"))))
        certificate, key = authority.sign("node")
        cluster = self.cluster("--tls-cluster", "yes", "--tls-cert-file", certificate, "--tls-key-file", key,
                               "--tls-ca-cert-file", authority.certificate)
        cluster.add("--requirepass", "pw", login=["pw"])
        check_refused(cluster, NO_PASSWORD)
        cluster.add("--requirepass", "pw", login=["pw"])

    def test_an_applications_password_admits_no_node(self):
        cluster = self.cluster()
        cluster.add(*ONLY_AN_APPLICATION)
        check_refused(cluster, NO_PASSWORD, "--requirepass", "app", login=["app"])

    def test_a_member_that_joined_meanwhile_needs_its_key(self):
        cluster = self.cluster().form(3)
        absent, joiner = join_while_one_is_down(cluster)
        wait_for("the others vouch for the absent node", lambda: stored_keys(joiner) == 3)
        joiner.kill()
        absent.start(*ONLY_AN_APPLICATION).wait_ready()
        wait_for("the others vouch for the joiner", lambda: stored_keys(absent) == 3)
        for node in cluster.nodes[1:3]:
            node.kill()
        keys = pathlib.Path(joiner.directory, "cluster-keys")
        genuine = keys.read_bytes()
        keys.unlink()
        joiner.start(*ONLY_AN_APPLICATION)
        wait_for("another key is refused", lambda: NO_PASSWORD in absent.log_text())
        joiner.kill()
        keys.write_bytes(genuine)
        joiner.start(*ONLY_AN_APPLICATION)
        wait_for("the two connect", lambda: joiner.name_in_cluster in str(absent.call("CLUSTER", "LINKS")))

    def test_an_acl_file_has_the_password(self):
        cluster = self.cluster()
        users = os.path.join(cluster.root, "users.acl")
        with open(users, "w") as file:
            file.write("user default off\nuser admin on >root ~* +@all\nuser app on >app ~app:* +@read\n")
        cluster.add("--aclfile", users, login=["admin", "root"])
        check_refused(cluster, NO_PASSWORD, "--requirepass", "app", login=["app"])
        cluster.add("--aclfile", users, login=["admin", "root"])

    def test_members_stay_together_while_the_password_changes(self):
        cluster = self.cluster("--requirepass", "old")
        first, second = cluster.add(login=["old"]), cluster.add(login=["old"])
        cluster.wait_settled()
        first.call("CONFIG", "SET", "requirepass", "new")
        first.login = second.login = ["new"]
        restart(cluster, second)
        # A node that is down misses ACL SETUSER, and can learn of it only over the bus.
        second.terminate()
        first.call("ACL", "SETUSER", "default", "resetpass", ">newest")
        first.login = second.login = ["newest"]
        second.start().wait_ready()
        cluster.wait_settled()
        check_refused(cluster, NO_PASSWORD, login=["old"])

    def test_a_first_password_reaches_a_member_that_was_down(self):
        cluster = self.cluster().form(2)
        first, second = cluster.nodes
        second.terminate()
        first.call("CONFIG", "SET", "requirepass", "pw")
        first.login = second.login = ["pw"]
        second.start().wait_ready()
        cluster.wait_settled()
        check_refused(cluster, NO_PASSWORD)

    def test_protected_mode_admits_only_this_machine(self):
        network = self.enterContext(Network())
        here, there = network.place(), network.place()
        cluster = self.cluster()
        local = {"host": here.host, "prefix": here.prefix, "unix_socket": True}
        remote = {"host": there.host, "prefix": there.prefix, "unix_socket": True, "port": 6379}
        cluster.add(**local, port=6379)
        cluster.add(**local, port=6380)  # by the machine's own address, which is no loopback address
        cluster.wait_settled()
        check_refused(cluster, PROTECTED, "--protected-mode", "no", **remote)
        for node in cluster.nodes:
            node.call("CONFIG", "SET", "protected-mode", "no")
        cluster.add("--protected-mode", "no", **remote)
        cluster.wait_settled()


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main()
