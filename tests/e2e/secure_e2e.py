#!/usr/bin/env python3
"""`user secure` takes a stolen account back; and sessions that were ended stay so (deploy/docs/operating/limits.md)."""
# Covers: deploy/admin/verbs/accounts deploy/admin/verbs/users deploy/admin/verbs/sieve deploy/admin/verbs/suspended

import contextlib
import json
import os
import signal
import subprocess
from unittest import mock

import case
import login_ways_e2e
import pillarbox
import tokens_e2e
from polling import eventually
from queue_case import QueueCase, send
from remote import Rule
from tokens_e2e import PASSWORD

NEW = "the owner's new words"
ENTRY = "/shared/imapsieve/script"


class Case(tokens_e2e.Case, login_ways_e2e.Ways, QueueCase):
    def setUp(self):
        super().setUp()
        self.at = f"/users/{self.ann}"
        self.server.passwords[self.ann] = PASSWORD
        self.admin = self.token("tenant", self.tenant)

    def script(self, name, text):
        self.server.ctl("sieve", "put", self.ann, "--name", name, "--no-wait", stdin=text)

    def activate(self, name):
        self.server.ctl("sieve", "activate", self.ann, name, "--no-wait")

    def redirects(self, by=None):
        return {s.pop("name"): s for s in (by or self.admin).items(f"{self.at}/redirects")}

    def imap_session(self, user, password):
        return login_ways_e2e.Ways.session(self, user, password)

    def messages(self, user):
        return self.provider.get(f"/users/{user}")["used_messages"]

    def assert_clean(self):
        found = self.admin.post(f"{self.at}/secure", {"dry_run": True})
        self.assertEqual([found[name] for name in ("tokens", "application_passwords", "totp", "forward", "vacation", "scripts")],
                         [[], [], False, [], None, []])


