"""What arrives in an INBOX, and DSNs as Python's email package reads them."""

import email
import email.message
import email.policy
import imaplib

from polling import eventually


def wait_inbox(client: imaplib.IMAP4, count: int = 1) -> list[email.message.Message]:
    """All messages of the INBOX, once there are at least so many."""
    eventually(lambda: int(client.select()[1][0]) >= count, f"{count} messages in the INBOX")
    return [email.message_from_bytes(item[1], policy=email.policy.SMTP) for item in client.fetch("1:*", "BODY.PEEK[]")[1] if isinstance(item, tuple)]


def outcomes(dsns: list[email.message.Message]) -> list[tuple[str, str, str]]:
    """(address, action, status) of each recipient, sorted."""
    return sorted((r["Final-Recipient"].split(";")[1].strip(), str(r["Action"]), str(r["Status"]))
                  for dsn in dsns for r in dsn.get_payload(1).get_payload()[1:] if "Action" in r)
