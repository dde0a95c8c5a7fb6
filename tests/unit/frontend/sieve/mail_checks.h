// Lists of tests that must hold, or must not, for the message of a rig.
#pragma once

#include <gtest/gtest.h>

#include <initializer_list>

#include "tests/unit/frontend/sieve/sieve_rig.h"

inline void expect_true(SieveRig &rig, std::initializer_list<const char *> tests)
{
    for (const char *test : tests) {
        EXPECT_TRUE(rig.holds(test)) << test << " in pieces of " << rig.piece_bytes;
    }
}

inline void expect_false(SieveRig &rig, std::initializer_list<const char *> tests)
{
    for (const char *test : tests) {
        EXPECT_FALSE(rig.holds(test)) << test << " in pieces of " << rig.piece_bytes;
    }
}

inline void expect_has(const std::string &text, const char *part)
{
    EXPECT_NE(text.find(part), std::string::npos) << "\"" << part << "\" is not in: " << text.substr(0, 1000);
}

inline void expect_refused(const std::string &script, const char *why)
{
    expect_has(SieveRig::problem_of(SieveRig::require_all() + script), why);
}

inline std::string times(size_t n, const std::string &text)
{
    std::string all;
    for (size_t i = 0; i < n; i++) {
        all += text;
    }
    return all;
}
