"""Targets and commands for the tests of MIGRATE."""
import shutil

from harness.cases import SingleServerCase
from harness.client import ErrorReply


def migrate(target, key, *options, db=0, timeout_ms=20_000):
    return ("MIGRATE", "127.0.0.1", target.port, key, db, timeout_ms, *options)


class MigrateCase(SingleServerCase):
    def other(self, name, *options, binary=None, login=()):
        return self.new_node(binary or self.binary, name, *options, login=login).start().wait_ready()

    def redis(self, *options, login=()):
        return self.other("redis", "--save", "", *options, binary=shutil.which("redis-server"), login=login)

    def fails(self, text, *command):
        with self.assertRaisesRegex(ErrorReply, text):
            self.node.call(*command)
