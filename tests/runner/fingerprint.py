"""Hashes everything that a test's result depends on, so that --resume can tell whether an earlier pass still holds.

A test depends on its command and settings, the programs that these name, the scripts that it imports or names, the installed packages,
and the data. Data is every file of the tree that is not compiled code, a Python test or a page. Pages count if a script mentions one.
A name in a comment or a docstring is not a dependency."""

import ast
import hashlib
import os
import re
import subprocess
import tempfile
from pathlib import Path

from catalog import Test

IMPORT = re.compile(r"^\s*(?:import|from) (\w+)", re.M)
FILE_NAME = re.compile(r"\b\w+\.(?:py|cc?|hh?)\b")
SCRIPT_PATH = re.compile(r'tests/[\w/]+\.py(?=.*")')  # A quote must follow, which excludes most paths in comments.
PAGE = re.compile(r"\.md[\"']|/docs\b|[\"']docs[\"']|site\.sh")
NOT_DATA = re.compile(r"(?!tests/data/)(.*(\.(cc?|hh?|md)|CMakeLists\.txt|link\.cmake)|tests/.*\.py|tests/runner/.*|tests/run\.sh)")
READS_WHOLE_TREE = re.compile(r"(.*/)?(tidy|package|runner|adequacy)_.*")
SETTING = re.compile(r"PB_(?!JOBS$)\w+|PILLARBOX_\w+|GTEST_\w+|\w+SAN_OPTIONS")
PACKAGES = Path("/var/lib/dpkg/status")


def digest(value: object) -> str:
    return hashlib.sha256(repr(value).encode()).hexdigest()


def file_digest(path: Path) -> str:
    """For a program this omits the version and the build id, which change with every commit."""
    with path.open("rb") as f:
        if f.peek(4)[:4] != b"\x7fELF" or not os.access(path, os.X_OK):
            return hashlib.file_digest(f, "sha256").hexdigest()
    with tempfile.TemporaryDirectory(prefix="pb-image-") as folder:
        image = Path(folder, "image")
        subprocess.run(["objcopy", "-O", "binary", "-R", ".pb_version", "-R", ".note.gnu.build-id", path, image], check=True, timeout=300)
        return hashlib.sha256(image.read_bytes()).hexdigest()


def modified_ns(path: Path) -> int:
    try:
        return path.stat().st_mtime_ns
    except OSError:
        return 0


def strings_of(script: str) -> str:
    """Returns the quoted string literals of a script, without its docstrings. A script that does not parse is returned whole."""
    try:
        nodes = list(ast.walk(ast.parse(script)))
    except SyntaxError:
        return script
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    return "\n".join(f'"{node.value}"' for node in nodes if isinstance(node, ast.Constant) and isinstance(node.value, str) and node not in docstrings)


def tree_files(root: Path) -> list[Path]:
    listing = subprocess.run("git ls-files -z --cached --others --exclude-standard", shell=True, cwd=root, capture_output=True, timeout=300)
    paths = [root / os.fsdecode(name) for name in listing.stdout.split(b"\0") if name]
    if not paths:  # The tree was exported from git.
        paths = [path for top in root.iterdir() if top.name != "build" for path in [top, *top.rglob("*")] if path.suffix != ".pyc"]
    return sorted(path for path in paths if path.is_file())


class Fingerprints:
    def __init__(self, root: Path) -> None:
        self.digests: dict[Path, str] = {}
        self.versions: dict[Path, int] = {}
        self.inputs: dict[str, list[list[Path]]] = {}
        self.mentions: dict[Path, tuple[set[Path], bool]] = {}
        self.by_name: dict[str, list[Path]] = {}
        files = tree_files(root)
        for path in files:
            if not path.is_relative_to(root / "tests/runner"):
                self.by_name.setdefault(path.name, []).append(path)
        # A unit test does not show which scripts it starts, so those that C++ names are data.
        started_by_cxx = {root / name for path in files if path.suffix == ".cc" for name in SCRIPT_PATH.findall(path.read_text(errors="replace"))}
        data = [PACKAGES, *self.closure(started_by_cxx & set(files)), *(path for path in files if not NOT_DATA.fullmatch(str(path.relative_to(root))))]
        self.groups = {"data": data, "pages": [path for path in files if path.suffix == ".md"], "tree": files}
        self.group_digests = {name: self.of_files(paths) for name, paths in self.groups.items()}

    def of_files(self, paths: list[Path]) -> str:
        for path in set(paths) - self.digests.keys():
            self.versions[path] = modified_ns(path)
            self.digests[path] = file_digest(path) if os.path.isfile(path) else ""
        return digest(sorted((str(path), self.digests[path]) for path in paths))

    def mentioned_by(self, path: Path) -> tuple[set[Path], bool]:
        """Returns the files that a script imports or names, and whether it mentions a page."""
        if path not in self.mentions:
            text = path.read_text(errors="replace") if path.suffix == ".py" else ""
            strings = strings_of(text)
            names = {name + ".py" for name in IMPORT.findall(text)} | set(FILE_NAME.findall(strings))
            reads_pages = bool(PAGE.search(strings)) or path.suffix in (".js", ".mjs", ".sh")
            self.mentions[path] = {used for name in names for used in self.by_name.get(name, [])}, reads_pages
        return self.mentions[path]

    def closure(self, files: set[Path]) -> list[Path]:
        while more := {used for path in files for used in self.mentioned_by(path)[0]} - files:
            files = files | more
        return list(files)

    def of(self, test: Test) -> str:
        settings = {name: value for name, value in os.environ.items() if SETTING.fullmatch(name)} | test.environment
        files = {Path(word) for word in [*test.command, *settings.values()] if os.path.isabs(word) and os.path.isfile(word)}
        own = self.closure(files | {path.with_name("pillarbox-ldap") for path in files if path.name == "pillarbox"})
        groups = ["data"] + ["pages"] * any(self.mentioned_by(path)[1] for path in own) + ["tree"] * bool(READS_WHOLE_TREE.fullmatch(test.name))
        self.inputs[test.name] = [own, *(self.groups[name] for name in groups)]
        rules = test.may_skip, test.must_fail, test.pass_pattern, os.geteuid()
        return digest((test.command, sorted(settings.items()), rules, self.of_files(own), [self.group_digests[name] for name in groups]))[:32]

    def still_holds(self, test: Test) -> bool:
        """Returns False if one of the test's inputs was edited or rebuilt after of() had hashed it."""
        return all(modified_ns(path) == self.versions[path] for paths in self.inputs[test.name] for path in paths)
