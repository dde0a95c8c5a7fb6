#!/usr/bin/env python3
"""Milters check mail on port 25: a scripted one for each answer of the protocol, then Debian's ClamAV, Rspamd and Amavis."""
# Covers: frontend/filter

import base64
import getpass
import os
import pathlib
import select
import shutil
import smtplib
import socket
import struct
import tempfile
import threading
import unittest
from typing import Any

import case
import hostile
import milter
import pillarbox
import ports
from milter import Milter, packet
from polling import eventually
from sending import transact
from wire import Smtp

STRANGER = "stranger@far.test"
HEAD = b"From: stranger@far.test\r\nX-Twice: one\r\nSubject:  folded\r\n\tline\r\nX-Twice: two\r\n"
MESSAGE = HEAD + b"\r\nHello.\r\n"
LARGE = HEAD + b"\r\n" + b"".join(b"Line %d of a body that lies in a file.\r\n" % n for n in range(8000))
FAILED = "^451 4.7.1 mail cannot be checked"


class Case(case.ServerCase):
    users = ()
    folder: pathlib.Path

    @classmethod
    def make_folder(cls) -> None:
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="pb-milter-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)

    def setUp(self) -> None:
        self.user = self.new_user(self._testMethodName[5:45])

    def send(self, octets: bytes = MESSAGE, *others: str) -> str:
        return transact(self.smtp(), STRANGER, [self.user, *others], octets)

    def stored(self, mailbox: str = "INBOX", user: str = "") -> list[bytes]:
        client = self.imap(user or self.user, mailbox)
        return [self.body_of(client, uid) for uid in self.uids(client)]


