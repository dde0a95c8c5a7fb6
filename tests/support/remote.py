"""Another site's SMTP server, on loopback. It takes all mail and records it, except where its table of rules says otherwise.

    with Remote([Rule("RCPT", "550 5.1.1 no such user", match="nobody@"), Rule("dot", DROP, nth=1)]) as remote:
        server = pillarbox.Server(remote.settings())
        ...
        message, = remote.wait_messages(1)

A rule names a stage and what happens there in place of the usual reply. The first rule that fits counts; `remote.rules` may be changed
at any time.

    stage                               when                                      `match` is looked for in
    connect, banner                     before and after implicit TLS             the peer's address
    EHLO HELO STARTTLS MAIL RCPT DATA   the command has come                      the command's line
    RSET NOOP QUIT
    AUTH                                the credentials have come                 the command's line
    handshake                           in place of the TLS handshake             the peer's address
    body                                the first line or chunk has come          that line or chunk
    dot                                 the message is whole (also BDAT LAST)     the message

    action
    "451 4.3.0 text"     a reply; "\\n" separates its lines. With 2xx or 3xx the command takes effect, and 421 ends the connection
    b"garbage"           these octets, as they are
    DROP, RESET          the connection ends, by FIN or by RST
    Stall(s, then)       nothing is read or written for s seconds, or until release(); then the action `then`, or what is usual
    STALL                the same without a time

A reply or garbage at connect, handshake or body also ends the connection.
"""

import base64
import contextlib
import dataclasses
import enum
import ipaddress
import re
import socket
import ssl
import struct
import threading
import time
from typing import Callable, Container, Iterable, Optional, TypeVar, Union

WAIT_S = 60
EXTENSIONS = ("PIPELINING", "8BITMIME", "SMTPUTF8", "ENHANCEDSTATUSCODES", "SIZE")
STAGES = "connect banner EHLO HELO STARTTLS handshake AUTH MAIL RCPT DATA body dot RSET NOOP QUIT".split()
PATH = re.compile(r'(?:MAIL FROM|RCPT TO):<((?:"(?:[^"\\]|\\.)*"|[^">])*)>((?: \S+)*)', re.IGNORECASE)
T = TypeVar("T")


class End(enum.Enum):
    DROP = enum.auto()
    RESET = enum.auto()


@dataclasses.dataclass(frozen=True)
class Stall:
    seconds: Optional[float] = None
    then: Union[str, bytes, End, None] = None


DROP, RESET, STALL = End.DROP, End.RESET, Stall()
Action = Union[str, bytes, End, Stall]


@dataclasses.dataclass
class Rule:
    stage: str
    action: Action
    nth: Union[int, Container[int], None] = None  # of the occurrences that match, over all connections, from 1; None: each
    match: str = ""
    seen: int = dataclasses.field(default=0, init=False)

    def __post_init__(self) -> None:
        if self.stage not in STAGES:
            raise ValueError(f"no stage {self.stage}")

    def count(self, stage: str, subject: bytes) -> bool:
        """Counts an occurrence, and says whether the rule fits it."""
        if stage != self.stage or self.match.encode() not in subject:
            return False
        self.seen += 1
        return self.nth is None or self.seen in ((self.nth,) if isinstance(self.nth, int) else self.nth)


@dataclasses.dataclass
class Connection:
    """Times, here and in Message, are of time.monotonic()."""
    peer: str
    opened: float
    closed: Optional[float] = None
    helo: Optional[str] = None
    tls: Optional[str] = None  # "TLSv1.3"
    sni: Optional[str] = None
    login: Optional[tuple[str, str, str]] = None  # mechanism, user and password as they came, right or wrong
    commands: list[str] = dataclasses.field(default_factory=list, repr=False)
    pipelined: bool = False  # a command came before the one in front of it was answered


@dataclasses.dataclass
class Message:
    connection: Connection
    begun: float
    sender: str
    parameters: dict[str, str]  # of MAIL: {"BODY": "8BITMIME", "SMTPUTF8": ""}
    recipients: list[str] = dataclasses.field(default_factory=list)  # those that were accepted
    rcpt_parameters: dict[str, dict[str, str]] = dataclasses.field(default_factory=dict)
    raw: bytes = dataclasses.field(default=b"", repr=False)  # as on the wire, without the line of the final dot
    data: bytes = dataclasses.field(default=b"", repr=False)  # without dot-stuffing
    ended: float = 0  # when the final dot was read


