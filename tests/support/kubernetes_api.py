"""A stand-in for the Kubernetes API server on loopback: it knows the scale of one StatefulSet, and one service account."""

import http.server
import json
import os
import secrets
import socket
import ssl
import threading

import certificates

NAMESPACE = "mail"
NODES = "/api/v1/nodes/"


class ApiServer:
    """Processes that are started with `env` ask it. Tests change `replicas`, and these for faults:

    existing the pods that the StatefulSet has; fewer than it should while its namespace is being deleted
    status   another HTTP status than 200: 404 is a StatefulSet that was deleted
    body     bytes to answer with instead of the scale
    silent   requests get no answer

    `pods` has the answer for each pod's name: (status, document). `pods_asked` lists the names that were asked for.
    `zones` has the label of each machine's Node by its name, or None for a Node without it. While it is empty, the account may not get nodes.
    A Node is answered after `delay_s`.
    """

    def __init__(self, folder, replicas, name="storage", host="127.0.0.1"):
        self.replicas, self.name = replicas, name
        self.status, self.body, self.silent = 200, None, False
        self.existing = 99
        self.requests = 0
        self.pods = {}
        self.pods_asked = []
        self.zones, self.delay_s = {}, 0.0
        self.account = os.path.join(folder, "serviceaccount")
        os.makedirs(self.account)
        authority = certificates.Authority(self.account)
        os.link(authority.ca, os.path.join(self.account, "ca.crt"))
        self._write("namespace", NAMESPACE)
        self.renew_token()
        self._closed = threading.Event()
        self._server = _Server(self, host, authority.issue("api", hosts=(f"IP:{host}",)))
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()
        self.env = {"KUBERNETES_SERVICE_HOST": host, "KUBERNETES_SERVICE_PORT": str(self._server.server_address[1]),
                    "PILLARBOX_CLUSTER_STATEFULSET": name, "PILLARBOX_CLUSTER_SERVICE_ACCOUNT": self.account}

    def _write(self, name, text):
        path = os.path.join(self.account, name)
        with open(path + ".new", "w") as f:
            f.write(text)
        os.rename(path + ".new", path)

    def renew_token(self):
        """The old token is refused from now on."""
        self.token = secrets.token_urlsafe(900)
        self._write("token", self.token)

    def answer(self, path, authorization):
        """(status, body), or None for no answer."""
        self.requests += 1
        if self.silent:
            self._closed.wait(30)
            return None
        status = self.status
        if authorization != f"Bearer {self.token}":
            status = 401
        elif status == 200 and path.startswith(f"/api/v1/namespaces/{NAMESPACE}/pods/"):
            self.pods_asked.append(os.path.basename(path))
            status, document = self.pods.get(os.path.basename(path), (404, {"kind": "Status", "reason": "NotFound", "code": 404}))
            return status, json.dumps(document).encode()
        elif status == 200 and self.zones and path.startswith(NODES):
            return self._node(path[len(NODES):])
        elif path != f"/apis/apps/v1/namespaces/{NAMESPACE}/statefulsets/{self.name}/scale":
            status = 403
        if status != 200:
            return status, json.dumps({"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": status}).encode()
        scale = {"kind": "Scale", "apiVersion": "autoscaling/v1", "metadata": {"name": self.name, "namespace": NAMESPACE},
                 "spec": {"replicas": self.replicas} if self.replicas else {}, "status": {"replicas": self.existing}}
        return status, self.body or json.dumps(scale).encode()

    def _node(self, name):
        """A Node lists the images on its machine, which makes it some hundred KiB."""
        self._closed.wait(self.delay_s)
        if name not in self.zones:
            return 404, b'{"kind": "Status", "code": 404}'
        labels = {"kubernetes.io/hostname": name, **({"topology.kubernetes.io/zone": self.zones[name]} if self.zones[name] else {})}
        images = [{"names": [f"registry.test/image-{i}@sha256:{i:064}"], "sizeBytes": i} for i in range(3000)]
        node = {"kind": "Node", "apiVersion": "v1", "metadata": {"name": name, "labels": labels}, "status": {"images": images}}
        return 200, self.body or json.dumps(node).encode()

    def close(self):
        self._closed.set()
        self._server.shutdown()
        self._server.server_close()


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    timeout = 30

    def do_GET(self):
        answer = self.server.api.answer(self.path, self.headers["Authorization"])
        if answer is not None:
            self.send_response(answer[0])
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(answer[1])))
            self.end_headers()
            self.wfile.write(answer[1])

    def log_message(self, *_):
        pass


class _Server(http.server.ThreadingHTTPServer):
    def __init__(self, api, host, certificate):
        self.api = api
        self.address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(*certificate)
        super().__init__((host, 0), _Handler, bind_and_activate=False)
        self.socket.bind((host, 0))  # server_bind would ask DNS for the host's name
        self.server_address = self.socket.getsockname()
        self.server_activate()

    def finish_request(self, request, client_address):
        try:
            with self.tls.wrap_socket(request, server_side=True) as connection:
                super().finish_request(connection, client_address)
        except OSError:
            pass  # the client has refused the certificate, or was stopped
