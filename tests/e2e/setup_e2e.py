#!/usr/bin/env python3
"""`pillarbox setup` on a server that runs as a package leaves it: no host name, no certificate, no domain."""
# Covers: deploy/program/setup

import glob
import imaplib
import os
import pty
import re
import select
import socket
import ssl
import subprocess

import api
import case
import pillarbox
import ports
from service_e2e import TIMEOUT_S, ServiceCase, run

HOST = "mail.example.test"
os.environ.pop("PILLARBOX_CONFINE_ENABLED", None)  # The tests need the default.


class Setup(ServiceCase):
    def setUp(self):
        self.prepare()
        for key in ("hostname", "tls.certificate", "tls.key", "auth.insecure"):
            del self.server.settings[key]
        self.write()
        with open(self.file, "a") as f:
            f.write("\n# Ours, and not to be lost.\ntls:\n  key:   # later\n")
        self.original = self.text()
        self.process = self.serve("all")

    def text(self, path=None):
        with open(path or self.file) as f:
            return f.read()

    def put(self, name, text):
        path = os.path.join(self.server.folder, name)
        with open(path, "w") as f:
            f.write(text)
        return path

    def setup(self, *options, domain="example.test", status=0):
        """Its standard input is a pipe that stays open and silent."""
        silent, kept = os.pipe()
        r = subprocess.run([self.server.program, "setup", domain, "--config", self.file, *options], stdin=silent,
                           capture_output=True, text=True, timeout=TIMEOUT_S)
        os.close(silent)
        os.close(kept)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr + self.server.logs())
        return r.stdout + r.stderr

    def login(self, user, password, host=HOST, ca=None):
        """Logs in, with a certificate that is valid for the host."""
        context = ssl.create_default_context(cafile=ca or f"{self.etc}/self-signed-{host}.pem")
        with context.wrap_socket(socket.create_connection(("127.0.0.1", self.server.ports["imaps"])), server_hostname=host):
            pass
        context.check_hostname = False
        with imaplib.IMAP4_SSL("127.0.0.1", self.server.ports["imaps"], ssl_context=context) as c:
            c.login(user, password)

    def test_it_leads_to_the_first_mail_and_a_second_run_only_adds(self):
        said = self.setup("--user", "o'neil", "--user", "bob@example.test")
        passwords = dict(re.findall(r"^The password of (\S+) is (\S+)$", said, re.M))
        self.login("bob@example.test", passwords["bob@example.test"])
        send, read = re.findall(r"^    (.*curl .*)$", said, re.M)
        subprocess.run(send, shell=True, check=True, timeout=TIMEOUT_S)
        mail = subprocess.run(read + ":" + passwords["o'neil@example.test"], shell=True, capture_output=True, text=True, timeout=TIMEOUT_S)
        self.assertIn("It works.", mail.stdout)
        self.assertIn("by " + HOST, mail.stdout)
        self.assertIn(self.server.ctl("domain", "dns", "example.test").stdout, said)
        self.assertIn("._domainkey.example.test", said)
        self.assertNotIn('"level":"error"', self.server.logs())
        key = f"{self.etc}/self-signed-{HOST}.key"
        self.assertEqual(os.stat(key).st_mode & 0o777, 0o600)
        self.assertEqual(self.text(), self.original.replace("key:   #", f'key: "{key}"   #')
                         + f'hostname: "{HOST}"\ntls.certificate: "{key[:-3]}pem"\n')
        self.assertIn("confine.enabled: true", self.text(os.path.join(self.server.data, "running.yaml")))
        self.process.systemd.forget()
        self.assertNotIn("STOPPING=1", self.process.systemd.heard)

        files = {path: self.text(path) for path in glob.glob(self.etc + "/*")}
        said = self.setup("--user", "Bob", "--user", "carol", "--passwords", self.put("passwords", "other\r\n for carol\r\n"))
        self.assertNotRegex(said, "restarting|wrote|changed|password of")
        self.assertEqual({path: self.text(path) for path in glob.glob(self.etc + "/*")}, files)
        self.login("bob@example.test", passwords["bob@example.test"])
        self.login("carol@example.test", " for carol")
        self.assertRegex(self.server.ctl("alias", "list").stdout, r"^postmaster@example.test\s+o'neil@example.test\n$")
        self.server.stop()

    def test_it_prints_a_link_that_signs_in_to_the_console(self):
        self.assertIn("The web console is off", self.setup())
        console = api.Api(self.server)
        with open(self.file, "a") as f:
            f.write(f"api.listen: 127.0.0.1:{console.port}\n")
        console.process = self.serve("api")
        link = re.search(f"^    {console.url}/#link=(\\S+)$", self.setup("--hostname", "other.example.test"), re.M)[1]
        self.assertEqual(console.wait_ready().client().post("/login", {"link": link})["role"], "operator")
        self.assertNotIn(link, self.server.logs())
        self.assertNotIn("#link=", self.setup("--hostname", "localhost.example.test", "--certificate", self.server.certificate, "--key", self.server.key))
        self.assertNotIn("other machines", self.setup())
        changed = self.text().replace(f"api.listen: 127.0.0.1:{console.port}", f'api.listen: "*:{console.port}"')
        console.stop()
        self.put(self.file, changed)
        self.assertIn(f"listens on *:{console.port}, so other machines can reach it", self.setup())
        self.server.stop()

    def test_own_certificate_and_smarthost(self):
        certificate, key = self.server.certificate, self.server.key
        options = ["--hostname", "mx.köln.example", "--user", "anna", "--passwords", self.put("passwords", "secret\n"),
                   "--certificate", certificate, "--key", key, "--smarthost", "127.0.0.1:9"]
        self.setup(*options, "--smarthost-user", "us", "--smarthost-password", self.put("theirs", "pass word\n"), domain="köln.example")
        self.login("anna@xn--kln-sna.example", "secret", host="localhost", ca=self.server.ca)
        running = os.path.join(self.server.data, "running.yaml")
        self.assertRegex(self.text(running), '(?s)hostname: "mx.xn--kln-sna.example".*smarthost: "127.0.0.1:9".*relay.user: "us"')
        self.assertEqual(self.text(self.etc + "/smarthost.password"), "pass word")
        self.assertEqual(os.stat(self.etc + "/smarthost.password").st_mode & 0o777, 0o600)
        self.assertIn("keeps its password", self.setup("--smarthost", "127.0.0.2:9", "--user", "anna", domain="köln.example"))
        self.assertRegex(self.text(running), '(?s)smarthost: "127.0.0.2:9".*relay.user: ""')
        self.login("anna@xn--kln-sna.example", "secret", host="localhost", ca=self.server.ca)
        self.server.stop()

    def test_acme_is_turned_on_beside_a_self_signed_certificate(self):
        port = ports.block()[0]
        with open(self.file, "a") as f:
            f.write(f"acme.listen: 127.0.0.1:{port}\n")
        before = self.text()
        self.assertIn("acme.directory", self.setup("--acme", "me@example.test", "--acme-directory", "nonsense", status=1))
        self.assertEqual(self.text(), before)
        self.setup("--acme", "me@example.test", "--acme-directory", f"https://127.0.0.1:{port + 1}/directory")
        socket.create_connection(("127.0.0.1", port)).close()
        self.assertRegex(self.text(), '(?s)self-signed.*acme.directory: "https://127.0.0.1.*acme.contact: "me@example.test"')
        self.server.stop()

    def test_it_says_why_a_server_stays_one_process_unless_that_was_chosen(self):
        self.assertIn("no separate MX frontend, because that needs a single server that runs as pillarbox.service", self.setup())
        self.assertNotIn("MX frontend", self.setup("--single-process"))
        self.assertIn("usage:", self.setup("--single-process", "--mx", "mx.example.test", status=2))
        self.server.stop()

    def test_mistakes_change_nothing(self):
        other_key = self.server.authority.issue("other")[1]
        for options, said in ((["--hostname", "mail"], "not a full host name"), (["--user", "a@other.test"], "cannot be a user"),
                              (["--user", "a", "--user", "b", "--passwords", self.put("one", "x\n")], "line 2"),
                              (["--certificate", self.server.certificate, "--key", other_key], "other"),
                              (["--mx", "mx"], "not a full host name"), (["--mx", "mx.example.test"], "runs as pillarbox.service"),
                              (["--smarthost", "a b:c"], "smarthost"), (["--smarthost", "a.test", "--smarthost-user", "u"], "needs")):
            self.assertIn(said, self.setup(*options, status=1))
        self.assertIn("not a full domain", self.setup(domain="*.example.test", status=1))
        self.assertIn("usage:", self.setup("--key", other_key, status=2))
        self.assertIn("sudo", self.as_nobody("setup", "example.test", env={"PILLARBOX_ETC": self.etc}).stderr)
        self.assertEqual((self.text(), os.listdir(self.etc)), (self.original, ["pillarbox.yaml"]))
        self.assertEqual(self.server.ctl("domain", "list").stdout, "")
        self.assertIn("no server runs", run("setup", "example.test", "--config", self.put("other.yaml", self.original)).stderr)
        self.server.stop()

    def test_the_file_is_put_back_when_the_server_does_not_start_with_it(self):
        self.enterContext(socket.create_server(("127.0.0.1", self.server.ports["imaps"])))  # it is opened with the certificate
        self.assertIn("did not start", self.setup(status=1))
        self.assertEqual(self.text(), self.original)

    def test_a_failed_run_leaves_the_old_smarthost_its_own_password(self):
        self.setup("--smarthost", "127.0.0.1:9", "--smarthost-user", "us", "--smarthost-password", self.put("first", "first\n"))
        files = {path: (self.text(path), os.stat(path).st_mode) for path in glob.glob(self.etc + "/*")}
        self.setup("--smarthost", "127.0.0.2:9", "--smarthost-user", "us", "--smarthost-password", self.put("second", "second\n"),
                   "--certificate", "missing.pem", "--key", "missing.key", status=1)
        self.assertEqual({path: (self.text(path), os.stat(path).st_mode) for path in glob.glob(self.etc + "/*")}, files)
        self.server.stop()

    def test_an_edit_is_kept_that_is_made_while_setup_waits_for_an_answer(self):
        pipe = os.path.join(self.server.folder, "passwords")
        os.mkfifo(pipe)
        with subprocess.Popen([self.server.program, "setup", "example.test", "--config", self.file, "--user", "anna", "--passwords", pipe],
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as p:
            with open(pipe, "w") as answer:
                self.put(self.file, self.original + "# New.\n")
                answer.write("secret\n")
            said = p.communicate(timeout=TIMEOUT_S)[0]
        self.assertEqual(self.text(), self.original + "# New.\n")
        self.assertIn("edited while setup was running", said)
        self.server.stop()

    def test_a_terminal_is_asked(self):
        master, slave = pty.openpty()
        setup = subprocess.Popen([pillarbox.binary(), "setup", "example.test"], stdin=slave, stdout=slave, stderr=slave,
                                 env=dict(os.environ, PILLARBOX_ETC=self.etc))
        self.addCleanup(setup.kill)
        for question, answer in ((f"[{HOST}]: ", "post.example.test"), ("[1]: ", "7"), ("[1]: ", ""), ("directly): ", "127.0.0.1:9"),
                                 ("no login): ", "us"), ("smarthost: ", "theirs"), ("again: ", "theirs"), ("none): ", "alice"),
                                 ("no more): ", ""), ("Password: ", "one"), ("again: ", "two"), ("Password: ", "right"),
                                 ("again: ", "right"), ("-u alice@example.test\r\n\r\n", "")):
            shown = ""
            while not shown.endswith(question):
                self.assertTrue(select.select([master], [], [], TIMEOUT_S)[0], shown)
                shown += os.read(master, 65536).decode()
            self.assertNotRegex(shown, "theirs|right")
            os.write(master, answer.encode() + b"\n")
        self.assertEqual(setup.wait(TIMEOUT_S), 0)
        self.login("alice@example.test", "right", host="post.example.test")
        self.assertEqual(self.text(self.etc + "/smarthost.password"), "theirs")
        self.server.stop()


if __name__ == "__main__":
    case.main()
