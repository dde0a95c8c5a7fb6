#!/usr/bin/env python3
"""Health checks the service: protocols that are no longer served, held mail, and no false alarm at the start."""
# Covers: deploy/admin/verbs/health storage/node/jobs/maintenance proto/cluster deploy/program/roles

import json
import pathlib
import smtplib
import types
import unittest

import api
import case
import health
import health_e2e
import mail
import pillarbox
from acme_lab import metrics, new_request, sign
from health_e2e import USER, running
from polling import eventually


def states(node):
    return {row["service"]: row["state"] for row in json.loads(node.ctl("service", "list", "--json").stdout)}


class Case(unittest.TestCase):
    def server(self, settings=None, split=False):
        server = pillarbox.Server(settings, split=split)
        self.addCleanup(server.abandon)
        return server

    def run_role(self, server, role, settings=None):
        options = pillarbox.options_for(server.program, {**server.settings, **(settings or {})})
        process = pillarbox.Process(role, [server.program, role, *options], server.folder)
        server.processes.append(process)
        return process


class Services(Case):
    def test_the_last_mx_frontend_and_the_last_relay_are_missed_until_they_are_retired(self):
        server = self.server({"admin.listen": ""}, split=True)
        self.run_role(server, "storage", {"storage.admin": f"127.0.0.1:{server.ports['admin']}"})
        frontend = self.run_role(server, "frontend", {"smtp.listen": "", "relay.enabled": "false", "frontend.io_backend": "epoll"})
        mx, relay = self.run_role(server, "mx"), self.run_role(server, "relay")
        verdict = health.wait(server, lambda v: v["status"] == "ok" and len(running(v)) == 4, "all four processes")
        self.assertEqual([p["io_backend"] for p in verdict["processes"] if p["role"] == "frontend"], ["epoll"])
        self.assertRegex(server.ctl("health").stdout, r"(?m)^epoll +frontend ")

        def alerts(*names):
            def missing():
                reach = metrics(server, "pillarbox_service_reach")
                return {label for label, value in metrics(server, "pillarbox_service_expected_reach").items() if reach[label] < value}
            eventually(lambda: missing() == {f'{{protocol="{name}"}}' for name in names}, f"the metrics to miss {names}")

        self.assertEqual(mx.terminate(), 0)
        finding = health.finds(server, "PillarboxServiceDown", "serves smtp, which.*cannot deliver")
        self.assertIn("`pillarbox ctl service retire smtp`", finding["action"])
        self.assertEqual(relay.terminate(), 0)
        health.finds(server, "service_down", "serves smtp, relay, which.*No outgoing mail")
        alerts("smtp", "relay")
        server.ctl("service", "retire", "smtp")
        alerts("relay")
        self.assertEqual([states(server)[name] for name in ("smtp", "imap", "relay")], ["retired", "up", "down"])
        self.run_role(server, "relay")
        health.well(server)

        mx = self.run_role(server, "mx")
        eventually(lambda: states(server)["smtp"] == "up", "SMTP to be expected again")
        self.assertEqual(mx.terminate(), 0)
        health.finds(server, "service_down", "serves smtp, which")
        self.assertIn("\npillarbox_frontends 1\n", server.get("/metrics")[1])
        self.assertEqual(frontend.terminate(), 0)
        eventually(lambda: "\npillarbox_frontends 0\n" in server.get("/metrics")[1], "the metric to count no frontend")
        health.finds(server, "PillarboxNoFrontend")

    def test_a_removed_listener_is_missed_unless_it_was_retired_before(self):
        server = self.server(split=True).start()
        client = api.Api(server).launch().wait_ready().token("operator")
        health.well(server)
        client.post("/services/retire", {"services": ["pop3", "pop3s"]})
        self.assertEqual(server.processes[1].terminate(), 0)
        self.run_role(server, "frontend", {"pop3.listen": "", "pop3s.listen": "", "imaps.listen": ""})
        health.finds(server, "service_down", "serves imaps, which")
        self.assertIn({"service": "imaps", "state": "down", "processes": 0}, client.get("/services")["items"])


