#!/usr/bin/env python3
"""ACME on loopback: with Pebble and real validation, and with an authority that misbehaves."""
# Covers: frontend/acme frontend/http

import contextlib
import email.utils
import http.server
import imaplib
import json
import os
import smtplib
import socket
import socketserver
import ssl
import subprocess
import threading
import time
import unittest

import case
import dns_lab
import pillarbox
import ports
import timing
from acme_lab import Pebble, Reply, Scripted, events, metrics, problem, served
from polling import eventually
from service_e2e import ServiceCase, run

HOST = "mail.example.test"
PATH = "/.well-known/acme-challenge/"
RECORDS = """
*.example.test A 127.0.0.1
*.here.test A 127.0.0.1
*.there.test A 127.0.0.1
mail.second.test A 127.0.0.1
imap.second.test A 127.0.0.2
mail.xn--kln-sna.test A 127.0.0.1
"""


class Imap(imaplib.IMAP4_SSL):
    """Asks for a name, and connects to loopback."""

    def _create_socket(self, timeout):
        return self.ssl_context.wrap_socket(socket.create_connection(("127.0.0.1", self.port)), server_hostname=self.host)


class Stranger(http.server.BaseHTTPRequestHandler):
    """Somebody else's web server, which has a page for every path."""

    def do_GET(self):
        self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + self.path.rpartition("/")[2].encode())


class Balancer(socketserver.ThreadingTCPServer):
    """Passes one request of each connection on, behind a PROXY header."""

    HEADER = "PROXY TCP4 192.0.2.7 192.0.2.80 54321 80\r\n"
    allow_reuse_address = True

    def __init__(self, port, target):
        super().__init__(("127.0.0.1", port), None)
        self.target = target
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def finish_request(self, request, client_address):
        with socket.create_connection(("127.0.0.1", self.target), 60) as s:
            s.sendall(self.HEADER.encode() + request.recv(8192))
            request.sendall(s.makefile("rb").read())

    def close(self):
        self.shutdown()
        self.server_close()


class AcmeCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.dns = dns_lab.DnsLab(RECORDS)
        cls.addClassCleanup(cls.dns.close)

    def setUp(self):
        self.port, self.spare_port = ports.block()[:2]
        self.authority = self.new_authority()
        self.addCleanup(self.authority.close)

    def new_authority(self):
        return Scripted()

    def new_server(self, settings=None, split=False):
        server = pillarbox.Server({**self.dns.settings(), **self.authority.settings(self.port), "tls.certificate": "", "tls.key": "",
                                   "acme.names": "mail", **(settings or {})}, split=split)
        self.addCleanup(server.stop)
        return server

    def restart(self, server):
        self.assertEqual(server.processes[-1].terminate(), 0)
        self.assertEqual(server.defects(), [])
        server.restart()

    def shown(self, server, name):
        return served(server.ports["imaps"], name, self.authority.root)

    def await_shown(self, server, name, other_than=None):
        def new():
            certificate = self.shown(server, name)
            return certificate != other_than and certificate
        return eventually(new, f"a certificate for {name}")

    def listed(self, server):
        return {row["name"]: row for row in json.loads(server.ctl("certificate", "list", "--json").stdout)}

    def await_error(self, server, name, text):
        def failed():
            row = self.listed(server).get(name, {})
            return text in (row.get("error") or "") and row
        return eventually(failed, f"{name} fails with {text}")

    def ask(self, request, port=None):
        with socket.create_connection(("127.0.0.1", port or self.port)) as s:
            s.sendall(request.encode())
            return s.makefile("rb").read().decode()


