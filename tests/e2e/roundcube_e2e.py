"""deploy/docs/operating/roundcube.md, followed as it stands: Debian's Roundcube under PHP's own web server.
`Webmail` uses it by HTTP as a browser does, `SingleSignOn` also with an OAuth issuer, and `InChromium` with the mouse."""
# Covers: deploy/integrations/roundcube/** frontend/managesieve

import email.message
import http.client
import http.cookies
import json
import re
import smtplib
import subprocess
import tempfile
import urllib.parse

import issuer
import machine
from certificates import Authority
from chromium import Chromium
from machine import PASSWORD, add_lines, sh
from polling import eventually
from reports import wait_inbox

HOME, CAFE, GUESSER = "198.51.100.1", "2001:db8::2", "198.51.100.3"
PORT = 8080
FAILURES_MAX = 3
# What dbconfig-common writes. Roundcube makes the tables itself.
DATABASE = "<?php $dbtype = 'sqlite3'; $basepath = '/var/lib/roundcube/temp'; $dbname = 'database';\n"


class Browser:
    def __init__(self, source):
        self.source, self.cookies, self.token = source, http.cookies.SimpleCookie(), ""

    def ask(self, query, form=None, headers=(), path="/"):
        """The page, after redirects; or the URL of another site to which they lead."""
        c = http.client.HTTPConnection("::1" if ":" in self.source else "127.0.0.1", PORT, source_address=(self.source, 0))
        c.request("POST" if form else "GET", f"{path}?{query}", form and urllib.parse.urlencode(form | {"_token": self.token}),
                  {"Cookie": "; ".join(f"{k}={v.value}" for k, v in self.cookies.items()), "X-Roundcube-Request": self.token,
                   "Content-Type": "application/x-www-form-urlencoded", **dict(headers)})
        with c.getresponse() as r:
            page = r.read().decode()
        for cookie in r.headers.get_all("Set-Cookie", []):
            self.cookies.load(cookie)
        if r.status == 302 and r.headers["Location"].startswith("https:"):
            return r.headers["Location"]
        if r.status == 302:
            return self.ask(r.headers["Location"].partition("?")[2])
        if token := re.search(r'"request_token":"(\w+)"', page):
            self.token = token[1]
        return page

    def log_in(self, user, password=PASSWORD, headers=()):
        self.ask("_task=login")
        page = self.ask("_task=login", {"_action": "login", "_user": f"{user}@example.test", "_pass": password}, headers)
        return '"task":"mail"' in page

    def subjects(self, folder, action="list"):
        script = json.loads(self.ask(f"_task=mail&_remote=1&_mbox={folder}&_action={action}"))["exec"]
        return [json.loads(s) for s in re.findall(r'add_message_row\(\d+,\{"subject":("(?:[^"\\]|\\.)*")', script)]

    def sorted_subjects(self, folder, order):
        """Roundcube takes the order from a preference. Its earlier versions take it from the request for the list."""
        self.ask("_task=utils&_action=save-pref&_remote=1", {"_name": "list_params", "_value[sort]": order})
        return self.subjects(folder, f"list&_sort={order}")

    def send(self, to, subject, text):
        page = self.ask("_task=mail&_action=compose")
        form = {"_id": re.search(r'"compose_id":"(\w+)"', page)[1], "_from": re.search(r'<select name="_from".*?value="(\d+)"', page, re.S)[1]}
        return self.ask("_task=mail&_action=send&_framed=1", form | {"_to": to, "_subject": subject, "_message": text})

    def save_filter(self, page, form):
        """Opens the filters, as one must before saving, and returns the answer to the form."""
        self.ask("_task=settings&_action=plugin.managesieve")
        return self.ask(f"_task=settings&_action=plugin.managesieve-{page}", form)


