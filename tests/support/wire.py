"""A client that says exactly the octets a test gives it, and reads replies with a bound on time."""

import base64
import re
import socket
import ssl
import zlib
from typing import NamedTuple

TIMEOUT_S = 60


class Closed(EOFError):
    """The server closed the connection."""


class Wire:
    def __init__(self, port, tls=None, timeout=TIMEOUT_S, sock=None):
        self.sock = sock or socket.create_connection(("127.0.0.1", port), timeout=timeout)
        self.pending = b""
        if tls is not None:
            self.start_tls(tls)

    def start_tls(self, context):
        self.sock = context.wrap_socket(self.sock, server_hostname="localhost")

    def send(self, octets):
        self.sock.sendall(octets if isinstance(octets, bytes) else octets.encode())

    def send_slowly(self, octets):
        """One octet a packet: the server sees every split."""
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for i in range(len(octets)):
            self.send(octets[i:i + 1])

    def _more(self):
        got = self.sock.recv(65536)
        if not got:
            raise Closed(self.pending)
        self.pending += got

    def line(self):
        """The next line without its CRLF."""
        while b"\r\n" not in self.pending:
            self._more()
        line, self.pending = self.pending.split(b"\r\n", 1)
        return line

    def octets(self, n):
        while len(self.pending) < n:
            self._more()
        got, self.pending = self.pending[:n], self.pending[n:]
        return got

    def closed(self):
        """Whether the server has closed, after whatever it still sends."""
        try:
            while True:
                self._more()
        except (Closed, ConnectionError, ssl.SSLError):
            return True
        except socket.timeout:
            return False

    def close(self):
        self.sock.close()

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        self.close()


class Smtp(Wire):
    def reply(self):
        """(code, lines) of one reply."""
        lines = []
        while True:
            line = self.line()
            lines.append(line.decode("utf-8", "replace"))
            if line[3:4] != b"-":
                return int(line[:3]), lines

    def ask(self, command):
        self.send(command if isinstance(command, bytes) else command.encode() + b"\r\n")
        return self.reply()

    @classmethod
    def greeted(cls, port, verb="EHLO", **kw):
        c = cls(port, **kw)
        code, lines = c.reply()
        assert code == 220, lines
        code, lines = c.ask(f"{verb} client.example.test")
        assert code == 250, lines
        c.capabilities = [l[4:] for l in lines]
        return c


class Pop3(Wire):
    def ask(self, command):
        self.send(command.encode() + b"\r\n")
        return self.line()

    def lines(self):
        """A multi-line reply's lines, unstuffed."""
        out = []
        while True:
            line = self.line()
            if line == b".":
                return out
            out.append(line[1:] if line.startswith(b".") else line)


class Deflating:
    """A socket after IMAP's COMPRESS. Each send ends with this flush, and leaves in packets of `piece` octets."""

    def __init__(self, raw, flush):
        self.raw, self.flush, self.piece, self.received = raw, flush, None, 0
        self.deflater, self.inflater = zlib.compressobj(wbits=-15), zlib.decompressobj(wbits=-15)
        raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def sendall(self, octets):
        packed = self.deflater.compress(octets) + self.deflater.flush(self.flush)
        if self.flush == zlib.Z_FINISH:
            self.deflater = zlib.compressobj(wbits=-15)
        piece = self.piece or len(packed)
        for at in range(0, len(packed), piece):
            self.raw.sendall(packed[at:at + piece])

    def recv(self, n):
        while packed := self.raw.recv(n):
            self.received += len(packed)
            if plain := self.inflater.decompress(packed):
                return plain
        return b""

    def __getattr__(self, name):
        return getattr(self.raw, name)