class Scripted(Case):
    milter: Milter

    @classmethod
    def setUpClass(cls) -> None:
        cls.make_folder()
        cls.milter = Milter(f"{cls.folder}/milter")
        cls.addClassCleanup(cls.milter.close)
        cls.settings = {"milter.servers": f"unix:{cls.folder}/milter", "frontend.threads": "1"}
        super().setUpClass()

    def answers(self, step: str, *packets: bytes, **how: Any) -> None:
        self.milter.script(lambda message, _: b"".join(packets) if message == step else None, **how)

    def begun(self, octets: bytes) -> smtplib.SMTP:
        """A client that has sent all but the end of the data."""
        client = self.smtp()
        client.ehlo()
        self.assertEqual([client.mail(STRANGER)[0], client.rcpt(self.user)[0], client.docmd("DATA")[0]], [250, 250, 354])
        client.send(octets)
        return client

    def test_it_is_told_of_every_step_with_the_usual_macros(self) -> None:
        self.milter.script()
        client = self.smtp()
        client.starttls(context=self.tls())
        reply = transact(client, STRANGER, [self.user], LARGE)
        told = self.milter.told
        self.assertRegex(self.milter.letters(), "^CHMRTLLLLNB{5,}E$")
        self.assertEqual(told("O"), [struct.pack("!III", 6, 0x1ff, 0x1fffff)])
        self.assertEqual(told("C"), [b"[127.0.0.1]\x004" + struct.pack("!H", client.sock.getsockname()[1]) + b"127.0.0.1\0"])
        self.assertEqual(told("H") + told("M") + told("R"), [f"{t}\0".encode() for t in ("client.example.test", f"<{STRANGER}>", f"<{self.user}>")])
        self.assertEqual(told("L")[2], b"Subject\0 folded\n\tline\0")
        self.assertEqual(b"".join(told("B")), LARGE[len(HEAD) + 2:])
        self.assertLessEqual(max(map(len, told("B"))), 65535)
        words = b"".join(data[1:] for data in told("D")).decode().split("\0")
        expected = {"j": "mail.example.test", "i": reply.split()[-1], "{client_addr}": "127.0.0.1", "{tls_version}": "TLSv1.3",
                    "{mail_addr}": STRANGER, "{rcpt_addr}": self.user}
        self.assertLessEqual(expected.items(), dict(zip(words[::2], words[1::2])).items())
        self.assertTrue(self.stored()[0].endswith(LARGE))

    def test_it_chooses_its_steps(self) -> None:
        none = sum((milter.NO_CONNECT, milter.NO_HELO, milter.NO_MAIL, milter.NO_RCPT, milter.NO_DATA, milter.NO_FIELDS, milter.NO_HEADER_END, milter.NO_BODY))
        for how, letters in (({"version": 2}, "CHMRLLLLNBE"), ({"steps": none}, "E"),
                             ({"steps": sum(milter.UNANSWERED.values()) | milter.LEADING_SPACE}, "CHMRTLLLLNBE")):
            self.answers("E", packet("r"), **how)
            self.assertRegex(self.send(), "^550 5.7.1")
            self.assertEqual(self.milter.letters(), letters)
        self.assertEqual(self.milter.told("L")[2], b"Subject\0  folded\n\tline\0")
        self.answers("B", packet("s"), steps=milter.SKIP)
        self.assertRegex(self.send(LARGE), "^250")
        self.assertEqual(self.milter.letters(), "CHMRTLLLLNBE")

    def test_it_may_declare_actions_that_it_does_not_use(self) -> None:
        self.milter.script(actions=0x1ff)
        self.assertRegex(self.send(), "^250")
        self.answers("O", packet("O", 6, 0x100, 0x800, 0, "j {client_name}"))  # it names macros, and wants refused recipients
        self.assertRegex(self.send(), "^250")

    def test_its_answer_to_any_step_is_the_reply(self) -> None:
        answers = {packet("r"): "^550 5.7.1", packet("t"): "^451 4.7.1", packet("d"): "^250", packet("a"): "^250",
                   packet("p") * 3 + packet("y", "554 5.7.9 100%% unwanted"): "^554 5.7.9 100% unwanted$"}
        for step in "CHMRTLNBE":
            for answer, reply in answers.items():
                self.answers(step, answer)
                self.assertRegex(self.send(), reply, (step, answer))
                self.assertEqual(self.milter.letters()[-1], step)
        self.assertEqual(len(self.stored()), len("CHMRTLNBE"))

    def test_it_changes_fields_and_the_body_and_quarantines(self) -> None:
        self.answers("E", packet("m", 2, "x-twice", ""), packet("m", 1, "Subject", "new"), packet("h", "X-Last", "a\n\nFrom: b"),
                     packet("i", 0, "X-First", "c"), packet("b", b"one\r"), packet("b", b"\ntwo\n"), packet("q", "looks odd"), packet("a"))
        self.assertRegex(self.send(LARGE), "^250")
        junk, = self.stored("Junk")
        self.assertRegex(junk, rb"\r\nX-First: c\r\nFrom: stranger@far.test\r\nX-Twice: one\r\nSubject: new\r\nX-Last: a\r\n\sFrom: b\r\n\r\none\r\ntwo\r\n\Z")
        eventually(lambda: "looks odd" in self.server.logs(), "the reason in the log")

    def test_one_refused_recipient_among_several_gets_the_message_in_junk(self) -> None:
        other = self.new_user("other")
        for answer, reply in (("t", "^451"), ("r", "^250")):
            self.milter.script(lambda message, data: packet(answer) if data == f"<{other}>\0".encode() else None)
            self.assertRegex(self.send(MESSAGE, other), reply)
        eventually(lambda: self.stored("Junk", other), "the copy of the one that was refused")
        self.assertEqual((len(self.stored()), self.stored(user=other)), (1, []))
        eventually(lambda: f"refused: {other}" in self.server.logs(), "the note in the log")

    def test_no_header_keeps_a_message_from_being_checked(self) -> None:
        self.answers("E", *[packet("m", 1, "X-Twice", "")] * 1001, packet("r"))
        self.assertRegex(self.send(b"A: b\0c\r\nLong: " + b"x\r\n " * 40000 + b"\r\nno field\r\n" + MESSAGE), "^550")
        fields = self.milter.told("L")
        self.assertEqual((fields[0], len(fields[1]), fields[2]), (b"A\0b c\0", 65535, b"X-Malformed-Line\0no field\0"))
        self.answers("E", *[packet("m", 1, "X-Twice", "")] * 1001, packet("q", "odd"), packet("a"))
        self.assertRegex(self.send(), "^250")
        self.assertTrue(self.stored("Junk")[0].endswith(MESSAGE))

    def test_many_changes_of_a_long_header_keep_no_other_client_waiting(self) -> None:
        def other_is_served_first() -> bool:
            self.answers("E", *[packet("m", 2, "X-Twice", "")] * 200, packet("r"), steps=milter.NO_FIELDS)
            client, other = self.begun(b"A:\r\n" * 100000 + MESSAGE), self.smtp()
            client.send(b".\r\n")
            served = 0
            while served < 5 and not select.select([client.sock], [], [], 0)[0]:
                served += len(self.milter.told("E"))
                other.noop()
            self.assertEqual(client.getreply()[0], 550)
            return served == 5
        self.assertTrue(any(other_is_served_first() for _ in range(5)))  # on a busy machine the test itself can be too late

    def test_a_message_is_not_stored_if_its_connection_broke_while_it_was_checked(self) -> None:
        client = self.begun(MESSAGE)

        def reset(step: str, _: bytes) -> None:
            if step == "C":
                client.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                client.close()
        self.milter.script(reset)
        client.sock.sendall(b".\r\n")
        eventually(lambda: f'"to":"{self.user}"' in self.server.logs(), "the mail log")
        self.assertEqual(self.stored(), [])

    def test_a_milter_that_misbehaves_defers_the_mail(self) -> None:
        for step, answer in (("O", b""), ("O", packet("O", 1, 0, 0)), ("B", b""), ("M", packet("h", "A", "b")), ("E", b"220 ready\r\n"),
                             ("E", packet("+", "<x@far.test>") + packet("a")), ("E", packet("h", "A B", "c") + packet("a"))):
            self.answers(step, answer)
            self.assertRegex(self.send(), FAILED, (step, answer))


