#!/usr/bin/python3
"""Takes a small and a paged value of each row in src/types/table through all that stores, copies or merges values.
A row without a sample in type_samples.py fails every test.

usage: every_type_test.py SERVER TORC PRINT_TYPE_ROWS [TEST ...]

OlderPeer needs an earlier release in TORC_OLD_SERVER, and its bus version in TORC_OLD_BUS_VERSION.
"""
import dataclasses
import os
import subprocess
import sys
import unittest

from harness import tables
from harness.cases import ServersCase
from harness.client import ErrorReply, checked
from harness.cluster import PATIENT, Cluster, check_equal, insist, sharded_cluster
from harness.colocation import colocate
from harness.node import Node, figure
from harness.wait import wait_for
from type_samples import ITEM_BYTES, SAMPLES, Command

SERVER = TOOL = PRINT_ROWS = ""
SIZES = ("small", "paged")


@dataclasses.dataclass(frozen=True)
class Row:
    number: int
    name: str
    first_bus_version: int  # 0 unless it is a module type
    unites: bool
    shows_siblings: bool
    acl_category: str

    @property
    def keeps_racing_items(self) -> bool:
        is_collection = self.first_bus_version == 0 and not self.shows_siblings
        return is_collection or self.unites


def read_rows() -> list[Row]:
    """A paged string has a number of its own, but clients see a string."""
    rows: dict[str, Row] = {}
    for line in subprocess.check_output([PRINT_ROWS], text=True).splitlines():
        number, name, version, unites, shows_siblings, category = line.split()
        rows.setdefault(name, Row(int(number), name, int(version), unites == "1", shows_siblings == "1", category))
    return list(rows.values())


def item(number: int) -> bytes:
    return (b"%06d" % number).ljust(ITEM_BYTES, b"x")


ABSENT = item(999_999)


class Value:
    """A key, and the items that it must have."""

    def __init__(self, row: Row, size: str) -> None:
        self.row, self.size, self.sample = row, size, SAMPLES[row.name]
        self.key = f"value:{row.name}:{size}"
        self.items: list[bytes] = []

    def add(self, count: int = 1) -> list[Command]:
        """Returns the commands that add so many new items."""
        new = [item(len(self.items) + number) for number in range(count)]
        self.items += new
        return self.sample.add(self.key, new)

    def read(self, node: Node) -> list[bytes]:
        return self.sample.read(node.call, self.key, [*self.items, ABSENT])


def run(node: Node, commands: list[Command]) -> list[object]:
    with node.client(60) as client:
        replies: list[object] = checked(client.pipeline(commands))
    return replies


def address(node: Node) -> str:
    return f"{node.host}:{node.port}"


def is_paged(node: Node, key: str) -> bool:
    """Only a paged value has pieces."""
    piece = node.call("TORC.MIGRATE", "PIECE", key, "probe", 0, 1000)
    node.call("TORC.MIGRATE", "RELEASE", key, "probe")
    return piece is not None


