/* The archivers of two nodes share a real directory shard. Node 0 leads the directory, and node 1 the only other shard.
 */
#include "tests/sim/bucket.hh"
#include "tests/unit/storage/apply/shard.h"

extern "C" {
#include "proto/cluster/level.h"
#include "proto/schema/ownership.pb-c.h"
#include "storage/archive/archiver.h"
}

namespace
{

class ArchiveClaim : public testing::Test
{
  protected:
    struct Node {
        ArchiveClaim *test;
        archiver x;
        node_origin origin;
    };

    void SetUp() override
    {
        directory.level = LEVEL_NOW;
        first.overwrites = second.overwrites = true;
        for (Node &n : nodes) {
            n.test = this;
            n.x.host = {{&n, [](void *) { return 1u; }, leader_read}, {{7}}, &n.origin, clock_system(), &directory.rng};
            n.x.host.snapshot = [](void *ctx, shard_id, struct store *) {
                return ctx == static_cast<Node *>(ctx)->test->nodes ? OK : ERR_NOT_LEADER;
            };
            n.x.host.write = [](void *ctx, const archive_write *w, buf *) {
                shard_test::Shard &d = static_cast<Node *>(ctx)->test->directory;
                return d.apply_head(d.head_of(w->method, 0, {}), std::string(w->op.p, w->op.p + w->op.n)).status;
            };
            n.x.buckets = {2, {&first, &second}};
            n.x.has_records = true;
            ASSERT_EQ(OK, archiver_init(&n.x));
        }
    }

    void TearDown() override
    {
        for (Node &n : nodes) {
            archiver_fini(&n.x);
        }
    }

    static enum err leader_read(void *ctx, shard_id shard, method_call call, arena *memory)
    {
        ArchiveClaim *test = static_cast<Node *>(ctx)->test;
        test->directory.origin = &test->nodes[shard.v].origin;
        const shard_test::Result r = test->directory.read(call.method, call.request);
        TRY(r.status);
        return pb_unpack_reply(call, slice_make(r.bytes.data(), r.bytes.size()), memory);
    }

    enum err claim(bool force = false)
    {
        Pb__ReadArchiveOrder order = PB__READ_ARCHIVE_ORDER__INIT;
        order.force = force;
        return archiver_claim(&nodes[0].x, &order);
    }

    archive_verdict check(size_t node)
    {
        archiver *x = &nodes[node].x;
        buf_reset(&x->why);
        const enum err e = archiver_claim_check(x);
        EXPECT_EQ(e == OK, x->verdict == ARCHIVE_OWNED);
        return x->verdict;
    }

    archive_verdict restart(size_t node, archive_buckets buckets)
    {
        nodes[node].x.buckets = buckets;
        nodes[node].x.has_beaten = false;
        return check(node);
    }

    shard_test::Shard directory{0};
    sim::Bucket first{1}, second{2};
    Node nodes[2] = {};
};

TEST_F(ArchiveClaim, a_bucket_is_dropped_only_when_all_leaders_have_dropped_it)
{
    ASSERT_EQ(OK, claim());
    EXPECT_EQ(ARCHIVE_BUCKETS_CHANGED, restart(0, {1, {&first}}));
    EXPECT_EQ(ARCHIVE_BUCKETS_CHANGED, restart(1, {1, {&second}}));
    EXPECT_EQ(ARCHIVE_OWNED, restart(0, {1, {&second}}));
    EXPECT_EQ(ARCHIVE_OWNED, check(1));
    EXPECT_EQ(ARCHIVE_WRONG_BUCKETS, restart(1, {1, {&first}}));
}

TEST_F(ArchiveClaim, the_order_of_the_buckets_does_not_matter)
{
    ASSERT_EQ(OK, claim());
    EXPECT_EQ(ARCHIVE_OWNED, restart(1, {2, {&second, &first}}));
}

TEST_F(ArchiveClaim, a_bucket_that_was_copied_to_another_provider_is_no_longer_written)
{
    nodes[0].x.buckets = {1, {&first}};
    ASSERT_EQ(OK, claim());
    second.objects = first.objects;
    EXPECT_EQ(ARCHIVE_OWNED, restart(0, {1, {&second}}));
    EXPECT_EQ(ARCHIVE_WRONG_BUCKETS, restart(1, {1, {&first}}));
}

TEST_F(ArchiveClaim, no_node_writes_while_the_cluster_may_turn_out_to_be_a_copy)
{
    ASSERT_EQ(OK, claim());
    nodes[0].origin.was_copied = true;
    EXPECT_EQ(ARCHIVE_UNKNOWN, check(1));
    nodes[0].origin.was_copied = false;
    EXPECT_EQ(ARCHIVE_OWNED, check(1));
}

TEST_F(ArchiveClaim, a_claim_of_the_previous_level_writes_no_record_and_survives_the_upgrade)
{
    nodes[0].x.has_records = false;
    ASSERT_EQ(OK, claim());
    EXPECT_EQ(1u, first.objects.size());
    const uint64_t claimed_ms = nodes[0].x.claim.claimed_ms;
    nodes[0].x.has_records = true;
    check(0);
    EXPECT_EQ(ARCHIVE_OWNED, check(1));
    EXPECT_EQ(claimed_ms, nodes[1].x.claim.claimed_ms);
    nodes[0].x.has_records = false; /* This is what a copy from before the upgrade finds. */
    EXPECT_EQ(ARCHIVE_UNCLAIMED, check(0));
}

TEST_F(ArchiveClaim, a_forced_claim_that_the_bucket_refuses_does_not_take_effect_later)
{
    ASSERT_EQ(OK, claim());
    nodes[0].x.host.cluster_id = {{8}};
    const auto put = first.put;
    first.put = second.put = [](bucket *, const char *, slice, buf *) { return ERR_PERM; };
    EXPECT_EQ(ERR_PERM, claim(true));
    first.put = second.put = put;
    EXPECT_EQ(ARCHIVE_OTHER_OWNER, check(0));
    EXPECT_EQ(ARCHIVE_OWNED, check(1));
}

TEST_F(ArchiveClaim, a_heartbeat_that_another_node_has_just_stored_may_be_refused)
{
    ASSERT_EQ(OK, claim());
    first.put = [](bucket *b, const char *key, slice, buf *) {
        static_cast<sim::Bucket *>(b)->objects[key] = "heartbeat";
        return ERR_PERM;
    };
    EXPECT_EQ(ARCHIVE_OWNED, restart(0, nodes[0].x.buckets));
}

TEST_F(ArchiveClaim, a_full_bucket_does_not_stop_deletions)
{
    ASSERT_EQ(OK, claim());
    first.put = [](bucket *, const char *, slice, buf *) { return ERR_FULL; };
    EXPECT_EQ(ARCHIVE_OWNED, restart(0, nodes[0].x.buckets));
}

TEST_F(ArchiveClaim, old_heartbeats_are_deleted)
{
    ASSERT_EQ(OK, claim());
    for (int i = 0; i < 100; i++) {
        ASSERT_EQ(ARCHIVE_OWNED, restart(0, nodes[0].x.buckets));
    }
    EXPECT_GT(first.uploads.size(), 100u);
    EXPECT_LE(first.objects.size(), 33u);
}

} // namespace
