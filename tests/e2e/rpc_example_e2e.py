#!/usr/bin/env python3
"""The client in proto/rpc/README.md, built as the page says against the system's libnng, calls real nodes."""
# Covers: proto/rpc/** proto/cluster proto/mail proto/schema

import os
import re
import select
import socket
import ssl
import subprocess
import threading

import case
import pillarbox
import ports
import rpc_wire

with open(os.path.join(pillarbox.ROOT, "proto", "rpc", "README.md")) as page:
    BLOCKS = dict(re.findall(r"^```(c|sh)\n(.*?)^```", page.read(), re.M | re.S))
MAKE_CERTS = os.path.join(pillarbox.ROOT, "deploy", "scripts", "make_certs.sh")
DOMAIN_SET = 1  # proto/rpc/method_table.h
ERR_NOTFOUND, ERR_PERM = 5, 18


class Example(case.ServerCase):
    """One node with plain tcp, and one with TLS."""

    users = ("alice", "bob")

    @classmethod
    def setUpClass(cls):
        cls.port, cls.tls_port = ports.block()[:2]
        cls.settings = {"storage.listen": f"tcp://127.0.0.1:{cls.port}"}
        super().setUpClass()
        cls.folder = cls.server.folder
        with open(os.path.join(cls.folder, "resolve.c"), "w") as f:
            f.write(BLOCKS["c"])
        subprocess.run(["sh", "-ec", BLOCKS["sh"]], cwd=cls.folder, env=dict(os.environ, SOURCE=pillarbox.ROOT), check=True, timeout=240)
        subprocess.run([MAKE_CERTS, cls.folder, "--nodes", "1", "--frontends", "1"], stdout=subprocess.DEVNULL, check=True, timeout=60)
        files = {"certificate": "node-1.pem", "key": "node-1.key", "node_ca": "node-ca.pem", "frontend_ca": "frontend-ca.pem", "operator_ca": "operator-ca.pem"}
        cls.secure = pillarbox.Server({"storage.listen": f"tcp://127.0.0.1:{cls.tls_port}",
                                       **{f"cluster.{k}": os.path.join(cls.folder, v) for k, v in files.items()}}, split=False).start()
        cls.addClassCleanup(cls.secure.stop)
        cls.secure.add_domain()
        cls.secure.add_user("carol")

    def resolve(self, url, address):
        r = subprocess.run([os.path.join(self.folder, "resolve"), url, address], capture_output=True, text=True, timeout=60)
        return r.returncode, r.stdout + r.stderr

    def tls_connection(self, name):
        context = ssl.create_default_context(cafile=os.path.join(self.folder, "node-ca.pem"))
        context.check_hostname = False
        context.load_cert_chain(os.path.join(self.folder, name + ".pem"), os.path.join(self.folder, name + ".key"))
        s = context.wrap_socket(socket.create_connection(("127.0.0.1", self.tls_port)))
        self.addCleanup(s.close)
        return s

    def tunnel(self, name):
        """The URL of a plain port whose one connection goes on with TLS and this certificate."""
        listener, far = socket.create_server(("127.0.0.1", 0)), self.tls_connection(name)

        def carry():
            with listener, listener.accept()[0] as near:
                while (source := select.select([near, far], [], [])[0][0]) and (octets := source.recv(1 << 16)):
                    (far if source is near else near).sendall(octets)
        url = f"tcp://127.0.0.1:{listener.getsockname()[1]}"
        thread = threading.Thread(target=carry, daemon=True)
        thread.start()
        self.addCleanup(thread.join, 60)
        return url

    def test_it_resolves_an_alias_over_tcp_and_over_the_unix_socket(self):
        self.server.ctl("alias", "add-target", "team@example.test", "alice@example.test")
        self.server.ctl("alias", "add-target", "team@example.test", "bob@example.test")
        for url in f"tcp://127.0.0.1:{self.port}", f"ipc://{self.server.data}/ctl.sock":
            status, text = self.resolve(url, "team@example.test")
            self.assertEqual(status, 0, text)
            self.assertRegex(text, r"\Aalice@example.test account \d+ shard [1-4]\nbob@example.test account \d+ shard [1-4]\n\Z")
            self.assertEqual(self.resolve(url, "nobody@example.test"), (1, "resolve: no such address\n"))

    def test_it_reaches_a_tls_port_only_with_a_certificate(self):
        status, text = self.resolve(self.tunnel("frontend-1"), "carol@example.test")
        self.assertEqual((status, text.split()[0]), (0, "carol@example.test"), text)
        self.assertEqual(self.resolve(f"tcp://127.0.0.1:{self.tls_port}", "carol@example.test"), (1, "resolve: cannot connect\n"))

    def test_the_ca_decides_who_may_write_and_a_repeated_write_happens_once(self):
        self.secure.add_domain("gone.test")
        remove = b"\x0a\x09gone.test\x10\x01"  # OpDomainSet
        frontend, operator = (rpc_wire.Caller(self.tls_connection(name)) for name in ("frontend-1", "operator-1"))
        first, second = rpc_wire.request(DOMAIN_SET, remove), rpc_wire.request(DOMAIN_SET, remove)
        replies = [frontend.call(first), operator.call(first), operator.call(first), operator.call(second)]
        self.assertEqual([rpc_wire.status_of(r) for r in replies], [ERR_PERM, 0, 0, ERR_NOTFOUND])


if __name__ == "__main__":
    case.main()
