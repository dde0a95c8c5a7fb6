#!/usr/bin/env python3
"""`user leave` (deploy/docs/operating/staff.md)."""
# Covers: deploy/admin/verbs/leave deploy/admin/verbs/accounts deploy/admin/verbs/users

import concurrent.futures
import contextlib
import email
import imaplib
import os
import re
import signal
import subprocess

import api
import case
import tokens_e2e
from api_audit_e2e import ApiServer
from polling import eventually
from queue_case import QueueCase, send
from remote import Rule
from tokens_e2e import PASSWORD, code_of

DATE = '"17-Jul-2019 02:44:25 +0000"'
DEEP = "/".join("abcdefghijklmnop")


class Case(tokens_e2e.Case, QueueCase):
    api_settings = {**tokens_e2e.Case.api_settings, "api.url": "http://mail.example.test"}

    def setUp(self):
        super().setUp()
        self.at = f"/users/{self.ann}"
        self.bob = self.user_add(f"bob@{self.domain}")
        self.admin = self.token("tenant", self.tenant)

    def login(self, user):
        client = imaplib.IMAP4("127.0.0.1", self.server.ports["imap"], timeout=60)
        client.login(user, PASSWORD)
        return client

    def fill(self, user, *folders):
        with self.login(user) as client:
            for folder in folders:
                client.create(folder)
                for subject, flags in ("twin", r"(\Seen work)"), ("twin", None), ("else", r"(\Flagged)"):
                    client.append(folder, flags, DATE, f"Subject: {subject}\r\n\r\nin {folder}\r\n".encode())

    def mail(self, user, below=""):
        """The flags, dates and octets in each folder."""
        found = {}
        with self.login(user) as client:
            for name in (m["mailbox"] for m in self.provider.get(f"/users/{user}")["mailboxes"] if m["mailbox"].startswith(below)):
                rows = client.fetch("1:*", "(FLAGS INTERNALDATE BODY.PEEK[])")[1][::2] if client.select(f'"{name}"', True)[1] != [b"0"] else []
                found[name.removeprefix(below)] = [(re.sub(rb" \\Recent|\\Recent ?", b"", head), body) for head, body in rows]
        return found

    def alias(self, local, *targets):
        self.admin.put(f"/aliases/{local}@{self.domain}", {"targets": targets})
        return f"{local}@{self.domain}"

    def leave(self, want=200, by=None, **body):
        return (by or self.admin).post(f"{self.at}/leave", body, want)

    @contextlib.contextmanager
    def running(self, fault, *words):
        where = ["--node", self.server.rpc] if self.server.split else ["--data", self.server.data]
        with subprocess.Popen([self.server.program, "ctl", *where, "user", "leave", *words], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                              env=dict(os.environ, PILLARBOX_FAULT=f"ctl.write:{fault}")) as ctl:
            try:
                yield ctl
            finally:
                ctl.kill()


