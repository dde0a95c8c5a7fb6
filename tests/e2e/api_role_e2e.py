#!/usr/bin/env python3
"""The process `pillarbox api`: its start and its end, TLS, proxies, and the loss of a storage node."""
# Covers: deploy/program/api frontend/http

import json
import os
import signal
import socket
import ssl
import subprocess
import time
import types
import unittest
import urllib.request

import acme_e2e
import api
import case
import members_e2e
import pillarbox
import ports
from acme_lab import served
from queue_case import eventually
from service_e2e import Systemd


class Life(unittest.TestCase):
    def setUp(self):
        self.server = pillarbox.Server()
        self.addCleanup(self.server.stop)

    def test_it_refuses_to_start_without_a_listener_or_in_the_clear(self):
        port = ports.block()[0]
        for keys, words in (({}, "api.listen is empty"), ({"api.listen": f"192.0.2.1:{port}"}, "needs a certificate"),
                            ({"api.proxy_listen": f"127.0.0.1:{port}"}, "needs proxy.networks"),
                            ({"api.listen": f"127.0.0.1:{port}", "api.trusted_proxies": "x"}, "api.trusted_proxies")):
            r = subprocess.run([self.server.program, "api", *pillarbox.options_for(self.server.program, {"data_dir": self.server.data, **keys})],
                               capture_output=True, text=True, timeout=60)
            self.assertEqual(r.returncode, 1, r.stderr)
            self.assertIn(words, r.stderr)
            self.assertIsNone(pillarbox.DEFECT.search(r.stderr))

    def test_it_waits_for_storage_serves_by_tls_and_proxy_and_drains(self):
        systemd = Systemd(os.path.join(self.server.folder, "notify"))
        self.addCleanup(systemd.close)
        a = api.Api(self.server, {"api.plain": "false", "proxy.networks": "127.0.0.1"})
        a.settings["api.proxy_listen"] = f"127.0.0.1:{a.ports[2]}"
        a.tls = ssl.create_default_context(cafile=self.server.ca)
        self.server.environment = systemd.environment
        a.launch()
        self.server.environment = {}
        eventually(lambda: "api.ready" in a.log(), "it listens")
        self.assertEqual([a.client().call("GET", path).status for path in ("//healthz", "//readyz")], [200, 503])
        self.server.start()
        a.wait_ready()
        systemd.expect("READY=1")
        provider = a.token("provider")

        forged = {"X-Forwarded-For": "192.0.2.9"}
        near = a.client(provider.post("/tokens", {"name": "near", "role": "provider", "networks": ["192.0.2.0/24"]})["token"], forged)
        near.get("/me", 401)
        with socket.create_connection(("127.0.0.1", a.ports[2])) as plain:
            plain.sendall(b"PROXY TCP4 192.0.2.7 192.0.2.80 54321 443\r\n")
            with a.tls.wrap_socket(plain, server_hostname="localhost") as s:
                s.sendall(f"GET /v1/me HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {near.token}\r\n\r\n".encode())
                self.assertIn(b" 200 ", s.recv(4096))
        with urllib.request.urlopen(f"http://127.0.0.1:{a.admin_port}/metrics") as r:
            self.assertIn('pillarbox_api_requests_total{status="401"} 1\n', r.read().decode())

        self.server.authority.issue("server", serial=77)
        a.process.process.send_signal(signal.SIGHUP)
        eventually(lambda: served(a.port, "localhost", self.server.ca)["serialNumber"] == "4D", "the new certificate")

        under_way = a.connect()
        under_way.request("PUT", "/v1/tenants/a", None, {**provider.headers, "Content-Type": "application/json", "Content-Length": "2",
                                                         "Expect": "100-continue"})
        self.assertIn(b" 100 ", under_way.sock.recv(4096))
        a.process.process.send_signal(signal.SIGTERM)
        systemd.expect("STOPPING=1")
        eventually(lambda: not ports.listens(a.port), "it takes no connections")
        under_way.send(b"{}")
        self.assertEqual(under_way.getresponse().status, 201)
        a.process.process.wait(pillarbox.STOP_S)
        a.stop()


class Nodes(members_e2e.Members):
    def test_requests_go_on_while_one_node_after_the_other_fails(self):
        first = self.founder()
        nodes = [first, self.joined(first, "b"), self.joined(first, "c")]

        def settled():
            r = first.ctl("shard", "status", "--json", check=False)
            return r.returncode == 0 and all(sum(replica["voter"] for replica in row["servers"]) == 3 for row in json.loads(r.stdout))
        self.eventually(settled, "the cluster has settled")
        cluster = types.SimpleNamespace(program=pillarbox.binary(), folder=self.folder, processes=[], environment={}, ctl=first.ctl,
                                        settings={"frontend.storage": ", ".join(n.rpc for n in nodes)})
        a = api.Api(cluster).start()
        self.addCleanup(a.stop)
        provider = a.token("provider")
        for i, node in enumerate(nodes):
            node.process.kill()
            provider.put(f"/tenants/t{i}", {}, 201)
            node.start()
            self.eventually(settled, "the node is back")

        for node in nodes:
            node.process.kill()
        eventually(lambda: not a.is_ready(), "it is not ready")
        time.sleep(6)
        began = time.monotonic()
        answer = provider.call("GET", "/tenants")
        self.assertEqual((answer.status, answer.json["code"], answer.headers["Retry-After"]), (503, "unavailable", "1"))
        self.assertLess(time.monotonic() - began, 2)
        for node in nodes:
            node.start()
        a.wait_ready()
        self.assertEqual(len(provider.items("/tenants")), 3)


class Acme(acme_e2e.AcmeCase):
    def test_it_serves_the_certificate_that_a_frontend_has_ordered(self):
        server = self.new_server().start()
        a = api.Api(server, {"api.plain": "false"}).launch()
        ordered = self.await_shown(server, acme_e2e.HOST)
        eventually(lambda: served(a.port, acme_e2e.HOST, self.authority.root) == ordered, "the API has the same certificate")


if __name__ == "__main__":
    case.main()
