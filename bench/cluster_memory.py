"""RAM of a key on a node of a cluster: what RSS grows by while keys are written, over their copies.

Three replicas on three nodes, so that each node has every key. The anchor is what the client sent: key and value.
bench/compare has the same of a node alone. And what a cluster takes of everything as time goes by.
"""

import sys
import time

from cluster_cpu import log_directives
from measured_cluster import load, measured_cluster
from report import bytes_of, count_bytes, micro

KEY_BYTES = 16
PARTS = 20  # of a lasting load
WAITING = 1000  # jobs that stand in a queue; so many are put in, and taken out, at once

# For each kind of queue the commands that put these jobs in, and those that take these out.
QUEUES = {
    "list": (lambda jobs: [("RPUSH", "queue", *(f"job {job:020}" for job in jobs))],
             lambda jobs: [("LPOP", "queue", len(jobs))]),
    "zset": (lambda jobs: [("ZADD", "queue", *(word for job in jobs for word in (job, f"job {job:020}")))],
             lambda jobs: [("ZPOPMIN", "queue", len(jobs))]),
    "stream": (lambda jobs: [("XADD", "queue", f"{job}-1", "job", f"{job:020}") for job in jobs],
               lambda jobs: [("XREADGROUP", "GROUP", "workers", "one", "COUNT", len(jobs), "STREAMS", "queue", ">"),
                             ("XACK", "queue", "workers", *(f"{job}-1" for job in jobs)),
                             ("XDEL", "queue", *(f"{job}-1" for job in jobs))]),
    "keys": (lambda jobs: [("HSET", f"job:{job}", "data", f"{job:020}") for job in jobs],
             lambda jobs: [("DEL", f"job:{job}") for job in jobs]),
}


def resident(cluster):
    return sum(node.resident_bytes() for node in cluster.nodes)


def run(options, report):
    for log in options.logs:
        report.note(f"memory, log {log}: {options.keys} keys on each of three nodes")
        with measured_cluster(options, *log_directives(log)) as cluster:
            empty = resident(cluster)
            cluster.fill(options, options.keys, options.size)
            time.sleep(1)  # what comes after a write has come
            copies = options.keys * len(cluster.nodes)
            report.line(f"memory of a key, per copy, log {log}", (resident(cluster) - empty) / copies, count_bytes,
                        KEY_BYTES + options.size, "key and value")
            cluster.check_alive()


def lasting(options, report):
    """The same steady load, a line for each part of it: what should be flat shows."""
    report.note(f"lasting: GET and SET half and half, {10 * options.rate}/s, of {options.keys} keys")
    report.note(f"  {'after':>7} {'CPU an operation':>17} {'resident':>9} {'on disk':>8} {'p99':>8}   of all nodes")
    with measured_cluster(options, *log_directives("on")) as cluster:
        cluster.fill(options, options.keys, options.size)
        nodes = cluster.nodes
        for part in range(1, PARTS + 1):
            before = cluster.cpu_seconds()
            done = load(options, nodes[0].port, "run", keys=options.keys, size=options.size, writes=50,
                        seconds=options.seconds, rate=10 * options.rate, connections=8)
            cost = (cluster.cpu_seconds() - before) / max(done["rps"] * options.seconds, 1)
            resident = sum(node.resident_bytes() for node in nodes)
            disk = sum(node.disk_bytes() for node in nodes)
            report.note(f"  {part * options.seconds:>5} s {cost * 1e6:>14.1f} us {resident / 1e6:>6.0f} MB "
                        f"{disk / 1e6:>5.0f} MB {done['p99_us']:>5.0f} us")
        cluster.check_alive()


def work_off(cluster, kind, first, count):
    """Passes jobs through the queue. Returns the CPU time for each, and what the nodes hold after a rest."""
    put, take = QUEUES[kind]
    before = cluster.cpu_seconds()
    with cluster.nodes[0].client() as client:
        for job in range(first, first + count, WAITING):
            replies = client.pipeline(put(range(job + WAITING, job + 2 * WAITING)) + take(range(job, job + WAITING)))
            if any(isinstance(reply, Exception) or not reply for reply in replies):
                sys.exit(f"queue, {kind}: {next(reply for reply in replies if isinstance(reply, Exception) or not reply)}")
    cost = (cluster.cpu_seconds() - before) / count
    time.sleep(min(15, count / 10_000))
    held = [node.info("everything") for node in cluster.nodes]
    return [cost, sum(int(info["record_bytes"]) for info in held), sum(int(info["index_bytes"]) for info in held),
            sum(int(info["log_live_bytes"]) for info in held), resident(cluster)]


def queue(options, report):
    """Each figure after all jobs, beside itself after the first twentieth."""
    jobs = 10 * options.operations
    part = max(jobs // PARTS // WAITING, 1) * WAITING
    for kind in options.queues or QUEUES:
        with measured_cluster(options, *log_directives("on"), "--early-reaping", "yes") as cluster:
            if kind == "stream":
                cluster.nodes[0].call("XGROUP", "CREATE", "queue", "workers", 0, "MKSTREAM")
            with cluster.nodes[0].client() as client:
                client.pipeline(QUEUES[kind][0](range(WAITING)))
            early, late = work_off(cluster, kind, 0, part), work_off(cluster, kind, part, jobs - part)
            for what, now, then in zip(("CPU a job", "records", "index", "live in the log", "resident"), late, early):
                report.line(f"queue, {kind}, {jobs} jobs: {what}", now, micro if what == "CPU a job" else bytes_of, then,
                            f"after {part}")
            cluster.check_alive()
