#!/usr/bin/env python3
"""Logins by OAUTHBEARER and XOAUTH2 on all four protocols, with the tokens of a real issuer."""
# Covers: frontend/external frontend/auth

import base64
import concurrent.futures
import json
import subprocess
import tempfile
import time
from unittest import mock

import case
import issuer
from certificates import Authority
from cluster_tls_e2e import TlsServer
from login_ways_e2e import PROTOCOLS, Ways
from queue_case import eventually

MECHANISMS = ("OAUTHBEARER", "XOAUTH2")
# The last reply of each protocol, for a good token, a bad one, and an issuer that does not answer.
REPLIES = {"imap": ("t1 OK", "t1 NO [AUTHENTICATIONFAILED]", "t1 NO [UNAVAILABLE]"), "pop3": ("+OK", "-ERR [AUTH]", "-ERR [SYS/TEMP]"),
           "managesieve": ("OK", 'NO "', "NO (TRYLATER)"), "submission": ("235", "535", "454")}


def message(mechanism, user, token):
    head = f"user={user}" if mechanism == "XOAUTH2" else f"n,{user and 'a=' + user},\1host=localhost"
    return base64.b64encode(f"{head}\1auth=Bearer {token}\1\1".encode()).decode()


class Tokens(Ways):
    @classmethod
    def setUpClass(cls):
        cls.issuer = issuer.Issuer(Authority(cls.enterClassContext(tempfile.TemporaryDirectory())))
        cls.addClassCleanup(cls.issuer.stop)
        super().setUpClass()

    @classmethod
    def trust(cls, name, domains, *options, stdin=""):
        cls.server.ctl("issuer", "add", name, "--issuer", cls.issuer.url, "--audience", "mail", "--domains", domains, "--ca-file", cls.issuer.ca,
                       *options, stdin=stdin)

    def verdict(self, user, token, protocol="imap", mechanism="OAUTHBEARER", initial=True):
        """Gives "ok", "refused" or "later". A refusal must come as a challenge first."""
        c = {"imap": self.wire_imap, "pop3": self.wire_pop3, "managesieve": self.managesieve, "submission": lambda: self.wire_smtp("submission")}[protocol]()
        command, string, prompt = {"imap": ("t1 AUTHENTICATE", "{}", "+ "), "pop3": ("AUTH", "{}", "+ "),
                                   "managesieve": ("AUTHENTICATE", '"{}"', '"'), "submission": ("AUTH", "{}", "334 ")}[protocol]

        def ask(line):
            c.send(line.encode() + b"\r\n")
            return c.line().decode()
        command, response = f"{command} {string.format(mechanism)}", message(mechanism, user, token)
        response = f"{{{len(response)}+}}\r\n{response}" if protocol == "managesieve" else response
        if not initial:
            self.assertEqual(ask(command).strip('" '), prompt.strip('" '))
        reply = ask(f"{command} {response}" if initial else response)
        challenged = reply.startswith(prompt)
        if challenged:
            self.assertIn(json.loads(base64.b64decode(reply[len(prompt):].strip('"')))["status"], ("invalid_token", "401"))
            reply = ask(string.format("AQ==" if mechanism == "OAUTHBEARER" else ""))
        if protocol == "pop3":
            ask("QUIT")  # gives the lock back
        c.close()
        verdict = next((name for name, start in zip(("ok", "refused", "later"), REPLIES[protocol]) if reply.startswith(start)), reply)
        self.assertEqual(challenged, verdict == "refused", reply)
        return verdict

    def verdicts(self, user, token):
        return {self.verdict(user, token, p, m, initial) for p in PROTOCOLS for m in MECHANISMS for initial in (True, False)}

    def offered(self):
        """The mechanisms for tokens, by protocol."""
        pop3 = self.wire_pop3()
        pop3.ask("CAPA")
        lists = [self.wire_imap().greeting, pop3.lines(), self.managesieve().greeting, self.wire_smtp("submission").capabilities]
        return [[m for m in MECHANISMS if m in str(capabilities)] for capabilities in lists]


