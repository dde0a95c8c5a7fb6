#!/usr/bin/env python3
"""Writes a complete site with a released program, and records what that program shows of it: release_site.py LEVEL PROGRAM.

tests/data/releases/README.md describes the result, and release_data_e2e.py opens it."""

import email
import json
import os
import re
import secrets
import shlex
import shutil
import smtplib
import sys
import tarfile
import tempfile
import time
from pathlib import Path
from typing import Any
from unittest import mock

import account_view
import api
import archive_rig
import mail
import pillarbox
import s3_mock
from backup_case import inbox
from late_e2e import Folder
from old_data_e2e import wait_level
from polling import eventually
from tokens_e2e import CONSOLE, code_of
from wall_clock import WallClock
from wire import Imap

PACKED = os.path.join(pillarbox.ROOT, "tests", "data", "releases", "{}.tar.xz")
MIDNIGHT = 1767225600  # The site is written in the hours around 2026-01-01 00:00 UTC.
HOUR_S = 3600
SETTINGS = {"storage.shards": 2, "storage.undelete_retention": "7 d", "storage.sole_log": "64 MiB", "smtp.recipient_delimiter": "+-",
            "smtp.verify": "false", "api.url": "https://mail.example.test"}
ALICE, BOB, CAROL, GONE, MOVED, TEAM = (f"{name}@example.test" for name in ("alice", "bob", "carol", "gone", "moved", "team"))
QUEUED_FOR, ARCHIVER = "friend@remote.test", "archiver@remote.test"
QUEUED = mail.made(7, author=ALICE)

DIRECTORY_COMMANDS = [
    "brand set --name 'Harbour Mail' --color '#0a7d55'",
    "brand set acme --name Acme --help-url https://help.example.test",
    "domain add pending.test --pending --no-dkim",
    "claim add wish.test --tenant acme",
    "domain add before.test --no-dkim",
    f"alias add info@before.test {BOB}",
    "domain rename before.test after.test",
    f"user name {ALICE} --name 'Alice Müller'",
    f"user quota {ALICE} 1GiB 5000",
    f"alias add all@example.test {ALICE} {BOB} {GONE}",
    f"team add {TEAM} {ALICE} {BOB}",
    f"share add {ALICE} {BOB} Sent",
    f"sender block {ALICE} @spam.test",
    f"rule set {BOB} invoices --subject invoice --forward {ALICE}",
    f"vacation set {CAROL} --text Away.",
    f"password add {CAROL} phone --protocols imap",
    "limit set example.test --messages-day 900",
]
# The answers to these commands are recorded.
QUERIES = [
    "domain list", "dkim list example.test", "claim list", "brand show", "brand show acme", "tenant show acme", "tenant records acme --to 2025-12-31",
    "user list", f"user show {ALICE}", f"user show {CAROL}", f"user show {MOVED}", "user removed", "alias list", "team list", f"team members {TEAM}",
    f"share list {ALICE}", f"sender list {ALICE}", f"rule list {BOB}", f"vacation show {CAROL}", f"password list {CAROL}", f"recovery show {CAROL}",
    "limit list", "token list", "source list", "webhook list", "webhook events billing", f"deleted list {ALICE}", "queue list",
    "audit list --domain example.test", "trace --from far.test", "archive status --quick",
]
# The settings that level 11 has added, and the commands that show them.
LEVEL_11_COMMANDS = [
    f"journal set {ALICE} --to {ARCHIVER} --junk yes",
    "autoexpunge set example.test --trash 30d",
    f"access set {CAROL} --protocols imap,console --networks 127.0.0.0/8",
    f"limit set {ALICE} --spam-hour 3",
    "alias add many@example.test " + " ".join(f"member{n}@far.test" for n in range(150)),
    "domain dmarc after.test mark",
    "tenant set held",
    "queue hold --tenant held",
]
LEVEL_11_QUERIES = ["journal list", "autoexpunge list", "access list", "alias show many@example.test", "domain dmarc after.test", "tenant show held"]
# These members are not recorded, because the wording of a sentence and the time of a background job may change.
UNSTABLE_MEMBERS = {"sentence", "last_pass"}


