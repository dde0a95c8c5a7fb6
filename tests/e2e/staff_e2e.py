#!/usr/bin/env python3
"""`account import --invite` (deploy/docs/operating/staff.md)."""
# Covers: deploy/admin/account_files deploy/admin/verbs/import

import json
import pathlib

import case
import recovery_e2e
from polling import eventually
from recovery_e2e import link_in, parsed
from tenants_e2e import PASSWORD

# Each has Jörg Müller with a private address, and nobody else who is to become a user.
LISTS = [
    ("utf-8-sig", "First name;Last name;E-mail;Department;Private e-mail\r\nJörg;Müller;{user};Sales;{home}\r\n;;;;\r\n"),
    ("cp1252", "sep=;\r\nMitarbeiter 2027\r\nName;Vorname;E-Mail (geschäftlich);E-Mail privat;Department\r\nMüller;Jörg;{user};{home};Einkauf"),
    ("utf-16", 'Name\tDisplay name\tEmail\tPersonal email\tDepartment\r\njm\t"Jörg \nMüller"\t{user}\t{home}\t\r\n'),
    ("utf-8", "Alternate email addresses,Block credential,Department,Display name,First name,Last name,User principal name\n"
              "{home},False,,Jörg Müller,J,M,{user}\n,True,,Gone,,,gone{user}\n,False,,Guest,,,g_x.test#EXT#@t.onmicrosoft.com\n"),
    ("utf-8", "userPrincipalName,surname,mail,givenName,department,accountEnabled,alternateEmailAddress\nj@t.onmicrosoft.com,Müller,{user},Jörg,,True,{home}\n"),
    ("utf-8", "First Name [Required],Last Name [Required],Email Address [Required],Password [Required],Status [READ ONLY],Recovery Email,"
              "Home Secondary Email,Department\nJörg,Müller,{user},****,Active,{home},other@home.test,\nA,B,gone{user},****,Suspended,,,\n"),
]


