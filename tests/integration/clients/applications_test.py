#!/usr/bin/python3
"""Sidekiq, Laravel's queue and cache, and django-redis with Channels, as Debian has them, on three nodes with default
settings. Each application knows one node's address and nothing of clusters. All three run at once, while the other
nodes are restarted in turn, while the coordinator is killed, and after their own node has restarted.

With `--ring sharded` they run on five nodes, through a join and a drain too. With `--ring growing` three nodes become
six, and three again.

usage: applications_test.py SERVER [--rounds N] [--ring sharded | growing] [--linearizable]
"""
import argparse
import collections
import concurrent.futures
import os
import pathlib
import subprocess
import sys
import threading
import time

from harness.cluster import default_cluster, sharded_cluster
from harness.node import Workplace, die_with_parent
from harness.wait import wait_for

APPS = pathlib.Path(__file__).resolve().parent / "applications"
SIDEKIQ_THREADS = 4
# die_with_parent() kills a process when the thread that started it ends, so one lasting thread starts them all.
STARTER = concurrent.futures.ThreadPoolExecutor(max_workers=1)
# name: (producer, worker, the jobs that it may lose when a node dies with the reply to a pop, as after a failover of
# Redis). Laravel reserves a job until it is done.
PROGRAMS = {
    "sidekiq": (["ruby", APPS / "sidekiq_app.rb"],
                ["sidekiq", "-r", APPS / "sidekiq_app.rb", "-q", "default", "-q", "mail", "-c", str(SIDEKIQ_THREADS)],
                SIDEKIQ_THREADS),
    "laravel": (["php", APPS / "laravel_app.php", "produce"], ["php", APPS / "laravel_app.php", "work"], 0),
    "django": ([sys.executable, APPS / "django_app.py", "produce"], [sys.executable, APPS / "django_app.py", "work"],
               1),
}