class Imap(Wire):
    """reply() gives the untagged responses before a tagged one, each as octets with literals in place."""

    def __init__(self, *a, **kw):
        super().__init__(*a, **kw)
        self.number = 0
        self.greeting = self.response()

    def response(self):
        """One response: a line, and after each literal the rest of the line."""
        whole = b""
        while True:
            line = self.line()
            whole += line + b"\r\n"
            m = re.search(rb"\{(\d+)\+?\}$", line)
            if not m:
                return whole[:-2]
            whole += self.octets(int(m.group(1)))

    def tag(self):
        self.number += 1
        return b"t%d" % self.number

    def finish(self, tag):
        """(status word, text, untagged) of the command with this tag."""
        untagged = []
        while True:
            r = self.response()
            if r.startswith(tag + b" "):
                status, _, text = r[len(tag) + 1:].partition(b" ")
                return status.decode(), text.decode("utf-8", "replace"), untagged
            untagged.append(r)

    def ask(self, command):
        tag = self.tag()
        self.send(tag + b" " + (command if isinstance(command, bytes) else command.encode()) + b"\r\n")
        return self.finish(tag)

    def must(self, command):
        status, text, untagged = self.ask(command)
        assert status == "OK", (command, status, text)
        return untagged

    def login(self, address, password):
        return self.must(f'LOGIN "{address}" "{password}"')

    def start_deflate(self, flush=zlib.Z_SYNC_FLUSH):
        self.sock = Deflating(self.sock, flush)
        self.pending = self.sock.inflater.decompress(self.pending)

    def compress(self, flush=zlib.Z_SYNC_FLUSH):
        self.must("COMPRESS DEFLATE")
        self.start_deflate(flush)

    def append(self, mailbox, octets, flags=""):
        return self.must(b'APPEND "%s" %s{%d+}\r\n%s' % (mailbox.encode(), flags.encode(), len(octets), octets))


class SieveReply(NamedTuple):
    status: str  # OK, NO or BYE
    code: str    # the response code, without its arguments
    text: str
    lines: list[list[bytes]]  # the words of each line before it


class ManageSieve(Wire):
    """RFC 5804. It takes from the server only what the grammar allows."""

    WORD = re.compile(rb'"((?:[^"\\\0\r\n]|\\["\\]){0,1024})"|\{(\d+)\}$|([A-Z/-]+|[()])')

    def __init__(self, port: int = 0, sock: socket.socket | None = None) -> None:
        super().__init__(port, sock=sock)
        self.greeting = self.reply()

    def starttls(self, context: ssl.SSLContext, host: str = "localhost") -> SieveReply:
        """The capabilities that follow the handshake."""
        self.must("STARTTLS")
        self.sock = context.wrap_socket(self.sock, server_hostname=host)
        return self.reply()

    def words(self) -> tuple[bool, list[bytes]]:
        """Whether the next line begins with a string, and its words."""
        line, words = self.line(), []
        is_data = line[:1] in (b'"', b"{")
        while line:
            m = self.WORD.match(line)
            assert m, line
            if m[2]:
                words.append(self.octets(int(m[2])))
                line = self.line().removeprefix(b" ")
            else:
                words.append(m[3] or re.sub(r"\\(.)", r"\1", m[1].decode()).encode())
                line = line[m.end():].removeprefix(b" ")
        return is_data, words

    def reply(self) -> SieveReply:
        lines = []
        is_data, words = self.words()
        while is_data:
            lines.append(words)
            is_data, words = self.words()
        return SieveReply(words[0].decode(), words[2].decode() if len(words) > 2 else "", words[-1].decode(), lines)

    @staticmethod
    def command(name: str, *arguments: str | bytes | int) -> bytes:
        """Texts are quoted, and octets are literals."""
        def word(a: str | bytes | int) -> bytes:
            if isinstance(a, str):
                return b'"%s"' % re.sub(r'["\\]', r"\\\g<0>", a).encode()
            return b"%d" % a if isinstance(a, int) else b"{%d+}\r\n%s" % (len(a), a)
        return b" ".join([name.encode(), *map(word, arguments)]) + b"\r\n"

    def ask(self, name: str, *arguments: str | bytes | int) -> SieveReply:
        self.send(self.command(name, *arguments))
        return self.reply()

    def must(self, name: str, *arguments: str | bytes | int) -> list[list[bytes]]:
        reply = self.ask(name, *arguments)
        assert reply.status == "OK", (name, reply)
        return reply.lines

    @staticmethod
    def plain(address: str, password: str, acting_for: str = "") -> str:
        return base64.b64encode(f"{acting_for}\0{address}\0{password}".encode()).decode()

    def login(self, address: str, password: str) -> None:
        self.must("AUTHENTICATE", "PLAIN", self.plain(address, password))

    def install(self, script: str, name: str = "main") -> None:
        """Stores and activates it. For an account's first script that takes up to five seconds."""
        self.must("PUTSCRIPT", name, script.encode())
        self.must("SETACTIVE", name)
