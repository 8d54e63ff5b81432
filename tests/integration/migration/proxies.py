"""TCP proxies on loopback that let a test interfere with a transfer."""
import abc
import contextlib
import random
import select
import socket
import threading


class CuttingProxy:
    """Passes bytes on between a port of its own and a server's, and breaks connections when it's told."""

    def __init__(self, to):
        self.to = to
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.open = []
        self.cuts = 0
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            try:
                inner, _ = self.listener.accept()
                outer = socket.create_connection(("127.0.0.1", self.to))
            except OSError:
                return
            self.open.append((inner, outer))
            for pair in ((inner, outer), (outer, inner)):
                threading.Thread(target=self.pump, args=pair, daemon=True).start()

    def pump(self, source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(random.choice((100, 4096, 1 << 16))):
                target.sendall(data)
        self.shut_down(source, target)

    @staticmethod
    def shut_down(*ends):
        for end in ends:
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)

    def cut(self):
        pairs, self.open = self.open, []
        for pair in pairs:
            self.shut_down(*pair)
            self.cuts += 1

    def close(self):
        self.listener.close()
        self.cut()


class Tap(abc.ABC):
    """Passes one connection on to the Node `target`."""

    def __init__(self, target):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.serve, args=(target,), daemon=True).start()

    def serve(self, target):
        with self.listener, self.listener.accept()[0] as source, socket.create_connection(target.address) as sink:
            while data := (ready := select.select([source, sink], [], [])[0][0]).recv(1 << 16):
                self.inspect(data, is_request=ready is source)
                (sink if ready is source else source).sendall(data)

    @abc.abstractmethod
    def inspect(self, data, is_request):
        """Sees each piece before it goes on, and may block."""


class Relay(Tap):
    """Holds each RESTORE back until the test lets it pass."""

    def __init__(self, target):
        self.arrived, self.allowed = threading.Semaphore(0), threading.Semaphore(0)
        super().__init__(target)

    def inspect(self, data, is_request):
        if is_request and b"RESTORE" in data:
            self.arrived.release()
            self.allowed.acquire()

    def await_restore(self):
        assert self.arrived.acquire(timeout=30), "no RESTORE came"


class Tripwire(Tap):
    """Calls `action` once when a megabyte has passed."""

    def __init__(self, target, action):
        self.action, self.passed = action, 0
        super().__init__(target)

    def inspect(self, data, is_request):
        if self.passed < 1 << 20 <= self.passed + len(data):
            self.action()
        self.passed += len(data)
