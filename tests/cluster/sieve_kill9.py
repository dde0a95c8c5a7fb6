#!/usr/bin/env python3
"""kill -9 of storage leaders while scripts work on mail for users of all shards: sieve_kill9.py [MESSAGES].

Each message has three recipients. Each of them files it, keeps it with an edited header, redirects it elsewhere and to a colleague,
and answers its sender. Every sender writes twice. All of it must happen exactly once, and no message may be refused."""
# Covers: frontend/sieve_host

import concurrent.futures
import imaplib
import re
import smtplib
import sys
from collections import Counter

from polling import eventually
from queue_rig import USERS, WAIT_S, QueueRig

MESSAGES = 600
ROUNDS = 3
SESSIONS = 6
COLLEAGUE, RULED = USERS[0], USERS[1:]
SCRIPT = f"""require ["fileinto", "editheader", "vacation", "duplicate"];
if duplicate {{ fileinto "Trash"; stop; }}
fileinto "Archive";
redirect "OWNER@remote.test";
redirect "{COLLEAGUE}";
vacation "Away.";
addheader "X-Edited" "yes";
keep;
"""


def recipients_of(number: int) -> list[str]:
    return [RULED[(number // 2 + step) % len(RULED)] for step in (0, 1, 5)]


def subject_of(octets: bytes) -> int:
    return int(re.findall(rb"Subject: [^\r]*?(\d+)\r\n", octets)[0])


class Kills(QueueRig):
    def __init__(self, messages: int) -> None:
        super().__init__({"sieve.redirects_hour": "0", "sieve.replies_hour": "0"})
        self.round_messages = messages // ROUNDS
        self.sent: list[int] = []

    def send(self, port: int, numbers: range) -> None:
        with smtplib.SMTP("127.0.0.1", port, "client.example.test", WAIT_S) as client:
            for number in numbers:
                sender, to = f"s{number // 2}@senders.test", recipients_of(number)
                text = f"From: {sender}\r\nTo: {', '.join(to)}\r\nMessage-ID: <{number}@senders.test>\r\nSubject: {number}\r\n\r\n"
                assert client.sendmail(sender, to, text + "line\r\n" * (40_000 if number % 50 == 0 else 10)) == {}
                self.sent.append(number)

    def round(self) -> None:
        status, first = self.cluster.status(), len(self.sent)
        ports = [f["smtp"] for f in status["frontends"]]
        with concurrent.futures.ThreadPoolExecutor(SESSIONS) as pool:
            sessions = [pool.submit(self.send, ports[i % 2], range(first + i, first + self.round_messages, SESSIONS)) for i in range(SESSIONS)]
            eventually(lambda: len(self.sent) > first + self.round_messages // 3 or any(s.done() for s in sessions), "a third of the round", pause_s=0.005)
            self.kill([max(status["nodes"], key=lambda node: node["leads"])], [])
            for session in sessions:
                session.result()
        self.restart()

    def stored(self, user: str, folder: str) -> list[bytes]:
        with imaplib.IMAP4("127.0.0.1", self.cluster.status()["frontends"][0]["imap"]) as client:
            client.login(user, "pw")
            if client.select(folder)[1] == [b"0"]:
                return []
            return [row[1] for row in client.fetch("1:*", "(BODY.PEEK[HEADER])")[1] if isinstance(row, tuple)]

    def leaders_die(self) -> None:
        for user in RULED:
            self.cluster.ctl("sieve", "put", user, "--activate", "--no-wait", stdin=SCRIPT.replace("OWNER", user.split("@")[0]))
        for _ in range(ROUNDS):
            self.round()
        pairs = [(user, number) for number in self.sent for user in recipients_of(number)]
        answered = {(user, number // 2) for user, number in pairs}
        eventually(lambda: len(self.sink.messages) >= len(pairs) + len(answered) and not self.queued(), "all redirects and replies", pause_s=0.5)
        for user in RULED:
            mine = sorted(number for owner, number in pairs if owner == user)
            eventually(lambda: len(self.stored(user, "INBOX")) >= len(mine), f"the copies of {user}", pause_s=0.5)
            for folder, edited in ("Archive", False), ("INBOX", True):
                headers = self.stored(user, folder)
                assert sorted(map(subject_of, headers)) == mine and all((b"X-Edited" in h) == edited for h in headers), (user, folder)
            assert not self.stored(user, "Trash"), f"a retry was taken for a duplicate at {user}"
            assert sorted(subject_of(m.data) for m in self.sink.messages_to(user.replace("example.test", "remote.test"))) == mine, user
        replies = [(re.findall(r"u\d+@example.test", m.data.decode())[0], subject_of(m.data) // 2) for m in self.sink.messages if m.sender == ""]
        assert sorted(replies) == sorted(answered), Counter(replies).most_common(3)
        eventually(lambda: len(self.stored(COLLEAGUE, "INBOX")) >= len(pairs), "the colleague's copies", pause_s=0.5)
        assert sorted(map(subject_of, self.stored(COLLEAGUE, "INBOX"))) == sorted(number for _, number in pairs)
        print(f"{len(self.sent)} messages: {3 * len(pairs)} copies, {len(pairs)} redirects elsewhere and {len(answered)} replies, each once")


if __name__ == "__main__":
    rig = Kills(int(sys.argv[1]) if len(sys.argv) > 1 else MESSAGES)
    rig.tell(rig.leaders_die)