class Findings(Case):
    def test_held_mail_is_a_finding_until_it_is_released(self):
        server = self.server({"relay.hold": "not yet", "relay.enabled": "false"}).start()
        server.add_domain()
        server.ctl("user", "add", USER, stdin="password\n")
        health.well(server)
        with smtplib.SMTP("127.0.0.1", server.ports["submission"], "client.example.test") as client:
            client.login(USER, "password")
            for n in 1, 2:
                client.sendmail(USER, ["far@far.test"], mail.made(n, author=USER))
                finding = health.finds(server, "PillarboxMailHeld", f"{n} queue item.*relay.hold is set on frontend")
        self.assertIn("not yet", server.ctl(*finding["command"].split()[2:]).stdout)
        server.ctl("queue", "release", "--all")
        health.lacks(server, "mail_held")

    def test_calls_that_fail_before_storage_first_runs_do_not_count(self):
        server = self.server({"frontend.rpc_timeout": "200 ms"}, split=True)

        def is_deferred():
            with smtplib.LMTP("127.0.0.1", server.ports["lmtp"], "client.example.test") as client:
                client.ehlo()
                client.mail("sender@far.test")
                return client.rcpt(USER)[0] // 100 == 4

        self.run_role(server, "frontend")
        eventually(lambda: server.get("/healthz")[0] == 200, "the frontend to listen")
        self.assertTrue(is_deferred())
        self.assertNotRegex(server.get("/metrics")[1], r"(?m)^pillarbox_backend_unavailable_total [1-9]")
        storage = self.run_role(server, "storage")
        server.wait_ready()
        storage.kill()
        self.assertTrue(is_deferred())
        self.assertRegex(server.get("/metrics")[1], r"(?m)^pillarbox_backend_unavailable_total [1-9]")

    def test_fresh_short_lived_certificates_are_no_finding_and_hide_none(self):
        server, day = self.server(), 86400
        server.settings["tls.directory"] = f"{server.folder}/names"
        for name, from_s, until_s in [("old.test", -80 * day, 10 * day), *((f"fresh{n}.test", -60, 6 * day) for n in range(4))]:
            folder = pathlib.Path(server.settings["tls.directory"], name)
            folder.mkdir(parents=True)
            (folder / "fullchain.pem").write_bytes(sign(server.authority, new_request(str(folder / "privkey.pem")), name, from_s, until_s))
        verdict = health.wait(server.start(), lambda v: health.named(v, "certificate_expires_soon"), "a warning")
        self.assertEqual([f["summary"].split()[3] for f in verdict["findings"] if f["area"] == "certificates"], ["old.test"])

    def test_a_fresh_certificate_hides_no_old_one_in_the_same_file(self):
        server = self.server()

        def issue(file, issuer, from_days, until_days, rest=b""):
            path, key = pathlib.Path(server.folder, file + ".pem"), f"{server.folder}/{file}.key"
            path.write_bytes(sign(issuer, new_request(key), "localhost", from_days * 86400, until_days * 86400 - 60, subject=file) + rest)
            return types.SimpleNamespace(ca=str(path), key=key, pem=path.read_bytes())

        old = issue("old", server.authority, -355, 10)
        leaf = issue("leaf", old, 0, 6, old.pem)
        bundle = issue("bundle", server.authority, 0, 365, old.pem)
        server.settings.update({"tls.certificate": leaf.ca, "tls.key": leaf.key, "cluster.certificate": leaf.ca, "cluster.key": leaf.key,
                                "cluster.node_ca": bundle.ca})
        server.start()
        health.finds(server, "cluster_certificate_expires_soon", "in cluster.node_ca expires in 9 days")
        health.finds(server, "cluster_certificate_expires_soon", "the chain of cluster.certificate expires in 9 days")
        health.finds(server, "certificate_expires_soon", "the chain of localhost expires in 9 days")

    def test_the_reported_io_backend_is_the_one_in_use(self):
        server = self.server().start()
        backend = health.well(server)["processes"][1]["io_backend"]
        self.assertEqual(metrics(server, "pillarbox_io_backend")[f'{{backend="{backend}"}}'], 1)
        for command in ["status"], ["cluster", "status"]:
            self.assertRegex(server.ctl(*command).stdout.splitlines()[-1], f"^{backend} +frontend ")
            self.assertRegex(server.ctl(*command, "--table").stdout, f"(?m)^frontend .* {backend}$")
            rows = json.loads(server.ctl(*command, "--json").stdout)["io_backends"]
            self.assertEqual([(row["role"], row["io_backend"]) for row in rows], [("frontend", backend)])


class Remembered(health_e2e.ClusterCase):
    counter = staticmethod(health_e2e.Outage.counter)

    def test_an_outage_outlasts_a_restart_of_all_nodes_and_the_loss_of_each(self):
        nodes = self.cluster({}, {}, {})
        frontend = self.frontend()
        eventually(lambda: any(self.counter(node, 'pillarbox_service_expected_reach{protocol="imap"}') for node in nodes), "the record")
        frontend.processes[0].kill()
        frontend.settings["imap.listen"] = ""
        self.launch(frontend)
        health.finds(nodes[0], "service_down", "serves imap, which")
        for node in nodes:
            node.process.kill()
        for node in nodes:
            node.start()
        for i, node in enumerate(nodes):
            health.finds(node, "service_down", "serves imap, which")
            node.process.kill()
            health.finds(nodes[i - 1], "service_down", "serves imap, which")
            node.start()
        nodes[0].ctl("service", "retire", "imap")
        health.lacks(nodes[1], "service_down")


if __name__ == "__main__":
    case.main()
