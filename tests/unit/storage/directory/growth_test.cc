#include <random>

extern "C" {
#include "proto/cluster/tables.h"
#include "proto/schema/growth.pb-c.h"
#include "storage/directory/cluster.h"
#include "storage/directory/counts.h"
}

#include "tests/unit/storage/apply/shard.h"

using namespace shard_test;

namespace
{

class Growth : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        Pb__OpDomainSet domain = PB__OP_DOMAIN_SET__INIT;
        domain.name = const_cast<char *>("example.test");
        ASSERT_EQ(OK, s.apply(METHOD_DOMAIN_SET, &domain.base, 0).status);
        for (const char *peer : {"tcp://b:1", "tcp://c:1", "tcp://d:1", "tcp://e:1"}) { /* 2 to 5 */
            Pb__OpNodeSet add = PB__OP_NODE_SET__INIT;
            add.peer = const_cast<char *>(peer);
            ASSERT_EQ(OK, s.apply(METHOD_NODE_SET, &add.base, 0).status);
        }
        s.level = LEVEL_GROWTH;
    }
    void TearDown() override
    {
        EXPECT_EQ("", s.check());
    }

    struct dir_cluster cluster()
    {
        struct dir_cluster c = {};
        struct arena arena;
        struct store st;
        arena_init(&arena, 1 << 20);
        EXPECT_EQ(OK, kv_begin(s.kv, false, &st.t));
        memcpy(st.prefix, s.prefix, sizeof(st.prefix));
        EXPECT_EQ(OK, dir_cluster_get(&st, &arena, &c));
        kv_abort(st.t);
        arena_fini(&arena);
        return c;
    }

    enum err want(uint32_t more)
    {
        Pb__OpShardAdd op = PB__OP_SHARD_ADD__INIT;
        op.shards = 4;
        op.more = more;
        return s.apply(METHOD_SHARD_ADD, &op.base, 0).status;
    }

    enum err found(uint32_t shard, std::vector<uint64_t> voters, bool led = false)
    {
        Pb__OpShardFound op = PB__OP_SHARD_FOUND__INIT;
        Pb__Founding group = PB__FOUNDING__INIT;
        Pb__Founding *list = &group;
        group.shard = shard;
        group.voters = voters.data();
        group.n_voters = voters.size();
        group.led = led;
        op.groups = &list;
        op.n_groups = 1;
        return s.apply(METHOD_SHARD_FOUND, &op.base, 0).status;
    }

    void remove_node(uint64_t node)
    {
        Pb__OpNodeSet op = PB__OP_NODE_SET__INIT;
        op.node = node;
        op.remove = true;
        ASSERT_EQ(OK, s.apply(METHOD_NODE_SET, &op.base, 0).status);
    }

    enum err split(uint32_t from, uint32_t to, uint64_t first, uint64_t last, bool by_size = false)
    {
        Pb__OpSplitStart op = PB__OP_SPLIT_START__INIT;
        Pb__Split one;
        Pb__Split *list = &one;
        const struct dir_split values = {{from}, {to}, first, last, 0};
        dir_split_to(&values, &one);
        op.shards = 4;
        op.splits = &list;
        op.n_splits = 1;
        op.by_size = by_size;
        return s.apply(METHOD_SPLIT_START, &op.base, 0).status;
    }

    void set(const std::function<void(Pb__OpSplitSet *)> &fill)
    {
        Pb__OpSplitSet op = PB__OP_SPLIT_SET__INIT;
        fill(&op);
        ASSERT_EQ(OK, s.apply(METHOD_SPLIT_SET, &op.base, 0).status);
    }

    /* The new account's shard; 0: it was refused. */
    uint32_t add(const std::string &local, uint32_t shards, uint32_t shard = 0)
    {
        Pb__OpDirAccountAdd op = PB__OP_DIR_ACCOUNT_ADD__INIT;
        std::string name = local + "@example.test";
        op.name = &name[0];
        op.shards = shards;
        op.shard = shard;
        Result r = s.apply(METHOD_DIR_ACCOUNT_ADD, &op.base, 0);
        return r.status == OK ? UNPACK(Pb__OpDirAccountAddResult, pb__op_dir_account_add_result, r)->shard : 0;
    }

    Shard s{0};
};

