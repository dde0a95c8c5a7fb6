#!/usr/bin/env python3
"""Measures the row `busy_tenant`: the latency of a quiet tenant, first alone and then beside a tenant that works as fast as it can.

It prints one JSON object. fill.sh creates the mailboxes of both tenants."""

import argparse
import contextlib
import json
import subprocess
import time
from collections.abc import Iterator

Figures = dict[str, float]

BUSY_USERS, BUSY_MESSAGES = 16, 200
BUSY_HEAD_START_S, QUIET_WARM_S = 1, 1
QUIET_PAUSE_MS = 20  # With 100 lists per second, the quiet account would fetch as much as a busy one.


def quiet_loads(options: argparse.Namespace) -> dict[str, str]:
    common = f"--domain {options.domain} --interval-ms {QUIET_PAUSE_MS}"
    return {"list": f"fetch_list --port {options.imap_port} --user-first 301 --messages 100 {common}",
            "delivery": f"lmtp --port {options.lmtp_port} --users 200 {common}"}


def busy_loads(options: argparse.Namespace) -> dict[str, str]:
    """Other users append than search, so that the searched mailboxes keep their size."""
    common = f"--port {options.imap_port} --domain {options.busy_domain} --users {BUSY_USERS} --connections {BUSY_USERS}"
    return {"searches": f"search_body --messages {BUSY_MESSAGES} {common}",
            "downloads": f"fetch_body --messages {BUSY_MESSAGES} {common}",
            "appends": f"append --size 65536 --user-first {BUSY_USERS + 1} {common}"}


@contextlib.contextmanager
def running(command: list[str], loads: dict[str, str], results: dict[str, Figures]) -> Iterator[None]:
    """Starts the loads. At the end of the block, it waits for them and adds their results."""
    with contextlib.ExitStack() as stack:
        processes = {}
        for name, load in loads.items():
            processes[name] = stack.enter_context(subprocess.Popen([*command, *load.split()], stdout=subprocess.PIPE))
            stack.callback(processes[name].kill)
        yield
        for name, process in processes.items():
            output = process.communicate()[0]
            if process.returncode != 0:
                raise SystemExit(f"busy.py: the load `{loads[name]}` failed")
            results[name] = json.loads(output)


def measure(options: argparse.Namespace) -> Figures:
    """Real clients run on other machines. So the quiet clients get a real-time priority, and their own wait for a core is not measured."""
    def quiet() -> dict[str, Figures]:
        results: dict[str, Figures] = {}
        loads = {name: f"{load} --warm {QUIET_WARM_S} --seconds {options.seconds}" for name, load in quiet_loads(options).items()}
        with running([*priority, options.load], loads, results):
            pass
        return results

    priority = ["chrt", "--fifo", "1"]
    if subprocess.run([*priority, "true"], stderr=subprocess.DEVNULL, check=False).returncode != 0:
        priority = ["nice", "-n", "-20"]
    alone = quiet()
    busy: dict[str, Figures] = {}
    timing = f"--warm {BUSY_HEAD_START_S + QUIET_WARM_S} --seconds {options.seconds}"
    with running([options.load], {name: f"{load} {timing}" for name, load in busy_loads(options).items()}, busy):
        time.sleep(BUSY_HEAD_START_S)
        beside = quiet()
    return ({f"{name}_{when}_{key}": figures[key] for when, results in (("alone", alone), ("beside", beside))
             for name, figures in results.items() for key in ("p50_ms", "p99_ms")}
            | {f"{name}_per_s": figures["ops_per_s"] for name, figures in busy.items()})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    for name in "load", "domain", "busy_domain":
        parser.add_argument(name)
    for name in "imap_port", "lmtp_port", "seconds":
        parser.add_argument(name, type=int)
    print(json.dumps(measure(parser.parse_args())))


if __name__ == "__main__":
    main()