def ask(server: pillarbox.Server, command: str) -> Any:
    return json.loads(server.ctl(*shlex.split(command), "--json").stdout,
                      object_pairs_hook=lambda members: {key: value for key, value in members if key not in UNSTABLE_MEMBERS})


def password(address: str) -> str:
    return "pw-" + address.split("@")[0]


def view(server: pillarbox.Server, address: str) -> Any:
    """Returns what the mail protocols show of an account, in the types of JSON."""
    return json.loads(json.dumps(account_view.view(server.ports, address, password(address)), default=bytes.decode))


def code_at(secret: str, time_s: float) -> str:
    return code_of(secret, round((time_s - time.time()) / 30))


def with_attachments(number: int, count: int) -> bytes:
    """The attachments are large enough for the archive, and repeat themselves so that the store and the backups stay small."""
    parts = b"".join(b"--outer\r\n%s\r\n" % archive_rig.attachment(b"figures %d.%d;" % (number, n) * 2800) for n in range(count))
    return archive_rig.letter(number).replace(b"--outer--", parts + b"--outer--")


class Writer:
    def __init__(self, program: str, level: int, out: Path) -> None:
        self.level, self.out, self.bucket = level, out, s3_mock.Mock()
        self.commands = DIRECTORY_COMMANDS + (LEVEL_11_COMMANDS if level >= 11 else [])
        self.queries = QUERIES + (LEVEL_11_QUERIES if level >= 11 else [])
        self.server = pillarbox.Server({**SETTINGS, "backup.key_file": out / "backup.key", "usage.interval": "3 s"}, split=False, program=program)
        self.server.settings |= archive_rig.keys(self.server.folder, self.bucket)
        self.ahead_s = MIDNIGHT - HOUR_S - time.time()
        self.clock = WallClock(self.server.folder, self.ahead_s)
        self.record: dict[str, Any] = {"backups": []}
        (out / "backup.key").write_text(secrets.token_hex(32) + "\n")

    def now(self) -> float:
        return time.time() + int(self.ahead_s)

    def imap(self, address: str) -> Imap:
        client = Imap(self.server.ports["imap"])
        client.login(address, password(address))
        return client

    def add_directory(self) -> None:
        self.server.ctl("tenant", "set", "acme", "--users", "20")
        self.server.ctl("domain", "set", pillarbox.DOMAIN, "--tenant", "acme")
        for address in ALICE, BOB, CAROL, GONE:
            self.server.add_user(address)
        for command in self.commands:
            self.server.ctl(*shlex.split(command))
        self.record["token"] = ask(self.server, "token add panel --role tenant --scope acme")["token"]

    def add_recovery_address_and_second_factor(self) -> None:
        service = api.Api(self.server).start()
        signed_in = service.client().call("POST", "/login", {"address": CAROL, "password": password(CAROL)})
        browser = service.client(headers={"Cookie": signed_in.headers["Set-Cookie"].split(";")[0], **CONSOLE})
        browser.post(f"/users/{CAROL}/recovery", {"to": ALICE, "password": password(CAROL)})
        text = email.message_from_bytes(eventually(lambda: inbox(self.server, "alice"), "the link")[0]).get_payload(decode=True).decode()
        service.client().post("/recovery/confirm", {"link": re.findall(r"#account=(\w+)", text)[0]})
        self.record["totp_secret"] = browser.post("/me/totp", {"password": password(CAROL)})["secret"]
        browser.post("/me/totp/confirm", {"code": code_at(self.record["totp_secret"], self.now())})
        service.stop()

    def add_mail(self) -> None:
        with smtplib.SMTP("127.0.0.1", self.server.ports["smtp"], "client.example.test") as smtp:
            smtp.sendmail("sender@far.test", ["all@example.test", TEAM], mail.made(1))
        eventually(lambda: [len(inbox(self.server, user)) for user in ("alice", "bob", "gone")] == [2, 1, 1], "the handoffs")
        with self.imap(ALICE) as c:
            c.append("INBOX", with_attachments(2, 2), archive_rig.OLD + " ")
            c.append("INBOX", mail.made(3, 300_000))
            for command in "CREATE Work/B&APw-ro", "SUBSCRIBE Work/B&APw-ro", "SELECT INBOX", r"STORE 2:3 +FLAGS (\Flagged urgent)", "COPY 3 Work/B&APw-ro":
                c.must(command)
        self.server.ctl("archive", "claim")
        self.server.ctl("archive", "run")

    def move_an_account_in(self) -> None:
        Folder(Path(self.server.folder, "old", "moved"), 7).add("first", "second")
        self.server.ctl("source", "add", "old", "--maildir", f"{self.server.folder}/old/%n", "--separator", "/")
        self.server.ctl("account", "import", "-", "--source", "old", stdin=f"address,password\n{MOVED},{{PLAIN}}{password(MOVED)}\n")
        self.server.ctl("account", "switch", MOVED)

    def archive_more_mail(self) -> None:
        with self.imap(ALICE) as c:
            c.append("Sent", with_attachments(4, 1), archive_rig.OLD + " ")
        self.server.ctl("archive", "run")

    def begin_the_next_day(self) -> None:
        eventually(lambda: any(day["bytes"] and day["mail_in"] for day in ask(self.server, "tenant records acme")), "the usage record of the first day")
        self.server.kill9()
        self.ahead_s += 3 * HOUR_S
        self.clock.move(self.ahead_s)
        self.server.restart()

    def add_what_expires(self) -> None:
        """Creates pending webhook events and a queued message, and deletes a user and a message that can still be undeleted."""
        self.server.ctl("webhook", "set", "billing", "--url", "https://billing.test/")
        self.server.ctl("user", "remove", GONE)
        with self.imap(ALICE) as c:
            for command in "SELECT INBOX", r"STORE 2 +FLAGS (\Deleted)", "EXPUNGE":
                c.must(command)
        with smtplib.SMTP("127.0.0.1", self.server.ports["submission"], "client.example.test") as smtp:
            smtp.login(ALICE, password(ALICE))
            smtp.sendmail(ALICE, [QUEUED_FOR], QUEUED)
        eventually(lambda: ask(self.server, "webhook events billing"), "the webhook's event")
        eventually(lambda: any(line["verb"] == "user remove" for line in ask(self.server, "audit list --domain example.test")), "the audit line")

    def back_up(self, *options: str) -> None:
        alice = view(self.server, ALICE)
        said = self.server.ctl("backup", str(self.out / "backup"), *options).stdout
        assert "encrypted" in said and said.startswith("0 bases") == bool(options), said
        self.record["backups"].append({"time": self.now(), "alice": alice})

    def save(self) -> None:
        self.record["answers"] = {query: ask(self.server, query) for query in self.queries}
        assert all(self.record["answers"].values()), self.record["answers"]
        self.server.kill9()
        self.record["time"] = self.now()
        (self.out / "record.json").write_text(json.dumps(self.record, indent=1))
        (self.out / "store").mkdir()
        for path in Path(self.server.data).iterdir():
            if path.name.startswith(("node.id", "volume.mdb")) and not path.name.endswith("-lock"):
                shutil.copy(path, self.out / "store")
        for key, content in self.bucket.objects.items():
            path = self.out / "bucket" / key
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)

    def write(self) -> None:
        wait_level(self.server.start(), self.level)
        self.add_directory()
        self.add_recovery_address_and_second_factor()
        self.add_mail()
        self.back_up()
        self.move_an_account_in()
        self.archive_more_mail()
        self.back_up("--incremental")
        self.begin_the_next_day()
        self.add_what_expires()
        self.record["accounts"] = {address: view(self.server, address) for address in (ALICE, BOB, MOVED)}
        eventually(lambda: ask(self.server, f"user show {MOVED}")["last_login"], "the time of that login, which is stored later")
        self.back_up("--incremental")
        self.save()


def main(level: int, program: str) -> None:
    with tempfile.TemporaryDirectory(prefix="pb-") as out:
        writer = Writer(program, level, Path(out))
        try:
            with mock.patch.dict(os.environ, writer.clock.environment):
                writer.write()
        finally:
            writer.server.abandon()
            writer.bucket.close()
        with tarfile.open(PACKED.format(level), "w:xz") as packed:
            for path in sorted(Path(out).iterdir()):
                packed.add(path, path.name)


if __name__ == "__main__":
    main(int(sys.argv[1]), sys.argv[2])
