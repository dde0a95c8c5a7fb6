#include <gtest/gtest.h>

extern "C" {
#include "frontend/relay/limits/relay_concurrency.h"
#include "frontend/relay/limits/relay_throttle.h"
}

#include "tests/unit/frontend/relay/relay_wire.hh"

namespace
{

TEST(RelaySignal, OnlyRepliesAboutOurRateCount)
{
    const std::pair<const char *, relay_signal> table[] = {
        {"421 4.7.28 unusual rate", RELAY_SIGNAL_STOP},
        {"421 bye", RELAY_SIGNAL_STOP},
        {"451 4.7.500 server busy", RELAY_SIGNAL_SLOW},
        {"454 Throttling failure", RELAY_SIGNAL_SLOW},
        {"451 4.7.0 <greylist@example.org> later", RELAY_SIGNAL_SLOW},
        {"451 4.7.1 try again later", RELAY_SIGNAL_VAGUE},
        {"421 4.7.0 Error: too many errors", RELAY_SIGNAL_VAGUE},
        {"450 4.7.0 you are Greylisted", RELAY_SIGNAL_NONE},
        {"421 4.7.1 graylisting in action", RELAY_SIGNAL_NONE},
        {"421 4.2.2 full", RELAY_SIGNAL_NONE},
        {"450 4.2.1 this user gets too much mail", RELAY_SIGNAL_NONE},
        {"451 4.3.0 oops", RELAY_SIGNAL_NONE},
        {"550 5.7.1 throttled for good", RELAY_SIGNAL_NONE},
    };
    for (auto [line, signal] : table) {
        ParsedReply parsed = parse_reply(std::string(line) + "\r\n", 100);
        EXPECT_EQ(relay_signal_of(&parsed.reply), signal) << line;
    }
}

struct RelayThrottle : testing::Test {
    relay_throttle t{};
    uint64_t now = 1000;

    RelayThrottle()
    {
        relay_throttle_init(&t, 100, 350);
    }

    ~RelayThrottle() override
    {
        relay_throttle_fini(&t);
    }

    static relay_throttle_key key(uint64_t sender, uint64_t server = 7)
    {
        return {server, sender};
    }

    bool tell(uint64_t sender, relay_signal signal = RELAY_SIGNAL_STOP, int times = 1)
    {
        bool began = false;
        for (int i = 0; i < times; i++) {
            began |= relay_throttle_note(&t, key(sender), signal, "4.7.0", now);
        }
        return began;
    }

    uint64_t pause_ms(uint64_t sender, uint64_t server = 7)
    {
        const relay_pause *pause = relay_throttle_find(&t, key(sender, server), now);
        return pause == nullptr ? 0 : pause->until_ms - now;
    }
};

TEST_F(RelayThrottle, PausesDoubleUntilTheServerTakesMail)
{
    for (uint64_t expected : {100u, 200u, 350u, 350u}) {
        EXPECT_TRUE(tell(10));
        EXPECT_FALSE(tell(10));
        relay_throttle_delivered(&t, key(10), now);
        EXPECT_EQ(pause_ms(10), expected);
        EXPECT_EQ(pause_ms(11), expected);
        EXPECT_EQ(pause_ms(10, 8), 0u);
        now += expected;
    }
    relay_throttle_delivered(&t, key(10), now);
    tell(10);
    EXPECT_EQ(pause_ms(10), 100u);
}

TEST_F(RelayThrottle, ADeliveryEndsARun)
{
    EXPECT_FALSE(tell(10, RELAY_SIGNAL_SLOW, RELAY_THROTTLE_RUN - 1));
    relay_throttle_delivered(&t, key(10), now);
    EXPECT_FALSE(tell(10, RELAY_SIGNAL_SLOW, RELAY_THROTTLE_RUN - 1));
    EXPECT_TRUE(tell(10, RELAY_SIGNAL_SLOW));
}

TEST_F(RelayThrottle, ARunOverSeveralSendersPausesEverybody)
{
    for (uint64_t sender = 1; sender <= RELAY_THROTTLE_RUN; sender++) {
        EXPECT_EQ(tell(sender, RELAY_SIGNAL_SLOW), sender == RELAY_THROTTLE_RUN);
    }
    EXPECT_EQ(pause_ms(40), 100u);
}

TEST_F(RelayThrottle, ASenderWhoIsToldAgainPausesLongerThanTheOthers)
{
    for (uint64_t expected : {100u, 200u, 350u}) {
        EXPECT_TRUE(tell(10));
        EXPECT_EQ(pause_ms(10), expected);
        EXPECT_EQ(pause_ms(11), 100u);
        now += expected;
        relay_throttle_delivered(&t, key(11), now);
    }
}

TEST_F(RelayThrottle, WhatMayBeGreylistingNeverPausesOthers)
{
    for (uint64_t sender = 10; sender < 99; sender += 2) {
        EXPECT_TRUE(tell(sender, RELAY_SIGNAL_VAGUE, RELAY_THROTTLE_RUN));
    }
    EXPECT_EQ(pause_ms(11), 0u);
}

TEST_F(RelayThrottle, MemoryIsBoundedAndComesBack)
{
    for (uint64_t server = 0; server < RELAY_THROTTLE_ENTRIES_MAX; server++) {
        EXPECT_TRUE(relay_throttle_note(&t, key(10, server), RELAY_SIGNAL_STOP, "4.7.0", now));
    }
    EXPECT_EQ(t.entries.count, size_t{RELAY_THROTTLE_ENTRIES_MAX});
    relay_throttle_tick(&t, now + 350 + RELAY_THROTTLE_FORGET_MS);
    EXPECT_EQ(t.entries.count, 0u);
}

TEST(RelayConcurrencyAfterSlowDown, ItIsHalvedDownToOneConnection)
{
    relay_concurrency w;
    relay_concurrency_init(&w);
    for (uint32_t size : {2u, 1u, 1u}) {
        relay_concurrency_halve(&w, 1000);
        relay_concurrency_succeeded(&w, size, 1001);
        EXPECT_TRUE(relay_concurrency_allows(&w, size - 1, 1001));
        EXPECT_FALSE(relay_concurrency_allows(&w, size, 1001));
    }
}

} // namespace
