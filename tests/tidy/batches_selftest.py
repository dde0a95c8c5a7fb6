#!/usr/bin/env python3
"""Builds a small project in batches, and checks that batching hides nothing from the compiler and the linters."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

import batches
import local_names
from tree import Tree

PROJECT = f"""cmake_minimum_required(VERSION 4.4)
project(small C)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
include({batches.ROOT}/deploy/cmake/batches.cmake)
file(GLOB sources proto/*.c)
add_library(small STATIC ${{sources}})
target_include_directories(small PRIVATE ${{CMAKE_SOURCE_DIR}})
target_compile_options(small PRIVATE -Wall -Werror -Wshadow=local)
pb_batch(small)
"""


class Batches(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="pb-batches-")))
        (self.root / "CMakeLists.txt").write_text(PROJECT)
        (self.root / "proto").mkdir()

    def write(self, **sources):
        for name, text in sources.items():
            (self.root / f"proto/{name}.c").write_text(text + "\n")

    def call(self, *command, status=0):
        done = subprocess.run(command, cwd=self.root, env=os.environ | {"CCACHE_DIR": str(self.root / ".cache")}, capture_output=True, text=True, timeout=300)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout

    def build(self, batched="ON"):
        """Returns the number of sources in each translation unit."""
        self.call("cmake", "-GNinja", "-Bbuild", f"-DPB_BATCHES={batched}")
        self.call("ninja", "-Cbuild")
        return [len(batches.sources_of(unit, self.root)) for unit, _ in batches.compile_commands(self.root / "build")]

    def findings(self, script, *arguments):
        return self.call(sys.executable, "-B", f"{batches.ROOT}/tests/tidy/{script}", *arguments, status=1)

    def test_a_large_folder_is_divided_evenly_unless_batches_are_off(self):
        self.write(**{f"f{i}": f"int v{i};" for i in range(25)})
        self.assertEqual(self.build(), [13, 12])
        self.assertEqual(self.build("OFF"), [1] * 25)

    def test_a_macro_ends_with_its_file_even_if_it_is_added_after_cmake_ran(self):
        self.write(a="int a;", b="#define SIZE 2\nint b[SIZE];")
        self.assertEqual(self.build(), [2])
        self.write(a="#define SIZE 1\nint a[SIZE];")
        self.assertIn("Building C object", self.call("ninja", "-Cbuild"))

    def test_a_missing_include_and_shadowed_or_unused_statics_are_found_alone(self):
        self.write(a="#include <stdint.h>\nuint8_t a;", b="uint8_t b;", c="static int n;\nint *p = &n;\nint c(int n) { return n; }",
                   d="static const int unused = 1;")
        self.build()
        found = self.findings("batches.py", "build", self.root)
        self.assertEqual([f"proto/{name}.c: does not compile alone" in found for name in "abcd"], [False, True, True, True])

    def test_clang_tidy_reports_on_each_file_of_a_batch(self):
        self.write(**{name: f"\ndouble {name}(int n) {{ return 1.5 * (n / 2); }}" for name in "ab"}, c="int c(int n) { int zero = 0; return n / zero; }")
        self.assertEqual(self.build(), [3])
        self.assertRegex(self.findings("clang_tidy.py", "--root", self.root, "build"), r"(?s)proto/a.c:2:.*integer-division.*proto/b.c:2:")
        self.assertRegex(self.findings("clang_tidy.py", "--root", self.root, "--analyzer", "build"), r"proto/c.c:1:.*DivideZero")

    def test_file_local_names_must_differ_within_a_folder(self):
        for text, clashes in (("static int x;", 1), ("static _Atomic(int) x, y;", 2), ("static struct s *x[2] = {0};", 1), ("static void (*x)(int);", 1),
                              ("static void x(void)\n{\n}", 1), ("struct x {\n    int n;\n};", 1), ("enum { X = 1, Y };", 2),
                              ("static struct {\n    int n;\n} x;", 1), ("#define X 1", 0), ("struct x;", 0), ("extern int x;", 0)):
            self.write(a=text, b=text)
            self.assertEqual(len(list(local_names.distinct_in_folder(Tree(self.root)))), clashes, text)


if __name__ == "__main__":
    unittest.main()