class Secure(Case):
    def test_all_that_a_thief_has_left_is_shown_and_ended(self):
        bob = self.user_add(f"bob@{self.domain}")
        self.remote.rules = [Rule("RCPT", "451 4.7.1 later")]
        browser, token = self.sign_in(self.ann), self.token("user", self.ann)
        phone = browser.post(f"{self.at}/app-passwords", {"name": "phone"})["password"]
        browser.post("/me/totp/confirm", {"code": tokens_e2e.code_of(browser.post("/me/totp", {"password": PASSWORD})["secret"])})
        link = self.admin.post("/login-links", {"role": "user", "scope": self.ann, "valid": "1h"})["link"]
        browser.put(f"{self.at}/forward", {"targets": ["fence@one.test"]})
        self.admin.put(f"{self.at}/shares/{bob}", {"folder": "INBOX", "rights": "lr"})
        self.deliver(self.ann, b"Subject: forwarded\r\n\r\n")
        browser.put(f"{self.at}/vacation", {"text": "Pay elsewhere."})
        browser.put(f"{self.at}/senders", {"blocked": ["@bank.test"]})
        self.script("rules", 'require "copy"; redirect :copy "thief@one.test";')
        self.activate("rules")
        imap, smtp = self.imap_session(self.ann, phone), self.submission(self.ann)
        imap.must(f'SETMETADATA Sent ({ENTRY} "rules")')
        programs = [imap, self.wire_pop3(self.ann), self.managesieve(self.ann)]
        send(smtp, "victim@two.test")
        smtp.sendmail(self.ann, ["later@two.test"], f"From: {self.ann}\r\n\r\n", ["HOLDFOR=86400"])
        eventually(lambda: len(self.admin.items(f"{self.at}/sessions")) == 4, "the sessions to be listed")
        queued = ["fence@one.test", "later@two.test", "victim@two.test"]
        self.wait_queued(queued, "--state", "waiting")

        shown = self.admin.post(f"{self.at}/secure", {"dry_run": True})
        self.assertEqual(sorted(s["protocol"] for s in shown["sessions"]), sorted(login_ways_e2e.PROTOCOLS))
        self.assertEqual([t["kind"] for t in shown["tokens"]], ["session", "link", "token"])
        self.assertEqual([shown[name] for name in ("application_passwords", "totp", "forward", "vacation", "held_recipients")],
                         [["phone"], True, ["fence@one.test"], "Pay elsewhere.", 3])
        self.assertEqual([(s["name"], s["folders"], s["redirects"]) for s in shown["scripts"]], [("rules", ["Sent"], ["thief@one.test"])])
        self.assertEqual([(s["folder"], s["grantee"]) for s in shown["shares"]], [("INBOX", bob)])
        self.assertEqual(shown["blocked_senders"], ["@bank.test"])
        self.assertEqual((self.alive(browser, token), self.queued("--state", "held")), ([True, True], []))

        done = self.admin.post(f"{self.at}/secure", {"password": NEW})
        self.assertEqual({**done, "sessions": len(done["sessions"])}, {**shown, "sessions": 4, "dry_run": False})
        self.only_end(programs, [])
        with self.assertRaises(OSError):
            send(smtp, "late@two.test")
        self.assertEqual(self.alive(browser, token), [False, False])
        self.stranger.post("/login", {"link": link}, 401)
        self.assertEqual([self.enters("imap", self.ann, password) for password in (PASSWORD, phone)], [False, False])
        self.assert_clean()
        owner = self.sign_in(self.ann, NEW)
        self.assertEqual([(s["name"], s["active"]) for s in owner.items(f"{self.at}/scripts")], [("rules", False)])
        self.assertEqual((owner.get(f"{self.at}/vacation")["text"], owner.items(f"{self.at}/shares")), ("Pay elsewhere.", []))
        self.assertEqual([item["kind"] for item in owner.items(f"{self.at}/suspended")], ["forward", "script", "share"])
        self.assertEqual(self.queued("--state", "held"), queued)
        said = " ".join(f"{line['before']} {line['after']}" for line in self.operator.items("/audit") if line["verb"] == "user secure")
        for words in "password=new", "name=phone", "totp=on", "fence@one.test", "active=rules", "imapsieve=rules mailbox=Sent", "held reason=":
            self.assertIn(words, said)

        # New mail is neither passed on nor held; the held mail can be dropped by the customer, and released by the provider.
        self.remote.rules = []
        self.server.passwords[self.ann] = NEW
        self.deliver(self.ann, b"Subject: private\r\n\r\n")
        send(self.submission(self.ann), "friend@three.test")
        self.remote.wait_messages(1, to="friend@three.test")
        self.assertEqual(self.admin.post("/queue/drop", {"to": "fence@one.test"})["recipients"], 1)
        self.provider.post("/queue/release", {"from": self.ann})
        self.remote.wait_messages(1, to="victim@two.test")
        self.wait_queued(["later@two.test"])
        self.assertEqual([self.remote.messages_to(f"{name}@one.test") for name in ("fence", "thief")], [[], []])
        self.server.ctl("queue", "drop", "--all")

    def test_what_is_put_back_meanwhile_does_not_stay(self):
        self.script("rules", 'redirect "thief@one.test";')
        self.activate("rules")
        sieve, imap = self.managesieve(self.ann), self.wire_imap(self.ann)
        where = ["--node", self.server.rpc] if self.server.split else ["--data", self.server.data]
        with subprocess.Popen([self.server.program, "ctl", *where, "user", "secure", self.ann], text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, env=dict(os.environ, PILLARBOX_FAULT="ctl.write:2:stop")) as ctl:
            try:
                ctl.stdin.write(NEW + "\n")
                ctl.stdin.flush()
                self.assertTrue(os.WIFSTOPPED(os.waitpid(ctl.pid, os.WUNTRACED)[1]))  # the password is set, and the script is next
                for attempt in (lambda: sieve.must("PUTSCRIPT", "late", b'redirect "thief@one.test";'), lambda: imap.must(f'SETMETADATA "" ({ENTRY} "rules")'),
                                lambda: imap.must("SETACL INBOX anyone lr")):
                    with contextlib.suppress(AssertionError, EOFError, OSError):  # it is refused, or the session has ended
                        attempt()
                self.assertEqual([s["name"] for s in self.admin.items(f"{self.at}/scripts")], ["rules"])
                self.assertEqual((self.redirects()["rules"]["folders"], self.admin.items(f"{self.at}/shares")), ([], []))
                # As requests would that had been let in before.
                self.admin.put(f"{self.at}/forward", {"targets": ["fence@one.test"]})
                self.admin.patch(self.at, {"password": "the thief's own words"})
                self.admin.post(f"{self.at}/app-passwords", {"name": "late"})
            finally:
                ctl.send_signal(signal.SIGCONT)
            warnings = ctl.communicate(timeout=pillarbox.CTL_S)[1]
        self.assertEqual(ctl.returncode, 0, warnings)
        self.assertIn("changed again while the account was being secured", warnings)
        self.assert_clean()
        self.assertTrue(self.enters("imap", self.ann, NEW))

    def test_scripts_are_followed_through_includes_variables_notify_and_imapsieve(self):
        self.server.ctl("sieve", "put", self.domain, "--name", "common", "--no-wait", stdin='redirect "archive@provider.test";')
        self.script("main", 'require "include"; include "a"; include :optional "gone"; include :global "common";')
        self.script("a", 'require ["include", "enotify"]; include :once "main"; if false { notify "mailto:n%40one.test?bcc=b@one.test&reply-to=r@one.test"; }')
        self.script("made", 'require "variables"; set "to" "thief@one.test"; redirect "${to}";')
        self.script("coded", 'require "encoded-character"; redirect "T <${hex:74}hief@one.test>";')
        self.script("many", "".join(f'if false {{ redirect "r{n}@one.test"; }}' for n in range(101)))
        self.script("files", 'require "fileinto"; # redirect "no@one.test";\nfileinto "redirect";')
        self.script("away", 'require "vacation"; vacation "Pay elsewhere.";')
        self.script("unused", 'redirect "unused@one.test";')
        self.activate("main")
        imap = self.wire_imap(self.ann)
        for folder, name in ('""', "made"), ("Sent", "coded"), ("Junk", "coded"), ("Trash", "many"), ("Drafts", "files"), ("Archive", "away"):
            imap.must(f'SETMETADATA {folder} ({ENTRY} "{name}")')
        found = self.redirects()
        self.assertEqual({name: (sorted(s["folders"]), s["redirects"][:3], s["unlisted"], s["replies"]) for name, s in found.items()}, {
            "main": ([], ["n@one.test", "b@one.test"], True, False), "made": ([""], ["${to}"], True, False),
            "coded": (["Junk", "Sent"], ["thief@one.test"], False, False), "away": (["Archive"], [], False, True),
            "many": (["Trash"], ["r0@one.test", "r1@one.test", "r2@one.test"], True, False)})
        self.assertIn("archive@provider.test", self.redirects(self.provider)["main"]["redirects"])
        self.activate("files")
        self.admin.post(f"{self.at}/secure", {"password": NEW})
        self.assertEqual({name: s["active"] for name, s in self.redirects().items()}, {"files": True})
        self.assertEqual(len(self.admin.items(f"{self.at}/scripts")), 8)

    def test_who_may_and_the_tokens_of_an_administrator(self):
        self.provider.put(f"/administrators/{self.ann}", {"role": "tenant", "scope": self.tenant})
        made = self.token("tenant", self.tenant, by=self.sign_in(self.ann))
        child = self.token("domain", self.domain, by=made)
        by_link = self.token("domain", self.domain, by=self.sign_in_as(child, "domain", self.domain))
        unrelated = self.token("domain", self.domain, by=self.admin)
        route = f"{self.at}/secure"
        self.token("user", self.ann).post(route, {"password": NEW}, 403)
        self.token("tenant", self.order()[0]).post(route, {"dry_run": True}, 404)
        self.assertEqual(self.token("domain", self.domain).post(route, {"dry_run": True}, 403)["code"], "stronger_administrator")
        self.assertEqual([self.admin.post(route, body, 422)["field"] for body in ({}, {"password": "short"})], ["password"] * 2)
        self.assertEqual(self.alive(made), [True])
        done = self.admin.post(route, {"password": NEW})
        self.assertEqual((done["administrator"], self.alive(made, self.admin)), ("tenant", [False, True]))
        self.assertEqual(self.alive(child, by_link, unrelated), [False, False, True])
        self.provider.post(f"/tokens/{made.made['id']}/detach")
        self.assertEqual(self.alive(made, child), [True, False])
        self.assertIn("audit log", done["warnings"][0])

    def scheduled(self, sender, recipients, seconds):
        self.submission(sender).sendmail(sender, recipients, f"From: {sender}\r\n\r\n", [f"HOLDFOR={seconds}"])

    def test_mail_that_is_scheduled_for_our_own_users_is_held(self):
        bob, (stranger, _, other) = self.user_add(f"bob@{self.domain}"), self.order()
        self.server.passwords[bob] = PASSWORD
        self.addCleanup(self.server.ctl, "queue", "drop", "--from", bob, "--state", "scheduled")
        self.scheduled(self.ann, [bob, other], 86400)
        self.scheduled(bob, [self.ann], 86400)
        self.assertEqual(self.admin.post(f"{self.at}/secure", {"dry_run": True})["held_recipients"], 2)
        self.assertEqual(self.queued("--state", "held"), [])
        self.assertEqual(self.admin.post(f"{self.at}/secure", {"password": NEW})["held_recipients"], 2)
        self.assertEqual((self.queued("--state", "held"), self.queued("--state", "scheduled")), (sorted([bob, other]), [self.ann]))
        theirs = self.token("tenant", stranger)
        self.assertEqual((theirs.items("/queue"), theirs.post("/queue/drop", {"all": True})["recipients"]), ([], 0))
        self.assertEqual(self.admin.post("/queue/drop", {"from": self.domain})["recipients"], 2)
        self.assertEqual(self.queued("--from", self.domain), [self.ann])
        self.assertEqual([e["event"] for e in self.admin.items(f"/trace?from={self.ann}&to={bob}")], ["dropped", "held", "accepted"])

    def test_scheduled_mail_is_found_under_a_former_name_and_not_by_that_names_next_user(self):
        bob, renamed = self.user_add(f"bob@{self.domain}"), f"renamed@{self.domain}"
        self.addCleanup(self.server.ctl, "queue", "drop", "--from", self.ann, "--state", "held")
        self.scheduled(self.ann, [bob], 86400)
        self.server.ctl("user", "rename", self.ann, renamed, "--no-alias")
        self.user_add(self.ann)
        self.assertEqual(self.admin.post(f"{self.at}/secure", {"dry_run": True})["held_recipients"], 0)
        self.assertEqual(self.admin.post(f"/users/{renamed}/secure", {"password": NEW})["held_recipients"], 1)
        self.assertEqual(self.queued("--from", self.ann, "--state", "held"), [bob])

    def test_an_id_names_all_of_a_scheduled_message_and_a_filter_tells_what_it_leaves(self):
        bob = self.user_add(f"bob@{self.domain}")
        mine = "--from", self.ann
        self.scheduled(self.ann, [bob, "far@one.test"], 86400)
        self.assertIn("1 local recipients were not changed", self.server.ctl("queue", "hold", *mine).stderr)
        self.server.ctl("queue", "release", *mine)
        self.assertIn("1 recipients were not changed", self.server.ctl("queue", "hold", *mine, "--state", "scheduled").stderr)
        self.server.ctl("queue", "release", *mine)
        self.server.ctl("queue", "drop", self.admin.items(f"/queue?from={self.ann}")[0]["id"])
        self.assertEqual(self.queued(*mine), [])

    def test_held_mail_waits_beyond_its_time_and_arrives_once_when_released(self):
        bob, carol = self.user_add(f"bob@{self.domain}"), self.user_add(f"carol@{self.domain}")
        self.scheduled(self.ann, [bob], 86400)
        self.assertIn("omit the recipient filter", self.fails(2, "queue", "hold", "--to", bob, "--state", "scheduled"))
        self.server.ctl("queue", "drop", "--from", self.ann, "--state", "scheduled")
        for seconds in 3, 8, 16:  # a hold may come too late on a busy machine
            before = self.messages(bob)
            self.scheduled(self.ann, [bob], seconds)
            if self.provider.post("/queue/hold", {"from": self.ann, "state": "scheduled"})["recipients"] == 1:
                break
            eventually(lambda: self.messages(bob) > before, "the message that was not held")
        self.scheduled(self.ann, [carol], seconds + 1)
        eventually(lambda: self.messages(carol) == 1, "a later message")
        self.assertEqual((self.messages(bob), self.queued("--state", "held")), (before, [bob]))
        self.server.ctl("queue", "release", "--from", self.ann)
        eventually(lambda: self.queued("--from", self.ann) == [], "the release")
        self.assertEqual(self.messages(bob), before + 1)


