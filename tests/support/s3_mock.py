"""An S3 server in memory, with one bucket. It checks signatures and MD5, and has only the requests that the tested engines share."""

import base64
import hashlib
import hmac
import http.server
import itertools
import os
import re
import secrets
import socket
import socketserver
import ssl
import sys
import threading
import time
from typing import Callable, NamedTuple
from urllib.parse import parse_qsl, quote, unquote
from xml.etree import ElementTree
from xml.sax.saxutils import escape

import certificates

BUCKET, REGION = "mail", "test-1"
PAGE_ITEMS = 7
AUTHORIZATION = re.compile(r"AWS4-HMAC-SHA256 Credential=(?P<id>\w+)/(?P<scope>[^,]+), ?SignedHeaders=(?P<names>[^,]+), ?Signature=(?P<signature>\w+)")
FAULTS = ["", "", "throttle", "", "", "error", "", "", "no answer", "", "", "half an answer"]


class Request(NamedTuple):
    method: str  # "LIST" for a page of a listing, whose key is the prefix; "POST" for a deletion of many objects, which has no key
    key: str
    status: int
    bytes: int  # of the request's body for PUT, else of the answer's


class Refusal(Exception):
    """Its arguments are the status and S3's code."""


def write_credentials(path: str, key_id: str, secret: str, region: str, ca_bundle: str = "") -> str:
    with open(f"{path}.new", "w") as f:
        f.write(f"[default]\naws_access_key_id = {key_id}\naws_secret_access_key = {secret}\nregion = {region}\n")
        if ca_bundle:
            f.write(f"ca_bundle = {ca_bundle}\n")
    os.replace(f"{path}.new", path)
    return path


def signature(secret: str, scope: str, method: str, target: str, fields: dict[str, str]) -> str:
    """Signature V4. `fields` are the signed ones, with names in lower case."""
    path, _, query = target.partition("?")
    query = "&".join(f"{quote(name, safe='')}={quote(value, safe='')}" for name, value in sorted(parse_qsl(query, True)))
    names = sorted(fields)
    request = "\n".join([method, quote(unquote(path)), query, *(f"{n}:{fields[n]}" for n in names), "", ";".join(names), fields["x-amz-content-sha256"]])
    text = "\n".join(["AWS4-HMAC-SHA256", fields["x-amz-date"], scope, hashlib.sha256(request.encode()).hexdigest()])
    key = f"AWS4{secret}".encode()
    for part in [*scope.split("/"), text]:
        key = hmac.digest(key, part.encode(), "sha256")
    return key.hex()


