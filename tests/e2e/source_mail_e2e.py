#!/usr/bin/env python3
"""Mail for remote accounts: it reaches a real Dovecot by LMTP, or waits for the switch, and arrives once whatever dies."""
# Covers: frontend/relay/local storage/queue

import contextlib
import email
import email.message
import imaplib
import os
import socket
import threading

import case
import dovecot
import timing
from dovecot import Dovecot
from polling import eventually
from queue_case import QueueCase
from remote import WAIT_S

STRANGER = "stranger@far.test"
FILING = 'require ["fileinto", "mailbox", "envelope", "subaddress"];\nif header :contains "subject" "file" { fileinto :create "Filed"; }\n'


class Tap:
    """Passes LMTP on to a port. It can swallow the next DATA ("DATA"), the next final dot ("dot") or the reply to it ("reply"), and then sets `swallowed`."""

    def __init__(self, port: int) -> None:
        self.to = port
        self.swallows = ""
        self.swallowed = threading.Event()
        self.sockets: list[socket.socket] = []
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def swallow(self, what: str) -> None:
        self.swallowed.clear()
        self.swallows = what

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                client = self.listener.accept()[0]
                server = socket.create_connection(("127.0.0.1", self.to))
                self.sockets += [client, server]
                dot_sent = threading.Event()
                threading.Thread(target=self.commands, args=(client, server, dot_sent), daemon=True).start()
                threading.Thread(target=self.replies, args=(server, client, dot_sent), daemon=True).start()

    def loses(self, what: str) -> bool:
        if self.swallows != what:
            return False
        self.swallows = ""
        self.swallowed.set()
        return True

    def commands(self, client: socket.socket, server: socket.socket, dot_sent: threading.Event) -> None:
        with contextlib.suppress(OSError), client.makefile("rb") as lines:
            for line in lines:
                if line == b"DATA\r\n" and self.loses("DATA"):
                    return
                if line == b".\r\n":
                    dot_sent.set()
                    if self.loses("dot"):
                        return
                server.sendall(line)

    def replies(self, server: socket.socket, client: socket.socket, dot_sent: threading.Event) -> None:
        with contextlib.suppress(OSError):
            while (octets := server.recv(4096)) and not (dot_sent.is_set() and self.loses("reply")):
                client.sendall(octets)

    def hang_up(self) -> None:
        while self.sockets:
            with self.sockets.pop() as s, contextlib.suppress(OSError):
                s.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
        self.hang_up()


class SourceCase(QueueCase):
    settings = {"storage.shards": "2", "relay.lease": "2 s", "relay.retry_first": "1 s", **case.NO_WARNINGS}
    starttls = False
    old: Dovecot

    @classmethod
    def setUpClass(cls) -> None:
        cls.old = Dovecot("fs", tls=cls.starttls)
        cls.addClassCleanup(cls.old.stop)
        cls.old.start()
        super().setUpClass()
        cls.server.ctl("source", "add", "old", *cls.old.source_options())

    def remote_user(self, name: str, source: str = "old", script: str = "", login: str | None = None) -> str:
        user = self.old.add_user(name, login=login)
        self.server.passwords[user] = self.old.passwords[user]
        self.server.ctl("account", "import", self.old.passwd(user), "--source", source)
        if login:
            self.server.ctl("user", "login", user, login)
        if script:
            with self.old.managesieve(user) as client:
                client.install(script)
        return user

    def write(self, to: str, subject: str, sender: str = STRANGER, body: bytes = b"Hello.\r\n", options: tuple[str, ...] = ()) -> None:
        octets = f"From: {sender}\r\nTo: {to}\r\nSubject: {subject}\r\n\r\n".encode() + body
        self.assertEqual(self.lmtp().sendmail(sender, [to], octets, mail_options=options), {})

    def at_source(self, user: str, folder: str = "INBOX") -> list[email.message.Message]:
        with imaplib.IMAP4("127.0.0.1", self.old.ports["imap"]) as client:
            client.login(*self.old.credentials(user))
            self.ok(client.select(folder, readonly=True))
            return [email.message_from_string(self.body_of(client, uid).decode()) for uid in self.uids(client)]

    def subjects_at_source(self, user: str, folder: str = "INBOX") -> list[str]:
        self.wait_queued([])
        return [mail["Subject"] for mail in self.at_source(user, folder)]

    def subjects_here(self, user: str, folder: str = "INBOX") -> list[str]:
        self.wait_queued([])
        client = self.imap(user, folder)
        return [email.message_from_bytes(self.body_of(client, uid))["Subject"] for uid in self.uids(client)]

    def wait_why(self, words: str) -> None:
        eventually(lambda: words in self.server.ctl("queue", "list").stdout, f"'{words}' in the queue")


