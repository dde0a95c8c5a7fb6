#!/usr/bin/env python3
"""Logins on three storage nodes and two frontends: nodes_logins.py.

A login that one frontend has verified needs no hash on the others, also after the shard's leader was killed and after all frontends were restarted.
A new password, a disabled or removed user and a kick end sessions on both frontends, also while the leader of the user's shard dies.
Failed logins, first attempts of greylisted mail and known good senders hold on the other frontend, after new leaders have taken over."""
# Covers: frontend/auth frontend/limits storage/abuse deploy/admin/verbs/logins

import base64
import os
import re
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import pillarbox
import timing
from abuse_rig import imap_login, offer
from crash_disk import need
from nodes_rig import SHARDS, Cluster, metrics
from polling import eventually
from wire import Closed, Imap, Pop3, Smtp

USERS = [f"u{i:04}@example.test" for i in range(1, 61)]
EACH = 10     # users of a try, who live in all shards
ENDED_S = 10  # a report of the frontends, and one more that finds no leader
TOLD_S = 30   # for a frontend to tell new leaders what it knows; it looks for them each second
ROUNDS = 5
FAILURES = 12
GOOD, TRIED = ([f"127.{n}.{i}.1" for i in range(8)] for n in (6, 7))  # so many that each shard has some of their keys
ENDED = (b"* BYE This login has ended", b"* BYE The selected mailbox was deleted", b"-ERR [AUTH] this login has ended", b"421 4.7.0 this login has ended")


class Session:
    """One that waits for what the server has to say."""

    def __init__(self, door, protocol, user, word="pw"):
        self.what = f"{protocol} of {user} on port {door[protocol]}"
        self.c = getattr(self, protocol)(door[protocol], user, word)

    @staticmethod
    def imap(port, user, word):
        c = Imap(port)
        c.login(user, word)
        c.must("SELECT INBOX")
        c.send(b"i IDLE\r\n")
        assert c.line().startswith(b"+")
        return c

    @staticmethod
    def pop3(port, user, word):
        c = Pop3(port)
        c.line()
        c.ask(f"USER {user}")
        said = c.ask(f"PASS {word}")
        assert said.startswith(b"+OK"), said
        return c

    @staticmethod
    def submission(port, user, word):
        c = Smtp.greeted(port)
        c.ask("AUTH LOGIN")
        for text in (user, word):
            code, said = c.ask(base64.b64encode(text.encode()).decode())
        assert code == 235, said
        return c

    def must_end(self):
        try:
            said = self.c.line()
        except (OSError, Closed) as e:
            raise AssertionError(f"{self.what}: {e!r}")
        assert said.startswith(ENDED), f"{self.what}: {said}"
        self.c.close()

    def must_go_on(self):
        """In IDLE."""
        self.c.send(b"DONE\r\n")
        assert self.c.finish(b"i")[0] == "OK", self.what
        self.c.close()


def offers(door, sources, sender="s@sender.test"):
    """The codes that suspects get: their name has no dot."""
    return {offer(door["smtp"], source, USERS[0], sender, "pc") for source in sources}


def guess_is_throttled(door, n):
    return b"Too many" in imap_login(door["imap"], "127.8.0.1", f"guess{n}@example.test", "guess")


def tries(n):
    """0 to n - 1, at once and then after pauses that grow, over TOLD_S. For checks that can be made only so often."""
    for i in range(n):
        time.sleep(TOLD_S * i / sum(range(n)))
        yield i


def metric(door, name):
    """It is missing while it is 0."""
    return sum(map(int, re.findall(rf"(?m)^{name} (\d+)$", metrics("127.0.0.1", door["admin"]))))


