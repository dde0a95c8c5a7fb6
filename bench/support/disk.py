#!/usr/bin/env python3
"""The steps of the disk rows. Each prints a JSON object.

  disk.py deliver PORT USER FOLDER    delivers the folder's mail by LMTP
  disk.py nodes DATA...               the bytes that stopped nodes use, together
  disk.py files FOLDER                the apparent size of a user's folder in Dovecot
"""

import json
import sys
from collections import Counter
from pathlib import Path

import mailio
from pages import Pages

ACCOUNT_TABLES = {b"e": "records", b"m": "message_rows", b"D": "requests"}
# The tables that stay for as long as the mail does. The log and the trace are trimmed later, and records of requests go after 15 minutes.
LASTING = ("bodies", "records", "message_rows", "rest")


def table_of(key: bytes) -> str:
    """replication/README.md and storage/FORMAT.md have the layout of keys."""
    if key[4:6] == b"Sa":
        return ACCOUNT_TABLES.get(key[14:15], "rest")
    if key[4:6] == b"St":
        return "trace"
    return {b"B": "bodies", b"P": "bodies", b"L": "log"}.get(key[4:5], "rest")


def node_use(data: Path) -> Counter[str]:
    volume = Pages(data / "volume.mdb", table_of)
    use = Counter(volume.bytes)
    use["mail"] = sum(use[table] for table in LASTING)
    use["stored"] = volume.rows["message_rows"]
    use["files"] = sum(file.stat().st_blocks * 512 for file in data.rglob("*") if file.is_file())
    if (data / "text.mdb").exists():
        use.update(Pages(data / "text.mdb", lambda key: "index").bytes)
    return use


def main(step: str = "", *args: str) -> None:
    result: dict[str, int]
    if step == "deliver":
        files = mailio.files_of(Path(args[2]))
        result = {"messages": len(files), "octets": mailio.deliver(int(args[0]), args[1], files)}
    elif step == "nodes":
        result = sum((node_use(Path(data)) for data in args), Counter(nodes=len(args)))
    elif step == "files":
        result = {"mail": sum(file.stat().st_size for file in Path(args[0]).rglob("*") if file.is_file())}
    else:
        raise SystemExit(__doc__)
    print(json.dumps(result))


if __name__ == "__main__":
    main(*sys.argv[1:])
