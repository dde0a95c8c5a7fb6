"""What is around the console in its tests: a server with the API, a DNS, another site's mail server, and mail programs."""

import contextlib
import imaplib
import json
import os
import quopri
import re
import smtplib
import socket
from email.message import EmailMessage
from email.utils import make_msgid

import api
import pillarbox
import ports
from dns_lab import DnsLab
from polling import eventually
from remote import Remote, Rule
from webhook_receiver import Receiver

PASSWORD = "three blue letters"
# Of that password. Imported users cost no Argon2 until they log in.
HASH = "{SHA256}hGwXGaqBO9jglnVgVUYeL8iPI/Paw741GipJNIpOGrI="
HOST = "mail.example.net"
SETTINGS = {"hostname": HOST, "public.hostname": HOST, "public.ports": "standard", "public.spf": "ip4:192.0.2.25", "public.https": "on",
            "storage.undelete_retention": "7d", "storage.map_size": "16 GiB", "api.webhook_networks": "127.0.0.1"}
RULES = [Rule("RCPT", "550 5.1.1 no such user", match="nobody@"), Rule("RCPT", "451 4.7.1 greylisted, try again later", match="busy@")]


def letter(sender: str, to: str, subject: str, size: int) -> bytes:
    m = EmailMessage()
    m["From"], m["To"], m["Subject"], m["Message-ID"] = sender, to, subject, make_msgid(domain=sender.split("@")[1])
    m.set_content("Hello.\n" * (size // 8 + 1))
    return m.as_bytes().replace(b"\n", b"\r\n")


class World:
    def __enter__(self) -> "World":
        with contextlib.ExitStack() as stack:
            self.dns = stack.enter_context(DnsLab(f"{HOST} A 192.0.2.25"))
            self.remote = stack.enter_context(Remote(RULES))
            self.server = pillarbox.Server({**SETTINGS, **self.dns.settings(), **self.remote.settings()}).start()
            stack.callback(self.server.stop)
            # The default rates, which Api would turn off: the console must keep within them.
            self.api = api.Api(self.server, {"api.tenant_rate": 200, "api.stranger_rate": 5})
            self.api.settings["api.url"] = self.api.url
            self.api.start()
            self.operator = self.api.token("operator", name="setup")
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self.stack.close()

    # --- the operator ---

    def get(self, path: str, want: int = 200):
        return self.operator.get(path, want=want)

    def put(self, path: str, body: dict):
        return self.operator.put(path, body)

    def patch(self, path: str, body: dict):
        return self.operator.patch(path, body)

    def post(self, path: str, body: dict):
        return self.operator.post(path, body)

    def delete(self, path: str):
        return self.operator.delete(path)

    def status_with(self, token: str, path: str) -> int:
        return self.api.client(token).call("GET", path).status

    def link(self, role: str, scope: str | None = None, read_only: bool = False) -> str:
        """The end of an address that signs in."""
        return "#link=" + self.post("/login-links", {"role": role, "read_only": read_only, **({"scope": scope} if scope else {})})["link"]

    def customer(self, tenant: str, users: list[str], limits: dict | None = None) -> str:
        """Makes a tenant with the domain TENANT.example and these users, and returns their password."""
        self.put(f"/tenants/{tenant}", {"limits": limits} if limits else {})
        self.put(f"/domains/{tenant}.example", {"tenant": tenant, "pending": False, "default_quota_bytes": 1 << 30})
        for user in users:
            self.put(f"/users/{user}@{tenant}.example", {"password_hash": HASH})
        return PASSWORD

    def many_users(self, domain: str, count: int) -> None:
        rows = "".join(f"user{n:06}@{domain},{HASH}\n" for n in range(count))
        self.server.ctl("account", "import", "-", "--format", "csv", stdin="address,password\n" + rows)

    def api_at(self, url: str) -> int:
        """The port of another API process, which has this as api.url."""
        return api.Api(self.server, {"api.url": url}).start().port

    def webhook_receiver(self) -> str:
        """The URL of one that refuses the first test event."""
        statuses = iter([503])
        return self.stack.enter_context(Receiver(lambda event: next(statuses, 200) if event["type"] == "webhook.test" else 200)).url

    def publish(self, records: list[dict]) -> None:
        """Each has a name, a type and a value, as the console shows them."""
        def data(r):
            return " ".join(f'"{r["value"][at:at + 255]}"' for at in range(0, len(r["value"]), 255)) if r["type"] == "TXT" else r["value"]
        self.dns.publish("\n".join(f"{r['name']} {r['type']} {data(r)}" for r in records))

    # --- another cluster, of three nodes ---

    def three_nodes(self) -> dict:
        """Its API's URL, the ends of two addresses that sign in there, and its host name. It has one frontend."""
        def addresses():
            return dict(zip(("cluster.peer_listen", "storage.listen", "storage.publish"), (f"tcp://127.0.0.1:{port}" for port in ports.block())))
        first = pillarbox.Server({"cluster.peer_listen": addresses()["cluster.peer_listen"], "cluster.host": "machine-1", "cluster.zone": "north",
                                  "storage.shards": "3"}, split=True).start()
        self.stack.callback(first.abandon)
        self.first, self.parts, self.commands = first, {p.name: p for p in first.processes}, {}
        for number, zone in (2, "east"), (3, "west"):
            settings = {**addresses(), "data_dir": zone, "storage.admin": "", "storage.map_size": "4 GiB", "storage.reserve": "1 MiB",
                        "cluster.start": "wait", "cluster.seeds": first.rpc, "cluster.host": f"machine-{number}"}
            self.commands[zone] = [first.program, "storage", *pillarbox.options_for(first.program, settings)]
            self.start_part(zone)
            eventually(lambda: first.ctl("node", "add", settings["cluster.peer_listen"], "--zone", zone, check=False).returncode == 0, "a node to be added")
        eventually(lambda: (shards := first.ctl("shard", "status", check=False)).returncode == 0 and shards.stdout.count("=voter") == 12, "all replicas")
        other = api.Api(first).start()
        self.parts["api"] = other.process
        operator = other.token("operator")
        links = {role: "#link=" + operator.post("/login-links", {"role": role, "valid": "1h"})["link"] for role in ("operator", "provider")}
        return {"url": other.url, "name": socket.gethostname(), **links}

    def start_part(self, name: str, *more: str) -> None:
        """The node of this zone, with further options."""
        self.parts[name] = pillarbox.Process(name, [*self.commands[name], *more], self.first.folder)
        self.stack.callback(self.parts[name].kill)

    def kill_part(self, name: str) -> None:
        """A node by its zone, "frontend" or "api"."""
        self.parts[name].kill()

    def cluster_findings(self) -> list[dict]:
        return json.loads(self.first.ctl("health", "--json", check=False).stdout)["findings"]

    def cluster_backup(self) -> None:
        self.first.ctl("backup", "rotate", os.path.join(self.first.folder, "backup"))

    # --- mail programs ---

    def imap(self, user: str, password: str = PASSWORD) -> imaplib.IMAP4:
        client = imaplib.IMAP4("127.0.0.1", self.server.ports["imap"], timeout=60)
        try:
            client.login(user, password)
        except imaplib.IMAP4.error:
            client.shutdown()
            raise
        return client

    def stay_logged_in(self, user: str, password: str) -> None:
        self.stack.callback(self.imap(user, password).sock.close)

    def wait_audited(self, text: str) -> None:
        eventually(lambda: self.get(f"/audit?search={text}")["items"], f"an audit line with {text}")

    def wait_queued(self, domain: str, state: str) -> None:
        eventually(lambda: self.get(f"/queue?domain={domain}&state={state}")["items"], f"{state} mail for {domain}")

    def wait_invitation(self, user: str, state: str) -> None:
        eventually(lambda: self.get(f"/users/{user}/recovery")["invitation"] == state, f"the invitation of {user} to be {state}")

    def wait_login(self, user: str, password: str, works: bool) -> None:
        def logs_in():
            try:
                return bool(self.imap(user, password).logout())
            except imaplib.IMAP4.error:
                return False
        eventually(lambda: logs_in() == works, f"the login of {user} to {'work' if works else 'fail'}")

    def deliver(self, sender: str, to: str, subject: str = "Hello", size: int = 0) -> bool:
        """Whether it was accepted."""
        with smtplib.LMTP("127.0.0.1", self.server.ports["lmtp"], local_hostname="client.example.net", timeout=60) as client:
            try:
                return not client.sendmail(sender, [to], letter(sender, to, subject, size))
            except smtplib.SMTPRecipientsRefused:
                return False

    def deliver_by(self, envelope: str, sender: str, recipients: list[str]) -> None:
        """As a shop sends: the envelope names its mailing service."""
        with smtplib.LMTP("127.0.0.1", self.server.ports["lmtp"], local_hostname="client.example.net", timeout=60) as client:
            for to in recipients:
                client.sendmail(envelope, [to], letter(sender, to, "Your order", 0))
                eventually(lambda: self.get(f"/trace?from={sender}&to={to}")["items"], f"the delivery to {to}")

    def send(self, user: str, recipients: list[str]) -> None:
        """A message to each, and waits until the other site was asked to take them."""
        with smtplib.SMTP("127.0.0.1", self.server.ports["submission"], local_hostname="client.example.net", timeout=60) as client:
            client.login(user, PASSWORD)
            for to in recipients:
                client.sendmail(user, [to], letter(user, to, "Hello", 0))
        for to in recipients:
            eventually(lambda: len(self.get(f"/trace?from={user}&to={to}")["items"]) > 1, f"an attempt for {to}")

    def deliver_to_all(self, sender: str, recipients: list[str]) -> None:
        """Delivers one message to all recipients in one transaction."""
        with smtplib.SMTP("127.0.0.1", self.server.ports["smtp"], local_hostname="client.example.net", timeout=60) as c:
            c.sendmail(sender, recipients, letter(sender, recipients[0], "Hello", 0))

    def send_until_failed(self, user: str, to: str) -> None:
        with smtplib.SMTP("127.0.0.1", self.server.ports["submission"], local_hostname="client.example.net", timeout=60) as client:
            client.login(user, PASSWORD)
            client.sendmail(user, [to], letter(user, to, "Hello", 0))
        eventually(lambda: any(e["event"] == "failed" for e in self.get(f"/trace?from={user}")["items"]), "a copy to fail")

    def send_tomorrow(self, user: str, to: str) -> None:
        with smtplib.SMTP("127.0.0.1", self.server.ports["submission"], local_hostname="client.example.net", timeout=60) as client:
            client.login(user, PASSWORD)
            client.sendmail(user, [to], letter(user, to, "Later", 0), ["HOLDFOR=86400"])

    def received(self, address: str) -> str:
        """The first message that the other site got for this address."""
        return self.remote.wait_messages(1, to=address)[0].data.decode()

    def mailed_link(self, address: str, number: int) -> str:
        """The end of the link in the other site's message with this number, from 1, for this address."""
        text = quopri.decodestring(self.remote.wait_messages(number, to=address)[number - 1].data).decode(errors="replace")
        return re.search(r"[^/]*#account=\w+", text)[0]

    def wait_sends_as(self, user: str, sender: str, works: bool, to: str = "someone@elsewhere.example") -> None:
        def is_accepted():
            with smtplib.SMTP("127.0.0.1", self.server.ports["submission"], local_hostname="client.example.net", timeout=60) as client:
                client.login(user, PASSWORD)
                try:
                    return not client.sendmail(sender, [to], letter(sender, to, "Hello", 0))
                except (smtplib.SMTPResponseException, smtplib.SMTPRecipientsRefused):
                    return False
        eventually(lambda: is_accepted() == works, f"mail of {user} as {sender} to be {'accepted' if works else 'refused'}")

    def folder_seen_by(self, user: str, folder: str) -> dict | None:
        """None if the user cannot open it."""
        with self.imap(user) as client:
            status, count = client.select(f'"{folder}"', readonly=True)
            if status != "OK":
                return None
            rights = client.myrights(f'"{folder}"')[1][0].split()[-1]
            return {"messages": int(count[0]), "unseen": len(client.search(None, "UNSEEN")[1][0].split()), "writable": b"i" in rights}

    def empty_inbox(self, user: str) -> None:
        with self.imap(user) as client:
            client.select()
            client.store("1:*", "+FLAGS", "\\Deleted")
            client.expunge()

    def delete_mail(self, user: str, folder: str, subjects: list[str], copy_to: str | None = None) -> None:
        """Stores these messages in the folder, and expunges all that it has."""
        with self.imap(user) as client:
            for subject in subjects:
                client.append(folder, "", None, letter("office@elsewhere.example", user, subject, 0))
            client.select(folder)
            if copy_to:
                client.copy("1:*", copy_to)
            client.store("1:*", "+FLAGS", "\\Deleted")
            client.expunge()

    def wait_refused(self, sender: str, to: str) -> None:
        """Sends a message that is refused, and waits until the trace has the refusal."""
        try:
            self.deliver_to_all(sender, [to])
        except smtplib.SMTPRecipientsRefused:
            eventually(lambda: self.get(f"/trace?from={sender}&to={to}")["items"], "the refusal")
        else:
            raise AssertionError(f"mail from {sender} to {to} was accepted")

    def inbox_size(self, user: str) -> int:
        return next(m["messages"] for m in self.get(f"/users/{user}")["mailboxes"] if m["mailbox"] == "INBOX")

    def add_folder(self, user: str, name: str, size: int) -> None:
        with self.imap(user) as client:
            quoted = '"' + name.replace("\\", "\\\\").replace('"', '\\"').replace("&", "&-") + '"'
            client.create(quoted)
            assert client.append(quoted, "\\Seen", None, letter(user, user, "Kept", size))[0] == "OK"
