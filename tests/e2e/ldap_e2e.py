#!/usr/bin/env python3
"""Passwords that a domain's login URL checks: by a panel's few lines, and by pillarbox-ldap with Debian's slapd, with Debian's
389 Directory Server, and with scripted servers that fall silent."""
# Covers: deploy/ldap frontend/external

import concurrent.futures
import configparser
import contextlib
import http.client
import http.server
import json
import os
import pathlib
import re
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse

import case
import dirsrv
import health
import pillarbox
import ports
import timing
import unpacked
from certificates import Authority
from login_ways_e2e import ALL, Ways, plain
from polling import eventually
from scripted_ldap import ScriptedLdap, never_accepting

SLAPD = "/usr/sbin/slapd"
PROGRAM = os.path.join(os.path.dirname(pillarbox.binary()), "pillarbox-ldap")
BASE = "dc=example,dc=test"
OWN_HOSTS = 'for f in hosts nsswitch.conf; do mount --bind $f /etc/$f; done; RESOLV_HOST_CONF=host.conf exec "$@"'
# A name without a password binds anonymously, as it does in Active Directory.
SLAPD_CONFIG = """
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
modulepath /usr/lib/ldap
moduleload back_mdb
allow bind_anon_dn
TLSCertificateFile {certificate}
TLSCertificateKeyFile {key}
database mdb
suffix {base}
directory {folder}
dbnosync
access to attrs=userPassword by * auth
access to * by users read
"""
# For each uid: the address and the password.
PEOPLE = {"reader": ("reader@nowhere.test", "pw-reader"), "ann": ("ann@example.test", 'gehéim "\\'), "bob": ("bob@example.test", "ldap-bob"),
          "double1": ("double@example.test", "ldap-double"), "double2": ("double@example.test", "ldap-double")}


class Answers(Ways):
    def answer(self, user, password):
        """The response code of IMAP, or "ok"."""
        with self.wire_imap() as imap:
            status, text, _ = imap.ask("AUTHENTICATE PLAIN " + plain(user, password))
        return "ok" if status == "OK" else text[1:text.index("]")]