class FailingOpen(Case):
    @classmethod
    def setUpClass(cls) -> None:
        cls.make_folder()
        cls.settings = {"milter.servers": f"unix:{cls.folder}/milter", "milter.on_failure": "accept", "milter.timeout": "5 s"}
        super().setUpClass()

    def test_changes_count_only_if_the_dialogue_ends_well(self) -> None:
        scripted = Milter(f"{self.folder}/milter")
        self.addCleanup(scripted.close)
        scripted.script(lambda message, _: packet("h", "X-Half", "done") + packet("b", b"half") + packet("p") if message == "E" else None)
        self.assertRegex(self.send(), "^250")
        self.assertEqual(scripted.letters()[-1], "E")
        self.assertTrue(self.stored()[0].endswith(MESSAGE))
        scripted.script(lambda message, _: packet("+", "<x@far.test>") + packet("a") if message == "E" else None)
        self.assertRegex(self.send(), FAILED)


class FewFiles(Case):
    @classmethod
    def setUpClass(cls) -> None:
        cls.make_folder()
        cls.settings = {"milter.servers": f"unix:{cls.folder}/milter", "milter.on_failure": "accept", "frontend.connections_per_ip_max": 10000}
        with hostile.few_files(1100):
            super().setUpClass()

    def test_mail_is_deferred_if_no_descriptor_is_left_for_the_filter(self) -> None:
        scripted, released = Milter(f"{self.folder}/milter"), threading.Event()
        self.addCleanup(scripted.close)
        self.addCleanup(released.set)
        scripted.script(lambda letter, _: packet("a") if letter == "E" and released.wait() else None)
        scripted.is_parallel = True
        senders = [self.enterContext(Smtp.greeted(self.server.ports["smtp"])) for _ in range(65)]
        for c in senders:
            c.send(f"MAIL FROM:<{STRANGER}>\r\nRCPT TO:<{self.user}>\r\nDATA\r\n")
            self.assertEqual([c.reply()[0] for _ in range(3)], [250, 250, 354])
        for s in hostile.take_all_connections(self.server.ports["imap"]):
            self.enterContext(s)
        for c in senders[1:]:
            c.send(MESSAGE + b".\r\n")
        eventually(lambda: len(scripted.told("E")) == 64, "the filter to have all messages")
        self.assertEqual(senders[0].ask(MESSAGE + b".\r\n")[0], 451)
        released.set()
        self.assertEqual({c.reply()[0] for c in senders[1:]}, {250})


