#!/usr/bin/env python3
"""SEARCH and Sieve find a text as its reader sees it, in mail of any charset and size."""
# Covers: proto/message storage/search storage/text/** frontend/sieve/match

import base64
import os
import re
import signal
import subprocess
import time

import case
import pillarbox
from polling import eventually
from search_mail import search
from wire import Imap


def mail(kind: str, body: bytes, subject: str = "news") -> bytes:
    return f"From: sender@example.test\r\nSubject: {subject}\r\nContent-Type: {kind}\r\n\r\n".encode() + body + b"\r\n"


class Text(case.ServerCase):
    users = ("alice",)

    def user_with(self, name: str, rules: str) -> str:
        user = self.new_user(name)
        self.server.ctl("sieve", "put", self.address(user), "--activate", "--no-wait", stdin='require ["body", "imap4flags"];' + rules)
        return user

    def cache_bytes(self) -> int:
        return int(re.findall(r"(?m)^pillarbox_storage_search_cache_bytes (\d+)", self.server.get("/metrics")[1])[0])

    def flagged(self, client: Imap, number: int) -> list[int]:
        return search(client, f"KEYWORD k{number} TEXT", "")

    def test_a_search_and_a_rule_find_the_same_in_bodies(self) -> None:
        rows = [("text/html", b"<p>Ihre <b>&Uuml;ber</b>wei&shy;sung&nbsp;4711", "Überweisung 4711"),
                ("text/plain", b"the annual\r\n  meeting", "annual meeting"),
                ("text/plain; charset=utf-8", "Montre\u0301al".encode(), "Montréal"),
                ("text/plain; format=flowed", b"> garden \r\n> party", "garden party"),
                ("message/delivery-status", b"Final-Recipient: rfc822; lost@far.test", "lost@far.test")]
        user = self.user_with("bodies", "".join(f'if body :contains "{row[2]}" {{ addflag "k{i}"; }}' for i, row in enumerate(rows)))
        for kind, body, _ in rows:
            self.deliver(user, mail(kind, body))
        client = self.wire_imap(user, "INBOX")
        for i, (_, _, typed) in enumerate(rows):
            self.assertEqual((search(client, "BODY", typed), self.flagged(client, i)), ([i + 1], [i + 1]), typed)

    def test_a_search_and_a_rule_know_the_same_charsets(self) -> None:
        rows = [("x-gbk", "gbk", "會議"), ("Latin2", "iso8859-2", "Łódź"), ("IBM_850", "cp850", "Grüße"), ("iso-8859-1", "cp1252", "Œuvre"),
                ("iso-2022-jp", "iso2022_jp_ext", "ｶﾀｶﾅ"), ("cp1257", "cp1257", "Rīga")]
        user = self.user_with("charsets", "".join(f'if allof(body :contains "{text}", header :is "subject" "{text}") {{ addflag "k{i}"; }}'
                                                  for i, (_, _, text) in enumerate(rows)))
        for label, codec, text in rows:
            octets = text.encode(codec)
            self.deliver(user, mail(f"text/plain; charset={label}", octets, f"=?{label}?b?{base64.b64encode(octets).decode()}?="))
        client = self.wire_imap(user, "INBOX")
        for i, (label, _, text) in enumerate(rows):
            self.assertEqual([search(client, "BODY", text), search(client, "SUBJECT", text), self.flagged(client, i)], [[i + 1]] * 3, label)

    def test_searches_of_cached_dates_and_fields_follow_the_mailbox(self) -> None:
        user = self.new_user("cached")
        for day, subject in ((1, "old"), (20, "new")):
            self.deliver(user, f"Date: {day} May 2024 10:00 +0000\r\n".encode() + mail("text/plain", b"x", subject))
        client = self.wire_imap(user, "INBOX")
        before = self.cache_bytes()

        def found() -> list[list[int]]:
            client.must("NOOP")
            return [search(client, "SENTSINCE 10-May-2024 FROM", "sender"), search(client, "SUBJECT", "old")]

        self.assertEqual([found(), found()], [[[2], [1]]] * 2)
        self.assertGreater(self.cache_bytes(), before)
        client.must("MOVE 1 INBOX")
        self.deliver(user, b"Date: 21 May 2024 10:00 +0000\r\n" + mail("text/plain", b"x", "older"))
        self.assertEqual(found(), [[1, 3], [2, 3]])

    def test_every_label_of_iconv_but_one_is_known(self) -> None:
        labels = [name.rstrip("/") for name in subprocess.run(["iconv", "-l"], check=True, capture_output=True, text=True).stdout.split()]
        self.assertGreater(len(labels), 1000)
        client = self.wire_imap("alice", "INBOX")
        tags = {label: client.tag() for label in labels}
        client.send(b"".join(b'%s SEARCH CHARSET "%s" ALL\r\n' % (tag, label.encode()) for label, tag in tags.items()))
        self.assertEqual([label for label, tag in tags.items() if client.finish(tag)[0] != "OK"], ["ISO-2022-CN-EXT", "ISO2022CNEXT"])

    def test_a_search_goes_on_within_a_message_although_the_node_stalls(self) -> None:
        user = self.new_user("stalled")
        self.deliver(user, mail("text/plain; charset=euc-kr", ("청구서는 발송되었습니다\r\n" * 40000 + "마지막").encode("euc-kr")))
        client = self.wire_imap(user, "INBOX")
        typed = "발송되었습니다 마지막".encode()
        family = [self.server.processes[0].pid, *pillarbox.descendants(self.server.processes[0].pid)]

        def has_paused() -> bool:
            """The stall almost always falls into one of the searches, which must succeed in any case."""
            tags = [client.tag() for _ in range(6)]
            client.send(b"".join(b"%s SEARCH CHARSET UTF-8 BODY {%d+}\r\n%s\r\n" % (tag, len(typed), typed) for tag in tags))
            time.sleep(0.01)
            for number, seconds in ((signal.SIGSTOP, 1.1), (signal.SIGCONT, 0)):
                for pid in family:
                    os.kill(pid, number)
                time.sleep(seconds)
            replies = [client.finish(tag) for tag in tags]
            self.assertEqual([(status, lines) for status, _, lines in replies], [("OK", [b"* SEARCH 1"])] * len(tags))
            return re.search(r"(?m)^pillarbox_storage_search_pauses_total [1-9]", self.server.get("/metrics")[1]) is not None
        eventually(has_paused, "a search to pause")

    def test_many_rules_act_on_a_large_mail(self) -> None:
        user = self.user_with("large", "".join(f'if body :contains "word{i}." {{ addflag "k{i}"; }}' for i in range(14)))
        self.deliver(user, mail("text/plain; charset=koi8-r", "строка отчёта о продажах за месяц\r\n".encode("koi8-r") * 80000 + b"word13."))
        self.assertEqual(self.flagged(self.wire_imap(user, "INBOX"), 13), [1])


if __name__ == "__main__":
    case.main()
