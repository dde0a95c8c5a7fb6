#!/usr/bin/env python3
"""Special folders that are missing, made again, renamed or there twice; and those of an account that has moved in."""
# Covers: storage/apply/** frontend/sieve_host deploy/admin/migration/**

import json
import re

import case
import dovecot
from dns_lab import DnsLab
from mail_import_e2e import FilesCase, Folder
from moving_case import MovingCase, letter
from old_data_e2e import wait_level
from polling import eventually
from queue_case import QueueCase
from wire import Imap

USUAL = {name: name for name in ("Archive", "Drafts", "Junk", "Sent", "Trash")}
REQUIRE = 'require ["fileinto", "mailbox", "special-use", "imap4flags"];'
SPAM = b"From: teller@bank.test\r\nSubject: spam\r\n\r\nHello.\r\n"


def uses(client: Imap) -> dict[str, str]:
    """The folders that have a use, and that."""
    found = (re.match(r'\* LIST \(.*\\(Archive|Drafts|Junk|Sent|Trash)\b.*\) "." "(.*)"', line.decode()) for line in client.must('LIST "" *'))
    return {m[2]: m[1] for m in found if m}


def filled(server, address: str) -> dict[str, int]:
    return {m["mailbox"]: m["messages"] for m in json.loads(server.ctl("user", "show", address, "--json").stdout)["mailboxes"] if m["messages"]}