class Roundcube(machine.PageCase):
    page = "roundcube.md"
    packages = ("roundcube-core", "roundcube-sqlite3", "roundcube-plugins", "php-net-sieve")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        add_lines(machine.CONFIG, f"auth.failures_per_minute_ip: {FAILURES_MAX}\n")
        with open("/etc/roundcube/debian-db.php", "w") as f:
            f.write(DATABASE)
        cls.follow("Set it up")
        cls.follow("Filters, vacation replies and forwarding")
        cls.follow("Shared folders")
        add_lines("/etc/roundcube/config.inc.php", "$config['imap_debug'] = true;\n")
        cls.add_users(*cls.users)
        cls.add_addresses(HOME, CAFE, GUESSER)
        subprocess.Popen(["php", "-q", "-S", f"[::]:{PORT}", "-t", "/var/lib/roundcube/public_html"], user="www-data", group="www-data")
        machine.wait_port(PORT)
        cls.addClassCleanup(lambda: print(sh("tail -n 50 /var/log/roundcube/errors.log", check=False)))

    def tearDown(self):
        self.assertEqual(re.findall(r"S: A\d+ BAD.*", sh("cat /var/log/roundcube/imap.log")), [])


class Webmail(Roundcube):
    users = ("alice", "bob", "carol", "dave", "erin", "frank", "grace", "heidi", "ivan", "judy")

    def logged_in(self, user, source=HOME):
        browser = Browser(source)
        self.assertTrue(browser.log_in(user))
        return browser

    def deliver(self, user, subject, attachment):
        message = email.message.EmailMessage()
        message["From"], message["To"], message["Subject"] = "friend@far.test", f"{user}@example.test", subject
        message.set_content("Schöne Grüße")
        message.add_attachment(attachment, filename="notes.txt")
        with smtplib.LMTP("127.0.0.1", 2424) as c:
            c.send_message(message)

    def test_a_user_lists_reads_searches_and_deletes_mail(self):
        self.deliver("alice", "Köln", "long notes " * 100)
        self.deliver("alice", "Bonn", "second notes")
        alice = self.logged_in("alice")
        self.assertEqual(sorted(alice.subjects("INBOX")), ["Bonn", "Köln"])
        self.assertEqual(alice.sorted_subjects("INBOX", "size_DESC"), ["Köln", "Bonn"])
        self.assertIn("Schöne Grüße", alice.ask("_task=mail&_action=show&_mbox=INBOX&_uid=1"))
        self.assertEqual(alice.ask(f"_task=mail&_action=get&_mbox=INBOX&_uid=2&_part=2&_download=1&_token={alice.token}").strip(), "second notes")
        self.assertEqual(alice.subjects("INBOX", "search&_headers=subject&_q=k%C3%B6ln"), ["Köln"])
        alice.ask("_task=mail&_action=move&_remote=1", {"_mbox": "INBOX", "_uid": "1", "_target_mbox": "Trash"})
        self.assertEqual((alice.subjects("INBOX"), alice.subjects("Trash")), (["Bonn"], ["Köln"]))

    def test_what_a_user_sends_arrives_and_lies_in_sent(self):
        bob = self.logged_in("bob", CAFE)
        self.assertIn("Message sent successfully", bob.send("carol@example.test", "Grüße", "from the café"))
        message, = wait_inbox(self.imap("carol"))
        self.assertEqual((message["From"], message["Subject"], message.get_content().strip()), ("bob@example.test", "Grüße", "from the café"))
        self.assertEqual(bob.subjects("Sent"), ["Grüße"])
        eventually(lambda: f'"user":"bob@example.test","ip":"127.0.0.1","origin":"{CAFE}"' in self.follow("See who logs in", check=False), "the log line")

    def test_a_user_files_mail_is_absent_and_forwards(self):
        """One user does all three, since an account's first script takes seconds."""
        erin, frank = self.logged_in("erin"), self.logged_in("frank")
        rule = {"_name": "Rechnungen für mich", "_fid": "", "_enabled": "1", "_join": "allof", "_header[0]": "subject", "_rule_op[0]": "contains",
                "_rule_target[0][]": "Gebühr", "_action_type[0]": "fileinto", "_action_mailbox[0]": "Archive"}
        self.assertIn("Filter saved successfully", erin.save_filter("save&_framed=1", rule))
        self.deliver("erin", "Ihre Gebühr", "notes")
        self.deliver("erin", "Hallo", "notes")
        self.assertEqual((erin.subjects("Archive"), erin.subjects("INBOX")), (["Ihre Gebühr"], ["Hallo"]))

        page = erin.save_filter("saveraw&_framed=1", {"_set": "roundcube", "rawsetcontent": "keep;\r\nfrobnicate;\r\n"})
        self.assertRegex(page, r'"sieve_errors":\[\{"line":"2","msg":" column 1: [^}]*frobnicate')
        self.assertIn(rule["_name"], erin.ask("_task=settings&_action=plugin.managesieve"))

        absence = {"vacation_status": "on", "vacation_subject": "Verreist", "vacation_reason": "Zurück im Mai.", "vacation_interval": "7",
                   "vacation_action": "keep", "vacation_datefrom": "2020-01-01", "vacation_dateto": "2099-01-01"}
        self.assertIn("saved successfully", erin.save_filter("vacation&_remote=1", absence))
        frank.send("erin@example.test", "Frage", "Kommst du?")
        reply, = wait_inbox(self.imap("frank"))
        self.assertEqual((reply["Subject"], reply.get_content().strip()), ("Verreist", "Zurück im Mai."))

        forward = {"forward_status": "on", "forward_action": "copy", "action_target": "frank@example.test"}
        self.assertIn("saved successfully", erin.save_filter("forward&_remote=1", forward))
        self.deliver("erin", "Weiter", "notes")
        self.assertEqual(wait_inbox(self.imap("frank"), 2)[1]["Subject"], "Weiter")
        self.assertIn("Weiter", erin.subjects("INBOX"))

    def test_a_user_reads_and_sorts_a_shared_folder(self):
        self.deliver("grace", "Zürich", "notes")
        self.deliver("grace", "Äpfel", "notes")
        grace, heidi = self.logged_in("grace"), self.logged_in("heidi")
        name = "Other Users/grace@example.test/INBOX"
        folder = urllib.parse.quote(name)
        self.assertNotIn(name, heidi.ask("_task=settings&_action=folders"))
        grant = {"_act": "save", "_user": "heidi@example.test", "_acl": "lrs", "_mbox": "INBOX"}
        self.assertIn("confirmation", grace.ask("_task=settings&_action=plugin.acl&_remote=1", grant))
        self.assertIn(name, heidi.ask("_task=settings&_action=folders"))
        heidi.ask("_task=settings&_action=subscribe&_remote=1", {"_mbox": name})
        self.assertIn(folder.replace("/", "%2F"), heidi.ask("_task=mail").replace("+", "%20"))
        self.assertEqual(heidi.sorted_subjects(folder, "subject_ASC"), ["Äpfel", "Zürich"])
        self.assertIn("UID SORT (SUBJECT)", sh("cat /var/log/roundcube/imap.log"))
        self.assertIn("Schöne Grüße", heidi.ask(f"_task=mail&_action=show&_mbox={folder}&_uid=1"))
        heidi.ask("_task=mail&_action=delete&_remote=1", {"_mbox": name, "_uid": "1", "_from": ""})
        self.assertEqual(sorted(grace.subjects("INBOX")), ["Zürich", "Äpfel"])

    def test_a_user_with_the_dot_as_separator_reads_a_shared_folder(self):
        self.deliver("ivan", "Zürich", "notes")
        sh("pillarbox ctl user namespace judy@example.test --prefix INBOX. --separator .; pillarbox ctl share add ivan@example.test judy INBOX")
        judy, name = self.logged_in("judy"), "Other Users.ivan@example^test.INBOX"
        self.assertIn(name, judy.ask("_task=settings&_action=folders"))
        judy.ask("_task=settings&_action=subscribe&_remote=1", {"_mbox": name})
        self.assertIn(urllib.parse.quote(name), judy.ask("_task=mail").replace("+", "%20"))
        for written in name, name.replace("^", "/"):
            self.assertEqual(judy.subjects(urllib.parse.quote(written)), ["Zürich"])

    def test_wrong_passwords_lock_out_the_guesser_and_not_the_webmail(self):
        for n in range(FAILURES_MAX + 1):
            self.assertFalse(Browser(GUESSER).log_in(f"guess{n}", "wrong", {"X-Forwarded-For": HOME}))
        self.assertFalse(Browser(GUESSER).log_in("dave"))
        self.logged_in("dave")


