#!/usr/bin/env python3
"""The console in headless Chromium, against the real program: console_e2e.py (short | long | TASK)...

run.js drives the browser, and this process answers its calls of world.py."""
# Covers: deploy/console/** deploy/admin/api

import json
import os
import shutil
import subprocess
import sys
import traceback

import dns_lab
import pillarbox
from world import World

HERE = os.path.dirname(os.path.abspath(__file__))


def answer(world: World, line: str) -> dict:
    method, arguments = json.loads(line)
    try:
        return {"result": getattr(world, method)(*arguments)}
    except Exception:  # the task fails with it
        return {"error": traceback.format_exc()}


def main() -> int:
    chromium = shutil.which("chromium")
    if chromium is None or shutil.which("node") is None or dns_lab.missing():
        print("skipped: chromium, node, knot or unbound is not installed (tests/run.sh rest installs them)")
        return pillarbox.SKIP
    with World() as world:
        with subprocess.Popen(["node", os.path.join(HERE, "run.js"), world.api.url, *(sys.argv[1:] or ["short", "long"])], text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=dict(os.environ, PB_CHROMIUM=chromium),
                              preexec_fn=pillarbox.die_with_parent) as node:
            for line in node.stdout:
                print(json.dumps(answer(world, line)), file=node.stdin, flush=True)
    return node.returncode


if __name__ == "__main__":
    sys.exit(main())
