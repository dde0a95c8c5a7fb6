#!/usr/bin/env python3
"""kill -9 of `ctl`, a leader and a frontend while accounts move in from a real Dovecot, and mail is delivered to them.

Each of the three dies once during an import and once during a switch. In the end each account must have its old mail with its UIDs,
and each accepted message once."""
# Covers: deploy/admin/migration/**

import concurrent.futures
import contextlib
import json
import re
import signal
import smtplib
import subprocess
import threading
from collections import Counter
from typing import Any, Callable, Iterator

import account_view
import dovecot
from dovecot import Dovecot
from polling import eventually
from queue_rig import WAIT_S, QueueRig
from wire import Closed, Imap

VICTIMS = ("ctl", "leader", "frontend")
ACCOUNTS = 4  # for each victim, in a domain that has its name
MESSAGES = 30  # that an account has at first
LONG_LINES = 15_000  # of a long message, which is larger than all mail that arrives during the test
RATE = "600KiB"  # so that an import takes some seconds
PAUSE_S = 0.5  # of each client, between its rounds
SENDER = "sender@example.test"


def message(subject: str, lines: int = 10) -> bytes:
    return f"From: {SENDER}\r\nSubject: {subject}\r\n\r\n".encode() + f"a line of {subject}\r\n".encode() * lines


def users_of(victim: str) -> list[str]:
    return [f"u{n}@{victim}.test" for n in range(ACCOUNTS)]


