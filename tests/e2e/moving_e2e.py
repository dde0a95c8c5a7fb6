"""deploy/docs/operating/moving.md, followed as it stands: Debian's Dovecot moves in and back, while mbsync and mpop go on."""
# Covers: deploy/admin/migration/** deploy/admin/readers/protocols frontend/proxy deploy/admin/verbs/directory

import collections
import glob
import hashlib
import itertools
import os
import re
import smtplib
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor

import account_view
import dovecot
import machine
import unpacked
from machine import HOST, PASSWORD, sh
from moving_case import letter
from polling import eventually
from wire import Imap, ManageSieve

OLD, FRONTEND, NEW, CUSTOMER = "10.0.0.5", "10.0.0.2", "127.0.0.1", "198.51.100.7"
ALICE, BOB, INFO, CAROL, DAVE = USERS = [f"{n}@example.test" for n in ("alice", "bob", "info", "carol")] + ["dave@example.org"]
SUSPENDED = "erin@example.test"
OLD_PORTS = {"imap": 10143, "pop3": 10110, "managesieve": 14190}  # on loopback, for the test's own looks
NEW_PORTS = {name: machine.PORTS[name] for name in OLD_PORTS}
LETTERS = {"\\Draft": "D", "\\Flagged": "F", "\\Answered": "R", "\\Seen": "S", "\\Deleted": "T"}

# What the site had before it read the page, beside Debian's own files.
SITE = """
listen = {old}
log_path = /dev/stderr
{location}mail_fsync = never
mail_plugins = acl
namespace inbox {{
  prefix = {prefix}
  separator = {separator}
}}
protocol imap {{
  mail_plugins = acl imap_acl
}}
protocol lda {{
  mail_plugins = acl sieve
}}
service stats {{
  unix_listener stats-writer {{
    mode = 0666
  }}
}}
"""
SITE_23 = """
!include auth-passwdfile.conf.ext
pop3_uidl_format = UID%u-%v
plugin {
  acl = vfile
}
"""
SITE_24 = """
protocols = imap pop3 lmtp sieve
pop3_uidl_format = UID%{uid}-%{uidvalidity}
acl_driver = vfile
passdb passwd-file {
  passwd_file_path = /etc/dovecot/users
}
userdb passwd-file {
  passwd_file_path = /etc/dovecot/users
}
"""
LISTENER = "service {1}-login {{\n  inet_listener test {{\n    {0} = 127.0.0.1\n    port = {2}\n  }}\n}}\n"
MBSYNC = f"""
IMAPStore far
Host {HOST}
User {ALICE}
Pass {PASSWORD}
SSLType IMAPS
CertificateFile /etc/pillarbox/ca.pem
Timeout 80

MaildirStore near
Path mbsync/
Inbox mbsync/INBOX
SubFolders Verbatim

Channel all
Far :far:
Near :near:
Patterns *
Create Both
Expunge Both
SyncState *
"""
MPOP = (f"mpop --quiet --host={HOST} --user={ALICE} --passwordeval='echo {PASSWORD}' --tls=on --tls-trust-file=/etc/pillarbox/ca.pem "
        "--keep=on --only-new=on --received-header=off --uidls-file=$PWD/uidls --delivery=maildir,$PWD/mpop")

Copy = collections.namedtuple("Copy", "folder subject sha256 flags identity")


def copies(root):
    """The messages in the Maildirs of a client. A file keeps its identity until it is fetched again."""
    for path in glob.glob(f"{root}/**/cur/*", recursive=True) + glob.glob(f"{root}/**/new/*", recursive=True):
        with open(path, "rb") as f:
            octets = re.sub(rb"X-TUID: .*\n", b"", f.read()).replace(b"\n", b"\r\n")
        identity, _, flags = os.path.basename(path).partition(":2,")
        yield Copy(os.path.relpath(path + "/../..", root), re.search(rb"Subject: (.*)\r", octets)[1].decode(), hashlib.sha256(octets).hexdigest(),
                   flags, identity)