class WithPebble(AcmeCase, ServiceCase):
    def new_authority(self):
        return Pebble(self.dns.settings()["dns.servers"], self.port)

    def test_from_no_certificate_to_a_client_that_trusts_each_domain(self):
        stranger = http.server.HTTPServer(("127.0.0.2", self.port), Stranger)
        threading.Thread(target=stranger.serve_forever, daemon=True).start()
        self.addCleanup(stranger.server_close)
        self.addCleanup(stranger.shutdown)
        server = self.new_server({"acme.names": "mail, imap, smtp"}).start()
        first = self.await_shown(server, HOST)
        self.assertEqual(self.shown(server, None), first)
        for domain in ("example.test", "second.test", "köln.test"):
            server.add_domain(domain)
        user = server.add_user("alice@second.test")
        names = ["imap.example.test", "smtp.example.test", "mail.second.test", "mail.xn--kln-sna.test"]
        for name in names:
            self.await_shown(server, name)
        with Imap("mail.second.test", server.ports["imaps"], ssl_context=ssl.create_default_context(cafile=self.authority.root)) as client:
            self.assertEqual(client.login(user, server.passwords[user])[0], "OK")

        self.await_error(server, "imap.second.test", "does not give our token")
        self.await_error(server, "smtp.second.test", "no address")
        self.assertEqual(self.authority.orders(), 5, "one for each name that leads here")
        self.assertEqual({name for name, row in self.listed(server).items() if row["certificate"] == "valid"}, {HOST, *names})
        expires = ssl.cert_time_to_seconds(first["notAfter"])
        lifetime = expires - ssl.cert_time_to_seconds(first["notBefore"])
        self.assertEqual([self.listed(server)[HOST][key] for key in ("expires", "next_try")], [expires, expires - lifetime // 3])
        self.assertEqual(metrics(server, "pillarbox_tls_certificate_expiry_timestamp_seconds")[f'{{name="{HOST}"}}'], expires)
        self.assertEqual(metrics(server, "pillarbox_acme_orders_total"), {'{result="issued"}': 5, '{result="failed"}': 0})

        old = self.shown(server, names[3])
        server.ctl("certificate", "renew", "mail.köln.test")
        self.await_shown(server, names[3], other_than=old)
        self.assertEqual([e["subject"] for e in events(server, "audit.done") if e.get("verb") == "certificate renew"], [names[3]])
        self.assertIn("no certificate for this name", server.ctl("certificate", "renew", "pop.second.test", check=False).stderr)
        server.ctl("domain", "remove", "köln.test")
        eventually(lambda: not self.shown(server, names[3]), "the certificate goes with its domain")

        self.restart(server)
        self.assertEqual(self.shown(server, HOST), first, "as soon as the server is ready")
        self.assertEqual(self.authority.orders(), 6)

    def test_one_frontend_asks_the_other_answers_and_takes_over(self):
        requester = self.new_server({"hostname": "mx1.example.test", "acme.listen": f"127.0.0.1:{self.spare_port}"}, split=True).start()
        eventually(lambda: events(requester, "acme.leader"), "the first frontend leads")
        other = self.new_server({"hostname": "mx2.example.test", "frontend.storage": requester.rpc, "frontend.events": requester.events})
        other.processes.append(pillarbox.Process("frontend", [other.program, "frontend"] + other.options(), other.folder))
        other.wait_ready()
        for server, own in ((requester, "mx1.example.test"), (other, "mx2.example.test")):
            for name in ("mx1.example.test", "mx2.example.test"):
                self.await_shown(server, name)
            self.assertEqual(self.shown(server, None)["subjectAltName"], (("DNS", own),))
        self.assertEqual(len(events(requester, "acme.issued")) + len(events(other, "acme.issued")), 2)
        self.assertEqual(events(other, "acme.leader"), [])
        self.assertEqual(events(requester, "audit.done"), [], "frontends are no operators")

        requester.processes.pop().kill()
        requester.add_domain("a.here.test")
        self.await_shown(other, "mail.a.here.test")
        self.assertEqual([e["name"] for e in events(other, "acme.issued")], ["mail.a.here.test"])
        self.assertEqual(metrics(other, "pillarbox_acme_leader"), {"": 1})
        self.assertEqual(self.authority.orders(), 3)

    def test_a_replaced_account_key_makes_a_new_account(self):
        server = self.new_server().start()
        old = self.await_shown(server, HOST)
        server.ctl("key", "replace", "acme")
        server.ctl("certificate", "renew", HOST)
        self.await_shown(server, HOST, other_than=old)
        self.assertEqual(len({event["account"] for event in events(server, "acme.account")}), 2)
        self.assertEqual([e["subject"] for e in events(server, "audit.done") if e.get("verb") == "key replace"], ["acme"])

    def test_a_validation_that_fails_gives_the_authoritys_reason(self):
        server = self.new_server({"acme.listen": f"127.0.0.1:{self.spare_port}", "acme.port": str(self.spare_port), "acme.retry": "1 h"}).start()
        self.await_error(server, HOST, "the validation failed, connection: ")
        self.assertEqual(metrics(server, "pillarbox_acme_orders_total")['{result="failed"}'], 1)

    def test_setup_leads_to_a_certificate(self):
        self.prepare(self.authority.settings(self.port))
        for key in ("hostname", "tls.certificate", "tls.key", "acme.directory", "acme.contact"):
            del self.server.settings[key]
        self.write()
        self.serve("all", env={"PILLARBOX_DNS_SERVERS": self.dns.settings()["dns.servers"]})
        r = run("setup", "example.test", "--config", self.file, "--acme", "me@example.test", "--acme-directory", self.authority.url + "/dir")
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        self.assertEqual(self.await_shown(self.server, HOST), self.shown(self.server, None))
        self.await_shown(self.server, "imap.example.test")
        self.server.stop()


class Guards(AcmeCase):
    def test_nothing_is_asked_and_nothing_listens_while_it_is_off(self):
        server = self.new_server({"acme.contact": ""}).start()
        server.add_domain("a.here.test")
        server.add_user("alice@a.here.test")
        self.assertRaises(ConnectionRefusedError, self.ask, "")
        self.assertEqual(self.listed(server), {})
        self.assertEqual(len(events(server, "acme.off")), 1)
        self.assertEqual(metrics(server, "pillarbox_acme"), {})
        self.assertEqual(self.authority.requests, [])

    def test_bad_keys_are_refused(self):
        for key, value in (("acme.directory", "http://127.0.0.1:1/"), ("acme.contact", "nobody"), ("acme.names", "a,b,c,d,e,f,g"),
                           ("acme.hosts", "mx.example.test, nodot")):
            options = [w for k, v in {**self.authority.settings(self.port), key: value}.items() for w in ("--set", f"{k}={v}")]
            r = subprocess.run([pillarbox.binary(), "config"] + options, capture_output=True, text=True, timeout=60)
            self.assertEqual((r.returncode, key + " must" in r.stderr), (2, True), r.stderr)

    def test_without_a_certificate_starttls_is_not_offered_and_private_addresses_are_not_asked(self):
        server = self.new_server({"acme.private_addresses": "false"}).start()
        self.await_error(server, HOST, "only private or loopback addresses")
        self.assertEqual(self.authority.requests, [])
        self.assertIsNone(self.shown(server, HOST))
        with smtplib.SMTP("127.0.0.1", server.ports["smtp"], local_hostname="client.test") as client:
            client.ehlo()
            self.assertFalse(client.has_extn("starttls"))
        r = subprocess.run([pillarbox.binary(), "probe", f"smtp://127.0.0.1:{server.ports['smtp']}"], capture_output=True, text=True, timeout=120)
        self.assertEqual((r.returncode, "may lack a certificate" in r.stdout), (1, True), r.stdout)

    def test_the_listener_serves_open_challenges_only_and_spares_the_directory(self):
        self.authority.faults["challenge", HOST] = Reply(None)
        server = self.new_server({"acme.lease": "20 s"}).start()
        eventually(lambda: self.authority.times("challenge", HOST), "the challenge is open", pause_s=0.05)
        token = HOST.encode().hex()
        self.assertRegex(self.ask(f"GET {PATH}{token} HTTP/1.0\r\n\r\n"), rf"(?s)^HTTP/1.1 200 .*\r\n\r\n{token}\.[\w-]{{43}}$")
        for line in ("GET /", "GET /metrics", f"GET {PATH}", f"GET {PATH}other", f"GET {PATH}../x", f"POST {PATH}{token}", f"GET {PATH}{token}/"):
            self.assertTrue(self.ask(line + " HTTP/1.0\r\n\r\n").startswith("HTTP/1.1 404 "), line)
        self.assertTrue(self.ask("GET / HTTP/1.0\r\nA: " + "x" * 16384).startswith("HTTP/1.1 431 "))

        def calls():
            return sum(metrics(server, "pillarbox_backend_calls_total").values())
        began, before = time.monotonic(), calls()
        for i in range(1000):
            self.ask(f"GET {PATH}t{i} HTTP/1.0\r\n\r\n")
        self.assertGreater(before, 0)
        self.assertLess(calls() - before, 10 + 10 * (time.monotonic() - began), "a few a second, and ACME's own rounds")

    def test_https_listen_adds_its_names_as_far_as_there_is_room_and_shares_port_80(self):
        server = self.new_server({"https.listen": f"127.0.0.1:{self.spare_port}", "acme.names": "a, b, c, d, autoconfig"}).start()
        server.add_domain("new.here.test")
        eventually(lambda: served(self.spare_port, "mta-sts.new.here.test", self.authority.root), "a certificate for the policy")
        self.assertEqual({name.split(".")[0] for name in self.listed(server) if name != HOST}, {*"abcd", "autoconfig", "mta-sts"})
        self.assertEqual(len(events(server, "acme.names_full")), 1)
        self.assertIn("<domain>new.here.test<", self.ask("GET /mail/config-v1.1.xml HTTP/1.1\r\nHost: autoconfig.new.here.test\r\n\r\n"))

    def test_further_host_names_get_certificates(self):
        server = self.new_server({"acme.hosts": "in.here.test, imap.here.test"}).start()
        for name in (HOST, "in.here.test", "imap.here.test"):
            self.await_shown(server, name)

    def test_an_mx_frontend_follows_the_certificate_of_its_own_name_only(self):
        own = "mx.example.test"
        server = self.new_server({"acme.hosts": own, "cluster.mx_hosts": own, "smtp.listen": ""})
        sockets = server.settings["storage.mx_sockets"] = f"{server.folder}/sockets"
        os.mkdir(sockets)
        self.await_shown(server.start(), HOST)
        settings = {**server.settings, "hostname": own, "acme.hosts": HOST, "acme.listen": "", "admin.listen": "",
                    "smtp.listen": f"127.0.0.1:{self.spare_port}", "frontend.storage": f"ipc://{sockets}/rpc", "frontend.events": f"ipc://{sockets}/events"}
        server.processes.append(pillarbox.Process("mx", [server.program, "mx", *pillarbox.options_for(server.program, settings)], server.folder))

        def shown(name):
            with contextlib.suppress(OSError), smtplib.SMTP("127.0.0.1", self.spare_port, "client.test") as client:
                client._host = name
                client.starttls(context=ssl.create_default_context(cafile=self.authority.root))
                return client.sock.getpeercert()

        first = eventually(lambda: shown(own), "its certificate")
        server.ctl("certificate", "renew", own)
        eventually(lambda: shown(own) not in (None, first), "the next one")
        self.assertIsNone(shown(HOST))

    def test_behind_a_balancer_only_requests_with_a_proxy_header_get_the_challenge(self):
        self.authority.faults["challenge", HOST] = Reply(None)
        server = self.new_server({"acme.lease": "20 s", "acme.listen": "", "acme.proxy_listen": f"127.0.0.1:{self.spare_port}",
                                  "proxy.networks": "127.0.0.1"})
        balancer = Balancer(self.port, self.spare_port)
        self.addCleanup(balancer.close)
        server.start()
        eventually(lambda: self.authority.times("challenge", HOST), "the name leads to us through the balancer")
        token = HOST.encode().hex()
        request = f"GET {PATH}{token} HTTP/1.0\r\n\r\n"
        self.assertRegex(self.ask(request), rf"(?s)^HTTP/1.1 200 .*\r\n\r\n{token}\.[\w-]{{43}}$")
        for first_bytes, source in (("", "127.0.0.1"), (Balancer.HEADER, "127.0.0.2")):
            with socket.create_connection(("127.0.0.1", self.spare_port), 60, (source, 0)) as s, contextlib.suppress(ConnectionError):
                s.sendall((first_bytes + request).encode())
                self.assertEqual(s.recv(100), b"")
        self.assertNotIn("acme.no_listener", server.logs())

    def test_it_waits_for_the_level_of_the_cluster_and_says_so(self):
        server = self.new_server(split=True)
        storage = [w for k, v in server.settings.items() if k == "data_dir" or k.startswith("storage.") for w in ("--set", f"{k}={v}")]
        server.processes = [pillarbox.Process("storage", [server.program, "storage", "--set", "cluster.level_max=4"] + storage, server.folder),
                            pillarbox.Process("frontend", [server.program, "frontend"] + server.options(), server.folder)]
        server.wait_ready()
        eventually(lambda: events(server, "acme.waiting"), "it says that it waits")
        self.assertTrue(self.ask(f"GET {PATH}x HTTP/1.0\r\n\r\n").startswith("HTTP/1.1 404 "))
        self.assertEqual((server.ctl("certificate", "list", check=False).returncode, self.authority.requests), (1, []))
        self.assertEqual(server.processes[0].terminate(), 0)
        server.processes[0] = pillarbox.Process("storage", [server.program, "storage"] + storage, server.folder)
        self.await_shown(server, HOST)

    def test_a_running_frontend_follows_a_directory_that_goes_back(self):
        """It gets a snapshot of its cluster. A restored backup would be another cluster, which a running frontend ignores."""
        name, later = "mail.a.here.test", "mail.later.here.test"
        server = self.new_server({"acme.lease": "20 s", "acme.retry": "1 h"}, split=True).start()
        snapshot = os.path.join(server.folder, "snapshot")

        def without_storage(*command):
            self.assertEqual(server.processes[0].terminate(), 0)
            subprocess.run(command, check=True, timeout=60)
            server.processes[0] = pillarbox.Process("storage", [server.program, "storage"] + server.options(), server.folder)
        server.add_domain("a.here.test")
        first = self.await_shown(server, name)
        without_storage("cp", "-a", server.data, snapshot)
        for domain in [f"d{i}.test" for i in range(10)] + ["later.here.test"]:  # so many that versions get far ahead
            server.add_domain(domain)
        self.await_shown(server, later)
        without_storage("sh", "-c", 'rm -r "$1" && mv "$0" "$1"', snapshot, server.data)
        eventually(lambda: not self.shown(server, later), "the later certificate goes")
        server.ctl("certificate", "renew", name)
        self.await_shown(server, name, other_than=first)

    def test_a_self_signed_file_yields(self):
        server = self.new_server()
        chain, key = (os.path.join(server.folder, name) for name in ("own.pem", "own.key"))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", f"/CN={HOST}",
                        "-addext", f"subjectAltName=DNS:{HOST}", "-keyout", key, "-out", chain], check=True, capture_output=True, timeout=60)
        server.settings.update({"tls.certificate": chain, "tls.key": key})
        server.start()
        self.assertEqual(self.await_shown(server, HOST), self.shown(server, None))

    def test_another_authority_or_contact_is_followed(self):
        server = self.new_server().start()
        old = self.await_shown(server, HOST)
        self.assertEqual([e["terms"] for e in events(server, "acme.account")], [self.authority.url + "/terms"])
        server.settings.update({"acme.directory": self.authority.url + "/dir/", "acme.contact": "other@example.test"})
        self.restart(server)
        self.await_shown(server, HOST, other_than=old)
        self.assertEqual(self.authority.contact, ["mailto:other@example.test"])


