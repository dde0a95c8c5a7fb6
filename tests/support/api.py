"""Runs `pillarbox api` beside a test's server, and calls it. Every answer is checked against the OpenAPI document."""

import functools
import http.client
import itertools
import json
import os
import re
import subprocess
import threading
import time
import urllib.parse
from typing import Any, NamedTuple

import case
import pillarbox
import ports
from polling import eventually

JOB_S = 300
TYPES = {"string": str, "integer": int, "number": (int, float), "boolean": bool, "array": list, "object": dict, "null": type(None)}


class Answer(NamedTuple):
    status: int
    headers: Any
    json: Any  # None without a body in JSON
    text: str


def unique_members(pairs):
    assert len(dict(pairs)) == len(pairs), f"an answer has a member twice: {[name for name, _ in pairs]}"
    return dict(pairs)


@functools.cache
def document_of(program):
    r = subprocess.run([program, "openapi"], capture_output=True, timeout=pillarbox.CTL_S)
    assert r.returncode == 0, r.stderr
    return json.loads(r.stdout)


class Description:
    """What the document says of answers. It is stricter than a client may be: a member that the document lacks is a fault."""

    def __init__(self, document):
        self.document = document
        templates = sorted(document["paths"], key=lambda path: ["{" in segment for segment in path.split("/")])
        self.paths = [(re.compile(re.sub(r"\\\{.*?\\\}", "[^/]+", re.escape(t))), document["paths"][t]) for t in templates]

    def resolved(self, node):
        return functools.reduce(dict.get, node["$ref"].split("/")[1:], self.document) if "$ref" in node else node

    def operation(self, method, path):
        method = "get" if method == "HEAD" else method.lower()
        return next((methods[method] for pattern, methods in self.paths if method in methods and pattern.fullmatch(path)), None)

    def faults(self, schema, value, at):
        schema = self.resolved(schema)
        kinds = [schema["type"]] if isinstance(schema.get("type"), str) else schema.get("type")
        if kinds and not any(isinstance(value, TYPES[k]) and isinstance(value, bool) == (k == "boolean") for k in kinds):
            yield f"{at} is {value!r}, not of {kinds}"
        elif value not in schema.get("enum", [value]):
            yield f"{at} is {value!r}, not one of {schema['enum']}"
        elif isinstance(value, list) and "items" in schema:
            for item in value:
                yield from self.faults(schema["items"], item, at + "[]")
        elif isinstance(value, dict) and "properties" in schema:
            yield from (f"{at}.{name} is missing" for name in schema.get("required", ()) if name not in value)
            for name, member in value.items():
                if name in schema["properties"]:
                    yield from self.faults(schema["properties"][name], member, f"{at}.{name}")
                else:
                    yield f"{at}.{name} is not described"

    def check(self, method, path, status, media_type, value):
        operation = self.operation(method, urllib.parse.urlsplit(path).path)
        if status >= 400:
            response = self.document["components"]["responses"]["Problem"]
        else:
            assert operation and str(status) in operation["responses"], f"{method} {path}: the document has no status {status}"
            response = self.resolved(operation["responses"][str(status)])
        if status == 204 or method == "HEAD":
            return
        assert media_type in (None, *response["content"]), f"{method} {path}: the document has no {media_type} for {status}"
        if media_type is None or media_type.endswith("json"):
            faults = set(self.faults(next(iter(response["content"].values()))["schema"], value, "answer"))
            assert not faults, f"{method} {path}: {status} is not as the document says: {sorted(faults)}"


