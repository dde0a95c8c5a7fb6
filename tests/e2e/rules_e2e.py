#!/usr/bin/env python3
"""Simple rules, with real mail and beside other programs' scripts (deploy/docs/operating/rules.md)."""
# Covers: deploy/admin/verbs/sieve frontend/sieve_host

import concurrent.futures
import email.header
import json

import api
import case
import ports
import rpc_proxy
from pillarbox import DOMAIN
from sieve_e2e import STRANGER, SieveCase, fresh, note

SCRIPT_PUT = 25  # proto/rpc/method_table.h
OWN = "simple-rules"
THEIRS = 'require "fileinto";\r\n# rule:[all]\r\nfileinto "Drafts";\r\n'
ARCHIVE = {"subject": "note", "folder": "Archive"}
SPELLINGS = "müller.test", "xn--mller-kva.test"
# As the release of level 10 stores it.
FORMAT_1 = """# Simple rules, format 1. Once this script is edited, the console only shows it.
require ["comparator-i;unicode-casemap", "copy", "environment", "fileinto", "imap4flags", "mailbox", "special-use"];
if environment :is "vnd.pillarbox.junk" "yes" { stop; }

# name: r
# from: @müller.test
# folder: Archive
# enabled: yes
if allof (header :comparator "i;unicode-casemap" :contains "from" "@müller.test") {
    if mailboxexists "Archive" { fileinto "Archive"; }
    stop;
}
""".replace("\n", "\r\n")


class RulesCase(api.ApiCase, SieveCase):
    def setUp(self):
        super().setUp()
        self.user = self.new_user(fresh(DOMAIN))
        self.at = f"/users/{self.user}"
        self.me = self.api.token("user", self.user)

    def rule(self, name, want=(200, 201), **body):
        return self.me.put(f"{self.at}/rules/{name}", body, want)

    def rules(self):
        return self.me.get(f"{self.at}/rules")

    def write(self, subject="a note", fields="", sender=STRANGER):
        encoded = email.header.Header(subject, "utf-8").encode(linesep="\r\n")
        self.deliver(self.user, note(self.user, fields, sender).replace(b"a note", encoded.encode()), sender)

    def folders(self):
        return {m["mailbox"]: m["messages"] for m in self.me.get(self.at)["mailboxes"] if m["messages"]}

    def scripts(self):
        return {s["name"]: s["active"] for s in self.me.items(f"{self.at}/scripts")}

    def text(self, name):
        return self.me.get(f"{self.at}/scripts/{name}")["text"]

    def other_program(self, name, text, activate=False):
        self.server.ctl("sieve", "put", self.user, "--name", name, "--no-wait", *["--activate"] * activate, stdin=text)


