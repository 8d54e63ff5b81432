"""A rolling upgrade under load loses no acknowledged write, although nodes of both releases are killed, frozen and cut
off while the cluster is mixed. Needs root, for network namespaces.

    upgrade_faults_test.py OLD_SERVER NEW_SERVER [unittest arguments]

The old server must be of release 0.4.0 or later.
"""
import os
import sys
import time

from cluster_load import Load
from default_case import PATIENCE, DefaultCase, main, report
from harness.cluster import MINORITY
from harness.wait import wait_for

FAULT_SECONDS = 2.5  # longer than a takeover, and than a request's deadline
# These writes merge, so an old node can't undo them when it acts on its stale copy.
STEPS = ("write_unique", "count", "change_collection")
ALLOWED = (*MINORITY, "TRYAGAIN", "CLUSTERDOWN")


class UpgradeUnderFaults(DefaultCase):
    new_binary = None  # set below; the cluster starts with `binary`

    def kill(self, node):
        node.kill()
        time.sleep(FAULT_SECONDS)
        node.start().wait_ready()

    def freeze(self, node):
        node.freeze()
        time.sleep(FAULT_SECONDS)
        node.thaw()

    def cut_off(self, *side):
        self.cut(*side)
        time.sleep(FAULT_SECONDS)
        self.network.heal()

    def upgrade(self, node):
        node.terminate()
        node.binary = self.new_binary
        node.start().wait_ready()

    def kill_and_upgrade(self, node):
        node.binary = self.new_binary
        self.kill(node)

    def restart_without(self, node, absent):
        """The node starts while it can't learn the release of the absent one."""
        absent.kill()
        self.kill(node)
        time.sleep(FAULT_SECONDS)
        absent.start().wait_ready()

    def suffer(self, load, event, *nodes):
        """Returns when the cluster has recovered from the event, and clients are served."""
        def acknowledged():
            return sum(sum(list(worker.counted.values())) for worker in load.workers)

        load.note(f"{event.__name__}: {', '.join(node.name for node in nodes)}")
        event(*nodes)
        self.cluster.wait_settled()
        goal = acknowledged() + 20
        wait_for("increments are acknowledged", lambda: acknowledged() >= goal, PATIENCE)

    def check(self, *events):
        """Each event is a method and its nodes."""
        with Load(self.cluster, seed=1, steps=STEPS, allowed=ALLOWED, stale_decisions=True,
                  patience=PATIENCE, pace=0.005) as load:
            for event in events:
                self.suffer(load, *event)
        self.wait_until_merged()
        for node in self.cluster.nodes:
            with node.client(PATIENCE) as client:
                count = load.verify(client, f"through {node.name}")
        load.raise_problems()
        report(f"{count} keys and all collections are right through every node")
        self.expect_service()

    def check_three(self, first, second, last):
        faults = (self.kill, self.freeze, self.cut_off)
        self.check((self.upgrade, first), *((fault, node) for fault in faults for node in (first, last)),
                   (self.kill_and_upgrade, second), *((fault, node) for fault in faults for node in (last, second)),
                   (self.restart_without, first, last), (self.upgrade, last), (self.cut_off, first))

    def test_three_nodes(self):
        self.check_three(*self.form_apart(3))

    def test_one_coordinator_that_is_upgraded_last(self):
        nodes = self.form_apart(3)
        self.cluster.switch_to(nodes[-1])
        self.check_three(*nodes)

    def test_a_sharded_ring(self):
        a, b, c, d, e = self.form_apart(5)
        self.check((self.upgrade, a), (self.kill_and_upgrade, b), (self.cut_off, a, b), (self.kill, a),
                   (self.freeze, e), (self.upgrade, c), (self.cut_off, a, e), (self.freeze, b), (self.kill, d),
                   (self.upgrade, d), (self.cut_off, e), (self.restart_without, a, e), (self.upgrade, e),
                   (self.cut_off, b, c))


if __name__ == "__main__":
    UpgradeUnderFaults.new_binary = os.path.abspath(sys.argv.pop(2))
    main()
