#!/usr/bin/env python3
"""Sieve for messages that are in a mailbox: at events (IMAPSIEVE, RFC 6785) and on demand (FILTER=SIEVE)."""
# Covers: frontend/sieve_host frontend/sieve/mail frontend/imap/sieve frontend/sieve/calls

import imaplib
import os
import re
import signal
import threading
import time

import case
import pillarbox
import rpc_proxy
import rpc_wire
import timing
from compression_e2e import metric
from polling import eventually
from sending import SendingCase

REQUIRE = ('require ["fileinto", "copy", "mailbox", "imap4flags", "environment", "variables", "body", "editheader", "enotify", "include",'
           ' "duplicate"%s];\n')
EVENT = REQUIRE % ', "imapsieve"'
FILTER = REQUIRE % ', "envelope", "vacation", "reject"'


def message(subject: str, body: str = "Hello.\r\n") -> bytes:
    return f"From: friend@remote.test\r\nMessage-ID: <{subject}@remote.test>\r\nSubject: {subject}\r\n\r\n{body}".encode()


class Scripted(SendingCase):
    """Each test has a user of its own, whose session is `c`."""

    def setUp(self) -> None:
        self.user = self.new_user(f"u{len(self.server.passwords)}")
        self.c, self.other = self.wire_imap(self.user, "INBOX"), self.wire_imap(self.user)
        eventually(lambda: b"FILTER=SIEVE" in self.c.must("CAPABILITY")[0], "the capability")

    def put(self, name: str, script: str) -> None:
        self.server.ctl("sieve", "put", self.user, "--name", name, stdin=script)

    def watch(self, mailbox: str, script: str, name: str = "events") -> None:
        """Another session names the script: that holds at once for `c`."""
        self.put(name, EVENT + script)
        self.other.must(f'SETMETADATA "{mailbox}" (/shared/imapsieve/script "{name}")')

    def flags(self, mailbox: str) -> list[set[str]]:
        """Of each message, as another session sees them."""
        return [set(re.search(rb"FLAGS \((.*?)\)", r)[1].decode().split()) - {"\\Recent"} for r in self.fetched(mailbox, "FLAGS")]

    def fetched(self, mailbox: str, items: str) -> list[bytes]:
        self.other.must(f'EXAMINE "{mailbox}"')
        return self.other.must(f"UID FETCH 1:* ({items})")

    def double(self, times: int) -> None:
        for _ in range(times):
            self.c.must("COPY 1:* INBOX")