MARKER = b"a harmless marker that only this test calls a virus"
GTUBE = b"XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X"
FILES = {
    "marker.ndb": "Test.Marker:0:*:" + MARKER.hex() + "\n",
    "clamd.conf": "Foreground yes\nLocalSocket {folder}/clamd\nDatabaseDirectory {folder}\nTemporaryDirectory {folder}\n",
    "clamav-milter.conf": """Foreground yes
MilterSocket {folder}/clamav
ClamdSocket unix:{folder}/clamd
TemporaryDirectory {folder}
OnInfected Reject
RejectMsg The message has the virus %v
AddHeader Replace
""",
    "tlds": "test\n",
    "rules.lua": "rspamd_config.OFFER = {{callback = function(task) return task:get_subject() == 'offer' end, score = 8}}\n",
    "rspamd.conf": """options {{
  pidfile = "{folder}/rspamd.pid"; cache_file = "{folder}/symbols"; control_socket = "{folder}/control"; tempdir = "{folder}";
  filters = ""; url_tld = "{folder}/tlds"; disable_hyperscan = true; dns {{ nameserver = ["{dns}"]; }}
}}
lang_detection {{ languages = "{folder}/none"; }}
logging {{ type = "console"; level = "warning"; }}
lua = "{folder}/rules.lua";
actions {{ reject = 15; add_header = 6; }}
worker "rspamd_proxy" {{ bind_socket = "127.0.0.1:{port}"; count = 1; milter = yes; upstream "local" {{ default = yes; self_scan = yes; }} }}
""",
}


def listens(family: socket.AddressFamily, address: Any) -> bool:
    with socket.socket(family) as s:
        return s.connect_ex(address) == 0


class Launching(Case):
    @classmethod
    def launch(cls, *argv: str) -> None:
        program = shutil.which(argv[0], path=os.environ["PATH"] + ":/usr/sbin")
        if program is None:
            raise unittest.SkipTest(f"{argv[0]} is not installed")
        process = pillarbox.Process(argv[0], [program, *argv[1:]], cls.folder)
        cls.addClassCleanup(lambda: print(process.log()[-2000:]))
        cls.addClassCleanup(process.terminate if argv[0] in ("rspamd", "amavisd") else process.kill)  # these end their workers


class Real(Launching):
    @classmethod
    def setUpClass(cls) -> None:
        cls.make_folder()
        port = ports.block()[0]
        for name, text in FILES.items():
            (cls.folder / name).write_text(text.format(folder=cls.folder, port=port, dns=os.environ["PILLARBOX_DNS_SERVERS"]))
        cls.launch("rspamd", "--no-fork", "--insecure", "-c", "rspamd.conf")
        cls.launch("clamd", "-c", "clamd.conf")
        eventually(lambda: listens(socket.AF_UNIX, f"{cls.folder}/clamd"), "clamd")
        cls.launch("clamav-milter", "-c", "clamav-milter.conf")
        cls.settings = {"milter.servers": f"unix:{cls.folder}/clamav, 127.0.0.1:{port}"}
        super().setUpClass()
        eventually(lambda: listens(socket.AF_UNIX, f"{cls.folder}/clamav") and listens(socket.AF_INET, ("127.0.0.1", port)), "both milters")

    def test_clamav_refuses_an_attachment_and_marks_clean_mail(self) -> None:
        attached = b'Content-Type: multipart/mixed; boundary=b\r\nMIME-Version: 1.0\r\n' + HEAD + b"\r\n--b\r\n" + LARGE + \
            b"--b\r\nContent-Type: application/octet-stream\r\nContent-Transfer-Encoding: base64\r\n\r\n" + base64.b64encode(MARKER) + b"\r\n--b--\r\n"
        self.assertRegex(self.send(attached), "^550 5.7.1 The message has the virus Test.Marker")
        self.assertRegex(self.send(b"X-Virus-Status: forged\r\n" + LARGE), "^250")
        clean, = self.stored()
        self.assertEqual([line for line in clean.splitlines() if line.startswith(b"X-Virus-Status")], [b"X-Virus-Status: Clean"])
        self.assertTrue(clean.endswith(LARGE[len(HEAD):]))

    def test_rspamd_refuses_and_marks_spam(self) -> None:
        with self.assertRaisesRegex(smtplib.SMTPDataError, "554.*5.7.1 Gtube pattern"):
            self.smtp().sendmail(STRANGER, [self.user], MESSAGE + GTUBE + b"\r\n")
        self.assertRegex(self.send(b"Subject: offer\r\n\r\nBuy.\r\n"), "^250")
        self.assertIn(b"\r\nX-Spam: Yes\r\n", self.stored()[0])


