#!/usr/bin/env python3
"""kill -9 of leaders and frontends while users move mail between their accounts and a team's: shares_kill9.py [ROUNDS [LARGE]].

Members race for the same messages, and the team's account moves between shards. In the end each message must be in one place,
unchanged. With LARGE, so many messages are then copied and moved between two accounts by one command each."""
# Covers: storage/apply/** storage/driver storage/node/jobs/**

import concurrent.futures
import hashlib
import random
import re
import sys
import threading
import time
from collections import Counter

from polling import eventually
from queue_rig import USERS, WAIT_S, QueueRig
from wire import Closed, Imap

MESSAGES = 60
TEAM, MEMBERS = USERS[0], USERS[1:5]
SHARED = f"Other Users/{TEAM}/INBOX"


def message(number: int) -> bytes:
    return f"Subject: {number}\r\n\r\n".encode() + f"line of {number}\r\n".encode() * (20_000 if number % 20 == 0 else 10)


class Kills(QueueRig):
    def __init__(self, rounds: int, large: int) -> None:
        super().__init__({})
        self.rounds, self.large = rounds, large
        self.moves = 0
        self.ports: list[int] = []

    def session(self, user: str, port: int) -> Imap:
        client = Imap(port, timeout=10 * WAIT_S)
        client.login(user, "pw")
        return client

    def shuffle(self, user: str, stop: threading.Event) -> None:
        while not stop.is_set():
            try:
                with self.session(user, random.choice(self.ports)) as client:
                    while not stop.is_set():
                        source, to = random.sample([SHARED, "INBOX"], 2)
                        if client.ask(f'SELECT "{source}"')[0] == "OK":
                            self.moves += client.ask(f'MOVE 1:{random.randint(1, 4)} "{to}"')[0] == "OK"
            except (OSError, Closed, AssertionError):
                time.sleep(0.1)

    def found(self) -> Counter:
        digests: Counter = Counter()
        for user in TEAM, *MEMBERS:
            with self.session(user, self.ports[0]) as client:
                client.must("EXAMINE INBOX")
                for line in client.must("UID FETCH 1:* BODY.PEEK[]"):
                    if literal := re.search(rb"\{\d+\}\r\n(.*)\)$", line, re.S):
                        digests[hashlib.sha256(literal[1]).digest()] += 1
        return digests

    def more_moves(self) -> None:
        goal = self.moves + 20
        eventually(lambda: self.moves >= goal, "further moves", pause_s=0.005)

    def leaders_and_frontends_die(self) -> None:
        self.ports = [f["imap"] for f in self.cluster.status()["frontends"]]
        self.cluster.ctl("team", "add", TEAM, *MEMBERS, "--convert")
        with self.session(TEAM, self.ports[0]) as client:
            for number in range(MESSAGES):
                client.append("INBOX", message(number))
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(len(MEMBERS)) as pool:
            sessions = [pool.submit(self.shuffle, user, stop) for user in MEMBERS]
            try:
                for number in range(self.rounds):
                    status = self.cluster.status()
                    self.more_moves()
                    self.kill([max(status["nodes"], key=lambda node: node["leads"])], [status["frontends"][number % 2]])
                    self.more_moves()
                    self.restart()
                    self.cluster.run("ctl", "--", "account", "move", TEAM, "--to-shard", str(1 + number % 2), check=False)
            finally:
                stop.set()
            for session in sessions:
                session.result()
        wanted = Counter(hashlib.sha256(message(number)).digest() for number in range(MESSAGES))
        eventually(lambda: self.found() == wanted, "each message in one place", pause_s=1)
        print(f"{self.moves} moves of {MESSAGES} messages: each is in one place")

    def many_messages(self) -> None:
        if self.large == 0:
            return
        with self.session(MEMBERS[0], self.ports[0]) as client:
            client.append("Sent", message(1))
            client.must("SELECT Sent")
            for _ in range((self.large - 1).bit_length()):
                client.must("COPY 1:* Sent")
            for verb, folder in ("COPY", "Archive"), ("MOVE", "Sent"):
                begun = time.monotonic()
                client.must(f'{verb} 1:{self.large} "Other Users/{TEAM}/{folder}"')
                print(f"{verb} of {self.large} messages: {time.monotonic() - begun:.1f} s")
                assert b"(MESSAGES %d)" % self.large in client.must(f'STATUS "Other Users/{TEAM}/{folder}" (MESSAGES)')[-1]


if __name__ == "__main__":
    rig = Kills(*(int(word) for word in (sys.argv[1:] + ["3", "0"][len(sys.argv) - 1:])))
    rig.tell(rig.leaders_and_frontends_die, rig.many_messages)
