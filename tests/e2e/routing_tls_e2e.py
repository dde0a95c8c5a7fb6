"""What TLS an MX host must have: DANE, MTA-STS, REQUIRETLS, and the counts for TLS reports."""
# Covers: frontend/route frontend/relay/client

import hashlib
import http.server
import json
import pathlib
import socketserver
import ssl
import threading

import timing
from polling import eventually
from remote import DROP, EXTENSIONS, STALL, WAIT_S, Rule
from routing_case import RoutingCase, main

OK = "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\n"
OPTIONAL = "TLS-Required: No\r\n"


def digest(pem: str) -> str:
    return hashlib.sha256(ssl.PEM_cert_to_DER_cert(pathlib.Path(pem).read_text())).hexdigest()


def policy(mx: str, mode: str = "enforce", max_age: int = 86400) -> str:
    return f"version: STSv1\r\nmode: {mode}\r\nmx: {mx}\r\nmax_age: {max_age}\r\n"


def by_length(text: str) -> str:
    return f"{OK}Content-Length: {len(text)}\r\n\r\n{text}"


class PolicyRequest(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests.append(self.headers["Host"] + self.path)
        self.server.awake.wait(WAIT_S)
        self.wfile.write(self.server.response.encode())


class PolicyHost(socketserver.ThreadingTCPServer):
    """Answers every request with `response`, once it is `awake`."""
    allow_reuse_address = daemon_threads = True

    def __init__(self, address: tuple[str, int], certificate: tuple[str, str], response: str) -> None:
        super().__init__(address, PolicyRequest)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*certificate)
        self.socket = context.wrap_socket(self.socket, server_side=True)
        self.response, self.awake = response, threading.Event()
        self.requests: list[str] = []
        self.awake.set()
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def handle_error(self, *_: object) -> None:
        """The client hangs up on bad responses."""

    def close(self) -> None:
        self.awake.set()
        self.shutdown()
        self.server_close()


class TlsCase(RoutingCase):
    def untrusted(self):
        return self.server.certificate, self.server.key

    def tlsa(self, host, data):
        self.lab.publish(f"_{self.mx_port}._tcp.{host} TLSA {data}")

    def announce(self, domain, policy_id):
        self.lab.publish(f'_mta-sts.{domain} TXT "v=STSv1; " "id={policy_id}"')

    def web(self, domain, response, certificate=None):
        host = PolicyHost((self.new_address(), self.web_port), certificate or self.certificate(f"mta-sts.{domain}"), response)
        self.addCleanup(host.close)
        self.lab.publish(f"mta-sts.{domain} A {host.server_address[0]}")
        self.announce(domain, 1)
        return host