class TypesCase(ServersCase):
    def setUp(self) -> None:
        super().setUp()
        self.values = [Value(row, size) for row in read_rows() for size in SIZES]

    def server(self, name: str) -> Node:
        node: Node = self.new_node(SERVER, name, *tables.OPTIONS).start().wait_ready()
        return node

    def tool(self, *arguments: object) -> None:
        done = subprocess.run([TOOL, *map(str, arguments)], cwd=self.root, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def fill(self, node: Node, paged_items: int = 600) -> None:
        for value in self.values:
            run(node, value.add(paged_items if value.size == "paged" else 3))
            node.call("EXPIREAT", value.key, tables.FAR)

    def expect_pages(self, node: Node) -> None:
        self.assertEqual([value.key for value in self.values if is_paged(node, value.key)],
                         [value.key for value in self.values if value.size == "paged"])

    def expect(self, node: Node) -> None:
        for value in self.values:
            self.assertEqual(node.call("TYPE", value.key).decode(), value.row.name, value.key)
            found = value.read(node)
            self.assertTrue(found == value.items, f"{value.key} has {len(found)} items for {len(value.items)}")
            self.assertEqual(node.call("EXPIRETIME", value.key), tables.FAR, value.key)

    def change(self, node: Node) -> None:
        run(node, [command for value in self.values for command in value.add()])

    def expect_and_change(self, node: Node) -> None:
        self.expect(node)
        self.change(node)
        self.expect(node)

    def copy_and_rename(self, node: Node) -> None:
        """The copy must not share pages with the original, which is changed and deleted."""
        for value in self.values:
            self.assertEqual(node.call("COPY", value.key, "copy"), 1)
            run(node, value.sample.add(value.key, [ABSENT]))
            run(node, [("DEL", value.key), ("RENAME", "copy", value.key)])
        self.expect_and_change(node)

    def dump_and_restore(self, source: Node, target: Node) -> None:
        for value in self.values:
            target.call("RESTORE", value.key, tables.FAR * 1000, source.call("DUMP", value.key), "ABSTTL", "REPLACE")
        self.expect_and_change(target)

    def migrate(self, source: Node, target: Node) -> None:
        for value in self.values:
            self.assertEqual(source.call("MIGRATE", target.host, target.port, value.key, 0, 20_000), b"OK", value.key)
            # MIGRATE sends the time that is left, which loses some milliseconds on the way.
            self.assertAlmostEqual(target.call("EXPIRETIME", value.key), tables.FAR, delta=30, msg=value.key)
            target.call("EXPIREAT", value.key, tables.FAR)
        self.assertEqual(source.call("DBSIZE"), 0)
        self.expect_and_change(target)

    def export_and_import(self, source: Node) -> None:
        target = self.server("imported")
        self.tool("export", "all.rdb", "--from", address(source))
        self.tool("import", "all.rdb", "--to", address(target))
        self.expect(target)

    def back_up_and_restore(self, source: Node) -> None:
        target = self.server("restored")
        self.tool("backup", "backup", "--from", address(source))
        self.tool("restore", "backup", "--to", address(target))
        self.expect(target)


class Rows(ServersCase):
    def test_the_samples_are_those_of_the_rows(self) -> None:
        self.assertCountEqual([row.name for row in read_rows()], SAMPLES)

    def test_the_commands_of_a_module_type_have_its_category(self) -> None:
        node = self.new_node(SERVER, "server").start().wait_ready()
        for row in read_rows():
            for name, *_ in SAMPLES[row.name].add("key", [item(0)]) if row.first_bus_version else []:
                self.assertIn(name.lower().encode(), node.call("ACL", "CAT", row.acl_category))


class OneServer(TypesCase):
    def setUp(self) -> None:
        super().setUp()
        self.node = self.server("server")
        self.fill(self.node)

    def restart(self, *options: str) -> None:
        self.node.kill()
        self.node.start(*options).wait_ready()

    def test_restart(self) -> None:
        self.expect_pages(self.node)
        for _ in range(2):
            self.restart()
            self.expect_and_change(self.node)

    def test_tables(self) -> None:
        for _ in range(2):
            tables.merge(self.node)
            self.restart()
            for value in self.values:
                _, keys = self.node.call("SCAN", 0, "COUNT", 100_000, "TYPE", value.row.name)
                self.assertCountEqual(keys, [one.key.encode() for one in self.values if one.row == value.row])
            self.expect_and_change(self.node)
        self.node.terminate()
        self.tool("check", self.node.directory)

    def test_dump_and_restore(self) -> None:
        self.dump_and_restore(self.node, self.server("target"))

    def test_copy(self) -> None:
        self.copy_and_rename(self.node)

    def test_migrate_whole(self) -> None:
        self.migrate(self.node, self.server("target"))

    def test_export(self) -> None:
        self.export_and_import(self.node)

    def test_backup(self) -> None:
        self.change(self.node)
        self.back_up_and_restore(self.node)

    def test_joining_a_cluster(self) -> None:
        self.restart("--cluster-enabled", "yes")
        wait_for("a ring", lambda: self.node.ring()["members"] and insist(self.node, "ONE", "SET", "ready", 1))
        self.expect_and_change(self.node)


class Pieces(TypesCase):
    def test_migrate_in_pieces(self) -> None:
        source, target = self.server("source"), self.server("target")
        self.fill(source, paged_items=3000)
        source.call("CONFIG", "SET", "max-reply-size", "1mb")  # a payload may have half of it
        self.migrate(source, target)
        self.assertIn(f"calls={len(SAMPLES)},", target.info("commandstats")["cmdstat_renamenx"])


class PairCase(TypesCase):
    """Two nodes, each of which can serve alone. They keep no hints, so only repair brings them together."""

    def form(self, *binaries: str) -> list[Node]:
        self.cluster = Cluster(SERVER, self.root, [*PATIENT, "--write-consistency", "one", "--read-consistency", "one",
                                                   "--hint-limit", "0"])
        self.addCleanup(self.cluster.stop)
        for binary in binaries:
            self.cluster.binary = binary
            self.cluster.add()
        self.cluster.wait_settled()
        nodes: list[Node] = self.cluster.nodes
        return nodes

    def leave_only(self, node: Node) -> None:
        for other in self.cluster.nodes:
            if other is not node and other.alive:
                other.terminate()
        if not node.alive:
            node.start().wait_ready()
        wait_for("the other node is down", lambda: b"down" in [one["state"] for one in node.members()])

    def reunite(self) -> None:
        for node in self.cluster.nodes:
            if not node.alive:
                node.start().wait_ready()
        self.cluster.wait_settled()
        check_equal(self.cluster)


class Clusters(PairCase):
    def test_repair_and_a_race(self) -> None:
        first, second = nodes = self.form(SERVER, SERVER)
        self.leave_only(first)
        self.fill(first)
        self.reunite()
        self.leave_only(second)
        self.expect(second)

        self.change(second)
        self.leave_only(first)
        self.change(first)
        self.reunite()
        for value in self.values:
            if value.row.shows_siblings:
                self.assertEqual(len(first.call("TORC.GET", value.key)[1:]), 2, value.key)
            else:
                self.assertRaisesRegex(ErrorReply, "WRONGTYPE", first.call, "TORC.GET", value.key)
            earlier, later = value.items[-2:]
            if not value.row.keeps_racing_items:
                value.items[-2:] = [later]
            elif value.read(first)[-1] == earlier:  # racing pushes have any order, but the same on all nodes
                value.items[-2:] = [later, earlier]
        for node in nodes:
            self.expect(node)

    def move_keys(self, nodes: list[Node]) -> None:
        """Moves all keys to one slot. They move back with a sibling, which a write with an empty context makes."""
        colocate(nodes, "ADD", "value:*")
        self.expect_and_change(nodes[1])
        raced = [value.key for value in self.values if value.row.shows_siblings]
        for key in raced:
            nodes[0].call("TORC.SET", key, nodes[0].call("TORC.GET", key)[1], "CONTEXT", "-", "EXAT", tables.FAR)
        colocate(nodes, "REMOVE", "value:*")
        self.assertEqual({key: nodes[1].call("TORC.SIBLINGS", key) for key in raced}, dict.fromkeys(raced, 2))
        self.expect_and_change(nodes[1])

    def test_transactions_key_moves_and_copies_of_a_sharded_cluster(self) -> None:
        cluster = sharded_cluster(SERVER, self.root, *PATIENT, "--appendonly", "yes", nodes=4)
        self.addCleanup(cluster.stop)
        node, other = cluster.nodes[:2]
        self.fill(node)
        self.expect_pages(node)
        self.expect(other)

        changes = [command for value in self.values for command in value.add()]
        checked(run(node, [("MULTI",), *changes, ("EXEC",)])[-1])
        self.assertGreater(sum(figure(one, "transactions_completed") for one in cluster.nodes), 0)
        self.expect(other)
        self.copy_and_rename(node)
        self.move_keys(cluster.nodes)
        self.dump_and_restore(node, other)
        self.export_and_import(node)
        self.back_up_and_restore(node)
        single = self.server("single")
        self.migrate(node, single)
        self.migrate(single, node)
        cluster.check_alive()


class OlderPeer(PairCase):
    def test_a_type_is_replicated_or_refused(self) -> None:
        old, new = self.form(os.environ["TORC_OLD_SERVER"], SERVER)
        version = int(os.environ["TORC_OLD_BUS_VERSION"])
        every_value, single = self.values, self.server("single")
        for value in every_value:
            if value.row.first_bus_version > version:
                commands = value.sample.add(value.key, [item(0)])
                run(single, commands)
                for command in [*commands, ("RESTORE", value.key, 0, single.call("DUMP", value.key))]:
                    self.assertRaisesRegex(ErrorReply, "need a release", new.call, *command)
        self.values = [value for value in every_value if value.row.first_bus_version <= version]
        self.fill(new)
        self.change(new)
        self.reunite()
        self.leave_only(old)
        self.expect_and_change(old)
        self.reunite()
        self.leave_only(new)
        self.expect(new)


if __name__ == "__main__":
    SERVER, TOOL, PRINT_ROWS = (os.path.abspath(sys.argv.pop(1)) for _ in range(3))
    unittest.main(verbosity=2)
