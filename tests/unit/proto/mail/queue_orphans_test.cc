extern "C" {
#include "proto/mail/queue_orphans.h"
}

#include <gtest/gtest.h>

TEST(QueueOrphans, NoneIsForgottenWithinALease)
{
    constexpr uint32_t LEASE_MS = 1000;
    struct queue_orphans o = {};
    Pb__QueueRef ref = PB__QUEUE_REF__INIT;
    queue_orphans_init(&o);
    for (ref.email = 0; ref.email < QUEUE_ORPHANS_MAX; ref.email++) {
        ASSERT_EQ(queue_orphans_add(&o, &ref, 0, LEASE_MS), OK);
    }
    EXPECT_EQ(queue_orphans_add(&o, &ref, LEASE_MS - 1, LEASE_MS), ERR_LIMIT);
    EXPECT_FALSE(queue_orphans_have(&o, &ref));
    EXPECT_EQ(queue_orphans_add(&o, &ref, LEASE_MS, LEASE_MS), OK);
    for (ref.email = 0; ref.email <= QUEUE_ORPHANS_MAX; ref.email++) {
        ASSERT_EQ(queue_orphans_have(&o, &ref), ref.email > 0) << ref.email;
    }
    ref.email = 1;
    EXPECT_EQ(queue_orphans_add(&o, &ref, 0, LEASE_MS), OK) << "one that is known needs no room";
    ref.attempt++;
    EXPECT_FALSE(queue_orphans_have(&o, &ref)) << "the parcel's next lease is used";
    queue_orphans_fini(&o);
}
