"""The C files of one folder are compiled together (deploy/cmake/batches.cmake), so their file-local names must differ.

The compiler reports a clash only while both files are in the same batch, and it merges two `static int x;` without a warning."""

import os
import re
from collections.abc import Iterator

from tree import PROGRAM, Tree

INCLUDE = re.compile(r'^#include "([^"]+\.h)"', re.M)
DIRECTIVE = re.compile(r"^#(?:.*\\\n)*.*", re.M)
MACRO = re.compile(r"^#define (\w+)", re.M)
ATTRIBUTE = re.compile(r"(?:__attribute__|_Alignas|_Atomic)\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\) ?")
# These patterns rely on clang-format, which starts only declarations of file scope in the first column.
TAG = re.compile(r"^(?:static |const |typedef )*(?:struct|union|enum) (\w+) \{", re.M)
ENUM = re.compile(r"^(?:static |typedef )?enum (?:\w+ )?\{([^}]*)\}", re.M)
DECLARATION = re.compile(r"^(?!(?:struct|union|enum) \w+;)(\w+|\})(?:[\w\s*]*?[\s*])(?:\(\*(?:const )?)?(\w+(?:, \*?\w+)*)(?:\((?!\*)|[\[;)]| =)", re.M)
METRIC = re.compile(r"^METRIC_\w+\(\s*([a-z]\w+),", re.M)

Names = dict[str, str]  # For each name, what defines it. Two files clash if they have different definitions of one name.


class Scanner:
    def __init__(self, tree: Tree) -> None:
        self.tree, self.paths = tree, set(tree.paths)
        self.scanned: dict[str, Names] = {}
        self.includes: dict[str, set[str]] = {}

    def declared(self, path: str) -> Names:
        if path not in self.scanned:
            code = self.tree.code(path)
            names = {name: f"#define in {path}" for name in MACRO.findall(code) if f"#undef {name}\n" not in code}
            code = ATTRIBUTE.sub("", DIRECTIVE.sub("", code))
            names |= {f"struct {tag}": path for tag in TAG.findall(code)}
            names |= {name: path for body in ENUM.findall(code) for name in re.findall(r"(?:^|,)\s*(\w+)\s*(?=[=,]|$)", body)}
            names |= {name: path for name in METRIC.findall(code)}
            for first_word, declarators in DECLARATION.findall(code.replace("\n}\n", "\n;\n")):
                names |= {name: path if first_word in ("static", "typedef", "}") else "extern" for name in re.findall(r"\w+", declarators)}
            self.scanned[path] = names
        return self.scanned[path]

    def with_headers(self, path: str) -> set[str]:
        if path not in self.includes:
            self.includes[path] = {path}
            for header in self.paths.intersection(INCLUDE.findall(self.tree.text(path))):
                self.includes[path] |= self.with_headers(header)
        return self.includes[path]


class Unit:
    """A translation unit, to which sources are added one by one."""

    def __init__(self, scanner: Scanner) -> None:
        self.scanner = scanner
        self.sources: list[str] = []
        self.files: set[str] = set()
        self.declared_in: dict[str, str] = {}

    def clashes(self, source: str) -> Iterator[tuple[str, str, str]]:
        """Yields each name that adding `source` would define again, with the new file and the earlier one."""
        own = self.scanner.with_headers(source)
        for path in sorted(own - self.files):
            for name, definition in self.scanner.declared(path).items():
                other = self.declared_in.get(name)
                if other and other not in own and self.scanner.declared(other)[name] != definition:
                    yield name, path, other

    def add(self, source: str) -> None:
        self.sources.append(source)
        for path in sorted(self.scanner.with_headers(source) - self.files):
            self.files.add(path)
            for name, definition in self.scanner.declared(path).items():
                if path != source or not definition.startswith("#define"):  # A batch undefines each source's own macros.
                    self.declared_in[name] = path


def distinct_in_folder(tree: Tree) -> Iterator[str]:
    scanner = Scanner(tree)
    units: dict[str, Unit] = {}
    for source in tree.select((".c",), (*PROGRAM, "bench/micro/")):
        unit = units.setdefault(os.path.dirname(source), Unit(scanner))
        for name, path, other in unit.clashes(source):
            yield f"{path}: {name} is also defined in {other}; rename one of them, because the files of {os.path.dirname(source)} are compiled together"
        unit.add(source)


ALL = [distinct_in_folder]