class Moving(QueueRig):
    def __init__(self, old: Dovecot) -> None:
        super().__init__({})
        self.old = old
        self.frontends: list[dict] = []
        self.filled: dict[str, dict[str, Any]] = {}  # each user's folders but INBOX, as the source shows them
        self.sent: dict[str, str] = {}  # the user of each subject
        self.progress: Counter = Counter()  # acknowledged messages, by the way that they came

    def fill(self, user: str, folder: str, lengths: list[int]) -> None:
        with self.old.imap(user) as client:
            client.must(f"CREATE {folder}")
            for number, lines in enumerate(lengths):
                client.append(folder, message(f"old {number}", lines))
        self.filled.setdefault(user, {})[folder] = self.old.view(user)["folders"][folder]

    def accounts_become_remote(self) -> None:
        self.frontends = self.cluster.status()["frontends"]
        for user in (user for victim in VICTIMS for user in users_of(victim)):
            self.old.add_user(user, "pw")
            self.fill(user, "Old", [LONG_LINES if number == 20 else 300 for number in range(MESSAGES)])
        self.cluster.ctl("source", "add", "old", *self.old.source_options())
        self.cluster.ctl("account", "import", self.old.passwd(), "--create-domains", "--source", "old")

    # --- mail, by LMTP and by sessions ---

    def send(self, user: str, way: str, store: Callable[[bytes], object]) -> None:
        subject = f"new {next(self.numbers)}"
        self.sent[subject] = user
        store(message(subject))
        self.acknowledged.add(subject)
        self.progress[way] += 1

    def deliver(self, users: list[str], frontend: dict, stop: threading.Event) -> None:
        while not stop.wait(PAUSE_S):
            with contextlib.suppress(OSError), smtplib.LMTP("127.0.0.1", frontend["lmtp"], "client.example.test", timeout=WAIT_S) as client:
                for user in users:
                    self.send(user, "lmtp", lambda octets: client.sendmail(SENDER, [user], octets))

    def append(self, user: str, frontend: dict, stop: threading.Event) -> None:
        while not stop.wait(PAUSE_S):
            with contextlib.suppress(OSError, Closed, AssertionError), Imap(frontend["imap"], timeout=WAIT_S) as client:
                client.login(user, "pw")
                while not stop.wait(PAUSE_S):
                    self.send(user, "imap", lambda octets: client.append("INBOX", octets))

    def more_mail(self) -> None:
        goal = self.progress + Counter(lmtp=2 * ACCOUNTS, imap=2)
        eventually(lambda: self.progress >= goal, "further mail", pause_s=0.01)

    @contextlib.contextmanager
    def mail_coming(self, users: list[str]) -> Iterator[None]:
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(2 * len(self.frontends)) as pool:
            clients = [pool.submit(self.deliver, users, frontend, stop) for frontend in self.frontends]
            clients += [pool.submit(self.append, user, frontend, stop) for user, frontend in zip(users, self.frontends)]
            try:
                self.more_mail()
                yield
                self.more_mail()
            finally:
                stop.set()
            for client in clients:
                client.result()

    # --- commands, and kills in their midst ---

    def ask(self, *words: str) -> Any:
        argv = [self.cluster.program, "ctl", "--data", self.cluster.data(1), *words, "--json"]
        return json.loads(subprocess.check_output(argv, timeout=WAIT_S))

    def states(self, domain: str) -> dict[str, str]:
        return {row["user"]: row["state"] for row in self.ask("account", "switch", domain, "--status")["users"]}

    def copied(self, user: str) -> int:
        return self.ask("user", "show", user)["used_messages"]

    def is_partly_imported(self, user: str) -> bool:
        """Compares bytes, because on a busy machine the new mail in INBOX can outnumber the old mail."""
        return 0 < self.ask("user", "show", user)["used_bytes"] < len(message("old", LONG_LINES))

    def interrupt(self, victim: str, words: list[str], user: str, in_its_midst: Callable[[], bool]) -> None:
        """Kills the victim while the command works on the user. The command is stopped for each look, so it cannot end between look and kill."""
        node = self.cluster.leader_of(user) % self.cluster.nodes + 1
        argv = [self.cluster.program, "ctl", "--data", self.cluster.data(node), *words]
        ctl = subprocess.Popen(argv, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)

        def caught() -> bool:
            assert ctl.poll() is None, f"{words} has ended before the kill: {ctl.communicate()[1]}"
            ctl.send_signal(signal.SIGSTOP)
            if in_its_midst():
                return True
            ctl.send_signal(signal.SIGCONT)
            return False
        try:
            eventually(caught, f"the midst of {words}", pause_s=0.02)
            if victim == "ctl":
                ctl.kill()
            else:
                pid = self.cluster.pid(f"node-{self.cluster.leader_of(user)}" if victim == "leader" else "frontend-1")
                ctl.send_signal(signal.SIGCONT)
                self.kill([{"pid": pid}], [])
                if pid == self.cluster.pid(f"node-{node}"):  # it has become the leader, and ctl knows no other node
                    self.restart()
            said = ctl.communicate(timeout=WAIT_S)[1]
        finally:
            ctl.kill()
        print(f"{' '.join(words[:2])}, with the {victim} killed: status {ctl.returncode}", said * (ctl.returncode == 1), flush=True)
        assert ctl.returncode in ((-signal.SIGKILL,) if victim == "ctl" else (0, 1)) and "Sanitizer" not in said, said
        self.restart()

    def moves_in(self, victim: str) -> None:
        domain, users = f"{victim}.test", users_of(victim)
        with self.mail_coming(users):
            self.interrupt(victim, ["mail", "import", domain, "--rate", RATE], users[0], lambda: self.is_partly_imported(users[0]))
            self.cluster.ctl("mail", "import", domain)
            self.fill(users[0], "Newer", [LONG_LINES] * MESSAGES)
            # A frontend dies while the switch may be waiting for its sessions, and the others during the last import.
            least = self.copied(users[0]) + (victim != "frontend")
            self.interrupt(victim, ["account", "switch", domain], users[0],
                           lambda: self.states(domain)[users[0]] == "held" and self.copied(users[0]) >= least)
            self.cluster.ctl("account", "switch", domain)
            assert self.states(domain) == dict.fromkeys(users, "local")

    def ctl_dies(self) -> None:
        self.moves_in("ctl")

    def a_leader_dies(self) -> None:
        self.moves_in("leader")

    def a_frontend_dies(self) -> None:
        self.moves_in("frontend")

    # --- what is there ---

    def inbox(self, user: str, port: int) -> Counter:
        subjects: Counter = Counter()
        with Imap(port) as client:
            client.login(user, "pw")
            client.must("EXAMINE INBOX")
            for line in client.must("UID FETCH 1:* BODY.PEEK[]"):
                if found := re.search(rb"\r\nSubject: (new \d+)\r\n", line):
                    subject = found[1].decode()
                    assert line.endswith(message(subject) + b")") and self.sent[subject] == user, line
                    subjects[subject] += 1
        return subjects

    def each_message_is_there_once(self) -> None:
        eventually(lambda: not self.queued(), "an empty queue", pause_s=0.5)
        here, there = Counter(), Counter()
        for user, folders in self.filled.items():
            found = account_view.view({"imap": self.frontends[0]["imap"]}, user, "pw")["folders"]
            assert found.pop("INBOX") and found == folders, user
            here += self.inbox(user, self.frontends[1]["imap"])
            there += self.inbox(user, self.old.ports["imap"])
        lost, doubled = self.acknowledged - here.keys(), [subject for subject, n in here.items() if n > 1]
        assert not lost and not doubled, f"lost: {sorted(lost)}, doubled: {doubled}"
        assert not self.sink.messages, "a message was returned to its sender"
        assert 0 < len(there) < len(here), "mail must have come both before and after the switches"
        print(f"{dict(self.progress)} acknowledged, {len(there)} by way of the source: each message is there once")


if __name__ == "__main__":
    dovecot.skip_unless_available()
    with Dovecot("fs") as source:
        rig = Moving(source)
        rig.tell(rig.accounts_become_remote, rig.ctl_dies, rig.a_leader_dies, rig.a_frontend_dies, rig.each_message_is_there_once)