class PassedOn(Case):
    """Mail that was submitted here lies in its sender's queue, also where the user's forward or script has added recipients."""

    def setUp(self):
        super().setUp()
        self.remote.rules = [Rule("RCPT", "451 4.7.1 later")]
        self.addCleanup(self.server.ctl, "queue", "drop", "--all")
        self.bob = self.user_add(f"bob@{self.domain}")
        _, self.other_domain, self.other = self.order()
        self.server.passwords.update({self.bob: PASSWORD, self.other: PASSWORD})

    def assert_holds(self, by, held, waiting):
        self.wait_queued(held + waiting, "--state", "waiting")
        self.assertEqual(by.post(f"{self.at}/secure", {"dry_run": True})["held_recipients"], len(held))
        done = by.post(f"{self.at}/secure", {"password": NEW})
        self.assertEqual((done["held_recipients"], self.queued("--state", "held")), (len(held), sorted(held)))
        self.wait_queued(waiting, "--state", "waiting")

    def test_the_targets_of_a_forward_are_held_and_no_other_recipient(self):
        thief, fence, carol = "thief@one.test", "fence@one.test", self.user_add(f"carol@{self.domain}")
        team, outer, theirs = f"team@{self.domain}", f"outer@{self.other_domain}", f"theirs@{self.other_domain}"
        fillers = [f"filler{n}@{self.domain}" for n in range(5)]
        aliases = {team: [self.ann, carol, "member@one.test"], outer: [self.ann, "guest@one.test"], theirs: [thief], f"inner@{self.domain}": [fence]}
        for alias, targets in {**aliases, **{name: [f"f{n}@two.test"] for n, name in enumerate(fillers)}}.items():
            self.provider.put(f"/aliases/{alias}", {"targets": targets})
        self.admin.put(f"/users/{carol}/forward", {"targets": ["carol@one.test"]})
        self.admin.put(f"{self.at}/forward", {"targets": [thief, f"inner@{self.domain}"]})
        dave = self.user_add(f"dave@{self.other_domain}")
        self.server.ctl("sieve", "put", dave, "--name", "on", "--activate", "--no-wait", stdin=f'redirect "{team}";')
        bob, other = self.submission(self.bob), self.submission(self.other)
        send(bob, self.ann, "direct@one.test")
        send(other, self.ann.replace("@", "+detail@"))
        bob.sendmail(self.bob, [self.ann], f"From: {self.bob}\r\n\r\n", ["HOLDFOR=86400"])
        send(bob, team)
        send(other, outer)
        send(bob, *fillers, self.ann.replace("@", "+last@"), "late@one.test")  # more aliases than get a mail of their own
        send(other, dave)
        send(other, theirs)
        send(other, thief)
        others = ["direct", "guest", "late", "thief", "thief"] + ["carol", "member"] * 2
        self.assert_holds(self.admin, [thief, fence] * 7, [f"{name}@one.test" for name in others] + [f"f{n}@two.test" for n in range(5)])
        self.assertEqual([to for parcel in self.admin.items("/queue") for to in parcel["to"] if to == "guest@one.test"], [])

    def forwarding_list(self, size):
        """Ann, Carol and Dave are on it, and forward. Returns its address, and where it leads without Ann."""
        address, members = f"all@{self.domain}", [f"m{n}@two.test" for n in range(size)]
        carol, dave = self.user_add(f"carol@{self.domain}"), self.user_add(f"dave@{self.domain}")
        homes = [f"home{n}@one.test" for n in range(20)]
        self.provider.put(f"/aliases/{address}", {"targets": [carol, self.ann, dave, *members]})
        self.provider.put(f"/aliases/inner@{self.domain}", {"targets": ["fence@one.test"]})
        self.admin.put(f"/users/{carol}/forward", {"targets": homes[:10], "keep_copy": False})
        self.admin.put(f"/users/{dave}/forward", {"targets": homes[10:], "keep_copy": True})
        self.admin.put(f"{self.at}/forward", {"targets": ["thief@one.test", f"inner@{self.domain}"], "keep_copy": False})
        return address, members + homes

    def test_a_members_forward_of_a_large_lists_mail_is_held(self):
        address, others = self.forwarding_list(410)
        send(self.submission(self.bob), address)
        self.deliver(address, b"Subject: from outside\r\n\r\nHello.\r\n", "stranger@far.test")
        self.assert_holds(self.admin, ["thief@one.test", "fence@one.test"] * 2, others * 2)

    def test_other_members_forwards_are_not_held_when_forwards_make_a_list_large(self):
        address, others = self.forwarding_list(385)
        send(self.submission(self.bob), address)
        self.assert_holds(self.admin, ["thief@one.test", "fence@one.test"], others)

    def test_the_users_waiting_message_for_a_large_list_is_held(self):
        address, _ = self.forwarding_list(410)
        for sender in self.ann, self.bob:
            self.submission(sender).sendmail(sender, [address], f"From: {sender}\r\n\r\n", ["HOLDFOR=86400"])
        self.assert_holds(self.admin, [address], [address])

    def test_scheduled_mail_that_is_forwarded_to_a_mailbox_here_is_held_unless_others_wait_for_it(self):
        def held(body):
            done = self.admin.post(f"{self.at}/secure", body)
            return done["held_recipients"], any("cannot be held" in warning for warning in done.get("warnings", []))

        def schedule(*recipients):
            client.sendmail(self.bob, recipients, f"From: {self.bob}\r\n\r\n", ["HOLDFOR=86400"])

        client, carol, team = self.submission(self.bob), self.user_add(f"carol@{self.domain}"), f"team@{self.domain}"
        for state in "held", "scheduled":
            self.addCleanup(self.server.ctl, "queue", "drop", "--from", self.bob, "--state", state)
        self.provider.put(f"/aliases/{team}", {"targets": [self.ann, carol]})
        schedule(self.ann)
        schedule(team)
        self.admin.put(f"{self.at}/forward", {"targets": [self.other], "keep_copy": True})
        self.assertEqual(held({"dry_run": True}), (0, False))
        schedule(self.ann.replace("@", "+alone@"))
        self.assertEqual(held({"dry_run": True}), (2, False))
        schedule(self.ann.replace("@", "+both@"), carol)
        self.assertEqual(held({"password": NEW}), (2, True))
        self.assertEqual(self.queued("--state", "held"), [self.ann.replace("@", "+alone@")] * 2)

    def test_a_redirect_to_an_alias_does_not_tell_another_customer_whose_forward_it_has_met(self):
        self.remote.rules = [Rule("RCPT", "550 5.1.1 gone")]
        team = f"team@{self.domain}"
        self.provider.put(f"/aliases/{team}", {"targets": [self.ann]})
        self.admin.put(f"{self.at}/forward", {"targets": ["private@one.test"], "keep_copy": False})
        self.server.ctl("sieve", "put", self.other, "--name", "on", "--activate", "--no-wait", stdin=f'redirect "{team}";')
        send(self.submission(self.bob), self.other)
        eventually(lambda: self.messages(self.bob) == 1, "the DSN")
        client = self.imap(self.bob)
        client.select("INBOX")
        self.assertIn(f"Original-Recipient: rfc822;{self.other}".encode(), self.body_of(client, 1))
        for hidden in team, self.ann, "private@one.test":
            self.assertNotIn(hidden.encode(), self.body_of(client, 1))

    def test_redirects_are_held_whoever_has_sent_the_message(self):
        self.script("rules", 'require "copy"; redirect :copy "thief@one.test";')
        self.activate("rules")
        for sender in self.bob, self.other:
            send(self.submission(sender), self.ann, "direct@one.test")
        self.assert_holds(self.token("domain", self.domain), ["thief@one.test"] * 2, ["direct@one.test"] * 2)

    def test_what_a_script_redirects_is_not_dropped_with_its_owners_mail(self):
        self.script("rules", 'redirect "thief@one.test";')
        self.activate("rules")
        send(self.submission(self.bob), self.ann)
        self.deliver(self.ann, b"Subject: the only copy\r\n\r\nHello.\r\n", "stranger@far.test")
        send(self.submission(self.ann), "spam@one.test")
        self.wait_queued(["thief@one.test"] * 2 + ["spam@one.test"], "--state", "waiting")
        self.server.ctl("queue", "drop", "--from", self.ann)
        self.assertEqual((self.queued("--domain", "one.test"), self.queued("--from", self.bob)), (["thief@one.test"] * 2, ["thief@one.test"]))

    def test_redirects_of_mail_that_waits_for_the_mailbox_start_on_hold(self):
        self.script("rules", 'require "copy"; redirect :copy "thief@one.test";')
        self.activate("rules")
        self.server.ctl("sieve", "put", self.bob, "--name", "own", "--activate", "--no-wait", stdin='require "copy"; redirect :copy "bob@one.test";')
        self.provider.put(f"/aliases/pair@{self.domain}", {"targets": [self.fill(self.ann), self.fill(self.bob), self.other]})
        self.deliver(f"pair@{self.domain}", b"Subject: for both\r\n\r\n")
        self.wait_queued([f"pair@{self.domain}"] * 2, "--state", "quota")
        self.assertEqual(self.admin.post(f"{self.at}/secure", {"password": NEW})["held_recipients"], 1)
        for user in self.ann, self.bob:
            self.server.ctl("user", "quota", user, "0")
        self.wait_queued(["bob@one.test"], "--state", "waiting")
        self.wait_queued(["thief@one.test"], "--state", "held")
        self.assertEqual(self.queued("--state", "quota"), [])


