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

TEST(RelayCause, TheWordsOfAReplySayWhomItConcerns)
{
    const std::pair<const char *, relay_cause> table[] = {
        {"421 4.7.28 unusual rate of mail from your SPF domain [shop.test 15]", RELAY_CAUSE_SENDER},
        {"421 4.7.28 mail from Shop.Test. is limited", RELAY_CAUSE_SENDER},
        {"421 4.7.26 this message is unauthenticated", RELAY_CAUSE_SENDER},
        {"421 4.7.27 checked with ip: [192.0.2.1], and SPF did not pass", RELAY_CAUSE_SENDER},
        {"421 4.7.28 unusual rate of mail from your IP address", RELAY_CAUSE_ADDRESS},
        {"421 4.7.0 messages from 192.0.2.1 are deferred", RELAY_CAUSE_ADDRESS},
        {"421 4.7.0 <unknown[192.0.2.1]>: too much mail", RELAY_CAUSE_ADDRESS},
        {"421 too much mail from 192.0.2.1:4711.", RELAY_CAUSE_ADDRESS},
        {"421 client:192.0.2.1 is limited", RELAY_CAUSE_ADDRESS},
        {"421 [2001:db8::1] is limited", RELAY_CAUSE_ADDRESS},
        {"421 [IPv6:2001:db8::1] is limited", RELAY_CAUSE_ADDRESS},
        {"421 out.shop.test sends too much", RELAY_CAUSE_ADDRESS},
        {"421 4.7.28 unusual rate at 10:20:30, see the description", RELAY_CAUSE_UNKNOWN},
        {"421 4.7.0 myshop.test is busy", RELAY_CAUSE_UNKNOWN},
        {"421 4.7.0 <\"your IP 192.0.2.1\"@far.test>: later", RELAY_CAUSE_UNKNOWN},
        {"421 4.7.0 ip@far.test: later <", RELAY_CAUSE_UNKNOWN},
        {"", RELAY_CAUSE_UNKNOWN},
    };
    for (auto [text, cause] : table) {
        EXPECT_EQ(relay_cause_of(text, "news@shop.test", "out.shop.test"), cause) << text;
    }
}

/* Sender 123 belongs to domain 12 and to customer 1. */
struct RelayThrottle : testing::Test {
    relay_throttle t{};
    uint64_t now = 1000;
    relay_cause cause = RELAY_CAUSE_ADDRESS;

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
        return {server, sender, sender / 10};
    }

    bool tell(uint64_t sender, relay_signal signal = RELAY_SIGNAL_STOP, int times = 1)
    {
        const relay_throttle_reply reply{signal, cause, "4.7.0", sender / 100};
        bool began = false;
        for (int i = 0; i < times; i++) {
            began |= relay_throttle_note(&t, key(sender), &reply, now) != RELAY_SCOPE_NONE;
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

TEST_F(RelayThrottle, RepliesAboutSendersNeverPauseOthers)
{
    cause = RELAY_CAUSE_SENDER;
    for (uint64_t sender : {110u, 111u, 112u, 210u, 310u, 410u}) {
        EXPECT_TRUE(tell(sender));
        EXPECT_EQ(pause_ms(sender), 100u);
    }
    EXPECT_EQ(pause_ms(113), 0u);
}

TEST_F(RelayThrottle, SeveralSendersPauseTheirDomainButOneCustomerNeverPausesAnother)
{
    cause = RELAY_CAUSE_UNKNOWN;
    for (uint64_t sender = 100; sender < 190; sender++) {
        EXPECT_EQ(pause_ms(sender), sender % 10 < RELAY_THROTTLE_SEVERAL ? 0u : 100u) << sender;
        tell(sender);
        tell(sender, RELAY_SIGNAL_SLOW, RELAY_THROTTLE_RUN);
    }
    EXPECT_EQ(pause_ms(190), 0u);
    EXPECT_EQ(pause_ms(200), 0u);
}

TEST_F(RelayThrottle, SeveralCustomersWithoutADeliveryPauseEverybodyAndOneCannotRenewThat)
{
    cause = RELAY_CAUSE_UNKNOWN;
    tell(100);
    tell(200);
    relay_throttle_delivered(&t, key(900), now);
    for (uint64_t sender : {300u, 400u, 500u}) {
        EXPECT_EQ(pause_ms(900), 0u);
        tell(sender);
    }
    EXPECT_EQ(pause_ms(900), 100u);
    tell(600);
    tell(700);
    now += 100;
    tell(300);
    EXPECT_EQ(pause_ms(900), 0u);
}

TEST_F(RelayThrottle, MemoryIsBoundedAndComesBack)
{
    const relay_throttle_reply reply{RELAY_SIGNAL_STOP, RELAY_CAUSE_UNKNOWN, "4.7.0", 1};
    for (uint64_t i = 0; i < RELAY_THROTTLE_ENTRIES_MAX; i++) {
        EXPECT_EQ(relay_throttle_note(&t, key(10 * i, i % 9), &reply, now), RELAY_SCOPE_SENDER);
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
