"""Ports for the servers of a test, which nobody else gets while the test's process lives.

A port that was only found free may be given to another test, or to any outgoing connection, before its server has
started or while it's down. So a socket stays bound to it without listening: the system then hands it to nobody, and
connections are refused, but a server that asks for it by number (with SO_REUSEADDR, as all do) may listen there.
"""
import atexit
import socket

BUS_OFFSET = 10000
held = []


def free_port():
    """With its bus port."""
    while True:
        client, bus = socket.socket(), socket.socket()
        client.bind(("", 0))
        port = client.getsockname()[1]
        try:
            bus.bind(("", port + BUS_OFFSET))
        except (OSError, OverflowError):
            client.close()
            bus.close()
            continue
        for one in (client, bus):
            one.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # earlier, it would share another test's
            held.append(one)
            atexit.register(one.close)
        return port
