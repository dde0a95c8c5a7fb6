/* The scrub's thread on a volume that takes no turns meanwhile. */
extern "C" {
#include "storage/node/scrub/scrub.h"
}

#include <chrono>
#include <thread>

extern "C" {
#include "storage/node/local/node_config.h"
}

#include "../../../replication/damage/repair_fixture.h"
#include "../../kv/kv_fixture.h"
#include "tests/support/polling.hh"

namespace
{

class ScrubPass : public Repair
{
  protected:
    ScrubPass() : Repair(1)
    {
    }
    void SetUp() override
    {
        Repair::SetUp();
        begin();
        store("a row", MAIL);
    }
    /* The pass ends with a second shard, of which the node has no replica. */
    void expect_pass_to_skip_the_replica()
    {
        uint32_t shards = 2;
        uint64_t next_ms;
        TestClock own_clock = {{TestClock::wall, TestClock::mono}, 0};
        const struct node_config cfg = {};
        struct node_common node = {};
        struct scrub *s;
        node.self.v = 1;
        node.shard_count = &shards;
        node.clock = &own_clock.base;
        node.volume = nodes[1]->volume;
        node.kv = nodes[1]->kv;
        node.data_dir = dir.path.data();
        ASSERT_EQ(scrub_new(&node, &cfg, &s), OK);
        const uint64_t complete_ms = scrub_state(s, &next_ms).complete_ms;
        own_clock.ms += 1000;
        scrub_pass_begin(s);
        EXPECT_EQ(scrub_start(s), OK);
        EXPECT_TRUE(eventually([&] { return scrub_state(s, &next_ms).last.ended_ms != 0; }));
        scrub_stop(s);
        const struct scrub_state state = scrub_state(s, &next_ms);
        scrub_free(s);
        EXPECT_GT(state.last.ended_ms, complete_ms);
        EXPECT_EQ(state.last.found, 1u);
        EXPECT_EQ(state.complete_ms, complete_ms);
        EXPECT_FALSE(state.skipped) << "the next pass may be complete";
    }

    QuickDir dir;
};

/* The sum is never made, and a second passes whenever the volume's clock is read. */
TEST_F(ScrubPass, AStalledReplicaIsOneFindingAndLeavesThePassIncomplete)
{
    clock.base.mono_ms = [](struct clock *c) { return reinterpret_cast<TestClock *>(c)->ms += 1000; };
    expect_pass_to_skip_the_replica();
}

TEST_F(ScrubPass, AReplicaWithADamagedStructureIsOneFindingAndLeavesThePassIncomplete)
{
    struct volume_scrub first = {};
    kv_mem_faults(disks[1])->get_corrupt_nth = 1;
    ASSERT_EQ(volume_scrub_step(nodes[1]->volume, &first, 10000), ERR_LOCKED);
    ASSERT_TRUE(first_damage_becomes(1, VOLUME_DAMAGE_LOST));
    kv_mem_faults(disks[1])->get_corrupt_nth = 1;
    expect_pass_to_skip_the_replica();
}

TEST_F(ScrubPass, AScrubResumesOnlyInTheReplicaThatItHasRead)
{
    struct volume_scrub first = {};
    first.shard = SHARD;
    ASSERT_EQ(volume_scrub_step(nodes[1]->volume, &first, 5000), OK);
    std::string key = string_of(volume_scrub_position(&first));
    ASSERT_FALSE(key.empty());
    const auto bytes_of_resumed = [&] {
        struct volume_scrub s = {};
        s.shard = SHARD;
        volume_scrub_resume(&s, slice_of(key), 1000000);
        EXPECT_TRUE(until([&] { return volume_scrub_step(nodes[1]->volume, &s, 10000) == OK && s.done; }));
        EXPECT_EQ(s.damaged + s.differs + volume_scrub_position(&s).n, 0u);
        return s.bytes;
    };
    const uint64_t whole_bytes = scrub(1).bytes;
    EXPECT_EQ(bytes_of_resumed(), 1000000 + whole_bytes - first.bytes);
    key[KEY_REPLICA_BYTES - 1]++;
    EXPECT_EQ(bytes_of_resumed(), whole_bytes) << "the position is that of a replaced replica";
}

TEST(ScrubPosition, AFileThatIsCutShortIsRefused)
{
    const struct scrub_position saved = {7, {3}, 100, 1, 3, {0, 0xab, 'B'}};
    struct scrub_position loaded = {};
    SCOPED_BUF(text, 4096);
    ASSERT_EQ(scrub_position_encode(&saved, &text), OK);
    for (size_t n = 0; n < text.len; n++) {
        EXPECT_EQ(scrub_position_decode(slice_sub(buf_slice(&text), 0, n), &loaded), ERR_CORRUPT) << n;
    }
    ASSERT_EQ(scrub_position_decode(buf_slice(&text), &loaded), OK);
    EXPECT_EQ(string_of(slice_make(loaded.key, loaded.key_n)), std::string("\0\xab"
                                                                           "B",
                                                                           3));
    EXPECT_EQ(loaded.bytes, 100u);
}

} // namespace
