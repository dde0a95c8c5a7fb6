"""Runs one test in namespaces of its own, and measures what it costs."""

import contextlib
import dataclasses
import functools
import os
import re
import signal
import subprocess
import threading
import time
from pathlib import Path

from catalog import Test

SKIP_STATUS = 77
CLEANUP_S = 30
OUTPUT_BYTES_MAX = 16 << 20
# Tests with this label install packages, so they keep the machine's network.
HOST_NETWORK = "host_network"

# Setting this event kills the running tests.
cancelled = threading.Event()


@dataclasses.dataclass
class Outcome:
    result: str  # passed, failed, skipped or timeout
    cpu_s: float
    elapsed_s: float


@functools.cache
def namespace_prefix(own_network: bool = True) -> list[str]:
    """Returns the command that starts a test in new namespaces, or an empty list if the system does not allow them.

    The shell stays as process 1 and reaps orphans. When it exits, the kernel kills every process that the test has left behind."""
    prefix = ["setpriv", "--pdeathsig=KILL", "unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]
    script = '"$@"; exit $?'
    if os.geteuid() != 0:
        prefix += ["--map-current-user", "--keep-caps"]
        script = "setpriv --inh-caps=-all --ambient-caps=-all " + script
    if own_network:
        prefix += ["--net"]
        script = "ip link set lo up && " + script
    prefix += ["sh", "-c", script, "sh"]
    with contextlib.suppress(OSError):
        if os.environ.get("PB_NAMESPACES") != "0" and subprocess.run([*prefix, "true"], capture_output=True, timeout=120).returncode == 0:
            return prefix
    return []


def read_output(path: Path) -> str:
    with path.open("rb") as f:
        f.seek(max(0, path.stat().st_size - OUTPUT_BYTES_MAX))
        return f.read().decode(errors="replace")


def result_of(test: Test, status: int, output: str) -> str:
    if status == SKIP_STATUS:
        return "skipped" if test.may_skip else "failed"
    if not test.may_skip and "[  SKIPPED ]" in output:
        return "failed"
    if test.pass_pattern:
        return "passed" if re.search(test.pass_pattern, output) else "failed"
    return "passed" if status == (1 if test.must_fail else 0) else "failed"


def exits_before(pid: int, deadline: float, give_up: threading.Event) -> bool:
    """Waits for a child without reaping it, so that its id cannot be reused before its process group is killed."""
    while os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is None:
        if give_up.wait(0.05) or time.monotonic() > deadline:
            return False
    return True


def run(test: Test, output: Path) -> Outcome:
    """Runs the test with its output going to a file. The CPU time includes all descendants that ended before the test did."""
    output.parent.mkdir(parents=True, exist_ok=True)
    started = time.monotonic()
    with output.open("w") as log:
        try:
            if not test.command:
                raise FileNotFoundError("its program has not been built")
            process = subprocess.Popen(namespace_prefix(HOST_NETWORK not in test.labels) + test.command, cwd=test.directory,
                                       env=os.environ | test.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                       start_new_session=True)
        except OSError as error:
            print(f"ERROR: cannot start {test.name}: {error}", file=log)
            return Outcome("failed", 0, 0)
    try:
        in_time = exits_before(process.pid, started + test.timeout_s, cancelled)
    finally:
        if not namespace_prefix():  # Only the test itself can stop the servers that have left its process group.
            os.killpg(process.pid, signal.SIGINT)
            exits_before(process.pid, time.monotonic() + CLEANUP_S, threading.Event())
        os.killpg(process.pid, signal.SIGKILL)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    result = result_of(test, process.returncode, read_output(output)) if in_time else "timeout"
    return Outcome(result, round(usage.ru_utime + usage.ru_stime, 2), round(time.monotonic() - started, 2))