class Application:
    """A producer, which answers each number on its input with "ok" or an error, and a worker for its jobs."""

    def __init__(self, name, root, port):
        self.name = name
        self.producer_command, self.worker_command, self.may_lose = PROGRAMS[name]
        self.done_file = pathlib.Path(root, name + ".done")
        self.done_file.touch()
        self.log = open(pathlib.Path(root, name + ".log"), "a")
        self.environment = {**os.environ, "TORC_PORT": str(port), "DONE_FILE": str(self.done_file)}
        self.number = 0
        self.accepted, self.errors = set(), []
        self.producer = self.worker = None
        self.supervise()

    def start(self, command, **pipes):
        return STARTER.submit(subprocess.Popen, command, env=self.environment, stderr=self.log, text=True,
                              preexec_fn=die_with_parent, **pipes).result()

    def supervise(self):
        """Starts the processes that aren't running, as a service manager would."""
        if self.producer is None or self.producer.poll() is not None:
            self.producer = self.start(self.producer_command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        if self.worker is None or self.worker.poll() is not None:
            if self.worker is not None:
                self.errors.append(f"the worker ended with status {self.worker.returncode}")
            self.worker = self.start(self.worker_command, stdout=self.log)

    def submit(self):
        self.supervise()
        self.number += 1
        print(self.number, file=self.producer.stdin, flush=True)
        answer = self.producer.stdout.readline().strip()
        if answer == "ok":
            self.accepted.add(self.number)
        elif answer:
            self.errors.append(answer)
        else:
            self.errors.append(f"the producer ended with status {self.producer.wait()}")

    def runs(self):
        return collections.Counter(int(line) for line in self.done_file.read_text().split())

    def kill(self):
        for process in (self.producer, self.worker):
            process.kill()
            process.wait()

    def move_to(self, port):
        self.kill()
        self.environment["TORC_PORT"] = str(port)
        self.producer = self.worker = None
        self.supervise()

    def stop(self):
        self.kill()
        self.log.close()


def under_load(apps, action):
    """Runs the action while each application submits jobs, and submits 20 more each afterwards."""
    over = threading.Event()

    def load(app):
        app.accepted, app.errors = set(), []
        while not over.wait(0.01):
            app.submit()
        for _ in range(20):
            app.submit()

    threads = [threading.Thread(target=load, args=(app,)) for app in apps]
    for thread in threads:
        thread.start()
    try:
        action()
    finally:
        over.set()
        for thread in threads:
            thread.join()


def check(what, apps, undisturbed):
    """If the clients were to be undisturbed, they saw no error and each job ran exactly once."""
    for app in apps:
        def missing():
            assert (app.worker.poll() or 0) >= 0, f"{name}: the worker got signal {-app.worker.returncode}"
            app.supervise()
            return app.accepted - app.runs().keys()

        name = f"{what}, {app.name}"
        assert not (undisturbed and app.errors), f"{name}: {app.errors[:5]}"
        assert app.number in app.accepted, f"{name}: the last job was refused: {app.errors[-1:]}"
        may_lose = 0 if undisturbed else app.may_lose
        wait_for(f"{name}: the jobs are done", lambda: len(missing()) <= may_lose and app.number not in missing())
        repeated = [number for number, runs in app.runs().items() if runs > 1 and number in app.accepted]
        assert not (undisturbed and (repeated or app.errors)), f"{name}: ran twice: {repeated}; {app.errors[:5]}"
        print(f"{name}: {len(app.accepted)} jobs, {len(missing())} lost, {len(repeated)} repeated, "
              f"{len(app.errors)} errors", flush=True)


def play(cluster, own, others, apps, rounds):
    under_load(apps, lambda: None)
    check("first jobs", apps, undisturbed=True)
    # The node that got the jobs coordinates, unless a script that it had forwarded asked for the switch first.
    assert cluster.coordinator() is not own, "the next jobs would not be forwarded"
    for app in apps:
        app.move_to(own.port)
    under_load(apps, lambda: None)
    check("forwarded jobs", apps, undisturbed=True)
    for _ in range(rounds):
        under_load(apps, lambda: cluster.restart(others))
        check("rolling restart", apps, undisturbed=True)
        under_load(apps, lambda: cluster.restart([cluster.coordinator()], kill=True))
        check("coordinator killed", apps, undisturbed=False)
    cluster.restart([own])
    under_load(apps, lambda: time.sleep(1))
    check("own node restarted", apps, undisturbed=False)


def play_sharded(cluster, apps):
    under_load(apps, lambda: time.sleep(1))
    check("first jobs", apps, undisturbed=True)
    under_load(apps, lambda: cluster.change_members(cluster.nodes[1:]))
    check("rolling restart, join and drain", apps, undisturbed=True)
    under_load(apps, lambda: cluster.restart(cluster.nodes[1:], kill=True))
    check("each other node killed", apps, undisturbed=False)


def play_growing(cluster, apps):
    def grow():
        cluster.form(3, seconds=180)
        cluster.nodes[0].call("TORC.RING", "COORDINATORS", "AUTO")
        wait_for("the spares have their shares", lambda: not cluster.nodes[0].ring()["spares"], 180)
        cluster.wait_settled(seconds=180)

    under_load(apps, lambda: None)
    check("three nodes", apps, undisturbed=True)
    under_load(apps, grow)
    check("growing to six", apps, undisturbed=True)
    ranges = cluster.nodes[0].call("CLUSTER", "SLOTS")
    shares = [sum(last - first + 1 for first, last, *owners in ranges if node.port in (owner[1] for owner in owners))
              / 16384 for node in cluster.nodes]
    print("shares of the slots:", " ".join(f"{share:.2f}" for share in shares))
    assert all(0.4 < share < 0.6 for share in shares), shares
    under_load(apps, lambda: [cluster.drain(node) for node in cluster.nodes[3:]])
    check("shrinking to three", apps, undisturbed=True)
    cluster.coordinator()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("server")
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--ring", choices=["sharded", "growing"])
    parser.add_argument("--linearizable", action="store_true")
    arguments = parser.parse_args()
    with Workplace("applications") as root:
        server = os.path.abspath(arguments.server)
        if arguments.ring:
            cluster = sharded_cluster(server, root, nodes=5 if arguments.ring == "sharded" else 3,
                                      linearizable=arguments.linearizable)
            own, others = None, cluster.nodes
        else:
            cluster, own, others = default_cluster(server, root)
        apps = []
        try:
            apps += [Application(name, root, others[0].port) for name in PROGRAMS]
            if arguments.ring:
                (play_sharded if arguments.ring == "sharded" else play_growing)(cluster, apps)
            else:
                play(cluster, own, others, apps, arguments.rounds)
            cluster.check_alive()
        finally:
            for app in apps:
                app.stop()
            cluster.stop()


if __name__ == "__main__":
    main()