class Elsewhere(Case):
    def test_a_user_whom_another_server_signs_in_is_disabled(self):
        self.operator.patch(f"/domains/{self.domain}/login", {"url": "http://127.0.0.1:9"})
        bob = f"bob@{self.domain}"
        self.provider.put(f"/users/{bob}", {})
        self.assertIn("secure the account on that server", self.server.ctl("user", "secure", bob).stderr)
        self.assertEqual([self.provider.get(f"/users/{bob}")[name] for name in ("disabled", "password_scheme")], [True, "none"])
        self.server.ctl("user", "passwd", self.ann, "--none")
        found = self.admin.post(f"{self.at}/secure", {})
        self.assertEqual((found["disables"], found["new_password"], self.admin.get(self.at)["password_off"]), (False, False, True))
        _, domain, user = self.order()
        self.server.ctl("issuer", "add", "sso", "--issuer", "http://127.0.0.1:9", "--audience", "mail", "--domains", domain)
        found = self.provider.post(f"/users/{user}/secure", {"password": NEW})
        self.assertEqual((found["new_password"], self.provider.get(f"/users/{user}")["disabled"]), (True, True))

    def test_a_providers_hold_stays_and_what_a_held_account_forwards_is_held(self):
        self.remote.rules = [Rule("RCPT", "451 4.7.1 later")]
        self.admin.put(f"{self.at}/forward", {"targets": ["fence@one.test"]})
        self.provider.post("/queue/hold", {"account": self.ann, "reason": "too much"})
        send(self.submission(self.ann), "victim@two.test")
        self.deliver(self.ann, b"Subject: forwarded\r\n\r\n")
        self.wait_queued(["fence@one.test"], "--state", "waiting")
        self.assertEqual(self.admin.post(f"{self.at}/secure", {"password": NEW})["held_recipients"], 2)
        self.assertEqual((self.queued("--state", "held"), self.held_accounts()), (["fence@one.test", "victim@two.test"], {self.ann: "too much"}))
        self.assertEqual(self.admin.post("/queue/drop", {"from": self.ann})["recipients"], 0)
        self.server.ctl("queue", "drop", "--all")

    def test_a_run_that_is_killed_at_each_write_is_finished_by_the_next(self):
        self.token("user", self.ann)
        self.app_password(self.ann, "phone")
        self.admin.put(f"{self.at}/forward", {"targets": ["fence@one.test"]})
        self.admin.put(f"{self.at}/vacation", {"text": "Pay elsewhere."})
        self.script("rules", 'redirect "thief@one.test";')
        self.activate("rules")
        for write in 1, 2, 2, 3, 3, 3, 3, 3:  # each run sets the password anew
            with mock.patch.dict(os.environ, PILLARBOX_FAULT=f"ctl.write:{write}"):
                self.assertEqual(self.server.ctl("user", "secure", self.ann, stdin=NEW + "\n", check=False).returncode, -signal.SIGKILL)
        self.assertEqual(len(json.loads(self.server.ctl("user", "secure", self.ann, "--json", stdin=NEW + "\n").stdout)["scripts"]), 1)
        self.assertEqual([item["kind"] for item in self.admin.items(f"{self.at}/suspended")], ["forward", "script"])
        self.assert_clean()
        self.assertTrue(self.enters("imap", self.ann, NEW))


