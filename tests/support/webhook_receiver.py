"""A receiver of webhooks on loopback, which keeps each request and answers as the test says."""

import http.server
import json
import ssl
import threading
from typing import Any, Callable

from polling import eventually


Event = dict[str, Any]


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        status = self.server.answer(event := json.loads(body))
        self.server.requests.append({**event, "headers": self.headers, "body": body, "path": self.path})
        if status is None:
            while not self.server.closed.wait(0.1):
                self.wfile.write(b"H")
            return
        self.send_response(status)
        for name, value in self.server.fields.items():
            self.send_header(name, value)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


class Receiver(http.server.ThreadingHTTPServer):
    """`answer` gives the status for an event. With None the answer trickles, and never ends."""

    def __init__(self, answer: Callable[[Event], int | None] = lambda _: 200, certificate: tuple[str, str] | None = None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.answer, self.requests, self.closed = answer, [], threading.Event()
        self.fields = {"Location": "/elsewhere"}
        self.url = f"http{'s' if certificate else ''}://127.0.0.1:{self.server_port}/events"
        if certificate:
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(*certificate)
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.closed.set()
        self.shutdown()
        self.server_close()

    def handle_error(self, *_: object) -> None:
        """The sender hangs up, or is killed."""

    def got(self, count: int) -> list[Event]:
        eventually(lambda: len(self.requests) >= count, f"{count} requests")
        return list(self.requests)
