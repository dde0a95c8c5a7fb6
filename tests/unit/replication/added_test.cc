/* Which replicas of recently added shards are kept when a cluster is recovered from one node's store. */
#include "volume_fixture.h"

extern "C" {
#include "replication/log/replicas.h"
#include "replication/offline/added.h"
}

namespace
{

class AddedReplicas : public VolumeTest
{
  protected:
    enum err find_replica(uint32_t shard)
    {
        uint32_t replica;
        return read([&](struct kv_txn *t) { return replicas_shard_get(t, {shard}, &replica); });
    }
};

TEST_F(AddedReplicas, BeyondAMissingShardAReplicaWithDataIsKeptAndAnEmptyOneIsDeleted)
{
    start(2);
    ASSERT_EQ(open_replica(3), OK);
    ASSERT_EQ(open_replica(5), OK);
    turn();
    ASSERT_EQ(one(3, "mail"), OK);
    close();

    uint32_t highest_shard = 1;
    ASSERT_EQ(added_replicas_settle(kv, &highest_shard), OK);
    EXPECT_EQ(highest_shard, 3u);
    EXPECT_EQ(find_replica(3), OK);
    EXPECT_EQ(find_replica(5), ERR_NOTFOUND);
}

} // namespace