class Usual(RulesCase):
    @classmethod
    def setUpClass(cls):
        port = ports.block()[0]
        cls.proxy = rpc_proxy.Proxy(port)
        cls.addClassCleanup(cls.proxy.stop)
        cls.settings = {**cls.settings, "storage.listen": f"tcp://127.0.0.1:{port}", "sieve.redirects_hour": 2}
        cls.api_settings = {"frontend.storage": f"tcp://127.0.0.1:{cls.proxy.port}"}
        super().setUpClass()

    def test_the_first_rule_that_is_on_and_matches_applies(self):
        self.rule("both", **{"from": "@shop.test"}, subject="BÜCHER", folder="Archive", read=True, flag=True)
        self.rule("either", to="club@", list="garden", any=True, trash=True)
        self.write("Ihre Bücher", "Cc: club@far.test\r\n", "a@shop.test")
        self.write("Ihre Bücher")
        self.write(fields="List-Id: <garden.far.test>\r\n")
        self.assertEqual(self.folders(), {"Archive": 1, "INBOX": 1, "Trash": 1})
        self.assertEqual(self.flags(self.user, "Archive"), {"\\Seen", "\\Flagged"})
        for change, trash, archive in ({"position": 1}, 2, 1), ({"enabled": False}, 2, 2):
            self.me.patch(f"{self.at}/rules/either", change)
            self.write("Ihre Bücher", "Cc: club@far.test\r\n", "a@shop.test")
            self.assertEqual(self.folders(), {"Archive": archive, "INBOX": 1, "Trash": trash})

    def arrives_in(self, field, value):
        """The folder that gets a message with this header field."""
        before = self.folders()
        fields = {"From": STRANGER, "To": self.user, field: value}
        self.deliver(self.user, "".join(f"{name}: {text}\r\n" for name, text in fields.items()).encode() + b"\r\nText\r\n")
        (folder,) = [name for name, n in self.folders().items() if n != before.get(name)]
        return folder

    def test_a_domain_matches_in_both_its_spellings(self):
        for member, field in ("from", "From"), ("to", "Cc"), ("from_is", "From"), ("to_is", "To"), ("list", "List-Id"):
            form = "<sales.{}>" if member == "list" else "sales@{}"
            for written in SPELLINGS:
                self.rule("r", **{member: form.format(written)}, folder="Archive")
                got = [self.arrives_in(field, form.format(domain)) for domain in (*SPELLINGS, "muller.test")]
                self.assertEqual(got, ["Archive", "Archive", "INBOX"], (member, written))
                self.assertEqual(self.rules()["rules"][0][member], form.format(written))

    def test_a_display_name_matches_with_and_without_quotes(self):
        senders = 'Bank Team <info@bank.test>', '"Bank Team" <info@bank.test>', 'Shop <info@bank.test>'
        for text in senders[:2]:
            self.assertEqual(self.rule("r", **{"from": text}, folder="Archive")["rules"][0]["from"], text)
            self.assertEqual([self.arrives_in("From", sender) for sender in senders], ["Archive", "Archive", "INBOX"], text)

    def test_a_star_before_a_domain_stands_for_all_its_addresses(self):
        for member, field in ("from", "From"), ("from_is", "From"), ("to", "To"), ("to_is", "Cc"):
            self.rule("r", **{member: "*@other.test"}, folder="Archive")
            self.assertEqual([self.arrives_in(field, a) for a in ("x@other.test", "x@another.test")], ["Archive", "INBOX"], member)

    def test_a_star_before_a_dot_stands_for_all_subdomains(self):
        for text in "*.other.test", "*@*.other.test":
            self.rule("r", **{"from": text}, folder="Archive")
            self.assertEqual([self.arrives_in("From", a) for a in ("x@news.other.test", "x@another.test")], ["Archive", "INBOX"], text)

    def test_no_other_spelling_widens_a_rule(self):
        for text, sender in ("xn--mller-kva", "Müller <a@far.test>"), ("\u00ad", "a@far.test"):
            self.rule("r", **{"from": text}, folder="Archive")
            self.assertEqual(self.arrives_in("From", sender), "INBOX", text)

    def test_an_exact_address_matches_nobody_else(self):
        self.rule("ann", from_is='"ann"@z.test', trash=True)
        self.rule("shop", to_is="@shop.test", folder="Archive")
        for field, value, folder in (("From", "Ann <ANN@Z.test>", "Trash"), ("From", "hoffmann@z.test", "INBOX"), ("From", "ann@z.test.far.test", "INBOX"),
                                     ("From", '"ann@z.test" <eve@far.test>', "INBOX"), ("Cc", "a@far.test, b@shop.test", "Archive"),
                                     ("Cc", "b@my.shop.test", "INBOX")):
            self.assertEqual(self.arrives_in(field, value), folder, value)
        for text in "ann", "Ann <ann@z.test>", "@", "a@z.test, b@z.test":
            self.assertEqual(self.rule("bad", 422, from_is=text, trash=True)["field"], "from_is")

    def test_a_script_of_format_1_is_still_rules_and_gets_both_spellings_when_it_is_saved(self):
        self.other_program(OWN, FORMAT_1)
        self.assertEqual([(r["name"], r["from"]) for r in self.me.post(f"{self.at}/activate-rules", {})["rules"]], [("r", "@müller.test")])
        self.assertEqual(self.scripts(), {OWN: True})
        self.assertIn('["@müller.test", "@xn--mller-kva.test"]', self.text(OWN))
        self.rule("r", **ARCHIVE)
        self.assertIn("format 1.", self.text(OWN))

    def test_texts_stay_texts(self):
        texts = ['") { discard; } #', "back\\slash\\", "${hex:41}${1}", "a*e?", "# name: x /*"]
        for n, text in enumerate(texts):
            self.rule(n, rename=text, subject=text, folder=f'Bü"ro\\ ${{x}}/{n}', create=True)
        self.assertEqual([(r["name"], r["subject"]) for r in self.rules()["rules"]], list(zip(texts, texts)))
        for subject in [*texts, "A note, backslash"]:
            self.write(subject)
        self.assertEqual(self.folders(), {"INBOX": 1, **{f'Bü"ro\\ ${{x}}/{n}': 1 for n in range(len(texts))}})
        for member, text in (("subject", "a\r\ndiscard;"), ("subject", " "), ("subject", "x" * 501), ("rename", "a\nb"), ("folder", "a/../b"),
                             ("folder", "Other Users/a@b.test/x"), ("forward", "ann@gmail"), ("forward", self.user), ("trash", True)):
            self.rule("bad", 422, **{**ARCHIVE, "create": True, member: text})

    def test_folders_are_found_in_each_namespace_and_after_a_change_of_it(self):
        for n, (prefix, separator) in enumerate([("INBOX.", "."), ("", "."), ("INBOX/", "/"), ("", "/")]):
            self.operator.put(f"{self.at}/namespace", {"prefix": prefix, "separator": separator})
            self.assertEqual(len(self.rule(n, subject="note", folder="Lists/v1.2", create=True)["rules"]), n + 1)
            self.write()
        self.assertEqual(self.folders(), {"Lists/v1.2": 4})

    def test_mail_stays_in_the_inbox_when_its_folder_is_gone(self):
        self.rule("r", subject="note", folder="Orders", create=True, flag=True)
        self.rule("t", subject="ads", trash=True)
        client = self.imap(self.user)
        self.ok(client.rename("Orders", "Trash/Orders"))
        self.write()
        for folder in "Trash/Orders", "Trash":
            self.ok(client.delete(folder))
        self.write()
        self.write("ads")
        self.assertEqual((self.folders(), self.flags(self.user, "INBOX")), ({"INBOX": 2, "Trash": 1}, {"\\Flagged"}))
        self.assertTrue(self.rules()["rules"][0]["folder_missing"])

    def test_the_away_reply_the_forward_junk_and_the_limit_on_redirects_hold(self):
        sender, copy, forward = fresh(), fresh(), fresh()
        self.me.put(f"{self.at}/vacation", {"text": "Away."})
        self.me.put(f"{self.at}/forward", {"targets": [forward]})
        self.me.put(f"{self.at}/senders", {"blocked": ["ads@shop.test"]})
        self.rule("r", **ARCHIVE, forward=copy)
        self.deliver(self.user, note(self.user, author="ads@shop.test"))
        self.assertEqual((self.folders(), self.left(copy)), ({"Junk": 1}, []))
        before = len(self.left(forward))
        for _ in range(3):
            self.write(sender=sender)
        self.assertEqual([len(self.left(a)) for a in (sender, copy, forward)], [1, 2, before + 3])
        self.assertEqual(self.folders()["Archive"], 3)

    def test_another_programs_script_gives_way_only_when_it_is_named(self):
        self.other_program("roundcube", THEIRS, activate=True)
        self.assertEqual(self.rule("r", **ARCHIVE)["other_script"], "roundcube")
        for body in {}, {"instead_of": "another"}:
            self.assertEqual(self.me.post(f"{self.at}/activate-rules", body, 409)["code"], "script_active")
        self.write()
        self.me.post(f"{self.at}/activate-rules", {"instead_of": "roundcube"})
        self.write()
        self.assertEqual((self.folders(), self.text("roundcube")), ({"Drafts": 1, "Archive": 1}, THEIRS))

    def overtaken(self, change):
        """Saves a rule, whose write reaches storage only after the change."""
        sent = []
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            with self.proxy.holding(SCRIPT_PUT, b"name: late", lambda: sent.append(pool.submit(self.rule, "late", **ARCHIVE))):
                change()
            return [r["name"] for r in sent[0].result()["rules"]]

    def test_a_script_that_is_activated_meanwhile_stays_active(self):
        self.overtaken(lambda: self.other_program("roundcube", THEIRS, activate=True))
        self.assertEqual(self.scripts(), {"roundcube": True, OWN: False})

    def test_our_script_is_left_alone_once_it_is_edited_even_meanwhile(self):
        self.rule("r", **ARCHIVE)
        edited = self.text(OWN).replace('fileinto "Archive"', 'fileinto "Drafts"')
        self.assertEqual(self.overtaken(lambda: self.other_program(OWN, edited)), ["late"])
        self.assertEqual((self.scripts(), self.text(OWN)), ({OWN: True, f"{OWN}-2": False}, edited))

    def test_two_writers_lose_no_rule_and_an_old_etag_is_refused(self):
        self.rule("r", **ARCHIVE)
        old = {"If-Match": self.me.call("GET", f"{self.at}/rules").headers["ETag"]}
        self.me.patch(f"{self.at}/rules/r", {"read": False}, 200, old)
        names = self.overtaken(lambda: self.server.ctl("rule", "set", self.user, "quick", "--to", "x", "--read", "yes"))
        self.assertEqual(names, ["r", "quick", "late"])
        self.me.patch(f"{self.at}/rules/r", {"read": True}, 412, old)
        self.me.delete(f"{self.at}/rules/r", 412, old)

    def test_exact_conditions_follow_an_alias_domain_that_is_added_later(self):
        self.server.add_domain("müller.test")
        boss, _ = self.new_user("boss@müller.test"), self.new_user("clerk@müller.test")
        self.server.ctl("alias", "add", "staff@müller.test", boss, self.user)
        self.rule("boss", from_is=boss, folder="Archive")
        self.rule("staff", to_is="staff@brand.test", folder="Sent")
        self.rule("firm", from_is="@müller.test", folder="Drafts")
        self.rule("text", to=boss, trash=True)
        self.server.add_domain("brand.test")
        self.server.ctl("domain", "alias", "brand.test", "müller.test")
        self.new_user("clerk@brand.test")
        for field, value, folder in (("From", "The Boss <BOSS@brand.test>", "Archive"), ("From", "boss@far.test", "INBOX"),
                                     ("Cc", "a@far.test, staff@xn--mller-kva.test", "Sent"), ("From", "staff@brand.test", "Drafts"),
                                     ("From", "clerk@brand.test", "INBOX"), ("To", "boss@brand.test", "INBOX"),
                                     ("From", ", ".join(f'"a {n}"@[{n}]' for n in range(60)), "INBOX")):
            self.assertEqual(self.arrives_in(field, value), folder, value)

    def test_a_blocked_address_is_blocked_in_its_alias_domains(self):
        for domain in "first.test", "second.test":
            self.server.add_domain(domain)
        self.server.ctl("domain", "alias", "second.test", "first.test")
        for name in "pest", "bore", "friend":
            self.new_user(f"{name}@first.test")
        self.server.ctl("sender", "block", self.user, "pest@first.test", "bore@second.test", "friend@far.test")
        for sender, folder in ("pest+x@second.test", "Junk"), ("bore@first.test", "Junk"), ("friend@second.test", "INBOX"), ("pest@far.test", "INBOX"):
            self.assertEqual(self.arrives_in("From", sender), folder, sender)


