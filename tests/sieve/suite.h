// Runs one .svtest file: a Sieve script with the commands of the extension "vnd.dovecot.testsuite".
#pragma once

#include <string>
#include <vector>

struct Counts {
    unsigned passed = 0;
    unsigned partly = 0; // all checks have held but some on the count or the wording of errors
    unsigned failed = 0;
    unsigned not_run = 0;
};

struct Report {
    Counts tests;
    bool broken = false;            // the file does not compile, has stopped, or has failed outside of a test
    std::vector<std::string> notes; // all that did not hold, and all that the runner could not do
};

Report run_suite(const std::string &path);
