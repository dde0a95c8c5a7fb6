#!/usr/bin/env python3
"""Two Thunderbirds under Xvfb have Alice's account, each through its own frontend of a cluster. Bob shares folders with her."""

import email.message
import email.policy
import os
import re
import subprocess
import sys
import unittest

import case
import machine
import pillarbox
from certificates import Authority
from nodes_rig import Cluster
from polling import eventually
from thunderbird import HEIGHT, WIDTH, Thunderbird
from wire import Imap

PACKAGES = ("thunderbird", "xvfb", "imagemagick")
ALICE, BOB, PASSWORD = "alice@example.test", "bob@example.test", "secret"
REVOKED = "NO [NONEXISTENT] No such mailbox"


class TwoProfiles(unittest.TestCase):
    """Each test goes on from the one before."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cluster = Cluster(pillarbox.binary())
        cls.addClassCleanup(cluster.abandon)
        authority = Authority(cluster.folder)
        cls.ca = authority.ca
        certificate, key = authority.issue("mail")
        cluster.first += ["--users", "1", "--set", f"tls.certificate={certificate}", "--set", f"tls.key={key}"]
        cluster.start()
        cluster.wait_settled()
        cls.ports = [frontend.ports for frontend in cluster.frontends()]
        for user in (ALICE, BOB):
            cluster.ctl("user", "add", user, stdin=PASSWORD + "\n")
        xvfb = subprocess.Popen(f"Xvfb -displayfd 1 -nolock -nolisten unix -screen 0 {2 * WIDTH}x{HEIGHT}x24".split(), stdout=subprocess.PIPE, text=True)
        cls.addClassCleanup(xvfb.kill)
        cls.display = ":" + xvfb.stdout.readline().strip()
        cls.both = cls.left, cls.right = [Thunderbird(f"{cluster.folder}/profile-{n}", cls.display, cls.ports[n]["imaps"], ALICE, 2828 + n) for n in (0, 1)]
        for n, client in enumerate(cls.both):
            cls.addClassCleanup(client.close)
            client.log_in(PASSWORD, authority.ca, n * WIDTH)

    def screenshot(self, name):
        take = ["import", "-display", self.display, "-pause", "2", "-window", "root", "png:-"]  # the windows need time to be drawn
        machine.save_screenshot("thunderbird-" + name, lambda: subprocess.check_output(take))

    def add_mail(self, user, path, *subjects):
        with Imap(self.ports[0]["imap"]) as c:
            c.login(user, PASSWORD)
            c.ask(f'CREATE "{path}"')
            for subject in subjects:
                message = email.message.EmailMessage(email.policy.SMTP)
                message["From"], message["To"], message["Subject"], message["Date"] = "sales@far.test", user, subject, "3 Mar 2025 10:00 +0000"
                message.set_content("Schöne Grüße")
                c.append(path, message.as_bytes())

    def tearDown(self):
        self.screenshot("end-of-" + self._testMethodName)
        for client in self.both:
            self.assertEqual(set(re.findall(r"^S: \S+ ((?:BAD|NO) .*)", client.wire(), re.M)) - {REVOKED}, set())
        self.assertEqual(self.cluster.defects(), [])

    def both_open(self, path):
        for client in self.both:
            client.open(path)

    def both_show(self, messages):
        try:
            eventually(lambda: [client.messages() for client in self.both] == [messages, messages], messages)
        except AssertionError:
            self.fail(f"wanted {messages}, shown {[client.messages() for client in self.both]}")

    def must_log(self, client, pattern):
        eventually(lambda: re.search(pattern, client.wire()), f"{pattern} in the IMAP log")

    def share(self, name, rights, *subjects):
        """Bob shares a folder, Alice subscribes on the left, and both open it. Returns its path."""
        path = f"Other Users/{BOB}/{name}"
        self.add_mail(BOB, name, *subjects)
        self.cluster.ctl("share", "add", BOB, ALICE, name, "--rights", rights)
        self.left.run("server.subscribeToFolder(args[0], true)", path)
        self.must_log(self.left, rf'(?s)C: (\d+) subscribe "{path}".*S: \1 OK')
        for client in self.both:
            client.list_folders()
        self.both_open(path)
        self.both_show(dict.fromkeys(subjects, ""))
        return path

    def search(self, user, path, criteria):
        with Imap(self.ports[1]["imap"]) as c:
            c.login(user, PASSWORD)
            c.must(f"EXAMINE {path}")
            return [int(uid) for line in c.must(f"UID SEARCH {criteria}") if line.startswith(b"* SEARCH") for uid in line.split()[2:]]

    def test_1_flags_deletions_and_moves_show_in_the_other_profile(self):
        self.add_mail(ALICE, "INBOX", "Offer for Zürich", "Invoice", "Advertising", "Lunch")
        self.left.command("cmd_markAsFlagged", "Offer for Zürich")
        self.left.command("cmd_tag1", "Invoice")
        self.right.command("cmd_markAsRead", "Invoice")
        self.both_show({"Offer for Zürich": "starred", "Invoice": "read $label1", "Advertising": "", "Lunch": ""})
        self.screenshot("flags")
        self.right.command("cmd_deleteMessage", "Advertising")
        self.left.command("cmd_moveMessage", "Lunch", "Archive")
        self.both_show({"Offer for Zürich": "starred", "Invoice": "read $label1"})
        self.both_open("Trash")
        self.both_show({"Advertising": "read"})
        self.both_open("Archive")
        self.both_show({"Lunch": ""})
        for client in self.both:
            self.must_log(client, r"S: \d+ OK DEFLATE active")

    def test_2_a_folder_and_a_header_in_utf8(self):
        name, file = "Büro & Почта", f"{self.cluster.folder}/utf8.eml"
        self.left.run("server.rootFolder.createSubfolder(args[0], window.msgWindow)", name)
        self.left.open(name)
        with open(file, "wb") as f:
            f.write("From: büro@far.test\r\nSubject: Grüße aus Köln\r\nDate: 3 Mar 2025 10:00 +0000\r\n\r\nHallo\r\n".encode())
        self.left.run("""window.MailServices.copy.copyFileMessage(await IOUtils.getFile(args[0]), pane.gFolder, null, false,
                                                                  Ci.nsMsgMessageFlags.Read, "", null, window.msgWindow)""", file)
        self.must_log(self.left, rf'(?s)append "{name}" \S+ UTF8 \(~.*APPENDUID')
        self.right.list_folders()
        self.right.open(name)
        self.both_show({"Grüße aus Köln": "read"})
        self.must_log(self.right, f'S: . LIST .* "{name}"')

    def test_3_a_read_only_share(self):
        self.share("Notices", "read", "Holidays", "Parking")
        self.left.command("cmd_markAsFlagged", "Holidays")
        self.assertFalse(self.left.command("cmd_deleteMessage", "Parking"))
        self.left.command("cmd_copyMessage", "Parking", "Archive")
        self.must_log(self.left, "COPY completed")
        self.screenshot("read-only-share")
        self.both_open("Archive")
        self.both_show({"Lunch": "", "Parking": ""})
        self.assertEqual(self.search(BOB, "Notices", "UNFLAGGED UNSEEN UNDELETED"), [1, 2])

    def test_4_a_share_with_all_rights_and_its_revocation(self):
        path = self.share("Orders", "all", "Order 1", "Order 2", "Order 3", "Order 4")
        self.left.command("cmd_markAsFlagged", "Order 1")
        self.left.command("cmd_moveMessage", "Order 2", "Archive")
        self.both_show({"Order 1": "starred", "Order 3": "", "Order 4": ""})
        self.right.command("cmd_deleteMessage", "Order 3")
        self.both_show({"Order 1": "starred", "Order 4": ""})
        self.screenshot("share")
        self.assertEqual((self.search(BOB, "Orders", "ALL"), self.search(BOB, "Orders", "FLAGGED")), ([1, 4], [1]))

        self.cluster.ctl("share", "remove", BOB, ALICE, "Orders")
        for client in self.both:
            self.must_log(client, r"S: \* BYE")
        self.both_open("Trash")
        self.both_show({"Advertising": "read", "Order 3": "read"})
        self.right.open(path)
        self.assertIn(REVOKED.removeprefix("NO "), self.right.alert())
        self.screenshot("revoked")
        self.right.call("WebDriver:AcceptAlert")
        self.left.run("server.subscribeToFolder(args[0], false)", path)
        self.left.list_folders()
        eventually(lambda: path not in self.left.folders(), "the folder to leave the list")

    def test_5_condstore_brings_what_changed_while_a_folder_was_closed(self):
        def visit(path):
            self.right.open(path)
            self.must_log(self.right, rf'select "{path}".*\n(?:(?!C: \d+ select).*\n)*S: \+ idling\n\Z')
        self.right.open("Drafts")
        self.right.run("server.maximumConnectionsNumber = 1; server.closeCachedConnections()")  # else INBOX would stay selected
        for path in ("Sent", "INBOX", "Sent"):
            visit(path)
        self.left.open("INBOX")
        self.left.command("cmd_markAsFlagged", "Invoice")
        eventually(lambda: self.search(ALICE, "INBOX", "FLAGGED") == [1, 2], "the flag")
        visit("INBOX")
        self.both_show({"Offer for Zürich": "starred", "Invoice": "read starred $label1"})
        self.must_log(self.right, r"\(CHANGEDSINCE [1-9]\d*\)\nS: \* 2 FETCH .*\\Flagged.*MODSEQ.*\nS: \d+ OK")

    def test_6_more_rights_hold_without_a_restart(self):
        self.left.open(f"Other Users/{BOB}/Notices")
        self.cluster.ctl("share", "add", BOB, ALICE, "Notices", "--rights", "write")
        eventually(lambda: self.left.command("cmd_deleteMessage", "Parking"), "Delete to be enabled")
        eventually(lambda: self.search(BOB, "Notices", "ALL") == [1], "the deletion")

    def test_7_a_share_with_the_dot_as_separator(self):
        guest = "carol@example.test"
        self.cluster.ctl("user", "add", guest, stdin=PASSWORD + "\n")
        self.cluster.ctl("user", "namespace", guest, "--prefix", "", "--separator", ".")
        self.add_mail(BOB, "v1.2", "Release")
        self.cluster.ctl("share", "add", BOB, guest, "v1.2")
        with Imap(self.ports[0]["imap"]) as c:
            c.login(guest, PASSWORD)
            c.must('SUBSCRIBE "Other Users.bob@example/test.v1/2"')
        client = Thunderbird(f"{self.cluster.folder}/profile-2", self.display, self.ports[0]["imaps"], guest, 2830)
        self.addCleanup(client.close)
        client.log_in(PASSWORD, self.ca, 0)
        client.open(eventually(lambda: next((path for path in client.folders() if "v1" in path), None), "the share"))
        eventually(lambda: client.messages() == {"Release": ""}, "its message")
        self.must_log(client, r'select "Other Users\.bob@example\^test\.v1\^2"')


if __name__ == "__main__":
    if os.environ.pop("PB_MACHINE", None):
        case.main()
    sys.exit(machine.run_isolated(PACKAGES, "--failfast"))