class Panel(Answers):
    """Its answer depends on the password."""
    settings = Answers.settings | {"auth.failures_per_minute_user": "5"}
    ANSWERS = {"right": (200, '{"ok":true}'), "no": (200, '{"ok":false}'), "page": (200, "<html>"), "text": (200, '{"ok":"true"}'),
               "moved": (302, '{"ok":true}'), "forbidden": (403, ""), "broken": (500, '{"ok":true}'), "long": (200, " " * 200000 + '{"ok":true}')}

    @classmethod
    def setUpClass(cls):
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                question = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                cls.asked.append(question | {"authorization": self.headers["Authorization"]})
                if question["password"] == "silent":
                    self.rfile.read(1)
                    return
                status, body = cls.ANSWERS.get(question["password"], (401, ""))
                self.wfile.write(f"HTTP/1.1 {status} X\r\nLocation: /\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        super().setUpClass()
        cls.asked = []
        authority = Authority(cls.enterClassContext(tempfile.TemporaryDirectory()))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*authority.issue("panel"))
        panel = cls.enterClassContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        panel.socket = context.wrap_socket(panel.socket, server_side=True)
        threading.Thread(target=panel.serve_forever, daemon=True).start()
        cls.addClassCleanup(panel.shutdown)
        cls.options = ["--url", f"https://localhost:{panel.server_port}/login", "--token-file", "-", "--ca-file", authority.ca]
        cls.server.ctl("domain", "login", "example.test", *cls.options, stdin="t0ken\n")

    def setUp(self):
        self.asked.clear()

    def test_a_right_password_is_asked_for_once_and_the_stored_one_does_not_count(self):
        ann, bob = self.new_user("ann"), self.new_user("bob")
        self.ctl("user", "login", ann, "web1")
        self.assertEqual((self.entered("web1", "right"), self.entered(ann.upper(), "right")), (ALL, ALL))
        self.assertCountEqual(self.asked, [{"user": ann, "password": "right", "protocol": p, "client": "127.0.0.1", "authorization": "Bearer t0ken"}
                                           for p in ALL])
        self.assertEqual((self.answer(bob, "right"), self.asked[-1]["user"]), ("ok", bob))
        self.assertEqual(self.answer(ann, self.password(ann)), "AUTHENTICATIONFAILED")
        self.ctl("user", "disable", ann)
        self.assertEqual(self.entered(ann, "right"), set())

    def test_only_401_says_that_a_password_is_wrong(self):
        cy = self.new_user("cy")
        for password in self.ANSWERS.keys() - {"right"} | {"silent"}:
            self.assertEqual(self.answer(cy, password), "UNAVAILABLE", password)
        self.assertEqual(self.answer(cy, "right"), "ok")
        self.assertNotIn("t0ken", self.server.logs())

    def test_the_limit_on_wrong_passwords_comes_first(self):
        di = self.new_user("di")
        for n in range(8):
            self.answer(di, f"guess{n}")
        self.assertIn("Too many failed logins", self.imap_answer(di, "right"))
        self.assertLess(len(self.asked), 8)

    def test_it_never_sees_secrets_that_are_not_its_own(self):
        eve, off, stranger = self.new_user("eve"), self.new_user("off"), self.new_user("eve@" + self.domain("other.test"))
        self.ctl("user", "passwd", off, "--none")
        self.assertEqual(self.answer(eve, self.app_password(eve, "phone")), "ok")
        self.assertEqual(self.answer(eve + "*" + self.master("support"), "right"), "AUTHENTICATIONFAILED")
        self.assertEqual(self.answer(stranger, self.password(stranger)), "ok")
        self.assertEqual({self.answer(user, "right") for user in (off, stranger, "nobody@example.test")}, {"AUTHENTICATIONFAILED"})
        self.assertEqual(self.wire_imap().ask(f'LOGIN {eve} ""')[0], "NO")
        self.assertEqual(self.asked, [])

    def test_a_url_follows_a_rename_but_not_to_other_users_and_can_be_turned_off(self):
        fay, stranger = self.new_user("fay@" + self.domain("one.test")), self.new_user("gus@" + self.domain("third.test"))
        self.assertEqual(self.answer(fay, "pw-fay"), "ok")
        self.ctl("domain", "login", "one.test", *self.options, stdin="t0ken\n")
        self.assertEqual([self.answer(fay, password) for password in ("pw-fay", "right")], ["AUTHENTICATIONFAILED", "ok"])
        self.ctl("domain", "rename", "one.test", "two.test")
        self.assertEqual(self.answer("fay@two.test", "right"), "ok")
        self.ctl("domain", "login", "two.test", "--off")
        self.assertEqual([self.answer("fay@two.test", password) for password in ("pw-fay", "right")], ["ok", "AUTHENTICATIONFAILED"])
        self.ctl("domain", "login", "two.test", *self.options, stdin="t0ken\n")
        self.assertIn("does not get the login URL of two.test", self.server.ctl("domain", "rename", "two.test", "third.test").stderr)
        self.assertEqual(self.answer(stranger, "right"), "AUTHENTICATIONFAILED")


