#!/usr/bin/env python3
"""Storage and frontends as processes with mutual TLS between them: which certificates are accepted, and which are refused."""
# Covers: proto/tls proto/rpc/** proto/cluster proto/mail deploy/scripts

import contextlib
import os
import pathlib
import smtplib
import socket
import stat
import subprocess
import time

import case
import health
import mail
import pillarbox
import ports
import rpc_wire
import timing
import wire
from polling import eventually

MAKE_CERTS = os.path.join(pillarbox.ROOT, "deploy", "scripts", "make_certs.sh")


def make_certs(folder, *argv):
    return subprocess.run([MAKE_CERTS, folder] + list(argv), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60)


def nng_threads(process):
    names = []
    for file in pathlib.Path(f"/proc/{process.pid}/task").glob("*/comm"):
        with contextlib.suppress(OSError):  # the thread has ended
            names.append(file.read_text().strip())
    return [name for name in names if name.startswith("nng:")]


class TlsServer(pillarbox.Server):
    """Storage and frontend with a certificate each, made by our own script."""

    operators = True  # have a CA of their own

    def __init__(self):
        super().__init__(split=True)
        self.certs = os.path.join(self.folder, "certs")
        r = make_certs(self.certs, "--nodes", "1", "--frontends", "1")
        if r.returncode != 0:
            raise pillarbox.ServerError(r.stdout)

    def identity(self, name, folder=None):
        """The settings of a process that has this certificate."""
        folder = folder or self.certs
        files = {"certificate": os.path.join(folder, name + ".pem"), "key": os.path.join(folder, name + ".key"),
                 "node_ca": os.path.join(self.certs, "node-ca.pem")}
        if name.startswith("node-"):
            files["frontend_ca"] = os.path.join(self.certs, "frontend-ca.pem")
            if self.operators:
                files["operator_ca"] = os.path.join(self.certs, "operator-ca.pem")
        return [w for k, v in files.items() for w in ("--set", f"cluster.{k}={v}")]

    def ctl_over_tcp(self, name, *words, stdin=""):
        identity = self.identity(name) if name else []
        return subprocess.run([self.program, "ctl", "--node", self.rpc, *identity, *words], input=stdin, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=60)

    def launch(self):
        for role, name in (("storage", "node-1"), ("frontend", "frontend-1")):
            self.processes.append(pillarbox.Process(role, [self.program, role] + self.options() + self.identity(name), self.folder))

    def ctl(self, *argv, stdin="", check=True):
        self.split = False  # by the socket in the data directory
        try:
            return super().ctl(*argv, stdin=stdin, check=check)
        finally:
            self.split = True


