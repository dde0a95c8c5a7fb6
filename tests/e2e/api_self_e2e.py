#!/usr/bin/env python3
"""What users do for themselves through the API: vacation, forward, senders, scripts and deleted mail."""
# Covers: deploy/admin/api deploy/admin/verbs/sieve deploy/admin/verbs/accounts deploy/admin/verbs/users

import re
import urllib.parse

import api
import case
from ctl_verbs import audit_lines
from pillarbox import DOMAIN
from polling import eventually


class SelfCase(api.ApiCase):
    settings = {"storage.undelete_retention": "1 d", **case.NO_WARNINGS}

    def own(self, name):
        """A new user, the user's client, and the path of the user's routes."""
        user = self.new_user(name)
        return user, self.api.token("user", scope=user), f"/users/{user}"

    def changes(self, user):
        """The audit log's lines about a user, once a later change has its own."""
        self.marks = getattr(self, "marks", 0) + 1
        mark = f"mark{self.marks}.{user}"
        self.operator.put(f"/users/{user}/senders", {"blocked": [mark]})
        self.operator.delete(f"/users/{user}/senders")
        lines = eventually(lambda: (found := audit_lines(self.server.processes[0].log())) and mark in str(found[-1]) and found, "the log")
        return [line for line in lines if user in str(line) and "mark" not in str(line)]

    def refused(self, client, path, body, field, want=422):
        self.assertEqual(client.put(path, body, want=want).get("field"), field, body)


