"""On a slow disk, the clients of all I/O threads are served alike.

    slow_disk_test.py path/to/torc-server
"""
import os
import sys
import threading
import time

from harness.cluster import Cluster
from harness.machine_faults import MachineFaults
from harness.node import Workplace

CLIENTS = 4
WRITES = 300  # per client


def measure_backlog(client, backlogs):
    """Sends 125 SETs a second without waiting for replies, and notes the most that were unanswered at once."""
    answered = []

    def read_replies():
        for _ in range(WRITES):
            answered.append(client.read())

    reader = threading.Thread(target=read_replies)
    reader.start()
    backlog = 0
    for sent in range(WRITES):
        backlog = max(backlog, sent - len(answered))
        client.send([("SET", f"key{sent}", "value")])
        time.sleep(0.008)
    reader.join()
    backlogs.append(backlog if answered == [b"OK"] * WRITES else WRITES)


def main():
    binary = os.path.abspath(sys.argv[1])
    with Workplace("slow-disk") as root:
        cluster = Cluster(binary, root)
        cluster.options = ["--io-threads", "2"]
        faults = MachineFaults(binary, os.path.join(root, "node1"))
        backlogs: list[int] = []
        try:
            node = cluster.add(prefix=faults.prefix)
            faults.set(write_delay_ms=20)
            threads = [threading.Thread(target=measure_backlog, args=(node.client(timeout=30), backlogs))
                       for _ in range(CLIENTS)]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
        finally:
            cluster.stop()
        print(f"the most unanswered SETs of each client: {sorted(backlogs)}")
        assert len(backlogs) == CLIENTS and max(backlogs) < WRITES // 2, "a client was starved"


if __name__ == "__main__":
    main()