class Signed(Tokens):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for domain in ("other.test", "plain.test"):
            cls.server.ctl("domain", "add", domain, "--no-dkim")
        cls.ann, cls.stranger, cls.plain = (cls.server.add_user(name) for name in ("ann", "ann@other.test", "ann@plain.test"))
        cls.trust("sso", "example.test")
        cls.token = cls.issuer.token(cls.ann)

    def test_a_token_logs_in_everywhere_and_a_bad_one_nowhere(self):
        self.assertEqual(self.offered(), [list(MECHANISMS)] * 4)
        self.assertEqual(self.verdicts(self.ann, self.token), {"ok"})
        self.assertEqual(self.verdicts(self.ann, self.token[:-8] + "A" * 8), {"refused"})
        self.assertEqual(self.verdict(self.ann, ""), "refused")
        self.assertEqual(self.verdict("", self.issuer.token(self.ann, "ES256")), "ok")
        self.assertTrue(self.enters("imap", self.ann, self.password(self.ann)))
        self.assertFalse(self.enters("imap", self.ann, self.token))
        self.assertEqual(self.issuer.count("/jwks"), 1)
        self.assertNotIn(self.token[-40:], self.server.logs())

    def test_a_token_may_have_16_kib(self):
        room = (16 * 1024 - len(self.issuer.changed(self.token, groups=""))) * 3 // 4
        self.assertEqual(self.verdicts(self.ann, self.issuer.changed(self.token, groups="g" * (room - 2))), {"ok"})
        self.assertEqual(self.verdict(self.ann, self.issuer.changed(self.token, groups="g" * (room + 4))), "refused")
        eventually(lambda: "longer than 16 KiB" in self.server.logs(), "the log line")

    def test_each_refusal_has_its_reason_in_the_log(self):
        now = int(time.time())
        for token, why in ((self.issuer.changed(self.token, exp=now - 1), "expired"), (self.issuer.changed(self.token, nbf=now + 600), "not valid yet"),
                           (self.issuer.changed(self.token, aud="wiki"), "audience"), (self.issuer.tokens(self.ann)["id_token"], "audience"),
                           (self.issuer.changed(self.token, iss="https://sso.test"), "of the issuer"),
                           (self.issuer.changed(self.token, email_verified=False), "not verified"),
                           (self.issuer.changed(self.token, {"alg": "none"}).rpartition(".")[0] + ".", "algorithm"),
                           (self.issuer.changed(self.token, {"alg": "HS256"}), "algorithm"), (self.issuer.token(self.ann, "opaque"), "no JWT")):
            before = len(self.events("auth.token_refused"))
            self.assertEqual(self.verdict(self.ann, token), "refused", why)
            self.assertIn(why, eventually(lambda: self.events("auth.token_refused")[before:], "the log line")[0]["why"])

    def test_a_token_opens_only_its_own_account_and_only_in_the_issuers_domains(self):
        bob = self.new_user("bob")
        self.ctl("user", "login", bob, "web1")
        self.ctl("alias", "add", "sales@example.test", bob)
        self.master("support")
        for name in (bob, "web1", self.stranger, self.ann + "*support", "nobody@example.test"):
            self.assertEqual(self.verdict(name, self.token), "refused", name)
        self.assertEqual(self.verdict("web1", self.issuer.token(bob)), "ok")
        for name in (bob, "sales@example.test", ""):
            self.assertEqual(self.verdict(name, self.issuer.token("sales@example.test")), "refused", name)
        self.assertEqual({self.verdict(name, self.issuer.token(self.plain)) for name in (self.plain, "")}, {"refused"})

        theirs = issuer.Issuer(Authority(self.enterContext(tempfile.TemporaryDirectory())))
        self.addCleanup(theirs.stop)
        self.ctl("issuer", "add", "theirs", "--issuer", theirs.url, "--audience", "mail", "--domains", "other.test", "--ca-file", theirs.ca)
        self.assertEqual(self.verdict(self.stranger, theirs.token(self.stranger)), "ok")
        self.assertEqual(self.verdict(self.stranger, self.issuer.token(self.stranger)), "refused")
        self.assertEqual(self.verdict(self.ann, theirs.token(self.ann)), "refused")
        header = json.loads(base64.urlsafe_b64decode(self.token.split(".")[0] + "=="))
        self.assertEqual(self.verdict(self.ann, theirs.changed(self.token, header)), "refused")

    def test_a_token_counts_without_a_password_and_not_for_a_disabled_user(self):
        cy = self.new_user("cy")
        self.ctl("user", "passwd", cy, "--none")
        token = self.issuer.token(cy)
        session = self.wire_imap()
        session.must("AUTHENTICATE XOAUTH2 " + message("XOAUTH2", cy, token))
        self.ctl("user", "disable", cy)
        self.assertTrue(session.closed())
        self.assertIn("NO", self.verdict(cy, token))

    def test_curl_msmtp_and_mpop_use_it(self):
        def run(*argv, stdin=""):
            r = subprocess.run(argv, input=stdin, capture_output=True, text=True, timeout=60)
            self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
            return r.stdout
        di = self.new_user("di")
        token, folder = self.issuer.token(di), self.enterContext(tempfile.TemporaryDirectory())
        for mechanism in MECHANISMS:
            login = ["--host=127.0.0.1", "--auth=" + mechanism.lower(), "--user=" + di, "--passwordeval=echo " + token]
            run("msmtp", *login, f"--port={self.server.ports['submission']}", "--from=" + di, di, stdin=f"Subject: by {mechanism}\n\n")
            eventually(lambda: mechanism in run("mpop", *login, f"--port={self.server.ports['pop3']}", "--keep=on", f"--uidls-file={folder}/uidls",
                                                "--delivery=mda,cat"), "the message")
            self.assertIn("INBOX", run("curl", "-sS", "--user", di + ":", "--oauth2-bearer", token, "--login-options", "AUTH=" + mechanism,
                                       f"imap://127.0.0.1:{self.server.ports['imap']}"))


