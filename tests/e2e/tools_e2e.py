#!/usr/bin/env python3
"""Real command-line clients with certificate verification on: curl, swaks, fetchmail, mbsync, neomutt. One that is not installed is
a skip (exit 77 when nothing else ran)."""
# Covers: frontend/imap/** frontend/imap_syntax frontend/pop3 frontend/smtp/**

import glob
import os
import re
import shutil
import subprocess
import sys
import textwrap
import unittest
from concurrent.futures import ThreadPoolExecutor

import case
import mail
import pillarbox


def run(argv, timeout=120, **kw):
    return subprocess.run(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=timeout, **kw)


class Tools(case.ServerCase):
    tool = None
    settings = {"auth.insecure": "false"}

    @classmethod
    def setUpClass(cls):
        if shutil.which(cls.tool) is None:
            raise unittest.SkipTest(f"{cls.tool} is not installed")
        super().setUpClass()

    def file(self, name, octets, mode=0o600):
        path = os.path.join(self.server.folder, name)
        with open(path, "wb") as f:
            f.write(octets if isinstance(octets, bytes) else octets.encode())
        os.chmod(path, mode)
        return path

    def must(self, argv, **kw):
        r = run(argv, **kw)
        self.assertEqual(r.returncode, 0, f"{argv}\n{r.stdout.decode(errors='replace')}")
        return r.stdout

    def imaps(self, user):
        c = case.imaplib.IMAP4_SSL("localhost", self.server.ports["imaps"], ssl_context=self.tls())
        self.closing(c, c.shutdown)
        c.login(self.address(user), self.password(user))
        return c

    def read(self, user):
        """All bodies of INBOX, over TLS."""
        c = self.imaps(user)
        self.ok(c.select("INBOX", readonly=True))
        return [self.body_of(c, uid) for uid in self.uids(c)]


class Curl(Tools):
    tool = "curl"

    def curl(self, *argv, user="alice"):
        return self.must(["curl", "-sS", "--max-time", "60", "--cacert", self.server.ca, "-u", f"{self.address(user)}:{self.password(user)}"]
                         + list(argv))

    def url(self, listener, path="", scheme=None):
        return f"{scheme or listener}://localhost:{self.server.ports[listener]}/{path}"

    def test_mail_goes_in_by_smtp_and_out_by_imap_and_pop3(self):
        user = self.new_user("curl1")
        sent = self.file("curl.eml", mail.made(1, author="me@example.org"))
        stored = mail.made(1, author="me@example.org").replace(b"\r\n\r\n", b"\r\nSender: <%s>\r\n\r\n" % self.address("alice").encode(), 1)
        for listener, scheme, extra in (("submission", "smtp", ["--ssl-reqd"]), ("submissions", "smtps", [])):
            self.curl(self.url(listener, "client.example.test", scheme), *extra, "--mail-from", self.address("alice"), "--mail-rcpt", user,
                      "--upload-file", sent)
        for argv in ([self.url("imaps", "INBOX;UID=2")], ["--ssl-reqd", self.url("imap", "INBOX;UID=2")], [self.url("pop3s", "2")],
                     ["--ssl-reqd", self.url("pop3", "2")]):
            with self.subTest(argv=argv):
                self.assertTrue(self.curl(*argv, user=user).endswith(stored))
        self.assertEqual(len(self.curl(self.url("pop3s"), user=user).splitlines()), 2)

    def test_mail_is_appended_searched_and_listed(self):
        user = self.new_user("curl2")
        self.curl(self.url("imaps", "INBOX"), "-T", self.file("append.eml", mail.made(7)), user=user)
        self.assertIn(b"* SEARCH 1", self.curl(self.url("imaps", "INBOX"), "-X", "UID SEARCH SUBJECT 7", user=user))
        self.assertIn(b"INBOX", self.curl(self.url("imaps"), user=user))
        self.assertEqual(self.curl(self.url("imaps", "INBOX;UID=1;SECTION=TEXT"), user=user), mail.made(7).split(b"\r\n\r\n", 1)[1])

    def test_a_wrong_password_is_a_login_failure(self):
        r = run(["curl", "-sS", "--max-time", "60", "--cacert", self.server.ca, "-u", "alice@example.test:wrong", self.url("imaps")])
        self.assertEqual(r.returncode, 67, r.stdout)


