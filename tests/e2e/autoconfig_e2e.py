#!/usr/bin/env python3
"""What frontends serve on https.listen, its records in `domain dns`, and the health checks that the admin port takes."""
# Covers: frontend/autoconfig frontend/http frontend/health deploy/admin/zone

import http.client
import json
import plistlib
import socket
import ssl
import subprocess
import tempfile
from urllib.parse import quote
from xml.etree import ElementTree

import api
import case
import dns_lab
import ports
from certificates import Authority
from pillarbox import DOMAIN, Server
from polling import eventually
from routing_case import RoutingCase, main

HOST = "mail." + DOMAIN
MOZILLA, APPLE, OUTLOOK, POLICY = "/mail/config-v1.1.xml", "/apple.mobileconfig", "/autodiscover/autodiscover.xml", "/.well-known/mta-sts.txt"
SCHEMA = "http://schemas.microsoft.com/exchange/autodiscover/"


def outlook_request(address: str, schema: str = "outlook/responseschema/2006a") -> str:
    return f"""<?xml version="1.0" encoding="utf-8"?><Autodiscover xmlns="{SCHEMA}outlook/requestschema/2006"><Request>
               <EMailAddress>{address}</EMailAddress><AcceptableResponseSchema>{SCHEMA}{schema}</AcceptableResponseSchema></Request></Autodiscover>"""


