"""A milter on a socket in the file system. It records what it is told, and answers as a test says."""

import contextlib
import socket
import struct
import threading
from typing import Callable, Optional

# What a milter may ask for in the negotiation.
NO_CONNECT, NO_HELO, NO_MAIL, NO_RCPT, NO_BODY, NO_FIELDS, NO_HEADER_END, NO_DATA = 1, 2, 4, 8, 0x10, 0x20, 0x40, 0x200
SKIP, LEADING_SPACE = 0x400, 0x100000
UNANSWERED = {"C": 0x1000, "H": 0x2000, "M": 0x4000, "R": 0x8000, "T": 0x10000, "L": 0x80, "N": 0x40000, "B": 0x80000}


def packet(letter: str, *parts: object) -> bytes:
    """Numbers take 32 bits, strings get their NUL, and bytes stay as they are."""
    data = b"".join(struct.pack("!I", p) if isinstance(p, int) else p if isinstance(p, bytes) else f"{p}\0".encode() for p in parts)
    return struct.pack("!I", len(data) + 1) + letter.encode() + data


class Milter:
    """Serves one connection at a time until close(), or all at once while `is_parallel` is set."""

    def __init__(self, path: str) -> None:
        self.script()
        self._listener = socket.create_server(path, family=socket.AF_UNIX)
        self._listener.settimeout(None)
        self._thread = threading.Thread(target=self._accept, daemon=True)
        self._thread.start()

    def script(self, answer: Callable[[str, bytes], Optional[bytes]] = lambda letter, data: None, version: int = 6, steps: int = 0,
               actions: int = 0x33) -> None:
        """answer: the packets for a step. None continues, and b"" hangs up."""
        self.answer, self.version, self.steps, self.actions = answer, version, steps, actions
        self.heard: list[tuple[str, bytes]] = []
        self.is_parallel = False

    def told(self, letter: str) -> list[bytes]:
        return [data for heard, data in self.heard if heard == letter]

    def letters(self) -> str:
        """Of the steps."""
        return "".join(letter for letter, _ in self.heard if letter not in "ODQ")

    def close(self) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        self._thread.join()
        self._listener.close()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                server = threading.Thread(target=self._serve, args=(self._listener.accept()[0],), daemon=True)
                server.start()
                if not self.is_parallel:
                    server.join()

    def _serve(self, connection: socket.socket) -> None:
        with connection, contextlib.suppress(OSError), connection.makefile("rb") as stream:
            while len(length := stream.read(4)) == 4:
                whole = stream.read(int.from_bytes(length, "big"))
                letter, data = chr(whole[0]), whole[1:]
                if letter == "Q":
                    return
                self.heard.append((letter, data))
                if letter == "D" or self.steps & UNANSWERED.get(letter, 0):
                    continue
                if letter == "O" and struct.unpack("!III", data)[1] & self.actions != self.actions:
                    return  # as libmilter does
                reply = self.answer(letter, data)
                if reply == b"":
                    return
                connection.sendall(reply or (packet("O", self.version, self.actions, self.steps) if letter == "O" else packet("c")))
