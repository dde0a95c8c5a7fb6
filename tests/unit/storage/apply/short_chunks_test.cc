#include <gtest/gtest.h>

extern "C" {
#include "proto/cluster/level.h"
#include "replication/group/group.h"
#include "storage/apply/context/entry.h"
#include "storage/apply/fsm.h"
}

namespace
{

/* A program of an older level may get these rows in a copy or a backup, and would take the body for missing. */
TEST(ShortChunks, OnlyEntriesOfALevelThatKnowsThemGetThem)
{
    const storage_fsm_config cfg = {};
    storage_fsm *machine;
    repl_fsm fsm = {};
    ASSERT_EQ(OK, storage_fsm_new(&cfg, &machine));
    storage_fsm_bind(machine, &fsm);
    for (uint8_t level = LEVEL_FIRST; level <= LEVEL_NOW; level++) {
        entry_head head = {};
        uint8_t data[ENTRY_HEAD_BYTES];
        head.level = level;
        entry_head_encode(&head, data);
        EXPECT_EQ(level >= 6, fsm.reads_short_chunks(slice_make(data, sizeof(data)))) << int{level};
    }
    EXPECT_FALSE(fsm.reads_short_chunks(slice_str("no entry")));
    storage_fsm_free(machine);
}

} // namespace