class Documents(case.ServerCase):
    users = ("alice",)

    @classmethod
    def setUpClass(cls):
        cls.https, cls.http, cls.proxied = ports.block()[:3]
        cls.authority = Authority(cls.enterClassContext(tempfile.TemporaryDirectory()))
        pairs = [":".join(cls.authority.issue(d, (f"DNS:*.{d}", f"DNS:{d}"))) for d in (DOMAIN, "xn--kln-sna.test")]
        cls.settings = {"https.listen": f"127.0.0.1:{cls.https}", "http.listen": f"127.0.0.1:{cls.http}", "tls.more": ",".join(pairs),
                        "https.proxy_listen": f"127.0.0.1:{cls.proxied}", "proxy.networks": "127.0.0.1"}
        super().setUpClass()
        cls.server.ctl("domain", "add", "köln.test", "--no-dkim")

    def ask(self, host, path, body=None, method=None, port=None):
        """(status, body) and the response. The certificate must be the host's."""
        s = socket.create_connection(("127.0.0.1", port or self.https))
        if port == self.proxied:
            s.sendall(b"PROXY TCP4 192.0.2.7 192.0.2.80 54321 443\r\n")
        c = http.client.HTTPConnection(host)
        self.addCleanup(c.close)
        c.sock = s if port == self.http else ssl.create_default_context(cafile=self.authority.ca).wrap_socket(s, server_hostname=host)
        c.request(method or ("POST" if body else "GET"), path, body and body.encode())
        self.response = c.getresponse()
        return self.response.status, self.response.read()

    def xml(self, *request, **how):
        status, body = self.ask(*request, **how)
        self.assertEqual((status, self.response.getheader("Content-Type")), (200, "text/xml; charset=utf-8"), body)
        return ElementTree.fromstring(body)

    def offered(self):
        servers = self.xml("autoconfig." + DOMAIN, MOZILLA).findall(".//*[hostname]")
        return [(s.get("type"), s.findtext("hostname"), int(s.findtext("port")), s.findtext("socketType")) for s in servers]

    def test_thunderbird_gets_the_listeners_and_then_what_the_operator_has_set(self):
        own = [("imap", "imaps", "SSL"), ("imap", "imap", "STARTTLS"), ("pop3", "pop3s", "SSL"), ("pop3", "pop3", "STARTTLS"),
               ("smtp", "submissions", "SSL"), ("smtp", "submission", "STARTTLS")]
        listeners = [(kind, HOST, self.server.ports[name], tls) for kind, name, tls in own]
        self.assertEqual(self.offered(), listeners)
        self.server.ctl("public", "set", "--hostname", "Köln.test", "--ports", "pop3s, submission=2587")
        eventually(lambda: self.offered() == [("pop3", "xn--kln-sna.test", 995, "SSL"), ("smtp", "xn--kln-sna.test", 2587, "STARTTLS")], "the new ports")
        self.assertEqual(plistlib.loads(self.ask(DOMAIN, APPLE)[1])["PayloadContent"][0]["EmailAccountType"], "EmailTypePOP")
        self.server.ctl("public", "set", "--ports", "imaps")
        eventually(lambda: self.ask(DOMAIN, APPLE)[0] == 404, "no settings without a port for sending")
        self.assertIn("no public ports", self.server.ctl("user", "apple-profile", self.address("alice"), check=False).stderr)
        self.server.ctl("public", "remove", "operator")
        eventually(lambda: self.ask(DOMAIN, APPLE)[0] == 200 and self.offered() == listeners, "the listeners again")

    def test_the_domain_is_that_of_the_address_or_else_of_the_host(self):
        for host, path, domain in (("autoconfig.xn--kln-sna.test", MOZILLA, "xn--kln-sna.test"), (DOMAIN, "/.well-known/autoconfig" + MOZILLA, DOMAIN),
                                   ("autoconfig." + DOMAIN, MOZILLA + "?emailaddress=" + quote("a@Köln.test"), "xn--kln-sna.test")):
            for port in (self.https, self.http, self.proxied):
                self.assertEqual(self.xml(host, path, port=port).findtext(".//domain"), domain)
        for host, path, status in ((HOST, MOZILLA + "?emailaddress=a@far.test", 404), ("autoconfig.far.test", MOZILLA, 404), ("far.test", APPLE, 404),
                                   ("mta-sts.far.test", POLICY, 404), (DOMAIN, POLICY, 404), (HOST, "/metrics", 404), (HOST, "/.well-known/acme-challenge/x", 404),
                                   *((HOST, f"{APPLE}?emailaddress={bad}", 400) for bad in
                                     ("alice", "%", "a%0A@" + DOMAIN, "%FF@" + DOMAIN, "%EF%BF%BF@" + DOMAIN, "a" * 2000 + "@" + DOMAIN))):
            self.assertEqual(self.ask(host, path, port=self.http)[0], status, (host, path))
        self.assertEqual(self.ask(HOST, MOZILLA, "x")[0], 405)
        self.assertEqual(self.ask(HOST, MOZILLA, method="HEAD"), (200, b""))

    def test_k9_gets_the_settings_at_the_domain_of_an_mx_host_without_an_address(self):
        self.server.ctl("public", "set", "--hostname", "imap.eu.provider.test", "--mx", "mx1.inbound.test")
        eventually(lambda: self.ask("autoconfig.provider.test", MOZILLA, port=self.http)[0] == 200, "the provider's domain")
        for domain in "eu.provider.test", "provider.test", "inbound.test":
            provider = self.xml("autoconfig." + domain, MOZILLA, port=self.http).find("emailProvider")
            self.assertEqual([provider.get("id"), provider.findtext("domain"), provider.findtext(".//hostname")], [domain, domain, "imap.eu.provider.test"])
        for host in "autoconfig.vider.test", "autoconfig.test":
            self.assertEqual(self.ask(host, MOZILLA, port=self.http)[0], 404, host)
        self.server.ctl("public", "remove", "operator")
        eventually(lambda: self.offered()[0][1] == HOST, "the own name again")

    def test_outlook_gets_the_same_whether_the_account_exists_or_not(self):
        known, unknown = (self.ask("autodiscover." + DOMAIN, "/AutoDiscover/Autodiscover.XML", outlook_request(f"{name}@{DOMAIN}")) for name in ("alice", "nobody"))
        self.assertEqual((known[0], known[1].replace(b"alice", b"nobody")), unknown)
        protocols = self.xml(HOST, OUTLOOK, outlook_request("o&apos;n&amp;&#xe4;@" + DOMAIN)).findall(".//{*}Protocol")
        self.assertEqual([[p.findtext("{*}" + name) for name in ("Type", "Server", "Port", "Encryption", "LoginName")] for p in protocols],
                         [[kind, HOST, str(self.server.ports[name]), "SSL", "o'n&ä@" + DOMAIN]
                          for kind, name in (("IMAP", "imaps"), ("POP3", "pop3s"), ("SMTP", "submissions"))])
        for body, code in ((outlook_request("a@far.test"), "500"), (outlook_request("&xxe;@" + DOMAIN), "600"), ("junk", "600"), (None, "600"),
                           (outlook_request("a@" + DOMAIN, "mobilesync/responseschema/2006"), "601")):
            self.assertEqual(self.xml(HOST, OUTLOOK, body).findtext(".//{*}ErrorCode"), code, body)

    def test_outlook_is_led_to_the_host_that_has_a_certificate(self):
        url = f"https://{HOST}{OUTLOOK}"
        self.assertEqual((self.ask("autodiscover." + DOMAIN, OUTLOOK, port=self.http)[0], self.response.getheader("Location")), (302, url))
        for path in ("/autodiscover/autodiscover.json?Email=a@b&", "/autodiscover/autodiscover.json/v1.0/a@b?"):
            self.assertEqual(json.loads(self.ask(HOST, path + "Protocol=Autodiscoverv1")[1]), {"Protocol": "AutodiscoverV1", "Url": url})
            status, body = self.ask(HOST, path + "Protocol=ActiveSync")
            self.assertEqual((status, json.loads(body)["ErrorCode"]), (400, "InvalidProtocol"))

    def test_apples_profile_is_the_one_that_the_verb_gives(self):
        alice = self.address("alice")
        self.assertEqual(self.ask(HOST, f"{APPLE}?emailaddress={alice}"), (200, self.server.ctl("user", "apple-profile", alice).stdout.encode()))
        self.assertEqual(self.response.getheader("Content-Type"), "application/x-apple-aspen-config")
        odd, bare = (plistlib.loads(self.ask(HOST, APPLE + query)[1]) for query in (f"?emailaddress=a+b%26'@{DOMAIN}", ""))
        account = odd["PayloadContent"][0]
        self.assertEqual([account[key] for key in ("EmailAddress", "OutgoingMailServerUsername", "IncomingMailServerHostName", "IncomingMailServerPortNumber")],
                         [f"a+b&'@{DOMAIN}"] * 2 + [HOST, self.server.ports["imaps"]])
        self.assertNotIn("EmailAddress", bare["PayloadContent"][0])
        self.assertEqual(len({p["PayloadUUID"] for p in (odd, bare, account, bare["PayloadContent"][0])}), 4)

    def test_a_policy_is_enforced_only_for_hosts_that_are_named(self):
        self.assertEqual(self.ask("mta-sts." + DOMAIN, POLICY), (200, f"version: STSv1\r\nmode: testing\r\nmx: {HOST}\r\nmax_age: 86400\r\n".encode()))
        for key, value in (("mta_sts", "enforce"), ("mta_sts", "strict"), ("mx", "a.test\nmode: none"), ("https", "yes")):
            stored = self.server.ctl("public", "set", "--" + key.replace("_", "-"), value, check=False)
            configured = subprocess.run([self.server.program, "config", "--set", f"public.{key}={value}"], capture_output=True, text=True, timeout=60)
            for r in (stored, configured):
                self.assertTrue(r.returncode != 0 and f"public.{key}" in r.stderr, r)

    def test_the_admin_port_takes_what_probes_and_people_send(self):
        for request, status in ((b"GET /readyz HTTP/1.0\r\n\r\n", 200), (b"GET /readyz HTTP/1.1\r\n\r\n\n", 200), (b"GET /healthz\n\n", 200),
                                (b"GET /readyz?x HTTP/1.1\nHost:\\ a\r\n\r\n", 200), (b"HEAD /metrics HTTP/1.1\r\nHost: a\r\n\r\n", 200),
                                (b"OPTIONS / HTTP/1.0\r\n\r\n", 405), (b"GET / HTTP/1.0\r\n\r\n", 404)):
            with socket.create_connection(("127.0.0.1", self.server.ports["admin"])) as s:
                s.sendall(request)
                self.assertEqual(s.makefile("rb").read()[:12], b"HTTP/1.1 %d" % status, request)


