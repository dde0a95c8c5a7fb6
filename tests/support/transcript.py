"""Plays a transcript of `pillarbox ctl` against a server of its own, and writes down what happens. tests/data/ctl/README.md has the format."""

import contextlib
import imaplib
import json
import os
import pathlib
import re
import shlex
import smtplib
import subprocess
from typing import Callable

import archive_rig
import acme_lab
import dns_lab
import pillarbox
import ports
import s3_mock
from ctl_verbs import audit_lines
from polling import eventually
from queue_case import send
from remote import WAIT_S, Remote, Rule

ZONE = "TEST-2"  # two hours east of Greenwich, so that local times differ from UTC
PASSWORD = "secret"
USAGE = "usage: pillarbox ctl [--data DIR | --node URL] "
PROGRESS = re.compile(r"(?m)^pillarbox ctl: \d+( of \d+)? [\w ]+(, .*)?\n")  # Only a slow machine prints such lines.
YEAR = r"20(?:2[5-9]|[3-9]\d)"  # the times that transcripts name are earlier
MASKS = [
    (r"\d+\.\d+\.\d+\+\d{8}\.\d{6}\.\d+\.\w+(\.dirty)?|(?<=Pillarbox )\d+\.\d+\.\d+", "X.Y.Z"),  # the version
    (YEAR + r"-\d\d-\d\d \d\d:\d\d:\d\d", "YYYY-MM-DD hh:mm:ss"),
    (YEAR + r"-\d\d-\d\d", "YYYY-MM-DD"),
    (YEAR + r"\d{4}T\d{6}Z", "YYYYMMDDThhmmssZ"),
    (r"\b(?:1[7-9]|2\d)\d{8}\.\d{3}\b", "SECONDS.MS"),
    (r"\b(?:1[7-9]|2\d)\d{8}\b", "SECONDS"),
    (r"(?<=\"tenant_id\":)\d{13}\b", "ID"),
    (r"\b(rsa|ed25519)-\d{6}-[0-9a-f]{6}", r"\1-YYYYMM-xxxxxx"),
    (r'p=[\w+/=]{40,}((?:" "[\w+/=]+)*)', lambda m: "p=KEY" + '" "KEY' * m[1].count(" ")),
    (r"\b[0-9a-f]{32}\b", "x" * 32),
    (r"\$argon2id\$[\w$=,+/]+", "$argon2id$HASH"),
    (r"(127\.0\.0\.1:)\d{5}\b", r"\1PORT_"),
]


def words_of(line: str) -> list[str]:
    """Split as a shell does; \\n and \\xNN within quotes stand for these bytes."""
    def byte(m: re.Match[str]) -> str:
        return "\n" if m[1] == "n" else os.fsdecode(bytes.fromhex(m[1][1:]))
    return [re.sub(r"\\(n|x[0-9a-f]{2})", byte, word) for word in shlex.split(line)]


def lines_of(mark: str, text: str) -> list[str]:
    """A backslash ends a line that has no newline, and a dollar sign one that ends in white space."""
    text = re.sub("[\0-\x08\x0b-\x1f\x7f\udc80-\udcff]", lambda m: f"\\x{ord(m[0]) & 0xff:02x}", text)
    *whole, rest = re.sub(r"(?m)(?<=[ \t])$", "$", text).split("\n")
    return [(mark + line).rstrip() for line in whole + [rest + "\\"] * bool(rest)]


def is_input(line: str) -> bool:
    return line[:1] in ("", "#", "@", "$", "%")