class SingleSignOn(Roundcube):
    users = ("alice", "bob")

    @classmethod
    def setUpClass(cls):
        issuer.skip_unless_available()
        super().setUpClass()
        authority = Authority(cls.enterClassContext(tempfile.TemporaryDirectory()))
        sh(f"echo 127.0.0.1 sso.example.test >>/etc/hosts; cat {authority.ca} >>/etc/ssl/certs/ca-certificates.crt; systemctl restart pillarbox")
        cls.issuer = issuer.Issuer(authority, "sso.example.test", 443, "SECRET")
        cls.follow("Single sign-on")

    def sign_on(self, address):
        browser = Browser(HOME)
        self.assertIn("_action=oauth", browser.ask("_task=login"))
        back = self.issuer.authorize(browser.ask("_task=login&_action=oauth"), address)
        return browser, browser.ask(back.partition("?")[2], path=urllib.parse.urlsplit(back).path)

    def test_a_user_without_a_password_reads_sends_and_filters(self):
        sh("pillarbox ctl user passwd alice@example.test --none")
        alice, page = self.sign_on("alice@example.test")
        self.assertIn('"task":"mail"', page)
        self.assertIn("Message sent successfully", alice.send("bob@example.test", "by token", "text"))
        self.assertEqual(wait_inbox(self.imap("bob"))[0]["From"], "alice@example.test")
        self.assertEqual(alice.subjects("Sent"), ["by token"])
        forward = {"forward_status": "on", "forward_action": "copy", "action_target": "bob@example.test"}
        self.assertIn("saved successfully", alice.save_filter("forward&_remote=1", forward))

    def test_a_user_of_another_domain_stays_out(self):
        sh("pillarbox ctl domain add other.test --no-dkim; pillarbox ctl user add carol@other.test")
        self.assertNotIn('"task":"mail"', self.sign_on("carol@other.test")[1])
        eventually(lambda: "has no issuer" in machine.journal("pillarbox"), "the log line")


