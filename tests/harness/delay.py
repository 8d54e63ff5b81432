"""A TCP relay on loopback that delays all bytes, so that a test can count round trips by the clock."""
import contextlib
import queue
import socket
import threading
import time

from harness.client import connect


def in_background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


class DelayingRelay:
    """Passes connections from `port` on to `target_port`. Bytes take `seconds` each way, however many they are."""

    def __init__(self, target_port, seconds):
        self.target_port = target_port
        self.seconds = seconds
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.sockets = [self.listener]
        in_background(self.accept)

    def accept(self):
        while True:
            try:
                near, _ = self.listener.accept()
            except OSError:
                return
            try:
                far = connect(("127.0.0.1", self.target_port), timeout=None)
            except OSError:
                near.close()
                continue
            near.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.sockets += [near, far]
            for source, sink in ((near, far), (far, near)):
                under_way = queue.SimpleQueue()
                in_background(self.receive, source, under_way)
                in_background(self.deliver, under_way, sink)

    def receive(self, source, under_way):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                under_way.put((time.monotonic() + self.seconds, data))
        under_way.put(None)

    @staticmethod
    def deliver(under_way, sink):
        with contextlib.suppress(OSError):
            for due, data in iter(under_way.get, None):
                time.sleep(max(0, due - time.monotonic()))
                sink.sendall(data)
            sink.shutdown(socket.SHUT_RDWR)

    def close(self):
        """Ends all connections, and refuses new ones."""
        for one in self.sockets:
            with contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)
            one.close()