class Swaks(Tools):
    tool = "swaks"

    def swaks(self, *argv):
        return self.must(["swaks", "--timeout", "60s", "--helo", "client.example.test", "--from", self.address("alice")] + list(argv))

    def test_swaks_delivers_by_every_way_in(self):
        user = self.new_user("swaks")
        auth = ["--auth-user", self.address("alice"), "--auth-password", self.password("alice"), "--tls-ca-path", self.server.ca,
                "--tls-verify"]

        def at(listener):
            return ["--server", f"localhost:{self.server.ports[listener]}", "--to", user]
        self.swaks(*at("smtp"))
        self.swaks(*at("smtp"), "-tls", "--tls-ca-path", self.server.ca, "--tls-verify")
        self.swaks(*at("submission"), "-tls", "--auth", "PLAIN", *auth)
        self.swaks(*at("submission"), "-tls", "--auth", "LOGIN", *auth)
        self.swaks(*at("submissions"), "-tlsc", "--auth", "PLAIN", *auth)
        self.swaks(*at("lmtp"), "--protocol", "LMTP")
        self.swaks(*at("smtp"), "--pipeline")
        self.assertEqual(len(self.read("swaks")), 7)

    def test_swaks_sees_an_unknown_recipient(self):
        r = run(["swaks", "--timeout", "60s", "--helo", "client.example.test", "--from", "a@example.org", "--to", "nobody@example.test",
                 "--server", f"localhost:{self.server.ports['smtp']}"])
        self.assertEqual(r.returncode, 24, r.stdout)


class Fetchmail(Tools):
    tool = "fetchmail"

    def fetch(self, user, protocol, listener):
        out = os.path.join(self.server.folder, f"{user}.{listener}.mbox")
        rc = self.file(f"{user}.{listener}.rc", f'''
poll localhost service {self.server.ports[listener]} protocol {protocol} timeout 60
  user "{self.address(user)}" password "{self.password(user)}" {"ssl" if listener.endswith("s") else 'sslproto "TLS1.2+"'}
  sslcertck sslcertfile "{self.server.ca}" nokeep fetchall no rewrite
  mda "cat >>{out}"
''')
        env = dict(os.environ, HOME=self.server.folder, FETCHMAILHOME=self.server.folder)
        self.must(["fetchmail", "-f", rc, "--nodetach", "--nosyslog", "--idfile", rc + ".ids", "--pidfile", rc + ".pid"], env=env)
        with open(out, "rb") as f:
            return f.read()

    def test_fetchmail_takes_all_mail_and_leaves_none(self):
        for number, (protocol, listener) in enumerate((("imap", "imaps"), ("imap", "imap"), ("pop3", "pop3s"), ("pop3", "pop3"))):
            with self.subTest(listener=listener):
                user = self.new_user(f"fetch{number}").split("@")[0]
                for i in range(5):
                    self.deliver(user, mail.made(i))
                got = self.fetch(user, protocol, listener)
                self.assertEqual(sorted(re.findall(rb"^X-Marker: m-(\d)", got, re.M)), [b"0", b"1", b"2", b"3", b"4"])
                self.assertEqual(self.read(user), [])