class Passing(SourceCase):
    """With STARTTLS, and by the relay that a frontend has without relay.enabled."""
    settings = {**SourceCase.settings, "relay.enabled": "false", "smtp.recipient_delimiter": "+-"}
    starttls = True

    def test_mail_reaches_the_source_as_it_came_and_only_its_scripts_run(self) -> None:
        user = self.remote_user("anna", script=FILING + 'if envelope :detail "to" "bills" { fileinto :create "Bills"; }')
        self.server.ctl("mail", "import", user)
        self.server.ctl("sieve", "put", "*", "--name", "before", "--no-wait", stdin='require "reject"; reject "ours has run";')
        self.addCleanup(self.server.ctl, "sieve", "delete", "*", "before", "--no-wait")
        self.server.ctl("user", "quota", user, "1")
        self.server.ctl("alias", "add", "front@example.test", user)
        body = ".a dot, 8 bits: ä\r\n".encode() * 20000
        self.write("front@example.test", "large", body=body)
        self.write("anna+bills@example.test", "a bill")
        self.assertEqual(self.subjects_at_source(user, "Bills"), ["a bill"])
        [mail] = self.at_source(user)
        self.assertEqual(mail.get_all("Return-Path"), [f"<{STRANGER}>"])
        self.assertEqual(mail.get_payload(), body.decode())
        self.assertIn("using TLS", mail["Received"])
        self.server.await_log("message queued because the account is still on its old server, or is frozen for a migration step")
        self.assertEqual(self.events("anna+bills@example.test"), ["accepted", "delivered"])

    def test_a_sender_that_is_aligned_with_an_unproven_author_is_left_out(self) -> None:
        user = self.remote_user("fred")
        for sender in "boss@example.test", STRANGER:
            self.assertEqual(self.smtp().sendmail(sender, [user], b"From: boss@example.test\r\n\r\nHello.\r\n"), {})
        self.wait_queued([])
        self.assertEqual([mail["Return-Path"] for mail in self.at_source(user)], ["<>", f"<{STRANGER}>"])

    def test_a_sender_that_is_not_ascii_is_not_returned(self) -> None:
        user = self.remote_user("bert")
        self.write(user, "greetings", sender="jürgen@far.test", options=("SMTPUTF8",))
        self.assertEqual(self.subjects_at_source(user), ["greetings"])
        self.assertIn("Return-Path: <jürgen@far.test>", self.old.doveadm("fetch", "-u", user, "hdr", "all"))

    def test_the_login_name_is_tried_before_an_address_that_may_be_anothers(self) -> None:
        user, other = self.remote_user("olga", login="web12p3"), self.old.add_user("other")
        with open(f"{self.old.folder}/users/{other}") as row, open(f"{self.old.folder}/users/{user}", "w") as f:
            f.write(row.read().replace(other + ":", user + ":"))
        unknown, plus = self.remote_user("paul", login="web12p4"), self.remote_user("rita", login="web12p3+x")
        os.rename(f"{self.old.folder}/users/web12p4", f"{self.old.folder}/web12p4")
        for to in "olga+detail@example.test", unknown, plus:
            self.write(to, to)
        self.assertEqual(self.subjects_at_source(user), ["olga+detail@example.test"])
        self.assertEqual(self.subjects_at_source(other), [])
        for to in unknown, plus:
            self.assertIn(to, self.old.doveadm("fetch", "-u", to, "hdr.subject", "all"))

    def test_a_detail_makes_no_other_users_name_at_the_source_and_may_be_unknown_there(self) -> None:
        user, other = self.remote_user("uta"), self.remote_user("uta-lena")
        self.server.ctl("alias", "add", "office@example.test", user)
        for to in "office-lena@example.test", "uta-shop@example.test":
            self.write(to, to)
        self.assertEqual(self.subjects_at_source(user), ["office-lena@example.test", "uta-shop@example.test"])
        self.assertEqual(self.subjects_at_source(other), [])

    def test_mail_waits_in_order_while_the_source_is_down(self) -> None:
        user = self.remote_user("cleo")
        self.old.halt()
        for n in range(5):
            self.write(user, str(n))
        self.wait_why("no connection to 127.0.0.1")
        self.assertEqual(self.queued("--site", "remote accounts"), [user] * 5)
        self.old.start()
        self.assertEqual(self.subjects_at_source(user), list("01234"))

    def test_the_sources_refusal_is_returned_to_the_sender(self) -> None:
        user = self.remote_user("dora")
        os.remove(f"{self.old.folder}/users/{user}")
        sender = self.new_user("writer")
        self.submission(sender).sendmail(sender, [user], f"From: {sender}\r\nSubject: hello\r\n\r\n")
        self.wait_queued([])
        client = self.imap(sender, "INBOX")
        self.assertIn(b"Status: 5.1.1", self.body_of(client, 1))

    def test_without_lmtp_it_waits_for_the_switch_and_then_passes_the_imported_script(self) -> None:
        self.server.ctl("source", "add", "deaf", *self.old.source_options("imap", "managesieve"))
        user = self.remote_user("emil", "deaf", FILING)
        subjects = [f"{n} {'file' if n % 2 else 'keep'}" for n in range(20)]
        for subject in subjects:
            self.write(user, subject)
        self.wait_why("no LMTP server is configured for its source")
        self.server.ctl("account", "switch", user)
        self.assertEqual(self.subjects_here(user), subjects[0::2])
        self.assertEqual(self.subjects_here(user, "Filed"), subjects[1::2])

    def test_a_frozen_catch_all_gets_a_copy_for_each_address(self) -> None:
        user = self.remote_user("cato")
        self.server.ctl("account", "switch", user)
        self.server.ctl("account", "switch", user, "--hold")
        self.server.ctl("domain", "add", "caught.test", "--no-dkim")
        self.server.ctl("alias", "add", "@caught.test", user)
        addresses = ["emil@caught.test", user, "fritz@caught.test"]
        for first in range(len(addresses)):
            refused = self.smtp().sendmail(STRANGER, addresses[first:], f"From: {STRANGER}\r\nSubject: caught\r\n\r\n")
            self.assertEqual({address: code for address, (code, _) in refused.items()}, dict.fromkeys(addresses[first + 1:], 452))
        self.server.ctl("account", "switch", user)
        self.wait_queued([])
        client = self.imap(user, "INBOX")
        self.assertCountEqual([email.message_from_bytes(self.body_of(client, uid))["X-Original-To"] for uid in self.uids(client)], addresses)

    def test_the_source_learns_a_caught_address_and_a_freeze_defers_several(self) -> None:
        user = self.remote_user("catcher")
        self.server.ctl("domain", "add", "rest.test", "--no-dkim")
        self.server.ctl("alias", "add", "@rest.test", user)
        self.smtp().sendmail(STRANGER, ["emil@rest.test", self.new_user("beside")], f"From: {STRANGER}\r\n\r\n")
        self.wait_queued([])
        self.assertEqual([mail["X-Original-To"] for mail in self.at_source(user)], ["emil@rest.test"])
        self.server.ctl("account", "switch", user)
        client = self.smtp()
        client.ehlo()
        client.mail(STRANGER)
        self.assertEqual([client.rcpt(f"{name}@rest.test")[0] for name in ("emil", "fritz")], [250, 250])
        self.server.ctl("account", "switch", user, "--hold")
        self.assertEqual(client.data(f"From: {STRANGER}\r\n\r\n")[0], 451)

    def test_a_queued_copy_does_not_name_a_blind_forwarder(self) -> None:
        user, hidden, named = self.remote_user("nina"), self.new_user("hidden"), self.new_user("named")
        self.server.ctl("account", "switch", user)
        for forwarder in hidden, named:
            self.server.ctl("alias", "add", "--forward", forwarder, user)
        self.server.ctl("account", "switch", user, "--hold")
        for other in user, named:
            self.smtp().sendmail(STRANGER, [hidden, other], f"From: {STRANGER}\r\n\r\n")
        self.server.ctl("account", "switch", user)
        self.wait_queued([])
        client = self.imap(user, "INBOX")
        self.assertEqual([b"hidden" in self.body_of(client, uid) for uid in self.uids(client)], [False, False])

    def test_the_mail_of_a_frozen_account_follows_it_back_to_the_source(self) -> None:
        user = self.remote_user("finn")
        self.server.ctl("account", "switch", user)
        self.server.ctl("account", "switch", user, "--hold")
        self.write(user, "meanwhile")
        self.wait_why("the end of the account's freeze")
        self.server.ctl("account", "switch", user, "--back")
        self.assertEqual(self.subjects_at_source(user), ["meanwhile"])