class Dane(TlsCase):
    def test_without_secure_records_any_tls_or_none_will_do(self):
        remote = self.site("plain.test", certificate=self.untrusted())
        self.tlsa("mx.plain.test", "3 0 1 " + "00" * 32)
        self.assertIn("TLS", self.arrives("plain.test", remote)["tls"])
        self.arrives("none.signed.test", self.site("none.signed.test", Rule("handshake", DROP), certificate=self.untrusted()))

    def test_a_record_for_the_certificate_needs_no_authority_and_no_name(self):
        remote = self.site("ee.signed.test", certificate=self.untrusted())
        self.tlsa("mx.ee.signed.test", "3 0 1 " + digest(self.server.certificate))
        self.arrives("ee.signed.test", remote)
        self.assertEqual(remote.connections[0].sni, "mx.ee.signed.test")

    def test_a_record_for_the_authority_needs_the_name_of_host_or_domain(self):
        leaf, key = self.server.authority.issue("ta", ("DNS:ta.signed.test",))
        with open(leaf, "a") as chain:
            chain.write(pathlib.Path(self.server.ca).read_text())
        remote = self.site("ta.signed.test", certificate=(leaf, key))
        self.tlsa("mx.ta.signed.test", "2 0 1 " + digest(self.server.ca))
        self.lab.publish("guest.signed.test MX 1 mx.ta.signed.test")
        self.arrives("ta.signed.test", remote)
        self.ends("guest.signed.test", "4.7")

    def test_a_mismatch_is_waived_by_the_sender_but_not_by_mta_sts(self):
        remote = self.site("wrong.signed.test", certificate=self.certificate("mx.wrong.signed.test"))
        self.tlsa("mx.wrong.signed.test", "3 0 1 " + "00" * 32)
        self.web("wrong.signed.test", by_length(policy("mx.wrong.signed.test")))
        self.lab.publish("unsigned-mx.test MX 1 mx.wrong.signed.test")
        self.arrives("wrong.signed.test", remote, header=OPTIONAL)
        self.ends("wrong.signed.test", "4.7", "TLSA")
        self.arrives("unsigned-mx.test", remote)

    def test_unusable_records_still_ask_for_tls(self):
        remote = self.site("odd.signed.test")
        self.tlsa("mx.odd.signed.test", "0 0 1 " + "00" * 32)
        self.ends("odd.signed.test", "4.7")
        remote.certificate = self.untrusted()
        self.arrives("odd.signed.test", remote)

    def test_a_host_with_bogus_records_is_left_out(self):
        first, second = self.site("hidden.signed.test"), self.site("second.signed.test")
        self.lab.publish(f"""_{self.mx_port}._tcp.mx.hidden.signed.test CNAME tlsa.bogus.test
                             two.signed.test MX 1 mx.hidden.signed.test
                             two.signed.test MX 2 mx.second.signed.test""")
        self.ends("hidden.signed.test", "4.7.5", "TLSA")
        self.arrives("two.signed.test", second)
        self.assertEqual(first.connections, [])

    def test_an_alias_has_its_records_at_the_target_or_at_its_own_name(self):
        remote = self.remote(certificate=self.untrusted())
        self.lab.publish(f"""cname1.signed.test CNAME target.signed.test
                             cname2.signed.test MX 1 mx.cname2.signed.test
                             mx.cname2.signed.test CNAME target.test
                             target.signed.test A {remote.host}
                             target.test A {remote.host}""")
        for domain, base in (("cname1.signed.test", "target.signed.test"), ("cname2.signed.test", "mx.cname2.signed.test")):
            self.tlsa(base, "3 0 1 " + "00" * 32)
            self.ends(domain, "4.7", "TLSA")
            self.assertEqual(remote.connections[-1].sni, base)


class MtaSts(TlsCase):
    def test_enforce_needs_a_trusted_certificate_for_the_host(self):
        remote = self.site("strict.test")
        web = self.web("strict.test", by_length(policy("*.strict.test")))
        for remote.certificate in (None, self.untrusted(), self.certificate("strict.test")):
            self.ends("strict.test", "4.7")
        remote.certificate = self.certificate("mx.strict.test")
        self.arrives("strict.test", remote)
        self.assertEqual(web.requests, ["mta-sts.strict.test/.well-known/mta-sts.txt"])

    def test_a_host_outside_the_policy_is_not_tried_however_the_policy_came(self):
        text = policy("other.test")
        for domain, response in (("length.test", by_length(text)), ("close.test", f"{OK}\r\n{text}"),
                                 ("chunked.test", f"{OK}Transfer-Encoding: chunked\r\n\r\n{len(text):x}\r\n{text}\r\n0\r\n\r\n")):
            remote = self.site(domain)
            self.web(domain, response)
            self.ends(domain, "4.7.5", "MTA-STS")
            self.assertEqual(remote.connections, [])
        self.arrives(domain, remote, header=OPTIONAL)

    def test_a_policy_that_cannot_be_had_is_none(self):
        good = by_length(policy("other.test"))
        cases = ((good.replace("200 OK", "301 Moved\r\nLocation: /there"), "301"), (good.replace("plain", "html"), "text/plain"),
                 (good[:-3], ""), (by_length(policy("other.test") + "\n" * 70000), "too large"), (by_length("hello"), "not a valid"),
                 (good, "certificate"))
        for i, (response, words) in enumerate(cases):
            domain = f"bad{i}.test"
            self.web(domain, response, self.certificate(domain) if words == "certificate" else None)
            self.arrives(domain, self.site(domain))
            failure, = (line for line in self.logged("route.sts_failed") if line["domain"] == domain)
            self.assertIn(words, failure["why"])

    def test_a_policy_outlasts_a_restart_until_its_domain_ends_it(self):
        remote = self.site("kept.test")
        web = self.web("kept.test", by_length(policy("other.test")))
        self.ends("kept.test", "4.7.5")
        web.response = "HTTP/1.1 404 Not Found\r\n\r\n"
        self.lab.withdraw("_mta-sts.kept.test")
        self.restart()
        self.ends("kept.test", "4.7.5")
        self.announce("kept.test", 2)
        eventually(lambda: self.ends("kept.test", "4.7.5") or len(web.requests) == 2, "a fetch for the new id")
        web.response = by_length(policy("other.test", "none"))
        self.announce("kept.test", 3)
        eventually(lambda: self.send("kept.test") and remote.messages, "the policy to end")
        self.lab.withdraw("_mta-sts.kept.test")
        self.restart()
        self.arrives("kept.test", remote)

    def test_a_policy_is_refreshed_and_expires_when_that_fails(self):
        remote = self.site("brief.test")
        web = self.web("brief.test", by_length(policy("other.test", max_age=4)))
        self.ends("brief.test", "4.7.5")
        web.response = ""
        eventually(lambda: self.send("brief.test") and remote.messages, "the policy to expire")
        self.assertEqual(len(web.requests), 2)

    def test_a_silent_web_server_holds_up_neither_other_mail_nor_a_stop(self):
        self.site("silent.test")
        web = self.web("silent.test", by_length(policy("other.test")))
        web.awake.clear()
        waiting = [self.submit("silent.test") for _ in range(3)]
        eventually(lambda: web.requests, "the fetch")
        self.arrives("lively.test", self.site("lively.test"))
        self.assertEqual(len(web.requests), 1)
        with timing.within(15, "a restart during the fetch"):
            self.restart()
        web.awake.set()
        self.assertEqual([self.attempt(local)["status"] for local in waiting], ["4.7.5"] * 3)

    def test_requiretls_needs_dnssec_or_a_policy(self):
        remote = self.site("required.test", certificate=self.certificate("mx.required.test"), extensions=EXTENSIONS + ("REQUIRETLS",))
        self.lab.publish("required.signed.test MX 1 mx.required.test\nunvouched.test MX 1 mx.required.test")
        self.web("required.test", by_length(policy("mx.required.test")))
        self.ends("unvouched.test", "5.7.30", options=["REQUIRETLS"])
        for domain in ("required.test", "required.signed.test"):
            self.arrives(domain, remote, options=["REQUIRETLS"])
            self.assertIn("REQUIRETLS", remote.messages[-1].parameters)


