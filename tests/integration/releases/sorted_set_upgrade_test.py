"""Sorted sets that an earlier release has broken are whole after an upgrade, an export or a restore.

    sorted_set_upgrade_test.py OLD_SERVER NEW_SERVER TOOL [test names ...]
"""

import os
import random
import shutil
import sys
import unittest

from release_case import ReleaseCase, interleaved


def break_sets(client):
    """Returns the scores by member of each set in which ZREM of an absent member has lost others."""
    draw = random.Random(1)
    broken = {}
    for number in range(3000):
        key = f"set:{number}"
        scores = {f"{i}:" + "x" * draw.choice([1, 5, 300, 5000]): i for i in range(draw.randrange(5, 150))}
        client("ZADD", key, *interleaved(scores.values(), scores))
        for absent in range(3):
            client("ZREM", key, f"absent:{absent}")
        lost = [member for member, score in zip(scores, client("ZMSCORE", key, *scores)) if score is None]
        if not lost:
            client("DEL", key)
            continue
        if len(broken) % 2 == 1:  # the member is then listed twice
            scores[lost[0]] = 1000
            client("ZADD", key, 1000, lost[0])
        broken[key] = scores
        if len(broken) == 4:
            return broken
    raise AssertionError("the earlier release has broken too few sets")


class SortedSetUpgrade(ReleaseCase):
    old_binary = None  # main sets it

    def start_old_and_break(self, kind):
        self.binary = self.old_binary
        client = self.start_serving(kind)
        del self.binary
        sets = break_sets(client)
        if kind == "alone":  # the pages stay in the slot of the old name
            key = next(iter(sets))
            self.assertEqual(client("RENAME", key, "renamed"), "+OK")
            sets["renamed"] = sets.pop(key)
        return sets

    def expect_whole(self, client, sets):
        for key, scores in sets.items():
            self.assertEqual(client("ZMSCORE", key, *scores), [str(score) for score in scores.values()], key)
            self.assertTrue(client("ZRANGE", key, 0, -1) == sorted(scores, key=scores.get), key)


class Directories(SortedSetUpgrade):
    def upgrade(self, kind):
        sets = self.start_old_and_break(kind)
        self.stop()
        for _ in range(2):
            self.expect_whole(self.start_serving(kind), sets)
            self.assertNotIn("UPGRADING", os.listdir(self.data))
            self.node.kill()

    def test_a_single_server(self):
        self.upgrade("alone")

    def test_a_node_of_a_cluster(self):
        self.upgrade("cluster")

    def test_an_export(self):
        sets = self.start_old_and_break("alone")
        self.stop()
        exported = str(self.root / "export.rdb")
        self.run_tool("export", exported, "--from", self.data)
        self.expect_whole(self.start_serving("alone"), sets)  # the export has left the repair to the server
        self.stop()
        shutil.rmtree(self.data)
        os.mkdir(self.data)
        shutil.move(exported, os.path.join(self.data, "dump.rdb"))
        self.expect_whole(self.start_serving("alone"), sets)


class Backups(SortedSetUpgrade):
    """`torc backup` needs release 2e24f33 or later."""

    def test_a_restore(self):
        for kind in ("alone", "cluster", "linearizable"):
            sets = self.start_old_and_break(kind)
            backup = str(self.root / f"backup-{kind}")
            self.run_tool("backup", backup, "--from", f"127.0.0.1:{self.node.port}")
            self.stop()
            shutil.rmtree(self.data)
            client = self.start_serving("alone")
            self.run_tool("restore", backup, "--to", f"127.0.0.1:{self.node.port}")
            self.expect_whole(client, sets)
            self.stop()
            shutil.rmtree(self.data)


if __name__ == "__main__":
    SortedSetUpgrade.old_binary, ReleaseCase.binary, ReleaseCase.tool = map(os.path.abspath, sys.argv[1:4])
    unittest.main(argv=[sys.argv[0], *sys.argv[4:]], verbosity=2)
