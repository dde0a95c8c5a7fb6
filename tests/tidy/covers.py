"""Each suite with real processes names the folders that it covers, and each folder of the product is named by a suite.

The names stand below the script's description, in one or more lines `# Covers: frontend/relay frontend/relay/client`. A name means that
folder alone, and `deploy/console/**` also means the folders below. `tests/run.sh --changed` chooses suites by these lines."""

import ast
import os
import re
from collections.abc import Iterable, Iterator

from tree import Tree

LINE = re.compile(r"^(?:#|//) Covers:(.*)$", re.M)
BELOW = "/**"
PRODUCT = ("proto/", "storage/", "replication/", "frontend/", "deploy/")
SUITE = re.compile(r"tests/(?:e2e|console)/\w+_e2e\.py")
E2E_LIST = "tests/e2e/CMakeLists.txt"
E2E_ROW = re.compile(r"^pb_e2e\(\w+ (\w+)(.*)\)$", re.M)
CLUSTER_LIST = "tests/cluster/CMakeLists.txt"  # the folder also has rigs, so only this list says which files are suites


def names_in(script: str) -> list[str]:
    return " ".join(LINE.findall(script)).split()


def means(name: str, folder: str) -> bool:
    return name == folder or (name.endswith(BELOW) and (folder + "/").startswith(name.removesuffix(BELOW) + "/"))


def product_folders(paths: Iterable[str]) -> set[str]:
    """The folders of those files that are product. Pages are not."""
    return {os.path.dirname(p) for p in paths if p.startswith(PRODUCT) and not p.startswith("deploy/docs/") and not p.endswith((".md", "/CMakeLists.txt"))}


def suites(tree: Tree) -> list[str]:
    listed = tree.text(CLUSTER_LIST) if CLUSTER_LIST in tree.paths else ""
    cluster = {f"tests/cluster/{run or name}.py" for name, run in re.findall(r"^pb_cluster\((\w+)(?:.* RUN (\w+)\.py)?", listed, re.M)}
    return [p for p in tree.paths if SUITE.fullmatch(p) or (p in cluster and not p.endswith("_selftest.py"))]


def covered(tree: Tree) -> Iterator[str]:
    named = {path: names_in(tree.text(path)) for path in tree.select((".py", ".js", ".mjs"), ("tests/",))}
    existing = {os.path.dirname(p) for p in tree.paths}
    for path in suites(tree):
        if not named[path]:
            yield f"{path}: the suite names no folder; below its docstring add a line '# Covers: FOLDER...' with the folders that it tests most"
    for path, names in named.items():
        for name in names:
            if not any(means(name, folder) for folder in existing):
                yield f"{path}: its line 'Covers:' names {name}, which is no folder with files; correct or remove that name"
    all_names = {name for names in named.values() for name in names}
    for folder in sorted(product_folders(tree.paths)):
        if not any(means(name, folder) for name in all_names):
            yield f"{folder}: no suite covers this folder; add '{folder}' to the line '# Covers:' of a suite in tests/e2e or tests/cluster that runs it"


def unlisted_tests(script: str, named: set[str]) -> Iterator[str]:
    """A class also counts as named if a named one inherits from it."""
    classes = [node for node in ast.parse(script).body if isinstance(node, ast.ClassDef)]
    for node in reversed(classes):
        if node.name in named or (ast.get_docstring(node) or "").startswith("Run by hand"):
            named = named | {base.id for base in node.bases if isinstance(base, ast.Name)}
            continue
        tests = (f"{node.name}.{f.name}" for f in node.body if isinstance(f, ast.FunctionDef) and f.name.startswith("test_"))
        yield from (test for test in tests if test not in named)


def listed(tree: Tree) -> Iterator[str]:
    """A suite that ctest runs by its classes would never run a class that was forgotten."""
    rows: dict[str, list[list[str]]] = {}
    for suite, rest in E2E_ROW.findall(tree.text(E2E_LIST) if E2E_LIST in tree.paths else ""):
        rows.setdefault(f"tests/e2e/{suite}_e2e.py", []).append(rest.partition("ARGS")[2].split())
    for path, selections in rows.items():
        if path in tree.paths and all(words and words[0][0].isupper() for words in selections):
            for test in unlisted_tests(tree.text(path), {word for words in selections for word in words}):
                yield f"{path}: nothing runs {test}; add its class to a row of {E2E_LIST}"


ALL = [covered, listed]
