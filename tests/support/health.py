"""Asks `ctl health` for the finding that belongs to an alert rule. tests/e2e/health_e2e.py wants a call of finds() for each rule."""

import functools
import json
import os
import re
import shlex
import subprocess
from typing import Any, Callable, Protocol

import pillarbox
from polling import DEADLINE_S, eventually

PAUSE_S = 0.25
EXIT = {"ok": (0,), "warning": (4,), "critical": (1, 3)}
Verdict = dict[str, Any]


class Asked(Protocol):
    def ctl(self, *argv: str, check: bool) -> subprocess.CompletedProcess[str]: ...


@functools.cache
def rules() -> dict[str, str]:
    """The severity of each alert."""
    with open(os.path.join(pillarbox.ROOT, "deploy/integrations/prometheus/alerts.yml")) as f:
        return dict(re.findall(r"(?s)- alert: (\w+).*?labels: \{severity: (\w+)", f.read()))


def verdict(node: Asked) -> Verdict:
    r = node.ctl("health", "--json", check=False)
    assert r.stdout, r.stderr
    found: Verdict = json.loads(r.stdout)
    assert r.returncode in EXIT[found["status"]], (r.returncode, found)
    return found


def wait(node: Asked, holds: Callable[[Verdict], object], what: str, wait_s: float = DEADLINE_S) -> Verdict:
    return eventually(lambda: found if holds(found := verdict(node)) else {}, lambda: f"{what}: {json.dumps(verdict(node), indent=1)}",
                      deadline_s=wait_s, pause_s=PAUSE_S)


def named(found: Verdict, name: str) -> list[dict[str, Any]]:
    """The findings with this id or alert."""
    return [f for f in found["findings"] if name in (f["id"], f["alert"])]


@functools.cache
def check_command(command: str) -> None:
    """Without a node, a command that ctl understands fails with another status than 2."""
    if command.startswith("pillarbox ctl "):
        argv = [pillarbox.binary(), "ctl", "--data", os.path.join(pillarbox.STATE_HOME.name, "no-node"), *shlex.split(command)[2:]]
        r = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=pillarbox.CTL_S)
        assert r.returncode != 2 and "no node runs" in r.stderr, (command, r.stderr)


def finds(node: Asked, name: str, words: str = "", wait_s: float = DEADLINE_S, severity: str = "") -> dict[str, Any]:
    """Waits for the finding with this id or alert whose summary and `affected` match the words, and checks it."""
    def matching(found: Verdict) -> list[dict[str, Any]]:
        return [f for f in named(found, name) if re.search(words, f"{f['summary']} {f['affected']}")]
    finding = matching(wait(node, matching, f"{name} {words}", wait_s))[0]
    assert finding["summary"] and finding["affected"] and finding["action"], finding
    assert finding["alert"] is None or finding["severity"] == (severity or rules()[finding["alert"]]), finding
    check_command(finding["command"] or "")
    return finding


def lacks(node: Asked, *names: str) -> Verdict:
    return wait(node, lambda found: not any(named(found, name) for name in names), f"the end of {names}")


def well(node: Asked) -> Verdict:
    return wait(node, lambda found: found["status"] == "ok", "all to be well")
