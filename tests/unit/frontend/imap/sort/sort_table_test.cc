#include "sort_fixture.h"

#include <algorithm>
#include <memory>
#include <random>
#include <vector>

extern "C" {
#include "frontend/imap/session/imap_budget.h"
#include "frontend/imap/sort/sort_cache.h"
}

namespace
{

std::vector<uint32_t> uids_of(const Table &t, const uidset &wanted)
{
    std::vector<uint32_t> uids;
    sort_walk w = {&t, &wanted, 0, 0};
    while (const uint8_t *row = sort_walk_next(&w)) {
        uids.push_back(sort_row_uid(row));
    }
    return uids;
}

TEST(SortTable, StaysInOrderWhileMessagesComeAndGo)
{
    std::mt19937 rng(1);
    std::vector<std::pair<std::string, uint32_t>> model;
    auto table = std::make_unique<Table>();
    Set living;
    uint32_t uid = 0;
    for (int round = 0; round < 30; round++) {
        std::string rows;
        for (unsigned n = rng() % 100; n > 0; n--) {
            std::string key(rng() % 44, 'a'); // it ends in any of the words that are compared first, or behind them
            key += std::string(rng() % 2, "b\xc3"[rng() % 2]) + '\0';
            model.emplace_back(key, ++uid);
            rows += row_of(key, uid);
            ASSERT_EQ(OK, uidset_add(&living, uid));
        }
        auto next = std::make_unique<Table>();
        ASSERT_EQ(OK, next->merge(*table, living, rows));
        table = std::move(next);
        std::sort(model.begin(), model.end());
        std::vector<uint32_t> expected;
        for (auto &m : model) {
            expected.push_back(m.second);
        }
        ASSERT_EQ(expected, uids_of(*table, Set(1, UINT32_MAX))) << round;
        for (unsigned n = rng() % 20; n > 0 && !model.empty(); n--) {
            auto gone = model.begin() + static_cast<long>(rng() % model.size());
            ASSERT_EQ(OK, uidset_remove_range(&living, gone->second, gone->second));
            model.erase(gone);
        }
    }
}

TEST(SortTable, RefusesRowsThatAreMalformedOrWereNotAskedFor)
{
    const Set asked(2, 9);
    const std::string good = row_of("abc", 3);
    for (size_t n = 1; n < good.size(); n++) {
        EXPECT_EQ(ERR_CORRUPT, Table().merge(Table(), asked, good.substr(0, n))) << n;
    }
    for (const std::string &rows : {good + good, good + row_of("a", 2), row_of("a", 10), row_of("", 4)}) {
        EXPECT_EQ(ERR_CORRUPT, Table().merge(Table(), asked, rows));
    }
    EXPECT_EQ(ERR_CORRUPT, Table().merge(Table(), asked, row_of("12345678", 3, std::string(16, 'x')), true));
    EXPECT_EQ(OK, Table().merge(Table(), asked, row_of("12345678", 3, std::string(17, 'x')), true));
}

/* The cache is the process's, so each test begins by pushing out what is there. */
class SortCache : public ::testing::Test
{
  protected:
    static constexpr size_t kUnit = 100000;
    static constexpr size_t kBytesMax = 9 * kUnit;

    void SetUp() override
    {
        for (uint64_t account = 901; account <= 908; account++) {
            ASSERT_TRUE(put({account, 1, 1, {}}, 1));
        }
    }
    static bool put(const sort_cache_key &key, size_t units)
    {
        sort_entry *e = sort_entry_new(&key);
        e->table.bytes = units * kUnit;
        bool kept = sort_cache_put(e, kBytesMax);
        sort_entry_unref(e);
        return kept;
    }
    static bool has(const sort_cache_key &key)
    {
        sort_entry *e = sort_cache_get(&key);
        sort_entry_unref(e);
        return e != nullptr;
    }
};

TEST_F(SortCache, KeepsAccountsMailboxesAndCriteriaApart)
{
    ASSERT_TRUE(put({1, 2, 3, {4}}, 1));
    EXPECT_TRUE(has({1, 2, 3, {4}}));
    for (const sort_cache_key &other :
         {sort_cache_key{9, 2, 3, {4}}, {1, 9, 3, {4}}, {1, 2, 9, {4}}, {1, 2, 3, {4, 1}}, {1, 2, 3, {0x84}}}) {
        EXPECT_FALSE(has(other));
    }
}

TEST_F(SortCache, AnAccountThatHasHalfMakesRoomFromItsOwnTables)
{
    ASSERT_TRUE(put({1, 1, 1, {}}, 4));
    for (uint64_t mailbox = 1; mailbox <= 10; mailbox++) {
        ASSERT_TRUE(put({2, mailbox, 1, {}}, 1));
        EXPECT_TRUE(has({2, 1, 1, {}}));
    }
    EXPECT_TRUE(has({1, 1, 1, {}}));
    EXPECT_FALSE(has({2, 7, 1, {}}));
    EXPECT_TRUE(has({2, 8, 1, {}}));
    EXPECT_FALSE(put({3, 1, 1, {}}, 5));
}

TEST_F(SortCache, ATableInUseCountsUntilItIsLetGo)
{
    const sort_cache_key keys[] = {{1, 1, 1, {}}, {2, 1, 1, {}}, {3, 1, 1, {}}};
    ASSERT_TRUE(put(keys[0], 4) && put(keys[1], 4));
    sort_entry *held[] = {sort_cache_get(&keys[0]), sort_cache_get(&keys[1])};
    EXPECT_FALSE(put(keys[2], 4));
    EXPECT_EQ(4 * kUnit, held[0]->table.bytes);
    sort_entry_unref(held[0]);
    EXPECT_TRUE(put(keys[2], 4));
    sort_entry_unref(held[1]);
}

TEST(ImapBudget, LeavesRoomForOtherAccountsAndForSmallGrants)
{
    constexpr size_t kMiB = 1 << 20;
    imap_server_config cfg = {};
    cfg.budget_bytes = 32 * kMiB;
    imap_grant g[4] = {};
    ASSERT_EQ(11 * kMiB, imap_budget_grant_bytes_max(&cfg));
    EXPECT_EQ(ERR_LIMIT, imap_budget_try(&cfg, {1}, 11 * kMiB + 1, &g[0]));
    EXPECT_EQ(OK, imap_budget_try(&cfg, {1}, 11 * kMiB, &g[0]));
    EXPECT_EQ(ERR_OVERLOAD, imap_budget_try(&cfg, {1}, kMiB, &g[1]));
    EXPECT_EQ(OK, imap_budget_try(&cfg, {2}, 11 * kMiB, &g[1]));
    EXPECT_EQ(ERR_OVERLOAD, imap_budget_try(&cfg, {3}, kMiB, &g[2]));
    EXPECT_EQ(0u, g[2].bytes);
    EXPECT_EQ(OK, imap_budget_try(&cfg, {1}, IMAP_BUDGET_SMALL_BYTES, &g[3]));
    EXPECT_EQ(OK, imap_budget_try(&cfg, {2}, 9 * kMiB, &g[1]));
    EXPECT_EQ(OK, imap_budget_try(&cfg, {3}, kMiB, &g[2]));
    for (imap_grant &grant : g) {
        imap_budget_give(&grant);
    }
    EXPECT_EQ(OK, imap_budget_try(&cfg, {1}, 11 * kMiB, &g[0]));
    imap_budget_give(&g[0]);
}

} // namespace