class Move(machine.PageCase):
    page = "moving.md"
    packages = ("dovecot-imapd", "dovecot-pop3d", "dovecot-lmtpd", "dovecot-managesieved", "isync", "mpop")
    layout = prefix = separator = ""
    source_options = export_options = ""  # that the page's text asks for

    def setUp(self):
        self.numbers = itertools.count(1)
        self.subjects = set()  # of all that Alice must have
        self.identities = {}  # of mbsync's files, by subject
        self.modseq = 0
        self.add_addresses(OLD, FRONTEND, CUSTOMER)
        sh(f"ip route replace table local local {OLD} dev lo src {FRONTEND}")
        sh("mount -t tmpfs -o mode=755 tmpfs /srv; install -d -o nobody /srv/vmail; mkdir -p /srv/work/mbsync /srv/work/mpop/{cur,new,tmp}")
        os.chdir("/srv/work")
        machine.add_lines("mbsyncrc", MBSYNC)
        settings = {f"{name}.listen": f"{NEW}:{port}" for name, port in machine.PORTS.items()} | {"auth.insecure": "true"}
        machine.add_lines(machine.CONFIG, "".join(f"{k}: {v}\n" for k, v in settings.items()))
        sh("systemctl start pillarbox")
        self.start_dovecot()

    def start_dovecot(self):
        if os.environ.get("PB_DOVECOT") == "unpacked":  # as its packages would install it
            sh(f"""rm -r /etc/dovecot/conf.d /usr/share/dovecot/protocols.d
                   cp -r {unpacked.folder("dovecot")}/usr/share/dovecot/{{dovecot.conf,conf.d}} /etc/dovecot""")
        secret = sh(f"doveadm pw -s SHA512-CRYPT -p {PASSWORD}").strip()
        machine.add_lines("users", "".join(f"{user}:{secret}:65534:65534::/srv/vmail/{user}::\n" for user in USERS))
        machine.add_lines("users", f"{SUSPENDED}:{secret}:65534:65534::/srv/vmail/{SUSPENDED}::nologin\n")
        sh("""cp users /etc/dovecot/users
              rm -f /etc/dovecot/local.conf /etc/dovecot/private/*
              cp /etc/pillarbox/mail.pem /etc/dovecot/private/dovecot.pem
              cp /etc/pillarbox/mail.key /etc/dovecot/private/dovecot.key
              sed -i '/^!include auth-system/d' /etc/dovecot/conf.d/10-auth.conf""")
        machine.add_lines("/etc/dovecot/conf.d/99-site.conf",
                          SITE.format(old=OLD, location=dovecot.location(self.layout), prefix=self.prefix, separator=self.separator)
                          + dovecot.by_version(SITE_23, SITE_24 + f"mail_inbox_path = {'' if self.layout == 'mdbox' else '.'}\n")
                          + "".join(LISTENER.format(dovecot.by_version("address", "listen"), *item) for item in OLD_PORTS.items()))
        sh("systemctl start dovecot")
        self.addCleanup(sh, "systemctl stop dovecot")
        machine.wait_port(OLD_PORTS["imap"])
        self.point_names_at(OLD)

    def point_names_at(self, address):
        self.ports = OLD_PORTS if address == OLD else NEW_PORTS
        with open("/etc/hosts", "w") as f:
            f.write(f"127.0.0.1 localhost\n{address} {HOST}\n")

    # --- what users do ---

    def name(self, path):
        return path if path == "INBOX" else self.prefix + path.replace("/", self.separator)

    def session(self, user, **options):
        client = Imap(self.ports["imap"], **options)
        self.addCleanup(client.close)
        client.login(user, PASSWORD)
        return client

    def new_letter(self, user, topic="hello"):
        subject = f"{topic} {next(self.numbers)}"
        if user == ALICE:
            self.subjects.add(subject)
        return letter(subject)

    def deliver_at_dovecot(self, user, topic="hello"):
        subprocess.run(["/usr/lib/dovecot/dovecot-lda", "-d", user], input=self.new_letter(user, topic), check=True, timeout=machine.WAIT_S)

    def send(self, user, topic="hello"):
        with smtplib.SMTP(NEW, local_hostname="client.example.net") as client:
            client.sendmail("", [user], self.new_letter(user, topic))

    def wait_for_queue(self):
        eventually(lambda: "@example" not in sh("pillarbox ctl queue list"), "an empty queue")

    def fill(self, user):
        """Six folders, with holes among their UIDs, and a script that files news."""
        with self.session(user) as c:
            for path in ("Sent", "Trash", "Lists/News", "B&APw-cher", "Project 0"):
                c.must(f'CREATE "{self.name(path)}"')
                c.must(f'SUBSCRIBE "{self.name(path)}"')
            for path in ("INBOX", "INBOX", "Sent", "Lists/News", "B&APw-cher", "Project 0"):
                c.append(self.name(path), letter("gone"), "(\\Deleted) ")
                for flags in ("", "(\\Seen $Label1) ", '(\\Answered \\Seen) "03-Feb-2011 04:05:06 +0100" '):
                    c.append(self.name(path), self.new_letter(user), flags)
                c.must(f'SELECT "{self.name(path)}"')
                c.must("CLOSE")
        with ManageSieve(self.ports["managesieve"]) as c:
            c.login(user, PASSWORD)
            c.must("PUTSCRIPT", "main", f'require "fileinto"; if header :contains "Subject" "news" {{ fileinto "{self.name("Lists/News")}"; }}')
            c.must("SETACTIVE", "main")

    def change(self, user, n):
        """The nth round of changes: flags, an expunge, a new and a renamed folder."""
        with self.session(user) as c:
            c.must("SELECT INBOX")
            c.must("STORE 2 +FLAGS (\\Flagged $Round%d)" % n)
            self.subjects.discard(re.search(rb"Subject: (.*)\r", c.must("FETCH 1 BODY.PEEK[HEADER]")[0])[1].decode())
            c.must("STORE 1 +FLAGS (\\Deleted)")
            c.must("CLOSE")
            c.must(f'CREATE "{self.name(f"Lists/Round {n}")}"')
            c.append(self.name(f"Lists/Round {n}"), self.new_letter(user), "(\\Draft) ")
            c.must(f'RENAME "{self.name(f"Project {n - 1}")}" "{self.name(f"Project {n}")}"')
        if user == ALICE:
            os.rename(f"mbsync/Project {n - 1}", f"mbsync/Project {n}")  # mbsync knows no renames
            unread = next(p for p in sorted(glob.glob("mbsync/**/new/*", recursive=True)) if "/INBOX/" not in p)
            os.rename(unread, unread.replace("/new/", "/cur/").split(":")[0] + ":2,S")

    def fetch(self, check=True):
        sh(MPOP, check)
        sh("mbsync --quiet --config mbsyncrc all", check)

    # --- what must hold ---

    def view(self, user, ports=None):
        return account_view.view(ports or self.ports, user, PASSWORD)

    def clients_go_on(self):
        """Both run without an error, miss nothing and fetch nothing twice. MODSEQ does not go down."""
        self.fetch()
        folders = {name: f["messages"] for name, f in self.view(ALICE)["folders"].items() if f}
        synced = list(copies("mbsync"))
        self.assertCountEqual([c.subject for c in synced], self.subjects)
        # From version 1.5 on, mbsync names its directories in UTF-8.
        self.assertCountEqual([(self.name(c.folder).replace("ü", "&APw-"), c.sha256, set(c.flags)) for c in synced],
                              [(name, m["sha256"], {LETTERS[f] for f in m["flags"] if f in LETTERS}) for name in folders for m in folders[name]])
        for c in synced:
            self.assertEqual(self.identities.setdefault(c.subject, c.identity), c.identity, c)
            self.assertTrue(c.folder == "Lists/News" or "news" not in c.subject, c)
        popped = list(copies("mpop"))
        self.assertCountEqual([c.subject for c in popped], {c.subject for c in popped})
        self.assertLessEqual({m["sha256"] for m in folders["INBOX"]}, {c.sha256 for c in popped})
        with self.session(ALICE) as c:
            modseq = int(re.search(rb"HIGHESTMODSEQ (\d+)", c.must("STATUS INBOX (HIGHESTMODSEQ)")[0])[1])
        self.assertGreaterEqual(modseq, self.modseq)
        self.modseq = modseq

    def state(self, user):
        return re.search(r'"state": *"(\w+)"', sh(f"pillarbox ctl user show {user} --json"))[1]

    def alice_goes_on(self, n):
        self.change(ALICE, n)
        self.send(ALICE)
        self.send(ALICE, "news")
        self.wait_for_queue()
        self.clients_go_on()

    # --- the steps ---

    def before(self):
        for user in (ALICE, BOB):
            self.fill(user)
        for user in USERS + [SUSPENDED]:
            self.deliver_at_dovecot(user)
        self.deliver_at_dovecot(ALICE, "news")
        with self.session(BOB) as c:
            c.must(f'SETACL "{self.name("Sent")}" {INFO} lr')
        self.clients_go_on()

    def prepare(self):
        self.follow("Prepare Dovecot")
        if dovecot.version() == "2.3":
            self.follow("Dovecot 2.3")
        else:
            self.follow("Dovecot 2.4")
        self.follow("Both versions")
        machine.wait_port(OLD_PORTS["imap"])
        printed = self.follow("Register the old server as a source", edit=lambda commands: commands.replace("--try", f"{self.source_options} --try"))
        self.assertNotIn("pillarbox ctl", printed, "a warning")
        self.follow("Import the accounts")
        self.assertIn("MX", self.follow("Point the host names and MX records at Pillarbox"))
        self.point_names_at(NEW)
        self.clients_go_on()
        with self.session(ALICE, sock=socket.create_connection((NEW, NEW_PORTS["imap"]), source_address=(CUSTOMER, 0))):
            eventually(lambda: CUSTOMER in sh("doveadm who"), "the customer's address at Dovecot")

    def import_twice(self):
        self.assertIn("refused the login", sh(f"! pillarbox ctl mail import {SUSPENDED}"))
        sh("sed -i s/nologin// /etc/dovecot/users")
        eventually(lambda: "nologin" not in sh(f"doveadm auth lookup {SUSPENDED}"), "Dovecot to read its file")
        self.follow("Import the mail")
        self.follow("Compare the copy with the old server")
        self.change(BOB, 1)
        self.alice_goes_on(1)
        with self.assertRaisesRegex(AssertionError, "status 1 "):
            self.follow("Compare the copy with the old server")
        self.follow("Import the mail")
        self.follow("Compare the copy with the old server")

    def switch_while_clients_run(self):
        self.alice_goes_on(2)
        idler = self.session(ALICE)
        with ThreadPoolExecutor() as pool:
            switch = pool.submit(lambda: self.follow("Switch accounts to Pillarbox"))
            for _ in range(60):
                self.send(ALICE)
                self.fetch(check=False)  # the switch may end their sessions
                if switch.done():
                    break
            switch.result()
        self.assertTrue(idler.closed())
        self.assertEqual([self.state(ALICE), self.state(BOB)], ["local", "remote"])
        self.wait_for_queue()
        self.clients_go_on()
        self.alice_goes_on(3)

    def switch_the_others(self):
        self.assertIn(INFO, sh(f"! pillarbox ctl account switch {BOB}"))
        self.follow("Shared folders")
        with self.session(INFO) as c:
            self.assertRegex(b"\n".join(c.must('LIST "" "Other Users*"')), rb"bob@example.test.Sent")
        self.assertEqual(self.state(CAROL), "remote")
        self.follow("Switch the remaining accounts")
        for user in (BOB, INFO, CAROL, DAVE):
            self.assertEqual(self.state(user), "local")
            self.assertEqual(self.view(user), self.view(user, OLD_PORTS))
        with self.assertRaisesRegex(AssertionError, "LOGIN"):
            self.session(SUSPENDED)
        sh(f"pillarbox ctl user enable {SUSPENDED}")
        self.assertEqual(self.view(SUSPENDED), self.view(SUSPENDED, OLD_PORTS))

    def fetch_late_mail(self):
        self.deliver_at_dovecot(ALICE)
        self.deliver_at_dovecot(ALICE, "news")
        self.follow("Import mail that arrives after the switch")
        self.follow("Import mail that arrives after the switch")
        self.clients_go_on()

    def go_back(self):
        before = self.view(ALICE)
        self.follow("Move an account back to Dovecot", edit=lambda commands: commands.replace("/Maildir >", f"/Maildir {self.export_options} >"))
        self.send(ALICE)
        self.follow("Install the exported files")
        if self.layout == "mdbox":
            other = dovecot.by_version("# 2.4", "# 2.3")
            self.follow("Convert the export to mdbox or sdbox", edit=lambda commands: re.sub(f".*{other}\n", "", commands))
        self.follow("Return the account to Dovecot")
        self.wait_for_queue()
        after = self.view(ALICE, OLD_PORTS)
        inbox = after["folders"]["INBOX"]
        inbox["uidnext"] = inbox["messages"].pop()["uid"]  # without the message that has waited
        after["pop3"].pop()
        self.assertEqual(after, before)
        self.clients_go_on()
        self.alice_goes_on(4)

    def finish(self):
        self.follow("Switch the remaining accounts")
        self.assertEqual(self.view(ALICE), self.view(ALICE, OLD_PORTS))
        self.follow("Remove the source")
        self.assertEqual(sh("doveadm log errors"), "")
        sh("systemctl stop dovecot")
        self.alice_goes_on(5)

    def test_the_move_and_the_way_back(self):
        self.before()
        self.prepare()
        self.import_twice()
        self.switch_while_clients_run()
        self.switch_the_others()
        self.fetch_late_mail()
        self.go_back()
        self.finish()


class MaildirPlusPlus(Move):
    layout, prefix, separator = "maildir++", "INBOX.", "."


class Fs(Move):
    layout, separator, export_options = "fs", "/", "--layout fs"
    source_options = "--maildir '/srv/vmail/%{user}/Maildir' --layout fs"


class Mdbox(Move):
    layout, separator, export_options = "mdbox", "/", "--layout fs"


if __name__ == "__main__":
    dovecot.skip_unless_available()
    machine.main(MaildirPlusPlus, Fs, Mdbox)