class Policy(RoutingCase):
    """One server hosts the domains and serves their policy, and another sends to them."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        certificate, key = cls.authority.issue("web", ("DNS:mta-sts.strict.test", "DNS:mta-sts.moved.test"))
        cls.host = Server({**cls.lab.settings(), "hostname": "mx.strict.test", "https.listen": f"127.0.0.9:{cls.web_port}",
                           "tls.certificate": certificate, "tls.key": key}).start()
        cls.addClassCleanup(cls.host.stop)
        cls.lab.publish("mx.strict.test A 127.0.0.9")
        for domain in ("strict.test", "moved.test"):
            cls.host.ctl("domain", "add", domain, "--no-dkim")

    def zone(self, domain, *options):
        return self.host.ctl("domain", "dns", domain, *options).stdout

    def check(self, domain):
        """The states of the records that lead to https.listen."""
        servers = "dns.servers=" + self.lab.settings()["dns.servers"]
        rows = json.loads(self.host.ctl("domain", "dns", domain, "--check", "--json", "--set", servers, check=False).stdout)
        self.reasons = " ".join(r["reason"] for r in rows)
        return {r["name"].split(".")[0]: r["status"] for r in rows if "sts" in r["name"] or "auto" in r["name"]}

    def test_our_own_sender_obeys_the_policy_and_the_check_follows_it(self):
        names = ("mta-sts", "_mta-sts", "autoconfig", "autodiscover", "_autodiscover")
        right = dict.fromkeys(names, "ok")
        self.assertEqual(self.check("strict.test"), dict.fromkeys(names, "optional"))
        self.assertIn("MTA-STS, left out: the MTA-STS policy does not name", self.zone("strict.test", "--mx", "filter.far.test"))
        self.lab.publish(self.zone("strict.test"))
        eventually(lambda: self.check("strict.test") == right, "the printed records to pass")

        self.host.ctl("public", "set", "--mx", "mx.strict.test")
        self.assertEqual(self.check("strict.test"), right, "the policy is the same")
        self.host.ctl("public", "set", "--mta-sts", "enforce")
        self.assertEqual((self.check("strict.test"), "id= is not" in self.reasons), (right | {"_mta-sts": "wrong"}, True))
        self.lab.publish(self.zone("strict.test") + self.zone("moved.test").replace("MX 10 mx.strict.test", "MX 10 mx.moved.test") + "mx.moved.test A 127.0.0.9")
        eventually(lambda: self.check("strict.test") == right, "the new id")
        self.assertEqual((self.check("moved.test")["_mta-sts"], "does not name the MX host mx.moved.test" in self.reasons), ("wrong", True))

        fetch = ["curl", "-s", "--noproxy", "*", "--cacert", self.authority.ca, "--connect-to", f"::127.0.0.9:{self.web_port}", "https://mta-sts.strict.test" + POLICY]
        eventually(lambda: b"enforce" in subprocess.check_output(fetch, timeout=60), "the frontend to serve the new policy")
        remote = self.remote(host="127.0.0.9", certificate=self.certificate("other.test"))
        self.ends("strict.test", "4.7")
        remote.certificate = self.certificate("mx.strict.test")
        self.arrives("strict.test", remote)
        self.ends("moved.test", "4.7.5", "MTA-STS")

        self.lab.publish("autoconfig.strict.test A 127.0.0.9\nautodiscover.strict.test A 127.0.0.8")
        self.lab.withdraw("mta-sts.strict.test")
        eventually(lambda: self.check("strict.test") == right | {"autodiscover": "wrong", "mta-sts": "optional", "_mta-sts": "wrong"}, "the mistakes")
        self.host.ctl("public", "set", "--https", "off")
        self.assertEqual(self.check("strict.test"), {"_mta-sts": "skipped", "autoconfig": "skipped"})


class Customers(api.ApiCase):
    """The API's configuration has other listeners than the frontend's."""

    users = ("alice", "bob")

    @classmethod
    def setUpClass(cls):
        cls.lab = cls.enterClassContext(dns_lab.DnsLab(f"{HOST} A 127.0.0.1\n{DOMAIN} MX 10 old.far.test"))
        cls.imaps, cls.submission_port, https = ports.block()[:3]
        cls.settings = {**cls.lab.settings(), "https.listen": f"127.0.0.1:{https}", "relay.smarthost": "secret.far.test", "smtp.listen": "",
                        "imaps.proxy_listen": f"127.0.0.1:{cls.imaps}", "submission.proxy_listen": f"127.0.0.1:{cls.submission_port}",
                        "proxy.networks": "127.0.0.1", "public.mx": HOST}
        cls.api_settings = {"https.listen": "", "imaps.proxy_listen": "", "submission.proxy_listen": ""}
        super().setUpClass()
        eventually(lambda: "public.written" in cls.server.logs(), "the frontend's profile")

    def test_a_user_gets_his_own_settings(self):
        alice, bob = map(self.address, self.users)
        client = self.api.token("user", scope=alice)
        self.assertEqual(client.get(f"/users/{alice}/client-settings"), {"user": alice, "username": alice, "servers": [
            {"protocol": "imap", "host": HOST, "port": 993, "security": "tls"}, {"protocol": "smtp", "host": HOST, "port": 587, "security": "starttls"}]})
        self.assertEqual(plistlib.loads(client.get(f"/users/{alice}/apple.mobileconfig").encode())["PayloadContent"][0]["EmailAddress"], alice)
        for page in ("client-settings", "apple.mobileconfig"):
            client.get(f"/users/{bob}/{page}", 404)

    def test_an_administrator_gets_records_in_plain_words_and_nothing_of_the_operators(self):
        client, path = self.api.token("domain", scope=DOMAIN), f"/domains/{DOMAIN}/dns"
        rows = client.items(path + "?check=true")
        self.assertEqual([r["published"] for r in rows if r["purpose"] == "MX"], ["10 old.far.test"])
        self.assertEqual({(r["purpose"], r["status"]) for r in rows}, {
            ("MX", "wrong"), ("SPF", "skipped"), ("DKIM", "missing"), ("DMARC", "missing"), ("MTA-STS", "optional"), ("TLS-RPT", "skipped"),
            ("autoconfig", "optional")})
        summaries = {r["name"]: r["summary"] for r in reversed(rows)}
        self.assertEqual(summaries[DOMAIN], f"The published record is wrong: the record does not point to {HOST}.")
        self.assertRegex(summaries["_mta-sts." + DOMAIN], "^Do not publish .* old.far.test")
        self.assertNotRegex(json.dumps([rows, client.get(path)]), r"--[a-z]|ctl |\.listen|public\.|secret\.far")
        self.assertIn("secret.far.test", json.dumps(self.operator.get(path + "?check=true")))
        for query in ("mx=" + DOMAIN, "spf=a:internal.test", "standard_ports=true"):
            for caller in (client, self.provider):
                caller.get(f"{path}?check=true&{query}", 403)


if __name__ == "__main__":
    main()