class Staff(recovery_e2e.Case):
    def by_ctl(self, data, *options):
        path = pathlib.Path(self.server.folder, "staff.csv")
        path.write_bytes(data)
        return json.loads(self.server.ctl("account", "import", str(path), "--json", *options, check=False).stdout)

    def test_lists_as_they_are_saved(self):
        user = f"j@{self.domain}"
        for encoding, text in LISTS:
            with self.subTest(text):
                found = self.by_ctl(text.format(user=user, home=self.home).encode(encoding), "--invite", "--dry-run")
                self.assertEqual((found["problems"], found["users_added"]), ([], 1))
                self.assertEqual(found["invitations"], [{"user": user, "name": "Jörg Müller", "to": self.home, "url": None}])
                self.assertIn("the column 'department' is ignored", str(found["notes"]).lower())
        for text in f"E-mail\n{user}\n", f"E-mail;Department\n{user};Sales\n", f"Name;E-mail\nJ;{user}\n", f"E-Mail;;\n{user};;\n", f"Имя;E-mail\nЯ;{user}\n":
            self.assertIn("--invite", self.by_ctl(text.encode())["problems"][0]["message"])
            self.assertEqual(self.by_ctl(text.encode(), "--invite", "--dry-run")["users_added"], 1)
        self.admin.get(f"/users/{user}", want=404)

    def test_two_people_cannot_have_one_address(self):
        text = f"Name;E-Mail\nAnna Meier;am@{self.domain}\nAnna  Meier;am@{self.domain}\n;am@{self.domain}\nAxel Meier;am@{self.domain}\n"
        (problem,) = self.by_ctl(text.encode(), "--invite", "--dry-run")["problems"]
        self.assertEqual(problem["line"], 5)
        self.assertIn("has another name in line 2", problem["message"])

    def test_the_consoles_export_is_a_staff_list(self):
        keys = "common.address common.name person.last_login common.messages table.used_bytes table.quota_bytes common.disabled users.held".split()
        people = ("a", "'007", 0), ("b", "'t Hart", 0), ("c", "Gone", 1)
        for language in "en", "de":
            texts = json.loads((pathlib.Path(__file__).parents[2] / f"deploy/console/texts/{language}.json").read_bytes())
            lines = [";".join(f'"{texts[key]}"' for key in keys)] + [f'"{local}@{self.domain}";"{name}";;3;9;1024;{off};0' for local, name, off in people]
            found = self.by_ctl("\r\n".join(lines).encode("utf-8-sig"), "--invite", "--dry-run")
            self.assertEqual([i["name"] for i in found["invitations"]], ["007", "'t Hart"])
            for key in "common.messages", "table.quota_bytes":
                self.assertIn(f"the column '{texts[key]}' is ignored", str(found["notes"]))

    def test_each_is_invited_once_and_nobody_who_has_a_password(self):
        bob, eve = f"bob@{self.domain}", f"eve@{self.domain}"
        text = f"Vorname;E-Mail;Passwort;Private E-Mail\nAnn;{self.ann};****;x{self.home}\nBob;{bob};;{self.home}\nEve;{eve};;eve+x@{self.domain}\n"
        request = {"file": text, "invite": True, "update": True, "language": "de"}
        done = self.admin.post("/user-imports", request)
        self.assertEqual([(i["user"], i["to"], i["url"]) for i in done["invitations"]], [(bob, self.home, None), (eve, None, None)])
        self.assertIn("is not mailed", done["notes"][0]["message"])
        self.assertEqual(self.admin.get(f"/users/{bob}")["name"], "Bob")
        letter = parsed(self.remote.wait_messages(1, to=self.home)[0].data).get_content()
        self.assertIn("Postfach", letter)
        (left,) = self.by_ctl(text.encode(), "--invite")["invitations"]
        self.assertNotEqual(link_in(left["url"]), link_in(letter))
        self.admin.patch(f"/users/{eve}", {"password": PASSWORD})
        again = self.admin.post("/user-imports", request)
        self.assertEqual((again["invitations"], again["users_unchanged"]), ([], 3))
        for user in self.ann, eve:
            self.stranger.post("/login", {"address": user, "password": PASSWORD}, 200)

    def mailboxes(self):
        """The number of messages of each user, by the local part."""
        return {u["user"].split("@")[0]: self.admin.get(f"/users/{u['user']}")["used_messages"] for u in self.admin.items("/users")}

    def aliases(self):
        return {a["alias"].split("@")[0]: [target.split("@")[0] for target in a["targets"]] for a in self.admin.items("/aliases")}

    def numbered(self, *names):
        rows = (f"{n};{name.title()};{name}@{self.domain};{{PLAIN}}{PASSWORD};{name}.x@{self.domain}\n" for n, name in enumerate(names, 1))
        return "ID;Name;E-mail;Password;Alias\n" + "".join(rows)

    def test_renumbered_rows_move_no_mailbox(self):
        self.admin.post("/user-imports", {"file": self.numbered("carl", "dora", "eve"), "invite": True})
        self.deliver(f"carl@{self.domain}", b"Subject: for Carl\r\n\r\n")
        request = {"file": self.numbered("bea", "carl", "dora"), "staff": True, "update": True, "prune_aliases": True}
        self.assertIn("more than 5 %", self.admin.post("/user-imports", request, 409)["detail"])
        done = self.admin.post("/user-imports", {**request, "force": True})
        self.assertEqual([done[key] for key in ("users_added", "users_unchanged", "aliases_removed")], [1, 2, 1])
        self.assertEqual(self.aliases(), {"bea.x": ["bea"], "carl.x": ["carl"], "dora.x": ["dora"]})
        # No id was stored, so even a panel's options find nothing to follow.
        self.admin.post("/user-imports", {"file": self.numbered("dora", "bea", "carl"), "update": True, "prune": True, "force": True})
        self.assertEqual(self.mailboxes(), {"ann": 0, "bea": 0, "carl": 1, "dora": 0, "eve": 0})

    def test_a_user_with_another_stored_id_is_left_alone(self):
        self.admin.post("/user-imports", {"file": self.numbered("carl", "dora")})
        self.deliver(f"carl@{self.domain}", b"Subject: for Carl\r\n\r\n")
        for staff in True, False:
            request = {"file": self.numbered("bea", "carl", "dora"), "staff": staff, "update": True, "prune_aliases": True, "force": True}
            self.assertEqual(self.admin.post("/user-imports", request)["users_differing"], 2)
            self.assertEqual(self.mailboxes(), {"ann": 0, "bea": 0, "carl": 1, "dora": 0})

    def test_the_options_of_a_panel_do_not_follow_row_numbers(self):
        self.admin.post("/user-imports", {"file": self.numbered("carl", "dora")})
        self.deliver(f"carl@{self.domain}", b"Subject: for Carl\r\n\r\n")
        options = {"update": True, "prune": True, "force": True}
        inserted = self.numbered("bea", "carl", "dora")
        with_commas = [self.numbered(*names).replace(";", ",") for names in (["bea", "carl", "dora"], ["dora"], ["dora", "carl"], ["emil", "dora"])]
        for text in inserted, inserted.replace("Name", "Room"), *with_commas:
            self.assertEqual(self.admin.post("/user-imports", {"file": text, **options}, 422)["code"], "renumbered_rows")
        self.admin.post("/user-imports", {"file": inserted, "skip_columns": ["id"], **options})
        self.assertEqual(self.mailboxes(), {"ann": 0, "bea": 0, "carl": 1, "dora": 0})
        renamed = self.numbered("carl", "dora").replace("Carl;carl@", "Carl Meier;meier@")
        self.admin.post("/user-imports", {"file": renamed, **options}, 422)
        self.admin.post("/user-imports", {"file": renamed, "trust_ids": True, **options})
        self.assertEqual(self.mailboxes(), {"ann": 0, "bea": 0, "meier": 1, "dora": 0})

    def test_row_numbers_are_recognised_with_a_prefix_and_without_names(self):
        def listed(id_format, *names):
            return "ID,E-mail,Password\n" + "".join(f"{id_format % n},{name}@{self.domain},{{PLAIN}}{PASSWORD}\n" for n, name in enumerate(names, 1))
        for id_format, *names in ("%d", "carl", "dora"), ("MA-%03d", "emil", "fay"):
            self.admin.post("/user-imports", {"file": listed(id_format, *names)})
            request = {"file": listed(id_format, "bea", *names), "update": True, "prune": True, "force": True}
            self.assertEqual(self.admin.post("/user-imports", request, 422)["code"], "renumbered_rows")

    def test_plain_text_is_a_password_only_if_the_caller_says_so(self):
        def listed(local, cell):
            return f"Name;E-mail;Password\n{local};{local}@{self.domain};{cell}\n"

        def log_in(local, password, status):
            self.stranger.post("/login", {"address": f"{local}@{self.domain}", "password": password}, status)
        remark = "on maternity leave"
        for options in {"staff": True}, {"staff": True, "scheme": "PLAIN"}, {"scheme": "PLAIN"}:
            (problem,) = self.admin.post("/user-imports", {"file": listed("bob", remark), "dry_run": True, **options})["problems"]
            self.assertRegex(problem["message"], "remark.*`plain_passwords`.*`invite`")
        done = self.admin.post("/user-imports", {"file": listed("bob", remark), "invite": True, "scheme": "PLAIN"})
        self.assertEqual((len(done["invitations"]), [n["line"] for n in done["notes"] if "`plain_passwords`" in n["message"]]), (1, [2]))
        log_in("bob", remark, 401)
        done = self.admin.post("/user-imports", {"file": listed("di", PASSWORD), "invite": True, "plain_passwords": True})
        self.assertEqual(done["invitations"], [])
        log_in("di", PASSWORD, 200)

    def test_a_new_person_does_not_get_the_mail_of_a_reused_address(self):
        user = f"am@{self.domain}"

        def imported(name, password=""):
            return self.admin.post("/user-imports", {"file": f"Name;E-mail;Password\n{name};{user};{password}\n", "invite": True, "update": True})
        imported("Anna Meier")
        self.deliver(user, b"Subject: for Anna\r\n\r\n")
        for name, password in ("Axel Mann", ""), ("Axel Meier", ""), ("Axel Meier", "{PLAIN}" + PASSWORD):
            done = imported(name, password)
            self.assertEqual((done["invitations"], done["users_updated"]), ([], 0))
            self.assertIn("a person with another name", str(done["notes"]))
        self.admin.patch(f"/users/{user}", {"name": "Anna Mann"})
        self.assertEqual([i["name"] for i in imported("Anna Mann")["invitations"]], ["Anna Mann"])

    def test_an_outdated_list_does_not_undo_a_departure(self):
        d = self.domain

        def imported(*rows):
            text = "\n".join(["Name;E-mail;Status;Alias;Ziel", f"Bob;bob@{d};Active;info;", *rows, ""])
            return self.admin.post("/user-imports", {"file": text, "invite": True, "update": True, "prune_aliases": True, "force": True})
        ann = f"Ann;{self.ann};Active;info;"
        imported(ann, f";{self.ann};;;bob@{d}")
        self.admin.post(f"{self.at}/leave", {"forward": [f"bob@{d}"]})
        for rows in [ann], [ann, f";{self.ann};;;{self.home}"], []:
            self.assertEqual("marked as having left" in str(imported(*rows)["notes"]), bool(rows))
            user = self.admin.get(self.at)
            self.assertEqual((user["disabled"], user["forward"], self.aliases()["info"]), (True, [f"bob@{d}"], ["bob"]))
        self.admin.patch(self.at, {"disabled": False})
        imported(ann)
        self.assertCountEqual(self.aliases()["info"], ["ann", "bob"])
        self.admin.post(f"{self.at}/leave", {"remove": True, "forward": []})
        self.assertEqual(imported(ann)["users_added"], 1)

    def test_cells_with_addresses_are_read_as_people_type_them(self):
        d = self.domain
        head = "Name;E-mail;Password;Alias 1;Alias 2;Private e-mail;Forward\n"
        rows = f"Bob;bob@{d};(none);sales, info;shop;mailto:{self.home};\nCy;cy@{d};;Jobs <hr@{d}>;;;smtp:{self.ann}\nDi;di@{d};;k. A.;;;\n"
        done = self.admin.post("/user-imports", {"file": head + rows, "invite": True})
        self.assertEqual([i["to"] for i in done["invitations"]], [self.home, None, None])
        self.assertEqual(self.aliases(), {"sales": ["bob"], "info": ["bob"], "shop": ["bob"], "hr": ["cy"], "cy": ["ann", "cy"]})
        for cell in "#REF!", "see note", f"Smith, Eve <es@{d}>":
            self.admin.post("/user-imports", {"file": f"{head}Eve;eve@{d};;{cell};;;\n", "invite": True}, 422)

    def test_the_aliases_of_a_row_with_a_problem_are_not_pruned(self):
        self.admin.post("/user-imports", {"file": self.numbered("carl", "dora"), "staff": True})
        text = self.numbered("carl", "dora").replace(f"carl.x@{self.domain}", f"carl.x@{self.domain};surplus")
        done = self.admin.post("/user-imports", {"file": text, "staff": True, "update": True, "prune_aliases": True, "force": True, "skip_bad": True})
        self.assertEqual(([p["line"] for p in done["problems"]], sorted(self.aliases())), ([2], ["carl.x", "dora.x"]))

    def test_a_row_with_a_problem_is_skipped_as_a_whole(self):
        def imported(*rows):
            text = "Name;E-mail;Aliases;Quota\n" + "".join(f"{name};{name}@{self.domain};{aliases};{quota}\n" for name, aliases, quota in rows)
            return self.admin.post("/user-imports", {"file": text, "invite": True, "update": True, "prune_aliases": True, "force": True, "skip_bad": True})
        # The alias "ann" is a user already.
        done = imported(("bob", "ann,b,sales", ""), ("gil", "sales,#REF!", ""), ("cy", "sales,c", ""), ("di", "sales", ""), ("eve", "sales", ""))
        self.assertIn(f"bob@{self.domain} is left out, because its alias ann@", str(done["notes"]))
        stored = {"sales": ["cy", "di", "eve"], "c": ["cy"]}
        self.assertEqual((sorted(self.mailboxes()), self.aliases()), (["ann", "cy", "di", "eve"], stored))
        # An existing user whose row is skipped neither gains nor loses an alias.
        imported(("cy", "ann,new", ""), ("di", "sales", "much"), ("eve", "", ""), ("fay", "sales", ""))
        self.assertEqual({alias: sorted(targets) for alias, targets in self.aliases().items()}, {**stored, "sales": ["cy", "di", "fay"]})

    def test_a_person_does_not_become_a_colleagues_alias(self):
        rows = [f"Bob;bob@{self.domain};cy\n", f"Cy;cy@{self.domain};\n"]
        for order in rows, rows[::-1]:
            found = self.by_ctl(("Name;E-mail;Aliases\n" + "".join(order)).encode(), "--invite", "--skip-bad")
            self.assertIn(f"cy@{self.domain} has a row of its own", str(found["problems"]))
            self.assertEqual((sorted(self.mailboxes()), self.aliases()), (["ann"], {}))

    def test_the_first_hundred_problems_are_listed(self):
        for rows in ["no address"] * 5000, [f"x@other{n}.test" for n in range(150)]:
            request = {"file": "\n".join(["E-mail", *rows]), "invite": True}
            found = self.admin.post("/user-imports", {**request, "dry_run": True})
            self.assertEqual([p["line"] for p in found["problems"]], list(range(2, 102)))
            self.assertEqual([n["message"] for n in found["notes"]], ["only the first 100 problems are listed"])
            self.assertIn("more than 100", self.admin.post("/user-imports", request, 422)["detail"])
        self.assertEqual(len(self.admin.post("/user-imports", {**request, "skip_bad": True})["problems"]), 150)

    def test_an_export_of_microsoft_365_brings_its_aliases(self):
        d, theirs = self.domain, self.customer()[1]
        text = ("Block credential,Display name,Proxy addresses,User principal name\r\n"
                f"False,Bob Smith,SMTP:bob.smith@{d}+smtp:sales@{d}+smtp:bob@t.onmicrosoft.com+smtp:bob@{theirs}+smtp:bob@old.test,bsmith@{d}\r\n"
                f"True,Info,SMTP:info@{d}+smtp:hello@{d},info@{d}\r\nFalse,Admin,,admin@t.onmicrosoft.com\r\n")
        done = self.admin.post("/user-imports", {"file": text, "invite": True})
        self.assertEqual((self.aliases(), sorted(self.mailboxes())), ({"bsmith": ["bob.smith"], "sales": ["bob.smith"]}, ["ann", "bob.smith"]))
        for words in f"bob@{theirs} is left out", "bob@old.test is left out", "as a team", f"alias hello@{d} is left out", "admin@t.onmicrosoft.com":
            self.assertIn(words, str(done["notes"]))
        self.assertIn("bob@old.test is left out", str(self.by_ctl(text.replace(theirs, d).encode(), "--staff", "--dry-run")["notes"]))
        for local in "bob.smith", "bsmith", "sales":
            self.deliver(f"{local}@{d}", b"Subject: hello\r\n\r\n")
        self.assertEqual(self.mailboxes()["bob.smith"], 3)

    def test_a_person_with_a_forward_gets_a_mailbox_and_an_alias_stays_one(self):
        d = self.domain
        self.admin.put(f"/aliases/sales@{d}", {"targets": [self.ann]})
        request = {"file": f"Name;E-Mail;Passwort;Weiterleitung;Ziel\nBob;bob@{d};-;{self.ann};\nSales;sales@{d};;{self.ann};\nInfo;info@{d};;;{self.ann}\n",
                   "invite": True, "update": True, "scheme": "PLAIN"}
        done = self.admin.post("/user-imports", request)
        self.assertEqual([i["user"] for i in done["invitations"]], [f"bob@{d}"])
        for words in "a copy is kept", f"info@{d} has targets and no password":
            self.assertIn(words, str(done["notes"]))
        self.assertEqual(self.admin.post("/user-imports", request)["aliases_unchanged"], 3)
        for local in "bob", "sales", "info":
            self.deliver(f"{local}@{d}", b"Subject: hello\r\n\r\n")
        eventually(lambda: self.mailboxes() == {"ann": 3, "bob": 1}, "the mail to arrive")

    def test_rows_and_columns_are_skipped(self):
        text = f"Name;Room;E-mail;Status\nBob;1;bob@{self.domain};new\nGuest;2;guest@home.test;new\nEve;3;eve@{self.domain};new\n"
        request = {"file": text, "staff": True, "invite": True, "skip_lines": [4, 3], "skip_columns": ["status"]}
        self.assertIn("cannot be skipped", str(self.admin.post("/user-imports", {**request, "skip_lines": [9], "skip_bad": True, "dry_run": True})))
        self.admin.post("/user-imports", {**request, "skip_lines": [9], "skip_bad": True}, 422)
        done = self.admin.post("/user-imports", request)
        self.assertEqual([(c["column"], c["name"]) for c in done["columns"]], [(1, "Name"), (3, "E-mail"), (4, "Status")])
        self.assertEqual(sorted(self.mailboxes()), ["ann", "bob"])
        self.assertEqual(self.by_ctl(text.encode(), "--invite", "--skip-line", "3", "--skip-column", "4")["users_added"], 1)

    def test_a_list_without_quotas_is_told_where_to_set_one(self):
        self.provider.patch(self.at, {"quota_bytes": "1GiB"})
        self.provider.patch(f"/tenants/{self.tenant}", {"limits": {"quota_bytes": "50GiB"}})
        request = {"file": f"E-mail\nbob@{self.domain}\n", "invite": True}
        customer = self.token("tenant", self.tenant)
        self.assertIn("the domain's settings", customer.post("/user-imports", request, 409)["detail"])
        self.provider.patch(f"/domains/{self.domain}", {"default_quota_bytes": "1GiB"})
        self.assertEqual(customer.post("/user-imports", request)["users_added"], 1)

    def test_a_workbook_is_told_how_to_become_csv(self):
        for start in b"PK\x03\x04\x14\0\x06\0", b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1\0\0":
            self.assertIn("Save As", self.by_ctl(start)["problems"][0]["message"])
            for body in start, {"file": start.decode("latin-1")}:
                self.assertIn("Save As", self.admin.post("/user-imports", body, 422)["detail"])


if __name__ == "__main__":
    case.main()