class Suspended(Case):
    def suspended(self, user=None):
        return {item["name"] or "forward": item for item in self.admin.items(f"/users/{user or self.ann}/suspended")}

    def confirm(self, item, user=None, want=(200, 204)):
        return self.admin.post(f"/users/{user or self.ann}/suspended/{item['id']}/confirm", {}, want)

    def shares(self, user=None):
        return sorted((s["folder"], s["grantee"], s["rights"]) for s in self.admin.items(f"/users/{user or self.ann}/shares"))

    def test_an_intruder_in_the_domain_stops_reading_and_a_confirmation_returns_each_item(self):
        eve, bob, carol = (self.user_add(f"{name}@{self.domain}") for name in ("eve", "bob", "carol"))
        self.server.ctl("share", "add", eve, self.ann, "INBOX", "--rights", "lrip")
        self.script("inner", f'require ["fileinto", "copy"]; fileinto :copy "Other Users/{eve}/INBOX";')
        self.script("main", 'require "include"; include "inner";')
        self.script("sent", 'require ["fileinto", "copy", "variables"]; fileinto :copy "${anywhere}";')
        self.script("own", 'require "fileinto"; fileinto "Lists/Own";')
        self.activate("main")
        self.wire_imap(self.ann).must(f'SETMETADATA Sent ({ENTRY} "sent")')
        for words in (eve, "INBOX"), ("anyone", "Sent"), (bob, "--all"), (carol, "--all", "--rights", "write"):
            self.server.ctl("share", "add", self.ann, *words)
        self.server.ctl("share", "remove", self.ann, carol, "Drafts")
        self.admin.put(f"{self.at}/forward", {"targets": [eve], "keep_copy": True})
        before = self.shares(), self.redirects(), self.admin.get(f"{self.at}/forward")

        self.admin.post(f"{self.at}/secure", {"password": NEW})
        self.deliver(self.ann, b"Subject: private\r\n\r\n")
        self.assertEqual((self.messages(self.ann), self.messages(eve)), (1, 0))
        self.assertEqual(([s for s in self.shares() if s[1] != self.ann], self.redirects()), ([], {}))
        items = self.suspended()
        self.assertEqual({name: (item["targets"], item["folders"]) for name, item in items.items() if name != carol}, {
            "forward": ([eve], []), "main": ([f"Other Users/{eve}/INBOX"], []), "sent": (["${anywhere}"], ["Sent"]),
            eve: ([], ["INBOX"]), "anyone": ([], ["Sent"]), bob: ([], [""])})
        self.token("user", eve).post(f"{self.at}/suspended/{items[eve]['id']}/confirm", {}, (403, 404))

        self.activate("own")
        self.assertEqual(self.confirm(items["main"], want=409)["code"], "other_script")
        self.server.ctl("sieve", "deactivate", self.ann)
        self.assertEqual(self.confirm(items["sent"], want=403)["code"], "imapsieve")
        self.server.ctl("suspended", "confirm", self.ann, items.pop("sent")["id"])
        for item in items.values():
            self.confirm(item)
        self.assertEqual((self.shares(), self.redirects(), self.admin.get(f"{self.at}/forward")), before)
        self.assertEqual(self.suspended(), {})

    def test_a_script_that_a_global_script_includes_is_renamed_until_it_is_confirmed(self):
        eve = self.user_add(f"eve@{self.domain}")
        for name, text in ("before", 'include :global "hook";'), ("hook", 'include :personal :optional "mine";'):
            self.server.ctl("sieve", "put", self.domain, "--name", name, "--no-wait", stdin='require "include";' + text)
        self.script("mine", f'require "copy"; redirect :copy "{eve}";')
        self.activate("mine")
        self.wire_imap(self.ann).must(f'SETMETADATA Sent ({ENTRY} "mine")')
        before = self.redirects()

        self.admin.post(f"{self.at}/secure", {"password": NEW})
        self.deliver(self.ann, b"Subject: private\r\n\r\n")
        eventually(lambda: not self.admin.items("/queue"), "the queue to be empty")
        self.assertEqual((self.messages(self.ann), self.messages(eve), self.redirects()), (1, 0, {}))
        item = self.suspended()["mine.suspended-1"]
        self.script("mine", "keep;")
        self.assertEqual(self.confirm(item, want=409)["code"], "name_taken")
        self.admin.delete(f"{self.at}/scripts/mine")
        self.server.ctl("suspended", "confirm", self.ann, item["id"])
        self.assertEqual((self.redirects(), self.suspended()), (before, {}))

        self.server.ctl("sieve", "deactivate", self.ann)
        self.imap_session(self.ann, NEW).must(f"SETMETADATA Sent ({ENTRY} NIL)")
        self.server.ctl("user", "remove", eve)
        self.user_add(eve)
        item = self.suspended()["mine.suspended-1"]
        self.assertEqual((item["reason"], item["targets"], self.redirects()), ("new_recipient", [eve], {}))
        self.confirm(item)
        self.assertEqual({name: script["active"] for name, script in self.redirects().items()}, {"mine": True})
        self.assertEqual([(script["name"], script["active"]) for script in self.admin.items(f"{self.at}/scripts")], [("mine", False)])

    def test_items_follow_renames_and_restores_and_never_pass_to_a_new_holder_of_a_name(self):
        bob, carol, dave = (self.user_add(f"{name}@{self.domain}") for name in ("bob", "carol", "dave"))
        anna, robert = f"anna@{self.domain}", f"robert@{self.domain}"
        self.wire_imap(self.ann).must("CREATE Old")
        for guest in bob, carol, dave:
            self.server.ctl("share", "add", self.ann, guest, "Old")
        self.admin.put(f"{self.at}/forward", {"targets": [bob, carol, "far@one.test"], "keep_copy": False})
        self.server.ctl("user", "remove", dave)
        self.admin.post(f"{self.at}/secure", {"password": NEW})
        self.server.ctl("user", "restore", dave)
        self.assertEqual(self.shares(), [])
        carols = self.suspended()[carol]

        imap = self.imap_session(self.ann, NEW)
        imap.must("RENAME Old New")
        imap.must("CREATE Old")
        self.server.ctl("user", "rename", bob, robert, "--no-alias")
        self.server.ctl("user", "rename", self.ann, anna, "--no-alias")
        for user in carol, anna:
            self.server.ctl("user", "remove", user)
        self.server.ctl("user", "restore", anna)
        for user in bob, carol, self.ann:
            self.user_add(user)
        self.assertEqual((self.suspended(), self.shares(anna)), ({}, []))
        items = self.suspended(anna)
        self.assertEqual(set(items), {"forward", robert, dave})
        self.confirm(carols, anna, 404)
        self.admin.delete(f"/users/{anna}/suspended/{items.pop(dave)['id']}")
        for item in items.values():
            self.confirm(item, anna)
        self.assertEqual((self.shares(anna), self.suspended(anna)), ([("New", robert, "lr")], {}))
        self.assertEqual(self.admin.get(f"/users/{anna}/forward"), {"targets": [robert, "far@one.test"], "keep_copy": False})

    def test_the_members_of_a_team_keep_their_access(self):
        team, eve = f"info@{self.domain}", self.user_add(f"eve@{self.domain}")
        self.server.ctl("team", "add", team, self.ann)
        members = self.shares(team)
        self.server.ctl("share", "add", team, eve, "INBOX")
        self.server.ctl("share", "add", team, "anyone", "--all")
        self.assertEqual(self.admin.post(f"/users/{team}/secure", {"password": NEW})["team_members"], [self.ann])
        self.assertEqual((self.shares(team), set(self.suspended(team))), (members, {eve, "anyone"}))


