"""Changes and reads the co-location rules of a cluster."""
import contextlib
import itertools
import threading

from harness.client import ErrorReply, Gone, as_map
from harness.wait import wait_for


def rules_of(node):
    """The slot of each pattern."""
    rules = map(as_map, as_map(node.call("TORC.RING", "COLOCATE", "LIST"))["rules"])
    return {rule["keys"].decode(): rule["slot"] for rule in rules}


def wait_until_moved(nodes):
    wait_for("all keys have moved", lambda: all(node.field("colocation_moving") == "0" for node in nodes), 120)


def colocate(nodes, *words):
    nodes[0].call("TORC.RING", "COLOCATE", *words, timeout=40)
    wait_until_moved(nodes)


@contextlib.contextmanager
def changing_rules(node, patterns, pause=0.5):
    """Adds and removes the rules in turn, through any failure. Yields a list that gets an entry for each change."""
    stopped = threading.Event()
    changes = []

    def run():
        for verb in itertools.cycle(["ADD", "REMOVE"]):
            with contextlib.suppress(ErrorReply, Gone):
                changes.append(node.call("TORC.RING", "COLOCATE", verb, *patterns, timeout=40))
                while node.field("colocation_moving") == "1" and not stopped.wait(0.1):
                    pass
            if stopped.wait(pause):
                return

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    try:
        yield changes
    finally:
        stopped.set()
        thread.join()
