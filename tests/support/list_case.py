"""The base of the suites about lists and forwards: a server with DNS, a spam filter, and a recording remote."""

import base64
import collections
import hashlib
import http.server
import json
import re
import tempfile
import threading

import case
from dkim_verify import keys_of
from dns_lab import DnsLab
from milter import Milter
from pillarbox import DOMAIN
from polling import eventually
from remote import Rule
from sending import SendingCase, transact

PROVEN = "sender@proven.test"
RECORDS = """
proven.test TXT "v=spf1 ip4:127.0.0.1 -all"
strict.test TXT "v=spf1 -all"
_dmarc.strict.test TXT "v=DMARC1; p=quarantine"
"""


def users_table(addresses):
    """A file for `account import` whose users all have the password pw."""
    hashed = "{SHA256}" + base64.b64encode(hashlib.sha256(b"pw").digest()).decode()
    return "address,password\n" + "".join(f"{address},{hashed}\n" for address in addresses)


def aliases_table(aliases):
    return "".join(f"{name} {', '.join(targets)}\n" for name, targets in aliases.items())


def far(name, count):
    return [f"{name}{n}@far.test" for n in range(count)]


class SpamVerdict(http.server.BaseHTTPRequestHandler):
    """Answers in Rspamd's place, with the verdict that its server's `spam` holds."""

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        verdict = {"action": "add header", "score": 7} if self.server.spam else {"action": "no action", "score": 0}
        body = json.dumps(verdict).encode()
        self.wfile.write(b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))


class ListCase(SendingCase):
    records = ""  # More DNS records.

    @classmethod
    def setUpClass(cls):
        dns = cls.enterClassContext(DnsLab(RECORDS + cls.records))
        socket = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="pb-milter-")) + "/milter"
        cls.milter = Milter(socket)
        cls.addClassCleanup(cls.milter.close)
        cls.scanner = cls.enterClassContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), SpamVerdict))
        cls.scanner.spam = False
        threading.Thread(target=cls.scanner.serve_forever, args=(0.05,)).start()
        cls.addClassCleanup(cls.scanner.shutdown)
        cls.settings = {**dns.settings(), **case.NO_WARNINGS, "milter.servers": f"unix:{socket}", "storage.shards": "3",
                        "rspamd.url": f"http://127.0.0.1:{cls.scanner.server_port}", **cls.settings}
        super().setUpClass()
        cls.remote.rules = [Rule("RCPT", "550 5.1.1 no such user", match="<gone")]
        zone = cls.server.ctl("domain", "dns", DOMAIN).stdout
        cls.keys = keys_of(zone)
        dns.publish("\n".join(line for line in zone.splitlines() if re.match(r"\S+\._domainkey\.", line)))

    def people(self, name, count, domain=DOMAIN):
        addresses = [f"{name}{n}@{domain}" for n in range(count)]
        self.server.arrange("account", "import", "-", stdin=users_table(addresses))
        self.server.passwords.update(dict.fromkeys(addresses, "pw"))
        return addresses

    def alias(self, name, *targets):
        self.server.arrange("alias", "add", "--forward", self.address(name), *targets)
        return self.address(name)

    def script(self, user, text):
        self.server.arrange("sieve", "put", user, "--activate", "--no-wait", stdin='require ["fileinto", "copy", "vacation"];' + text)

    def customer(self, name):
        self.server.add_domain(f"{name}.test")
        self.server.arrange("tenant", "set", name)
        self.server.arrange("domain", "set", f"{name}.test", "--tenant", name, "--move")
        return f"{name}.test"

    def send(self, subject, *to, sender=PROVEN, author=None, client=None, spam=False, fields=""):
        """Sends from outside, or submits if the sender is one of our users."""
        self.scanner.spam = spam
        client = client or (self.submission(sender) if sender in self.server.passwords else self.smtp())
        reply = transact(client, sender, to, f"{fields}From: {author or sender}\r\nTo: {to[0]}\r\nSubject: {subject}\r\n\r\nHello.\r\n".encode())
        self.scanner.spam = False
        self.assertRegex(reply, "^250 ")
        client.quit()
        return reply

    def drain(self):
        """Waits until no parcel and no handoff is left."""
        eventually(lambda: not self.queued() and not self.queued(), self.queued)  # One listing can miss mail that changes shards.

    def left(self, subject):
        """The sorted recipients at the remote server of the messages with this subject."""
        field = f"\r\nSubject: {subject}\r\n".encode()
        return sorted(to for m in list(self.remote.messages) if field in m.data.partition(b"\r\n\r\n")[0] + b"\r\n" for to in m.recipients)

    def counts(self, users):
        """How many of the users have how many messages."""
        stored = {row["user"]: row["used_messages"] for row in self.ask("user", "list", "--usage")}
        return collections.Counter(stored[user] for user in users)
