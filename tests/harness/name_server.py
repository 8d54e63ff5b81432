"""A DNS server that answers late or never, for processes in a Network (network.py).

    names = NameServer(root)
    names.set("primary.test", "127.0.0.1", delay=1.2)
    node = Node(binary, root, name, prefix=names.prefix)

It takes port 53, so create the Network first.
"""
import collections
import contextlib
import socket
import struct
import threading

from harness.network import HUB

TYPE_A, ANSWER, NO_SUCH_NAME = 1, 0x8180, 3
HEADER = struct.Struct("!6H")
WITH_RESOLVER = ('mount --bind "$0/resolv.conf" /etc/resolv.conf && '
                 'mount --bind "$0/nsswitch.conf" /etc/nsswitch.conf && exec "$@"')


class NameServer:
    """A command that begins with `prefix` asks only this server, and waits up to 150 s for an answer. `asked` counts
    the queries for each name's IPv4 address."""

    def __init__(self, root):
        (root / "resolv.conf").write_text(f"nameserver {HUB}\nsearch .\noptions timeout:30 attempts:5\n")
        (root / "nsswitch.conf").write_text("hosts: dns\n")
        self.prefix = ["unshare", "--mount", "sh", "-c", WITH_RESOLVER, str(root)]
        self.names, self.asked = {}, collections.Counter()
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((HUB, 53))
        self.socket.settimeout(0.1)
        self.closing = threading.Event()
        self.thread = threading.Thread(target=self._serve)
        self.thread.start()

    def set(self, name, address, delay=0):
        """`delay` is in seconds. With None, the name gets no answer."""
        self.names[name] = (address, delay)

    def _serve(self):
        while not self.closing.is_set():
            with contextlib.suppress(TimeoutError):
                self._answer(*self.socket.recvfrom(512))

    def _answer(self, query, client):
        labels, at = [], HEADER.size
        while length := query[at]:
            labels.append(query[at + 1:at + 1 + length].decode())
            at += 1 + length
        name, wants_ipv4 = ".".join(labels), struct.unpack_from("!H", query, at + 1)[0] == TYPE_A
        self.asked[name] += wants_ipv4
        address, delay = self.names.get(name, (None, 0))
        if delay is None:
            return
        record = b""
        if address and wants_ipv4:
            # The record points back to the question's name, and may not be cached.
            record = struct.pack("!3HIH", 0xC000 | HEADER.size, TYPE_A, 1, 0, 4) + socket.inet_aton(address)
        header = HEADER.pack(HEADER.unpack_from(query)[0], ANSWER if address else ANSWER | NO_SUCH_NAME, 1,
                             bool(record), 0, 0)
        threading.Thread(target=self._send, args=(header + query[HEADER.size:at + 5] + record, client, delay)).start()

    def _send(self, reply, client, delay):
        if not self.closing.wait(delay):
            with contextlib.suppress(OSError):  # close() has come in between
                self.socket.sendto(reply, client)

    def close(self):
        self.closing.set()
        self.thread.join()
        self.socket.close()
