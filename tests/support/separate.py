"""Runs a suite with port 25 and the relay as restricted processes: separate.py SUITE_e2e.py [ARGUMENT...].

Each server of one process becomes `pillarbox all`, `pillarbox mx` and, if it sends mail, `pillarbox relay`. The last two reach storage
by its restricted sockets. A request that storage refuses them fails the test."""

import collections
import copy
import os
import re
import runpy
import sys

import case
import pillarbox
import ports

REFUSED = re.compile(r'"event":"(?:rpc\.forbidden|mx\.mail_refused|relay\.not_signed)"[^\n]*')
OneProcess = pillarbox.Server


class Server(OneProcess):
    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        self.admin_ports = dict(zip(("mx", "relay"), ports.block()))
        self.apart = []

    def launch(self):
        if self.split or self.program != pillarbox.binary():
            super().launch()
            return
        self.apart = ["mx"] + ["relay"] * (self.settings.get("relay.enabled") == "true")
        roles = {"all": {"smtp.listen": "", "smtp.proxy_listen": "", "relay.enabled": "false"}}
        for role in self.apart:
            folder = roles["all"][f"storage.{role}_sockets"] = os.path.join(self.folder, role)
            os.makedirs(folder, exist_ok=True)
            roles[role] = {"frontend.storage": f"ipc://{folder}/rpc", "frontend.events": f"ipc://{folder}/events", "acme.listen": "",
                           "admin.listen": f"127.0.0.1:{self.admin_ports[role]}"}
        for role, own in roles.items():
            argv = [*self.wrapper, self.program, role, *pillarbox.options_for(self.program, {**self.settings, **own})]
            self.processes.append(pillarbox.Process(role, argv, self.folder, dict(os.environ, **self.environment)))

    def get(self, path):
        """The worst answer of all processes. Their counters are added up."""
        answers, other = [super().get(path)], copy.copy(self)
        for role in self.apart:
            other.ports = {"admin": self.admin_ports[role]}
            answers.append(OneProcess.get(other, path))
        if path != "/metrics" or any(status != 200 for status, _ in answers):
            return min(answers, key=lambda answer: answer[0] == 200)
        sums = collections.Counter()
        for _, text in answers:
            sums.update({name: int(value) for name, value in re.findall(r"(?m)^(pillarbox_.*) (\d+)$", text)})
        return 200, "".join(f"\n{name} {value}" for name, value in sums.items()) + "\n"

    def defects(self):
        return super().defects() + [line for p in self.processes for line in REFUSED.findall(p.log())]


def deliver(self, user, octets, sender="sender@example.test"):
    """In place of LMTP, which an MX frontend does not speak."""
    self.assertEqual(self.smtp().sendmail(sender, [self.address(user)], octets), {})


if __name__ == "__main__":
    pillarbox.Server, case.ServerCase.deliver = Server, deliver
    sys.argv = sys.argv[1:]
    sys.path.insert(0, os.path.dirname(sys.argv[0]))
    runpy.run_path(sys.argv[0], run_name="__main__")
