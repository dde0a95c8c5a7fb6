"""Debian's Postfix in a folder of its own, on loopback, without DNS. What it does not deliver by its settings goes to `next_port`."""

import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time

PROGRAM = "/usr/sbin/postfix"
WAIT_S = 60
SERVICES = """\
cleanup unix n - n - 0 cleanup
qmgr unix n - n 300 1 qmgr
tlsmgr unix - - n 1000? 1 tlsmgr
rewrite unix - - n - - trivial-rewrite
bounce unix - - n - 0 bounce
defer unix - - n - 0 bounce
trace unix - - n - 0 bounce
verify unix - - n - 1 verify
proxymap unix - - n - - proxymap
smtp unix - - n - - smtp
lmtp unix - - n - - lmtp
error unix - - n - - error
retry unix - - n - - error
anvil unix - - n - 1 anvil
scache unix - - n - 1 scache
postlog unix-dgram n - n - 1 postlogd
"""


def missing() -> str:
    """Why it cannot run here, or nothing."""
    if not os.path.exists(PROGRAM):
        return "Postfix is not installed"
    return "" if os.geteuid() == 0 else "Postfix needs root"


class Postfix:
    def __init__(self, port: int, next_port: int, settings: str) -> None:
        self.folder = tempfile.mkdtemp(prefix="pb-postfix-")
        os.chmod(self.folder, 0o755)
        etc, queue, data = (os.path.join(self.folder, name) for name in ("etc", "queue", "data"))
        for folder in (etc, queue, data):
            os.mkdir(folder)
        shutil.chown(data, "postfix")
        main = {"compatibility_level": "3.6", "queue_directory": queue, "data_directory": data, "maillog_file": f"{self.folder}/log",
                "maillog_file_prefixes": self.folder, "myhostname": "postfix.test", "mydestination": "", "alias_maps": "",
                "inet_interfaces": "127.0.0.1", "inet_protocols": "ipv4", "mynetworks": "127.0.0.1", "smtpd_peername_lookup": "no",
                "smtp_dns_support_level": "disabled", "lmtp_dns_support_level": "disabled", "relayhost": f"[127.0.0.1]:{next_port}"}
        main.update(line.split(" = ", 1) for line in settings.splitlines())
        for name, text in [("main.cf", "".join(f"{k} = {v}\n" for k, v in main.items())),
                           ("master.cf", f"127.0.0.1:{port} inet n - n - - smtpd\n{SERVICES}")]:
            with open(os.path.join(etc, name), "w") as f:
                f.write(text)
            os.utime(f.name, (0, time.time() - 60))  # Postfix waits for a file that has just been written
        subprocess.run([PROGRAM, "-c", etc, "check"], check=True, timeout=WAIT_S)  # makes the queue's folders
        # -e: it ends by itself, should the test be killed.
        self.master = subprocess.Popen(["/usr/lib/postfix/sbin/master", "-c", etc, "-e", "300"])
        for _ in range(WAIT_S * 20):
            with socket.socket() as s:
                if s.connect_ex(("127.0.0.1", port)) == 0:
                    return
            time.sleep(0.05)
        raise AssertionError("Postfix does not listen\n" + self.stop())

    def stop(self) -> str:
        """Returns its log."""
        self.master.send_signal(signal.SIGTERM)  # it takes its children along
        self.master.wait(WAIT_S)
        with open(os.path.join(self.folder, "log"), errors="replace") as f:
            log = f.read()
        shutil.rmtree(self.folder, ignore_errors=True)
        return log
