#!/usr/bin/python3
"""Libraries that need search, unchanged, on one, three and five nodes with default settings and at both levels.

Each library has a program in search_libraries/, which checks its results against plain computations. A program reads
the name of a step from its input, and answers with a line of JSON: the failure, or an empty string.

    load    creates indexes and documents that last
    query   searches these
    cycle   creates, changes and drops others, and may follow a cycle that failed
    remove  drops what `load` has created

usage: search_libraries_test.py SERVER [TEST ...]
TORC_LIBRARIES names the programs to run, with commas. `scripts/setup full` installs the libraries for Python.
"""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import random
import subprocess
import sys
import threading
import time
import unittest

from harness.cases import ServersCase
from harness.cluster import default_cluster, sharded_cluster
from harness.node import die_with_parent

HERE = pathlib.Path(__file__).resolve().parent
ENVIRONMENTS = HERE.parents[2] / "build" / "oracles"
PROGRAMS = {
    "node_redis": ["node", "node_redis.mjs"],
    "redis_om_node": ["node", "redis_om.mjs"],
    "langchain": ["node", "langchain.mjs"],
    "langgraph": ["node", "langgraph.mjs"],
    "redis_om_python": [ENVIRONMENTS / "redis-om/bin/python", "-B", "redis_om_app.py"],
    "redisvl": [ENVIRONMENTS / "redisvl/bin/python", "-B", "redisvl_app.py"],
}
LINEARIZABLE = ("--cluster-linearizable", "yes")
SERVER = None


class Program:
    def __init__(self, name, node):
        self.name = name
        self.node = node
        self.process = subprocess.Popen(PROGRAMS[name], cwd=HERE / "search_libraries", text=True, bufsize=1,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, preexec_fn=die_with_parent,
                                        env={**os.environ, "REDIS_URL": f"redis://{node.host}:{node.port}"})

    def failure_of(self, step):
        print(step, file=self.process.stdin)
        answer = self.process.stdout.readline()
        failure = json.loads(answer) if answer else "the program has ended"
        return failure and f"{self.name}, {step}: {failure}"

    def failure_without_doubt(self, step):
        """Excuses a step in which a write was in doubt. Libraries swallow some errors of a cycle's writes, so
        the node is asked."""
        before = self.node.field("errorstat_INDOUBT")
        failure = self.failure_of(step)
        may_be_doubt = step == "cycle" or "INDOUBT" in failure
        return "" if may_be_doubt and self.node.field("errorstat_INDOUBT") != before else failure

    def close(self):
        with self.process:
            self.process.kill()


class SearchLibraries(ServersCase):
    programs = ()

    @classmethod
    def setUpClass(cls):
        subprocess.run([HERE / "install_node_packages", HERE / "search_libraries"], check=True)

    @contextlib.contextmanager
    def programs_on(self, node):
        names = os.environ.get("TORC_LIBRARIES", ",".join(PROGRAMS)).split(",")
        with contextlib.ExitStack() as stack:
            self.programs = [stack.enter_context(contextlib.closing(Program(name, node))) for name in names]
            yield

    @contextlib.contextmanager
    def in_each_program(self, work):
        """Runs `work` for all programs at once and beside the block. It returns a failure or nothing."""
        with concurrent.futures.ThreadPoolExecutor(len(self.programs)) as pool:
            results = pool.map(work, self.programs)
            yield
            if failures := [failure for failure in results if failure]:
                self.fail("\n\n".join(failures))

    def run_steps(self, *steps):
        with self.in_each_program(lambda program: next(filter(None, map(program.failure_of, steps)), None)):
            pass

    @contextlib.contextmanager
    def working(self, failure_of):
        """The programs query and cycle throughout the block."""
        done = threading.Event()

        def work(program):
            while not done.wait(0.05):
                for step in ("query", "cycle"):
                    if failure := failure_of(program, step):
                        return failure
            return None

        with self.in_each_program(work):
            try:
                yield
            finally:
                done.set()

    def finish_on(self, node):
        with self.programs_on(node):
            self.run_steps("query", "cycle", "query", "remove")
        self.assertEqual(node.call("FT._LIST"), [])

    def check_ring(self, cluster):
        """The first victim coordinates the changes of indexes, and the programs use another node. In the end that is
        killed too, and new programs use the first victim."""
        self.addCleanup(cluster.stop)
        victim = cluster.primary_of(0)
        own, *others = sorted(cluster.nodes, key=lambda node: node is victim)
        with self.programs_on(own):
            self.run_steps("load", "query", "cycle")
            with self.working(Program.failure_without_doubt):
                time.sleep(random.uniform(0.1, 2))
                victim.freeze()  # so that it dies with requests that it has not answered
                time.sleep(0.1)
                cluster.restart([victim], kill=True)
            with self.working(Program.failure_of):
                cluster.restart(others)
        cluster.restart([own], kill=True)
        self.finish_on(victim)
        cluster.check_alive()

    def test_one_node(self):
        node = self.new_node(SERVER, "server").start().wait_ready()
        with self.programs_on(node):
            self.run_steps("load", "query", "cycle")
        node.kill()
        with self.programs_on(node.start().wait_ready()):
            self.run_steps("query", "cycle")
        self.assertEqual(node.terminate(), 0)
        self.finish_on(node.start().wait_ready())

    def test_three_leaderless(self):
        cluster, _, others = default_cluster(SERVER, self.root)
        cluster.switch_to(others[0])
        self.check_ring(cluster)

    def test_three_linearizable(self):
        self.check_ring(default_cluster(SERVER, self.root, *LINEARIZABLE)[0])

    def test_five_leaderless(self):
        self.check_ring(sharded_cluster(SERVER, self.root))

    def test_five_linearizable(self):
        self.check_ring(sharded_cluster(SERVER, self.root, *LINEARIZABLE))


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