class WaysIn(SourceCase):
    """Each kind of mail that we make reaches the source once, from either shard."""

    def test_submission_aliases_and_redirects(self) -> None:
        users = [self.remote_user(name) for name in ("uma", "udo", "ulf", "ute")]
        writer, redirector = self.new_user("writer"), self.new_user("redirector")
        self.server.ctl("alias", "add", "all@example.test", *users, writer)
        self.server.ctl("sieve", "put", redirector, "--activate", stdin="".join(f'redirect "{user}";' for user in users[:2]))
        self.submission(writer).sendmail(writer, [*users, "all@example.test"], f"From: {writer}\r\nSubject: submitted\r\n\r\n")
        self.write("all@example.test", "by an alias")
        self.write(redirector, "redirected")
        for n, user in enumerate(users):
            expected = ["by an alias", "submitted"] + ["redirected"] * (n < 2)
            eventually(lambda: len(self.at_source(user)) >= len(expected), "the mail at the source")
            self.assertCountEqual(self.subjects_at_source(user), expected)

    def test_a_remote_sender_gets_replies_and_notices(self) -> None:
        user, away, strict = self.remote_user("vera"), self.new_user("away"), self.new_user("strict")
        self.server.ctl("sieve", "put", away, "--activate", stdin='require "vacation"; vacation :subject "away" "Back soon.";')
        self.server.ctl("sieve", "put", strict, "--activate", stdin='require "reject"; reject "No.";')
        self.submission(user).sendmail(user, [away, strict], f"From: {user}\r\nTo: {away}\r\nSubject: hello\r\n\r\n")
        eventually(lambda: len(self.at_source(user)) >= 2, "both at the source")
        self.wait_queued([])
        self.assertCountEqual([mail.get_content_type() for mail in self.at_source(user)], ["text/plain", "multipart/report"])

    def test_waiting_mail_follows_its_account_into_another_shard(self) -> None:
        user = self.remote_user("walt")
        self.old.halt()
        for n in range(3):
            self.write(user, str(n))
            self.server.ctl("account", "move", user, "--to-shard", str(2 - n % 2))
        self.old.start()
        self.assertEqual(self.subjects_at_source(user), list("012"))