class Client:
    """Paths are below /v1, unless they begin with //. Each thread has a connection of its own."""

    def __init__(self, api, token=None, headers=None):
        self.api, self.token = api, token
        self.headers = {**({"Authorization": "Bearer " + token} if token else {}), **(headers or {})}
        self.local = threading.local()

    def connection(self):
        if getattr(self.local, "process", None) is not self.api.process or time.monotonic() > self.local.used + 30:
            self.local.process, self.local.connection = self.api.process, self.api.connect()
        self.local.used = time.monotonic()
        return self.local.connection

    def call(self, method, path, body=None, headers=None):
        path = path[1:] if path.startswith("//") else "/v1" + path
        fields = {**self.headers, **({} if body is None else {"Content-Type": "application/json"}), **(headers or {})}
        c = self.connection()
        try:
            c.request(method, urllib.parse.quote(path, safe="".join(map(chr, range(33, 127)))),
                      body if body is None or isinstance(body, bytes) else json.dumps(body).encode(), fields)
            r = c.getresponse()
            text = r.read().decode()
        except (OSError, http.client.HTTPException) as e:
            c.close()
            raise AssertionError(f"{method} {path}: {e!r}\n{self.api.log()[-6000:]}") from e
        media_type = r.getheader("Content-Type", "")
        value = json.loads(text, object_pairs_hook=unique_members) if text and media_type.endswith("json") else None
        if path.startswith("/v1/"):
            self.api.description.check(method, path, r.status, media_type, value)
        return Answer(r.status, r.headers, value, text)

    def job_end(self, job):
        if job["state"] != "running":
            return job
        return eventually(lambda: (now := self.get("/jobs/" + job["id"]))["state"] != "running" and now, f"the end of {job}", deadline_s=JOB_S, pause_s=0.2)

    def expect(self, method, path, body, want, headers):
        """The JSON of the answer, or its text if it is a document. A job is followed to its end, unless 202 is wanted."""
        want = (want,) if isinstance(want, int) else want
        answer = self.call(method, path, body, headers)
        status, value = answer.status, answer.json if answer.json is not None else answer.text or None
        if status == 202 and 202 not in want:
            job = self.job_end(value)
            status, value = job["status"], job.get("result", job.get("problem"))
            self.api.description.check(method, "/v1" + path, status, None, value)
        assert status in want, f"{method} {path}: {status}, not {' or '.join(map(str, want))}: {str(value)[:1000]}"
        return value

    def get(self, path, want=200, headers=None):
        return self.expect("GET", path, None, want, headers)

    def put(self, path, body=None, want=(200, 201), headers=None):
        return self.expect("PUT", path, body, want, headers)

    def patch(self, path, body=None, want=200, headers=None):
        return self.expect("PATCH", path, body, want, headers)

    def post(self, path, body=None, want=(200, 201), headers=None):
        return self.expect("POST", path, body, want, headers)

    def delete(self, path, want=204, headers=None):
        return self.expect("DELETE", path, None, want, headers)

    def items(self, path):
        """The rows of all pages."""
        page = self.get(path)
        rows = page["items"]
        for _ in range(100000):
            if page["next"] is None:
                return rows
            page = self.get(path + "?&"["?" in path] + "after=" + urllib.parse.quote(page["next"], safe=""))
            rows += page["items"]
        raise AssertionError(f"{path} has no last page")


class Api:
    """The process. Its server stops it, and checks how it has ended. It has no rate limits unless `settings` names them."""

    numbers = itertools.count()

    def __init__(self, server, settings=None):
        self.server = server
        self.ports = ports.block()
        self.port, self.admin_port = self.ports[:2]
        self.url = f"http://127.0.0.1:{self.port}"
        self.settings = {"api.listen": f"127.0.0.1:{self.port}", "api.admin_listen": f"127.0.0.1:{self.admin_port}",
                         "api.stranger_rate": 0, "api.tenant_rate": 0, **(settings or {})}
        self.name = "api" if not any(p.name == "api" for p in server.processes) else f"api{next(self.numbers)}"
        self.document = document_of(server.program)
        self.description = Description(self.document)
        self.tls = None  # an ssl.SSLContext, if the listener has TLS
        self.process = None

    def connect(self):
        if self.tls:
            return http.client.HTTPSConnection("127.0.0.1", self.port, timeout=120, context=self.tls)
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=120)

    def launch(self):
        options = pillarbox.options_for(self.server.program, {**self.server.settings, **self.settings})
        self.process = pillarbox.Process(self.name, [self.server.program, "api", *options], self.server.folder,
                                         dict(os.environ, **self.server.environment))
        self.server.processes.append(self.process)
        return self

    def is_ready(self):
        c = self.connect()
        try:
            c.request("GET", "/readyz")
            return c.getresponse().status == 200
        except OSError:
            return False
        finally:
            c.close()

    def has_logged_its_start(self) -> bool:
        """The threads that answer requests start before the main thread logs `api.ready`."""
        is_quiet = {**self.server.settings, **self.settings}.get("log_level") in ("warn", "error")
        return is_quiet or "api.ready" in self.log()[self.process.log_start:]

    def wait_ready(self):
        eventually(lambda: (self.is_ready() and self.has_logged_its_start()) or not self.process.alive(),
                   lambda: f"the API to be ready\n{self.log()[-8000:]}")
        if not self.process.alive():
            raise pillarbox.ServerError(f"the API has not become ready\n{self.log()[-8000:]}")
        return self

    def start(self):
        return self.launch().wait_ready()

    def stop(self):
        if self.process in self.server.processes:
            self.server.processes.remove(self.process)
            status = self.process.terminate()
            if status != 0 or pillarbox.DEFECT.search(self.log()):
                raise pillarbox.ServerError(f"the API after SIGTERM: {status}\n{self.log()[-20000:]}")

    def restart(self):
        self.stop()
        return self.start()

    def log(self):
        return self.process.log()

    def client(self, token=None, headers=None):
        return Client(self, token, headers)

    def token(self, role, scope=None, read_only=False, name=None):
        words = ["--role", role, *(["--scope", scope] if scope else []), *(["--read-only"] if read_only else [])]
        made = self.server.ctl("token", "add", name or f"{role}-{next(self.numbers)}", *words, "--json")
        return self.client(json.loads(made.stdout)["token"])


class ApiCase(case.ServerCase):
    users = ()
    api_settings = {}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        try:
            cls.api = Api(cls.server, cls.api_settings).launch()
            cls.operator = cls.api.token("operator", name="operator")
            cls.provider = cls.api.token("provider", name="provider")
            cls.api.wait_ready()
        except BaseException:
            cls.server.abandon()
            raise