class ClusterTls(case.ServerCase):
    users = ("alice",)

    @classmethod
    def setUpClass(cls):
        cls.server = TlsServer()
        cls.server.start()
        try:
            cls.server.add_domain()
            cls.server.add_user("alice")
        except BaseException:
            cls.server.abandon()
            raise

    def frontend(self, name, identity):
        """Another frontend of the node on ports of its own, ended with the test; gets .ports."""
        numbers = dict(zip(pillarbox.LISTENERS, ports.block()))
        listen = [w for k, v in numbers.items() for w in ("--set", f"{k}.listen=127.0.0.1:{v}")]
        p = pillarbox.Process(name, [self.server.program, "frontend"] + self.server.options() + listen + identity, self.server.folder)
        p.ports = numbers
        self.addCleanup(p.terminate)
        return p

    def ready(self, p):
        kept, self.server.ports = self.server.ports, p.ports
        try:
            return self.server.get("/readyz")[0] == 200
        finally:
            self.server.ports = kept

    def foreign(self):
        """A folder of certificates with the same names, of other CAs."""
        folder = os.path.join(self.server.folder, "foreign")
        self.assertEqual(make_certs(folder, "--nodes", "1", "--frontends", "1").returncode, 0)
        return folder

    def test_a_frontend_with_its_certificate_serves_and_hears_of_changes(self):
        second = self.frontend("second", self.server.identity("frontend-1"))
        eventually(lambda: self.ready(second), "the frontend to be ready")
        a = self.wire_imap("alice", "INBOX")
        b = wire.Imap(second.ports["imap"])
        self.closing(b, b.close)
        b.login(self.address("alice"), self.password("alice"))
        b.must("SELECT INBOX")
        b.send(b"i1 IDLE\r\n")
        self.assertTrue(b.line().startswith(b"+"))
        a.append("INBOX", mail.made(1, marker="over TLS"))
        self.assertRegex(b.line(), rb"^\* \d+ EXISTS")  # a hint, so the events port works too

    def test_libnng_runs_in_the_frontend_and_not_in_the_node(self):
        node, frontend = self.server.processes
        self.assertEqual(nng_threads(node), [])
        self.assertEqual(nng_threads(frontend).count("nng:task"), 2)

    def test_a_frontend_of_another_ca_gets_nothing(self):
        p = self.frontend("foreign_frontend", self.server.identity("frontend-1", self.foreign()))
        eventually(lambda: "rpc.tls_failed" in p.log(), "the line in the log")
        time.sleep(2)
        self.assertFalse(self.ready(p))
        self.server.await_log("rpc.refused")
        self.assertEqual(self.server.get("/readyz")[0], 200)

    def test_a_frontend_without_tls_gets_nothing(self):
        p = self.frontend("plain_frontend", [])
        time.sleep(4)
        self.assertTrue(p.alive())
        self.assertFalse(self.ready(p))

    def test_neither_port_greets_a_stranger(self):
        for url, greeting in ((self.server.rpc, rpc_wire.REQ), (self.server.events, rpc_wire.SUB), (self.server.rpc, rpc_wire.OLD_GREETING)):
            with socket.create_connection(("127.0.0.1", int(url.rsplit(":", 1)[1])), timeout=60) as s:
                s.sendall(greeting + b"\0" * 200)
                got = b""
                try:
                    while piece := s.recv(4096):
                        got += piece
                except ConnectionResetError:
                    pass
                self.assertNotRegex(got, b"PBX|SP")

    def ctl_over_tcp(self, name, *words, stdin=""):
        return self.server.ctl_over_tcp(name, *words, stdin=stdin)

    def test_ctl_over_tcp_needs_an_operators_certificate(self):
        r = self.ctl_over_tcp("operator-1", "status")
        self.assertEqual(r.returncode, 0, r.stdout)
        r = self.ctl_over_tcp("operator-1", "user", "passwd", self.address("alice"), stdin=self.password("alice") + "\n")
        self.assertEqual(r.returncode, 0, r.stdout)
        with timing.within(15, "the refusal"):
            r = self.ctl_over_tcp(None, "status")
        self.assertEqual(r.returncode, 1)
        self.assertIn("requires TLS", r.stdout)

    def test_a_frontends_certificate_commands_nothing(self):
        alice = self.address("alice")
        for words in (["status"], ["domain", "add", "x.test"], ["user", "passwd", alice], ["user", "disable", alice], ["user", "remove", alice],
                      ["node", "drain", "1"], ["session", "kick", alice], ["backup", os.path.join(self.server.folder, "taken")]):
            r = self.ctl_over_tcp("frontend-1", *words, stdin="taken over\n")
            self.assertEqual(r.returncode, 1, (words, r.stdout))
            self.assertNotIn("no answer", r.stdout, words)
        self.server.await_log("rpc.forbidden")
        self.wire_imap("alice").must("NOOP")

    def test_a_frontend_replaces_an_imported_hash_at_the_first_login(self):
        user = self.address("old")
        hashed = "$5$saltsalt$9Wp9Qw4Ze8Jxq5F1Z3UnS47KFhc8AqhCRyxFDa8e660"  # crypt(3) of "pass word"
        self.server.ctl("user", "import", user, stdin="{CRYPT}" + hashed + "\n")
        r = self.ctl_over_tcp("frontend-1", "user", "passwd", user, stdin="taken over\n")
        self.assertEqual(r.returncode, 1, r.stdout)
        for _ in range(2):
            c = self.wire_imap()
            c.login(user, "pass word")
        self.assertEqual(self.server.logs().count('"event":"auth.upgraded"'), 1)

    def test_half_a_configuration_and_missing_files_are_refused_at_the_start(self):
        ca = ["--set", f"cluster.node_ca={self.server.certs}/node-ca.pem"]
        for role in ("storage", "frontend"):
            for options, words in ((ca, "cluster.certificate is not"),
                                   (self.server.identity("node-1", "/nowhere"), "/nowhere/node-1.pem: No such file")):
                base = [w for k, v in dict(self.server.settings, data_dir=self.server.folder + "/other").items()
                        for w in ("--set", f"{k}={v}")]
                r = subprocess.run([self.server.program, role] + base + options, stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT, text=True, timeout=60)
                self.assertEqual(r.returncode, 1, r.stdout)
                self.assertIn(words, r.stdout)

    def test_the_script_keeps_what_is_there_and_gives_nobody_the_keys(self):
        folder = os.path.join(self.server.folder, "grown")
        self.assertEqual(make_certs(folder, "--nodes", "1", "--frontends", "1").returncode, 0)

        def contents():
            return {n: open(os.path.join(folder, n), "rb").read() for n in os.listdir(folder)}
        before = contents()
        self.assertEqual(sorted(before), sorted(f"{n}.{end}" for n in ("node-ca", "frontend-ca", "operator-ca", "node-1", "frontend-1", "operator-1")
                                                for end in ("pem", "key")))
        self.assertEqual(make_certs(folder, "--nodes", "3", "--frontends", "2").returncode, 0)
        after = contents()
        self.assertEqual(len(after), 18)
        self.assertEqual({n: after[n] for n in before}, before)
        for n in after:
            self.assertEqual(stat.S_IMODE(os.stat(os.path.join(folder, n)).st_mode), 0o600)
        os.remove(os.path.join(folder, "node-2.key"))
        r = make_certs(folder, "--nodes", "3")
        self.assertEqual(r.returncode, 1)
        self.assertIn("node-2", r.stdout)
        for bad in (["--nodes"], ["--nodes", "x"], ["--what", "1"]):
            self.assertEqual(make_certs(folder, *bad).returncode, 2)