class WithProgram(Answers):
    config = {"base": BASE, "tls": "off"}

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.ports = ports.block()
        super().setUpClass()

    def hosts_write(self, *addresses):
        (self.folder / "hosts").write_text("".join(f"{address} ldap.example.test\n" for address in addresses))

    def start(self, addresses=None, **changes):
        """A pillarbox-ldap for this test. Returns its port. With `addresses`, the only name that it can look up is ldap.example.test."""
        port, inside = self.ports.pop(), []
        if addresses is not None:
            self.hosts_write(*addresses)
            (self.folder / "nsswitch.conf").write_text("hosts: files\n")
            (self.folder / "host.conf").write_text("multi on\n")
            inside = ["unshare", "--map-root-user", "--mount", "sh", "-ec", OWN_HOSTS, "sh"]
        config = {"listen": f"127.0.0.1:{port}", "token": "t0ken"} | self.config | changes
        (self.folder / f"{port}.yaml").write_text("".join(f"{key}: '{value}'\n" for key, value in config.items()))
        self.program = program = pillarbox.Process(f"ldap-{port}", [*inside, PROGRAM, "--config", f"{port}.yaml"], str(self.folder))
        self.addCleanup(lambda: self.assertEqual((program.terminate(), pillarbox.DEFECT.search(program.log())), (0, None), program.log()))
        eventually(lambda: "ldap.ready" in program.log() or not program.alive(), "pillarbox-ldap")
        return port

    def serve(self, **changes):
        """The same, as the login URL of example.test."""
        port = self.start(**changes)
        self.ctl("domain", "login", "example.test", "--url", f"http://127.0.0.1:{port}", "--token-file", "-", stdin="t0ken\n")
        return port

    def request(self, port, user, password, token="t0ken"):
        c = http.client.HTTPConnection("127.0.0.1", port, timeout=30)
        self.addCleanup(c.close)
        c.request("POST", "/", json.dumps({"user": user, "password": password}), {"Authorization": "Bearer " + token})
        return c

    def status(self, *request, **options):
        return self.request(*request, **options).getresponse().status

    def counted(self, name):
        return int(re.search(rf"(?m)^pillarbox_auth_external_{name}_total (\d+)$", self.server.get("/metrics")[1])[1])


