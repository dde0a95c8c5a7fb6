"""Moves many small accounts in from Dovecot, for a test and for bench/moving.py."""

import base64
import hashlib
import itertools
import json
import smtplib
import time
from typing import Any
from unittest import mock

import account_view
import pillarbox
from dovecot import Dovecot
from moving_case import letter

MESSAGES = 3
COMMAND_S = 600


def _timed_ctl(server: pillarbox.Server, *words: str) -> tuple[dict[str, Any], float]:
    started = time.monotonic()
    with mock.patch.object(pillarbox, "CTL_S", COMMAND_S):
        return json.loads(server.ctl(*words, "--json").stdout), time.monotonic() - started


def switch_many(server: pillarbox.Server, accounts: int) -> tuple[float, float]:
    """Imports and switches the accounts, and checks the counts. Returns the seconds that the import and the switch took."""
    with Dovecot("fs") as old:
        users = [old.add_user(f"u{n}", "pw") for n in range(accounts)]
        with smtplib.LMTP("127.0.0.1", old.ports["lmtp"], local_hostname="client.example.test") as client:
            for user, n in itertools.product(users, range(MESSAGES)):
                client.sendmail("sender@example.test", [user], letter(f"{n} for {user}"))
        hashed = "{SHA256}" + base64.b64encode(hashlib.sha256(b"pw").digest()).decode()
        server.ctl("source", "add", "old", *old.source_options())
        server.ctl("account", "import", "-", "--source", "old", stdin="address,password\n" + "".join(f"{user},{hashed}\n" for user in users))
        imported, import_s = _timed_ctl(server, "mail", "import", "--all")
        assert imported["added"] == accounts * MESSAGES, imported
        for user in users[::10]:
            old.deliver(user, letter("since the import"))
        switched, switch_s = _timed_ctl(server, "account", "switch", "--all")
        assert (switched["switched"], switched["added"]) == (accounts, len(users[::10])), switched
        here, there = account_view.view(server.ports, users[-1], "pw"), old.view(users[-1])
        assert here == there, (here, there)
    return import_s, switch_s