class Settings(SelfCase):
    def test_a_vacation_reads_back_as_it_was_written(self):
        user, me, base = self.own("away")
        path = base + "/vacation"
        none = {"enabled": False, "subject": "", "text": "", "from": None, "until": None, "active": False}
        self.assertEqual(me.get(path), none)
        wanted = {"enabled": True, "subject": ' "Weg" ${a} ', "text": 'a\r\nb\n.\n\\"\u202e\t', "from": 1000, "until": 4000000000}
        self.assertEqual(me.put(path, wanted), {**wanted, "active": True})
        first = me.call("GET", path)
        self.assertEqual(first.json, {**wanted, "active": True})
        for member, value in (("subject", "a\nBcc: x@far.test"), ("subject", "x" * 257), ("text", "x" * 8001), ("text", " \n"), ("text", "\x1b"),
                              ("until", 999), ("until", "7d"), ("from", 10 ** 14), ("days", 3)):
            self.refused(me, path, {**wanted, member: value}, member)
        self.assertEqual(me.patch(path, {"enabled": False, "until": None}), {**wanted, "enabled": False, "until": None, "active": False})
        for method in "PUT", "DELETE":
            self.assertEqual(me.call(method, path, wanted if method == "PUT" else None, {"If-Match": first.headers["ETag"]}).status, 412)
        self.assertEqual(me.put(path, {"text": "\"" * 8000}), {**none, "enabled": True, "text": "\"" * 8000, "active": True})
        me.delete(path)
        me.delete(path)
        self.assertEqual(me.get(path), none)

    def test_a_forward_reads_back_and_tells_nothing_of_its_targets(self):
        user, me, base = self.own("leaves")
        path = base + "/forward"
        self.server.add_domain("foreign.test")
        self.server.ctl("alias", "add", "list@foreign.test", "secret@far.test")
        self.assertEqual(me.get(path), {"targets": [], "keep_copy": True})
        for keep_copy in True, False:
            for targets in ["list@foreign.test"], ["nobody@foreign.test"], ["Z@far.test", "a@far.test"]:
                wanted = {"targets": targets, "keep_copy": keep_copy}
                self.assertEqual([me.put(path, wanted), me.get(path)], [wanted] * 2)
                self.assertNotIn("secret@", me.call("GET", base).text)
        for targets in ["@foreign.test"], ["no address"], ["ann@gmail"], ["a@far.test\r\nRCPT"], [user.upper()], [f"n{n}@far.test" for n in range(21)]:
            self.refused(me, path, {"targets": targets}, "targets")
        self.assertEqual(me.patch(path, {"keep_copy": True}), {**wanted, "keep_copy": True})
        self.assertEqual(me.put(path, {"targets": [], "keep_copy": False}), {"targets": [], "keep_copy": True})
        me.put(path, wanted)
        me.delete(path)
        self.assertNotIn(user, self.server.ctl("alias", "list").stdout)
        self.operator.put("/users/list@foreign.test/forward", wanted, want=404)

    def test_a_forward_is_no_alias_to_a_tenants_limit(self):
        self.operator.put("/tenants/small", {"limits": {"aliases": 1}})
        self.operator.put("/domains/small.test", {"tenant": "small", "pending": False, "no_dkim": True})
        for name in "a", "b":
            self.operator.put(f"/users/{name}@small.test", {})
            self.operator.put(f"/users/{name}@small.test/forward", {"targets": ["x@far.test"]})
            self.operator.put("/aliases/info@small.test", {"targets": ["a@small.test"]})
        self.operator.delete("/users/b@small.test/forward")
        self.assertEqual(self.operator.get("/tenants/small")["counts"]["aliases"], 1)

    def test_lists_of_senders_are_replaced_whole(self):
        user, me, base = self.own("picky")
        path = base + "/senders"
        self.assertEqual(me.put(path, {"blocked": ["Ads@Shop.test", "spam.test"], "allowed": ["a@spam.test"]}),
                         {"blocked": ["@spam.test", "ads@shop.test"], "allowed": ["a@spam.test"]})
        self.assertEqual(me.patch(path, {"allowed": ["ads@shop.test"]}), {"blocked": ["@spam.test"], "allowed": ["ads@shop.test"]})
        self.refused(me, path, {"blocked": ["a@far.test", "192.0.2.1"]}, "blocked")
        self.refused(me, path, {"blocked": ["a@far.test"], "allowed": ["A@far.test"]}, "allowed")
        me.put(path, {"blocked": [f"sender-number-{n}@far.test" for n in range(3000)]}, want=409)
        self.assertEqual(me.get(path)["blocked"], ["@spam.test"])
        me.delete(path)
        self.assertEqual(me.get(path), {"blocked": [], "allowed": []})

    def test_scripts_are_those_of_managesieve_and_never_global_ones(self):
        user, me, base = self.own("rules")
        name = "my rules ü"
        path = f"{base}/scripts/{urllib.parse.quote(name)}"
        me.put(base + "/vacation", {"text": "Away."})
        script = {"name": name, "text": "# ü\r\nkeep;\n", "active": True}
        self.assertEqual([me.put(path, script, want=201), me.put(path, {"text": script["text"]}, want=200), me.get(path)], [script] * 3)
        self.assertEqual(me.get(base + "/scripts")["items"], [{"name": name, "bytes": 12, "active": True}])
        self.assertRegex(me.put(path, {"text": "keep;\nfly;"}, want=422)["detail"], "line 2, column 1")
        self.refused(me, path, {}, "text")
        me.get(path + ".sieve", want=404)
        self.assertEqual(me.delete(path, want=409)["code"], "script_active")
        self.assertFalse(me.put(path, {**script, "active": False})["active"])
        me.delete(path)
        self.assertEqual([me.get(base + "/scripts")["items"], me.get(base + "/vacation")["text"]], [[], "Away."])
        self.server.ctl("sieve", "put", DOMAIN, "--name", "shared", "--no-wait", stdin="keep;")
        for client in me, self.api.token("domain", scope=DOMAIN), self.provider:
            for owner in DOMAIN, "*":
                client.get(f"/users/{owner}/scripts/shared", want=404)
                client.put(f"/users/{owner}/scripts/before", {"text": "discard;"}, want=404)
                client.delete(f"/users/{owner}/scripts/shared", want=404)

    def test_a_repeated_put_writes_nothing(self):
        user, me, base = self.own("twice")
        bodies = {"vacation": {"text": "Away."}, "forward": {"targets": ["a@far.test"]}, "scripts/main": {"text": "keep;", "active": True}}
        counts = [len(self.changes(user))]
        for _ in range(2):
            for path, body in bodies.items():
                me.put(f"{base}/{path}", body)
            counts.append(len(self.changes(user)))
        self.assertEqual([count - counts[0] for count in counts], [0, 4, 4])