TEST_F(Growth, shards_serve_in_the_order_of_their_numbers_once_they_are_led)
{
    ASSERT_EQ(OK, want(2));
    ASSERT_EQ(OK, found(5, {2, 3, 4}));
    ASSERT_EQ(OK, found(6, {3, 4, 5}));
    ASSERT_EQ(OK, found(7, {3, 4, 5}));
    EXPECT_EQ(2u, cluster().growth.n_founding) << "nobody wants shard 7";
    ASSERT_EQ(OK, found(6, {3, 4, 5}, true));
    EXPECT_EQ(4u, cluster().shards);
    EXPECT_EQ(0u, add("early", 6, 6));
    ASSERT_EQ(OK, found(5, {2, 3, 4}, true));
    EXPECT_EQ(6u, cluster().shards);
    EXPECT_EQ(4u, cluster().first_shards);
    EXPECT_EQ(6u, add("early", 6, 6));
    EXPECT_EQ(ERR_LIMIT, want(SHARDS_MAX - 5));
    EXPECT_EQ(ERR_INVAL, found(7, {2, 3}));
    EXPECT_EQ(ERR_INVAL, found(7, {3, 2, 4}));
}

TEST_F(Growth, first_voters_are_replaced_only_when_none_of_them_is_left)
{
    ASSERT_EQ(OK, want(1));
    ASSERT_EQ(OK, found(5, {2, 3, 4}));
    for (uint64_t node : {2u, 3u, 4u}) {
        ASSERT_EQ(OK, found(5, {5}));
        EXPECT_EQ(3u, cluster().growth.founding[0].n_voters);
        remove_node(node);
    }
    ASSERT_EQ(OK, found(5, {2, 3, 4}, true));
    EXPECT_EQ(4u, cluster().shards) << "a late word of nodes that are gone";
    ASSERT_EQ(OK, found(5, {5}));
    ASSERT_EQ(OK, found(5, {2, 3, 4}, true));
    EXPECT_EQ(4u, cluster().shards) << "a word of the earlier group";
    ASSERT_EQ(OK, found(5, {5}, true));
    EXPECT_EQ(5u, cluster().shards);
}

TEST_F(Growth, a_shard_is_split_by_size_once_at_a_time_and_not_while_that_is_stopped)
{
    ASSERT_EQ(OK, split(1, 0, 1, 9, true));
    EXPECT_EQ(5u, cluster().growth.splits[0].to.v);
    EXPECT_EQ(ERR_LOCKED, split(1, 0, 10, 19, true));
    EXPECT_EQ(ERR_EXISTS, split(1, 2, 9, 19));
    EXPECT_EQ(OK, split(1, 2, 10, 19));
    EXPECT_EQ(ERR_EXISTS, split(2, 1, 10, 19));
    EXPECT_EQ(ERR_INVAL, split(5, 1, 1, 9));
    set([](Pb__OpSplitSet *op) { op->stop = true; });
    EXPECT_EQ(0u, cluster().growth.n_splits);
    EXPECT_EQ(ERR_LOCKED, split(3, 0, 1, 9, true));
    EXPECT_EQ(5u, cluster().growth.wanted);
    set([](Pb__OpSplitSet *op) { op->resume = true; });
    EXPECT_EQ(OK, split(3, 0, 1, 9, true));
}

