#!/usr/bin/python3
"""Torc follows a running redis-server (REPLICAOF).

usage: [REDIS_SERVER=PATH] follow_test.py TORC_SERVER [TEST ...]
"""
import os
import random
import sys
import time
import unittest

import redis

from follow_case import DATABASES, FollowCase, about_cuts, asks
from proxies import CuttingProxy
from sample_data import FUNCTION

TORC_SERVER = None


class Follow(FollowCase):
    def torc(self, *options, **where):
        return self.serve(TORC_SERVER, "torc", *options, **where)

    def test_under_load_with_connections_cut(self):
        source = self.source()
        self.write(source, 0.5)
        has_functions = asks(source, "FUNCTION", "LOAD", FUNCTION) is not None
        proxy = CuttingProxy(source.port)
        self.addCleanup(proxy.close)
        target = self.torc()
        target.set("older", "goes")
        self.assertTrue(target.execute_command("REPLICAOF", "127.0.0.1", proxy.port))

        def cut():
            time.sleep(random.uniform(0.05, 0.8))
            proxy.cut()
            if proxy.cuts <= 3:  # on a busy machine the replica reconnects slowly
                cut()
        source.flushall()
        writers = self.write(source, 6, cut)
        compared = self.expect_equal(source, target)
        done = sum(int(redis.Redis(port=target.port, db=db).get(f"counter:{writer.number}") or 0)
                   for db in DATABASES for writer in writers)
        sent = sum(writer.increments for writer in writers)
        stats = source.info("stats")
        self.expect_no_loss(writers, target.info("stats")["unexpected_error_replies"], sent, done,
                            f"{compared} keys equal; {about_cuts(proxy, source)}")
        self.assertGreater(proxy.cuts, 3)
        self.assertGreater(stats["sync_partial_ok"], 0)
        self.assertEqual(asks(target, "FCALL", "greet", 0, "Ann"), b"hello Ann" if has_functions else None)

        # The end of it: the target takes writes.
        with self.assertRaises(redis.exceptions.ReadOnlyError):
            target.set("mine", 1)
        self.assertEqual(target.execute_command("ROLE")[:4], [b"slave", b"127.0.0.1", proxy.port, b"connected"])
        target.execute_command("REPLICAOF", "NO", "ONE")
        self.assertTrue(target.set("mine", 1, px=20))
        source.set("theirs", 1)
        self.assertEqual(target.info("replication")["role"], "master")
        self.wait("expiry goes on", lambda: target.exists("mine") == 0)
        self.assertEqual(target.exists("theirs"), 0)

    def test_across_restarts(self):
        source = self.source("source", "--requirepass", "secret", "--repl-diskless-sync", "no",
                             password="secret")
        source.set("first", 1)
        settings = self.root / "torc.conf"
        settings.write_text(f"masterauth secret\nreplicaof 127.0.0.1 {source.port}\n", encoding="utf-8")
        target = self.torc(config=settings)
        self.wait("the first key", lambda: target.get("first") == b"1")
        self.assertEqual(target.config_get("replicaof"), {"replicaof": f"127.0.0.1 {source.port}"})

        # After a clean end it goes on where it was.
        source.incr("count")
        self.wait("the count", lambda: target.get("count") == b"1")
        self.assertEqual(target.node.terminate(30), 0)
        source.incr("count")
        target = self.torc(config=settings, port=target.port)
        self.wait("the count, later", lambda: target.get("count") == b"2")
        self.assertEqual((source.info("stats")["sync_full"], source.info("stats")["sync_partial_ok"]), (1, 1))

        # After a crash nobody knows exactly what is there.
        target.node.kill()
        source.incr("count")
        target = self.torc(config=settings, port=target.port)
        self.wait("the count after a crash", lambda: target.get("count") == b"3")
        self.assertEqual(source.info("stats")["sync_full"], 2)

    def test_data_that_cannot_be_taken_over_leave_the_old_ones(self):
        source = self.source("source", "--databases", "32")
        redis.Redis(port=source.port, db=20).set("far", "away")
        target = self.torc()
        target.set("older", "stays")
        target.execute_command("REPLICAOF", "127.0.0.1", source.port)
        self.wait("the reason", lambda: "it has keys in database 20; raise `databases`" in target.node.log_text())
        self.assertEqual(target.info("replication")["master_link_status"], "down")
        self.assertEqual(target.get("older"), b"stays")
        redis.Redis(port=source.port, db=20).flushdb()
        self.wait("another attempt", lambda: target.info("replication")["master_link_status"] == "up")
        self.assertEqual(target.dbsize(), 0)

    def test_a_failover_of_the_source(self):
        first = self.source("first")
        second = self.source("second", "--replicaof", "127.0.0.1", str(first.port))
        target = self.torc()
        target.execute_command("REPLICAOF", "127.0.0.1", first.port)
        self.write(first, 0.5)
        self.wait_until_equal(first, second)
        self.wait_until_equal(first, target)
        first.node.kill()
        self.wait("the loss shows", lambda: target.info("replication")["master_link_status"] == "down")
        second.execute_command("REPLICAOF", "NO", "ONE")
        target.execute_command("REPLICAOF", "127.0.0.1", second.port)
        self.write(second, 0.5)
        self.expect_equal(second, target)
        stats = second.info("stats")
        self.assertEqual((stats["sync_full"], stats["sync_partial_ok"]), (0, 1))


if __name__ == "__main__":
    TORC_SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