class Deleted(SelfCase):
    def lose(self, user, folder, *subjects):
        client = self.wire_imap(user)
        for subject in subjects:
            client.append(folder, f"From: Ann <ann@far.test>\r\nSubject: {subject}\r\n\r\nText.\r\n".encode())
        for command in f"SELECT {folder}", "STORE 1:* +FLAGS.SILENT (\\Deleted)", "EXPUNGE":
            client.must(command)

    def count(self, user, folder):
        return len(self.uids(self.imap(user, folder)))

    def test_groups_and_chosen_messages_come_back_once(self):
        user, me, base = self.own("careless")
        self.lose(user, "INBOX", "one", "=?utf-8?q?zw=C3=B6i?=", "three")
        self.lose(user, "Sent", "four", "five")
        deleted = me.get(base + "/deleted")
        self.assertEqual([deleted["retention_ms"], deleted["messages"]], [86400000, 5])
        self.assertEqual([(g["mailbox"], g["messages"]) for g in deleted["groups"]], [("Sent", 2), ("INBOX", 3)])
        messages = list(me.items(base + "/deleted/messages?limit=2"))
        self.assertEqual([(m["from"], m["subject"]) for m in messages], [("Ann <ann@far.test>", s) for s in ("one", "zwöi", "three", "four", "five")])
        self.assertEqual(me.post(base + "/undelete", {"ids": []})["found"], 0)
        self.assertEqual(me.post(base + "/undelete", {"ids": ["1-2"]}, want=422)["field"], "ids")
        group = {member: deleted["groups"][0][member] for member in ("mailbox", "since", "until")}
        for body, restored in ({"ids": [messages[1]["id"]] * 2}, 1), (group, 2):
            self.assertEqual([me.post(base + "/undelete", body)["restored"] for _ in range(2)], [restored, 0])
        self.assertEqual([self.count(user, "INBOX"), self.count(user, "Sent")], [1, 2])
        self.assertEqual([m["subject"] for m in me.items(base + "/deleted/messages")], ["one", "three"])

    def file(self, user, source, destination):
        """Moves all messages as a program without MOVE does."""
        client = self.wire_imap(user)
        for command in f"SELECT {source}", f"COPY 1:* {destination}", "STORE 1:* +FLAGS.SILENT (\\Deleted)", "EXPUNGE":
            client.must(command)

    def test_a_message_is_offered_once_and_only_if_no_folder_has_it(self):
        user, me, base = self.own("filing")

        def listed(query=""):
            return [(m["mailbox"], m["subject"], m["copy"]) for m in me.items(base + "/deleted/messages?limit=1" + query)]
        for subject, destination in ("filed", "Archive"), ("purged", "Trash"):
            self.deliver(user, f"Subject: {subject}\r\n\r\nText.\r\n".encode())
            self.file(user, "INBOX", destination)
        self.lose(user, "Trash")
        self.lose(user, "INBOX", "lost")
        self.assertEqual(listed(), [("Trash", "purged", False), ("INBOX", "lost", False)])
        self.assertEqual(listed("&copies=true")[:2], [("INBOX", "filed", True), ("INBOX", "purged", True)])
        deleted = me.get(base + "/deleted")
        self.assertEqual([deleted["messages"], deleted["copies"]], [2, 2])
        self.assertEqual(me.post(base + "/undelete", {}), {"found": 2, "restored": 2, "copies": 2, "mailboxes": ["INBOX", "Trash"]})
        self.assertEqual([self.count(user, folder) for folder in ("INBOX", "Archive", "Trash")], [1, 1, 1])
        self.assertIn("2 deleted copies were left out", self.server.ctl("account", "undelete", user).stderr)

        copy = me.items(base + "/deleted/messages?copies=true&search=purged")[0]
        self.assertEqual(me.post(base + "/undelete", {"ids": [copy["id"]]})["restored"], 1)
        self.assertEqual(self.server.ctl("account", "undelete", user, "--copies").stdout, "1 of 1 messages are back\n")
        self.assertEqual(self.count(user, "INBOX"), 3)

    def test_later_pages_do_not_read_all_deleted_mail_again(self):
        user, me, base = self.own("hoarding")
        client = self.wire_imap(user)
        client.append("INBOX", b"Subject: many\r\n\r\nText.\r\n")
        for command in "SELECT INBOX", *["COPY 1:* INBOX"] * 14:
            client.must(command)
        self.lose(user, "INBOX")

        def reads():
            return float(re.search(r'pillarbox_rpc_requests_total{kind="read"} (\S+)', self.server.get("/metrics")[1])[1])
        cursor, costs = "", []
        for _ in range(6):
            before = reads()
            cursor = "&after=" + me.get(base + "/deleted/messages?limit=5" + cursor)["next"]
            costs.append(reads() - before)
        self.assertGreater(costs[0], 2**14 / 1000)
        self.assertLess(min(costs[1:]), 2**14 / 1000 / 2, costs)

    def test_a_later_page_offers_what_was_lost_after_the_first(self):
        user, me, base = self.own("turning")
        for subject in "first", "second":
            self.deliver(user, f"Subject: {subject}\r\n\r\nText.\r\n".encode())
        self.file(user, "INBOX", "Archive")
        page = me.get(base + "/deleted/messages?copies=true&limit=1")
        self.lose(user, "Archive")
        rest = me.get(base + "/deleted/messages?copies=true&after=" + page["next"])["items"]
        self.assertEqual([(m["mailbox"], m["copy"]) for m in rest], [("INBOX", True), ("Archive", False), ("Archive", False)])

    def test_a_message_that_was_filed_back_returns_once(self):
        user, me, base = self.own("undecided")
        self.deliver(user, b"Subject: to and fro\r\n\r\nText.\r\n")
        self.file(user, "INBOX", "Archive")
        self.file(user, "Archive", "INBOX")
        self.lose(user, "INBOX")
        self.assertEqual([me.post(base + "/undelete", {})["restored"] for _ in range(2)], [1, 0])

    def test_copies_that_were_deleted_together_return_together(self):
        user, me, base = self.own("doubling")
        self.deliver(user, b"Subject: doubled\r\n\r\nText.\r\n")
        client = self.wire_imap(user)
        for command in "SELECT INBOX", "COPY 1 INBOX":
            client.must(command)
        self.lose(user, "INBOX")
        self.assertEqual(me.post(base + "/undelete", {})["restored"], 2)

    def test_a_lost_message_returns_to_the_folder_that_the_request_names(self):
        user, me, base = self.own("naming")
        for subject, destination in ("filed", "Archive"), ("lost", "Trash"):
            self.deliver(user, f"Subject: {subject}\r\n\r\nText.\r\n".encode())
            self.file(user, "INBOX", destination)
        self.lose(user, "Trash")
        self.assertEqual([m["subject"] for m in me.items(base + "/deleted/messages?mailbox=INBOX")], ["lost"])
        requests = {"mailbox": "INBOX", "last_deletion": True}, {"mailbox": "INBOX", "since": "1h"}, {}
        self.assertEqual([me.post(base + "/undelete", request)["restored"] for request in requests], [0, 1, 0])
        self.assertEqual([self.count(user, folder) for folder in ("INBOX", "Archive", "Trash")], [1, 1, 0])

    def test_an_undone_removal_restores_each_folder_but_no_deleted_copy(self):
        user, _, base = self.own("mistaken")
        self.deliver(user, b"From: a@far.test\r\nSubject: good\r\n\r\nText.\r\n")
        client = self.wire_imap(user)
        for command in "SELECT INBOX", "COPY 1 Sent":
            client.must(command)
        self.file(user, "INBOX", "Archive")
        self.server.ctl("mail", "expunge", user, "--from", "a@far.test", "--since", "1h")
        self.assertEqual([self.operator.post(base + "/undelete", {"removed": True})["restored"] for _ in range(2)], [2, 0])
        self.assertEqual([self.count(user, folder) for folder in ("INBOX", "Archive", "Sent")], [0, 1, 1])

    def test_a_search_finds_both_spellings_of_a_domain(self):
        user, me, base = self.own("spelling")
        senders = ["a@müller.test", "b@xn--mller-kva.test"]
        for sender in *senders, "c@muller.test":
            self.wire_imap(user).append("INBOX", f"From: {sender}\r\n\r\nText.\r\n".encode())
        self.lose(user, "INBOX")
        for words in "MÜLLER.test", "@xn--mller-kva.test":
            self.assertEqual([m["from"] for m in me.items(base + "/deleted/messages?search=" + words)], senders)

    def test_a_removed_copy_does_not_hide_the_users_own(self):
        user, me, base = self.own("partly")
        self.deliver(user, b"From: a@far.test\r\nSubject: twice\r\n\r\nText.\r\n")
        self.file(user, "INBOX", "Archive")
        self.server.ctl("mail", "expunge", user, "--from", "a@far.test", "--since", "1h", "--mailbox", "Archive")
        self.assertEqual([m["mailbox"] for m in me.items(base + "/deleted/messages")], ["INBOX"])

    def test_deleted_mail_is_searched_and_listed_newest_first(self):
        user, me, base = self.own("searching")
        self.lose(user, "INBOX", "=?utf-8?q?Gr=C3=BCne_Rechnung?=", "two", "Rechnung")
        self.lose(user, "Sent", "four", "Re: Rechnung")

        def subjects(**query):
            return [m["subject"] for m in me.items(base + "/deleted/messages?" + urllib.parse.urlencode(query))]
        for limit in 1, 2, 100:
            self.assertEqual(subjects(newest_first="true", limit=limit), subjects()[::-1])
            self.assertEqual(subjects(newest_first="true", limit=limit, search="rechnung"), ["Re: Rechnung", "Rechnung", "Grüne Rechnung"])
        self.assertEqual([subjects(search=words) for words in ("GRÜNE  ann@far", "two four")], [["Grüne Rechnung"], []])
        self.assertEqual([len(subjects(newest_first="true", **{bound: "1h"})) for bound in ("since", "until")], [5, 0])
        self.assertEqual(me.get(base + "/deleted/messages?search=" + "x" * 1001, want=422)["field"], "search")

    def test_a_restore_names_the_present_folder_and_subscribes_to_one_that_it_creates(self):
        user, me, base = self.own("folders")
        client = self.wire_imap(user)
        for folder in "Taxes", "Old":
            client.must("CREATE " + folder)
            self.lose(user, folder, "one")
        client.must("DELETE Taxes")
        client.must("RENAME Old New")
        self.assertEqual(sorted(me.post(base + "/undelete", {})["mailboxes"]), ["New", "Taxes"])
        subscribed = b"".join(client.must('LSUB "" *'))
        self.assertEqual([name in subscribed for name in (b"Taxes", b"New")], [True, False])

    def test_administrators_bring_mail_back_without_seeing_it_and_within_the_quota(self):
        user, me, base = self.own("helped")
        admin = self.api.token("domain", scope=DOMAIN)
        self.lose(user, "INBOX", "private")
        for client in admin, self.provider:
            client.get(base + "/deleted/messages", want=403)
            client.post(base + "/undelete", {"list": True}, want=403)
        self.operator.post(base + "/undelete", {"list": True}, want=422)
        self.server.ctl("user", "quota", user, "1")
        self.assertIn("quota is too small", admin.post(base + "/undelete", {}, want=409)["detail"])
        self.server.ctl("user", "quota", user, "0")
        self.assertEqual(admin.get(base + "/deleted")["messages"], 1)
        self.assertEqual(admin.post(base + "/undelete", {"into": "Found"}), {"found": 1, "restored": 1})
        self.assertEqual(self.count(user, "Found"), 1)


if __name__ == "__main__":
    case.main()
