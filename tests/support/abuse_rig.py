"""One storage node with several frontends, and clients that come from any address of loopback."""

import json
import re
import socket
import urllib.request
from typing import Any

import pillarbox
import ports
from polling import eventually
from wire import TIMEOUT_S, Smtp

ALICE = "alice@example.test"


class Client(Smtp):
    """Its lines serve IMAP and POP3, too."""

    def __init__(self, port: int, source: str) -> None:
        self.sock = socket.create_connection(("127.0.0.1", port), timeout=TIMEOUT_S, source_address=(source, 0))
        self.pending = b""

    def hello(self, name: str = "mx.sender.test") -> "Client":
        codes = [self.reply()[0], self.ask(f"EHLO {name}")[0]]
        assert codes == [220, 250], codes
        return self

    def offer(self, to: str = ALICE, sender: str = "s@sender.test") -> int:
        """The code that refuses MAIL, else that of RCPT."""
        code: int = self.ask(f"MAIL FROM:<{sender}>")[0]
        return self.ask(f"RCPT TO:<{to}>")[0] if code == 250 else code

    def finish(self, header: str = "From: s@sender.test\r\n") -> int:
        assert self.ask("DATA")[0] == 354
        code: int = self.ask(f"{header}Subject: hello\r\n\r\nHello.\r\n.")[0]
        return code


def offer(port: int, source: str, to: str = ALICE, sender: str = "s@sender.test", name: str = "mx.sender.test") -> int:
    with Client(port, source) as c:
        code: int = c.hello(name).offer(to, sender)
        return code


def imap_login(port: int, source: str, user: str, password: str) -> bytes:
    """What follows the tag."""
    with Client(port, source) as c:
        c.line()
        c.send(f"a LOGIN {user} {password}\r\n")
        said: bytes = c.line()
        return said[2:]


class Frontend:
    def __init__(self, rig: "Rig", name: str, settings: dict[str, Any]) -> None:
        self.rig, self.name = rig, name
        self.ports = dict(zip(pillarbox.LISTENERS, ports.block()))
        self.smtp, self.imap = self.ports["smtp"], self.ports["imap"]
        self.settings = {**{f"{kind}.listen": f"127.0.0.1:{port}" for kind, port in self.ports.items()}, **settings}
        self.launch()

    def launch(self) -> None:
        self.process = self.rig.launch(self.name, "frontend", self.settings)

    def restart(self) -> None:
        self.rig.kill(self.process)
        self.launch()
        self.wait_current()

    def wait_current(self) -> None:
        eventually(lambda: self.metric("pillarbox_guard_notes_current") == 1, f"{self.name} knows the notes")

    def metric(self, series: str) -> float:
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.ports['admin']}/metrics", timeout=60) as r:
                found = re.search(rf"(?m)^{re.escape(series)} (\S+)$", r.read().decode())
        except OSError:
            found = None
        return float(found[1]) if found else 0

    def wait_logged(self, event: str, **fields: Any) -> None:
        def logged() -> bool:
            lines = [json.loads(line) for line in self.process.log().split("\n")[:-1] if f'"event":"{event}"' in line]
            return any(fields.items() <= line.items() for line in lines)
        eventually(logged, f"{self.name} logs {event} {fields}")


class Rig:
    """With the domain example.test and its user alice, who is also its postmaster."""

    def __init__(self, settings: dict[str, Any], program: str | None = None) -> None:
        self.server = pillarbox.Server({"frontend.threads": 1, **settings}, split=True, program=program)
        self.launch_storage()
        eventually(lambda: self.server.ctl("domain", "add", pillarbox.DOMAIN, "--no-dkim", check=False).returncode == 0, "storage")
        self.server.add_user("alice")
        self.server.ctl("alias", "add", "postmaster@example.test", ALICE)
        self.client("127.0.0.1")  # waits for the cluster's level

    def launch(self, name: str, role: str, settings: dict[str, Any]) -> pillarbox.Process:
        options = pillarbox.options_for(self.server.program, {**self.server.settings, **settings})
        process = pillarbox.Process(name, [self.server.program, role] + options, self.server.folder)
        self.server.processes.append(process)
        return process

    def launch_storage(self) -> None:
        self.storage = self.launch("storage", "storage", {})
        self.server.processes.insert(0, self.server.processes.pop())  # it stops last

    def kill(self, process: pillarbox.Process) -> None:
        process.kill()
        assert not self.server.defects(), self.server.defects()
        self.server.processes.remove(process)

    def client(self, address: str) -> dict[str, Any]:
        """What `ctl client show` says: known_good, and the address's counts by their names."""
        shown = json.loads(self.server.ctl("client", "show", address, "--json").stdout)
        return {"known_good": shown["known_good"], **{row["what"]: row["address"] for row in shown["counts"]}}

    def make_good(self, port: int, *addresses: str) -> None:
        """By greylisting, which a name without a dot in EHLO brings about."""
        for address in addresses:
            assert offer(port, address, name="pc") == 451
        for address in addresses:
            eventually(lambda: offer(port, address, name="pc") == 250, f"{address} passes", pause_s=0.4)
        eventually(lambda: self.client(addresses[-1])["known_good"], "storage has the note")