class Misbehaviour(AcmeCase):
    def test_renewal_comes_with_a_third_left_and_a_bad_chain_loses_nothing(self):
        self.authority.terms[HOST] = (-1194, 606)
        server = self.new_server().start()
        first = self.await_shown(server, HOST)
        self.authority.terms.clear()
        self.authority.other_key.add(HOST)
        self.assertEqual(self.await_error(server, HOST, "the key does not match")["certificate"], "valid")
        self.assertGreaterEqual(self.authority.times("new", HOST)[1], ssl.cert_time_to_seconds(first["notAfter"]) - 600)
        self.assertEqual(self.shown(server, HOST), first)
        self.authority.other_key.clear()
        self.await_shown(server, HOST, other_than=first)

    def test_the_authority_says_when_to_renew(self):
        in_a_month = time.time() + 30 * 86400
        self.authority.windows = {HOST: (in_a_month, in_a_month + 60)}
        server = self.new_server().start()
        first, first_id = self.await_shown(server, HOST), self.authority.ids[HOST]
        self.assertAlmostEqual(eventually(lambda: events(server, "acme.window"), "the window")[0]["seconds"], 30 * 86400, delta=200)
        eventually(lambda: len(self.authority.times("renewal", HOST)) > 1, "a second question, by Retry-After")
        self.assertEqual((len(events(server, "acme.window")), self.authority.replaces), (1, [None]))

        self.authority.replaces.append(first_id)  # as if an order that was given up had named it
        self.authority.windows[HOST] = (time.time() - 7200, time.time() - 3600)
        self.await_shown(server, HOST, other_than=first)
        self.assertEqual(self.authority.replaces[2:4], [first_id, None])
        self.assertEqual(events(server, "acme.failed"), [])

    def test_each_fault_hits_its_own_name(self):
        faults = {
            "refused": ("new", problem(400, "rejectedIdentifier", "not \x1b[31mthis one"), "rejectedIdentifier: not ?[31mthis one"),
            "noise": ("new", Reply(0, b"\x00\xff not HTTP\n"), "not HTTP"),
            "deep": ("new", Reply(201, b'{"a":' + b"[" * 2000), "not ACME"),
            "huge": ("authz", Reply(200, b" " * 100000), "too large"),
            "plain": ("finalize", Reply(200, {"status": "valid", "certificate": "http://127.0.0.1:1/"}), "not HTTPS"),
            "nonces": ("new", problem(400, "badNonce"), "badNonce"),
            "dns": ("authz", Reply(200, {"status": "pending", "challenges": [{"type": "dns-01", "token": "x"}]}), "no HTTP-01"),
            "slow": ("order", Reply(200, {"status": "pending"}, {"Retry-After": "600"}), "too long"),
            "text": ("cert", Reply(200, b"no PEM"), "no certificate")}
        reasons = {"other": "another name", "expired": "not valid now"}
        self.authority.other_name.add("mail.other.here.test")
        self.authority.terms["mail.expired.here.test"] = (-100, -50)
        self.authority.faults["new", "mail.stalls.here.test"] = Reply(None)
        server = self.new_server({"acme.retry": "1 h"}).start()
        self.await_shown(server, HOST)
        server.add_domain("stalls.here.test")
        eventually(lambda: self.authority.times("new", "mail.stalls.here.test"), "an order stalls")
        server.add_domain("good.here.test")
        self.await_shown(server, "mail.good.here.test")
        self.assertEqual(events(server, "acme.failed"), [], "beside the order that stalls")
        with timing.within(20, "a restart beside the stalled order"):
            self.restart(server)

        for label, (step, reply, reason) in faults.items():
            self.authority.faults[step, f"mail.{label}.here.test"] = reply
            reasons[label] = reason
        for label, reason in reasons.items():
            server.add_domain(f"{label}.here.test")
            row = self.await_error(server, f"mail.{label}.here.test", reason)
            self.assertEqual((row["certificate"], row["failures"]), ("none", 1))
            if "orders are paused" in server.ctl("certificate", "list").stderr:
                server.ctl("certificate", "renew", "good.here.test")
        self.assertEqual(len(self.authority.times("new", "mail.nonces.here.test")), 8)
        self.assertEqual(len(self.authority.times("new", "mail.stalls.here.test")), 1)

    def test_a_rate_limit_holds_over_a_crash_until_an_operator_ends_it(self):
        name = "mail.a.here.test"
        self.authority.faults["new", name] = problem(429, "rateLimited", "too many", Retry_After="7200")
        server = self.new_server().start()
        server.add_domain("a.here.test")
        row = self.await_error(server, name, "rateLimited: too many")
        self.assertAlmostEqual(row["next_try"], time.time() + 7200, delta=60)
        server.kill9()
        server.restart()
        server.add_domain("b.here.test")
        self.await_shown(server, "mail.b.here.test")
        self.assertEqual(len(self.authority.times("new", name)), 1)
        self.authority.faults.clear()
        server.ctl("certificate", "renew", name)
        self.await_shown(server, name)

    def refuse_for_a_limit(self, server, domain, detail):
        self.authority.faults["new", f"mail.{domain}"] = problem(429, "rateLimited", detail, Retry_After="7200")
        server.add_domain(domain)
        self.await_error(server, f"mail.{domain}", "rateLimited")

    def test_the_rate_limit_of_one_domain_pauses_no_other(self):
        server = self.new_server().start()
        self.await_shown(server, HOST)
        self.refuse_for_a_limit(server, "a.here.test", 'too many certificates (50) already issued for "here.test" in the last 168h0m0s')
        self.refuse_for_a_limit(server, "a.there.test", "too many certificates (5) already issued for this exact set of identifiers")
        self.refuse_for_a_limit(server, "b.here.test", "too many")
        self.refuse_for_a_limit(server, "c.here.test", "too many")
        self.assertEqual(events(server, "acme.paused"), [])
        self.refuse_for_a_limit(server, "b.there.test", "too many")
        eventually(lambda: len(events(server, "acme.paused")) == 1, "a pause after the second registered domain")
        self.refuse_for_a_limit(server, "c.there.test", "too many new orders (300) from this account in the last 3h0m0s")
        eventually(lambda: len(events(server, "acme.paused")) == 2, "a pause for the account's limit")

    def test_an_authority_that_is_down_is_asked_once_for_all_names(self):
        self.authority.faults["dir", ""] = Reply(503, b"later", {"Retry-After": email.utils.formatdate(time.time() + 900, usegmt=True)})
        server = self.new_server().start()
        for i in range(5):
            server.add_domain(f"d{i}.here.test")
        self.assertAlmostEqual(eventually(lambda: events(server, "acme.paused"), "the pause")[0]["seconds"], 900, delta=60)
        self.restart(server)
        eventually(lambda: metrics(server, "pillarbox_acme_due").get("", 0) >= 4, "the names wait")
        self.assertEqual(len(self.authority.requests), 1)
        self.authority.faults.clear()
        server.ctl("certificate", "renew", HOST)
        self.await_shown(server, HOST)

    def test_pauses_double(self):
        self.authority.faults["new", HOST] = problem(403, "unauthorized")
        server = self.new_server().start()
        eventually(lambda: len(events(server, "acme.failed")) >= 3, "three failures")
        self.assertEqual([e["retry_seconds"] for e in events(server, "acme.failed")][:3], [1, 2, 4])


if __name__ == "__main__":
    case.main()