class Mbsync(Tools):
    tool = "mbsync"
    MESSAGES = 2000

    def rc(self, user, store, options=""):
        return self.file(f"{user}.rc", f'''
IMAPAccount pillarbox
Host localhost
Port {self.server.ports["imaps"]}
User {self.address(user)}
Pass {self.password(user)}
SSLType IMAPS
CertificateFile {self.server.ca}
Timeout 120

IMAPStore far
Account pillarbox
{options}

MaildirStore near
Path {store}/
Inbox {store}/INBOX
SubFolders Verbatim

Channel all
Far :far:
Near :near:
Patterns *
Create Both
Expunge Both
CopyArrivalDate yes
SyncState *
''')

    def sync(self, rc):
        return self.must(["mbsync", "-c", rc, "-a"], timeout=240).decode(errors="replace")

    def names(self, store):
        return [n for part in ("cur", "new") for n in os.listdir(os.path.join(store, "INBOX", part))]

    def test_shares_arrive_with_every_prefix_and_separator(self):
        with open(os.path.join(pillarbox.ROOT, "deploy/docs/operating/sharing.md")) as f:
            added, patterns = map(textwrap.dedent, re.search(r"(?s)\n(    IMAPStore shares.*?\n)\n\S.*?(    Patterns .*?)\n", f.read()).groups())
        namespaces = {"plain": ("", "/"), "dotted": ("", "."), "courier": ("INBOX.", "."), "cyrus": ("INBOX/", "/")}
        for user, (prefix, separator) in namespaces.items():
            self.server.ctl("user", "namespace", self.new_user(user), "--prefix", prefix, "--separator", separator)
            self.ok(self.imaps(self.address(user)).append(prefix + "Trash", None, None, mail.made(2)))
        self.server.ctl("team", "add", self.address("front.desk"), *namespaces, "--folder", "v1.2")
        for detail in "", "+v1.2":
            self.deliver(f"front.desk{detail}", mail.made(1))

        def follow_page(user):
            prefix, separator = namespaces[user]
            store = os.path.join(self.server.folder, user)
            os.mkdir(store)
            rc = self.rc(user, store)
            self.sync(rc)
            self.assertEqual(len(glob.glob(f"{store}/Other Users/*/*/new/*")), 0 if prefix else 2, user)
            with open(rc) as f:
                self.file(rc, f.read().replace("Patterns *", patterns) + "\n" + added)
            for _ in range(2):
                self.sync(rc)
            self.assertEqual(sorted(path.split("/")[-3] for path in glob.glob(f"{store}/**/new/*", recursive=True)),
                             ["INBOX", "Trash", "v1.2" if separator == "/" else "v1^2"], user)
            self.assertNotIn("Other Users", self.server.ctl("user", "show", self.address(user)).stdout)
        with ThreadPoolExecutor(len(namespaces)) as pool:  # mbsync sleeps in each run
            list(pool.map(follow_page, namespaces))

    def test_the_operator_is_told_of_own_folders_that_it_skips_and_both_remedies_work(self):
        user = self.new_user("slashed")
        client = self.imaps(user)
        self.ok(client.create("Releases/v1.2"))
        self.ok(client.append("Releases/v1.2", None, None, mail.made(1)))
        self.assertEqual(self.server.ctl("user", "namespace", user).stderr, "")
        for options in ["--separator", "."], []:
            self.assertIn('"Releases/v1.2" as "Releases.v1/2"', self.server.ctl("user", "namespace", user, *options).stderr)

        def fetched(name, options=""):
            store = os.path.join(self.server.folder, name)
            os.mkdir(store)
            self.sync(self.rc("slashed", store, options))
            return [os.path.relpath(os.path.dirname(path), store) for path in glob.glob(f"{store}/**/new/*", recursive=True)]
        self.assertEqual(fetched("skipped"), [])
        self.assertEqual(fetched("flat", "PathDelimiter /"), ["Releases.v1/2/new"])
        self.ok(self.imaps(user).rename("Releases.v1/2", "Releases.v1_2"))
        self.assertEqual(fetched("renamed"), ["Releases/v1_2/new"])
        self.assertEqual(self.server.ctl("user", "namespace", user).stderr, "")

    def test_2000_messages_sync_both_ways_and_a_second_run_finds_nothing_to_do(self):
        user = self.new_user("sync").split("@")[0]
        lmtp = self.lmtp()
        for i in range(self.MESSAGES):
            self.assertEqual(lmtp.sendmail("a@example.org", [self.address(user)], mail.made(i, size=500)), {})
        store = os.path.join(self.server.folder, "maildir")
        os.mkdir(store)
        rc = self.rc(user, store)
        self.sync(rc)
        names = self.names(store)
        self.assertEqual(len(names), self.MESSAGES)
        markers = set()
        for name in names:
            part = "cur" if os.path.exists(os.path.join(store, "INBOX", "cur", name)) else "new"
            with open(os.path.join(store, "INBOX", part, name), "rb") as f:
                markers.add(re.search(rb"X-Marker: \w+-(\d+)", f.read()).group(1))
        self.assertEqual(len(markers), self.MESSAGES)

        # Changes on both sides: flags and a deletion here and there, a new message here and there, a new folder here.
        c = case.imaplib.IMAP4_SSL("localhost", self.server.ports["imaps"], ssl_context=self.tls())
        self.closing(c, c.shutdown)
        c.login(self.address(user), self.password(user))
        self.ok(c.select("INBOX"))
        self.ok(c.store("1:100", "+FLAGS.SILENT", r"(\Seen)"))
        self.ok(c.store("101:110", "+FLAGS.SILENT", r"(\Deleted)"))
        self.ok(c.expunge())
        self.deliver(user, mail.made(90001))
        new = os.path.join(store, "INBOX", "new")
        cur = os.path.join(store, "INBOX", "cur")
        with open(os.path.join(cur, "1000.local.host:2,FS"), "wb") as f:
            f.write(mail.made(90002).replace(b"\r\n", b"\n"))
        victims = sorted(os.listdir(cur) + os.listdir(new), key=lambda n: n)[-20:]
        gone = 0
        for name in victims:
            path = next((os.path.join(d, name) for d in (cur, new) if os.path.exists(os.path.join(d, name))), None)
            if path and "1000.local" not in path and gone < 5:
                os.rename(path, os.path.join(cur, re.sub(r":2,.*|$", "", name, count=1) + ":2,ST"))
                gone += 1
        os.makedirs(os.path.join(store, "Made here", "cur"))
        os.makedirs(os.path.join(store, "Made here", "new"))
        os.makedirs(os.path.join(store, "Made here", "tmp"))
        self.sync(rc)
        self.ok(c.select("INBOX"))
        expected = self.MESSAGES - 10 + 2 - gone
        # A victim may have been one of the ten that the server lost: then fewer are gone, never more.
        count = len(self.uids(c))
        self.assertTrue(expected <= count <= expected + gone, (count, expected))
        self.assertEqual(len(self.names(store)), count)
        self.assertEqual(len(self.uids(c, "HEADER", "X-Marker", "m-90002")), 1)
        self.assertTrue(any(b"Made here" in row for row in self.ok(c.list())))
        modseq = self.ok(c.status("INBOX", "(HIGHESTMODSEQ)"))

        # Nothing is left to do: no message moves, and the server's counter does not either.
        before = sorted(self.names(store))
        out = self.sync(rc)
        self.assertEqual(sorted(self.names(store)), before)
        self.assertEqual(self.ok(c.status("INBOX", "(HIGHESTMODSEQ)")), modseq)
        self.assertNotRegex(out, r"(?i)error|warning")


