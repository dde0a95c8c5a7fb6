/* Waiting and time limits in C++ tests that use the real clock.
 *
 * A test of behaviour may share the machine with many others, so its only deadline is a generous one. A test of a time
 * limit belongs to a suite whose name starts with `Timed`. The long run runs those suites alone. */
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <cstring>
#include <functional>
#include <thread>

/* Only a test that hangs reaches this deadline. */
constexpr uint64_t GENEROUS_MS = 60000;

/* Polls until the condition holds. Returns false if it still does not hold after `within_ms`. */
inline bool eventually(const std::function<bool()> &condition, uint64_t within_ms = GENEROUS_MS)
{
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(within_ms);
    while (std::chrono::steady_clock::now() < deadline) {
        if (condition()) {
            return true;
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(2));
    }
    return condition();
}

/* Returns `limit_ms` in a Timed suite, and the generous deadline in every other suite. */
inline uint64_t time_limit_ms(uint64_t limit_ms)
{
    const char *suite = testing::UnitTest::GetInstance()->current_test_info()->test_suite_name();
    return strstr(suite, "Timed") != nullptr ? limit_ms : GENEROUS_MS;
}

/* Replaces TEST_F for a test that checks behaviour and also calls time_limit_ms(). The body runs as `Fixture.name`, and
 * again as `TimedFixture.name`. For TEST_P, instantiate the suite a second time with the prefix `Timed`. */
#define TEST_F_ALSO_TIMED(fixture, name)                                                                               \
    struct fixture##_##name##_Body : fixture {                                                                         \
        void shared_body();                                                                                            \
    };                                                                                                                 \
    GTEST_TEST_(fixture, name, fixture##_##name##_Body, testing::internal::GetTypeId<fixture>())                       \
    {                                                                                                                  \
        shared_body();                                                                                                 \
    }                                                                                                                  \
    GTEST_TEST_(Timed##fixture, name, fixture##_##name##_Body, testing::internal::GetTypeId<fixture>())                \
    {                                                                                                                  \
        shared_body();                                                                                                 \
    }                                                                                                                  \
    void fixture##_##name##_Body::shared_body()