class Ldap(WithProgram):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.ports += ports.block()
        authority = Authority(str(cls.folder))
        certificate, key = authority.issue("slapd", hosts=("IP:127.0.0.1", "DNS:ldap.example.test"))
        cls.ca, cls.ldap, cls.ldaps = authority.ca, f"ldap://127.0.0.1:{cls.ports.pop()}", f"ldaps://127.0.0.1:{cls.ports.pop()}"
        cls.ldapi, cls.unnamed = "ldapi://" + urllib.parse.quote(str(cls.folder / "ldapi"), safe=""), cls.ldaps.replace("127.0.0.1", "127.0.0.2")
        (cls.folder / "slapd.conf").write_text(SLAPD_CONFIG.format(certificate=certificate, key=key, base=BASE, folder=cls.folder))
        entries = [f"dn: {BASE}\nobjectClass: domain\ndc: example\n"]
        entries += [f"dn: uid={uid},{BASE}\nobjectClass: inetOrgPerson\nuid: {uid}\ncn: {uid}\nsn: {uid}\nmail: {mail}\nuserPassword: {password}\n"
                    for uid, (mail, password) in PEOPLE.items()]
        subprocess.run(["/usr/sbin/slapadd", "-f", "slapd.conf"], input="\n".join(entries).encode(), cwd=cls.folder, check=True, timeout=60)
        urls = f"{cls.ldap} {cls.ldaps} {cls.ldapi} {cls.unnamed}"
        cls.slapd = pillarbox.Process("slapd", [SLAPD, "-d", "none", "-f", "slapd.conf", "-h", urls], str(cls.folder))
        cls.addClassCleanup(cls.slapd.kill)
        eventually(lambda: "slapd starting" in cls.slapd.log(), "slapd")
        cls.config = {"url": cls.ldap, "ca_file": cls.ca, "base": BASE, "bind_dn": "uid=reader," + BASE, "bind_password": "pw-reader"}

    def test_the_directorys_password_logs_in_everywhere(self):
        ann, bob, double, starred = (self.new_user(name) for name in ("ann", "bob", "double", "b*"))
        self.serve()
        self.assertEqual(self.entered(bob, "ldap-bob"), ALL)
        self.assertEqual(self.answer(*PEOPLE["ann"]), "ok")
        self.assertEqual(self.entered(ann, "ldap-bob"), set())
        self.assertEqual(self.answer(starred, "ldap-bob"), "AUTHENTICATIONFAILED")
        self.assertEqual(self.answer(double, "ldap-double"), "UNAVAILABLE")
        self.assertNotIn("ldap-bob", self.program.log() + self.server.logs())
        self.program.terminate()
        self.assertEqual((self.answer(bob, "ldap-bob"), self.answer(ann, "another")), ("ok", "UNAVAILABLE"))
        health.finds(self.server, "PillarboxExternalLoginsFailing")

    def test_names_stay_values_and_an_empty_password_is_wrong(self):
        subprocess.run(["ldapwhoami", "-x", "-H", self.ldap, "-D", "uid=bob," + BASE, "-w", ""], check=True, capture_output=True, timeout=60)
        port = self.start(filter="(&(uid=%n)(objectClass=person))", domains="example.test")
        self.assertEqual(self.status(port, *PEOPLE["bob"]), 200)
        self.assertEqual([self.status(port, "bob@example.test", password) for password in ("", "\0", "ldap-bob\0")], [401, 400, 400])
        for local in ("b*", "bob)(uid=*", "bo\\62"):
            self.assertEqual(self.status(port, local + "@example.test", "ldap-bob"), 401, local)
        self.assertEqual([self.status(port, "bob@other.test", "ldap-bob"), self.status(port, *PEOPLE["bob"], token="t0ke")], [403, 403])

    def test_tls_is_verified_and_faults_of_the_directory_are_no_wrong_passwords(self):
        other = Authority(self.enterContext(tempfile.TemporaryDirectory())).ca
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
        for changes, status in (({"url": self.ldaps}, 200), ({"url": self.ldaps, "ca_file": other}, 503), ({"ca_file": other}, 503),
                                ({"ca_file": ""}, 503), ({"ca_file": other, "tls": "off"}, 200), ({"bind_password": "old"}, 503),
                                ({"base": "dc=nowhere"}, 503), ({"url": f"ldap://127.0.0.1:{self.ports[0]} {self.ldap}"}, 200),
                                ({"url": f"ldaps://127.0.0.1:{silent} ldap://127.0.0.1:{silent} {self.ldap}"}, 200)):
            self.assertEqual(self.status(self.start(**changes), *PEOPLE["bob"]), status, (changes, self.program.log()))

    def test_each_address_of_a_name_is_a_server_with_the_names_certificate(self):
        port = self.start(addresses=["127.0.0.2"], url=self.ldaps.replace("127.0.0.1", "ldap.example.test"))
        self.assertEqual(self.status(port, *PEOPLE["bob"]), 200, self.program.log())
        port = self.start(addresses=["127.0.0.1", "127.0.0.3"], url=self.ldap.replace("127.0.0.1", "ldap.example.test"), probe_interval=1)
        eventually(lambda: re.search('ldap.server_down.*"127.0.0.3"', self.program.log()), "the probe")
        self.assertEqual(json.load(self.request(port, *PEOPLE["bob"]).getresponse()), {"ok": True, "servers_down": 1})

    def test_ldapi_needs_no_tls(self):
        self.assertEqual(self.status(self.start(url=self.ldapi), *PEOPLE["bob"]), 200, self.program.log())

    def test_the_log_names_the_cause_of_a_failure(self):
        other = Authority(self.enterContext(tempfile.TemporaryDirectory())).ca
        disabled = self.enterContext(ScriptedLdap())
        disabled.search_verdict = (49, "AcceptSecurityContext error, data 533")
        for changes, cause in (({"url": self.ldaps, "ca_file": other}, "the TLS handshake: peer cert untrusted"),
                               ({"ca_file": other}, "StartTLS: peer cert untrusted"),
                               ({"url": self.unnamed}, "hostname (127.0.0.2) does not match"),
                               ({"url": f"ldaps://127.0.0.1:{self.ports[0]}"}, "connect: Connection refused"),
                               ({"url": self.ldapi + "-none"}, "connect: No such file"),
                               ({"url": "ldaps://ldap.example.test", "addresses": []}, "cannot resolve the host name"),
                               ({"url": disabled.url, "tls": "off"}, "data 533")):
            self.assertEqual(self.status(self.start(**changes), *PEOPLE["bob"]), 503)
            self.assertRegex(self.program.log(), "ldap.failed.*" + re.escape(cause))
            self.assertNotRegex(self.program.log(), "(?m)^[^{\\n]", "libldap's debug output")

    def test_a_refused_configuration_ends_it_with_2(self):
        r = subprocess.run([PROGRAM, "--config", "/dev/stdin"], input="url: ldap://127.0.0.1\n", capture_output=True, text=True, timeout=60)
        self.assertEqual((r.returncode, "the key base is required" in r.stderr), (2, True), r.stderr)

    def test_each_program_has_one_tls_library(self):
        ours, ldap = (subprocess.run(["ldd", p], capture_output=True, text=True, check=True).stdout for p in (pillarbox.binary(), PROGRAM))
        self.assertNotRegex(ours, r"libldap|libgnutls|libssl\.so\.3|libcrypto\.so\.3")
        self.assertIn("/android/", ours)
        self.assertNotIn("/android/", ldap)


