#!/usr/bin/env python3
"""Runs coverage.py and mutants.py on a small C project that has a git repository, a batch and a copy of the tools."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import mutation

PROJECT = {
    ".gitignore": "/build/\n",
    "CMakeLists.txt": r"""
cmake_minimum_required(VERSION 4.4)
project(small C)
enable_testing()
include_directories(${CMAKE_SOURCE_DIR})
file(CONFIGURE OUTPUT batch.txt CONTENT "#include \"numbers/clamp.c\"\n")
add_custom_command(OUTPUT batches/numbers_0.c DEPENDS numbers/clamp.c COMMAND cp batch.txt batches/numbers_0.c)
add_library(numbers STATIC ${CMAKE_BINARY_DIR}/batches/numbers_0.c numbers/drain.c)
link_libraries(numbers)
add_executable(unit_numbers "tests/unit.c")
add_executable(pillarbox_test "tests/program.c")
set_target_properties(pillarbox_test PROPERTIES OUTPUT_NAME pillarbox RUNTIME_OUTPUT_DIRECTORY "tests/program")
add_custom_target(pillarbox)
add_custom_target(pillarbox-ldap)
add_test(NAME unit_numbers COMMAND unit_numbers)
add_executable(broken "tests/unit.c")
add_test(NAME broken COMMAND broken fail)
add_test(NAME e2e_negative COMMAND sh -c "$PB_BIN")
set_tests_properties(e2e_negative PROPERTIES ENVIRONMENT PB_BIN=$<TARGET_FILE:pillarbox_test>)
""",
    "numbers/clamp.c": """int clamp(int n)
{
    if (n < 0) {
        return 0;
    }
    if (n == 5) {
        return 5;
    }
    if (n == 10 || n > 10) {
        return 9;
    }
    return n;
}
""",
    "numbers/drain.c": """#include <poll.h>
static void decrement(int *n) { --*n; }
int drain(int n)
{
    while (n > 0 && poll(0, 0, 10) == 0) {
        decrement(&n);
    }
    return n;
}
""",
    "tests/unit.c": "int clamp(int), drain(int);\nint main(int argc, char **argv) { return clamp(10) != 9 || clamp(5) != 5 || drain(2) || argc > 1; }\n",
    "tests/program.c": "int clamp(int);\nint main(void) { return clamp(-1); }\n",
}


class Sites(unittest.TestCase):
    def test_only_conditions_and_whole_statements_count(self):
        text = r"""
#define M(x) \
    if (x) {}
void f(void)
{
    SCOPED_BUF(b, 1); /* if (comment) */
    TRY(put(&b, ")\"",
            '('));
    int n =
        value();
    for (n = 0;
         more(n);
         n++) {
        get(n)->field = 1;
        p->done(p);
    }
    if (n) {
        ASSERT(n);
    }
}"""
        self.assertEqual([(m.line, m.code) for m in mutation.mutants_of("f.c", text)],
                         [(7, r"""TRY(put(&b, ")\"", '('));"""), (15, "p->done(p);"), (17, "if (n)")])

    def test_a_sample_depends_on_the_seed_but_not_on_line_numbers(self):
        def drawn(prefix, seed):
            return {m.id for m in mutation.sample(mutation.mutants_of("f.c", prefix + "{\n" + "    step();\n" * 50), 5, seed)}
        self.assertEqual(len(drawn("", 1)), 5)
        self.assertEqual(drawn("", 1), drawn("int added;\n", 1))
        self.assertNotEqual(drawn("", 1), drawn("", 2))


class Tools(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.root = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        for folder in ("adequacy", "runner", "tidy"):
            shutil.copytree(Path(__file__).resolve().parents[1] / folder, cls.root / "tests" / folder)
        for path, text in PROJECT.items():
            (cls.root / path).parent.mkdir(exist_ok=True)
            (cls.root / path).write_text(text)
        cls.shell("git init -q && git add . && git -c user.name=Test -c user.email=test@example.test -c commit.gpgsign=false commit -qm first")
        cls.shell("cmake -G Ninja -B build/asan")

    @classmethod
    def shell(cls, command):
        return subprocess.check_output(command, shell=True, cwd=cls.root, text=True, timeout=200)

    def tool(self, name, *arguments, status=0):
        done = subprocess.run([sys.executable, "-B", f"tests/adequacy/{name}.py", "build/asan", *arguments], cwd=self.root,
                              env=os.environ | {"PYTHONPATH": str(self.root / "tests/runner")}, capture_output=True, text=True, timeout=200)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        self.assertNotIn("Traceback", done.stderr)
        return done

    def tearDown(self):
        self.assertEqual(self.shell("git status --porcelain"), "")
        self.assertEqual([path for path in (self.root / "build").rglob("*") if path.is_file() and re.search(b"pb_mutant|__gcov_", path.read_bytes())], [])

    def test_coverage_lists_the_lines_that_no_test_reaches(self):
        self.assertEqual(self.tool("coverage", "numbers").stdout.splitlines()[:-1], ["numbers/clamp.c:4: return 0;", "numbers/clamp.c:12: return n;"])
        self.assertEqual(self.tool("coverage", "--tests", "unit_.*|e2e_.*", "numbers/clamp.c").stdout,
                         "numbers/clamp.c:12: return n;\nThe tests reach 7 of 8 lines.\n")

    def test_coverage_of_a_change_ignores_other_lines(self):
        self.shell("sed -i 's/return [n9]/& + 0/' numbers/clamp.c")
        try:
            self.assertEqual(self.tool("coverage", "--since", "HEAD").stdout, "numbers/clamp.c:12: return n + 0;\nThe tests reach 1 of 2 lines.\n")
        finally:
            self.shell("git checkout -q numbers")

    def test_failures_and_hangs_count_as_noticed_and_a_survivor_can_be_tried_again(self):
        done = self.tool("mutants", "numbers")
        self.assertEqual(re.sub(r"\[\w+\] ", "", done.stdout).splitlines(), [
            "numbers/clamp.c:3: if (n < 0) (not reached)", "numbers/clamp.c:6: if (n == 5) (not noticed)", "The tests notice 2 of 4 mutants."])
        self.assertIn("noticed (timeout): numbers/drain.c:6:", done.stderr)
        first = re.search(r"\[(\w+)\]", done.stdout)[1]
        self.assertEqual(self.tool("mutants", "--only", first, "--tests", "e2e_negative", "numbers").stdout, "The tests notice 1 of 1 mutants.\n")

    def test_a_test_that_always_fails_is_reported_and_notices_nothing(self):
        self.assertRegex(self.tool("mutants", "--tests", "broken", "numbers", status=1).stdout, "notice 0 of 4 mutants.\n.*: broken")
        self.assertIn(": broken", self.tool("coverage", "--tests", "broken", "numbers", status=1).stdout)

    def test_mistyped_arguments_are_errors(self):
        self.assertIn("no C file", self.tool("coverage", "number", status=1).stderr)
        self.assertIn("not a commit", self.tool("coverage", "--since", "typo", status=2).stderr)
        self.assertIn("No test", self.tool("mutants", "--tests", "typo", "numbers", status=1).stderr)
        self.assertIn("no mutant typo", self.tool("mutants", "--only", "typo", "numbers", status=1).stderr)


if __name__ == "__main__":
    if shutil.which("gcovr") is None:
        print("skipped: gcovr is not installed")
        sys.exit(77)
    unittest.main()
