#!/usr/bin/env python3
"""Logins by OAUTHBEARER and XOAUTH2 on all four protocols, with the tokens of a real issuer."""
# Covers: frontend/external frontend/auth

import base64
import concurrent.futures
import http.server
import json
import subprocess
import tempfile
import threading
import time
import urllib.parse
from unittest import mock

import case
import issuer
from certificates import Authority
from cluster_tls_e2e import TlsServer
from login_ways_e2e import PROTOCOLS, Ways
from polling import eventually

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
        self.assertEqual(challenged, verdict == "refused" and "may not use this protocol" not in reply, reply)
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
        eventually(lambda: self.json("user", "show", self.ann)["last_login"], "the last login")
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
                           (self.issuer.changed(self.token, iss="https://sso.test"), "was issued by"),
                           (self.issuer.changed(self.token, email_verified=False), "not verified"),
                           (self.issuer.changed(self.token, {"alg": "none"}).rpartition(".")[0] + ".", "algorithm"),
                           (self.issuer.changed(self.token, {"alg": "HS256"}), "algorithm"), (self.issuer.token(self.ann, "opaque"), "not a JWT")):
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


class Products(Tokens):
    """Tokens and answers in the forms that the sources of the issuers in oauth.md give them. The real issuer only signs."""

    @classmethod
    def setUpClass(cls):
        class Handler(http.server.BaseHTTPRequestHandler):
            def answer(self, status, document):
                body = document if isinstance(document, bytes) else json.dumps(document).encode()
                self.wfile.write(f"HTTP/1.1 {status} X\r\n\r\n".encode() + body)

            def do_POST(self):
                token = urllib.parse.parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())["token"][0]
                self.answer(200, {"active": token in cls.introspected} | cls.introspected.get(token, {}))

            def do_GET(self):
                path, discovery, _ = self.path.partition("/.well-known/openid-configuration")
                if discovery:
                    url = next(url for url in cls.urls.values() if url.rstrip("/") == cls.origin + path)
                    self.answer(200, {"issuer": url, "jwks_uri": cls.origin + "/keys", "userinfo_endpoint": cls.origin + "/userinfo"})
                elif path == "/keys":
                    self.answer(200, json.loads(cls.issuer.ask("/jwks")[1]))
                else:
                    cls.asked.append(self.headers["Authorization"].removeprefix("Bearer "))
                    self.answer(*cls.userinfo.get(cls.asked[-1], (401, {})))
        super().setUpClass()
        cls.introspected, cls.userinfo, cls.asked = {}, {}, []
        server = cls.enterClassContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        cls.addClassCleanup(server.shutdown)
        cls.origin = f"http://127.0.0.1:{server.server_port}"
        cls.urls = {"keycloak": cls.origin + "/realms/example", "authentik": cls.origin + "/application/o/webmail/", "authelia": cls.origin}
        introspect = ["--introspect", cls.origin + "/introspect", "--client", "webmail", "--password-file", "-"]
        issuers = {f"{product}-{way}": (url, options) for product, url in cls.urls.items() for way, options in (("jwt", []), ("asked", introspect))}
        issuers |= {"authentik-allowed": (cls.urls["authentik"], ["--allow-unverified-email"]),
                    "authentik-name": (cls.urls["authentik"], ["--claim", "preferred_username"])}

        def add(name):  # each waits until all frontends know it
            cls.server.ctl("domain", "add", f"{name}.test", "--no-dkim")
            cls.server.add_user(f"ann@{name}.test")
            cls.server.ctl("issuer", "add", name, "--issuer", issuers[name][0], "--audience", "webmail", "--domains", f"{name}.test", *issuers[name][1],
                           stdin="secret\n")
        with concurrent.futures.ThreadPoolExecutor(len(issuers)) as pool:
            list(pool.map(add, issuers))

    def claims(self, name, **more):
        return {"iss": self.urls[name.partition("-")[0]], "sub": "f81d4fae", "exp": int(time.time()) + 600} | more

    def jwt(self, claims, typ="JWT"):
        return self.issuer.control("sign", header={"typ": typ}, claims=claims)

    def outcome(self, name, token, answer=None, userinfo=None):
        """Gives "ok", "later", or the reason of the refusal."""
        if answer:
            self.introspected[token] = answer
        if userinfo:
            self.userinfo[token] = userinfo
        before = len(self.events("auth.token_refused"))
        verdict = self.verdict(f"ann@{name}.test", token)
        return eventually(lambda: self.events("auth.token_refused")[before:], "the log line")[0]["why"] if verdict == "refused" else verdict

    def test_keycloak(self):
        for name in ("keycloak-jwt", "keycloak-asked"):
            for changes, outcome in (({}, "ok"), ({"aud": ["wiki", "account"]}, "ok"), ({"aud": None}, "ok"),
                                     ({"aud": ["webmail", "account"], "azp": "phone"}, "ok"), ({"azp": "wiki"}, "audience"), ({"aud": "wiki"}, "audience"),
                                     ({"iss": self.origin + "/realms/other"}, "was issued by"), ({"email_verified": False}, "not verified"),
                                     ({"typ": "Refresh", "aud": "webmail"}, "refresh token"), ({"typ": "Offline", "aud": "webmail"}, "refresh token")):
                claims = self.claims(name, typ="Bearer", aud="account", azp="webmail", email=f"ann@{name}.test", email_verified=True) | changes
                self.assertIn(outcome, self.outcome(name, self.jwt(claims), claims | {"client_id": claims["azp"]}), (name, changes))

    def test_authentik(self):
        def claims(name, **more):
            return self.claims(name, aud="webmail", email=f"ann@{name}.test", email_verified=False, preferred_username=f"ann@{name}.test") | more
        for name, outcome in (("authentik-jwt", "not verified"), ("authentik-allowed", "ok"), ("authentik-name", "ok")):
            self.assertIn(outcome, self.outcome(name, self.jwt(claims(name, azp="webmail"))), name)
        self.assertIn("--claim email --allow-unverified-email", self.ctl("issuer", "list"))
        logout = claims("authentik-name", events={"http://schemas.openid.net/event/backchannel-logout": {}})
        self.assertEqual(self.outcome("authentik-name", self.jwt(logout)), "the token is not an access token")
        name = "authentik-asked"
        answer = claims(name, email_verified=True, client_id="webmail", scope="openid email offline_access")
        self.assertEqual(self.outcome(name, self.jwt(answer), answer), "ok")
        self.assertIn("audience", self.outcome(name, self.jwt(answer | {"aud": "wiki"}), answer | {"aud": "wiki"}))
        self.assertEqual(self.outcome(name, "r" * 128, answer | {"at_hash": "77QmUPtjPfzWtF2AnpK9RQ"}), "the token is a refresh token, not an access token")

    def test_authelia(self):
        name = "authelia-asked"
        answer = {"sub": "f81d4fae", "client_id": "webmail", "scope": "openid email offline_access", "username": "ann"}
        ann = {"sub": "f81d4fae", "email": f"ann@{name}.test", "email_verified": True}
        for n, (userinfo, outcome) in enumerate((((200, ann), "ok"), ((200, ann | {"email": f"bob@{name}.test"}), "the token is for"),
                                                 ((200, ann | {"sub": "another"}), "another subject"), ((200, {"sub": "f81d4fae"}), "no claim"),
                                                 ((200, ann | {"email_verified": False}), "not verified"), ((403, {}), "refuses the token"),
                                                 ((404, {}), "no claim"), ((502, {}), "later"))):
            self.assertIn(outcome, self.outcome(name, f"authelia_at_{n}.x", answer, userinfo), userinfo)
        self.asked.clear()
        self.assertEqual(self.outcome(name, "authelia_at_0.x"), "ok")
        self.assertIn("audience", self.outcome(name, "authelia_at_wiki.x", answer | {"client_id": "wiki"}, (200, ann)))
        self.assertEqual(self.outcome(name, "authelia_rt_0.x", answer | ann, (200, ann)), "the token is a refresh token, not an access token")
        name = "authelia-jwt"
        token = self.jwt(self.claims(name, aud=[], client_id="webmail", groups="g" * 10000), "at+jwt")
        userinfo = (200, ann | {"email": f"ann@{name}.test"})
        self.assertIn("no key", self.outcome(name, token[:-8] + "A" * 8, userinfo=userinfo))
        self.assertEqual(self.asked, [])
        self.assertEqual(self.outcome(name, token, userinfo=userinfo), "ok")

    def test_a_refresh_token_of_authelia_without_its_prefix(self):
        name = "authelia-asked"
        for n, scope in enumerate(("openid email offline", "email offline_access", "openid email")):
            answer = {"sub": "f81d4fae", "client_id": "webmail", "scope": scope, "email": f"ann@{name}.test"}
            self.assertIn("the token may be a refresh token", self.outcome(name, f"{n:r>43}.{'s' * 43}", answer), scope)
            self.assertEqual(self.outcome(name, f"{n:a>43}.{'s' * 43}", answer, (200, {})), "ok")
        self.assertEqual(self.outcome(name, f"{'u' * 43}.{'s' * 43}", answer, (404, {})), "ok")
        told = eventually(lambda: self.events("auth.token_unconfirmed"), "the warning")
        self.assertEqual([line["issuer"] for line in told], [name])

    def test_hydra_dex_and_zitadel(self):
        name = "authelia-asked"
        ann = {"sub": "f81d4fae", "email": f"ann@{name}.test"}
        common = self.claims(name, client_id="webmail", aud=["webmail"], token_type="Bearer")
        for token, more, outcome in ((f"ory_at_key.{'h' * 43}", {"token_use": "access_token", "ext": ann}, "ok"),
                                     (f"key.{'h' * 43}", {"token_use": "refresh_token", "token_type": "", "ext": ann},
                                      "the token is a refresh token, not an access token"),
                                     (self.jwt(common | {"at_hash": "x"}), {"token_use": "access_token", "ext": ann}, "ok"),
                                     ("ChlkZXg", {"token_use": "refresh_token", "ext": ann},
                                      "the token is a refresh token, not an access token"),
                                     ("zitadel-access", {"scope": "openid email offline_access"} | ann, "ok")):
            self.assertEqual(self.outcome(name, token, common | more, (200, ann)), outcome, token)
        self.assertIn("not active", self.outcome(name, "zitadel-refresh"))

    def test_other_issuers_opaque_tokens(self):
        name = "authelia-asked"
        answer = {"client_id": "webmail", "email": f"ann@{name}.test"}
        offline = {"scope": "openid offline_access"}
        for n, (more, userinfo, outcome) in enumerate((({"aud": None}, None, "ok"), ({"aud": [], "token_use": "access_token"} | offline, None, "ok"),
                                                       ({"token_type": "Bearer", "token_use": "refresh_token"}, None, "is a refresh token, not an access token"),
                                                       (offline, (200, {}), "ok"), (offline, None, "the token may be a refresh token"))):
            self.assertIn(outcome, self.outcome(name, f"opaque-{n}", answer | more, userinfo), more)

    def test_a_refresh_token_of_oidc_provider_with_any_scope(self):
        name = "authelia-asked"
        for n, scope in enumerate(("openid email", "offline_access mail", "mail")):
            answer = self.claims(name, client_id="webmail", scope=scope, email=f"ann@{name}.test")
            self.assertIn("the token may be a refresh token", self.outcome(name, f"{n:r>43}", answer), scope)
            self.assertEqual(self.outcome(name, f"{n:a>43}", answer | {"token_type": "Bearer"}), "ok")
        self.assertIn("the token may be a refresh token", self.outcome(name, "another-length", answer | {"scope": "openid"}))

    def test_the_log_has_the_audience_of_a_token_and_tells_of_signed_userinfo(self):
        name = "authelia-jwt"
        why = self.outcome(name, self.jwt(self.claims(name, aud=["openid mail", '"\n' + "x" * 3000])))
        self.assertIn("it has 'openid mail' '", why)
        self.assertLess(len(why), 200)
        signed = self.jwt({"sub": "f81d4fae", "email": f"ann@{name}.test"}).encode()
        self.assertIn("userinfo is a signed JWT", self.outcome(name, self.jwt(self.claims(name, aud="webmail")), userinfo=(200, signed)))


class Domains(Tokens):
    """Its frontend has a certificate, and so may read only some settings."""

    @classmethod
    def setUpClass(cls):
        with mock.patch("pillarbox.Server", lambda settings, split: TlsServer()):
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
        self.assertIn("does not get the OAuth issuer of two.test", self.server.ctl("domain", "rename", "two.test", "other.test").stderr)
        self.assertEqual(verdict(stranger), "refused")


if __name__ == "__main__":
    issuer.skip_unless_available()
    case.main()
