/* The scrub of a store that does not fit into memory: bodies have left it again when the state's rows name them. */
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>

#include <fstream>

extern "C" {
#include "replication/log/body.h"
#include "replication/log/body_load.h"
}

#include "../../storage/kv/kv_fixture.h"
#include "repair_fixture.h"

namespace
{

class ColdScrub : public Repair
{
  protected:
    ColdScrub() : Repair(1)
    {
    }
    void SetUp() override
    {
        Repair::SetUp();
        kv_close(nodes[1]->kv);
        ASSERT_EQ(open_lmdb(dir.file(), &disks[1], 256 << 20, checkpoint_bytes), OK);
        ASSERT_EQ(kv_checked_open(disks[1], &nodes[1]->kv), OK);
        begin();
    }
    void evict()
    {
        std::ifstream maps("/proc/self/maps");
        kv_publish(disks[1]);
        for (std::string line; std::getline(maps, line);) {
            char *dash;
            const uintptr_t from = strtoull(line.c_str(), &dash, 16);
            if (line.substr(line.rfind(' ') + 1) == dir.file()) {
                ASSERT_EQ(
                    madvise(reinterpret_cast<void *>(from), strtoull(dash + 1, nullptr, 16) - from, MADV_DONTNEED), 0);
            }
        }
        const int fd = ::open(dir.file().c_str(), O_RDONLY | O_CLOEXEC);
        ASSERT_EQ(fdatasync(fd), 0);
        ASSERT_EQ(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
        ::close(fd);
    }
    static bool state_body(struct slice key, struct slice row, struct body_part *out)
    {
        *out = {key.n == KEY_INDEX_BYTES ? get_be64(key.p + KEY_HEAD_BYTES) : 0, 0, 0, 0};
        return string_of(row) == "mail";
    }
    static enum err state_row(void *, struct kv_txn *t, const uint8_t *prefix, struct slice key, struct slice row)
    {
        struct body_part body;
        uint8_t scratch[BODY_SHORT_BYTES_MAX];
        struct slice start;
        return state_body(key, row, &body) ? repl_body_start(t, prefix, body.index, 0, scratch, &start) : OK;
    }
    uint64_t checkpoint_bytes = 1 << 30;
    /* Beside the program, since /tmp may be in memory. */
    TempDir dir{std::filesystem::read_symlink("/proc/self/exe").parent_path()};
};

TEST_F(ColdScrub, TheBodiesThatRowsNameAreReadTogether)
{
    constexpr long BODIES = 600;
    std::list<Write> writes;
    for (long i = 0; i < BODIES; i++) {
        nodes[1]->queued.push_back(&writes.emplace_back(SHARD.v, "mail", pattern(31000, 0)));
    }
    run(500);
    ASSERT_EQ(writes.back().answers, 1);
    struct volume_scrub s = {};
    struct rusage before;
    struct rusage after;
    s.shard = SHARD;
    s.state_row = state_row;
    s.state_body = state_body;
    for (int i = 0; i < 10000 && s.at[KEY_REPLICA_BYTES] < 'L'; i++) {
        ASSERT_EQ(volume_scrub_step(nodes[1]->volume, &s, 10000), OK);
    }
    evict();
    ASSERT_EQ(getrusage(RUSAGE_THREAD, &before), 0);
    ASSERT_EQ(volume_scrub_step(nodes[1]->volume, &s, 256 * 1024), OK);
    ASSERT_EQ(getrusage(RUSAGE_THREAD, &after), 0);
    ASSERT_TRUE(s.walked);
    const long pages = (after.ru_inblock - before.ru_inblock) / 8;
    EXPECT_GE(pages, BODIES);
    EXPECT_LE(pages, BODIES * 5 / 4);
    EXPECT_LE(after.ru_nvcsw - before.ru_nvcsw, BODIES / 10);
}

/* Filler rows of one page each. Deleting every second one leaves free pages that are not adjacent. */
class ColdCheck : public ColdScrub
{
  protected:
    ColdCheck()
    {
        checkpoint_bytes = 64 << 10; /* Freed pages are reused only after a checkpoint. */
    }
    void change_fillers(size_t first, size_t step, bool is_delete)
    {
        struct kv_txn *t;
        ASSERT_EQ(kv_begin(disks[1], true, &t), OK);
        for (size_t i = first; i < FILLERS; i += step) {
            const std::string key = "filler" + std::to_string(i);
            ASSERT_EQ(is_delete ? kv_del(t, str(key)) : kv_put(t, str(key), str(std::string(4000, 'f'))), OK);
        }
        ASSERT_EQ(kv_commit(t), OK);
        kv_publish(disks[1]);
    }
    static constexpr size_t FILLERS = 4000;
};

/* A request for the end of one body reaches into the next body, whose own request then ends early. */
TEST_F(ColdCheck, LargeBodiesInScatteredPagesAreReadTogether)
{
    constexpr size_t BODIES = 20;
    constexpr size_t CHUNKS = 60;
    change_fillers(0, 1, false);
    change_fillers(0, 2, true);
    for (size_t i = 0; i < BODIES; i++) {
        store("mail", pattern(CHUNKS * REPL_BODY_CHUNK_DATA, 0));
    }
    change_fillers(1, 2, true);
    struct rusage before;
    struct rusage after;
    evict();
    ASSERT_EQ(getrusage(RUSAGE_THREAD, &before), 0);
    expect_clean(1);
    ASSERT_EQ(getrusage(RUSAGE_THREAD, &after), 0);
    EXPECT_GE(after.ru_inblock - before.ru_inblock, static_cast<long>(BODIES * CHUNKS * 8));
    EXPECT_LE(after.ru_majflt - before.ru_majflt, static_cast<long>(BODIES * CHUNKS / 10));
}

} // namespace
