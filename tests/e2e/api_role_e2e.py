#!/usr/bin/env python3
"""The process `pillarbox api`: its start and its end, TLS, proxies, and the loss of storage nodes."""
# Covers: deploy/admin/api frontend/http deploy/admin/verbs/tokens

import json
import os
import signal
import socket
import ssl
import subprocess
import tempfile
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
import timing
from acme_lab import served
from polling import eventually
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

    def test_idle_connections_do_not_keep_health_checks_out(self):
        storage_port = ports.block()[0]
        server = pillarbox.Server({"storage.admin": f"127.0.0.1:{storage_port}"}, split=True).start()
        self.addCleanup(server.stop)
        a = api.Api(server, {"api.connections_max": 20}).start()
        sources = [f"127.0.0.{n}" for n in range(1, 6)]
        # The API's listener is first filled by the checker's own address, and then by other addresses.
        for port, flood in ((server.ports["admin"], sources), (storage_port, sources), (a.admin_port, sources),
                            (a.port, sources[:1] * 5), (a.port, sources[1:] * 2)):
            for source in flood:
                for _ in range(30):
                    self.addCleanup(socket.create_connection(("127.0.0.1", port), source_address=(source, 0)).close)
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/readyz", timeout=60) as answer:
                self.assertEqual(answer.status, 200)
            metrics = urllib.request.urlopen(f"http://127.0.0.1:{a.admin_port if port == a.port else port}/metrics", timeout=60)
            with metrics:
                self.assertRegex(metrics.read().decode(), r"(?m)^pillarbox_connections_evicted_total [1-9]")

    def test_a_local_socket_has_the_rights_of_an_api_certificate(self):
        own = os.path.join(self.server.folder, "api-socket")
        self.server.settings["storage.api_socket"] = own
        self.server.start()
        for path, used in ("", self.server.data + "/api.sock"), (own, own):
            a = api.Api(self.server, {"storage.api_socket": path}).start()
            operator = a.token("operator")
            self.assertIn(f'"storage":"ipc://{used}"', a.log())
            self.assertEqual(os.stat(used).st_mode & 0o777, 0o600)
            operator.put("/tenants/t", {})
            operator.get("/cluster")
            for method, route, body in ("PUT", "/cluster/replicas", {"replicas": 3}), ("POST", "/scrub/start", {}), ("POST", "/shards", {}):
                self.assertEqual(operator.call(method, route, body).status, 403, route)
            a.stop()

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
        eventually(settled, "the cluster has settled")
        cluster = types.SimpleNamespace(program=pillarbox.binary(), folder=self.folder, processes=[], environment={}, ctl=first.ctl,
                                        settings={"frontend.storage": ", ".join(n.rpc for n in nodes)})
        a = api.Api(cluster).start()
        self.addCleanup(a.stop)
        provider = a.token("provider")
        for i, node in enumerate(nodes):
            node.process.kill()
            provider.put(f"/tenants/t{i}", {}, 201)
            node.start()
            eventually(settled, "the node is back")

        for node in nodes:
            node.process.kill()
        eventually(lambda: not a.is_ready(), "it is not ready")
        time.sleep(6)
        with timing.within(2, "the refusal"):
            answer = provider.call("GET", "/tenants")
        self.assertEqual((answer.status, answer.json["code"], answer.headers["Retry-After"]), (503, "unavailable", "1"))
        for node in nodes:
            node.start()
        a.wait_ready()
        self.assertEqual(len(provider.items("/tenants")), 3)


