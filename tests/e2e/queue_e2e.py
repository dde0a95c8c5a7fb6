#!/usr/bin/env python3
"""`ctl queue` and `ctl trace`, with a scripted remote as smarthost."""
# Covers: deploy/admin/verbs/sending storage/queue storage/scheduler

import case
from polling import eventually
from queue_case import QueueCase, send
from remote import Rule, Stall

LATER = "451 4.7.1 come back later"


class Queue(QueueCase):
    settings = {"limits.user_recipients_hour": "0", "limits.user_recipients_day": "0"}

    def setUp(self):
        self.remote.rules = [Rule("RCPT", LATER, match="later"), Rule("RCPT", "550 5.1.1 no such user", match="nobody")]
        self.addCleanup(self.server.ctl, "queue", "start")
        self.addCleanup(self.server.ctl, "queue", "drop", "--all")

    def deferred(self, client, *recipients):
        message = send(client, *recipients)
        self.wait_queued(recipients, message, "--state", "waiting")
        return message

    def dsn(self, user, message):
        eventually(lambda: "dsn" in self.events(message), "the DSN")
        imap = self.imap(user, "INBOX")
        uid, = self.uids(imap)
        return self.body_of(imap, uid)

    def test_list_and_show_say_why_mail_waits(self):
        message = self.deferred(self.sender("why"), "later@one.test")
        head, row = self.server.ctl("queue", "list").stdout.splitlines()
        self.assertRegex(row, rf"^{message} .* waiting +why@example.test +later@one.test +127.0.0.1.* said: {LATER}")
        self.assertEqual(head.index("TO"), row.index("later@"))
        self.assertRegex(self.server.ctl("queue", "show", message).stdout, rf"(?s)last attempt .*{LATER}.*next attempt .*expires ")
        parcel, = self.ask("queue", "show", message)
        self.assertEqual((parcel["status"], parcel["domain"], parcel["held"]), ("4.7.1", "one.test", ""))
        self.assertAlmostEqual(parcel["expires"] - parcel["accepted"], 5 * 86400, places=2)
        status = self.ask("queue", "status")
        self.assertEqual((status["waiting"], status["ready"], status["oldest"]), (1, 0, parcel["accepted"]))

    def test_each_filter_selects_its_mail(self):
        self.server.add_domain("köln.test")
        first, second = ["later1@one.test", "later2@one.test"], ["later3@xn--bcher-kva.test"]
        self.deferred(self.sender("first"), *first)
        message = self.deferred(self.sender("second@xn--kln-sna.test"), *second)
        parcel, = self.ask("queue", "show", message)
        for filters, expected in (
                ([message], second), (["--from", "FIRST@example.test"], first), (["--from", "köln.test"], second),
                (["--from", "second@köln.test"], second), (["--from", "<>"], []), (["--to", "Later2@one.test"], first[1:]),
                (["--domain", "bücher.test"], second), (["--site", parcel["site"]], first + second), (["--site", "other.test"], []),
                (["--state", "ready"], []), (["--older", "1h"], []), (["--older", "0s"], first + second),
                (["--accepted-before", f"@{parcel['accepted']:.3f}"], first), (["--accepted-before", "@0"], []),
                (["--from", "köln.test", "--domain", "one.test"], [])):
            self.assertEqual(self.queued(*filters), expected, filters)

    def test_a_command_that_is_not_clear_changes_nothing(self):
        message = self.deferred(self.sender("careful"), "later@one.test")
        for verb in ("hold", "release", "retry", "drop", "bounce"):
            self.assertIn("say which mail", self.fails(2, "queue", verb))
        for argv in ([""], ["--from"], ["--from", ""], ["--from", "@"], ["--to", ""], ["--domain", ""], ["--site", ""], ["--state", "any"],
                     ["--older", "old"], ["--all", "--form", "x@example.test"], ["--all", message], [message, message],
                     ["careful@example.test"], ["--all", "--reason", "two\r\nlines"], ["--all", "--reason", "\udcff"]):
            self.fails(2, "queue", "drop", *argv)
        for argv in (["queue", "drop"], ["queue", "show"], ["trace"]):
            self.fails(1, *argv, "0123456789abcdef")
        self.assertEqual(self.ask("queue", "drop", "--domain", "other.test")["recipients"], 0)
        self.assertEqual(self.queued("--state", "waiting"), ["later@one.test"])

    def test_held_mail_leaves_only_when_it_is_released(self):
        client = self.sender("holder")
        held = self.deferred(client, "later-held@one.test")
        self.deferred(client, "later-free@one.test")
        self.assertEqual(self.ask("queue", "hold", held, "--reason", "ask the author")["recipients"], 1)
        self.remote.rules = []
        self.assertEqual(self.ask("queue", "retry", "--all")["recipients"], 1)
        self.wait_queued(["later-held@one.test"])
        self.assertRegex(self.server.ctl("queue", "list").stdout, "held .* ask the author")
        self.assertEqual(self.ask("queue", "release", held)["recipients"], 1)
        self.wait_queued([])
        self.assertEqual(self.events(held), ["accepted", "deferred", "held", "released", "delivered"])

    def test_dropping_one_recipient_leaves_the_others(self):
        self.deferred(self.sender("narrow"), "later-a@one.test", "later-b@one.test", "later-c@one.test")
        self.assertEqual(self.ask("queue", "drop", "--to", "later-b@one.test")["recipients"], 1)
        self.assertEqual(self.queued(), ["later-a@one.test", "later-c@one.test"])
        self.assertEqual(self.events("later-b@one.test"), ["accepted", "deferred", "dropped"])
        self.deferred(self.submission("narrow"), "later@xn--bcher-kva.test")
        self.assertEqual(self.ask("queue", "drop", "--to", "later@bücher.test")["recipients"], 1)

    def test_a_drop_waits_for_the_attempt_that_is_under_way(self):
        self.remote.rules = [Rule("RCPT", Stall(then=LATER))]
        message = send(self.sender("busy"), "slow@one.test")
        self.remote.wait(lambda: self.remote.stalled)
        self.assertEqual(self.queued("--state", "sending"), ["slow@one.test"])
        self.assertEqual(self.ask("queue", "drop", message)["pending"], 1)
        self.remote.release()
        self.wait_queued([])
        self.assertEqual(self.events(message)[-1], "dropped")

    def test_a_bounce_tells_the_sender_the_reason(self):
        message = self.deferred(self.sender("bounced"), "later@one.test")
        self.server.ctl("queue", "bounce", message, "--reason", "the firm has closed")
        self.assertIn(b"the firm has closed", self.dsn("bounced", message))

    def test_a_stopped_queue_takes_mail_and_sends_it_after_the_start(self):
        self.server.ctl("queue", "stop", "--reason", "new addresses")
        send(self.sender("stopped"), "patient@one.test")
        self.assertIn("stopped: shards 1 to 4: new addresses", self.server.ctl("queue", "status").stdout)
        status = self.ask("queue", "status")
        self.assertEqual(([s["shard"] for s in status["stopped_shards"]], status["ready"]), ([1, 2, 3, 4], 1))
        self.assertIn("the queue is stopped", self.server.ctl("queue", "list", "--state", "ready").stdout)
        self.server.ctl("queue", "start")
        self.wait_queued([])
        self.assertEqual(len(self.remote.messages_to("patient@one.test")), 1)
        self.assertEqual(self.ask("queue", "status")["stopped_shards"], [])

    def test_commands_go_through_all_pages(self):
        self.server.ctl("queue", "stop")
        client = self.sender("newsletter")
        readers = [f"a-reader-with-a-long-name@domain-{i}.test" for i in range(1200)]
        for i in range(0, len(readers), 100):
            send(client, *readers[i:i + 100])
        self.assertEqual(self.queued(), sorted(readers))
        self.assertEqual(self.ask("queue", "drop", "--from", client.user)["recipients"], len(readers))
        dropped = [address for e in self.ask("trace", client.user) if e["event"] == "dropped" for address in e["to"]]
        self.assertEqual(sorted(dropped), sorted(readers))

    def test_removing_a_user_leaves_deferred_mail_to_be_sent(self):
        for name, options in ("leaver", ()), ("erased", ("--erase",)):
            address, to = f"{name}@example.test", f"later-{name}@one.test"
            self.remote.rules = [Rule("RCPT", LATER, match="later")]
            client = self.sender(name)
            client.sendmail(address, [to], f"From: {address}\r\nSubject: large\r\n\r\n" + "the contract\r\n" * 5000)
            self.wait_queued([to], "--state", "waiting")
            for dry_run in ("--dry-run",), ():
                self.assertIn("will still get it: 1;", self.server.ctl("user", "remove", address, *options, *dry_run).stderr)
            self.assertEqual(self.queued("--from", address), [to])
            self.remote.rules = []
            self.server.ctl("queue", "retry", "--from", address)
            self.remote.wait_messages(to=to)
            self.wait_queued([])

    def test_the_held_mail_of_a_removed_user_waits_for_an_administrator(self):
        client = self.sender("suspect")
        self.server.ctl("queue", "hold", "--account", client.user, "--reason", "complaints")
        spam, _ = send(client, "victim@held.test"), send(client, "friend@held.test")
        self.assertIn("drops the mail: 2", self.server.ctl("user", "remove", client.user).stderr)
        self.server.ctl("user", "restore", client.user)
        self.server.ctl("user", "remove", client.user, "--erase")
        self.assertEqual([(p["state"], p["held"]) for p in self.ask("queue", "list")], [("held", "complaints")] * 2)
        self.assertEqual(self.ask("queue", "drop", spam)["recipients"], 1)
        eventually(lambda: self.server.ctl("queue", "release", "--from", client.user, check=False).returncode == 0, "the shard to process the removal")
        self.remote.wait_messages(to="friend@held.test")
        self.wait_queued([])
        self.assertEqual(self.remote.messages_to("victim@held.test"), [])

    def test_a_restored_user_is_still_on_hold_and_has_used_as_much_of_the_limits(self):
        def state():
            return self.ask("limit", "show", client.user), self.ask("queue", "status")
        client = self.sender("returning")
        send(client, "first@returning.test")
        self.remote.wait_messages(to="first@returning.test")
        self.wait_queued([])
        self.server.ctl("queue", "hold", "--account", client.user, "--reason", "complaints")
        before = state()
        for _ in range(2):
            self.server.ctl("user", "remove", client.user)
            self.server.ctl("user", "restore", client.user)
            self.assertEqual(state(), before)
        send(self.submission("returning"), "second@returning.test")
        self.wait_queued(["second@returning.test"], "--state", "held")
        self.server.ctl("queue", "release", "--from", client.user)
        self.remote.wait_messages(to="second@returning.test")

    def test_the_next_holder_of_an_address_gets_no_bounce_of_a_removed_user(self):
        message = self.deferred(self.sender("former"), "later@former.test")
        self.server.ctl("user", "remove", "former@example.test")
        self.sender("former")
        self.remote.rules = [Rule("RCPT", "550 5.1.1 no such user")]
        self.server.ctl("queue", "retry", message)
        self.wait_queued(["later@former.test"], "--site", "undeliverable mail")
        self.assertEqual(self.uids(self.imap("former", "INBOX")), [])

    def test_a_bounce_follows_a_renamed_user_instead_of_the_address(self):
        message = self.deferred(self.sender("maiden"), "later@maiden.test")
        self.server.ctl("user", "rename", "maiden@example.test", "married@example.test", "--no-alias")
        self.sender("maiden")
        self.server.ctl("queue", "bounce", message)
        eventually(lambda: "dsn" in self.events(message), "the DSN")
        self.assertEqual([self.ask("user", "show", f"{name}@example.test")["used_messages"] for name in ("maiden", "married")], [0, 1])

    def test_a_trace_follows_each_recipient_to_its_reply_and_dsn(self):
        message = send(self.sender("traced"), "friend@trace.test", "nobody@trace.test", "later@trace.test")
        self.dsn("traced", message)
        events = self.ask("trace", message)
        self.assertEqual((events[0]["event"], len(events[0]["to"])), ("accepted", 3))
        for kind, recipient, reply in (("delivered", "friend", "250 2.0.0 taken"), ("failed", "nobody", "550 5.1.1"), ("deferred", "later", LATER)):
            event, = (e for e in events if e["event"] == kind and e["to"] == [recipient + "@trace.test"])
            self.assertIn(reply, event["reply"])
        self.assertEqual(self.events("nobody@trace.test"), ["accepted", "failed", "dsn"])
        self.assertRegex(self.server.ctl("trace", message).stdout, "failed +traced@example.test -> nobody@trace.test; .* said: 550 5.1.1")

    def test_a_trace_is_in_the_order_of_time_over_shards_and_moves(self):
        client = self.sender("mover")
        message = self.deferred(client, "later@move.test")
        home = self.ask("trace", message)[0]["shard"]
        away = home % 4 + 1
        for shard, verb in ((away, "hold"), (home, "drop")):
            eventually(lambda: self.server.ctl("account", "move", client.user, "--to-shard", str(shard), check=False).returncode == 0, "the move")
            self.assertEqual(self.queued(), ["later@move.test"])
            self.server.ctl("queue", verb, message)
        self.assertEqual([(e["event"], e["shard"]) for e in self.ask("trace", message)],
                         [("accepted", home), ("deferred", home), ("held", away), ("dropped", home)])

    def test_a_remotes_words_stay_text(self):
        self.remote.rules = [Rule("RCPT", b'451 4.0.0 "quoted" \\ \x1b[2J \xc2\x9b \xff end\r\n')]
        message = self.deferred(self.sender("plain"), "odd@one.test")
        for argv in (["queue", "list"], ["queue", "show"], ["trace"]):
            self.assertRegex(self.ask(*argv, message)[-1]["reply"], r'"quoted" \\ .* end')
            self.assertNotRegex(self.server.ctl(*argv, message).stdout, "[\x1b\x9b]")