class TwoServers(WithProgram):
    def setUp(self):
        self.first, self.second = (self.enterContext(ScriptedLdap()) for _ in range(2))
        self.urls = f"{self.first.url} {self.second.url}"

    def servers_down(self, port):
        """A login must succeed."""
        answer = json.load(self.request(port, "ann@example.test", "right").getresponse())
        self.assertTrue(answer["ok"], self.program.log())
        return answer.get("servers_down", 0)

    def test_a_locked_account_is_refused_by_the_first_server_alone(self):
        port = self.start(url=self.urls)
        active_directory = [(49, f"80090308: LdapErr: AcceptSecurityContext error, data {state}") for state in ("532", "533", "701", "773", "775")]
        for self.first.verdict in active_directory + [(53, "inactivated"), (19, "retry limit")]:
            self.assertEqual(self.status(port, "ann@example.test", "right"), 401, self.first.verdict)
            self.assertIn(self.first.verdict[1], self.program.log())
        self.assertEqual(self.second.binds, [])
        self.first.verdict = (51, "busy")
        self.assertEqual(self.servers_down(port), 1)

    def test_a_silent_server_is_asked_last_is_counted_and_comes_back(self):
        ann, port, before = self.new_user("ann"), self.serve(url=self.urls, probe_interval=1), self.counted("degraded")
        self.first.silent = "search"
        self.assertEqual(self.servers_down(port), 1)
        self.assertRegex(self.program.log(), f"ldap.server_down.*{self.first.url}")
        self.first.silent, self.first.verdict = "start", (49, "")
        self.assertEqual((self.answer(ann, "right"), self.counted("degraded")), ("ok", before + 1))
        self.first.silent, self.first.verdict = "", (0, "")
        health.finds(self.server, "PillarboxLdapServerDown")
        eventually(lambda: self.servers_down(port) == 0, "the first server to come back")
        self.second.binds.clear()
        self.assertEqual((self.answer(ann, "also right"), self.second.binds, self.counted("degraded")), ("ok", [], before + 1))

    def test_a_server_that_is_down_gets_no_login_while_another_answers_and_is_the_last_resort(self):
        port = self.start(url=self.urls)
        self.first.verdict = (52, "unavailable")
        self.assertEqual([self.servers_down(port) for _ in range(3)], [1] * 3)
        self.assertEqual((len(self.first.binds), len(self.second.binds)), (1, 3))
        self.first.verdict, self.second.verdict = (0, ""), (52, "unavailable")
        self.assertEqual(self.servers_down(port), 1)
        self.assertRegex(self.program.log(), f"ldap.server_up.*{self.first.url}")

    def test_a_failed_server_is_noticed_although_no_login_needs_it(self):
        port = self.start(url=f"{self.first.url} ldap://127.0.0.1:{self.ports[0]}", probe_interval=1)
        eventually(lambda: "ldap.server_down" in self.program.log(), "the probe")
        self.assertEqual(self.servers_down(port), 1)

    def test_the_addresses_of_a_name_are_followed_and_outlast_a_failed_lookup(self):
        number = self.first.server_address[1]
        moved = self.enterContext(ScriptedLdap(address=("127.0.0.2", number)))
        port = self.start(addresses=[], url=f"ldap://ldap.example.test:{number}", probe_interval=1)
        self.assertEqual(self.status(port, "ann@example.test", "right"), 503)
        self.hosts_write("::1", "127.0.0.1")  # nothing listens on the first, which is no fault
        eventually(lambda: self.status(port, "ann@example.test", "right") == 200, "the name")
        eventually(lambda: self.servers_down(port) == 0, "no server to count as down")
        self.hosts_write("127.0.0.2")
        eventually(lambda: self.servers_down(port) == 0 and moved.binds, "the other address")
        self.hosts_write()
        until = time.monotonic() + 1.2
        while time.monotonic() < until:
            self.assertEqual(self.servers_down(port), 0)
            time.sleep(0.2)

    def test_requests_are_dropped_if_their_clients_have_gone(self):
        port = self.start(url=self.first.url)
        self.first.open.clear()
        self.addCleanup(self.first.open.set)
        for _ in range(32):  # one for each thread
            self.request(port, "ann@example.test", "waits")
        eventually(lambda: len(self.first.binds) == 32, "busy threads")
        for _ in range(5):
            self.request(port, "ann@example.test", "has gone").close()
        half_closed = self.request(port, "ann@example.test", "waits")
        half_closed.sock.shutdown(socket.SHUT_WR)
        self.first.open.set()
        self.assertEqual(half_closed.getresponse().status, 200)
        eventually(lambda: self.program.log().count("ldap.abandoned") == 5, "five dropped requests")
        self.assertEqual([bind for bind in self.first.binds if bind.endswith(b"has gone")], [])


