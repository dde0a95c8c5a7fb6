#!/usr/bin/env python3
"""A folder keeps the octets of its name, and is found with its accents composed (NFC) or decomposed (NFD)."""
# Covers: frontend/imap/mailboxes frontend/imap_syntax storage/mailbox

import re

import case
from old_data_e2e import wait_level
from polling import eventually

NFC, NFD = "B&APw-ro", "Bu&Awg-ro"  # in IMAP's modified UTF-7
NFC_TEXT, NFD_TEXT = "B\u00fcro", "Bu\u0308ro"
USUAL = {"INBOX", "Archive", "Drafts", "Junk", "Sent", "Trash"}
MESSAGE = b"Subject: note\r\n\r\nHello.\r\n"


def listed(client, verb="LIST", pattern="*"):
    return {line.decode().rpartition(' "/" ')[2].strip('"') for line in client.must(f'{verb} "" "{pattern}"')} - USUAL


def count(client, name):
    return int(re.search(rb"MESSAGES (\d+)", client.must(f'STATUS "{name}" (MESSAGES)')[-1])[1])


class Names(case.ServerCase):
    users = ()
    settings = {"storage.undelete_retention": "1 h"}

    def setUp(self):
        wait_level(self.server)

    def client(self, user):
        c = self.wire_imap(user)
        eventually(lambda: b" METADATA" in c.must("CAPABILITY")[0], "the capability")
        return c

    def send_utf8(self, address):
        self.assertEqual(self.lmtp().sendmail("sender@example.test", [address], MESSAGE, ["SMTPUTF8"]), {})

    def test_every_command_finds_a_folder_by_both_forms(self):
        for n, (stored, other) in enumerate(((NFD, NFC), (NFC, NFD))):
            c = self.client(self.new_user(f"both{n}"))
            c.must(f'CREATE "{stored}"')
            self.assertIn("ALREADYEXISTS", c.ask(f'CREATE "{other}"')[1])
            c.must(f'CREATE "{other}/{other}"')
            self.assertEqual(listed(c), {stored, f"{stored}/{other}"})
            self.assertEqual(listed(c, pattern=other), {stored})
            for name in (stored, other):
                c.append("INBOX", MESSAGE)
                c.append(name, MESSAGE)
                c.must("SELECT INBOX")
                c.must(f'COPY 1 "{name}"')
                c.must(f'MOVE 1 "{name}"')
                c.must(f'SELECT "{name}"')
            self.assertEqual((count(c, stored), count(c, other), count(c, f"{other}/{stored}")), (6, 6, 0))
            c.must(f'SETMETADATA "{other}" (/private/comment "mine")')
            self.assertIn(b'"mine"', c.must(f'GETMETADATA "{stored}" /private/comment')[0])
            self.assertIn(b'"mine"', c.must(f'GETMETADATA "{other}" /private/comment')[0])
            c.must(f'SUBSCRIBE "{other}"')
            self.assertEqual(listed(c, "LSUB"), {stored})
            c.must(f'UNSUBSCRIBE "{other}"')
            self.assertEqual(listed(c, "LSUB"), set())
            c.must(f'RENAME "{other}/{stored}" "{other}/x"')
            c.must(f'DELETE "{other}/x"')
            self.assertIn("ALREADYEXISTS", c.ask(f'RENAME Sent "{other}"')[1])
            c.must(f'RENAME "{stored}" "{other}"')
            self.assertEqual((listed(c), count(c, stored)), ({other}, 6))

    def test_rules_and_address_extensions_find_it_and_make_no_second_one(self):
        user = self.new_user("rules")
        self.managesieve(user).install(f'require ["fileinto", "mailbox"]; fileinto :create "{NFD_TEXT}"; fileinto :create "{NFC_TEXT}";')
        self.deliver(user, MESSAGE)
        self.deliver(user, MESSAGE)
        c = self.client(user)
        self.assertEqual((listed(c), count(c, NFD)), ({NFD}, 2))
        self.managesieve(user).install(f'require "fileinto"; if header :is "subject" "rule" {{ fileinto "{NFC_TEXT}"; }}')
        self.deliver(user, b"Subject: rule\r\n\r\nHello.\r\n")
        for name in (NFC_TEXT, NFD_TEXT, NFC_TEXT.upper()):
            self.send_utf8(f"rules+{name}@example.test")
        self.assertEqual((count(c, NFD), count(c, "INBOX")), (6, 0))

    def test_a_deleted_folder_is_brought_back_by_its_other_form(self):
        user = self.new_user("undo")
        c = self.client(user)
        c.must(f'CREATE "{NFD}"')
        c.append(NFD, MESSAGE)
        c.must(f'DELETE "{NFC}"')
        eventually(lambda: self.server.ctl("account", "undelete", user, "--mailbox", NFC_TEXT, "--into", NFD_TEXT) and listed(c), "the folder")
        self.assertEqual((listed(c), count(c, NFC)), ({NFD}, 1))


class TwoSpellings(case.ServerCase):
    users = ("alice",)
    settings = {"cluster.level_max": "8"}

    def test_two_folders_of_an_older_level_stay_apart(self):
        c = self.wire_imap("alice")
        for name in (NFC, NFD):
            c.must(f'CREATE "{name}"')
            c.must(f'SUBSCRIBE "{name}"')
        c.append(NFD, MESSAGE)
        c.close()
        self.server.kill9()
        self.server.settings["cluster.level_max"] = "9"
        self.server.restart()
        wait_level(self.server, 9)
        c = self.wire_imap("alice")
        c.append(NFD, MESSAGE)
        self.assertEqual((count(c, NFC), count(c, NFD)), (0, 2))
        c.must(f'DELETE "{NFC}"')
        c.must(f'UNSUBSCRIBE "{NFC}"')
        self.assertEqual((listed(c), listed(c, "LSUB"), count(c, NFC)), ({NFD}, {NFD}, 2))


if __name__ == "__main__":
    case.main()