class History(QueueCase):
    settings = {"relay.history_size": "64 KiB", "relay.enabled": "false"}

    def known(self, message):
        return self.server.ctl("trace", message, check=False).returncode == 0

    def test_the_oldest_traces_go_by_size_and_those_of_an_idle_shard_by_age(self):
        client = self.sender("writer")
        messages = [send(client, *(f"{i:060}@{'d' * 60}.test" for i in range(100))) for _ in range(8)]
        eventually(lambda: not self.known(messages[0]), "the first trace to go")
        self.assertTrue(self.known(messages[-1]))
        self.server.kill9()
        status, report = self.server.check()
        self.assertEqual(status, 0, report)
        self.server.settings["relay.history"] = "1 s"
        self.server.restart()
        eventually(lambda: not self.known(messages[-1]), "the last trace to go")


class Level11(QueueCase):
    settings = {"cluster.level_max": "11"}

    def test_a_user_with_queued_mail_is_not_removed_while_that_would_drop_it(self):
        self.server.ctl("queue", "stop")
        send(self.sender("early"), "friend@early.test")
        self.assertIn("still has outgoing mail", self.fails(1, "user", "remove", "early@example.test"))
        self.assertEqual(self.queued(), ["friend@early.test"])


if __name__ == "__main__":
    case.main()
