#!/usr/bin/env python3
"""Thunderbird's dialog for a new account gets an address and a password, and finds the rest on https.listen."""

import os
import re
import subprocess
import sys
import tempfile

import case
import machine
from certificates import Authority
from machine import HOST
from pillarbox import DOMAIN
from polling import eventually
from thunderbird import HEIGHT, WIDTH, Thunderbird

HUB = 'const hub = window.document.querySelector("account-hub-container")?.shadowRoot;'


class NewAccount(case.ServerCase):
    users = ("alice",)

    @classmethod
    def setUpClass(cls):
        cls.authority = Authority(cls.enterClassContext(tempfile.TemporaryDirectory()))
        certificate, key = cls.authority.issue("mail", ("DNS:*." + DOMAIN,))
        cls.settings = {"https.listen": "127.0.0.1:443", "tls.certificate": certificate, "tls.key": key, "auth.insecure": "false"}
        super().setUpClass()
        xvfb = subprocess.Popen(f"Xvfb -displayfd 1 -nolock -nolisten unix -screen 0 {2 * WIDTH}x{2 * HEIGHT}x24".split(), stdout=subprocess.PIPE, text=True)
        cls.addClassCleanup(xvfb.kill)
        cls.display = ":" + xvfb.stdout.readline().strip()

    def step(self, client, view, **fields):
        """Waits for a page of the dialog, fills it in, and goes on."""
        eventually(lambda: client.run(HUB + "return hub?.getElementById(args[0])?.hidden === false", view), view)
        client.run(HUB + """for (const [id, value] of Object.entries(args[1])) {
                                const input = hub.querySelector(`#${args[0]} #${id}`);
                                input.value = value;
                                input.dispatchEvent(new window.Event("input", {bubbles: true}));
                            }""", view, fields)
        take = ["import", "-display", self.display, "-pause", "2", "-window", "root", "png:-"]
        machine.save_screenshot(f"{self._testMethodName}-{view}", lambda: subprocess.check_output(take))
        eventually(lambda: client.run(HUB + 'const b = hub.querySelector("#emailFooter #forward"); return !b.disabled && (b.click(), true)'), "Continue")

    def set_up_by(self, label):
        """Only the server's name and the one with this label have an address."""
        alice = self.address("alice")
        client = Thunderbird(f"{self.server.folder}/{label}", self.display, 1, "unused@far.test", 2828,
                             {"network.dns.localDomains": f"{HOST},{label}.{DOMAIN}", "mailnews.auto_config.guess.enabled": False})
        self.addCleanup(client.close)
        client.connect(self.authority.ca)
        client.run('await window.openAccountHub("MAIL")')
        self.step(client, "emailAutoConfigSubview", realName="Alice", email=alice)
        self.step(client, "emailConfigFoundSubview")
        self.step(client, "emailPasswordSubview", password=self.password("alice"))
        made = eventually(lambda: client.run("""const account = window.MailServices.accounts.accounts.find(a => a.defaultIdentity?.email == args[0]);
            const i = account?.incomingServer, o = account && window.MailServices.outgoingServer.getServerByIdentity(account.defaultIdentity);
            return o && [[i.type, i.hostName ?? i.hostname, i.port, i.socketType, i.username], [o.type, o.serverURI.host, o.serverURI.port, o.socketType, o.username]]""",
                                             alice), "the account")
        tls = 3
        self.assertEqual(made, [["imap", HOST, self.server.ports["imaps"], tls, alice], ["smtp", HOST, self.server.ports["submissions"], tls, alice]])
        eventually(lambda: re.search(r"S: \* LIST .*INBOX", client.wire()), "the list of folders")

    def test_by_autoconfig(self):
        self.set_up_by("autoconfig")

    def test_by_autodiscover(self):
        self.set_up_by("autodiscover")


if __name__ == "__main__":
    if os.environ.pop("PB_MACHINE", None):
        case.main()
    sys.exit(machine.run_isolated(("thunderbird", "xvfb", "imagemagick"), *sys.argv[1:]))