class Expiry(SourceCase):
    settings = {**SourceCase.settings, "relay.lifetime": "4 s", "relay.warn_after": "1 s"}

    def test_the_sender_is_warned_and_then_gets_the_message_back(self) -> None:
        self.server.ctl("source", "add", "deaf", *self.old.source_options("imap"))
        user, sender = self.remote_user("gina", "deaf"), self.new_user("writer")
        self.submission(sender).sendmail(sender, [user], f"From: {sender}\r\nSubject: hello\r\n\r\n")
        self.wait_queued([])
        client = self.imap(sender, "INBOX")
        self.assertEqual([b"Action: failed" in self.body_of(client, uid) for uid in self.uids(client)], [False, True])


class InDoubt(SourceCase):
    """An attempt has no result."""
    tap: Tap

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.tap = Tap(cls.old.ports["lmtp"])
        cls.addClassCleanup(cls.tap.close)
        cls.server.ctl("source", "add", "tapped", "--lmtp", f"127.0.0.1:{cls.tap.port}", *cls.old.source_options("imap", "managesieve"))
        cls.server.ctl("source", "add", "files", "--lmtp", f"127.0.0.1:{cls.tap.port}", "--tls", "off", *cls.old.maildir_options())

    def lose(self, what: str, user: str) -> None:
        self.tap.swallow(what)
        self.write(user, "file first")
        self.write(user, "file second")
        self.assertTrue(self.tap.swallowed.wait(WAIT_S))

    def kill(self) -> None:
        self.server.kill9()
        self.tap.hang_up()
        self.server.restart()

    def test_a_killed_relays_message_is_found_in_any_folder_of_the_source(self) -> None:
        user = self.remote_user("hugo", "tapped", FILING)
        self.lose("reply", user)
        self.kill()
        self.assertEqual(self.subjects_at_source(user, "Filed"), ["file first", "file second"])
        self.assertIn("an earlier attempt has delivered it to the source", self.server.ctl("trace", user).stdout)

    def test_a_message_that_has_not_arrived_is_sent_again(self) -> None:
        user = self.remote_user("ines", "tapped")
        self.lose("dot", user)
        self.tap.hang_up()
        self.assertEqual(self.subjects_at_source(user), ["file first", "file second"])

    def test_after_the_switch_a_killed_relays_message_is_found_among_the_imported_mail(self) -> None:
        user = self.remote_user("jana", "tapped", FILING)
        self.lose("reply", user)
        self.server.ctl("queue", "stop")
        self.kill()
        self.server.ctl("account", "switch", user)
        self.server.ctl("queue", "start")
        self.assertEqual(self.subjects_here(user, "Filed"), ["file first", "file second"])
        self.assertIn("and it was imported", self.server.ctl("trace", user).stdout)

    def test_a_source_without_imap_leaves_the_decision_to_the_switch(self) -> None:
        user = self.remote_user("karl", "files")
        self.lose("dot", user)
        self.tap.hang_up()
        self.wait_why("cannot be asked")
        self.wait_queued([user])
        self.server.ctl("account", "switch", user)
        self.assertEqual(self.subjects_here(user), ["file second", "file first"])


class DeadRelay(SourceCase):
    """With leases of a minute."""
    settings = {**SourceCase.settings, "relay.lease": "5 min"}

    def test_only_a_message_that_the_source_may_be_storing_waits_for_its_lease(self) -> None:
        tap = Tap(self.old.ports["lmtp"])
        self.addCleanup(tap.close)
        self.server.ctl("source", "add", "tapped", "--lmtp", f"127.0.0.1:{tap.port}", *self.old.source_options("imap"))
        before_dot, after_dot = self.remote_user("lena", "tapped"), self.remote_user("mona", "tapped")
        for what, user in ("DATA", before_dot), ("dot", after_dot):
            tap.swallow(what)
            self.write(user, "first")
            self.assertTrue(tap.swallowed.wait(WAIT_S))
        self.server.kill9()
        tap.hang_up()
        self.server.restart()
        with timing.within(10, "the delivery after the restart"):
            self.wait_queued([after_dot])
        self.assertEqual([mail["Subject"] for mail in self.at_source(before_dot)], ["first"])
        self.assertEqual(self.queued("--state", "sending"), [after_dot])
        self.assertNotIn("deferred", self.events(after_dot))


if __name__ == "__main__":
    dovecot.skip_unless_available()
    case.main()
