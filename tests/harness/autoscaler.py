"""Runs `torc autoscale` with processes as its machines."""
import contextlib
import os
import pathlib
import signal
import subprocess

from harness.node import die_with_parent

MACHINES = """#!/usr/bin/python3
# A machine is a process. What the cluster says comes as environment variables.
import os, signal, subprocess, sys

root, server, *options = sys.argv[1:]
with open(os.path.join(root, "calls"), "a") as calls:
    print(os.environ["TORC_ACTION"], os.environ["TORC_NODE_ID"], file=calls)
if os.environ["TORC_ACTION"] == "start":
    sys.path.insert(0, {tests!r})
    from harness.node import Node
    from harness.ports import held
    node = Node(server, root, f"machine{{os.getpid()}}", [*options, "--cluster-seeds", os.environ["TORC_SEEDS"]])
    with open(node.log, "ab") as log:
        process = subprocess.Popen([server, "--bind", node.host, "--port", str(node.port), "--dir", node.directory,
                                    *node.options], stdout=log, stderr=log, start_new_session=True,
                                   pass_fds=[one.fileno() for one in held])
    with open(os.path.join(root, f"{{node.port}}.pid"), "w") as file:
        print(process.pid, file=file)
else:
    port = os.environ["TORC_NODE_ADDRESS"].rsplit(":", 1)[1]
    with open(os.path.join(root, f"{{port}}.pid")) as file:
        os.kill(int(file.read()), signal.SIGTERM)
"""


class Autoscaler:
    def __init__(self, torc, root, name):
        self.words = [torc, "autoscale", os.path.join(root, "autoscale.conf")]
        self.path = os.path.join(root, name + ".log")
        self.start()

    def start(self):
        with open(self.path, "ab") as log:
            self.process = subprocess.Popen(self.words, stdout=log, stderr=log, preexec_fn=die_with_parent)

    def restart(self):
        self.process.kill()
        self.process.wait()
        self.start()

    def said(self):
        with open(self.path, encoding="utf-8") as log:
            return log.read()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait()


def configure(cluster, settings):
    """Writes the autoscaler's file. Its machines get the cluster's options."""
    script = pathlib.Path(cluster.root, "machines")
    script.write_text(MACHINES.format(tests=str(pathlib.Path(__file__).resolve().parents[1])))
    script.chmod(0o755)
    command = " ".join([str(script), str(cluster.root), os.path.abspath(cluster.binary), *cluster.options])
    nodes = " ".join(f"127.0.0.1:{node.port}" for node in cluster.nodes)
    lines = [f"nodes {nodes}", f"start-command {command}", f"stop-command {command}",
             "grow-after 2", "shrink-after 6", "retry-after 5", "interval 1", *settings]
    pathlib.Path(cluster.root, "autoscale.conf").write_text("\n".join(lines))


@contextlib.contextmanager
def machines_in(root):
    """Kills the machines that still run at the end."""
    try:
        yield
    finally:
        for path in pathlib.Path(root).glob("*.pid"):
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(path.read_text()), signal.SIGKILL)