class Events(Scripted):
    def test_imaplib_appends_copies_moves_and_stores(self):
        self.watch("", 'if environment :matches "imap.cause" "*" { set "c" "${1}"; }'
                       'if environment :matches "imap.mailbox" "*" { addflag "${c}-${1}"; }')
        c = self.imap(self.user, "INBOX")
        self.assertRegex(" ".join(c.capabilities), r"IMAPSIEVE=SIEVE://\S+")
        self.ok(c.append("INBOX", None, None, message("one")))
        self.ok(c.copy("1", "Sent"))
        self.ok(c.store("1", "+FLAGS", "\\Flagged"))
        self.ok(c.uid("MOVE", "1", "Archive"))
        self.assertEqual(self.flags("Sent"), [{"APPEND-INBOX", "COPY-Sent"}])
        self.assertEqual(self.flags("Archive"), [{"APPEND-INBOX", "\\Flagged", "FLAG-INBOX", "COPY-Archive"}])

    def test_the_mailboxs_entry_goes_before_the_servers(self):
        self.watch("", 'addflag "server";', "all")
        self.watch("Junk", 'addflag "own";')
        self.c.must('SETMETADATA Sent (/shared/imapsieve/script "")')
        self.c.must('SETMETADATA Trash (/shared/imapsieve/script "missing")')
        for mailbox, expected in ("Drafts", {"server"}), ("Junk", {"own"}), ("Sent", set()), ("Trash", set()):
            self.c.append(mailbox, message("one"))
            self.assertEqual(self.flags(mailbox), [expected])

    def test_a_script_hears_of_the_flags_that_have_changed(self):
        self.c.append("INBOX", message("one"), "(\\Flagged old) ")
        self.c.append("INBOX", message("two"), "(\\Flagged new) ")
        self.watch("INBOX", 'if environment :matches "imap.changedflags" "*" { fileinto :copy :create "log/${1}"; }')
        self.c.must("STORE 1:2 FLAGS (\\Flagged new)")
        self.c.must("FETCH 2 BODY[]")
        self.assertEqual(self.flags("log/old new"), [{"\\Flagged", "new"}])
        self.assertEqual(self.flags("log/\\\\Seen"), [{"\\Flagged", "\\Seen", "new"}])
        self.c.must("STORE 1 +FLAGS (%s)" % " ".join(f"k{i}" for i in range(60)))
        self.c.must("STORE 1 -FLAGS (k59 absent)")
        self.assertEqual(len(self.flags("log/k59")), 1)
        self.assertEqual(len(self.c.must('LIST "" log/%')), 4)

    def test_a_message_that_is_not_kept_is_marked_and_its_copy_fires_nothing(self):
        self.watch("", 'if header :is "subject" "drop" { discard; } else { fileinto :flags "filed" "Archive"; }')
        self.c.append("INBOX", message("drop"))
        self.c.append("INBOX", message("file"), "(\\Seen) ")
        self.assertEqual(self.flags("INBOX"), [{"\\Deleted"}, {"\\Deleted", "\\Seen"}])
        self.assertEqual(self.flags("Archive"), [{"filed"}])

    def test_the_session_is_told_what_the_script_has_changed(self):
        self.c.append("INBOX", message("one"))
        self.watch("INBOX", 'removeflag "\\\\Flagged"; addflag "\\\\Answered";')
        for store in "+FLAGS", "+FLAGS.SILENT":
            self.assertRegex(self.c.must(f"STORE 1 {store} (\\Flagged)")[-1], rb"FETCH .*FLAGS \(\\Answered( \\Recent)?\)")

    def test_edits_of_the_header_are_in_copies_only(self):
        self.watch("INBOX", 'addheader "X-Seen" "yes"; if body :contains "needle" { fileinto :copy "Archive"; }')
        text = message("large", "hay hay hay\r\n" * 30000 + "needle")
        self.c.append("INBOX", text, '(\\Seen) "01-Feb-2020 10:00:00 +0000" ')
        copy, = self.fetched("Archive", "FLAGS INTERNALDATE BODY.PEEK[]")
        self.assertTrue(copy.endswith(b"X-Seen: yes\r\n" + text + b")"))
        self.assertRegex(copy[:200], rb"\\Seen.*1-Feb-2020")
        kept, = self.fetched("INBOX", "BODY.PEEK[]")
        self.assertTrue(kept.endswith(b"}\r\n" + text + b")"))

    def test_redirect_and_notify_leave_by_the_queue(self):
        self.watch("Junk", 'redirect "report@remote.test"; notify :message "reported" "mailto:phone@remote.test";')
        self.c.append("Junk", b"Return-Path: <boss@example.test>\r\n" + message("spam", "buy\r\n" * 10000))
        self.assertEqual(self.left_for("report@remote.test").sender, self.user)
        self.assertTrue(self.left_for("report@remote.test").data.endswith(message("spam", "buy\r\n" * 10000)))
        self.assertIn(b"Subject: reported", self.left_for("phone@remote.test").data)
        self.assertEqual(self.flags("Junk"), [{"\\Deleted"}])

    def test_a_script_that_fails_keeps_the_message_and_the_command_stands(self):
        self.watch("Sent", 'fileinto "Nowhere";', "lost")
        self.watch("Drafts", 'discard; include "missing";', "broken")
        for mailbox in "Sent", "Drafts":
            self.c.append(mailbox, message("one"))
            self.assertEqual(self.flags(mailbox), [set()])
        self.server.await_log("imap.sieve")

    def test_a_message_that_ends_within_its_header(self):
        self.watch("INBOX", 'if header :is "subject" "cut" { addflag "found"; }')
        self.c.append("INBOX", b"Subject: cut")
        self.assertEqual(self.flags("INBOX"), [{"found"}])

    def test_a_copy_in_several_steps_runs_for_each_message_while_others_are_served(self):
        self.c.append("INBOX", message("one"))
        self.double(10)
        self.c.append("INBOX", message("last"))
        self.watch("Archive", 'if header :is "subject" "last" { addflag "last"; }')
        self.other.must("SELECT INBOX")
        waits = []
        copying = threading.Thread(target=self.c.must, args=["COPY 1:* Archive"])
        copying.start()
        while copying.is_alive():
            begun = time.monotonic()
            self.other.must("NOOP")
            waits.append(time.monotonic() - begun)
        timing.assert_below(max(waits), sum(waits) / 2, "the slowest NOOP during the COPY")
        self.assertEqual(self.flags("Archive"), [set()] * 1024 + [{"last"}])