TEST_F(Growth, the_limit_on_splits_rises_with_the_level_and_they_fit_into_the_tables)
{
    ASSERT_EQ(OK, want(600));
    for (uint32_t shard = 5; shard <= 604; shard++) {
        ASSERT_EQ(OK, found(shard, {2, 3, 4}));
        ASSERT_EQ(OK, found(shard, {2, 3, 4}, true));
    }
    uint32_t next = 1;
    const auto fill = [&](bool by_size) {
        while (next <= 604 && split(next, 0, UINT64_MAX - 1, UINT64_MAX, by_size) == OK) {
            next++;
        }
        return cluster().growth.n_splits;
    };
    s.level = LEVEL_MANY_SPLITS - 1;
    EXPECT_EQ(8u, fill(true));
    EXPECT_EQ(64u, fill(false));
    s.level = LEVEL_MANY_SPLITS;
    EXPECT_EQ(456u, fill(true));
    s.level = LEVEL_MANY_SPLITS - 1;
    EXPECT_EQ(456u, fill(false));
    s.level = LEVEL_MANY_SPLITS;
    EXPECT_EQ(512u, fill(false));

    struct dir_growth largest;
    struct arena arena;
    struct slice row;
    memset(&largest, 0xff, sizeof(largest));
    largest.n_founding = DIR_FOUNDING_MAX;
    largest.n_splits = DIR_SPLITS_MAX;
    for (struct dir_founding &f : largest.founding) {
        f.n_voters = DIR_VOTERS_MAX;
    }
    arena_init(&arena, 1 << 20);
    EXPECT_EQ(OK, dir_growth_pack(&largest, SHARDS_MAX, &arena, &row));
    EXPECT_LT(row.n + 1024, size_t{TABLES_VALUE_BYTES_MAX});
    arena_fini(&arena);
}

TEST_F(Growth, new_accounts_avoid_large_shards_unless_all_are)
{
    set([](Pb__OpSplitSet *op) { op->large = 1; });
    EXPECT_EQ(2u, add("a", 2));
    EXPECT_EQ(2u, add("b", 2));
    set([](Pb__OpSplitSet *op) { op->large = 2; });
    EXPECT_EQ(1u, add("c", 2));
    set([](Pb__OpSplitSet *op) { op->not_large = 2; });
    EXPECT_EQ(2u, add("d", 2));
}

TEST_F(Growth, only_the_new_level_has_more_than_1000_shards)
{
    s.level = LEVEL_GROWTH - 1;
    EXPECT_EQ(0u, add("a", 1001));
    s.level = LEVEL_GROWTH;
    EXPECT_EQ(2000u, add("a", 2000, 2000));
    kv_mem_faults(s.kv)->get_corrupt_nth = 50;
    EXPECT_EQ(1u, add("b", 2000)) << "it reads few rows";
    kv_mem_faults(s.kv)->get_corrupt_nth = 0;
}

/* An entry of the old level may follow one of the new, where a leader has not heard of the rise. */
TEST_F(Growth, accounts_go_to_the_shard_with_the_fewest_at_either_level)
{
    std::mt19937 rng(1);
    std::map<std::string, uint32_t> homes;
    std::vector<uint32_t> counts(10);
    for (int i = 0; i < 300; i++) {
        const std::string local = "u" + std::to_string(rng() % 60);
        s.level = static_cast<uint8_t>(i < 100 || rng() % 4 == 0 ? LEVEL_GROWTH - 1 : LEVEL_GROWTH);
        if (homes.count(local) != 0) {
            Pb__OpDirAccountRemove op = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
            std::string name = local + "@example.test";
            op.name = &name[0];
            ASSERT_EQ(OK, s.apply(METHOD_DIR_ACCOUNT_REMOVE, &op.base, 0).status);
            counts[homes.extract(local).mapped()]--;
            continue;
        }
        const auto shards = static_cast<uint32_t>(1 + rng() % 9);
        const auto fewest = std::min_element(counts.begin() + 1, counts.begin() + 1 + shards);
        ASSERT_EQ(fewest - counts.begin(), homes[local] = add(local, shards)) << i;
        ++*fewest;
    }
}

} // namespace