class WithoutMajority(members_e2e.NodesCase):
    PASSWORD = "three blue letters"
    ROUTES = ("/me", "/cluster", "/health")

    def cluster(self, size):
        first = self.founder()
        first.ctl("cluster", "replicas", "3")
        for name in "bcde"[:size - 1]:
            self.joined(first, name)
        eventually(lambda: len(shards := self.shards()) == 4 and len(shards[0]["servers"]) == size and all(
            s["settled"] and sum(replica["voter"] for replica in s["servers"]) == 3 for s in shards),
                   "the cluster has settled")
        first.ctl("domain", "add", "example.test")

    def shards(self):
        asked = next(n for n in self.nodes if n.process.alive())
        return json.loads(asked.ctl("shard", "status", "--json", check=False).stdout or "[]")

    def api_of(self, nodes):
        folder = tempfile.mkdtemp(dir=self.folder)
        a = api.Api(types.SimpleNamespace(program=pillarbox.binary(), folder=folder, processes=[], environment={}, ctl=self.nodes[0].ctl,
                                          settings={"frontend.storage": ", ".join(n.rpc for n in nodes)})).launch()
        self.addCleanup(a.stop)
        eventually(lambda: ports.listens(a.port) and self.probe(a) == 200, "a node answers the API")
        return a

    def probe(self, a, query="?exclude=majority"):
        return a.client().call("GET", "//readyz" + query).status

    def session(self, a, body):
        return {"Cookie": a.client().call("POST", "/login", body).headers["Set-Cookie"].split(";")[0], "X-Pillarbox-Console": "1"}

    def administrator(self, a, operator, name):
        operator.put(f"/users/{name}@example.test", {"password": self.PASSWORD})
        operator.put(f"/administrators/{name}@example.test", {"role": "operator"})
        return self.session(a, {"address": f"{name}@example.test", "password": self.PASSWORD})

    def spread(self, operator, *users):
        """A replica hears with the next write that the one before is committed."""
        operator.post("/login-links", {"role": "operator"})
        for user in users:
            operator.patch(f"/users/{user}@example.test", {"quota_bytes": 1 << 30})
        eventually(lambda: len(shards := self.shards()) == 4 and all(r["behind"] == 0 or r["down"] for s in shards for r in s["servers"]), "the replicas to catch up")

    def test_only_an_operator_sees_the_state_and_nothing_else(self):
        self.cluster(3)
        a = self.api_of(self.nodes).wait_ready()
        operator = a.token("operator")

        def token(**members):
            return {"Authorization": "Bearer " + operator.post("/tokens", {"name": "t", "role": "operator", **members})["token"]}

        def link(role):
            return operator.post("/login-links", {"role": role})["link"]
        admitted = {"token": operator.headers, "read-only": token(read_only=True), "link": self.session(a, {"link": link("operator")}),
                    "password": self.administrator(a, operator, "ann")}
        secret = operator.token
        refused = {"nobody": {}, "provider": token(role="provider"), "provider's session": self.session(a, {"link": link("provider")}),
                   "elsewhere": token(networks=["192.0.2.0/24"]), "unused link": {"Cookie": "pillarbox-session=" + link("operator")},
                   "token as cookie": {"Cookie": "pillarbox-session=" + secret},
                   "wrong secret": {"Authorization": "Bearer " + secret[:-2] + "ab"[secret[-2] == "a"] + secret[-1]},
                   "removed": token(name="removed"), "signed out": self.session(a, {"link": link("operator")}),
                   **{name: self.administrator(a, operator, name) for name in ("reset", "disabled", "demoted")}}
        for name, networks, callers in ("near", "127.0.0.0/8", admitted), ("far", "192.0.2.0/24", refused):
            callers[name] = self.administrator(a, operator, name)
            made = a.client(None, callers[name]).post("/tokens", {"name": name, "role": "operator"})
            callers[name + "'s token"] = {"Authorization": "Bearer " + made["token"]}
            operator.put(f"/users/{name}@example.test/access", {"networks": networks})
        operator.delete("/tokens/" + next(t["id"] for t in operator.items("/tokens") if t["name"] == "removed"))
        a.client(None, refused["signed out"]).post("/logout")
        operator.patch("/users/reset@example.test", {"password": "another " + self.PASSWORD})
        operator.patch("/users/disabled@example.test", {"disabled": True})
        operator.delete("/administrators/demoted@example.test")
        refused["user"] = self.session(a, {"address": "demoted@example.test", "password": self.PASSWORD})
        refused["expired"] = token(expires="6s")
        expires = a.client(None, refused["expired"]).get("/me")["expires"]
        self.spread(operator, "ann", "reset", "disabled", "near", "far")

        # One node hangs and one is gone. The API has been calling the one that hangs.
        hung, gone, survivor = self.nodes
        pillarbox.suspend(hung.process.process.pid)
        self.addCleanup(hung.process.process.send_signal, signal.SIGCONT)
        gone.process.kill()
        eventually(lambda: "backend.gateways_lost" in a.log() and time.time() > expires + 1, "the outage has lasted")
        self.assertEqual([self.probe(a, ""), self.probe(a)], [503, 200])
        with urllib.request.urlopen(f"http://127.0.0.1:{a.admin_port}/readyz?exclude=majority") as r:
            self.assertEqual(r.status, 200)
        for who, headers in admitted.items():
            self.assertEqual(a.client(None, headers).get("/me")["role"], "operator", who)
        self.assertEqual([n["state"] for n in operator.get("/cluster")["nodes"]], ["down", "down", "member"])
        health = operator.get("/health")
        self.assertEqual((health["status"], health["majority"]), ("critical", False))
        for who, headers in refused.items():
            for route in self.ROUTES:
                self.assertEqual(a.client(None, headers).call("GET", route).status, 503, f"{who} {route}")
        for method, route in ("GET", "/users"), ("GET", "/tokens"), ("GET", "/nodes"), ("POST", "/logout"), ("PUT", "/tenants/a"):
            self.assertEqual(a.client(None, admitted["link"]).call(method, route).status, 503, route)

        started = self.api_of([gone, survivor])
        self.assertEqual(started.client(None, admitted["password"]).get("/me")["mailbox"], "ann@example.test")
        survivor.process.kill()
        eventually(lambda: self.probe(started) == 503, "no node answers")
        self.assertEqual(started.client(None, admitted["token"]).call("GET", "/health").status, 503)

        hung.process.process.send_signal(signal.SIGCONT)
        survivor.start()
        a.wait_ready()
        self.assertIs(a.client(None, admitted["password"]).get("/me")["totp"], False)
        self.assertEqual(a.client(None, refused["removed"]).call("GET", "/health").status, 401)

    def test_the_latest_replica_decides_and_a_mailbox_needs_no_majority_either(self):
        self.cluster(5)
        a = self.api_of(self.nodes).wait_ready()
        operator = a.token("operator")
        ann = self.administrator(a, operator, "ann")
        removed = a.token("operator", name="removed")
        self.spread(operator, "ann")
        by_id = {int(n.identity()["node"]): n for n in self.nodes}
        shard = operator.get("/users/ann@example.test")["shard"]

        def voters(of):
            return {r["node"] for r in self.shards()[of]["servers"] if r["voter"]}
        standbys = set(by_id) - voters(0)
        for node in standbys - voters(shard):
            by_id[1].ctl("shard", "move", str(shard), str(min(voters(shard) - standbys)), str(node))
        lost = [by_id[node] for node in standbys]
        for node in lost:
            node.process.kill()
        eventually(lambda: a.client(None, ann).call("GET", "/me").json.get("totp", "refused") is None, "a replica has verified ann")

        operator.delete("/tokens/" + next(t["id"] for t in operator.items("/tokens") if t["name"] == "removed"))
        added = a.client(operator.post("/tokens", {"name": "added", "role": "operator"})["token"])
        leader = by_id[operator.get("/cluster?shards=true")["leaders"][0]["leader"]]
        for node in self.nodes:
            if node is not leader and node.process.alive():
                node.process.kill()
        eventually(lambda: leader.status()["leaders"][0]["leader"] == 0, "the leader has given up")
        behind = lost[0].start()
        b = self.api_of([behind])
        eventually(lambda: b.client(added.token).call("GET", "/cluster").status == 200, "the later token counts")
        self.assertEqual((b.is_ready(), b.client(removed.token).call("GET", "/cluster").status), (False, 503))


class Acme(acme_e2e.AcmeCase):
    def test_it_serves_the_certificate_that_a_frontend_has_ordered(self):
        server = self.new_server().start()
        a = api.Api(server, {"api.plain": "false"}).launch()
        ordered = self.await_shown(server, acme_e2e.HOST)
        eventually(lambda: served(a.port, acme_e2e.HOST, self.authority.root) == ordered, "the API has the same certificate")


if __name__ == "__main__":
    case.main()