AMAVIS = """
$daemon_user = $daemon_group = '{user}';
$MYHOME = $TEMPBASE = '{folder}/amavis'; $pid_file = "$MYHOME/pid"; $lock_file = "$MYHOME/lock"; $QUARANTINEDIR = undef;
$myhostname = 'mail.example.test'; @local_domains_maps = (['example.test']);
$unix_socketname = "$MYHOME/socket"; $inet_socket_port = undef; $protocol = 'AM.PDP'; $max_servers = 1;
$enable_db = $enable_dkim_verification = $enable_dkim_signing = $do_syslog = 0; $logfile = "$MYHOME/log";
$notify_method = $forward_method = undef; @bypass_virus_checks_maps = @bypass_spam_checks_maps = (1);
$path = '/usr/bin'; $file = 'file'; @decoders = (['mail', \\&do_mime_decode]);
$banned_filename_re = new_RE(qr'\\.exe$'); $final_banned_destiny = D_REJECT; $final_bad_header_destiny = D_PASS;
1;
"""


class Amavis(Launching):
    @classmethod
    def setUpClass(cls) -> None:
        cls.make_folder()
        user = "amavis" if os.getuid() == 0 else getpass.getuser()  # it does not run as root
        home = cls.folder / "amavis"
        (home / "tmp").mkdir(parents=True)
        cls.folder.chmod(0o755)
        (cls.folder / "amavisd.conf").write_text(AMAVIS.format(folder=cls.folder, user=user))
        if shutil.which("amavisd-milter", path="/usr/sbin") is None:
            raise unittest.SkipTest("amavisd-milter is not installed")
        for folder in (home, home / "tmp"):
            folder.chmod(0o750)
            shutil.chown(folder, user)
        cls.launch("amavisd", "-c", f"{cls.folder}/amavisd.conf", "foreground")
        as_user = ["setpriv", "--reuid", user, "--regid", user, "--clear-groups"] if os.getuid() == 0 else []
        cls.launch(*as_user, "/usr/sbin/amavisd-milter", "-f", "-s", f"local:{home}/milter", "-S", f"{home}/socket", "-w", f"{home}/tmp", "-p", f"{home}/milter.pid")
        cls.settings = {"milter.servers": f"unix:{home}/milter"}
        super().setUpClass()
        eventually(lambda: all(listens(socket.AF_UNIX, f"{home}/{name}") for name in ("socket", "milter")), "Amavis and its milter")

    def test_it_marks_a_bad_header_and_refuses_a_banned_name(self) -> None:
        self.assertRegex(self.send(b"Subject: twice\r\n" + MESSAGE), "^250")
        self.assertRegex(self.stored()[0], rb"\r\nX-Amavis-Alert: BAD HEADER")
        self.assertRegex(self.send(b'MIME-Version: 1.0\r\nContent-Type: application/octet-stream; name="a.exe"\r\n' + MESSAGE), "^554 5.7.0 .*BANNED")


if __name__ == "__main__":
    case.main()
