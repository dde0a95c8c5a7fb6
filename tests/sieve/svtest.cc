// svtest FOLDER|FILE: runs .svtest scripts, and prints what did not hold and the totals by folder. README.md says more.
// Exit 0: no file has failed. 1: one has. 2: there is no script.
#include <ftw.h>

#include <cstdio>
#include <map>
#include <set>

#include "tests/sieve/suite.h"

namespace
{

struct Totals {
    Counts files;
    Counts tests;
};

std::set<std::string> paths;

int collect(const char *path, const struct stat *, int kind, struct FTW *)
{
    std::string name = path;
    size_t dot = name.rfind(".svtest");
    if (kind == FTW_F && dot != std::string::npos &&
        (name.substr(dot) == ".svtest" || name.substr(dot) == ".svtest.in")) {
        paths.insert(name);
    }
    return 0;
}

bool has_failed(const Report &r)
{
    return r.broken || r.tests.failed > 0;
}

void add(Totals &totals, const Report &r)
{
    (has_failed(r) ? totals.files.failed : r.tests.partly > 0 ? totals.files.partly : totals.files.passed)++;
    totals.tests.passed += r.tests.passed;
    totals.tests.partly += r.tests.partly;
    totals.tests.failed += r.tests.failed;
    totals.tests.not_run += r.tests.not_run;
}

void print_row(const std::string &name, const Totals &t)
{
    printf("| %s | %u | %u | %u | %u | %u | %u | %u |\n", name.c_str(), t.files.passed, t.files.partly, t.files.failed,
           t.tests.passed, t.tests.partly, t.tests.failed, t.tests.not_run);
}

} // namespace

int main(int argc, char **argv)
{
    char *resolved = argc == 2 ? realpath(argv[1], nullptr) : nullptr;
    std::string root = resolved == nullptr ? "" : resolved;
    free(resolved);
    if (nftw(root.c_str(), collect, 16, FTW_PHYS) != 0 || paths.empty()) {
        fprintf(stderr, "usage: svtest FOLDER|FILE, with at least one .svtest script\n");
        return 2;
    }
    size_t root_bytes = (paths.count(root) > 0 ? root.rfind('/') : root.size()) + 1;
    std::map<std::string, Totals> folders;
    Totals all;
    for (const std::string &path : paths) {
        std::string name = path.substr(root_bytes);
        Report r = run_suite(path);
        printf("%s %s\n", has_failed(r) ? "FAIL  " : r.tests.partly > 0 ? "partly" : "pass  ", name.c_str());
        for (const std::string &note : r.notes) {
            printf("         %s\n", note.c_str());
        }
        fflush(stdout);
        add(folders[name.find('/') == std::string::npos ? "." : name.substr(0, name.rfind('/'))], r);
        add(all, r);
    }
    printf("\n| folder | files: pass | partly | fail | tests: pass | partly | fail | not run |\n");
    printf("|---|--:|--:|--:|--:|--:|--:|--:|\n");
    for (const auto &[name, totals] : folders) {
        print_row(name, totals);
    }
    print_row("**all**", all);
    return all.files.failed > 0;
}
