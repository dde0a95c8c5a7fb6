/* Expensive tests run a few of their seeds or rounds by default, and all of them with PB_THOROUGH=1, as in the long
 * run. */
#pragma once

#include <gtest/gtest.h>

#include <cstdlib>
#include <cstring>

inline bool is_thorough()
{
    const char *value = getenv("PB_THOROUGH");
    return value != nullptr && strcmp(value, "1") == 0;
}

template <class T> T short_or_thorough(T in_short_run, T in_thorough_run)
{
    return is_thorough() ? in_thorough_run : in_short_run;
}

/* Replaces TEST_F for an expensive test that needs its full size. The test exists only in a thorough run. */
#define THOROUGH_TEST_F(fixture, name)                                                                                 \
    struct fixture##_##name##_Test : fixture {                                                                         \
        void TestBody() override;                                                                                      \
    };                                                                                                                 \
    [[maybe_unused]] const bool fixture##_##name##_exists =                                                            \
        is_thorough() && testing::RegisterTest(#fixture, #name, nullptr, nullptr, __FILE__, __LINE__,                  \
                                               []() -> fixture * { return new fixture##_##name##_Test; });             \
    void fixture##_##name##_Test::TestBody()
