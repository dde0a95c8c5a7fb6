/* The order of a leader's visits. tests/sim/autoexpunge checks what a visit removes. */
#include <set>

extern "C" {
#include "storage/driver/autoexpunge.h"
}

#include "tests/unit/storage/apply/move_rig.h"

using namespace move_test;

namespace
{

constexpr uint64_t kInterval = DAY_MS;
constexpr uint64_t kMidnight = 20000 * DAY_MS;
constexpr uint64_t kAccounts = 200;

class AutoexpungeRound : public testing::Test
{
  protected:
    void SetUp() override
    {
        for (uint64_t id = 1; id <= kAccounts; id++) {
            ASSERT_EQ(OK, rig.two.create_account(id));
        }
    }

    std::vector<uint64_t> due(uint64_t now_ms)
    {
        return rig.with(2, [&](const struct store *s) {
            std::vector<uint64_t> ids;
            struct account_id next;
            while (ids.size() <= 2 * kAccounts && autoexpunge_round_next(s, now_ms, kInterval, &round, &next) == OK) {
                ids.push_back(next.v);
            }
            return ids;
        });
    }

    void account_row_damage(uint64_t id)
    {
        struct store s = {};
        struct key k;
        memcpy(s.prefix, rig.two.prefix, sizeof(s.prefix));
        ASSERT_EQ(OK, kv_begin(rig.two.kv, true, &s.t));
        key_account(&k, &s, {id}, ACCOUNT_ROW);
        EXPECT_EQ(OK, store_put(&s, &k, slice_str("short")));
        ASSERT_EQ(OK, kv_commit(s.t));
    }

    Rig rig;
    struct autoexpunge_round round = {};
};

TEST_F(AutoexpungeRound, EachAccountIsVisitedOnceInEachIntervalAndTheVisitsAreSpread)
{
    std::map<uint64_t, int> visits;
    due(kMidnight);
    for (uint64_t now_ms = kMidnight + kInterval / 20; now_ms <= kMidnight + 3 * kInterval; now_ms += kInterval / 20) {
        const std::vector<uint64_t> ids = due(now_ms);
        EXPECT_LE(ids.size(), kAccounts / 20 + 1);
        for (uint64_t id : ids) {
            visits[id]++;
        }
    }
    for (uint64_t id = 1; id <= kAccounts; id++) {
        EXPECT_EQ(3, visits[id]) << id;
    }
}

TEST_F(AutoexpungeRound, ANewLeaderContinuesShortlyBeforeThePresentPosition)
{
    const std::vector<uint64_t> ids = due(kMidnight + kInterval / 2);
    ASSERT_FALSE(ids.empty());
    EXPECT_GT(ids.front(), kAccounts / 2 - kAccounts / 20);
    EXPECT_EQ(kAccounts / 2, ids.back());
}

TEST_F(AutoexpungeRound, ARoundThatIsLateIsFinishedBeforeTheNextBegins)
{
    due(kMidnight + kInterval / 2);
    const std::vector<uint64_t> ids = due(kMidnight + kInterval + kInterval / 4);
    ASSERT_EQ(kAccounts / 2 + kAccounts / 4, ids.size());
    EXPECT_EQ(kAccounts / 2 + 1, ids.front());
    EXPECT_EQ(kAccounts / 4, ids.back());
}

TEST_F(AutoexpungeRound, ALeaderThatBeginsAtMidnightVisitsTheLastAccounts)
{
    const std::vector<uint64_t> ids = due(kMidnight);
    ASSERT_FALSE(ids.empty());
    EXPECT_EQ(kAccounts, ids.back());
}

TEST_F(AutoexpungeRound, AServerThatHasJustStartedVisitsEveryAccount)
{
    round.catches_up = true;
    const std::vector<uint64_t> ids = due(kMidnight + kInterval / 2);
    EXPECT_EQ(kAccounts, std::set<uint64_t>(ids.begin(), ids.end()).size());
}

TEST_F(AutoexpungeRound, ADamagedAccountRowDoesNotHideTheAccountsAfterIt)
{
    account_row_damage(1);
    account_row_damage(kAccounts / 2);
    round.catches_up = true;
    const std::vector<uint64_t> ids = due(kMidnight + kInterval / 2);
    EXPECT_EQ(kAccounts, std::set<uint64_t>(ids.begin(), ids.end()).size());
}

} // namespace
