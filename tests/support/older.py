"""Builds the programs of earlier releases in build/older, for tests that run two versions together: older.py [LEVEL].

tests/data/upgrade_from names the last release, which is the only one that the short run needs. Its cluster level is LEVEL, which may equal
CURRENT_LEVEL. The long run also uses the releases of levels 10, 9 and 8. PB_OLDER_BIN names a program to use in place of the last release."""

import fcntl
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pillarbox

ROOT = Path(pillarbox.ROOT)
# No test measures the speed of these programs, so they are compiled with little optimisation, and in batches.
# They were released with a compiler whose {0} cleared a whole union.
QUICK_BUILD = ["-DCMAKE_BUILD_TYPE=Plain", "-DCMAKE_C_FLAGS=-Og -w -fzero-init-padding-bits=unions", "-DPB_WERROR=OFF", "-DPB_BENCH=OFF",
               "-DPB_MICRO=OFF", f"-DCMAKE_PROJECT_INCLUDE={ROOT}/tests/support/older_batches.cmake"]
CURRENT_LEVEL = int(re.findall(r"#define LEVEL_NOW (\d+)", (ROOT / "proto/cluster/level.h").read_text())[0])
LEVEL = 11
EARLIER_COMMITS = {10: "dce55803a9d8cdb29766aa73a8e97f4ba8a3604d", 9: "6797069362cb5b677cc7bcddc1cbc3737882a1cc",
                   8: "0e5753664d6ef728e1b3d5116be737bf61b3cc54"}


def compile_commit(commit: str, folder: Path) -> None:
    """Starts from an empty folder, because an interrupted build may have left incomplete files."""
    if folder.exists():
        shutil.rmtree(folder)
    folder.mkdir()
    tree = subprocess.Popen(["git", "-C", ROOT, "archive", commit], stdout=subprocess.PIPE)
    subprocess.run(["tar", "-x", "-C", folder], stdin=tree.stdout, check=True)
    assert tree.wait() == 0, f"git archive {commit}"
    env = dict(os.environ, CCACHE_BASEDIR=str(folder), CCACHE_NOHASHDIR="true")
    for command in [["cmake", "--preset", "release"] + QUICK_BUILD, ["ninja", "-C", "build/release", "pillarbox"]]:
        r = subprocess.run(command, cwd=folder, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=1500)
        assert r.returncode == 0, f"{commit} cannot be built: {r.stdout[-4000:]}"


def build(level: int = LEVEL) -> tuple[str | None, str]:
    """Returns the program's path, or None and the reason. An exported tree or a shallow clone lacks the commits of earlier releases."""
    given = os.environ.get("PB_OLDER_BIN")
    if given and level == LEVEL:
        return given, ""
    commit = (ROOT / "tests/data/upgrade_from").read_text().strip() if level == LEVEL else EARLIER_COMMITS[level]
    folder = ROOT / "build/older" / commit
    binary, finished = folder / "build/release/program/pillarbox", folder / "finished"
    folder.parent.mkdir(parents=True, exist_ok=True)
    with open(f"{folder}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # Several tests may ask for the same release at once.
        if not (finished.exists() and binary.exists()):
            found = subprocess.run(["git", "-C", ROOT, "cat-file", "-e", commit + "^{commit}"], capture_output=True, text=True)
            if found.returncode != 0:
                return None, f"no commit {commit} here: {found.stderr.strip()}"
            compile_commit(commit, folder)
            finished.touch()
    return str(binary), ""


if __name__ == "__main__":  # tests/run.sh builds it beside nothing else
    print(*build(*map(int, sys.argv[1:])))