class Neomutt(Tools):
    tool = "neomutt"

    def session(self, keys=""):
        """Opens INBOX with its header cache, types the keys, and copies the flagged messages out. Gives the debug log and their markers."""
        home, out = self.server.folder, self.file("flagged", "")
        rc = self.file("muttrc", f"""set imap_user={self.address("alice")} imap_pass={self.password("alice")} imap_qresync=yes imap_condstore=yes
set ssl_ca_certificates_file={self.server.ca} header_cache={home}/headers spoolfile=imaps://localhost:{self.server.ports["imaps"]}/INBOX
set folder={home} confirmappend=no mark_old=no delete=yes sleep_time=0
push "{keys}<tag-pattern>~F<enter><tag-prefix><copy-message><kill-line>{out}<enter><quit>"
""")
        self.must(["script", "-qec", f"neomutt -n -F {rc} -d 5 -l {home}/debug", "/dev/null"],  # it wants a terminal
                  stdin=subprocess.DEVNULL, env=dict(os.environ, HOME=home, TERM="vt100"), timeout=60)
        with open(f"{home}/debug0", errors="replace") as log, open(out) as copied:
            return log.read(), sorted(map(int, re.findall(r"X-Marker: m-(\d+)", copied.read())))

    def test_its_cache_is_brought_up_to_date_by_qresync(self):
        c = case.imaplib.IMAP4_SSL("localhost", self.server.ports["imaps"], ssl_context=self.tls())
        self.closing(c, c.shutdown)
        c.login(self.address("alice"), self.password("alice"))
        for i in range(1, 7):
            self.ok(c.append("INBOX", "(\\Flagged)" if i in (1, 2, 6) else None, None, mail.made(i)))
        log, flagged = self.session("<delete-pattern>~s 'm 3'<enter><sync-mailbox>")
        self.assertIn("* VANISHED 3\n", log)
        self.assertEqual([1, 2, 6], flagged)
        self.ok(c.select("INBOX"))
        self.ok(c.uid("STORE", "1", "-FLAGS", "(\\Flagged)"))
        self.ok(c.uid("STORE", "4", "+FLAGS", "(\\Flagged)"))
        self.ok(c.append("INBOX", "(\\Flagged)", None, mail.made(7)))
        log, flagged = self.session()
        self.assertRegex(log, r"CHANGEDSINCE \d+ VANISHED")
        self.assertIn("* VANISHED (EARLIER) 3\n", log)
        self.assertNotIn("QRESYNC failed", log)
        self.assertEqual(["1", "4"], re.findall(r"FETCH \(UID (\d+) FLAGS \([^)]*\) MODSEQ \(\d+\)\)", log))
        self.assertEqual(["6"], re.findall(r"FETCH (\S+) .*BODY.PEEK\[HEADER", log))  # only the new message
        self.assertEqual([2, 4, 6, 7], flagged)

        # When VANISHED names a message of its cache, neomutt 20220429 frees that message's data but leaves it in the list that it then
        # checks. So it says "QRESYNC failed" with any server, and reads the flags again.
        self.ok(c.uid("STORE", "2,5", "+FLAGS", "(\\Deleted)"))
        self.ok(c.expunge())
        log, flagged = self.session()
        self.assertIn("* VANISHED (EARLIER) 2,5\n", log)
        self.assertEqual([4, 6, 7], flagged)


def main():
    wanted = [n for n in ("Curl", "Swaks", "Fetchmail", "Mbsync", "Neomutt") if len(sys.argv) < 2 or n.lower() in sys.argv[1:]]
    suite = unittest.TestSuite(unittest.defaultTestLoader.loadTestsFromTestCase(globals()[n]) for n in wanted)
    result = unittest.TextTestRunner(verbosity=2, warnings="ignore").run(suite)
    if result.skipped and result.testsRun == 0:
        return pillarbox.SKIP
    return 0 if result.wasSuccessful() and result.testsRun > 0 else 1


if __name__ == "__main__":
    sys.exit(main())