class Leave(Case):
    def test_a_teams_members_get_their_usual_rights_on_the_copies(self):
        team, reader = f"team@{self.domain}", self.user_add(f"reader@{self.domain}")
        self.fill(self.ann, "Clients/2019")
        self.server.ctl("team", "add", team, self.ann, self.bob)
        self.server.ctl("team", "add", team, reader, "--rights", "read")
        self.leave(folders_to=team, remove=True)
        rights = {(s["folder"] or "", s["grantee"]): s["rights"] for s in self.admin.items(f"/users/{team}/shares")}
        self.assertEqual([rights.get((f"{self.ann}/Clients/2019", member)) for member in (self.bob, reader)], [rights["", self.bob], "lr"])

    def test_a_second_run_keeps_the_reply_unless_it_is_cleared(self):
        def replies_after(**request):
            self.leave(**request)
            return self.admin.get(f"{self.at}/vacation")["enabled"]
        self.admin.put(f"{self.at}/vacation", {"enabled": True, "text": "On holiday."})
        self.assertEqual([replies_after(), replies_after(reply="Gone."), replies_after(), replies_after(reply="")], [False, True, True, False])

    def test_a_stronger_administrators_mailbox_cannot_be_shared_or_converted(self):
        self.admin.put(f"/administrators/{self.ann}", {"role": "tenant"})
        weaker = self.token("domain", self.domain)
        refusals = [weaker.put(f"{self.at}/shares/{self.bob}", {"all": True}, 403),
                    weaker.post(f"/teams/{self.ann}/members", {"members": [self.bob], "convert": True}, 403)]
        self.assertEqual([refusal["code"] for refusal in refusals], ["stronger_administrator"] * 2)
        self.sign_in(self.ann).put(f"{self.at}/shares/{self.bob}", {"folder": "INBOX"})

    def test_a_change_of_a_share_warns_of_the_rights_that_remain(self):
        self.fill(self.ann, "Job/New")
        self.server.ctl("share", "add", self.ann, self.bob, "Job", "--recursive", "--rights", "write")
        self.assertIn("more rights on subfolders such as 'Job/New'", self.server.ctl("share", "add", self.ann, self.bob, "Job").stderr)
        self.server.ctl("share", "add", self.ann, "anyone", "Job/New")
        self.assertEqual(self.server.ctl("share", "remove", self.ann, self.bob, "Job").stderr, "")
        self.assertIn("keeps access to 'Job/New'", self.server.ctl("share", "remove", self.ann, self.bob, "--dry-run").stderr)

    def test_the_person_is_shut_out_and_the_colleague_gets_everything(self):
        self.fill(self.ann, "INBOX", "Clients/2019", DEEP)
        had = self.mail(self.ann)
        everybody, own, team = self.alias("all", self.ann, self.bob), self.alias("a.smith", self.ann), f"team@{self.domain}"
        self.server.ctl("team", "add", team, self.ann, self.bob)
        self.server.ctl("share", "add", self.bob, self.user_add(f"guest@{self.domain}"), "--all")
        self.admin.put(f"/administrators/{self.ann}", {"role": "tenant"})
        browser, program = self.sign_in(self.ann), self.login(self.ann)
        self.addCleanup(program.shutdown)
        made = self.token("tenant", self.tenant, by=browser)
        self.admin.post(f"{self.at}/invitation", {})
        self.admin.post(f"{self.at}/app-passwords", {"name": "phone"})
        self.admin.put(f"{self.at}/forward", {"targets": ["home@one.test"]})
        self.admin.put(f"{self.at}/scripts/rules", {"text": 'redirect "home@one.test";', "active": True})
        self.assertEqual([self.leave(403, by)["code"] for by in (browser, made)], ["own_account"] * 2)

        request = {"forward": [self.bob], "reply": "Ask Bob.", "folders_to": self.bob}
        shown = self.leave(**request, dry_run=True)
        self.assertEqual({a["alias"]: a["outcome"] for a in shown["aliases"]}, {everybody: "left", own: "kept"})
        self.assertEqual((shown["teams"], shown["copied_messages"], self.alive(browser), self.mail(self.bob, self.ann)), ([{"team": team}], 9, [True], {}))
        self.assertEqual(self.leave(**request), {**shown, "dry_run": False})
        audited = ("user leave", self.ann, f"folders_to={self.bob}")
        eventually(lambda: audited in [(line["verb"], line["subject"], line["after"]) for line in self.ask("audit", "list", "--domain", self.domain)],
                   "the audit line that says who got the mail")

        got = self.mail(self.bob, self.ann + "/")
        got[DEEP] = got.pop(next(name for name in got if "/o - p (" in name))
        self.assertEqual(got, had)
        self.assertEqual([s for s in self.admin.items(f"/users/{self.bob}/shares") if self.ann in (s["folder"] or "")], [])
        self.assertEqual(self.leave(**request, dry_run=True)["copied_messages"], 0)
        self.assertEqual(self.alive(browser, made), [False, False])
        self.assertRaises((imaplib.IMAP4.abort, OSError), program.noop)
        for route in "/administrators", f"{self.at}/app-passwords", f"{self.at}/shares", f"{self.at}/redirects":
            self.assertEqual(self.admin.items(route), [], route)
        self.assertEqual((self.admin.get(f"/aliases/{everybody}")["targets"], self.admin.get(f"{self.at}/forward")["targets"]), ([self.bob], [self.bob]))
        self.server.passwords[self.bob] = PASSWORD
        self.submission(self.bob).sendmail(self.bob, [own], f"From: {self.bob}\r\nTo: {own}\r\nSubject: order\r\n\r\n")
        eventually(lambda: sorted(b"Ask Bob." in body for _, body in self.mail(self.bob, "INBOX")[""]) == [False, True], "the forward and the reply")
        self.admin.patch(self.at, {"disabled": False})
        self.refusal(self.ann)
        self.assertIsNone(self.admin.get(f"{self.at}/recovery")["invited_until"])

    def test_the_recovery_address_and_the_second_factor_are_removed(self):
        home, browser = "private@one.test", self.sign_in(self.ann)
        browser.post(f"{self.at}/recovery", {"to": home, "password": PASSWORD})
        text = email.message_from_bytes(self.remote.wait_messages(to=home)[0].data).get_payload(decode=True).decode()
        self.stranger.post("/recovery/confirm", {"link": re.search(r"#account=(\w+)", text)[1]})
        browser.post("/me/totp/confirm", {"code": code_of(browser.post("/me/totp", {"password": PASSWORD})["secret"])})

        def recovery_address_and_totp():
            return self.ask("recovery", "show", self.ann)["recovery_address"], self.admin.get(self.at)["totp"]
        self.assertEqual(recovery_address_and_totp(), (home, True))
        self.leave()
        self.admin.patch(self.at, {"disabled": False})
        self.assertEqual(recovery_address_and_totp(), (None, False))

    def test_nobody_keeps_the_right_to_send_as_the_removed_address(self):
        unrelated = f"sales@{self.domain}"
        self.server.ctl("identity", "add", self.bob, self.ann, unrelated)
        self.leave(remove=True)
        self.assertEqual(self.admin.get(f"/users/{self.bob}")["identities"], [unrelated])

    def test_a_new_user_who_gets_the_address_meanwhile_is_not_shut_out(self):
        self.alias("all", self.ann, self.bob)  # The first write changes this alias, before any login is ended.
        with self.running("1:stop", self.ann) as ctl:
            self.assertTrue(os.WIFSTOPPED(os.waitpid(ctl.pid, os.WUNTRACED)[1]))
            self.server.ctl("user", "rename", self.ann, f"former@{self.domain}", "--no-alias")
            self.user_add(self.ann)
            ctl.send_signal(signal.SIGCONT)
            self.assertEqual((ctl.wait(), self.admin.get(self.at)["disabled"]), (1, False))
        self.sign_in(self.ann)

    def test_the_forward_of_an_earlier_run_ends_only_on_request(self):
        def targets():
            return self.admin.get(self.at)["forward"]
        self.admin.put(f"{self.at}/forward", {"targets": ["home@one.test"]})
        self.leave()
        self.assertEqual(targets(), [])
        self.leave(forward=[self.bob])
        for body in {"folders_to": self.bob}, {"remove": True}, {"dry_run": True}:
            self.assertEqual((self.leave(422, **body)["field"], targets()), ("forward", [self.bob]))
        self.server.ctl("user", "leave", self.ann, "--forward", "")
        self.assertEqual(targets(), [])

    def test_no_script_of_the_person_discards_later_mail(self):
        self.admin.put(f"{self.at}/scripts/rules", {"text": "discard;", "active": True})
        self.leave()
        self.assertEqual([script["active"] for script in self.admin.items(f"{self.at}/scripts")], [False])

    def test_what_can_be_foreseen_is_refused_before_any_change(self):
        self.fill(self.ann, "INBOX")
        stranger = self.order()[2]
        self.admin.patch(f"/users/{self.bob}", {"quota_messages": 2})
        self.admin.put(f"/administrators/{self.ann}", {"role": "tenant"})
        self.assertEqual(self.leave(409, folders_to=self.bob)["code"], "colleague_quota")
        self.assertEqual(self.leave(403, self.token("domain", self.domain))["code"], "stronger_administrator")
        self.leave(403, folders_to=stranger)
        for colleague in stranger, self.ann, f"nobody@{self.domain}":
            self.assertEqual(self.leave(422, self.provider, folders_to=colleague)["code"], "no_colleague")
        self.admin.put(f"/users/{self.bob}/forward", {"targets": [self.ann], "keep_copy": False})
        for target in f"nobody@{self.domain}", self.alias("sales", self.ann), self.bob, self.ann, "ann@gmail":
            self.assertEqual(self.leave(422, forward=[target])["field"], "forward")
        for body in {"reply": "Gone.", "remove": True}, {"reply": "x" * 9000}, {"folders_to": self.bob, "folder": "Trash"}:
            self.leave(422, **body)
        self.leave(422, folders_to=self.bob, folder="..")
        self.server.ctl("source", "add", "old", "--maildir", self.server.folder + "/%n", "--separator", "/")
        self.server.ctl("account", "import", "-", "--source", "old", stdin=f"address,password\nfar@{self.domain},*\n")
        self.assertEqual(self.leave(409, folders_to=f"far@{self.domain}")["code"], "remote_account")
        self.assertEqual(self.admin.post(f"/users/far@{self.domain}/leave", {"remove": True}, 409)["code"], "remote_account")
        self.sign_in(self.ann)


