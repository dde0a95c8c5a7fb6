#!/usr/bin/env python3
"""Certificates between processes are renewed, and their CAs rotated, while a storage node, a frontend and a relay run."""
# Covers: proto/tls deploy/program/certificates deploy/config/**

import itertools
import json
import pathlib
import re
import smtplib
import socket
import ssl
import subprocess
import threading
import unittest
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import case
import mail
import pillarbox
import ports
import rpc_wire
from polling import eventually

EXPIRY = "pillarbox_cluster_certificate_expiry_timestamp_seconds"
P256 = "ecparam -genkey -noout -name prime256v1"
CA = "basicConstraints=critical,CA:TRUE\nkeyUsage=critical,keyCertSign"
BOTH_SIDES = "keyUsage=critical,digitalSignature\nextendedKeyUsage=serverAuth,clientAuth"
KINDS = ("node", "frontend", "operator")
MAP = 130  # proto/rpc/method_table.h
numbers = itertools.count(1)


def openssl(command: str, stdin: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *command.split()], input=stdin, capture_output=True, check=True, timeout=60).stdout


class Pair(NamedTuple):
    """A certificate and its key. No two expire at the same time, so the time tells which one is in use."""
    certificate: pathlib.Path
    key: pathlib.Path

    @classmethod
    def new(cls, folder: str, issuer: "Pair | None", extensions: str, subject: str = "/CN=pillarbox", key: str = P256) -> "Pair":
        n = next(numbers)
        made, ext = cls(pathlib.Path(folder, f"{n}.crt"), pathlib.Path(folder, f"{n}.key")), pathlib.Path(folder, f"{n}.ext")
        made.key.write_bytes(openssl(key))
        ext.write_text(extensions)
        signer = f"-CA {issuer.certificate} -CAkey {issuer.key}" if issuer else f"-signkey {made.key}"
        openssl(f"x509 -req {signer} -set_serial {n} -days {1000 - n} -extfile {ext} -out {made.certificate}", openssl(f"req -new -key {made.key} -subj {subject}"))
        return made

    def files(self) -> dict[str, bytes]:
        return {"tls.crt": self.certificate.read_bytes(), "tls.key": self.key.read_bytes()}

    def expiry(self) -> int:
        return ssl.cert_time_to_seconds(openssl(f"x509 -noout -enddate -in {self.certificate}").decode().strip().split("=")[1])


class Secret:
    """A folder as the kubelet keeps it: each name is a link into `..data`, which is a link to the present version."""

    def __init__(self, folder: pathlib.Path, files: dict[str, bytes]) -> None:
        self.folder, self.files = folder, {}
        folder.mkdir()
        self.swap(files)
        for name in files:
            (folder / name).symlink_to(f"..data/{name}")

    def swap(self, files: dict[str, bytes]) -> None:
        self.files.update(files)
        version = self.folder / f"..{next(numbers)}"
        version.mkdir()
        for name, content in self.files.items():
            (version / name).write_bytes(content)
        (self.folder / "..new").symlink_to(version.name)
        (self.folder / "..new").replace(self.folder / "..data")

    def rename(self, files: dict[str, bytes]) -> None:
        self.files.update(files)
        for name, content in files.items():
            (self.folder / "new").write_bytes(content)
            (self.folder / "new").replace(self.folder / "..data" / name)

    def write(self, files: dict[str, bytes]) -> None:
        self.files.update(files)
        for name, content in files.items():
            (self.folder / name).write_bytes(content)

    def settings(self) -> dict[str, str]:
        keys = {"tls.crt": "certificate", "tls.key": "key", **{f"{kind}-ca.crt": f"{kind}_ca" for kind in KINDS}}
        return {f"cluster.{keys[name]}": str(self.folder / name) for name in self.files}


class Roles(pillarbox.Server):
    """The relay shares the frontend's secret."""

    def __init__(self) -> None:
        self.peer_port, storage_admin, relay_admin = ports.block()[:3]
        super().__init__({"cluster.peer_listen": f"tcp://127.0.0.1:{self.peer_port}", "storage.admin": f"127.0.0.1:{storage_admin}",
                          "cluster.ca_grace": "300 ms"}, split=True)
        self.admin = {"storage": storage_admin, "frontend": self.ports["admin"], "relay": relay_admin}
        self.cas = {kind: self.new_ca(kind) for kind in KINDS}
        self.pairs = {kind: self.issue(kind) for kind in KINDS}
        trusted = {f"{kind}-ca.crt": ca.certificate.read_bytes() for kind, ca in self.cas.items()}
        self.node = Secret(pathlib.Path(self.folder, "node"), {**self.pairs["node"].files(), **trusted})
        self.frontend = Secret(pathlib.Path(self.folder, "frontend"), {**self.pairs["frontend"].files(), "node-ca.crt": trusted["node-ca.crt"]})

    def new_ca(self, kind: str) -> Pair:
        return Pair.new(self.folder, None, CA, f"/CN={kind}-ca")

    def issue(self, kind: str) -> Pair:
        return Pair.new(self.folder, self.cas[kind], BOTH_SIDES)

    def launch(self) -> None:
        for role, secret in (("storage", self.node), ("frontend", self.frontend), ("relay", self.frontend)):
            own = {**secret.settings(), "admin.listen": f"127.0.0.1:{self.admin[role]}"}
            self.processes.append(pillarbox.Process(role, [self.program, role] + pillarbox.options_for(self.program, {**self.settings, **own}), self.folder))

    def ctl_as(self, pair: Pair, *argv: str, stdin: str = "") -> subprocess.CompletedProcess:
        own = {"cluster.certificate": pair.certificate, "cluster.key": pair.key, "cluster.node_ca": self.node.folder / "node-ca.crt"}
        return super().ctl(*pillarbox.options_for(self.program, own), *argv, stdin=stdin)

    def ctl(self, *argv: str, stdin: str = "") -> subprocess.CompletedProcess:
        return self.ctl_as(self.pairs["operator"], *argv, stdin=stdin)

    def expiry(self, role: str) -> dict[str, int]:
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.admin[role]}/metrics", timeout=60) as answer:
                return {key: int(at) for key, at in re.findall(EXPIRY + r'\{key="cluster\.(\w+)"\} (\d+)', answer.read().decode())}
        except OSError:
            return {}


