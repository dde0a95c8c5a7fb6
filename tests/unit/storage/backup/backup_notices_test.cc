/* A restore keeps the notices that the saved cluster had yet to make. */
#include <algorithm>

#include "cluster.h"

using namespace backup_test;

namespace
{

class RestoredNotices : public ::testing::Test, protected SavedCluster
{
};

TEST_F(RestoredNotices, AHandoffThatWasRefusedJustBeforeTheBackupIsNotDroppedInSilence)
{
    Pb__OpAccountRemove remove = PB__OP_ACCOUNT_REMOVE__INIT;
    remove.account = 2;
    accept(1, 2, "gone@example.test");
    ASSERT_EQ(OK, send(2, METHOD_ACCOUNT_REMOVE, 2, packed(&remove.base)).status);
    handoff_step(1);
    ASSERT_EQ(OK, try_take(false)) << why.text();
    RestoredCluster r(dir, BACKUP_NOW);
    ASSERT_EQ(OK, r.status) << r.why.text();
    EXPECT_TRUE(r.handoff_step(1) && r.handoff_step(1));
    const auto rows = r.at(1).state();
    EXPECT_EQ(
        1, std::count_if(rows.begin(), rows.end(), [](const auto &row) { return row.first[0] == SHARD_QUEUE_INDEX; }));
}

} // namespace