class OneProcess(case.unittest.TestCase):
    def test_all_calls_its_node_without_libnng(self):
        server = pillarbox.Server(split=False)
        server.start()
        self.addCleanup(server.stop)
        server.add_domain()
        self.assertEqual(nng_threads(server.processes[0]), [])


class WithoutOperators(case.unittest.TestCase):
    def test_a_frontends_certificate_serves_mail_and_administers_nothing(self):
        server = TlsServer()
        server.operators = False
        self.addCleanup(server.abandon)
        server.start().add_domain()
        user = server.add_user("alice")
        with smtplib.LMTP("127.0.0.1", server.ports["lmtp"], "mta.test") as lmtp:
            lmtp.sendmail("sender@far.test", [user], mail.made(1))
        health.well(server)
        for words in (["token", "add", "mine", "--role", "operator"], ["backup", f"{server.folder}/backup"], ["user", "remove", user], ["health"]):
            r = server.ctl_over_tcp("frontend-1", *words)
            self.assertIn(r.returncode, (1, 3), r.stdout)
            self.assertEqual(r.stdout.count("set cluster.operator_ca on the storage nodes"), 1, r.stdout)
        self.assertIn(user, server.ctl("user", "list").stdout)
        health.finds(server, "PillarboxOperatorRefused")
        server.stop()

    def test_an_api_server_with_a_frontends_certificate_is_reported(self):
        server = TlsServer()
        server.operators = False
        self.addCleanup(server.abandon)
        server.start()
        argv = [server.program, "api", *server.options(), *server.identity("frontend-1"), "--set", f"api.listen=127.0.0.1:{ports.block()[0]}"]
        self.addCleanup(pillarbox.Process("api", argv, server.folder).terminate)
        self.assertIn("cluster.api_ca", health.finds(server, "operator_refused")["action"])


if __name__ == "__main__":
    case.main()