class Mock(socketserver.ThreadingTCPServer):
    """Serves on a free loopback port until close(). With `tls_folder` it speaks TLS, and keeps its certificates below that folder.

    mode    "ok"; "down": connections close without an answer; "flaky": every third request meets one of FAULTS
    locked  deleting, and replacing with other bytes, get 403
    versioned  a deletion is answered with a delete marker
    before  is called with method and key before a request is served, outside the lock
    delay_s every request waits this long
    refuse  is called with the connection's handler, method and key, and may return the status and code of a refusal. It is
            also called with "DELETE" for each key of a POST
    trickle if not 0, answers are sent at this many bytes per second
    classes storage classes by key; downloading such an object gets InvalidObjectState, unless its key is in `thawed`
    unlisted  a regular expression for the keys that listings leave out, as those of a busy store do
    log     the requests that were served
    """
    daemon_threads, request_queue_size = True, 256

    def __init__(self, tls_folder: str | None = None, address: tuple[str, int] = ("127.0.0.1", 0)) -> None:
        super().__init__(address, Handler)
        self.objects: dict[str, bytes] = {}
        self.classes: dict[str, str] = {}
        self.thawed: set[str] = set()
        self.log: list[Request] = []
        self.mode, self.locked, self.versioned = "ok", False, False
        self.page_items = PAGE_ITEMS
        self.delay_s = 0.0
        self.trickle = 0
        self.unlisted = ""
        self.refuse: Callable[[Handler, str, str], tuple[int, str] | None] | None = None
        self.before: Callable[[str, str], object] | None = None
        self.lock, self.faults = threading.Lock(), itertools.cycle(FAULTS)
        self.key_id, self.secret = secrets.token_hex(10), secrets.token_hex(20)
        self._tls: ssl.SSLContext | None = None
        self._ca = ""
        if tls_folder:
            folder = os.path.abspath(f"{tls_folder}/s3-mock-{self.server_address[1]}")
            os.makedirs(folder, exist_ok=True)
            authority = certificates.Authority(folder)
            self._tls, self._ca = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), authority.ca
            self._tls.load_cert_chain(*authority.issue("s3"))
        threading.Thread(target=self.serve_forever, args=(0.1,), daemon=True).start()

    def url(self, prefix: str) -> str:
        return f"{'https' if self._tls else 'http'}://127.0.0.1:{self.server_address[1]}/{BUCKET}/{prefix}"

    def credentials(self, path: str) -> str:
        return write_credentials(path, self.key_id, self.secret, REGION, self._ca)

    def rotate_credentials(self, path: str) -> str:
        """The old credentials are refused only once the file has the new ones."""
        with self.lock:
            self.key_id, self.secret = secrets.token_hex(10), secrets.token_hex(20)
            return self.credentials(path)

    def close(self) -> None:
        self.mode = "down"  # for connections that clients still keep
        self.shutdown()
        self.server_close()

    def get_request(self) -> tuple[socket.socket, object]:
        connection, address = self.socket.accept()
        if self._tls:
            connection = self._tls.wrap_socket(connection, server_side=True, do_handshake_on_connect=False)
        return connection, address

    def handle_error(self, request: socket.socket, client_address: object) -> None:
        if not isinstance(sys.exc_info()[1], OSError):  # tests kill clients
            super().handle_error(request, client_address)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True
    server: Mock

    def log_message(self, *arguments: object) -> None:
        pass

    def serve(self) -> None:
        mock = self.server
        path, _, query = self.path.partition("?")
        self.bucket, _, key = unquote(path[1:]).partition("/")
        self.query, method = dict(parse_qsl(query)), self.command
        if method == "GET" and not key and self.query.get("list-type") == "2":
            method, key = "LIST", self.query.get("prefix", "")
        length = int(self.headers.get("content-length", 0))
        body = self.rfile.read(length)
        if (before := mock.before) and len(body) == length:
            before(method, key)
        time.sleep(mock.delay_s)
        self.content_range = ""
        if mock.mode == "down" or len(body) < length:
            self.close_connection = True
            return
        with mock.lock:
            fault = next(mock.faults) if mock.mode == "flaky" else ""
            try:
                self.admit(fault)
                if (refuse := mock.refuse) and (refused := refuse(self, method, key)):
                    raise Refusal(*refused)
                status, answer = self.perform(method, key, body)
            except Refusal as refusal:
                status, answer = refusal.args[0], f"<Error><Code>{refusal.args[1]}</Code></Error>".encode()
            mock.log.append(Request(method, key, status, length if method == "PUT" else len(answer)))
        self.respond(status, answer, method == "LIST", fault)

    do_GET = do_PUT = do_POST = do_DELETE = serve

    def admit(self, fault: str) -> None:
        fields = {name.lower(): value for name, value in self.headers.items()}
        claim = AUTHORIZATION.fullmatch(fields.get("authorization", ""))
        needed = {"host", "x-amz-date", "x-amz-content-sha256", *(name for name in fields if name.startswith(("x-amz-", "content-md5")))}
        if not claim or not needed <= set(claim["names"].split(";")) <= set(fields):
            raise Refusal(403, "AccessDenied")
        if claim["id"] != self.server.key_id:
            raise Refusal(403, "InvalidAccessKeyId")
        if claim["scope"] != f"{fields['x-amz-date'][:8]}/{REGION}/s3/aws4_request":
            raise Refusal(400, "AuthorizationHeaderMalformed")
        signed = {name: fields[name] for name in claim["names"].split(";")}
        if claim["signature"] != signature(self.server.secret, claim["scope"], self.command, self.path, signed):
            raise Refusal(403, "SignatureDoesNotMatch")
        if self.bucket != BUCKET:
            raise Refusal(404, "NoSuchBucket")
        if fault == "throttle":
            raise Refusal(503, "SlowDown")
        if fault == "error":
            raise Refusal(500, "InternalError")

    def perform(self, method: str, key: str, body: bytes) -> tuple[int, bytes]:
        objects = self.server.objects
        if method == "LIST":
            return 200, self.page(key).encode()
        if method in ("PUT", "POST") and self.headers.get("content-md5") != base64.b64encode(hashlib.md5(body).digest()).decode():
            raise Refusal(400, "BadDigest")
        if method == "POST" and not key and self.path.endswith("?delete="):
            return 200, self.delete_many(body).encode()
        if not key or self.query or method == "POST":
            raise Refusal(501, "NotImplemented")
        if method == "GET":
            if key not in objects:
                raise Refusal(404, "NoSuchKey")
            if key in self.server.classes and key not in self.server.thawed:
                raise Refusal(403, "InvalidObjectState")
            return self.content(objects[key])
        if self.server.locked and (method == "DELETE" or objects.get(key, body) != body):
            raise Refusal(403, "AccessDenied")
        if method == "DELETE":
            objects.pop(key, None)
            return 204, b""
        objects[key] = body
        return 200, b""

    def delete_many(self, body: bytes) -> str:
        keys = [key.text or "" for key in ElementTree.fromstring(body).iterfind("Object/Key")]
        if not 1 <= len(keys) <= 1000:
            raise Refusal(400, "MalformedXML")
        errors = ""
        for key in keys:
            if self.server.locked or ((refuse := self.server.refuse) and refuse(self, "DELETE", key)):
                errors += f"<Error><Key>{escape(key)}</Key><Code>AccessDenied</Code></Error>"
            else:
                self.server.objects.pop(key, None)
        return f'<?xml version="1.0"?>\n<DeleteResult>{errors}</DeleteResult>'

    def content(self, whole: bytes) -> tuple[int, bytes]:
        wanted = re.fullmatch(r"bytes=(\d+)-(\d+)", self.headers.get("range", ""))
        if not wanted:
            return 200, whole
        first, last = int(wanted[1]), min(int(wanted[2]), len(whole) - 1)
        if first > last:
            raise Refusal(416, "InvalidRange")
        self.content_range = f"bytes {first}-{last}/{len(whole)}"
        return 206, whole[first:last + 1]

    def page(self, prefix: str) -> str:
        """Items come in the order of their names' hashes. The token is the last hash, behind characters that a query must encode."""
        items = {}
        for key, content in self.server.objects.copy().items():
            if not key.startswith(prefix) or (self.server.unlisted and re.search(self.server.unlisted, key)):
                continue
            storage_class = self.server.classes.get(key, "STANDARD")
            item = f"<Contents><Key>{escape(key)}</Key><Size>{len(content)}</Size><StorageClass>{storage_class}</StorageClass></Contents>"
            if self.query.get("delimiter") == "/" and "/" in key[len(prefix):]:
                key = key[:key.index("/", len(prefix)) + 1]
                item = f"<CommonPrefixes><Prefix>{escape(key)}</Prefix></CommonPrefixes>"
            items["+/=" + hashlib.md5(key.encode()).hexdigest()] = item
        left = sorted(token for token in items if token > self.query.get("continuation-token", ""))
        end = "<IsTruncated>false</IsTruncated>"
        n = self.server.page_items
        if len(left) > n:
            end = f"<IsTruncated>true</IsTruncated><NextContinuationToken>{left[n - 1]}</NextContinuationToken>"
        return f'<?xml version="1.0"?>\n<ListBucketResult>{"".join(items[token] for token in left[:n])}{end}</ListBucketResult>'

    def respond(self, status: int, answer: bytes, chunked: bool, fault: str) -> None:
        self.close_connection |= fault in ("no answer", "half an answer")
        if fault == "no answer":
            return
        self.send_response(status)
        if self.server.versioned and self.command == "DELETE" and status == 204:
            self.send_header("x-amz-delete-marker", "true")
        if self.content_range:
            self.send_header("Content-Range", self.content_range)
        if chunked:
            self.send_header("Transfer-Encoding", "chunked")
            answer = b"%x\r\n%s\r\n0\r\n\r\n" % (len(answer), answer)
        else:
            self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        while 0 < (step := self.server.trickle // 10) < len(answer):
            self.wfile.write(answer[:step])
            answer = answer[step:]
            time.sleep(0.1)
        self.wfile.write(answer[:len(answer) // 2] if fault == "half an answer" else answer)