class Renewal(case.ServerCase):
    server: Roles

    @classmethod
    def setUpClass(cls) -> None:
        cls.server = Roles().start()
        cls.addClassCleanup(cls.server.abandon)
        cls.server.ctl("domain", "add", pillarbox.DOMAIN, "--no-dkim")
        cls.server.add_user("alice")
        cls.rpc_port, cls.events_port = (int(url.rsplit(":", 1)[1]) for url in (cls.server.rpc, cls.server.events))

    def setUp(self) -> None:
        """Mail comes in during each test, and none may be refused."""
        pool, stop = ThreadPoolExecutor(1), threading.Event()

        def deliver() -> None:
            with smtplib.LMTP("127.0.0.1", self.server.ports["lmtp"], local_hostname="client.example.test") as client:
                while not stop.wait(0.05):
                    client.sendmail("sender@example.test", [self.address("alice")], mail.made(1))
        self.addCleanup(pool.submit(deliver).result)
        self.addCleanup(stop.set)

    def connect(self, port: int, pair: Pair) -> ssl.SSLSocket:
        context = ssl.create_default_context(cafile=self.server.node.folder / "node-ca.crt")
        context.check_hostname = False
        context.load_cert_chain(*pair)
        s = context.wrap_socket(socket.create_connection(("127.0.0.1", port)))
        return self.closing(s, s.close)

    def shown(self) -> set[int]:
        """The expiry of what the node's three ports show."""
        found = set()
        for port in (self.rpc_port, self.events_port, self.server.peer_port):
            with self.connect(port, self.server.pairs["node"]) as s:
                found.add(ssl.cert_time_to_seconds(s.getpeercert()["notAfter"]))
        return found

    def is_served(self, caller: rpc_wire.Caller) -> bool:
        try:
            return rpc_wire.status_of(caller.call(rpc_wire.request(MAP, b""))) == 0
        except (OSError, EOFError):
            return False

    def is_let_in(self, pair: Pair) -> bool:
        try:
            return self.is_served(rpc_wire.Caller(self.connect(self.rpc_port, pair)))
        except OSError:
            return False

    def connections(self) -> set[str]:
        """The frontend's and the relay's to the node, by the numbers of their sockets."""
        table = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
        held = {link.resolve().name for p in self.server.processes[1:] for link in pathlib.Path(f"/proc/{p.pid}/fd").iterdir()}
        return {row[9] for row in table if int(row[2][-4:], 16) in (self.rpc_port, self.events_port) and row[3] == "01" and f"socket:[{row[9]}]" in held}

    def events(self, name: str) -> list[dict]:
        return [json.loads(line) for line in self.server.logs().splitlines() if f'"event":"{name}"' in line and line.endswith("}")]

    def await_expiry(self, key: str, node: Pair, frontend: Pair) -> None:
        wanted = {"storage": node.expiry(), "frontend": frontend.expiry(), "relay": frontend.expiry()}
        eventually(lambda: {role: self.server.expiry(role).get(key) for role in wanted} == wanted, f"all roles to use the new {key}")

    def renew(self, how) -> None:
        s = self.server
        s.pairs.update(node=s.issue("node"), frontend=s.issue("frontend"))
        how(s.node, s.pairs["node"].files())
        how(s.frontend, s.pairs["frontend"].files())
        self.await_expiry("certificate", s.pairs["node"], s.pairs["frontend"])
        self.assertEqual(self.shown(), {s.pairs["node"].expiry()})

    def trust(self, cas: dict[str, list[Pair]]) -> None:
        files = {f"{kind}-ca.crt": b"".join(ca.certificate.read_bytes() for ca in listed) for kind, listed in cas.items()}
        before = len(self.events("tls.changed"))
        self.server.node.swap(files)
        self.server.frontend.swap({"node-ca.crt": files["node-ca.crt"]})
        eventually(lambda: len(self.events("tls.changed")) == before + 3, "all roles to read the CAs")

    def test_a_renewal_is_noticed_however_it_is_written_and_cuts_no_connection(self) -> None:
        before = eventually(lambda: len(found := self.connections()) >= 4 and found, "both to be connected")
        for how in (Secret.swap, Secret.rename, Secret.write):
            self.renew(how)
        self.assertLessEqual(before, self.connections())

    def test_a_half_written_or_mismatched_pair_leaves_the_old_one_and_is_reported_once(self) -> None:
        s = self.server
        old, new = s.pairs["node"], s.issue("node")
        reasons = []
        for content in (new.files()["tls.crt"][:300], new.files()["tls.crt"]):
            s.node.write({"tls.crt": content})
            reasons.append(eventually(lambda: self.events("tls.change_refused")[len(reasons):], "the refusal")[0]["why"])
            self.assertEqual(self.shown(), {old.expiry()})
        self.assertRegex("\n".join(reasons), "tls.crt: no certificate.*\n.*tls.key: the key does not match")
        changed = len(self.events("tls.changed"))
        s.frontend.write(s.pairs["frontend"].files())  # meanwhile the node tries again
        eventually(lambda: len(self.events("tls.changed")) == changed + 2, "the others to look")
        s.node.write({"tls.key": new.files()["tls.key"]})
        s.pairs["node"] = new
        eventually(lambda: self.shown() == {new.expiry()}, "the whole pair")
        self.assertEqual(len(self.events("tls.change_refused")), 2)

    def test_all_cas_are_rotated_and_the_connections_of_the_old_ones_end(self) -> None:
        s = self.server
        old_cas, old_pairs = dict(s.cas), dict(s.pairs)
        caller = rpc_wire.Caller(self.connect(self.rpc_port, old_pairs["operator"]))
        s.cas = {kind: s.new_ca(kind) for kind in KINDS}
        s.pairs["operator"] = s.issue("operator")
        self.assertFalse(self.is_let_in(s.pairs["operator"]))
        self.trust({kind: [old_cas[kind], s.cas[kind]] for kind in KINDS})
        self.renew(Secret.swap)
        self.assertEqual([self.is_let_in(pairs[kind]) for pairs in (old_pairs, s.pairs) for kind in KINDS], [True] * 6)
        self.assertTrue(self.is_served(caller))
        before = self.connections()
        self.trust({kind: [s.cas[kind]] for kind in KINDS})
        self.assertEqual([self.is_let_in(pairs[kind]) for pairs in (old_pairs, s.pairs) for kind in KINDS], [False] * 3 + [True] * 3)
        eventually(lambda: not self.is_served(caller), "the old operator's connection to end")
        eventually(lambda: len(self.connections() - before) >= 4, "the frontend and the relay to connect anew")
        self.deliver("alice", mail.made(2))

    def test_each_role_tells_when_its_certificate_and_its_cas_expire(self) -> None:
        s = self.server
        self.await_expiry("certificate", s.pairs["node"], s.pairs["frontend"])
        self.assertEqual(s.expiry("storage"), {"certificate": s.pairs["node"].expiry(), **{f"{kind}_ca": s.cas[kind].expiry() for kind in KINDS}})
        for role in ("frontend", "relay"):
            self.assertEqual(s.expiry(role), {"certificate": s.pairs["frontend"].expiry(), "node_ca": s.cas["node"].expiry()})

    def test_the_forms_of_cert_manager_are_taken(self) -> None:
        """A chain below the root of ca.crt, a name without a subject, its default usages, and each kind of key."""
        folder = self.server.folder
        issuer = Pair.new(folder, self.server.cas["operator"], CA, "/CN=issuer")
        extensions = "subjectAltName=critical,DNS:operator.test\nkeyUsage=critical,digitalSignature,keyEncipherment"
        for key, label in (("genrsa -traditional 2048", "RSA PRIVATE"), ("genrsa 2048", "PRIVATE"), ("ecparam -genkey -noout -name secp384r1", "EC PRIVATE"),
                           ("genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-521", "PRIVATE"), ("genpkey -algorithm ed25519", "PRIVATE")):
            with self.subTest(key):
                pair = Pair.new(folder, issuer, extensions, "/", key)
                pair.certificate.write_bytes(pair.certificate.read_bytes() + issuer.certificate.read_bytes())
                self.assertIn(f"-----BEGIN {label} KEY-----", pair.key.read_text())
                self.assertIn(pillarbox.DOMAIN, self.server.ctl_as(pair, "domain", "list").stdout)


class AllInOne(unittest.TestCase):
    def test_its_storage_port_and_its_metric_follow(self) -> None:
        s = Roles()
        self.addCleanup(s.stop)
        s.processes.append(pillarbox.Process("all", [s.program, "all"] + pillarbox.options_for(s.program, {**s.settings, **s.node.settings()}), s.folder))
        s.wait_ready()
        new = s.issue("node")
        s.node.swap(new.files())
        wanted = {"certificate": new.expiry(), **{f"{kind}_ca": s.cas[kind].expiry() for kind in KINDS}}
        eventually(lambda: s.expiry("frontend") == wanted, "the new certificate")
        s.ctl("status")


if __name__ == "__main__":
    case.main()
