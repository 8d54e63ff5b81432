"""A blocking RESP client. It never reconnects, retries or follows a redirect, so a test sees each reply."""
import socket


class Gone(Exception):
    """The connection ended, was refused or fell silent."""


class Silent(Gone):
    """No reply within the client's patience."""


class ErrorReply(Exception):
    @property
    def code(self):
        return str(self).split(" ", 1)[0]


def connect(address, timeout):
    """`address`: (host, port), or the path of a unix socket."""
    if not isinstance(address, str):
        connection = socket.create_connection(address, timeout=timeout)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return connection
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(timeout)
        connection.connect(address)
        return connection.dup()


def encode(commands):
    out = bytearray()
    for command in commands:
        out += b"*%d\r\n" % len(command)
        for word in command:
            word = word if isinstance(word, bytes) else str(word).encode()
            out += b"$%d\r\n%s\r\n" % (len(word), word)
    return bytes(out)


class Client:
    """One connection, commands in order. RESP2, and RESP3 after HELLO 3: maps as dict, sets and pushes as list."""

    status_prefix = b""

    def __init__(self, address, timeout=8.0):
        self.address = address
        try:
            self.socket = connect(address, timeout)
        except OSError as error:
            raise Gone(error) from error
        self.input = self.socket.makefile("rb")

    def send(self, commands):
        try:
            self.socket.sendall(encode(commands))
        except OSError as error:
            raise Gone(error) from error

    def read(self):
        try:
            line = self.input.readline()
            if not line.endswith(b"\r\n"):
                raise Gone("connection closed")
            kind, rest = line[:1], line[1:-2]
            if kind == b"+":
                return self.status_prefix + rest
            if kind == b"-":
                return ErrorReply(rest.decode())
            if kind == b":":
                return int(rest)
            if kind == b"_":
                return None
            if kind == b"#":
                return rest == b"t"
            if kind == b",":
                return float(rest)
            if kind in b"$=":
                if int(rest) < 0:
                    return None
                body = self.input.read(int(rest) + 2)
                if len(body) != int(rest) + 2:
                    raise Gone("connection closed")
                return body[4:-2] if kind == b"=" else body[:-2]
            if kind in b"*~>":
                return None if int(rest) < 0 else [self.read() for _ in range(int(rest))]
            if kind == b"%":
                return {Client.read(self).decode(): self.read() for _ in range(int(rest))}
        except TimeoutError as error:
            raise Silent(error) from error
        except OSError as error:
            raise Gone(error) from error
        raise AssertionError(f"not a reply: {line!r}")

    def ask(self, *command):
        """Returns an error reply, where call() raises it."""
        self.send([command])
        return self.read()

    def call(self, *command):
        reply = self.ask(*command)
        if isinstance(reply, ErrorReply):
            raise reply
        return reply

    def pipeline(self, commands, chunk=1000):
        replies = []
        for at in range(0, len(commands), chunk):
            part = commands[at:at + chunk]
            self.send(part)
            replies += [self.read() for _ in part]
        return replies

    def close(self):
        self.input.close()
        self.socket.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class TextClient(Client):
    """Returns RESP2 strings as text, and keeps the sign of a status or an error: `client("PING") == "+PONG"`."""

    status_prefix = b"+"
    __call__ = Client.ask

    def __init__(self, address, timeout=120):
        super().__init__(address, timeout)

    def read(self):
        reply = super().read()
        if isinstance(reply, ErrorReply):
            return f"-{reply}"
        return reply.decode() if isinstance(reply, bytes) else reply


def as_map(reply):
    return {reply[i].decode(): reply[i + 1] for i in range(0, len(reply), 2)}


def checked(replies):
    errors = [reply for reply in replies if isinstance(reply, ErrorReply)]
    assert not errors, f"{len(errors)} errors, such as {errors[0]}"
    return replies


def scan(client, between=lambda: None, count=50):
    names, cursor = [], b"0"
    while True:
        cursor, some = client.call("SCAN", cursor, "COUNT", count)
        names += some
        if cursor == b"0":
            return names
        between()
