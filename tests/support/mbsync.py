"""A device with a cache: mbsync, which keeps a user's folders in a Maildir."""

import pathlib
import subprocess

CONFIG = """FSync {flushes}

IMAPStore far
Host 127.0.0.1
Port {port}
User {user}
Pass {password}
SSLType None
AuthMechs LOGIN

MaildirStore near
Path {folder}/
Inbox {folder}/INBOX
SubFolders Verbatim

Channel all
Far :far:
Near :near:
Patterns *
Create Near
Expunge Both
SyncState *
"""


def sync(folder: str, port: int, user: str, password: str, flushes: bool = True) -> list[bytes]:
    """The messages of the device's INBOX afterwards. Anything that mbsync complains of is a failure."""
    store = pathlib.Path(folder)
    store.mkdir(exist_ok=True)
    config = store / ".mbsyncrc"
    config.write_text(CONFIG.format(port=port, user=user, password=password, folder=folder, flushes=flushes))
    r = subprocess.run(["mbsync", "-q", "-c", str(config), "all"], capture_output=True, text=True, timeout=600, check=False)
    complaints = [line for line in r.stderr.splitlines() if "in the clear" not in line]
    if r.returncode != 0 or complaints:
        raise AssertionError(f"mbsync: {r.returncode}\n{r.stderr}")
    return [path.read_bytes() for path in store.glob("INBOX/[cn]*/*")]