class Life(Tokens):
    def test_an_issuer_comes_fails_changes_its_keys_and_goes(self):
        ann = self.new_user("ann")
        token = self.issuer.token(ann)
        self.assertEqual(self.offered(), [[]] * 4)
        self.assertIn("Unknown mechanism", self.verdict(ann, token))
        self.ctl("issuer", "add", "sso", "--issuer", self.issuer.url, "--audience", "mail", "--domains", "example.test")
        self.assertEqual({self.verdict(ann, token, protocol) for protocol in PROTOCOLS}, {"later"})
        self.assertIn("certificate", eventually(lambda: self.events("auth.issuer_keys"), "the log line")[0]["why"])
        self.assertIn("pillarbox_auth_external_failures_total 4", self.server.get("/metrics")[1])

        self.trust("sso", "example.test", "--replace")
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            self.assertEqual(set(pool.map(self.verdict, [ann] * 8, [token] * 8)), {"ok"})
        self.assertEqual(self.issuer.count("/jwks"), 1)
        self.issuer.control("state", down=True)
        self.assertEqual(self.verdict(ann, token), "ok")
        self.issuer.control("state", down=False)
        self.issuer.control("rotate")
        new = self.issuer.token(ann)
        self.assertEqual([self.verdict(ann, t) for t in (new, token, token)], ["ok", "refused", "refused"])
        self.assertEqual(self.issuer.count("/jwks"), 2)

        session = self.wire_imap()
        session.must("AUTHENTICATE OAUTHBEARER " + message("OAUTHBEARER", ann, new))
        self.ctl("issuer", "remove", "sso")
        eventually(lambda: self.offered() == [[]] * 4, "the mechanisms to go")
        session.must("NOOP")


class Introspected(Tokens):
    settings = Tokens.settings | {"auth.cache_lifetime": "2 s"}

    def test_the_issuer_is_asked_about_its_own_users_tokens(self):
        ann, bob, stranger = self.new_user("ann"), self.new_user("bob"), self.new_user("ann@" + self.domain("other.test"))
        self.trust("sso", "example.test", "--introspect", self.issuer.url + "/token/introspection", "--client", "pillarbox", "--password-file", "-",
                   stdin=self.issuer.secret + "\n")
        token = self.issuer.token(ann, "opaque")
        self.assertEqual(self.verdict(stranger, self.issuer.token(stranger, "opaque")), "refused")
        self.assertEqual(self.issuer.count("/token/introspection"), 0)
        self.assertEqual(self.verdicts(ann, token), {"ok"})
        self.assertLess(self.issuer.count("/token/introspection"), 16)
        self.assertEqual([self.verdict(bob, token), self.verdict(ann, "x&token=" + token)], ["refused"] * 2)
        self.issuer.as_webmail("/token/revocation", token=token)
        eventually(lambda: self.verdict(ann, token) == "refused", "the revocation")
        token = self.issuer.token(ann, "opaque")
        self.issuer.control("state", down=True)
        self.assertEqual(self.verdict(ann, token), "later")
        self.assertNotIn(self.issuer.secret, self.server.logs() + self.ctl("issuer", "list", "--json"))


class Domains(Tokens):
    """Its frontend has a certificate, and so may read only some settings."""

    @classmethod
    def setUpClass(cls):
        with mock.patch("pillarbox.Server", lambda settings: TlsServer()):
            super().setUpClass()

    def test_an_issuer_follows_a_rename_and_is_not_inherited(self):
        def verdict(user):
            return self.verdict(user, self.issuer.token(user))
        self.new_user("ann@" + self.domain("one.test"))
        stranger = self.new_user("bob@" + self.domain("other.test"))
        self.trust("sso", "one.test," + self.domain("gone.test"))
        self.ctl("domain", "remove", "gone.test")
        self.assertEqual(verdict(self.new_user("new@" + self.domain("gone.test"))), "refused")
        self.ctl("domain", "rename", "one.test", "two.test")
        self.assertEqual(verdict("ann@two.test"), "ok")
        self.assertIn("does not get the issuer", self.server.ctl("domain", "rename", "two.test", "other.test").stderr)
        self.assertEqual(verdict(stranger), "refused")


if __name__ == "__main__":
    issuer.skip_unless_available()
    case.main()
