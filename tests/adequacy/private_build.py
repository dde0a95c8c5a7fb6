"""Builds private copies of a build's programs in which a few source files are compiled differently.

It repeats ninja's own commands with the outputs in a temporary folder, and reuses all other objects and libraries."""

import concurrent.futures
import dataclasses
import itertools
import json
import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import schedule
from catalog import ROOT, Test

sys.path.append(str(ROOT / "tests/tidy"))
import batches  # noqa: E402


def call(command: list[str], directory: Path) -> str:
    """Returns the output of a tool, or exits with its messages."""
    done = subprocess.run(command, cwd=directory, env=os.environ | {"CCACHE_DISABLE": "1"}, capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(f"{shlex.join(command)} failed:\n{done.stdout}{done.stderr}")
    return done.stdout


class PrivateBuild:
    def __init__(self, build: Path) -> None:
        self.build = build
        self.rules = {rule["output"]: rule for rule in json.loads(call(["ninja", "-t", "compdb"], build)) if rule["command"]}
        self.copies: dict[str, str] = {}  # the file to use in place of each output of the build
        self.link_arguments: list[str] = []

    def __enter__(self) -> "PrivateBuild":
        signal.signal(signal.SIGTERM, signal.default_int_handler)
        self.folder = Path(tempfile.mkdtemp(dir=self.build.parent, prefix="adequacy-"))
        self.folder.chmod(0o755)  # Some tests start the program as another user.
        self.overlay = self.folder / "source"  # A file in this folder hides the tree's file with the same path.
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        shutil.rmtree(self.folder)
        if kind is KeyboardInterrupt:
            sys.exit("The measurement was interrupted.")

    def repeat(self, output: str, replacements: dict[str, list[str]]) -> None:
        """Runs the commands that write `output`, with some of their words replaced."""
        copy = self.folder / output
        copy.parent.mkdir(parents=True, exist_ok=True)
        replacements = replacements | {output: [str(copy)], f"{output}.d": [f"{copy}.d"]}
        for _, group in itertools.groupby(shlex.split(self.rules[output]["command"]), lambda word: word == "&&"):
            words = [word for word in group if not word.startswith("-Wl,--dependency-file")]
            if output in words:
                call([new for word in words for new in replacements.get(word, [word])], self.build)
        self.copies[output] = str(copy)

    def compile(self, paths: set[str], flags: list[str]) -> None:
        """Recompiles every object of the build that contains one of these files."""
        sources = {str(ROOT / path) for path in paths}
        objects = [output for output, rule in self.rules.items() if output.endswith(".c.o") and (self.build / output).exists()
                   if sources.intersection(batches.sources_of(str(self.build / rule["file"]), str(ROOT)))]
        replacements = {str(ROOT / path): [str(self.overlay / path)] for path in paths if (self.overlay / path).exists()}
        replacements["-c"] = ["-iquote", str(self.overlay), "-w", *flags, "-c"]
        with concurrent.futures.ThreadPoolExecutor(schedule.core_count()) as pool:
            list(pool.map(lambda output: self.repeat(output, replacements), objects))

    def link(self, output: str) -> str:
        """Returns the private copy of a program. A library is copied only if one of its objects was recompiled."""
        if output not in self.copies and not output.endswith(".o"):
            inputs = [word for word in self.rules[output]["command"].split() if word in self.rules and word.endswith((".o", ".a")) and word != output]
            replacements = {word: [copy] for word in inputs if (copy := self.link(word)) != word}
            if replacements or not output.endswith(".a"):
                self.repeat(output, replacements | {"-o": [*self.link_arguments, "-o"]})
        return self.copies.setdefault(output, output)

    def redirect(self, test: Test) -> Test:
        """Returns the test with private copies in place of the build's programs."""
        def private(word: str) -> str:
            output = word.removeprefix(f"{self.build}/")
            return self.link(output) if output != word and output in self.rules else word

        environment = {name: private(value) for name, value in test.environment.items()}
        if "PB_BIN" in environment:  # Suites expect other programs beside this one.
            for neighbour in Path(test.environment["PB_BIN"]).parent.glob("pillarbox-*"):
                copy, place = private(str(neighbour.resolve())), Path(environment["PB_BIN"]).with_name(neighbour.name)
                if not place.exists():
                    place.symlink_to(copy)
        return dataclasses.replace(test, command=[private(word) for word in test.command], environment=environment)
