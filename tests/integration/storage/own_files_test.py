"""Torc leaves other people's files alone, and what root's `torc` writes belongs to the directory's owner.

    own_files_test.py path/to/torc-server path/to/torc [unittest's arguments]

Owners needs root.
"""
import os
import pathlib
import shutil
import subprocess
import sys
import unittest

from harness.node import Node, Workplace
from harness.wait import wait_for

SERVER = TORC = None
SERVICE = 65534
IN_DATA = ["upload.tmp", "work.tmp/draft", "export-2026.tmp", "cluster-notes.tmp", "video.seg", "users.table",
           "archive/letter.txt", "archive/2020/taxes.pdf", "backups/site.tmp/index.html", "backups/site.tar.tmp",
           "backups/20200101-000000/site.tar", "backups/20200101-000000/MANIFEST", "backups/20200102-000000",
           "backups/20200103-000000.tmp/site.tar"]


def plant(folder, names):
    for name in names:
        path = pathlib.Path(folder, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(name)


def damage_a_record(node):
    for path in pathlib.Path(node.directory).glob("0*.seg"):
        if b"to be damaged" in (data := path.read_bytes()):
            path.unlink()  # backups share the file
            path.write_bytes(data.replace(b"to be damaged", b"is now broken"))
            shutil.chown(path, os.stat(path.with_name("MANIFEST")).st_uid)


def fill_and_stop(node):
    for key, value in ("before", "1"), ("victim", "to be damaged"), ("after", "2"):
        node.call("SET", key, value)
    node.call("SAVE")
    node.terminate()


class Case(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(Workplace("own-files")))

    def node(self, *options, binary=None, prefix=()):
        node = Node(binary or SERVER, self.root, "node", options, prefix=prefix)
        self.addCleanup(node.kill)
        return node

    def torc(self, *words, status=0):
        done = subprocess.run([TORC, *map(str, words)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              cwd=self.root, timeout=60, check=False)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout


class ForeignFiles(Case):
    def assert_intact(self, folder, names):
        paths = {name: pathlib.Path(folder, name) for name in names}
        self.assertEqual([name for name, path in paths.items() if not path.is_file() or path.read_text() != name], [])

    def test_starts_saves_and_a_repair(self):
        node = self.node("--bgsave-keep", 1)
        plant(node.directory, IN_DATA)
        node.start().wait_ready()
        self.assert_intact(node.directory, IN_DATA)
        for retention in "1h", "0":
            node.call("CONFIG", "SET", "log-retention", retention)
            node.call("SAVE")
        wait_for("the retained log goes", lambda: len(os.listdir(node.directory + "/archive")) <= 2)
        fill_and_stop(node)
        damage_a_record(node)
        self.assertNotIn(".tmp", self.torc("check", "--repair", node.directory))
        drafts = ["save.rdb.tmp", "export-0123456789abcdef.tmp", "backups/20200104-000000.tmp/0000000000000001.seg"]
        plant(node.directory, drafts)
        node.start().wait_ready().call("SAVE")
        self.assert_intact(node.directory, IN_DATA)
        self.assertEqual([name for name in drafts if os.path.exists(f"{node.directory}/{name}")], [])
        self.assertEqual(len({path.parent for path in pathlib.Path(node.directory).glob("backups/*/*.seg")}), 1)

    def test_files_named_like_torcs_folders(self):
        node = self.node()
        plant(node.directory, ["archive"])
        node.start().wait_ready()
        self.assert_intact(node.directory, ["archive"])

    def test_a_cluster_node_that_sets_its_data_aside(self):
        node = self.node("--cluster-enabled", "yes")
        foreign = ["video.seg", "users.table", "cluster-redo-notes"]
        plant(node.directory, foreign)
        name = node.start().wait_ready().id()
        node.terminate()
        plant(node.directory, [f"OUTDATED-{name}"])
        node.start()
        wait_for("the data has moved", lambda: os.path.exists(f"{node.directory}/replaced-{name}/cluster-node"))
        self.assertTrue(os.path.exists(f"{node.directory}/replaced-{name}/MANIFEST"))
        self.assert_intact(node.directory, foreign)

    def test_backup_export_and_restore(self):
        node = self.node().start().wait_ready()
        here = f"{node.host}:{node.port}"
        self.torc("backup", "copy", "--from", here)
        foreign = ["copy/upload.tmp", "copy/catalog-notes", "copy/partial", "out.rdb.part", "out.rdb.tmp"]
        plant(self.root, foreign)
        self.torc("backup", "copy", "--keep", "1s")
        self.torc("export", "out.rdb", "--from", here)
        self.torc("restore", "copy", "--to", "out.rdb", "--replace", "--scratch", ".")
        self.assert_intact(self.root, foreign)
        os.mkfifo(self.root / "pipe")
        self.assertIn("not a regular file", self.torc("export", "pipe", "--from", here, status=2))
        self.assertTrue((self.root / "pipe").is_fifo())


@unittest.skipUnless(os.geteuid() == 0, "needs root")
class Owners(Case):
    def service(self):
        """The server runs as its own user, who may be unable to reach the build folder."""
        self.root.chmod(0o755)
        return self.node("--log-retention", "1h", binary=shutil.copy(SERVER, self.root),
                         prefix=["setpriv", f"--reuid={SERVICE}", f"--regid={SERVICE}", "--clear-groups",
                                 "--pdeathsig=KILL"])

    def assert_nothing_is_roots(self, folder):
        self.assertEqual([str(path) for path in pathlib.Path(folder).rglob("*") if path.stat().st_uid != SERVICE], [])

    def repair_and_go_on(self, node):
        fill_and_stop(node.start().wait_ready())
        damage_a_record(node)
        self.assertIn("repaired", self.torc("check", "--repair", node.directory))
        self.torc("export", node.directory + "/out.rdb", "--from", node.directory)
        node.start().wait_ready().call("SAVE")
        self.assertEqual(node.call("GET", "after"), b"2")
        self.assert_nothing_is_roots(node.directory)

    def test_repair_and_export(self):
        node = self.service()
        os.chown(node.directory, SERVICE, SERVICE)
        self.repair_and_go_on(node)

    def test_a_volume_that_belongs_to_root(self):
        node = self.service()
        os.chown(node.directory, 0, SERVICE)
        os.chmod(node.directory, 0o2775)
        self.repair_and_go_on(node)

    def test_backup_and_restore(self):
        node = self.node().start().wait_ready()
        node.call("SET", "key", "value")
        home, shared = self.root / "home", self.root / "shared"
        for folder, mode in (home, 0o700), (shared, 0o1777):
            folder.mkdir()
            folder.chmod(mode)
            os.chown(folder, SERVICE, SERVICE)
        self.torc("backup", home / "new/copy", "--from", f"{node.host}:{node.port}")
        for folder in home, shared, self.root:
            self.torc("restore", home / "new/copy", "--to", folder / "dump.rdb", "--scratch", folder)
        self.assert_nothing_is_roots(home)
        self.assertEqual([(folder / "dump.rdb").stat().st_uid for folder in (shared, self.root)], [0, 0])


if __name__ == "__main__":
    SERVER, TORC = os.path.abspath(sys.argv.pop(1)), os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
