"""The base of the suites in which accounts move in from an old server by its protocols."""

import json
from typing import Any

import account_view
import case


def letter(subject: str, more: str = "Hello.") -> bytes:
    return f"From: sender@example.test\r\nSubject: {subject}\r\n\r\n{more}\r\n".encode()


class MovingCase(case.ServerCase):
    users = ()
    maxDiff = None

    def make_remote(self, source: str, options: list[str], passwd: str) -> None:
        self.server.ctl("source", "add", source, "--replace", *options)
        self.server.ctl("account", "import", passwd, "--format", "passwd", "--source", source)

    def run_import(self, address: str, status: int = 0) -> dict[str, Any]:
        """The result. Its problems and notes are each one text."""
        r = self.server.ctl("mail", "import", address, "--json", check=False)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        self.assertNotIn("Sanitizer", r.stderr)
        result = json.loads(r.stdout)
        return {**result, "problems": str(result["problems"]), "notes": str(result["notes"])}

    def changes(self, address: str) -> tuple[int, int, int]:
        """How many messages a run adds, updates and removes."""
        result = self.run_import(address)
        return result["added"], result["updated"], result["removed"]

    def rights(self, owner: str) -> dict[str, str]:
        """What the account shares: the letters for each "FOLDER GRANTEE", with the local part for a grantee."""
        rows = json.loads(self.server.ctl("share", "list", owner, "--json").stdout)
        return {f"{r['folder']} {r['grantee'].split('@')[0]}": r["rights"] for r in rows if r["owner"] == owner}

    def view(self, address: str) -> account_view.View:
        """The password must be in server.passwords."""
        return account_view.view(self.server.ports, address, self.password(address))