class Local(QueueCase):
    @classmethod
    def setUpClass(cls):
        dns = DnsLab('_dmarc.bank.test TXT "v=DMARC1; p=quarantine"\n')
        cls.addClassCleanup(dns.close)
        cls.settings = {"dns.servers": dns.settings()["dns.servers"], "storage.text_index": "false", "submission.sent_copy": "true"}
        super().setUpClass()
        wait_level(cls.server)

    def user(self, *commands, script=""):
        address = self.new_user(f"u{len(self.server.passwords)}")
        if script:
            self.server.ctl("sieve", "put", address, "--activate", "--no-wait", stdin=REQUIRE + script)
        client = self.wire_imap(address)
        for command in commands:
            client.must(command)
        return address, client

    def test_a_folder_that_is_made_again_has_its_use(self):
        _, c = self.user(*(f"DELETE {name}" for name in USUAL), "CREATE Trash", "CREATE Archive/2024", "CREATE x", "RENAME x Drafts",
                         'CREATE "Sent Items"', "CREATE Sent", "CREATE Old/Junk")
        self.assertEqual(uses(c), {"Trash": "Trash", "Archive": "Archive", "Drafts": "Drafts", "Sent Items": "Sent"})

    def test_a_use_follows_a_rename_until_the_usual_name_is_back_and_ends_in_trash(self):
        _, c = self.user("RENAME Sent Sent2020", "RENAME Junk Old/Junk")
        self.assertEqual(uses(c).keys() - USUAL.keys(), {"Sent2020", "Old/Junk"})
        c.must("CREATE Sent")
        c.must("RENAME Old Trash/Old")
        self.assertEqual(uses(c).keys(), USUAL.keys() - {"Junk"})
        c.must("RENAME Trash/Old/Junk Junk")
        self.assertEqual(uses(c), USUAL)

    def test_spam_makes_its_folder_with_and_without_a_script(self):
        users = [self.user(command, script=script) for command in ("DELETE Junk", "RENAME Junk Trash/Junk")
                 for script in ("", "keep;", 'addflag "x";', 'fileinto "Missing";')]
        self.assertEqual(self.smtp().sendmail("a@far.test", [address for address, _ in users], SPAM), {})
        for address, c in users:
            eventually(lambda: filled(self.server, address).get("Junk") == 1, f"the spam of {address}")
            self.assertEqual(uses(c), USUAL)
            self.assertEqual(len(c.must('LSUB "" Junk')), 1)

    def test_spam_that_waits_in_the_queue_gets_a_folder_too(self):
        (redirected, first), (scheduled, second) = self.user(), self.user()
        self.server.ctl("domain", "add", "lenient.test", "--no-dkim")
        passer, sender = self.new_user("passer@lenient.test"), self.new_user("sender")
        self.server.ctl("sieve", "put", passer, "--activate", "--no-wait", stdin=f'redirect "{redirected}";')
        self.server.ctl("queue", "stop")
        self.smtp().sendmail("a@far.test", [passer], SPAM)
        self.submission(sender).sendmail(sender, [scheduled], SPAM, ["HOLDFOR=2"])
        first.must("DELETE Junk")
        second.must("RENAME Junk Trash/Junk")
        self.server.ctl("queue", "start")
        for address in redirected, scheduled:
            eventually(lambda: filled(self.server, address).get("Junk") == 1, f"the spam of {address}")

    def test_a_rule_for_spam_finds_or_makes_the_junk_folder(self):
        for command, script, wanted in (("DELETE Junk", r'fileinto :specialuse "\\Junk" "Unwanted";', "Junk"),
                                        ("DELETE Junk", 'fileinto "Spam";', "Spam"), ("DELETE Junk", 'fileinto :create "Junk";', "Junk"),
                                        ("RENAME Junk Trash/Junk", r'fileinto :specialuse "\\Junk" "Junk";', "Junk"),
                                        ("RENAME Junk Werbung", 'fileinto "Junk";', "Werbung")):
            address, c = self.user(command, script=script)
            self.deliver(address, letter("marked"))
            self.assertEqual((filled(self.server, address), uses(c).get(wanted)), ({wanted: 1}, "Junk"), script)

    def test_of_two_folders_with_one_use_the_usual_one_wins(self):
        address, _ = self.user(r'CREATE "Deleted Messages" (USE (\Trash))', script=r'fileinto :specialuse "\\Trash" "INBOX";')
        self.deliver(address, letter("old"))
        self.assertEqual(filled(self.server, address), {"Trash": 1})

    def test_the_senders_copy_makes_sent(self):
        address, c = self.user("DELETE Sent")
        self.submission(address).sendmail(address, ["x@far.test"], f"From: {address}\r\n\r\n".encode())
        self.assertEqual((filled(self.server, address), uses(c)), ({"Sent": 1}, USUAL))

    def test_spam_stays_out_of_a_folder_that_has_become_trash_with_junk_below_it(self):
        address, c = self.user("DELETE Trash", "RENAME Junk Old/Junk", "RENAME Old Trash")
        self.smtp().sendmail("a@far.test", [address], SPAM)
        self.assertEqual((filled(self.server, address), uses(c)), ({"Junk": 1}, USUAL))

    def test_blocked_mail_makes_junk(self):
        address = self.new_user("picky")
        self.server.ctl("sender", "block", address, "ads@far.test")  # before the frontend caches the address
        c = self.wire_imap(address)
        c.must("DELETE Junk")
        self.lmtp().sendmail("ads@far.test", [address], letter("offer"))
        self.assertEqual((filled(self.server, address), uses(c)), ({"Junk": 1}, USUAL))

    def test_a_guests_folder_below_inbox_does_not_get_the_owners_mail_by_its_name(self):
        guest, g = self.user()
        owner, c = self.user("DELETE Sent", "DELETE Drafts", "DELETE Archive", "CREATE INBOX/Archive", f"SETACL INBOX {guest} lrkx")
        inbox = f"Other Users/{owner}/INBOX"
        for command in f'CREATE "{inbox}/Sent"', f'CREATE "{inbox}/x"', f'RENAME "{inbox}/x" "{inbox}/Drafts"':
            g.must(command)
        self.submission(owner).sendmail(owner, ["x@far.test"], f"From: {owner}\r\n\r\n".encode())
        self.assertEqual((filled(self.server, owner), uses(c).keys()), ({"Sent": 1}, {"INBOX/Archive", "Junk", "Sent", "Trash"}))