class Remote:
    """Listens from its creation until close().

    certificate: (certificate, key) as Authority.issue() returns them. With it STARTTLS is offered, unless implicit_tls is set.
    users: {name: password}. With them AUTH is offered, also in clear, and MAIL needs it.
    tls: changes the context of each handshake, for a server with other versions or ciphers.
    extensions: the other lines of the reply to EHLO, such as EXTENSIONS + ("DSN", "CHUNKING").
    """

    def __init__(self, rules: Iterable[Rule] = (), *, host: str = "127.0.0.1", port: int = 0, name: str = "mx.remote.test",
                 extensions: Iterable[str] = EXTENSIONS, certificate: Optional[tuple[str, str]] = None, implicit_tls: bool = False,
                 users: Optional[dict[str, str]] = None, mechanisms: Iterable[str] = ("PLAIN", "LOGIN"),
                 tls: Callable[[ssl.SSLContext], None] = lambda _context: None) -> None:
        if not ipaddress.ip_address(host).is_loopback:
            raise ValueError(f"{host} is not a loopback address")
        self.rules, self.extensions, self.mechanisms = list(rules), list(extensions), list(mechanisms)
        self.host, self.name, self.certificate, self.implicit_tls, self.users = host, name, certificate, implicit_tls, users
        self.adjust_tls = tls
        self.messages: list[Message] = []  # those that it took
        self.offered: list[Message] = []  # all that came whole, whatever happened at the dot
        self.connections: list[Connection] = []  # all so far
        self.open_now = self.open_most = self.stalled = 0
        self.changed = threading.Condition()  # guards all of the above
        self._releases = 0
        self._closed = False
        self._sessions: set[_Session] = set()
        self._listener = socket.create_server((host, port), family=socket.AF_INET6 if ":" in host else socket.AF_INET, backlog=1024)
        self._listener.settimeout(None)
        self.port: int = self._listener.getsockname()[1]
        self._acceptor = threading.Thread(target=self._accept, daemon=True)
        self._acceptor.start()

    def __enter__(self) -> "Remote":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Ends all connections. The port refuses new ones, and the records stay."""
        with self.changed:
            self._closed = True
            self.changed.notify_all()
        _shut(self._listener)
        self._acceptor.join(WAIT_S)
        self._listener.close()
        self.hang_up()

    def hang_up(self) -> None:
        """Ends the connections that are open."""
        with self.changed:
            for session in self._sessions:
                _shut(session.tcp)

    def release(self) -> None:
        """Ends the stalls that have begun."""
        with self.changed:
            self._releases += 1
            self.changed.notify_all()

    def settings(self) -> dict[str, str]:
        """With these a test's server sends all its outgoing mail here, in clear."""
        return {"relay.enabled": "true", "relay.smarthost": self.host, "relay.port": str(self.port), "relay.tls": "off"}

    def commands(self, verb: str = "") -> list[str]:
        return [line for c in self.connections for line in c.commands if line.upper().startswith(verb)]

    def messages_to(self, address: str) -> list[Message]:
        return [m for m in self.messages if address in m.recipients]

    def wait(self, condition: Callable[[], T], what: str = "a condition", seconds: float = WAIT_S) -> T:
        """The first true value of a condition on this server's records, such as `lambda: remote.stalled == 2`."""
        with self.changed:
            value = self.changed.wait_for(condition, seconds)
        if not value:
            raise AssertionError(f"{self.host}:{self.port} waited {seconds} s for {what}; it has had {len(self.connections)} connections, "
                                 f"{len(self.messages)} messages, and last {self.commands()[-10:]}")
        return value

    def wait_messages(self, count: int = 1, to: Optional[str] = None, seconds: float = WAIT_S) -> list[Message]:
        """All messages that it took, or those for one address, once there are `count`."""
        def taken() -> list[Message]:
            return self.messages if to is None else self.messages_to(to)
        self.wait(lambda: len(taken()) >= count, f"{count} messages to {to or 'anybody'}", seconds)
        return list(taken())

    def wait_commands(self, verb: str, count: int = 1, seconds: float = WAIT_S) -> list[str]:
        self.wait(lambda: len(self.commands(verb)) >= count, f"{count} times {verb}", seconds)
        return self.commands(verb)

    def _accept(self) -> None:
        while not self._closed:
            try:
                tcp, peer = self._listener.accept()
            except OSError:
                continue
            session = _Session(self, tcp, Connection(peer[0], time.monotonic()))
            with self.changed:
                self._sessions.add(session)
                self.connections.append(session.connection)
                self.open_now += 1
                self.open_most = max(self.open_most, self.open_now)
            threading.Thread(target=self._serve, args=(session,), daemon=True).start()

    def _serve(self, session: "_Session") -> None:
        try:
            with contextlib.suppress(OSError, EOFError):
                session.run()
        finally:
            self._count_closed(session.connection)
            with self.changed:
                self._sessions.remove(session)
            session.stream.close()
            session.tcp.close()

    def _count_closed(self, connection: Connection) -> None:
        with self.changed:
            if connection.closed is None:
                connection.closed = time.monotonic()
                self.open_now -= 1
                self.changed.notify_all()

    def _action(self, stage: str, subject: bytes) -> Union[str, bytes, End, None]:
        """What the rules say for this occurrence of a stage, after any stall."""
        with self.changed:
            self.changed.notify_all()
            actions = [rule.action for rule in self.rules if rule.count(stage, subject)]
            action = actions[0] if actions else None
            if not isinstance(action, Stall):
                return action
            releases = self._releases
            self.stalled += 1
            self.changed.wait_for(lambda: self._closed or self._releases != releases, action.seconds)
            self.stalled -= 1
            self.changed.notify_all()
            return DROP if self._closed else action.then


