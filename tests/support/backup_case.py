"""The base of the suites of encrypted backups."""

import os
import secrets
import subprocess
import tempfile
import time

import case
import mail
import pillarbox
from wire import Imap

MIB = 1 << 20


def inbox(server, user, box="INBOX"):
    with Imap(server.ports["imap"]) as c:
        c.login(f"{user}@{pillarbox.DOMAIN}", "pw-" + user)
        c.must(f"EXAMINE {box}")
        rows = [row for row in c.must("UID FETCH 1:* BODY.PEEK[]") if b"FETCH" in row[:20]]
    return [row[row.index(b"\r\n") + 2:row.rindex(b"\r\n") + 2] for row in rows]


class BackupCase(case.ServerCase):
    users = ("alice",)
    settings = {"storage.backup_age_max": "6 h", "storage.sole_log": "256 MiB"}
    delivered = 0

    def setUp(self):
        self.scratch = tempfile.mkdtemp(dir=self.server.folder)
        self.key = secrets.token_hex(32)
        self.keys = {"backup.key_file": self.key_file(self.key)}

    def key_file(self, *lines):
        with tempfile.NamedTemporaryFile("w", dir=self.scratch, delete=False) as f:
            f.write("\n".join(lines) + "\n")
        return f.name

    def more_mail(self, size=2000, user="alice"):
        BackupCase.delivered += 1
        self.deliver(user, mail.dense(self.delivered, size))

    def argv(self, *words, data=None, **keys):
        """A keyword replaces that key of backup.*."""
        settings = {"storage.map_size": "1 GiB", **self.keys, **{f"backup.{k}": v for k, v in keys.items()}}
        options = [word for k, v in settings.items() for word in ("--set", f"{k}={v}")]
        return [pillarbox.binary(), "ctl", "--data", data or self.server.data, *options, *words]

    def ctl(self, *words, status=0, stdin=b"", **how):
        r = subprocess.run(self.argv(*words, **how), input=stdin, capture_output=True, timeout=200)
        said = (r.stdout + r.stderr).decode()
        self.assertEqual(r.returncode, status, said)
        self.assertNotIn("Sanitizer", said)
        return said

    def moment(self):
        """A time for --until, between what came before and what follows."""
        time.sleep(0.01)
        ms = int(time.time() * 1000) | 1
        time.sleep(0.01)
        return f"@{ms // 1000}.{ms % 1000:03}"

    def restored(self, source, *options, running=False, **keys):
        """Another server."""
        server = pillarbox.Server(split=False)
        self.addCleanup(server.stop)
        if running:
            server.start()
        self.ctl("restore", "--from", source, *options, data=server.data, **keys)
        return server if running else server.start()

    def refusal(self, source, **keys):
        data = tempfile.mkdtemp(dir=self.scratch)
        said = self.ctl("restore", "--from", source, data=data, status=1, **keys)
        self.assertFalse(os.path.exists(os.path.join(data, "node.id")))
        return said

    def assert_same_mail(self, server, user="alice"):
        self.assertTrue(inbox(server, user) == inbox(self.server, user) != [], f"the mail of {user} differs")
