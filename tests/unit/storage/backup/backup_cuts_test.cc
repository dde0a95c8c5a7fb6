/* Accounts move, mail moves between them and handoffs wait, while backups are taken under clocks that differ. Whatever
 * time is restored, one shard has each account and one account has each message. */
extern "C" {
#include "storage/backup/restore/backup_cuts.h"
}

#include "busy_cluster.h"
#include "shards.h"

using namespace backup_test;

namespace
{

/* The times lie just after the full backup of a shard whose log was too short. */
void seed_check(uint64_t seed, int *io_restored)
{
    BusyCluster c(seed);
    const uint32_t cut_short = static_cast<uint32_t>(1 + c.below(kShards));
    uint64_t last_run_ms = 0;
    c.dir.set.shards -= seed % 3 == 0;
    for (int run = 0; run < 3; run++) {
        c.work(60);
        if (run == 1) {
            c.log_drop(cut_short);
        }
        last_run_ms = c.fastest_ms();
        ASSERT_EQ(OK, c.try_take(run > 0)) << c.why.text();
    }
    EXPECT_TRUE(restore_check(c, BACKUP_NOW, last_run_ms));
    struct backup_plan plan = {};
    ASSERT_EQ(OK, backup_set_plan(&c.dir.set, {cut_short}, BACKUP_NOW, &plan, &c.why.b));
    backup_plan_fini(&plan);
    for (uint64_t range_ms : {UINT64_C(1), kSkewMs / 4, kSkewMs / 2, kSkewMs}) {
        const uint64_t until_ms = plan.full->wall_ms + c.below(range_ms);
        *io_restored += restore_check(c, until_ms, until_ms);
    }
}

TEST(BackupCuts, EveryTimeHasEachAccountAndMessageOnceOrIsRefused)
{
    const char *given = getenv("PB_SIM_SEEDS");
    const uint64_t seeds = given == nullptr ? 3 : strtoull(given, nullptr, 10);
    int restored = 0;
    for (uint64_t seed = 1; seed <= seeds && !HasFailure(); seed++) {
        SCOPED_TRACE("seed " + std::to_string(seed));
        seed_check(seed, &restored);
    }
    EXPECT_GE(restored, static_cast<int>(2 * seeds)) << "too many times were refused";
}

TEST_F(Shards, AnArrivalThatIsRepeatedAfterTheTimeCutsNothingOff)
{
    move_until(1, 2, MOVE_SEALED);
    while (home(1) != 2 && move_step(1, 1)) {
    }
    take(false);
    while (move_step(1, 1)) {
    }
    tick(60000);
    const uint32_t mail = append(3);
    const uint64_t until_ms = at(1).now_ms;
    tick(5000);
    attempt_again();
    take(true);
    EXPECT_EQ(Owners({{mail, 3}}), restored(until_ms));
}

} // namespace