class OtherPeople(Case):
    def colleagues(self, *names):
        return [self.user_add(f"{name}@{self.domain}") for name in names]

    def forward(self, user, *targets, keep_copy=False):
        self.admin.put(f"/users/{user}/forward", {"targets": targets, "keep_copy": keep_copy})

    def warned(self, **request):
        """The local parts of the addresses that the warnings of a dry run name."""
        return sorted(re.findall(rf"(\S*)@{self.domain}", " ".join(self.leave(**request, dry_run=True).get("warnings", []))))

    def test_lists_and_forwards_that_name_the_person_or_an_own_alias_end(self):
        boss, cy, dan = self.colleagues("boss", "cy", "dan")
        own = self.alias("a.smith", self.ann)
        short = self.alias("as", own, self.ann)
        board, catch_all = self.alias("board", short.upper(), self.bob), self.alias("", own)
        self.forward(boss, self.ann, keep_copy=True)
        self.forward(cy, own.replace("@", "+cy@"))
        self.forward(dan, short, self.bob)
        shown = self.leave(forward=["home@one.test"], dry_run=True)
        self.assertCountEqual([(a["alias"], a["kind"], a["outcome"]) for a in shown["aliases"]], [
            (own, "own", "kept"), (short, "own", "kept"), (board, "list", "left"), (catch_all, "catch-all", "kept"),
            (boss, "forward", "removed"), (cy, "forward", "removed"), (dan, "forward", "left")])
        self.assertEqual(self.leave(forward=["home@one.test"]), {**shown, "dry_run": False})
        self.assertEqual([self.admin.get(f"/users/{user}")["forward"] for user in (boss, cy, dan)], [[], [], [self.bob]])
        self.assertEqual([self.admin.get(f"/aliases/{alias}")["targets"] for alias in (board, short)], [[self.bob], [own, self.ann]])
        self.deliver(cy, b"Subject: for Cy\r\n\r\n")
        self.assertEqual(self.admin.get(f"/users/{cy}")["used_messages"], 1)
        self.assertIn("still forwarded to home@one.test", str(self.admin.patch(self.at, {"disabled": False})["warnings"]))

    def test_the_rules_of_colleagues_are_reported(self):
        (cy,), own, stranger = self.colleagues("cy"), self.alias("a.smith", self.ann), self.order()[2]
        rules = {"Pay": {"forward": own}, "Off": {"forward": own, "enabled": False}, "Other": {"forward": cy}}
        for name, rule in rules.items():
            self.admin.put(f"/users/{self.bob}/rules/{name}", {"subject": "x", **rule})
        for user in cy, stranger:
            self.provider.put(f"/users/{user}/scripts/main", {"text": f'redirect "{self.ann}";', "active": True})
        for caller in self.admin, self.provider:
            found = self.leave(by=caller, dry_run=True)["rules"]
            self.assertEqual([(r["user"], r["rule"], r["target"]) for r in found], [(self.bob, "Pay", own), (cy, None, self.ann)])

    def test_mail_without_a_reader_is_announced(self):
        closed, away = self.colleagues("closed", "away")
        self.assertEqual((self.warned(), self.warned(forward=[self.bob], folders_to=self.bob)), (["ann"], []))
        for user in closed, away:
            self.admin.patch(f"/users/{user}", {"disabled": True})
        self.forward(away, self.bob)
        self.assertEqual(self.warned(forward=[closed, away], folders_to=away), ["away", "closed"])
        for team, members in ("invoices", [closed]), ("sales", [self.bob]):
            self.server.ctl("team", "add", f"{team}@{self.domain}", self.ann, *members)
        self.alias("pair", self.ann, closed)
        self.alias("all", self.ann, closed, f"sales@{self.domain}")
        self.alias("", self.ann)
        self.forward(closed, self.ann)
        self.assertEqual(self.warned(forward=[self.bob]), ["", "closed", "invoices", "pair"])
        self.assertEqual(re.findall(r"mailbox (\w+)@", self.server.ctl("user", "remove", self.ann).stderr), ["invoices"])
        self.assertIn("nobody is left to read", self.server.ctl("team", "remove", f"sales@{self.domain}", self.bob).stderr)

    def test_a_forward_or_catch_all_whose_other_targets_are_closed_is_announced(self):
        closed, cy, dan = self.colleagues("closed", "cy", "dan")
        self.admin.patch(f"/users/{closed}", {"disabled": True})
        self.forward(cy, self.ann, closed)
        self.forward(dan, self.ann, closed, keep_copy=True)
        self.alias("", self.ann, closed)
        self.assertEqual(self.warned(forward=[self.bob]), ["", "cy"])

    def test_other_ways_to_lose_a_teams_last_reader_are_announced(self):
        team = f"invoices@{self.domain}"
        self.server.ctl("team", "add", team, self.ann, self.bob)
        self.assertNotIn(team, self.server.ctl("user", "disable", self.bob).stderr)
        request = {"file": f"E-mail;Status\n{self.ann};inaktiv\n", "staff": True, "update": True, "dry_run": True}
        self.assertIn(team, str(self.admin.post("/user-imports", request)))
        for words in ("user", "disable", self.ann), ("user", "set", self.ann, "--disabled", "yes"), ("share", "remove", team, self.ann):
            self.assertIn(team, self.server.ctl(*words).stderr)
            self.admin.patch(self.at, {"disabled": False})

    def test_a_dry_run_announces_the_loss_of_the_last_reader_and_changes_nothing(self):
        team = f"invoices@{self.domain}"
        self.server.ctl("team", "add", team, self.ann, self.bob)
        member, share = f"/teams/{team}/members/{self.ann}", f"/users/{team}/shares/{self.ann}"

        def named(answer):
            return re.findall(rf"(\w+)@{self.domain}", " ".join(answer.get("warnings", [])))

        def previews():
            routes = f"{member}?", f"{share}?", f"{share}?folder=inbox&", f"{share}?folder=Sent&", f"{self.at}?"
            answers = [self.admin.delete(f"{route}dry_run=true", want=200) for route in routes]
            return [named(answer) for answer in (*answers, self.admin.post(f"{self.at}/disable", {"dry_run": True}))]
        self.assertEqual(previews(), [[]] * 6)
        self.assertIn(team, self.server.ctl("team", "remove", team, "ann", "bob", "--dry-run").stderr)
        self.admin.post(f"/users/{self.bob}/disable", {})
        self.alias("pair", self.ann, self.bob)
        self.assertEqual(previews(), [["invoices"], ["invoices"], ["invoices"], [], ["invoices", "pair"], ["invoices"]])
        self.admin.delete(f"{share}?folder=Nowhere&dry_run=true", want=404)
        self.fill(self.ann, "INBOX")
        self.assertEqual(self.admin.delete(f"{self.at}?dry_run=true", want=200)["deleted_messages"], 3)
        self.assertEqual([(m["rights"], m["sends"]) for m in self.admin.items(f"/teams/{team}/members")], [("lrwstipekx", True)] * 2)
        self.admin.delete(f"{member}?dry_run=false", want=204)

    def test_a_member_who_may_not_read_is_no_reader(self):
        team = f"invoices@{self.domain}"
        self.server.ctl("team", "add", team, self.ann)
        for words in ("team", "add", team, self.ann), ("share", "add", team, self.ann, "INBOX"):
            self.assertIn("nobody will read it", self.server.ctl(*words, "--rights", "lp").stderr)

    def test_an_import_that_disables_all_members_of_a_team_announces_that_once(self):
        team = f"invoices@{self.domain}"
        self.server.ctl("team", "add", team, self.ann, self.bob)

        def warnings(rows, **options):
            request = {"file": f"address,active\n{team},1\n{rows}", "update": True, "dry_run": True, **options}
            return str(self.admin.post("/user-imports", request).get("warnings")).count(f"nobody is left to read the team mailbox {team}")
        self.assertEqual(warnings(f"{self.ann},0\n{self.bob},1\n"), 0)
        for staff in True, False:
            self.assertEqual(warnings(f"{self.ann},0\n{self.bob},0\n", staff=staff), 1)
        self.assertEqual(warnings(f"{self.ann},0\n", disable_missing=True, force=True), 1)

    def test_a_removal_counts_what_it_deletes(self):
        self.fill(self.ann, "INBOX")
        shown = self.leave(remove=True, dry_run=True)
        self.assertEqual((shown["deleted_messages"], shown["deleted_bytes"]), (3, self.admin.get(self.at)["used_bytes"]))
        self.assertIn("3 messages will be deleted with the mailbox", shown["warnings"][0])
        self.assertEqual(self.leave(remove=True, folders_to=self.bob, dry_run=True)["deleted_messages"], 0)

    def test_the_address_of_an_earlier_leaver_is_no_own_alias_even_in_a_renamed_domain(self):
        self.admin.post(f"/users/{self.bob}/leave", {"forward": [self.ann], "remove": True})
        self.server.ctl("domain", "rename", self.domain, f"new-{self.domain}", "--no-alias")
        shown = self.provider.post(f"/users/ann@new-{self.domain}/leave", {"forward": ["home@one.test"], "dry_run": True})
        self.assertEqual(shown["aliases"], [{"alias": f"bob@new-{self.domain}", "kind": "forward", "outcome": "removed"}])
        self.assertIn("who left earlier", shown["warnings"][0])