class Rare(RulesCase):
    def test_securing_stops_rules_that_forward_and_no_later_rule_starts_them(self):
        self.rule("r", subject="note", forward="thief@far.test")
        secured = self.operator.post(f"{self.at}/secure", {"password": "another long password"})
        self.assertEqual([s["redirects"] for s in secured["scripts"]], [["thief@far.test"]])
        self.assertFalse(self.operator.put(f"{self.at}/rules/mine", ARCHIVE)["active"])
        self.write()
        self.assertEqual(self.left("thief@far.test"), [])

    def test_the_most_and_longest_rules_fit_and_run(self):
        long = '"' * 500
        for n in range(99):
            self.rule(n, **{"from": long}, to=long, subject=long, list=long, any=True, folder="Drafts")
        self.rule("last", **ARCHIVE)
        self.rule("more", 409, **ARCHIVE)
        self.write()
        self.assertEqual(self.folders(), {"Archive": 1})


class BelowLevel12(RulesCase):
    settings = {"cluster.level_max": "11"}

    def test_format_3_is_not_written(self):
        self.assertEqual(len(self.rule("r", **{"from": "Bank <info@müller.test>"}, folder="Archive")["rules"]), 1)
        self.assertIn("format 2.", self.text(OWN))


class BelowLevel11(RulesCase):
    settings = {"cluster.level_max": "10"}

    def test_only_format_1_is_written(self):
        self.rule("r", **{"from": "@müller.test"}, folder="Archive")
        refused = self.me.call("PUT", f"{self.at}/rules/exact", {"from_is": "ann@z.test", "folder": "Ann", "create": True})
        self.assertEqual((refused.json["code"], self.text(OWN)), ("unsupported", FORMAT_1))
        self.assertNotIn("Ann", [m["mailbox"] for m in self.me.get(self.at)["mailboxes"]])


class BelowLevel10(RulesCase):
    settings = {"cluster.level_max": "9"}

    def test_rules_are_read_and_not_written(self):
        self.assertEqual(self.me.call("PUT", f"{self.at}/rules/r", ARCHIVE).json["code"], "unsupported")
        self.assertEqual((json.loads(self.server.ctl("rule", "list", self.user, "--json").stdout)["rules"], self.scripts()), ([], {}))


if __name__ == "__main__":
    case.main()