class MovedIn(FilesCase):
    def account(self, name, folders, *options):
        address, inbox = self.remote(name, 1)
        self.server.ctl("source", "add", name, "--replace", "--maildir", f"{self.root}/%n/Maildir", *options)
        for n, folder in enumerate(folders):
            Folder(inbox.path / folder, 10 + n).add()
        return address, inbox

    def test_the_switch_adds_what_is_missing_and_all_commands_are_content(self):
        address, inbox = self.account("few", [".Sent"])
        self.changes(address)
        Folder(inbox.path / ".Spam", 9).add()
        self.assertEqual(self.changes(address), (1, 0, 0))
        for _ in range(2):
            self.server.ctl("mail", "compare", address)
            self.server.ctl("account", "switch", address)
            c = self.wire_imap(address)
            self.assertEqual(uses(c), {"Archive": "Archive", "Drafts": "Drafts", "Spam": "Junk", "Sent": "Sent", "Trash": "Trash"})
            self.assertEqual(len(c.must('LSUB "" *')), 3)
            self.server.ctl("mail", "compare", address)
            self.server.ctl("account", "switch", address, "--back")
            self.changes(address)

    def test_folders_under_other_names_are_not_doubled(self):
        address, _ = self.account("other", [".INBOX.Sent", ".Deleted Messages", ".Entw&APw-rfe"], "--uses", "junk=Post.Werbung")
        self.server.ctl("account", "switch", address)
        c = self.wire_imap(address)
        self.assertEqual(uses(c), {"Archive": "Archive", "Entw&APw-rfe": "Drafts", "Post.Werbung": "Junk", "INBOX.Sent": "Sent",
                                   "Deleted Messages": "Trash"})
        self.assertEqual(len(c.must('LIST "" *')), 7)
        c.append("Archive", letter("kept"))
        self.assertIn("Archive: the folder exists only here", self.server.ctl("mail", "compare", address, check=False).stderr)

    def test_late_spam_does_not_go_to_inbox(self):
        address, inbox = self.account("late", [], "--prefix", "INBOX.")
        self.server.ctl("account", "switch", address)
        self.wire_imap(address).must("DELETE INBOX.Junk")
        Folder(inbox.path / ".Junk", 9).add()
        self.server.ctl("mail", "import", address, "--late")
        self.assertEqual(filled(self.server, address), {"INBOX": 1, "Junk": 1})
        self.assertEqual(uses(self.wire_imap(address)), {f"INBOX.{name}": name for name in USUAL})


class MovedInByImap(MovingCase):
    @classmethod
    def setUpClass(cls):
        dovecot.skip_unless_available()
        super().setUpClass()
        wait_level(cls.server)

    def test_spam_and_deleted_messages_serve_with_and_without_special_use(self):
        marked = {"Spam": r"\Junk", "Deleted Messages": r"\Trash"}
        for name, layout, at_source in ("marked", "fs", marked), ("plain", "fs", {}), ("prefixed", "maildir++", {}):
            with self.subTest(name), dovecot.Dovecot(layout, uses=at_source) as old:
                address = old.add_user(name)
                self.server.passwords[address] = old.passwords[address]
                with old.imap(address) as c:
                    for folder in marked:
                        c.must(f'CREATE "{old.name(folder)}"')
                        c.append(old.name(folder), letter(folder))
                    self.assertEqual(b"\\Junk" in b"".join(c.must('LIST "" *')), bool(at_source))
                self.make_remote(name, old.source_options("imap"), old.passwd())
                self.changes(address)
                for verb in "account switch", "mail compare":
                    self.server.ctl(*verb.split(), address)
                self.server.ctl("sender", "block", address, "teller@bank.test")
                self.smtp().sendmail("a@far.test", [address], SPAM)
                self.assertEqual(filled(self.server, address), {"Spam": 2, "Deleted Messages": 1})
                c = self.wire_imap(address)
                wanted = {"Spam": "Junk", "Deleted Messages": "Trash", "Archive": "Archive", "Drafts": "Drafts", "Sent": "Sent"}
                self.assertEqual(uses(c), {old.name(folder): use for folder, use in wanted.items()})
                self.assertEqual(len(c.must('LIST "" *')), 1 + len(wanted))


if __name__ == "__main__":
    case.main()