def _shut(s: socket.socket) -> None:
    with contextlib.suppress(OSError):
        s.shutdown(socket.SHUT_RDWR)


def _parameters(words: str) -> dict[str, str]:
    return {name.upper(): value for name, _, value in (word.partition("=") for word in words.split())}


class _Session:
    """One connection, in a thread of its own. EOFError ends it."""

    def __init__(self, remote: Remote, tcp: socket.socket, connection: Connection) -> None:
        tcp.settimeout(None)
        tcp.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.remote, self.tcp, self.stream, self.connection = remote, tcp, tcp, connection
        self.input = bytearray()
        self.message: Optional[Message] = None
        self.authenticated = False

    def run(self) -> None:
        verbs = {"EHLO": self.hello, "HELO": self.hello, "STARTTLS": self.starttls, "AUTH": self.auth, "MAIL": self.mail,
                 "RCPT": self.rcpt, "DATA": self.data, "BDAT": self.bdat, "RSET": self.rset, "NOOP": self.noop, "QUIT": self.quit}
        self.pass_by("connect", self.connection.peer.encode())
        if self.remote.implicit_tls:
            self.handshake()
        self.answer("banner", self.connection.peer, f"220 {self.remote.name} ESMTP")
        while True:
            line = self.line()
            verb = line.partition(" ")[0].upper()
            self.connection.pipelined |= bool(self.input) and verb != "BDAT"
            self.connection.commands.append(line)
            verbs.get(verb, self.unknown)(line)

    # --- reading and writing ---

    def fill(self) -> None:
        more = self.stream.recv(65536)
        if not more:
            raise EOFError
        self.input += more

    def find(self, end: bytes) -> int:
        start = 0
        while (at := self.input.find(end, start)) < 0:
            start = max(0, len(self.input) - len(end))
            self.fill()
        return at + len(end)

    def take(self, count: int) -> bytes:
        while len(self.input) < count:
            self.fill()
        taken = bytes(self.input[:count])
        del self.input[:count]
        return taken

    def line(self) -> str:
        return self.take(self.find(b"\r\n"))[:-2].decode(errors="replace")

    def do(self, action: Union[str, bytes, End]) -> None:
        if action is RESET:
            self.tcp.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        if isinstance(action, End):
            raise EOFError
        if isinstance(action, bytes):
            self.stream.sendall(action)
            return
        last = action.startswith(("221", "421"))
        if last:  # before the client can know, so that its next connection is not counted beside this one
            self.remote._count_closed(self.connection)
        self.stream.sendall(re.sub(r"\r?\n", "\r\n", action + "\n").encode())
        if last:
            raise EOFError

    def answer(self, stage: str, subject: str, usual: str) -> bool:
        """Replies, and says whether the command takes effect."""
        action = self.remote._action(stage, subject.encode()) or usual
        self.do(action)
        return isinstance(action, str) and action.startswith(("2", "3"))

    def pass_by(self, stage: str, subject: bytes) -> None:
        """A stage at which a server usually says nothing."""
        if action := self.remote._action(stage, subject):
            self.do(action)
            raise EOFError

    def handshake(self) -> None:
        self.pass_by("handshake", self.connection.peer.encode())
        if self.remote.certificate is None:
            raise EOFError
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*self.remote.certificate)
        self.remote.adjust_tls(context)
        context.sni_callback = lambda _socket, name, _context: setattr(self.connection, "sni", name)
        self.stream = context.wrap_socket(self.tcp.dup(), server_side=True)  # hang_up() needs a socket that TLS does not own
        self.connection.tls = self.stream.version()
        self.connection.helo, self.message, self.authenticated = None, None, False
        self.input.clear()

    # --- commands ---

    def offers_starttls(self) -> bool:
        return self.remote.certificate is not None and self.connection.tls is None

    def hello(self, line: str) -> None:
        verb, lines = line[:4].upper(), [self.remote.name]
        if verb == "EHLO":
            lines += self.remote.extensions
            lines += ["STARTTLS"] if self.offers_starttls() else []
            lines += ["AUTH " + " ".join(self.remote.mechanisms)] if self.remote.users else []
        if self.answer(verb, line, "".join(f"250-{text}\n" for text in lines[:-1]) + f"250 {lines[-1]}"):
            self.connection.helo, self.message = line[5:], None

    def starttls(self, line: str) -> None:
        if self.answer("STARTTLS", line, "220 2.0.0 go ahead" if self.offers_starttls() else "502 5.5.1 not offered"):
            self.handshake()

    def response(self, challenge: bytes, initial: list[str]) -> str:
        if not initial:
            self.do("334 " + base64.b64encode(challenge).decode())
        return base64.b64decode(initial[0] if initial else self.line(), validate=True).decode()

    def auth(self, line: str) -> None:
        mechanism, *initial = line[5:].split(" ")
        if not self.remote.users or mechanism not in self.remote.mechanisms:
            return self.do("504 5.5.4 not offered")
        try:
            if mechanism == "PLAIN":
                _, user, password = self.response(b"", initial).split("\0")
            else:
                user, password = self.response(b"Username:", initial), self.response(b"Password:", [])
        except ValueError:
            return self.do("501 5.5.2 cannot decode that")
        self.connection.login = (mechanism, user, password)
        right = self.remote.users.get(user) == password
        self.authenticated = self.answer("AUTH", line, "235 2.7.0 welcome" if right else "535 5.7.8 wrong credentials")

    def mail(self, line: str) -> None:
        path = PATH.fullmatch(line)
        if path is None:
            self.do("501 5.5.4 bad syntax")
        elif self.connection.helo is None or self.message is not None:
            self.do("503 5.5.1 bad sequence")
        elif self.remote.users and not self.authenticated:
            self.do("530 5.7.0 authenticate first")
        elif self.answer("MAIL", line, "250 2.1.0 ok"):
            self.message = Message(self.connection, time.monotonic(), path[1], _parameters(path[2]))

    def rcpt(self, line: str) -> None:
        path = PATH.fullmatch(line)
        if path is None:
            self.do("501 5.5.4 bad syntax")
        elif self.message is None:
            self.do("503 5.5.1 MAIL first")
        elif self.answer("RCPT", line, "250 2.1.5 ok"):
            self.message.recipients.append(path[1])
            self.message.rcpt_parameters[path[1]] = _parameters(path[2])

    def data(self, line: str) -> None:
        if self.answer("DATA", line, "354 go ahead" if self.message and self.message.recipients else "554 5.5.1 no valid recipients"):
            first = self.find(b"\r\n")
            self.pass_by("body", bytes(self.input[:first]))
            self.input[:0] = b"\r\n"  # so the first line begins like every other
            lines = self.take(self.find(b"\r\n.\r\n"))[:-3]
            if self.message:
                self.message.raw, self.message.data = lines[2:], lines.replace(b"\r\n.", b"\r\n")[2:]
            self.dot()

    def bdat(self, line: str) -> None:
        words = re.fullmatch(r"BDAT (\d+)( LAST)?", line.upper())
        if words is None or "CHUNKING" not in self.remote.extensions:
            return self.unknown(line)
        chunk = self.take(int(words[1]))
        if self.message is None or not self.message.recipients:
            return self.do("554 5.5.1 no valid recipients")
        if not self.message.raw:
            self.pass_by("body", chunk)
        self.message.raw = self.message.data = self.message.raw + chunk
        return self.dot() if words[2] else self.do("250 2.0.0 go on")

    def dot(self) -> None:
        message, self.message = self.message, None
        if message is None or not message.recipients:
            return self.do("554 5.5.1 no valid recipients")
        message.ended = time.monotonic()
        self.remote.offered.append(message)
        action = self.remote._action("dot", message.data) or "250 2.0.0 taken"
        if isinstance(action, str) and action.startswith("2"):  # taken, whether or not the reply arrives
            with self.remote.changed:
                self.remote.messages.append(message)
                self.remote.changed.notify_all()
        self.do(action)

    def rset(self, line: str) -> None:
        if self.answer("RSET", line, "250 2.0.0 ok"):
            self.message = None

    def noop(self, line: str) -> None:
        self.answer("NOOP", line, "250 2.0.0 ok")

    def quit(self, line: str) -> None:
        self.answer("QUIT", line, "221 2.0.0 bye")
        raise EOFError

    def unknown(self, _line: str) -> None:
        self.do("500 5.5.1 unknown command")
