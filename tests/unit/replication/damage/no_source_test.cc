/* What a damaged replica does while it has no trustworthy source for a repair. */
#include "repair_fixture.h"

extern "C" {
#include "replication/log/row_checksum.h"
}

namespace
{

class NoRepairSource : public Repair
{
};

TEST_F(NoRepairSource, AStoppedReplicaRestartsFromItsOwnDisk)
{
    begin();
    nodes[2]->machine.fail = ERR_CORRUPT;
    Write entry(SHARD.v, "bad on node 2");
    propose(1, &entry);
    /* Single steps let the test cut the links before node 2 has asked for a copy. */
    for (int step = 0; step < 500 && replica_health(2) == VOLUME_REPLICA_SOUND; step++) {
        clock.ms += 10;
        deliver();
        for (uint64_t id : {1, 2, 3}) {
            turn(id);
        }
    }
    cut = {{2, 1}, {2, 3}};
    nodes[2]->machine.fail = OK;
    run(2000);
    ASSERT_EQ(entry.answers, 1);
    ASSERT_NE(state(2), state(1));

    EXPECT_TRUE(until([&] { return state(2) == state(1); }));
    EXPECT_EQ(health(2).rebuilt, 0u);
}

/* Another leader may have committed a different body at the same index, and its chunks have valid checksums. */
TEST_F(NoRepairSource, TheBodyOfAnUncommittedEntryAcceptsNoChunk)
{
    begin();
    isolate(1);
    ASSERT_EQ(deliver_at(1, "uncommitted", OTHER_MAIL), ERR_UNAVAILABLE);
    const uint64_t index = status(1).log_last;
    const std::string key = chunk_key(index, 0), intact = on_disk(1, key);
    flip(1, key);
    ASSERT_EQ(read_body(1, index, OTHER_MAIL), ERR_CORRUPT);
    run(100);

    uint8_t checksum[4];
    const std::string different = pattern(intact.size() - sizeof(checksum), 3);
    put_le32(checksum, row_chunk_crc(slice_of(whole(1, key)).p, slice_of(different)));
    offer(1, {{key, string_of(slice_make(checksum, sizeof(checksum))) + different}});
    EXPECT_EQ(read_body(1, index, OTHER_MAIL), ERR_CORRUPT);
    to_disk(1, key, intact); /* TearDown checks the store. */
}

} // namespace
