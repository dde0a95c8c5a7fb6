"""A cluster of three storage nodes and two frontends that sends all its outgoing mail to a recording sink, and users who submit it."""

import concurrent.futures
import contextlib
import itertools
import json
import os
import signal
import smtplib
import time
from collections import defaultdict
from typing import Callable, Iterable, Iterator, Sequence

import pillarbox
from nodes_rig import Cluster
from polling import eventually
from remote import Message, Remote

USERS = [f"u{n:04}@example.test" for n in range(1, 13)]
LEASE_S = 6
WAIT_S = 180
SETTINGS = {"relay.lease": f"{LEASE_S} s", "relay.retry_first": "1 s", "relay.retry_max": "2 s", "frontend.threads": "1",
            "limits.user_recipients_hour": "0", "limits.user_recipients_day": "0"}


def body_for(recipient: str) -> bytes:
    return f".{recipient}\r\n".encode() * 30


class QueueRig:
    """Each message has a recipient of its own and is submitted once, so a second copy at the sink is the cluster's doing."""

    def __init__(self, settings: dict[str, str]) -> None:
        release = os.environ.get("PB_RELEASE_BIN", "")
        self.sink = Remote()
        self.cluster = Cluster(release if os.path.exists(release) else pillarbox.binary(),
                               settings=[f"{key}={value}" for key, value in (SETTINGS | self.sink.settings() | settings).items()])
        self.acknowledged: set[str] = set()
        self.in_doubt: set[str] = set()  # the connection ended before the reply
        self.numbers = itertools.count()

    def tell(self, *stories: Callable[[], None]) -> None:
        with self.sink:
            self.cluster.tell(len(USERS), *stories, self.stop_and_check)

    def stop_and_check(self) -> None:
        self.cluster.run("stop")
        self.cluster.check()

    # --- users ---

    def submit(self, user: str, count: int, ports: Sequence[int]) -> None:
        """Until `count` messages are acknowledged. After a lost connection the next port is tried; a refusal fails the test."""
        deadline = time.monotonic() + WAIT_S
        for port in itertools.cycle(ports):
            with contextlib.suppress(ConnectionError, smtplib.SMTPServerDisconnected):
                with smtplib.SMTP("127.0.0.1", port, "client.example.test", WAIT_S) as client:
                    client.login(user, "pw")
                    while count > 0:
                        self.submit_one(client, user)
                        count -= 1
            if count == 0:
                return
            assert time.monotonic() < deadline, f"{user} cannot submit"
            time.sleep(0.1)

    def submit_one(self, client: smtplib.SMTP, user: str) -> None:
        number = next(self.numbers)
        recipient = f"r{number}@d{number % 10}.remote.test"
        self.in_doubt.add(recipient)
        client.sendmail(user, [recipient], f"From: {user}\r\nTo: {recipient}\r\nSubject: {number}\r\n\r\n".encode() + body_for(recipient))
        self.acknowledged.add(recipient)
        self.in_doubt.remove(recipient)

    @contextlib.contextmanager
    def submitting(self, count: int, users: Sequence[str] = USERS) -> Iterator[None]:
        """One session for each of `users`, half of them at each frontend. All messages are acknowledged when the block has ended."""
        ports = [f["submission"] for f in self.cluster.status()["frontends"]]
        with concurrent.futures.ThreadPoolExecutor(len(users)) as pool:
            sessions = [pool.submit(self.submit, user, len(range(i, count, len(users))), ports[::-1] if i % 2 else ports) for i, user in enumerate(users)]
            yield
            for session in sessions:
                session.result()

    # --- faults ---

    def kill(self, nodes: Iterable[dict], frontends: Iterable[dict]) -> float:
        """kill -9 of these processes of Cluster.status(). Returns the time."""
        pids = [process["pid"] for process in (*frontends, *nodes)]
        for pid in pids:
            os.kill(pid, signal.SIGKILL)
        killed_at = time.monotonic()
        eventually(lambda: not any(os.path.exists(f"/proc/{pid}") for pid in pids), "the killed processes to end", pause_s=0.02)
        return killed_at

    def restart(self) -> None:
        """Starts what is dead."""
        self.cluster.run("start")

    # --- what has arrived ---

    def wait_arrived(self, count: int) -> None:
        eventually(lambda: len(self.sink.messages) >= count, f"{count} messages at the sink", pause_s=0.01)

    def queued(self) -> list[dict]:
        return json.loads(self.cluster.ctl("queue", "list", "--json"))

    def drain(self) -> dict[str, list[Message]]:
        """Waits until the queue is empty, and checks that nothing is lost or changed. Returns the copies of the messages that came twice."""
        eventually(lambda: not self.queued(), "an empty queue", pause_s=0.5)
        copies = defaultdict(list)
        for message in sorted(self.sink.messages, key=lambda m: m.ended):
            recipient, = message.recipients
            assert message.data.partition(b"\r\n\r\n")[2] == body_for(recipient), f"the letter to {recipient} has changed: {message.data!r}"
            copies[recipient].append(message)
        lost = self.acknowledged - copies.keys()
        assert not lost, f"{len(lost)} letters are lost: {sorted(lost)[:10]}"
        assert copies.keys() <= self.acknowledged | self.in_doubt
        return {recipient: messages for recipient, messages in copies.items() if len(messages) > 1}

    def drain_exactly_once(self) -> None:
        doubled = self.drain()
        assert not doubled, f"{len(doubled)} letters came twice: {list(doubled.values())[:3]}"