class InChromium(Roundcube):
    """Run by hand, since it times out on a machine that is very busy."""

    packages = Roundcube.packages + ("chromium",)
    users = ("alice", "bob", "carol")
    # In the order of arrival: the sender's name, the subject, the day in the Date field, and the message that it answers.
    MAIL = (("Sales", "Offer for Zürich", 3, None), ("Übersetzung", "banana prices", 1, None), ("Billing", "Re: Offer for Zürich", 5, 0),
            ("Warehouse", "Äpfel", 4, None), ("Accounts", "A new subject", 6, 2), ("Support", "Fwd: Cherries", 2, None))

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.browser = Chromium()
        cls.addClassCleanup(cls.browser.close)

    def tearDown(self):
        self.browser.screenshot("roundcube-end-of-" + self._testMethodName)
        self.assertEqual(re.findall(r"S: A\d+ (?:BAD|NO).*", sh("cat /var/log/roundcube/imap.log")), [])

    def deliver(self, user):
        with smtplib.LMTP("127.0.0.1", 2424) as c:
            for number, (sender, subject, day, parent) in enumerate(self.MAIL):
                message = email.message.EmailMessage()
                message["From"], message["To"], message["Subject"] = f"{sender} <{number}@far.test>", f"{user}@example.test", subject
                message["Date"], message["Message-ID"] = f"{day} Mar 2025 10:00 +0000", f"<{number}@far.test>"
                if parent is not None:
                    message["References"] = f"<{parent}@far.test>"
                message.set_content("Schöne Grüße")
                message.add_attachment(bytes(range(256)) * 200, "application", "octet-stream", filename="list.bin")
                c.send_message(message)

    def log_in(self, user):
        self.browser.call("Network.clearBrowserCookies")
        self.browser.open(f"http://127.0.0.1:{PORT}/")
        self.browser.fill("#rcmloginuser", f"{user}@example.test")
        self.browser.fill("#rcmloginpwd", PASSWORD)
        self.browser.click("#rcmloginsubmit")
        self.browser.find("#mailboxlist")

    def must_list(self, *numbers):
        """The list shows these messages of MAIL, in this order."""
        shown = "!rcmail.busy && $('#messagelist tr.message:visible span.subject a').get().map(a => a.innerText)"
        eventually(lambda: self.browser.value(shown) == [self.MAIL[n][1] for n in numbers], f"the messages {numbers}")

    def set_list_options(self, column, order, mode="list"):
        self.browser.click("#layout-list a.options")
        self.browser.find(".ui-dialog select")
        for name, choice in (("sort_col", column), ("sort_ord", order), ("mode", mode)):
            self.browser.value(f"$('.ui-dialog select[name={name}]').val('{choice}')")
        self.browser.click(".ui-dialog button.mainaction")

    def open_folder_settings(self):
        self.browser.click("#taskmenu a.settings")
        self.browser.click("#settings-menu a", "Folders")

    def test_a_user_sees_the_quota_sorts_and_follows_threads(self):
        sh("pillarbox ctl user quota carol@example.test 1MiB")
        self.deliver("carol")
        self.log_in("carol")
        self.browser.find("#quotadisplay", "41%")
        for column, order, numbers in (("date", "DESC", (4, 2, 3, 0, 5, 1)), ("from", "ASC", (4, 2, 0, 5, 1, 3)), ("subject", "ASC", (4, 3, 1, 5, 0, 2))):
            self.set_list_options(column, order)
            self.must_list(*numbers)
            self.browser.screenshot("roundcube-by-" + column)
        self.set_list_options("date", "ASC", "threads")
        self.must_list(1, 5, 3, 0)
        self.browser.click("#layout-list a.threads")
        self.browser.click("#threadselect-menu a", "Expand All")
        self.must_list(1, 5, 3, 0, 2, 4)
        self.assertEqual(self.browser.value("[1, 3, 5].map(uid => rcmail.message_list.rows[uid].depth)"), [0, 1, 2])
        self.browser.click("#messagelist span.subject a", "A new subject")
        self.browser.find("#messagebody", "Schöne Grüße")
        self.browser.screenshot("roundcube-threads")
        commands = sh("grep ' C: ' /var/log/roundcube/imap.log")
        for command in ("GETQUOTAROOT", r"SORT .*\(DATE\)", r"SORT .*\(DISPLAYFROM\)", r"SORT .*\(SUBJECT\)", "THREAD REFS"):
            self.assertRegex(commands, command)

    def test_a_user_shares_a_folder_and_the_guest_reads_and_moves_mail(self):
        self.deliver("alice")
        self.log_in("alice")
        self.open_folder_settings()
        self.browser.click("#subscription-table a", "Inbox")
        self.browser.click("#acllist-footer a.create")
        self.browser.fill(".ui-dialog #acluser", "bob@example.test")
        for right in ("write", "delete"):  # "read" is on
            self.browser.click(f".ui-dialog label[for=acl{right}]")
        self.browser.click(".ui-dialog button.mainaction")
        self.browser.find("#acltable td", "bob@example.test")
        self.browser.screenshot("roundcube-sharing")

        share = "Other Users/alice@example.test/INBOX"
        self.log_in("bob")
        self.open_folder_settings()
        self.browser.click(f"#subscription-table input[value='{share}'] + label")
        self.browser.find("#messagestack", "subscribed")
        self.browser.screenshot("roundcube-subscribing")
        self.browser.click("#taskmenu a.mail")
        self.browser.click(f"#mailboxlist a[rel='{share}']")
        self.must_list(5, 4, 3, 2, 1, 0)
        self.browser.click("#messagelist span.subject a", "Äpfel")
        self.browser.find("#messagebody", "Schöne Grüße")
        self.browser.screenshot("roundcube-shared-folder")
        self.browser.click("#toolbar-menu a.more")
        self.browser.click("#message-menu a.move")
        self.browser.click("#folder-selector a", "Archive")
        self.must_list(5, 4, 2, 1, 0)
        self.browser.click("#mailboxlist a[rel=Archive]")
        self.must_list(3)
        self.log_in("alice")
        self.must_list(5, 4, 2, 1, 0)


if __name__ == "__main__":
    machine.main(Webmail, SingleSignOn, InChromium)
