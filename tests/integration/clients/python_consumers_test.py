#!/usr/bin/python3
"""Celery (with Kombu) and RQ, as Debian has them, while the server is killed and started once; and on three nodes
with default settings, while the coordinator is killed and while the other nodes are restarted in turn.

usage: python_consumers_test.py SERVER [TEST ...]
"""
import datetime
import gc
import os
import pathlib
import subprocess
import sys
import unittest

import redis

from harness.cases import EndingTestCase
from harness.cluster import default_cluster, sharded_cluster
from harness.node import Node, Workplace
from harness.wait import wait_for

HERE = pathlib.Path(__file__).resolve().parent / "consumers"
sys.path.insert(0, str(HERE))
SERVER = None


class PythonConsumers(EndingTestCase):
    ends_workers = False

    @classmethod
    def setUpClass(cls):
        cls.directory = cls.enterClassContext(Workplace("consumers"))
        cls.port = cls.start_servers().port
        os.environ["TORC_PORT"] = str(cls.port)
        cls.client = redis.Redis(port=cls.port, decode_responses=True)
        cls.addClassCleanup(gc.collect)  # Celery's results call the server when they are freed

    @classmethod
    def start_servers(cls):
        """Returns the node that the applications use."""
        cls.server = cls.enterClassContext(Node(SERVER, cls.directory, "server", ["--appendonly", "yes"]))
        return cls.server

    def crash(self):
        self.server.kill()
        self.server.start().wait_ready()

    def worker(self, *command):
        """A worker's process, which ends with the test."""
        with open(f"{self.directory}/worker.log", "w", encoding="utf-8") as log:
            process = subprocess.Popen(command, cwd=HERE, stdout=log, stderr=subprocess.STDOUT)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def ended(self, failed):
        if failed:
            print(pathlib.Path(f"{self.directory}/worker.log").read_text(encoding="utf-8")[-3000:])

    def runs(self, name):
        return int(self.client.hget("runs", name) or 0)

    def test_celery(self):
        import celery

        import jobs

        command = [sys.executable, "-m", "celery", "-A", "jobs", "worker", "--pool", "threads", "--concurrency", "4",
                   "--loglevel", "warning"]
        worker = self.worker(*command)
        self.assertEqual([jobs.add.delay(i, 1).get(timeout=30) for i in range(20)], list(range(1, 21)))
        self.assertEqual(jobs.flaky.delay().get(timeout=30), "at last")
        late = jobs.add.apply_async((1, 2), countdown=1)
        chord = celery.chord(jobs.add.s(i, i) for i in range(10))(jobs.total.s())
        self.assertEqual(chord.get(timeout=30), 90)
        self.assertEqual(late.get(timeout=30), 3)
        self.crash()
        # Having lost its broker, a worker of this version sometimes reads no more, with redis-server as well: whoever
        # runs one starts it anew.
        worker.kill()
        worker.wait()  # until then it would still be given jobs
        self.worker(*command)
        after = self.runs("add")
        results = [jobs.add.delay(i, i) for i in range(20)]
        wait_for("a worker goes on after the crash", lambda: self.runs("add") >= after + 20, ignoring=redis.RedisError)
        self.assertEqual([result.get(timeout=30) for result in results], [2 * i for i in range(20)])

    def test_rq(self):
        import rq

        import jobs

        queue = rq.Queue(connection=redis.Redis(port=self.port))
        command = [sys.executable, "-m", "rq.cli", "worker", "--url", f"redis://127.0.0.1:{self.port}",
                   "--with-scheduler", "--worker-class", "rq.SimpleWorker"]
        worker = self.worker(*command)
        done = [queue.enqueue(jobs.multiply, i, 2) for i in range(20)]
        wait_for("all jobs are done", lambda: all(job.get_status(refresh=True) == "finished" for job in done),
                 ignoring=redis.RedisError)
        self.assertEqual([job.return_value() for job in done], [2 * i for i in range(20)])
        flaky = queue.enqueue(jobs.unsteady, retry=rq.Retry(max=3))
        wait_for("a job is tried again", lambda: flaky.get_status(refresh=True) == "finished",
                 ignoring=redis.RedisError)
        first = queue.enqueue(jobs.multiply, 3, 4)
        second = queue.enqueue(jobs.multiply, 5, 6, depends_on=first)
        late = queue.enqueue_in(datetime.timedelta(hours=1), jobs.multiply, 7, 8)
        wait_for("a job that waits for another", lambda: second.get_status(refresh=True) == "finished",
                 ignoring=redis.RedisError)
        self.assertEqual(late.get_status(refresh=True), "scheduled")
        # A worker that loses the server anywhere else ends.
        wait_for("the worker waits for the next job",
                 lambda: any(one["cmd"] == "blpop" for one in self.client.client_list()), ignoring=redis.RedisError)
        self.crash()
        if self.ends_workers:
            worker.terminate()  # killed, it would leave its scheduler behind, with the connection that waits for jobs
            worker.wait(30)
            self.worker(*command)
        last = queue.enqueue(jobs.multiply, 9, 9)
        wait_for("the worker goes on after the crash", lambda: last.get_status(refresh=True) == "finished",
                 ignoring=redis.RedisError)
        self.assertEqual(last.return_value(), 81)


class PythonConsumersOnACluster(PythonConsumers):
    """Neither knows of clusters or slots. Each class needs a process of its own, since jobs keep the port that they
    were loaded with.
    """
    ends_workers = True  # one that's told of a write in doubt ends, and whoever runs it starts it anew

    @classmethod
    def start_servers(cls):
        cls.cluster, own, cls.others = default_cluster(SERVER, cls.directory)
        cls.addClassCleanup(cls.cluster.stop)
        cls.cluster.switch_to(cls.others[0])
        return own

    def crash(self):
        self.cluster.restart([self.cluster.coordinator()], kill=True)


class PythonConsumersInARollingRestart(PythonConsumersOnACluster):
    ends_workers = False

    def crash(self):
        self.cluster.restart(self.others)


class PythonConsumersOnFiveNodes(PythonConsumersOnACluster):
    @classmethod
    def start_servers(cls):
        cls.cluster = sharded_cluster(SERVER, cls.directory)
        cls.addClassCleanup(cls.cluster.stop)
        return cls.cluster.nodes[0]

    def crash(self):
        self.cluster.restart(self.cluster.nodes[1:2], kill=True)


class PythonConsumersOnChangingNodes(PythonConsumersOnFiveNodes):
    ends_workers = False

    def crash(self):
        self.cluster.change_members(self.cluster.nodes[1:])


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
