"""The base of the suites about what enters the queue: a server that sends everything to one recording remote."""

import email
import email.message
import smtplib
from typing import Iterable

from polling import eventually
from queue_case import QueueCase
from remote import Message


def make_message(author: str = "alice@example.test", fields: str = "", body: str = "Hello.\r\n") -> bytes:
    return f"From: {author}\r\n{fields}Subject: a letter\r\n\r\n{body}".encode()


def transact(client: smtplib.SMTP, sender: str, recipients: Iterable[str], octets: bytes, *options: str) -> str:
    """The first refusal, or the reply to the data."""
    client.ehlo_or_helo_if_needed()
    code, text = client.mail(sender, options)
    for address in recipients:
        if code == 250:
            code, text = client.rcpt(address)
    if code == 250:
        code, text = client.data(octets)
    return f"{code} {text.decode()}"


def chunked(client: smtplib.SMTP, sender: str, recipient: str, octets: bytes, options: Iterable[str] = (), chunk_bytes: int = 100000) -> str:
    """Sends by BDAT. The first refusal, or the last reply."""
    client.ehlo_or_helo_if_needed()
    replies = [client.mail(sender, list(options)), client.rcpt(recipient)]
    for at in range(0, len(octets), chunk_bytes):
        chunk = octets[at:at + chunk_bytes]
        client.send(b"BDAT %d%b\r\n%b" % (len(chunk), b" LAST" * (at + chunk_bytes >= len(octets)), chunk))
        replies.append(client.getreply())
    code, text = next((reply for reply in replies if reply[0] != 250), replies[-1])
    return f"{code} {text.decode()}"


class SendingCase(QueueCase):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.remote.extensions += ["DSN", "DELIVERBY", "MT-PRIORITY"]

    def left_for(self, address: str) -> Message:
        """The only message for an address, once the remote has it."""
        message, = self.remote.wait_messages(1, to=address)
        return message

    def stored(self, user: str, count: int, mailbox: str = "INBOX") -> list[email.message.Message]:
        """The messages of a mailbox, once it has exactly so many."""
        client = self.imap(user, mailbox)
        eventually(lambda: client.noop() and len(self.uids(client)) >= count, f"{count} messages for {user}")
        uids = self.uids(client)
        self.assertEqual(len(uids), count)
        return [email.message_from_bytes(self.body_of(client, uid)) for uid in uids]