class Transcript:
    """The methods step_NAME are the lines `@ NAME`."""

    def __init__(self, program: str, program_for: Callable[[list[str]], str], usages: set[str]) -> None:
        """program_for chooses the program of a command. usages: the texts that are written as "(usage)"."""
        self.program_for = program_for
        self.usages = usages
        self.server = pillarbox.Server({"storage.undelete_retention": "1 h"}, split=False, program=program)
        self.folder = pathlib.Path(self.server.folder)
        self.values = {"folder": str(self.folder)}
        self.masks = list(MASKS)
        self.environment = dict(os.environ, TZ=ZONE, PILLARBOX_DATA_DIR=self.server.data)
        self.nodes: list[pillarbox.Process] = []
        self.stack = contextlib.ExitStack()

    def play(self, lines: list[str]) -> list[str]:
        """The lines of input, each followed by what it has printed."""
        out = []
        with self.stack:
            self.stack.callback(self.server.stop)
            for line in filter(is_input, lines):
                out.append(line)
                if line[:1] in ("@", "$", "%"):
                    words = [re.sub(r"\{(\w+)\}", lambda m: self.values.get(m[1], m[0]), word) for word in words_of(line[1:])]
                    out += self.command(words, line[0] == "%") if line[0] != "@" else getattr(self, "step_" + words[0])(*words[1:]) or []
        return out

    # --- commands ---

    def run(self, words: list[str], program: str) -> tuple[str, str, int]:
        stdin, target = b"", None
        if words[-2:-1] == ["<<<"]:
            stdin, words = os.fsencode(words[-1]), words[:-2]
        elif words[-2:-1] == ["<"]:
            stdin, words = (self.folder / words[-1]).read_bytes(), words[:-2]
        elif words[-2:-1] == [">"]:
            target, words = self.folder / words[-1], words[:-2]
        argv = words[1:] if words[:1] == ["pillarbox"] else ["ctl", *words]
        r = subprocess.run([program, *argv], input=stdin, capture_output=True, cwd=self.folder, timeout=pillarbox.CTL_S,
                           env=self.environment)
        if target is not None:
            target.write_bytes(r.stdout)
        return "" if target else os.fsdecode(r.stdout), os.fsdecode(r.stderr), r.returncode

    def masked(self, text: str) -> str:
        for name, value in self.values.items():
            if not re.match(YEAR + "-", value):
                text = text.replace(value, f"{{{name}}}")
        for pattern, replacement in self.masks:
            text = re.sub(pattern, replacement, text)
        return text

    def command(self, words: list[str], numbers_vary: bool) -> list[str]:
        stdout, stderr, status = self.run(words, self.program_for(words))
        if words[-2:-1] == ["<<<"] and words[-1].strip() == PASSWORD:
            stderr = re.sub(r".*: the password is easy to guess\n", "", stderr)
        stderr = PROGRESS.sub("", stderr)
        if status == 0 and "--json" in words and stdout:
            json.loads(stdout)
        before, found, usage = stderr.partition(USAGE)
        texts = [self.masked(text) for text in (stdout, before + "(usage)\n" if found + usage in self.usages else stderr)]
        if numbers_vary:
            texts = [re.sub(" +", " ", re.sub(r"\d+(\.\d+)?( ([KMG]i)?B\b(?!/))?", "N", text)) for text in texts]
        return lines_of("| ", texts[0]) + lines_of("! ", texts[1]) + [f"? {status}"] * (status != 0)

    def step_await(self, pattern: str, *words: str) -> None:
        """Repeats a command until its output fits. Named groups become values."""
        def output() -> str:
            return "".join(self.run(list(words), self.server.program)[:2])
        found = eventually(lambda: re.search(pattern, output()), lambda: f"{words} to print {pattern}, not\n{output()}")
        self.values.update(found.groupdict())

    def step_mask(self, pattern: str, replacement: str) -> None:
        self.masks.append((pattern, replacement))

    def step_file(self, name: str, text: str, times: str = "1") -> None:
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_bytes(os.fsencode(text) * int(times))

    def step_key(self, name: str) -> None:
        subprocess.run(["openssl", "genpkey", "-algorithm", "ed25519", "-out", self.folder / name], check=True, timeout=WAIT_S)

    # --- the server, and the world around it ---

    def step_set(self, *settings: str) -> None:
        self.server.settings.update(setting.split("=", 1) for setting in settings)

    def step_archive(self) -> None:
        bucket = s3_mock.Mock()
        self.stack.callback(bucket.close)
        self.server.settings.update(archive_rig.keys(self.server.folder, bucket))

    def step_remote(self) -> None:
        self.remote = self.stack.enter_context(Remote())
        self.server.settings.update({"relay.enabled": "true", "relay.port": self.remote.port})

    def step_rule(self, stage: str, match: str, reply: str) -> None:
        self.remote.rules.append(Rule(stage, reply, match=match))

    def step_dns(self, *records: str) -> None:
        self.lab = self.stack.enter_context(dns_lab.DnsLab("\n".join(records)))
        self.server.settings.update(self.lab.settings())
        self.environment["PILLARBOX_DNS_SERVERS"] = self.server.settings["dns.servers"]

    def step_publish(self, name: str) -> None:
        self.lab.publish(re.sub(r"(?m)^;.*$", "", (self.folder / name).read_text()).replace(" IN ", " "))

    def step_acme(self) -> None:
        authority = acme_lab.Scripted()
        self.stack.callback(authority.close)
        self.server.settings.update({**authority.settings(ports.block()[0]), "acme.retry": "1 h"})

    def node_settings(self, name: str) -> dict[str, str]:
        rpc, events, peer = (f"tcp://127.0.0.1:{port}" for port in ports.block()[:3])
        self.values.update({f"rpc_of_{name}".ljust(19, "_"): rpc, f"peer_of_{name}".ljust(19, "_"): peer})  # as wide as they are
        return {"storage.listen": rpc, "storage.publish": events, "cluster.peer_listen": peer}

    def step_cluster(self) -> None:
        self.server.settings.update(self.node_settings("first"))

    def step_node(self, name: str) -> None:
        """One more storage node, which waits until it is added."""
        settings = {**self.node_settings(name), "data_dir": name, "storage.admin": "", "storage.map_size": "1 GiB", "storage.reserve": "1 MiB",
                    "cluster.start": "wait", "cluster.seeds": self.server.settings["storage.listen"]}
        program = self.server.program
        self.nodes.append(pillarbox.Process(name, [program, "storage", *pillarbox.options_for(program, settings)], self.folder))
        self.stack.callback(self.nodes[-1].kill)

    def step_start(self) -> None:
        self.server.start()

    def step_stop(self) -> None:
        for process in self.server.processes + self.nodes:
            assert process.terminate() == 0, process.log()
        assert not self.server.defects(), self.server.logs()
        self.server.processes = []

    def step_audit(self) -> list[str]:
        """Stops the server, and prints its audit log. The lines are sorted, since some verbs write on several threads."""
        self.step_stop()
        lines = audit_lines((self.folder / "all.log").read_text(errors="replace"))
        return lines_of("| ", "".join(sorted(self.masked("{verb}: {subject}: [{before}] [{after}]\n".format(**line)) for line in lines)))

    # --- users ---

    def imap(self, user: str) -> imaplib.IMAP4:
        client = imaplib.IMAP4("127.0.0.1", self.server.ports["imap"])
        client.login(user, PASSWORD)
        return client

    def step_login(self, user: str) -> None:
        self.stack.callback(self.imap(user).sock.close)

    def step_append(self, user: str, mailbox: str, date: str, text: str) -> None:
        with self.imap(user) as client:
            assert client.append(mailbox, "", f'"{date} 12:00:00 +0000"', text.encode())[0] == "OK"

    def step_submit(self, name: str, user: str, *recipients: str) -> None:
        """The message's id becomes the value of that name."""
        with smtplib.SMTP("127.0.0.1", self.server.ports["submission"], "client.test") as client:
            client.login(user, PASSWORD)
            self.values[name] = send(client, *recipients)

    def step_receive(self, sender: str, recipient: str) -> None:
        with smtplib.SMTP("127.0.0.1", self.server.ports["smtp"], "client.test", source_address=("127.0.0.2", 0)) as client:
            client.sendmail(sender, [recipient], f"From: {sender}\r\n\r\nText.\r\n")
