#!/usr/bin/env python3
"""The manual's table of standards says what the program announces, and an operator can hide each IMAP capability."""
# Covers: frontend/imap

import os
import re
import subprocess

import case
import pillarbox
from polling import eventually
from wire import Imap, Smtp

PAGES = os.path.join(pillarbox.ROOT, "deploy", "docs", "operating")


def rows(page: str, first_heading: str) -> list[list[str]]:
    with open(os.path.join(PAGES, page)) as f:
        table = re.search(rf"^\| {first_heading} \|.*\n.*\n((?:\|.*\n)+)", f.read(), re.M)[1]
    return [[cell.strip() for cell in line.split("|")[1:-1]] for line in table.splitlines()]


def documented(protocol: str) -> set[str]:
    return {word for row in rows("standards.md", "protocol") if protocol in row[0].split(", ") for word in re.findall("`(.*?)`", row[1])}


def keywords(lines: list[str]) -> set[str]:
    """The first word of each line; with each mechanism, for a line that lists them."""
    found = set()
    for first, *rest in map(str.split, lines):
        found |= {f"{first} {mechanism}" for mechanism in rest} if first in ("AUTH", "SASL") else {first}
    return found


def capabilities(c: Imap) -> set[str]:
    return {re.sub(r"^(APPENDLIMIT|IMAPSIEVE)=.*", r"\1", word) for word in c.must("CAPABILITY")[0].decode().split()[2:]}


class Standards(case.ServerCase):
    """Each protocol is asked before TLS, under TLS and after a login."""

    users = ("alice",)
    settings = {"auth.insecure": "false", "smtp.xclient_networks": "127.0.0.1"}

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        eventually(lambda: "REPLACE" in capabilities(Imap(cls.server.ports["imap"])), "the cluster's level")
        cls.server.ctl("issuer", "add", "sso", "--issuer", "http://127.0.0.1:9", "--audience", "mail", "--domains", "example.test")
        eventually(lambda: "AUTH XOAUTH2" in cls.submission_words(), "the issuer's mechanisms")

    @classmethod
    def submission_words(cls) -> set[str]:
        with Smtp.greeted(cls.server.ports["submissions"], tls=cls.tls()) as c:
            return keywords(c.capabilities)

    def imap_words(self) -> tuple[set[str], Imap]:
        c = self.wire_imap()
        words = capabilities(c)
        c.must("STARTTLS")
        c.start_tls(self.tls())
        words |= capabilities(c)
        c.login(self.address("alice"), self.password("alice"))
        return words | capabilities(c), c

    def test_the_table_names_no_other_protocol(self):
        self.assertEqual({name for row in rows("standards.md", "protocol") for name in row[0].split(", ")},
                         {"IMAP", "POP3", "SMTP", "submission", "LMTP", "ManageSieve", "Sieve", "HTTP"})

    def test_imap(self):
        self.assertEqual(self.imap_words()[0], documented("IMAP"))

    def test_pop3(self):
        c = self.wire_pop3()
        lines = []
        for commands in (["STLS"], [f"USER {self.address('alice')}", f"PASS {self.password('alice')}"], []):
            c.ask("CAPA")
            lines += c.lines()
            for command in commands:
                self.assertTrue(c.ask(command).startswith(b"+OK"))
            if commands == ["STLS"]:
                c.start_tls(self.tls())
        self.assertEqual(keywords([line.decode() for line in lines]), documented("POP3"))

    def test_smtp_submission_and_lmtp(self):
        for protocol, verb in (("SMTP", "EHLO"), ("submission", "EHLO"), ("LMTP", "LHLO")):
            c = self.wire_smtp(protocol.lower(), verb)
            self.assertEqual(c.ask("STARTTLS")[0], 220)
            c.start_tls(self.tls())
            under_tls = [line[4:] for line in c.ask(f"{verb} client.example.test")[1]]
            self.assertEqual(keywords(c.capabilities[1:] + under_tls[1:]), documented(protocol), protocol)

    def test_managesieve_and_sieve(self):
        c = self.managesieve()
        lines = c.greeting.lines + c.starttls(self.tls()).lines
        c.login(self.address("alice"), self.password("alice"))
        lines += c.must("CAPABILITY")
        self.assertEqual(keywords([b" ".join(line).decode() for line in lines]), documented("ManageSieve"))
        self.assertEqual({word for line in lines if line[0] == b"SIEVE" for word in line[1].decode().split()}, documented("Sieve"))

    def restart_hiding(self, words: str) -> None:
        self.server.kill9()
        self.server.settings["imap.hide_capabilities"] = words
        self.server.restart()

    def test_the_capabilities_that_are_hidden_take_along_those_that_need_them(self):
        self.addCleanup(self.restart_hiding, "")
        everything = documented("IMAP")
        self.restart_hiding("condstore,ESEARCH  THREAD, AUTH=LOGIN, APPENDLIMIT, METADATA, ACL")
        along = {word for row in rows("imap.md", "hiding") if row[0] in ("CONDSTORE", "ESEARCH", "METADATA", "ACL") for word in row[1].split(", ")}
        named = {"CONDSTORE", "ESEARCH", "AUTH=LOGIN", "APPENDLIMIT", "METADATA", "ACL"} | {w for w in everything if w.startswith("THREAD=")}
        words, c = self.imap_words()
        self.assertEqual(words, everything - named - along)
        self.assertEqual(c.must("ENABLE CONDSTORE QRESYNC IMAP4rev2"), [b"* ENABLED"])
        self.restart_hiding(", ".join(everything - {"IMAP4rev1", "LOGINDISABLED"}))
        self.assertEqual(self.imap_words()[0], {"IMAP4rev1", "LOGINDISABLED"})

    def test_a_word_that_cannot_be_hidden_is_refused(self):
        for word, why in (("QRESINK", "is not a capability"), ("AUTH=CRAM-MD5", "is not a capability"), ("imap4rev1", "cannot be hidden")):
            r = subprocess.run([self.server.program, "config", "--set", f"imap.hide_capabilities=IDLE, {word}"], capture_output=True, text=True,
                               timeout=pillarbox.CTL_S)
            self.assertEqual(r.returncode, 2)
            self.assertIn(f"imap.hide_capabilities: '{word}' {why}", r.stderr)


if __name__ == "__main__":
    case.main()
