"""Thunderbird with a new profile and one IMAP account, driven through Marionette. It tries to reach its maker's servers, so it needs a
network namespace. Folders are named by their path on the server, and messages by their subject."""

import json
import os
import re
import socket
import subprocess
from typing import Any

from machine import WAIT_S, wait_port
from polling import eventually

WIDTH, HEIGHT = 960, 640
PREFERENCES = {
    "mail.accountmanager.accounts": "account1", "mail.accountmanager.defaultaccount": "account1",
    "mail.account.account1.server": "server1", "mail.account.account1.identities": "id1",
    "mail.server.server1.type": "imap", "mail.server.server1.hostname": "localhost", "mail.server.server1.socketType": 3,
    "mail.server.server1.login_at_startup": False, "mail.server.server1.check_new_mail": False,
    "mail.server.default.use_condstore": True,  # off by default
    "mail.shell.checkDefaultClient": False, "mailnews.start_page.enabled": False, "mail.biff.show_alert": False, "mail.biff.play_sound": False,
    "mail.inappnotifications.enabled": False, "mail.rights.version": 1, "datareporting.policy.dataSubmissionEnabled": False,
    "mailnews.database.global.indexer.enabled": False, "mailnews.mark_message_read.auto": False,
    "network.manage-offline-status": False, "offline.autoDetect": False,  # loopback alone would count as offline
    "mail.pane_config.dynamic": 0, "mail.threadpane.listview": 1, "ui.prefersReducedMotion": 1,
}
# What every script can use.
PRELUDE = """
const server = window.MailServices.accounts.getIncomingServer("server1").QueryInterface(Ci.nsIImapIncomingServer);
const pane = window.document.getElementById("tabmail").currentAbout3Pane;
const folder = path => server.rootFolder.descendants.find(f => f.QueryInterface(Ci.nsIMsgImapMailFolder).onlineName == path);
const rows = () => Array.from({length: pane.gDBView?.rowCount ?? 0}, (_, i) => pane.gDBView.getMsgHdrAt(i));
"""


class Thunderbird:
    def __init__(self, profile: str, display: str, imaps_port: int, user: str, marionette_port: int, preferences: dict[str, Any] | None = None) -> None:
        self.profile, self.user, self.port = profile, user, marionette_port
        own = {"mail.server.server1.port": imaps_port, "mail.server.server1.userName": user, "mail.identity.id1.useremail": user,
               "mail.server.server1.name": f"port {imaps_port}", "marionette.port": marionette_port}
        os.makedirs(profile)
        with open(os.path.join(profile, "user.js"), "w") as f:
            f.writelines(f"user_pref({json.dumps(name)}, {json.dumps(value)});\n" for name, value in (PREFERENCES | own | (preferences or {})).items())
        with open(os.path.join(profile, "output"), "w") as output:
            self.process = subprocess.Popen(["thunderbird", "--profile", profile, "--no-remote", "--marionette", "--remote-allow-system-access"],
                                            stdout=output, stderr=output,
                                            env=dict(os.environ, HOME=profile, DISPLAY=display, MOZ_LOG="IMAP:3,sync", MOZ_LOG_FILE=f"{profile}/imap"))

    def close(self) -> None:
        self.process.kill()
        self.process.wait(WAIT_S)

    def receive(self) -> Any:
        length = b""
        while (digit := self.marionette.read(1)).isdigit():
            length += digit
        return json.loads(self.marionette.read(int(length)))

    def call(self, command: str, **parameters: Any) -> Any:
        packet = json.dumps([0, 1, command, parameters]).encode()
        self.marionette.write(b"%d:%s" % (len(packet), packet))
        self.marionette.flush()
        _, _, error, result = self.receive()
        assert error is None, error
        return result

    def run(self, body: str, *args: Any) -> Any:
        """Runs the body of an async function in the main window. It finds the arguments in `args`."""
        return self.call("WebDriver:ExecuteScript", script=f"return (async args => {{ {PRELUDE} {body} }})(arguments)", args=args)["value"]

    def connect(self, ca: str) -> None:
        """Waits for the main window, and trusts the CA."""
        wait_port(self.port)
        self.marionette = socket.create_connection(("127.0.0.1", self.port), WAIT_S).makefile("rwb")
        self.receive()
        self.call("WebDriver:NewSession", unhandledPromptBehavior="ignore")
        self.call("Marionette:SetContext", value="chrome")
        eventually(lambda: self.run("return pane?.folderTree?.rowCount"), "the folder pane")
        with open(ca) as f:
            certificate = "".join(f.read().splitlines()[1:-1])
        self.run('Cc["@mozilla.org/security/x509certdb;1"].getService(Ci.nsIX509CertDB).addCertFromBase64(args[0], "C,,")', certificate)

    def log_in(self, password: str, ca: str, x: int) -> None:
        """Connects, puts the window at x, and opens INBOX."""
        self.connect(ca)
        self.run("""window.moveTo(args[1], 0);
                    window.resizeTo(args[2], args[3]);
                    pane.paneLayout.messagePaneSplitter.height = args[3] / 2;
                    server.password = args[0];
                    server.getNewMessages(server.rootFolder, window.msgWindow, null);""", password, x, WIDTH, HEIGHT)
        eventually(lambda: "Archive" in self.folders(), "the list of folders")
        self.open("INBOX")

    def list_folders(self) -> None:
        """Asks the server for the subscribed folders, as expanding the account does."""
        self.run("server.performExpand(window.msgWindow)")

    def folders(self) -> list[str]:
        return self.run("return server.rootFolder.descendants.map(f => f.QueryInterface(Ci.nsIMsgImapMailFolder).onlineName)")

    def open(self, path: str) -> None:
        script = "if (folder(args[0])) { pane.displayFolder(folder(args[0])); return pane.gFolder == folder(args[0]) }"
        eventually(lambda: self.run(script, path), f"the folder {path}")

    def messages(self) -> dict[str, str]:
        """The list as it is shown: each subject with the words read and starred, and its tags."""
        return dict(self.run("""return rows().map(m => [m.mime2DecodedSubject,
                                    [m.isRead && "read", m.isFlagged && "starred", m.getStringProperty("keywords")].filter(Boolean).join(" ")])"""))

    def select(self, subject: str) -> None:
        eventually(lambda: subject in self.messages(), f"the message {subject}")
        self.run("pane.threadTree.selectedIndex = rows().findIndex(m => m.mime2DecodedSubject == args[0])", subject)

    def command(self, name: str, subject: str, path: str = "") -> bool:
        """Selects the message and gives a command of the menus. Returns whether that was enabled."""
        self.select(subject)
        return self.run("""const enabled = pane.commandController.isCommandEnabled(args[0]);
                           pane.commandController.doCommand(args[0], args[1] ? folder(args[1]) : undefined);
                           return enabled;""", name, path)

    def alert(self) -> str:
        """Waits for an alert, and returns its text."""
        def text() -> str:
            try:
                return self.call("WebDriver:GetAlertText")["value"]
            except AssertionError:
                return ""
        return eventually(text, "an alert")

    def wire(self) -> str:
        """The IMAP dialogues of all connections, without compression. Lines begin with C: or S:."""
        with open(os.path.join(self.profile, "imap.moz_log"), errors="replace") as f:
            lines = re.findall(r":(SendData|CreateNewLineFromSocket): (.*)", f.read())
        return "".join(f"{'C' if kind == 'SendData' else 'S'}: {line}\n" for kind, line in lines)