class Counting(rpc_proxy.Proxy):
    """Notes the methods of accounts' mail, scripts and entries (proto/rpc/method_table.h)."""

    NAMES = {49: "append", 50: "store", 52: "copy", 151: "script", 152: "script", 155: "metadata", 163: "fetch", 164: "body"}

    def __init__(self, port: int) -> None:
        self.calls: list[str] = []
        super().__init__(port)

    def fault_for(self, frame: bytes) -> None:
        if rpc_wire.method_of(frame) in self.NAMES:
            self.calls.append(self.NAMES[rpc_wire.method_of(frame)])


class Cost(Scripted):
    @classmethod
    def setUpClass(cls) -> None:
        cls.server = pillarbox.Server(split=True)
        cls.link = Counting(int(cls.server.rpc.rsplit(":", 1)[1]))
        cls.addClassCleanup(cls.link.stop)
        cls.server.settings["frontend.storage"] = f"tcp://127.0.0.1:{cls.link.port}"
        cls.server.start()
        cls.server.add_domain()

    def test_storage_is_asked_only_for_what_a_script_needs(self):
        self.watch("Junk", 'if header :is "subject" "large" { keep; }')
        self.watch("Trash", 'if body :contains "needle" { keep; }', "deep")
        self.link.calls.clear()
        self.c.append("INBOX", message("large", "hay hay hay\r\n" * 10000))
        self.c.must("STORE 1 +FLAGS (\\Seen)")
        self.c.must("COPY 1 Sent")
        self.assertEqual(self.link.calls, ["append", "store", "copy"])
        for mailbox, reads in ("Junk", 1), ("Trash", 2):
            self.link.calls.clear()
            self.c.must(f"COPY 1 {mailbox}")
            self.assertEqual(self.link.calls, ["copy", "script", "fetch"] + ["body"] * reads)