class Interrupted(Case):
    WRITES = 30  # more than a run makes

    def at_each_write(self, attempt):
        """`attempt` gets the number of a write and a leaver of its own, and says whether the run came that far."""
        def prepared(n):
            user = self.user_add(f"u{n}@{self.domain}")
            self.fill(user, "INBOX")
            return attempt(n, user, (user, "--folders-to", self.bob, "--remove"))
        with concurrent.futures.ThreadPoolExecutor(self.WRITES // 2) as pool:
            reached = list(pool.map(prepared, range(1, self.WRITES + 1)))
        self.assertEqual((reached[0], reached[-1]), (True, False))

    def test_a_repeat_after_a_crash_neither_doubles_nor_loses(self):
        def attempt(n, user, words):
            had = self.mail(user)
            with self.running(n, *words, "--forward", self.bob) as ctl:
                crashed = ctl.wait() != 0
            if crashed:
                self.server.ctl("user", "leave", *words, "--forward", self.bob)
            self.assertEqual(self.mail(self.bob, user + "/"), had)
            self.provider.get(f"/users/{user}", want=404)
            self.assertEqual(self.provider.get(f"/aliases/{user}")["targets"], [self.bob])
            return crashed
        self.at_each_write(attempt)
        self.assertEqual(self.admin.get(f"/tenants/{self.tenant}")["counts"]["aliases"], self.WRITES)

    def test_a_second_run_and_new_mail_come_between_any_two_writes(self):
        def attempt(n, user, words):
            with self.running(f"{n}:stop", *words) as ctl:
                stopped = os.WIFSTOPPED(os.waitpid(ctl.pid, os.WUNTRACED)[1])
                late = stopped and self.server.ctl("user", "leave", *words[:-1], check=False).returncode == 0
                if late:
                    self.deliver(user, b"Subject: late\r\n\r\n")
                if stopped:
                    ctl.send_signal(signal.SIGCONT)
                    self.assertEqual(ctl.wait(), 0)
            self.assertEqual(len(self.mail(self.bob, user + "/")["INBOX"]), 3 + late, n)
            return late
        self.at_each_write(attempt)

    def test_a_repeat_copies_what_the_colleague_has_deleted_but_not_what_was_moved(self):
        self.fill(self.ann, "INBOX", "Clients")
        self.fill(self.bob, "INBOX")  # equal messages of his own do not stand for copies that were never made
        self.assertEqual(self.leave(folders_to=self.bob, folder="Ann")["copied_messages"], 6)
        with self.login(self.bob) as client:
            client.create("Trash/Done")
            client.select("Ann/Clients")
            self.assertEqual([client.uid("MOVE", str(uid), to)[0] for uid, to in enumerate(("Trash", "Archive", "Trash/Done"), 1)], ["OK"] * 3)
        self.assertEqual(self.leave(folders_to=self.bob, folder="Ann", remove=True)["copied_messages"], 2)
        self.assertEqual([b"else" in body for _, body in self.mail(self.bob, "Ann/")["Clients"]], [False, True])

    def test_the_certificate_of_an_api_suffices(self):
        self.server = ApiServer().start()
        self.addCleanup(self.server.stop)
        keys = dict(word.split("=") for word in self.server.identity("api-1")[1::2])
        self.provider = api.Api(self.server, {**keys, "frontend.storage": self.server.rpc}).start().token("operator")
        self.provider.put(f"/domains/{self.domain}", {})
        self.fill(self.user_add(self.ann), "INBOX")
        self.assertEqual(self.leave(by=self.provider, folders_to=self.user_add(self.bob), remove=True)["copied_messages"], 3)

    def test_queued_mail_keeps_the_mailbox(self):
        self.fill(self.ann, "INBOX")
        with self.login(self.ann) as client:
            client.select()
            for _ in range(9):
                client.copy("1:*", "INBOX")
        own = self.alias("a.smith", self.ann)
        everybody = self.alias("all", own, self.bob)
        self.server.passwords[self.ann] = PASSWORD
        self.remote.rules = [Rule("RCPT", "451 4.7.1 later")]
        send(self.submission(self.ann), "farewell@two.test")
        self.assertEqual(self.leave(409, folders_to=self.bob, remove=True)["code"], "mail_queued")
        self.server.ctl("queue", "drop", "--all")
        done = self.leave(folders_to=self.bob, remove=True)
        self.assertEqual((done["messages"], done["copied_messages"], self.admin.get(f"/users/{self.bob}")["used_messages"]), (1536, 0, 1536))
        self.assertEqual([(a["alias"], a["targets"]) for a in self.admin.items("/aliases")], [(everybody, [self.bob])])


if __name__ == "__main__":
    case.main()
