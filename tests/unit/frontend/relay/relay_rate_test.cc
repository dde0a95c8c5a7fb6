#include <gtest/gtest.h>

extern "C" {
#include "frontend/relay/limits/relay_concurrency.h"
#include "frontend/relay/limits/relay_rate.h"
#include "frontend/relay/sending/relay_backoff.h"
}

namespace
{

TEST(RelayBackoff, TheWaitDoublesUpToItsBound)
{
    struct rng rng;
    rng_seeded_init(&rng, 1);
    uint64_t age = 0;
    for (uint64_t seconds : {450u, 900u, 1800u, 3600u, 7200u, 14400u, 14400u}) {
        uint64_t wait = relay_backoff_ms(age, 1000, 450'000, 14'400'000, &rng);
        EXPECT_LE(wait, seconds * 1000);
        EXPECT_GE(wait, seconds * 900);
        age += seconds * 1000;
    }
    EXPECT_GE(relay_backoff_ms(UINT64_MAX, UINT32_MAX, 10, 1000, &rng), 900u);
}

TEST(RelayBackoff, MailThatWasHeldForADayBeginsWithTheFirstWait)
{
    struct rng rng;
    rng_seeded_init(&rng, 1);
    uint32_t attempt = 1;
    for (uint64_t seconds : {450u, 900u, 1800u, 3600u, 7200u, 14400u, 14400u}) {
        uint64_t wait = relay_backoff_ms(86'400'000, attempt++, 450'000, 14'400'000, &rng);
        EXPECT_LE(wait, seconds * 1000);
        EXPECT_GE(wait, seconds * 900);
    }
}

TEST(RelayThroughput, ItIsForgottenAfterTwoPeriods)
{
    relay_throughput pace{};
    for (int i = 0; i < 30; i++) {
        relay_throughput_count(&pace, 10'000);
    }
    relay_throughput_count(&pace, 10'000 + RELAY_THROUGHPUT_MS);
    EXPECT_EQ(relay_throughput_get(&pace, 10'000 + RELAY_THROUGHPUT_MS), 30u);
    EXPECT_EQ(relay_throughput_get(&pace, 10'000 + 2 * RELAY_THROUGHPUT_MS), 1u);
    EXPECT_EQ(relay_throughput_get(&pace, 10'000 + 3 * RELAY_THROUGHPUT_MS), 0u);
}

TEST(RelayRate, AMinuteHasItsNumberAlthoughTimersAreCoarse)
{
    for (uint32_t limit : {1u, 7u, 600u, 120'000u}) {
        relay_rate rate{};
        uint32_t sent = 0;
        for (uint64_t now = 1'000'000; now < 1'060'000; now += 10) {
            for (; relay_rate_wait_ms(&rate, now) == 0; sent++) {
                relay_rate_spend(&rate, limit, now);
            }
        }
        EXPECT_LE(sent, limit);
        EXPECT_GE(sent, limit - limit / 1000);
    }
}

uint32_t allowed(const relay_concurrency &w, uint64_t now)
{
    uint32_t open = 0;
    while (relay_concurrency_allows(&w, open, now)) {
        open++;
    }
    return open;
}

TEST(RelayConcurrency, ItGrowsByOneForAWindowOfSuccessesAndOnlyWhileItIsUsed)
{
    relay_concurrency w;
    relay_concurrency_init(&w);
    for (int i = 0; i < 100; i++) {
        relay_concurrency_succeeded(&w, 1, 0);
    }
    for (int i = 0; i < 6; i++) {
        EXPECT_EQ(allowed(w, 0), 5u);
        relay_concurrency_succeeded(&w, 5, 0);
    }
    EXPECT_EQ(allowed(w, 0), 6u);
    relay_concurrency_failed(&w, 6, 60'000, 0);
    EXPECT_EQ(allowed(w, 999), 1u);
    EXPECT_EQ(allowed(w, 1000), 5u);
}

TEST(RelayConcurrency, ADeadSiteIsProbedEverMoreRarelyUntilItAnswers)
{
    relay_concurrency w;
    relay_concurrency_init(&w);
    uint64_t now = 0;
    for (int i = 0; i < 10; i++) {
        relay_concurrency_failed(&w, 2, 5000, now);
        EXPECT_FALSE(relay_concurrency_is_dead(&w, now)) << "another connection is open";
    }
    for (uint64_t dead_ms : {1000u, 2000u, 4000u, 5000u, 5000u}) {
        relay_concurrency_failed(&w, 1, 5000, now);
        now += dead_ms;
        EXPECT_TRUE(relay_concurrency_is_dead(&w, now - 1));
        EXPECT_FALSE(relay_concurrency_is_dead(&w, now));
        EXPECT_EQ(allowed(w, now), 1u);
    }
    relay_concurrency_answered(&w);
    relay_concurrency_succeeded(&w, 1, now);
    EXPECT_EQ(allowed(w, now), 2u);
}

} // namespace