class Turns(Scripted):
    @classmethod
    def setUpClass(cls) -> None:
        cls.server = pillarbox.Server(split=True).start()
        cls.server.add_domain()

    def test_the_ninth_filter_of_a_user_waits_and_another_users_does_not(self):
        self.c.append("INBOX", message("one"))
        sessions = [self.wire_imap(user, "INBOX") for user in [self.user] * 11 + [self.new_user("beside")]]
        waits = metric(self.server, "sieve_waits_total")
        storage = self.server.processes[0].pid
        pillarbox.suspend(storage)  # so each command keeps its turn
        try:
            for n, c in enumerate(sessions):
                c.send(f'f FILTER SIEVE SCRIPT "require \\"imap4flags\\"; addflag \\"k{n}\\";" ALL\r\n')
            eventually(lambda: metric(self.server, "sieve_waits_total") >= waits + 3, "three commands to wait", pause_s=0.02)
        finally:
            os.kill(storage, signal.SIGCONT)
        self.assertEqual({c.finish(b"f")[0] for c in sessions}, {"OK"})
        self.assertEqual(metric(self.server, "sieve_waits_total"), waits + 3)
        self.assertEqual(self.flags("INBOX"), [{f"k{n}" for n in range(11)}])

    def test_the_scripts_of_events_wait_for_their_turn_and_none_is_left_out(self):
        self.watch("INBOX", "".join(f'if mailboxexists "F{n}" {{ discard; }}' for n in range(100)) + 'addflag "ran";')
        sessions = [self.wire_imap(self.user) for _ in range(16)]
        waits = metric(self.server, "sieve_waits_total")
        storage = self.server.processes[0].pid
        pillarbox.suspend(storage)  # so no script ends before the last command is sent
        for c in sessions:
            c.send(b"a APPEND INBOX {%d+}\r\n%b\r\n" % (len(message("one")), message("one")))
        os.kill(storage, signal.SIGCONT)
        self.assertEqual({c.finish(b"a")[0] for c in sessions}, {"OK"})
        self.assertEqual(self.flags("INBOX"), [{"ran"}] * 16)
        self.assertGreater(metric(self.server, "sieve_waits_total"), waits)