class Logins:
    def __init__(self):
        release = os.environ.get("PB_RELEASE_BIN", "")
        self.program = release if release and os.path.exists(release) else pillarbox.binary()
        self.c = Cluster(self.program, settings=["abuse.greylist=true", "abuse.greylist_delay=1 s", f"auth.failures_per_minute_ip={FAILURES}"])

    def doors(self):
        return self.c.status()["frontends"]

    def hashes(self):
        """Of all frontends, since their starts."""
        return sum(metric(door, "pillarbox_auth_hashes_total") for door in self.doors())

    def log_in(self, door, users):
        """All of them at once; how many hashes it took."""
        def one(user):
            with Imap(door["imap"], timeout=120) as i:
                i.login(user, "pw")
        before = self.hashes()
        with ThreadPoolExecutor(len(users)) as pool:
            list(pool.map(one, users))
        return self.hashes() - before

    def restart_frontends(self, *numbers):
        for n in numbers:
            self.c.run("kill-frontend", str(n))
        for n in numbers:
            self.c.run("start-frontend", str(n))
        eventually(lambda: all(self.ready(d) for d in self.doors()), "the frontends are ready")

    def ready(self, door):
        """/readyz says so earlier, but a frontend greylists nobody until it has read the cluster's records of clients."""
        try:
            return metric(door, "pillarbox_guard_notes_current") == 1
        except OSError:
            return False

    def all_led(self):
        return sum(n["leads"] for n in self.c.status()["nodes"]) == SHARDS + 1

    def spread(self):
        leads = [n["leads"] for n in self.c.status()["nodes"]]
        return sum(leads) == SHARDS + 1 and max(leads) - min(leads) <= 1

    def terms(self):
        return [group["term"] for group in self.c.groups()]

    def kill_leader(self, user):
        """Of the user's shard; its number."""
        node = self.c.leader_of(user)
        self.c.kill([node])
        return node

    def make_clients_known(self, door):
        assert offers(door, TRIED + GOOD) == {451}
        eventually(lambda: offers(door, GOOD) == {250}, "they pass", pause_s=0.3)
        eventually(lambda: all("known_good\tyes" in self.c.ctl("client", "show", ip) for ip in GOOD), "storage has the notes")
        assert not any(guess_is_throttled(door, n) for n in range(FAILURES))  # last, since they count for a minute only

    def must_know_clients(self, door):
        assert offers(door, ["127.8.1.1"]) == {451}
        assert offers(door, TRIED) == offers(door, GOOD, "s@another.test") == {250}
        assert any(guess_is_throttled(door, n) for n in tries(FAILURES)), "it counts for itself"

    # --- the stories ---

    def each_node_leads_its_share(self):
        """So that no shard is handed over any more."""
        eventually(self.spread, "each node leads its share")

    def one_hash_is_enough_for_all(self):
        """Leaders have the logins in memory only, so the counts hold only in a round without an election. A busy machine causes some."""
        first, second = self.doors()
        for n in range(ROUNDS):
            terms = self.terms()
            assert self.log_in(first, USERS) >= len(USERS) or n > 0
            taken = [self.log_in(second, USERS)]
            self.restart_frontends(1, 2)
            taken.append(self.log_in(first, USERS))
            if self.terms() == terms:
                break
        assert taken == [0, 0], f"hashes in round {n}: {taken}"

    def new_leaders_are_told(self):
        """By frontend 1, which knows everybody; frontend 2 has forgotten them."""
        self.make_clients_known(self.doors()[0])
        node = self.c.leader()
        self.c.kill([node])
        eventually(self.all_led, "all shards have a leader")
        self.restart_frontends(2)
        self.must_know_clients(self.doors()[1])
        taken = []
        for n in tries(len(USERS) // EACH):
            taken.append(self.log_in(self.doors()[1], USERS[n * EACH:][:EACH]))
            if taken[-1] == 0:
                break
        assert taken[-1] == 0, f"frontend 2 had to make hashes: {taken}"
        self.c.run("start-node", str(node))
        self.c.wait_settled()

    def ends(self, user, words, leader_dies, stdin=None):
        first, second = self.doors()
        others = [Session(door, "imap", USERS[0]) for door in (first, second)]
        sessions = [Session(first, "imap", user), Session(second, "imap", user), Session(first, "pop3", user), Session(second, "submission", user)]
        eventually(lambda: self.c.ctl("session", "list", user).count(user) == len(sessions), "all are listed")
        node = self.kill_leader(user) if leader_dies else None
        self.c.ctl(*words, user, stdin=stdin)
        begun = time.monotonic()
        for s in sessions:
            with timing.within(ENDED_S, f"the end of {s.what}"):
                s.must_end()
        print(f"{' '.join(words)}{', its leader dead' if node else ''}: ended after {time.monotonic() - begun:.1f} s", flush=True)
        for s in others:
            s.must_go_on()
        if node:
            self.c.run("start-node", str(node))
            self.c.wait_settled()

    def sessions_end_with_their_login(self):
        users = iter(USERS[1:])
        for leader_dies in (False, True):
            self.ends(next(users), ["session", "kick"], leader_dies)
            self.ends(next(users), ["user", "passwd"], leader_dies, stdin="other\n")
            self.ends(next(users), ["user", "disable"], leader_dies)
            self.ends(next(users), ["user", "remove"], leader_dies)

    def run(self):
        first = [] if timing.TIMED else [self.each_node_leads_its_share, self.one_hash_is_enough_for_all, self.new_leaders_are_told]
        self.c.tell(len(USERS), *first, self.sessions_end_with_their_login)


if __name__ == "__main__":
    need("mount")
    Logins().run()
    sys.exit(0)