class Kick(WithProgram):
    def test_a_kick_ends_the_remembered_password_and_keeps_the_stored_ones(self):
        kim, directory = self.new_user("kim"), self.enterContext(ScriptedLdap())
        phone = self.app_password(kim, "phone")
        self.serve(url=directory.url)
        self.assertEqual(self.answer(kim, "right"), "ok")
        directory.verdict = (49, "data 533")
        self.assertEqual(self.answer(kim, "right"), "ok")
        self.ctl("session", "kick", kim)
        self.assertEqual([self.answer(kim, "right"), self.answer(kim, phone)], ["AUTHENTICATIONFAILED", "ok"])
        self.ctl("domain", "login", "example.test", "--off")
        self.assertEqual(self.answer(kim, self.password(kim)), "ok")


class SilentUnderLoad(WithProgram):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.server.ctl("user", "add-many", "example.test", "50", stdin="pw\n")

    def assert_logins_succeed(self, where, **config):
        def login(n):
            time.sleep(max(0, began + n / 25 - time.monotonic()))
            return self.answer(f"u{n % 50 + 1:04}@example.test", f"right-{n}")
        self.serve(**config, probe_interval=1)
        began, before = time.monotonic(), self.counted("degraded")
        with concurrent.futures.ThreadPoolExecutor(200) as pool:
            answers = list(pool.map(login, range(200)))
        if timing.TIMED:
            self.assertEqual(answers[100:], ["ok"] * 100, where)
            self.assertGreaterEqual(self.counted("degraded") - before, 100, where)
        self.assertLessEqual(set(answers), {"ok", "UNAVAILABLE"}, where)
        eventually(lambda: login(200) == "ok", f"a login after the load ({where})")

    def test_25_logins_a_second_succeed_wherever_the_first_server_falls_silent(self):
        stack = self.enterContext(contextlib.ExitStack())
        second = self.enterContext(ScriptedLdap())
        silent = {"before accept": f"ldap://127.0.0.1:{never_accepting(stack, connects=False)}",
                  "in TLS": f"ldaps://127.0.0.1:{never_accepting(stack, connects=True)}"}
        silent |= {step: self.enterContext(ScriptedLdap(step)).url for step in ("start", "search", "user")}
        for where, first in silent.items():
            self.assert_logins_succeed(where, url=f"{first} {second.url}")

    def test_25_logins_a_second_succeed_if_the_first_address_of_a_name_is_silent(self):
        number = never_accepting(self.enterContext(contextlib.ExitStack()), connects=False)
        self.enterContext(ScriptedLdap(address=("127.0.0.2", number)))
        self.assert_logins_succeed("one name", url=f"ldap://ldap.example.test:{number}", addresses=["127.0.0.1", "127.0.0.2"])