class Filter(Scripted):
    def filtered(self, script: str, search: str = "ALL") -> list[str]:
        text = (FILTER + script).encode()
        return self.results(self.c.must(b"UID FILTER SIEVE SCRIPT {%d+}\r\n%s %s" % (len(text), text, search.encode())))

    @staticmethod
    def results(untagged: list[bytes]) -> list[str]:
        return [re.sub(r' FILTERED \(TAG "t\d+"\)', "", r.decode()) for r in untagged if b" FILTERED " in r]

    def test_only_messages_that_match_and_change_are_reported(self):
        for subject in "gone", "news", "other", "news":
            self.c.append("INBOX", message(subject))
        self.c.must("UID MOVE 1 Trash")
        self.assertEqual(self.filtered('if header :is "subject" "news" { fileinto :create "Lists/News"; }', "1:2"), ["* 1 UID 2 OK"])
        self.assertEqual(self.flags("INBOX"), [{"\\Deleted"}, set(), set()])
        self.assertEqual(self.flags("Lists/News"), [set()])
        self.assertEqual(self.filtered('fileinto "inbox";'), [])

    def test_only_a_login_that_may_use_submission_sends_mail(self):
        def sent_by(name: str, password: str, to: str) -> bool:
            with imaplib.IMAP4("127.0.0.1", self.server.ports["imap"]) as c:
                c.login(name, password)
                c.select("INBOX")
                c.xatom("FILTER", "SIEVE SCRIPT", f'"redirect \\"{to}\\";"', "ALL")
                refused = b"may not use submission" in c.response("FILTERED")[1][0]
            self.assertEqual(self.flags("INBOX"), [set()] if refused else [{"\\Deleted"}])
            return not refused

        self.c.append("INBOX", message("one"))
        self.server.ctl("master", "add", "reader", stdin="masters-secret\n")
        self.assertFalse(sent_by(self.user + "*reader", "masters-secret", "never@remote.test"))
        device = self.server.ctl("password", "add", self.user, "phone", "--protocols", "imap").stdout.strip()
        self.assertFalse(sent_by(self.user, device, "never@remote.test"))
        self.server.ctl("access", "set", self.user, "--protocols", "imap")
        self.assertFalse(sent_by(self.user, self.server.passwords[self.user], "never@remote.test"))
        self.server.ctl("access", "set", self.user, "--protocols", "imap,submission")
        eventually(lambda: sent_by(self.user, self.server.passwords[self.user], "allowed@remote.test"), "the restriction to end")
        self.left_for("allowed@remote.test")
        self.assertEqual(self.remote.messages_to("never@remote.test"), [])

    def test_imaplib_runs_the_stored_scripts(self):
        self.deliver(self.user, message("one"), "boss@remote.test")
        self.put("mine", FILTER + 'if envelope :is "from" "boss@remote.test" { addflag "boss"; }')
        self.put("active", FILTER + 'addflag "active";')
        self.server.ctl("sieve", "activate", self.user, "active", "--no-wait")
        self.server.ctl("sieve", "put", "*", "--name", "site", "--no-wait", stdin=FILTER + 'addflag "site";')
        c = self.imap(self.user, "INBOX")
        for source in "PERSONAL mine", "DELIVERY", "GLOBAL site":
            eventually(lambda: c.xatom("FILTER", "SIEVE", source, "ALL")[0] == "OK", "the script")  # global ones are cached
            self.assertRegex(c.response("FILTERED")[1][0], rb"^1 \(TAG .*\) UID 1 OK$")
        self.assertEqual(self.flags("INBOX"), [{"boss", "active", "site"}])

    def test_a_script_that_cannot_run_is_refused_with_its_reason(self):
        status, _, (said,) = self.c.ask('FILTER SIEVE SCRIPT "keep; nonsense;" ALL')
        self.assertEqual(status, "NO")
        self.assertRegex(said, rb'^\* FILTER \(TAG "t\d+"\) ERRORS "line 1, column 7: .*nonsense')
        for source in "PERSONAL", "GLOBAL":
            self.assertIn("[NONEXISTENT]", self.c.ask(f"FILTER SIEVE {source} missing ALL")[1])
        self.assertIn("[BADCHARSET", self.c.ask("FILTER SIEVE DELIVERY CHARSET none ALL")[1])
        self.assertIn("[TOOBIG]", self.c.ask("FILTER SIEVE SCRIPT {2000000}")[1])
        self.c.must("EXAMINE INBOX")
        self.assertIn("[READ-ONLY]", self.c.ask("FILTER SIEVE DELIVERY ALL")[1])

    def test_a_message_whose_copy_fails_stays(self):
        self.c.append("INBOX", message("one"))
        self.assertRegex(self.filtered('fileinto "Nowhere";')[0], 'UID 1 ERRORS "line 2: .*No such mailbox')
        self.assertRegex(self.filtered('discard; include "missing";')[0], 'UID 1 ERRORS "line 2')
        self.server.ctl("user", "quota", self.user, "0", "2")
        self.assertRegex(self.filtered('fileinto "Sent"; fileinto "Archive";')[0], 'UID 1 WARNINGS ".*Over quota')
        self.assertEqual(self.flags("INBOX"), [set()])

    def test_what_belongs_to_a_delivery_is_left_out(self):
        self.put("active", FILTER + "if duplicate { discard; }")
        self.server.ctl("sieve", "activate", self.user, "active", "--no-wait")  # no frontend has looked the address up yet
        self.deliver(self.user, f"To: {self.user}\r\n".encode() + message("one"), "friend@remote.test")
        self.assertEqual(self.results(self.c.must("FILTER SIEVE DELIVERY ALL")), [])
        for script in 'vacation "away";', 'reject "no";':
            self.assertEqual(self.filtered(script), [])
        self.assertEqual(self.flags("INBOX"), [set()])

    def test_a_kept_message_with_an_edited_header_is_replaced(self):
        self.c.append("INBOX", message("one"), "(\\Seen) ")
        self.assertEqual(self.filtered('deleteheader "subject";' + "#" * 100000 + "\n"), ["* 1 UID 1 OK"])
        self.assertEqual(self.flags("INBOX"), [{"\\Seen", "\\Deleted"}, {"\\Seen"}])
        self.assertNotIn(b"Subject", self.fetched("INBOX", "BODY.PEEK[]")[1])


if __name__ == "__main__":
    case.main()
