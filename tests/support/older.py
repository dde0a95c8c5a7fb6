"""The program as it was at an older commit, for tests of two versions beside each other: built once in build/older, by git and CMake.

tests/data/upgrade_from names the commit: the last one before the cluster's level (proto/cluster/level.h) rose.
The long run also upgrades from the release before that, which has level 8: `older.py 8` builds it."""

import os
import subprocess
import sys

import pillarbox

# Its speed is not measured, and so it compiles in half the time.
QUICK_BUILD = ["-DCMAKE_BUILD_TYPE=Plain", "-DCMAKE_C_FLAGS=-Og", "-DPB_WERROR=OFF", "-DPB_BENCH=OFF", "-DPB_MICRO=OFF"]
LEVEL = 9
LEVEL_8_COMMIT = "0e5753664d6ef728e1b3d5116be737bf61b3cc54"


def build(level: int = LEVEL) -> tuple[str | None, str]:
    """Its path, or None and why not: without the project's history (an exported tree, a shallow clone) there is no older version."""
    given = os.environ.get("PB_OLDER_BIN")
    if given and level == LEVEL:
        return given, ""
    with open(os.path.join(pillarbox.ROOT, "tests", "data", "upgrade_from")) as f:
        commit = {LEVEL: f.read().split()[0], 8: LEVEL_8_COMMIT}[level]
    folder = os.path.join(pillarbox.ROOT, "build", "older", commit)
    binary = os.path.join(folder, "build", "release", "program", "pillarbox")
    if os.path.exists(binary):
        return binary, ""
    found = subprocess.run(["git", "-C", pillarbox.ROOT, "cat-file", "-e", commit + "^{commit}"], capture_output=True, text=True)
    if found.returncode != 0:
        return None, f"no commit {commit} here: {found.stderr.strip()}"
    os.makedirs(folder, exist_ok=True)
    tree = subprocess.Popen(["git", "-C", pillarbox.ROOT, "archive", commit], stdout=subprocess.PIPE)
    subprocess.run(["tar", "-x", "-C", folder], stdin=tree.stdout, check=True)
    assert tree.wait() == 0, f"git archive {commit}"
    env = dict(os.environ, CCACHE_BASEDIR=folder, CCACHE_NOHASHDIR="true")
    for command in [["cmake", "--preset", "release"] + QUICK_BUILD, ["ninja", "-C", "build/release", "pillarbox"]]:
        r = subprocess.run(command, cwd=folder, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=1500)
        assert r.returncode == 0, f"{commit} cannot be built: {r.stdout[-4000:]}"
    return binary, ""


if __name__ == "__main__":  # tests/run.sh builds it beside nothing else
    print(*build(*map(int, sys.argv[1:])))
