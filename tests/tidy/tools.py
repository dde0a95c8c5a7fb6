"""The rules that need a tool: clang-format, the compilers, ldd. Each yields problems; Unavailable says why it cannot run."""

import concurrent.futures
import os
import re
import shutil
import subprocess

from clean import Clean, unless_clean
from tree import PROGRAM

JOBS = len(os.sched_getaffinity(0))
CLANG_FORMAT = 14
NOT_LOADED = re.compile(r"\blib(ssl|crypto)\.so\.[1-9]|\bliblmdb\.so")  # Debian's BoringSSL is .so.0


class Unavailable(Exception):
    pass


def run(argv, **kw):
    return subprocess.run(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace",
                          timeout=240, **kw)


def formatter():
    for name in (f"clang-format-{CLANG_FORMAT}", "clang-format"):
        if shutil.which(name) and re.search(rf"version {CLANG_FORMAT}\.", run([name, "--version"]).stdout):
            return name
    raise Unavailable(f"clang-format {CLANG_FORMAT} is not installed (others wrap lines differently)")


def parallel(work, items):
    with concurrent.futures.ThreadPoolExecutor(JOBS) as pool:
        for found in pool.map(work, items):
            yield from found


def layout(tree):
    """Every C and C++ file is as clang-format leaves it."""
    tool = formatter()
    clean = Clean(tool, tree.root, [(p, tree.text(p)) for p in tree.paths if os.path.basename(p) == ".clang-format"])
    files = [p for p in tree.all_code() if not os.path.exists(clean.stamp([p]))]
    chunks = [files[i:i + 20] for i in range(0, len(files), 20)]

    def check(chunk):
        r = run([tool, "--dry-run", "--ferror-limit=1"] + chunk, cwd=tree.root)
        for path in chunk if r.returncode == 0 and not r.stdout else []:
            open(clean.stamp([path]), "w").close()
        return [f"{m}: not formatted (clang-format -i)" for m in re.findall(r"^(\S+?:\d+):\d+: \w+: code should be", r.stdout, re.M)]

    yield from parallel(check, chunks)


def compile_flags(build):
    """The -I, -isystem and -D of the whole build, from its compilation database."""
    import json
    path = os.path.join(build, "compile_commands.json")
    if not os.path.exists(path):
        raise Unavailable(f"{path}: no build")
    with open(path) as f:
        words = {}
        for entry in json.load(f):
            argv = entry["command"].split()
            for i, w in enumerate(argv):
                if w.startswith("-I"):
                    words[w] = 1
                elif w == "-isystem" and "boringssl" not in argv[i + 1]:
                    words["-isystem" + argv[i + 1]] = 1
    # Our own folders first, third-party ones after.
    return sorted(words, key=lambda w: w.startswith("-isystem")) + ["-D_GNU_SOURCE", '-DPB_RELEASE="0"']


def headers(tree, build):
    """Every header compiles alone, included twice, as C23 without a warning; and as C++23, those of a folder together."""
    flags = compile_flags(build)
    paths = tree.select((".h",), PROGRAM)
    work = [(p, [p], ["gcc", "-xc", "-std=gnu23", "-Wpedantic"]) for p in paths]
    for folder in sorted({os.path.dirname(p) for p in paths}):
        work.append((folder, [p for p in paths if os.path.dirname(p) == folder], ["g++", "-xc++", "-std=gnu++23"]))

    flags += ["-fsyntax-only", "-Wall", "-Wextra", "-Werror"]
    clean = Clean("gcc", tree.root)

    def check(item):
        _, included, language = item
        return unless_clean(clean.stamp(included, language + flags), lambda: compile_alone(*item))

    def compile_alone(name, included, language):
        source = "".join(f'#include "{p}"\n' for p in included * 2) + "extern int not_empty;\n"
        r = subprocess.run(language + flags + ["-"], input=source, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                           errors="replace", timeout=120, cwd=tree.root)
        return [] if r.returncode == 0 else [f"{name}: does not compile alone with {language[2]}:\n{r.stdout[:1500]}"]

    yield from parallel(check, work)


def libraries(tree, binary):
    """The program loads neither OpenSSL beside BoringSSL, nor an LMDB that an update could replace (deploy/docs/ARCHITECTURE.md, section 4)."""
    if not os.path.exists(binary):
        yield f"{binary}: not built"
        return
    r = run(["ldd", binary])
    if r.returncode != 0 or "libc.so" not in r.stdout:
        yield f"{binary}: ldd says {r.stdout.strip()}"
    for line in r.stdout.splitlines():
        if NOT_LOADED.search(line):
            yield f"{binary}: loads {line.strip()}"
    if "__wrap_argon2" in run(["nm", binary]).stdout:
        yield f"{binary}: contains the cheap password hash of the tests"