class Reports(TlsCase):
    def results(self, *domain):
        rows = json.loads(self.server.ctl("tls", "results", *domain, "--json").stdout)
        return sorted((r["domain"], r["policy"], r["host"], r["result"]) for r in rows for _ in range(r["sessions"]))

    def test_sessions_are_counted_for_domains_that_ask(self):
        self.lab.publish("".join(f'_smtp._tls.{name}.test TXT "v=TLSRPTv1; rua=mailto:tls@a.test"\n' for name in "ab"))
        remote, good = self.site("a.test"), self.certificate("mx.a.test")
        self.web("a.test", by_length(policy("mx.a.test", "testing")))
        self.arrives("quiet.test", self.site("quiet.test"))
        for remote.certificate in (good, good, self.certificate("other.test"), None):
            self.arrives("a.test", remote)
            remote.hang_up()
        of_a = [("a.test", "sts", "mx.a.test", r) for r in ("certificate-host-mismatch", "starttls-not-supported", "success", "success")]
        eventually(lambda: self.results() == of_a, "the counts")
        self.assertIn('pillarbox_relay_tls_results_total{policy="no-policy-found",result="failure"} 1\n', self.server.get("/metrics")[1])

        self.web("b.test", by_length("hello"))
        self.arrives("b.test", self.site("b.test", certificate=good))
        self.restart()  # stores what is left
        self.assertEqual(set(self.results("b.test")),
                         {("b.test", "no-policy-found", "mx.b.test", "success"), ("b.test", "sts", "", "sts-policy-invalid")})
        self.assertRegex(self.server.ctl("tls", "results").stdout, r"\d{4}-\d\d-\d\d\ta.test\tsts\tstarttls-not-supported\t1\tmx.a.test\n")


class SharedSite(TlsCase):
    def test_a_policy_that_is_not_met_does_not_narrow_the_site_for_its_other_domains(self):
        remote = self.site("hoster.test", Rule("dot", STALL), certificate=self.untrusted())
        self.lab.publish("strict.test MX 1 mx.hoster.test")
        self.web("strict.test", by_length(policy("mx.hoster.test")))
        self.announce("strict.test", "1")
        for _ in range(6):
            self.ends("strict.test", "4.7.5")
        self.assertEqual(self.logged("relay.site_dead"), [])
        for _ in range(5):
            self.submit("hoster.test")
        remote.wait(lambda: remote.stalled == 5, "five connections")


if __name__ == "__main__":
    main()
