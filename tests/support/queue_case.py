"""The base of the suites that operate the queue: a server whose smarthost is a scripted remote."""

import json
import re
import smtplib
from typing import Any

from case import ServerCase
from polling import eventually
from remote import Remote


def send(client: smtplib.SMTP, *recipients: str) -> str:
    """Submits a message from the client's login, and returns its id."""
    replies = [client.mail(client.user)] + [client.rcpt(address) for address in recipients]
    replies.append(client.data(f"From: {client.user}\r\nSubject: a letter\r\n\r\nHello.\r\n"))
    found = re.search(rb"\b[0-9a-fA-F]{16}\b", replies[-1][1])
    if found is None or any(code != 250 for code, _ in replies):
        raise AssertionError(replies)
    return found[0].decode()


class QueueCase(ServerCase):
    users = ()
    remote: Remote

    @classmethod
    def setUpClass(cls) -> None:
        cls.remote = Remote()
        cls.addClassCleanup(cls.remote.close)
        cls.settings = {**cls.remote.settings(), **cls.settings}
        super().setUpClass()

    def sender(self, name: str) -> smtplib.SMTP:
        """A new user's connection; its `user` is the address."""
        return self.submission(self.new_user(name))

    def ask(self, *argv: str) -> Any:
        return json.loads(self.server.ctl(*argv, "--json").stdout)

    def fails(self, status: int, *argv: str) -> str:
        result = self.server.ctl(*argv, check=False)
        self.assertEqual(result.returncode, status, (argv, result.stdout, result.stderr))
        return result.stderr

    def queued(self, *filters: str) -> list[str]:
        return sorted(address for parcel in self.ask("queue", "list", *filters) for address in parcel["to"])

    def wait_queued(self, expected: list[str], *filters: str) -> None:
        eventually(lambda: self.queued(*filters) == sorted(expected), f"{expected} in the queue, by {filters}")

    def events(self, subject: str) -> list[str]:
        return [event["event"] for event in self.ask("trace", subject)]

    def held_accounts(self) -> dict[str, str]:
        return {held["user"]: held["reason"] for held in self.ask("queue", "status")["held_accounts"]}