class DirectoryServer389(WithProgram):
    settings = Panel.settings
    POLICY = """dn: cn=config
changetype: modify
replace: passwordLockout
passwordLockout: on
-
replace: passwordMaxFailure
passwordMaxFailure: 2
-
replace: passwordExp
passwordExp: on
"""

    @classmethod
    def setUpClass(cls):
        unpacked.skip_unless_available("dirsrv")
        super().setUpClass()

    def assert_refusals(self, user, password):
        """The login is a wrong password to the client, to fail2ban's filter and to the limit of five a minute."""
        definition = configparser.ConfigParser()
        definition.read(os.path.join(pillarbox.ROOT, "deploy/integrations/fail2ban/filter.d/pillarbox.conf"))
        pattern = definition.get("Definition", "failregex", vars={"__prefix_line": ""}).replace("<ADDR>", "127.0.0.1")
        self.assertEqual(self.answer(user, password), "AUTHENTICATIONFAILED", self.program.log())
        eventually(lambda: any(re.match(pattern, line) and user in line for line in self.server.logs().splitlines()), "a line for fail2ban")
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(self.answer, [user] * 8, [f"guess{n}" for n in range(8)]))
        self.assertIn("Too many failed logins", self.imap_answer(user, "another guess"))

    def test_locked_disabled_and_expired_accounts_are_refusals(self):
        directory = dirsrv.DirectoryServer(self.folder, BASE)
        self.addCleanup(directory.stop)
        directory.change(self.POLICY)
        directory.change(f'dn: {BASE}\nobjectClass: domain\ndc: example\n'
                         'aci: (targetattr="mail")(version 3.0; acl "find"; allow (read, search) userdn="ldap:///anyone";)\n')
        users = {uid: self.new_user(uid) for uid in ("ann", "locked", "disabled", "expired")}
        for uid, mail in users.items():
            directory.change(f"dn: uid={uid},{BASE}\nobjectClass: inetOrgPerson\nuid: {uid}\ncn: {uid}\nsn: {uid}\nmail: {mail}\nuserPassword: right\n")
        for uid, name, value in (("disabled", "nsAccountLock", "true"), ("expired", "passwordExpirationTime", "20200101000000Z")):
            directory.change(f"dn: uid={uid},{BASE}\nchangetype: modify\nreplace: {name}\n{name}: {value}\n")
        second = self.enterContext(ScriptedLdap())  # it would let everybody in
        port = self.serve(url=f"{directory.url} {second.url}")
        self.assertEqual([self.status(port, users["locked"], password) for password in ("right", "wrong", "wrong")], [200, 401, 401])
        self.assertEqual(self.entered(users["ann"], "right"), ALL)
        for uid, why in (("locked", "Constraint violation"), ("disabled", "unwilling to perform"), ("expired", "password expired")):
            self.assert_refusals(users[uid], "right")
            self.assertRegex(self.program.log(), f"ldap.refused.*{users[uid]}.*{why}")
        self.assertEqual((second.binds, self.counted("failures"), self.counted("degraded")), ([], 0, 0))


if __name__ == "__main__":
    if not os.path.exists(SLAPD):
        print("skipped: slapd is not installed")
        sys.exit(pillarbox.SKIP)
    case.main()
