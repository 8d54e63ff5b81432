"""What a Redis with modules writes and sends. No packaged Redis has the modules, so this follows their sources."""
import contextlib
import socket
import struct
import threading

ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"


def length(number):
    return bytes([number]) if number < 64 else b"\x81" + number.to_bytes(8, "big")


def module_field(field):
    if isinstance(field, float):
        return b"\x04" + struct.pack("<d", field)
    return b"\x02" + length(field) if isinstance(field, int) else b"\x05" + length(len(field)) + field


def module_data(name, *fields, version=0):
    """A module's id, and its fields: numbers and strings."""
    number = sum(ALPHABET.index(letter) << (58 - 6 * place) for place, letter in enumerate(name))
    return length(number + version) + b"".join(map(module_field, fields)) + b"\x00"


class Primary:
    """Stands in for a Redis with modules. A new replica gets `snapshot` and `stream`, one that resumes nothing."""

    def __init__(self, snapshot, stream):
        self.snapshot, self.stream = snapshot, stream
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, connection):
        with contextlib.suppress(OSError), connection, connection.makefile("rb") as lines:
            while head := lines.readline():
                count = int(head[1:].strip() or 0)  # an empty line is a keepalive
                words = [lines.readline() and lines.readline().strip().upper() for _ in range(count)]
                connection.sendall(self.reply(words))

    def reply(self, words):
        if not words or words[:2] == [b"REPLCONF", b"ACK"]:
            return b""
        if words[:2] == [b"PSYNC", b"?"]:
            return b"+FULLRESYNC %b 0\r\n$%d\r\n%b%b" % (b"a" * 40, len(self.snapshot), self.snapshot, self.stream)
        return {b"PSYNC": b"+CONTINUE\r\n", b"PING": b"+PONG\r\n"}.get(words[0], b"+OK\r\n")