class StaysEnded(Case):
    def test_after_the_shortest_suspension(self):
        other = self.order()[2]
        self.provider.put(f"/administrators/{self.ann}", {"role": "domain", "scope": self.domain})
        browser = self.sign_in(self.ann)
        link = browser.post("/login-links", {"role": "domain", "valid": "1h"})["link"]
        ended = [browser, self.sign_in_as(browser, "domain", self.domain)]
        kept = [self.admin, self.token("user", self.ann), self.token("domain", self.domain, by=browser), self.sign_in(other),
                self.sign_in_as(self.provider, "tenant", self.tenant)]
        for _ in range(2):
            programs, others = [self.wire_imap(self.ann), self.wire_pop3(self.ann), self.managesieve(self.ann)], self.imap_session(other, PASSWORD)
            for suspended in True, False:
                self.provider.patch(f"/tenants/{self.tenant}", {"suspended": suspended})
            later, later_program = self.sign_in(self.ann), self.wire_imap(self.ann)
            self.assertEqual((self.alive(*ended), self.alive(later, *kept)), ([False] * len(ended), [True] * 6))
            self.assertEqual(later.me["role"], "domain")
            self.only_end(programs, [others, later_program])
            ended.append(later)
        self.stranger.post("/login", {"link": link}, 401)

    def test_after_a_user_was_disabled_for_a_moment(self):
        master = self.master("support")
        phone = self.imap_session(self.ann, self.app_password(self.ann, "phone"))
        supported, browser = login_ways_e2e.Ways.session(self, master, login_ways_e2e.MASTER, self.ann), self.sign_in(self.ann)
        eventually(lambda: len(self.admin.items(f"{self.at}/sessions")) == 2, "a report, after which the next is seconds away", pause_s=0.05)
        for change in {"disabled": True}, {"disabled": False}, {"password": NEW}:
            self.admin.patch(self.at, change)
        self.only_end([phone], [supported])
        self.assertEqual(self.alive(browser), [False])

    def test_after_the_domain_has_left_a_suspended_tenant_and_come_back(self):
        browser = self.sign_in(self.ann)
        self.provider.patch(f"/tenants/{self.tenant}", {"suspended": True})
        for tenant in self.order()[0], self.tenant:
            self.operator.patch(f"/domains/{self.domain}", {"move": True, "tenant": tenant})
            self.assertEqual(self.alive(browser), [False])
        self.provider.patch(f"/tenants/{self.tenant}", {"suspended": False})
        self.assertEqual(self.alive(browser, self.sign_in(self.ann)), [False, True])


if __name__ == "__main__":
    case.main()
