// Runs a matcher over strings.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <vector>

extern "C" {
#include "frontend/sieve/match/match.h"
#include "frontend/sieve/sieve.h"
}

using Texts = std::vector<std::string>;

struct Verdict {
    enum err error = OK;
    bool matched = false;
    Texts captures;
    std::string why;
    uint64_t steps = 0;
};

struct Trial {
    sieve_match how;
    Texts keys;
    size_t piece_bytes = 0; // 0: whole values, with match variables
    uint64_t steps = sieve_limits_default.steps;
    void (*pause)(void) = nullptr;

    Verdict on(const Texts &values) const;
    bool matches(const std::string &value) const;
};

// A fixed sequence for each seed.
struct Dice {
    uint64_t state;

    size_t below(size_t n);
    std::string pick(const Texts &from);
    std::string text(const Texts &from, size_t most);
    std::string words(size_t bytes);
};
