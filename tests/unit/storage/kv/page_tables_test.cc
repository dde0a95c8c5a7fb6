/* A sparse file is read at one page in each 2 MiB, so every read needs a page table of its own. */
#include <fcntl.h>
#include <sys/mman.h>

#include <fstream>

#include "kv_fixture.h"
#include "tests/support/polling.hh"

extern "C" {
#include "proto/base/metrics_process.h"
#include "storage/kv/page_tables.h"
}

namespace
{

constexpr uint64_t kMiB = 1 << 20;
constexpr uint64_t kBudget = 64 * kMiB;
constexpr uint64_t kStride = 2 * kMiB;
constexpr uint64_t kFileBytes = 20000 * kStride + 4096; /* Reading it takes 78 MiB of tables. */
constexpr uint64_t kMarkerStride = 100 * kStride;

class PageTables : public testing::Test
{
  protected:
    void SetUp() override
    {
        if (getpagesize() != 4096) {
            GTEST_SKIP() << "larger pages need far fewer tables";
        }
        map.fd = open(dir.file().c_str(), O_RDWR | O_CREAT, 0600);
        ASSERT_EQ(ftruncate(map.fd, kFileBytes), 0);
        for (uint64_t at = 0; at < kFileBytes; at += kMarkerStride) {
            ASSERT_EQ(pwrite(map.fd, &at, sizeof(at), static_cast<off_t>(at)), 8);
        }
        map.bytes = 2 * kFileBytes;
        void *base = mmap(nullptr, map.bytes, PROT_READ, MAP_SHARED, map.fd, 0);
        ASSERT_NE(base, MAP_FAILED);
        ASSERT_EQ(madvise(base, map.bytes, MADV_RANDOM), 0);
        map.base = static_cast<const uint8_t *>(base);
    }
    void TearDown() override
    {
        page_tables_stop(&tables);
        if (map.base != nullptr) {
            munmap(const_cast<uint8_t *>(map.base), map.bytes);
            close(map.fd);
        }
    }
    /* Returns the number of places with wrong content. Sanitizers would add page tables for their shadow memory. */
    __attribute__((no_sanitize("address", "thread"))) int read_file() const
    {
        int wrong = 0;
        for (uint64_t at = 0; at < kFileBytes; at += kStride) {
            const uint64_t expected = at % kMarkerStride == 0 ? at : 0;
            wrong += *static_cast<const volatile uint64_t *>(static_cast<const void *>(map.base + at)) != expected;
        }
        return wrong;
    }
    static uint64_t tables_bytes()
    {
        uint64_t bytes = 0;
        EXPECT_EQ(process_page_tables_bytes(&bytes), OK);
        return bytes;
    }
    int count_mappings() const
    {
        std::ifstream maps("/proc/self/maps");
        int n = 0;
        for (std::string line; std::getline(maps, line);) {
            n += line.find(dir.file()) != std::string::npos;
        }
        return n;
    }

    TempDir dir;
    struct lmdb_map map = {};
    struct page_tables tables = {};
};

TEST_F(PageTables, TablesAreFreedWhileAReaderKeepsSeeingTheFile)
{
    ASSERT_EQ(read_file(), 0);
    ASSERT_GT(tables_bytes(), kBudget);
    ASSERT_EQ(page_tables_start(&tables, &map, kBudget), OK);
    for (int round = 0; round < 5; round++) {
        EXPECT_EQ(read_file(), 0);
        EXPECT_TRUE(eventually([] { return tables_bytes() <= kBudget / 2; }));
    }
    page_tables_stop(&tables);
    EXPECT_EQ(count_mappings(), 1); /* The parts have kept the flags of the original mapping. */
}

} // namespace
