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
import subprocess
import sys
import threading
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
        self.process = subprocess.Popen(PROGRAMS[name], cwd=HERE / "search_libraries", text=True, bufsize=1,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, preexec_fn=die_with_parent,
                                        env={**os.environ, "REDIS_URL": f"redis://{node.host}:{node.port}"})

    def failure_of(self, step):
        print(step, file=self.process.stdin)
        answer = self.process.stdout.readline()
        failure = json.loads(answer) if answer else "the program has ended"
        return failure and f"{self.name}, {step}: {failure}"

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
    def working(self, may_be_in_doubt=False):
        """The programs work throughout the block. Only a write that a dying node had taken may fail."""
        done = threading.Event()

        def work(program):
            while not done.wait(0.05):
                for step in ("query", "cycle"):
                    failure = program.failure_of(step)
                    if failure and not (may_be_in_doubt and "INDOUBT" in failure):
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

    def check_ring(self, cluster, own, victim):
        """The programs use the node `own`. In the end that is killed too, and new ones use the first victim."""
        self.addCleanup(cluster.stop)
        others = [node for node in cluster.nodes if node is not own]
        with self.programs_on(own):
            self.run_steps("load", "query", "cycle")
            with self.working(may_be_in_doubt=True):
                cluster.restart([victim], kill=True)
            with self.working():
                cluster.restart(others)
        cluster.restart([own], kill=True)
        self.finish_on(victim)
        cluster.check_alive()

    def check_three_nodes(self, *options):
        cluster, own, others = default_cluster(SERVER, self.root, *options)
        cluster.switch_to(others[0])
        self.check_ring(cluster, own, victim=others[0])

    def check_five_nodes(self, *options):
        cluster = sharded_cluster(SERVER, self.root, *options)
        self.check_ring(cluster, cluster.nodes[-1], victim=cluster.nodes[0])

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
        self.check_three_nodes()

    def test_three_linearizable(self):
        self.check_three_nodes(*LINEARIZABLE)

    def test_five_leaderless(self):
        self.check_five_nodes()

    def test_five_linearizable(self):
        self.check_five_nodes(*LINEARIZABLE)


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
