extern "C" {
#include "proto/mail/queue.h"
}

#include <gtest/gtest.h>

#include <map>
#include <string>

extern "C" {
#include "proto/mail/queue_lease.h"
}

namespace
{

constexpr uint32_t MINUTE = 60000;
constexpr uint32_t LEASE = 5 * MINUTE;
constexpr uint64_t ASKED = 1000;

uint64_t site(int n)
{
    std::string name = "mx" + std::to_string(n) + ".example.test";
    return queue_site_of(slice_str(name.c_str()));
}

TEST(QueueSite, WithoutRelaysNobodyOwnsIt)
{
    EXPECT_GT(site(0), uint64_t{QUEUE_SITE_NOTICES});
    EXPECT_EQ(0u, queue_site_owner(site(0), nullptr, 0));
}

TEST(QueueSite, RelaysGetEqualSharesInWhateverOrderTheyAreListed)
{
    const uint64_t relays[] = {1, 2, 3}, reversed[] = {3, 2, 1};
    std::map<uint64_t, int> owned;
    for (int i = 0; i < 3000; i++) {
        ASSERT_EQ(queue_site_owner(site(i), relays, 3), queue_site_owner(site(i), reversed, 3));
        owned[queue_site_owner(site(i), relays, 3)]++;
    }
    for (uint64_t relay : relays) {
        EXPECT_NEAR(1000, owned[relay], 120);
    }
}

TEST(QueueSite, ANewRelayMovesNoSiteBetweenTheOthers)
{
    const uint64_t relays[] = {11, 22, 33};
    for (int i = 0; i < 1000; i++) {
        uint64_t owner = queue_site_owner(site(i), relays, 3);
        ASSERT_TRUE(owner == 33 || owner == queue_site_owner(site(i), relays, 2));
    }
}

TEST(QueueLease, InAPodTheDotNeedsARecentRenewal)
{
    queue_lease lease = queue_lease_begin(ASKED, 1000, LEASE);
    const uint64_t old = ASKED + QUEUE_POD_DOT_MS - 1000;
    EXPECT_FALSE(queue_lease_wants_renewal(&lease, old));
    lease.at_dot_in_pod = true;
    EXPECT_TRUE(queue_lease_allows_dot(&lease, old - 1));
    EXPECT_FALSE(queue_lease_wants_renewal(&lease, old - 1));
    EXPECT_FALSE(queue_lease_allows_dot(&lease, old));
    EXPECT_TRUE(queue_lease_wants_renewal(&lease, old));
    EXPECT_FALSE(queue_lease_is_over(&lease, old));
    queue_lease_renewed(&lease, old);
    EXPECT_TRUE(queue_lease_allows_dot(&lease, old + QUEUE_POD_DOT_MS - 1));
    EXPECT_TRUE(queue_lease_wants_renewal(&lease, old + QUEUE_POD_DOT_MS));
}

TEST(QueueLease, IsRenewedThenForbidsTheDotThenEnds)
{
    for (uint32_t fifth : {MINUTE, 400u, UINT32_MAX / 5}) {
        queue_lease lease = queue_lease_begin(ASKED, 0, 5 * fifth);
        auto at = [&](uint64_t fifths) { return ASKED + fifths * fifth; };
        EXPECT_FALSE(queue_lease_wants_renewal(&lease, ASKED + fifth));
        EXPECT_EQ(fifth <= MINUTE, queue_lease_wants_renewal(&lease, at(2)));
        EXPECT_TRUE(queue_lease_allows_dot(&lease, at(3) - 1));
        EXPECT_FALSE(queue_lease_allows_dot(&lease, at(3)));
        EXPECT_FALSE(queue_lease_is_over(&lease, at(4) - 1));
        EXPECT_TRUE(queue_lease_is_over(&lease, at(4)));
    }
}

TEST(QueueLease, MayBeOlderThanTheRelaysClock)
{
    queue_lease lease = queue_lease_begin(ASKED, 3 * MINUTE - 1, LEASE);
    EXPECT_TRUE(queue_lease_allows_dot(&lease, ASKED));
    EXPECT_FALSE(queue_lease_allows_dot(&lease, ASKED + 1));
    lease = queue_lease_begin(ASKED, UINT32_MAX, LEASE);
    EXPECT_TRUE(queue_lease_is_over(&lease, ASKED));
}

TEST(QueueLease, CountsFromTheLatestRenewal)
{
    queue_lease lease = queue_lease_begin(ASKED, MINUTE, LEASE);
    queue_lease_renewed(&lease, ASKED + 2 * MINUTE);
    queue_lease_renewed(&lease, ASKED + MINUTE);
    EXPECT_TRUE(queue_lease_allows_dot(&lease, ASKED + 5 * MINUTE - 1));
    EXPECT_FALSE(queue_lease_allows_dot(&lease, ASKED + 5 * MINUTE));
}

TEST(QueueLease, IsRenewedForAnHourAtMost)
{
    queue_lease lease = queue_lease_begin(ASKED, 0, LEASE);
    queue_lease_renewed(&lease, ASKED + 57 * MINUTE);
    EXPECT_TRUE(queue_lease_wants_renewal(&lease, ASKED + 60 * MINUTE - 1));
    EXPECT_FALSE(queue_lease_wants_renewal(&lease, ASKED + 60 * MINUTE));
}

TEST(QueueLease, OnceLostStaysLost)
{
    queue_lease lease = queue_lease_begin(ASKED, 0, LEASE);
    queue_lease_lost(&lease);
    queue_lease_renewed(&lease, ASKED);
    EXPECT_TRUE(queue_lease_is_over(&lease, ASKED));
    EXPECT_FALSE(queue_lease_allows_dot(&lease, ASKED));
    EXPECT_FALSE(queue_lease_wants_renewal(&lease, ASKED));
}

TEST(QueueLease, ACallWaitsForASmallPartOfIt)
{
    EXPECT_EQ(200u, queue_lease_wait_ms(3000));
    EXPECT_EQ(20000u, queue_lease_wait_ms(LEASE));
    EXPECT_EQ(20000u, queue_lease_wait_ms(10 * LEASE));
}

TEST(QueueReports, ManyOrOldResultsForbidTheDot)
{
    EXPECT_TRUE(queue_reports_allow_dot(0, 0, MINUTE));
    EXPECT_TRUE(queue_reports_allow_dot(63, ASKED, ASKED + 1000));
    EXPECT_FALSE(queue_reports_allow_dot(64, ASKED, ASKED));
    EXPECT_FALSE(queue_reports_allow_dot(1, ASKED, ASKED + 1001));
}

} // namespace
